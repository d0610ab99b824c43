//! The headline picture: how soon each detector notices a crash on each kind of network, at the
//! same number of false alarms.

use phi_bench::results::RATES;
use serde::Serialize;

use super::colours::Colours;
use super::headline::{Headline, KindTimes, LEAD};
use super::table::one_in;
use super::tuning;

/// The names that people know best. More bars would take longer to read.
const BARS_MAX: usize = 6;

/// The most rates side by side, and the most letters in the name of a network.
const COLUMNS_MAX: usize = 3;
const NAME_MAX: usize = 40;

/// The left edge and the width of all columns, and the room for a figure after a bar (pixels).
const LEFT: f64 = 110.0;
const WIDTH: f64 = 282.0;
const FIGURE: f64 = 38.0;

/// The height of a bar, of the title of a group, and of the head of the picture (pixels).
const ROW: f64 = 17.0;
const TITLE: f64 = 41.0;
const HEAD: f64 = 98.0;

/// The height of a line of the legend (pixels), as in the template.
const LEGEND_LINE: f64 = 16.0;

/// The data for the template `bars.svg`.
#[derive(Serialize)]
pub(super) struct Bars {
    title: [String; 2],
    height: f64,
    /// The left edge and the title of each rate.
    columns: Vec<(f64, String)>,
    groups: Vec<Group>,
    /// The lines below the bars.
    legend: Vec<String>,
}

/// All detectors on one kind of network.
#[derive(Serialize)]
struct Group {
    title: String,
    top: f64,
    /// For each column, its left edge and how many recordings count in it.
    counts: Vec<(f64, usize)>,
    rows: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    name: String,
    /// Sets the colour.
    class: &'static str,
    y: f64,
    bars: Vec<Bar>,
}

#[derive(Serialize)]
struct Bar {
    x: f64,
    /// 0 if there is no figure.
    width: f64,
    text: String,
    /// Whether this is the subject, and it is clearly the fastest.
    is_ahead: bool,
}

pub(super) fn bars(headline: &Headline<'_>) -> Bars {
    let is_measured = |rate: &f64| headline.kinds.iter().any(|it| it.periods(0, *rate).is_some());
    let mut rates: Vec<f64> = RATES.into_iter().filter(is_measured).collect();
    rates.drain(..rates.len().saturating_sub(COLUMNS_MAX));
    let width = (WIDTH / rates.len().max(1) as f64).floor();
    let columns: Vec<(f64, f64)> =
        (0_u8..).zip(rates).map(|(place, rate)| (LEFT + width * f64::from(place), rate)).collect();
    let (mut top, mut groups) = (HEAD, Vec::new());
    for kind in &headline.kinds {
        let skipped = kind.name.chars().count().saturating_sub(NAME_MAX);
        let title =
            if skipped > 0 { "…" } else { "" }.chars().chain(kind.name.chars().skip(skipped));
        let rows = rows(headline, kind, &columns, width - FIGURE, top + TITLE);
        let height = TITLE + ROW * rows.len().max(1) as f64 + 6.0;
        let measured = columns.iter().filter(|(_, rate)| kind.periods(0, *rate).is_some());
        let counts = measured.map(|(x, rate)| (*x, headline.counted(&kind.name, *rate))).collect();
        groups.push(Group { title: title.collect(), top, counts, rows });
        top += height;
    }
    let legend = legend(headline, &groups);
    Bars {
        title: headline
            .verdict()
            .unwrap_or_else(|| ["Too little to compare".into(), String::new()]),
        height: top + 12.0 + LEGEND_LINE * legend.len() as f64,
        columns: columns.into_iter().map(|(x, rate)| (x, one_in(rate))).collect(),
        groups,
        legend,
    }
}

/// Explains what the `groups` show, and says whether phi was tuned on their recordings.
fn legend(headline: &Headline<'_>, groups: &[Group]) -> Vec<String> {
    let bars = || groups.iter().flat_map(|group| &group.rows).flat_map(|row| &row.bars);
    let mut lines = vec![if bars().any(|bar| bar.is_ahead) {
        format!("Shorter is better. Bold: {} leads all others by 10 %.", headline.name())
    } else {
        "Shorter is better.".to_owned()
    }];
    lines.push("Each group has its own best thresholds, and its own scale.".to_owned());
    if headline.detectors.iter().any(|detector| detector.name == "akka") {
        lines.push("Akka: with or without its pause, whichever is faster.".to_owned());
    }
    if bars().any(|bar| bar.width == 0.0) {
        lines.push("A dash: this rate is out of reach.".to_owned());
    }
    lines.push(tuning::in_words(headline.recordings));
    lines
}

