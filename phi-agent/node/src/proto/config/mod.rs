//! Holds the parameters of a node, and checks each when it is set.
//!
//! If the settings of `web1` ask for an odd number of *observers*, the members that watch each
//! member, or for a heartbeat every millisecond, its operator should get an error at the start. So
//! these types refuse values that are out of range, and the protocol can use any [`Config`] without
//! further checks.
//!
//! - [`detection`] and [`model`] say how long a member may be silent, and [`profile`] has presets.
//! - [`safeguard`] and [`size_limit`] let the simulator switch rules off, and shrink limits.

mod detection;
mod model;
mod profile;
mod safeguard;
mod size_limit;

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::ConfigError;
use phi_core::ported::CAPACITY_MAX;
use thiserror::Error;

use crate::ident::{Incarnation, Name, NodeId};
use crate::wire::{INTERVAL_MAX, INTERVAL_MIN, Identity, Interval, Labels, SPOKEN, Versions};

pub use detection::{Detection, ModelKind};
pub use model::{Arrivals, WindowStorage};
pub use profile::Profile;
pub use safeguard::{Safeguard, Safeguards};
pub(crate) use size_limit::SizeLimit;

/// The cluster name of agents whose settings give none. Agents join only under the same name, so a
/// common default lets them find each other without that setting.
pub const CLUSTER_DEFAULT: &str = "phi";

/// The smallest number of observers of each member: an even number from 2 to 16.
///
/// All members of a cluster should use the same number, because each of them works out alone who
/// watches whom.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Observers(usize);

impl Observers {
    /// The fewest observers. The members are ordered in one circle, a *ring*, and each is watched
    /// by the member before it and the one after it.
    pub const MIN: usize = 2;

    /// The most observers, which takes eight rings. More observers cost traffic and find a death no
    /// sooner.
    pub const MAX: usize = 16;

    /// Returns this number of observers.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::Observers`] unless they are an even number from 2 to 16.
    pub const fn new(observers: usize) -> Result<Self, NodeConfigError> {
        if observers < Self::MIN || observers > Self::MAX || !observers.is_multiple_of(2) {
            return Err(NodeConfigError::Observers { observers });
        }
        Ok(Self(observers))
    }

    /// Returns the number.
    #[must_use]
    pub const fn get(self) -> usize {
        self.0
    }
}

impl Default for Observers {
    /// Returns four. The traffic is then similar to that of an agent that uses SWIM. More observers
    /// give fewer false alarms, but the traffic grows in proportion.
    fn default() -> Self {
        Self(4)
    }
}

/// The most members behind one IP address, unless the operator sets another number. An
/// attacker can run thousands of processes on one host, and they must not outvote the members.
pub const MEMBERS_PER_ADDRESS: usize = 8;

/// How long a member that is down or left stays in the list, unless the operator sets another time.
///
/// A member that is down counts against the majority for so long. With a longer time, dead hosts
/// pile up and can cost the majority. With a shorter one, a host can be forgotten, with its alarms,
/// while it is waiting for a repair.
pub const FORGET_AFTER: Duration = Duration::from_hours(72);

/// The most members that a node keeps in its table: 1 to 10,000.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MembersMax(usize);

impl MembersMax {
    /// The largest cluster, and the default: twice the hosts that Kubernetes allows.
    ///
    /// All limits that grow with a cluster follow from it, so that a flood of invented members
    /// cannot use up the memory.
    pub const MAX: usize = 10_000;

    /// Returns the limit of this many members.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::MembersMax`] unless it is 1 to 10,000.
    pub const fn new(members: usize) -> Result<Self, NodeConfigError> {
        if members == 0 || members > Self::MAX {
            return Err(NodeConfigError::MembersMax { members });
        }
        Ok(Self(members))
    }

    /// Returns the number.
    #[must_use]
    pub const fn get(self) -> usize {
        self.0
    }
}

impl Default for MembersMax {
    fn default() -> Self {
        Self(Self::MAX)
    }
}

