//! How each driver starts an [`Engine`] from what the last process has left on the disk.
//!
//! 1. Count the start on the disk, and put the id and the start into the [`Config`].
//! 2. Call [`Engine::start`].
//! 3. Hand in the keys, and then [`Input::Restore`](super::Input::Restore).
//! 4. Hand in the seeds, as soon as they have addresses.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::{Engine, Turn};
use crate::findings;
use crate::proto::NodeControl as _;
use crate::proto::{Config, Memory, Node, Setup};
use crate::readiness::Tracker;
use crate::services::{BootId, Calendar, Checkpoint, Layer, Registry, Saved};

/// What the last process has left in the state directory, apart from its identity.
#[derive(Clone, Debug, Default)]
pub(crate) struct Disk {
    /// The other members, and the tombstones.
    pub(crate) memory: Memory,
    /// The setup that was saved with the members. Versions up to 0.4.0 saved none.
    pub(crate) setup: Option<Setup>,
    pub(crate) services: Vec<Saved>,
    /// Whether the disk took no write at this start, so that its services may be out of date.
    pub(crate) is_unwritable: bool,
}

/// What a new process gets from its settings and its driver.
pub(crate) struct Launch {
    pub(crate) config: Config,
    /// The random bytes for [`Node::new`].
    pub(crate) entropy: [u8; 32],
    /// The seeds as the operator wrote them.
    pub(crate) seed_names: BTreeSet<String>,
    /// Whether the process runs for a while before its driver has looked up the seeds.
    pub(crate) has_unresolved_seeds: bool,
    pub(crate) checks_hosts: bool,
    pub(crate) confirmation_wait: Duration,
    pub(crate) boot: Option<BootId>,
}

impl Engine {
    /// Returns the core of a new process. The members on the `disk` wait for
    /// [`Input::Restore`](super::Input::Restore).
    pub(crate) fn start(launch: Launch, disk: Disk, at: Calendar) -> Self {
        let Launch {
            config,
            entropy,
            seed_names,
            has_unresolved_seeds,
            checks_hosts,
            confirmation_wait,
            boot,
        } = launch;
        let Disk { memory, setup, services: saved, is_unwritable } = disk;

        let mut node = Node::new(config, &entropy, at.now);
        node.set_unresolved_seeds(has_unresolved_seeds);
        node.set_seed_names(seed_names);
        node.set_earlier_setup(setup);
        node.set_boot(boot.map(|BootId(number)| number));
        if checks_hosts {
            node.become_witness(at.now);
        }

        let is_restart = node.incarnation().start > 1;
        let restore = if is_restart { Registry::rejoin } else { Registry::restore };
        let restored = saved.iter().map(|service| service.in_boot(boot)).collect();
        let mut services = Layer::new(restore(restored, at), &node);
        services.registry.boot = boot;
        if is_unwritable {
            services.registry.doubt_disk();
        }

        Self {
            readiness: Tracker::new(&node),
            node,
            services,
            findings: findings::Board::default(),
            confirmation_wait,
            roster: None,
            labels: None,
            checkpoint: Checkpoint::new(saved, at),
            checks_hosts,
            saved_members: Some(memory),
            turn: Turn::Open,
            outputs: VecDeque::new(),
        }
    }
}
