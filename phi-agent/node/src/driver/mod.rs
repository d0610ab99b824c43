//! Runs the core of an agent on a real host: clock, entropy, sockets, disk and tasks.
//!
//! The driver decides nothing. It reads all waiting datagrams, gives them to the core together
//! with the current time, and carries out what the core asks for.
//!
//! An [`Agent`] is a task of your runtime, so a task that blocks its thread gets the member
//! reported as down. Most programs are better off with [`Cluster`](crate::Cluster).
//!
//! ```no_run
//! use phi_node::driver::{Agent, Options};
//!
//! #[tokio::main(flavor = "current_thread")]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let mut options = Options::new("web2".parse()?, "shop".parse()?); // member and cluster
//!     options.bind = "0.0.0.0:16180".parse()?;
//!     options.keys = vec![std::fs::read_to_string("shop.key")?.parse()?];
//!     options.seeds = vec!["web1.example.com:16180".parse()?];
//!     let agent = Agent::start(options)?;
//!     let mut events = agent.handle().subscribe().await?.events;
//!     loop {
//!         let event = events.recv().await?;
//!         println!("{} is {}", event.name, event.liveness.as_str());
//!     }
//! }
//! ```

// `agent` starts the loop in `runner`, and sends it the requests of each `Handle` and `Control`.
// The loop drives the core, and `outputs` passes the results on to `network`, `state`, `seeds`,
// `checks`, `clients` and `journal`. Only `system` knows the operating system.
mod agent;
mod alarm;
mod checks;
mod clients;
pub(crate) mod clock;
mod control;
mod entropy;
mod journal;
mod network;
mod options;
mod outputs;
pub(crate) mod private;
mod runner;
mod seeds;
mod state;
mod system;
mod thread;

pub use crate::services::{ServiceError, ServiceObservation, ServiceReason, ServiceState};
pub use agent::{Agent, Broken, Handle, Stopped, Subscription};
pub use clients::departure::Departure;
pub use clients::news::MemberEvents;
pub use clients::observation::{MemberObservation, Observation, SelfObservation};
pub use network::socket::BindError;
pub use options::{Options, StartError};
pub use seeds::seed::{ParseSeedError, Seed};
pub use state::error::StateError;

pub(crate) use entropy::new_key;
#[cfg(feature = "testing")]
pub(crate) use seeds::{join_problem::join_problem, seed::PORT_DEFAULT, watch::SeedProblem};
#[cfg(feature = "testing")]
pub(crate) use thread::reworded;
pub(crate) use thread::start_thread;

/// The part of [`crate::internal`] that is defined here.
pub(crate) mod internal {
    pub use super::checks::health::read_status;
    pub use super::clients::findings::{FindingEvents, FindingSnapshot};
    pub use super::clients::history::Recent;
    pub use super::clients::inquiries::Testimony;
    pub use super::clients::keys::KeyObservation;
    pub use super::clients::lateness::Lateness;
    pub use super::clients::listeners::ListenError;
    pub use super::clients::news::News;
    pub use super::clients::observation::{MemberDetail, SelfDetail};
    pub use super::clients::overview::{MemberState, Overview};
    pub use super::clients::services::ServiceSnapshot;
    pub use super::control::available::Availability;
    pub use super::control::{Control, Figures};
    pub use super::entropy::{bits as random_bits, new_key};
    pub use super::journal::finite;
    pub use super::network::interfaces::{LocalAddr, local_addrs};
    pub use super::outputs::explain_refusal;
    pub use super::seeds::seed::{PORT_DEFAULT, reaches};
    pub use super::seeds::watch::{SeedObservation, SeedProblem};
    pub use super::state::dir::{LEFT_FILE, STATE_FILE};
    pub use crate::engine::{LeftOut, Relabelled, Route, Stale, Target};
    pub use crate::services::{JobTimes, LastSuccess};
}
