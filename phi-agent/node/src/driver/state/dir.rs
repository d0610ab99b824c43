//! The state directory: the identity of this member and the number of its starts.
//!
//! ```json
//! {"version":1,"id":"0123…","start":7,"check":"89ab…"}
//! ```
//!
//! `start` grows by one at each start. The new number is on disk before the agent sends anything.
//!
//! If the file is damaged, the agent renames it and starts as a new member. It never guesses a
//! number, because an older one would contradict what the other members remember.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::error::{StateError, VERSION, unless_exhausted};
use super::memory_file;
use super::memory_file::Remembered;
use crate::driver::{clock, entropy, private, system};
use crate::engine::Disk;
use crate::ident::{Incarnation, NodeId};
use crate::services::Saved;

/// The file with the identity.
pub const STATE_FILE: &str = "state.json";
/// An empty file that shows when this member left for good, until its next start.
pub const LEFT_FILE: &str = "left";
const LOCK_FILE: &str = "lock";
const MEMBERS_FILE: &str = "members";

/// Errors that show a wrong path in the settings. All others come from the disk.
const WRONG_PATH: [io::ErrorKind; 2] = [io::ErrorKind::NotADirectory, io::ErrorKind::AlreadyExists];

/// The largest valid state file (bytes).
const STATE_BYTES_MAX: u64 = 4_096;

/// The identity of this member, and the directory that stores it, if there is one.
#[derive(Debug)]
pub(crate) struct StoredIdentity {
    pub(crate) id: NodeId,
    pub(crate) incarnation: Incarnation,
    /// What an earlier process knew about the cluster.
    pub(crate) remembered: Remembered,
    pub(crate) dir: Option<StateDir>,
    /// Whether the directory counts this start. If not, the cluster does: it knows the last one,
    /// and the node continues after it.
    pub(crate) is_saved: bool,
}

/// A state directory. It stays locked until this value is dropped.
#[derive(Debug)]
pub(crate) struct StateDir {
    pub(crate) path: PathBuf,
    /// `None` if the disk allows no lock file.
    _lock: Option<File>,
    /// The files that could not be read, and why. They are never replaced. If one is the identity,
    /// no other file is, because they belong to that member.
    unread: Vec<(&'static str, String)>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StateFile {
    version: u32,
    id: String,
    start: u64,
    check: String,
}

/// The part that all versions of the file have in common.
#[derive(Deserialize)]
struct Version {
    version: u32,
}

impl StoredIdentity {
    /// Returns a new identity, for an agent without a state directory.
    pub(crate) fn ephemeral() -> io::Result<Self> {
        let id = NodeId::from_bits(entropy::bits()?);
        let (incarnation, remembered) = (Incarnation::of_start(1), Remembered::default());
        Ok(Self { id, incarnation, remembered, dir: None, is_saved: true })
    }

    /// Locks the state directory at `path`, and counts one more start in it. Creates the directory
    /// if it does not exist.
    ///
    /// A disk that is full, damaged or read-only is no error, because the host lives. It is only
    /// logged.
    ///
    /// # Errors
    ///
    /// [`StateError`] when another agent uses the directory, when the path is wrong, when another
    /// version of this program wrote it, or when no more files can be opened. No state is lost.
    pub(crate) fn open(path: &Path) -> Result<Self, StateError> {
        let failed = |what| move |source| StateError::Io { what, dir: path.to_owned(), source };
        let mut dir = StateDir::lock(path)?;
        if let Err(error) = unless_exhausted(dir.adopt_predecessor(), path)? {
            log!(warn, dir = %path.display(), %error,
                "Cannot take over the old state");
        }
        let file = path.join(STATE_FILE);
        let known = match unless_exhausted(read(&file), path)? {
            Ok(Found::Nothing) => None,
            Ok(Found::StoredIdentity { id, start: u64::MAX }) => {
                return Err(StateError::UsedUp { id });
            }
            Ok(Found::StoredIdentity { id, start }) => Some((id, start + 1)),
            Ok(Found::OtherVersion(version)) => {
                return Err(StateError::OtherVersion { dir: path.to_owned(), version });
            }
            Ok(Found::Damage(damage)) => {
                let aside = set_aside(&file).inspect_err(|error| dir.keep(STATE_FILE, error));
                let aside = aside.unwrap_or_else(|error| error.to_string());
                log!(
                    warn,
                    %damage, renamed_to = %aside,
                    "The state file is damaged, so this agent starts as a new member"
                );
                None
            }
            Err(error) => {
                log!(
                    warn,
                    dir = %path.display(), %error,
                    "Cannot read the state directory, so this agent starts as a new member"
                );
                dir.keep(STATE_FILE, &error);
                None
            }
        };
        let (id, start) = match known {
            Some(known) => known,
            None => (new_id().map_err(failed("create an id for"))?, 1),
        };
        if dir.may_change(LEFT_FILE).is_ok() {
            let _if_it_had_left = fs::remove_file(path.join(LEFT_FILE));
        }
        let saved = unless_exhausted(dir.save_start(id, start), path)?;
        if let Err(error) = &saved {
            log!(
                warn,
                dir = %path.display(), %error,
                "Cannot write to the state directory. The agent runs, and asks the other members \
                 how often it has started. Free or repair the disk soon"
            );
        }
        let (incarnation, remembered) = (Incarnation::of_start(start), dir.load_memory()?);
        Ok(Self { id, incarnation, remembered, dir: Some(dir), is_saved: saved.is_ok() })
    }

