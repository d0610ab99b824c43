//! Recordings that are compared together, by kind of network.
//!
//! All kinds have the same weight, even if some have more recordings. If there is only one kind,
//! its networks have the same weight.

use anyhow::{Result, bail};
use phi_bench::results::Recording;

use crate::measure::Course;
use crate::recording::Trace;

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

/// Recordings that are compared together.
#[derive(Default)]
pub(crate) struct Set {
    pub(crate) courses: Vec<Course>,
    pub(crate) kinds: Vec<Group>,
    /// The groups that have the same weight: the kinds, or the networks of a single kind.
    pub(crate) networks: Vec<Group>,
}

impl Set {
    /// Groups recordings by kind and by network.
    ///
    /// # Errors
    ///
    /// When a recording is too short, or when two recordings have the same name.
    pub(crate) fn of(traces: Vec<Trace>) -> Result<Self> {
        let mut set = Self::default();
        for trace in traces {
            if set.courses.iter().any(|other| other.trace.name == trace.name) {
                bail!("two recordings have the name `{}`: give each its own `# name:`", trace.name);
            }
            add(&mut set.kinds, kind(&trace), set.courses.len());
            add(&mut set.networks, network(&trace.name), set.courses.len());
            set.courses.push(Course::new(trace)?);
        }
        if set.kinds.len() > 1 {
            set.networks.clone_from(&set.kinds);
        }
        Ok(set)
    }

    /// Returns the recordings of one group, all with the same weight.
    pub(crate) fn part(&self, (name, places): &Group) -> Self {
        let courses = places.iter().filter_map(|place| self.courses.get(*place)).cloned().collect();
        let kinds = vec![(name.clone(), (0..places.len()).collect())];
        Self { courses, networks: kinds.clone(), kinds }
    }

    /// Returns the number of scored heartbeats.
    pub(crate) fn heartbeats(&self) -> u64 {
        self.courses.iter().map(|course| course.beats).sum()
    }

    pub(crate) fn recordings(&self) -> Vec<Recording> {
        let recording = |course: &Course| Recording {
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
        };
        self.courses.iter().map(recording).collect()
    }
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
