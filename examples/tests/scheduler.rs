//! Takes the example `scheduler` through crashes, freezes, partitions and deploys, and counts for
//! how long a shard has two owners, or none.
//!
//! `PHI_SEEDS=FIRST..END` chooses other seeds, and `--nocapture` shows the worst times.

#[expect(dead_code, reason = "its `main` needs real sockets")]
#[path = "../scheduler.rs"]
mod example;

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use example::{COORDINATOR, Coordinator, SHARD_COUNT, STEP, Shards, Worker};
use phi_node::Cluster;
use phi_node::testing::Network;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const SECOND: Duration = Duration::from_secs(1);
/// The owners are counted so often.
const TICK: Duration = Duration::from_millis(50);

struct Process {
    cluster: Cluster,
    worker: Worker,
    is_frozen: bool,
}

struct Fleet {
    network: Network,
    rng: StdRng,
    leader: (Cluster, Coordinator),
    workers: Vec<Process>,
    ticks: u32,
    losses: Losses,
}

/// What the user has lost since the last look.
#[derive(Debug, Default)]
struct Losses {
    /// The time in which any shard had two owners.
    overlap: Duration,
    /// When a shard last had no owner, counted from the first verdict about a worker.
    unowned: Duration,
    since_verdict: Option<Duration>,
}

impl Fleet {
    async fn new(seed: u64) -> Result<Self> {
        let network = Network::new(seed);
        let leader = network.start(Cluster::builder("scheduler", COORDINATOR))?;
        let mut fleet = Self {
            network,
            rng: StdRng::seed_from_u64(seed),
            leader: (leader, Coordinator::default()),
            workers: Vec::new(),
            ticks: 0,
            losses: Losses::default(),
        };
        for number in 0..fleet.rng.random_range(4..=10) {
            let worker = fleet.start(&format!("w{number}"))?;
            fleet.workers.push(worker);
        }
        fleet.pass(12 * SECOND).await?;
        fleet.take_losses()?;
        Ok(fleet)
    }

    fn start(&self, name: &str) -> Result<Process> {
        let cluster = self.network.start(Cluster::builder("scheduler", name).seed(COORDINATOR))?;
        Ok(Process { cluster, worker: Worker::default(), is_frozen: false })
    }

    /// Returns the shards that have an owner, and those that have several. A frozen worker counts
    /// with what it would work on if it woke up now.
    fn owned(&self) -> (Shards, Shards) {
        let sets = self.workers.iter().map(|it| it.worker.shards(&it.cluster));
        sets.fold((0, 0), |(once, twice), shards| (once | shards, twice | once & shards))
    }

    async fn pass(&mut self, time: Duration) -> Result<()> {
        let ticks_per_step = u32::try_from(STEP.as_millis() / TICK.as_millis())?;
        for _ in 0..time.as_millis() / TICK.as_millis() {
            tokio::time::sleep(TICK).await;
            self.ticks += 1;
            self.step_processes(ticks_per_step)?;
            self.count_losses();
        }
        Ok(())
    }

    /// Lets each process take a step that is due. They are out of phase with each other.
    fn step_processes(&mut self, ticks_per_step: u32) -> Result<()> {
        let is_due = |number: u32| (self.ticks + number).is_multiple_of(ticks_per_step);
        if is_due(0) {
            self.leader.1.step(&self.leader.0)?;
        }
        for (number, process) in (0..).zip(&mut self.workers) {
            let has_ended = process.cluster.members().is_empty();
            if is_due(number) && !process.is_frozen && !has_ended {
                process.worker.step(&process.cluster)?;
            }
        }
        Ok(())
    }

    /// Lets a random time pass.
    async fn pass_between(&mut self, least_s: u64, most_s: u64) -> Result<()> {
        let millis = self.rng.random_range(least_s * 1_000..=most_s * 1_000);
        self.pass(Duration::from_millis(millis)).await
    }

    fn count_losses(&mut self) {
        let (once, twice) = self.owned();
        let has_verdict = self.leader.0.members().len() <= self.workers.len();
        let Losses { overlap, unowned, since_verdict } = &mut self.losses;
        *since_verdict = since_verdict.map(|it| it + TICK).or(has_verdict.then_some(TICK));
        if twice != 0 {
            *overlap += TICK;
        }
        if once.count_ones() < SHARD_COUNT {
            *unowned = since_verdict.unwrap_or_default();
        }
    }

    /// Returns the losses since the last call. By now, each shard must have exactly one owner.
    fn take_losses(&mut self) -> Result<Losses> {
        let (once, twice) = self.owned();
        ensure!((once.count_ones(), twice) == (SHARD_COUNT, 0), "owned {once:x}, twice {twice:x}");
        Ok(std::mem::take(&mut self.losses))
    }

    fn set_frozen(&mut self, index: usize, is_frozen: bool) -> Result<()> {
        let process = self.workers.get_mut(index).context("no such worker")?;
        process.is_frozen = is_frozen;
        let switch = if is_frozen { Network::freeze } else { Network::resume };
        switch(&self.network, &process.cluster);
        Ok(())
    }

