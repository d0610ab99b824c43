//! Goal: the true up time of each instance and each whole service lies within its stated range, and
//! that range is no wider than the time that the agent could not know.
//!
//! Method: each night draws faults for five hosts, and for the recording agent. A fault says what
//! is true in each second, and what the live view shows, with the delays of real agents.

use ServiceReason::{
    AgentAbsent, Alive, CheckTimeout, Ended, HostUnreachable, Killed, Maintenance, PortClosed,
    Starting,
};
use fastrand::Rng;

use super::*;

const NIGHT_S: usize = 2_400;
const SLACK_S: usize = 5;
/// The agent is blind for this long after a pause, or after it has its majority again.
const SETTLING_S: usize = 14;

const HOSTS: [(&str, &[&str]); 5] =
    [("me", &["mail"]), ("a", &["web", "mail"]), ("b", &["web"]), ("c", &["web"]), ("d", &["pg"])];

/// One host in one second.
#[derive(Clone, Debug)]
struct Second {
    shown: Host,
    instances: Vec<InstanceSecond>,
}

#[derive(Clone, Copy, Debug)]
struct InstanceSecond {
    /// An instance in announced work is in no list, so it does not serve.
    serves: bool,
    shown: ServiceReason,
}

impl InstanceSecond {
    /// Returns whether the live view has not noticed a fault yet.
    fn is_late(self) -> bool {
        self.shown == Alive && !self.serves
    }
    fn lose_power(&mut self) {
        self.serves = false;
        if self.shown == Alive {
            self.shown = Starting;
        }
    }
}

/// What happens to the recording agent.
#[derive(Clone, Copy, Debug)]
enum Pause {
    Stop,
    Stall,
    PowerCut,
}

struct Night {
    hosts: Vec<Vec<Second>>,
    /// Each pause by its first second, with its length.
    pauses: BTreeMap<usize, (Pause, usize)>,
}

impl Night {
    fn draw(rng: &mut Rng) -> Self {
        let healthy = |(_, services): (_, &[&str])| Second {
            shown: Host::Up,
            instances: vec![InstanceSecond { serves: true, shown: Alive }; services.len()],
        };
        let hosts = HOSTS.map(|host| vec![healthy(host); NIGHT_S]).into();
        let mut night = Self { hosts, pauses: BTreeMap::new() };
        for (index, seconds) in night.hosts.iter_mut().enumerate() {
            // The faults of the own host are the pauses.
            let kinds = if index == 0 { 4 } else { 10 };
            for (begin, length) in spans(rng, 300) {
                add_fault(&mut seconds[begin..begin + length], rng.usize(..kinds), rng);
            }
        }
        for (begin, length) in spans(rng, 1_200) {
            let pause = [Pause::Stop, Pause::Stall, Pause::PowerCut][rng.usize(..3)];
            night.pauses.insert(begin, (pause, length));
            if matches!(pause, Pause::PowerCut) {
                night.cut_power(begin, length, rng);
            }
        }
        night
    }

    /// Each host needs its own time until its services serve again.
    fn cut_power(&mut self, begin: usize, length: usize, rng: &mut Rng) {
        for seconds in &mut self.hosts {
            let booted = begin + length + rng.usize(..30);
            // An instance that has a fault by then is never shown as up.
            let is_late = |second: &&Second| second.instances.iter().any(|it| it.is_late());
            let end = booted + seconds[booted..].iter().take_while(is_late).count();
            let off = &mut seconds[begin..end];
            let instances = off.iter_mut().flat_map(|second| &mut second.instances);
            instances.for_each(InstanceSecond::lose_power);
        }
    }

    fn show(&self, second: usize, agent: &mut Agent) {
        for ((host, services), seconds) in HOSTS.iter().zip(&self.hosts) {
            agent.host(host, seconds[second].shown);
            for (service, instance) in services.iter().zip(&seconds[second].instances) {
                agent.service(&format!("{host}/{service}"), instance.shown);
            }
        }
    }

    fn record(&self) -> Agent {
        let mut agent = Agent::with(&["me/mail", "a/web", "a/mail", "b/web", "c/web", "d/pg"]);
        while let Ok(second @ ..NIGHT_S) = usize::try_from(agent.wall_s) {
            self.show(second, &mut agent);
            let pause = self.pauses.get(&second);
            match pause.map(|(pause, length)| (pause, i64::try_from(*length).unwrap())) {
                None => agent.run(1),
                Some((Pause::Stop, length)) => agent.restart(Sight::AgentStopped, length),
                Some((Pause::Stall, length)) => agent.stall(length.unsigned_abs()),
                Some((Pause::PowerCut, length)) => agent.restart(Sight::AgentLost, length),
            };
        }
        agent
    }

    /// Returns the instances that `who` means in one second.
    fn instances(&self, who: &str, second: usize) -> Vec<InstanceSecond> {
        let mut found = Vec::new();
        for ((host, services), seconds) in HOSTS.iter().zip(&self.hosts) {
            let named = services.iter().zip(&seconds[second].instances);
            let is_meant = |service| who.strip_prefix(host).unwrap_or(who) == format!("/{service}");
            found.extend(named.filter(|(service, _)| is_meant(**service)).map(|(_, it)| *it));
        }
        found
    }

    /// Returns for each second whether the agent cannot know the state of other hosts.
    fn blind(&self) -> Vec<bool> {
        let mut blind = vec![false; NIGHT_S];
        let mut mark = |from: usize, until: usize| blind[from..until.min(NIGHT_S)].fill(true);
        for (begin, (pause, length)) in &self.pauses {
            let unsaved_s = if matches!(pause, Pause::PowerCut) { 60 } else { 0 };
            mark(begin.saturating_sub(unsaved_s), begin + length + SETTLING_S);
        }
        for second in 0..NIGHT_S {
            let present = self.hosts.iter().filter(|host| host[second].shown == Host::Up);
            if present.count() < 3 {
                mark(second.saturating_sub(SETTLING_S + 3), second + SETTLING_S + 1);
            }
        }
        blind
    }
}

