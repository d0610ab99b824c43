//! Asks the observers of a member what they see, and answers such questions.
//!
//! An operator on `web1` wants to know when `db7` was last heard, and its φ, which says how unusual
//! that silence is. `web1` does not watch `db7`, and so has neither. It sends a *query* to each
//! *observer*, a member that does watch `db7`, and passes their *reports* on to the *driver*, the
//! program around this node.

use super::questions::Questions;
use crate::ident::NodeId;
use crate::proto::context::Context;
use crate::proto::io::{InternalOutput, Output};
use crate::proto::membership::Membership;
use crate::proto::membership::claims::verify;
use crate::proto::send::{Limit, Transport, messages};
use crate::proto::state::State;
use crate::proto::stats::DropReason;
use crate::proto::table::{Member, Sender, Table, Urgency};
use crate::proto::timing;
use crate::wire::{Level, Message, Query, Report, Sight, Span};

/// Asks the observers of `subject` what they know.
pub(crate) fn ask(subject: NodeId, questions: &mut Questions, table: &Table, net: &mut Transport) {
    let own = net.cx.me.id();
    let observers = table.observers(subject).into_iter().filter(|id| *id != own);
    let established: Vec<NodeId> =
        observers.filter(|id| table.get(*id).is_some_and(Member::is_established)).collect();
    for observer in established {
        if !questions.ask(subject, observer, net.cx.now) {
            return net.cx.outbox.count_drop(DropReason::Busy);
        }
        messages::send_query(observer, subject, table, net);
    }
}

/// Answers a query. If this node does not watch the member, perhaps no member does. So it also
/// checks the member itself, without spreading a rumor.
pub(crate) fn on_query(
    from: Sender,
    query: &Query,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    if !net.may(Limit::Report, from.id, timing::REPORT_SPACING) {
        return Err(DropReason::Busy);
    }
    let subject = query.subject;
    let sight = members.get(subject).and_then(|member| sight(member, &net.cx));
    let report = Report { incarnation: net.cx.me.incarnation(), subject, sight };
    messages::send(from.id, Message::Report(report), members, net);
    let can_ask =
        |member: &&Member| member.is_present() && member.is_established() && !member.is_observed();
    if let Some(known) = members.get(subject).filter(can_ask).map(|member| member.state.incarnation)
    {
        // A healthy member answers a probe before the check sends its notice. That would make it
        // refute, and write a new record, for each question of a site that cannot reach it.
        if verify::check(subject, State::down(known), Urgency::Old, members, net) {
            messages::send_probe(subject, members, net);
        }
    }
    Ok(())
}

/// Returns what this node knows about `member`, if it watches it or has done so.
fn sight(member: &Member, cx: &Context) -> Option<Sight> {
    let watch = member.watch.as_deref()?;
    let patience = cx.learnt_patience(member.id, watch);
    let ago = |mark| Span::of(cx.since(mark));
    Some(Sight {
        last_heartbeat: watch.last_heartbeat().map(ago),
        phi: member.active_watch().map(|watch| Level::of(watch.detector.phi(cx.now))),
        patience: Span::of(patience.length),
        stall: patience.stall(),
    })
}

/// Passes an answer on, if this node has asked for it.
pub(crate) fn on_report(
    from: Sender,
    report: &Report,
    questions: &mut Questions,
    cx: &mut Context,
) -> Result<(), DropReason> {
    if !questions.take(report.subject, from.id, cx.now) {
        return Err(DropReason::Unsolicited);
    }
    cx.outbox.push(Output::Internal(InternalOutput::Report { by: from.id, report: *report }));
    Ok(())
}
