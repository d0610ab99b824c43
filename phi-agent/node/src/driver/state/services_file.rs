//! The file in the state directory that keeps this host's services over a restart of the agent.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::PathBuf;

use serde::Deserialize;
use serde_json::Value;

use super::dir::StateDir;
use super::error::{StateError, unless_exhausted};
use crate::services::{SERVICES_MAX, Saved};

const FILE: &str = "services.json";
const DAMAGED: &str = "services.json.damaged";

#[derive(Debug, Default)]
pub(crate) struct Loaded {
    pub(crate) services: Vec<Saved>,
    /// The copy of a damaged file, of this start or an earlier one.
    pub(crate) damaged: Option<PathBuf>,
}

pub(crate) fn save(dir: &StateDir, services: &[Saved]) -> io::Result<()> {
    dir.replace(FILE, &Saved::encode_all(services)?)
}

/// Returns the saved services. A damaged file is set aside, and one that cannot be read is kept.
pub(crate) fn load(dir: &mut StateDir) -> Result<Loaded, StateError> {
    let (path, aside) = (dir.path.join(FILE), dir.path.join(DAMAGED));
    let mut bytes = Vec::new();
    let read =
        File::open(&path).and_then(|file| file.take(Saved::FILE_BYTES_MAX).read_to_end(&mut bytes));
    let (services, error) = match unless_exhausted(read, &dir.path)?.map(|_| parse(&bytes)) {
        Ok((services, None)) => (services, None),
        Err(error) if error.kind() == io::ErrorKind::NotFound => (Vec::new(), None),
        Err(error) => {
            dir.keep(FILE, &error);
            (Vec::new(), Some(error.to_string()))
        }
        Ok((services, damage)) => {
            let moved = dir.may_change(FILE).and_then(|()| fs::rename(&path, &aside));
            let _disk_may_fail = moved.and_then(|()| save(dir, &services));
            (services, damage)
        }
    };
    if let Some(error) = error {
        log!(
            warn,
            file = %path.display(), %error,
            "Cannot read all saved services; each returns with its next heartbeat"
        );
    }
    Ok(Loaded { services, damaged: aside.exists().then_some(aside) })
}

/// Returns the intact services, and what is wrong with the rest.
fn parse(bytes: &[u8]) -> (Vec<Saved>, Option<String>) {
    let entries: Vec<Value> = match serde_json::from_slice(bytes) {
        Ok(entries) => entries,
        Err(error) => return (Vec::new(), Some(error.to_string())),
    };
    let mut names = BTreeSet::new();
    let all = entries.iter().filter_map(|entry| Saved::deserialize(entry).ok());
    let intact = all.filter(|it| it.is_legal() && names.insert(it.name().clone()));
    let services: Vec<_> = intact.take(SERVICES_MAX).collect();
    let lost = entries.len() - services.len();
    (services, (lost > 0).then(|| format!("{lost} of {} entries are wrong", entries.len())))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use phi_core::Timestamp;

    use super::*;
    use crate::driver::state::dir::StoredIdentity;
    use crate::services::{Calendar, Registry};

    const RELEASED: &str = include_str!("../../../../tests/released/4bf7314/services.json");

    fn load_from(text: &str) -> (tempfile::TempDir, Loaded) {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(FILE), text).unwrap();
        let loaded = load(&mut StoredIdentity::open(dir.path()).unwrap().dir.unwrap()).unwrap();
        (dir, loaded)
    }

    #[test]
    fn services_of_4bf7314_open_whole() {
        let calendar = Calendar { now: Timestamp::ORIGIN, unix: Duration::ZERO };
        let Loaded { services, damaged } = load_from(RELEASED).1;
        let saved = Registry::restore(services, calendar).save(calendar);
        assert_eq!((serde_json::to_string(&saved).unwrap().as_str(), damaged), (RELEASED, None));
    }

    #[test]
    fn a_damaged_file_is_set_aside() {
        let (_dir, loaded) = load_from("[{");
        assert_eq!(loaded.services, []);
        assert_eq!(fs::read(loaded.damaged.unwrap()).unwrap(), b"[{");
    }

    #[test]
    fn a_bad_entry_costs_no_other_service_and_is_named_until_its_copy_is_removed() {
        let (dir, loaded) = load_from(&RELEASED.replacen("backup", "no name", 1));
        assert_eq!(loaded.services.len(), 2);
        let again = || load(&mut StoredIdentity::open(dir.path()).unwrap().dir.unwrap()).unwrap();
        assert_eq!((again().services, again().damaged), (loaded.services, loaded.damaged.clone()));
        fs::remove_file(loaded.damaged.unwrap()).unwrap();
        assert_eq!(again().damaged, None);
    }
}
