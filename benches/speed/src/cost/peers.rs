//! Many peers in a steady state: a heartbeat, then a poll or a question about one peer.
//!
//! Other crates have no table of peers. They get a `HashMap`, and compute φ of one peer only.

use std::collections::HashMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use phi_core::{Clock, Peers, Timestamp};
use phi_speed::accrual::{AccrualDetector, EmptyLoop, Visitor, visit_linked};
use phi_speed::replay::SETUP;

/// What a program does for each heartbeat.
#[derive(Clone, Copy)]
pub(super) enum Work {
    Poll,
    PollNamed,
    AskSender,
    AskOther,
}

impl Work {
    pub(super) const ALL: [Self; 4] =
        [Self::Poll, Self::PollNamed, Self::AskSender, Self::AskOther];

    /// Returns the name of the row on the command line.
    pub(super) const fn key(self) -> &'static str {
        match self {
            Self::Poll => "poll",
            Self::PollNamed => "poll-named",
            Self::AskSender => "status",
            Self::AskOther => "status-other",
        }
    }

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::Poll => "heartbeat and poll, 1,000 peers",
            Self::PollNamed => "the same with String keys",
            Self::AskSender => "heartbeat and status of the sender",
            Self::AskOther => "the same for another peer",
        }
    }
}

pub(super) const NAME: &str = "phi-core Peers";
const UNNUMBERED: &str = "phi-core Peers, without numbers";
const POLLED_LATER: &str = "phi-core Peers, poll with another time";
const CLONED: &str = "phi-core Peers, with a clone of the key";
const WITH_PHI: &str = "phi-core Peers, with φ";

const PEERS: u64 = 1_000;

/// One heartbeat, with its time on both kinds of clock.
pub(super) struct Beat {
    key: u64,
    /// A peer that was heard about half an interval ago.
    other: u64,
    name: String,
    seq: u64,
    at: Timestamp,
    instant: Instant,
    /// The time of a poll or a question that reads the clock again.
    later: Instant,
}

type Run = fn(&[Beat]) -> Result<()>;

