//! Runs the core of an agent on a real host: clock, entropy, sockets, disk and tasks.
//!
//! The driver decides nothing. It reads all waiting datagrams, gives them to the core together
//! with the current time, and carries out what the core asks for.

mod agent;
mod alarm;
pub mod clock;
mod connects;
mod entropy;
mod findings;
mod history;
mod inquiries;
mod interfaces;
mod keeper;
mod keys;
mod lateness;
mod listeners;
mod memory_file;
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
mod subscribers;
mod system;
mod unsent;

pub use agent::{Agent, Broken, Handle, Stopped, Subscription};
#[doc(hidden)]
pub use entropy::bits as random_bits;
pub use entropy::new_key;
#[doc(hidden)]
pub use findings::{FindingEvents, FindingSnapshot};
pub use history::Recent;
pub use inquiries::Testimony;
pub use interfaces::{LocalAddr, local_addrs};
pub use keys::KeyObservation;
pub use lateness::Lateness;
pub use listeners::ListenError;
pub use observation::{MemberObservation, Observation, SelfObservation};
pub use options::{Options, StartError};
#[doc(hidden)]
pub use outputs::{explain_refusal, finite};
#[doc(hidden)]
pub use own_port::read_status;
pub use seed_watch::{SeedObservation, SeedProblem};
pub use seeds::{PORT_DEFAULT, ParseSeedError, Seed, reaches};
pub use services::LiveMember;
#[doc(hidden)]
pub use services::{ServiceEvents, ServiceSnapshot};
pub use socket::BindError;
#[doc(hidden)]
pub use state_dir::{LEFT_FILE, STATE_FILE};
pub use state_error::StateError;
