//! `routing`: the list that clients route by has exactly the servers that can serve.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;

use super::{Agents, Checked, Excuse, Report};
use crate::services::Query;
use crate::sim::workload::Watch;
use crate::sim::world::script::ledger::{Agent, HostFacts, Ledger, Life, Power, Server};
use crate::sim::world::script::routines::RECOVERY;
use crate::sim::world::script::{LAG, SECOND, Target};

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

pub(crate) type List = BTreeSet<Target>;

#[derive(Debug)]
pub(crate) struct Lists {
    pub(crate) query: Query,
    /// The list that the clients on each host use. They keep it while their agent is stale.
    pub(crate) kept: BTreeMap<usize, List>,
    /// When a reader last left out a server. That outlasts the reader's agent, as its clients do.
    left_out: BTreeMap<(usize, Target), Timestamp>,
}

/// One list, and the truth about the servers that its query selects.
#[derive(Debug)]
struct Look<'a> {
    ledger: &'a Ledger,
    servers: &'a [Server<'a>],
    floor: usize,
    reader: &'a HostFacts,
    list: &'a List,
}

impl Default for Lists {
    /// Asks for all servers, as the routing guide does.
    fn default() -> Self {
        let query = Query { service: "s*".parse().ok(), below: Some(2.0), ..Query::default() };
        Self { query, kept: BTreeMap::new(), left_out: BTreeMap::new() }
    }
}

impl Lists {
    pub(super) fn look(
        &mut self,
        ledger: &Ledger,
        agents: &mut Agents<'_>,
        report: &mut Report,
    ) -> Checked {
        let label = self.query.label.clone();
        let has_label = |server: &Server<'_>| {
            label
                .as_ref()
                .is_none_or(|(key, value)| server.host.labels.get(key.as_str()) == Some(value))
        };
        let servers: Vec<_> = ledger.servers().filter(has_label).collect();
        let mut checked = Ok(());
        // An agent that is leaving still answers.
        let readers = ledger.hosts.iter().filter(|host| host.is_member() && !servers.is_empty());
        for reader in readers {
            let Some(list) = self.list_of(reader.number, ledger, agents) else { continue };
            let floor = self.query.floor.unwrap_or(0);
            let look = Look { ledger, servers: &servers, floor, reader, list: &list };
            let own = self.check(&look, report);
            let own = own.map_err(|fault| format!("n{} {fault}", reader.number));
            checked = checked.and(own);
            if self.kept.get(&reader.number) != Some(&list) {
                agents.add_to_story(|| format!("n{} routes to {list:?}", reader.number));
                self.kept.insert(reader.number, list);
            }
        }
        checked
    }

    /// Returns the list of `reader`, unless its agent is stale or does not run.
    pub(crate) fn list_of(
        &self,
        reader: usize,
        ledger: &Ledger,
        agents: &mut Agents<'_>,
    ) -> Option<List> {
        let targets = agents.route(reader, &self.query)?.targets;
        let listed = targets.iter().filter_map(|target| {
            let host = ledger.hosts.iter().find(|host| host.id == target.id)?;
            let mut names = host.servers.iter().map(|server| &server.name);
            // Only the list of a pattern names each service.
            let server =
                target.service.as_ref().map_or(Some(0), |own| names.position(|it| it == own));
            Some(Target { host: host.number, server })
        });
        Some(listed.collect())
    }

    fn check(&mut self, look: &Look<'_>, report: &mut Report) -> Checked {
        let Look { ledger, list, .. } = look;
        if look.listed().count() < list.len() {
            return Err(format!("lists {list:?}, of which one lacks the label"));
        }
        let is_blip = ledger.hosts.iter().any(|host| host.cut_off_until() > ledger.now - RECOVERY);
        if report.accepts(Excuse::CutOff.when(is_blip)) {
            return look.check_blip();
        }
        report.in_force("routing");
        look.check_damping()?;
        look.check_floor()?;
        look.servers.iter().try_for_each(|server| self.check_server(*server, look, report))
    }

    fn check_server(
        &mut self,
        server: Server<'_>,
        look: &Look<'_>,
        report: &mut Report,
    ) -> Checked {
        let (Server { target, own, host }, ledger) = (server, look.ledger);
        let (is_listed, key) = (look.list.contains(&target), (look.reader.number, target));
        if look.is_due(server) && !report.accepts(look.excuse_for_absence(server)) && !is_listed {
            return Err(format!("leaves out {target:?}, which serves"));
        }
        if !is_listed {
            self.left_out.insert(key, ledger.now);
        }
        // A host without a running seed can still join, if a member greets an address that it
        // remembers. Its server is then rightly listed.
        let has_left = matches!(host.agent.state, Agent::Left | Agent::Forgotten);
        let is_gone = has_left && ledger.since(host.agent.at) > OUT_WITHIN;
        if is_listed && (is_gone || host.has_expired(ledger.now)) {
            return Err(format!("lists {target:?}, whose host has left or expired"));
        }
        let Some(broken_since) = own.broken_since else { return Ok(()) };
        if report.accepts(look.excuse_for_presence(server)) && is_listed {
            // If it has returned on purpose, it may also take a moment to leave again.
            self.left_out.remove(&key);
            return Ok(());
        }
        // A slow check may not have noticed the end before a restart or a maintenance hid it.
        let known_at = broken_since + own.delay;
        if is_listed && self.left_out.get(&key).is_some_and(|at| *at > known_at) {
            return Err(format!("lists {target:?} again, which still cannot serve"));
        }
        // A new agent gets the usual time to find out what no witness could.
        let broken_for = ledger.since(known_at.max(changed_at(host)));
        if is_listed && broken_for > OUT_WITHIN {
            return Err(format!("lists {target:?} {broken_for:.1?} after its end"));
        }
        Ok(())
    }
}

