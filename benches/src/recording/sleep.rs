//! Takes out the times in which a prober slept next to lost probes.
//!
//! A laptop that is suspended often loses a probe before and after. [`pace`](super::pace) keeps a
//! long time around lost probes, because a script may have waited for them. But no probe waits for
//! hours, and a prober that waits does so for each lost probe.

use anyhow::{Context as _, Result};

use super::log::{Beat, Log};
use super::options::Pauses;

const SECOND_NS: i128 = 1_000_000_000;

/// No prober waits longer for one reply.
const WAIT_NS_MAX: i128 = 300 * SECOND_NS;

/// A shorter wait is a usual timeout, and makes no outage.
const USUAL_WAIT_NS: i128 = 10 * SECOND_NS;

/// The time from one probe with a time stamp to the next.
#[derive(Clone, Copy)]
struct Step {
    /// The index and the line of the later one.
    index: usize,
    line: u32,
    /// The time that the period and the delay of the earlier one do not explain.
    idle_ns: i128,
    /// The same for each lost probe.
    wait_ns: i128,
}

/// Removes the sleeps from `log`. Its probes are sorted by number, and include the lost ones.
pub(super) fn remove_sleeps(log: &mut Log, period_ns: i128, wanted: Option<Pauses>) -> Result<()> {
    if wanted == Some(Pauses::Keep) {
        return Ok(());
    }
    let (mut sleeps, mut waits): (Vec<Step>, Vec<Step>) =
        steps(log, period_ns).partition(|step| step.wait_ns > WAIT_NS_MAX);
    waits.sort_by_key(|step| step.wait_ns);
    let is_unique =
        |step: &Step| waits.iter().nth_back(1).is_none_or(|it| it.wait_ns * 2 < step.wait_ns);
    let odd = waits.last().filter(|step| step.wait_ns > USUAL_WAIT_NS && is_unique(step));
    match (odd, wanted) {
        (Some(step), Some(Pauses::Skip)) => sleeps.push(*step),
        (Some(step), _) => log.doubts.push(doubt(step)),
        (None, _) => {}
    }

    sleeps.sort_by_key(|step| step.index);
    for Step { line, idle_ns, .. } in &sleeps {
        log.warnings.add(format_args!(
            "line {line}: the prober paused for {:.0} s. That is no fault of the network, so the \
             pause is left out. To keep it, add --pauses keep",
            *idle_ns as f64 / 1e9
        ));
    }
    let (mut sleeps, mut removed_ns) = (sleeps.into_iter().peekable(), 0);
    for (index, beat) in log.beats.iter_mut().enumerate().filter(|(_, beat)| beat.has_time) {
        removed_ns += sleeps.next_if(|step| step.index == index).map_or(0, |step| step.idle_ns);
        let at_ns = i64::try_from(i128::from(beat.at_ns) - removed_ns).ok();
        beat.at_ns =
            at_ns.with_context(|| format!("line {}: the time is out of range", beat.line))?;
    }
    Ok(())
}

/// Returns the steps that are clearly too long, and that the file shows to have no probe.
fn steps(log: &Log, period_ns: i128) -> impl Iterator<Item = Step> {
    let timed = || log.beats.iter().enumerate().filter(|(_, beat)| beat.has_time);
    // Only a prober writes a row with a time for a lost probe.
    let has_lost_rows = timed().any(|(_, beat)| beat.is_lost);
    let step = move |((_, before), (index, beat)): ((usize, &Beat), (usize, &Beat))| {
        let probes = i128::from(beat.number - before.number);
        let is_at_loss = probes > 1 || before.is_lost || beat.is_lost;
        // Between two answered probes with delays, `pace` is more exact.
        let is_judged = if log.has_delays { is_at_loss } else { has_lost_rows };
        // Many scripts wait for a late reply before they go on. That time is the network's.
        let was_late = i128::from(before.delay_ns) > period_ns / 2;
        let start_ns = if was_late { before.time_ns() } else { before.sent_ns() }?;
        let idle_ns = beat.sent_ns()? - start_ns - probes * period_ns;
        let wait_ns = idle_ns / (probes - 1).max(1);
        (is_judged && wait_ns > period_ns / 2).then_some(Step {
            index,
            line: beat.line,
            idle_ns,
            wait_ns,
        })
    };
    timed().zip(timed().skip(1)).filter_map(step)
}

fn doubt(step: &Step) -> String {
    format!(
        "the prober paused, or it waited for a reply: it was idle for {:.0} s before line {}.\n\
         If it paused, add --pauses skip\n\
         If it waited, add --pauses keep",
        step.idle_ns as f64 / 1e9,
        step.line
    )
}
