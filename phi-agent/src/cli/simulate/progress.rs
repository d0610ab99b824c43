//! Shows how far a simulation has come, on standard error if that is a terminal.

use std::fmt::Write;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressState, ProgressStyle};
use phi_node::internal::sim::Scenario;

const RUNS: &str = "{bar:40} {pos}/{len} runs, {eta} left";
const REDRAW: Duration = Duration::from_millis(250);

/// Returns a bar that counts finished runs.
pub(super) fn of_runs(count: u64) -> ProgressBar {
    ProgressBar::new(count).with_style(style(RUNS))
}

/// The same with the simulated time, because one run of a large cluster can take minutes.
pub(super) fn of_scenario(scenario: &Scenario, count: u64) -> ProgressBar {
    let progress = scenario.progress.clone();
    let simulated = move |_: &ProgressState, out: &mut dyn Write| {
        let seconds = Duration::from_secs(progress.simulated().as_secs());
        let _ = write!(out, "{}", humantime::format_duration(seconds));
    };
    let runs = if count > 1 { RUNS } else { "{elapsed} so far" };
    let style = style(&format!("{runs}; {{simulated}} simulated")).with_key("simulated", simulated);
    let bar = ProgressBar::new(count).with_style(style);
    bar.enable_steady_tick(REDRAW);
    bar
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar())
}
