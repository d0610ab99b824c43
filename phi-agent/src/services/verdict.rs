//! Answers that a program may act on: up, down, or unknown whenever there is a doubt.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use phi_core::Timestamp;

use super::board::Board;
use crate::ident::{Name, ParseNameError};
use crate::proto::{Liveness, Member, Node};
use crate::wire::service::ServiceReason;
use crate::wire::service::ServiceState::{self, Down, Ended, Unknown, Up};

/// An agent that is so late has stalled, …
const STALL: Duration = Duration::from_millis(500);
/// … and needs this time to learn what it missed.
const CATCH_UP: Duration = Duration::from_secs(1);
/// The intervals in which a minority notices all members that it has lost, or finds them again.
const PARTITION: u32 = 5;

/// `host`, `host/service`, or `/service` on any host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Who {
    pub(crate) host: Option<Name>,
    pub(crate) service: Option<Name>,
}

/// An answer. Its state is never `Ended`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    pub(crate) state: ServiceState,
    pub(crate) ground: Ground,
    /// The answer has been the same, without any doubt, at least since then.
    pub(crate) since: Timestamp,
}

/// What decided an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ground {
    Majority,
    Minority,
    CatchingUp,
    Unsettled,
    NeverSeen,
    Member(Liveness),
    Service(ServiceReason, Option<u8>),
}

/// Since when this agent's own view can be trusted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Trust {
    has_majority: bool,
    /// It lies in the future after a stall.
    since: Timestamp,
}

impl Trust {
    /// Records that the agent runs `now`, and should have run when it was `due`.
    pub(crate) fn on_wake(&mut self, due: Timestamp, now: Timestamp) {
        if now > due.saturating_add(STALL) {
            self.since = now.saturating_add(CATCH_UP);
        }
    }

    pub(crate) fn on_majority(&mut self, is_held: bool, now: Timestamp) {
        if std::mem::replace(&mut self.has_majority, is_held) != is_held {
            self.since = self.since.max(now);
        }
    }

    /// Returns the answer about `who`, or about the majority.
    pub(crate) fn verdict(
        self,
        who: Option<&Who>,
        node: &Node,
        board: &Board,
        now: Timestamp,
    ) -> Verdict {
        let unknown = |ground| Verdict { state: Unknown, ground, since: now };
        let Self { has_majority, since } = self;
        let found = match who {
            None if !has_majority => Verdict { state: Down, ground: Ground::Minority, since },
            _ if !has_majority => unknown(Ground::Minority),
            _ if now < since => unknown(Ground::CatchingUp),
            None => Verdict { state: Up, ground: Ground::Majority, since },
            Some(Who { service: Some(_), .. }) if !node.has_current_records() => {
                unknown(Ground::CatchingUp)
            }
            Some(who) => match who.look_up(node, board) {
                Some(found) if self.may_be_stale(found, node, now) => unknown(Ground::CatchingUp),
                Some(found) if may_be_partition(found, node, now) => unknown(Ground::Unsettled),
                found => found.unwrap_or_else(|| unknown(Ground::NeverSeen)),
            },
        };
        Verdict { since: found.since.max(since).min(now), ..found }
    }

    /// Returns whether a host was lost before this view could be trusted. When a partition heals,
    /// the majority is back before the last members are.
    fn may_be_stale(self, found: Verdict, node: &Node, now: Timestamp) -> bool {
        found.is_lost_host() && found.since <= self.since && now < settled(self.since, node)
    }
}

impl Verdict {
    const fn is_lost_host(self) -> bool {
        matches!(
            self.ground,
            Ground::Member(Liveness::Down) | Ground::Service(ServiceReason::HostUnreachable, _)
        )
    }
}

fn settled(since: Timestamp, node: &Node) -> Timestamp {
    since.saturating_add(node.config().identity.interval.get() * PARTITION)
}

/// Returns whether a host was lost just now, and others are suspect. A new minority sees that
/// before it knows that it is one.
fn may_be_partition(found: Verdict, node: &Node, now: Timestamp) -> bool {
    found.is_lost_host()
        && now < settled(found.since, node)
        && node.members().any(|it| it.state.liveness == Liveness::Suspect)
}

impl Who {
    /// Returns whether this means a member, or a service on it. A host includes its services.
    pub(crate) fn covers(&self, member: &Name, service: Option<&Name>) -> bool {
        self.host.as_ref().is_none_or(|host| host == member)
            && self.service.as_ref().is_none_or(|own| Some(own) == service)
    }

