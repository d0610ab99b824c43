//! Reads logs of `ping` and `fping`. Each reply is an arrival.
//!
//! Ping sends a probe in every interval, whether or not replies arrive. So its log shows how
//! heartbeats would have fared on the way there and back. The ping of [`windows`] differs.

use anyhow::{Result, ensure};
use phi_core::model::Nanos;

use super::cells::number;
use super::clock::{Clock, Stamp};
use super::decimal::{self, Unit, number_ns};
use super::lines::{Line, Lines};
use super::log::{Beat, Kind, Log, Summary};
use super::options::Options;
use super::ping_hosts::Hosts;
use super::ping_line::{Said, classify, is_worded_by_ping, words};
use super::windows::{self, Meaning, Stray};

/// `icmp_seq` has 16 bits.
const TURN: u64 = 1 << 16;

/// The interval of ping, unless a flag changes it.
const DEFAULT_PERIOD: Nanos = Nanos::new(1_000_000_000);

/// A log in the middle of being read.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about the lines so far")]
struct Ping {
    clock: Clock,
    hosts: Hosts,
    /// The number of the last reply in this run.
    last: Option<u64>,
    is_windows: bool,
    follows_summary: bool,
    strays: Vec<Stray>,
    /// The lines with only a time, as a loop prints them with `date`: the index of the next reply,
    /// and the time.
    dates: Vec<(usize, i64)>,
    date_clock: Clock,
    follows_date: bool,
}

/// Returns whether the file starts like a log of ping.
pub(super) fn is_log(lines: &Lines<'_>) -> bool {
    lines.head().filter(|line| !line.is_comment()).any(|line| {
        let line = line.text.to_ascii_lowercase();
        let said = Stamp::find(&line).map_or(&*line, |stamp| stamp.rest).trim();
        // Wireshark describes packets in similar words.
        !line.contains("(ping)")
            && match classify(said) {
                // Other programs write `seq=` and `rtt=9ms` too.
                Said::Reply { .. } | Said::NoReply { .. } => is_worded_by_ping(said),
                // A script's own log can quote a banner in the middle of a line.
                Said::Banner { .. } => {
                    let end = line.trim_end_matches([' ', '.', ':']);
                    end.ends_with("bytes") || end.ends_with("bytes of data")
                }
                Said::Summary { .. } | Said::NotStarted | Said::NotSent | Said::Other => false,
            }
    })
}

/// Adds the replies in `lines` to `log`.
pub(crate) fn read(lines: &mut Lines<'_>, options: &Options, log: &mut Log) -> Result<()> {
    let mut ping = Ping { hosts: Hosts::new(options)?, ..Ping::default() };
    (log.has_delays, log.has_round_trips) = (true, true);
    (log.kind, log.is_numbered) = (Kind::Ping, true);
    log.start_run(None);
    log.read(lines, |log, line| ping.line(line, log))?;
    ensure!(
        !log.beats.is_empty(),
        "{}: this file has no reply{}. Replies look like `[1700000000.123456] 64 bytes from \
         192.0.2.1: icmp_seq=1 ttl=57 time=12.3 ms` (`ping -D`)",
        lines.source(),
        options.host.first().map_or_default(|host| format!(" from {host}"))
    );
    let numbers = || log.beats.iter().map(|beat| beat.number);
    let banners = log.runs.iter().filter(|run| run.first.is_some()).count();
    ensure!(
        log.beats.len() < 3 || banners > 1 || numbers().min() < numbers().max(),
        "{}: all replies have the same number, as from a loop around `ping -c 1`. Keep all that \
         ping prints, or record with `ping -D -i SECONDS HOST`",
        lines.source()
    );
    let is_stamped = log.beats.iter().any(|beat| beat.has_time);
    if ping.is_windows {
        log.waits = true;
        let adds_waits = is_stamped || options.period.is_none();
        windows::count_losses(std::mem::take(&mut ping.strays), log, adds_waits);
    }
    let has_times = is_stamped || ping.infer_times(options, log);
    log.period = log.period.filter(|_| !has_times);
    let program = if ping.is_windows { "Windows ping" } else { "ping" };
    let with = if has_times { "with" } else { "without" };
    log.read_as = format!("a {program} log {with} time stamps");
    Ok(())
}

