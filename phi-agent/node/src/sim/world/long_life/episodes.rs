//! The episodes of a history. Fewer than half of the known members are absent in each of them,
//! apart from a power cut. A dead or cut-off host stays so while later episodes go on.

use std::collections::BTreeMap;
use std::time::Duration;

use super::ledger::{Backup, MEMBERS_MIN, Minority};
use super::{Checked, Life, SECOND};
use crate::sim::facts::Phase;
use crate::sim::place::HostId;
use crate::wire::Labels;

/// The most workers in one history. With the other departures, they stay within the tombstones
/// that are saved: a host that has missed more needs its operator.
const WORKERS_MAX: usize = 700;
/// The workers that run at a time.
const BATCH: usize = 10;
/// After a power cut, all hosts start within this time.
const BOOTING: Duration = Duration::from_secs(20);

struct Episode {
    name: &'static str,
    weight: usize,
    happen: fn(&mut Life) -> Checked,
}

impl Life {
    /// Draws one of the episodes that are possible now, and lets it happen.
    pub(super) fn episode(&mut self, has_partitions: bool) -> Checked {
        let ledger = &self.ledger;
        let (can_restart, can_lose) = (ledger.spare() > 0, ledger.losable() > 0);
        let is_whole = ledger.minority.is_none();
        let episode = |name, weight, is_possible: bool, happen| Episode {
            name,
            weight: weight * usize::from(is_possible),
            happen,
        };
        let all = [
            episode("rolling-restart", 8, can_restart, Self::rolling_restart),
            episode("deploy", 6, true, Self::deploy),
            episode("death", 8, can_lose, Self::death),
            episode("late-return", 3, ledger.sleeper.is_some(), Self::late_return),
            episode("growth", 5, ledger.live.len() < self.members_max, Self::growth),
            episode("shrinking", 4, can_lose, Self::shrinking),
            episode("burst", 2, ledger.workers < WORKERS_MAX, Self::burst),
            episode("power-cut", 3, true, Self::power_cut),
            episode("move", 2, can_lose, Self::move_host),
            episode("old-disk", 4, can_restart, Self::old_disk),
            episode("partition", 5, has_partitions && is_whole && can_lose, Self::partition),
            episode("heal", 6, !is_whole, |life| {
                life.heal();
                Ok(())
            }),
        ];
        let roll = self.rng.below(all.iter().map(|episode| episode.weight).sum());
        let mut lots = all.iter().flat_map(|episode| std::iter::repeat_n(episode, episode.weight));
        let Some(drawn) = lots.nth(roll) else { return Ok(()) };
        *self.world.tally.occurred.entry(drawn.name).or_default() += 1;
        self.world.note_fault(|| drawn.name.to_owned());
        (drawn.happen)(self)
    }

    fn rolling_restart(&mut self) -> Checked {
        for host in self.draw_live(usize::MAX) {
            self.restart(host)?;
            self.await_join(host)?;
            self.pass_up_to(2 * SECOND)?;
        }
        // A minority must not gain by a restart either. One that stays up keeps its old table.
        for host in self.ledger.cut_off().to_vec() {
            if self.rng.chance(0.3) {
                self.restart(host)?;
            }
        }
        Ok(())
    }

    /// Replaces some or all members with new ones, in batches.
    fn deploy(&mut self) -> Checked {
        let count = 1 + self.rng.below(2 * self.ledger.live.len());
        let old = self.draw_live(count);
        for batch in old.chunks(1 + self.rng.below(3)) {
            self.add_members(batch.len())?;
            self.pass_up_to(4 * SECOND)?;
            for host in batch {
                self.retire(*host);
            }
            self.pass_up_to(SECOND)?;
        }
        Ok(())
    }

    fn death(&mut self) -> Checked {
        let count = 1 + self.rng.below(self.ledger.losable().min(2));
        for host in self.draw_live(count) {
            self.kill(host);
            self.ledger.sleeper.get_or_insert(host);
            self.pass_up_to(5 * SECOND)?;
        }
        Ok(())
    }

    fn late_return(&mut self) -> Checked {
        let Some(host) = self.ledger.sleeper.take() else { return Ok(()) };
        self.bring_back(host);
        self.await_join(host)
    }

    fn growth(&mut self) -> Checked {
        let count = 1 + self.rng.below(self.members_max - self.ledger.live.len());
        self.add_members(count).map(drop)
    }

    fn shrinking(&mut self) -> Checked {
        let fewest = MEMBERS_MIN.max(self.ledger.absent.len() + 1);
        let count = 1 + self.rng.below(self.ledger.live.len() - fewest);
        for host in self.draw_live(count) {
            self.retire(host);
            self.pass_up_to(2 * SECOND)?;
        }
        Ok(())
    }

