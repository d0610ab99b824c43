//! Errors of settings that no agent can run with.

use std::net::SocketAddr;

use phi_node::internal::driver::StartError;
use phi_node::internal::proto::{NodeConfigError, SEEDS_MAX};
use phi_node::internal::wire::{INTERVAL_MAX, INTERVAL_MIN, LabelsError};
use thiserror::Error;

use super::labels::CollectLabelsError;
use super::{Bind, HumanDuration, KeyFolderError};

/// Settings that no agent can run with. Each text starts with the keys that must change.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SettingsError {
    /// A parameter of the protocol is out of its range.
    #[error("{key}: {source}")]
    Parameter {
        /// The key.
        key: &'static str,
        /// What is wrong.
        source: NodeConfigError,
    },
    /// The interval is out of its range.
    #[error(
        "interval: {0} is out of range; choose {min} to {max}",
        min = HumanDuration(INTERVAL_MIN),
        max = HumanDuration(INTERVAL_MAX)
    )]
    Interval(HumanDuration),
    /// One lost heartbeat would be enough to accuse a member.
    #[error(
        "tolerate-pause and interval: one lost heartbeat would raise an alarm, because silence \
         would count after {patience} (tolerate-pause and 1.25 intervals), which is less than two \
         intervals of {interval}; set tolerate-pause to {least} or more, or shorten the interval"
    )]
    Patience {
        /// The silence that would count.
        patience: HumanDuration,
        /// The interval.
        interval: HumanDuration,
        /// The shortest legal `tolerate-pause` with this interval.
        least: HumanDuration,
    },
    /// A member would need more observers than an agent can know.
    #[error(
        "observers and members-max: {observers} observers of each member are more than the \
         {members_max} members that an agent keeps; lower observers or raise members-max"
    )]
    Observers {
        /// The value of `observers`.
        observers: usize,
        /// The value of `members-max`.
        members_max: usize,
    },
    /// An agent cannot be away for so long.
    #[error("away-on-stop: {away} is too long; choose {most} or less")]
    Away {
        /// The value.
        away: HumanDuration,
        /// The longest time.
        most: HumanDuration,
    },
    /// The keys cannot be used.
    #[error("keys: {0}")]
    Keys(#[from] KeyFolderError),
    /// The labels are illegal.
    #[error("labels: {0}")]
    Labels(#[from] CollectLabelsError),
    /// There are too many seeds.
    #[error("seeds: {0} seeds are too many; name {SEEDS_MAX} at most")]
    Seeds(usize),
    /// This host has no address where the agent shall listen.
    #[error("bind: no interface of this host has an address for {0}; `ip address` lists them")]
    NoAddr(Bind),
    /// The agent could not be reached at the advertised address.
    #[error("advertise and bind: one address is IPv4 and the other IPv6; choose the same for both")]
    Family,
    /// The agent cannot reach a seed, because it listens on loopback.
    #[error(
        "seeds and bind: {seed} is on another host, but an agent on {bind} reaches only its own \
         host; copy the key of the cluster to this host, or make one with `phi key new`; or set \
         bind to an address of this host in the network, or remove the seed"
    )]
    SeedBeyondLoopback {
        /// The seed.
        seed: SocketAddr,
        /// The address that the agent listens on.
        bind: SocketAddr,
    },
    /// An address does not belong to exactly one host.
    #[error("{key}: {addr} {problem}; use the address of one host")]
    Unusable {
        /// The key.
        key: &'static str,
        /// The address.
        addr: SocketAddr,
        /// What is wrong with it.
        problem: &'static str,
    },
    /// A parameter of the model `normal` is set for another model.
    #[error("model and {key}: only model = \"normal\" uses {key}; set the model, or remove {key}")]
    NotNormal {
        /// The key.
        key: &'static str,
    },
    /// The threshold is set in two ways.
    #[error("threshold and false-alarms-per-day: each sets the other; remove one of them")]
    ThresholdTwice,
    /// A setting has no default on this host or for this user.
    #[error("{key}: no default, because {reason}; set {key}")]
    NoDefault {
        /// The key.
        key: &'static str,
        /// Why the default is missing.
        reason: &'static str,
    },
    /// Other hosts could reach the agent, but its messages are not protected.
    #[error("bind and insecure-plaintext: {0}")]
    Plaintext(StartError),
    /// The labels leave no room for the one that marks an ephemeral member.
    #[error("ephemeral and labels: with the label phi.ephemeral, {0}")]
    Ephemeral(LabelsError),
}

impl SettingsError {
    /// Returns the keys that the text names.
    #[must_use]
    pub fn keys(&self) -> Vec<&'static str> {
        match self {
            Self::Parameter { key, .. }
            | Self::NoDefault { key, .. }
            | Self::Unusable { key, .. } => vec![key],
            Self::SeedBeyondLoopback { .. } => vec!["seeds", "bind"],
            Self::Interval(_) => vec!["interval"],
            Self::Patience { .. } => vec!["tolerate-pause", "interval"],
            Self::Observers { .. } => vec!["observers", "members-max"],
            Self::Away { .. } => vec!["away-on-stop"],
            Self::NoAddr(_) => vec!["bind"],
            Self::Keys(_) => vec!["keys"],
            Self::Labels(_) => vec!["labels"],
            Self::Ephemeral(_) => vec!["ephemeral", "labels"],
            Self::Seeds(_) => vec!["seeds"],
            Self::Family => vec!["advertise", "bind"],
            Self::NotNormal { key } => vec![key, "model"],
            Self::ThresholdTwice => vec!["threshold", "false-alarms-per-day"],
            Self::Plaintext(_) => vec!["bind", "insecure-plaintext"],
        }
    }
}
