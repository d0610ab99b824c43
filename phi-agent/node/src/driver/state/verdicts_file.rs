//! The file with the dates on which members went down before this start.
//!
//! ```json
//! {"version":1,"down_since":{"4f2a… 3.0":1797920000}}
//! ```
//!
//! Each key is an id and an incarnation, and each date is in seconds since 1970. The members file
//! has only ages, which lack the time in which all hosts were off. The dates are only for people,
//! so any error just costs them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::dir::{StateDir, StoredIdentity};
use crate::ident::{Incarnation, NodeId};
use crate::proto::{MembersMax, Memory};
use crate::wire::WireState;

const FILE: &str = "verdicts.json";
const VERSION: u32 = 1;
const BYTES_MAX: u64 = 100 * MembersMax::MAX as u64;

/// When each member got its verdict, in the time since 1970.
pub(crate) type Verdicts = BTreeMap<(NodeId, Incarnation), Duration>;

#[derive(Default, Serialize, Deserialize)]
struct Content {
    version: u32,
    down_since: BTreeMap<String, u64>,
}

/// Returns the dates of the remembered members that are down, and saves them for the next start.
pub(crate) fn load(state: &StoredIdentity) -> Option<Verdicts> {
    let dir = state.dir.as_ref()?;
    Some(renew(dir, &state.remembered.memory, dir.members_date()?))
}

/// `written` is the date of `memory`.
fn renew(dir: &StateDir, memory: &Memory, written: Duration) -> Verdicts {
    let (old, may_replace) = match read(dir) {
        Ok(old) if old.version <= VERSION => (old.down_since, true),
        _unreadable_or_later_version => (BTreeMap::new(), false),
    };
    let (mut verdicts, mut down_since) = (Verdicts::new(), BTreeMap::new());
    for member in memory.members.iter().filter(|member| member.wire_state == WireState::Down) {
        let key = format!("{} {}", member.id, member.incarnation);
        let by_age = written.saturating_sub(member.lasted.get()).as_secs();
        let date = old.get(&key).copied().unwrap_or(by_age);
        verdicts.insert((member.id, member.incarnation), Duration::from_secs(date));
        down_since.insert(key, date);
    }
    if may_replace && down_since != old {
        let text = serde_json::to_vec(&Content { version: VERSION, down_since });
        let _a_failing_disk_is_reported_elsewhere =
            dir.replace(FILE, &text.unwrap_or_default()).is_ok();
    }
    verdicts
}

/// A file that is missing or damaged has no dates.
fn read(dir: &StateDir) -> io::Result<Content> {
    let mut bytes = Vec::new();
    match File::open(dir.path.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        file => _ = file?.take(BYTES_MAX).read_to_end(&mut bytes)?,
    }
    Ok(serde_json::from_slice(&bytes).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::driver::state::memory_file::tests::memory;
    use crate::wire::Span;

    #[test]
    fn the_date_in_a_file_of_b7207db_is_read() {
        let members = include_str!("../../../../tests/released/b7207db/members");
        let remembered = crate::driver::state::memory_file::parse(members, std::time::UNIX_EPOCH);
        let folder = tempfile::tempdir().unwrap();
        let dir = StoredIdentity::open(folder.path()).unwrap().dir.unwrap();
        let released = include_str!("../../../../tests/released/b7207db/verdicts.json");
        fs::write(dir.path.join(FILE), released).unwrap();
        let verdicts = renew(&dir, &remembered.unwrap().memory, Duration::ZERO);
        assert!(verdicts.values().any(|date| date.as_secs() == 1_799_268_213));
    }

    #[test]
    fn a_verdict_keeps_its_date_through_several_power_cuts_until_the_member_is_back() {
        let folder = tempfile::tempdir().unwrap();
        let dir = StoredIdentity::open(folder.path()).unwrap().dir.unwrap();
        let dates = |memory: &Memory, written_s| -> Vec<u64> {
            let verdicts = renew(&dir, memory, Duration::from_secs(written_s));
            verdicts.values().map(Duration::as_secs).collect()
        };
        let mut memory = memory(2);
        assert_eq!((dates(&memory, 500), dir.path.join(FILE).exists()), (vec![], false));
        memory.members[0].wire_state = WireState::Down;
        memory.members[0].lasted = Span::of(Duration::from_secs(10));
        assert_eq!([1_000, 5_000, 9_000].map(|written_s| dates(&memory, written_s)), [[990]; 3]);
        memory.members[0].incarnation.start += 1;
        assert_eq!(dates(&memory, 20_000), [19_990]);

        for (text, is_kept) in [("{\"vers", false), (r#"{"version":2,"down_since":{}}"#, true)] {
            fs::write(dir.path.join(FILE), text).unwrap();
            assert_eq!(dates(&memory, 30_000), [29_990]);
            assert_eq!(fs::read_to_string(dir.path.join(FILE)).unwrap() == text, is_kept);
        }
    }
}
