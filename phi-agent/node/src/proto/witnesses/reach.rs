//! Finds out quickly when a server whose agent is absent stops answering, so that proxies drop it.
//!
//! The agent of `web2` is absent, and its server stays in the lists of servers that proxies use,
//! because it still works. If that server then dies, proxies must drop it quickly. Dropping a
//! server is cheap to undo, so it needs less evidence than the verdict *failed*, which can start a
//! failover.
//!
//! The *witnesses* are the few members that check `web2` by connecting to it. One of them is
//! enough, with or without a majority. It reports its failure, and the other witnesses then check
//! at once, and report an answer if they get one. The verdict *failed* never rests on this.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::records::Reading;
use crate::proto::table::Member;
use crate::wire::reach::{Reach, ReachReport};
use crate::wire::record::Content;
use crate::wire::trial::Outcome;

/// Connects in a row that must be lost before a witness reports a failure. Fewer would let common
/// loss cause a stream of reports to all members.
const LOST_CONNECTS_MIN: u8 = 4;
/// Heartbeat intervals without an answer after which an address is reported as gone, which is
/// strong evidence against its server. A shorter silence may be a blip of the network, and is
/// reported only as unanswered.
const INTERVALS_UNTIL_GONE: u32 = 8;

/// The connects to one address since its last answer. They count even while this node has no
/// majority.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Streak {
    /// How many there were. The last one may still be answered.
    connects: u8,
    began: Option<Timestamp>,
    is_refused: bool,
}

impl Streak {
    pub(super) fn on_connect(&mut self, now: Timestamp) {
        self.connects = self.connects.saturating_add(1);
        self.began.get_or_insert(now);
    }

    /// Returns the connects without an answer. The last one may still get it.
    pub(super) const fn unanswered(self) -> u8 {
        self.connects
    }

    pub(super) const fn is_refused(self) -> bool {
        self.is_refused
    }

    pub(super) const fn on_refusal(&mut self) {
        self.is_refused = true;
    }

    /// Returns what to report, or `None` while the latest connects leave that open.
    pub(super) fn reach(self, interval: Duration, now: Timestamp) -> Option<Reach> {
        let is_lasting =
            self.began.is_some_and(|began| now >= began + interval * INTERVALS_UNTIL_GONE);
        match self.connects {
            _ if self.is_refused => Some(Reach::Gone),
            0 => Some(Reach::Answers),
            1..=LOST_CONNECTS_MIN => None,
            _ if is_lasting => Some(Reach::Gone),
            _ => Some(Reach::Unanswered),
        }
    }
}

/// Returns what all witnesses together find at a `port` of `member`, or at its host. One answer
/// overrules all failures. The result is `None` while no witness reports a failure.
pub(crate) fn of(member: &Member, port: Option<NonZeroU16>, records: Reading<'_>) -> Option<Reach> {
    let result = |witness: &Content| match report(witness, member) {
        Some(report) => report.result(port),
        // A record that is too long omits the report, and then only its trial can object.
        None => has_answer_in_trial(witness, member, port).then_some(Reach::Answers),
    };
    let results = || records.about(member.id).filter_map(result);
    results().find(|reach| *reach == Reach::Answers).or_else(|| results().max())
}

/// Returns whether a witness other than this node reports an answer of this `port`.
pub(super) fn answers_another(member: &Member, port: NonZeroU16, records: Reading<'_>) -> bool {
    let others = records.store.about(member.id).filter(|(id, _)| records.table.is_up(*id));
    let mut reports = others.filter_map(|(id, _)| report(records.current(id)?, member));
    reports.any(|report| report.result(Some(port)) == Some(Reach::Answers))
}

/// Returns whether any witness reports a failure, so that the other witnesses must report their
/// results.
pub(super) fn is_in_question(member: &Member, records: Reading<'_>) -> bool {
    all_reports(member, records).any(ReachReport::has_failure)
}

/// Returns whether any witness has found this check gone, and none gets an answer now.
pub(super) fn was_gone(member: &Member, port: Option<NonZeroU16>, records: Reading<'_>) -> bool {
    all_reports(member, records).any(|report| report.result(port) == Some(Reach::Gone))
        && of(member, port, records) != Some(Reach::Answers)
}

/// Returns the reports about `member`, including the last ones of witnesses that are restarting.
fn all_reports<'a>(member: &Member, records: Reading<'a>) -> impl Iterator<Item = &'a ReachReport> {
    records.store.about(member.id).filter_map(|(_, record)| report(&record.body.content, member))
}

/// Returns what the record of a `witness` says about the present absence of `member`.
pub(super) fn report<'a>(witness: &'a Content, member: &Member) -> Option<&'a ReachReport> {
    let absence: (NodeId, u64) = (member.id, member.state.incarnation.start);
    witness.reaches.iter().find(|report| (report.subject, report.start) == absence)
}

fn has_answer_in_trial(witness: &Content, member: &Member, port: Option<NonZeroU16>) -> bool {
    witness.trials.iter().any(|trial| {
        (trial.subject, trial.incarnation) == (member.id, member.state.incarnation)
            && trial.outcome(port) == Outcome::Answers
    })
}
