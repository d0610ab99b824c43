//! What the operators know about their cluster: its hosts, its seeds and its keys.

use std::collections::{BTreeMap, BTreeSet};

use crate::ident::Name;
use crate::proto::Liveness;
use crate::services::ServiceState;
use crate::sim::place::HostId;
use crate::sim::process::Process;
use crate::sim::rng::SimRng;
use crate::sim::scenario::SEEDS;
use crate::sim::world::World;

/// Each cluster is a pair while it is being installed.
pub(super) const MEMBERS_MIN: usize = 2;

#[derive(Debug)]
pub(super) struct Fleet {
    pub(super) members: BTreeMap<HostId, Member>,
    pub(super) members_max: usize,
    pub(super) seeds: Vec<HostId>,
    /// The keys that a new host gets.
    pub(super) keys: BTreeSet<u8>,
    /// The share of new hosts that are ephemeral.
    ephemeral_share: f64,
    zones: usize,
    hosts_used: usize,
}

/// A host that belongs to the cluster, whether its agent runs or not.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member {
    pub(super) is_ephemeral: bool,
    pub(super) zone: usize,
}

impl Fleet {
    /// Draws a cluster of so many members. Its first hosts are durable, and some of them are seeds.
    pub(super) fn draw(members: usize, members_max: usize, rng: &mut SimRng) -> Self {
        let mut fleet = Self {
            members: BTreeMap::new(),
            members_max,
            seeds: (0..=rng.below(SEEDS.min(members))).map(HostId::new).collect(),
            keys: BTreeSet::from([1]),
            ephemeral_share: if rng.chance(0.5) { rng.unit() } else { 0.0 },
            zones: 1 + rng.below(3),
            hosts_used: 0,
        };
        for _ in 0..members {
            let host = fleet.unused_host();
            let mut member = fleet.draw_member(rng);
            member.is_ephemeral &= !fleet.seeds.contains(&host);
            fleet.members.insert(host, member);
        }
        fleet
    }

    pub(super) fn draw_member(&self, rng: &mut SimRng) -> Member {
        Member { is_ephemeral: rng.chance(self.ephemeral_share), zone: rng.below(self.zones) }
    }

    /// Returns whether `world` has an address that no host has had yet.
    pub(super) const fn has_unused_host(&self, world: &World) -> bool {
        self.hosts_used < world.hosts.len()
    }

    pub(super) fn unused_host(&mut self) -> HostId {
        self.hosts_used += 1;
        HostId::new(self.hosts_used - 1)
    }

    pub(super) fn is_pair(&self) -> bool {
        self.members.len() == 2
    }

    pub(super) fn hosts(&self) -> Vec<HostId> {
        self.members.keys().copied().collect()
    }

    pub(super) fn is_ephemeral(&self, host: HostId) -> bool {
        self.members.get(&host).is_some_and(|member| member.is_ephemeral)
    }

    /// Says what some member has wrong about the cluster, in which all work is done.
    pub(super) fn wrong_view(&self, world: &World) -> Option<String> {
        self.members.keys().find_map(|host| {
            let wrong = match world.process(*host) {
                Some(observer) => self.wrong_in(observer, world)?,
                None => "has no agent".to_owned(),
            };
            Some(format!("n{} {wrong}", host.index()))
        })
    }

    fn wrong_in(&self, observer: &Process, world: &World) -> Option<String> {
        let node = observer.node();
        let majority = node.majority();
        if (majority.present, majority.known) != (self.members.len(), self.members.len()) {
            return Some(format!("counts {majority:?} among {} members", self.members.len()));
        }
        let listing = observer.engine().services().board.listing();
        self.members.keys().find_map(|id| {
            let host = world.hosts.get(id.index())?;
            let own = &host.process.as_ref()?.node().config().identity;
            let is_right = match node.member(own.id) {
                Some(it) => {
                    (it.state.liveness, &it.name, &it.labels)
                        == (Liveness::Up, &own.name, &own.labels)
                }
                None => own.id == node.config().identity.id,
            };
            if !is_right {
                return Some(format!("has an old state, name or label of n{}", id.index()));
            }
            let listed = listing.iter().filter(|it| it.id == own.id && it.member == own.name);
            let up = listed.filter(|it| it.state == ServiceState::Up && !it.maintenance);
            let up: Vec<&Name> = up.map(|it| &it.name).collect();
            let runs: Vec<&Name> = host.programs.iter().map(|it| &it.name).collect();
            (up != runs).then(|| format!("sees {up:?} up on n{}, which runs {runs:?}", id.index()))
        })
    }
}
