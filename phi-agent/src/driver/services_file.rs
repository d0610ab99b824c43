//! The file in the state directory that keeps this host's services over a restart of the agent.

use std::fs::{self, File};
use std::io::{self, BufReader, Read};

use super::state_dir::StateDir;
use crate::services::Saved;

const FILE: &str = "services.json";
/// Several times the longest file.
const BYTES_MAX: u64 = 64 << 10;

pub(super) fn save(dir: &StateDir, services: &[Saved]) -> io::Result<()> {
    dir.replace(FILE, &serde_json::to_vec(services)?)
}

/// Returns the saved services. A file that cannot be read is set aside.
pub(super) fn load(dir: &StateDir) -> Vec<Saved> {
    let path = dir.path.join(FILE);
    let parse = |file: File| Ok(serde_json::from_reader(BufReader::new(file.take(BYTES_MAX)))?);
    File::open(&path).and_then(parse).unwrap_or_else(|error| {
        if error.kind() != io::ErrorKind::NotFound {
            let _disk_may_fail = fs::rename(&path, path.with_extension("json.damaged"));
            tracing::warn!(
                file = %path.display(), %error,
                "Cannot read the saved services; each returns with its next heartbeat"
            );
        }
        Vec::new()
    })
}
