//! The command `scale`: wall time and memory of tables that do not fit into the CPU's caches.
//!
//! Each measurement runs in a new process, because memory that was used before distorts the result.

use std::borrow::Borrow;
use std::env;
use std::hash::Hash;
use std::hint::black_box;
use std::io::{self, Write as _};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use phi_core::{Change, Clock, Config, Peers, Timestamp};
use phi_speed::replay::SETUP;
use phi_speed::table::table;

use crate::cost::memory::resident_bytes;

const SIZES: [u32; 2] = [100_000, 1_000_000];

/// How often each contender is measured. The contenders take turns.
const REPEATS: usize = 3;

/// Each peer sends one heartbeat in a round. The timers of `Peers` repeat every three rounds.
const WARM_UP_ROUNDS: u32 = 4;
const TIMED_ROUNDS: u32 = 3;

/// Measure the time and the memory for 100,000 and 1,000,000 peers
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Only measure the contender with this index, and print its figures
    #[arg(long, hide = true)]
    contender: Option<usize>,
    /// For this number of peers
    #[arg(long, default_value_t = 1, hide = true)]
    peers: u32,
}

struct Contender {
    name: &'static str,
    keys: &'static str,
    measure: fn(u32) -> Result<Figures>,
}

/// The time for a heartbeat (ns), the time for a scan of all peers (ns), and the bytes per peer.
type Figures = [f64; 3];

/// One heartbeat, with its time on both kinds of clock.
struct Beat<K> {
    key: K,
    seq: u64,
    at: Timestamp,
    instant: Instant,
}

trait Key: Clone + Eq + Hash + Borrow<Self::Borrowed> {
    type Borrowed: Eq + Hash + ToOwned<Owned = Self> + ?Sized;
    const NAME: &'static str;

    fn of(peer: u32) -> Self;
}

impl Key for u64 {
    type Borrowed = Self;
    const NAME: &'static str = "u64";

    fn of(peer: u32) -> Self {
        peer.into()
    }
}

impl Key for String {
    type Borrowed = str;
    const NAME: &'static str = "String";

    fn of(peer: u32) -> Self {
        format!("node-{peer:07}")
    }
}

/// A table of peers.
trait Watcher<K>: Sized {
    const NAME: &'static str;

    fn start() -> Result<Self>;

    fn heartbeat(&mut self, beat: &Beat<K>) -> Result<()>;

    /// Returns how many peers are silent at `now`, or `None` if the table needs no scan for that.
    fn scan(&mut self, now: Timestamp) -> Option<usize>;
}

impl<K: Key> Watcher<K> for Peers<K> {
    const NAME: &'static str = "phi-core Peers";

    fn start() -> Result<Self> {
        Ok(Self::with_config(Config::responsive(SETUP.interval)?.with_max_peers(usize::MAX)))
    }

    fn heartbeat(&mut self, beat: &Beat<K>) -> Result<()> {
        self.heartbeat_ref_at::<K::Borrowed>(beat.key.borrow(), Some(beat.seq), beat.instant);
        while let Some(change) = self.poll(beat.instant) {
            ensure!(matches!(change, Change::Up(_)), "a live peer is down");
        }
        Ok(())
    }

    fn scan(&mut self, _: Timestamp) -> Option<usize> {
        None
    }
}

/// The other crates take 8 KB for each peer, so only the smallest one is compared.
#[cfg(feature = "rivals")]
mod rival {
    use std::collections::HashMap;

    use phi_speed::accrual::AccrualDetector;
    use phi_speed::linked::PhiDetector;

    use super::{Beat, Key, Result, SETUP, Timestamp, Watcher};

    const THRESHOLD: f64 = 8.0;

    pub(super) type Map<K> = HashMap<K, PhiDetector>;

    impl<K: Key> Watcher<K> for Map<K> {
        const NAME: &'static str = PhiDetector::NAME;

        fn start() -> Result<Self> {
            Ok(Self::new())
        }

        fn heartbeat(&mut self, beat: &Beat<K>) -> Result<()> {
            if let Some(detector) = self.get_mut::<K::Borrowed>(beat.key.borrow()) {
                detector.heartbeat(beat.seq, beat.at);
            } else {
                let mut detector = PhiDetector::start(SETUP)?;
                detector.heartbeat(beat.seq, beat.at);
                self.insert(beat.key.clone(), detector);
            }
            Ok(())
        }

        fn scan(&mut self, now: Timestamp) -> Option<usize> {
            let levels = self.values_mut().map(|detector| detector.phi(now));
            Some(levels.filter(|phi| *phi >= THRESHOLD).count())
        }
    }
}

