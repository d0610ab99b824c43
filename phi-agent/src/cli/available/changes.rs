//! Says who has left or entered the list that a handler gets. Reads no clock and does no IO.
//!
//! A line has only names, addresses and the local agent's fixed reasons, so no member can forge it.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::internal::bucket::{Bucket, Rate};

use crate::views::available::{AvailableView, TargetView};

/// The most names in each part of a line.
const NAMES_MAX: usize = 8;
/// A line that has had to wait sums up the changes since the last one.
const LINES: Rate = Rate { burst: 30, refill: Duration::from_secs(10) };

#[derive(Debug, Default)]
pub(super) struct ChangeLog {
    /// The list as the lines so far describe it: each name and address, with its key in `left_out`.
    listed: BTreeMap<String, String>,
    is_below_floor: bool,
    /// The lists that have come since the last line.
    unreported: u64,
    lines: Bucket,
}

impl ChangeLog {
    /// Returns whether a line waits for the rate limit.
    pub(super) const fn is_behind(&self) -> bool {
        self.unreported > 0
    }

    /// Returns the line for `list`, if one is due. `is_new` is false if the list is a repetition.
    pub(super) fn describe(
        &mut self,
        list: &AvailableView,
        is_new: bool,
        now: Timestamp,
    ) -> Option<String> {
        self.unreported += u64::from(is_new);
        if now < self.lines.ready_at(LINES) {
            return None;
        }
        let parts = self.take_changes(list);
        // Only labels or the majority have changed.
        if parts.is_empty() {
            return None;
        }
        self.lines.spend(1, LINES, now);
        Some(format!("{}; {} listed", parts.join("; "), list.available.len()))
    }

    fn take_changes(&mut self, list: &AvailableView) -> Vec<String> {
        let show = |target: &TargetView| format!("{} ({})", target.title(), target.address());
        let listed: BTreeMap<String, String> =
            list.available.iter().map(|target| (show(target), target.key())).collect();
        let is_below_floor = list.below_floor == Some(true);
        let mut parts = Vec::new();
        let mut by_reason: BTreeMap<&str, Vec<&String>> = BTreeMap::new();
        for (shown, key) in self.listed.iter().filter(|(shown, _)| !listed.contains_key(*shown)) {
            by_reason.entry(reason(key, list)).or_default().push(shown);
        }
        for (reason, all) in by_reason {
            let left = name_some("left the list", all.into_iter());
            parts.extend(left.map(|left| format!("{left}: {reason}")));
        }
        let entered = listed.keys().filter(|shown| !self.listed.contains_key(*shown));
        parts.extend(name_some("entered the list", entered));
        match (self.is_below_floor, is_below_floor) {
            (false, true) => parts.push("below the floor, so failed checks are ignored".to_owned()),
            (true, false) => parts.push("no longer below the floor".to_owned()),
            (false, false) | (true, true) => {}
        }
        if self.unreported > 1 {
            parts.push(format!("{} changes since the last line", self.unreported));
        }
        *self = Self { listed, is_below_floor, unreported: 0, lines: self.lines };
        parts
    }
}

/// Returns why the entry with this `key` is no longer in `list`.
fn reason<'a>(key: &str, list: &'a AvailableView) -> &'a str {
    if let Some(reason) = list.left_out.as_ref().and_then(|reasons| reasons.get(key)) {
        reason
    } else if list.available.iter().any(|target| target.key() == key) {
        "its address or name changed"
    } else {
        "it was removed, or is no longer selected"
    }
}

fn name_some<'a>(what: &str, mut all: impl Iterator<Item = &'a String>) -> Option<String> {
    let named: Vec<&str> = all.by_ref().take(NAMES_MAX).map(String::as_str).collect();
    let rest = match all.count() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    (!named.is_empty()).then(|| format!("{what}: {}{rest}", named.join(", ")))
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use serde_json::json;

    use super::*;

    fn list(numbers: Range<u64>) -> AvailableView {
        let target = |number| {
            json!({"name": format!("w{number}"), "id": format!("\nphi: {number}"),
                "addr": "[::1]:1", "ip": "::1", "port": 80, "labels": {"a": "\nphi: forged"}})
        };
        let available: Vec<_> = numbers.map(target).collect();
        let majority = json!({"present": 1, "known": 1, "held": true});
        serde_json::from_value(json!({"available": available, "majority": majority})).unwrap()
    }

    #[test]
    fn a_line_names_who_left_and_entered_and_has_no_free_text() {
        let mut log = ChangeLog::default();
        let mut line = |list| log.describe(&list, true, Timestamp::ORIGIN).unwrap_or_default();
        assert_eq!(line(list(0..1)), "entered the list: w0 ([::1]:80); 1 listed");
        assert_eq!(line(list(0..1)), "");
        let both =
            "left the list: w0 ([::1]:80): it flaps; entered the list: w1 ([::1]:80); 1 listed";
        let left_out = Some([("\nphi: 0".to_owned(), "it flaps".to_owned())].into());
        assert_eq!(line(AvailableView { left_out, ..list(1..2) }), both);
        let below = AvailableView { below_floor: Some(true), ..list(1..2) };
        assert!(line(below).starts_with("below the floor"));
        assert_eq!(line(list(1..2)), "no longer below the floor; 1 listed");
    }

    #[test]
    fn an_entry_that_the_agent_does_not_explain_has_a_reason_too() {
        let new = AvailableView { left_out: Some(BTreeMap::new()), ..list(0..1) };
        assert!(reason("\nphi: 0", &new).contains("address"));
        assert!(reason("other", &new).contains("removed"));
    }

    #[test]
    fn hundreds_of_flapping_hosts_make_a_short_log_that_ends_with_the_truth() {
        let (mut log, lists) = (ChangeLog::default(), [list(0..300), list(300..600)]);
        let at = |tenths: u64| Timestamp::from_nanos(tenths * 100_000_000);
        let steps = (0..600).zip(lists.iter().cycle());
        let lines: Vec<_> =
            steps.filter_map(|(step, list)| log.describe(list, true, at(step))).collect();
        assert_eq!(lines.len(), 35);
        assert!(lines.iter().all(|line| line.len() < 500) && log.is_behind());
        let last = log.describe(&lists[1], false, at(600)).unwrap();
        assert!(last.contains("entered the list: w300") && last.contains("99 changes"), "{last}");
        assert!(!log.is_behind());
    }
}
