//! Keeps the record while the agent runs, and answers questions about it.
//!
//! It runs on the thread of the API, and reaches the disk through further threads. So neither a
//! heartbeat nor a look waits for the disk.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::Name;
use phi_node::internal::driver::{Control, News, Stopped, clock};
use phi_node::internal::services::verdict::Who;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::TryRecvError;
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::files::{self, FINAL, Files};
use super::look::{Glimpses, Look};
use super::recorder::Recorder;
use super::report::Report;
use super::track::Moment;
use super::unseen::Unseen;
use crate::views::outages::{OutagesView, Row, WallTime};
use crate::views::period::{Period, wall_now};

/// How often an idle agent saves that it still runs.
const SAVE_INTERVAL: Duration = Duration::from_mins(1);

/// The time between two looks while rows wait for time alone.
const SETTLING_INTERVAL: Duration = Duration::from_secs(1);

/// The rest after a look grows with its cost. A storm of events must not keep the agent busy.
const REST_MIN: Duration = Duration::from_millis(100);
const REST_PER_MEMBER: Duration = Duration::from_millis(1);

/// A disk that needs longer counts as failing.
const DISK_WITHIN: Duration = Duration::from_secs(10);

/// The most final rows that wait for a failing disk. The time of older ones becomes unseen.
const UNSAVED_MAX: usize = 1_000;

/// The record of one agent.
#[derive(Clone, Debug)]
pub(crate) struct Record {
    state_dir: Option<PathBuf>,
    memory: watch::Sender<Memory>,
    /// One question at a time reads the disk.
    reading: Arc<Mutex<()>>,
}

#[derive(Debug, Default)]
struct Memory {
    /// It is there once the checkpoint is read.
    recorder: Option<Recorder>,
    /// `None` without a state directory, or if it could not be read. It is then never changed.
    files: Option<Files>,
    /// Final rows that are being written, and those that wait for that.
    writing: Arc<[Row]>,
    unsaved: Vec<Row>,
    error: Option<String>,
    busy_since: Option<Timestamp>,
}

impl Record {
    pub(crate) fn new(state_dir: Option<PathBuf>) -> Self {
        Self { state_dir, memory: watch::Sender::default(), reading: Arc::default() }
    }

    /// Records what `agent` sees, until `stop` completes.
    pub(crate) async fn keep(&self, agent: Control, stop: impl Future) {
        let (checkpoint, files) = self.load().await;
        let recorder = Recorder::resume(checkpoint, now());
        self.memory.send_modify(|memory| {
            (memory.recorder, memory.files) = (Some(recorder), files.clone());
        });
        let (save, mut saves) = mpsc::channel(1);
        let write = async {
            let Some(files) = files else { return };
            while saves.recv().await.is_some() {
                self.save(&files, Unseen::Lost).await;
            }
            self.save(&files, Unseen::Stopped).await;
        };
        let follow = async {
            tokio::select! {
                _agent_has_ended = self.follow(&agent, save) => {}
                _stopped = stop => {}
            }
        };
        tokio::join!(follow, write);
    }

    /// Returns why the record is not being saved.
    pub(crate) fn gap(&self) -> Option<String> {
        let (memory, dir) = (self.memory.borrow(), self.state_dir.as_ref()?);
        let is_slow = memory.busy_since.is_some_and(|since| clock::now() > since + DISK_WITHIN);
        let why = if is_slow { "the disk does not respond" } else { memory.error.as_ref()? };
        Some(format!("{}: {why}", dir.join(FINAL).display()))
    }

    /// Returns the answer of the host `name`.
    pub(crate) async fn report(
        &self,
        name: Name,
        who: Option<Who>,
        period: Period,
    ) -> io::Result<OutagesView> {
        let turn = Arc::clone(&self.reading).lock_owned().await;
        let _is_loaded =
            self.memory.subscribe().wait_for(|memory| memory.recorder.is_some()).await.is_ok();
        let now = now();
        // The memory comes first, so that no row can move to the disk unnoticed.
        let recent = self.memory.borrow().rows(now);
        let (files, gap) = (self.memory.borrow().files.clone(), self.gap());
        let answer = spawn_blocking(move || {
            let _turn = turn;
            let mut report = Report::new(who, period, now.wall);
            fill(&mut report, files.as_ref(), &recent)?;
            Ok(report.finish(name, gap))
        });
        answer.await?
    }

    /// Returns the checkpoint, and the files if they may be written.
    async fn load(&self) -> (Vec<Row>, Option<Files>) {
        if let Some(files) = self.state_dir.clone().map(|dir| Files { dir }) {
            let reader = files.clone();
            if let Some(checkpoint) = self.on_disk(move || reader.load()).await {
                return (checkpoint, Some(files));
            }
        }
        let before = Unseen::NotRecorded.row(WallTime::EPOCH, WallTime::EPOCH);
        (vec![Row { ongoing: true, ..before }], None)
    }

    /// Looks after each event, and asks through `save` for each write.
    async fn follow(&self, agent: &Control, save: mpsc::Sender<()>) -> Result<!, Stopped> {
        let (_, mut news) = agent.follow_member_news(false).await?;
        let (mut glimpses, mut save_at) = (Glimpses::default(), clock::now());
        loop {
            let figures = agent.figures().await?;
            // A stall is reported only at the end of the agent's turn, so this waits for the next.
            agent.is_leaving().await?;
            let has_more = drain(&mut news, &mut glimpses) || !glimpses.is_empty();
            let look = Look::new(&figures, std::mem::take(&mut glimpses));
            let members = u32::try_from(figures.seen.members.len()).unwrap_or(u32::MAX);
            drop(figures);

            let (now, mut outcome) = (now(), Outcome::default());
            let is_failing = self.state_dir.is_none() || self.gap().is_some();
            self.memory.send_modify(|memory| outcome = memory.record(&look, now, is_failing));
            drop(look);
            if outcome.has_news || now.mono >= save_at {
                let _one_request_is_enough = save.try_send(());
                save_at = now.mono + SAVE_INTERVAL;
            }

            sleep(REST_MIN + members * REST_PER_MEMBER).await;
            let wait = if outcome.is_settling { SETTLING_INTERVAL } else { save_at - clock::now() };
            if !has_more && let Ok(Ok(event)) = timeout(wait, news.recv()).await {
                glimpses.add(&event);
            }
        }
    }

