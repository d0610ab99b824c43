//! One coordinator hands out shards, and no worker resumes a shard that it has lost.
//!
//! Run `cargo run -p phi-examples --bin scheduler coordinator`. It prints its seed. Start workers
//! with other names and that seed, as in `scheduler w1 127.0.0.1:40123`. Then stop one with
//! `kill`, `kill -9` or `kill -STOP`, and watch its shards move. For more than three processes, set
//! `QUORUM` to more than half of their number.
//!
//! `tests/scheduler.rs` takes this code through crashes, freezes, hangs, partitions and restarts.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use phi_node::{Builder, Cluster, Error, Member};
use tokio::time::Instant;

/// A set of shards, with one bit for each.
pub(crate) type Shards = u64;
pub(crate) const SHARD_COUNT: u32 = 48;

pub(crate) const COORDINATOR: &str = "coordinator";
const WORK: &str = "work";
pub(crate) const STEP: Duration = Duration::from_millis(200);
/// After its start or a partition, the coordinator needs this long to find all workers.
const SETTLE: Duration = Duration::from_secs(5);

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let name = std::env::args().nth(1).context("usage: scheduler NAME [SEED…]")?;
    let quorum = std::env::var("QUORUM").map_or(Ok(2), |text| text.parse()).context("QUORUM")?;
    #[cfg(unix)]
    let mut sigterm = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    #[cfg(windows)]
    let mut sigterm = tokio::signal::windows::ctrl_shutdown()?;

    let cluster = member(&name, quorum).seeds(std::env::args().skip(2)).start()?;
    println!("seed {}", cluster.local_addr());
    let (mut coordinator, mut worker) = (Coordinator::default(), Worker::default());
    while tokio::time::timeout(STEP, sigterm.recv()).await.is_err() {
        if name == COORDINATOR {
            coordinator.step(&cluster)?;
        } else {
            worker.step(&cluster)?;
            println!("tenure {:?}: shards {:012x}", worker.tenure, worker.shards(&cluster));
        }
    }
    Ok(cluster.leave().await?)
}

/// Describes the member of a process. The quorum keeps a restarted minority from owning shards.
pub(crate) fn member(name: &str, quorum: usize) -> Builder {
    let builder = Cluster::builder("scheduler", name).quorum(quorum);
    // A worker whose loop hangs loses its tenure, so the coordinator may move its shards.
    if name == COORDINATOR { builder } else { builder.tenure_needs(WORK) }
}

/// A worker publishes `holds`: its tenure, and the shards that it may be working on.
#[derive(Default)]
pub(crate) struct Worker {
    tenure: Option<u64>,
    held: Shards,
}

impl Worker {
    /// Returns the shards to work on. Call this before each piece of work.
    pub(crate) fn shards(&self, cluster: &Cluster) -> Shards {
        if cluster.tenure() == self.tenure { self.held } else { 0 }
    }

    /// Follows the plan. Call this between two pieces of work, because it releases shards.
    pub(crate) fn step(&mut self, cluster: &Cluster) -> Result<(), Error> {
        self.held = self.shards(cluster);
        self.tenure = cluster.tenure();
        cluster.beat(WORK, 5 * STEP)?;
        let Some(tenure) = self.tenure else { return cluster.set("holds", "") };
        let term = format!("{}@{tenure}", cluster.local_member().id());
        // Without a coordinator, each worker keeps what it has.
        if let Some(plan) = cluster.members().iter().find_map(|member| member.get("plan")) {
            // A plan from before a freeze names another tenure, and so grants nothing.
            let own = plan.split(' ').filter_map(parse).find(|(named, _)| *named == term);
            self.held = own.map_or(0, |(_, granted)| granted);
        }
        cluster.set("holds", format!("{term}={:x}", self.held))
    }
}

/// The coordinator publishes `plan`: the shards that it grants to each tenure of a worker.
#[derive(Default)]
pub(crate) struct Coordinator {
    /// Its own tenure, and when it first saw that.
    tenure: Option<(u64, Instant)>,
    granted: BTreeMap<String, Shards>,
}

impl Coordinator {
    pub(crate) fn step(&mut self, cluster: &Cluster) -> Result<(), Error> {
        let members = cluster.members();
        let Some(tenure) = cluster.tenure() else { return Ok(()) };
        self.tenure.take_if(|(seen, _)| *seen != tenure);
        let (_, since) = *self.tenure.get_or_insert((tenure, Instant::now()));
        if since.elapsed() < SETTLE {
            return Ok(());
        }
        let workers = members.iter().filter(|member| member.is_serving(WORK));
        let held: BTreeMap<&str, Shards> = workers.filter_map(holds).collect();
        // A worker that is down, hangs, has left or has a new tenure works on none of its shards.
        self.granted.retain(|term, _| held.contains_key(term.as_str()));
        for (term, shards) in &held {
            let others = union(self.granted.values());
            // After a restart of the coordinator, workers keep what they have.
            self.granted.entry((*term).to_owned()).or_insert(shards & !others);
        }
        self.balance(&held);
        let grants = self.granted.iter().map(|(term, shards)| format!("{term}={shards:x}"));
        cluster.set("plan", grants.collect::<Vec<_>>().join(" "))
    }

    /// Takes shards from workers that have too many, and grants those that have been released.
    fn balance(&mut self, held: &BTreeMap<&str, Shards>) {
        let taken = union(self.granted.values().chain(held.values()));
        let mut free = (0..SHARD_COUNT).map(|shard| 1 << shard).filter(|bit| taken & bit == 0);
        let share = SHARD_COUNT.div_ceil(u32::try_from(held.len().max(1)).unwrap_or(u32::MAX));
        for (term, shards) in &mut self.granted {
            // A worker that has not followed its last grant yet may still take those shards.
            if held.get(term.as_str()) != Some(shards) {
                continue;
            }
            while shards.count_ones() > share {
                *shards &= *shards - 1;
            }
            let missing = (share - shards.count_ones()) as usize;
            *shards |= free.by_ref().take(missing).sum::<Shards>();
        }
    }
}

fn holds(member: &Member) -> Option<(&str, Shards)> {
    parse(member.get("holds")?)
}

/// Parses `ID@TENURE=SHARDS`.
fn parse(text: &str) -> Option<(&str, Shards)> {
    let (term, shards) = text.split_once('=')?;
    Some((term, Shards::from_str_radix(shards, 16).ok()?))
}

fn union<'a>(sets: impl Iterator<Item = &'a Shards>) -> Shards {
    sets.fold(0, |all, shards| all | shards)
}
