//! Decides whether one link loses more heartbeats than is normal, and whether it is slow.
//!
//! Suppose that a bad cable loses 5 % of the heartbeats from `db1` to `web1`. No member goes down,
//! but an operator should hear of it. A healthy link also loses a heartbeat now and then, so `web1`
//! needs a test that tells the two apart. `web1` publishes the results, so that all members can
//! work out which host or link is at fault.
//!
//! Loss is a CUSUM test (Page, 1954): each gap adds its log-likelihood ratio to a score, and each
//! heartbeat that arrives takes a little away. A gap counts once, however long it is, so neither a
//! burst nor an outage is loss.

use std::time::Duration;

use phi_core::{Heartbeat as Arrival, Timestamp};

/// The score counts millionths of a bit, so that it needs only integers.
const SCORE_PER_BIT: u64 = 1_000_000;
/// The score from which gaps are reported as a hint, which other links must support. With the
/// default normal loss, it takes four gaps in 140 heartbeats. Normal loss rarely reaches it, but
/// would often reach a much lower score, and each report goes to all members.
const SCORE_TO_REPORT: u64 = 13 * SCORE_PER_BIT;
/// The score from which this link alone shows a fault: ten gaps in 180 heartbeats. It is so high
/// that normal loss does not reach it, because the operator would get a false report.
const SCORE_TO_BE_SURE: u64 = 36 * SCORE_PER_BIT;
/// The lowest loss that the test is tuned to find, in millionths: 1.6 %. The test compares the
/// normal loss with twice as much, or with a higher multiple if that is needed to reach this value.
/// Tuned to a lower loss, it would weigh each gap less, and need more gaps to find a bad link.
const ABNORMAL_LOSS_PPM_MIN: u64 = 16_000;
/// The most heartbeats that one gap adds to the reported loss, so that one outage cannot dominate
/// that figure.
const LOST_PER_GAP_MAX: u64 = 16;
/// Heartbeats after which the counts are halved, so that the reported loss follows the recent past.
/// With far fewer, that figure would rest on a few gaps, and jump.
const HEARTBEATS_REMEMBERED: u64 = 600;
/// Heartbeats after a gap for which the link is still *shaky*. A silence on such a link may be more
/// loss, and so must last longer before it is reported as a cut.
const HEARTBEATS_SHAKY_AFTER_GAP: u64 = 20;
/// The fault is over when its rate of loss should have caused so many further gaps, and none has
/// come. With fewer, a lucky run of heartbeats would end a fault that still exists.
const EXPECTED_GAPS_UNTIL_OVER: u64 = 7;

/// How far a round trip must exceed the quickest one of its link to be slow. No distance on earth
/// explains that much, so a link between continents is no fault.
const SLOW_GROWTH_MIN: Duration = Duration::from_millis(400);
/// Rounds of about a second in which the round trip must be slow before that is reported. A short
/// burst of load is no fault.
const ROUNDS_UNTIL_SLOW: u8 = 10;

/// The tests for loss and slowness on the link from one member.
#[derive(Clone, Debug)]
pub(crate) struct Gauge {
    /// What a gap adds to the score, and what a heartbeat takes away.
    steps: (u64, u64),
    spell: Spell,
    /// The shortest round trip since the member started.
    quickest: Duration,
    slow_rounds: u8,
    slow_since: Timestamp,
}

/// The heartbeats since the score was last zero.
#[derive(Clone, Copy, Debug, Default)]
struct Spell {
    since: Timestamp,
    score: u64,
    gaps: u64,
    lost: u64,
    arrived: u64,
    /// Heartbeats since the last gap.
    clean: u64,
    /// Those in the last gap that can still arrive late.
    missing: u64,
    /// Whether the last gap came with a score that must be reported, and `take_loss` has not
    /// returned it yet.
    is_news: bool,
}

/// A fault of a link or of this node, as it has just been measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sighting {
    pub(crate) since: Timestamp,
    /// Loss in thousandths, or a time in milliseconds.
    pub(crate) amount: u32,
    /// Whether this evidence is enough without reports about other links.
    pub(crate) is_sure: bool,
}

