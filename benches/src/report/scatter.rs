//! The pictures of all detectors at all thresholds: false alarms against detection time.
//!
//! Published detectors have a colour and a name. Variants and phi-core's other models are grey.

use std::ops::RangeInclusive;

use phi_bench::results::{Detector, Results};

use super::chart::{Chart, Frame, Shape};
use super::scale::{plain, scientific, step_above};
use super::scheduled::Scheduled;
use super::{Findings, judged_recordings, names, tuning};
use crate::compare::{Comparison, Judged};
use crate::output::three_digits;

/// The range of rates, and the longest time to show (periods).
const RATES: RangeInclusive<f64> = 3e-5..=0.3;
const PERIODS_MAX: f64 = 200.0;

/// The number of colours in `colours.css`.
const COLOURS: usize = 13;

/// The detectors from papers, with the names that they are cited by.
const PAPERS: [(&str, &str); 6] = [
    ("phi-1000", "Hayashibara"),
    ("satzger", "Satzger"),
    ("chen-32", "Chen (32)"),
    ("chen-1000", "Chen (1,000)"),
    ("bertier", "Bertier"),
    ("2w-fd", "2W-FD"),
];

/// The detectors that can be compared on the same recordings.
pub(super) struct Panel<'a> {
    /// Its ID on wide and on narrow screens.
    ids: [&'static str; 2],
    title: &'static str,
    source: String,
    lines: Vec<Line<'a>>,
}

struct Line<'a> {
    detector: &'a Detector,
    /// The name and the colour, unless the line is grey.
    named: Option<(&'a str, String)>,
    /// The threshold, the detection time (periods) and the false alarms per heartbeat.
    places: &'a [[f64; 3]],
}

/// Returns the pictures for the held-out recordings, or else for the known ones. If some keep no
/// schedule, the detectors that need one are in a second picture.
pub(super) fn panels(findings: &Findings) -> Vec<Panel<'_>> {
    let Findings { report, judged, scheduled, .. } = findings;
    let all = &report.results;
    let main = Panel {
        ids: ["wide", "narrow"],
        title: "False alarms against detection time",
        source: tuning::in_words(judged_recordings(all)),
        lines: lines(all, all, judged, scheduled),
    };
    let is_in_main = |line: &Line<'_>| scheduled.is_fair(line.detector, judged_recordings(all));
    let second = scheduled.comparison.as_ref().map(|Comparison { results, judged }| Panel {
        ids: ["scheduled", "scheduled-narrow"],
        title: "Only senders that drift by 1 % or less",
        source: tuning::in_words(judged_recordings(results)),
        lines: lines(all, results, judged, scheduled),
    });
    let second = second.filter(|panel| !panel.lines.iter().all(is_in_main));
    [main].into_iter().chain(second).filter(Panel::has_dots).collect()
}

/// Returns the fair lines of `results`. A detector has the same colour as in `all` results.
fn lines<'a>(
    all: &'a Results,
    results: &'a Results,
    judged: &'a [Judged],
    scheduled: &Scheduled,
) -> Vec<Line<'a>> {
    let named = |detector: &'a Detector| {
        let mut named = all.detectors.iter().filter(|other| name(other).is_some());
        let place = named.position(|other| other.name == detector.name)?;
        Some((name(detector)?, format!("c{}", place % COLOURS)))
    };
    // Without a threshold for any rate, the recordings are too short.
    let measured = results.detectors.iter().zip(judged).filter(|(_, it)| !it.accuracy.is_empty());
    let fair = measured.filter(|(it, _)| scheduled.is_fair(it, judged_recordings(results)));
    fair.map(|(detector, it)| Line { detector, named: named(detector), places: &it.line }).collect()
}

fn name(detector: &Detector) -> Option<&str> {
    let paper = PAPERS.iter().find(|(name, _)| *name == detector.name);
    detector.known_as.as_deref().or_else(|| paper.map(|(_, cited_as)| *cited_as))
}

impl Panel<'_> {
    fn has_dots(&self) -> bool {
        self.lines.iter().flat_map(|line| line.places).any(|[_, _, rate]| RATES.contains(rate))
    }

    /// Draws the picture. `narrow` is for small screens.
    pub(super) fn draw(&self, narrow: bool) -> Chart {
        let (width, height) = if narrow { (380.0, 440.0) } else { (860.0, 520.0) };
        let shape = Shape {
            width,
            height,
            x: 0.9..=self.longest(),
            y: RATES,
            x_label: "heartbeat intervals until a crash is noticed",
            y_label: "false alarms per heartbeat",
        };
        let [wide_id, narrow_id] = self.ids;
        let id = if narrow { narrow_id } else { wide_id };
        let mut frame = Frame::new(id, self.title.to_owned(), self.source.clone(), &shape);
        // Grey lines are drawn first, so that they cover nothing.
        for line in self.lines.iter().filter(|line| line.named.is_none()) {
            frame.line("rest", &line.points(), line.detector.short_name());
        }
        let named = || self.lines.iter().filter_map(|line| Some((line, line.named.as_ref()?)));
        for (line, (name, class)) in named() {
            frame.line(class, &line.points(), name);
            for [threshold, periods, rate] in line.seen() {
                let tip = format!(
                    "{name}, threshold {}: {} intervals, {} false alarms per heartbeat",
                    plain(*threshold),
                    three_digits(*periods),
                    scientific(*rate)
                );
                frame.mark(class, (*periods, *rate), tip);
            }
        }
        for (line, (name, class)) in named().rev() {
            names::add(&mut frame, class, name, &line.points());
        }
        frame.chart
    }

    /// Returns the end of the axis: there the best detectors have one false alarm in 10,000
    /// heartbeats, or the axis is long enough.
    fn longest(&self) -> f64 {
        let known = self.lines.iter().filter(|line| line.detector.known_as.is_some());
        let places = known.flat_map(|line| line.places).filter(|[_, _, rate]| *rate >= 1e-4);
        let longest = places.map(|[_, periods, _]| *periods).fold(10.0, f64::max);
        step_above(longest).clamp(10.0, PERIODS_MAX)
    }
}

impl Line<'_> {
    /// Returns the places that a logarithmic axis can show.
    fn seen(&self) -> impl Iterator<Item = &[f64; 3]> {
        self.places.iter().filter(|[_, _, rate]| *rate > 0.0)
    }

    fn points(&self) -> Vec<(f64, f64)> {
        self.seen().map(|[_, periods, rate]| (*periods, *rate)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::committed;
    use super::*;

    #[test]
    fn the_committed_pictures_show_held_out_recordings_and_name_the_published_detectors() {
        let findings = committed().expect("valid");
        let charts: Vec<Chart> = panels(&findings).iter().map(|it| it.draw(false)).collect();
        assert!(charts.iter().all(|chart| chart.source.starts_with("phi was not tuned on")));
        let words: Vec<&str> = charts.iter().flat_map(|it| &it.words).map(|it| &*it.text).collect();
        for wanted in findings.report.results.detectors.iter().filter_map(name) {
            assert!(words.contains(&wanted), "{wanted}");
        }
        assert!(!charts[0].lines.iter().any(|line| line.tip.starts_with("Chen")));
    }
}
