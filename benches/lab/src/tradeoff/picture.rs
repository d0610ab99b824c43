//! Draws the points, with the axes, colours and template of `phi-bench`.

#[path = "../../../src/report/chart.rs"]
mod chart;
#[path = "../../../src/report/names.rs"]
mod names;
#[path = "../../../src/report/scale.rs"]
#[cfg_attr(not(test), expect(dead_code, reason = "phi-bench formats more kinds of numbers"))]
mod scale;

use std::ops::RangeInclusive;

use anyhow::{Result, ensure};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment};

use self::chart::{Chart, Frame, Mark, Shape, Tick, Word};
use self::scale::{Scale, plain, steps};
use super::answer::Answer;
use super::points::{NODES, Point};
use crate::results::AgentName;
use crate::table::word;

const TEMPLATE: &str = include_str!("../../../src/report/templates/chart.svg");
const COLOURS: &str = concat!(
    include_str!("../../../src/report/templates/colours.css"),
    include_str!("picture.css"),
);

/// The size of the picture (pixels).
const WIDTH: f64 = 860.0;
const HEIGHT: f64 = 600.0;

/// The start of a third line below the template's heading, and the top of the plot (pixels).
const NOTE_X: f64 = 14.0;
const NOTE_Y: f64 = 61.0;
const PLOT_TOP: f64 = 76.0;

/// The width of the legend, the height of its lines, and the room for its marks (pixels).
const LEGEND_WIDTH: f64 = 290.0;
const LEGEND_LINE: f64 = 32.0;
const LEGEND_INDENT: f64 = 16.0;

/// A disc behind a point, for an order of magnitude of false positives. Trials show no more.
struct Disc {
    false_downs_min: u64,
    /// The class in `picture.css`, which sets the size.
    class: &'static str,
    legend: &'static str,
}

const DISCS: [Disc; 3] = [
    Disc { false_downs_min: 1, class: "disc few", legend: "1 to 9" },
    Disc { false_downs_min: 10, class: "disc some", legend: "10 to 99" },
    Disc { false_downs_min: 100, class: "disc many", legend: "100 or more" },
];

/// Returns the picture as SVG.
pub(super) fn draw(points: &[Point]) -> Result<String> {
    let mut templates = Environment::new();
    templates.set_auto_escape_callback(|_| AutoEscape::Html);
    templates.add_template("colours.css", COLOURS)?;
    Ok(templates.render_str(TEMPLATE, Serde(&chart(points)?))? + "\n")
}

/// A point that never found the dead host has no place, and stands only in the table.
fn chart(points: &[Point]) -> Result<Chart> {
    let points: Vec<&Point> = points.iter().filter(|it| it.seconds().is_finite()).collect();
    ensure!(!points.is_empty(), "there is no point to draw");
    let shape = Shape {
        width: WIDTH,
        height: HEIGHT,
        x: around(points.iter().map(|point| point.bytes()), 2.8),
        y: around(points.iter().map(|point| point.seconds()), 1.4),
        x_label: "bytes that an agent sends per second",
        y_label: "seconds until all know of a dead host",
    };
    let answer = Answer::new(&points);
    let source = format!("{NODES} real agents on one machine; each dot is one setting");
    let mut frame = Frame::new("traffic", answer.title(), source, &shape);
    // The template has room for only two lines above the plot, so the plot begins lower.
    frame.chart.top = PLOT_TOP;
    frame.y = Scale::new(&shape.y, frame.chart.bottom, PLOT_TOP);
    let tick = |value| Tick { at: frame.y.place(value), text: plain(value) };
    frame.chart.y_ticks = steps(&shape.y).into_iter().map(tick).collect();
    add_lines(&mut frame, &points);
    add_points(&mut frame, &points);
    add_names(&mut frame, &points);
    add_legend(&mut frame.chart);
    frame.chart.words.push(text("note", NOTE_X, NOTE_Y, &answer.traffic()));
    Ok(frame.chart)
}

fn place(point: &Point) -> (f64, f64) {
    (point.bytes(), point.seconds())
}

