//! The reason for a verdict, or for the answer "unknown".

use crate::proto::Liveness;
use crate::readiness::Delay;
use crate::wire::service::ServiceReason;

/// What decided an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum Basis {
    Majority,
    Minority,
    /// A rule holds the answer back.
    Delayed(Delay),
    NeverSeen,
    /// It is down, but an agent or a reporter cannot say whether it has failed.
    NoEvidence,
    /// The instance that was up last has failed, but another one is down without having failed.
    OtherMayWork,
    /// Some instances have failed, and it is not known which one was up last.
    NoOrder,
    /// The witnesses have not settled whether the host of an absent agent lives.
    Unchecked,
    HostFailed,
    /// The port of an embedded member refuses datagrams.
    ProcessEnded,
    Member(Liveness),
    Service(ServiceReason, Option<u8>),
}
