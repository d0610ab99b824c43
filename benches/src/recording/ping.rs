//! Reads logs of `ping` and `fping`. Each reply is an arrival.
//!
//! Ping sends a probe in every interval, whether or not replies arrive. So its log shows how
//! heartbeats would have fared on the way there and back.

use anyhow::{Result, ensure};
use phi_core::model::Nanos;

use super::clock::{Clock, Stamp};
use super::decimal::{self, Unit, number_ns};
use super::lines::{Line, Lines};
use super::log::{Beat, Kind, Log, Summary};
use super::options::Options;
use super::ping_line::{Said, classify};

/// `icmp_seq` has 16 bits.
const TURN: u64 = 1 << 16;

/// A log in the middle of being read.
#[derive(Default)]
struct Ping {
    clock: Clock,
    host: Option<String>,
    /// The number of the last reply in this run.
    last: Option<u64>,
    /// The lines since the last reply or banner that say nothing known.
    others: u64,
    is_windows: bool,
    /// Whether this run has replies of a host that was not chosen.
    has_other_host: bool,
}

/// Returns whether the file starts like a log of ping.
pub(super) fn is_log(lines: &Lines<'_>) -> bool {
    lines.head().filter(|line| !line.is_comment()).any(|line| {
        let line = line.text.to_ascii_lowercase();
        // Wireshark describes packets in similar words.
        !line.contains("(ping)")
            && match classify(line.trim()) {
                Said::Reply { host, number, .. } => number.is_some() || !host.is_empty(),
                Said::NoReply { .. } => true,
                Said::Banner { .. } => line.contains("bytes"),
                Said::Summary { .. } | Said::Other => false,
            }
    })
}

/// Adds the replies in `lines` to `log`.
pub(crate) fn read(lines: &mut Lines<'_>, options: &Options, log: &mut Log) -> Result<()> {
    let mut ping = Ping::default();
    (log.kind, log.is_numbered) = (Kind::Ping, true);
    log.start_run(None);
    log.read(lines, |log, line| ping.line(line, options, log))?;
    ensure!(
        !log.beats.is_empty(),
        "{}: this file has no reply{}. Replies look like `[1700000000.123456] 64 bytes from \
         192.0.2.1: icmp_seq=1 ttl=57 time=12.3 ms` (`ping -D`)",
        lines.source(),
        options.host.as_ref().map(|host| format!(" from {host}")).unwrap_or_default()
    );
    let has_times = log.beats.iter().any(|beat| beat.has_time);
    let is_assumed = !has_times && options.period.or(log.period).is_none();
    if has_times {
        log.period = None;
    } else if is_assumed {
        log.period = Some(Nanos::new(1_000_000_000));
        log.warnings.add(format_args!(
            "the log has no time stamps, so it is read at ping's default of one probe in 1 s. For \
             another interval, set --period"
        ));
    }
    if ping.is_windows && !has_times {
        log.warnings.add(format_args!(
            "Windows waits 4 s for a lost reply, so silences can be longer than this log shows"
        ));
    }
    let program = if ping.is_windows { "Windows ping" } else { "ping" };
    let with = if has_times { "with" } else { "without" };
    log.read_as = format!("a {program} log {with} time stamps");
    Ok(())
}

impl Ping {
    fn line(&mut self, line: &Line, options: &Options, log: &mut Log) -> Result<Option<Beat>> {
        let Some(run) = log.runs.last_mut().filter(|_| !line.is_comment()) else { return Ok(None) };
        let text = line.text.trim().to_ascii_lowercase();
        let stamp = Stamp::find(&text);
        let said = classify(stamp.map_or(&text, |stamp| stamp.rest));
        if let Said::Reply { rtt_ms: None, .. } | Said::NoReply { .. } = said {
            ensure!(!line.may_be_cut, "the line is cut off");
        }
        if let Said::Reply { host, .. }
        | Said::NoReply { host: Some(host), .. }
        | Said::Summary { host: Some(host), .. } = said
            && !text.ends_with("(dup!)")
            && !options.takes_host(host, &mut self.host)?
        {
            self.has_other_host = true;
            return Ok(None);
        }
        match said {
            Said::Banner { first } => {
                (self.last, self.others, self.has_other_host) = (None, 0, false);
                log.start_run(Some(first));
            }
            Said::Reply { number, rtt_ms, .. } => {
                run.unanswered = 0;
                let counted = self.last.map(|last| last.saturating_add(1)).or(run.first);
                let counted = counted.map_or(0, |next| next.saturating_add(self.others));
                self.is_windows = number.is_none();
                let number = number.map_or(Ok(counted), decimal::sequence)?;
                (self.last, self.others) = (Some(number), 0);
                let at = stamp.map(|it| self.clock.read(it)).or_else(|| unix_time(&text));
                let (has_time, at_ns) = (at.is_some(), at.unwrap_or(Ok(0))?);
                let delay_ns = rtt_ms.map_or(Ok(0), |rtt| number_ns(rtt, Unit::Ms))?;
                return Ok(Some(Beat { number, at_ns, delay_ns, has_time, ..Beat::default() }));
            }
            Said::Summary { host: None, .. } if self.has_other_host => {}
            Said::Summary { sent, received, time_ms, .. } => {
                let (sent, received) = (u64::from(sent), u64::from(received));
                run.summary = Some(Summary { sent, received, line: line.number });
                let time_ns = time_ms.map(|ms| u64::from(ms) * 1_000_000);
                let period = time_ns.and_then(|ns| ns.checked_div(sent.saturating_sub(1)));
                log.period = period.map(Nanos::new).or(log.period);
            }
            Said::NoReply { number, .. } => {
                let known = self.last.unwrap_or(number).wrapping_add(run.unanswered);
                let ahead = number.wrapping_sub(known) % TURN;
                run.unanswered += if ahead < TURN / 2 { ahead } else { 0 };
            }
            // Ctrl-Break prints statistics in the middle of a run.
            Said::Other if text.ends_with(':') || text.contains(['=', '%', '^']) => {}
            Said::Other if text.contains("control-") || line.may_be_cut => {}
            Said::Other => {
                self.others += 1;
                run.unanswered += u64::from(self.is_windows);
            }
        }
        Ok(None)
    }
}

/// Reads the time that `ping -D` or `date +%s` puts before a line.
fn unix_time(line: &str) -> Option<Result<i64>> {
    if let Some((stamp, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        let in_other_unit = |error| number_ns(stamp, Unit::of_epoch(stamp).ok_or(error)?);
        return Some(number_ns(stamp.trim(), Unit::S).or_else(in_other_unit));
    }
    let word = line.split([' ', '\t', ':']).next().filter(|word| word.len() >= 10)?;
    Some(number_ns(word, Unit::of_epoch(word)?))
}
