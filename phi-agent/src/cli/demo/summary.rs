//! The result of the demo, as a small table.

use comfy_table::{Table, presets};

use super::reactions::Figures;
use crate::cli::terminal::length;

pub(super) fn text(figures: &Figures) -> String {
    let time = |seconds: Option<f64>| seconds.map_or_else(|| "–".to_owned(), length);
    let Figures { killed, paused, restarted, hung_service, .. } = figures;
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    table.add_row(["all agents up", &format!("after {}", time(figures.full_view_s))]);
    table.add_row([
        "killed",
        &format!("first suspected after {}", time(killed.first_suspected_s)),
        &format!(
            "reported down by {} agents: first after {}, median {}, last {}",
            killed.observers,
            time(killed.first_s),
            time(killed.median_s),
            time(killed.last_s)
        ),
    ]);
    table.add_row([
        "paused for 1 s",
        &format!("suspected by {} agents", paused.suspected_by),
        &format!("reported down by {} agents", paused.down_by),
    ]);
    table.add_row([
        "started again",
        &format!("reported up by {} agents", restarted.seen_up_by),
        &format!("last after {}", time(restarted.last_s)),
    ]);
    table.add_row([
        "service hung",
        &format!("reported down by {} agents", hung_service.down_by),
        &format!("last after {}", time(hung_service.last_s)),
    ]);
    table.add_row([
        "false alarms",
        &figures.false_alarms.to_string(),
        "about agents that were neither killed nor paused",
    ]);
    format!("\n{table}")
}