impl<'a> Look<'a> {
    /// A blip may shorten a list, but not empty it.
    fn check_blip(&self) -> Checked {
        // The warning about a single host is true, and one of a pair cannot tell who is cut off.
        let due = self.counted().filter(|server| self.is_due(*server));
        let hosts: BTreeSet<usize> = due.map(|server| server.target.host).collect();
        if self.list.is_empty() && hosts.len() > 1 {
            return Err("has an empty list because of a blip".to_owned());
        }
        Ok(())
    }

    /// Damping must leave a server to retry on, and must not let a failed check take the place of a
    /// healthy server. That it adds no server follows from the other checks, which ignore flapping.
    fn check_damping(&self) -> Checked {
        let list = self.list;
        let damped = self.left_out().find(|server| is_up(*server) && may_flap(*server));
        if let Some(Server { target, .. }) = damped
            && (list.len() < 2 || self.listed().any(is_sick))
        {
            return Err(format!("lists {list:?}, although {target:?}, which flaps, is up"));
        }
        let Some(flapping) = self.listed().find(|server| self.has_seen_flap(*server)) else {
            return Ok(());
        };
        // Where it costs nothing, damping must save the reloads.
        let steady = self.listed().filter(|server| self.is_due(*server)).count();
        let all = self.counted().count();
        if 2 * steady > all && 100 * steady >= self.floor * all {
            return Err(format!("lists {:?}, which flaps", flapping.target));
        }
        Ok(())
    }

