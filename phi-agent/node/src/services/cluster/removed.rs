//! The instances of services that are not listed any more. One of them may have been up last, and
//! that decides whether the service has failed.

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::{Name, NodeId};

/// The most removed instances of one service that are kept.
const INSTANCES_MAX: usize = 16;
/// The fewest services without any listed instance that are kept. At most twice as many are.
const UNLISTED_KEPT: usize = 512;

/// What is remembered of a removed instance.
#[derive(Clone, Debug)]
pub(super) struct Instance {
    pub(super) member: Name,
    pub(super) id: NodeId,
    pub(super) removed_at: Timestamp,
    pub(super) last_up: Option<Timestamp>,
}

#[derive(Debug, Default)]
pub(super) struct Removed {
    /// For each service, the oldest removal first.
    instances: BTreeMap<Name, Vec<Instance>>,
    /// The services that were left after the last pruning.
    pruned_to: usize,
}

impl Removed {
    pub(super) fn named(&self, service: &Name) -> &[Instance] {
        self.instances.get(service).map_or(&[], Vec::as_slice)
    }

    pub(super) fn add(&mut self, service: &Name, mut new: Instance) {
        let all = self.instances.entry(service.clone()).or_default();
        // An instance that came back without being up was still up before its first removal.
        if let Some(place) = all.iter().position(|it| it.id == new.id) {
            new.last_up = new.last_up.max(all.remove(place).last_up);
        }
        all.push(new);
        if all.len() > INSTANCES_MAX {
            // The oldest goes, unless it is the one that was up last.
            let last_up = all.iter().filter_map(|it| it.last_up).max();
            let must_stay = all.first().is_some_and(|it| it.last_up == last_up);
            all.remove(usize::from(must_stay));
        }
    }

    /// Forgets the oldest of the services that have no instance left, once there are many.
    pub(super) fn prune(&mut self, is_listed: impl Fn(&Name) -> bool) {
        if self.instances.len() < self.pruned_to + UNLISTED_KEPT {
            return;
        }
        let unlisted = self.instances.iter().filter(|(name, _)| !is_listed(name));
        let mut unlisted: Vec<_> = unlisted
            .map(|(name, all)| (all.last().map(|it| it.removed_at), name.clone()))
            .collect();
        unlisted.sort();
        for (_, name) in unlisted.iter().rev().skip(UNLISTED_KEPT) {
            self.instances.remove(name);
        }
        self.pruned_to = self.instances.len();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn instance(number: u64, last_up: Option<u64>) -> Instance {
        Instance {
            member: "a".parse().unwrap(),
            id: NodeId::from_bits(number.into()),
            removed_at: Timestamp::from_nanos(number),
            last_up: last_up.map(Timestamp::from_nanos),
        }
    }

    #[test]
    fn memory_is_bounded_but_the_last_instance_of_a_listed_service_stays() {
        let (mut removed, pg) = (Removed::default(), "pg".parse::<Name>().unwrap());
        removed.add(&pg, instance(1, Some(1)));
        for number in 2..5_000 {
            removed.add(&number.to_string().parse().unwrap(), instance(number, Some(number)));
            if number < 99 {
                removed.add(&pg, instance(number, None));
            }
            removed.prune(|name| *name == pg);
            assert!(removed.instances.len() <= 2 * UNLISTED_KEPT + 1);
        }
        assert_eq!(removed.named(&pg).len(), INSTANCES_MAX);
        assert!(removed.named(&pg)[0].last_up.is_some());
    }
}
