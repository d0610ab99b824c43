//! The points of the picture: how they follow from trials, their file and their table.

use std::fmt::Write as _;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use statrs::statistics::{Data, OrderStatistics as _};

use crate::results::{AgentName, Cell, Metric, ScenarioName};
use crate::table::word;

/// The size of each cluster.
pub(super) const NODES: u8 = 32;

/// One agent at one setting.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Point {
    #[serde(rename = "peer")]
    pub(super) agent: AgentName,
    pub(super) setting: String,
    /// What an agent of a new cluster sends per second.
    fresh_bytes: f64,
    /// The same once its counters have grown. It is measured for phi only.
    lasting_bytes: Option<f64>,
    /// The time until all knew of a dead host, in each trial. It is null if some never did.
    all_know_s: Vec<Option<f64>>,
    /// In two minutes of 30 % loss, and until the view is full again.
    pub(super) false_downs: u64,
    #[serde(flatten)]
    origin: Origin,
}

/// What was measured, when and where.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Origin {
    pub(super) version: String,
    pub(super) date: String,
    pub(super) machine: String,
}

impl Point {
    /// Collects the figures of `steady`, `host-death` and `loss-30`. A trial that ended without its
    /// figure is an error.
    pub(super) fn new(
        agent: AgentName,
        setting: &str,
        cells: &[&Cell],
        origin: Origin,
    ) -> Result<Self> {
        let all = |scenario, metric| figures(cells, scenario, metric);
        let worst = |scenario, metric| {
            let worst = all(scenario, metric)?.into_iter().flatten().reduce(f64::max);
            worst.with_context(|| format!("{} did not run", word(&scenario)))
        };
        let lasting = || worst(ScenarioName::Steady, Metric::SentBytesLasting);
        Ok(Self {
            agent,
            setting: setting.to_owned(),
            fresh_bytes: worst(ScenarioName::Steady, Metric::SentBytes)?,
            lasting_bytes: (agent == AgentName::Phi).then(lasting).transpose()?,
            all_know_s: all(ScenarioName::HostDeath, Metric::Last)?,
            false_downs: worst(ScenarioName::Loss30, Metric::FalseDowns)? as u64,
            origin,
        })
    }

    /// Returns the traffic to publish (B/s).
    pub(super) fn bytes(&self) -> f64 {
        self.lasting_bytes.unwrap_or(self.fresh_bytes)
    }

    /// Returns the median time until all knew (s). It is not finite if that trial never got there.
    pub(super) fn seconds(&self) -> f64 {
        Data::new(self.times().collect::<Vec<_>>()).median()
    }

    fn times(&self) -> impl Iterator<Item = f64> {
        self.all_know_s.iter().map(|time| time.unwrap_or(f64::INFINITY))
    }
}

/// Returns the figure of each trial of a scenario, with three decimals.
fn figures(cells: &[&Cell], scenario: ScenarioName, metric: Metric) -> Result<Vec<Option<f64>>> {
    let cells = cells.iter().filter(|cell| cell.scenario == scenario);
    let figures = cells.flat_map(|cell| &cell.trials).map(|trial| {
        let figure = trial.figures.get(&metric).with_context(|| {
            let (scenario, why) = (word(&scenario), trial.failures.join("; "));
            format!("{scenario} has no figure for \"{}\": {why}", metric.about())
        })?;
        Ok(figure.map(|figure| (figure * 1e3).round() / 1e3))
    });
    figures.collect()
}

/// Reads one point from each line.
pub(super) fn parse(text: &str) -> Result<Vec<Point>> {
    Ok(serde_json::Deserializer::from_str(text).into_iter().collect::<Result<_, _>>()?)
}

/// Writes one point on each line.
pub(super) fn lines(points: &[Point]) -> Result<String> {
    points.iter().map(|point| Ok(serde_json::to_string(point)? + "\n")).collect()
}

/// Replaces all points of the agents that are in `new`.
pub(super) fn replace(points: &mut Vec<Point>, new: Vec<Point>) {
    points.retain(|old| new.iter().all(|new| new.agent != old.agent));
    points.extend(new);
    points.sort_by_key(|point| point.agent);
}