/// Returns the points of each agent.
fn by_agent<'a>(points: &'a [&'a Point]) -> impl Iterator<Item = &'a [&'a Point]> {
    points.chunk_by(|one, next| one.agent == next.agent)
}

fn add_lines(frame: &mut Frame, points: &[&Point]) {
    for own in by_agent(points) {
        let Some(first) = own.first() else { continue };
        let mut own = own.to_vec();
        own.sort_by(|one, other| one.bytes().total_cmp(&other.bytes()));
        let line: Vec<_> = own.into_iter().map(place).collect();
        frame.line(class(first.agent), &line, &word(&first.agent));
    }
}

/// Adds all discs before the dots, so that no disc covers a dot.
fn add_points(frame: &mut Frame, points: &[&Point]) {
    for point in points {
        if let Some(disc) = DISCS.iter().rfind(|it| point.false_downs >= it.false_downs_min) {
            frame.mark(disc.class, place(point), tip(point));
        }
    }
    for point in points {
        frame.mark(class(point.agent), place(point), tip(point));
    }
}

fn tip(point: &Point) -> String {
    let Point { setting, false_downs, .. } = point;
    let agent = word(&point.agent);
    let figures = format!("{:.0} B/s, {:.1} s", point.bytes(), point.seconds());
    format!("{agent} {setting}: {figures}, {false_downs} false positives")
}

/// Names each agent once. A disc would cover the name, so points without one are preferred.
fn add_names(frame: &mut Frame, points: &[&Point]) {
    for own in by_agent(points) {
        let Some(first) = own.first() else { continue };
        let fewest = own.iter().map(|point| point.false_downs).min();
        let calmest = own.iter().filter(|point| Some(point.false_downs) == fewest);
        let places: Vec<_> = calmest.map(|point| place(point)).collect();
        names::add(frame, class(first.agent), &word(&first.agent), &places);
    }
}

/// Explains the discs in the upper right corner. Only a slow agent with much traffic is there.
fn add_legend(chart: &mut Chart) {
    let left = chart.right - LEGEND_WIDTH;
    let mut y = chart.top + LEGEND_LINE / 2.0;
    chart.words.push(text("note", left, y, "false positives in 2 minutes of 30 % loss"));
    let discs = DISCS.iter().map(Some);
    for disc in [None].into_iter().chain(discs) {
        y += LEGEND_LINE;
        let legend = disc.map_or("none", |disc| disc.legend);
        let x = left + LEGEND_INDENT;
        for class in disc.map(|disc| disc.class).into_iter().chain(["c0"]) {
            // The middle of a line of text is above its baseline.
            chart.marks.push(Mark { class: class.to_owned(), x, y: y - 4.0, tip: legend.into() });
        }
        chart.words.push(text("note", x + LEGEND_INDENT * 1.5, y, legend));
    }
}

fn text(class: &str, x: f64, y: f64, text: &str) -> Word {
    Word { class: class.to_owned(), x, y, text: text.to_owned(), anchor: "start" }
}

/// Returns the class in `colours.css`. phi has the same colour in all pictures.
const fn class(agent: AgentName) -> &'static str {
    match agent {
        AgentName::Phi => "c1",
        AgentName::Serf => "c2",
        AgentName::Foca => "c3",
        AgentName::Chitchat => "c4",
        AgentName::Memberlist => "c6",
    }
}

/// Returns an axis that reaches beyond the outermost values by the factor `margin`.
fn around(values: impl Iterator<Item = f64> + Clone, margin: f64) -> RangeInclusive<f64> {
    values.clone().fold(f64::MAX, f64::min) / margin..=values.fold(0.0, f64::max) * margin
}

#[cfg(test)]
mod tests {
    use super::super::points::tests::point;
    use super::*;

    #[test]
    fn a_point_stands_at_its_lasting_traffic_and_median_time() {
        let points = [
            point(AgentName::Phi, 100.0, &[1.0, 2.0, 9.0]),
            point(AgentName::Serf, 1_000.0, &[20.0]),
            point(AgentName::Foca, 500.0, &[f64::INFINITY]),
        ];
        let chart = chart(&points).expect("two points");
        let at = |ticks: &[Tick], text| ticks.iter().find(|it| it.text == text).expect(text).at;
        let expected = [("200", "2"), ("1000", "20")]
            .map(|(bytes, seconds)| (at(&chart.x_ticks, bytes), at(&chart.y_ticks, seconds)));
        let dots = chart.marks.iter().filter(|mark| ["c1", "c2"].contains(&mark.class.as_str()));
        assert_eq!(dots.map(|mark| (mark.x, mark.y)).collect::<Vec<_>>(), expected);
        assert!(draw(&points[2..]).is_err());
    }

    #[test]
    fn the_title_is_drawn_once() {
        let point = point(AgentName::Phi, 100.0, &[1.0]);
        let title = format!(">{}</text>", Answer::new(&[&point]).title());
        assert_eq!(draw(&[point]).expect("a point").matches(&title).count(), 1);
    }

    #[test]
    fn a_disc_shows_the_order_of_magnitude_of_the_false_downs() {
        let discs = |false_downs| {
            let mut point = point(AgentName::Serf, 100.0, &[1.0]);
            point.false_downs = false_downs;
            let marks = chart(&[point]).expect("a point").marks.into_iter();
            let own = marks.filter(|mark| mark.tip.starts_with("serf"));
            own.map(|mark| mark.class).filter(|it| it.starts_with("disc")).collect::<Vec<_>>()
        };
        assert!(discs(0).is_empty());
        assert_eq!(discs(1), ["disc few"]);
        assert_eq!(discs(99), ["disc some"]);
        assert_eq!(discs(100), ["disc many"]);
    }
}
