//! The results of simulations, for people and for programs.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use phi_node::internal::sim::{
    Moment, NAMED, Outcome, Scenario, Violation, faults, random_faults, safeguard_names,
};

use crate::cli::terminal::length;

/// The most runs whose findings are printed.
const SHOWN_MAX: usize = 5;

/// Returns an outcome as one line of JSON.
pub(super) fn json(outcome: &Outcome) -> String {
    serde_json::to_string(outcome).unwrap_or_default()
}

/// Lists the shipped scenarios, the faults and the safeguards.
pub(super) fn list() -> String {
    let mut text = "Scenarios (--scenario NAME):\n".to_owned();
    for named in NAMED {
        let title = Scenario::parse(named.name, named.text)
            .map_or_else(|error| error.to_string(), |scenario| scenario.title);
        line(&mut text, format_args!("  {:20} {title}", named.name));
    }
    text += "  (none)               random faults of many kinds\n\nFaults of a scenario file:\n";
    for kind in faults() {
        line(&mut text, format_args!("  {:16} {}", kind.name, kind.meaning));
    }
    text += "\nSafeguards (--without NAME):\n";
    for name in safeguard_names() {
        line(&mut text, format_args!("  {name}"));
    }
    text
}

/// Summarises all runs.
pub(super) fn summary(outcomes: &[Outcome], took: Duration) -> String {
    let mut text = String::new();
    let Some(first) = outcomes.first() else { return text };
    let simulated: f64 = outcomes.iter().map(|outcome| outcome.simulated_s).sum();
    let runs = match outcomes {
        [one] => format!("seed {}", one.seed),
        many => format!("{} seeds", many.len()),
    };
    let sizes = || outcomes.iter().map(|outcome| outcome.nodes);
    let members = match sizes().min().zip(sizes().max()) {
        Some((least, most)) if least < most => format!("{least} to {most}"),
        Some(_) | None => first.nodes.to_string(),
    };
    let speed = if took.is_zero() {
        String::new()
    } else {
        let times = simulated / took.as_secs_f64();
        format!("; took {:.1} s, {times:.0} times faster than real time", took.as_secs_f64())
    };
    line(
        &mut text,
        format_args!(
            "{}: {runs}, {members} members, {} simulated{speed}",
            first.scenario,
            length(simulated)
        ),
    );
    detection(&mut text, outcomes);
    let sum = |figure: fn(&Outcome) -> u64| outcomes.iter().map(figure).sum::<u64>();
    line(
        &mut text,
        format_args!(
            "false alarms       {} down, {} suspect (members that ran and could be reached)",
            sum(|outcome| outcome.false_downs),
            sum(|outcome| outcome.false_suspects),
        ),
    );
    let incidents = sum(|outcome| outcome.false_down_incidents);
    line(&mut text, format_args!("wrong verdicts     {incidents} (each incident counted once)"));
    let traffic = outcomes.iter().map(|o| o.bytes_per_node_s * o.simulated_s).sum::<f64>();
    line(
        &mut text,
        format_args!("traffic            {:.0} B/s for each member", traffic / simulated),
    );
    line(
        &mut text,
        format_args!(
            "network            {} sent, {} lost, {} cut off, {} held, {} duplicated, {} damaged",
            sum(|outcome| outcome.network.sent),
            sum(|outcome| outcome.network.lost),
            sum(|outcome| outcome.network.cut),
            sum(|outcome| outcome.network.held),
            sum(|outcome| outcome.network.duplicated),
            sum(|outcome| outcome.network.flipped + outcome.network.truncated),
        ),
    );
    let occurred: Vec<String> =
        occurred(outcomes).iter().map(|(fault, count)| format!("{fault} {count}")).collect();
    line(&mut text, format_args!("faults             {}", occurred.join(", ")));
    waits(&mut text, outcomes);
    // A checker that is always excused proves nothing.
    times(&mut text, "checkers in force", outcomes.iter().map(|outcome| &outcome.in_force_s));
    times(&mut text, "excuses", outcomes.iter().map(|outcome| &outcome.excused_s));
    if let [one] = outcomes {
        line(&mut text, format_args!("trace              {}", one.trace));
    }
    text
}

/// Prints how often each rule decided how long a verdict had to wait, the most frequent first.
fn waits(text: &mut String, outcomes: &[Outcome]) {
    let mut sums: BTreeMap<&str, u64> = BTreeMap::new();
    for (reason, count) in outcomes.iter().flat_map(|outcome| &outcome.waits) {
        *sums.entry(reason).or_default() += count;
    }
    let mut sums = Vec::from_iter(sums);
    sums.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let sums: Vec<String> =
        sums.iter().map(|(reason, count)| format!("{reason} {count}")).collect();
    line(text, format_args!("waits              {}", sums.join(", ")));
}

