//! Reads the dates and times of day of one file.
//!
//! Only the distance between two times matters. So `03/04/2026` needs no decision between March and
//! April: when the date changes, the reading with the smallest step is right.

use anyhow::{Context as _, Result, ensure};
use jiff::civil::{Date, Time};
use jiff::fmt::strtime;

use super::decimal::is_digits;
use super::names::is_in;

const SECOND_NS: i128 = 1_000_000_000;
const DAY_NS: i128 = 86_400 * SECOND_NS;

const LEAP_YEAR: &str = " 2024";

/// The formats of a date, each with text to append. A missing year may be a leap year.
const FORMATS: [(&str, &str); 14] = [
    ("%Y %m %d", ""),
    ("%Y%m%d", ""),
    ("%d %m %Y", ""),
    ("%m %d %Y", ""),
    ("%b %d %Y", ""),
    ("%d %b %Y", ""),
    ("%d %m %y", ""),
    ("%m %d %y", ""),
    ("%y %m %d", ""),
    ("%d %b %y", ""),
    ("%b %d %Y", " 2023"),
    ("%b %d %Y", LEAP_YEAR),
    ("%d %b %Y", " 2023"),
    ("%d %b %Y", LEAP_YEAR),
];

/// The zones of summer time whose names do not end in `DT`.
const SUMMER_ZONES: &str = "BST CEST EEST MEST WEST";

/// The day since 1970 that a date means in each format.
type Readings = [Option<i128>; FORMATS.len()];

/// The last time that was read.
#[derive(Default)]
pub(super) struct Clock {
    date: String,
    readings: Readings,
    day: i128,
    time_ns: Option<i128>,
}

/// A text around a time of day.
#[derive(Clone, Copy)]
pub(super) struct Stamp<'a> {
    date: &'a str,
    time: &'a str,
    pub(super) rest: &'a str,
}

/// What `date` prints after the time, as in `UTC 2026`, and the text after it.
pub(super) struct ZoneAndYear<'a> {
    zone: &'a str,
    year: &'a str,
    rest: &'a str,
}

impl Clock {
    /// Returns the time of `stamp` (ns since 1970, or since the first midnight).
    pub(super) fn read(&mut self, stamp: Stamp<'_>) -> Result<i64> {
        let wrong = || not_a_time(&[stamp.date, stamp.time, stamp.rest].concat());
        let (time_ns, offset_ns) = stamp.time_and_offset_ns().with_context(wrong)?;
        let before = self.readings;
        if stamp.date != self.date {
            self.readings = match stamp.zone_and_year() {
                Some(end) => readings(&format!("{} {}", stamp.date, end.year)),
                None => readings(stamp.date),
            };
            stamp.date.clone_into(&mut self.date);
            // Names of months in other languages are fine: midnight tells the days apart.
            let date = stamp.date.trim_end_matches(['T', 't']);
            let is_numeric = date.contains(char::is_numeric) && !date.contains(char::is_alphabetic);
            ensure!(!is_numeric || self.readings.iter().any(Option::is_some), wrong());
        }
        let pairs = before.into_iter().zip(self.readings).zip(FORMATS);
        let steps = pairs.filter_map(|((from, to), (_, year))| Some(wrapped(to? - from?, year)));
        self.day += match (steps.min_by_key(|step| step.abs()), self.time_ns) {
            (Some(step), _) => step,
            (None, Some(last_ns)) => (last_ns - time_ns) / (DAY_NS / 2),
            (None, None) => self.readings.into_iter().flatten().next().unwrap_or(0),
        };
        self.time_ns = Some(time_ns);
        (self.day * DAY_NS + time_ns - offset_ns).try_into().ok().with_context(wrong)
    }
}

