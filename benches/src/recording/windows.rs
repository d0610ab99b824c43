//! Finds the lost probes in a log of Windows, whose ping numbers nothing.
//!
//! It prints one translated line for each lost probe. But a log also has notes, and lines of the
//! script that wrote it. So a line is a loss only if there is evidence for that.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use super::cells::is_failure;
use super::log::{Beat, Log, Summary};
use super::ping_line::addresses;

/// How long Windows waits for a reply by default. It sends nothing meanwhile.
const WAIT_NS: u64 = 4_000_000_000;

/// Parts of `Request timed out.` Those in Latin scripts have only ASCII, and so match in any code
/// page.
const TIMEOUTS: &str = "timed out|berschreitung der|attente de la demande|tiempo de espera|\
    richiesta scaduta|tempo limite|limit czasu|time-out bij|\
    タイムアウト|请求超时|等候逾時|시간이 만료|превышен интервал";

/// What the words of a line say.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Meaning {
    Timeout,
    /// The probe failed at once, or a router rejected it.
    Error,
    /// The hash of the words.
    Unknown(u64),
}

/// A line that is no reply, banner or summary.
pub(super) struct Stray {
    pub(super) meaning: Meaning,
    pub(super) line: u64,
    /// The index of its run, and that of the next reply.
    pub(super) run: usize,
    pub(super) beat: usize,
    pub(super) follows_summary: bool,
    pub(super) has_replaced_bytes: bool,
}

impl Meaning {
    /// Judges a line without its time stamp.
    pub(super) fn of(text: &str) -> Self {
        let text = text.trim_start_matches([' ', '-', ':', ']', ')', '|']).to_lowercase();
        let is_from_router = text.split_once(": ").is_some_and(|it| addresses(it.0).count() > 0);
        if TIMEOUTS.split('|').any(|phrase| text.contains(phrase)) {
            Self::Timeout
        } else if is_from_router || is_failure(&text) || text.contains("general failure") {
            Self::Error
        } else {
            let mut hasher = DefaultHasher::new();
            text.hash(&mut hasher);
            Self::Unknown(hasher.finish())
        }
    }

    pub(super) const fn is_known(self) -> bool {
        !matches!(self, Self::Unknown(_))
    }
}

/// Adds the lost probes among `strays` to the numbers of the replies. If `adds_waits` is set, a
/// reply without a time also gets the time that was waited before it.
pub(super) fn count_losses(mut strays: Vec<Stray>, log: &mut Log, adds_waits: bool) {
    let ends = log.runs.iter().skip(1).map(|run| run.start).chain([log.beats.len()]);
    let ends: Vec<usize> = ends.collect();
    // After a summary come more statistics, and the prompt. But after Ctrl-Break, the run goes on.
    let goes_on = |it: &Stray| it.meaning.is_known() && Some(&it.beat) < ends.get(it.run);
    strays.retain(|it| !it.follows_summary || goes_on(it));
    let repeated = repeated(&strays);
    let (usual_ns, mut open) = (usual_interval_ns(&log.beats), Vec::new());
    for strays in strays.chunk_by(|a, b| a.run == b.run) {
        let index = strays.first().map_or(0, |first| first.run);
        let Some((run, end)) = log.runs.get_mut(index).zip(ends.get(index)) else { continue };
        let beats = log.beats.get_mut(run.start..*end).unwrap_or_default();
        let counted = by_summary(run.summary, beats.len(), strays);
        let mut groups = strays.chunk_by(|a, b| a.beat == b.beat).peekable();
        let (mut all_lost, mut all_waited_ns) = (0, 0);
        for place in 0..=beats.len() {
            let is_here = |it: &&[Stray]| it.first().is_some_and(|it| it.beat == run.start + place);
            let group = groups.next_if(is_here).unwrap_or_default();
            let room = room(beats, place, usual_ns);
            let (lost, timeouts) = losses(group, counted, room, &repeated, &mut open);
            let waits = if adds_waits { timeouts } else { 0 };
            (all_lost, all_waited_ns) = (all_lost + lost, all_waited_ns + waits * WAIT_NS);
            if let Some(beat) = beats.get_mut(place) {
                beat.number = beat.number.saturating_add(all_lost);
                beat.at_ns += i64::from(!beat.has_time) * all_waited_ns.cast_signed();
            } else {
                (run.unanswered, run.waited_ns) = (lost, waits.saturating_sub(1) * WAIT_NS);
            }
        }
    }
    log.doubts.extend(doubt(&open));
}

