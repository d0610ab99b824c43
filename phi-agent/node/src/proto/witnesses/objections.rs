//! Keeps witnesses from declaring a host lost that still answers this node.
//!
//! Two sites list each other as down, while `hub1` reaches both. *Witnesses* are the members that
//! connect to the host of an absent agent, to see whether it still runs. Those in one site get no
//! answer from `b1` in the other, and would call its services failed. `hub1` knows better, but is
//! not a witness, because it lists `b1` as up.
//!
//! So `hub1` *objects*: it probes each member whose host the witnesses report as failing, and sends
//! them a *vouch*, which says that it still hears that agent. The witnesses then publish that.
//! `hub1` could not publish it itself, because its own data has room for only a few hosts.

use std::collections::{BTreeMap, BTreeSet};

use phi_core::Timestamp;

use super::results;
use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::records::{Records, Store};
use crate::proto::send::{Transport, messages};
use crate::proto::table::Table;
use crate::proto::timing;
use crate::wire::Span;

/// Unanswered probes in a row that this node sends although the witnesses already have a vouch.
/// That vouch may be this node's own, and would expire without a new answer. These probes last
/// about as long as a vouch does. After them, a vouch that still stands is another member's.
const PROBES_TO_RENEW_VOUCH: u32 = 16;

#[derive(Debug, Default)]
pub(crate) struct Objections {
    /// The members that may have come on trial since the last round.
    candidates: BTreeSet<NodeId>,
    open: BTreeMap<NodeId, Objection>,
}

#[derive(Debug)]
struct Objection {
    /// Only the answer to a probe from this time on counts, and only once.
    counts_from: Timestamp,
    probe_at: Timestamp,
    /// The probes that go out in any case. At 0, this node probes only while the witnesses have no
    /// vouch from another member.
    probes_left: u32,
}

impl Objections {
    /// Records that the member `id` or its record has changed.
    pub(super) fn on_change(&mut self, id: NodeId, store: &Store) {
        let trials = store.get(id).into_iter().flat_map(|record| &record.body.content.trials);
        self.candidates.extend(trials.map(|trial| trial.subject));
        if store.about(id).next().is_some() {
            self.candidates.insert(id);
        }
    }

    /// Sends the probes that are due. Returns when to call again.
    pub(super) fn proceed(
        &mut self,
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) -> Timestamp {
        let now = net.cx.now;
        for id in std::mem::take(&mut self.candidates) {
            if !self.open.contains_key(&id) && is_on_trial(id, records, table, net) {
                self.open.insert(id, Objection::new(id, records, table, net));
            }
        }
        self.open.retain(|id, _| is_on_trial(*id, records, table, net));
        for (id, objection) in
            self.open.iter_mut().filter(|(_, objection)| objection.probe_at <= now)
        {
            objection.probe_at = net.cx.after(timing::PROBE_SPACING) + net.slack();
            if objection.probes_left > 0 || !results::is_heard(records.read(table, &net.cx), *id) {
                objection.probes_left = objection.probes_left.saturating_sub(1);
                messages::send_probe(*id, table, net);
            }
        }
        self.open.values().map(|objection| objection.probe_at).min().unwrap_or(Timestamp::MAX)
    }

    /// Tells the witnesses that `id` has answered a probe that this node has `sent`.
    pub(super) fn on_answer(
        &mut self,
        (id, sent): (NodeId, Timestamp),
        records: &Records,
        table: &Table,
        net: &mut Transport,
    ) {
        let objection = self.open.get_mut(&id).filter(|objection| sent >= objection.counts_from);
        let Some(objection) = objection else { return };
        if objection.probes_left == 0 {
            log!(debug, name = %table.name(id), "Objecting to the trial of a member that answers");
        }
        let interval = net.cx.me.interval();
        *objection = Objection {
            counts_from: net.cx.now + interval / 2,
            probe_at: net.cx.now + interval,
            probes_left: PROBES_TO_RENEW_VOUCH,
        };
        let age = Span::of(net.cx.since(sent));
        for witness in
            results::accusers(records.store(), id).filter(|witness| table.is_present(*witness))
        {
            messages::send_vouch(id, witness, (age, Some(age)), table, net);
        }
    }
}

impl Objection {
    fn new(id: NodeId, records: &Records, table: &Table, net: &mut Transport) -> Self {
        // All members read a trial at about the same time. Twice as many of them begin with each
        // step, so that the first few have objected before the rest would.
        let rank = 1 + net.cx.rng.below(table.present_count());
        let wait = timing::OBJECTION_STEP.of(net.cx.me.interval()) * (1 + rank.ilog2());
        // If the witnesses have a vouch already, it may be this node's own vouch from before a
        // restart, or from an earlier trial. It must be renewed before it expires.
        let is_heard = results::is_heard(records.read(table, &net.cx), id);
        Self {
            counts_from: net.cx.now,
            probe_at: net.cx.now + wait,
            probes_left: if is_heard { PROBES_TO_RENEW_VOUCH } else { 0 },
        }
    }
}

fn is_on_trial(id: NodeId, records: &Records, table: &Table, net: &Transport) -> bool {
    net.cx.has(Safeguard::Objections)
        && table.is_present(id)
        && results::has_open_trial(records.read(table, &net.cx), id)
}
