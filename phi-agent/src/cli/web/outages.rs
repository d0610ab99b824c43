//! The document for the picture of past outages.

use std::time::Duration;

use jiff::tz::TimeZone;
use serde::Serialize;

use super::documents::json;
use crate::api::client::ApiClient;
use crate::diagnosis::past::{RowWords, all_rows, caveats, date, length, share};
use crate::views::outages::{OutagesView, Row, WallTime, path};
use crate::views::period::{Period, wall_now};

#[derive(Debug, Default, Serialize)]
struct Picture {
    /// The times at the beginning, the middle and the end of each bar.
    axis: Vec<String>,
    bars: Vec<Bar>,
    rows: Vec<Piece>,
    /// The part of each bar for which the rows may be incomplete.
    complete_from: f64,
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Bar {
    who: String,
    sums: String,
    unplanned_s: f64,
}

#[derive(Debug, Serialize)]
struct Piece {
    #[serde(flatten)]
    words: RowWords,
    kind: &'static str,
    /// The subjects on whose bars it lies, and its place there, from 0 to 1.
    bars: Vec<String>,
    begin: f64,
    end: f64,
}

/// Returns the picture of the last `days`, or one with only the error.
pub(super) async fn picture(client: &ApiClient, days: u8) -> String {
    let until = wall_now();
    let period = Period { since: until - Duration::from_hours(24) * days.into(), until };
    json(&match client.outages(None, period).await {
        Ok(view) => draw(&view, &TimeZone::system()),
        Err(error) => Picture { notes: vec![error.to_string()], ..Picture::default() },
    })
}

fn draw(view: &OutagesView, zone: &TimeZone) -> Picture {
    let whole = view.until - view.since;
    let place = |time: WallTime| (time - view.since).div_duration_f64(whole).min(1.0);
    let piece = |row: &Row| Piece {
        words: RowWords::new(row, zone),
        kind: match row.host {
            None => "unseen",
            Some(_) if row.planned => "planned",
            Some(_) => "outage",
        },
        bars: row.subjects().map(|(host, service)| path(host, service)).collect(),
        begin: place(row.from),
        end: place(row.until),
    };
    let bars = view.summary.iter().map(|sums| Bar {
        who: path(&sums.host, sums.service.as_ref()),
        sums: format!("{} up · {} unplanned", share(sums), length(sums.unplanned_s)),
        unplanned_s: sums.unplanned_s,
    });
    // Only the longer list can have lost rows.
    let longer = if view.unseen.len() > view.outages.len() { &view.unseen } else { &view.outages };
    let oldest = longer.first().filter(|_| view.left_out > 0);
    Picture {
        axis: [view.since, view.since + whole / 2, view.until].map(|time| date(time, zone)).into(),
        bars: bars.collect(),
        rows: all_rows(view).into_iter().map(piece).collect(),
        complete_from: oldest.map_or(0.0, |row| place(row.from)),
        notes: caveats(view),
    }
}
