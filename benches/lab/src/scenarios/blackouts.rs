//! The link of one host fails for a few seconds again and again, and then the host dies.

use std::time::Duration;

use anyhow::Result;

use super::{RECOVERY_MAX, deaths, set, victim};
use crate::clock::monotonic_ns;
use crate::faults::filter::Filter;
use crate::judge::downs;
use crate::results::{Metric, Trial};
use crate::stand::Stand;

/// The lengths of the blackouts (ms). Each trial begins at another place in this list.
const LENGTHS_MS: [u64; 10] =
    [5_000, 6_667, 4_333, 6_000, 4_667, 7_000, 4_000, 5_667, 6_333, 5_333];

/// The time from the recovery of all agents until the next fault.
const CALM: Duration = Duration::from_secs(10);

pub(super) fn play(stand: &mut Stand<'_>, trial: &mut Trial) -> Result<()> {
    let node = victim(stand, trial);
    let lengths = LENGTHS_MS.into_iter().cycle().skip(trial.rep as usize).take(LENGTHS_MS.len());
    let mut reported = 0;
    for length_ms in lengths {
        let since_ns = monotonic_ns()?;
        let blackout = Filter::Island(&[node]).apply(stand.network)?;
        stand.watch(Duration::from_millis(length_ms))?;
        drop(blackout);
        // A verdict can come after the end of the blackout, and must be over before the next one.
        stand.watch(CALM / 2)?;
        stand.wait_for_view(RECOVERY_MAX)?;
        stand.watch(CALM)?;
        let is_reported = stand
            .log
            .ask(|reports| downs(reports, since_ns, u64::MAX).any(|report| report.subject == node));
        reported += u32::from(is_reported);
    }
    set(trial, Metric::BlackoutsReported, f64::from(reported));
    deaths::host(stand, trial)
}
