//! Many peers in a steady state: a heartbeat, then the question whether anything changed.
//!
//! Other crates have no table of peers. They get a `HashMap`, and compute φ of the sender only.

use std::collections::HashMap;
use std::hint::black_box;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use phi_core::{Clock, Peers, Timestamp};
use phi_speed::accrual::{AccrualDetector, EmptyLoop, Visitor, visit_linked};
use phi_speed::replay::SETUP;

/// The name of the row, on the command line and in the table.
pub(super) const KEY: &str = "poll";
pub(super) const TITLE: &str = "heartbeat and poll, 1,000 peers";

pub(super) const NAME: &str = "phi-core Peers";
const UNNUMBERED: &str = "phi-core Peers, without numbers";
const POLLED_LATER: &str = "phi-core Peers, poll with another time";
const CLONED: &str = "phi-core Peers, with a clone of the key";

/// The same for peers with `String` keys.
pub(super) const NAMED_KEY: &str = "poll-named";
pub(super) const NAMED_TITLE: &str = "the same with String keys";

const PEERS: u64 = 1_000;

/// One heartbeat, with its time on both kinds of clock.
pub(super) struct Beat {
    key: u64,
    name: String,
    seq: u64,
    at: Timestamp,
    instant: Instant,
    /// The time of a poll that reads the clock again.
    later: Instant,
}

type Run = fn(&[Beat]) -> Result<()>;

struct Contenders {
    has_names: bool,
    all: Vec<(&'static str, Run)>,
}

impl Visitor for Contenders {
    fn visit<D: AccrualDetector>(&mut self) {
        self.all.push((D::NAME, if self.has_names { in_named_map::<D> } else { in_map::<D> }));
    }
}

/// Returns all contenders of a row by name. The empty loop comes first.
pub(super) fn contenders(row: &str) -> Vec<(&'static str, Run)> {
    let empty: Run = |beats| {
        for beat in beats {
            black_box(beat);
        }
        Ok(())
    };
    let has_names = row == NAMED_KEY;
    let all = if has_names {
        vec![
            (EmptyLoop::NAME, empty),
            (NAME, in_named_peers::<true>),
            (CLONED, in_named_peers::<false>),
        ]
    } else {
        vec![
            (EmptyLoop::NAME, empty),
            (NAME, in_peers::<true, false>),
            (UNNUMBERED, in_peers::<false, false>),
            (POLLED_LATER, in_peers::<true, true>),
        ]
    };
    let mut contenders = Contenders { has_names, all };
    visit_linked(&mut contenders);
    contenders.all
}

/// Passes `count` heartbeats to a contender.
pub(super) fn run(row: &str, name: &str, count: usize) -> Result<()> {
    let found = contenders(row).into_iter().find(|(other, _)| *other == name);
    let (_, run) = found.with_context(|| format!("row `{row}` has no detector `{name}`"))?;
    // `Peers` is created later, and all times must be after that.
    let clock = Clock::from_origin(Instant::now() + Duration::from_secs(3_600));
    let beat = |number: u64| {
        // No two times are equal. `Peers` would convert only one of them.
        let jitter_ns = (number.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32).pow(2) % 120_000_007;
        let at = Timestamp::from_nanos(number * 1_000_000_000 / PEERS + jitter_ns);
        let key = number % PEERS;
        let instant = clock.instant(at);
        let later = instant + Duration::from_nanos(1);
        Beat { key, name: name_of(key), seq: number / PEERS, at, instant, later }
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
