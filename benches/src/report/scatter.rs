//! The pictures of all detectors at all thresholds: false alarms against detection time.
//!
//! The detectors of the headline have a colour and a name. The others are grey.

use std::ops::RangeInclusive;

use phi_bench::results::{Detector, Results};

use super::chart::{Chart, Frame, Shape};
use super::colours::Colours;
use super::headline::PHI;
use super::scale::{plain, scientific, step_above};
use super::scheduled::Scheduled;
use super::{Findings, judged_recordings, names, tuning};
use crate::compare::{Comparison, Judged};
use crate::output::three_digits;

/// The highest rate, and the longest time to show (periods).
const RATE_MAX: f64 = 0.3;
const PERIODS_MAX: f64 = 200.0;

/// The detectors that the second picture is about, with the names that they are cited by.
const SCHEDULED: [(&str, &str); 4] = [
    ("chen-32", "Chen (32)"),
    ("chen-1000", "Chen (1,000)"),
    ("bertier", "Bertier"),
    ("2w-fd", "2W-FD"),
];

/// The variants that the headline also uses.
const VARIANTS: [(&str, &str); 1] = [("akka-pause0", "Akka, no pause")];

/// The detectors that can be compared on the same recordings.
pub(super) struct Panel<'a> {
    /// Its ID on wide and on narrow screens.
    ids: [&'static str; 2],
    title: &'static str,
    source: String,
    rates: RangeInclusive<f64>,
    lines: Vec<Line<'a>>,
}

struct Line<'a> {
    detector: &'a Detector,
    /// The name and the colour, unless the line is grey.
    named: Option<(&'a str, &'static str)>,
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
        rates: rates(judged),
        lines: lines(all, judged, scheduled, &[]),
    };
    let is_in_main = |line: &Line<'_>| scheduled.is_fair(line.detector, judged_recordings(all));
    let second = scheduled.comparison.as_ref().map(|Comparison { results, judged }| Panel {
        ids: ["scheduled", "scheduled-narrow"],
        title: "Only senders that drift by 1 % or less",
        source: tuning::in_words(judged_recordings(results)),
        rates: rates(judged),
        lines: lines(results, judged, scheduled, &SCHEDULED),
    });
    let second = second.filter(|panel| !panel.lines.iter().all(is_in_main));
    [main].into_iter().chain(second).filter(Panel::has_dots).collect()
}

/// Returns the rates for which all lines have enough data.
fn rates(judged: &[Judged]) -> RangeInclusive<f64> {
    judged.iter().map(|detector| detector.line_end).fold(0.0, f64::max)..=RATE_MAX
}

/// Returns the fair lines of `results`. `labels` highlights detectors beyond the headline's.
fn lines<'a>(
    results: &'a Results,
    judged: &'a [Judged],
    scheduled: &Scheduled,
    labels: &[(&str, &'static str)],
) -> Vec<Line<'a>> {
    let mut colours = Colours::default();
    let mut named = |detector: &'a Detector| {
        let extra = labels.iter().chain(&VARIANTS).find(|(name, _)| *name == detector.name);
        let label = detector.known_as.as_deref().or_else(|| extra.map(|(_, label)| *label))?;
        Some((label, colours.assign(label)))
    };
    // A detector that is left out still takes its colour, as it does in the bars.
    let all = results.detectors.iter().zip(judged).map(|(it, judged)| (it, named(it), judged));
    // Without a threshold for any rate, the recordings are too short.
    let measured = all.filter(|(_, _, judged)| !judged.accuracy.is_empty());
    let fair = measured.filter(|(it, ..)| scheduled.is_fair(it, judged_recordings(results)));
    fair.map(|(detector, named, judged)| Line { detector, named, places: &judged.line }).collect()
}

impl Panel<'_> {
    fn has_dots(&self) -> bool {
        self.lines.iter().flat_map(|line| line.places).any(|[_, _, rate]| self.rates.contains(rate))
    }

    /// Draws the picture. `narrow` is for small screens.
    pub(super) fn draw(&self, narrow: bool) -> Chart {
        let (width, height) = if narrow { (380.0, 440.0) } else { (860.0, 520.0) };
        let shape = Shape {
            width,
            height,
            x: 0.9..=self.longest(),
            y: self.rates.clone(),
            x_label: "heartbeat intervals until a crash is noticed",
            y_label: "false alarms per heartbeat",
        };
        let [wide_id, narrow_id] = self.ids;
        let id = if narrow { narrow_id } else { wide_id };
        let mut frame = Frame::new(id, self.title.to_owned(), self.source.clone(), &shape);
        let end = *self.rates.start();
        // Grey lines are drawn first, so that they cover nothing.
        for line in self.lines.iter().filter(|line| line.named.is_none()) {
            frame.line("rest", &line.points(end), line.detector.short_name());
        }
        let named = || self.lines.iter().filter_map(|line| Some((line, line.named.as_ref()?)));
        // The fixed timeout is drawn last. It is dashed, so a line below it stays visible.
        for (line, (name, class)) in named().rev() {
            frame.line(class, &line.points(end), name);
            for [threshold, periods, rate] in line.seen(end) {
                let tip = format!(
                    "{name}, threshold {}: {} intervals, {} false alarms per heartbeat",
                    plain(*threshold),
                    three_digits(*periods),
                    scientific(*rate)
                );
                frame.mark(class, (*periods, rate.max(end)), tip);
            }
            // On a steady network, phi is a single dot on the lines of the others.
            if line.detector.name == PHI {
                let last = frame.chart.marks.last().filter(|mark| mark.class == *class);
                frame.chart.highlight = last.cloned();
            }
        }
        for (line, (name, class)) in named() {
            names::add(&mut frame, class, name, &line.points(end));
        }
        frame.chart
    }

    /// Returns the end of the axis, which has room for the detectors of the headline.
    fn longest(&self) -> f64 {
        let known = self.lines.iter().filter(|line| line.detector.known_as.is_some());
        let places = known.flat_map(|line| line.seen(*self.rates.start()));
        let longest = places.map(|[_, periods, _]| *periods).fold(2.0, f64::max);
        step_above(longest).min(PERIODS_MAX)
    }
}