/// Returns times for faults that do not overlap, each with its length.
fn spans(rng: &mut Rng, pause_max: usize) -> Vec<(usize, usize)> {
    let (mut spans, mut end) = (Vec::new(), 0);
    loop {
        let (begin, length) = (end + rng.usize(1..pause_max), rng.usize(8..120));
        end = begin + length;
        if end + 30 > NIGHT_S {
            return spans;
        }
        spans.push((begin, length));
    }
}

/// The first four kinds hit one instance, and the others the host.
fn add_fault(seconds: &mut [Second], kind: usize, rng: &mut Rng) {
    let chosen = rng.usize(..seconds[0].instances.len());
    let (crash_at, lag) = (rng.usize(..seconds.len() * 2), rng.usize(..=2));
    let verdict_at = usize::try_from(PATIENCE_S).unwrap();
    for (age, second) in seconds.iter_mut().enumerate() {
        let after = |delay: usize, early, late| if age < delay { early } else { late };
        let lost = after(verdict_at + 1 + lag, AgentAbsent, HostUnreachable);
        let without_agent = after(crash_at + lag, AgentAbsent, PortClosed);
        let (host, serves, shown) = match kind {
            0 => (Host::Up, false, after(lag, Alive, Killed)),
            1 => (Host::Up, false, Ended),
            2 => (Host::Up, false, after(5 + lag, Alive, CheckTimeout)),
            3 => (Host::Up, false, Maintenance),
            4 | 5 if age < verdict_at => (Host::Up, false, Alive),
            4 => (Host::Dead, false, lost),
            5 => (Host::Frozen, false, AgentAbsent),
            6 => (Host::Stopped, age < crash_at, without_agent),
            7 => (Host::Refusing, age < crash_at, without_agent),
            8 => (Host::Stopped, false, lost),
            _ => (Host::InMaintenance, false, lost),
        };
        second.shown = host;
        let hit =
            second.instances.iter_mut().enumerate().filter(|(at, _)| kind > 3 || *at == chosen);
        hit.for_each(|(_, instance)| *instance = InstanceSecond { serves, shown });
    }
}

/// Checks one night. Returns the unknown time of all its figures, and their whole time.
fn check(seed: u64) -> (f64, f64) {
    let mut rng = Rng::with_seed(seed);
    let night = Night::draw(&mut rng);
    let (agent, blind) = (night.record(), night.blind());
    let parts = (0..20).map(|_| rng.usize(..NIGHT_S - 60)).map(|since| since..since + 60);
    let periods: Vec<_> = parts.chain(std::iter::once(0..NIGHT_S)).collect();
    let time = |second: usize| i64::try_from(second).unwrap();
    let views: Vec<_> =
        periods.iter().map(|it| agent.answer("", time(it.start), time(it.end))).collect();
    let (mut unknown_s, mut all_s) = (0.0, 0.0);
    for who in ["/web", "/mail", "/pg", "me/mail", "a/web", "a/mail", "b/web", "c/web", "d/pg"] {
        let states: Vec<_> = (0..NIGHT_S).map(|second| night.instances(who, second)).collect();
        let serves = |second: &usize| states[*second].iter().any(|instance| instance.serves);
        let is_hidden = |second: &usize| {
            let instances = || states[*second].iter();
            // A host that freezes is shown as up for a moment, and that becomes unknown time too.

            let is_in_doubt =
                instances().any(|it| matches!(it.shown, AgentAbsent | Starting) || it.is_late());
            let is_seen_up = instances().any(|it| it.serves && it.shown == Alive);
            blind[*second] || (is_in_doubt && !is_seen_up)
        };
        for (period, view) in periods.iter().zip(&views) {
            let near =
                period.start.saturating_sub(SLACK_S + 2)..(period.end + SLACK_S).min(NIGHT_S - 1);
            let count = |seconds: usize| f64::from(u32::try_from(seconds).unwrap());
            let slack = |changes: &dyn Fn(&usize) -> bool| {
                let transitions = near.clone().filter(|at| changes(at) != changes(&(at + 1)));
                count(SLACK_S * transitions.count())
            };
            let (truth, figure) = (count(period.clone().filter(serves).count()), figure(view, who));
            let range =
                figure.up_s - slack(&serves)..=figure.up_s + figure.unknown_s + slack(&serves);
            assert!(range.contains(&truth), "seed {seed}, {who}, {period:?}: {truth}, {figure:?}");
            let hidden = count(period.clone().filter(is_hidden).count()) + slack(&is_hidden);
            assert!(
                figure.unknown_s <= hidden,
                "seed {seed}, {who}, {period:?}: {hidden}, {figure:?}"
            );
        }
        unknown_s += figure(views.last().unwrap(), who).unknown_s;
        all_s += figure(views.last().unwrap(), who).lifetime_s();
    }
    (unknown_s, all_s)
}

fn check_all(seeds: std::ops::Range<u64>) {
    let (unknown_s, all_s) =
        seeds.map(check).fold((0.0, 0.0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
    assert!(unknown_s < all_s / 3.0, "{unknown_s} of {all_s} s are unknown");
}

#[test]
fn the_true_up_time_lies_within_a_narrow_range() {
    check_all(0..3);
}

#[test]
#[ignore = "long: .ci/run"]
fn long_the_true_up_time_lies_within_a_narrow_range() {
    check_all(3..103);
}