    /// Lets up to hundreds of labelled workers come and go, well within `forget-after`.
    fn burst(&mut self) -> Checked {
        let batches = (4 + self.rng.below(37)).min((WORKERS_MAX - self.ledger.workers) / BATCH);
        self.ledger.workers += batches * BATCH;
        let label = "job".parse().ok().map(|key| (key, "x".repeat(1 + self.rng.below(240))));
        let labels = Labels::new(BTreeMap::from_iter(label)).unwrap_or_default();
        for _ in 0..batches {
            let mut workers = Vec::new();
            for _ in 0..BATCH {
                let worker = self.install(labels.clone())?;
                self.world.start(worker);
                workers.push(worker);
            }
            self.pass(SECOND / 2)?;
            for worker in &workers {
                self.await_join(*worker)?;
            }
            for worker in workers {
                self.world.leave(worker, None);
            }
        }
        // After a calm period, many of them would have expired.
        self.pass(5 * SECOND)?;
        self.check_joiner()
    }

    fn power_cut(&mut self) -> Checked {
        let cut_at = self.world.now;
        let mut hosts = self.draw_live(usize::MAX);
        hosts.extend(self.ledger.cut_off());
        for host in &hosts {
            self.world.kill(*host, Phase::Dead, "power-cut");
        }
        if self.ledger.losable() > 0 && self.rng.chance(0.5) {
            let lost = hosts.remove(0);
            self.note(lost, "stays off");
            self.mark_absent(lost, true);
            self.ledger.sleeper.get_or_insert(lost);
        }
        let off = self.rng.between(SECOND, 2 * self.world.scenario.forget_after);
        self.pass(off)?;
        // In half of the power cuts, the hosts are alike and start within the same second.
        let booting = if self.rng.chance(0.5) { BOOTING } else { SECOND };
        let gap_max = booting / u32::try_from(hosts.len()).unwrap_or(u32::MAX);
        for host in hosts {
            self.note(host, "boots");
            self.world.start(host);
            self.pass_up_to(gap_max)?;
        }
        self.ledger.on_power_cut(off, booting, cut_at);
        Ok(())
    }

    /// Makes a host the first member of another cluster. It may move back when that one ends.
    fn move_host(&mut self) -> Checked {
        let Some(founder) = self.draw_live(1).pop() else { return Ok(()) };
        self.kill(founder);
        self.start_elsewhere(founder, founder);
        let mut others = vec![founder];
        for _ in 0..2 {
            let host = self.install(Labels::default())?;
            self.start_elsewhere(host, founder);
            others.push(host);
        }
        self.check_other_cluster(&others)?;
        for host in others {
            self.world.kill(host, Phase::Dead, "power-cut");
        }
        if self.rng.chance(0.5)
            && let Some(host) = self.world.hosts.get_mut(founder.index())
        {
            host.cluster = None;
            self.bring_back(founder);
        }
        Ok(())
    }

    fn start_elsewhere(&mut self, id: HostId, seed: HostId) {
        self.note(id, "starts in another cluster");
        if let Some(host) = self.world.hosts.get_mut(id.index()) {
            host.cluster = "other".parse().ok();
        }
        self.set_seeds(id, self.addr(seed).as_slice());
        self.world.start(id);
    }

    /// Restores the last backup, if its host is still a member, and makes the next one.
    fn old_disk(&mut self) -> Checked {
        let next = self.draw_live(1).pop().and_then(|host| self.world.hosts.get(host.index()));
        let next = next.map(|host| Backup {
            host: host.place.host,
            id: host.id,
            starts: host.starts,
            memory: host.disk.memory.clone(),
            setup: host.disk.setup.clone(),
        });
        let last = std::mem::replace(&mut self.ledger.backup, next);
        let is_member = |backup: &Backup| {
            self.ledger.live.contains(&backup.host) && self.id(backup.host) == backup.id
        };
        let Some(backup) = last.filter(is_member) else { return Ok(()) };
        self.note(backup.host, "is restored from a backup");
        self.world.kill(backup.host, Phase::Dead, "host-death");
        if let Some(host) = self.world.hosts.get_mut(backup.host.index()) {
            host.starts = backup.starts;
            host.disk.memory = backup.memory;
            host.disk.setup = backup.setup;
        }
        self.world.truth.forgot(backup.host.index());
        self.pass_up_to(10 * SECOND)?;
        self.world.start(backup.host);
        self.await_join(backup.host)
    }

    fn partition(&mut self) -> Checked {
        let count = 1 + self.rng.below(self.ledger.losable());
        let hosts = self.draw_live(count);
        self.switch_partition(&hosts, true);
        for host in &hosts {
            self.note(*host, "is cut off");
            self.mark_absent(*host, false);
        }
        self.ledger.minority = Some(Minority { hosts, since: self.world.now });
        self.pass_up_to(10 * SECOND)
    }
}
