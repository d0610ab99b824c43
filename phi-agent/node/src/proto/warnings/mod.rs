//! Tells all members that one has gone silent, seconds before it is declared down.
//!
//! A proxy on `lb1` should not send requests to a dead `web3` for the seconds that it takes to
//! declare it down, the *verdict*. But only the *observers* of `web3`, the few members that watch
//! it, can know sooner, and each of them may just have a bad link. So two observers must normally
//! agree before one of them floods a *warning*, which raises the [`Suspicion`] of `web3` on all
//! members. There are three kinds of note:
//!
//! ```text
//! doubt      observer ──▶ other observers   three of its probes are unanswered
//! warning    observer ──▶ all, by flood     it has a doubt of its own, and gets another one
//! all-clear  observer ──▶ all, by flood     it has a sign of life that is newer than the warning
//! ```
//!
//! The second observer keeps loss on one link from causing warnings. No verdict about a member, no
//! majority and no alert needs this layer, but the answer that a host has failed can wait for it. A
//! warning also marks its member as silent, and while many members are, no silence counts as a
//! *lapse*: a short outage that earns a member a longer timeout if it recurs. The layer sends
//! nothing while all members are heard.

mod budget;
mod doubt;
mod history;
mod level;
mod notice;
mod queue;

use std::collections::BTreeMap;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::context::{Context, Timer};
use crate::proto::records::Records;
use crate::proto::send::{self, Transport, messages};
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::watch::{Probing, Watch};
use crate::wire::Rumors;
use crate::wire::record::Packet;
use crate::wire::warning::{NOTES_MAX, Note, NoteKind};
use budget::Budget;
use history::History;
pub use history::RecentWarnings;
pub use level::Suspicion;
use notice::Notice;
use queue::Queue;

/// The state of this layer. It holds at most one notice for each member.
#[derive(Debug, Default)]
pub(crate) struct Warnings {
    notices: BTreeMap<NodeId, Notice>,
    /// Counts the changes of `notices`.
    generation: u64,
    queue: Queue,
    budget: Budget,
    /// Doubts have their own budget, so that they cannot use up the one for warnings.
    doubt_budget: Budget,
    /// For each neighbour that does not answer, the probe after which this node last told the other
    /// observers.
    doubts_sent: BTreeMap<NodeId, Timestamp>,
    history: History,
}

impl Warnings {
    /// Returns the level of `member`.
    pub(crate) fn suspicion(&self, member: &Member, cx: &Context, now: Timestamp) -> Suspicion {
        let warning = self.about(member).filter(|notice| notice.raises_level(member, now));
        match (member.state.liveness, warning) {
            (Liveness::Away | Liveness::Down | Liveness::Left, _) => Suspicion::ABSENT,
            (Liveness::Suspect, _) => Suspicion::SUSPECT,
            (Liveness::Up, None) => Suspicion::NONE,
            (Liveness::Up, Some(warning)) => {
                let silence = now - warning.silent_from;
                let patience = cx.me.config().detection.patience(member.interval);
                Suspicion::of_silence(silence, member.interval.get(), patience)
            }
        }
    }

    /// Returns the members that are under a warning.
    pub(crate) fn warned(&self, table: &Table, now: Timestamp) -> impl Iterator<Item = NodeId> {
        let members = self.notices.keys().filter_map(|id| table.get(*id));
        members.filter(move |member| self.is_warned(member, now)).map(|member| member.id)
    }

    pub(crate) fn is_warned(&self, member: &Member, now: Timestamp) -> bool {
        self.about(member).is_some_and(|notice| notice.raises_level(member, now))
    }

    /// Returns a number that changes with each new warning or all-clear.
    pub(crate) const fn generation(&self) -> u64 {
        self.generation
    }

    pub(crate) const fn history(&self) -> &History {
        &self.history
    }

    /// Handles the notes of one datagram.
    pub(crate) fn on_notes(
        &mut self,
        from: NodeId,
        notes: &[Note],
        table: &Table,
        net: &mut Transport,
    ) {
        if notes.is_empty() || !table.is_present(from) {
            return;
        }
        // The notes were on their way for half a round trip, and have then waited in the socket.
        let round_trip = table.watch(from).and_then(|watch| watch.rtt).unwrap_or_default();
        let sent = net.cx.now - (net.cx.waited + round_trip / 2);
        for note in notes {
            let Some(member) = table.get(note.subject).filter(|member| member.is_present()) else {
                continue;
            };
            let notice = Notice::read(note, member, sent);
            if !notice.is_about(member) {
                continue;
            }
            if notice.kind == NoteKind::Doubt {
                self.on_doubt(member, notice.silent_from, net);
                continue;
            }
            let is_new = self.store(member, notice, Some(from), net.cx.now);
            if is_new && notice.kind == NoteKind::Warning {
                net.cx.silences.record(member.id, net.cx.now);
            }
            let is_trusted = member.active_watch().is_some_and(|watch| watch.probing().is_none());
            // An observer that is not probing the member yet does so now, so that a false warning
            // ends at once.
            if is_new && notice.kind == NoteKind::Warning && is_trusted {
                messages::send_probe_with(member.id, Rumors::default(), table, net);
            }
        }
    }

