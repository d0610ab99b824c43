//! Compares the detectors that need a schedule, on the recordings that keep one.
//!
//! On other recordings, their figures show only how far the sender drifts. Tables mark those cells,
//! and pictures and the headline leave them out.

use anyhow::Result;
use phi_bench::results::{Detector, Recording};
use serde::{Deserialize, Serialize};

use crate::compare::{Comparison, compare};
use crate::course::Course;
use crate::detectors::Entry;
use crate::networks::Set;
use crate::schedule::is_kept;

/// The detectors that those with a schedule are compared with.
const REFERENCES: [&str; 2] = ["constant", "calibrated"];

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Scheduled {
    /// The names of the detectors that need a schedule.
    pub(super) needed_by: Vec<String>,
    /// The names of the recordings that keep none.
    pub(super) drifting: Vec<String>,
    /// The results on the other recordings. `None` if all keep their schedule, or none does.
    pub(super) comparison: Option<Comparison>,
}

impl Scheduled {
    pub(super) fn measure(entries: &[Entry], known: &Set, elsewhere: &Set) -> Result<Self> {
        let keeps = |course: &Course| is_kept(&course.trace);
        let courses = || known.courses.iter().chain(&elsewhere.courses);
        let drifting = courses().filter(|course| !keeps(course));
        let needed_by = entries.iter().filter(|entry| entry.needs_schedule);
        let mut scheduled = Self {
            needed_by: needed_by.map(|entry| entry.name.clone()).collect(),
            drifting: drifting.map(|course| course.trace.name.clone()).collect(),
            comparison: None,
        };
        if scheduled.has_marks() && courses().any(keeps) {
            let is_compared = |it: &&Entry| it.needs_schedule || REFERENCES.contains(&&*it.name);
            let (known, elsewhere) = (known.filter(keeps)?, elsewhere.filter(keeps)?);
            scheduled.comparison =
                Some(compare(entries.iter().filter(is_compared), &known, &elsewhere)?);
        }
        Ok(scheduled)
    }

    /// Returns whether any detector is unfit for any recording.
    pub(super) const fn has_marks(&self) -> bool {
        !self.needed_by.is_empty() && !self.drifting.is_empty()
    }

    /// Returns whether the figures of `detector` on `recordings` can be compared with others.
    pub(super) fn is_fair(&self, detector: &Detector, recordings: &[Recording]) -> bool {
        !self.needed_by.contains(&detector.name)
            || !recordings.iter().any(|recording| self.drifting.contains(&recording.name))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Findings;
    use super::super::tables::tables;
    use crate::detectors::all;
    use crate::networks::Set;
    use crate::worlds::World;

    /// Returns the row of Chen's detector in a table.
    fn chen(worlds: &[&str], table: &str) -> Option<String> {
        let mut entries = all();
        entries.retain(|entry| ["constant", "chen-32"].contains(&entry.name.as_str()));
        let trace = |name: &&str| World::parse(name).expect("known").trace_of(1_500);
        let set = Set::of(worlds.iter().map(trace).collect()).expect("legal");
        let findings = Findings::of(&entries, &set, &Set::default()).expect("legal");
        let table = tables(&findings, false).into_iter().find(|it| it.name == table)?;
        table.rows.into_iter().find(|row| row[0] == "chen-32").map(|row| row[1..].join(" "))
    }

    #[test]
    fn a_detector_that_needs_a_schedule_has_figures_only_where_it_is_kept() {
        let alone = chen(&["gamma"], "known").expect("a row");
        assert!(alone.parse::<f64>().is_ok(), "{alone}");
        assert_eq!(chen(&["gamma", "drift"], "scheduled known"), Some(alone));
        for table in ["known", "times", "mistakes"] {
            assert_eq!(chen(&["gamma", "drift"], table).as_deref(), Some("†"));
            assert_eq!(chen(&["drift"], table).as_deref(), Some("†"));
        }
        assert_eq!([&["gamma"], &["drift"]].map(|it| chen(it, "scheduled known")), [None, None]);
    }
}
