//! Compares a list with the truth, in both directions. Each exception is under "The list to route
//! by" in `docs/reference/limits.md` and `docs/design/corner-cases.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::LOOK;
use super::facts::{Agent, Facts, Machine, Server};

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

/// The numbers of the servers in a list.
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
        if listed(list, facts).count() < list.len() {
            return Err(format!("n{reader} lists {list:?}, of which one lacks the label"));
        }
        if facts.now < facts.blip_until {
            return check_blip(reader, list, facts);
        }
        self.looks += u32::from(self.last_look != facts.now);
        self.last_look = facts.now;
        check_damping(reader, list, facts)?;
        check_floor(reader, list, facts)?;
        for server in facts.servers() {
            let Server { number, own, host } = server;
            let is_listed = list.contains(&number);
            if !is_listed
                && !is_cut(reader, server, facts)
                && is_due(server, facts)
                && !seems_needless(server, list, facts)
            {
                return Err(format!("n{reader} leaves out {server}, which serves"));
            }
            if !is_listed {
                self.left_out.insert((reader, number), facts.now);
                continue;
            }
            let Some(broken_since) = own.broken_since else { continue };
            if is_unknowable(server, reader, facts) || is_kept(server, list, facts) {
                // If it has returned on purpose, it may also take a moment to leave again.
                self.left_out.remove(&(reader, number));
                continue;
            }
            if self.left_out.get(&(reader, number)).is_some_and(|at| *at > broken_since) {
                return Err(format!("n{reader} lists {server} again, which still cannot serve"));
            }
            // A new agent gets the usual time to find out what no witness could.
            let broken_for = facts.since(broken_since.max(host.agent_since));
            if broken_for > OUT_WITHIN {
                return Err(format!("n{reader} lists {server} {broken_for:.1?} after its end"));
            }
        }
        Ok(())
    }
}

/// A blip may shorten a list, but not empty it.
fn check_blip(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    // The warning about a single host is true, and one of a pair cannot tell who is cut off.
    let due = facts.servers().filter(|server| is_due(*server, facts));
    let hosts: BTreeSet<usize> = due.map(|server| server.own.slot.host).collect();
    if list.is_empty() && hosts.len() > 1 {
        return Err(format!("a blip has emptied the list of n{reader}"));
    }
    Ok(())
}

/// Damping must leave a server to retry on, and must not let a failed check take the place of a
/// healthy server. That it adds no server follows from the other checks, which ignore flapping.
fn check_damping(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    let damped = left_out(reader, list, facts).find(|server| is_up(*server) && may_flap(*server));
    if let Some(damped) = damped
        && (list.len() < 2 || listed(list, facts).any(is_sick))
    {
        return Err(format!("n{reader} lists {list:?}, although {damped}, which flaps, is up"));
    }
    // Where it costs nothing, damping must save the reloads.
    let steady = listed(list, facts).filter(|server| is_due(*server, facts)).count();
    let all = facts.servers().count();
    let are_enough = 2 * steady > all && 100 * steady >= facts.layout.floor.unwrap_or(0) * all;
    match listed(list, facts).find(|server| facts.flapping.contains(&server.own.slot)) {
        Some(server) if are_enough => Err(format!("n{reader} lists {server}, which flaps")),
        Some(_) | None => Ok(()),
    }
}

/// Servers that fail only their check are listed below the floor, and only there. A server that
/// flaps is as usable as any other.
fn check_floor(reader: usize, list: &List, facts: &Facts) -> Result<(), String> {
    let percent = facts.layout.floor.unwrap_or(0);
    let is_candidate = |server: &Server<'_>| {
        is_sick(*server)
            && facts.since(server.host.agent_since) >= IN_WITHIN
            && (!server.host.is_silent() || are_most_silent(facts))
    };
    let spare = left_out(reader, list, facts).filter(is_candidate).count();
    let may_be_damped = |server: &Server<'_>| may_flap(*server) && !is_sick(*server);
    let most_usable = list.len() + left_out(reader, list, facts).filter(may_be_damped).count();
    if 100 * most_usable < percent * (most_usable + spare) {
        return Err(format!(
            "n{reader} lists {list:?} below the floor, without {spare} that serve"
        ));
    }
    let is_usable = |server: &Server<'_>| is_up(*server) || is_due(*server, facts);
    let usable = listed(list, facts).filter(is_usable).count();
    if listed(list, facts).any(is_sick) && 100 * usable >= percent * list.len() {
        return Err(format!("n{reader} lists {list:?} above the floor, with a failed check"));
    }
    Ok(())
}

fn listed<'a>(list: &List, facts: &'a Facts) -> impl Iterator<Item = Server<'a>> {
    facts.servers().filter(|server| list.contains(&server.number))
}

/// Returns the servers that `reader` reaches, but does not list.
fn left_out<'a>(reader: usize, list: &List, facts: &'a Facts) -> impl Iterator<Item = Server<'a>> {
    facts
        .servers()
        .filter(move |server| !list.contains(&server.number) && !is_cut(reader, *server, facts))
}

fn is_cut(reader: usize, server: Server<'_>, facts: &Facts) -> bool {
    let host = server.own.slot.host;
    [Some([reader, host]), Some([host, reader])].contains(&facts.bad_link)
}

