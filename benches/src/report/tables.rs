//! The tables of a comparison, for the page and for the documents.

use phi_bench::results::{At, Cost, Defaults, Detector, Estimate, RATES, Recording};

use super::bars::two_digits;
use super::headline::Headline;
use super::scheduled::Scheduled;
use super::table::{Table, one_in};
use super::{Findings, judged_recordings, kind_tables, restarts};
use crate::compare::{Comparison, Judged};
use crate::mistakes::Quality;

/// The columns of the table of defaults.
const SHIPPED: [&str; 5] = [
    "detector",
    "intervals to notice",
    "false alarms in 10,000",
    "other networks: intervals",
    "false alarms",
];

const OVER_CONSTANT: &str = "Divided by that of a fixed timeout with as many false alarms. Both \
    have one threshold for all these networks. In parentheses are 95 % intervals.";

const ACCURACY: &str = "As Chen, Toueg and Aguilera define them: mistakes in 10,000 intervals / \
    mean duration of a mistake in intervals / query accuracy. The columns are rates of false \
    alarms.";

/// The cell of a detector that needs a schedule, if a recording keeps none.
const UNFAIR: &str = "†";
const UNFAIR_NOTE: &str =
    " † This detector needs a fixed schedule, and a sender in these recordings drifts off its own.";

/// The detectors of some tables, and the recordings behind their figures.
#[derive(Clone, Copy)]
struct Scope<'a> {
    detectors: &'a [&'a Detector],
    /// The last row counts these.
    recordings: &'a [Recording],
    /// These must keep their schedule, if a detector needs one.
    depends_on: &'a [Recording],
    scheduled: &'a Scheduled,
}

impl<'a> Scope<'a> {
    const fn new(
        detectors: &'a [&'a Detector],
        recordings: &'a [Recording],
        scheduled: &'a Scheduled,
    ) -> Self {
        Self { detectors, recordings, depends_on: recordings, scheduled }
    }
}

/// Returns all tables. If `known` is set, they only have the detectors that people know.
pub(super) fn tables(findings: &Findings, known: bool) -> Vec<Table> {
    let Findings { report, kinds, without_outage_rule, is_own, scheduled, judged, .. } = findings;
    let results = &report.results;
    let detectors = results.detectors.iter().filter(|one| !known || one.known_as.is_some());
    let detectors: Vec<&Detector> = detectors.collect();
    let on = |recordings| Scope::new(&detectors, recordings, scheduled);
    let first = if *is_own { "your recordings" } else { "the known networks" };
    let last = if results.elsewhere.is_empty() { first } else { "other networks" };
    let both = [&results.known[..], &results.elsewhere].concat();
    let all = [
        shipped_table(findings),
        restarts::table(&findings.restarts),
        rated(
            "taken",
            "Thresholds taken to other networks",
            &format!(
                "False alarms on other networks, divided by the wanted ones. Thresholds were \
                 chosen on {first}. In parentheses are 95 % intervals."
            ),
            Scope { depends_on: &both, ..on(&results.elsewhere) },
            |one| one.taken.iter().map(|taken| (taken.rate, estimate(taken.times, 1))).collect(),
        ),
        rated(
            "unseen",
            "Detection time on other networks",
            OVER_CONSTANT,
            on(&results.elsewhere),
            |one| over_constant(&one.elsewhere),
        ),
        rated(
            "known",
            &format!("Detection time on {first}"),
            OVER_CONSTANT,
            on(&results.known),
            |one| over_constant(&one.known),
        ),
        rated(
            "times",
            "Detection time in heartbeat intervals",
            &format!("On {first}: the mean, and the time after which 99 % are noticed."),
            on(&results.known),
            |one| times(&one.known),
        ),
        rated(
            "mistakes",
            &format!("Mistakes on {last}"),
            ACCURACY,
            on(judged_recordings(results)),
            |one| mistakes(judged, one),
        ),
        rated(
            "missed",
            "Outages missed",
            "Outages that ended before the timeout, with the threshold for each rate.",
            Scope { depends_on: &both, ..on(&[]) },
            |one| missed([(&one.known, &results.known), (&one.elsewhere, &results.elsewhere)]),
        ),
    ];
    let headline = Headline::of(findings).table(without_outage_rule);
    let all = [headline].into_iter().chain(kind_tables::tables(kinds, *is_own)).chain(all);
    let on_schedule = if known { Vec::new() } else { scheduled_tables(scheduled, first) };
    all.chain(on_schedule).filter(|table| !table.rows.is_empty()).collect()
}

