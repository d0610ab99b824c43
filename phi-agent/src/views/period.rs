//! The times that people give to `--since` and `--until`.

use std::str::FromStr;
use std::time::Duration;

use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};
use phi_node::internal::driver::clock;

use super::outages::WallTime;

const DEFAULT_LENGTH: Duration = Duration::from_hours(24);

/// A time, as a person writes it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum When {
    Ago(Duration),
    /// A time of day, in the local time zone.
    Clock(Time),
    Local(DateTime),
    Exact(Timestamp),
}

impl FromStr for When {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // Without a colon, jiff would take `30` or `0200` for a time of day.
        let clock = || text.parse().ok().filter(|_| text.contains(':')).map(Self::Clock);
        (humantime::parse_duration(text).ok().map(Self::Ago))
            .or_else(|| text.parse().ok().map(Self::Exact))
            .or_else(|| text.parse().ok().map(Self::Local))
            .or_else(clock)
            .ok_or_else(|| {
                "write a time such as 90s, 30d, 02:00 or \"2027-01-08 02:00\"".to_owned()
            })
    }
}

impl When {
    /// Returns how long ago that was on this host.
    pub(crate) fn age(self) -> Duration {
        let now = wall_now();
        if let Self::Ago(age) = self { age } else { now - self.last(now, &TimeZone::system()) }
    }

    /// Returns the time that is meant. For a time of day, that is the last one up to `limit`.
    fn last(self, limit: WallTime, zone: &TimeZone) -> WallTime {
        let place = |local| zone.to_timestamp(local).unwrap_or(Timestamp::MAX).into();
        match self {
            Self::Ago(age) => limit - age,
            Self::Exact(time) => time.into(),
            Self::Local(local) => place(local),
            Self::Clock(time) => {
                let today = zone.to_datetime(limit.timestamp()).date().to_datetime(time);
                let has_passed = place(today) <= limit;
                place(if has_passed { today } else { today.saturating_sub(1.day()) })
            }
        }
    }
}

/// The time that a question is about. It is never empty, and never in the future.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Period {
    pub(crate) since: WallTime,
    pub(crate) until: WallTime,
}

impl Period {
    /// Returns the period between two times. The error says what is wrong.
    pub(crate) fn new(
        since: Option<When>,
        until: Option<When>,
        now: WallTime,
        zone: &TimeZone,
    ) -> Result<Self, String> {
        let start = since.map(|since| since.last(now, zone));
        let end = match (since.zip(start), until) {
            (_, None) => now,
            // "From Friday 23:00 until 01:00" ends on Saturday.
            (Some((since, start)), Some(until @ When::Clock(_)))
                if !matches!(since, When::Ago(_)) =>
            {
                until.last(start + Duration::from_hours(24), zone)
            }
            (_, Some(until)) => until.last(now, zone),
        };
        let until = end.min(now);
        let since = start.unwrap_or_else(|| until - DEFAULT_LENGTH);
        if since < until {
            Ok(Self { since, until })
        } else {
            Err("`since` must be in the past, and before `until`".to_owned())
        }
    }

    pub(crate) fn length(self) -> Duration {
        self.until - self.since
    }
}

pub(crate) fn wall_now() -> WallTime {
    Timestamp::try_from(clock::wall_time(clock::now())).unwrap_or(Timestamp::MAX).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It is 02:30 in Berlin, which changes to summer time on March 28.
    fn period(since: &str, until: &str) -> Result<String, String> {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let now = WallTime::try_from("2027-03-29T00:30:00Z".to_owned()).unwrap();
        let when = |text: &str| (!text.is_empty()).then(|| text.parse()).transpose();
        let period = Period::new(when(since)?, when(until)?, now, &zone)?;
        let local = |time: WallTime| zone.to_datetime(time.timestamp()).strftime("%d %H:%M");
        Ok(format!("{} - {}", local(period.since), local(period.until)))
    }

    #[test]
    fn times_mean_what_a_person_means() {
        for (since, until, expected) in [
            ("", "", "28 01:30 - 29 02:30"),
            ("90m", "", "29 01:00 - 29 02:30"),
            ("02:00", "", "29 02:00 - 29 02:30"),
            ("23:00", "01:00", "28 23:00 - 29 01:00"),
            ("02:00", "03:00", "29 02:00 - 29 02:30"),
            ("2027-03-08 02:00", "03:00:30", "08 02:00 - 08 03:00"),
            ("2027-03-01", "2027-04-01", "01 00:00 - 29 02:30"),
            ("7d", "01:00", "22 01:30 - 29 01:00"),
            ("", "2027-03-08T12:00:00Z", "07 13:00 - 08 13:00"),
        ] {
            assert_eq!(period(since, until).as_deref(), Ok(expected), "{since} {until}");
        }
    }

    #[test]
    fn nonsense_and_empty_periods_are_errors() {
        for since in ["soon", "12", "25:00", "2027-02-30", "08.01.2027", "2028-01-01", "0s"] {
            assert!(period(since, "").is_err(), "{since}");
        }
        assert!(period("1h", "2h").is_err());
        assert!(period("9999999y", "9999-12-31 23:59").is_ok());
    }
}
