//! A sender and its network: when heartbeats are sent, which are lost, and when the others arrive.
//!
//! [`draw`](super::draw) has the distributions of delays.

use phi_core::Timestamp;
use phi_core::model::Nanos;

use super::draw::{Delay, Rng};
use crate::recording::Arrival;

/// The faults. Lengths are in periods, probabilities are per heartbeat.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Sender {
    pub(super) delay: Delay,
    pub(super) loss: Loss,
    /// How much longer than promised the period is: 0.01 is 1 %.
    pub(super) drift: f64,
    /// Delays are multiplied by this number in the second half of the time.
    pub(super) shift: f64,
    /// The probability of a pause before a heartbeat. Pauses last 10 periods on average.
    pub(super) pauses: f64,
}

/// Which heartbeats are lost.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Loss {
    /// Each heartbeat is lost with this probability.
    Each(f64),
    /// All heartbeats in a burst are lost. Bursts begin and end with these probabilities.
    Bursts { begin: f64, end: f64 },
}

/// The average length of a pause (periods).
const PAUSE_MEAN: f64 = 10.0;

impl Sender {
    /// Returns this sender with another distribution of delays.
    pub(super) const fn with(self, delay: Delay) -> Self {
        Self { delay, ..self }
    }

    /// Returns the arrivals of the first `beats` heartbeats, in order. A heartbeat is omitted if a
    /// newer one arrived before it.
    pub(super) fn arrivals(&self, period: Nanos, beats: u64, seed: u64) -> Vec<Arrival> {
        let mut rng = Rng::new(seed);
        let mut is_bursting = false;
        let mut sent = 0.0;
        let mut arrivals = Vec::new();
        for sequence in 0..beats {
            // Each heartbeat uses the same number of random numbers, even if it is lost.
            let draws = [(); 4].map(|()| rng.uniform());
            let [pause, pause_length, loss, delay] = draws;
            sent += 1.0 + self.drift;
            if pause < self.pauses {
                sent -= PAUSE_MEAN * libm::log(pause_length);
            }
            let shift = if sequence >= beats / 2 { self.shift } else { 1.0 };
            let at = (sent + self.delay.at(delay) * shift) * period.get() as f64;
            if !self.is_lost(&mut is_bursting, loss) {
                let at = Timestamp::from_nanos(at.round() as u64);
                arrivals.push(Arrival { sequence, at });
            }
        }
        arrivals.sort_by_key(|arrival| (arrival.at, arrival.sequence));
        let mut newest = None;
        arrivals.retain(|arrival| {
            let is_news = newest.is_none_or(|newest| arrival.sequence > newest);
            newest = newest.max(Some(arrival.sequence));
            is_news
        });
        arrivals
    }

    fn is_lost(&self, is_bursting: &mut bool, uniform: f64) -> bool {
        match self.loss {
            Loss::Each(probability) => uniform < probability,
            Loss::Bursts { begin, end } => {
                *is_bursting = if *is_bursting { uniform >= end } else { uniform < begin };
                *is_bursting
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Nanos = Nanos::new(1_000_000);

    fn steady() -> Sender {
        Sender {
            delay: Delay::Normal(0.01),
            loss: Loss::Each(0.0),
            drift: 0.0,
            shift: 1.0,
            pauses: 0.0,
        }
    }

    /// Goal: each fault has the documented frequency and size.
    #[test]
    fn faults_have_the_documented_frequency() {
        let seconds = |sender: &Sender| {
            let arrivals = sender.arrivals(PERIOD, 40_000, 7);
            let last = arrivals.last().expect("many").at.as_nanos() as f64;
            (arrivals.len() as f64 / 40_000.0, last / 40_000e6)
        };
        let near = |value: f64, wanted: f64, by: f64| {
            assert!((value / wanted - 1.0).abs() < by, "{value} for {wanted}");
        };
        let (kept, took) = seconds(&steady());
        near(kept, 1.0, 1e-9);
        near(took, 1.0, 1e-3);
        let (kept, _) = seconds(&Sender { loss: Loss::Each(0.05), ..steady() });
        near(kept, 0.95, 0.01);
        let bursts = Loss::Bursts { begin: 0.01, end: 0.1 };
        let (kept, _) = seconds(&Sender { loss: bursts, ..steady() });
        near(kept, 1.0 / 1.1, 0.02);
        let (_, took) = seconds(&Sender { drift: 0.02, ..steady() });
        near(took, 1.02, 1e-3);
        let (_, took) = seconds(&Sender { pauses: 0.01, ..steady() });
        near(took, 1.1, 0.02);
    }

    /// Goal: delays are longer in the second half only.
    #[test]
    fn delays_shift_in_the_second_half() {
        let sender = Sender { shift: 30.0, ..steady() };
        let delays: Vec<f64> = sender
            .arrivals(PERIOD, 1_000, 7)
            .iter()
            .map(|arrival| arrival.at.as_nanos() as f64 / 1e6 - (arrival.sequence + 1) as f64)
            .collect();
        assert!(delays[..499].iter().all(|delay| *delay < 0.6), "before");
        assert!(delays[501..].iter().all(|delay| *delay > 10.0), "after");
    }

    /// Goal: a heartbeat that was overtaken is omitted.
    #[test]
    fn overtaken_heartbeats_are_omitted() {
        let arrivals = Sender { shift: 30.0, delay: Delay::Exponential(0.2), ..steady() }
            .arrivals(PERIOD, 1_000, 7);
        assert!(arrivals.len() < 900 && arrivals.is_sorted_by(|a, b| a.sequence < b.sequence));
    }
}
