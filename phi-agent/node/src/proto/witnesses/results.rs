//! Combines what all witnesses have found out about a host, and about the ports of its services.
//!
//! The agent of `db1` is down, and a program wants to know whether it may replace `db1`. That one
//! witness gets no answer proves little, because its own path may be broken. So a host is lost only
//! if two witnesses fail where their connects should work, none gets an answer, and none hears the
//! agent. `db1` may also be cut off from just its neighbours, so witnesses that are not neighbours,
//! the *outsiders*, must have tried as well.
//!
//! A *trial* is one witness's results about one absent agent. It is *open* while it reports a
//! failure.

use std::num::NonZeroU16;

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::records::{Reading, Store};
use crate::proto::table::Member;
use crate::wire::record::{Check, Content};
use crate::wire::trial::{Outcome, Trial};

/// Witnesses that must fail to reach a host, and outsiders that must have tried. One is not enough,
/// because the path from that one may be broken.
const WITNESSES_MIN: usize = 2;

/// The results about one absent member. In all methods, the port `None` stands for the host check.
#[derive(Debug)]
pub(crate) struct CheckResults<'a> {
    /// The start in which the member is absent.
    start: u64,
    /// The results for the host alone. They decide whether it is unreachable, and which checks a
    /// firewall blocks.
    checks: Vec<Check>,
    /// The results for the host and its ports. They decide whether something has failed.
    trials: Vec<&'a Trial>,
    /// So many non-neighbours must have tried. A host may be cut from just its neighbours.
    outsiders: usize,
    /// Whether a witness still hears the agent.
    is_heard: bool,
}

impl<'a> CheckResults<'a> {
    pub(crate) fn of(member: &Member, records: Reading<'a>) -> Self {
        let (id, incarnation) = (member.id, member.state.incarnation);
        let trials: Vec<_> =
            trials(records, id).filter(|trial| trial.incarnation == incarnation).collect();
        let checks: Vec<_> = checks(records, id).collect();
        // The search for non-neighbours can walk all records, and is needless without a result.
        let is_open = !trials.is_empty() || !checks.is_empty();
        Self {
            start: incarnation.start,
            outsiders: if is_open { outsiders(records, id, WITNESSES_MIN).len() } else { 0 },
            is_heard: records.cx.has(Safeguard::StillHeard)
                && trials.iter().any(|trial| trial.hears),
            checks,
            trials,
        }
    }

    /// Returns whether enough witnesses have given details to say that nothing has failed.
    pub(crate) const fn has_details(&self) -> bool {
        self.trials.len() >= WITNESSES_MIN
    }

    /// Returns whether the services of the host should not be used any more.
    pub(crate) fn is_unreachable(&self) -> bool {
        let fails = self.checks.iter().filter(|check| **check == Check::Fails(self.start));
        fails.count() >= WITNESSES_MIN
            && !self.has_any_answer()
            && self.have_outsiders(None, Outcome::Tried)
    }

    /// Returns whether the host is lost, and this port has been tried in vain as well.
    pub(crate) fn is_lost_with_host(&self, port: Option<NonZeroU16>) -> bool {
        self.is_lost(None)
            && self.is_settled(port)
            && self.count(port, Outcome::Exhausted) >= WITNESSES_MIN
    }

    /// Returns whether connects fail although they worked before, and no member hears the agent.
    pub(crate) fn is_lost(&self, port: Option<NonZeroU16>) -> bool {
        !self.is_heard && self.count(port, Outcome::Lost) >= WITNESSES_MIN && self.is_settled(port)
    }

    /// Returns whether a witness still hears the agent.
    pub(crate) const fn is_heard(&self) -> bool {
        self.is_heard
    }

    /// Returns whether anything on the host shows that it runs.
    pub(crate) fn has_sign_of_life(&self) -> bool {
        self.is_heard || self.has_any_answer()
    }

    fn has_any_answer(&self) -> bool {
        let answers = self
            .trials
            .iter()
            .any(|trial| trial.outcomes().any(|outcome| outcome == Outcome::Answers));
        answers || self.answers(None)
    }

    fn is_settled(&self, port: Option<NonZeroU16>) -> bool {
        !self.answers(port) && self.have_outsiders(port, Outcome::Exhausted)
    }

    fn answers(&self, port: Option<NonZeroU16>) -> bool {
        self.trials.iter().any(|trial| trial.outcome(port) == Outcome::Answers)
            || port.is_none() && self.checks.contains(&Check::Answers)
    }

    fn count(&self, port: Option<NonZeroU16>, least: Outcome) -> usize {
        self.trials.iter().filter(|trial| trial.outcome(port) >= least).count()
    }

    fn have_outsiders(&self, port: Option<NonZeroU16>, least: Outcome) -> bool {
        let done =
            self.trials.iter().filter(|trial| trial.is_outsider && trial.outcome(port) >= least);
        done.count() >= self.outsiders
    }
}

/// Returns whether a neighbour cannot check the host of `id`.
pub(super) fn is_check_blocked(records: Reading<'_>, id: NodeId) -> bool {
    checks(records, id).any(|check| check == Check::Blocked)
}

