//! Saves state to disk while the agent runs.
//!
//! A separate task does the writing, so that a hanging disk cannot delay heartbeats. If changes
//! come faster than the disk can write them, only the newest state is written.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::{JoinHandle, spawn_blocking};

use super::dir::{StateDir, StoredIdentity};
use super::memory_file::Lines;
use super::services_file;
use crate::ident::NodeId;
use crate::proto::{Memory, Setup};
use crate::services::Saved;

/// The longest wait for the disk when the agent ends.
const FINISH_MAX: Duration = Duration::from_millis(500);

/// The same while the disk lacks the services, and so a maintenance or the result of a job.
/// systemd's watchdog leaves the agent at least 5 s.
const SERVICES_MAX: Duration = Duration::from_secs(4);

/// The time between two attempts to write to a disk that fails.
const RETRY: Duration = Duration::from_mins(1);

/// The pause between two writes of the members file, for each member in it. So the cost per second
/// does not grow with the table. With 1,000 members, a power cut can lose 5 s of news.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(5);

/// Saves the state of this member. Does nothing for a member without a state directory.
#[derive(Debug)]
pub(crate) struct StateWriter(Option<Writer>);

#[derive(Debug)]
struct Writer {
    newest: watch::Sender<Changes>,
    /// Why the disk takes nothing now.
    problem: watch::Receiver<Option<String>>,
    /// The services that this process has last written.
    services: watch::Receiver<Option<Arc<[Saved]>>>,
    /// Also keeps the directory locked, until the sender is dropped.
    task: JoinHandle<()>,
}

/// What should be on the disk.
#[derive(Clone, Debug, Default, PartialEq)]
struct Changes {
    start: Option<(NodeId, u64)>,
    memory: Option<Arc<Lines>>,
    services: Option<Arc<[Saved]>>,
    has_left: bool,
}

impl StateWriter {
    /// Starts to save changes of `state`, in a task on the current tokio runtime.
    pub(crate) fn start(state: StoredIdentity) -> Self {
        let StoredIdentity { id, dir, incarnation, is_saved, .. } = state;
        let start = (!is_saved).then_some((id, incarnation.start));
        Self(dir.map(|dir| {
            let (newest, changed) = watch::channel(Changes { start, ..Changes::default() });
            let (problem, seen) = watch::channel(None);
            let (written, services) = watch::channel(None);
            let task = tokio::spawn(write_newest(Arc::new(dir), changed, problem, written));
            Writer { newest, problem: seen, services, task }
        }))
    }

    /// Saves the id of this member and the number of its starts.
    ///
    /// A failure is only logged, because the next process learns the number from the cluster again.
    pub(crate) fn save_start(&self, id: NodeId, start: u64) {
        if let Some(writer) = &self.0 {
            writer.newest.send_modify(|newest| newest.start = Some((id, start)));
        }
    }

    /// Saves what the next process should know about the cluster. A failure is only logged.
    pub(crate) fn save_memory(&self, memory: &Memory, setup: &Setup) {
        if let Some(writer) = &self.0 {
            let lines = Arc::new(Lines::new(memory, setup));
            writer.newest.send_modify(|newest| newest.memory = Some(lines));
        }
    }

    /// Saves the services of this host. A failure is only logged.
    pub(crate) fn save_services(&self, services: &[Saved]) {
        if let Some(writer) = &self.0 {
            writer.newest.send_modify(|newest| newest.services = Some(services.into()));
        }
    }

    /// Saves that this member has left for good. A failure is only logged.
    pub(crate) fn save_left(&self) {
        if let Some(writer) = &self.0 {
            writer.newest.send_modify(|newest| newest.has_left = true);
        }
    }

    /// Returns why the state cannot be saved now.
    pub(crate) fn problem(&self) -> Option<String> {
        self.0.as_ref()?.problem.borrow().clone()
    }

    /// Returns whether the disk has refused the newest services.
    pub(crate) fn lacks_services(&self) -> bool {
        let is_failing = self.0.as_ref().is_some_and(|writer| writer.problem.borrow().is_some());
        is_failing && self.has_unsaved_services()
    }

    fn has_unsaved_services(&self) -> bool {
        self.0
            .as_ref()
            .is_some_and(|writer| writer.newest.borrow().services != *writer.services.borrow())
    }

    /// Waits until everything is written, but not for long. An agent that `awaits_services` waits
    /// longer while those are unsaved. Returns whether the disk has the newest services.
    pub(crate) async fn finish(self, awaits_services: bool) -> bool {
        let waits_longer = awaits_services && self.has_unsaved_services();
        self.finish_within(if waits_longer { SERVICES_MAX } else { FINISH_MAX }).await
    }

