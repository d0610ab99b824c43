//! Compares a list with the truth, in both directions. Each exception is in `docs/guides/route.md`.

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
        if facts.now < facts.blip_until {
            return check_blip(reader, list, facts);
        }
        self.looks += u32::from(self.last_look != facts.now);
        self.last_look = facts.now;
        for (number, server) in facts.servers().enumerate() {
            let is_listed = list.contains(&number);
            let is_cut = [Some([reader, number]), Some([number, reader])].contains(&facts.bad_link);
            if !is_listed && !is_cut && is_due(server, facts) {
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

/// Returns whether all readers that reach `server` must list it.
fn is_due(server: &HostFacts, facts: &Facts) -> bool {
    let works_in_silence =
        |host: &HostFacts| host.is_silent() && host.broken_since.is_none() && !host.is_missing;
    if !works_in_silence(server) {
        return server.reported_for >= IN_WITHIN;
    }
    let has_waited = |host: &HostFacts| facts.since(host.agent_since) >= IN_WITHIN;
    let silent = facts.servers().filter(|host| works_in_silence(host) && has_waited(host)).count();
    has_waited(server) && 2 * silent > facts.layout.servers
}

/// Returns whether `reader` has no way to learn that `server` cannot serve.
fn is_unknowable(server: &HostFacts, reader: usize, facts: &Facts) -> bool {
    let started = facts.hosts.get(reader).map(|host| host.agent_since);
    match server.agent {
        // It looks like an agent that has crashed on a healthy host.
        Agent::Killed => started >= Some(server.agent_since),
        Agent::Ended => !facts.layout.has_ports && server.machine == Machine::On,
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
        (Machine::On, Some(_)) => host.is_silent() && !facts.layout.has_ports,
        // The reader may not have heard yet that its outage is over.
        (_, None) => host.reported_for < IN_WITHIN,
    };
    let listed = list.iter().filter_map(|number| facts.hosts.get(*number));
    is_in_doubt(server) && 2 * listed.filter(|host| is_in_doubt(host)).count() > list.len()
}

#[cfg(test)]
mod tests {
    use super::super::Layout;
    use super::*;

    /// Shows lists, eight seconds apart, after some hosts have hung. Returns the first wrong one.
    fn first_wrong(hung: usize, lists: &[&[usize]]) -> Option<usize> {
        let layout = Layout { hosts: 4, servers: 3, has_ports: true, drops_icmp: false };
        let mut facts = Facts::new(layout, Timestamp::ORIGIN);
        for host in &mut facts.hosts {
            host.agent = Agent::Runs;
        }
        facts.advance(Timestamp::ORIGIN.saturating_add(IN_WITHIN));
        for host in &mut facts.hosts[..hung] {
            host.machine = Machine::Hung;
            host.broken_since = Some(facts.now);
            host.set_agent(Agent::Silent, facts.now);
        }
        let mut checker = Checker::default();
        lists.iter().position(|list| {
            facts.advance(facts.now.saturating_add(Duration::from_secs(8)));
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
}
