//! Recordings that are compared together, by kind of network.
//!
//! All kinds have the same weight, even if some have more recordings. If there is only one kind,
//! its networks have the same weight. Short recordings have little weight or none, so that they
//! cannot decide a result.

use anyhow::{Result, bail};
use phi_bench::results::{RATES, Recording};

use crate::course::Course;
use crate::recording::Trace;

/// Recordings are long enough for a rate if they allow this many false alarms.
pub(crate) const ALARMS_MIN: f64 = 8.0;

/// A recording or a network is short if it lasts less than this share of the median one.
const SHORT: f64 = 0.1;

/// The rate for results that are not about one rate. No recording has too few heartbeats for it.
pub(crate) const ANY_RATE: f64 = 1.0;

/// Recordings whose names start with the network, followed by several other parts.
const KNOWN: [&str; 2] = ["cicv5g", "starlink"];

/// The kinds of the published recordings: the name, whether the tuning of phi saw it, and what the
/// headers of its recordings say.
const KINDS: [(&str, bool, &[&str]); 6] = [
    ("5G while driving", true, &["5G cellular, driving"]),
    (
        "polls on a ship's LAN",
        true,
        &["LAN poll on a ship (request-response at 1 Hz)", "router polled over LAN, 1 Hz"],
    ),
    ("satellite", true, &["LEO satellite"]),
    ("wired sensor stream", true, &["wired LAN, sensor stream"]),
    ("ping over the internet", false, &["ping over the internet"]),
    (VIRTUAL, true, &[]),
];

/// The kind of this project's own recordings. Their headers name the fault.
const VIRTUAL: &str = "virtual link with faults";

/// A name, and the places of its recordings in [`Set::courses`].
pub(crate) type Group = (String, Vec<usize>);

/// For each network that counts, the places of its recordings that count, with their weights.
pub(crate) type Weights = Vec<Vec<(usize, f64)>>;

/// Recordings that are compared together.
#[derive(Default)]
pub(crate) struct Set {
    pub(crate) courses: Vec<Course>,
    pub(crate) kinds: Vec<Group>,
    /// The groups that have the same weight: the kinds, or the networks of a single kind.
    pub(crate) networks: Vec<Group>,
    /// The length of each recording (s).
    lengths_s: Vec<f64>,
}

impl Set {
    /// Groups recordings by kind and by network.
    ///
    /// # Errors
    ///
    /// When two recordings have the same name.
    pub(crate) fn new(courses: Vec<Course>) -> Result<Self> {
        let mut set = Self::default();
        for course in courses {
            let trace = &course.trace;
            if set.courses.iter().any(|other| other.trace.name == trace.name) {
                bail!("two recordings have the name `{}`: give each its own `# name:`", trace.name);
            }
            add(&mut set.kinds, kind(trace), set.courses.len());
            add(&mut set.networks, network(&trace.name), set.courses.len());
            set.lengths_s.push(course.length_s());
            set.courses.push(course);
        }
        if set.kinds.len() > 1 {
            set.networks.clone_from(&set.kinds);
        }
        Ok(set)
    }

    /// Groups recordings with the default of `--outage`.
    #[cfg(test)]
    pub(crate) fn of(traces: Vec<Trace>) -> Result<Self> {
        let courses = traces.into_iter().map(|trace| Course::new(trace, crate::outages::OUTAGE));
        Self::new(courses.collect::<Result<_>>()?)
    }

    /// Returns the recordings of one group, as one network.
    pub(crate) fn part(&self, (name, places): &Group) -> Self {
        let courses: Vec<Course> =
            places.iter().filter_map(|place| self.courses.get(*place)).cloned().collect();
        let kinds = vec![(name.clone(), (0..places.len()).collect())];
        let lengths_s = courses.iter().map(Course::length_s).collect();
        Self { courses, networks: kinds.clone(), kinds, lengths_s }
    }

    /// Returns the recordings that are wanted, in groups of their own.
    pub(crate) fn filter(&self, is_wanted: impl Fn(&Course) -> bool) -> Result<Self> {
        Self::new(self.courses.iter().filter(|course| is_wanted(course)).cloned().collect())
    }

    /// Returns what counts at a rate of false alarms.
    ///
    /// Networks that are short among the networks are left out, and so are recordings that are
    /// short within their network. A low weight would not do: one bad minute can have more long
    /// silences than a rare rate allows in a day.
    ///
    /// # Formula
    ///
    /// ```text
    /// w = n / max(N, 8 / rate), if n·rate ≥ 1
    /// where n is the number of heartbeats in the recording,
    /// and N that in all recordings that count in its network
    /// ```
    pub(crate) fn weights(&self, rate: f64) -> Weights {
        let length_s = |place: &usize| self.lengths_s.get(*place).copied().unwrap_or_default();
        let networks = without_short(&self.networks, |(_, all)| all.iter().map(length_s).sum());
        let weigh = |(_, places): &Group| {
            let beats = without_short(places, length_s).map(|place| (*place, self.beats(*place)));
            let counted: Vec<_> = beats.filter(|(_, beats)| beats * rate >= 1.0).collect();
            let all = counted.iter().map(|(_, beats)| beats).sum::<f64>().max(ALARMS_MIN / rate);
            counted.into_iter().map(|(place, beats)| (place, beats / all)).collect::<Vec<_>>()
        };
        networks.map(weigh).filter(|network| !network.is_empty()).collect()
    }

