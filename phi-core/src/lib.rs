//! A φ accrual failure detector that tells you which of your peers are up. It detects a crash
//! within 4.4 heartbeat intervals on a steady link, and waits longer if they are [often
//! late](#presets).
//!
//! **Start with [`Peers`].** It watches any number of peers, and takes any message as a heartbeat.
//! For the detector of [Hayashibara's paper](#sources) and of Akka, use [`AkkaDetector`]. For
//! `no_std`, there is [`Detector`].
//!
//! ```
//! use std::time::Duration;
//! use phi_core::Peers;
//!
//! let mut peers = Peers::responsive(Duration::from_secs(1)); // how often each should be heard
//! peers.heartbeat("db-1"); // for each message
//! assert!(peers.is_available("db-1"));
//! ```
//!
//! To hear of each change, wait for it (feature `tokio`), or call [`Peers::poll`]. `Peers` then
//! also notices a pause of your program, and blames no peer for it:
//!
#![cfg_attr(feature = "tokio", doc = "```no_run")]
#![cfg_attr(not(feature = "tokio"), doc = "```ignore")]
//! # use std::time::Duration;
//! # use phi_core::Peers;
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> std::io::Result<()> {
//! # let socket = tokio::net::UdpSocket::bind("0.0.0.0:9000").await?;
//! # let mut buffer = [0; 64];
//! # let mut peers = Peers::responsive(Duration::from_secs(1));
//! loop {
//!     tokio::select! {
//!         Ok((_, from)) = socket.recv_from(&mut buffer) => peers.heartbeat(from),
//!         change = peers.changed() => println!("{change:?}"), // Up(10.0.0.7:9000), Down(…)
//!     }
//! }
//! # }
//! ```
//!
//! The [guide] has recipes and the exact rules.
//!
//! # The textbook detector
//!
//! [`AkkaDetector`] watches one peer, with Akka's φ and Akka Cluster's defaults. φ rises while the
//! peer is silent, and the peer is unavailable from φ = 8 on:
//!
//! ```
//! use std::time::{Duration, Instant};
//! use phi_core::AkkaDetector;
//!
//! let mut peer = AkkaDetector::new(Duration::from_secs(1))
//!     .with_acceptable_heartbeat_pause(Duration::ZERO)?; // 3 s by default
//! peer.heartbeat();
//! assert!(peer.is_available());
//!
//! for millis in [1_000, 1_500, 2_000, 2_250] {
//!     let later = Instant::now() + Duration::from_millis(millis);
//!     println!("φ = {:.1}", peer.phi_at(later)); // 0.3, 1.6, 4.7, 7.3
//! }
//! # Ok::<(), phi_core::ConfigError>(())
//! ```
//!
//! That φ assumes normally distributed intervals, which real networks do not have. `Peers` learns
//! how late each peer really is, so [its φ](#φ-and-thresholds) has another scale. On the recordings
//! below, `Peers::responsive` is faster than Akka's defaults on average, with fewer false
//! positives.
//!
//! # Presets
//!
//! | | [`Peers::responsive`] | [`Peers::new`] |
//! |---|---|---|
//! | optimised for | fast detection: [pools](guide#pools) | few false positives: failover |
//! | intervals until `Down`, after the first heartbeat | 4.4 | 28 |
//! | after 60 on-time heartbeats | 4.4 | 15 |
//! | after 3,600 | 3 | 3 |
//! | after reported outages of over 10 intervals | unchanged | unchanged |
//! | after such outages with only one heartbeat between them | up to 30 | up to 30 |
//! | after one shorter stall | 4.4 | up to 30 |
//! | after repeated delays | up to 30 | up to 30 |
//! | false alarms in 10,000 heartbeats | 4.0 | 1.6 |
//!
//! These false positive rates are means over 74 recordings that were not used for tuning. They give
//! equal weight to three types of network: 5G in a moving car, a LAN, and the internet. On 5G
//! alone, the presets have 12 and 4.2. A fixed timeout of 5 intervals has 8.3, and 25 on 5G.
//!
//! For `responsive`, a stall of n intervals counts as repeated if it recurs within 700 / n
//! heartbeats. At one heartbeat a second, it learns a stall of 6 s every two minutes, but reports
//! one every three minutes each time. `new` learns that one too, so it suits [servers with
//! connections](guide#servers-with-connections).
//!
//! Use [`Config`] to adjust either preset. To get the responsive preset in a [`Detector`], use the
//! [`Responsive`] model.
//!
//! **An outage of less than 30 intervals can go unreported** if the peer has been late before, or
//! if `new` has little history for it. This can hide [crash loops](guide#outages-and-crash-loops).
//! To detect every outage above a given length, cap the timeout with [`Config::with_silence`].
//!
//! # Three pitfalls of hand-written timeouts
//!
//! - **A peer that never connects goes unnoticed**, because it has no last-seen time. Register the
//!   peers that should be there with [`Peers::expect`].
//! - **A local pause makes every peer look dead.** When your process resumes, its timers have
//!   expired while heartbeats are still queued in the socket. If you poll, `Peers` [gives you time
//!   to read them](guide#when-your-program-is-slow).
//! - **Stale messages revive dead peers.** Networks can delay or duplicate packets. If you pass
//!   [sequence numbers](Peers::heartbeat_seq), old heartbeats are ignored.
//!
//! # What it cannot do
//!
//! - **It detects silence, not slowness.** A peer whose heartbeats arrive on time is up, even if it
//!   answers requests slowly. A broken link looks the same as a dead peer.
//! - **It relies on the configured interval.** If you configure 1 s and a peer sends every 60 s,
//!   that peer is down most of the time. Give it [its own interval](Peers::set_interval).
//! - **It does no networking.** Your program sends and receives the heartbeats.
//!
//! # φ and thresholds
//!
//! The φ (phi) of `Peers` says how unusual a peer's silence is. At φ = 3, a healthy peer stays
//! silent this long only once in 1,000 heartbeats. Raising the threshold by 1 makes false positives
//! ten times rarer, at the cost of slower detection.
//!
//! | cost of a false positive | threshold |
//! |---|---|
//! | low: a load balancer briefly skips a slow server | 2 |
//! | medium: a client falls back to a replica | 3 |
//! | high: a leader election or a failover | 4 (both presets) or 5 |
//!
//! Different parts of a program can read the same φ with [`Peers::status`], and react at different
//! thresholds. When the timeout reaches its limit, φ jumps to [`Phi::MAX`], so [higher
//! thresholds](Config::with_threshold) make no difference.
//!
//! The [`Calibrated`] model behind φ is covered by semantic versioning. Its constants change only
//! in a major release, so your thresholds keep their meaning.
//!
//! # Choosing an API
//!
//! | API | use it for |
//! |---|---|
//! | [`Peers`] | servers and other programs with an operating system |
//! | [`AkkaDetector`] | one peer, with the φ and the settings of Akka |
//! | [`Detector`] | one peer on your own clock: firmware, simulators, event loops |
//! | [`ported`] | thresholds from Cassandra or chitchat, or from Akka without `std` |
//! | [`model`] | a custom model for φ |
//!
//! `Detector` needs no operating system, no allocation and no clock. The whole crate contains no
//! `unsafe` code. No input causes a panic, and memory stays bounded.
//!
//! # Features
//!
//! | feature | adds | default |
//! |---|---|---|
//! | `std` | [`Peers`], [`AkkaDetector`] and [`Clock`] | yes |
//! | `tokio` | [`Peers::changed`] and [`Peers::live`] | no |
//! | `serde` | [`Detector::snapshot`] and [`Detector::restore`], to persist learned state | no |
//! | `alloc` | `Box<dyn Model>` and windows on the heap, without `std` | no |
//!
//! # Limits
//!
//! | what | limit |
//! |---|---|
//! | time | 584 years from your origin, in ns; [`TickClock`] widens a 32-bit counter |
//! | heartbeat interval | 1 ns to 13 days |
//! | threshold | above 0, at most 10⁶ |
//! | sequence numbers | any `u64`; widen smaller counters before they wrap |
//! | peers | 100,000, unless you [set more](Config::with_max_peers) |
//!
//! # Sources
//!
//! - \[HDYK04\] N. Hayashibara, X. Défago, R. Yared, T. Katayama: *The φ accrual failure detector*,
//!   SRDS 2004. It introduced φ.
//! - Our own measurements. `phi-bench report` in the repository compares 18 detectors on 101
//!   recordings. The models were designed on a set of 73 recordings, which included 27 of these.
#![no_std]
#![cfg_attr(docsrs, feature(doc_cfg))]
// The pages describe all features. A link to one that is off becomes plain text.
#![cfg_attr(not(all(feature = "tokio", feature = "serde")), allow(rustdoc::broken_intra_doc_links))]
#![cfg_attr(
    not(test),
    warn(clippy::std_instead_of_core, clippy::std_instead_of_alloc, clippy::alloc_instead_of_core)
)]