    /// Returns what the last process has left, together with the `services` from their own file.
    pub(crate) fn take_disk(&mut self, services: Vec<Saved>) -> Disk {
        let Remembered { memory, setup } = std::mem::take(&mut self.remembered);
        Disk { memory, setup, services, is_unwritable: !self.is_saved }
    }
}

impl StateDir {
    fn lock(path: &Path) -> Result<Self, StateError> {
        let failed = |what| move |source| StateError::Io { what, dir: path.to_owned(), source };
        let made = private::make_dir(path, 0o750);
        if let Err(error) = made
            && WRONG_PATH.contains(&error.kind())
        {
            return Err(failed("create")(error));
        }
        // A lock needs no room on the disk, if an earlier process has left the file. That file may
        // belong to another user, whose agent still runs. Without a lock that it can open, the
        // agent starts anyway, as on a broken disk.
        let file = path.join(LOCK_FILE);
        let lock = create(&file).or_else(|_| private::open_to_lock(&file));
        let lock = unless_exhausted(lock, path)?.ok();
        if let Some(Err(TryLockError::WouldBlock)) = lock.as_ref().map(File::try_lock) {
            return Err(StateError::InUse { dir: path.to_owned() });
        }
        Ok(Self { path: path.to_owned(), _lock: lock, unread: Vec::new() })
    }

    /// Moves the state of the directory `phi-agent` into a new directory `phi` next to it. These
    /// are the defaults of release 0e5c395 and of today.
    fn adopt_predecessor(&self) -> io::Result<()> {
        let old = self.path.with_file_name("phi-agent");
        let has_state = |dir: &Path| dir.join(STATE_FILE).exists();
        if !self.path.ends_with("phi") || has_state(&self.path) || !has_state(&old) {
            return Ok(());
        }
        // The identity of another user, or of an agent that still runs, is not ours.
        private::open(File::options().read(true), &old.join(STATE_FILE))?;
        let _locked = Self::lock(&old).map_err(|error| {
            if let StateError::Exhausted { source, .. } = error {
                source
            } else {
                io::Error::other(error)
            }
        })?;
        // The identity moves last, so the next start completes a move that was interrupted.
        let mut names = [MEMBERS_FILE, STATE_FILE].into_iter().filter(|it| old.join(it).exists());
        names.try_for_each(|name| fs::rename(old.join(name), self.path.join(name)))
    }

    /// Saves the number of starts.
    pub(crate) fn save_start(&self, id: NodeId, start: u64) -> io::Result<()> {
        let check = check(id, start);
        let state = StateFile { version: VERSION, id: id.to_string(), start, check };
        let mut text = serde_json::to_vec(&state)?;
        text.push(b'\n');
        self.replace(STATE_FILE, &text)
    }

    /// Saves what the next process should know about the cluster.
    pub(crate) fn save_memory(&self, memory: &memory_file::Lines) -> io::Result<()> {
        let text = memory.file(clock::wall_time(clock::now()));
        self.replace(MEMBERS_FILE, text.as_bytes())
    }

