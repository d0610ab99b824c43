//! The output of the demo: a live table on a terminal, lines elsewhere, or only JSON.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use phi_core::Timestamp;

use super::reactions::{Figures, Seen, name};
use super::summary;
use crate::api::change::EventName;
use crate::api::view::MemberView;
use crate::cli::terminal::{Screen, bar, length, level};
use crate::diagnosis::words;
use crate::driver::clock;
use crate::views::terms::EventKind;

/// The φ at which the bars are full: the default threshold, which the agents use.
const THRESHOLD: f64 = 2.0;

/// The number of frames per line of output, if standard output is not a terminal.
const FRAMES_PER_LINE: u32 = 3;

/// The output.
#[derive(Debug)]
pub(super) struct View {
    screen: Option<Screen>,
    frames: u32,
    /// The agent that the scene is about, and the start of the scene.
    focus: usize,
    since: Timestamp,
    /// The events that are not printed yet, the oldest first.
    waiting: Vec<(Timestamp, String)>,
}

impl View {
    /// Creates the output. A silent one prints only the result.
    pub(super) fn new(silent: bool) -> Self {
        let screen = (!silent).then(Screen::new);
        Self { screen, frames: 0, focus: 0, since: clock::now(), waiting: Vec::new() }
    }

    pub(super) const fn wants_frames(&self) -> bool {
        self.screen.is_some()
    }

    /// Announces a scene about the agent `focus`.
    pub(super) fn scene(&mut self, focus: usize, text: &str) -> io::Result<()> {
        self.print_events(Timestamp::MAX)?;
        (self.focus, self.since) = (focus, clock::now());
        self.say(text)
    }

    fn say(&mut self, text: &str) -> io::Result<()> {
        self.screen.as_mut().map_or(Ok(()), |screen| screen.print(text))
    }

    /// Notes an event, to be printed in the order of time.
    pub(super) fn event(&mut self, seen: &Seen) {
        let Seen { observer, event } = seen;
        let (observer, subject) = (name(*observer), &event.name);
        let text = match &event.event {
            EventName::State(state) => {
                let reason = event.why.as_ref().and_then(words::short_reason);
                let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
                format!("{observer} reports: {subject} is {}{reason}", state.as_str())
            }
            // Each agent reports these at its start.
            EventName::Other(_)
                if event.is(EventKind::Connected) || event.is(EventKind::MajorityHeld) =>
            {
                return;
            }
            EventName::Other(_) if subject.as_str() == observer => {
                format!("{observer} reports: {}", words::event(event))
            }
            EventName::Other(_) => {
                format!("{observer} reports about {subject}: {}", words::event(event))
            }
        };
        self.note(event.mono_ns.0, text);
    }

    pub(super) fn note(&mut self, at: Timestamp, text: String) {
        let place = self.waiting.partition_point(|(other, _)| *other <= at);
        self.waiting.insert(place, (at, text));
    }

    /// Prints the events that happened before `end`.
    pub(super) fn print_events(&mut self, end: Timestamp) -> io::Result<()> {
        let later = self.waiting.split_off(self.waiting.partition_point(|(at, _)| *at < end));
        for (at, text) in std::mem::replace(&mut self.waiting, later) {
            let after = length(Duration::from(at.saturating_since(self.since)).as_secs_f64());
            self.say(&format!("  {after:>8}  {text}"))?;
        }
        Ok(())
    }

    /// Shows the states and the highest φ that the agents report about each member.
    pub(super) fn frame(&mut self, seen: &[(usize, MemberView)]) -> io::Result<()> {
        let Some(screen) = self.screen.as_mut() else { return Ok(()) };
        self.frames = self.frames.wrapping_add(1);
        let mut subjects: BTreeMap<&str, Vec<(usize, &MemberView)>> = BTreeMap::new();
        for (observer, member) in seen {
            subjects.entry(member.name.as_str()).or_default().push((*observer, member));
        }
        if screen.is_live() {
            let lines = subjects.iter().map(|(subject, views)| row(subject, views));
            let table: Vec<String> = std::iter::once(HEADER.to_owned()).chain(lines).collect();
            return screen.draw(&table.join("\n"));
        }
        let focus = name(self.focus);
        match subjects.get(focus.as_str()) {
            Some(views) if self.frames.is_multiple_of(FRAMES_PER_LINE) => {
                screen.draw(&row(&focus, views))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Prints the result.
    pub(super) fn finish(&mut self, figures: &Figures) -> io::Result<()> {
        self.print_events(Timestamp::MAX)?;
        match &mut self.screen {
            Some(screen) => screen.print(&summary::text(figures)),
            None => Screen::new().print(&serde_json::to_string(figures)?),
        }
    }
}

const HEADER: &str = "  member    highest φ                             silence   state";

/// Returns one line about `subject`: the highest φ of all agents, and its states.
fn row(subject: &str, views: &[(usize, &MemberView)]) -> String {
    let phi = views.iter().filter_map(|(_, member)| member.phi).fold(0.0, f64::max);
    let silence = views.iter().filter_map(|(_, member)| member.last_heartbeat_age_s);
    let mut states: BTreeMap<&str, usize> = BTreeMap::new();
    for (_, member) in views {
        *states.entry(member.state.as_str()).or_default() += 1;
    }
    let states: Vec<String> =
        states.into_iter().map(|(state, count)| format!("{state} by {count}")).collect();
    format!(
        "  {subject:8}  φ {:>8} {} {:>8}   {}",
        level(phi),
        bar(phi, THRESHOLD),
        length(silence.fold(0.0, f64::max)),
        states.join(", ")
    )
}
