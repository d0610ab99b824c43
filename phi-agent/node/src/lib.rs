//! Cluster membership and failure detection inside your program. Start with [`Cluster`].
//!
#![doc = include_str!("../README.md")]
//!
//! ## The low-level modules
//!
//! Most applications need only [`Cluster`]. For more control, [`driver`] runs an agent as a task on
//! your tokio runtime, and exposes everything that `phi` can show. [`proto`] is the sans-IO
//! protocol core, with no sockets, clocks or threads. Both build on [`ident`], [`wire`], [`seal`]
//! and [`services`]. The `sim` feature adds the simulator.
//!
//! Items hidden from this documentation are internal to `phi`, and may change in any release.
//! Paths that begin with `docs/` name pages of the manual, in the repository's `phi-agent/docs`.
#![cfg_attr(docsrs, feature(doc_cfg))]

#[macro_use]
mod log;

#[doc(hidden)]
pub mod bucket;
mod cluster;
pub mod driver;
mod engine;
mod error;
mod event_log;
#[doc(hidden)]
pub mod findings;
pub mod ident;
mod mailbox;
pub mod proto;
pub mod seal;
pub mod services;
#[cfg(feature = "sim")]
pub mod sim;
#[cfg(feature = "testing")]
pub mod testing;
pub mod wire;

pub use cluster::{Builder, Cluster, Events, new_key};
pub use engine::{Absence, AbsentMember, Event, Member};
pub use error::{Error, JoinProblem};
#[doc(inline)]
pub use ident::NodeId;
#[doc(inline)]
pub use proto::{Majority, Profile, Stats};
