//! The output of the demo: a story that fits a screen of 24 lines and 80 columns, or only JSON.

use std::io;

use super::reactions::{Figures, Reports};
use crate::cli::terminal::{Screen, length, level, suspicion_bar};

/// What the other agents say about a silent one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    /// The silence and φ at the observer that has missed it for longest.
    pub(super) silence_s: f64,
    pub(super) phi: f64,
    /// The level that all agents have reached.
    pub(super) suspicion: f64,
}

/// The output.
#[derive(Debug)]
pub(super) struct Story {
    /// `None` if only the result is printed, as JSON.
    screen: Option<Screen>,
}

impl Story {
    pub(super) fn new(json: bool) -> Self {
        Self { screen: (!json).then(Screen::new) }
    }

    pub(super) fn say(&mut self, text: &str) -> io::Result<()> {
        self.screen.as_mut().map_or(Ok(()), |screen| screen.print(text))
    }

    pub(super) fn reading(&mut self, reading: Reading) -> io::Result<()> {
        let Reading { silence_s, phi, suspicion } = reading;
        let silence = length(silence_s);
        let phi = level(phi);
        let bar = suspicion_bar(suspicion);
        self.say(&format!("  silent for {silence:>6}   φ = {phi}   suspicion {suspicion:.1} {bar}"))
    }

    /// Says how many agents have reported a change, and how long after its `cause` the last did.
    pub(super) fn reports(&mut self, reports: &Reports, cause: &str) -> io::Result<()> {
        let Reports { state, expected, times_s, reason } = reports;
        let reason = reason.as_ref().map_or_default(|reason| format!(" ({reason})"));
        let time = times_s.last().map(|last| format!(", {} after {cause}", length(*last)));
        let (count, time) = (times_s.len(), time.unwrap_or_default());
        self.say(&format!("  {count} of {expected} agents report it {state}{reason}{time}."))
    }

    /// Prints the last line, or the whole result as JSON.
    pub(super) fn finish(&mut self, figures: &Figures) -> io::Result<()> {
        if self.screen.is_none() {
            return Screen::new().print(&serde_json::to_string(figures)?);
        }
        self.say(&format!("\nFalse alarms about the healthy agents: {}", figures.false_alarms))
    }
}
