//! Collects the network faults that this node sees, and decides when to tell all members of them.
//!
//! Suppose that `web1` gets nothing from its neighbour `db1`, while others still hear `db1`. All
//! members must learn of that to find the cause, so `web1` writes a *link report* into its
//! *record*, the data that it publishes about itself. It does the same for loss, slowness,
//! unanswered probes and its own *stalls*, the times when it ran late. But each new record goes to
//! all members, so a bad network must not cause many of them.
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

/// Members that report faults at one time. Further ones keep quiet, so that the traffic is bounded
/// in a cluster of any size. Only the simulator uses `shrunk`, so that a few dozen members behave
/// like hundreds.
const REPORTERS_MAX: SizeLimit = SizeLimit { usual: CROWD, shrunk: 6 };
/// The least time since the last record before a new fault causes another one. Faults that appear
/// together then share one record, instead of one each. A longer time would delay their diagnosis.
const NEWS_SPACING: Duration = Duration::from_secs(10);
/// The least time between two records that only repeat the same faults. A shorter time costs
/// traffic. But readers take a fault to be over after a minute ([`CURRENT`]), so with a much longer
/// one, a lasting fault would seem to come and go.
const REPEAT_SPACING: Duration = Duration::from_secs(20);
/// The time scale of link reports, even if the heartbeat interval is shorter. It is the least time
/// between two rounds of looking for faults, the least interval in which silence is measured, and
/// the shortest stall that is reported. Without it, a short interval would turn brief hiccups into
/// reports.
const SECOND: Duration = Duration::from_secs(1);
/// Intervals of silence after which the link from a live neighbour counts as cut. After fewer, a
/// short outage would be reported. The second number is for a link that has lost heartbeats lately,
/// whose silence may only be more loss.
const SILENT_INTERVALS_UNTIL_CUT: [u32; 2] = [8, 24];
/// A link is reported as cut or slow only if its neighbour was heard within so many intervals,
/// directly or by another member. Otherwise the neighbour may be dead, and its link would be
/// blamed.
const RECENT_INTERVALS: u32 = 4;
/// How many stalls of this node are a fault, and within which time. A single pause is no fault, and
/// should not send an operator to a healthy host.
const STALLS_IN_WINDOW: (usize, Duration) = (3, Duration::from_mins(2));
/// The members that a record names as still answering, if it reports a cut link. They show whether
/// `web1` has lost only `db7`, or many more. A record holds few reports, so more of these would
/// push out the faults.
const ANSWERED_MAX: usize = 4;

#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
pub(super) struct LinkReports {
    faults: BTreeMap<(Symptom, NodeId), Fault>,
    stalls: VecDeque<(Timestamp, Duration)>,
    last_round_at: Option<Timestamp>,
    written: Option<Timestamp>,
    /// Whether the record lacks a fault.
    has_news: bool,
    /// Whether this node is one of the [`REPORTERS_MAX`] members whose records may have link
    /// reports.
    is_admitted: bool,
    /// Whether most neighbours are behind links that are cut.
    pub(super) has_lost_neighbours: bool,
}

#[derive(Clone, Copy, Debug)]
struct Fault {
    sighting: Sighting,
    /// When there first was enough evidence.
    raised: Timestamp,
    /// When the fault last showed.
    seen: Timestamp,
}

impl LinkReports {
    /// Records a beat that was due at `due`. Returns whether it is time for a round.
    pub(super) fn on_beat(&mut self, due: Timestamp, cx: &Context) -> bool {
        let (late, now) = (cx.since(due), cx.now);
        self.stalls.retain(|(at, _)| cx.since(*at) < STALLS_IN_WINDOW.1);
        if late >= SECOND {
            self.stalls.push_front((now, late));
            self.stalls.truncate(STALLS_IN_WINDOW.0);
            if let Some(&(since, _)) = self.stalls.get(STALLS_IN_WINDOW.0 - 1) {
                let longest =
                    self.stalls.iter().map(|(_, length)| *length).max().unwrap_or_default();
                let amount = u32::try_from(longest.as_millis()).unwrap_or(u32::MAX);
                let sighting = Sighting { since, amount, is_sure: true };
                self.note((Symptom::Stalls, cx.me.id()), sighting, now);
            }
        }
        // Nine tenths, so that a beat of 1 s that comes a little early is not skipped.
        let is_due = self.last_round_at.is_none_or(|at| cx.since(at) >= SECOND / 10 * 9);
        self.last_round_at = if is_due { Some(now) } else { self.last_round_at };
        is_due
    }

    /// Does one round: records the faults that the watches and the probes show now.
    pub(super) fn collect_faults(
        &mut self,
        probes: &Probes,
        records: &Records,
        table: &mut Membership,
        cx: &Context,
    ) {
        let (watched, mut silent, mut shaky) = (table.watched(), 0, 0);
        for &id in &watched {
            let of_peer =
                records.read(table, cx).current(id).and_then(|record| record.normal_loss_ppm);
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
            for (symptom, sighting) in
                sightings.into_iter().filter_map(|pair| Some((pair.0, pair.1?)))
            {
                self.note((symptom, id), sighting, cx.now);
            }
        }
        self.has_lost_neighbours = 2 * silent > watched.len();
        // On a host that loses packets, unanswered probes are no news.
        for (id, since) in probes.confirmed_cuts().filter(|_| 2 * shaky <= watched.len()) {
            self.note(
                (Symptom::Unanswered, id),
                Sighting { since, amount: 0, is_sure: true },
                cx.now,
            );
        }
    }

