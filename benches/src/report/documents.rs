//! Goal: the documents show the committed results.
//!
//! Method: make all pictures and tables again, and compare. `PHI_ACCEPT_DOCUMENTS=1 cargo test -p
//! phi-bench documents` writes them instead.

use std::fs;
use std::path::Path;

use super::bars::two_digits;
use super::kinds::Kind;
use super::page::{by_age, chart, headline};
use super::scatter::panels;
use super::tables::tables;
use super::{Findings, accrual, committed};

/// The documents with tables. Each table is between `<!-- table: NAME -->` and `<!-- end -->`. The
/// second part says whether it only has the detectors that people know.
const DOCUMENTS: [(&str, bool); 2] = [("README.md", true), ("docs/results.md", false)];

#[test]
fn documents_show_the_committed_results() {
    let findings = committed().expect("valid");
    let report = &findings.report;
    let long = include_str!("../../results/long.json");
    let long: Findings = serde_json::from_str(long).expect("valid");
    let mut files = vec![
        ("docs/headline.svg", headline(&findings).expect("drawable")),
        ("docs/tradeoff.svg", tradeoff(&findings)),
        ("docs/age.svg", by_age(report, false).expect("drawable")),
        ("docs/accrual.svg", accrual::draw().expect("legal")),
    ];
    for (name, known) in DOCUMENTS {
        let mut text = read(name);
        for table in tables(&findings, known) {
            text = with_table(&text, table.name, &table.markdown());
        }
        for table in tables(&long, true) {
            text = with_table(&text, &format!("long {}", table.name), &table.markdown());
        }
        files.push((name, text));
    }
    for (name, text) in files {
        // Many viewers of SVG know no CSS variables, and would draw all in black.
        assert!(!text.contains("var(--"), "{name}");
        if std::env::var_os("PHI_ACCEPT_DOCUMENTS").is_some() {
            fs::write(path(name), &text).expect("writable");
        }
        let advice = "set PHI_ACCEPT_DOCUMENTS=1 to write this file again";
        assert!(read(name) == text, "{name} does not show the committed results: {advice}");
    }
}

/// Goal: the front page of phi-core has the benchmark's figures for its presets.
#[test]
fn the_documents_of_phi_core_have_the_same_figures() {
    let findings = committed().expect("valid");
    let page = read("../phi-core/src/lib.rs").replace("\n//! ", " ");
    let presets = &findings.report.defaults[..3];
    let [quick, patient, fixed] = [0, 1, 2]
        .map(|place| format!("{:.1}", presets[place].elsewhere.expect("measured").rate * 1e4));
    let is_5g = |kind: &&Kind| kind.is_elsewhere && kind.name.starts_with("5G");
    let on_5g = &findings.kinds.iter().find(is_5g).expect("measured").defaults;
    let [quick_5g, patient_5g, fixed_5g] = [0, 1, 2].map(|it| two_digits(on_5g[it].1.rate * 1e4));
    let recordings = findings.report.results.elsewhere.len();
    for wanted in [
        format!("| false alarms in 10,000 heartbeats | {quick} | {patient} |"),
        format!("means over {recordings} recordings that were not used for tuning"),
        format!("On 5G alone, the presets have {quick_5g} and {patient_5g}."),
        format!("A fixed timeout of 5 intervals has {fixed}, and {fixed_5g} on 5G."),
    ] {
        assert!(page.contains(&wanted), "phi-core/src/lib.rs must say: {wanted}");
    }
}

/// Goal: on the recordings that nothing was tuned on, each preset is both faster and more accurate
/// than the defaults that the README compares it with.
#[test]
fn the_presets_beat_the_defaults_of_others() {
    let defaults = committed().expect("valid").report.defaults;
    let cost = |name: &str| {
        let found = defaults.iter().find(|detector| detector.name.ends_with(name));
        found.and_then(|detector| detector.elsewhere).expect("measured")
    };
    for names in [["responsive", "Akka"], ["new", "chitchat"], ["new", "Cassandra"]] {
        let [ours, theirs] = names.map(cost);
        assert!(ours.periods < theirs.periods && ours.rate < theirs.rate, "{names:?}");
    }
}

/// Returns the pictures of all thresholds as one, below each other.
fn tradeoff(findings: &Findings) -> String {
    let (mut width, mut top, mut parts) = (0.0, 0.0, Vec::new());
    for panel in panels(findings) {
        let svg = chart(&panel, false).expect("drawable");
        parts.push(format!("<g transform=\"translate(0 {top})\">\n{svg}\n</g>\n"));
        let drawn = panel.draw(false);
        (width, top) = (drawn.width, top + drawn.height + 10.0);
    }
    format!(
        "<svg viewBox=\"0 0 {width} {top}\" width=\"{width}\" height=\"{top}\" \
         xmlns=\"http://www.w3.org/2000/svg\">\n{}</svg>",
        parts.concat()
    )
}

/// Returns a document with this table at its place, if it has one.
fn with_table(text: &str, name: &str, table: &str) -> String {
    let start = format!("<!-- table: {name} -->\n");
    let Some((before, rest)) = text.split_once(&start) else { return text.to_owned() };
    let (_, after) = rest.split_once("<!-- end -->").expect("a table has an end");
    format!("{before}{start}\n{table}\n<!-- end -->{after}")
}

fn path(name: &str) -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(path(name)).unwrap_or_default()
}
