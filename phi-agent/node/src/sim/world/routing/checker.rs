//! Compares a list with the truth, in both directions. Each exception is under "The list to route
//! by" in `docs/reference/limits.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::LOOK;
use super::facts::{Agent, Facts, HostFacts, Machine};

/// A server that cannot serve must leave the list within this time.
const OUT_WITHIN: Duration = Duration::from_secs(20);
/// A server that is new, or is needed despite its silent agent, must be listed within this time.
const IN_WITHIN: Duration = Duration::from_secs(10);
/// How long a restarted agent needs to find a port closed, …
const FIRST_CHECK: Duration = Duration::from_secs(1);
/// … and how long it waits for a service that it cannot check.
const FIRST_REPORT: Duration = Duration::from_secs(15);
/// How long a server that has flapped stays out after its last outage.
const FLAPS_FOR: Duration = Duration::from_secs(30);

/// The numbers of the hosts in a list.
pub(super) type List = BTreeSet<usize>;

#[derive(Debug, Default)]
pub(super) struct Checker {
    /// When a reader last left out a server. That outlasts the reader's agent, as its clients do.
    left_out: BTreeMap<(usize, usize), Timestamp>,
    /// The looks at which any list was checked in both directions.
    looks: u32,
    last_look: Timestamp,
}

impl Checker {
    pub(super) fn in_force(&self) -> Duration {
        LOOK * self.looks
    }

    /// Returns what is wrong with the `list` of the host `reader`.
    pub(super) fn check(
        &mut self,
        reader: usize,
        list: &List,
        facts: &Facts,
    ) -> Result<(), String> {
        if let Some(other) = list.range(facts.layout.selected()..).next() {
            return Err(format!("n{reader} lists n{other}, which lacks the label"));
        }
        if facts.now < facts.blip_until {
            return check_blip(reader, list, facts);
        }
        self.looks += u32::from(self.last_look != facts.now);
        self.last_look = facts.now;
        check_flapping(reader, list, facts)?;
        check_floor(reader, list, facts)?;
        for (number, server) in facts.servers().enumerate() {
            let is_listed = list.contains(&number);
            if !is_listed
                && !is_cut(reader, number, facts)
                && is_due(server, facts)
                && !seems_needless(server, list, facts)
            {
                return Err(format!("n{reader} leaves out n{number}, which serves"));
            }
            if !is_listed {
                self.left_out.insert((reader, number), facts.now);
                continue;
            }
            let Some(broken_since) = server.broken_since else { continue };
            if is_unknowable(server, reader, facts) || is_kept(server, list, facts) {
                // If it has returned on purpose, it may also take a moment to leave again.
                self.left_out.remove(&(reader, number));
                continue;
            }
            if self.left_out.get(&(reader, number)).is_some_and(|at| *at > broken_since) {
                return Err(format!("n{reader} lists n{number} again, which still cannot serve"));
            }
            // A new agent gets the usual time to find out what no witness could.
            let broken_for = facts.since(broken_since.max(server.agent_since));
            if broken_for > OUT_WITHIN {
                return Err(format!("n{reader} lists n{number} {broken_for:.1?} after its end"));
            }
        }
        Ok(())
    }
}

/// A blip may shorten a list, but not empty it.
fn check_blip(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    // The warning about a single server is true, and one of a pair cannot tell who is cut off.
    let has_choice = facts.servers().filter(|server| is_due(server, facts)).count() > 1;
    if list.is_empty() && has_choice {
        return Err(format!("a blip has emptied the list of n{reader}"));
    }
    Ok(())
}

/// Servers that flap are listed only if fewer than half would remain without them.
fn check_flapping(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    let spare = left_out(reader, list, facts)
        .filter(|host| host.reported_for >= IN_WITHIN && may_flap(host))
        .count();
    // `below` applies later, so a server that has just fallen silent still counts.
    if spare
        > list.len()
            + left_out(reader, list, facts).filter(|host| may_be_warned(host, facts)).count()
    {
        return Err(format!("n{reader} lists {list:?}, although {spare} that flap are up"));
    }
    let steady = facts.servers().filter(|host| is_due(host, facts)).count();
    let percent = facts.layout.floor.unwrap_or(0).max(50);
    let are_enough = 100 * steady >= percent * facts.layout.selected();
    match facts.flapping.iter().find(|number| list.contains(number)) {
        Some(number) if are_enough => Err(format!("n{reader} lists n{number}, which flaps")),
        Some(_) | None => Ok(()),
    }
}

