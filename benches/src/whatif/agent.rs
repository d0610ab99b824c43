//! Finds settings for the agent, by running its protocol in the simulator over a recorded link.

use std::io::{self, Write as _};
use std::time::Duration;

use anyhow::{Context as _, Result};
use phi_node::internal::proto::{Detection, Profile};
use phi_node::internal::wire::Interval;
use rayon::prelude::*;
use serde::Serialize;

use super::link::Link;
use super::simulation::{Crash, LiveHost, Replay, SUSPECT, WARNED, runs};
use crate::output::six_digits;

/// The pauses that are tried if the default is too short (s).
const PAUSES_S: [u64; 11] = [3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60];

/// How often the link is replayed, each time with other phases and random losses.
const REPLAYS: u32 = 3;

/// A longer recording takes too long for that, and has each phase many times anyway.
const LONG: Duration = Duration::from_hours(4);

/// Two lapses teach the agent, and each of them can end in a verdict.
const VERDICTS_TO_LEARN: usize = 2;

/// How many crashes are spread over the link.
const CRASHES: u32 = 20;

/// What the agent does on a link.
#[derive(Debug, Serialize)]
pub(super) struct Advice {
    /// The length of the worst parts of the recordings, on which the settings were tried (s).
    pub(super) simulated_s: f64,
    /// The false verdicts of the defaults in those parts, if the agent learnt nothing.
    pub(super) false_verdicts_without_learning: usize,
    pub(super) defaults: Trial,
    /// Whether the defaults give false verdicts only until the agent has learnt the link.
    pub(super) is_learnt: bool,
    /// For such a link, the `tolerate-pause` that avoids those verdicts too (s).
    pub(super) alternative_pause_s: Option<f64>,
    /// `None` if the defaults are good or learn the link, or if no pause helps.
    pub(super) advised: Option<Trial>,
}

/// The results with one value of `tolerate-pause`.
#[derive(Debug, Serialize)]
pub(super) struct Trial {
    pub(super) tolerate_pause_s: f64,
    /// The silence after which an observer accuses a member (s).
    pub(super) patience_s: f64,
    /// How often a live member was declared down, in the worst replay.
    pub(super) false_verdicts: usize,
    /// How often `--below 2` would have dropped the live host, in the worst replay.
    pub(super) false_warnings: usize,
    /// The lowest whole `--below` that never drops it. `None` if it became suspect.
    pub(super) lowest_below: Option<u8>,
    /// The time from the death of a host until all members know (s).
    pub(super) detection_mean_s: Option<f64>,
    pub(super) detection_max_s: Option<f64>,
}

impl Advice {
    /// `worst` has the worst parts of all `recordings`.
    pub(super) fn find(worst: &Link, recordings: &[Link]) -> Result<Self> {
        let default = default_pause();
        let mut defaults = Trial::new(recordings, default, &replays(worst, default)?)?;
        let false_verdicts_without_learning = defaults.false_verdicts;
        // What the agent learns depends on the real time between the parts.
        if false_verdicts_without_learning > 0 {
            defaults.false_verdicts = verdicts_with_learning(recordings);
        }
        let is_learnt = (1..=VERDICTS_TO_LEARN).contains(&defaults.false_verdicts)
            && false_verdicts_without_learning > VERDICTS_TO_LEARN;
        let longer = if defaults.false_verdicts > 0 { longer_pause(worst)? } else { None };
        // A pause delays the verdict about every host, and learning only that about the bad one.
        let (alternative_pause_s, advised) = match longer {
            Some((pause, _)) if is_learnt => (Some(pause.as_secs_f64()), None),
            Some((pause, replays)) => (None, Some(Trial::new(recordings, pause, &replays)?)),
            None => (None, None),
        };
        Ok(Self {
            simulated_s: six_digits(worst.length.as_secs_f64()),
            false_verdicts_without_learning,
            defaults,
            is_learnt,
            alternative_pause_s,
            advised,
        })
    }

    /// Returns the defaults, without any simulation.
    pub(super) fn untried() -> Result<Self> {
        let defaults = Trial {
            tolerate_pause_s: default_pause().as_secs_f64(),
            patience_s: default_patience()?.as_secs_f64(),
            false_verdicts: 0,
            false_warnings: 0,
            lowest_below: None,
            detection_mean_s: None,
            detection_max_s: None,
        };
        Ok(Self {
            simulated_s: 0.0,
            false_verdicts_without_learning: 0,
            defaults,
            is_learnt: false,
            alternative_pause_s: None,
            advised: None,
        })
    }

