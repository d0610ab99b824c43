//! The colour of each detector, as a class of `colours.css`. It is the same in all charts.

/// The classes by label. Detectors have other labels with their default settings.
const FIXED: [(&str, &str); 14] = [
    ("fixed timeout", "c0"),
    ("fixed timeout of 5", "c0"),
    ("phi", "c1"),
    ("phi, Peers::responsive", "c1"),
    ("Akka", "c2"),
    ("Akka, no pause", "c2"),
    ("Cassandra", "c3"),
    ("chitchat", "c4"),
    ("TCP's timer", "c5"),
    ("phi, Peers::new", "c6"),
    ("Chen (32)", "c8"),
    ("Chen (1,000)", "c9"),
    ("Bertier", "c10"),
    ("2W-FD", "c11"),
];

/// The classes of a user's own detectors. Those never share a chart with Chen's or Bertier's label.
const OWN: [&str; 5] = ["c7", "c12", "c8", "c10", "c9"];

/// Assigns the colours of one chart.
#[derive(Default)]
pub(super) struct Colours {
    own_detectors: usize,
}

impl Colours {
    pub(super) fn assign(&mut self, label: &str) -> &'static str {
        if let Some((_, class)) = FIXED.iter().find(|(known, _)| *known == label) {
            return class;
        }
        let class = OWN.get(self.own_detectors % OWN.len());
        self.own_detectors += 1;
        class.copied().unwrap_or_default()
    }
}
