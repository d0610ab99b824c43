//! Which members each agent sees. An event costs the same for any size of cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use crate::events::{Line, Verdict};

/// The views of nodes 1 to `nodes`.
pub(super) struct Views {
    /// One row for each observer, with one column for each subject.
    sees: Vec<Vec<bool>>,
    missing: usize,
    /// The downs, by the higher one of observer and subject.
    downs: BTreeMap<u16, u64>,
    /// For each live subject, the observers that hold it as down now.
    mistaken: BTreeMap<u16, BTreeSet<u16>>,
    /// The nodes that are being restarted. All others are alive.
    pub(super) stopped: Option<RangeInclusive<u16>>,
    pub(super) true_downs: u64,
    pub(super) false_downs: u64,
    /// The same, but false downs about one subject count once if they overlap in time.
    pub(super) false_down_incidents: u64,
    pub(super) suspicions: u64,
    pub(super) unreadable: u64,
}

impl Views {
    pub(super) fn new(nodes: u16) -> Self {
        let nodes = usize::from(nodes);
        let row = |observer| (0..nodes).map(|subject| subject == observer).collect();
        let sees = (0..nodes).map(row).collect();
        let (missing, downs) = (nodes * (nodes - 1), BTreeMap::new());
        Self {
            sees,
            missing,
            downs,
            mistaken: BTreeMap::new(),
            stopped: None,
            true_downs: 0,
            false_downs: 0,
            false_down_incidents: 0,
            suspicions: 0,
            unreadable: 0,
        }
    }

    pub(super) fn record(&mut self, observer: u16, line: Line) {
        self.unreadable += u64::from(line == Line::Unreadable);
        let Line::Report { subject, verdict } = line else { return };
        let index = |node| usize::from(node).wrapping_sub(1);
        let cell = self.sees.get_mut(index(observer)).and_then(|row| row.get_mut(index(subject)));
        let Some(sees) = cell.filter(|_| subject != observer) else { return };
        let is_stopped = self.stopped.as_ref().is_some_and(|nodes| nodes.contains(&subject));
        let mistaken = self.mistaken.entry(subject).or_default();
        match verdict {
            Verdict::Down if is_stopped => self.true_downs += 1,
            Verdict::Down => {
                self.false_downs += 1;
                self.false_down_incidents += u64::from(mistaken.is_empty());
                mistaken.insert(observer);
                *self.downs.entry(observer.max(subject)).or_default() += 1;
            }
            Verdict::Up | Verdict::Left => {
                mistaken.remove(&observer);
            }
            Verdict::Suspect | Verdict::LinkFault => {}
        }
        self.suspicions += u64::from(verdict == Verdict::Suspect);
        let now = match verdict {
            Verdict::Up => true,
            Verdict::Down | Verdict::Left => false,
            // The rivals do not report suspicion, so it must not count against phi.
            Verdict::Suspect | Verdict::LinkFault => return,
        };
        self.missing = self.missing + usize::from(*sees) - usize::from(now);
        *sees = now;
    }

    /// Empties the view of an observer that starts again.
    pub(super) fn clear(&mut self, observer: u16) {
        for subject in 1..=self.sees.len() as u16 {
            self.record(observer, Line::Report { subject, verdict: Verdict::Left });
        }
    }

    /// Returns how often one of the nodes 1 to `last` has reported another of them as down.
    pub(super) fn downs_among(&self, last: u16) -> u64 {
        self.downs.range(..=last).map(|(_, count)| count).sum()
    }

    pub(super) fn is_full(&self) -> bool {
        self.missing == 0
    }

    /// Returns the smallest and the median number of members that an agent sees, with itself.
    pub(super) fn sizes(&self) -> [usize; 2] {
        let size = |row: &Vec<bool>| row.iter().filter(|sees| **sees).count();
        let mut sizes: Vec<usize> = self.sees.iter().map(size).collect();
        sizes.sort_unstable();
        [0, sizes.len() / 2].map(|index| sizes.get(index).copied().unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_view_needs_every_pair_at_the_same_time() {
        use Verdict::{Down, Suspect, Up};
        let mut views = Views::new(2);
        for (observer, subject, verdict, is_full) in [
            (1, 2, Up, false),
            (1, 2, Up, false),
            (2, 2, Up, false),
            (2, 0, Up, false),
            (2, 3, Up, false),
            (1, 2, Down, false),
            (2, 1, Up, false),
            (1, 2, Up, true),
            (1, 2, Suspect, true),
            (2, 1, Down, false),
        ] {
            views.record(observer, Line::Report { subject, verdict });
            assert_eq!(views.is_full(), is_full, "{observer} {subject} {verdict:?}");
        }
        assert_eq!((views.false_downs, views.suspicions, views.sizes()), (2, 1, [1, 2]));
    }

    #[test]
    fn a_restarted_agent_sees_nobody_and_only_its_own_down_is_true() {
        let report = |subject, verdict| Line::Report { subject, verdict };
        let mut views = Views::new(2);
        views.stopped = Some(2..=2);
        for verdict in [Verdict::Down, Verdict::Up] {
            views.record(1, report(2, verdict));
            views.record(2, report(1, verdict));
        }
        assert_eq!((views.is_full(), views.true_downs, views.false_downs), (true, 1, 1));
        views.clear(2);
        assert!(!views.is_full());
        views.record(2, report(1, Verdict::Up));
        assert!(views.is_full());
    }

    #[test]
    fn an_incident_lasts_until_no_observer_holds_its_subject_as_down() {
        use Verdict::{Down, Up};
        let mut views = Views::new(4);
        for (observer, subject, verdict, incidents) in [
            (1, 4, Down, 1),
            (2, 4, Down, 1),
            (1, 4, Up, 1),
            (3, 4, Down, 1),
            (1, 2, Down, 2),
            (2, 4, Up, 2),
            (3, 4, Up, 2),
            (2, 4, Down, 3),
        ] {
            views.record(observer, Line::Report { subject, verdict });
            assert_eq!(views.false_down_incidents, incidents, "{observer} {subject} {verdict:?}");
        }
        assert_eq!(views.false_downs, 5);
    }

    #[test]
    fn downs_among_a_group_need_both_nodes_in_it() {
        let mut views = Views::new(3);
        for (observer, subject) in [(1, 2), (2, 1), (1, 3), (3, 2)] {
            views.record(observer, Line::Report { subject, verdict: Verdict::Down });
        }
        assert_eq!([1, 2, 3].map(|last| views.downs_among(last)), [0, 2, 4]);
    }
}
