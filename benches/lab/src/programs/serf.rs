//! `serf agent` from Debian.
//!
//! Its log reports members like this:
//!
//! ```text
//!     2026/11/25 09:40:00 [INFO] serf: EventMemberFailed: n5 10.77.0.5
//! ```

use std::ffi::OsString;
use std::sync::Arc;

use anyhow::Result;

use super::settings::usual;
use super::{Place, Program};
use crate::events::{Line, Verdict};
use crate::names::{node_name, node_of};
use crate::requirements::{Refusal, is_installed};
use crate::results::AgentName;
use crate::tool;

pub(super) fn find() -> Result<Program> {
    if !is_installed("serf")? {
        let advice = "serf is not installed: apt install serf".to_owned();
        return Err(Refusal::NoOtherAgent(advice).into());
    }
    let version = tool::run("serf", &["version"], "")?;
    let package = tool::run("dpkg-query", &["-W", "-f", "${Version}", "serf"], "");
    let package = package.map_or_else(|_| String::new(), |version| format!(", Debian {version}"));
    Ok(Program {
        name: AgentName::Serf,
        path: "serf".into(),
        subcommand: "agent",
        arguments,
        parse,
        version: format!("{}{package}", version.lines().next().unwrap_or_default()),
        configuration: "defaults; not encrypted",
        is_phi: false,
        setting: usual(AgentName::Serf),
        growth: Arc::default(),
    })
}

fn arguments(place: &Place<'_>) -> Vec<OsString> {
    let mut arguments: Vec<OsString> = vec![
        format!("-node={}", node_name(place.node)).into(),
        format!("-bind={}", place.bind).into(),
        format!("-rpc-addr={}:7373", place.bind.ip()).into(),
        format!("-profile={}", place.profile).into(),
        "-retry-interval=1s".into(),
    ];
    let seeds = place.seeds.iter().filter(|seed| **seed != place.bind);
    arguments.extend(seeds.map(|seed| format!("-retry-join={seed}").into()));
    arguments
}

fn parse(line: &[u8]) -> Line {
    let line = String::from_utf8_lossy(line);
    let Some((_, event)) = line.split_once(" serf: EventMember") else { return Line::Other };
    let mut words = event.split_whitespace();
    let verdict = match words.next() {
        Some("Join:") => Verdict::Up,
        Some("Failed:") => Verdict::Down,
        Some("Leave:") => Verdict::Left,
        _ => return Line::Other,
    };
    match words.next().and_then(node_of) {
        Some(subject) => Line::Report { subject, verdict },
        None => Line::Unreadable,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the parser finds members that join, fail and leave, and skips all other lines.
    #[test]
    fn members_are_found_in_the_log() {
        let parsed =
            |text: &str| parse(format!("    2026/11/25 09:40:00 [INFO] {text}").as_bytes());
        for (event, verdict) in
            [("Join", Verdict::Up), ("Failed", Verdict::Down), ("Leave", Verdict::Left)]
        {
            let line = parsed(&format!("serf: EventMember{event}: n5 10.77.0.5\n"));
            assert_eq!(line, Line::Report { subject: 5, verdict });
        }
        assert_eq!(parsed("serf: EventMemberUpdate: n5"), Line::Other);
        assert_eq!(parsed("agent: Received event: member-failed"), Line::Other);
        assert_eq!(parsed("serf: EventMemberFailed: "), Line::Unreadable);
    }
}
