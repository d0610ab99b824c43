//! Notices stamps in several time zones, whose difference would look like an outage.

use super::log::{Beat, Warnings};
use super::names::is_in;

const SECOND_NS: i64 = 1_000_000_000;
const HOUR_NS: i64 = 3_600 * SECOND_NS;

/// The least and the greatest difference between two zones.
const DIFFERENCE_NS_MIN: i64 = HOUR_NS / 4;
const DIFFERENCE_NS_MAX: i64 = 26 * HOUR_NS;

/// With a longer period, many real outages last whole hours.
const PERIOD_NS_MAX: i64 = 60 * SECOND_NS;

/// The zones of the stamps in one table.
#[derive(Default)]
pub(super) struct Zones {
    /// The zone and the time of the last stamp.
    last: Option<(String, i64)>,
    /// About the first change of zone that may have moved the times.
    pub(super) doubt: Option<String>,
}

impl Zones {
    /// Adds the stamp `text`, which is in `zone` and was read as `at_ns`.
    pub(super) fn add(&mut self, text: &str, zone: &str, at_ns: i64) {
        let (last_zone, last_ns) = self.last.get_or_insert_with(|| (zone.to_owned(), at_ns));
        let jump_ns = at_ns.saturating_sub(std::mem::replace(last_ns, at_ns));
        if zone == last_zone {
            return;
        }
        let is_uncertain = !(has_offset(zone) && has_offset(last_zone));
        if is_uncertain && jump_ns.saturating_abs() >= DIFFERENCE_NS_MIN && self.doubt.is_none() {
            self.doubt = Some(format!(
                "the time zone changes from {} to {} at `{text}`, and the time jumps by {:+.2} h.\n\
                 Give all stamps an offset such as +01:00. If they all show the same clock, remove \
                 their zones",
                in_words(last_zone),
                in_words(zone),
                jump_ns as f64 / HOUR_NS as f64
            ));
        }
        zone.clone_into(last_zone);
    }
}

/// Warns of the first silence that lasts whole hours, as if stamps without a zone had changed it.
pub(super) fn warn_of_whole_hours(beats: &[Beat], period_ns: i64, warnings: &mut Warnings) {
    let hours = |(before, beat): (&Beat, &Beat)| {
        let jump_ns = beat.at_ns - before.at_ns - period_ns;
        let hours = (jump_ns + HOUR_NS / 2) / HOUR_NS;
        let is_whole = (jump_ns - hours * HOUR_NS).abs() < (period_ns / 2).min(SECOND_NS);
        // Skipped numbers show that the time has really passed.
        let is_next = beat.number == before.number + 1;
        (hours > 0 && jump_ns <= DIFFERENCE_NS_MAX && is_whole && is_next)
            .then_some((beat.line, hours))
    };
    let mut pairs = beats.iter().zip(beats.iter().skip(1)).filter(|_| period_ns < PERIOD_NS_MAX);
    if let Some((line, hours)) = pairs.find_map(hours) {
        warnings.add(format_args!(
            "line {line}: the time jumps by exactly {hours} h. That is read as a silence, but can \
             be a change of the time zone"
        ));
    }
}

fn has_offset(zone: &str) -> bool {
    zone.starts_with(['+', '-']) || is_in("z utc gmt", zone)
}

fn in_words(zone: &str) -> String {
    if zone.is_empty() { "none (read as UTC)".to_owned() } else { format!("`{zone}`") }
}
