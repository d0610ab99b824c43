//! Random scenarios that spend most of their time in lasting partitions.
//!
//! Independent faults rarely last until the promise of one majority applies. Here they do, and
//! hosts stall, stop and start meanwhile. No member joins or leaves, because that would void the
//! promise.

use std::ops::Range;
use std::time::Duration;

use super::outages::{CRASH, DEATH, NamedFault, PAUSE};
use super::partial;
use crate::sim::fault::{Action, Fault, FaultKind, HostFault};
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::Ways;
use crate::sim::place::Hosts;
use crate::sim::rng::SimRng;

/// The smallest cluster in which a side can have a majority.
const MEMBERS_MIN: usize = 3;

/// Half of the runs have at most so many members, because each one matters more there.
const SMALL: usize = 7;

/// The chance that a run has shrunk limits. Such a run takes several times as long as the others.
const SHRUNK: f64 = 0.125;

/// The sizes of those runs. They lie on both sides of the largest shrunk limit.
const SHRUNK_SIZES: Range<usize> = 24..41;

/// A scenario with fewer members than this asks for small clusters, and gets no such runs.
const SHRUNK_FROM: usize = 16;

/// By then, all members have known each other for a while.
const FORMED: Duration = Duration::from_secs(13);

/// The first partition begins then. Until then the network is healthy, and short pauses must be
/// tolerated.
const FIRST_PARTITION: Duration = Duration::from_secs(22);

/// The time at the end without faults, so that tables can agree.
const CALM_LAST: Duration = Duration::from_secs(35);

/// The chance that a lasting death comes before the next fault of a host.
const LASTING_DEATH: f64 = 0.1;

/// The chance that the hosts of one side stall for as long as the partition lasts.
const STALLING_SIDE: f64 = 0.2;

/// Draws the number of members, up to `most`.
pub(super) fn draw_size(most: usize, rng: &mut SimRng) -> usize {
    let most = if rng.chance(0.5) { most.min(SMALL) } else { most };
    rng.up_to(MEMBERS_MIN, most)
}

/// Draws whether a run has shrunk limits, and then its number of members in place of the above.
pub(super) fn draw_shrunk_size(most: usize, rng: &mut SimRng) -> Option<usize> {
    let is_shrunk = most >= SHRUNK_FROM && rng.chance(SHRUNK);
    is_shrunk.then(|| SHRUNK_SIZES.start + rng.below(SHRUNK_SIZES.len()))
}

/// Draws the faults of a run. `tolerated` is the longest pause that is no failure, and
/// `partial_share` the share of the partitions that are partial.
pub(super) fn draw(
    nodes: usize,
    duration: Duration,
    tolerated: Duration,
    partial_share: f64,
    rng: &mut SimRng,
) -> Vec<Fault> {
    let end = duration.saturating_sub(CALM_LAST);
    let mut plan = Plan { nodes, end, rng, faults: Vec::new() };
    plan.pause_during_takeover(tolerated);
    let mut at = FIRST_PARTITION;
    while at < end {
        let lasts = plan.seconds(30..90);
        if plan.rng.chance(partial_share) {
            plan.faults.extend(partial::draw(nodes, at..end.min(at + lasts), plan.rng));
            plan.interrupt_one(at);
        } else {
            plan.partition(at, lasts);
        }
        // The next partition follows at once, or after a heal that may not be complete.
        at += lasts + if plan.rng.chance(0.5) { Duration::ZERO } else { plan.seconds(0..10) };
    }
    let mut at = FIRST_PARTITION;
    while at < end {
        if plan.rng.chance(LASTING_DEATH) {
            at += plan.lasting_death(at);
        }
        plan.host_fault(at);
        at += plan.seconds(2..15);
    }
    plan.faults
}

/// The faults of one run, as far as they are drawn.
struct Plan<'a> {
    nodes: usize,
    /// All faults are over by then.
    end: Duration,
    rng: &'a mut SimRng,
    faults: Vec<Fault>,
}