fn contenders() -> Vec<Contender> {
    fn contender<K: Key, W: Watcher<K>>() -> Contender {
        Contender { name: W::NAME, keys: K::NAME, measure: measure::<K, W> }
    }
    vec![
        contender::<u64, Peers<_>>(),
        #[cfg(feature = "rivals")]
        contender::<u64, rival::Map<_>>(),
        contender::<String, Peers<_>>(),
        #[cfg(feature = "rivals")]
        contender::<String, rival::Map<_>>(),
    ]
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let contenders = contenders();
    if let Some(index) = args.contender {
        let contender = contenders.get(index).context("unknown contender")?;
        let [heartbeat_ns, scan_ns, bytes] = (contender.measure)(args.peers)?;
        return Ok(writeln!(io::stdout(), "{heartbeat_ns} {scan_ns} {bytes}")?);
    }
    let header = ["peers", "keys", "table", "ns per heartbeat", "ms per scan", "bytes per peer"];
    let mut rows = table(header, 3..);
    for peers in SIZES {
        let mut runs = vec![Vec::new(); contenders.len()];
        for _ in 0..REPEATS {
            for (index, runs) in runs.iter_mut().enumerate() {
                runs.push(in_new_process(index, peers)?);
            }
        }
        for (contender, runs) in contenders.iter().zip(&runs) {
            let [heartbeat_ns, scan_ns, bytes] = [0, 1, 2].map(|figure| median(runs, figure));
            rows.add_row([
                peers.to_string(),
                contender.keys.to_owned(),
                contender.name.to_owned(),
                format!("{heartbeat_ns:.0}"),
                if scan_ns > 0.0 { format!("{:.1}", scan_ns / 1e6) } else { "no scan".to_owned() },
                format!("{bytes:.0}"),
            ]);
        }
    }
    Ok(writeln!(io::stdout(), "Medians of {REPEATS} interleaved runs:\n\n{rows}")?)
}

fn in_new_process(contender: usize, peers: u32) -> Result<Figures> {
    let program = env::current_exe().context("cannot find the path of this program")?;
    let output = Command::new(program)
        .args(["scale", "--contender", &contender.to_string(), "--peers", &peers.to_string()])
        .output()
        .context("cannot start a process to measure")?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    let text = String::from_utf8_lossy(&output.stdout);
    let figures: Vec<f64> = text.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
    figures.try_into().ok().with_context(|| format!("expected three figures: `{}`", text.trim()))
}

fn median(runs: &[Figures], figure: usize) -> f64 {
    let mut values: Vec<f64> = runs.iter().filter_map(|run| run.get(figure)).copied().collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

fn measure<K: Key, W: Watcher<K>>(peers: u32) -> Result<Figures> {
    // `Peers` is created later, and all times must be after that.
    let clock = Clock::from_origin(Instant::now() + Duration::from_hours(1));
    let mut order: Vec<u32> = (0..peers).collect();
    let joins: Vec<Beat<K>> = first_round(&order, &clock);
    // Peers do not speak in the order in which they joined. That would suit the caches.
    fastrand::Rng::with_seed(1).shuffle(&mut order);
    let mut beats: Vec<Beat<K>> = first_round(&order, &clock);

    let (mut watcher, before) = (W::start()?, resident_bytes()?);
    joins.iter().try_for_each(|beat| watcher.heartbeat(beat))?;
    let bytes = resident_bytes()?.saturating_sub(before);

    let (mut heartbeats, mut scans) = (Duration::ZERO, Duration::ZERO);
    for round in 0..WARM_UP_ROUNDS + TIMED_ROUNDS {
        for beat in &mut beats {
            beat.seq += 1;
            beat.at = beat.at.saturating_add(SETUP.interval);
            beat.instant += SETUP.interval;
        }
        let start = Instant::now();
        beats.iter().try_for_each(|beat| watcher.heartbeat(beat))?;
        let heard = Instant::now();
        let silent = black_box(watcher.scan(beats.last().context("there are no peers")?.at));
        if round >= WARM_UP_ROUNDS {
            heartbeats += heard - start;
            scans += silent.map_or(Duration::ZERO, |_| heard.elapsed());
        }
    }
    let per_round_ns = |time: Duration| (time / TIMED_ROUNDS).as_nanos() as f64;
    let peers = f64::from(peers);
    Ok([per_round_ns(heartbeats) / peers, per_round_ns(scans), bytes as f64 / peers])
}

/// Returns one heartbeat of each peer, evenly spread over the first interval.
fn first_round<K: Key>(order: &[u32], clock: &Clock) -> Vec<Beat<K>> {
    let beat = |(place, peer): (u32, &u32)| {
        let at = Timestamp::ORIGIN.saturating_add(SETUP.interval * place / order.len() as u32);
        Beat { key: K::of(*peer), seq: 0, at, instant: clock.instant(at) }
    };
    (0..).zip(order).map(beat).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each contender keeps its live peers up, and only `Peers` needs no scan.
    #[test]
    fn every_contender_is_measured() {
        for contender in contenders() {
            let [heartbeat_ns, scan_ns, _] = (contender.measure)(500).expect("measured");
            assert!(heartbeat_ns > 0.0);
            assert_eq!(scan_ns == 0.0, contender.name.contains("Peers"));
        }
    }
}