struct Contenders {
    work: Work,
    all: Vec<(&'static str, Run)>,
}

impl Visitor for Contenders {
    fn visit<D: AccrualDetector>(&mut self) {
        let run = match self.work {
            Work::Poll => in_map::<D>,
            Work::PollNamed => in_named_map::<D>,
            Work::AskSender => ask_map::<D, false>,
            Work::AskOther => ask_map::<D, true>,
        };
        self.all.push((D::NAME, run));
    }
}

/// Returns all contenders of a row by name. The empty loop comes first.
pub(super) fn contenders(work: Work) -> Vec<(&'static str, Run)> {
    let empty: Run = |beats| {
        for beat in beats {
            black_box(beat);
        }
        Ok(())
    };
    let ours: &[(&str, Run)] = match work {
        Work::Poll => &[
            (NAME, in_peers::<true, false>),
            (UNNUMBERED, in_peers::<false, false>),
            (POLLED_LATER, in_peers::<true, true>),
        ],
        Work::PollNamed => &[(NAME, in_named_peers::<true>), (CLONED, in_named_peers::<false>)],
        Work::AskSender => {
            &[(NAME, ask_peers::<false, false>), (WITH_PHI, ask_peers::<false, true>)]
        }
        Work::AskOther => &[(NAME, ask_peers::<true, false>), (WITH_PHI, ask_peers::<true, true>)],
    };
    let mut contenders = Contenders { work, all: vec![(EmptyLoop::NAME, empty)] };
    contenders.all.extend(ours);
    visit_linked(&mut contenders);
    contenders.all
}

/// Passes `count` heartbeats to a contender.
pub(super) fn run(work: Work, name: &str, count: usize) -> Result<()> {
    let row = work.key();
    let found = contenders(work).into_iter().find(|(other, _)| *other == name);
    let (_, run) = found.with_context(|| format!("row `{row}` has no detector `{name}`"))?;
    // `Peers` is created later, and all times must be after that.
    let clock = Clock::from_origin(Instant::now() + Duration::from_hours(1));
    let beat = |number: u64| {
        // No two times are equal. `Peers` would convert only one of them.
        let jitter_ns = (number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32).pow(2) % 120_000_007;
        let at = Timestamp::from_nanos(number * 1_000_000_000 / PEERS + jitter_ns);
        let key = number % PEERS;
        let instant = clock.instant(at);
        let later = instant + Duration::from_nanos(1);
        let other = (key + PEERS / 2) % PEERS;
        Beat { key, other, name: name_of(key), seq: number / PEERS, at, instant, later }
    };
    let mut beats: Vec<Beat> = (0..count as u64).map(beat).collect();
    beats.sort_by_key(|beat| beat.at);
    run(&beats)
}

fn in_peers<const IS_NUMBERED: bool, const POLLS_LATER: bool>(beats: &[Beat]) -> Result<()> {
    let (mut peers, mut changes) = (Peers::responsive(SETUP.interval), 0);
    for beat in beats {
        peers.heartbeat_at(beat.key, IS_NUMBERED.then_some(beat.seq), beat.instant);
        while peers.poll(if POLLS_LATER { beat.later } else { beat.instant }).is_some() {
            changes += 1;
        }
    }
    ensure!(changes == peers.len(), "each peer should come up once, and stay up");
    Ok(())
}

fn in_map<D: AccrualDetector>(beats: &[Beat]) -> Result<()> {
    let detectors = (0..PEERS).map(|key| Ok((key, D::start(SETUP)?)));
    let mut detectors = detectors.collect::<Result<HashMap<u64, D>>>()?;
    for beat in beats {
        if let Some(detector) = detectors.get_mut(&beat.key) {
            black_box(detector.phi(beat.at));
            black_box(detector.heartbeat(beat.seq, beat.at));
        }
    }
    Ok(())
}

fn ask_peers<const ASKS_OTHER: bool, const WANTS_PHI: bool>(beats: &[Beat]) -> Result<()> {
    let mut peers = Peers::responsive(SETUP.interval);
    for beat in beats {
        peers.heartbeat_at(beat.key, Some(beat.seq), beat.instant);
        let key = if ASKS_OTHER { beat.other } else { beat.key };
        let Some(status) = peers.status(&key, beat.later) else { continue };
        if WANTS_PHI {
            black_box(status.phi());
        } else {
            ensure!(status.is_up(), "each peer should stay up");
        }
    }
    Ok(())
}

fn ask_map<D: AccrualDetector, const ASKS_OTHER: bool>(beats: &[Beat]) -> Result<()> {
    let detectors = (0..PEERS).map(|key| Ok((key, D::start(SETUP)?)));
    let mut detectors = detectors.collect::<Result<HashMap<u64, D>>>()?;
    for beat in beats {
        let Some(sender) = detectors.get_mut(&beat.key) else { continue };
        black_box(sender.heartbeat(beat.seq, beat.at));
        let asked = if ASKS_OTHER { detectors.get_mut(&beat.other) } else { Some(sender) };
        if let Some(detector) = asked {
            black_box(detector.phi(beat.at));
        }
    }
    Ok(())
}

fn name_of(key: u64) -> String {
    format!("node-{key:04}")
}

fn in_named_peers<const IS_BORROWED: bool>(beats: &[Beat]) -> Result<()> {
    let mut peers = Peers::responsive(SETUP.interval);
    let mut changes = 0;
    for beat in beats {
        if IS_BORROWED {
            peers.heartbeat_ref_at(beat.name.as_str(), Some(beat.seq), beat.instant);
        } else {
            peers.heartbeat_at(beat.name.clone(), Some(beat.seq), beat.instant);
        }
        while peers.poll(beat.instant).is_some() {
            changes += 1;
        }
    }
    ensure!(changes == peers.len(), "each peer should come up once, and stay up");
    Ok(())
}

fn in_named_map<D: AccrualDetector>(beats: &[Beat]) -> Result<()> {
    let detectors = (0..PEERS).map(|key| Ok((name_of(key), D::start(SETUP)?)));
    let mut detectors = detectors.collect::<Result<HashMap<String, D>>>()?;
    for beat in beats {
        if let Some(detector) = detectors.get_mut(beat.name.as_str()) {
            black_box(detector.phi(beat.at));
            black_box(detector.heartbeat(beat.seq, beat.at));
        }
    }
    Ok(())
}
