//! A picture as data: lines, marks and axes in pixels. The template `chart.html` turns it into SVG.
//!
//! The caller decides what to draw.

use std::fmt::Write as _;
use std::ops::RangeInclusive;

use serde::Serialize;

use super::scale::{Scale, decades, plain, power_of_ten, steps};

/// The data for the template.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Chart {
    /// Unique in a page.
    pub(super) id: &'static str,
    /// The title.
    pub(super) label: String,
    /// Where the data come from, and whether phi was tuned on them.
    pub(super) source: String,
    pub(super) width: f64,
    pub(super) height: f64,
    /// The edges of the plot.
    pub(super) left: f64,
    pub(super) right: f64,
    pub(super) top: f64,
    pub(super) bottom: f64,
    pub(super) x_label: String,
    pub(super) y_label: String,
    pub(super) x_ticks: Vec<Tick>,
    pub(super) y_ticks: Vec<Tick>,
    pub(super) lines: Vec<Line>,
    pub(super) marks: Vec<Mark>,
    /// A large dot, which covers all lines and marks.
    pub(super) highlight: Option<Mark>,
    pub(super) words: Vec<Word>,
    /// Thin lines from names to their lines.
    pub(super) leaders: Vec<Line>,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Tick {
    pub(super) at: f64,
    pub(super) text: String,
}

/// The line of one detector.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Line {
    /// The class names that set colour and width.
    pub(super) class: String,
    pub(super) path: String,
    /// The text that appears when the mouse points at the line.
    pub(super) tip: String,
}

/// A dot.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Mark {
    pub(super) class: String,
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) tip: String,
}

/// A name next to a line.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Word {
    pub(super) class: String,
    pub(super) x: f64,
    pub(super) y: f64,
    pub(super) text: String,
    /// `start`, `middle` or `end`.
    pub(super) anchor: &'static str,
}

/// A picture with two logarithmic axes, to which lines and marks are added.
#[derive(Debug)]
pub(super) struct Frame {
    pub(super) chart: Chart,
    pub(super) x: Scale,
    pub(super) y: Scale,
    /// The lines so far, in pixels.
    pub(super) drawn: Vec<Vec<(f64, f64)>>,
}

/// The size of a frame, and the range of its axes.
#[derive(Clone, Debug)]
pub(super) struct Shape {
    pub(super) width: f64,
    pub(super) height: f64,
    pub(super) x: RangeInclusive<f64>,
    pub(super) y: RangeInclusive<f64>,
    pub(super) x_label: &'static str,
    pub(super) y_label: &'static str,
}

impl Frame {
    pub(super) fn new(id: &'static str, label: String, source: String, shape: &Shape) -> Self {
        let (left, right, top) = (56.0, shape.width - 14.0, 54.0);
        let bottom = shape.height - 46.0;
        let x = Scale::new(&shape.x, left, right);
        let y = Scale::new(&shape.y, bottom, top);
        let tick = |scale: &Scale, value: f64, text| Tick { at: scale.place(value), text };
        let chart = Chart {
            id,
            label,
            source,
            width: shape.width,
            height: shape.height,
            left,
            right,
            top,
            bottom,
            x_label: shape.x_label.to_owned(),
            y_label: shape.y_label.to_owned(),
            x_ticks: steps(&shape.x).into_iter().map(|v| tick(&x, v, plain(v))).collect(),
            y_ticks: decades(&shape.y).into_iter().map(|v| tick(&y, v, power_of_ten(v))).collect(),
            ..Chart::default()
        };
        Self { chart, x, y, drawn: Vec::new() }
    }

    /// Adds a line through `places`, if there are at least two.
    pub(super) fn line(&mut self, class: &str, places: &[(f64, f64)], tip: &str) {
        if places.len() > 1 {
            let path = self.path(places);
            let pixels = places.iter().map(|(x, y)| (self.x.place(*x), self.y.place(*y)));
            self.drawn.push(pixels.collect());
            self.chart.lines.push(Line { class: class.to_owned(), path, tip: tip.to_owned() });
        }
    }

    /// Adds a mark, if it is inside the frame.
    pub(super) fn mark(&mut self, class: &str, place: (f64, f64), tip: String) {
        if self.x.holds(place.0) && self.y.holds(place.1) {
            let (x, y) = (self.x.place(place.0), self.y.place(place.1));
            self.chart.marks.push(Mark { class: class.to_owned(), x, y, tip });
        }
    }

    /// Returns the path through `places`. Successive points in the same pixel are drawn once.
    pub(super) fn path(&self, places: &[(f64, f64)]) -> String {
        let mut path = String::new();
        let mut last = None;
        for (x, y) in places {
            let place = (self.x.place(*x), self.y.place(*y));
            if last != Some(place) {
                let letter = last.map_or('M', |_| 'L');
                write!(path, "{letter}{} {}", place.0, place.1).ok();
                last = Some(place);
            }
        }
        path
    }
}
