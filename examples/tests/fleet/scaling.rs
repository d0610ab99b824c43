//! Changes the size of a fleet as the guide says, and then with a quorum that is too high.

use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::{Fleet, Program, SECOND};

/// A worker waits a second before it takes a shard, and its loop can be a step late.
const HANDOVER_MAX: Duration = Duration::from_millis(1_200);

/// Returns the longest time for which a shard had no owner.
pub(super) async fn run<P: Program>(seed: u64) -> Result<Duration> {
    let mut fleet = Fleet::<P>::new(seed, 3..=3, |_| 2).await?;
    let idle = [
        fleet.grow().await.context("from three to five")?,
        fleet.outgrow_one_quorum().await.context("a worker without a quorum")?,
        fleet.shrink().await.context("from five to three")?,
    ];
    Ok(idle.into_iter().max().unwrap_or_default())
}

impl<P: Program> Fleet<P> {
    async fn grow(&mut self) -> Result<Duration> {
        self.set_quorum(3).await?;
        for index in 3..5 {
            let process = self.start(index, None)?;
            self.processes.push(process);
            self.pass_between(0, 2).await?;
        }
        self.pass(5 * SECOND).await?;
        ensure!(self.process(4)?.program.shards() != 0, "the new worker has no shard");
        // The second worker can win a shard for which the first one still waits. Without a
        // coordinator, it cannot know that the shard is free, so it must wait too.
        self.take_idle_time(2 * HANDOVER_MAX)
    }

    /// One worker runs and is heard, but can get no tenure. Then its quorum is corrected.
    async fn outgrow_one_quorum(&mut self) -> Result<Duration> {
        self.process(1)?.cluster.set_quorum(6)?;
        self.pass_between(3, 6).await?;
        ensure!(self.process(1)?.program.shards() == 0, "it works without a quorum");
        let idle = self.take_idle_time(HANDOVER_MAX)?;
        self.process(1)?.cluster.set_quorum(3)?;
        self.pass(5 * SECOND).await?;
        ensure!(self.process(1)?.program.shards() != 0, "it gets no shard back");
        Ok(idle.max(self.take_idle_time(HANDOVER_MAX)?))
    }

    async fn shrink(&mut self) -> Result<Duration> {
        for index in [4, 3] {
            self.leave(index).await?;
            self.processes.pop();
            self.pass_between(0, 2).await?;
        }
        self.pass(15 * SECOND).await?;
        self.set_quorum(2).await?;
        // Only the lower quorum lets two processes go on.
        self.leave(2).await?;
        self.pass(5 * SECOND).await?;
        self.take_idle_time(HANDOVER_MAX)
    }

    async fn set_quorum(&mut self, quorum: usize) -> Result<()> {
        self.quorum = quorum;
        for index in 0..self.processes.len() {
            self.process(index)?.cluster.set_quorum(quorum)?;
            self.pass_between(0, 1).await?;
        }
        Ok(())
    }

    fn take_idle_time(&mut self, limit: Duration) -> Result<Duration> {
        let losses = self.take_losses_without_overlap()?;
        ensure!(losses.idle <= limit, "{losses:?}");
        Ok(losses.idle)
    }
}
