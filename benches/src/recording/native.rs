//! Parses our own format, which `traces/README.md` describes.

use anyhow::{Context as _, Result, bail, ensure};
use phi_core::Timestamp;
use phi_core::model::{INTERVAL_MAX, Nanos};

use super::arrival::Arrival;
use super::lines::Lines;
use super::log::{Beat, Log, is_cut};
use super::numbers::Numbers;

/// A number that falls by this much is not late: a counter of 16 bits has wrapped.
const WRAP_MIN: u64 = 64_000;

/// The most doubts that are read from a header.
const DOUBTS_MAX: usize = 10;

/// The header of a recording.
#[derive(Clone, Debug, Default)]
pub(crate) struct Header {
    pub(crate) name: String,
    /// What is wrong with the network, in words.
    pub(crate) kind: String,
    /// Where and how the recording was recorded.
    pub(crate) origin: String,
    /// The promised interval, 1 ns to 2⁵⁰ ns.
    pub(crate) period: Nanos,
    /// Whether the numbers only count arrivals.
    pub(crate) losses_unknown: bool,
    /// Why the recording may be wrong: what was in doubt when its table was read.
    pub(crate) doubts: Vec<String>,
}

/// A file in the middle of being read.
pub(super) struct Native<'a> {
    pub(super) lines: Lines<'a>,
    pub(super) header: Header,
    /// Whether the lines so far are one run, in order of time and without duplicates.
    pub(super) is_regular: bool,
    numbers: Numbers,
    last: Option<Beat>,
}

/// Returns whether the file starts with our header.
pub(super) fn is_recording(lines: &Lines<'_>) -> bool {
    let has = |wanted: &str| {
        lines.head().filter_map(|line| field(&line.text)).any(|(key, _)| key == wanted)
    };
    let first = lines.head().find(|line| !line.is_comment());
    has("period_ns") || (has("name") && first.is_none_or(|line| beat(&line.text).is_ok()))
}

impl<'a> Native<'a> {
    pub(super) fn new(lines: Lines<'a>) -> Self {
        let (header, numbers) = (Header::default(), Numbers::new());
        Self { lines, header, is_regular: true, numbers, last: None }
    }

    /// Returns the next arrival. Runs and warnings go to `log`.
    pub(super) fn next(&mut self, log: &mut Log) -> Result<Option<Beat>> {
        while let Some(line) = self.lines.next()? {
            let is_title = self.header.period == Nanos::ZERO && beat(&line.text).is_err();
            let is_text = line.is_comment() || is_title;
            if let Some((key, value)) = field(&line.text) {
                self.set(&key, value, log).with_context(|| self.lines.place())?;
                self.lines.skip()?;
                continue;
            }
            if is_text {
                self.lines.skip()?;
                continue;
            }
            let parsed = beat(&line.text).map(|it| Some(Beat { line: line.number as u32, ..it }));
            if is_cut(line, &parsed, self.last.as_ref()) {
                log.warnings.cut(line);
                break;
            }
            log.silence_at_end_ns = 0; // another recording may follow in the same file
            let checked = parsed.and_then(|beat| beat.map(|beat| self.check(beat)).transpose());
            return checked.with_context(|| self.lines.place());
        }
        Ok(None)
    }

    fn check(&mut self, beat: Beat) -> Result<Beat> {
        let missing = |key: &str| format!("the header `# {key}: …` is missing before this line");
        ensure!(self.header.period > Nanos::ZERO, missing("period_ns"));
        ensure!(!self.header.name.is_empty(), missing("name"));
        let fall = self.last.map_or(0, |last| last.number.saturating_sub(beat.number));
        self.is_regular &= fall < WRAP_MIN;
        let (at, last) = (arrival(&beat).at, arrival(&self.last.replace(beat).unwrap_or(beat)).at);
        self.is_regular = self.is_regular && at >= last && self.numbers.record(beat.number).is_ok();
        ensure!(
            !self.is_regular || at.saturating_since(last) <= INTERVAL_MAX,
            "there is a silence of more than 13 days"
        );
        Ok(beat)
    }

    fn set(&mut self, key: &str, value: String, log: &mut Log) -> Result<()> {
        let header = &mut self.header;
        match key {
            "losses" => header.losses_unknown |= value == "unknown",
            "silence_at_end_ns" => {
                let wrong = || format!("silence_at_end_ns `{value}` is not a whole number");
                log.silence_at_end_ns = value.parse().with_context(wrong)?;
            }
            "period_ns" if self.last.is_some() => {
                ensure!(
                    period(&value)?.get().abs_diff(header.period.get()) <= header.period.get() / 20,
                    "another period comes after the first arrival. Split the file here"
                );
                self.is_regular = false;
                if log.runs.last().is_none_or(|run| run.start < log.beats.len()) {
                    log.start_run(None);
                }
            }
            _ if self.last.is_some() => {}
            "period_ns" => header.period = period(&value)?,
            "name" => header.name = value,
            "kind" => header.kind = value,
            "doubt" if header.doubts.len() < DOUBTS_MAX => header.doubts.push(value),
            "origin" => header.origin = value,
            _ => {}
        }
        Ok(())
    }
}

pub(super) const fn arrival(beat: &Beat) -> Arrival {
    Arrival { sequence: beat.number, at: Timestamp::from_nanos(beat.at_ns.cast_unsigned()) }
}

/// Parses the line `# key: value`.
fn field(line: &str) -> Option<(String, String)> {
    let (key, value) = line.trim_start().strip_prefix('#')?.split_once(':')?;
    Some((key.trim().to_ascii_lowercase(), value.trim().to_owned()))
}

fn period(value: &str) -> Result<Nanos> {
    let nanos: u64 =
        value.parse().with_context(|| format!("period_ns `{value}` is not a whole number"))?;
    let most = INTERVAL_MAX.get();
    ensure!((1..=most).contains(&nanos), "period_ns {nanos} is not between 1 and {most}");
    Ok(Nanos::new(nanos))
}

/// Parses the line `sequence arrival_ns`.
fn beat(text: &str) -> Result<Beat> {
    let words = text.split(|sign: char| sign.is_whitespace() || sign == ',' || sign == ';');
    let mut words = words.filter(|it| !it.is_empty()).take_while(|it| !it.starts_with('#'));
    let (Some(number), Some(at), None) = (words.next(), words.next(), words.next()) else {
        bail!("expected `sequence arrival_ns`, found `{text}`");
    };
    let number =
        number.parse().with_context(|| format!("sequence `{number}` is not a whole number"))?;
    let at: u64 = at
        .parse()
        .with_context(|| format!("arrival `{at}` is not a whole number of nanoseconds"))?;
    Ok(Beat { number, at_ns: at.cast_signed(), has_time: true, ..Beat::default() })
}
