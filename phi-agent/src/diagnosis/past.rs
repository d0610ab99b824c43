//! The words for past outages. The terminal and the web UI use the same ones.

use std::time::Duration;

use jiff::tz::TimeZone;
use phi_node::ident::Name;
use serde::Serialize;

use super::words::few;
use crate::views::outages::{OutagesView, Row, Summary, WallTime, path};

/// A row of the record, for people.
#[derive(Debug, Serialize)]
pub(crate) struct RowWords {
    pub(crate) who: String,
    pub(crate) from: String,
    pub(crate) until: String,
    pub(crate) length: String,
    pub(crate) why: String,
}

impl RowWords {
    pub(crate) fn new(row: &Row, zone: &TimeZone) -> Self {
        let day = |time: WallTime| zone.to_datetime(time.timestamp()).date();
        let until = if day(row.until) == day(row.from) {
            zone.to_datetime(row.until.timestamp()).strftime("%H:%M:%S").to_string()
        } else {
            date(row.until, zone)
        };
        let at_least = if row.from_is_bound || row.until_is_bound { "≥ " } else { "" };
        let times = if row.count > 1 { format!("{} times: ", row.count) } else { String::new() };
        let planned = if row.planned && row.host.is_some() { "planned: " } else { "" };
        let services: Vec<&str> = row.services.iter().map(Name::as_str).collect();
        let with =
            if services.is_empty() { String::new() } else { format!("; with {}", few(&services)) };
        Self {
            who: row
                .host
                .as_ref()
                .map_or_else(|| "(not seen)".to_owned(), |host| path(host, row.service.as_ref())),
            from: date(row.from, zone) + if row.from_is_bound { " or earlier" } else { "" },
            until: match (row.until_is_bound, row.ongoing) {
                (true, _) => format!("{until} or later"),
                (false, true) => "ongoing".to_owned(),
                (false, false) => until,
            },
            length: format!("{at_least}{}", length(row.length.as_secs_f64())),
            why: format!("{times}{planned}{}{with}", row.why),
        }
    }
}

/// Returns the outages and the unseen time in one list, the oldest first.
pub(crate) fn all_rows(view: &OutagesView) -> Vec<&Row> {
    let mut rows: Vec<&Row> = view.unseen.iter().chain(&view.outages).collect();
    rows.sort_by_key(|row| row.from);
    rows
}

pub(crate) fn date(time: WallTime, zone: &TimeZone) -> String {
    zone.to_datetime(time.timestamp()).strftime("%b %e %H:%M:%S").to_string()
}

/// Formats a time in seconds with its two largest units.
pub(crate) fn length(seconds: f64) -> String {
    if seconds > 0.0 && seconds < 1.0 {
        return format!("{:.1} s", seconds.max(0.1));
    }
    let whole = Duration::try_from_secs_f64(seconds.round()).unwrap_or_default().as_secs();
    let pair = |large: u64, unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{large} {unit}"),
        _ => format!("{large} {unit} {small} {small_unit}"),
    };
    match whole {
        ..120 => format!("{whole} s"),
        120..3_600 => pair(whole / 60, "min", whole % 60, "s"),
        3_600..172_800 => pair(whole / 3_600, "h", whole / 60 % 60, "min"),
        172_800.. => pair(whole / 86_400, "days", whole / 3_600 % 24, "h"),
    }
}

/// Returns the share of the seen time in which a subject was up. It is rounded down, so that an
/// outage never gives 100 %.
pub(crate) fn share(summary: &Summary) -> String {
    let percent = |share: f64| format!("{:.3} %", (share * 1e5).floor() / 1e3);
    summary.up_share.map_or_else(|| "not seen".to_owned(), percent)
}

/// Returns what a reader must know about the limits of an answer.
pub(crate) fn caveats(view: &OutagesView) -> Vec<String> {
    let (name, all) = (&view.name, length((view.until - view.since).as_secs_f64()));
    let mut lines = vec![if view.unseen_s > 0.0 {
        let unseen = length(view.unseen_s);
        format!("{name} did not see {unseen} of these {all}. Another host may know more.")
    } else {
        format!("{name} saw all of these {all}.")
    }];
    if view.left_out > 0 {
        let count = view.left_out;
        lines.push(format!("{count} older rows are not shown, but the sums include them."));
    }
    lines.extend(view.gap.as_deref().map(gap));
    lines
}

pub(crate) fn gap(why: &str) -> String {
    format!("The record of outages has a gap, because this host cannot save it: {why}")
}