impl Plan<'_> {
    /// Up to half of the hosts die. Some others pause while new observers take over.
    fn pause_during_takeover(&mut self, tolerated: Duration) {
        let dead = self.some_hosts(self.nodes / 2);
        self.hit(dead, DEATH, FORMED, FIRST_PARTITION.saturating_sub(FORMED));
        for host in self.some_hosts(self.nodes / 2).iter() {
            let at = FORMED + self.seconds(0..5);
            let lasts = self.rng.between(tolerated / 2, tolerated);
            self.hit(Hosts::of([host]), PAUSE, at, lasts);
        }
    }

    /// Splits the hosts into two or three groups. Each pair of groups is cut in one direction, or
    /// in both.
    fn partition(&mut self, at: Duration, lasts: Duration) {
        let mut groups = self.split(&Hosts::all(self.nodes)).to_vec();
        if self.rng.chance(0.25)
            && let Some(last) = groups.pop_if(|group| group.len() > 1)
        {
            groups.extend(self.split(&last));
        }
        for group in &groups {
            if self.rng.chance(STALLING_SIDE) {
                self.stall_side(group, at, lasts);
            }
        }
        // The ways to the groups before it are always cut, so no circle can connect the groups.
        while let Some(later) = groups.pop() {
            for earlier in &groups {
                self.cut(later.clone(), earlier.clone(), at, lasts);
            }
        }
    }

    /// Lets all hosts of a side stall again and again, as if they swapped. That begins before the
    /// partition or with it, and delays their verdicts.
    fn stall_side(&mut self, side: &Hosts, at: Duration, lasts: Duration) {
        let from = at.saturating_sub(self.seconds(0..5)).max(FIRST_PARTITION);
        let until = at + lasts;
        let stall = self.rng.between(Duration::from_millis(500), Duration::from_secs(3));
        let fault = match self.rng.below(4) {
            0 => ("slow", HostFault::Slow { late: stall }),
            1 => ("starve", HostFault::Starve),
            _ => return side.iter().for_each(|host| self.repeat_pause(host, stall, from..until)),
        };
        self.hit(side.clone(), fault, from, until.saturating_sub(from));
    }

    fn repeat_pause(&mut self, host: usize, stall: Duration, time: Range<Duration>) {
        let period = stall + self.rng.between(Duration::from_millis(500), Duration::from_secs(2));
        let mut at = time.start + self.rng.between(Duration::ZERO, period);
        while at < time.end {
            self.hit(Hosts::of([host]), PAUSE, at, stall);
            at += period;
        }
    }

    /// One host stalls or restarts early in a partial partition. If it is behind a hub, its next
    /// incarnation has only that one source.
    fn interrupt_one(&mut self, begin: Duration) {
        let host = self.some_hosts(1);
        let (at, lasts) = (begin + self.seconds(0..15), self.seconds(1..8));
        let fault = if self.rng.chance(0.5) { PAUSE } else { CRASH };
        self.hit(host, fault, at, lasts);
    }

    /// Cuts the ways from some hosts to others, and perhaps the ways back.
    fn cut(&mut self, from: Hosts, to: Hosts, at: Duration, lasts: Duration) {
        let ways = if self.rng.chance(0.5) { Ways::OneWay(from, to) } else { Ways::Both(from, to) };
        self.add("cut", Action::Network(ways, Effect::Cut), at, lasts);
    }

    /// Splits hosts into two groups. Two of nearly the same size are the hardest case.
    fn split(&mut self, hosts: &Hosts) -> [Hosts; 2] {
        let count = hosts.len();
        let size = if self.rng.chance(0.5) {
            count.midpoint(self.rng.below(2)) // an odd number is rounded either way
        } else {
            1 + self.rng.below(count.saturating_sub(1))
        };
        let chosen = self.rng.choose(size, count);
        [true, false].map(|is_chosen| {
            let numbered = hosts.iter().enumerate();
            let group = numbered.filter(|(place, _)| chosen.contains(place) == is_chosen);
            Hosts::of(group.map(|(_, host)| host))
        })
    }

    /// Some hosts die, and the others are left alone until the verdicts are overdue. Returns how
    /// long that takes.
    fn lasting_death(&mut self, at: Duration) -> Duration {
        let hosts = self.some_hosts(self.nodes / 4);
        let lasts = self.seconds(40..70);
        self.hit(hosts, DEATH, at, lasts);
        lasts
    }

    fn host_fault(&mut self, at: Duration) {
        let hosts = self.some_hosts(self.nodes / 4);
        // Short stops stretch the timeouts, and long ones let a host miss a whole partition.
        let lasts = if self.rng.chance(0.5) { self.seconds(0..5) } else { self.seconds(5..30) };
        let fault = match self.rng.below(10) {
            0..=2 => PAUSE,
            3 => ("suspend", HostFault::Suspend),
            4 | 5 => CRASH,
            6 | 7 => DEATH,
            8 => return self.swap_addresses(at),
            _ => return self.power_cut(at),
        };
        self.hit(hosts, fault, at, lasts);
    }

    /// All hosts lose power, and boot one by one. Some get the address of another one.
    fn power_cut(&mut self, at: Duration) {
        for host in 0..self.nodes {
            let lasts = self.seconds(1..8);
            self.hit(Hosts::of([host]), DEATH, at, lasts);
        }
        self.swap_addresses(at);
    }

    fn swap_addresses(&mut self, at: Duration) {
        let count = 2 + self.rng.below(self.nodes.saturating_sub(1));
        let hosts = Hosts::of(self.rng.choose(count, self.nodes));
        self.hit(hosts, ("swap-addresses", HostFault::SwapAddresses), at, Duration::ZERO);
    }

    /// Draws at least one host, and up to `most`.
    fn some_hosts(&mut self, most: usize) -> Hosts {
        let count = 1 + self.rng.below(most);
        Hosts::of(self.rng.choose(count, self.nodes))
    }

    fn seconds(&mut self, range: Range<u64>) -> Duration {
        self.rng.between(Duration::from_secs(range.start), Duration::from_secs(range.end))
    }

    fn hit(&mut self, hosts: Hosts, (name, fault): NamedFault, at: Duration, lasts: Duration) {
        self.add(name, Action::Host(hosts, fault), at, lasts);
    }

    fn add(&mut self, name: &str, action: Action, at: Duration, lasts: Duration) {
        let lasts = Some(lasts.min(self.end.saturating_sub(at)));
        let kind = FaultKind::named(name).ok().filter(|_| at < self.end);
        self.faults.extend(kind.map(|kind| Fault { kind, at, lasts, action }));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn all_sizes_and_faults_occur_and_end_in_time() {
        let (mut sizes, mut names) = (BTreeSet::new(), BTreeSet::new());
        for seed in 0..200 {
            let rng = &mut SimRng::new(seed, 1);
            let nodes = draw_size(16, rng);
            sizes.insert(nodes);
            for fault in draw(nodes, Duration::from_mins(3), Duration::from_secs(2), 0.5, rng) {
                assert!(fault.at + fault.lasts.unwrap() <= Duration::from_secs(145), "{fault:?}");
                names.insert(fault.kind.name);
            }
        }
        assert!(sizes.into_iter().eq(3..=16));
        let expected =
            ["crash", "cut", "host-death", "pause", "slow", "starve", "suspend", "swap-addresses"];
        assert!(names.into_iter().eq(expected));
    }
}