    /// Returns the rates that the recordings are long enough for.
    pub(crate) fn rates(&self) -> impl Iterator<Item = f64> {
        RATES.into_iter().filter(|rate| self.is_long_enough(*rate))
    }

    fn is_long_enough(&self, rate: f64) -> bool {
        let counted = self.weights(rate).into_iter().flatten();
        rate * counted.map(|(place, _)| self.beats(place)).sum::<f64>() >= ALARMS_MIN
    }

    /// Returns the rate at which curves end: the lowest one at which most recordings still count.
    ///
    /// Beyond it, a curve would show the change of recordings, not that of the threshold.
    pub(crate) fn curve_end(&self) -> f64 {
        let counted = |rate: f64| self.weights(rate).concat().len();
        let has_data =
            |rate: &f64| self.is_long_enough(*rate) && 2 * counted(*rate) > counted(ANY_RATE);
        let steps = RATES.into_iter().flat_map(|rate| [rate, rate / 2.0, rate / 5.0]);
        steps.take_while(has_data).last().unwrap_or(RATES[0])
    }

    fn beats(&self, place: usize) -> f64 {
        self.courses.get(place).map_or(0.0, |course| course.beats as f64)
    }

    pub(crate) fn recordings(&self) -> Vec<Recording> {
        let counted = |rate| (rate, self.weights(rate).concat());
        let counted: Vec<_> = [ANY_RATE].into_iter().chain(RATES).map(counted).collect();
        let recording = |(place, course): (usize, &Course)| Recording {
            name: course.trace.name.clone(),
            kind: course.trace.kind.clone(),
            network: if self.kinds.len() > 1 {
                kind(&course.trace)
            } else {
                network(&course.trace.name)
            }
            .to_owned(),
            period_s: course.trace.period.get() as f64 / 1e9,
            heartbeats: course.beats,
            outages: course.outages().count() as u64,
            rarest_rate: counted
                .iter()
                .rfind(|(_, weights)| weights.iter().any(|(other, _)| *other == place))
                .map(|(rate, _)| *rate),
        };
        self.courses.iter().enumerate().map(recording).collect()
    }
}

fn without_short<T>(all: &[T], length_s: impl Fn(&T) -> f64) -> impl Iterator<Item = &T> {
    let mut lengths: Vec<f64> = all.iter().map(&length_s).collect();
    lengths.sort_by(f64::total_cmp);
    // Of two in the middle it is the longer one, so that one of only two can be short.
    let median = lengths.get(lengths.len() / 2).copied().unwrap_or_default();
    all.iter().filter(move |it| length_s(it) >= SHORT * median)
}

/// Returns whether phi was tuned on this kind, if it is a published one.
pub(crate) fn was_tuned_on(kind: &str) -> Option<bool> {
    KINDS.iter().find(|(name, ..)| *name == kind).map(|(_, is_tuned, _)| *is_tuned)
}

fn add(groups: &mut Vec<Group>, name: &str, place: usize) {
    match groups.iter_mut().find(|(other, _)| other == name) {
        Some((_, places)) => places.push(place),
        None => groups.push((name.to_owned(), vec![place])),
    }
}

/// Returns the kind of a published recording. Any other network is a kind of its own.
fn kind(trace: &Trace) -> &str {
    if trace.name.starts_with("veth_") || trace.name.starts_with("fresh_") {
        return VIRTUAL;
    }
    let published = KINDS.iter().find(|(.., headers)| headers.contains(&trace.kind.as_str()));
    published.map_or_else(|| network(&trace.name), |(name, ..)| name)
}

/// Returns the network: the first two parts of a recording's name, separated by `_`. For known
/// recordings, it is the first part.
fn network(name: &str) -> &str {
    let first = name.split('_').next().unwrap_or(name);
    if KNOWN.contains(&first) {
        return first;
    }
    let end = name.match_indices('_').nth(1).map_or(name.len(), |(end, _)| end);
    name.get(..end).unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the names of published recordings give the right networks.
    #[test]
    fn names_give_the_network() {
        for (name, wanted) in [
            ("veth_loss10_100ms", "veth_loss10"),
            ("veth_loss2_10ms", "veth_loss2"),
            ("cicv5g_urban_n78_v20_r1", "cicv5g"),
            ("lan_dish_20250313", "lan_dish"),
            ("lan_lidar", "lan_lidar"),
            ("starlink_isl_lagos", "starlink"),
            ("mine", "mine"),
        ] {
            assert_eq!(network(name), wanted);
        }
    }
}