    /// Returns the results with the settings to use.
    pub(super) fn chosen(&self) -> &Trial {
        self.advised.as_ref().unwrap_or(&self.defaults)
    }

    /// Returns lines for the agent's settings file.
    pub(super) fn settings(&self) -> String {
        let interval = humantime::format_duration(Profile::default().interval());
        let pause = self.chosen().tolerate_pause_s;
        format!("interval = \"{interval}\"\ntolerate-pause = \"{pause}s\"\n")
    }
}

impl Trial {
    fn new(recordings: &[Link], pause: Duration, replays: &[Replay]) -> Result<Self> {
        let alarms_at =
            |level| replays.iter().map(|replay| replay.alarms_at(level)).max().unwrap_or(0);
        show_progress(pause, "the death of the host, at several times");
        let crashes = Crash::spread(recordings, pause, runs(CRASHES))?;
        let times: Vec<f64> = crashes.iter().map(|crash| crash.verdict_s).collect();
        let max = times.iter().copied().reduce(f64::max);
        Ok(Self {
            tolerate_pause_s: pause.as_secs_f64(),
            patience_s: patience(pause)?.as_secs_f64(),
            false_verdicts: replays.iter().map(|replay| replay.verdicts).max().unwrap_or(0),
            false_warnings: alarms_at(WARNED),
            lowest_below: (WARNED..=SUSPECT).find(|level| alarms_at(*level) == 0),
            detection_mean_s: max
                .map(|_| six_digits(times.iter().sum::<f64>() / times.len() as f64)),
            detection_max_s: max.map(six_digits),
        })
    }
}

/// Finds a pause that avoids all false verdicts, also before the agent has learnt anything. Returns
/// it with its replays.
fn longer_pause(worst: &Link) -> Result<Option<(Duration, Vec<Replay>)>> {
    let mut longer =
        PAUSES_S.map(Duration::from_secs).into_iter().filter(|it| *it > default_pause());
    let shortest = loop {
        let Some(pause) = longer.next() else { return Ok(None) };
        if avoids_verdicts(worst, pause)? {
            break pause;
        }
    };
    // The second pause that works leaves a margin, if there is a second one.
    for pause in longer.chain([shortest]) {
        let all = replays(worst, pause)?;
        if all.iter().all(|replay| replay.verdicts == 0) {
            return Ok(Some((pause, all)));
        }
    }
    Ok(None)
}

/// Returns whether no replay has a false verdict. It simulates less than [`replays`].
fn avoids_verdicts(worst: &Link, pause: Duration) -> Result<bool> {
    // A pause that ends within a blackout could work only by luck.
    if patience(pause)? < worst.longest_blackout() {
        return Ok(false);
    }
    show_progress(pause, "the worst parts of the recording");
    let host = LiveHost::new(worst, pause).without_learning()?;
    Ok(!(0..runs(REPLAYS)).into_par_iter().any(|seed| host.has_verdict(seed.into())))
}

/// Says what is simulated next. A long recording of a bad link can take minutes.
fn show_progress(pause: Duration, what: &str) {
    let pause = humantime::format_duration(pause);
    writeln!(io::stderr(), "simulating the agent with tolerate-pause {pause}: {what}").ok();
}

pub(super) fn default_pause() -> Duration {
    let profile = Profile::default();
    profile.interval() * profile.tolerated_intervals()
}

/// Returns the silence after which an observer with the default settings accuses a member.
pub(super) fn default_patience() -> Result<Duration> {
    patience(default_pause())
}

fn patience(pause: Duration) -> Result<Duration> {
    let interval = Interval::new(Profile::default().interval()).context("no default interval")?;
    Ok(Detection::default().with_tolerated_pause(pause).patience(interval))
}

fn replays(worst: &Link, pause: Duration) -> Result<Vec<Replay>> {
    show_progress(pause, "the worst parts of the recording");
    let host = LiveHost::new(worst, pause).without_learning()?;
    Ok((0..runs(REPLAYS)).into_par_iter().map(|seed| host.replay(seed.into())).collect())
}

/// Returns the false verdicts of the default settings in the whole recordings, in the worst replay.
fn verdicts_with_learning(recordings: &[Link]) -> usize {
    show_progress(default_pause(), "the whole recording");
    let total: Duration = recordings.iter().map(|link| link.length).sum();
    let count = if total > LONG { 1 } else { runs(REPLAYS) };
    let hosts: Vec<_> =
        recordings.iter().map(|link| LiveHost::new(link, default_pause())).collect();
    let verdicts = |seed: u32| hosts.par_iter().map(|host| host.verdicts(seed.into())).sum();
    (0..count).into_par_iter().map(verdicts).max().unwrap_or(0)
}
