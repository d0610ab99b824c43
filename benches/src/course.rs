//! A recording that is ready to be replayed. All commands judge detectors by its steps.
//!
//! Detectors get every arrival, also those around an outage, because a real one learns from them.
//! A step says what counts: which silence can be a false alarm, and where crashes are assumed.

use std::time::Duration;

use anyhow::{Result, ensure};
use phi_core::model::Nanos;

use crate::outages::{Silence, limit, silences};
use crate::recording::{Arrival, Input, Trace};
use crate::schedule::delays_ns;

/// The detector learns from this many heartbeats at the start of a recording, but they are not
/// scored.
pub(crate) const WARM_UP_BEATS: u64 = 50;

/// A recording that is ready to be replayed.
#[derive(Clone)]
pub(crate) struct Course {
    pub(crate) trace: Trace,
    /// How late each arrival is, compared with the sender's schedule (ns).
    delays_ns: Vec<f64>,
    silences: Vec<Silence>,
    /// A longer blackout is an outage.
    pub(crate) outage: Duration,
    /// The length of the outage in which the recording ends.
    last_outage: Option<Nanos>,
    /// The number of scored heartbeats that were sent outside of outages, even if they were lost.
    pub(crate) beats: u64,
}

/// One arrival and the silence after it.
#[derive(Clone, Copy)]
pub(crate) struct Step {
    pub(crate) arrival: Arrival,
    pub(crate) delay_ns: f64,
    /// The silence after it. `None` for the last arrival, unless an outage follows.
    pub(crate) gap: Option<Nanos>,
    pub(crate) silence: Silence,
    /// The scored heartbeats for which this is the last arrival if the sender crashes just after
    /// sending them. They start with this arrival's number, or with the first scored one, and end
    /// before the next arrival's number, or before an outage.
    pub(crate) crashes: (u64, u64),
}

impl Step {
    /// Returns the silence after it, unless that belongs to an outage.
    pub(crate) fn ordinary_gap(&self) -> Option<Nanos> {
        self.gap.filter(|_| self.silence == Silence::Ordinary)
    }

    /// Returns whether a suspicion in the silence after it is a scored false alarm.
    pub(crate) fn is_scored(&self) -> bool {
        self.ordinary_gap().is_some() && self.arrival.sequence >= WARM_UP_BEATS
    }

    /// Returns whether the silence after it is suspected.
    pub(crate) fn exceeds(&self, timeout: Nanos) -> bool {
        self.gap > Some(timeout)
    }

    /// Returns whether an outage follows that ends before the timeout.
    pub(crate) fn is_missed(&self, timeout: Nanos) -> bool {
        self.silence == Silence::Outage && !self.exceeds(timeout)
    }
}

impl Course {
    /// Prepares a recording, in which a blackout longer than `outage` is a real failure.
    ///
    /// # Errors
    ///
    /// When the recording is too short to be scored.
    pub(crate) fn new(trace: Trace, outage: Duration) -> Result<Self> {
        let ends = trace.arrivals.first().zip(trace.arrivals.last());
        ensure!(
            ends.is_some_and(|(first, last)| first.at < last.at),
            "{}: all heartbeats arrived at the same time",
            trace.name
        );
        let (delays_ns, silences) = (delays_ns(&trace), silences(&trace, outage));
        let mut course = Self { trace, delays_ns, silences, outage, last_outage: None, beats: 0 };
        course.beats = course.steps().map(|it| it.crashes.1.saturating_sub(it.crashes.0)).sum();
        ensure!(
            course.steps().any(|step| step.is_scored()),
            "{}: too short: the first {WARM_UP_BEATS} heartbeats are not scored, nor are outages. \
             Record more",
            course.trace.name
        );
        Ok(course)
    }

    /// Prepares a user's file, which can also end in an outage.
    pub(crate) fn of(input: &Input, outage: Option<Duration>) -> Result<Self> {
        let outage = limit(outage, &input.trace);
        let last_outage = (input.silence_at_end > outage).then(|| input.silence_at_end.into());
        Ok(Self { last_outage, ..Self::new(input.trace.clone(), outage)? })
    }

    /// Returns all arrivals in order, even those that are not scored.
    pub(crate) fn steps(&self) -> impl Iterator<Item = Step> + '_ {
        let arrivals = &self.trace.arrivals;
        let last = self.last_outage.map_or(Silence::Ordinary, |_| Silence::Outage);
        arrivals.iter().zip(&self.delays_ns).enumerate().map(move |(place, (arrival, delay))| {
            let next = arrivals.get(place + 1);
            let silence = self.silences.get(place).copied().unwrap_or(last);
            let end = match (silence, next) {
                (Silence::Ordinary, Some(next)) => next.sequence,
                // This heartbeat was sent inside the outage.
                (Silence::Backlog, _) => arrival.sequence,
                _ => arrival.sequence + 1,
            };
            Step {
                arrival: *arrival,
                delay_ns: *delay,
                gap: next.map(|next| next.at.saturating_since(arrival.at)).or(self.last_outage),
                silence,
                crashes: (arrival.sequence.max(WARM_UP_BEATS), end),
            }
        })
    }

    /// Returns the arrivals that an outage follows.
    pub(crate) fn outages(&self) -> impl Iterator<Item = Step> + '_ {
        self.steps().filter(|step| step.silence == Silence::Outage)
    }

    /// Returns the longest silence that is no outage.
    pub(crate) fn longest_silence(&self) -> Duration {
        self.steps().filter_map(|step| step.ordinary_gap()).max().unwrap_or_default().into()
    }

    /// Returns the recorded time without the outages (s).
    pub(crate) fn length_s(&self) -> f64 {
        self.steps().filter_map(|step| step.ordinary_gap()).map(|gap| gap.get() as f64).sum::<f64>()
            / 1e9
    }

    /// Returns the time from a crash just after heartbeat `sequence` was sent until the suspicion,
    /// which begins `timeout` after the arrival of `step` (ns).
    pub(crate) fn detection_ns(&self, step: &Step, sequence: u64, timeout: Nanos) -> f64 {
        let since = (sequence - step.arrival.sequence) as f64 * self.trace.period.get() as f64;
        (timeout.get() as f64 + step.delay_ns - since).max(0.0)
    }
}

#[cfg(test)]
impl Course {
    /// Returns the first `beats` heartbeats of a synthetic world.
    pub(crate) fn of_world(name: &str, beats: u64) -> Self {
        let world = crate::worlds::World::parse(name).expect("known");
        Self::new(world.trace_of(beats), crate::outages::OUTAGE).expect("long enough")
    }

    /// Returns a heartbeat every 10 ns, numbered from 0 to 149, without those in `lost`.
    pub(crate) fn every_10_ns(lost: &[u64]) -> Self {
        let arrivals = (0..150)
            .filter(|sequence| !lost.contains(sequence))
            .map(|sequence| Arrival {
                sequence,
                at: phi_core::Timestamp::from_nanos(sequence * 10),
            })
            .collect();
        let trace =
            Trace { name: "t".into(), kind: String::new(), period: Nanos::new(10), arrivals };
        Self::new(trace, crate::outages::OUTAGE).expect("long enough")
    }
}