impl Ping {
    /// Gives times to replies without a stamp, as far as the log shows them. Returns whether lines
    /// with a date did.
    fn infer_times(&mut self, options: &Options, log: &mut Log) -> bool {
        let stated = options.period.or(log.period);
        self.dates.retain(|(beat, _)| *beat < log.beats.len());
        let starts = log.runs.iter().map(|run| run.start).filter(|it| *it < log.beats.len());
        let mut starts: Vec<usize> = starts.collect();
        starts.dedup();
        // A date now and then would only add jitter. And a long run can wrap its numbers.
        let is_dated = self.dates.len() > 2
            && (self.dates.len() == log.beats.len() || self.dates.iter().map(|it| it.0).eq(starts))
            && log.beats.iter().all(|beat| self.is_windows || beat.number < TURN - 1);
        let has_waits = log.beats.iter().any(|beat| beat.at_ns > 0);
        let period_ns = stated.unwrap_or(DEFAULT_PERIOD).get().cast_signed();
        let (mut dates, mut start_ns) = (self.dates.iter().filter(|_| is_dated).peekable(), 0);
        for (index, beat) in log.beats.iter_mut().enumerate().filter(|_| is_dated || has_waits) {
            let sent_ns =
                beat.number.cast_signed().saturating_mul(period_ns).saturating_add(beat.at_ns);
            if let Some((_, date_ns)) = dates.next_if(|date| date.0 == index) {
                start_ns = date_ns.saturating_sub(sent_ns);
            }
            beat.at_ns = sent_ns.saturating_add(start_ns).saturating_add(beat.delay_ns);
            beat.has_time = true;
        }
        log.has_sent = is_dated;
        if !is_dated && stated.is_none() {
            log.period = Some(DEFAULT_PERIOD);
            let waits = if self.is_windows { ", and 4 s of waiting for a lost one" } else { "" };
            log.warnings.add(format_args!(
                "the log has no time stamps, so it is read at ping's default of one probe in \
                 1 s{waits}. For another interval, set --period"
            ));
            log.doubts.extend(log.is_loop().then(|| {
                "a loop wrote it, and nothing shows how long the loop sleeps.\n\
                 Set the time between two probes with --period"
                    .to_owned()
            }));
        }
        is_dated
    }

    fn line(&mut self, line: &Line, log: &mut Log) -> Result<Option<Beat>> {
        let Some(run) = log.runs.last_mut().filter(|_| !line.is_comment()) else { return Ok(None) };
        let text = line.text.trim().to_ascii_lowercase();
        let stamp = Stamp::find(&text);
        let said = classify(stamp.map_or(&text, |stamp| stamp.rest));
        if let Said::Reply { rtt_ms: None, .. } | Said::NoReply { .. } = said {
            ensure!(!line.may_be_cut, "the line is cut off");
        }
        let follows_date = std::mem::take(&mut self.follows_date);
        if !self.hosts.takes(&text, &said, &mut log.warnings)? {
            return Ok(None);
        }
        match said {
            Said::Banner { first } => {
                self.last = None;
                self.follows_summary = false;
                log.start_run(Some(first));
            }
            Said::Reply { number, rtt_ms, .. } => {
                run.unanswered = 0;
                let counted = self.last.map(|last| last.saturating_add(1)).or(run.first);
                self.is_windows = number.is_none();
                let number = number.map_or(Ok(counted.unwrap_or(0)), decimal::sequence)?;
                (self.last, self.follows_summary) = (Some(number), false);
                let at = stamp.map(|it| self.clock.read(it)).or_else(|| unix_time(&text));
                let (has_time, at_ns) = (at.is_some(), at.unwrap_or(Ok(0))?);
                log.has_delays &= rtt_ms.is_some();
                let delay_ns = rtt_ms.map_or(Ok(0), |rtt| number_ns(rtt, Unit::Ms))?;
                return Ok(Some(Beat { number, at_ns, delay_ns, has_time, ..Beat::default() }));
            }
            Said::Summary { host: None, .. } if self.hosts.has_other_host => {}
            Said::Summary { sent, received, time_ms, .. } => {
                let (sent, received) = (u64::from(sent), u64::from(received));
                run.summary = Some(Summary { sent, received, line: line.number });
                let time_ns = time_ms.map(|ms| u64::from(ms) * 1_000_000);
                let period = time_ns.and_then(|ns| ns.checked_div(sent.saturating_sub(1)));
                log.period = period.map(Nanos::new).or(log.period);
                self.follows_summary = true;
            }
            Said::NoReply { number, .. } => {
                let known = self.last.unwrap_or(number).wrapping_add(run.unanswered);
                let ahead = number.wrapping_sub(known) % TURN;
                run.unanswered += if ahead < TURN / 2 { ahead } else { 0 };
            }
            Said::NotStarted => {
                self.last = None;
                log.add_lost_run();
            }
            // BusyBox ends here, without a summary. In a run that goes on, the numbers show losses.
            Said::NotSent if self.last.is_none() => run.unanswered = run.unanswered.max(1),
            Said::NotSent => {}
            Said::Other => self.other(line, &text, follows_date, log),
        }
        Ok(None)
    }

