//! The states of all members, without their measurements.
//!
//! The record of outages asks for this after each change, also while hundreds of agents join. So it
//! has only what costs the loop little.

use std::time::Duration;

use phi_core::Timestamp;

use crate::engine::{Engine, Stale};
use crate::ident::{Name, NodeId};
use crate::proto::{Liveness, Member, Node, Standing};
use crate::wire::Cause;
use crate::wire::service::Awaits;

/// What an agent knows about the members at one instant.
#[derive(Clone, Debug)]
pub struct Overview {
    /// The instant.
    pub as_of: Timestamp,
    /// The agent itself.
    pub own: MemberState,
    /// The other members in no particular order, if they were asked for.
    pub others: Vec<MemberState>,
    /// The members from before its start that it has not met since, if the others were asked for.
    pub not_met: Vec<Name>,
    /// The number of members that count for the majority.
    pub known: usize,
    /// Whether it hears other members, and they hear it.
    pub is_connected: bool,
    /// Whether it also sees a majority, and has caught up after its start.
    pub is_current: bool,
    /// The time between its heartbeats.
    pub interval: Duration,
}

/// One member of an [`Overview`].
#[derive(Clone, Debug)]
pub struct MemberState {
    /// Its id.
    pub id: NodeId,
    /// Its name.
    pub name: Name,
    /// Whether it is forgotten soon after it has gone.
    pub is_ephemeral: bool,
    /// Its state.
    pub liveness: Liveness,
    /// How long it has been in this state.
    pub lasted: Duration,
    /// Why it is down, suspect or missing.
    pub cause: Option<Cause>,
    /// Whether it is away because its operator has announced work.
    pub is_in_maintenance: bool,
    /// How long it has been silent, if it is still up and its observers warn of that.
    pub silence: Option<Duration>,
    /// Its silence timeout, without what its observers have learned from stalls and lapses.
    pub usual_patience: Duration,
    /// Its services that have ended, and have a deadline for their next start.
    pub due_again: Vec<Name>,
}

impl Overview {
    pub(crate) fn of(engine: &Engine, with_others: bool, now: Timestamp) -> Self {
        let (node, majority) = (engine.node(), engine.node().majority());
        let is_connected = node.standing().0 == Standing::Connected;
        let is_starting = engine.readiness(now).for_lists() == Err(Stale::Starting);
        let mut overview = Self {
            as_of: now,
            own: MemberState::own(node, now),
            others: Vec::new(),
            not_met: Vec::new(),
            known: majority.known,
            is_connected,
            is_current: is_connected && majority.is_held() && !is_starting,
            interval: node.config().identity.interval.get(),
        };
        if with_others {
            overview.others.extend(node.members().map(|member| MemberState::of(member, node, now)));
            overview.not_met.extend(node.not_met().map(|member| member.name.clone()));
        }
        overview
    }
}

impl MemberState {
    fn own(node: &Node, now: Timestamp) -> Self {
        let config = node.config();
        Self {
            id: config.identity.id,
            name: config.identity.name.clone(),
            is_ephemeral: config.identity.labels.is_ephemeral(),
            liveness: Liveness::Up,
            lasted: now - node.started(),
            cause: None,
            is_in_maintenance: false,
            silence: None,
            usual_patience: config.detection.patience(config.identity.interval),
            due_again: due_again(config.identity.id, node),
        }
    }

    fn of(member: &Member, node: &Node, now: Timestamp) -> Self {
        let liveness = member.state.liveness;
        let is_warned = liveness == Liveness::Up && node.is_warned(member, now);
        let silence = is_warned.then(|| node.warned_silence(member.id, now)).flatten();
        Self {
            id: member.id,
            name: member.name.clone(),
            is_ephemeral: member.labels.is_ephemeral(),
            liveness,
            lasted: member.lasted(now),
            cause: member.known_cause().cloned(),
            is_in_maintenance: liveness == Liveness::Away
                && node.records().is_in_maintenance(member.id),
            silence: silence.map(|silence| now - silence.start),
            usual_patience: node.config().detection.patience(member.interval),
            due_again: due_again(member.id, node),
        }
    }
}

fn due_again(id: NodeId, node: &Node) -> Vec<Name> {
    let record = node.records().get(id);
    let services = record.iter().flat_map(|record| &record.body.content.services);
    let due = services.filter(|service| service.awaits == Awaits::NextRun);
    due.map(|service| service.name.clone()).collect()
}
