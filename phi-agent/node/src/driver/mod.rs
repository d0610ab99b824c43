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

mod agent;
mod alarm;
mod available;
mod bare_connect;
pub mod clock;
mod connects;
mod entropy;
mod findings;
mod followers;
mod history;
mod inquiries;
mod interfaces;
mod join_problem;
mod journal;
mod keys;
mod lateness;
mod listeners;
mod memory_file;
mod news;
mod news_handle;
mod observation;
mod options;
mod outputs;
mod overflow;
mod own_port;
#[doc(hidden)]
pub mod private;
mod resolver;
mod routes;
mod runner;
mod seed_sample;
mod seed_watch;
mod seeds;
mod service_handle;
mod services;
mod services_file;
mod socket;
mod state_dir;
mod state_error;
mod state_writer;
mod subscribers;
mod system;
mod thread;
mod unsent;

pub use crate::engine::Stale;
#[doc(hidden)]
pub use crate::engine::{Relabelled, Target};
pub use agent::{Agent, Broken, Handle, Stopped, Subscription};
#[doc(hidden)]
pub use available::Availability;
#[doc(hidden)]
pub use entropy::bits as random_bits;
pub use entropy::new_key;
#[doc(hidden)]
pub use findings::{FindingEvents, FindingSnapshot};
pub use history::Recent;
pub use inquiries::Testimony;
pub use interfaces::{LocalAddr, local_addrs};
#[cfg(feature = "testing")]
pub(crate) use join_problem::join_problem;
#[doc(hidden)]
pub use journal::finite;
pub use keys::KeyObservation;
pub use lateness::Lateness;
pub use listeners::ListenError;
#[doc(hidden)]
pub use news::News;
pub use observation::{MemberObservation, Observation, SelfObservation};
pub use options::{Options, StartError};
#[doc(hidden)]
pub use outputs::explain_refusal;
#[doc(hidden)]
pub use own_port::read_status;
pub use seed_watch::{SeedObservation, SeedProblem};
pub use seeds::{PORT_DEFAULT, ParseSeedError, Seed, reaches};
pub use services::LiveMember;
#[doc(hidden)]
pub use services::ServiceSnapshot;
pub use socket::BindError;
#[doc(hidden)]
pub use state_dir::{LEFT_FILE, STATE_FILE};
pub use state_error::StateError;
#[cfg(feature = "testing")]
pub(crate) use thread::reworded;
pub(crate) use thread::start_thread;