#[cfg(feature = "alloc")]
extern crate alloc;
#[cfg(any(test, feature = "std"))]
extern crate std;

/// Compiles the program in the README.
#[cfg(all(doctest, feature = "tokio"))]
#[doc = include_str!("../README.md")]
struct Readme;

#[cfg(feature = "std")]
mod akka;
#[cfg(feature = "std")]
#[cfg_attr(
    not(feature = "tokio"),
    expect(clippy::disallowed_methods, reason = "the only file that reads a clock")
)]
#[expect(clippy::disallowed_types, reason = "for callers without a clock of their own")]
mod clock;
mod detector;
mod error;
#[cfg(feature = "std")]
pub mod guide;
mod heartbeat;
pub mod model;
#[cfg(feature = "std")]
mod peers;
mod phi;
pub mod ported;
mod sequence;
#[cfg(feature = "serde")]
mod snapshot;
mod tick;
mod time;

#[cfg(feature = "std")]
pub use akka::AkkaDetector;
#[cfg(feature = "std")]
pub use clock::Clock;
pub use detector::Detector;
pub use error::ConfigError;
pub use heartbeat::Heartbeat;
pub use model::calibrated::Calibrated;
pub use model::responsive::Responsive;
#[cfg(feature = "std")]
pub use peers::{Change, Config, Peers, Status};
pub use phi::{Phi, Threshold};
pub use tick::TickClock;
pub use time::Timestamp;

#[cfg(test)]
mod draw;