    /// Does all that is due, and sets the timer. This layer sends only when the input is a timer,
    /// so that the notes of many datagrams go out together.
    pub(crate) fn proceed(
        &mut self,
        is_timer: bool,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        let now = net.cx.now;
        let mut next = Timestamp::MAX;
        for member in table.neighbours() {
            let Some(watch) = member.active_watch() else { continue };
            self.clear_if_heard(member, watch, now);
            let Some(doubt_at) = doubt::due_at(watch, net) else { continue };
            let due = doubt_at.max(self.next_warning_at(member));
            if !is_timer || due > now {
                next = next.min(due);
            } else if doubt::is_enough_alone(watch, table, net) {
                self.warn(member, watch.signs.last(), now);
            } else {
                self.tell_doubt(member, records, table, net);
            }
        }
        if is_timer && self.queue.due_at().is_some_and(|due| due <= now) {
            self.flood(records, table, net);
        }
        match next.min(self.queue.due_at().unwrap_or(Timestamp::MAX)) {
            Timestamp::MAX => net.cx.timers.cancel(Timer::Warnings),
            // A timer that is set keeps its time while it is overdue, which shows a stall.
            due if due <= now && net.cx.timers.is_due(Timer::Warnings, now) => {}
            due => net.cx.timers.set(Timer::Warnings, due.max(now)),
        }
    }

    /// Notes an event about `id`, which may be its return.
    pub(crate) fn on_change(&mut self, id: NodeId, table: &Table) {
        if let Some(member) = table.get(id) {
            self.history.end_silence(member, member.since);
        }
    }

    /// Drops what has expired.
    pub(crate) fn on_beat(&mut self, table: &Table, now: Timestamp) {
        for id in self.history.standing() {
            match table.get(id) {
                Some(member) => self.record_silent_end(member, now),
                None => self.history.forget(id),
            }
        }
        self.history.prune(table, now);
        self.notices.retain(|id, notice| {
            notice.is_kept(now)
                || table.get(*id).is_some_and(|member| notice.raises_level(member, now))
        });
        self.doubts_sent.retain(|id, _| table.watch(*id).and_then(Watch::probing).is_some());
    }

    /// Records the end of a warning about `member`, if it has ended without an all-clear.
    fn record_silent_end(&mut self, member: &Member, now: Timestamp) {
        match self.about(member).copied() {
            _ if !member.is_present() => {
                self.history.end(member, member.state.liveness.as_str(), member.since);
            }
            None => self.history.end(member, "restarted", member.since),
            Some(notice) if notice.raises_level(member, now) => {}
            Some(notice) => self.history.end(member, "expired", notice.expires_at()),
        }
    }

    /// Returns the newest notice about the current process of `member`.
    fn about(&self, member: &Member) -> Option<&Notice> {
        self.notices.get(&member.id).filter(|notice| notice.is_about(member))
    }

    fn next_warning_at(&self, member: &Member) -> Timestamp {
        self.about(member).map_or(Timestamp::ORIGIN, Notice::next_warning_at)
    }

    /// Warns if this node shares the doubt of another observer, which last heard the member at
    /// `silent_from`.
    fn on_doubt(&mut self, member: &Member, silent_from: Timestamp, net: &Transport) {
        let Some(watch) = member.active_watch() else { return };
        let now = net.cx.now;
        let is_shared = doubt::due_at(watch, net).is_some_and(|due| due <= now);
        if is_shared && self.next_warning_at(member) <= now {
            self.warn(member, silent_from.max(watch.signs.last()), now);
        }
    }

    /// Tells the other observers of a doubt, once for each further probe that is unanswered.
    fn tell_doubt(
        &mut self,
        member: &Member,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        let Some(watch) = member.active_watch() else { return };
        let Some(probed_at) = watch.probing().map(Probing::last_sent_at) else { return };
        if self.doubts_sent.insert(member.id, probed_at) == Some(probed_at) {
            return;
        }
        let doubt = Notice::issue(member, NoteKind::Doubt, 0, watch.signs.last(), net.cx.now);
        let note = doubt.to_note(member.id, &net.cx);
        for id in table.observers(member.id) {
            let understands = id != net.cx.me.id() && records.read(table, &net.cx).has_record(id);
            if understands && self.doubt_budget.take(1, net.cx.now) {
                send_notes(id, &[note], records, table, net);
            }
        }
    }

