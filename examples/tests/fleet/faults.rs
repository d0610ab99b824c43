//! The faults that a fleet must survive. Only the cut of a group may give a shard two owners.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use phi_node::testing::Network;
use rand::RngExt;

use super::{Fleet, Program, SECOND, TICK};

/// The longest time for which a group that is cut off may keep its tenures.
const GROUP_LIMIT: Duration = Duration::from_secs(15);
/// A service is down after 3 to 30 missed beats. It gets more time if it has paused before.
const HANG_LIMIT: Duration = Duration::from_secs(30);

pub(super) struct Worst {
    /// The longest time without an owner after the verdict about one worker.
    pub(super) unowned: Duration,
    /// The overlap after each cut of a group.
    pub(super) overlaps: [Duration; 2],
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    Freeze,
    Crash,
    Cut,
}

pub(super) async fn run<P: Program>(seed: u64) -> Result<Worst> {
    let mut fleet = Fleet::<P>::new(seed, 5..=11, |count| count / 2 + 1).await?;
    let mut unowned = Duration::ZERO;
    for fault in [Fault::Freeze, Fault::Crash, Fault::Cut] {
        unowned = unowned.max(fleet.lose_one(fault).await.with_context(|| format!("{fault:?}"))?);
    }
    fleet.freeze_briefly().await.context("short freeze")?;
    fleet.hang().await.context("hang")?;
    fleet.restart_the_seed().await.context("restart of the seed")?;
    let overlaps = [
        fleet.cut_off_a_group().await.context("cut of a group")?,
        fleet.restart_a_minority().await.context("restart of a minority")?,
    ];
    fleet.deploy_by_kill().await.context("deploy")?;
    fleet.processes.iter().for_each(|process| fleet.network.crash(&process.cluster));

    // A quorum would hide it if a restarted seed did not wait for its cluster.
    let mut fleet = Fleet::<P>::new(seed, 5..=11, |_| 1).await?;
    fleet.restart_the_seed().await.context("restart of the seed without a quorum")?;
    fleet.processes.iter().for_each(|process| fleet.network.crash(&process.cluster));
    Ok(Worst { unowned, overlaps })
}

impl<P: Program> Fleet<P> {
    fn draw_worker(&mut self) -> usize {
        self.rng.random_range(1..self.processes.len())
    }

    fn set_frozen(&mut self, index: usize, is_frozen: bool) -> Result<()> {
        self.process(index)?.takes_steps = !is_frozen;
        let switch = if is_frozen { Network::freeze } else { Network::resume };
        switch(&self.network.clone(), &self.process(index)?.cluster);
        Ok(())
    }

    fn kill(&mut self, index: usize) -> Result<()> {
        self.process(index)?.takes_steps = false;
        self.network.clone().crash(&self.process(index)?.cluster);
        Ok(())
    }

    /// Kills a process, or lets it leave and waits for its end.
    async fn stop(&mut self, index: usize) -> Result<()> {
        if self.rng.random_bool(0.5) { self.kill(index) } else { self.leave(index).await }
    }

    pub(super) async fn leave(&mut self, index: usize) -> Result<()> {
        let process = self.process(index)?;
        process.takes_steps = false;
        let cluster = process.cluster.clone();
        let leaving = tokio::spawn(async move { cluster.leave().await });
        while !leaving.is_finished() {
            self.pass(TICK).await?;
        }
        Ok(leaving.await??)
    }

    /// Kills a process, and starts a successor with its name at `addr`, or else on a new host.
    fn replace(&mut self, index: usize, addr: Option<SocketAddr>) -> Result<()> {
        self.kill(index)?;
        *self.process(index)? = self.start(index, addr)?;
        Ok(())
    }

    /// One worker freezes, crashes or is cut off, and returns. Returns its shards' time without an
    /// owner after the verdict.
    async fn lose_one(&mut self, fault: Fault) -> Result<Duration> {
        let index = self.draw_worker();
        match fault {
            Fault::Freeze => self.set_frozen(index, true)?,
            Fault::Crash => self.kill(index)?,
            Fault::Cut => self.cut_off(&[index]),
        }
        self.pass_between(9, 11).await?;
        // The others wait longer for a worker that has been frozen lately.
        if self.losses.since_verdict < Some(5 * SECOND) {
            self.pass(10 * SECOND).await?;
        }
        let away = self.take_losses_without_overlap()?;
        ensure!(away.unowned <= 5 * SECOND, "{away:?}");
        match fault {
            Fault::Freeze => self.set_frozen(index, false)?,
            Fault::Crash => self.replace(index, None)?,
            Fault::Cut => self.network.heal(),
        }
        self.pass(10 * SECOND).await?;
        self.take_losses_without_overlap().context("after its return")?;
        Ok(away.unowned)
    }