    async fn finish_within(self, limit: Duration) -> bool {
        let Some(Writer { newest, services, task, .. }) = self.0 else { return false };
        let wanted = newest.borrow().services.clone();
        drop(newest);
        match tokio::time::timeout(limit, task).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => log!(warn, %error, "Cannot save the state"),
            Err(_elapsed) => {
                log!(warn, "The disk is too slow: the latest state is not saved");
            }
        }
        *services.borrow() == wanted
    }
}

/// Writes the newest changes until the sender is dropped. What the disk did not take is tried
/// again, because a full disk may have room later.
async fn write_newest(
    dir: Arc<StateDir>,
    mut newest: watch::Receiver<Changes>,
    problem: watch::Sender<Option<String>>,
    services: watch::Sender<Option<Arc<[Saved]>>>,
) {
    let mut written = Changes::default();
    let mut is_failing = newest.borrow().start.is_some();
    loop {
        let is_last_attempt = newest.has_changed().is_err();
        let now = newest.borrow_and_update().clone();
        let (shared, last, wanted) = (Arc::clone(&dir), written.clone(), now.clone());
        let services = services.clone();
        match spawn_blocking(move || write(&shared, wanted, last, &services)).await {
            Ok((done, Ok(()))) => {
                if is_failing {
                    log!(info, dir = %dir.path.display(), "The state is saved");
                }
                (written, is_failing) = (done, false);
                problem.send_replace(None);
            }
            Ok((done, Err(error))) => {
                if !is_failing {
                    log!(
                        warn,
                        dir = %dir.path.display(),
                        %error,
                        "Cannot save the state"
                    );
                }
                (written, is_failing) = (done, true);
                problem.send_replace(Some(format!("{}: {error}", dir.path.display())));
            }
            Err(error) => log!(error, %error, "The writer of the state failed"),
        }
        // A disk that has failed gets one more attempt at the end, because it may have room by now.
        let has_work = wait_for_work(&mut newest, &now, is_failing).await;
        if is_last_attempt || !has_work && !is_failing {
            return;
        }
    }
}

/// Waits until the next write after `last` is due. Returns false if none will ever be.
async fn wait_for_work(
    newest: &mut watch::Receiver<Changes>,
    last: &Changes,
    is_failing: bool,
) -> bool {
    let members = last.memory.as_ref().map_or(0, |memory| memory.members);
    let pause = PAUSE_PER_MEMBER * u32::try_from(members).unwrap_or(u32::MAX);
    // The identity and the end of the agent do not wait. A clone leaves the changes unseen.
    let is_urgent = |new: &Changes| (new.start, new.has_left) != (last.start, last.has_left);
    drop(tokio::time::timeout(pause, newest.clone().wait_for(is_urgent)).await);
    let wait = if is_failing { RETRY } else { Duration::MAX };
    !matches!(tokio::time::timeout(wait, newest.changed()).await, Ok(Err(_sender_is_gone)))
}

