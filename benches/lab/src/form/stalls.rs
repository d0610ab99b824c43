//! Tells the verdicts about agents that had really not run from other false positives.
//!
//! An overloaded kernel can starve an agent for longer than the timeout, and the others are then
//! right to report it. The agent says so itself when it runs again, on the clock that all share.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Context as _, Result};
use phi_node::internal::proto::Profile;
use phi_node::internal::wire::Interval;
use serde::Deserialize;

/// The fields of phi's events that matter here.
#[derive(Deserialize)]
struct Fields<'a> {
    mono_ns: &'a str,
    stall_s: Option<f64>,
}

pub(super) struct Stalls {
    timeout_s: f64,
    /// When each agent did not run, if that was longer than the timeout.
    pauses_s: BTreeMap<u16, Vec<Range<f64>>>,
    /// The subject and the time of each incident.
    incidents: Vec<(u16, f64)>,
}

impl Stalls {
    pub(super) fn new(profile: &str) -> Result<Self> {
        let named = Profile::ALL.into_iter().find(|it| it.as_str() == profile);
        let profile = named.context("phi has no such profile")?;
        let interval = Interval::new(profile.interval()).context("its interval is out of range")?;
        let timeout_s = profile.detection().patience(interval).as_secs_f64();
        Ok(Self { timeout_s, pauses_s: BTreeMap::new(), incidents: Vec::new() })
    }

    /// Records an event of `node` that is about no other agent.
    pub(super) fn on_event(&mut self, node: u16, line: &[u8]) {
        if let Some((end_s, Some(length_s))) = parse(line)
            && length_s > self.timeout_s
        {
            self.pauses_s.entry(node).or_default().push(end_s - length_s..end_s);
        }
    }

    /// Records the first report of an incident.
    pub(super) fn on_incident(&mut self, subject: u16, line: &[u8]) {
        self.incidents.extend(parse(line).map(|(at_s, _)| (subject, at_s)));
    }

    /// Returns how many incidents began during such a stall, or before its end could be known.
    pub(super) fn explained(&self) -> u64 {
        let is_explained = |(subject, at_s): &&(u16, f64)| {
            let mut stalls = self.pauses_s.get(subject).into_iter().flatten();
            stalls.any(|stall| (stall.start..stall.end + self.timeout_s).contains(at_s))
        };
        self.incidents.iter().filter(is_explained).count() as u64
    }
}

/// Returns the time of an event, and the length of the stall that it reports (s).
fn parse(line: &[u8]) -> Option<(f64, Option<f64>)> {
    let Fields { mono_ns, stall_s } = serde_json::from_slice(line).ok()?;
    Some((mono_ns.parse::<f64>().ok()? / 1e9, stall_s))
}

#[test]
fn only_a_long_stall_of_the_subject_at_that_time_explains_an_incident() {
    for (node, end_s, stall_s, explained) in
        [(7, 105, 20, 1), (8, 105, 20, 0), (7, 105, 9, 0), (7, 60, 20, 0), (7, 130, 20, 0)]
    {
        let mut stalls = Stalls::new("wan").unwrap();
        stalls.on_incident(7, br#"{"event":"down","mono_ns":"100000000000"}"#);
        let event = format!(r#"{{"mono_ns":"{end_s}000000000","stall_s":{stall_s}}}"#);
        stalls.on_event(node, event.as_bytes());
        assert_eq!(stalls.explained(), explained, "{node} {end_s} {stall_s}");
    }
}