    /// Servers that fail only their check are listed below the floor, and only there. A server that
    /// flaps is as usable as any other.
    fn check_floor(&self) -> Checked {
        let (list, ledger) = (self.list, self.ledger);
        let is_candidate = |server: &Server<'_>| {
            is_sick(*server)
                && ledger.since(changed_at(server.host)) >= IN_WITHIN
                && (!ledger.is_silent(server.host) || self.are_most_silent())
        };
        let spare = self.left_out().filter(is_candidate).count();
        let may_be_damped = |server: &Server<'_>| may_flap(*server) && !is_sick(*server);
        let most_usable = list.len() + self.left_out().filter(may_be_damped).count();
        if 100 * most_usable < self.floor * (most_usable + spare) {
            return Err(format!("lists {list:?} below the floor, without {spare} that serve"));
        }
        let usable = || self.listed().filter(|server| is_up(*server) || self.is_due(*server));
        if self.listed().any(is_sick) && 100 * usable().count() >= self.floor * list.len() {
            return Err(format!("lists {list:?} above the floor, with a failed check"));
        }
        Ok(())
    }

    /// Returns the servers that any agent may know and count.
    fn counted(&self) -> impl Iterator<Item = Server<'a>> {
        self.servers.iter().copied().filter(|Server { own, host, .. }| {
            own.life.state != Life::Removed
                && host.is_member()
                && !host.has_expired(self.ledger.now)
        })
    }

    fn listed(&self) -> impl Iterator<Item = Server<'a>> {
        self.servers.iter().copied().filter(|server| self.list.contains(&server.target))
    }

    /// Returns the servers that the reader reaches, but does not list.
    fn left_out(&self) -> impl Iterator<Item = Server<'a>> {
        self.counted().filter(|server| {
            !self.list.contains(&server.target) && self.excuse_of_link(*server).is_none()
        })
    }

    /// Returns whether the reader has just seen `server` fail three times.
    fn has_seen_flap(&self, Server { own, host, .. }: Server<'_>) -> bool {
        let known = own.outages.iter().rev().filter(|at| self.ledger.since(**at) >= 2 * SECOND);
        known.copied().nth(2).is_some_and(|first| {
            let has_followed = |host: &HostFacts| host.runs() && host.steady_since() < first;
            self.ledger.since(first) < OUT_WITHIN && has_followed(host) && has_followed(self.reader)
        })
    }

    /// Returns whether all readers that reach `server` must list it.
    fn is_due(&self, server: Server<'_>) -> bool {
        if self.ledger.is_silent(server.host) {
            self.passes_in_silence(server) && self.is_reserve_needed()
        } else {
            is_up(server) && !may_flap(server) && !server.host.may_have_expired(self.ledger.now)
        }
    }

    fn works_in_silence(&self, Server { own, host, .. }: Server<'_>) -> bool {
        let has_waited = self.ledger.since(changed_at(host).max(own.life.at)) >= IN_WITHIN;
        let is_wanted =
            self.ledger.now >= own.planned_until() && !host.may_have_expired(self.ledger.now);
        self.ledger.is_silent(host) && own.broken_since.is_none() && has_waited && is_wanted
    }

    fn passes_in_silence(&self, server: Server<'_>) -> bool {
        self.works_in_silence(server) && server.own.sick_for.is_none()
    }

    /// Returns whether most servers have a silent agent, of those not known to fail their check.
    fn is_reserve_needed(&self) -> bool {
        let silent = self.counted().filter(|server| self.passes_in_silence(*server)).count();
        2 * silent > self.counted().filter(|server| !is_sick(*server)).count()
    }

    /// The same as if all checks passed, which is how the floor counts.
    fn are_most_silent(&self) -> bool {
        let silent = self.counted().filter(|server| self.works_in_silence(*server)).count();
        2 * silent > self.counted().count()
    }

    fn excuse_of_link(&self, server: Server<'_>) -> Option<Excuse> {
        let (ledger, ends) = (self.ledger, [self.reader.number, server.target.host]);
        if ledger.was_cut(ends[0], ends[1], ledger.now - RECOVERY) {
            return Some(Excuse::BrokenLink);
        }
        let has_link = ledger.has_link(ends[0], ends[1], ledger.now);
        Excuse::OneHub.when(!has_link && ledger.hubs(ends, ledger.now - LAG).len() < 2)
    }

    /// Returns why the reader may leave out a server that is due.
    fn excuse_for_absence(&self, server: Server<'_>) -> Option<Excuse> {
        // After its restart, a reader counts the servers of such agents as healthy.
        let seems_needless = self.ledger.is_silent(server.host)
            && self.counted().any(|other| other.host.agent.state == Agent::Killed)
            && 2 * self.list.len() >= self.counted().count();
        let lost_at = server.host.absence.and_then(|absence| absence.lost_at);
        let is_unwitnessed = server.host.agent.state != Agent::Stopped
            && lost_at.is_some_and(|at| self.ledger.since(at) < IN_WITHIN + 3 * SECOND);
        self.excuse_of_link(server)
            .or_else(|| Excuse::KilledWhileHung.when(seems_needless))
            .or_else(|| Excuse::WitnessesRestarted.when(is_unwitnessed))
            .or_else(|| Excuse::of_rate_limit(server, self.ledger))
    }

    /// Returns why the reader may list a server that cannot serve.
    fn excuse_for_presence(&self, server: Server<'_>) -> Option<Excuse> {
        let Server { own, host, .. } = server;
        let (started, changed) = (self.reader.agent.at, changed_at(host));
        let checks_port = own.has_port && own.watch != Watch::Heartbeats;
        let unchecked_for = if checks_port { FIRST_CHECK } else { FIRST_REPORT };
        // An agent that saw the port open finds it closed, and a new reader soon hears of that.
        let has_old_agent = (self.ledger.hosts.iter())
            .any(|other| other.runs() && Some(other.agent.at) < own.broken_since);
        // The kernel of a hung host still accepts connections.
        let has_closed_port = own.has_port && host.power.state != Power::Hung;
        let is_recent = self.ledger.since(started.max(changed)) < OUT_WITHIN;
        let lacks_evidence = !has_closed_port || !has_old_agent || is_recent;
        let own_excuse = match host.agent.state {
            Agent::Killed => Excuse::KilledWhileHung.when(started >= changed && lacks_evidence),
            Agent::Stopped | Agent::Crashed => {
                Excuse::HostAnswers.when(!own.has_port && host.power.state == Power::On)
            }
            Agent::Runs => Excuse::BothRestarted.when(
                Some(started.min(changed)) >= own.broken_since
                    && self.ledger.since(changed) < unchecked_for,
            ),
            _ => None,
        };
        let is_booting =
            !host.runs() && host.power.state == Power::On && host.power.at > host.agent.at;
        let is_new_reader = Some(started) >= own.broken_since;
        own_excuse
            .or_else(|| Excuse::BootingHost.when(is_booting && is_new_reader && lacks_evidence))
            .or_else(|| Excuse::BadDisk.when(self.ledger.now < own.deadline_lost_until))
            .or_else(|| Excuse::TooFewRemain.when(self.is_kept(server)))
            .or_else(|| {
                Excuse::of_rate_limit(server, self.ledger).filter(|_| host.power.state == Power::On)
            })
    }

    /// Returns whether `server` may be listed because fewer than half would remain without its
    /// like.
    fn is_kept(&self, server: Server<'_>) -> bool {
        let ledger = self.ledger;
        let is_in_doubt = |Server { own, host, .. }: Server<'_>| {
            match (host.power.state, own.broken_since) {
                (Power::Hung, _) => true,
                // Until the witnesses have waited, it may be a blip of the network.
                (Power::Off, Some(since)) => host.has_ended() && ledger.since(since) < OUT_WITHIN,
                // The witnesses need a moment to find the closed port of a host that has just
                // booted.
                (Power::On, Some(_)) if host.has_ended() => {
                    ledger.since(changed_at(host)) < 2 * FIRST_CHECK
                }
                (Power::On, Some(_)) => ledger.is_silent(host) && !own.has_port,
                // The reader may not have heard yet that its outage is over.
                (_, None) => own.reported_for < IN_WITHIN,
            }
        };
        // Those whose timeouts began first stay out, but count towards the half.
        let in_doubt = || self.counted().filter(|other| is_in_doubt(*other)).count();
        let certain = || self.listed().filter(|other| !is_in_doubt(*other)).count();
        is_in_doubt(server) && in_doubt() > certain()
    }
}

