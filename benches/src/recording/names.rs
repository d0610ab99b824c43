//! The names of columns: the usual ones, and how flags refer to them.

use anyhow::{Context as _, Result};

use super::decimal::Unit;

/// The usual names of columns, without case, punctuation and unit.
pub(super) const SEQUENCE: &str = "seq sequence seqno seqnum sequencenumber icmpseq";
pub(super) const SENT: &str = "sent sentat senttime sendtime txtime";
pub(super) const ARRIVAL: &str = "arrival arrivaltime arrived received receivedat recvtime rxtime";
pub(super) const TIME: &str =
    "time timestamp datetime ts t epoch frametime frametimeepoch frametimerelative";
pub(super) const DELAY: &str = "delay rtt latency ping roundtriptime responsetime";
pub(super) const MEAN_DELAY: &str = "avgrtt rttavg meanrtt rttmean averagertt avglatency \
    latencyavg meanlatency averagelatency avgping pingavg averageping avgdelay delayavg";

/// Returns whether `word` is one of the words in `list`.
pub(super) fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

/// Returns whether the column at `index` has one of the names in `list`.
pub(super) fn is_named(list: &str, names: &[String], index: usize) -> bool {
    names.get(index).is_some_and(|name| is_in(list, &key(name).0))
}

/// Returns the letters and digits of a name in lower case, and the unit at its end.
pub(super) fn key(name: &str) -> (String, Option<Unit>) {
    // A replaced byte was a letter in some code page, such as the first of `µs`.
    let is_gap = |sign: char| !sign.is_alphanumeric() && sign != char::REPLACEMENT_CHARACTER;
    let name = name.trim_end_matches(is_gap);
    let words = [name.rfind(is_gap), name.rfind(char::is_uppercase)];
    let with_unit = words.into_iter().flatten().find_map(|start| {
        let (stem, word) = name.split_at(start);
        let is_word = !word.starts_with(char::is_uppercase) || stem.ends_with(char::is_lowercase);
        let unit = Unit::named(word.trim_start_matches(is_gap));
        Some((stem, unit.filter(|_| is_word)?))
    });
    let stem = with_unit.map_or(name, |(stem, _)| stem).to_lowercase();
    (stem.replace(|sign: char| !sign.is_alphanumeric(), ""), with_unit.map(|(_, unit)| unit))
}

/// Returns the unit that the name of a column states, as in `rtt_ms` or just `ms`.
pub(super) fn unit(name: &str) -> Option<Unit> {
    key(name).1.or_else(|| Unit::named(name))
}

/// Returns the index of the column that a flag calls `wanted`.
pub(super) fn index_of(wanted: &str, names: &[String]) -> Result<usize> {
    let (stem, unit) = key(wanted);
    let is_similar = |(other, its): (String, _)| other == stem && (unit.is_none() || unit == its);
    let exact = names.iter().position(|name| name == wanted);
    let found = exact.or_else(|| wanted.parse::<usize>().ok()?.checked_sub(1));
    found.or_else(|| names.iter().map(|name| key(name)).position(is_similar)).with_context(|| {
        if names.is_empty() {
            format!("`{wanted}` is not the number of a column (from 1), and columns have no names")
        } else {
            format!("unknown column `{wanted}`. Columns: {}", names.join(", "))
        }
    })
}

/// Returns what a flag can call the column at `index`: its name, or else its number.
pub(super) fn label(names: &[String], index: usize) -> String {
    let is_usable = |name: &&String| {
        (1..=60).contains(&name.len())
            && !name.starts_with('-')
            && !name.contains([',', '='])
            && names.iter().position(|other| other == *name) == Some(index)
    };
    names.get(index).filter(is_usable).cloned().unwrap_or_else(|| (index + 1).to_string())
}

/// Returns `text` as one word for a shell.
pub(super) fn quoted(text: &str) -> String {
    let is_safe = |sign: char| sign.is_alphanumeric() || "_-.,:=/@".contains(sign);
    if text.chars().all(is_safe) {
        text.to_owned()
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}
