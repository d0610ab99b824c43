//! Passes each rumor to the layer that it concerns.
//!
//! A *rumor* is one piece of news about a member. One message from `web2` can tell `web1` both
//! "`db1` is down" and "I suspect `db2`", and different code must handle each. If `web1` rejects
//! one rumor, such as an outdated one, it must still handle the others.

use crate::proto::detect::{Relays, accuse, relayed_vouch};
use crate::proto::diagnose::cause;
use crate::proto::membership::admission::learn;
use crate::proto::membership::admission::lookup;
use crate::proto::membership::departures::forget;
use crate::proto::membership::{Membership, claims};
use crate::proto::send::Transport;
use crate::proto::state::State;
use crate::proto::stats::DropReason;
use crate::proto::table::{Sender, Urgency};
use crate::wire::{RelayedVouch, Rumor, Rumors};

/// Handles all rumors of a message. One that is dropped does not stop the others.
///
/// # Errors
///
/// The reason why the first of them was dropped, if any was.
pub(crate) fn on_rumors(
    from: Sender,
    rumors: &Rumors,
    relays: &mut Relays,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    let mut result = Ok(());
    let mut lookups = Vec::new();
    for rumor in rumors.as_slice() {
        if let Rumor::Lookup(lookup) = rumor {
            lookups.push(*lookup);
        }
        result = on_rumor(from, rumor, relays, members, net).and(result);
    }
    for _ in 0..rumors.skipped() {
        net.cx.outbox.count_drop(DropReason::UnknownRumor);
    }
    lookup::on_lookups(from.id, &lookups, members, net);
    result
}

fn on_rumor(
    from: Sender,
    rumor: &Rumor,
    relays: &mut Relays,
    members: &mut Membership,
    net: &mut Transport,
) -> Result<(), DropReason> {
    match rumor {
        Rumor::Presence(presence) => {
            lookup::correct(from.id, std::slice::from_ref(presence), members, net);
            learn::learn(from, presence, members, net)
        }
        Rumor::Found { id, incarnation, wire_state } => {
            let claim = State::from_wire(*wire_state, *incarnation, net.cx.now);
            claims::on_found(from, *id, claim, members, net)
        }
        Rumor::Accusation(accusation) => accuse::on_accusation(from, accusation, members, net),
        Rumor::Retraction { subject, round } => {
            accuse::on_retraction(from, (*subject, *round), members, net)
        }
        Rumor::Vouch { subject, incarnation, age, heard } => {
            accuse::on_vouch(from, (*subject, *incarnation), (*age, *heard), members, net)?;
            if let Some(heard) = heard {
                let news = RelayedVouch::new(*subject, *incarnation, *age, *heard);
                relayed_vouch::pass_back(from, news, relays, members, net);
            }
            Ok(())
        }
        Rumor::Notice { id, incarnation } => {
            claims::on_verdict(from, (*id, *incarnation), Urgency::Old, members, net)
        }
        Rumor::Forget { id, incarnation } => {
            forget::on_order(from, (*id, *incarnation), members, net)
        }
        Rumor::RelayedVouch(news) => {
            relayed_vouch::on_relayed_vouch(from, *news, relays, members, net)
        }
        Rumor::Lookup(_) => Ok(()), // all lookups of a message get one answer
        Rumor::Cause(cause) => cause::on_cause(from, cause, members, net),
    }
}
