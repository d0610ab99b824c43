//! Collects the faults that this node sees, and decides when to write them into its record.
//!
//! A link report is repeated while its fault shows, and is never withdrawn: readers know its age.
//! So the traffic ends with the fault.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use phi_core::Timestamp;

use super::probes::Probes;
use crate::ident::NodeId;
use crate::proto::config::SizeLimit;
use crate::proto::context::Context;
use crate::proto::membership::Membership;
use crate::proto::records::Records;
use crate::proto::state::Liveness;
use crate::proto::table::Table;
use crate::proto::watch::{Sighting, Watch};
use crate::wire::link_report::{
    Ages, CROWD, CURRENT, LINK_REPORTS_MAX, LinkReport, STARVED, Symptom, TOGETHER,
};

/// The members that report faults at one time.
const REPORTERS: SizeLimit = SizeLimit { usual: CROWD, shrunk: 6 };
/// The least time between two records for a new link report, and for the same ones.
const NEWS_SPACING: Duration = Duration::from_secs(10);
const REPEAT_SPACING: Duration = Duration::from_secs(20);
/// The least time between two looks, and the shortest stall.
const SECOND: Duration = Duration::from_secs(1);
/// After so many intervals of silence, the link from a living neighbour is cut. One that loses
/// heartbeats needs longer.
const SILENT: [u32; 2] = [8, 24];
/// A sign of life or an answer is recent for so many intervals.
const RECENT: u32 = 4;
/// So many stalls in this time are a fault.
const STALLS: (usize, Duration) = (3, Duration::from_mins(2));
/// The most members that have answered, next to those that have not.
const ANSWERED_MAX: usize = 4;

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct LinkReports {
    faults: BTreeMap<(Symptom, NodeId), Fault>,
    stalls: VecDeque<(Timestamp, Duration)>,
    looked: Option<Timestamp>,
    written: Option<Timestamp>,
    /// Whether the record lacks a fault.
    has_news: bool,
    /// Whether the record may have link reports.
    is_admitted: bool,
    /// Whether most neighbours are behind links that are cut.
    pub(super) has_lost_neighbours: bool,
}

#[derive(Clone, Copy, Debug)]
struct Fault {
    sighting: Sighting,
    raised: Timestamp,
    seen: Timestamp,
}

impl LinkReports {
    /// Records a beat that was due at `due`. Returns whether it is time for a look.
    pub(super) fn on_beat(&mut self, due: Timestamp, cx: &Context) -> bool {
        let (late, now) = (cx.since(due), cx.now);
        self.stalls.retain(|(at, _)| cx.since(*at) < STALLS.1);
        if late >= SECOND {
            self.stalls.push_front((now, late));
            self.stalls.truncate(STALLS.0);
            if let Some(&(since, _)) = self.stalls.get(STALLS.0 - 1) {
                let longest = self.stalls.iter().map(|it| it.1).max().unwrap_or_default();
                let amount = u32::try_from(longest.as_millis()).unwrap_or(u32::MAX);
                let sighting = Sighting { since, amount, is_sure: true };
                self.note((Symptom::Stalls, cx.me.id()), sighting, now);
            }
        }
        // Nine tenths, so that a beat of 1 s that comes a little early is not skipped.
        let is_due = self.looked.is_none_or(|at| cx.since(at) >= SECOND / 10 * 9);
        self.looked = if is_due { Some(now) } else { self.looked };
        is_due
    }

    /// Reads the watches and the probes.
    pub(super) fn look(
        &mut self,
        probes: &Probes,
        records: &Records,
        table: &mut Membership,
        cx: &Context,
    ) {
        let (watched, mut silent, mut shaky) = (table.watched(), 0, 0);
        for &id in &watched {
            let of_peer = records.read(table, cx).current(id).and_then(|it| it.normal_loss_ppm);
            let Some(watch) = table.watch_mut(id) else { continue };
            watch.gauge.set_normal(cx.me.config().detection.normal_loss_ppm_with(of_peer));
            let silence = silence(watch, cx);
            silent += usize::from(silence.is_some());
            shaky += usize::from(watch.gauge.is_shaky());
            let sightings = [
                (Symptom::Silent, silence),
                (Symptom::Gaps, watch.gauge.take_loss()),
                (Symptom::Slow, slowness(watch, cx)),
            ];
            for (symptom, sighting) in sightings.into_iter().filter_map(|it| Some((it.0, it.1?))) {
                self.note((symptom, id), sighting, cx.now);
            }
        }
        self.has_lost_neighbours = 2 * silent > watched.len();
        // On a host that loses packets, unanswered probes are no news.
        for (id, since) in probes.cuts().filter(|_| 2 * shaky <= watched.len()) {
            self.note(
                (Symptom::Unanswered, id),
                Sighting { since, amount: 0, is_sure: true },
                cx.now,
            );
        }
    }