impl Gauge {
    pub(crate) fn new(normal_ppm: u32) -> Self {
        let (spell, quickest, slow_since) = (Spell::default(), Duration::MAX, Timestamp::ORIGIN);
        Self { steps: steps(normal_ppm), spell, quickest, slow_rounds: 0, slow_since }
    }

    /// Sets the loss that is normal. After a change, the test begins again.
    pub(crate) fn set_normal(&mut self, ppm: u32) {
        let steps = steps(ppm);
        if steps != self.steps {
            (self.steps, self.spell) = (steps, Spell::default());
        }
    }

    /// Takes the next round trips for the usual ones, because the member has restarted. The new
    /// process does the same, so a restart is how an operator accepts a slow link.
    pub(super) const fn forget_round_trip(&mut self) {
        self.quickest = Duration::MAX;
    }

    /// Discards the evidence so far, because the member was gone or not watched.
    pub(super) fn reset(&mut self) {
        (self.spell, self.slow_rounds) = (Spell::default(), 0);
    }

    pub(crate) fn count(&mut self, arrival: Arrival, now: Timestamp) {
        let (spell, (weight, drain)) = (&mut self.spell, self.steps);
        if arrival == Arrival::Late && spell.missing > 0 {
            (spell.missing, spell.lost) = (spell.missing - 1, spell.lost.saturating_sub(1));
            if spell.missing == 0 {
                (spell.score, spell.is_news) = (spell.score.saturating_sub(weight), false);
                spell.gaps = spell.gaps.saturating_sub(1);
            }
        }
        let Arrival::Recorded { lost } = arrival else { return };
        if spell.score == 0 || spell.is_over() {
            *spell = Spell { since: now, ..Spell::default() };
        }
        spell.arrived += 1;
        if lost == 0 {
            (spell.score, spell.clean) = (spell.score.saturating_sub(drain), spell.clean + 1);
            return;
        }
        spell.score = (spell.score + weight).min(SCORE_TO_BE_SURE + SCORE_TO_REPORT);
        (spell.clean, spell.missing, spell.is_news) =
            (0, lost.min(LOST_PER_GAP_MAX), spell.score >= SCORE_TO_REPORT);
        (spell.gaps, spell.lost) = (spell.gaps + 1, spell.lost + spell.missing);
        if spell.arrived > HEARTBEATS_REMEMBERED {
            for count in [&mut spell.gaps, &mut spell.lost, &mut spell.arrived] {
                *count /= 2;
            }
        }
    }

    /// Returns whether there was a gap lately. Silence may be more of the same then.
    pub(crate) const fn is_shaky(&self) -> bool {
        self.spell.gaps > 0 && self.spell.clean < HEARTBEATS_SHAKY_AFTER_GAP
    }

    /// Returns the loss, if there was a gap since the last call and the loss is above normal.
    pub(crate) fn take_loss(&mut self) -> Option<Sighting> {
        let Spell { since, score, gaps, lost, arrived, .. } = self.spell;
        // A spell begins with a gap and is reported at one, so one of its gaps is no sample.
        let lost = lost - lost / gaps.max(1);
        let amount = u32::try_from(1_000 * lost / (lost + arrived).max(1)).unwrap_or(0);
        let sighting = Sighting { since, amount, is_sure: score >= SCORE_TO_BE_SURE };
        std::mem::take(&mut self.spell.is_news).then_some(sighting)
    }

    /// Records the present round trip. Returns it if it has been slow for some time.
    pub(crate) fn record_round_trip(
        &mut self,
        round_trip: Duration,
        now: Timestamp,
    ) -> Option<Sighting> {
        self.quickest = self.quickest.min(round_trip);
        if round_trip < self.quickest.saturating_add(SLOW_GROWTH_MIN) {
            self.slow_rounds = self.slow_rounds.saturating_sub(2);
            return None;
        }
        if self.slow_rounds == 0 {
            self.slow_since = now;
        }
        self.slow_rounds = ROUNDS_UNTIL_SLOW.min(self.slow_rounds + 1);
        let amount = u32::try_from(round_trip.as_millis()).unwrap_or(u32::MAX);
        let sighting = Sighting { since: self.slow_since, amount, is_sure: true };
        (self.slow_rounds == ROUNDS_UNTIL_SLOW).then_some(sighting)
    }
}