/// Returns the tables for the recordings that keep their schedule.
fn scheduled_tables(scheduled: &Scheduled, first: &str) -> Vec<Table> {
    let Some(Comparison { results, judged }) = &scheduled.comparison else { return Vec::new() };
    let detectors: Vec<&Detector> = results.detectors.iter().collect();
    let on = |recordings| Scope::new(&detectors, recordings, scheduled);
    let last = if results.elsewhere.is_empty() { first } else { "other networks" };
    vec![
        rated(
            "scheduled unseen",
            "Detection time on other networks that keep their schedule",
            OVER_CONSTANT,
            on(&results.elsewhere),
            |one| over_constant(&one.elsewhere),
        ),
        rated(
            "scheduled known",
            &format!("Detection time on {first} that keep their schedule"),
            OVER_CONSTANT,
            on(&results.known),
            |one| over_constant(&one.known),
        ),
        rated(
            "scheduled mistakes",
            &format!("Mistakes on {last} that keep their schedule"),
            ACCURACY,
            on(judged_recordings(results)),
            |one| mistakes(judged, one),
        ),
    ]
}

fn shipped_table(findings: &Findings) -> Table {
    let results = &findings.report.results;
    let columns = if results.elsewhere.is_empty() { 3 } else { SHIPPED.len() };
    let outages = Some(outages(&results.known) + outages(&results.elsewhere)).filter(|it| *it > 0);
    let header = SHIPPED.into_iter().take(columns).chain(outages.map(|_| "outages missed"));
    Table {
        name: "shipped",
        title: "What the defaults cost".to_owned(),
        about: "From the first heartbeat on. Means, and medians in parentheses. Each kind of \
                network has the same weight."
            .to_owned(),
        header: header.map(str::to_owned).collect(),
        rows: findings.report.defaults.iter().map(|one| shipped(one, outages)).collect(),
    }
}

impl Table {
    /// Returns the table in Markdown.
    pub(crate) fn markdown(&self) -> String {
        let line = |cells: &[String]| format!("| {} |\n", cells.join(" | "));
        let rule = format!("|---|{}\n", "---:|".repeat(self.header.len().saturating_sub(1)));
        let rows: String = self.rows.iter().map(|row| line(row)).collect();
        format!("{}{rule}{rows}", line(&self.header))
    }
}

/// Returns a table with a column for each rate. Detectors without any figure are left out. If not
/// all `recordings` count at each rate, the last row says how many do.
fn rated(
    name: &'static str,
    title: &str,
    about: &str,
    Scope { detectors, recordings, depends_on, scheduled }: Scope<'_>,
    cells: impl Fn(&Detector) -> Vec<(f64, String)>,
) -> Table {
    let mut rates: Vec<f64> =
        detectors.iter().flat_map(|one| cells(one)).map(|(rate, _)| rate).collect();
    rates.sort_by(|a, b| b.total_cmp(a));
    rates.dedup();
    let is_fair = |one: &&Detector| scheduled.is_fair(one, depends_on);
    let note = if detectors.iter().all(is_fair) { "" } else { UNFAIR_NOTE };
    let row = |one: &&Detector| {
        let cells = cells(one);
        let cell = |rate: &f64| {
            if !is_fair(one) {
                return UNFAIR.to_owned();
            }
            let found = cells.iter().find(|(other, _)| other == rate);
            found.map_or_else(|| "–".to_owned(), |(_, text)| text.clone())
        };
        let row = [one.short_name().to_owned()].into_iter().chain(rates.iter().map(cell)).collect();
        (!cells.is_empty()).then_some(row)
    };
    let counts = rates.iter().map(|rate| {
        recordings.iter().filter(|it| it.rarest_rate.is_some_and(|it| it <= *rate)).count()
    });
    let counted = counts.clone().any(|count| count < recordings.len()).then(|| {
        let counts = counts.map(|count| format!("{count} of {}", recordings.len()));
        ["recordings that count".to_owned()].into_iter().chain(counts).collect()
    });
    Table {
        name,
        title: title.to_owned(),
        about: format!("{about}{note}"),
        header: ["detector".to_owned()]
            .into_iter()
            .chain(rates.iter().copied().map(one_in))
            .collect(),
        rows: detectors.iter().filter_map(row).chain(counted).collect(),
    }
}

