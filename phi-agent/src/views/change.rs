//! The JSON document of a change. [`view`](super::view) has those of members.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_node::ident::{Incarnation, Name};
use phi_node::internal::driver::finite;
use phi_node::internal::proto::{Change, Event, Liveness};
use phi_node::internal::wire::{self, Cause};
use serde::{Deserialize, Serialize};

use super::own::MajorityView;
use super::terms::{EventKind, Reason};
use super::value::{MonoNs, label_table, seconds, wall};

/// News that is older did not just spread from member to member.
const LATE: Duration = Duration::from_secs(1);

/// One change of a member: a line of `GET /v1/events` and of `phi run --events -`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct EventView {
    /// The new state of the member, or the name of another change.
    pub event: EventName,
    /// The number of the event. Numbers start at 1 and have no gaps.
    pub seq: u64,
    /// The wall-clock time, for people. Compare `mono_ns` instead.
    pub time: String,
    /// The name of the member.
    pub name: Name,
    /// Its id: 32 hexadecimal digits.
    pub id: String,
    /// Its address.
    pub addr: SocketAddr,
    /// The labels that its operator gave it.
    pub labels: BTreeMap<Name, String>,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// Why the member is `down` or `suspect`. One that is `away` has a reason only if it did not
    /// say that it would be.
    #[serde(flatten)]
    pub why: Option<WhyView>,
    /// Whether the member has been down for so long that it no longer counts against the majority.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expired: bool,
    /// The raw φ of its link at that time, if this agent watches it.
    pub phi: Option<f64>,
    /// When this agent noticed the change.
    pub mono_ns: MonoNs,
    /// Only for `name-taken`: the id of the other member with the same name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taken_by: Option<String>,
    /// Only for `address-changed`: the address that the member had before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_addr: Option<SocketAddr>,
    /// Only for `majority-held` and `majority-lost`: how many members this agent sees.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub majority: Option<MajorityView>,
    /// Only for `stalled`: how long this agent did not run (s).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stall_s: Option<f64>,
    /// Only if this agent learned late that the member is gone, as after its own start: how long it
    /// had been gone (s). For `cut-off`, how long this agent had been alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_age_s: Option<f64>,
    /// Only for `up`: how long the agent of the member had been running (s). It shows whether it
    /// has started again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agent_age_s: Option<f64>,
    /// Only for a member that is away: it should be back within this time (s).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub back_within_s: Option<f64>,
}

/// Why a member is not there: part of its events and of `GET /v1/members`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WhyView {
    /// `silent`: it was not heard any more. `refused`: its host is up, but its process has ended.
    /// `deaf`: it did not hear the others. `did-not-return`: it was not back when it had said.
    /// `missing`: it has not started again after a power cut, as others have.
    pub reason: Option<String>,
    /// The names of the members that accused it, at most 8.
    pub accused_by: Vec<Name>,
    /// The number of members that could decide.
    pub observers: u8,
    /// Whether a majority of them agreed, and more than one member was there to do so.
    pub confirmed: bool,
    /// Whether its host is up, although the member is gone: its agent has stopped or hangs.
    pub host_answers: bool,
    /// How long it had been silent when this became known (s).
    pub silent_s: Option<f64>,
}

impl WhyView {
    pub(crate) fn reason(&self) -> Option<Reason<'_>> {
        self.reason.as_deref().map(Reason::parse)
    }

    /// Returns the reason, if a member in this state has one.
    pub(crate) fn of(state: Liveness, cause: Option<&Cause>, unconfirmed: bool) -> Option<Self> {
        let silent = cause.filter(|cause| !cause.is_missing()).and_then(|cause| cause.silent);
        (state.is_accused() || cause.is_some()).then(|| Self {
            reason: cause.map(|cause| Reason::from(cause).as_str().to_owned()),
            accused_by: cause.map_or_else(Vec::new, |cause| cause.accusers.as_slice().to_vec()),
            observers: cause.map_or(0, |cause| cause.observers),
            confirmed: state == Liveness::Down && !unconfirmed,
            host_answers: cause
                .is_some_and(|it| it.host_answers || it.reason == wire::Reason::Refused),
            silent_s: silent.map(|silent| seconds(silent.get())),
        })
    }
}

/// The name of an event.
///
/// A change of state has the name of the new state. The other names are:
///
/// - for members: `reason-changed`, `link-not-heard`, `link-not-hearing`, `link-healed`,
///   `name-taken`, `restarted`, `renamed`, `address-changed`, `forgotten` and `replaced`
/// - for this agent: `cut-off`, `not-heard`, `connected`, `majority-held`,
///   `majority-lost`, `new-identity` and `stalled`
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
#[expect(clippy::exhaustive_enums, reason = "a state or another name")]
pub enum EventName {
    /// The member changed to this state.
    State(Liveness),
    /// Any other change.
    Other(String),
}

impl EventName {
    /// Returns the name as text.
    #[must_use]
    pub const fn as_str(&self) -> &str {
        match self {
            Self::State(liveness) => liveness.as_str(),
            Self::Other(name) => name.as_str(),
        }
    }
}

impl PartialEq<Liveness> for EventName {
    fn eq(&self, other: &Liveness) -> bool {
        *self == Self::State(*other)
    }
}

impl EventView {
    pub(crate) fn is(&self, kind: EventKind<'_>) -> bool {
        self.event.as_str() == kind.as_str()
    }
}

impl From<&Event> for EventView {
    fn from(event: &Event) -> Self {
        let (mut taken_by, mut old_addr, mut majority, mut why) = (None, None, None, None);
        let mut stall = None;
        let name = match EventKind::of(&event.change) {
            Some(kind) => EventName::Other(kind.as_str().to_owned()),
            None => EventName::State(event.liveness),
        };
        match event.change {
            Change::State | Change::Reason => {
                why = WhyView::of(event.liveness, event.cause.as_ref(), event.detail.unconfirmed);
            }
            Change::NameTaken { by } => taken_by = Some(by.to_string()),
            Change::Moved { from } => old_addr = Some(from),
            Change::Majority(seen) => majority = Some(seen.into()),
            Change::Stalled(length) => stall = Some(length),
            Change::Link(_)
            | Change::Restarted
            | Change::Renamed
            | Change::Forgotten
            | Change::Replaced
            | Change::Standing(_)
            | Change::NewIdentity => {}
        }
        let has_age = matches!(event.change, Change::State | Change::Standing(_));
        let is_late = has_age && event.before >= LATE;
        let state_age = is_late.then_some(event.before);
        let is_up = event.change == Change::State && event.liveness == Liveness::Up;
        Self {
            event: name,
            seq: event.number,
            time: wall(event.at),
            name: event.name.clone(),
            id: event.id.to_string(),
            addr: event.addr,
            labels: label_table(&event.labels),
            incarnation: event.incarnation,
            why,
            expired: event.detail.has_expired,
            phi: event.phi.and_then(finite),
            mono_ns: MonoNs(event.at),
            taken_by,
            old_addr,
            majority,
            stall_s: stall.map(seconds),
            state_age_s: state_age.map(seconds),
            agent_age_s: event.detail.runs_for.filter(|_| is_up).map(seconds),
            back_within_s: event.back_within.map(seconds),
        }
    }
}