impl Spell {
    /// Returns whether the gaps have stopped. The 20 further heartbeats keep a few early gaps from
    /// suggesting too high a rate.
    const fn is_over(&self) -> bool {
        self.score >= SCORE_TO_REPORT
            && self.clean * self.gaps >= EXPECTED_GAPS_UNTIL_OVER * (self.arrived - self.clean + 20)
    }
}

/// Returns what a gap adds to the score, and what a heartbeat takes away.
fn steps(normal_ppm: u32) -> (u64, u64) {
    let normal = u64::from(normal_ppm);
    let bits = (1..20).find(|bits| normal << bits >= ABNORMAL_LOSS_PPM_MIN).unwrap_or(20);
    // log₂(1 − p) is about −1.443 p.
    (bits * SCORE_PER_BIT, ((normal << bits) - normal) * 1_443 / 1_000)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::rng::Rng;

    /// Sends `count` heartbeats over a link that loses `ppm`. Returns the sightings.
    fn sightings(gauge: &mut Gauge, ppm: usize, count: u64) -> Vec<Sighting> {
        let (mut rng, mut lost, mut all) = (Rng::new(count), 0, Vec::new());
        for _ in 0..count {
            if rng.below(1_000_000) < ppm {
                lost += 1;
                continue;
            }
            gauge.count(Arrival::Recorded { lost: std::mem::take(&mut lost) }, Timestamp::ORIGIN);
            all.extend(gauge.take_loss());
        }
        all
    }

    #[test]
    fn normal_loss_is_never_sure_and_more_is_measured() {
        for (normal, high) in [(1_000, 50_000), (10_000, 200_000), (50_000, 800_000)] {
            let mut gauge = Gauge::new(normal);
            let calm = sightings(&mut gauge, normal as usize, 2_000_000);
            let gaps = 2 * normal as usize;
            assert!(100 * calm.len() < gaps, "{normal}: {} signs", calm.len());
            assert!(calm.iter().all(|it| !it.is_sure), "{normal}");
            let last = *sightings(&mut gauge, high, 3_000).last().unwrap();
            let error = (last.amount as usize).abs_diff(high / 1_000);
            assert!(last.is_sure && error <= high / 3_000, "{high}: {last:?}");
        }
    }

    #[test]
    fn an_outage_and_late_heartbeats_are_no_loss() {
        let mut gauge = Gauge::new(1_000);
        gauge.count(Arrival::Recorded { lost: 500 }, Timestamp::ORIGIN);
        for _ in 0..100 {
            gauge.count(Arrival::Recorded { lost: 1 }, Timestamp::ORIGIN);
            gauge.count(Arrival::Late, Timestamp::ORIGIN);
            assert_eq!(gauge.take_loss(), None);
        }
    }

    #[test]
    fn a_long_distance_is_not_slow() {
        let is_slow = |first, then| {
            let mut gauge = Gauge::new(1_000);
            let times = [first].into_iter().chain([then; 10]).map(Duration::from_millis);
            times.filter_map(|it| gauge.record_round_trip(it, Timestamp::ORIGIN)).count() > 0
        };
        assert!(!is_slow(1, 300) && !is_slow(600, 700) && !is_slow(1_200, 1_200));
        assert!(is_slow(1, 500) && is_slow(1_200, 1_700));
    }

    #[test]
    fn a_restart_behind_a_slow_link_ends_the_fault() {
        let mut gauge = Gauge::new(1_000);
        let is_slow = |gauge: &mut Gauge, ms| {
            let slow = (0..20).filter_map(|_| {
                gauge.record_round_trip(Duration::from_millis(ms), Timestamp::ORIGIN)
            });
            slow.count() > 0
        };
        assert!(!is_slow(&mut gauge, 1) && is_slow(&mut gauge, 1_200));
        gauge.forget_round_trip();
        assert!(!is_slow(&mut gauge, 1_200) && is_slow(&mut gauge, 1_700));
    }
}