impl<'a> Stamp<'a> {
    /// Finds a time like `9:06:37.738` at the first colon of `text`.
    pub(super) fn find(text: &'a str) -> Option<Self> {
        let is_digit = |sign: char| sign.is_ascii_digit();
        let (before, after) = text.split_once(':')?;
        let date = before.trim_end_matches(is_digit);
        let [b'0'..=b'9', b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9', ..] = after.as_bytes()
        else {
            return None;
        };
        let rest = after.get(5..)?;
        let fraction = rest.strip_prefix(['.', ',']).filter(|it| it.starts_with(is_digit));
        let rest = fraction.map_or(rest, |it| it.trim_start_matches(is_digit));
        let time = text.get(date.len()..text.len() - rest.len())?;
        // An IPv6 address starts with four digits, or with a letter.
        let is_hour = (1..=2).contains(&(before.len() - date.len()))
            && !date.ends_with(|sign: char| sign.is_ascii_hexdigit());
        is_hour.then_some(Self { date, time, rest })
    }

    /// Returns whether nothing follows the seconds, not even a fraction.
    pub(super) fn ends_with_seconds(&self) -> bool {
        self.rest.is_empty() && !self.time.contains(['.', ','])
    }

    pub(super) fn has_date(&self) -> bool {
        self.date.contains(char::is_alphanumeric)
    }

    /// Returns the offset or the name of the time zone, or nothing if the stamp has neither.
    pub(super) fn zone(self) -> &'a str {
        let is_zone = |word: &&str| {
            let is_name = word.len() <= 5 && word.bytes().all(|byte| byte.is_ascii_uppercase());
            word.starts_with(['+', '-']) || (is_name && !is_in("am pm", word))
        };
        self.rest.split([' ', ']', ')']).filter(|word| !word.is_empty()).find(is_zone).unwrap_or("")
    }

    /// Returns what follows the whole stamp.
    pub(super) fn message(self) -> &'a str {
        self.zone_and_year().map_or_else(|| self.after_offset(), |end| end.rest)
    }

    /// Returns the end of a stamp like `Mon Mar 2 18:00:00 UTC 2026`. The zone may be missing.
    pub(super) fn zone_and_year(self) -> Option<ZoneAndYear<'a>> {
        // After any other start than a weekday, a month and a day, a number is part of the message.
        let words = self.date.split_whitespace();
        if words.count() < 3 || self.date.matches(char::is_numeric).count() > 2 {
            return None;
        }
        let text = self.after_offset().trim_start();
        let after_zone = text.trim_start_matches(|sign: char| sign.is_ascii_uppercase());
        let zone = text.strip_suffix(after_zone)?;
        let (year, rest) = after_zone.trim_start().split_at_checked(4)?;
        let is_year = matches!(year.parse(), Ok(1970..2200_u16));
        let is_whole = !rest.starts_with(char::is_alphanumeric);
        (is_year && is_whole).then_some(ZoneAndYear { zone, year, rest })
    }

    /// Returns what follows the time, its `AM` or `PM`, and its offset.
    fn after_offset(self) -> &'a str {
        let mut rest = self.rest;
        loop {
            let text = rest.trim_start();
            let word = text.split([' ', ']', ')', '\t', ',', ';', '|']).next().unwrap_or(text);
            let is_offset =
                word.strip_prefix(['+', '-']).is_some_and(|it| it.starts_with(char::is_numeric));
            let is_part = is_offset || is_in("am pm z", word.trim_end_matches(':'));
            match text.strip_prefix(word) {
                Some(after) if is_part => rest = after,
                _ => return rest,
            }
        }
    }

    fn time_and_offset_ns(self) -> Option<(i128, i128)> {
        let time: Time = self.time.parse().or_else(|_| format!("0{}", self.time).parse()).ok()?;
        let mut time_ns = time.duration_since(Time::midnight()).as_nanos();
        let mut rest = self.rest.trim_start();
        let word = rest.split(|sign: char| !sign.is_alphabetic()).next()?;
        if word.eq_ignore_ascii_case("am") || word.eq_ignore_ascii_case("pm") {
            let half = i128::from(word.starts_with(['p', 'P']));
            time_ns = time_ns % (DAY_NS / 2) + half * (DAY_NS / 2);
            rest = rest.get(2..)?.trim_start();
        }
        let offset = rest.split([' ', ']', ')', '\t']).next()?.trim_end_matches(':');
        if offset.len() < 2 || !offset.starts_with(['+', '-']) || offset.ends_with(['-', '>']) {
            // Only distances matter, so a named zone needs no more than its summer time.
            let zone = self.zone_and_year().map_or("", |end| end.zone);
            let is_summer = zone.ends_with("DT") || is_in(SUMMER_ZONES, zone);
            return Some((time_ns, if is_summer { 3_600 * SECOND_NS } else { 0 }));
        }
        let parse = |format: &str| strtime::parse(format, offset).ok()?.offset();
        let offset = ["%:z", "%z", "%:::z"].into_iter().find_map(parse)?;
        Some((time_ns, i128::from(offset.seconds()) * SECOND_NS))
    }
}

