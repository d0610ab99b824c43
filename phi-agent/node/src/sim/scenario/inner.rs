//! Members that reach only one host: its containers, or its programs on loopback.
//!
//! They start and are deployed before the other faults of a run, because the promise of one
//! majority ends when a member joins or leaves. Their number stays within the documented limit.

use std::time::Duration;

use crate::sim::fault::{Action, Fault, FaultKind, HostFault};
use crate::sim::place::{Address, HostId, Hosts, Scope};
use crate::sim::rng::SimRng;

/// The chance that a run has such members.
const CHANCE: f64 = 0.2;
/// The fewest and the most hosts of such a run.
const HOSTS: [usize; 2] = [3, 6];
/// The most members that a node believes on the word of one source.
const BELIEVED_MAX: usize = 8;
const DEPLOYS_MAX: usize = 3;
/// The hosts have met by then.
const FIRST_START: Duration = Duration::from_secs(8);
/// The time between two deploys. One source is believed after 20 s.
const DEPLOY_PAUSE: Duration = Duration::from_secs(32);
/// The members of one deploy start within this time, and those that they replace leave within it.
const ROLLOUT: Duration = Duration::from_secs(3);
/// An address is free so long after its member was told to leave.
const STOP: Duration = Duration::from_secs(7);
/// The time from the last deploy until all hosts must count its members.
const SETTLE: Duration = Duration::from_secs(60);

/// All such members of one run. Most runs have none.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct InnerMembers {
    /// They follow the ordinary hosts of the world, in this order.
    pub(in crate::sim) all: Vec<InnerMember>,
    pub(in crate::sim) are_ephemeral: bool,
    /// The number of ordinary hosts.
    pub(super) hosts: usize,
    /// The other faults are so much later than usual.
    pub(in crate::sim) lead: Duration,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::sim) struct InnerMember {
    pub(in crate::sim) home: HostId,
    /// Members behind other hosts may have it too, and so may its successor.
    pub(in crate::sim) address: Address,
    pub(in crate::sim) starts_at: Duration,
    pub(in crate::sim) leaves_at: Option<Duration>,
}

impl InnerMembers {
    /// Draws whether a run with up to `most` hosts has such members, and which. This has its own
    /// stream of random numbers, so it changes no other run.
    pub(super) fn draw(most: usize, seed: u64) -> Option<Self> {
        let mut rng = SimRng::new(seed, 11);
        let [fewest_hosts, most_hosts] = HOSTS;
        if most < fewest_hosts || !rng.chance(CHANCE) {
            return None;
        }
        let hosts = rng.up_to(fewest_hosts, most.min(most_hosts));
        let homes = if rng.chance(0.5) { 1 } else { rng.up_to(2, fewest_hosts) };
        // Each of them must also believe the other hosts, and the members behind those.
        let fits = |each: &usize| {
            homes * each <= BELIEVED_MAX && hosts - 1 + (homes - 1) * each <= BELIEVED_MAX
        };
        let each = rng.up_to(1, (1..=BELIEVED_MAX).rfind(fits)?);
        let homes = rng.choose(homes, hosts);
        let scope = if rng.chance(0.5) { Scope::Internal } else { Scope::Loopback };
        let (shares_addresses, reuses_addresses) = (rng.chance(0.7), rng.chance(0.5));
        let deploys = rng.below(DEPLOYS_MAX + 1);

        // A successor at the same address must wait. Any other one overlaps with the old member.
        let (start_delay, leave_delay) = if reuses_addresses {
            (ROLLOUT + STOP, Duration::ZERO)
        } else {
            (Duration::ZERO, ROLLOUT)
        };
        // The home of each member of one deploy, and its place among the addresses of that deploy.
        let mut slots = Vec::new();
        for (place, home) in homes.into_iter().map(HostId::new).enumerate() {
            let first = if shares_addresses { 0 } else { place * BELIEVED_MAX };
            slots.extend((first..first + each).map(|offset| (home, offset)));
        }
        let mut all = Vec::new();
        let mut begins = FIRST_START;
        for deploy in 0..=deploys {
            let next = begins + start_delay + DEPLOY_PAUSE;
            let of_deploy = usize::from(!reuses_addresses) * deploy * 32;
            for (home, offset) in &slots {
                let number = u16::try_from(2 + of_deploy + offset).ok()?;
                let starts_at = begins + start_delay + rng.between(Duration::ZERO, ROLLOUT);
                let leaves_at = next + leave_delay + rng.between(Duration::ZERO, ROLLOUT);
                all.push(InnerMember {
                    home: *home,
                    address: Address { number, moves: 0, scope },
                    starts_at,
                    leaves_at: (deploy < deploys).then_some(leaves_at),
                });
            }
            begins = next;
        }
        let last_start = all.iter().map(|member| member.starts_at).max()?;
        Some(Self { all, are_ephemeral: rng.chance(0.5), hosts, lead: last_start + SETTLE })
    }