    /// Kills a worker, and starts a successor with its name.
    fn replace(&mut self, index: usize) -> Result<()> {
        let successor = self.start(&format!("w{index}"))?;
        let process = self.workers.get_mut(index).context("no such worker")?;
        self.network.crash(&std::mem::replace(process, successor).cluster);
        Ok(())
    }

    /// One worker freezes, crashes or is cut off, and returns. Returns its shards' time without an
    /// owner after the verdict.
    async fn lose_one(&mut self, fault: &str) -> Result<Duration> {
        let index = self.rng.random_range(0..self.workers.len());
        let cluster = self.workers.get(index).context("no such worker")?.cluster.clone();
        match fault {
            "freeze" => self.set_frozen(index, true)?,
            "crash" => self.network.crash(&cluster),
            _ => self.network.cut([&cluster]),
        }
        self.pass_between(9, 11).await?;
        // The others wait longer for a worker that has been frozen lately.
        if self.losses.since_verdict < Some(5 * SECOND) {
            self.pass(10 * SECOND).await?;
        }
        let away = self.take_losses().context(fault.to_owned())?;
        match fault {
            "freeze" => self.set_frozen(index, false)?,
            "crash" => self.replace(index)?,
            _ => self.network.heal(),
        }
        self.pass(10 * SECOND).await?;
        let back = self.take_losses().context(fault.to_owned())?;
        ensure!((away.overlap + back.overlap).is_zero(), "{fault}: {away:?}, then {back:?}");
        ensure!(away.unowned <= 5 * SECOND, "{fault}: {away:?}");
        Ok(away.unowned)
    }

    /// One worker freezes for about as long as the others tolerate.
    async fn freeze_briefly(&mut self) -> Result<()> {
        self.set_frozen(0, true)?;
        self.pass_between(1, 5).await?;
        self.set_frozen(0, false)?;
        self.pass(8 * SECOND).await?;
        let losses = self.take_losses().context("short freeze")?;
        ensure!(losses.overlap.is_zero(), "short freeze: {losses:?}");
        Ok(())
    }

    /// Cuts off a minority of workers, perhaps with the coordinator. Returns the overlap.
    async fn cut_off_a_group(&mut self) -> Result<Duration> {
        let count = self.rng.random_range(2..=self.workers.len() / 2);
        let workers = self.workers.iter().map(|process| &process.cluster);
        let leader = self.rng.random_bool(0.3).then_some(&self.leader.0);
        self.network.cut(leader.into_iter().chain(workers).take(count));
        self.pass_between(2, 10).await?;
        self.network.heal();
        self.pass(16 * SECOND).await?;
        let losses = self.take_losses().context("cut of a group")?;
        ensure!(losses.overlap <= 15 * SECOND, "cut of a group: {losses:?}");
        Ok(losses.overlap)
    }

    /// Kills and replaces all workers in turn, and then the coordinator.
    async fn deploy_by_kill(&mut self) -> Result<()> {
        for index in 0..self.workers.len() {
            self.replace(index)?;
            self.pass_between(0, 2).await?;
        }
        self.network.crash(&self.leader.0);
        let leader = self.network.start(Cluster::builder("scheduler", COORDINATOR).seed("w0"))?;
        self.leader = (leader, Coordinator::default());
        self.pass(25 * SECOND).await?;
        let losses = self.take_losses().context("deploy")?;
        ensure!(losses.overlap.is_zero(), "deploy: {losses:?}");
        Ok(())
    }
}

/// Returns the longest time without an owner after the loss of one worker, and the overlap after
/// the cut of a group.
async fn run(seed: u64) -> Result<(Duration, Duration)> {
    let mut fleet = Fleet::new(seed).await?;
    let mut unowned = Duration::ZERO;
    for fault in ["freeze", "crash", "cut"] {
        unowned = unowned.max(fleet.lose_one(fault).await?);
    }
    fleet.freeze_briefly().await?;
    let overlap = fleet.cut_off_a_group().await?;
    fleet.deploy_by_kill().await?;
    Ok((unowned, overlap))
}

#[test]
fn no_shard_has_two_owners_or_stays_without_one() -> Result<()> {
    let seeds = std::env::var("PHI_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let (first, end) = seeds.split_once("..").context("PHI_SEEDS must be FIRST..END")?;
    let (mut unowned, mut overlaps) = (Duration::ZERO, Vec::new());
    for seed in first.parse()?..end.parse()? {
        // A runtime of its own ends all members of a run with it.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().start_paused(true).build()?;
        let worst = runtime.block_on(run(seed)).with_context(|| format!("seed {seed}"))?;
        unowned = unowned.max(worst.0);
        overlaps.extend(Some(worst.1).filter(|overlap| !overlap.is_zero()));
    }
    println!("longest time without an owner after a verdict: {unowned:?}");
    println!("overlaps after the cut of a group: {overlaps:?}");
    Ok(())
}
