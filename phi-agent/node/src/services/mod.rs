//! Services: programs on a host that its agent judges, and whose state all members learn.
//!
//! Like the protocol, this module reads no clock and does no IO. To report a service from a
//! program with an embedded agent, use [`Handle::beat`](crate::driver::Handle::beat).

mod address;
mod agentless;
mod board;
pub(crate) mod catch_up;
mod check;
mod check_result;
mod checkpoint;
mod confirmation;
mod entry;
mod exclusion;
mod failure;
mod flapping;
mod freshness;
mod ground;
mod http;
mod job;
#[warn(missing_docs, reason = "its types are public")]
mod job_times;
mod last_record;
mod layer;
mod listeners;
mod maintenance;
mod plan;
mod readiness;
mod reading;
mod registry;
mod removed;
mod report;
pub(crate) mod route;
mod saved;
mod selector;
mod sources;
mod streak;
mod unheard;
mod usability;
pub mod verdict;

pub use crate::wire::service::{SERVICES_MAX, ServiceReason, ServiceState};
pub(crate) use address::{AgentAddress, HostAddresses};
pub use board::ServiceObservation;
pub use board::{Listing, ServiceEvent};
pub use check::Declared;
pub(crate) use check::{Checked, OwnCheck};
pub(crate) use check_result::CheckResult;
pub use check_result::{CANNOT_CHECK, LISTENS_AT};
pub(crate) use checkpoint::Checkpoint;
pub use exclusion::Exclusion;
pub use http::{HttpCheck, HttpHeader, HttpServer};
pub use job::{DeclaredJob, JOB_EVERY_MIN, TakenAs};
pub use job_times::{JobTimes, LastSuccess};
pub(crate) use layer::Layer;
pub(crate) use listeners::Listeners;
pub(crate) use plan::{Choice, ConnectProbe, Plan, Sighting};
pub(crate) use readiness::Readiness;
#[cfg(feature = "sim")]
pub(crate) use reading::services_of;
pub(crate) use registry::Registry;
pub use report::ServiceError;
pub use report::{Beat, EVERY, ProgramEnd, Reporter, Source, TIME_MAX};
pub use route::Query;
pub(crate) use saved::{BootId, Calendar, Saved};
pub use selector::{OneService, Selector, SelectorError};
pub use streak::FailedChecks;
pub(crate) use unheard::Unheard;