    /// Saves that this member has left for good.
    pub(crate) fn save_left(&self) -> io::Result<()> {
        self.replace(LEFT_FILE, b"")
    }

    /// Returns what was saved. A damaged file counts as none: the seeds know the members, too.
    fn load_memory(&mut self) -> Result<Remembered, StateError> {
        let text = unless_exhausted(self.members_text(), &self.path)?;
        let Ok(text) = text.inspect_err(|error| self.keep(MEMBERS_FILE, error)) else {
            return Ok(Remembered::default());
        };
        let remembered = memory_file::parse(&text, clock::wall_time(clock::now()));
        // A list of addresses is the oldest format, and no damage.
        if remembered.is_none() && self.load_addrs().is_empty() {
            log!(
                warn,
                dir = %self.path.display(),
                "The saved member list is damaged, so this agent must learn the members again. \
                 Do not rely on its majority until it has rejoined"
            );
        }
        Ok(remembered.unwrap_or_default())
    }

    /// Protects the file `name`, which could not be read, unless it does not exist.
    pub(crate) fn keep(&mut self, name: &'static str, error: &io::Error) {
        if error.kind() != io::ErrorKind::NotFound {
            self.unread.push((name, error.to_string()));
        }
    }

    /// Returns an error if the file `name` is protected.
    pub(crate) fn may_change(&self, name: &str) -> io::Result<()> {
        let found = self.unread.iter().find(|(unread, _)| [name, STATE_FILE].contains(unread));
        let Some((unread, why)) = found else { return Ok(()) };
        let advice = "let the agent's user read it, and restart the agent";
        Err(io::Error::other(format!("cannot read {unread}: {why}; {advice}")))
    }

    /// Returns the members that release 0e5c395 saved, with one address per line.
    pub(crate) fn load_addrs(&self) -> Vec<SocketAddr> {
        let text = self.members_text().unwrap_or_default();
        text.lines().map_while(|line| line.parse().ok()).collect()
    }

    /// Returns when the members file was written, in the time since 1970.
    pub(crate) fn members_date(&self) -> Option<Duration> {
        let seconds = self.members_text().ok()?.lines().nth(1)?.parse().ok()?;
        Duration::try_from_secs_f64(seconds).ok()
    }

    fn members_text(&self) -> io::Result<String> {
        let path = self.path.join(MEMBERS_FILE);
        if fs::metadata(&path)?.len() > memory_file::BYTES_MAX {
            return Ok(String::new());
        }
        Ok(String::from_utf8(fs::read(path)?).unwrap_or_default())
    }

    /// Replaces the content of the file `name`. After a crash, it has the old or the new content.
    pub(crate) fn replace(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.may_change(name)?;
        let new = self.path.join(name).with_extension("new");
        let mut file = create(&new)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(new, self.path.join(name))?;
        system::finish_rename(&file, &self.path)
    }
}

/// Creates an empty file that only the agent's user can open.
fn create(path: &Path) -> io::Result<File> {
    // It is emptied only after `open` has checked whose file it is.
    let file = private::open(File::options().write(true).create(true).truncate(false), path)?;
    file.set_len(0)?;
    Ok(file)
}

/// The content of a state file.
enum Found {
    Nothing,
    StoredIdentity { id: NodeId, start: u64 },
    OtherVersion(u32),
    Damage(&'static str),
}

fn read(path: &Path) -> io::Result<Found> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Found::Nothing),
        Err(error) => return Err(error),
        Ok(metadata) if metadata.len() > STATE_BYTES_MAX => {
            return Ok(Found::Damage("the file is too long"));
        }
        Ok(_) => {}
    }
    let bytes = fs::read(path)?;
    match serde_json::from_slice(&bytes) {
        Ok(Version { version }) if version != VERSION => return Ok(Found::OtherVersion(version)),
        _this_or_none => {}
    }
    let Ok(state) = serde_json::from_slice::<StateFile>(&bytes) else {
        return Ok(Found::Damage("it is not in the format of a state file"));
    };
    let Ok(id) = state.id.parse::<NodeId>() else {
        return Ok(Found::Damage("the id is invalid"));
    };
    if state.check != check(id, state.start) {
        return Ok(Found::Damage("the checksum is wrong"));
    }
    Ok(Found::StoredIdentity { id, start: state.start })
}

