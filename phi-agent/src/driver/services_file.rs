//! The file in the state directory that keeps this host's services over a restart of the agent.

use std::fs::{self, File};
use std::io::{self, Read};

use super::state_dir::StateDir;
use super::state_error::{StateError, unless_exhausted};
use crate::services::Saved;

const FILE: &str = "services.json";
/// Several times the longest file.
const BYTES_MAX: u64 = 64 << 10;

pub(super) fn save(dir: &StateDir, services: &[Saved]) -> io::Result<()> {
    dir.replace(FILE, &serde_json::to_vec(services)?)
}

/// Returns the saved services. A damaged file is set aside, and one that cannot be read is kept.
pub(super) fn load(dir: &mut StateDir) -> Result<Vec<Saved>, StateError> {
    let path = dir.path.join(FILE);
    let mut bytes = Vec::new();
    let read = File::open(&path).and_then(|file| file.take(BYTES_MAX).read_to_end(&mut bytes));
    let error = match unless_exhausted(read, &dir.path)?.map(|_| serde_json::from_slice(&bytes)) {
        Ok(Ok(services)) => return Ok(services),
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => {
            dir.keep(FILE, &error);
            error
        }
        Ok(Err(damage)) => {
            let aside = path.with_extension("json.damaged");
            let _disk_may_fail = dir.may_change(FILE).and_then(|()| fs::rename(&path, aside));
            damage.into()
        }
    };
    tracing::warn!(
        file = %path.display(), %error,
        "Cannot read the saved services; each returns with its next heartbeat"
    );
    Ok(Vec::new())
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;
    use crate::driver::state_dir::State;
    use crate::services::Registry;

    fn load_from(text: &str) -> (tempfile::TempDir, Vec<Saved>) {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(FILE), text).unwrap();
        let saved = load(&mut State::open(dir.path()).unwrap().dir.unwrap()).unwrap();
        (dir, saved)
    }

    #[test]
    fn services_of_4bf7314_open_whole() {
        let text = include_str!("../../tests/released/4bf7314/services.json");
        let mut registry = Registry::restore(load_from(text).1, Timestamp::ORIGIN);
        let (_, saved) = registry.take_news().unwrap();
        assert_eq!(serde_json::to_string(&saved).unwrap(), text);
    }

    #[test]
    fn a_damaged_file_is_set_aside() {
        let (dir, saved) = load_from("[{");
        assert_eq!(saved, []);
        assert_eq!(fs::read(dir.path().join("services.json.damaged")).unwrap(), b"[{");
    }
}
