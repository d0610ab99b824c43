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
//!     let mut live = agent.handle().watch().await?;
//!     loop {
//!         println!("{:?}", live.borrow_and_update().iter().map(|m| &m.name).collect::<Vec<_>>());
//!         live.changed().await?;
//!     }
//! }
//! ```

// `agent` starts the loop in `runner`, and sends it the requests of each `Handle`. The loop drives
// the core, and `outputs` passes the results on to `network`, `state`, `seeds`, `checks`, `clients`
// and `journal`. Only `system` knows the operating system.
mod agent;
mod alarm;
mod checks;
mod clients;
pub mod clock;
mod entropy;
mod journal;
mod network;
mod options;
mod outputs;
#[doc(hidden)]
pub mod private;
mod runner;
mod seeds;
mod state;
mod system;
mod thread;

pub use crate::engine::Stale;
#[doc(hidden)]
pub use crate::engine::{LeftOut, Relabelled, Route, Target};
#[doc(hidden)]
pub use agent::available::Availability;
pub use agent::{Agent, Broken, Handle, Stopped, Subscription};
#[doc(hidden)]
pub use checks::own_port::read_status;
#[doc(hidden)]
pub use clients::departure::Departure;
#[doc(hidden)]
pub use clients::findings::{FindingEvents, FindingSnapshot};
pub use clients::history::Recent;
pub use clients::inquiries::Testimony;
pub use clients::keys::KeyObservation;
pub use clients::lateness::Lateness;
pub use clients::listeners::ListenError;
#[doc(hidden)]
pub use clients::news::News;
pub use clients::observation::{MemberObservation, Observation, SelfObservation};
pub use clients::services::LiveMember;
#[doc(hidden)]
pub use clients::services::ServiceSnapshot;
#[doc(hidden)]
pub use entropy::bits as random_bits;
pub use entropy::new_key;
#[doc(hidden)]
pub use journal::finite;
pub use network::interfaces::{LocalAddr, local_addrs};
pub use network::socket::BindError;
pub use options::{Options, StartError};
#[doc(hidden)]
pub use outputs::explain_refusal;
#[cfg(feature = "testing")]
pub(crate) use seeds::join_problem::join_problem;
pub use seeds::seed::{PORT_DEFAULT, ParseSeedError, Seed, reaches};
pub use seeds::watch::{SeedObservation, SeedProblem};
#[doc(hidden)]
pub use state::dir::{LEFT_FILE, STATE_FILE};
pub use state::error::StateError;
#[cfg(feature = "testing")]
pub(crate) use thread::reworded;
pub(crate) use thread::start_thread;