/// Prints the total time of each checker, or of each excuse, in all `runs`.
fn times<'a>(
    text: &mut String,
    title: &str,
    runs: impl Iterator<Item = &'a BTreeMap<&'static str, f64>>,
) {
    let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
    for (name, seconds) in runs.flatten() {
        *sums.entry(name).or_default() += seconds;
    }
    let shown = |(name, seconds): (&str, f64)| {
        let time = if seconds > 0.0 { length(seconds) } else { "never".to_owned() };
        format!("{name} {time}")
    };
    let times: Vec<String> = sums.into_iter().map(shown).collect();
    // Only scripts have excuses.
    if !times.is_empty() {
        line(text, format_args!("{title:18} {}", times.join(", ")));
    }
}

/// Counts how often each fault occurred in all runs.
fn occurred(outcomes: &[Outcome]) -> BTreeMap<&'static str, u64> {
    let mut occurred = BTreeMap::new();
    for (fault, count) in outcomes.iter().flat_map(|outcome| &outcome.occurred) {
        *occurred.entry(*fault).or_default() += count;
    }
    occurred
}

/// Returns the random faults and the effects of the network that never occurred.
pub(super) fn missing(outcomes: &[Outcome]) -> Vec<&'static str> {
    let occurred = occurred(outcomes);
    let faults = random_faults().filter(|fault| !occurred.contains_key(fault));
    let did = |count: fn(&Outcome) -> u64| outcomes.iter().any(|outcome| count(outcome) > 0);
    let effects = [
        ("lost datagrams", did(|outcome| outcome.network.lost)),
        ("datagrams cut off", did(|outcome| outcome.network.cut)),
        ("datagrams held", did(|outcome| outcome.network.held)),
        ("duplicates", did(|outcome| outcome.network.duplicated)),
        ("reordering", did(|outcome| outcome.network.reordered)),
        ("flipped bits", did(|outcome| outcome.network.flipped)),
        ("truncation", did(|outcome| outcome.network.truncated)),
        ("full sockets", did(|outcome| outcome.socket_drops)),
        ("refusals", did(|outcome| outcome.refusals)),
    ];
    faults.chain(effects.into_iter().filter(|(_, did)| !did).map(|(name, _)| name)).collect()
}

/// Prints how long the deaths of each fault stayed unnoticed.
fn detection(text: &mut String, outcomes: &[Outcome]) {
    let mut by_fault: BTreeMap<&str, (Vec<f64>, usize)> = BTreeMap::new();
    for death in outcomes.iter().flat_map(|outcome| &outcome.deaths) {
        let (times, deaths) = by_fault.entry(death.fault).or_default();
        *deaths += 1;
        times.extend(death.last_s());
    }
    for (fault, (mut times, deaths)) in by_fault {
        times.sort_by(f64::total_cmp);
        let range = match range(&times).map(|range| range.map(length)) {
            Some([median, most, max]) => format!("{median} [{most}] {max}"),
            None => "never".to_owned(),
        };
        line(
            text,
            format_args!(
                "last to notice     {fault}: {range} (all members noticed {} of {deaths})",
                times.len()
            ),
        );
    }
}

/// Returns the median, the 95 % quantile and the maximum of sorted values.
pub(super) fn range(sorted: &[f64]) -> Option<[f64; 3]> {
    let last = sorted.len().checked_sub(1)?;
    let at = |part: usize| sorted.get((sorted.len() * part / 100).min(last)).copied();
    Some([at(50)?, at(95)?, at(100)?])
}

/// Prints findings, with the command that repeats each run.
pub(super) fn findings(failed: &[&Outcome], replay: impl Fn(&Outcome) -> String) -> String {
    let mut text = String::new();
    for outcome in failed.iter().take(SHOWN_MAX) {
        line(&mut text, format_args!("\nseed {}:", outcome.seed));
        for Violation { at, checker, text: what, .. } in &outcome.findings {
            line(&mut text, format_args!("  at {:.3} s  {checker}: {what}", at.as_secs_f64()));
        }
        line(&mut text, format_args!("  replay: {}", replay(outcome)));
    }
    if failed.len() > SHOWN_MAX {
        let seeds: Vec<String> =
            failed.iter().skip(SHOWN_MAX).map(|outcome| outcome.seed.to_string()).collect();
        line(&mut text, format_args!("\nseeds with more findings: {}", seeds.join(", ")));
    }
    text
}

/// Prints everything that happened in a run.
pub(super) fn story(story: &[Moment]) -> String {
    let mut text = String::new();
    for moment in story {
        match moment {
            Moment::Fault { at, text: what } => {
                line(&mut text, format_args!("{:10.3} s  {what}", seconds(*at)));
            }
            Moment::Change(change) => line(
                &mut text,
                format_args!(
                    "{:10.3} s    n{} reports n{} {} ({})",
                    seconds(change.at),
                    change.observer,
                    change.subject,
                    change.state.as_str(),
                    change.incarnation,
                ),
            ),
        }
    }
    text
}

fn seconds(at: phi_core::Timestamp) -> f64 {
    Duration::from_nanos(at.as_nanos()).as_secs_f64()
}

fn line(text: &mut String, what: std::fmt::Arguments<'_>) {
    let _never_fails = writeln!(text, "{what}");
}