    /// Writes the final rows, and a checkpoint for the case that the agent ends for this reason.
    async fn save(&self, files: &Files, end: Unseen) {
        let (mut rows, mut checkpoint) = (Arc::default(), Vec::new());
        self.memory.send_modify(|memory| {
            memory.writing = std::mem::take(&mut memory.unsaved).into();
            rows = Arc::clone(&memory.writing);
            checkpoint =
                memory.recorder.as_ref().map_or_default(|open| open.checkpoint(end, now()));
        });
        let (appender, saver) = (files.clone(), files.clone());
        let is_appended =
            rows.is_empty() || self.on_disk(move || appender.append(&rows)).await.is_some();
        self.memory.send_modify(|memory| {
            let rows = std::mem::take(&mut memory.writing);
            if !is_appended {
                memory.unsaved.splice(..0, rows.iter().cloned());
            }
        });
        // Otherwise the old checkpoint stays, so that the next process knows of the gap.
        if is_appended {
            self.on_disk(move || saver.save_checkpoint(&checkpoint)).await;
        }
    }

    /// Runs `work` on another thread, and notes whether the disk is slow or fails.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> Option<T> {
        self.memory.send_modify(|memory| memory.busy_since = Some(clock::now()));
        let result = spawn_blocking(work).await.unwrap_or_else(|error| Err(error.into()));
        let error = result.as_ref().err().map(io::Error::to_string);
        if let Some(error) = error.as_ref().filter(|_| self.memory.borrow().error.is_none()) {
            tracing::warn!(%error, "Cannot save the record of outages");
        }
        self.memory.send_modify(|memory| (memory.busy_since, memory.error) = (None, error));
        result.ok()
    }
}

/// What follows from a look.
#[derive(Debug, Default)]
struct Outcome {
    has_news: bool,
    is_settling: bool,
}

impl Memory {
    fn record(&mut self, look: &Look, now: Moment, is_failing: bool) -> Outcome {
        let Some(recorder) = &mut self.recorder else { return Outcome::default() };
        self.unsaved.extend(recorder.record(look, now));
        if is_failing && self.unsaved.len() > UNSAVED_MAX {
            let dropped: Vec<Row> =
                self.unsaved.drain(..self.unsaved.len() - UNSAVED_MAX / 2).collect();
            let from = dropped.iter().map(|row| row.from).min().unwrap_or_default();
            let until = dropped.iter().map(|row| row.until).max().unwrap_or_default();
            self.unsaved.insert(0, Unseen::NotRecorded.row(from, until));
        }
        Outcome { has_news: recorder.take_news(), is_settling: recorder.is_settling() }
    }

    /// Returns the rows that the disk may lack, in the order in which it would get them.
    fn rows(&self, now: Moment) -> Vec<Row> {
        let open = self.recorder.iter().flat_map(|recorder| recorder.rows(now));
        self.writing.iter().chain(&self.unsaved).cloned().chain(open).collect()
    }
}

/// Takes all events that wait. Returns whether there were any.
fn drain(news: &mut Receiver<Arc<News>>, glimpses: &mut Glimpses) -> bool {
    let has_any = !news.is_empty();
    loop {
        match news.try_recv() {
            Ok(event) => glimpses.add(&event),
            // The next look shows all that has lasted.
            Err(TryRecvError::Lagged(_)) => {}
            Err(TryRecvError::Empty | TryRecvError::Closed) => return has_any,
        }
    }
}

/// Gives `report` the rows from the disk, and the `recent` ones.
pub(super) fn fill(report: &mut Report, files: Option<&Files>, recent: &[Row]) -> io::Result<()> {
    // If the file was deleted or damaged, the time before its first row must not look healthy.
    let first = Cell::new(None);
    if let Some(files) = files {
        files.read(FINAL, |_| first.get().is_none(), |row| first.set(Some(row.from)))?;
    }
    let unseen = recent.iter().find(|row| row.host.is_none());
    let begin = first.get().or_else(|| Some(unseen?.from)).unwrap_or_else(|| report.now());
    if begin > WallTime::EPOCH {
        report.add_unseen(Unseen::NotRecorded.row(WallTime::EPOCH, begin));
    }

    let keys: BTreeSet<_> = recent.iter().map(files::key).collect();
    let mut pass = |has_host: bool, add: fn(&mut Report, Row)| -> io::Result<()> {
        // An outage begins with its host, so most lines need no parsing in the first pass.
        let wanted = |line: &[u8]| has_host || !line.starts_with(b"{\"host\":");
        let mut visit = |row: Row| {
            if row.host.is_some() == has_host && !keys.contains(&files::key(&row)) {
                add(report, row);
            }
        };
        files.map_or(Ok(()), |files| files.read(FINAL, wanted, &mut visit))?;
        for row in recent.iter().filter(|row| row.host.is_some() == has_host) {
            add(report, row.clone());
        }
        Ok(())
    };
    pass(false, Report::add_unseen)?;
    pass(true, Report::add_outage)
}

fn now() -> Moment {
    Moment { mono: clock::now(), wall: wall_now() }
}
