//! Reads decimal numbers with a unit as nanoseconds.
//!
//! Floats are not used, because seconds since 1970 with nine decimals do not fit into one.

use std::borrow::Cow;

use anyhow::{Context as _, Result};
use clap::ValueEnum;

/// The unit of the numbers in a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Unit {
    S,
    Ms,
    Us,
    Ns,
}

/// The sign before the fraction of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Mark {
    Point,
    Comma,
}

impl Unit {
    /// Returns the unit that a word such as `ms` or `seconds` names.
    pub(super) fn named(word: &str) -> Option<Self> {
        match word.to_lowercase().as_str() {
            "s" | "sec" | "secs" | "seconds" => Some(Self::S),
            "ms" | "msec" | "millis" | "milliseconds" => Some(Self::Ms),
            // In a file that is not UTF-8, the sign `µ` has been replaced.
            "us" | "µs" | "μs" | "\u{fffd}s" | "usec" | "micros" | "microseconds" => {
                Some(Self::Us)
            }
            "ns" | "nsec" | "nanos" | "nanoseconds" => Some(Self::Ns),
            _ => None,
        }
    }

    /// Returns the unit in which `text` is a Unix time between 2001 and 2096.
    pub(super) fn of_epoch(text: &str) -> Option<Self> {
        let fits = |unit: &Self| {
            number_ns(text, *unit).is_ok_and(|ns| (1..4).contains(&(ns / 10_i64.pow(18))))
        };
        Self::value_variants().iter().copied().find(fits)
    }

    /// Returns its length (ns).
    pub(super) const fn ns(self) -> i64 {
        10_i64.pow(self.decimals().unsigned_abs())
    }

    /// Returns how many decimals of this unit a nanosecond has.
    const fn decimals(self) -> i32 {
        match self {
            Self::S => 9,
            Self::Ms => 6,
            Self::Us => 3,
            Self::Ns => 0,
        }
    }
}

impl Mark {
    /// Returns the only mark with which `text` is a number. `1,234` is one with both.
    pub(super) fn of(text: &str) -> Option<Self> {
        let fits = |mark: Self| {
            let plain = mark.without_groups(text);
            !plain.contains(mark.signs().1) && scaled(&plain, 0).is_some()
        };
        match (fits(Self::Point), fits(Self::Comma)) {
            (true, false) => Some(Self::Point),
            (false, true) => Some(Self::Comma),
            _ => None,
        }
    }

    /// Removes the separators between groups of three digits.
    pub(super) fn without_groups(self, text: &str) -> Cow<'_, str> {
        let (mark, other) = self.signs();
        let separators = [other, ' ', '\'', '’'];
        let whole = text.split(mark).next().unwrap_or(text).trim_start_matches('-');
        let is_grouped = whole.split_once(separators).is_some_and(|(first, rest)| {
            (1..=3).contains(&first.len())
                && !first.starts_with('0')
                && rest.split(separators).all(|group| group.len() == 3 && is_digits(group))
        });
        if is_grouped { text.replace(separators, "").into() } else { text.into() }
    }

    const fn signs(self) -> (char, char) {
        match self {
            Self::Point => ('.', ','),
            Self::Comma => (',', '.'),
        }
    }
}

/// Converts the number `text` from `unit` to nanoseconds. Smaller fractions are cut off. A unit in
/// `text`, as in `20 ms`, takes precedence.
pub(super) fn number_ns(text: &str, unit: Unit) -> Result<i64> {
    let (number, word) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let unit = if word.is_empty() { Some(unit) } else { Unit::named(word) };
    let ns = unit.and_then(|unit| scaled(number.trim_end(), unit.decimals()));
    let ns = ns.with_context(|| format!("`{text}` is not a decimal number"))?;
    ns.try_into()
        .ok()
        .with_context(|| format!("`{text}` is out of range. Set its unit with --unit"))
}

/// Reads a sequence number. Pandas writes `1.0` in a column that has gaps.
pub(super) fn sequence(text: &str) -> Result<u64> {
    const ONE: i128 = 1_000_000_000;
    let whole = || (scaled(text, 9).filter(|number| number % ONE == 0)? / ONE).try_into().ok();
    let number = text.parse().ok().or_else(whole);
    number.with_context(|| format!("sequence `{text}` is not a whole number"))
}

pub(super) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the number `text` times `10^decimals`.
fn scaled(text: &str, decimals: i32) -> Option<i128> {
    let sign = if text.starts_with(['-', '−']) { -1 } else { 1 };
    let text = text.trim_prefix(['-', '−', '+']);
    let (text, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, part) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let digits = || whole.bytes().chain(part.bytes());
    if digits().next().is_none() || !digits().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let shift = decimals + i32::from(exponent.parse::<i8>().ok()?);
    let kept = whole.len().saturating_add_signed(shift as isize);
    // 38 digits always fit.
    let padded = (kept <= 38).then(|| digits().chain(std::iter::repeat(b'0')).take(kept))?;
    Some(sign * padded.fold(0_u128, |sum, digit| sum * 10 + u128::from(digit - b'0')).cast_signed())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: every digit down to the nanosecond is kept in all units, and wrong numbers are
    /// rejected.
    #[test]
    fn numbers_are_exact() {
        for (text, unit, ns) in [
            ("1694478364.175354", Unit::S, 1_694_478_364_175_354_000),
            ("1700000000.123456789", Unit::S, 1_700_000_000_123_456_789),
            ("97,4", Unit::Ms, 97_400_000),
            ("-1", Unit::Ms, -1_000_000),
            (".5", Unit::Us, 500),
            ("7.9", Unit::Ns, 7),
            ("0", Unit::S, 0),
            ("1.5E-03", Unit::S, 1_500_000),
            ("20 ms", Unit::S, 20_000_000),
        ] {
            assert_eq!(number_ns(text, unit).expect("a number"), ns, "{text}");
        }
        for text in ["", "-", ".", "NaN", "inf", "1e", "1e99", "1.2.3", "0x5", "9999999999999"] {
            assert!(number_ns(text, Unit::S).is_err(), "{text}");
        }
    }
}