fn shipped(one: &Defaults, outages: Option<u64>) -> Vec<String> {
    let cells = |cost: &Cost| {
        let time = format!("{:.1} ({:.1})", cost.periods, cost.periods_median);
        [time, format!("{:.1}", cost.rate * 1e4)]
    };
    let costs = || one.known.iter().chain(&one.elsewhere);
    let missed: u64 = costs().map(|cost| cost.outages_missed).sum();
    let missed = outages.map(|all| format!("{missed} of {all}"));
    [one.name.clone()].into_iter().chain(costs().flat_map(cells)).chain(missed).collect()
}

pub(super) fn outages(recordings: &[Recording]) -> u64 {
    recordings.iter().map(|recording| recording.outages).sum()
}

/// Returns for each rate the missed outages in the sets that have a threshold for it.
fn missed(sets: [(&[At], &[Recording]); 2]) -> Vec<(f64, String)> {
    let cell = |rate: f64| {
        let counts = sets.iter().filter_map(|(all, recordings)| {
            Some((all.iter().find(|at| at.rate == rate)?.outages_missed, outages(recordings)))
        });
        let (missed, all) = counts.fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
        (all > 0).then(|| (rate, format!("{missed} of {all}")))
    };
    RATES.into_iter().filter_map(cell).collect()
}

fn over_constant(at: &[At]) -> Vec<(f64, String)> {
    at.iter().map(|at| (at.rate, estimate(at.over_constant, 2))).collect()
}

fn times(at: &[At]) -> Vec<(f64, String)> {
    let text = |at: &At| format!("{} / {}", two_digits(at.periods), two_digits(at.periods_p99));
    at.iter().map(|at| (at.rate, text(at))).collect()
}

fn mistakes(judged: &[Judged], detector: &Detector) -> Vec<(f64, String)> {
    let text = |at: &Quality| {
        let rate = two_digits(at.mistake_rate * 1e4);
        let duration = match at.mistake_periods {
            None => return "no mistake".to_owned(),
            Some(..0.01) => "below 0.01".to_owned(),
            Some(periods) => format!("{periods:.2}"),
        };
        // Two digits after the nines, and no more than the recordings can show.
        let decimals = (-(1.0 - at.query_accuracy).log10().floor() - 1.0).clamp(1.0, 6.0) as usize;
        format!("{rate} / {duration} / {:.decimals$} %", at.query_accuracy * 100.0)
    };
    let own = judged.iter().filter(|it| it.name == detector.name).flat_map(|it| &it.accuracy);
    own.map(|at| (at.rate, text(at))).collect()
}

/// Formats a figure with its interval, like `0.74 (0.55 to 0.98)`.
fn estimate(estimate: Estimate, decimals: usize) -> String {
    let text = |value: f64| {
        let decimals = if value >= 10.0 { 0 } else { decimals };
        format!("{value:.decimals$}")
    };
    let value = text(estimate.value);
    match estimate.interval {
        Some([low, high]) if low < high => format!("{value} ({} to {})", text(low), text(high)),
        _ => value,
    }
}