    /// Notes a line that ping's figures are not in. It can be a date, or a lost probe of Windows.
    fn other(&mut self, line: &Line, text: &str, follows_date: bool, log: &Log) {
        let stamp = Stamp::find(text);
        let rest = stamp.map_or(text, |stamp| stamp.rest);
        let (mut meaning, beat) = (Meaning::of(rest), log.beats.len());
        // A zone and a year can follow the time.
        let is_bare =
            rest.is_ascii() && words(rest).count() <= 3 && words(rest).all(|it| it.len() <= 6);
        let date = match stamp {
            Some(stamp) if is_bare && !meaning.is_known() => self.date_clock.read(stamp).ok(),
            None if !text.contains(' ') => unix_time(text).and_then(Result::ok),
            _ => None,
        };
        if let Some(date_ns) = date {
            self.dates.pop_if(|last| last.0 == beat);
            self.dates.push((beat, date_ns));
            self.follows_date = true;
            if !follows_date {
                return;
            }
            // A loop that keeps only the replies prints nothing else for a lost probe.
            meaning = Meaning::Error;
        }
        let is_title = beat == 0 && log.runs.len() < 2;
        let has_replaced_bytes = line.has_replaced_bytes();
        let has_words = has_replaced_bytes || text.contains(char::is_alphanumeric);
        let is_heading = text.ends_with(':') || !has_words;
        let is_key = text == "^c" || text.starts_with("control-");
        let is_cut = line.may_be_cut && !meaning.is_known();
        if !(is_title || is_heading || is_key || is_cut || self.hosts.is_other_run) {
            let (run, follows_summary) = (log.runs.len() - 1, self.follows_summary);
            let line = line.number;
            self.strays.push(Stray {
                meaning,
                line,
                run,
                beat,
                follows_summary,
                has_replaced_bytes,
            });
        }
    }
}

/// Reads the time that `ping -D` or `date +%s` puts before a line.
fn unix_time(line: &str) -> Option<Result<i64>> {
    let in_parentheses = line.strip_prefix('(').and_then(|rest| rest.split_once(')'));
    let in_brackets = line.strip_prefix('[').and_then(|rest| rest.split_once(']'));
    // A script can also put a name in parentheses.
    let in_parentheses = in_parentheses.filter(|(inner, _)| number(inner).is_some());
    if let Some((stamp, _)) = in_brackets.or(in_parentheses) {
        let in_other_unit = |error| number_ns(stamp, Unit::of_epoch(stamp).ok_or(error)?);
        return Some(number_ns(stamp.trim(), Unit::S).or_else(in_other_unit));
    }
    let word = line.split([' ', '\t', ':']).next().filter(|word| word.len() >= 10)?;
    Some(number_ns(word, Unit::of_epoch(word)?))
}
