//! The agent `me`, whose looks the tests make up. Times are seconds since its first start.

mod files;
mod rows;
mod sums;

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use super::files::Files;
use super::keeper::fill;
use super::look::{Look, Reach, Subject, SubjectState, Trouble};
use super::recorder::Recorder;
use super::report::Report;
use super::track::Moment;
use super::unseen::Unseen;
use crate::views::outages::{OutagesView, Row, WallTime, path};
use crate::views::period::Period;

const START_S: i64 = 1_800_000_000;

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn at(seconds: i64) -> WallTime {
    WallTime::EPOCH + secs((START_S + seconds).try_into().unwrap())
}

fn subject(who: &str) -> Subject {
    let mut names = who.split('/').map(|name| name.parse().unwrap());
    (names.next().unwrap(), names.next())
}

fn out(reason: &str) -> SubjectState {
    let is_planned = matches!(reason, "away" | "maintenance");
    let reach = match reason {
        "silent" => Reach::WholeHost,
        "refused" => Reach::OnlyAgent,
        _ => Reach::Unclear,
    };
    SubjectState::Out(Trouble {
        reason: reason.to_owned(),
        is_planned,
        reach,
        ..Trouble::default()
    })
}

struct Agent {
    recorder: Recorder,
    look: Look,
    mono_s: u64,
    wall_s: i64,
    finished: Vec<Row>,
}

impl Agent {
    /// Returns an agent that has run for 100 s.
    fn new() -> Self {
        let first = Row { ongoing: true, ..Unseen::NotRecorded.row(at(-100), at(-100)) };
        let start = Moment { mono: Timestamp::ORIGIN, wall: at(-100) };
        let look = Look {
            own: "me".parse().unwrap(),
            has_sight: true,
            stall: Duration::ZERO,
            patience: secs(3),
            settling: secs(10),
            states: BTreeMap::new(),
        };
        let recorder = Recorder::resume(vec![first], start);
        let mut agent = Self { recorder, look, mono_s: 0, wall_s: -100, finished: Vec::new() };
        agent.run(200);
        agent
    }

    fn now(&self) -> Moment {
        Moment { mono: Timestamp::ORIGIN + secs(self.mono_s), wall: at(self.wall_s) }
    }

    fn set(&mut self, who: &str, state: SubjectState) -> &mut Self {
        self.look.states.insert(subject(who), state);
        self
    }

    fn clear(&mut self, who: &str) -> &mut Self {
        self.look.states.remove(&subject(who));
        self
    }

    fn sight(&mut self, has_sight: bool) -> &mut Self {
        self.look.has_sight = has_sight;
        self
    }

    /// Looks at the beginning of each second.
    fn run(&mut self, seconds: u64) -> &mut Self {
        for _ in 0..seconds {
            let now = self.now();
            self.finished.extend(self.recorder.record(&self.look, now));
            self.look.stall = Duration::ZERO;
            self.pass(1);
        }
        self
    }

    fn pass(&mut self, seconds: u64) {
        self.mono_s += seconds;
        self.wall_s += i64::try_from(seconds).unwrap();
    }

    fn stall(&mut self, seconds: u64) -> &mut Self {
        self.pass(seconds);
        self.look.stall = secs(seconds);
        self
    }

    fn step_clock(&mut self, seconds: i64) -> &mut Self {
        self.wall_s += seconds;
        self
    }

    /// Boots the host again, when its clock shows `off_s` more.
    fn reboot(&mut self, end: Unseen, off_s: i64) -> &mut Self {
        let checkpoint = serde_json::to_string(&self.recorder.checkpoint(end, self.now())).unwrap();
        (self.mono_s, self.wall_s) = (0, self.wall_s + off_s);
        self.recorder = Recorder::resume(serde_json::from_str(&checkpoint).unwrap(), self.now());
        self
    }

    fn answer(&self, who: Option<&str>, since: i64, until: i64) -> OutagesView {
        let rows = [self.finished.clone(), self.recorder.rows(self.now())].concat();
        answer(None, &rows, who, (since, until), self.wall_s)
    }

    /// Returns all rows since the time 0, the outages first.
    fn rows(&self) -> Vec<String> {
        let view = self.answer(None, 0, 1 << 30);
        view.outages.iter().chain(&view.unseen).map(describe).collect()
    }
}

fn answer(
    files: Option<&Files>,
    recent: &[Row],
    who: Option<&str>,
    (since, until): (i64, i64),
    now: i64,
) -> OutagesView {
    let period = Period { since: at(since), until: at(until) };
    let mut report = Report::new(who.map(|who| who.parse().unwrap()), period, at(now));
    fill(&mut report, files, recent).unwrap();
    report.finish("me".parse().unwrap(), None)
}

/// `<` and `>` mark bounds, and `…` an ongoing row.
fn describe(row: &Row) -> String {
    let time = |time: WallTime| time.timestamp().as_second() - START_S;
    let mark = |applies, mark| if applies { mark } else { "" };
    let who = row.host.as_ref().map_or_default(|host| path(host, row.service.as_ref()) + " ");
    let from = format!("{}{}", mark(row.from_is_bound, "<"), time(row.from));
    let until = format!("{}{}", time(row.until), mark(row.until_is_bound, ">"));
    let count = if row.count > 1 { format!("{}x ", row.count) } else { String::new() };
    let services: String = row.services.iter().flat_map(|name| [" +", name.as_str()]).collect();
    let (reason, ongoing, length) = (&row.reason, mark(row.ongoing, "…"), row.length.as_secs());
    format!("{who}{reason} {from}-{until}{ongoing} {count}{length}s{services}")
}