/// Who a node is and how it works.
#[derive(Clone, Debug)]
pub struct Config {
    /// Its identity.
    pub identity: Identity,
    /// The cluster that it belongs to.
    pub cluster: Name,
    /// How it watches other members.
    pub detection: Detection,
    /// How many observers each member has.
    pub observers: Observers,
    /// The protocol rules that are on. Only the simulator switches any off.
    #[doc(hidden)]
    pub safeguards: Safeguards,
    /// The versions of the format that it speaks. Only tests and the simulator narrow them.
    #[doc(hidden)]
    pub versions: Versions,
    /// The most members that it knows. If the table is full, the member that has been gone for
    /// longest makes room. If none is gone, joining nodes are refused.
    pub members_max: MembersMax,
    /// The most members behind one IP address, except loopback.
    pub members_per_address: usize,
    /// How long a member that is down or left stays in the list.
    pub forget_after: Duration,
}

impl Config {
    /// Returns the default parameters of a node that sends a heartbeat every `interval`.
    ///
    /// # Errors
    ///
    /// [`NodeConfigError::Interval`] unless `interval` is 10 ms to 1 h.
    pub fn new(
        id: NodeId,
        name: Name,
        incarnation: Incarnation,
        interval: Duration,
    ) -> Result<Self, NodeConfigError> {
        let interval = Interval::new(interval).ok_or(NodeConfigError::Interval { interval })?;
        let (labels, observers) = (Labels::default(), Observers::default());
        let (advertise, placed) = (None, incarnation);
        let identity = Identity { id, name, advertise, incarnation, interval, labels, placed };
        let cluster = CLUSTER_DEFAULT.parse().map_err(|_| NodeConfigError::Cluster)?;
        let (members_max, members_per_address) = (MembersMax::default(), MEMBERS_PER_ADDRESS);
        let detection = Detection::default();
        let safeguards = Safeguards::default();
        Ok(Self {
            identity,
            cluster,
            detection,
            observers,
            safeguards,
            versions: SPOKEN,
            members_max,
            members_per_address,
            forget_after: FORGET_AFTER,
        })
    }

    /// Sets the address where others reach the node, if its datagrams come from another one.
    #[must_use]
    pub fn with_advertise(mut self, advertise: Option<SocketAddr>) -> Self {
        self.identity.advertise = advertise;
        self
    }

    /// Sets the labels that its operator gives it.
    #[must_use]
    pub fn with_labels(mut self, labels: Labels) -> Self {
        self.identity.labels = labels;
        self
    }
}

/// A parameter of a node is out of its range.
#[derive(Clone, Copy, Debug, PartialEq, Error)]
#[non_exhaustive]
pub enum NodeConfigError {
    /// The interval between heartbeats is out of range.
    #[error("the interval {interval:?} is out of range; use {INTERVAL_MIN:?} to {INTERVAL_MAX:?}")]
    Interval {
        /// The interval.
        interval: Duration,
    },
    /// The number of observers is out of range or odd.
    #[error(
        "{observers} observers are not possible; use an even number from {} to {}",
        Observers::MIN,
        Observers::MAX
    )]
    Observers {
        /// The number.
        observers: usize,
    },
    /// The table is too small or too large.
    #[error("a table of {members} members is not possible; use 1 to {}", MembersMax::MAX)]
    MembersMax {
        /// The number.
        members: usize,
    },
    /// The window of the normal model is too small or too large.
    #[error("a window of {window} intervals is not possible; use 1 to {CAPACITY_MAX}")]
    Window {
        /// The number.
        window: usize,
    },
    /// The number of false alarms is not above 0, or a member would need more heartbeats for it.
    #[error("{rate} false alarms per day are out of range; use more than 0 and fewer than 24")]
    FalseAlarms {
        /// The number per day.
        rate: f64,
    },
    /// A parameter of the detector is out of range.
    #[error(transparent)]
    Detector(#[from] ConfigError),
    /// The name of the cluster is illegal.
    #[error("the name of the cluster is illegal")]
    Cluster,
}