impl Line<'_> {
    /// Returns the places up to the fastest one that reaches the rate `end`.
    fn seen(&self, end: f64) -> impl Iterator<Item = &[f64; 3]> {
        let reaching = self.places.iter().enumerate().filter(|(_, [_, _, rate])| *rate <= end);
        let fastest = reaching.min_by(|(_, [_, a, _]), (_, [_, b, _])| a.total_cmp(b));
        self.places.iter().take(fastest.map_or(usize::MAX, |(place, _)| place + 1))
    }

    /// Returns the points to draw. The last one lies on the axis, even if it has no false alarm.
    fn points(&self, end: f64) -> Vec<(f64, f64)> {
        self.seen(end).map(|[_, periods, rate]| (*periods, rate.max(end))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::committed;
    use super::*;
    use crate::detectors::all;
    use crate::networks::Set;
    use crate::worlds::World;

    fn labels(chart: &Chart) -> Vec<(&str, &str)> {
        chart.words.iter().map(|word| (&*word.text, &*word.class)).collect()
    }

    #[test]
    fn the_committed_pictures_show_held_out_recordings_and_name_the_scheduled_detectors() {
        let findings = committed().expect("valid");
        let charts: Vec<Chart> = panels(&findings).iter().map(|it| it.draw(false)).collect();
        assert!(charts.iter().all(|chart| chart.source.starts_with("phi was not tuned on")));
        for (name, label) in SCHEDULED {
            assert!(charts[1].words.iter().any(|word| word.text == label), "{label}");
            assert!(!charts[0].lines.iter().any(|line| line.tip == name));
        }
    }

    #[test]
    fn lines_pass_through_the_figures_of_the_tables_and_end_with_the_data() {
        let findings = committed().expect("valid");
        for panel in panels(&findings) {
            assert!(panel.rates.contains(&1e-3));
            assert!(!panel.rates.contains(&1e-4), "only five recordings count there");
            let tabled = panel
                .lines
                .iter()
                .flat_map(|line| std::iter::repeat(line).zip(&line.detector.elsewhere));
            for (line, at) in tabled.filter(|(_, at)| panel.rates.contains(&at.rate)) {
                let is_same =
                    |[_, periods, rate]: &[f64; 3]| *periods == at.periods && *rate <= at.rate;
                let mut drawn = line.seen(*panel.rates.start());
                assert!(drawn.any(is_same), "{}: {at:?}", line.detector.name);
            }
        }
    }

    #[test]
    fn phi_stands_out_where_the_lines_coincide() {
        let trace = World::parse("normal").expect("known").trace_of(1_000);
        let set = Set::of(vec![trace]).expect("legal");
        let findings = Findings::of(&all()[..7], &set, &Set::default()).expect("legal");
        let svg = super::super::page::chart(&panels(&findings)[0], true).expect("drawable");
        let (_, topmost) = svg.rsplit_once("<circle ").expect("dots");
        assert!(topmost.contains(r#"r="6"><title>phi, threshold"#), "{topmost}");
    }

    /// Method: on a steady link, all lines nearly coincide. Then one detector is left out.
    #[test]
    fn only_the_headline_is_highlighted_and_keeps_its_labels_and_colours() {
        let trace = World::parse("normal").expect("known").trace_of(1_000);
        let set = Set::of(vec![trace]).expect("legal");
        let mut findings = Findings::of(&all(), &set, &Set::default()).expect("legal");
        let published = panels(&committed().expect("valid"))[0].draw(false);
        let mut wanted = labels(&published);
        assert_eq!(wanted.len(), 7, "six detectors, and Akka without its pause");
        for narrow in [true, false] {
            let chart = panels(&findings)[0].draw(narrow);
            assert_eq!(labels(&chart), wanted);
            let mut marked: Vec<&str> = chart.marks.iter().rev().map(|mark| &*mark.class).collect();
            marked.dedup();
            assert!(marked.iter().eq(wanted.iter().map(|(_, class)| class)), "{marked:?}");
            assert_eq!(chart.lines.last().expect("lines").tip, "fixed timeout");
            findings.report.results.detectors.remove(2);
            findings.judged.remove(2);
            wanted.remove(2);
        }
    }
}