/// Returns the rows of a kind, from `top` on. Its longest bar has the width `room`.
fn rows(
    headline: &Headline<'_>,
    kind: &KindTimes,
    columns: &[(f64, f64)],
    room: f64,
    top: f64,
) -> Vec<Row> {
    let mut colours = Colours::default();
    let classes: Vec<_> =
        headline.detectors.iter().map(|it| colours.assign(it.short_name())).collect();
    let mut shown: Vec<_> = headline.detectors.iter().enumerate().take(BARS_MAX).collect();
    shown.sort_by_key(|(place, _)| *place != headline.subject); // the others keep their order
    let times =
        |rate| shown.iter().filter_map(move |(it, _)| Some((*it, kind.periods(*it, rate)?)));
    let all = columns.iter().flat_map(|(_, rate)| times(*rate));
    let Some(longest) = all.map(|(_, periods)| periods).reduce(f64::max) else { return Vec::new() };
    let bar = |place: usize, &(x, rate): &(f64, f64)| {
        let periods = kind.periods(place, rate);
        let leads = |own| times(rate).all(|(other, its)| other == place || own < LEAD * its);
        Bar {
            x,
            width: periods.map_or(0.0, |periods| (room * periods / longest).ceil()),
            text: periods.map_or_else(|| "–".to_owned(), two_digits),
            is_ahead: place == headline.subject && periods.is_some_and(leads),
        }
    };
    let rows = shown.iter().enumerate().map(|(row, (place, detector))| Row {
        name: detector.short_name().to_owned(),
        class: classes.get(*place).copied().unwrap_or_default(),
        y: top + ROW * row as f64,
        bars: columns.iter().map(|column| bar(*place, column)).collect(),
    });
    rows.collect()
}

/// Formats a time with one decimal, or none from 10 on.
pub(super) fn two_digits(value: f64) -> String {
    if value < 9.95 { format!("{value:.1}") } else { format!("{value:.0}") }
}

#[cfg(test)]
mod tests {
    use super::super::committed;
    use super::super::scatter::panels;
    use super::*;

    /// Goal: the title claims no more than the bars show, and phi is highlighted only where it is
    /// ahead of all others.
    #[test]
    fn the_title_and_the_highlights_follow_the_times() {
        let findings = committed().expect("valid");
        for (phi, title, highlights) in [
            (&[[1.0, 1.0], [1.0, 1.0]][..], "beats a tuned timeout at each rate", 4),
            (&[[1.0, 1.0], [2.0, 2.2]], "on some networks, not on all", 2),
            (&[[1.0, 1.0], [2.0, 3.0]], "on some networks, and is slower on others", 2),
            (&[[1.0, 2.0], [1.6, 1.9]], "only at some rates", 1),
            (&[[1.0, 3.0], [1.6, 1.9]], "at some rates, and is slower at others", 1),
            (&[[1.9, 2.2]], "does not clearly beat a tuned timeout on this network", 0),
            (&[[1.9, 2.6]], "is slower than a tuned timeout at some rates", 0),
            (&[[2.0, 2.0], [2.0, 2.6]], "is slower than a tuned timeout on some networks", 0),
            (&[[5.4, 2.3]], "is slower than a tuned timeout on this network", 0),
            (&[], "Too little to compare", 0),
        ] {
            // The fixed timeout needs 2 intervals, and a rival 1.5.
            let kind = |phi: &[f64; 2]| KindTimes {
                name: "n".to_owned(),
                times: [[2.0; 2], *phi, [1.5; 2]]
                    .map(|it| RATES.into_iter().zip(it).collect())
                    .into(),
            };
            let kinds = phi.iter().map(kind).collect();
            let bars = bars(&Headline { kinds, ..Headline::of(&findings) });
            assert!(bars.title.join(" ").contains(title), "{:?}", bars.title);
            for group in &bars.groups {
                let classes = group.rows.iter().map(|row| row.class);
                assert!(classes.take(3).eq(["c1", "c0", "c2"]));
            }
            let all = bars.groups.iter().flat_map(|it| &it.rows).flat_map(|row| &row.bars);
            assert_eq!(all.filter(|bar| bar.is_ahead).count(), highlights, "{title}");
            assert_eq!(bars.legend[0].contains("Bold"), highlights > 0, "{title}");
        }
    }

    #[test]
    fn a_detector_has_the_same_colour_in_the_bars_and_the_curves() {
        let mut findings = committed().expect("valid");
        findings.report.results.detectors[3].known_as = Some("mine".to_owned());
        let curves = panels(&findings)[0].draw(false);
        let bars = bars(&Headline::of(&findings));
        let rows: Vec<&Row> = bars.groups.iter().flat_map(|group| &group.rows).collect();
        assert_eq!(rows.len(), 3 * BARS_MAX);
        for row in rows {
            let line = curves.lines.iter().find(|line| line.tip == row.name).expect("a curve");
            assert_eq!(row.class, line.class, "{}", row.name);
        }
    }
}