/// Returns when the agent of `host` last changed. A boot begins a new silence, in which it answers.
fn changed_at(host: &HostFacts) -> Timestamp {
    if host.power.state == Power::On { host.agent.at.max(host.power.at) } else { host.agent.at }
}

/// Returns whether all readers have had the time to learn that `server` is up.
fn is_up(server: Server<'_>) -> bool {
    server.own.reported_for >= IN_WITHIN + server.own.delay
}

/// Returns whether they have had the time to learn that it fails its check, although it serves.
fn is_sick(server: Server<'_>) -> bool {
    server.own.sick_for >= Some(IN_WITHIN) && server.own.broken_since.is_none()
}

fn may_flap(server: Server<'_>) -> bool {
    server.own.outages.len() >= 3 && server.own.reported_for < FLAPS_FOR + IN_WITHIN
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::world::script::Step::{self, FailCheck, Hang, PassCheck};
    use crate::sim::world::script::tests::ledger_with_servers;

    /// Returns whether the last of `hosts` may list `list`, if the query selects all others.
    fn accepts(lists: &mut Lists, ledger: &Ledger, selected: usize, list: &[usize]) -> bool {
        let servers: Vec<_> = ledger.servers().take(selected).collect();
        let list = list.iter().map(|&host| Target { host, server: Some(0) }).collect();
        let (reader, floor) = (ledger.hosts.last().unwrap(), lists.query.floor.unwrap_or(0));
        let look = Look { ledger, servers: &servers, floor, reader, list: &list };
        lists.check(&look, &mut Report::default()).is_ok()
    }

    fn take(ledger: &mut Ledger, step: &Step, hosts: std::ops::Range<usize>, then: Duration) {
        hosts.for_each(|host| ledger.record(step, host.into()));
        ledger.advance(ledger.now + then);
    }

    #[test]
    fn wrong_lists_are_rejected() {
        // Shows lists, eight seconds apart, after some hosts have hung.
        let first_wrong = |hung, shown: &[&[usize]]| {
            let (mut ledger, mut lists) = (ledger_with_servers(4), Lists::default());
            take(&mut ledger, &Hang, 0..hung, Duration::ZERO);
            shown.iter().position(|list| {
                ledger.advance(ledger.now + 8 * SECOND);
                !accepts(&mut lists, &ledger, 3, list)
            })
        };
        let (all, healthy): (&[usize], &[usize]) = (&[0, 1, 2], &[1, 2]);
        assert_eq!(first_wrong(1, &[all, healthy, healthy]), None);
        assert_eq!(first_wrong(1, &[all, all, all]), Some(2), "it stays too long");
        assert_eq!(first_wrong(1, &[healthy, all]), Some(1), "it returns");
        assert_eq!(first_wrong(0, &[all, healthy]), Some(1), "a healthy server is lost");
        assert_eq!(first_wrong(2, &[&[2], all, all, all]), None, "too few would remain");
    }

    #[test]
    fn lists_that_ignore_the_label_the_floor_or_flapping_are_rejected() {
        // The first servers are sick, and the next ones flap.
        let is_right = |sick: usize, flapping: usize, list: &[usize]| {
            let (mut ledger, mut lists) = (ledger_with_servers(6), Lists::default());
            lists.query.floor = Some(50);
            take(&mut ledger, &FailCheck, 0..sick, Duration::ZERO);
            for step in [FailCheck, PassCheck].iter().cycle().take(6) {
                take(&mut ledger, step, sick..sick + flapping, SECOND);
            }
            ledger.advance(ledger.now + IN_WITHIN);
            accepts(&mut lists, &ledger, 4, list)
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