    fn look_up(&self, node: &Node, board: &Board) -> Option<Verdict> {
        let Some(name) = &self.service else {
            let own =
                Verdict { state: Up, ground: Ground::Member(Liveness::Up), since: node.started() };
            let own = self.covers(&node.config().identity.name, None).then_some(own);
            let others = node.members().filter(|member| self.covers(&member.name, None));
            return combine(others.map(of_member).chain(own));
        };
        let instances =
            board.listing().named(name).filter(|it| self.covers(&it.member, Some(name)));
        let found = combine(instances.map(|it| Verdict {
            state: if it.state == Ended { Down } else { it.state },
            ground: Ground::Service(it.reason, it.code),
            since: it.since,
        }))?;
        // An instance that is not listed any more may have been up.
        let removed = board.history().iter().rfind(|event| {
            let it = &event.service;
            it.reason == ServiceReason::Removed && self.covers(&it.member, Some(&it.name))
        });
        let removed = removed.filter(|_| found.state == Down).map_or(found.since, |event| event.at);
        Some(Verdict { since: found.since.max(removed), ..found })
    }
}

const fn of_member(member: &Member) -> Verdict {
    let state = match member.state.liveness {
        Liveness::Up => Up,
        Liveness::Suspect | Liveness::Away => Unknown,
        Liveness::Down | Liveness::Left => Down,
    };
    Verdict { state, ground: Ground::Member(member.state.liveness), since: member.since }
}

/// One instance is enough for up. Down needs all, and began with the last one.
fn combine(instances: impl Iterator<Item = Verdict>) -> Option<Verdict> {
    instances.min_by_key(|it| match it.state {
        Up => (0, it.since.as_nanos()),
        Unknown => (1, 0),
        Down | Ended => (2, u64::MAX - it.since.as_nanos()),
    })
}

impl FromStr for Who {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = |text: &str| {
            let wrong =
                |error: ParseNameError| format!("write HOST, HOST/SERVICE or /SERVICE; {error}");
            text.parse().map(Some).map_err(wrong)
        };
        Ok(match text.split_once('/') {
            None => Self { host: name(text)?, service: None },
            Some(("", service)) => Self { host: None, service: name(service)? },
            Some((host, service)) => Self { host: name(host)?, service: name(service)? },
        })
    }
}

impl fmt::Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.host.iter().try_for_each(|host| write!(f, "{host}"))?;
        self.service.iter().try_for_each(|service| write!(f, "/{service}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::{Incarnation, NodeId};
    use crate::proto::Config;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_nanos(seconds * 1_000_000_000)
    }

    fn node() -> Node {
        let (id, first) = (NodeId::from_bits(1), Incarnation::of_start(1));
        let config = Config::new(id, "a".parse().unwrap(), first, CATCH_UP).unwrap();
        Node::new(config, &[0; 32], at(0))
    }

    #[test]
    fn one_instance_decides_up_and_all_decide_down() {
        let of = |(since, state)| Verdict { state, ground: Ground::NeverSeen, since: at(since) };
        for (states, expected) in [
            ([Unknown, Up, Up], (2, Up)),
            ([Down, Unknown, Down], (2, Unknown)),
            ([Down; 3], (3, Down)),
        ] {
            assert_eq!(combine((1..).zip(states).map(of)), Some(of(expected)));
        }
    }

    #[test]
    fn a_minority_and_a_stall_are_doubts() {
        let (node, who) = (node(), "a".parse::<Who>().unwrap());
        let ask = |trust: Trust, now| {
            let verdict = trust.verdict(Some(&who), &node, &Board::default(), at(now));
            (verdict.state, verdict.since)
        };
        let mut trust = Trust::default();
        assert_eq!(ask(trust, 1), (Unknown, at(1)));
        trust.on_majority(true, at(2));
        assert_eq!(ask(trust, 5), (Up, at(2)));
        trust.on_wake(at(6), at(9));
        assert_eq!([ask(trust, 9), ask(trust, 20)], [(Unknown, at(9)), (Up, at(10))]);
    }

    #[test]
    fn a_verdict_from_the_time_in_a_minority_is_a_doubt_until_the_partition_has_healed() {
        let mut trust = Trust::default();
        trust.on_majority(true, at(60));
        let is_stale = |(since, now)| {
            let ground = Ground::Member(Liveness::Down);
            trust.may_be_stale(Verdict { state: Down, ground, since: at(since) }, &node(), at(now))
        };
        assert_eq!([(20, 60), (20, 65), (61, 61)].map(is_stale), [true, false, false]);
    }
}
