//! Creates the HTML page and the pictures from templates.

use anyhow::{Context as _, Result};
use minijinja::value::Serde;
use minijinja::{AutoEscape, Environment};
use phi_bench::results::{Recording, Report};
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
    recordings: Vec<&'a Recording>,
}

/// Returns the page as HTML.
pub(super) fn page(findings: &Findings, words: &Words) -> Result<String> {
    let report = &findings.report;
    let results = &report.results;
    let both_forms = |panel: &Panel<'_>| Ok([chart(panel, false)?, chart(panel, true)?]);
    let page = Page {
        bars: headline(findings)?,
        age: by_age(report, false)?,
        age_narrow: by_age(report, true)?,
        panels: panels(findings).iter().map(both_forms).collect::<Result<_>>()?,
        has_bars: Headline::of(findings).verdict().is_some(),
        is_own: findings.is_own,
        words,
        tables: tables(findings, false),
        recordings: results.known.iter().chain(&results.elsewhere).collect(),
    };
    render("page.html", &page)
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