    /// Returns the member on `host`, if that is one of them.
    pub(in crate::sim) fn on(&self, host: HostId) -> Option<&InnerMember> {
        self.all.get(host.index().checked_sub(self.hosts)?)
    }

    /// Returns the machine that the member on `host` runs on.
    pub(in crate::sim) fn machine_of(&self, host: HostId) -> HostId {
        self.on(host).map_or(host, |member| member.home)
    }

    /// Returns each of them with its host in the world.
    pub(in crate::sim) fn iter(&self) -> impl Iterator<Item = (HostId, &InnerMember)> {
        (self.hosts..).map(HostId::new).zip(&self.all)
    }

    /// Returns whether a host without any of them must drop some that have left, to count the rest.
    pub(in crate::sim) const fn need_room_of_left(&self) -> bool {
        self.all.len() > BELIEVED_MAX
    }

    /// Returns whether a client next to the member on `reader` gets to the one on `subject` at an
    /// address of this `scope`, while no link is cut.
    pub(in crate::sim) fn has_path(&self, reader: HostId, subject: HostId, scope: Scope) -> bool {
        let is_in_container =
            self.on(reader).is_some_and(|member| member.address.scope == Scope::Internal);
        self.machine_of(reader) == self.machine_of(subject)
            || scope == Scope::World && !is_in_container
    }

    /// Makes time for the deploys before the `faults` of the hosts, and adds those that concern the
    /// inner members.
    pub(super) fn insert(&self, faults: &mut Vec<Fault>, rng: &mut SimRng) {
        for fault in faults.iter_mut() {
            fault.at += self.lead;
            if let Action::Host(hosts, what) = &mut fault.action {
                self.add_to_fault(hosts, *what, rng);
            }
        }
        faults.extend(self.outage_during_deploy(rng));
    }

    /// They share the power of their host. A stall or crash of its agent may spare them.
    fn add_to_fault(&self, hosts: &mut Hosts, what: HostFault, rng: &mut SimRng) {
        for (host, member) in self.iter().filter(|(_, member)| member.leaves_at.is_none()) {
            let is_hit = matches!(what, HostFault::HostDeath | HostFault::Suspend)
                || matches!(what, HostFault::Crash | HostFault::Pause) && rng.chance(0.3);
            if is_hit && hosts.contains(member.home) {
                hosts.insert(host.index());
            }
        }
    }

    /// May let a host miss a deploy. Among three hosts, another one then has a single source.
    fn outage_during_deploy(&self, rng: &mut SimRng) -> Option<Fault> {
        let host = HostId::new(rng.below(self.hosts));
        let is_home = self.all.iter().any(|member| member.home == host);
        let at = self.all.get(rng.below(self.all.len()))?.starts_at;
        if is_home || rng.chance(0.5) {
            return None;
        }
        Some(Fault {
            kind: FaultKind::named("host-death").ok()?,
            at: at.saturating_sub(rng.between(Duration::ZERO, ROLLOUT)),
            lasts: Some(rng.between(ROLLOUT, 5 * ROLLOUT)),
            action: Action::Host(Hosts::of([host.index()]), HostFault::HostDeath),
        })
    }
}
