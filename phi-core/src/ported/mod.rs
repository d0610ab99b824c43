//! For programs that come from Akka, Cassandra or chitchat: their models, with the same parameters.
//!
//! If you have thresholds from one of these systems, they keep their meaning here. For new programs
//! choose [`Calibrated`](crate::Calibrated) instead. With `std`, `AkkaDetector` is the first row
//! below, ready to use.
//!
//! | you come from | model | parameters | threshold |
//! |---|---|---|---|
//! | Akka/Pekko | [`Normal`] | [`NormalConfig::akka`], [`with_trusted_below`] | [`from_logistic`] |
//! | Hazelcast and most ports | [`Normal`] | [`NormalConfig`] | [`from_logistic`] |
//! | Cassandra | [`Exponential`] | [`ExponentialConfig::cassandra`] | the same |
//! | chitchat | [`Exponential`] | [`ExponentialConfig::chitchat`] | divided by ln 10 |
//!
//! Do not read these φ as probabilities. They would be probabilities if real intervals followed the
//! assumed distributions, and they do not. φ = 8.1 of [`Normal`] promises 8·10⁻⁹ false alarms per
//! heartbeat. On 73 recordings of real and emulated networks, the median was 3.4·10⁻³.
//!
//! Akka does not learn a silence that it has suspected. So pass your threshold to
//! [`with_trusted_below`], too. Without that, one outage delays the next verdicts.
//!
//! ```
//! # use core::time::Duration;
//! use phi_core::{Detector, Timestamp};
//! use phi_core::ported::{Normal, NormalConfig, from_logistic};
//!
//! let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
//! let threshold = from_logistic(8.0)?;
//! let config = NormalConfig::akka().with_trusted_below(threshold);
//! let mut peer = Detector::new(Normal::new([0_u64; 1_000], config)?, second(0));
//! for number in (1..=60).chain(360..=420) { // with an outage of five minutes
//!     peer.heartbeat(second(number));
//! }
//! // As in Akka, the next crash is noticed after 4.5 s.
//! assert_eq!(peer.deadline(threshold).as_nanos() / 1_000_000, 424_522);
//! # Ok::<(), phi_core::ConfigError>(())
//! ```
//!
//! \[Akka\] is the class `PhiAccrualFailureDetector` of Akka 2.6 and of Pekko. \[HDYK04\] is the
//! paper that the [crate page](crate#sources) names.
//!
//! [`with_trusted_below`]: NormalConfig::with_trusted_below

mod config;
mod exponential;
mod logistic;
mod normal;
mod sample;
pub mod tail;
mod tail_table;
mod window;

pub use config::NormalConfig;
pub use exponential::{Exponential, ExponentialConfig};
pub use logistic::{from_logistic, to_logistic};
pub use normal::Normal;
pub use sample::Sample;
pub use window::{Storage, Window};

pub use crate::time::CAPACITY_MAX;
