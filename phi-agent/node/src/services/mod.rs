//! Services: programs on a host that its agent judges, and whose state all members learn.
//!
//! `local` judges the services of this host, and `cluster` reads those of all members. Both apply
//! the one rule in `failure`, and `layer` connects them with the node.
//!
//! Like the protocol, this module reads no clock and does no IO. To report a service from a
//! program with an embedded agent, use [`Handle::beat`](crate::driver::Handle::beat).

mod cluster;
mod failure;
#[warn(missing_docs, reason = "its types are public")]
mod job_times;
mod layer;
mod local;

pub use crate::wire::service::{SERVICES_MAX, ServiceReason, ServiceState};
pub use cluster::board::ServiceObservation;
pub use cluster::board::{Listing, ServiceDetail, ServiceEvent};
pub use cluster::exclusion::Exclusion;
#[cfg(feature = "sim")]
pub(crate) use cluster::reading::services_of;
pub(crate) use cluster::route;
pub use cluster::route::Query;
pub use cluster::selector::{OneService, Selector, SelectorError};
pub use cluster::verdict;
pub use job_times::{JobTimes, LastSuccess};
pub(crate) use layer::Layer;
#[cfg(test)]
pub(crate) use layer::tests::Reader;
pub(crate) use local::address::{AgentAddress, HostAddresses};
pub use local::check::Declared;
pub(crate) use local::check::{Checked, OwnCheck};
pub(crate) use local::check_result::CheckResult;
pub use local::check_result::{CANNOT_CHECK, LISTENS_AT};
pub(crate) use local::checkpoint::Checkpoint;
pub use local::http::{HttpCheck, HttpHeader, HttpServer};
pub use local::job::{DeclaredJob, JOB_EVERY_MIN, TakenAs};
pub(crate) use local::listeners::Listeners;
pub(crate) use local::plan::{Choice, ConnectProbe, Plan, Sighting};
pub(crate) use local::registry::Registry;
pub use local::report::ServiceError;
pub use local::report::{Beat, EVERY, ProgramEnd, Reporter, Source, TIME_MAX};
pub(crate) use local::saved::{BootId, Calendar, Saved};
pub use local::streak::FailedChecks;
