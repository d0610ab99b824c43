//! The links of three hosts fail for a few seconds again and again, each at its own times. So some
//! blackouts overlap. Then one of the hosts dies.

use std::ops::{Range, RangeInclusive};
use std::time::{Duration, Instant};

use anyhow::Result;

use super::{RECOVERY_MAX, deaths, set, victim};
use crate::clock::monotonic_ns;
use crate::events::Report;
use crate::faults::filter::Filter;
use crate::judge::downs;
use crate::results::{Metric, Trial};
use crate::stand::Stand;

const LINKS: u8 = 3;
const BLACKOUTS_PER_LINK: usize = 11;
const LENGTH_MS: RangeInclusive<u64> = 4_000..=7_000;

/// The time from the start of one blackout to that of the next one on the same link.
const APART_MS: RangeInclusive<u64> = 60_000..=130_000;

/// A verdict counts for a blackout if it comes this soon after the start. The next one is later.
const VERDICT_WITHIN: Duration = Duration::from_secs(30);

struct Blackout {
    node: u8,
    /// Counted from the start of the timetable.
    during: Range<Duration>,
}

pub(super) fn play(stand: &mut Stand<'_>, trial: &mut Trial) -> Result<()> {
    let last = victim(stand, trial);
    let bad: Vec<u8> = (1..=last).rev().chain((1..=stand.nodes).rev()).take(LINKS.into()).collect();
    let blackouts = timetable(&bad, trial.rep);
    let began_ns = monotonic_ns()?;
    cause(&blackouts, stand)?;
    stand.watch(VERDICT_WITHIN)?;
    stand.wait_for_view(RECOVERY_MAX)?;

    let is_reported = |blackout: &&Blackout| {
        let start = blackout.during.start;
        let [from_ns, until_ns] =
            [start, start + VERDICT_WITHIN].map(|time| began_ns + time.as_nanos() as u64);
        // Another bad host may be cut off at that time, and then misses all hosts.
        let is_verdict =
            |report: &Report| report.subject == blackout.node && !bad.contains(&report.observer);
        stand.log.ask(|reports| downs(reports, from_ns, until_ns).any(is_verdict))
    };
    set(trial, Metric::BlackoutsReported, blackouts.iter().filter(is_reported).count() as f64);
    deaths::host(stand, trial)
}

/// Draws the blackouts of `nodes`. All agents get the same ones in the same trial, `rep`.
fn timetable(nodes: &[u8], rep: u32) -> Vec<Blackout> {
    let mut rng = fastrand::Rng::with_seed(rep.into());
    let mut blackouts = Vec::new();
    for &node in nodes {
        let mut start = Duration::from_millis(rng.u64(..*APART_MS.start()));
        for _ in 0..BLACKOUTS_PER_LINK {
            let end = start + Duration::from_millis(rng.u64(LENGTH_MS));
            blackouts.push(Blackout { node, during: start..end });
            start += Duration::from_millis(rng.u64(APART_MS));
        }
    }
    blackouts
}

/// Unplugs the hosts and plugs them in again, each at its times.
fn cause(blackouts: &[Blackout], stand: &mut Stand<'_>) -> Result<()> {
    let began = Instant::now();
    let mut changes: Vec<Duration> = blackouts
        .iter()
        .flat_map(|blackout| [blackout.during.start, blackout.during.end])
        .collect();
    changes.sort_unstable();
    let rules = Filter::Unplugged(&[]).apply(stand.network)?;
    for at in changes {
        stand.watch(at.saturating_sub(began.elapsed()))?;
        let current = blackouts.iter().filter(|blackout| blackout.during.contains(&at));
        let unplugged: Vec<u8> = current.map(|blackout| blackout.node).collect();
        rules.replace(&Filter::Unplugged(&unplugged))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the scenario tests what `blackouts` does not, in each trial of the published results.
    #[test]
    fn some_blackouts_overlap() {
        for rep in 1..=3 {
            let blackouts = timetable(&[1, 2, 3], rep);
            let overlaps = |first: &&Blackout| {
                let mut others = blackouts.iter().filter(|other| other.node != first.node);
                others.any(|other| first.during.contains(&other.during.start))
            };
            assert_eq!(blackouts.len(), 33);
            assert!(blackouts.iter().filter(overlaps).count() >= 2, "trial {rep}");
        }
    }
}