/// Writes the parts of `now` that differ from `last`. Returns what is on the disk then.
///
/// The services come before the members, and are reported as `written` at once: on a slow disk, a
/// maintenance may depend on them.
fn write(
    dir: &StateDir,
    now: Changes,
    last: Changes,
    written: &watch::Sender<Option<Arc<[Saved]>>>,
) -> (Changes, io::Result<()>) {
    let mut done = last;
    let mut result = Ok(());
    if let Some((id, start)) = now.start.filter(|_| now.start != done.start) {
        match dir.save_start(id, start) {
            Ok(()) => done.start = now.start,
            Err(error) => result = Err(error),
        }
    }
    if let Some(services) = now.services.filter(|it| done.services.as_ref() != Some(it)) {
        match services_file::save(dir, &services) {
            Ok(()) => {
                done.services = Some(services);
                written.send_replace(done.services.clone());
            }
            Err(error) => result = Err(error),
        }
    }
    if let Some(memory) = now.memory.filter(|memory| done.memory.as_ref() != Some(memory)) {
        match dir.save_memory(&memory) {
            Ok(()) => done.memory = Some(memory),
            Err(error) => result = Err(error),
        }
    }
    if now.has_left && !done.has_left {
        match dir.save_left() {
            Ok(()) => done.has_left = true,
            Err(error) => result = Err(error),
        }
    }
    (done, result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::state::memory_file::tests::{memory, setup};
    use crate::ident::Incarnation;

    /// The maximum wait for a busy disk.
    const LIMIT: Duration = Duration::from_mins(1);

    /// Goal: after the end, the newest state is on disk and the directory is unlocked.
    #[tokio::test]
    async fn the_newest_state_is_saved() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = StoredIdentity::open(dir.path()).expect("new");
        let id = state.id;
        let state_writer = StateWriter::start(state);
        for start in 2..100 {
            state_writer.save_start(id, start);
            state_writer.save_memory(&memory(3), &setup());
        }
        state_writer.save_memory(&memory(2), &setup());
        state_writer.finish_within(LIMIT).await;
        let next = StoredIdentity::open(dir.path()).expect("unlocked");
        assert_eq!((next.id, next.incarnation), (id, Incarnation::of_start(100)));
        assert_eq!(next.remembered.memory, memory(2));
    }

    #[tokio::test]
    async fn only_news_of_members_waits_for_the_pause() {
        use futures_util::FutureExt as _;
        let lines = |members| Some(Arc::new(Lines::new(&memory(members), &setup())));
        let last = Changes { memory: lines(2_000), ..Changes::default() };
        let (sender, mut newest) = watch::channel(last.clone());
        let mut is_due = || wait_for_work(&mut newest, &last, false).now_or_never();
        sender.send_modify(|new| new.memory = lines(1));
        assert_eq!(is_due(), None);
        sender.send_modify(|new| new.has_left = true);
        assert_eq!(is_due(), Some(true));
        sender.send_modify(|new| new.has_left = false);
        drop(sender);
        assert_eq!([is_due(), is_due()], [Some(true), Some(false)], "the end saves the rest");
    }

    /// Goal: a hanging disk delays no one, not even at the end.
    ///
    /// Method: replace the file with a named pipe. Opening it blocks until a reader opens it too.
    #[cfg(unix)]
    #[tokio::test]
    async fn a_hanging_disk_is_not_waited_for() {
        let dir = tempfile::tempdir().expect("a directory");
        let state_writer = StateWriter::start(StoredIdentity::open(dir.path()).expect("new"));
        let pipe = dir.path().join("members.new");
        nix::unistd::mkfifo(&pipe, nix::sys::stat::Mode::S_IRWXU).expect("Linux");
        for known in 1..100 {
            state_writer.save_memory(&memory(known), &setup());
            tokio::task::yield_now().await;
        }
        let finished = tokio::time::timeout(LIMIT, state_writer.finish(false)).await;
        let was_hanging = !dir.path().join("members").exists();
        let _unblocks_the_writer = std::fs::read(&pipe);
        assert!(finished.is_ok() && was_hanging);
    }

    /// Goal: a start that a full disk did not take is saved as soon as there is room.
    #[tokio::test]
    async fn a_start_is_saved_later() {
        let dir = tempfile::tempdir().expect("a directory");
        let obstacle = dir.path().join("state.new");
        std::fs::create_dir(&obstacle).expect("writable");
        let state = StoredIdentity::open(dir.path()).expect("the host lives");
        let id = state.id;
        std::fs::remove_dir(&obstacle).expect("writable");
        let state_writer = StateWriter::start(state);
        state_writer.finish_within(LIMIT).await;
        let next = StoredIdentity::open(dir.path()).expect("unlocked");
        assert_eq!((next.id, next.incarnation), (id, Incarnation::of_start(2)));
    }

    #[tokio::test]
    async fn services_that_a_full_disk_has_refused_are_saved_at_the_end() {
        let dir = tempfile::tempdir().expect("a directory");
        let state_writer = StateWriter::start(StoredIdentity::open(dir.path()).expect("new"));
        let obstacle = dir.path().join("services.new");
        std::fs::create_dir(&obstacle).expect("writable");
        state_writer.save_services(&[]);
        while !state_writer.lacks_services() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        std::fs::remove_dir(&obstacle).expect("writable");
        assert!(state_writer.finish_within(LIMIT).await);
    }

    /// Goal: a member without a state directory needs no special treatment.
    #[tokio::test]
    async fn without_a_directory_nothing_is_saved() {
        let state = StoredIdentity::ephemeral().expect("entropy");
        let id = state.id;
        let state_writer = StateWriter::start(state);
        state_writer.save_start(id, 7);
        assert!(state_writer.0.is_none(), "no task writes");
        assert_eq!(state_writer.problem(), None);
        state_writer.finish_within(LIMIT).await;
    }
}