/// Servers that fail only their check are listed below the floor, and only there.
fn check_floor(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    let percent = facts.layout.floor.unwrap_or(0);
    let is_sick =
        |host: &HostFacts| host.sick_for >= Some(IN_WITHIN) && host.broken_since.is_none();
    let is_candidate = |host: &&HostFacts| {
        is_sick(host)
            && !host.is_missing
            && facts.since(host.agent_since) >= IN_WITHIN
            && (!host.is_silent() || are_most_silent(facts))
    };
    let spare = left_out(reader, list, facts).filter(is_candidate).count();
    if 100 * list.len() < percent * (list.len() + spare) {
        return Err(format!(
            "n{reader} lists {list:?} below the floor, without {spare} that serve"
        ));
    }
    let listed = || list.iter().filter_map(|number| facts.hosts.get(*number));
    let usable = listed().filter(|host| is_due(host, facts)).count();
    if listed().any(is_sick) && 100 * usable >= percent * list.len() {
        return Err(format!("n{reader} lists {list:?} above the floor, with a failed check"));
    }
    Ok(())
}

/// Returns the servers that `reader` reaches, but does not list.
fn left_out<'a>(
    reader: usize,
    list: &List,
    facts: &'a Facts,
) -> impl Iterator<Item = &'a HostFacts> {
    let is_left_out =
        move |number: usize| !list.contains(&number) && !is_cut(reader, number, facts);
    facts
        .servers()
        .enumerate()
        .filter(move |(number, _)| is_left_out(*number))
        .map(|(_, host)| host)
}

fn is_cut(reader: usize, server: usize, facts: &Facts) -> bool {
    [Some([reader, server]), Some([server, reader])].contains(&facts.bad_link)
}

fn may_flap(server: &HostFacts) -> bool {
    server.outages >= 3 && server.reported_for < FLAPS_FOR + IN_WITHIN
}

fn may_be_warned(server: &HostFacts, facts: &Facts) -> bool {
    facts.since(server.agent_since) < IN_WITHIN
}

/// Returns whether all readers that reach `server` must list it.
fn is_due(server: &HostFacts, facts: &Facts) -> bool {
    if server.is_silent() {
        works_in_silence(server, facts) && are_most_silent(facts) && server.sick_for.is_none()
    } else {
        server.reported_for >= IN_WITHIN && !may_flap(server)
    }
}

fn works_in_silence(host: &HostFacts, facts: &Facts) -> bool {
    let has_waited = facts.since(host.agent_since) >= IN_WITHIN;
    host.is_silent() && host.broken_since.is_none() && !host.is_missing && has_waited
}

fn are_most_silent(facts: &Facts) -> bool {
    let silent = facts.servers().filter(|host| works_in_silence(host, facts)).count();
    2 * silent > facts.layout.selected()
}

/// Returns whether a reader has enough servers without a silent one. After its restart, it takes
/// agents that a watchdog has killed for crashed ones, and counts their servers as healthy.
fn seems_needless(server: &HostFacts, list: &List, facts: &Facts) -> bool {
    let has_killed = facts.servers().any(|host| host.agent == Agent::Killed);
    server.is_silent() && has_killed && 2 * list.len() >= facts.layout.selected()
}

/// Returns whether `reader` has no way to learn that `server` cannot serve.
fn is_unknowable(server: &HostFacts, reader: usize, facts: &Facts) -> bool {
    let started = facts.hosts.get(reader).map(|host| host.agent_since);
    match server.agent {
        // It looks like an agent that has crashed on a healthy host.
        Agent::Killed => started >= Some(server.agent_since),
        Agent::Ended => !facts.layout.has_ports() && server.machine == Machine::On,
        // The new agent has only its disk, and the reader has forgotten what the witnesses said.
        Agent::Runs => {
            let unchecked_for = if server.checks_own_port { FIRST_CHECK } else { FIRST_REPORT };
            started.min(Some(server.agent_since)) >= server.broken_since
                && facts.since(server.agent_since) < unchecked_for
        }
        Agent::Silent => false,
    }
}

