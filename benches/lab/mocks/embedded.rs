//! What a new record of another member costs an embedded `Cluster`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context as _, Result, ensure};
use phi_node::Cluster;
use phi_node::internal::proto::CLUSTER_DEFAULT;

use crate::network::Network;
use crate::{KEY, SETTLE, wait};

const CHANGES_MAX: usize = 100;
/// Between two changes. Each one gets a turn of its own.
const PAUSE: Duration = Duration::from_millis(150);

/// Returns the mean CPU time for a change (ms), including the idle work until the next one.
pub(crate) fn measure(mocks: u16, limit: Duration) -> Result<f64> {
    let network = Network::start(mocks, 1, KEY.parse()?)?;
    let seeds = network.crowd().mocks.seeds();
    let other_threads = threads()?;
    let builder = Cluster::builder(CLUSTER_DEFAULT, "real").bind("127.0.0.1:0");
    let cluster = builder.key(KEY).seeds(seeds).start()?;
    let has_joined = || {
        let crowd = network.crowd();
        Ok(crowd.mocks.met() == usize::from(mocks) && crowd.mocks.share_records())
    };
    wait(limit, has_joined)?.context("the embedded member has not joined")?;
    thread::sleep(SETTLE);

    let own_threads = &threads()? - &other_threads;
    let changes = CHANGES_MAX.min(mocks.into());
    let (members_before, cpu_before) = (cluster.members(), cpu_ms(&own_threads)?);
    for index in 0..changes {
        let now = network.crowd().now();
        network.crowd().mocks.end_services(index, now).context("no neighbour")?;
        thread::sleep(PAUSE);
    }
    let spent = cpu_ms(&own_threads)? - cpu_before;
    thread::sleep(PAUSE);
    let seen =
        members_before.iter().zip(cluster.members()).filter(|(old, new)| *old != new).count();
    ensure!(seen == changes, "the embedded member shows {seen} of {changes} changes");
    Ok(spent / changes as f64)
}

/// Returns the threads of this process. The mocks run in it too, and must not count.
fn threads() -> Result<BTreeSet<PathBuf>> {
    fs::read_dir("/proc/self/task")?.map(|entry| Ok(entry?.path())).collect()
}

fn cpu_ms(threads: &BTreeSet<PathBuf>) -> Result<f64> {
    let of_thread = |thread: &PathBuf| {
        let stat = fs::read_to_string(thread.join("schedstat"))?;
        Ok(stat.split(' ').next().context("no CPU time")?.parse::<f64>()? / 1e6)
    };
    threads.iter().map(of_thread).sum()
}