    /// One worker freezes for about as long as the others tolerate.
    async fn freeze_briefly(&mut self) -> Result<()> {
        self.set_frozen(1, true)?;
        self.pass_between(1, 5).await?;
        self.set_frozen(1, false)?;
        self.pass(8 * SECOND).await?;
        self.take_losses_without_overlap().map(drop)
    }

    /// The loop of a worker hangs until the others have its shards. Then a loop hangs for about as
    /// long as its service tolerates.
    async fn hang(&mut self) -> Result<()> {
        let index = self.draw_worker();
        self.process(index)?.takes_steps = false;
        let mut waited = Duration::ZERO;
        while self.process(index)?.program.shards() != 0 {
            ensure!(waited <= HANG_LIMIT, "the worker keeps its shards");
            self.pass(SECOND).await?;
            waited += SECOND;
        }
        self.pass(4 * SECOND).await?;
        self.take_losses_without_overlap()?;
        self.process(index)?.takes_steps = true;
        self.pass_between(0, 3).await?;

        let index = self.draw_worker();
        self.process(index)?.takes_steps = false;
        self.pass_between(2, 5).await?;
        self.process(index)?.takes_steps = true;
        self.pass(8 * SECOND).await?;
        self.take_losses_without_overlap().map(drop)
    }

    /// The only seed returns to its address, perhaps when the others seldom try that any more.
    async fn restart_the_seed(&mut self) -> Result<()> {
        let addr = self.process(self.seed)?.cluster.local_addr();
        self.stop(self.seed).await?;
        self.pass_between(0, 12).await?;
        self.replace(self.seed, Some(addr))?;
        self.pass(16 * SECOND).await?;
        self.take_losses_without_overlap().map(drop)
    }

    fn cut_off(&self, group: &[usize]) {
        let processes = group.iter().filter_map(|index| self.processes.get(*index));
        self.network.cut(processes.map(|process| &process.cluster));
    }

    /// Returns fewer than half of the processes, perhaps with the first one.
    fn draw_minority(&mut self) -> Vec<usize> {
        let count = self.rng.random_range(2..=(self.processes.len() - 1) / 2);
        let first = usize::from(!self.rng.random_bool(0.3));
        (first..first + count).collect()
    }

    /// Cuts off a minority for a while. Returns the overlap.
    async fn cut_off_a_group(&mut self) -> Result<Duration> {
        let group = self.draw_minority();
        self.cut_off(&group);
        self.pass_between(2, 10).await?;
        self.network.heal();
        self.pass(16 * SECOND).await?;
        let losses = self.take_losses()?;
        ensure!(losses.overlap <= GROUP_LIMIT, "{losses:?}");
        Ok(losses.overlap)
    }

    /// Cuts off a minority with the seed, and restarts all of it, at the old ports or at new ones.
    /// Returns the overlap until the old processes have ended. After that, there must be none.
    async fn restart_a_minority(&mut self) -> Result<Duration> {
        let mut group = self.draw_minority();
        if !group.contains(&self.seed) {
            group.pop();
            group.push(self.seed);
        }
        self.cut_off(&group);
        self.pass_between(0, 8).await?;
        for &index in &group {
            self.stop(index).await?;
        }
        let before = std::mem::take(&mut self.losses);
        ensure!(before.overlap <= GROUP_LIMIT, "{before:?}");
        for &index in &group {
            let mut addr = self.process(index)?.cluster.local_addr();
            addr.set_port(addr.port() + self.rng.random_range(0..2));
            self.replace(index, Some(addr))?;
            self.pass_between(0, 1).await?;
        }
        self.pass_between(8, 14).await?;
        for &index in &group {
            let cluster = &self.process(index)?.cluster;
            ensure!(cluster.has_majority(), "only the quorum should keep this side from its work");
        }
        ensure!(self.losses.overlap.is_zero(), "during the cut: {:?}", self.losses);
        self.network.heal();
        self.pass(20 * SECOND).await?;
        self.take_losses_without_overlap()?;
        Ok(before.overlap)
    }

    /// Kills and replaces all workers in turn, and then the first process.
    async fn deploy_by_kill(&mut self) -> Result<()> {
        for index in (1..self.processes.len()).chain([0]) {
            self.replace(index, None)?;
            self.pass_between(0, 2).await?;
        }
        self.pass(25 * SECOND).await?;
        self.take_losses_without_overlap().map(drop)
    }
}
