//! Notices new keys in the volume of a Kubernetes Secret, because no process sends SIGHUP there.

use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use phi_node::internal::seal::Key;
use tokio::sync::mpsc;

use crate::settings::{is_secret_volume, read_keys};

/// The time between two looks. The kubelet itself needs up to a minute to deliver a change.
const INTERVAL: Duration = Duration::from_secs(1);

/// Reports each change of the `keys` in `dir`. For an ordinary directory, the channel closes at
/// once: an operator who edits files says when they are complete.
pub(super) fn changes(dir: Option<PathBuf>, keys: Vec<Key>) -> mpsc::Receiver<()> {
    let (changed, changes) = mpsc::channel(1);
    let Some(dir) = dir.filter(|dir| is_secret_volume(dir)) else { return changes };
    let watch = move || {
        // The kubelet changes several links in turn, so only the keys show that it is done.
        let mut last = Ok(keys);
        while !changed.is_closed() {
            thread::sleep(INTERVAL);
            let keys = read_keys(&dir).map_err(|error| error.to_string());
            if keys != last {
                last = keys;
                let _reported_already = changed.try_send(());
            }
        }
    };
    if let Err(error) = thread::Builder::new().spawn(watch) {
        tracing::error!(%error, "Cannot watch the Secret. Restart the agent when it changes");
    }
    changes
}
