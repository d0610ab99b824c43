//! Creates the HTML page and the pictures from templates.

use anyhow::{Context as _, Result};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment};
use phi_bench::results::{Recording, Report, Results};
use serde::Serialize;

use super::age::age;
use super::bars::bars;
use super::headline::Headline;
use super::scatter::{Panel, panels};
use super::table::Table;
use super::tables::tables;
use super::{Findings, Words};

/// The templates. Their text is escaped, except for finished pictures.
const TEMPLATES: [(&str, &str); 5] = [
    ("page.html", include_str!("templates/page.html")),
    ("bars.svg", include_str!("templates/bars.svg")),
    ("chart.svg", include_str!("templates/chart.svg")),
    ("accrual.svg", include_str!("templates/accrual.svg")),
    ("colours.css", include_str!("templates/colours.css")),
];

/// The data for the template `page.html`.
#[derive(Serialize)]
struct Page<'a> {
    /// Pictures as SVG, the last two for wide and narrow screens.
    bars: String,
    age: String,
    age_narrow: String,
    /// The pictures of all thresholds, each in both forms.
    panels: Vec<[String; 2]>,
    /// Whether the recordings give the bars anything to show.
    has_bars: bool,
    is_own: bool,
    #[serde(flatten)]
    words: &'a Words,
    tables: Vec<Table>,
}

/// Returns the page as HTML.
pub(super) fn page(findings: &Findings, words: &Words) -> Result<String> {
    let report = &findings.report;
    let mut tables = tables(findings, false);
    tables.push(recordings(&report.results));
    let both_forms = |panel: &Panel<'_>| Ok([chart(panel, false)?, chart(panel, true)?]);
    let page = Page {
        bars: headline(findings)?,
        age: by_age(report, false)?,
        age_narrow: by_age(report, true)?,
        panels: panels(findings).iter().map(both_forms).collect::<Result<_>>()?,
        has_bars: Headline::of(findings).verdict().is_some(),
        is_own: findings.is_own,
        words,
        tables,
    };
    render("page.html", &page)
}

/// Lists the recordings. Only those in the native format can say what is wrong with their network.
fn recordings(results: &Results) -> Table {
    let all = || results.known.iter().chain(&results.elsewhere);
    let has_kinds = all().any(|recording| !recording.kind.is_empty());
    let cells = |[name, kind, figures @ ..]: [String; 5]| -> Vec<String> {
        [name].into_iter().chain(has_kinds.then_some(kind)).chain(figures).collect()
    };
    let row = |recording: &Recording| {
        cells([
            recording.name.clone(),
            recording.kind.clone(),
            recording.period_s.to_string(),
            recording.heartbeats.to_string(),
            recording.outages.to_string(),
        ])
    };
    let header = ["recording", "what is wrong", "interval, s", "heartbeats", "outages"];
    Table {
        name: "recordings",
        title: "The recordings".to_owned(),
        about: String::new(),
        header: cells(header.map(str::to_owned)),
        rows: all().map(row).collect(),
    }
}

/// Returns the headline picture as SVG.
pub(super) fn headline(findings: &Findings) -> Result<String> {
    render("bars.svg", &bars(&Headline::of(findings)))
}

/// Returns the picture of all detectors at all thresholds as SVG.
pub(super) fn chart(panel: &Panel<'_>, narrow: bool) -> Result<String> {
    render("chart.svg", &panel.draw(narrow))
}

/// Returns the picture of detection time against the age of a peer as SVG.
pub(crate) fn by_age(report: &Report, narrow: bool) -> Result<String> {
    render("chart.svg", &age(&report.defaults, narrow))
}

/// Fills a template with data.
pub(super) fn render(template: &str, context: &impl Serialize) -> Result<String> {
    let mut templates = Environment::new();
    templates.set_auto_escape_callback(|_| AutoEscape::Html);
    for (name, text) in TEMPLATES {
        templates.add_template(name, text).with_context(|| name.to_owned())?;
    }
    let template = templates.get_template(template)?;
    Ok(template.render(Serde(context))?)
}
