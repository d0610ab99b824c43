//! Recordings that are compared together, by network.
//!
//! All networks have the same weight, even if some have more recordings.

use anyhow::{Result, bail};
use phi_bench::results::Recording;

use crate::measure::Course;
use crate::trace::Trace;

/// Recordings whose names start with the network, followed by several other parts.
const KNOWN: [&str; 2] = ["cicv5g", "starlink"];

/// Recordings that are compared together.
#[derive(Default)]
pub(crate) struct Set {
    pub(crate) courses: Vec<Course>,
    /// The name of each network, and the places of its recordings in `courses`.
    pub(crate) networks: Vec<(String, Vec<usize>)>,
}

impl Set {
    /// Groups recordings by network.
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
            let (place, network) = (set.courses.len(), network(&trace.name));
            match set.networks.iter_mut().find(|(name, _)| name == network) {
                Some((_, places)) => places.push(place),
                None => set.networks.push((network.to_owned(), vec![place])),
            }
            set.courses.push(Course::new(trace)?);
        }
        Ok(set)
    }

    /// Returns the number of scored heartbeats.
    pub(crate) fn heartbeats(&self) -> u64 {
        self.courses.iter().map(|course| course.beats).sum()
    }

    pub(crate) fn recordings(&self) -> Vec<Recording> {
        let recording = |course: &Course| Recording {
            name: course.trace.name.clone(),
            kind: course.trace.kind.clone(),
            network: network(&course.trace.name).to_owned(),
            period_s: course.trace.period.get() as f64 / 1e9,
            heartbeats: course.beats,
        };
        self.courses.iter().map(recording).collect()
    }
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
