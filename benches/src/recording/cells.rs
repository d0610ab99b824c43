//! Says what the text in one cell of a table looks like.

use std::net::{IpAddr, SocketAddr};

use super::clock::{Stamp, is_calendar_date};
use super::decimal::{Unit, is_digits};
use super::names::is_in;

/// What tools write for a missing value, for yes, and for no.
const MISSING: &str = "nan nat na n/a #n/a null nil none - -- ? *";
pub(super) const YES: &str = "true yes";
pub(super) const NO: &str = "false no";

/// Words that say that a probe was answered.
const SUCCESS: &str = "ok success up alive pass reachable online";

/// Words that say that a probe was not answered, in any column. Phrases have no blanks here.
const FAILURE: &str = "fail failed failure timeout timedout lost loss unreachable down dead \
    offline error err refused dropped disconnected nok";
const FAILURE_ENDINGS: [&str; 7] =
    ["timedout", "noreply", "noanswer", "noresponse", "notok", "notreachable", "unreachable"];

/// Returns the cells of a column that are not empty.
pub(super) fn values(rows: &[Vec<String>], index: usize) -> impl Iterator<Item = &str> + Clone {
    let cells = rows.iter().filter_map(move |row| row.get(index));
    cells.map(String::as_str).filter(|it| !it.is_empty())
}

/// Returns the number in `text`, and the unit after it.
pub(super) fn number(text: &str) -> Option<(f64, Option<Unit>)> {
    let (digits, word) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let unit = if word.is_empty() { None } else { Some(Unit::named(word)?) };
    let digits = digits.trim_start_matches('<').trim();
    let value: f64 = digits.parse().or_else(|_| digits.replace(',', ".").parse()).ok()?;
    value.is_finite().then_some((value, unit))
}

/// Returns whether `text` has a time of day, or is a Unix time.
pub(super) fn is_time(text: &str) -> bool {
    !is_address(text) && (Stamp::find(text).is_some() || Unit::of_epoch(text).is_some())
}

/// Returns whether `text` is a date such as `2026-03-14` or `14.3.2026`.
pub(super) fn is_date(text: &str) -> bool {
    let mut parts = text.split(['-', '/', '.']);
    parts.clone().count() == 3 && parts.all(is_digits)
}

/// Returns whether more digits follow a date, as in `14-03-2026-09-48-16` or `20260314T094816`.
pub(super) fn starts_with_date(text: &str) -> bool {
    let parts = text.split(['-', '/', '.', '_', ' ', 'T']);
    let parts: Vec<&str> = parts.filter(|part| !part.is_empty()).collect();
    let has_date_of = |count: usize| {
        let date = parts.get(..count).filter(|_| parts.len() > count);
        date.is_some_and(|date| is_calendar_date(&date.join(" ")))
    };
    !is_address(text) && (has_date_of(1) || has_date_of(3))
}

/// Returns whether `row` is the second line of a header, with units such as `[ms]`.
pub(super) fn is_units(row: &[&str]) -> bool {
    let is_unit = |it: &&str| Unit::named(it.trim_matches(['(', ')', '[', ']'])).is_some();
    !row.iter().any(|it| it.contains(char::is_numeric)) && row.iter().any(is_unit)
}

pub(super) fn is_address(text: &str) -> bool {
    text.parse::<IpAddr>().is_ok() || text.parse::<SocketAddr>().is_ok()
}

pub(super) fn is_success(text: &str) -> bool {
    is_in(SUCCESS, text) || is_in(YES, text)
}

/// Returns whether `text` is a word or a plain phrase like `FAIL` or `Request timed out.`
pub(super) fn is_failure(text: &str) -> bool {
    let text = text.trim_end_matches(['.', '!']);
    let phrase = text.split(' ').filter(|word| *word != "-" && !is_name(word));
    // `0 lost` and `lost=0` are no failures.
    if !phrase.clone().flat_map(str::chars).all(|sign| sign.is_alphabetic() || "_:".contains(sign))
    {
        return false;
    }
    let mut words = phrase.flat_map(|word| word.split(['_', ':']));
    let joined = words.clone().collect::<String>().to_lowercase();
    let is_denied = words.clone().any(|word| is_in("no not without", word));
    FAILURE_ENDINGS.iter().any(|ending| joined.ends_with(ending))
        || (!is_denied && words.any(|word| is_in(FAILURE, word)))
}

/// Returns whether a message has digits outside of names. They can be a delay or a number.
pub(super) fn has_figures(message: &str) -> bool {
    message.split(' ').any(|word| word.contains(char::is_numeric) && !is_name(word))
}

/// Returns whether `word` can only name a host or a program, like `web-1`, `down.example.com` or
/// `beat[812]:`.
pub(super) fn is_name(word: &str) -> bool {
    let word = word.trim_end_matches([':', '.']);
    let is_mark = |sign: char| sign.is_numeric() || "-.[]".contains(sign);
    let is_part = |sign: char| sign.is_alphabetic() || sign == '_' || is_mark(sign);
    let is_spelt = word.starts_with(char::is_alphabetic) && word.chars().all(is_part);
    (is_spelt && word.contains(is_mark)) || is_address(word)
}

/// Returns whether `text` is a known way to say that there is no value.
pub(super) fn is_missing(text: &str) -> bool {
    text.is_empty() || is_in(MISSING, text) || is_in(NO, text) || is_failure(text)
}

/// Returns whether `text` takes the place of a delay. Words of any language do.
pub(super) fn is_no_delay(text: &str) -> bool {
    let first = text.split([' ', ':']).next().unwrap_or(text);
    !text.contains(char::is_numeric) || is_failure(first)
}

/// Returns the value of a cell like `seq=7`, or else the whole cell.
pub(super) fn without_key(text: &str) -> &str {
    let is_key = |key: &str| key.chars().all(|sign| sign.is_ascii_alphabetic() || sign == '_');
    text.split_once('=').filter(|(key, _)| is_key(key)).map_or(text, |(_, value)| value)
}