/// Returns a table in Markdown.
pub(super) fn table(points: &[Point]) -> String {
    let mut table = "| agent | setting | sent (B/s) | all know of a dead host (s) \
                     | false positives under 30 % loss |\n|---|---|---|---|---|\n"
        .to_owned();
    let shown = |time: f64| if time.is_finite() { format!("{time:.1}") } else { "never".into() };
    for point in points {
        let Point { setting, false_downs, fresh_bytes, .. } = point;
        let fresh = point.lasting_bytes.map(|_| format!(" (new: {fresh_bytes:.0})"));
        let sent = format!("{:.0}{}", point.bytes(), fresh.unwrap_or_default());
        let [least, most] =
            [f64::min, f64::max].map(|pick| shown(point.times().reduce(pick).unwrap_or(f64::NAN)));
        let time = format!("{} [{least}..{most}]", shown(point.seconds()));
        writeln!(table, "| {} | {setting} | {sent} | {time} | {false_downs} |", word(&point.agent))
            .ok();
    }
    table
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::results::Trial;

    fn cell(scenario: ScenarioName, trials: &[&[(Metric, Option<f64>)]]) -> Cell {
        let trial = |figures: &&[_]| Trial {
            figures: figures.iter().copied().collect(),
            ..Trial::default()
        };
        let trials = trials.iter().map(trial).collect();
        Cell { agent: AgentName::Phi, nodes: NODES, scenario, trials }
    }

    fn measured(
        agent: AgentName,
        steady: &[(Metric, Option<f64>)],
        times: &[f64],
    ) -> Result<Point> {
        let last = |time: &f64| {
            [(Metric::Last, time.is_finite().then_some(*time)), (Metric::FalseDowns, Some(99.0))]
        };
        let deaths: Vec<_> = times.iter().map(last).collect();
        let deaths: Vec<&[_]> = deaths.iter().map(|figures| &figures[..]).collect();
        let cells = [
            &cell(ScenarioName::Steady, &[steady]),
            &cell(ScenarioName::HostDeath, &deaths),
            &cell(ScenarioName::Loss30, &[&[(Metric::FalseDowns, Some(7.0))]]),
        ];
        Point::new(agent, "lan", &cells, Origin::default())
    }

    pub(in crate::tradeoff) fn point(agent: AgentName, bytes: f64, times: &[f64]) -> Point {
        let steady =
            [(Metric::SentBytes, Some(bytes)), (Metric::SentBytesLasting, Some(bytes * 2.0))];
        measured(agent, &steady, times).expect("all figures")
    }

    #[test]
    fn the_table_has_lasting_traffic_the_median_time_and_the_false_downs_under_loss() {
        let never = f64::INFINITY;
        let points = [
            point(AgentName::Phi, 100.0, &[3.0, 1.0, 2.0]),
            point(AgentName::Serf, 100.0, &[never, 1.0, 2.0]),
            point(AgentName::Foca, 100.0, &[never, never, 2.0]),
        ];
        let expected = [
            "| phi | lan | 200 (new: 100) | 2.0 [1.0..3.0] | 7 |",
            "| serf | lan | 100 | 2.0 [1.0..never] | 7 |",
            "| foca | lan | 100 | never [2.0..never] | 7 |",
        ];
        assert_eq!(table(&points).lines().skip(2).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_missing_figure_is_an_error() {
        assert!(measured(AgentName::Serf, &[], &[1.0]).is_err());
        let only_fresh = [(Metric::SentBytes, Some(1.0))];
        assert!(measured(AgentName::Serf, &only_fresh, &[1.0]).is_ok());
        assert!(measured(AgentName::Phi, &only_fresh, &[1.0]).is_err());
    }

    #[test]
    fn new_points_replace_only_those_of_their_agent() {
        let [old, rival, new] =
            [(AgentName::Phi, 1.0), (AgentName::Foca, 2.0), (AgentName::Phi, 3.0)]
                .map(|(agent, bytes)| point(agent, bytes, &[f64::INFINITY, 1.5]));
        let stored = lines(&[old.clone(), old, rival.clone()]).expect("plain data");
        let mut points = parse(&stored).expect("as written");
        replace(&mut points, vec![new.clone()]);
        assert_eq!(points, [new, rival]);
        assert!(parse(&stored[..stored.len() - 9]).is_err());
    }
}
