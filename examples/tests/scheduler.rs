//! Takes the example `scheduler` through crashes, freezes, hangs, partitions and restarts.

#[expect(dead_code, reason = "its `main` needs real sockets")]
#[path = "../scheduler.rs"]
mod example;
mod fleet;

use example::{COORDINATOR, Coordinator, Worker};
use fleet::{Program, Shards};
use phi_node::{Builder, Cluster, Error};

const _: () = assert!(example::SHARD_COUNT == fleet::SHARD_COUNT);

struct Scheduler {
    cluster: Cluster,
    coordinator: Option<Coordinator>,
    worker: Worker,
}

impl Program for Scheduler {
    const FIRST: &str = COORDINATOR;

    fn member(name: &str, quorum: usize) -> Builder {
        example::member(name, quorum)
    }

    fn new(cluster: Cluster) -> Self {
        let coordinator = (cluster.local_member().name() == COORDINATOR).then(Coordinator::default);
        Self { cluster, coordinator, worker: Worker::default() }
    }

    fn step(&mut self) -> Result<(), Error> {
        match &mut self.coordinator {
            Some(coordinator) => coordinator.step(&self.cluster),
            None => self.worker.step(&self.cluster),
        }
    }

    fn shards(&mut self) -> Shards {
        self.worker.shards(&self.cluster)
    }
}

#[test]
fn no_shard_has_two_owners_or_stays_without_one() -> anyhow::Result<()> {
    fleet::run_seeds::<Scheduler>()
}