/// Returns whether all readers have had the time to learn that `server` is up.
fn is_up(server: Server<'_>) -> bool {
    server.own.reported_for >= IN_WITHIN
}

/// Returns whether they have had the time to learn that it fails its check, although it serves.
fn is_sick(server: Server<'_>) -> bool {
    server.own.sick_for >= Some(IN_WITHIN) && server.own.broken_since.is_none()
}

fn may_flap(server: Server<'_>) -> bool {
    server.own.outages >= 3 && server.own.reported_for < FLAPS_FOR + IN_WITHIN
}

/// Returns whether all readers that reach `server` must list it.
fn is_due(server: Server<'_>, facts: &Facts) -> bool {
    if server.host.is_silent() {
        passes_in_silence(server, facts) && is_reserve_needed(facts)
    } else {
        is_up(server) && !may_flap(server)
    }
}

fn works_in_silence(Server { own, host, .. }: Server<'_>, facts: &Facts) -> bool {
    let has_waited = facts.since(host.agent_since) >= IN_WITHIN;
    host.is_silent() && own.broken_since.is_none() && has_waited
}

fn passes_in_silence(server: Server<'_>, facts: &Facts) -> bool {
    works_in_silence(server, facts) && server.own.sick_for.is_none()
}

/// Returns whether most servers have a silent agent, of those not known to fail their check.
fn is_reserve_needed(facts: &Facts) -> bool {
    let silent = facts.servers().filter(|server| passes_in_silence(*server, facts)).count();
    2 * silent > facts.servers().filter(|server| !is_sick(*server)).count()
}

/// The same as if all checks passed, which is how the floor counts.
fn are_most_silent(facts: &Facts) -> bool {
    let silent = facts.servers().filter(|server| works_in_silence(*server, facts)).count();
    2 * silent > facts.servers().count()
}

/// Returns whether a reader has enough servers without a silent one. After its restart, it takes
/// agents that a watchdog has killed for crashed ones, and counts their servers as healthy.
fn seems_needless(server: Server<'_>, list: &List, facts: &Facts) -> bool {
    let has_killed = facts.servers().any(|other| other.host.agent == Agent::Killed);
    server.host.is_silent() && has_killed && 2 * list.len() >= facts.servers().count()
}

/// Returns whether `reader` has no way to learn that a server cannot serve.
fn is_unknowable(Server { own, host, .. }: Server<'_>, reader: usize, facts: &Facts) -> bool {
    let started = facts.hosts.get(reader).map(|reader| reader.agent_since);
    match host.agent {
        // It looks like an agent that has crashed on a healthy host.
        Agent::Killed => started >= Some(host.agent_since),
        Agent::Ended => !facts.layout.has_ports() && host.machine == Machine::On,
        // The new agent has only its disk, and the reader has forgotten what the witnesses said.
        Agent::Runs => {
            let unchecked_for = if own.checks_own_port { FIRST_CHECK } else { FIRST_REPORT };
            started.min(Some(host.agent_since)) >= own.broken_since
                && facts.since(host.agent_since) < unchecked_for
        }
        Agent::Silent => false,
    }
}

/// Returns whether `server` may be listed because fewer than half would remain without its like.
fn is_kept(server: Server<'_>, list: &List, facts: &Facts) -> bool {
    let is_in_doubt = |Server { own, host, .. }: Server<'_>| match (host.machine, own.broken_since)
    {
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
        (_, None) => own.reported_for < IN_WITHIN,
    };
    // Those whose timeouts began first stay out, but count towards the half.
    let in_doubt = facts.servers().filter(|other| is_in_doubt(*other)).count();
    let certain = listed(list, facts).filter(|other| !is_in_doubt(*other)).count();
    is_in_doubt(server) && in_doubt > certain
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
        for (host, server) in facts.hosts[..hung].iter_mut().zip(&mut facts.all_servers) {
            host.machine = Machine::Hung;
            server.broken_since = Some(facts.now);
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
            facts.hosts.iter_mut().for_each(|host| host.agent = Agent::Runs);
            // The first servers are sick, and the next ones flap.
            for (number, server) in facts.all_servers.iter_mut().enumerate() {
                let flaps = (sick..sick + flapping).contains(&number);
                server.sick_for = (number < sick).then_some(Duration::ZERO);
                server.outages = 3 * u32::from(flaps);
                facts.flapping.extend(flaps.then_some(server.slot));
            }
            facts.advance(Timestamp::ORIGIN + IN_WITHIN);
            Checker::default().check(5, &list.iter().copied().collect(), &facts).is_ok()
        };
        let zone = [0, 1, 2, 3];
        assert!(is_right(0, 0, &zone) && !is_right(0, 0, &[0, 1, 2, 3, 4]));
        assert!(is_right(2, 0, &[2, 3]) && !is_right(2, 0, &zone));
        assert!(is_right(3, 0, &zone) && !is_right(3, 0, &[3]));
        assert!(is_right(0, 1, &[1, 2, 3]) && !is_right(0, 1, &zone));
        assert!(is_right(0, 3, &zone) && !is_right(0, 3, &[3]), "none to retry on");
        assert!(!is_right(0, 4, &[]), "none at all");
        assert!(is_right(2, 1, &[2, 3]) && !is_right(2, 1, &zone), "it trips the floor");
    }
}
