//! The tables with a row for each kind of network.

use phi_bench::results::RATES;

use super::bars::two_digits;
use super::kinds::{Kind, OnKind, Point};
use super::table::{Table, one_in};

/// The rate at which all detectors are shown side by side.
const RATE: f64 = 1e-3;

/// The name of phi's model in tables.
const PHI: &str = "phi";

pub(super) fn tables(kinds: &[Kind], is_own: bool) -> Vec<Table> {
    let Some(first) = kinds.first() else { return Vec::new() };
    let names = || first.detectors.iter().map(|one| one.detector.clone());
    // The columns about tuning mean nothing for a user's own recordings.
    let width = if is_own { 2 } else { 3 };
    let table = |[name, title, about]: [&'static str; 3],
                 columns: Vec<String>,
                 cell: &dyn Fn(&Kind, usize) -> Option<String>| {
        // Columns without any figure are left out.
        let has_figure = |column: &usize| kinds.iter().any(|kind| cell(kind, *column).is_some());
        let shown: Vec<usize> = (0..columns.len()).filter(has_figure).collect();
        let row = |kind: &Kind| {
            let cells = shown.iter().map(|it| cell(kind, *it).unwrap_or_else(|| "–".to_owned()));
            labels(kind, is_own).into_iter().take(width).chain(cells).collect()
        };
        let labels = ["kind of network", "recordings", "tuning saw this kind"].map(str::to_owned);
        let columns = shown.iter().filter_map(|column| columns.get(*column).cloned());
        let header = labels.into_iter().take(width).chain(columns).collect();
        let rows = kinds.iter().filter(|_| !shown.is_empty()).map(row).collect();
        Table { name, title: title.to_owned(), about: about.to_owned(), header, rows }
    };
    vec![
        table(
            [
                "kinds",
                "phi on each kind of network",
                "Detection time, divided by that of a fixed timeout with as many false alarms. \
                 Both have a threshold for this kind alone. Lower is better.",
            ],
            RATES.map(one_in).into(),
            &|kind, column| {
                let phi = kind.detectors.iter().find(|one| one.detector == PHI)?;
                over_constant(kind, phi, *RATES.get(column)?)
            },
        ),
        table(
            [
                "kinds rivals",
                "All detectors on each kind of network",
                "The same, at one false alarm in 1,000 heartbeats.",
            ],
            names().skip(1).collect(),
            &|kind, column| over_constant(kind, kind.detectors.get(column + 1)?, RATE),
        ),
        table(
            [
                "kinds shared",
                "One threshold for all kinds",
                "Intervals to notice a crash / false alarms in 10,000 heartbeats. The threshold \
                 gives 10 on average over the kinds. Other recordings have a threshold of \
                 their own.",
            ],
            names().collect(),
            &|kind, column| {
                let point = at(&kind.detectors.get(column)?.shared, RATE)?;
                Some(pair(point.periods, point.rate))
            },
        ),
        table(
            [
                "kinds shipped",
                "The defaults on each kind of network",
                "Intervals to notice a crash / false alarms in 10,000 heartbeats.",
            ],
            first.defaults.iter().map(|(name, _)| name.clone()).collect(),
            &|kind, column| kind.defaults.get(column).map(|(_, it)| pair(it.periods, it.rate)),
        ),
    ]
}

fn labels(kind: &Kind, is_own: bool) -> [String; 3] {
    let first = if is_own { "" } else { " known" };
    let set = if kind.is_elsewhere { " other" } else { first };
    let saw = kind.is_tuned.map_or("–", |is_tuned| if is_tuned { "yes" } else { "no" });
    [kind.name.clone(), format!("{}{set}", kind.recordings), saw.to_owned()]
}

fn at(points: &[Point], rate: f64) -> Option<&Point> {
    points.iter().find(|point| point.wanted == rate)
}

fn over_constant(kind: &Kind, one: &OnKind, rate: f64) -> Option<String> {
    let constant = at(&kind.detectors.first()?.own, rate)?;
    Some(format!("{:.2}", at(&one.own, rate)?.periods / constant.periods))
}

fn pair(periods: f64, rate: f64) -> String {
    format!("{} / {}", two_digits(periods), two_digits(rate * 1e4))
}
