//! Cluster membership and failure detection inside your program: the agent of `phi` as a library.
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
//!
//! All members need the same key. `phi key new` or [`driver::new_key`] makes one. A seed is any
//! other member, embedded or run by `phi`. [`driver::Handle`] also reports and lists services: the
//! example `router` in the repository uses it to send HTTP requests to the live instances.
//!
//! Log lines go to `tracing`. Their targets begin with `phi_agent`, as in the program.
//!
//! Without tokio, use [`proto::Node`]: the protocol alone, with no sockets, clocks or threads.
//!
//! # How to drive a node
//!
//! A node never waits and never reads a clock. The program around it, its *driver*, does that:
//!
//! 1. Create a [`Node`](proto::Node) from a [`Config`](proto::Config), 32 random bytes and
//!    the time.
//! 2. Hand in one [`Input`](proto::Input) with the time `now`, for example a datagram that arrived.
//! 3. Call [`poll_output`](proto::Node::poll_output) again and again. Each
//!    [`Output`](proto::Output) is something to do: send a datagram, or report an event.
//! 4. [`Output::Timeout`](proto::Output::Timeout) ends the list. It says when the node wants to be
//!    called again.
//! 5. Wait for a datagram or for that time, whichever comes first. Read the network dry before you
//!    hand in [`Input::Timer`](proto::Input::Timer). The node must know a heartbeat that is waiting
//!    before it judges the sender.
//! 6. Continue with step 2.
//!
//! The same in code, with two nodes that talk to each other through a variable:
//!
//! ```
//! use std::collections::VecDeque;
//! use std::net::SocketAddr;
//! use std::time::Duration;
//! use phi_node::ident::{Incarnation, NodeId};
//! use phi_node::proto::{Config, Input, Node, Output};
//! use phi_core::Timestamp;
//!
//! let addrs = [1, 2].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
//! let mut now = Timestamp::ORIGIN;
//! let mut nodes = Vec::new();
//! for id in [1, 2] {
//!     let (name, start) = (format!("n{id}").parse()?, Incarnation::of_start(1));
//!     let config = Config::new(NodeId::from_bits(id), name, start, Duration::from_secs(1))?;
//!     nodes.push(Node::new(config, &[id as u8; 32], now)); // use real random bytes instead
//! }
//! nodes[1].handle(Input::Seeds(&addrs[..1]), now)?;
//!
//! let mut on_the_way = VecDeque::new();
//! for _ in 0..50 {
//!     let mut next = Timestamp::MAX;
//!     for (node, from) in nodes.iter_mut().zip(addrs) {
//!         next = next.min(loop {
//!             match node.poll_output() {
//!                 Output::Transmit { to, bytes } => on_the_way.push_back((from, to, bytes)),
//!                 Output::Event(event) => println!("{}: {:?}", event.name, event.liveness),
//!                 Output::Timeout(at) => break at,
//!                 _other => {} // see `Output` for the rest
//!             }
//!         });
//!     }
//!     if let Some((from, to, bytes)) = on_the_way.pop_front() {
//!         let receiver = if to == addrs[0] { &mut nodes[0] } else { &mut nodes[1] };
//!         receiver.handle(Input::Datagram { from, arrived: now, bytes: &bytes }, now)?;
//!     } else {
//!         now = next; // nothing to do before that
//!         for node in &mut nodes {
//!             node.handle(Input::Timer { read_until: now }, now)?;
//!         }
//!     }
//! }
//! assert_eq!(nodes[0].members().count(), 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The example `own_driver` in the repository does it with real sockets and threads.
//!
//! # The modules
//!
//! Each imports only from those before it: [`ident`], [`wire`] and [`seal`] (ids, datagrams and
//! their encryption), [`proto`] (the protocol), [`services`], and two drivers of the protocol:
//! [`driver`] and, with the feature of that name, `sim`.
//!
//! Items that these pages hide exist for the program `phi`. They may change in any version.

#[macro_use]
mod log;

pub mod driver;
mod engine;
mod event_log;
#[doc(hidden)]
pub mod findings;
pub mod ident;
pub mod proto;
pub mod seal;
pub mod services;
#[cfg(feature = "sim")]
pub mod sim;
pub mod wire;
