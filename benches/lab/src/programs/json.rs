//! Parses the JSON lines that `phi run --events -` writes: `{"event":"up","name":"n7",…}`.

use serde::Deserialize;
use serde_json::Value;

use crate::events::{Line, Verdict};
use crate::names::node_of;

/// The fields that matter. Skipping the others is cheap: 1,000 agents write a million lines.
#[derive(Deserialize)]
struct Fields<'a> {
    event: Option<&'a str>,
    #[serde(default)]
    name: Value,
}

pub(super) fn parse(line: &[u8]) -> Line {
    let Ok(Fields { event, name }) = serde_json::from_slice(line) else {
        return Line::Unreadable;
    };
    let verdict = match event {
        Some("up") => Verdict::Up,
        Some("suspect") => Verdict::Suspect,
        Some("down") => Verdict::Down,
        Some("left" | "away") => Verdict::Left,
        Some("link-not-heard" | "link-not-hearing") => Verdict::LinkFault,
        Some("gap") | None => return Line::Unreadable,
        Some(_) => return Line::Other,
    };
    match name.as_str().map(node_of) {
        Some(Some(subject)) => Line::Report { subject, verdict },
        Some(None) => Line::Other,
        None => Line::Unreadable,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: verdicts are parsed, and unknown fields are ignored.
    #[test]
    fn verdicts_are_read_and_unknown_fields_ignored() {
        for (name, verdict) in [
            ("up", Verdict::Up),
            ("suspect", Verdict::Suspect),
            ("down", Verdict::Down),
            ("left", Verdict::Left),
            ("away", Verdict::Left),
            ("link-not-heard", Verdict::LinkFault),
            ("link-not-hearing", Verdict::LinkFault),
        ] {
            let line = format!(
                r#"{{"event":"{name}","name":"n7","addr":"10.77.0.7:16180","incarnation":"1.0",
                "phi":8.5,"mono_ns":"18446744073709551615","new":{{"a":[1]}}}}"#
            );
            assert_eq!(parse(line.as_bytes()), Line::Report { subject: 7, verdict });
        }
    }

    /// Goal: other events are skipped, and unreadable lines are counted.
    #[test]
    fn other_events_are_skipped() {
        for other in [
            r#"{"event":"pause","name":{"id":1}}"#,
            r#"{"event":"isolated","name":"n2"}"#,
            r#"{"event":"link-healed","name":"n7","phi":null}"#,
            r#"{"event":"unconfirmed","name":"n7"}"#,
            r#"{"event":"up","name":"stranger"}"#,
        ] {
            assert_eq!(parse(other.as_bytes()), Line::Other, "{other}");
        }
        for unreadable in ["", "up n7", "[]", r#"{"name":"n7"}"#, r#"{"event":"up"}"#, "\u{fffd}{"]
        {
            assert_eq!(parse(unreadable.as_bytes()), Line::Unreadable, "{unreadable}");
        }
    }
}
