//! Recognises a log with several lines for each heartbeat, and says how to keep one of them.

use super::cells::{has_figures, is_failure};
use super::clock::Stamp;
use super::lines::Lines;
use super::names::quoted;

/// How many lines at the start are looked at.
const SAMPLE_LINES: usize = 100;

/// A kind of line comes at least this often.
const REPEATS_MIN: usize = 3;

/// Returns a hint if most lines have other words than the line before.
pub(super) fn hint(lines: &Lines<'_>) -> Option<String> {
    let texts = || lines.head().take(SAMPLE_LINES).map(|line| line.text.as_str());
    let kinds: Vec<String> = texts().map(letters).collect();
    let runs = kinds.chunk_by(|a, b| a == b).count();
    let repeats = |text: &&str| {
        let own = letters(text);
        kinds.iter().filter(|kind| **kind == own).count() >= REPEATS_MIN
    };
    let stamps = texts().filter(repeats).filter_map(Stamp::find);
    let messages: Vec<&str> = stamps.map(Stamp::message).collect();
    if messages.is_empty() || runs * 2 <= kinds.len() {
        return None;
    }
    let example = messages
        .into_iter()
        .map(trimmed)
        .find(|message| !(message.is_empty() || has_figures(message) || is_failure(message)));
    let failure = lines
        .head()
        .filter_map(|line| Stamp::find(&line.text))
        .map(|stamp| trimmed(stamp.message()))
        .find(|message| is_failure(message));
    Some(format!(
        "The file has several kinds of line. Keep one line for each probe, including each lost \
         one, for example with: grep -F -e {} -e {} {} > one-kind.log",
        quoted(example.unwrap_or("TEXT")),
        quoted(failure.unwrap_or("TEXT OF A FAILURE")),
        quoted(lines.source())
    ))
}

fn trimmed(message: &str) -> &str {
    message.trim_matches(|sign: char| !sign.is_alphanumeric())
}

/// Returns the letters of a line after its time stamp.
fn letters(text: &str) -> String {
    let message = Stamp::find(text).map_or(text, Stamp::message);
    message.chars().filter(|sign| sign.is_alphabetic()).collect()
}
