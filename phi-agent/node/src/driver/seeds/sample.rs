//! Chooses the addresses to ask, if the name of a seed has hundreds.
//!
//! Addresses that fail take turns with all others. So an agent finds even a single living one.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::proto::SEEDS_MAX;

/// The most addresses of one seed that are asked at a time. Hellos to a dead host on the same link
/// occupy the send buffer for three seconds, and heartbeats need room there, too.
pub(super) const SAMPLE_MAX: usize = 32;

/// Which addresses have had their turn.
#[derive(Debug, Default)]
pub(super) struct Sample {
    round: u64,
    /// The last round in which each address was chosen.
    chosen_in: BTreeMap<SocketAddr, u64>,
}

impl Sample {
    /// Returns the addresses for the next round. Each seed gets a fair share.
    pub(super) fn choose<'a>(
        &mut self,
        seeds: impl Iterator<Item = &'a [SocketAddr]>,
        has_failed: impl Fn(&SocketAddr) -> bool,
    ) -> Vec<SocketAddr> {
        let (mut all, mut ranked) = (BTreeSet::<SocketAddr>::new(), Vec::new());
        for mut addrs in seeds.map(<[_]>::to_vec) {
            all.extend(&addrs);
            addrs.sort_by_key(|addr| {
                let last = self.chosen_in.get(addr).copied();
                (last != Some(self.round) || has_failed(addr), last)
            });
            ranked.extend(addrs.into_iter().take(SAMPLE_MAX).enumerate());
        }
        ranked.sort_unstable();
        self.round += 1;
        self.chosen_in.retain(|addr, _| all.contains(addr));
        let is_new = |addr: &_| self.chosen_in.insert(*addr, self.round) != Some(self.round);
        ranked.into_iter().map(|(_, addr)| addr).filter(is_new).take(SEEDS_MAX).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addrs(host: u8, count: u16) -> Vec<SocketAddr> {
        (0..count).map(|port| SocketAddr::from(([10, 0, 0, host], port))).collect()
    }

    #[test]
    fn the_only_living_address_is_found_and_kept() {
        let all = addrs(1, 300);
        for living in [all[0], all[150], all[299]] {
            let mut sample = Sample::default();
            for round in 1..=25 {
                let chosen = sample.choose([&*all].into_iter(), |addr| *addr != living);
                assert_eq!(chosen.len(), SAMPLE_MAX);
                assert!(round < 10 || chosen.contains(&living), "{living} in round {round}");
            }
        }
    }

    #[test]
    fn long_lists_leave_room_for_a_single_address() {
        let seeds = [addrs(1, 300), addrs(2, 300), addrs(3, 300), addrs(4, 1)];
        let chosen = Sample::default().choose(seeds.iter().map(Vec::as_slice), |_| true);
        assert_eq!(chosen.len(), SEEDS_MAX);
        assert!(chosen.contains(&seeds[3][0]));
    }
}