pub(super) fn not_a_time(text: &str) -> String {
    format!("`{text}` is not a time with seconds, like 2024-12-12T09:06:37.738+01:00")
}

/// Returns whether `text` is a valid date in one of the known formats.
pub(super) fn is_calendar_date(text: &str) -> bool {
    readings(text).iter().any(Option::is_some)
}

/// Returns a step in days. If the year was only assumed, a step of most of a year crosses its end.
fn wrapped(step: i128, assumed_year: &str) -> i128 {
    let days = match assumed_year {
        "" => return step,
        LEAP_YEAR => 366,
        _ => 365,
    };
    (step + days / 2).rem_euclid(days) - days / 2
}

fn readings(date: &str) -> Readings {
    // The `T` of ISO 8601 follows the day. The `t` of `19 Oct` must stay.
    let iso_date = date.strip_suffix(['T', 't']).filter(|rest| rest.ends_with(char::is_numeric));
    let words = iso_date.unwrap_or(date).split(|sign: char| !sign.is_alphanumeric());
    let is_month = |word: &&str| strtime::parse("%b", word).is_ok();
    let words = words.take(12).filter_map(|word| {
        if is_digits(word) { Some(word) } else { word.get(..3).filter(is_month) }
    });
    let date = words.collect::<Vec<_>>().join(" ");
    FORMATS.map(|(format, year)| {
        let date = Date::strptime(format, format!("{date}{year}")).ok()?;
        let since = date.duration_since(jiff::civil::date(1970, 1, 1));
        (1900..2200).contains(&date.year()).then(|| since.as_nanos() / DAY_NS)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(clock: &mut Clock, text: &str) -> Option<i64> {
        clock.read(Stamp::find(text)?).ok()
    }

    /// Goal: the same time gives the same number in every notation.
    #[test]
    fn dates_are_read_with_their_offset() {
        for text in [
            "2024-12-12T09:06:37.738616+01:00",
            "2024-12-12 08:06:37,738616",
            "2024-12-12T08:06:37.738616Z",
            "2024-12-12T02:36:37.738616-0530",
            "2024-12-12T10:06:37.738616+02",
            "Dec 12, 2024 8:06:37.738616 AM",
        ] {
            assert_eq!(
                read(&mut Clock::default(), text),
                Some(1_733_990_797_738_616_000),
                "{text}"
            );
        }
        for text in ["12:00", "25:00:00", "09:06:37+1:0", "09:06:37+é", "2024-13-45 09:06:37"] {
            assert_eq!(read(&mut Clock::default(), text), None, "{text}");
        }
    }

    #[test]
    fn a_day_is_a_date_before_and_after_each_month() {
        for month in "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(' ') {
            assert!(is_calendar_date(&format!("19 {month}")), "{month}");
            assert!(is_calendar_date(&format!("{month} 19")), "{month}");
        }
    }

    #[test]
    fn midnight_takes_a_second_in_every_notation() {
        for pair in [
            ["23:59:59", "0:00:00"],
            ["03/04/2026 11:59:59 PM", "03/05/2026 12:00:00 AM"],
            ["12/04/26 23:59:59", "13/04/26 00:00:00"],
            ["Sat Feb 28 23:59:59 UTC 2026", "Sun Mar  1 00:00:00 UTC 2026"],
            ["Sat 28 Feb 23:59:59", "Sun  1 Mar 00:00:00"],
            ["Mi 4. Mär 23:59:59", "Do 5. Mär 00:00:00"],
        ] {
            let mut clock = Clock::default();
            let [before, after] = pair.map(|text| read(&mut clock, text).expect(text));
            assert_eq!(after - before, 1_000_000_000, "{pair:?}");
        }
    }
}
