//! Runs the processes of a program that owns shards, and counts for how long a shard has two
//! owners, or none.
//!
//! `PHI_SEEDS=FIRST..END` chooses other seeds, and `--nocapture` shows the worst times.

mod faults;
mod scaling;

use std::net::SocketAddr;
use std::ops::RangeInclusive;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use phi_node::testing::Network;
use phi_node::{Builder, Cluster, Error};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// A set of shards, with one bit for each.
pub(crate) type Shards = u64;
pub(crate) const SHARD_COUNT: u32 = 48;

const SECOND: Duration = Duration::from_secs(1);
/// The owners are counted so often.
const TICK: Duration = Duration::from_millis(50);
const TICKS_PER_STEP: u32 = 4;

/// The code of one process.
pub(crate) trait Program {
    /// The name of the first process, which may have a role of its own. All others are workers.
    const FIRST: &str;

    fn member(name: &str, quorum: usize) -> Builder;

    fn new(cluster: Cluster) -> Self;

    /// Runs its loop once.
    fn step(&mut self) -> Result<(), Error>;

    /// Returns the shards that it would work on now.
    fn shards(&mut self) -> Shards;
}

struct Process<P> {
    cluster: Cluster,
    program: P,
    /// Whether its loop runs.
    takes_steps: bool,
}

struct Fleet<P> {
    network: Network,
    key: String,
    rng: StdRng,
    quorum: usize,
    /// The index of the only seed of all processes.
    seed: usize,
    processes: Vec<Process<P>>,
    ticks: u32,
    losses: Losses,
    /// For how long each shard has had no owner.
    idle: [Duration; SHARD_COUNT as usize],
}

/// What the user has lost since the last look.
#[derive(Debug, Default)]
struct Losses {
    /// The time in which any shard had two owners.
    overlap: Duration,
    /// When a shard last had no owner, counted from the first verdict about a worker.
    unowned: Duration,
    since_verdict: Option<Duration>,
    /// The longest time for which one shard had no owner.
    idle: Duration,
}

impl<P: Program> Fleet<P> {
    /// Starts one of these `counts` of processes. `quorum` gets their number.
    async fn new(
        seed: u64,
        counts: RangeInclusive<usize>,
        quorum: fn(usize) -> usize,
    ) -> Result<Self> {
        let mut rng = StdRng::seed_from_u64(seed);
        let count = rng.random_range(counts);
        let mut fleet = Self {
            network: Network::new(seed),
            key: phi_node::new_key()?,
            quorum: quorum(count),
            seed: rng.random_range(0..2),
            rng,
            processes: Vec::new(),
            ticks: 0,
            losses: Losses::default(),
            idle: [Duration::ZERO; SHARD_COUNT as usize],
        };
        for index in 0..count {
            let process = fleet.start(index, None)?;
            fleet.processes.push(process);
        }
        fleet.pass(12 * SECOND).await?;
        fleet.take_losses()?;
        Ok(fleet)
    }

    fn name(index: usize) -> String {
        if index == 0 { P::FIRST.to_owned() } else { format!("w{index}") }
    }

    /// Starts a process at `addr`, or else on a new host.
    fn start(&self, index: usize, addr: Option<SocketAddr>) -> Result<Process<P>> {
        let mut builder = P::member(&Self::name(index), self.quorum).seed(Self::name(self.seed));
        if let Some(addr) = addr {
            builder = builder.bind(addr);
        }
        let cluster = self.network.start(builder.key(&self.key))?;
        Ok(Process { program: P::new(cluster.clone()), cluster, takes_steps: true })
    }

    fn process(&mut self, index: usize) -> Result<&mut Process<P>> {
        self.processes.get_mut(index).context("no such process")
    }

    /// Returns the shards that have an owner, and those that have several. A process that is frozen
    /// or hangs counts with what it would work on if it woke up now.
    fn owned(&mut self) -> (Shards, Shards) {
        let sets = self.processes.iter_mut().map(|process| process.program.shards());
        sets.fold((0, 0), |(once, twice), shards| (once | shards, twice | once & shards))
    }

    async fn pass(&mut self, time: Duration) -> Result<()> {
        for _ in 0..time.as_millis() / TICK.as_millis() {
            tokio::time::sleep(TICK).await;
            self.ticks += 1;
            self.step_processes()?;
            self.count_losses()?;
        }
        Ok(())
    }

    /// Lets each process take a step that is due. They are out of phase with each other.
    fn step_processes(&mut self) -> Result<()> {
        for (number, process) in (0..).zip(&mut self.processes) {
            if process.takes_steps && (self.ticks + number).is_multiple_of(TICKS_PER_STEP) {
                process.program.step()?;
            }
        }
        Ok(())
    }

    /// Lets a random time pass.
    async fn pass_between(&mut self, least_s: u64, most_s: u64) -> Result<()> {
        let millis = self.rng.random_range(least_s * 1_000..=most_s * 1_000);
        self.pass(Duration::from_millis(millis)).await
    }

    fn count_losses(&mut self) -> Result<()> {
        let (once, twice) = self.owned();
        let has_verdict = self.process(0)?.cluster.members().len() < self.processes.len();
        let Losses { overlap, unowned, since_verdict, idle } = &mut self.losses;
        for (shard, time) in self.idle.iter_mut().enumerate() {
            *time = if once >> shard & 1 == 0 { *time + TICK } else { Duration::ZERO };
            *idle = (*idle).max(*time);
        }
        *since_verdict = since_verdict.map(|time| time + TICK).or(has_verdict.then_some(TICK));
        if twice != 0 {
            *overlap += TICK;
        }
        if once.count_ones() < SHARD_COUNT {
            *unowned = since_verdict.unwrap_or_default();
        }
        Ok(())
    }

    /// Returns the losses since the last call. By now, each shard must have exactly one owner.
    fn take_losses(&mut self) -> Result<Losses> {
        let (once, twice) = self.owned();
        ensure!((once.count_ones(), twice) == (SHARD_COUNT, 0), "owned {once:x}, twice {twice:x}");
        Ok(std::mem::take(&mut self.losses))
    }

    /// Like `take_losses`, but no shard may have had two owners.
    fn take_losses_without_overlap(&mut self) -> Result<Losses> {
        let losses = self.take_losses()?;
        ensure!(losses.overlap.is_zero(), "{losses:?}");
        Ok(losses)
    }
}

/// Takes the program through all faults, once for each seed.
pub(crate) fn run_seeds<P: Program>() -> Result<()> {
    let seeds = std::env::var("PHI_SEEDS").unwrap_or_else(|_| "0..2".to_owned());
    let (first, end) = seeds.split_once("..").context("PHI_SEEDS must be FIRST..END")?;
    let (mut unowned, mut overlaps) = (Duration::ZERO, Vec::new());
    let mut idle = Duration::ZERO;
    for seed in first.parse()?..end.parse()? {
        // A runtime of its own ends all members of a run with it.
        let mut runtime = tokio::runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().start_paused(true).build()?;
        let worst = runtime.block_on(faults::run::<P>(seed));
        let worst = worst.with_context(|| format!("seed {seed}"))?;
        let scaled = runtime.block_on(scaling::run::<P>(seed));
        idle = idle.max(scaled.with_context(|| format!("scaling, seed {seed}"))?);
        unowned = unowned.max(worst.unowned);
        overlaps.extend(worst.overlaps.into_iter().filter(|overlap| !overlap.is_zero()));
    }
    println!("longest time without an owner after a verdict: {unowned:?}");
    println!("longest time without an owner in a change of size: {idle:?}");
    println!("overlaps after the cut of a group: {overlaps:?}");
    Ok(())
}
