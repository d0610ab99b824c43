//! The picture `docs/accrual.svg`: φ over time, for a peer that crashes on a steady link and for
//! one that crashes on a jittery link. The public types of phi-core compute each value.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use phi_core::{AkkaDetector, Peers};
use serde::Serialize;

use super::page::render;

const INTERVAL: Duration = Duration::from_secs(1);

/// The heartbeats before the crash.
const HEARTBEATS: u32 = 3_600;

/// One in so many is lost. That is why `Peers` waits for three intervals even on a steady link.
const LOST_EVERY: u32 = 500;

/// The title of each link, and the mean of its exponential delays.
const LINKS: [(&str, Duration); 2] = [
    (
        "Steady link: delays of 5 ms on average, and 1 heartbeat in 500 is lost",
        Duration::from_millis(5),
    ),
    ("Jittery link: delays of 300 ms on average, and the same losses", Duration::from_millis(300)),
];

/// The picture starts and ends this many seconds from the last heartbeat.
const FIRST_S: i32 = -5;
const LAST_S: i32 = 7;

/// The time between two values of φ, and the highest one that is drawn.
const STEP: Duration = Duration::from_millis(10);
const PHI_MAX: f64 = 9.0;

/// The data for the template `accrual.svg` (pixels).
#[derive(Serialize)]
struct Picture {
    panels: Vec<Panel>,
    seconds: Vec<(i32, f64)>,
    levels: Vec<(u8, f64)>,
}

#[derive(Serialize)]
struct Panel {
    title: &'static str,
    heartbeats: Vec<f64>,
    curves: [Curve; 2],
}

/// φ of one detector, up to its verdict.
#[derive(Default, Serialize)]
struct Curve {
    path: String,
    verdict: Option<Verdict>,
    /// How often a heartbeat found the peer unavailable.
    false_alarms: u32,
}

#[derive(Serialize)]
struct Verdict {
    x: f64,
    y: f64,
    after_s: String,
}

/// Both detectors with their defaults, for the same peer.
struct Detectors {
    peers: Peers<()>,
    akka: AkkaDetector,
}

pub(super) fn draw() -> Result<String> {
    let picture = Picture {
        panels: LINKS.into_iter().map(panel).collect::<Result<_>>()?,
        seconds: (FIRST_S..=LAST_S).map(|second| (second, x(second.into()))).collect(),
        levels: [0, 4, 8].into_iter().map(|level| (level, y(level.into()))).collect(),
    };
    render("accrual.svg", &picture)
}

fn panel((title, mean_delay): (&'static str, Duration)) -> Result<Panel> {
    let akka = AkkaDetector::new(INTERVAL);
    let mut detectors = Detectors { peers: Peers::responsive(INTERVAL), akka };
    let arrivals = arrivals(mean_delay);
    let last = *arrivals.last().context("there is no heartbeat")?;
    let seconds = |at: Instant| (at - last).as_secs_f64() - (last - at).as_secs_f64();
    let mut curves = [Curve::default(), Curve::default()];
    let mut waiting = arrivals.iter().copied().peekable();
    let start = last.checked_sub(INTERVAL * FIRST_S.unsigned_abs()).context("too early")?;
    let times = (0..).map(|step| start + STEP * step);
    for now in times.take_while(|now| seconds(*now) <= LAST_S.into()) {
        while let Some(at) = waiting.next_if(|at| *at <= now) {
            let answers = detectors.answers(at);
            for (curve, (_, is_available)) in curves.iter_mut().zip(answers) {
                curve.false_alarms += u32::from(!is_available);
            }
            detectors.peers.heartbeat_at((), None, at);
            detectors.akka.heartbeat_at(at);
        }
        for (curve, (phi, is_available)) in curves.iter_mut().zip(detectors.answers(now)) {
            curve.extend(seconds(now), phi, is_available)?;
        }
    }
    let shown = arrivals.into_iter().filter(|at| *at >= start);
    Ok(Panel { title, heartbeats: shown.map(|at| x(seconds(at))).collect(), curves })
}

/// Returns when the heartbeats arrive. None overtakes another.
fn arrivals(mean_delay: Duration) -> Vec<Instant> {
    let (mut random, start) = (fastrand::Rng::with_seed(1), Instant::now());
    let mut latest = start;
    let arrival = |number: u32| {
        let delay = mean_delay.mul_f64(-libm::log(1.0 - random.f64()));
        latest = latest.max(start + INTERVAL * number + delay);
        latest
    };
    (1..=HEARTBEATS).filter(|number| number % LOST_EVERY != 0).map(arrival).collect()
}

impl Detectors {
    /// Returns each one's φ at `now`, and whether it finds the peer available.
    fn answers(&self, now: Instant) -> [(f64, bool); 2] {
        let status = self.peers.status(&(), now);
        let of_peers = status.map_or((0.0, true), |status| (status.phi().value(), status.is_up()));
        [of_peers, (self.akka.phi_at(now), self.akka.is_available_at(now))]
    }
}

impl Curve {
    /// Adds a point, `seconds` after the last heartbeat. The curve ends with its verdict.
    fn extend(&mut self, seconds: f64, phi: f64, is_available: bool) -> Result<()> {
        if self.verdict.is_some() {
            return Ok(());
        }
        let (x, y) = (x(seconds), y(phi.min(PHI_MAX)));
        let command = if self.path.is_empty() { 'M' } else { 'L' };
        write!(self.path, "{command}{x} {y}")?;
        if seconds > 0.0 && !is_available {
            self.verdict = Some(Verdict { x, y, after_s: format!("{seconds:.1}") });
        }
        Ok(())
    }
}

/// Returns the position of a time (pixels).
fn x(seconds: f64) -> f64 {
    tenths(44.0 + (seconds - f64::from(FIRST_S)) * 54.0)
}

/// Returns the position of a level within its panel (pixels).
fn y(level: f64) -> f64 {
    tenths(165.0 - level * 15.0)
}

fn tenths(pixels: f64) -> f64 {
    (pixels * 10.0).round() / 10.0
}

/// Goal: the picture shows what the README says about it.
#[test]
fn both_detectors_wait_longer_on_the_jittery_link() {
    let [steady, jittery] = LINKS.map(|link| panel(link).expect("legal").curves);
    for (steady, jittery) in steady.iter().zip(&jittery) {
        let verdict = |curve: &Curve| curve.verdict.as_ref().expect("it is in the picture").x;
        assert!(verdict(steady) < verdict(jittery));
    }
}

#[test]
fn neither_detector_has_a_false_alarm_and_peers_decides_sooner() {
    for link in LINKS {
        let [peers, akka] = panel(link).expect("legal").curves;
        assert_eq!([peers.false_alarms, akka.false_alarms], [0, 0]);
        let verdict = |curve: Curve| curve.verdict.expect("it is in the picture").x;
        assert!(verdict(peers) < verdict(akka));
    }
}
