//! The runs of one job in [`jobs`](super::jobs), each under its own `phi beat`.

use std::num::NonZeroU8;
use std::time::Duration;

use phi_core::Timestamp;

use crate::services::{Beat, DeclaredJob, ProgramEnd};
use crate::sim::rng::SimRng;
use crate::sim::world::script::SECOND;
use crate::sim::world::script::routines::report_of_run;

/// The chance that a job is in no crontab, and so never runs.
const FORGOTTEN: f64 = 0.2;
/// The chance of each trouble, for each run: it hangs, fails, or gets SIGTERM.
const TROUBLE: f64 = 0.15;
/// The longest usual run, and the longest one that hangs.
const RUN_MAX: Duration = Duration::from_secs(5);
const HANG_MAX: Duration = Duration::from_secs(200);
/// How long the result of a run waits for an agent, …
const RESULT_WAIT: Duration = Duration::from_secs(3);
/// … and how long if an agent has called it a job, and it has got no signal.
const KNOWN_RESULT_WAIT: Duration = Duration::from_mins(1);
const SIGTERM: NonZeroU8 = NonZeroU8::new(15).expect("it is not 0");

#[derive(Debug)]
pub(super) struct Cron {
    next_start: Timestamp,
    /// Runs can overlap, and end in any order.
    runs: Vec<Run>,
}

#[derive(Debug)]
struct Run {
    token: u32,
    next_report: Timestamp,
    ends_at: Timestamp,
    end: ProgramEnd,
    result_wait: Duration,
}

impl Cron {
    pub(super) fn draw(job: &DeclaredJob, rng: &mut SimRng, now: Timestamp) -> Self {
        let first = now + rng.between(Duration::ZERO, job.every);
        let next_start = if rng.chance(FORGOTTEN) { Timestamp::MAX } else { first };
        Self { next_start, runs: Vec::new() }
    }

    /// Ends all runs without a word, as a power cut does.
    pub(super) fn kill_runs(&mut self) {
        self.runs.clear();
    }

    /// Starts and ends runs. Returns the reports that reach the agent now.
    pub(super) fn advance(
        &mut self,
        job: &DeclaredJob,
        has_agent: bool,
        rng: &mut SimRng,
        now: Timestamp,
    ) -> Vec<Beat> {
        if now >= self.next_start {
            self.next_start = now + job.every;
            self.runs.push(Run::draw(rng, now));
        }
        self.runs.retain(|run| now < run.ends_at + run.result_wait);
        if !has_agent {
            return Vec::new();
        }
        let reports = self.runs.iter_mut().filter_map(|run| run.report(job, now)).collect();
        self.runs.retain(|run| now < run.ends_at);
        reports
    }
}

impl Run {
    fn draw(rng: &mut SimRng, now: Timestamp) -> Self {
        let longest = if rng.chance(TROUBLE) { HANG_MAX } else { RUN_MAX };
        let end = match rng.unit() {
            roll if roll < TROUBLE => ProgramEnd::Status(1),
            roll if roll < 2.0 * TROUBLE => ProgramEnd::Signal(SIGTERM),
            _ => ProgramEnd::Status(0),
        };
        Self {
            token: u32::try_from(rng.bits() >> 32).unwrap_or(0),
            next_report: now,
            ends_at: now + rng.between(Duration::ZERO, longest),
            end,
            result_wait: RESULT_WAIT,
        }
    }

    /// Returns what `phi beat` sends now: a heartbeat each second, and then the result.
    fn report(&mut self, job: &DeclaredJob, now: Timestamp) -> Option<Beat> {
        if now < self.next_report.min(self.ends_at) {
            return None;
        }
        self.next_report = now + SECOND;
        if matches!(self.end, ProgramEnd::Status(_)) {
            self.result_wait = KNOWN_RESULT_WAIT;
        }
        Some(report_of_run(job, self.token, (now >= self.ends_at).then_some(self.end)))
    }
}