/// Says what to do about the `open` lines, of which nothing shows whether they are losses.
fn doubt(open: &[&Stray]) -> Option<String> {
    let count = open.len();
    if let Some(garbled) = open.iter().find(|stray| stray.has_replaced_bytes) {
        return Some(format!(
            "line {} is not UTF-8 and not known, so a lost probe in it cannot be counted \
             ({count} unknown lines).\n\
             Convert the file from the code page that `chcp` names on its host, as in: \
             iconv -f CP932 -t UTF-8 FILE > utf-8.txt",
            garbled.line
        ));
    }
    Some(format!(
        "line {} is not known, and nothing shows whether it is a lost probe ({count} such lines).\n\
         If it is, replace it with `Request timed out.`\n\
         If it is not, start it with #",
        open.first()?.line
    ))
}

/// Returns how many of the lines between two replies are losses, and how many of those are
/// timeouts. Lines without evidence are added to `open`.
fn losses<'a>(
    group: &'a [Stray],
    by_summary: Option<bool>,
    room: Option<usize>,
    repeated: &BTreeSet<u64>,
    open: &mut Vec<&'a Stray>,
) -> (u64, u64) {
    let mut lost = group.iter().filter(|it| it.meaning.is_known()).count();
    let errors = group.iter().filter(|it| it.meaning == Meaning::Error).count();
    for stray in group {
        let Meaning::Unknown(words) = stray.meaning else { continue };
        let by_time = room.map(|room| lost < room);
        match by_summary.or(by_time).or_else(|| repeated.contains(&words).then_some(true)) {
            Some(is_lost) => lost += usize::from(is_lost),
            None => open.push(stray),
        }
    }
    (lost as u64, (lost - errors) as u64)
}

/// Returns the words that come twice in a row. Ping does that in a blackout, and a person does not.
fn repeated(strays: &[Stray]) -> BTreeSet<u64> {
    let pairs = strays.iter().zip(strays.iter().skip(1));
    let same = pairs.filter(|(a, b)| (a.run, a.beat, a.meaning) == (b.run, b.beat, b.meaning));
    same.filter_map(
        |(it, _)| if let Meaning::Unknown(words) = it.meaning { Some(words) } else { None },
    )
    .collect()
}

/// Returns whether the unknown lines of a run are losses, if ping's count says so of all or none.
fn by_summary(summary: Option<Summary>, replies: usize, strays: &[Stray]) -> Option<bool> {
    let known = strays.iter().filter(|it| it.meaning.is_known()).count();
    let missing = (summary?.sent as usize).checked_sub(replies + known)?;
    (missing == 0 || missing == strays.len() - known).then_some(missing > 0)
}

/// Returns how many more probes fit into the time before the reply at `place`.
fn room(beats: &[Beat], place: usize, usual_ns: Option<i128>) -> Option<usize> {
    let apart_ns = beats.get(place)?.sent_ns()? - beats.get(place.checked_sub(1)?)?.sent_ns()?;
    Some((apart_ns as f64 / usual_ns? as f64 - 1.0).round() as usize)
}

fn usual_interval_ns(beats: &[Beat]) -> Option<i128> {
    let pairs = beats.iter().zip(beats.iter().skip(1));
    let mut intervals: Vec<_> =
        pairs.filter_map(|(a, b)| Some(b.time_ns()? - a.time_ns()?)).collect();
    intervals.sort_unstable();
    intervals.get(intervals.len() / 2).copied().filter(|ns| *ns > 0)
}