/// Returns whether `server` may be listed because fewer than half would remain without its like.
fn is_kept(server: &HostFacts, list: &List, facts: &Facts) -> bool {
    let is_in_doubt = |host: &HostFacts| match (host.machine, host.broken_since) {
        (Machine::Hung, _) => true,
        // Until the witnesses have waited, it may be a blip of the network.
        (Machine::Off, Some(since)) => {
            host.agent == Agent::Ended && facts.since(since) < OUT_WITHIN
        }
        // The witnesses need a moment to find the closed port of a host that has just booted.
        (Machine::On, Some(_)) if host.agent == Agent::Ended => {
            facts.since(host.agent_since) < 2 * FIRST_CHECK
        }
        (Machine::On, Some(_)) => host.is_silent() && !facts.layout.has_ports(),
        // The reader may not have heard yet that its outage is over.
        (_, None) => host.reported_for < IN_WITHIN,
    };
    // Those whose timeouts began first stay out, but count towards the half.
    let in_doubt = facts.servers().filter(|host| is_in_doubt(host)).count();
    let listed = list.iter().filter_map(|number| facts.hosts.get(*number));
    is_in_doubt(server) && in_doubt > listed.filter(|host| !is_in_doubt(host)).count()
}

#[cfg(test)]
mod tests {
    use super::super::Layout;
    use super::*;

    /// Shows lists, eight seconds apart, after some hosts have hung. Returns the first wrong one.
    fn first_wrong(hung: usize, lists: &[&[usize]]) -> Option<usize> {
        let layout = Layout::plain(4);
        let mut facts = Facts::new(layout, Timestamp::ORIGIN);
        for host in &mut facts.hosts {
            host.agent = Agent::Runs;
        }
        facts.advance(Timestamp::ORIGIN + IN_WITHIN);
        for host in &mut facts.hosts[..hung] {
            host.machine = Machine::Hung;
            host.broken_since = Some(facts.now);
            host.set_agent(Agent::Silent, facts.now);
        }
        let mut checker = Checker::default();
        lists.iter().position(|list| {
            facts.advance(facts.now + Duration::from_secs(8));
            checker.check(3, &list.iter().copied().collect(), &facts).is_err()
        })
    }

    #[test]
    fn wrong_lists_are_rejected() {
        let (all, healthy): (&[usize], &[usize]) = (&[0, 1, 2], &[1, 2]);
        assert_eq!(first_wrong(1, &[all, healthy, healthy]), None);
        assert_eq!(first_wrong(1, &[all, all, all]), Some(2), "it stays too long");
        assert_eq!(first_wrong(1, &[healthy, all]), Some(1), "it returns");
        assert_eq!(first_wrong(0, &[all, healthy]), Some(1), "a healthy server is lost");
        assert_eq!(first_wrong(2, &[&[2], all, all, all]), None, "too few would remain");
    }

    #[test]
    fn lists_that_ignore_the_label_the_floor_or_flapping_are_rejected() {
        let is_right = |sick: usize, flapping: usize, list: &[usize]| {
            let layout = Layout { zone: Some(4), floor: Some(50), ..Layout::plain(6) };
            let mut facts = Facts::new(layout, Timestamp::ORIGIN);
            for (number, host) in facts.hosts.iter_mut().enumerate() {
                host.agent = Agent::Runs;
                host.sick_for = (number < sick).then_some(Duration::ZERO);
                host.outages = 3 * u32::from(number < flapping);
            }
            facts.flapping.extend(0..flapping);
            facts.advance(Timestamp::ORIGIN + IN_WITHIN);
            Checker::default().check(5, &list.iter().copied().collect(), &facts).is_ok()
        };
        let zone = [0, 1, 2, 3];
        assert!(is_right(0, 0, &zone) && !is_right(0, 0, &[0, 1, 2, 3, 4]));
        assert!(is_right(2, 0, &[2, 3]) && !is_right(2, 0, &zone));
        assert!(is_right(3, 0, &zone) && !is_right(3, 0, &[3]));
        assert!(is_right(0, 2, &[2, 3]) && !is_right(0, 2, &zone));
        assert!(is_right(0, 3, &zone) && !is_right(0, 3, &[3]));
    }
}