/// Returns whether most neighbours cannot check the host of `id`. If only a few cannot, the fault
/// is probably theirs.
pub(crate) fn is_uncheckable(records: Reading<'_>, id: NodeId) -> bool {
    let blocked = checks(records, id).filter(|check| *check == Check::Blocked).count();
    blocked > 0 && 2 * blocked > records.table.observers(id).len()
}

/// Returns whether any member fails to reach the host of `id`.
pub(super) fn is_accused(records: Reading<'_>, id: NodeId) -> bool {
    checks(records, id).any(|check| matches!(check, Check::Fails(_)))
}

/// Returns whether any member needs to know what the checks of the absent member `id` find.
pub(super) fn is_in_question(records: Reading<'_>, id: NodeId) -> bool {
    is_accused(records, id) || is_asked_for(records, id) || has_open_trial(records, id)
}

pub(super) fn has_open_trial(records: Reading<'_>, id: NodeId) -> bool {
    trials(records, id).any(is_open)
}

/// Returns whether half of all witnesses fail to reach `id`, but too few non-neighbours do.
pub(super) fn lacks_only_outsiders(records: Reading<'_>, id: NodeId) -> bool {
    let open = || trials(records, id).filter(|trial| is_open(trial));
    let are_half = records.store.witnesses(id).nth(2 * open().count()).is_none();
    are_half && open().filter(|trial| trial.is_outsider).count() < WITNESSES_MIN
}

/// Returns the witnesses whose trial of `id` is open.
pub(super) fn accusers(store: &Store, id: NodeId) -> impl Iterator<Item = NodeId> {
    let accuses = move |trial: &Trial| trial.subject == id && is_open(trial);
    let records =
        store.about(id).filter(move |(_, record)| record.body.content.trials.iter().any(accuses));
    records.map(|(owner, _)| owner)
}

/// Returns whether `trial` reports a failure. A neighbour whose connects have never worked is
/// behind a firewall, so its failures do not count.
fn is_open(trial: &Trial) -> bool {
    let counts = |outcome| trial.is_outsider || outcome != Outcome::Exhausted;
    trial.outcomes().any(|outcome| outcome >= Outcome::Tried && counts(outcome))
}

/// Returns whether all witnesses that fail to reach `id` know that its agent is still heard.
pub(super) fn is_heard(records: Reading<'_>, id: NodeId) -> bool {
    trials(records, id).all(|trial| trial.hears || !is_open(trial))
}

/// Returns whether the other members must hear of this node's `trial`. A verdict waits for the last
/// tries of the non-neighbours, so their first failures leave the time to contradict it. A small
/// cluster has no such members, so there the first failures of the neighbours are published.
pub(super) fn raises_question(trial: &Trial, records: Reading<'_>) -> bool {
    let is_lost = trial.outcomes().any(|outcome| outcome == Outcome::Lost);
    is_open(trial)
        && (is_lost || trial.is_outsider || outsiders(records, trial.subject, 1).is_empty())
}

/// Returns what remains of this node's trial `last` when its subject is back.
///
/// Witnesses that are cut off from the subject learn of its return later. Until they have, only
/// this node's good news keeps them from a verdict.
pub(super) fn after_return(last: &Trial, records: Reading<'_>) -> Option<Trial> {
    let was_good_news = last.hears || last.outcomes().any(|outcome| outcome == Outcome::Answers);
    let goes_on = |trial: &Trial| trial.incarnation == last.incarnation && is_open(trial);
    let is_needed = was_good_news
        && records.table.is_present(last.subject)
        && trials(records, last.subject).any(goes_on);
    is_needed.then(|| Trial { hears: true, host: Outcome::Answers, ports: Vec::new(), ..*last })
}

/// Returns whether the host of `id` must be checked while its agent is absent. The address of one
/// that has expired may belong to another machine by now.
pub(super) fn is_wanted(records: Reading<'_>, id: NodeId) -> bool {
    let is_needed = !records.store.services(id).is_empty() || is_asked_for(records, id);
    is_needed && !records.table.get(id).is_some_and(Member::has_expired)
}

/// Returns the first `count` witnesses that are not neighbours of `id`.
pub(super) fn outsiders(records: Reading<'_>, id: NodeId, count: usize) -> Vec<NodeId> {
    let neighbours = records.table.observers(id);
    let outsiders = records.store.witnesses(id).filter(|witness| !neighbours.contains(witness));
    outsiders.take(if records.cx.has(Safeguard::Outsiders) { count } else { 0 }).collect()
}

fn is_asked_for(records: Reading<'_>, id: NodeId) -> bool {
    records.about(id).any(|content| content.asks.contains(&id))
}

fn checks(records: Reading<'_>, subject: NodeId) -> impl Iterator<Item = Check> {
    let of =
        move |content: &Content| Some(content.checks.iter().find(|check| check.0 == subject)?.1);
    records.about(subject).filter_map(of)
}

fn trials(records: Reading<'_>, subject: NodeId) -> impl Iterator<Item = &Trial> {
    records
        .about(subject)
        .filter_map(move |content| content.trials.iter().find(|trial| trial.subject == subject))
}
