//! The options of an agent, and the reasons why it may fail to start.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use thiserror::Error;

use super::network::socket::BindError;
use super::seeds::seed::{PORT_DEFAULT, Seed};
use super::state::error::StateError;
use crate::ident::{Incarnation, Name, NodeId};
use crate::log::Author;
use crate::proto::{
    Config, Detection, FORGET_AFTER, MEMBERS_PER_ADDRESS, MembersMax, NodeConfigError, Observers,
};
use crate::seal::{Key, Ring, RingError};
use crate::wire::Labels;

/// The options of an agent.
// A new option starts here. The compiler then asks for its default in `Options::new`, and for its
// way to the protocol in `Options::node_config`.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub struct Options {
    /// The address to listen on. With port 0, the kernel chooses the port.
    pub bind: SocketAddr,
    /// Whether an agent that is bound to `0.0.0.0` listens on all IPv6 addresses too.
    pub dual_stack: bool,
    /// The address at which others reach this agent, if it is not the one that its datagrams come
    /// from. Port 0 means the port of the bound address.
    pub advertise: Option<SocketAddr>,
    /// Where the agent looks for the first members.
    pub seeds: Vec<Seed>,
    /// The name of this member.
    pub name: Name,
    /// The name of its cluster.
    pub cluster: Name,
    /// The time between two heartbeats, 10 ms to 1 h.
    pub interval: Duration,
    /// How the agent decides that other members are down.
    pub detection: Detection,
    /// The number of members that watch each member. It must be the same in the whole cluster.
    pub observers: Observers,
    /// Labels that the operator gives to this member.
    pub labels: Labels,
    /// The most members that the agent can store.
    pub members_max: MembersMax,
    /// The most members behind one IP address, except loopback.
    pub members_per_address: usize,
    /// How long a member that is down or left stays in the list.
    pub forget_after: Duration,
    /// Whether the agent asks the host of a silent member if it lives, with a TCP connect.
    pub host_check: bool,
    /// How long a graceful leave may wait for another member to confirm it. Unless this is zero,
    /// the agent then also waits up to 4 s for the disk to take its services.
    pub confirmation_wait: Duration,
    /// The directory that keeps the identity of this member. Without it, the agent is a new member
    /// at each start.
    pub state_dir: Option<PathBuf>,
    /// Allows an address that other hosts can reach, although datagrams are not authenticated.
    pub insecure_plaintext: bool,
    /// The keys of the cluster. All are accepted, and the last one seals.
    pub keys: Vec<Key>,
}

impl Options {
    /// Returns default options: the agent listens on loopback at [`PORT_DEFAULT`], sends a
    /// heartbeat every second, and has no state directory.
    #[must_use]
    pub fn new(name: Name, cluster: Name) -> Self {
        Self {
            bind: SocketAddr::from(([127, 0, 0, 1], PORT_DEFAULT)),
            dual_stack: false,
            advertise: None,
            seeds: Vec::new(),
            name,
            cluster,
            interval: Duration::from_secs(1),
            detection: Detection::default(),
            observers: Observers::default(),
            labels: Labels::default(),
            members_max: MembersMax::default(),
            members_per_address: MEMBERS_PER_ADDRESS,
            forget_after: FORGET_AFTER,
            host_check: true,
            confirmation_wait: Duration::ZERO,
            state_dir: None,
            insecure_plaintext: false,
            keys: Vec::new(),
        }
    }

    /// Checks that other hosts cannot reach the agent, unless the options allow it.
    ///
    /// # Errors
    ///
    /// [`StartError::PlaintextBeyondLoopback`] when other hosts could reach the agent, but
    /// [`insecure_plaintext`](Self::insecure_plaintext) is false.
    #[doc(hidden)]
    pub const fn check_reach(&self) -> Result<(), StartError> {
        if self.bind.ip().is_loopback() || self.insecure_plaintext || !self.keys.is_empty() {
            return Ok(());
        }
        Err(StartError::PlaintextBeyondLoopback { bind: self.bind })
    }

    /// Returns the keys to use, and whether plaintext is one of them.
    ///
    /// # Errors
    ///
    /// [`StartError`] when there are too many keys, or when others could forge datagrams.
    #[doc(hidden)]
    pub fn ring(&self) -> Result<Ring, StartError> {
        self.check_reach()?;
        let accepts_plaintext = self.insecure_plaintext || self.keys.is_empty();
        Ok(Ring::new(self.keys.clone(), accepts_plaintext)?)
    }

    /// Returns the names for the log lines of a `Cluster`.
    pub(crate) fn author(&self) -> Author {
        Author { cluster: self.cluster.as_str().into(), member: self.name.as_str().into() }
    }

    /// Returns the part of the options that the protocol needs, for an agent bound to `port`.
    pub(crate) fn node_config(
        &self,
        id: NodeId,
        incarnation: Incarnation,
        port: u16,
    ) -> Result<Config, NodeConfigError> {
        // This names all fields, so that the compiler asks where a new option belongs.
        let Self {
            name,
            cluster,
            interval,
            detection,
            observers,
            labels,
            members_max,
            members_per_address,
            forget_after,
            advertise,
            bind: _,
            dual_stack: _,
            confirmation_wait: _,
            seeds: _,
            state_dir: _,
            host_check: _,
            insecure_plaintext: _,
            keys: _,
        } = self;
        let advertise = advertise.map(|addr| match addr.port() {
            0 => SocketAddr::new(addr.ip(), port),
            _given => addr,
        });
        let config = Config::new(id, name.clone(), incarnation, *interval)?;
        Ok(Config {
            cluster: cluster.clone(),
            detection: *detection,
            observers: *observers,
            members_max: *members_max,
            members_per_address: *members_per_address,
            forget_after: *forget_after,
            ..config.with_advertise(advertise).with_labels(labels.clone())
        })
    }
}

/// Why an agent did not start.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StartError {
    /// Other hosts could reach the agent, but there is no key, so they could forge datagrams.
    #[error(
        "other hosts can reach {bind}, but there is no key, so anyone on the network could forge \
         heartbeats; run `phi key new`, and copy the file to the same folder on all hosts; to use \
         only this host, run with --bind 127.0.0.1:{PORT_DEFAULT}; to accept the risk, run with \
         --insecure-plaintext"
    )]
    PlaintextBeyondLoopback {
        /// The address.
        bind: SocketAddr,
    },
    /// The address cannot be bound.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// The state directory cannot be used.
    #[error(transparent)]
    State(#[from] StateError),
    /// The keys do not fit together.
    #[error(transparent)]
    Keys(#[from] RingError),
    /// An option is illegal.
    #[error(transparent)]
    Config(#[from] NodeConfigError),
    /// The kernel returned no random bytes.
    #[error("cannot read random bytes from the kernel: {0}")]
    Entropy(io::Error),
}
