//! What the points say: how soon phi and its rivals find a dead host, without false positives.

use super::points::Point;
use crate::results::AgentName;
use crate::table::word;

/// The fastest setting without false positives, of phi and of all rivals.
pub(super) struct Answer<'a> {
    phi: Option<&'a Point>,
    rival: Option<&'a Point>,
}

impl<'a> Answer<'a> {
    /// Takes only points that have found the dead host.
    pub(super) fn new(points: &[&'a Point]) -> Self {
        let mut calm: Vec<_> = points.iter().copied().filter(|it| it.false_downs == 0).collect();
        calm.sort_by(|one, other| one.seconds().total_cmp(&other.seconds()));
        Self {
            phi: calm.iter().copied().find(|point| point.agent == AgentName::Phi),
            rival: calm.iter().copied().find(|point| point.agent != AgentName::Phi),
        }
    }

    /// Returns the times as one sentence, which is true whichever side is faster.
    pub(super) fn title(&self) -> String {
        let time = |point: &Point| format!("{:.1} s", point.seconds());
        match (self.phi.map(time), self.rival.map(time)) {
            (Some(phi), Some(rival)) => format!(
                "Without false positives, phi finds a dead host in {phi}, the best rival in {rival}"
            ),
            (Some(phi), None) => {
                format!("Only phi finds a dead host without false positives, in {phi}")
            }
            (None, Some(rival)) => {
                format!("Only a rival finds a dead host without false positives, in {rival}")
            }
            (None, None) => "No agent finds a dead host without false positives".to_owned(),
        }
    }

    /// Names the settings of the title, with their traffic.
    pub(super) fn traffic(&self) -> String {
        let sentence = |point: &Point| {
            let agent = word(&point.agent);
            format!("{agent} ({}) sends {:.0} B/s for that.", point.setting, point.bytes())
        };
        let sentences: Vec<_> = self.phi.into_iter().chain(self.rival).map(sentence).collect();
        sentences.join(" ")
    }
}

#[cfg(test)]
mod tests {
    use super::super::points::tests::point;
    use super::*;

    fn measured(agent: AgentName, seconds: f64, false_downs: u64) -> Point {
        let mut point = point(agent, 100.0, &[seconds]);
        point.false_downs = false_downs;
        point
    }

    #[test]
    fn the_title_follows_the_fastest_settings_without_false_downs() {
        let calm_phi = measured(AgentName::Phi, 5.0, 0);
        let wrong_phi = measured(AgentName::Phi, 1.0, 1);
        let slow_rival = measured(AgentName::Serf, 9.0, 0);
        let fast_rival = measured(AgentName::Foca, 4.0, 0);
        let wrong_rival = measured(AgentName::Foca, 2.0, 30);
        let title = |points: &[&Point]| Answer::new(points).title();

        let all = [&calm_phi, &wrong_phi, &slow_rival, &fast_rival, &wrong_rival];
        assert!(title(&all).ends_with("in 5.0 s, the best rival in 4.0 s"));
        assert!(Answer::new(&all).traffic().ends_with("foca (lan) sends 100 B/s for that."));
        assert!(title(&[&calm_phi, &wrong_rival]).starts_with("Only phi"));
        assert!(title(&[&wrong_phi, &slow_rival]).starts_with("Only a rival"));
        assert!(title(&[&wrong_phi, &wrong_rival]).starts_with("No agent"));
    }
}