    /// Issues or renews a warning.
    fn warn(&mut self, member: &Member, silent_from: Timestamp, now: Timestamp) {
        let round = self.about(member).map_or(0, |notice| notice.round).saturating_add(1);
        let warning = Notice::issue(member, NoteKind::Warning, round, silent_from, now);
        self.store(member, warning, None, now);
    }

    /// Issues an all-clear, if `member` has given a sign of life since the warning about it.
    fn clear_if_heard(&mut self, member: &Member, watch: &Watch, now: Timestamp) {
        let Some(warning) = self.about(member).filter(|notice| notice.warns(now)) else { return };
        if watch.signs.true_last() > Some(warning.issued) {
            let all_clear = Notice::issue(member, NoteKind::AllClear, warning.round, now, now);
            self.store(member, all_clear, None, now);
        }
    }

    /// Stores a notice and queues it, if it takes precedence. Returns whether it does.
    fn store(
        &mut self,
        member: &Member,
        mut new: Notice,
        source: Option<NodeId>,
        now: Timestamp,
    ) -> bool {
        debug_assert_ne!(new.kind, NoteKind::Doubt);
        let old = self.about(member).copied().filter(|old| old.is_kept(now));
        if let Some(old) = old.filter(|old| !new.replaces(old)) {
            if let Some(holder) = source.filter(|_| new.is_same(&old)) {
                self.queue.on_copy(member.id, holder);
            }
            return false;
        }
        let standing = old.filter(|old| old.warns(now));
        // Half of the budget is kept to end the warnings that this node has accepted.
        let ends_warning = standing.is_some() && new.kind == NoteKind::AllClear;
        if new.has_expired(now) {
            return false;
        }
        if self.budget.is_low(now) && !ends_warning {
            if new.kind == NoteKind::Warning {
                self.history.on_drop(member, new.expires_at(), now);
            }
            return false;
        }
        // A renewal by another observer must not lower the level.
        if let Some(standing) = standing {
            new.silent_from = new.silent_from.min(standing.silent_from);
        }
        self.record_silent_end(member, now);
        if new.kind == NoteKind::Warning {
            self.history.begin(member, source.is_none(), new.silent_from, now);
        } else {
            self.history.end(member, "heard", now);
        }
        self.notices.insert(member.id, new);
        self.generation += 1;
        self.queue.push(member.id, source);
        true
    }

    /// Sends the next batch to the neighbours on the rings. The rings leave out the members that
    /// are silent themselves, and those whose record has not arrived yet.
    fn flood(&mut self, records: &Records, table: &Table, net: &mut Transport) {
        let now = net.cx.now;
        let mut watches = table.neighbours().filter_map(Member::active_watch);
        let is_lossy = watches.any(|watch| watch.gauge.is_shaky());
        let batch = self.queue.pop(is_lossy, now);
        let reading = records.read(table, &net.cx);
        let is_warned = |id| self.notices.get(&id).is_some_and(|notice| notice.warns(now));
        let mut unsent = Vec::new();
        for to in table.neighbours_without(&|id| !reading.has_record(id) || is_warned(id)) {
            let unknown = batch.iter().filter(|(id, holders)| **id != to && !holders.contains(&to));
            let note_about = |id: &NodeId| Some(self.notices.get(id)?.to_note(*id, &net.cx));
            let notes: Vec<Note> = unknown.filter_map(|(id, _)| note_about(id)).collect();
            let (allowed, refused): (Vec<_>, Vec<_>) =
                notes.chunks(NOTES_MAX).partition(|notes| self.budget.take(notes.len(), now));
            for notes in allowed {
                send_notes(to, notes, records, table, net);
            }
            unsent.extend(refused.concat());
        }
        for note in unsent.iter().filter(|note| note.kind == NoteKind::Warning) {
            if let Some((member, notice)) =
                table.get(note.subject).zip(self.notices.get(&note.subject))
            {
                self.history.on_drop(member, notice.expires_at(), now);
            }
        }
        self.queue.collect_until(now + self.budget.spacing(now));
    }
}

fn send_notes(to: NodeId, notes: &[Note], records: &Records, table: &Table, net: &mut Transport) {
    let packet = Packet { notes: notes.to_vec(), ..records.summary() };
    send::repair::records::send(to, &packet, table, net);
}

#[cfg(test)]
mod tests;