/// Renames a damaged file to the first free name, and returns that name.
fn set_aside(path: &Path) -> io::Result<String> {
    let mut number = 1_u32;
    loop {
        let aside = path.with_extension(format!("json.damaged-{number}"));
        if !aside.try_exists()? {
            fs::rename(path, &aside)?;
            return Ok(aside.display().to_string());
        }
        number += 1;
    }
}

fn new_id() -> io::Result<NodeId> {
    entropy::bits().map(NodeId::from_bits)
}

/// Returns the checksum of the state file.
fn check(id: NodeId, start: u64) -> String {
    memory_file::checksum(format!("phi-agent state {VERSION} {id} {start}").as_bytes())
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn dir() -> tempfile::TempDir {
        tempfile::tempdir().expect("a temporary directory")
    }

    /// Goal: at each start, the id stays the same and the number of starts grows.
    #[test]
    fn each_start_is_counted() {
        let dir = dir();
        let first = StoredIdentity::open(dir.path()).expect("new");
        let (id, start) = (first.id, first.incarnation);
        drop(first);
        let second = StoredIdentity::open(dir.path()).expect("known");
        assert_eq!((second.id, start), (id, Incarnation::of_start(1)));
        assert_eq!(second.incarnation, Incarnation::of_start(2));
    }

    /// Goal: an agent that is killed while it writes keeps its identity, and never counts back.
    ///
    /// Method: leave a new file with only its first bytes, for each number of bytes.
    #[test]
    fn a_crash_while_writing_loses_nothing() {
        let dir = dir();
        let id = StoredIdentity::open(dir.path()).expect("new").id;
        let path = dir.path().join(STATE_FILE);
        let text = fs::read(&path).expect("written");
        for (length, start) in (0..=text.len()).zip(2..) {
            let part = text.get(..length).expect("in range");
            fs::write(path.with_extension("new"), part).expect("writable");
            let state = StoredIdentity::open(dir.path()).expect("usable");
            assert_eq!((state.id, state.incarnation), (id, Incarnation::of_start(start)));
        }
    }

    #[test]
    fn state_and_members_of_b5d95de_open() {
        let text = include_str!("../../../../tests/released/b5d95de/state.json");
        assert_opens(text, include_str!("../../../../tests/released/b5d95de/members"));
    }

    #[test]
    fn state_and_members_of_4bf7314_open() {
        let text = include_str!("../../../../tests/released/4bf7314/state.json");
        assert_opens(text, include_str!("../../../../tests/released/4bf7314/members"));
    }

    fn assert_opens(text: &str, members: &str) {
        use crate::wire::WireState::{Alive, Away, Down, Left};
        let dir = dir();
        fs::write(dir.path().join(STATE_FILE), text).expect("writable");
        fs::write(dir.path().join(MEMBERS_FILE), members).expect("writable");
        let state = StoredIdentity::open(dir.path()).expect("released");
        assert!(text.contains(&state.id.to_string()));
        assert_eq!(state.incarnation, Incarnation::of_start(2));
        let crate::proto::Memory { mut members, forgotten } = state.remembered.memory;
        members.sort_by_key(|member| member.addr);
        let names: Vec<_> = members.iter().map(|member| member.name.as_str()).collect();
        assert_eq!(names, ["up", "up2", "up3", "down", "away", "left"]);
        let findings: Vec<_> = members.iter().map(|member| member.wire_state).collect();
        assert_matches!(findings[..], [Alive, Alive, Alive, Down, Away { .. }, Left { .. }]);
        assert_eq!(forgotten.len(), 1);
    }

    #[test]
    fn a_predecessor_is_not_adopted_while_it_runs_nor_over_an_identity() {
        let dir = dir();
        let open = |name| StoredIdentity::open(&dir.path().join(name)).expect("usable");
        let old = open("phi-agent");
        let id = open("phi").id;
        assert_ne!(id, old.id);
        drop(old);
        assert_eq!(open("phi").id, id);
    }

    /// Goal: two running agents never share an identity.
    #[test]
    fn a_directory_in_use_is_refused() {
        let dir = dir();
        let _held = StoredIdentity::open(dir.path()).expect("new");
        assert_matches!(StoredIdentity::open(dir.path()), Err(StateError::InUse { .. }));
    }

    /// Goal: after any kind of damage, the old file is kept and the agent gets a new identity.
    #[test]
    fn a_damaged_file_is_set_aside() {
        let dir = dir();
        let path = dir.path().join(STATE_FILE);
        let damages: [fn(&str) -> String; 4] = [
            |_| String::new(),
            |text| text.replace("\"start\":1", "\"start\":0"),
            |text| text.get(..20).unwrap_or_default().to_owned(),
            |text| format!("{}{text}", " ".repeat(5_000)),
        ];
        for (count, damage) in damages.into_iter().enumerate() {
            let id = StoredIdentity::open(dir.path()).expect("usable").id;
            let text =
                fs::read_to_string(&path).expect("written").replace("\"start\":2", "\"start\":1");
            let damaged = damage(&text);
            fs::write(&path, &damaged).expect("writable");
            let after = StoredIdentity::open(dir.path()).expect("usable");
            assert_ne!(after.id, id, "damage {count}");
            assert_eq!(after.incarnation, Incarnation::of_start(1));
            let aside = path.with_extension(format!("json.damaged-{}", count + 1));
            assert_eq!(fs::read_to_string(aside).expect("kept"), damaged);
        }
    }

    /// Goal: after a downgrade of the program, the agent does not become another member.
    #[test]
    fn the_state_of_another_version_is_left_alone() {
        let dir = dir();
        drop(StoredIdentity::open(dir.path()).expect("new"));
        let path = dir.path().join(STATE_FILE);
        let newer = "{\"version\":2,\"id\":\"7\",\"key\":\"new\"}";
        fs::write(&path, newer).expect("writable");
        let error = StoredIdentity::open(dir.path()).expect_err("another version");
        assert_matches!(error, StateError::OtherVersion { version: 2, .. }, "{error}");
        assert_eq!(fs::read_to_string(&path).expect("there"), newer);
    }

    /// Goal: other users cannot hold the lock or read the identity.
    #[cfg(unix)]
    #[test]
    fn other_users_cannot_open_the_files() {
        use std::os::unix::fs::PermissionsExt;

        let dir = dir();
        let path = dir.path().join("below/state");
        let _held = StoredIdentity::open(&path).expect("new");
        let mode = |path: &Path| fs::metadata(path).expect("there").permissions().mode() & 0o777;
        assert_eq!(mode(&path) & 0o027, 0);
        assert_eq!([LOCK_FILE, STATE_FILE].map(|name| mode(&path.join(name)) & 0o077), [0, 0]);
    }

    /// Goal: the memory is saved and loaded, and a damaged one is ignored.
    #[test]
    fn the_memory_is_saved() {
        let dir = dir();
        let mut state_dir = StateDir::lock(dir.path()).expect("free");
        assert_eq!(state_dir.load_memory().expect("resources"), Remembered::default());
        let memory = memory_file::tests::memory(40);
        state_dir
            .save_memory(&memory_file::Lines::new(&memory, &memory_file::tests::setup()))
            .expect("writable");
        assert_eq!(state_dir.load_memory().expect("resources").memory, memory);
        fs::write(dir.path().join(MEMBERS_FILE), "10.0.0.1:7\nx\n").expect("writable");
        assert_eq!(state_dir.load_memory().expect("resources"), Remembered::default());
    }

    /// Goal: an agent starts although the disk takes no data. Two of them still cannot share the
    /// directory.
    ///
    /// Method: a directory has the name of the file that is written first. So writing fails for
    /// root, too.
    #[test]
    fn a_disk_that_cannot_be_written_is_no_obstacle() {
        let dir = dir();
        let id = StoredIdentity::open(dir.path()).expect("new").id;
        fs::create_dir(dir.path().join("state.new")).expect("writable");
        for _ in 0..2 {
            let state = StoredIdentity::open(dir.path()).expect("the host lives");
            assert_eq!((state.id, state.incarnation), (id, Incarnation::of_start(2)));
            assert!(!state.is_saved);
            assert_matches!(StoredIdentity::open(dir.path()), Err(StateError::InUse { .. }));
        }
    }

    /// Goal: the error for an unusable path contains the path.
    #[test]
    fn an_unusable_directory_is_named() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        let error = StoredIdentity::open(&file.path().join("below")).expect_err("not a directory");
        assert!(error.to_string().contains("below"), "{error}");
    }
}