    /// Returns whether the record must be written now. `others` counts the members with link
    /// reports.
    pub(super) fn take_due_write(
        &mut self,
        others: impl FnOnce() -> usize,
        table: &Table,
        cx: &Context,
    ) -> bool {
        self.faults.retain(|_, fault| cx.since(fault.seen) < CURRENT + TOGETHER);
        let rested = self.written.map_or(Duration::MAX, |at| cx.since(at));
        let is_seen = self.faults.values().any(|fault| fault.seen == cx.now);
        let is_due = self.has_news && rested >= NEWS_SPACING || is_seen && rested >= REPEAT_SPACING;
        if !is_due || leaves_reports_to_others(table, cx) {
            return false;
        }
        self.has_news = false;
        // If enough members report faults already, one more record for all members would add
        // nothing.
        self.is_admitted =
            self.is_admitted && rested < CURRENT || others() < cx.limit(REPORTERS_MAX);
        self.written = if self.is_admitted { Some(cx.now) } else { self.written };
        self.is_admitted
    }

    /// Returns the link reports for a record that is written now, the most important first.
    pub(super) fn for_record(&self, probes: &Probes, cx: &Context) -> Vec<LinkReport> {
        let faults = self.faults.iter().filter(|_| self.is_admitted);
        let mut all: Vec<_> = faults.map(|(key, fault)| fault.link_report(*key, cx)).collect();
        all.sort_by_key(|report| (report.ages.seen >= CURRENT, report.symptom, report.ages.seen));
        // If a link is cut, the members that do answer show how far the cut extends.
        let has_cut = |peer| self.faults.contains_key(&(Symptom::Unanswered, peer));
        let has_any_cut = all.iter().any(|report| report.symptom == Symptom::Unanswered);
        let answers = probes.answers().filter(|answer| has_any_cut && !has_cut(answer.peer));
        let answered: Vec<_> = answers.take(ANSWERED_MAX).collect();
        all.truncate(LINK_REPORTS_MAX - answered.len());
        all.extend(answered.into_iter().map(|answer| LinkReport {
            peer: answer.peer,
            symptom: Symptom::Answered,
            amount: 0,
            ages: Ages::default().after(cx.since(answer.at)),
        }));
        all
    }

    fn note(&mut self, key: (Symptom, NodeId), mut sighting: Sighting, now: Timestamp) {
        // A fault that shows again soon is the same one, and keeps its beginning.
        let known = self.faults.get(&key).filter(|fault| now < fault.seen + TOGETHER);
        self.has_news |= known.is_none_or(|fault| sighting.is_sure && !fault.sighting.is_sure);
        sighting.since = known.map_or(sighting.since, |fault| fault.sighting.since);
        sighting.is_sure |= known.is_some_and(|fault| fault.sighting.is_sure);
        let raised = known.map_or(now, |fault| fault.raised);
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
/// to show that enough members have reported already, and flooding them adds to the overload.
fn leaves_reports_to_others(table: &Table, cx: &Context) -> bool {
    let watches = table.neighbours().filter_map(|member| member.active_watch());
    let starved = watches.filter(|watch| watch.stall >= STARVED).count();
    if 2 * starved <= table.neighbours().count() {
        return false;
    }
    let lower_ids = table.iter().take_while(|member| member.id < cx.me.id());
    let mut may_report = lower_ids.filter(|member| member.state.liveness == Liveness::Up);
    may_report.nth(cx.limit(REPORTERS_MAX) - 1).is_some()
}

/// Returns since when nothing has arrived from a neighbour that others still hear.
fn silence(watch: &Watch, cx: &Context) -> Option<Sighting> {
    let (signs, interval) = (&watch.signs, watch.interval.get().max(SECOND));
    let since = signs.life().unwrap_or_else(|| signs.since());
    let [usual, shaky] = SILENT_INTERVALS_UNTIL_CUT;
    // The second condition tells a cut link from a dead member: a helper has heard the neighbour
    // lately.
    let is_cut = cx.since(since) >= interval * if watch.gauge.is_shaky() { shaky } else { usual }
        && cx.since(signs.last()) < interval * RECENT_INTERVALS;
    is_cut.then_some(Sighting { since, amount: 0, is_sure: true })
}

fn slowness(watch: &mut Watch, cx: &Context) -> Option<Sighting> {
    let round_trip = current_round_trip(watch, cx.me.interval(), cx.now)?;
    watch.gauge.record_round_trip(round_trip, cx.now)
}

/// Returns the round trip to a neighbour, unless it has stopped answering.
pub(crate) fn current_round_trip(
    watch: &Watch,
    own_interval: Duration,
    now: Timestamp,
) -> Option<Duration> {
    let round_trip = watch.rtt?;
    let (_, answered) = watch.signs.to_tell();
    let recent = watch.interval.get().max(own_interval) * RECENT_INTERVALS;
    (now - answered? < recent.saturating_add(round_trip)).then_some(round_trip)
}
