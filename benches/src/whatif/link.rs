//! Turns recordings into a link for the simulator.
//!
//! The agent sends many datagrams between two recorded heartbeats. Random losses hit each of them
//! with the recorded rate. A blackout hits all of them.

use std::time::Duration;

use phi_node::internal::proto::{Detection, Profile};
use phi_node::internal::sim::LinkSample;

use crate::course::Course;
use crate::outages::{Silence, gaps};

/// The length of the parts that a long recording is cut into.
const PART: Duration = Duration::from_secs(300);

/// This many parts with the longest stalls are simulated, and as many with the most losses.
pub(super) const PARTS: usize = 6;

/// A lapse needs a blackout or a delay of 2 s, or even more loss than this. Both have a margin.
const ROUGH_STALL: Duration = Duration::from_millis(1_500);
const ROUGH_LOSS: f64 = 0.4;

/// The time in which the detectors get to know a link.
const HISTORY_MIN: Duration = Duration::from_secs(120);

/// Losses and delays over time.
#[derive(Default)]
pub(super) struct Link {
    pub(super) samples: Vec<LinkSample>,
    pub(super) length: Duration,
    /// The longest blackout or delay.
    stall: Duration,
    /// The highest rate of random losses.
    loss: f64,
}

impl Link {
    /// Joins the worst parts of recordings. Each comes with its shortest delay in one direction.
    pub(super) fn worst<'a>(courses: impl Iterator<Item = (&'a Course, Duration)>) -> Self {
        let mut parts: Vec<Self> = courses.flat_map(|(course, base)| parts(course, base)).collect();
        parts.sort_by_key(|part| std::cmp::Reverse(part.stall));
        parts.get_mut(PARTS..).unwrap_or_default().sort_by(|a, b| b.loss.total_cmp(&a.loss));
        parts.truncate(2 * PARTS);
        Self::joined(&parts)
    }

    /// Returns all of a recording but its outages. `base` is its shortest delay in one direction.
    pub(super) fn whole(course: &Course, base: Duration) -> Self {
        Self::joined(&parts(course, base))
    }

    fn joined(parts: &[Self]) -> Self {
        let mut link = Self::default();
        for part in parts {
            link.samples.extend(part.starting_at(link.length, Duration::ZERO));
            link.length += part.length;
        }
        link
    }

    /// Returns the samples from `skipped` on, moved so that they begin at `start`.
    pub(super) fn starting_at(&self, start: Duration, skipped: Duration) -> Vec<LinkSample> {
        let moved = |it: &LinkSample| {
            Some(LinkSample::new(start + it.at.checked_sub(skipped)?, it.loss, it.delay))
        };
        self.samples.iter().filter_map(moved).collect()
    }

    /// Returns from when the history of the link can matter `at` that time: up to an hour before.
    /// Observers learn nothing from its calm beginning, which would only take time to simulate.
    pub(super) fn history_from(&self, at: Duration) -> Duration {
        let latest = at.saturating_sub(HISTORY_MIN);
        let memory = Detection::lapse_memory(Profile::default().interval());
        let remembered = at.saturating_sub(memory)..latest;
        let pairs = self.samples.iter().zip(self.samples.iter().skip(1));
        let mut recent = pairs.filter(|(_, next)| remembered.contains(&next.at));
        let first_rough = recent.find(|(sample, next)| {
            let is_blackout = sample.loss >= 1.0;
            if is_blackout {
                return next.at.saturating_sub(sample.at) >= ROUGH_STALL;
            }
            sample.loss >= ROUGH_LOSS || sample.delay >= ROUGH_STALL
        });
        // A blackout may be under way at `latest`, and must not be cut off.
        let before_latest = self.samples.iter().rev().find(|sample| sample.at <= latest);
        let first = first_rough.map(|(sample, _)| sample).or(before_latest);
        first.map_or(Duration::ZERO, |sample| sample.at)
    }

    /// Returns the longest time in which the link drops everything.
    pub(super) fn longest_blackout(&self) -> Duration {
        let pairs = self.samples.iter().zip(self.samples.iter().skip(1));
        let blackouts = pairs.filter(|(sample, _)| sample.loss >= 1.0);
        blackouts.map(|(sample, next)| next.at.saturating_sub(sample.at)).max().unwrap_or_default()
    }

    pub(super) fn longest_delay(&self) -> Duration {
        self.samples.iter().map(|sample| sample.delay).max().unwrap_or_default()
    }

    /// Returns the highest rate of random losses, which leaves out blackouts.
    pub(super) fn highest_loss(&self) -> f64 {
        self.samples.iter().map(|sample| sample.loss).filter(|loss| *loss < 1.0).fold(0.0, f64::max)
    }

    fn push(&mut self, length: Duration, loss: f64, delay: Duration) {
        self.samples.push(LinkSample::new(self.length, loss, delay));
        self.length += length.min(PART);
    }
}

fn parts(course: &Course, base: Duration) -> Vec<Link> {
    let (mut parts, mut part) = (Vec::new(), Link::default());
    let period = Duration::from(course.trace.period);
    let gaps = gaps(&course.trace, &course.steps().map(|step| step.silence).collect::<Vec<_>>());
    let steps = course.steps().zip(course.steps().skip(1)).zip(gaps);
    // The agent is right to report an outage, so every verdict on the rest is a false one.
    for ((step, next), gap) in steps.filter(|((step, _), _)| step.silence == Silence::Ordinary) {
        let [delay, next_delay] = [step, next].map(|it| Duration::from_nanos(it.delay_ns as u64));
        let apart =
            (Duration::from(step.gap.unwrap_or_default()) + delay).saturating_sub(next_delay);
        // A sender that stalls looks the same to others as a link that drops everything.
        let blackout = apart.checked_sub(gap.explained).filter(|rest| *rest > period / 2);
        if let Some(blackout) = blackout {
            part.push(blackout, 1.0, Duration::ZERO);
        }
        let blackout = blackout.unwrap_or_default();
        part.push(apart.saturating_sub(blackout), gap.loss, base + next_delay);
        (part.stall, part.loss) = (part.stall.max(blackout + next_delay), part.loss.max(gap.loss));
        if part.length >= PART {
            parts.push(std::mem::take(&mut part));
        }
    }
    parts.push(part);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_history_begins_with_the_first_blackout_of_the_last_hour() {
        let mut link = Link::default();
        while link.length.as_secs() < 10_000 {
            match link.length.as_secs() {
                1_000 | 2_000 => link.push(Duration::from_secs(5), 1.0, Duration::ZERO),
                _ => link.push(Duration::from_secs(1), 0.01, Duration::ZERO),
            }
        }
        let from = |at| link.history_from(Duration::from_secs(at)).as_secs();
        assert_eq!(
            [60, 900, 1_123, 4_000, 5_000, 6_000].map(from),
            [0, 780, 1_000, 1_000, 2_000, 5_880]
        );
    }
}
