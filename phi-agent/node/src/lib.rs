//! Cluster membership and failure detection inside your program. Start with [`Cluster`].
//!
#![doc = include_str!("../README.md")]
//!
//! ## The low-level modules
//!
//! Most applications need only [`Cluster`], and the module `testing` for their tests. For more
//! control, [`driver`] runs an [`Agent`](driver::Agent) as a task on your tokio runtime. [`proto`]
//! has the [`Node`](proto::Node), the sans-IO protocol core, with no sockets, clocks or threads.
//! Both use the ids and names of [`ident`].
//!
//! Paths that begin with `docs/` name pages of the manual, in the repository's `phi-agent/docs`.
#![cfg_attr(docsrs, feature(doc_cfg))]

#[macro_use]
mod log;

#[expect(missing_docs, reason = "only `internal` has these items")]
mod bucket;
mod cluster;
pub mod driver;
mod engine;
mod error;
mod event_log;
#[expect(missing_docs, reason = "only `internal` has these items")]
mod findings;
pub mod ident;
#[doc(hidden)]
pub mod internal;
mod mailbox;
pub mod proto;
mod readiness;
mod seal;
#[expect(missing_docs, reason = "only `internal` has most of these items")]
mod services;
#[cfg(feature = "sim")]
mod sim;
#[cfg(feature = "testing")]
pub mod testing;
mod wire;

pub use cluster::{Builder, Cluster, Events, new_key};
pub use engine::{Absence, AbsentMember, Event, Member};
pub use error::{Error, JoinProblem};
#[doc(inline)]
pub use ident::NodeId;
#[doc(inline)]
pub use proto::{Majority, Profile, Stats};