    /// Returns whether the record must be written now. `others` counts the members with link
    /// reports.
    pub(super) fn take_turn(
        &mut self,
        others: impl FnOnce() -> usize,
        table: &Table,
        cx: &Context,
    ) -> bool {
        self.faults.retain(|_, it| cx.since(it.seen) < CURRENT + TOGETHER);
        let rested = self.written.map_or(Duration::MAX, |at| cx.since(at));
        let is_seen = self.faults.values().any(|it| it.seen == cx.now);
        let is_due = self.has_news && rested >= NEWS_SPACING || is_seen && rested >= REPEAT_SPACING;
        if !is_due || is_one_of_a_crowd(table, cx) {
            return false;
        }
        self.has_news = false;
        // If a crowd reports faults already, one more record for all members would add nothing.
        self.is_admitted = self.is_admitted && rested < CURRENT || others() < cx.limit(REPORTERS);
        self.written = if self.is_admitted { Some(cx.now) } else { self.written };
        self.is_admitted
    }

    /// Returns the link reports for a record that is written now, the most telling first.
    pub(super) fn for_record(&self, probes: &Probes, cx: &Context) -> Vec<LinkReport> {
        let faults = self.faults.iter().filter(|_| self.is_admitted);
        let mut all: Vec<_> = faults.map(|(key, fault)| fault.link_report(*key, cx)).collect();
        all.sort_by_key(|it| (it.ages.seen >= CURRENT, it.symptom, it.ages.seen));
        // Next to a cut, the members that do answer show how far it reaches.
        let has_cut = |peer| self.faults.contains_key(&(Symptom::Unanswered, peer));
        let has_any_cut = all.iter().any(|it| it.symptom == Symptom::Unanswered);
        let answers = probes.answers().filter(|it| has_any_cut && !has_cut(it.peer));
        let answered: Vec<_> = answers.take(ANSWERED_MAX).collect();
        all.truncate(LINK_REPORTS_MAX - answered.len());
        all.extend(answered.into_iter().map(|it| LinkReport {
            peer: it.peer,
            symptom: Symptom::Answered,
            amount: 0,
            ages: Ages::default().after(cx.since(it.at)),
        }));
        all
    }

    fn note(&mut self, key: (Symptom, NodeId), mut sighting: Sighting, now: Timestamp) {
        // A fault that shows again soon is the same one, and keeps its beginning.
        let known = self.faults.get(&key).filter(|it| now < it.seen + TOGETHER);
        self.has_news |= known.is_none_or(|it| sighting.is_sure && !it.sighting.is_sure);
        sighting.since = known.map_or(sighting.since, |it| it.sighting.since);
        sighting.is_sure |= known.is_some_and(|it| it.sighting.is_sure);
        let raised = known.map_or(now, |it| it.raised);
        self.faults.insert(key, Fault { sighting, raised, seen: now });
    }
}

impl Fault {
    fn link_report(&self, (symptom, peer): (Symptom, NodeId), cx: &Context) -> LinkReport {
        let Sighting { since, amount, is_sure } = self.sighting;
        let symptom = if symptom == Symptom::Gaps && is_sure { Symptom::Loss } else { symptom };
        let [began, raised, seen] = [since, self.raised, self.seen].map(|at| cx.since(at));
        LinkReport { peer, symptom, amount, ages: Ages { began, raised, seen } }
    }
}

/// Returns whether this node leaves the reports to the lowest ids, because the overload is general.
///
/// If all members stall at once, all of them want to report it. Their records then arrive too late
/// to show that a crowd has reported already, and flooding them adds to the overload.
fn is_one_of_a_crowd(table: &Table, cx: &Context) -> bool {
    let watches = table.neighbours().filter_map(|member| member.active_watch());
    let starved = watches.filter(|watch| watch.stall >= STARVED).count();
    if 2 * starved <= table.neighbours().count() {
        return false;
    }
    let lower_ids = table.iter().take_while(|member| member.id < cx.me.id());
    let mut may_report = lower_ids.filter(|member| member.state.liveness == Liveness::Up);
    may_report.nth(cx.limit(REPORTERS) - 1).is_some()
}

/// Returns since when nothing has arrived from a neighbour that others still hear.
fn silence(watch: &Watch, cx: &Context) -> Option<Sighting> {
    let (signs, interval) = (&watch.signs, watch.interval.get().max(SECOND));
    let since = signs.life().unwrap_or_else(|| signs.since());
    let [usual, shaky] = SILENT;
    // The second condition tells a cut link from a dead member: a relay has heard it lately.
    let is_cut = cx.since(since) >= interval * if watch.gauge.is_shaky() { shaky } else { usual }
        && cx.since(signs.last()) < interval * RECENT;
    is_cut.then_some(Sighting { since, amount: 0, is_sure: true })
}

fn slowness(watch: &mut Watch, cx: &Context) -> Option<Sighting> {
    let round_trip = current_round_trip(watch, cx.me.interval(), cx.now)?;
    watch.gauge.look(round_trip, cx.now)
}

/// Returns the round trip to a neighbour, unless it has stopped answering.
pub(crate) fn current_round_trip(
    watch: &Watch,
    own_interval: Duration,
    now: Timestamp,
) -> Option<Duration> {
    let round_trip = watch.rtt?;
    let (_, answered) = watch.signs.to_tell();
    let recent = watch.interval.get().max(own_interval) * RECENT;
    (now - answered? < recent.saturating_add(round_trip)).then_some(round_trip)
}
