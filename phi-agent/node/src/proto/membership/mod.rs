//! Decides who is a member, and in which state.
//!
//! `web1` watches only a few neighbours itself, and knows all other members from reports. A report
//! can be old, come from the other side of a partition, or be a lie.
//!
//! | module | the question that it answers |
//! |---|---|
//! | [`admission`] | `web2` reports an unknown `db7`. Does that exist? |
//! | [`claims`] | `web2` says that `db1` is down, or that `web1` is. Is that true? |
//! | [`absence`] | `db1` has left, or has not returned. How long does it stay listed? |
//! | [`departures`] | `db1` stops, or is permanently gone. Who is told, and when is it removed? |
//! | [`single_source`] | Only `web2` reaches `db7`. Does `db7` count? |
//! | [`bookkeeping`] | Which reports and answers has `web1` collected so far? |
//! | [`majority`] | Does `web1` still reach most members? |
//! | [`commit`] | What follows from a change: which timers, rumors and events? |
//!
//! This layer owns the *table*, the list of all members and their states. Higher layers change a
//! state only through [`Membership::apply`].

pub(crate) mod absence;
pub(crate) mod admission;
mod bookkeeping;
pub(crate) mod claims;
mod commit;
pub(crate) mod departures;
pub(crate) mod majority;
mod single_source;

#[cfg(feature = "sim")]
pub(crate) use absence::TOMBSTONES_KEPT;
pub(crate) use absence::{FORGET_EPHEMERAL, Inventories, Inventory};
pub use absence::{START_MAX, Setup};
pub(crate) use commit::Membership;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::admission::learn;
    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::send::repair::sync;
    use crate::wire::{List, Message, Page, Presence, WireState};

    #[test]
    fn a_node_is_not_alone_once_an_absent_member_has_returned() {
        let (mut members, mut net) = layers(0);
        members.expected.expect([presence(1), presence(2)]);
        let down = Presence { wire_state: WireState::Down, ..presence(1) };
        members.admit(&down, down.addr, None, &mut net).expect("room");
        assert!(members.expected.is_alone());
        let back = crate::proto::State::up(crate::ident::Incarnation::of_start(2));
        members.apply(id(1), back, None, &mut net);
        assert!(!members.expected.is_alone());
    }

    /// Goal: one source adds no member, and no detail that only one source gave is passed on.
    #[test]
    fn only_what_two_members_agree_on_is_passed_on() {
        let (mut members, mut net) = layers(3);
        let mut report = |by, member: Presence| {
            let (id, page) =
                (member.id, Page { incarnation: FIRST, members: List::first_of([member]) });
            let _counted = learn::on_page(from(by), &page, &mut members, &mut net);
            Some(members.get(id)?.may_be_reported_unmarked())
        };
        assert_eq!([1, 1, 2].map(|by| report(by, presence(7))), [None, None, Some(true)]);
        assert_eq!(report(1, presence(8)), None);
        assert_eq!(report(2, Presence { name: presence(9).name, ..presence(8) }), Some(false));
    }

    #[test]
    fn one_source_is_enough_only_for_a_silent_process_of_a_known_member_at_its_address() {
        let far = crate::proto::state::STARTS_MAX + 2;
        for (addr, start, is_silent, is_believed) in
            [(1, 2, true, true), (1, 2, false, false), (9, 2, true, false), (1, far, true, false)]
        {
            let (mut members, mut net) = layers(4);
            let next = Presence {
                incarnation: crate::ident::Incarnation::of_start(start),
                session: presence(8).session,
                addr: presence(addr).addr,
                ..presence(1)
            };
            let _counted = learn::learn(from(2), &next, &mut members, &mut net);
            for _ in 0..if is_silent { 3 } else { 0 } {
                net.start_handshake(next.addr);
            }
            let _counted = learn::learn(from(2), &next, &mut members, &mut net);
            assert_eq!(members.get(id(1)).unwrap().session == next.session, is_believed);
        }
    }

    fn down(number: u16) -> Presence {
        Presence { wire_state: WireState::Down, ..presence(number) }
    }

    #[test]
    fn a_joiner_contacts_a_member_before_it_adopts_the_verdict_of_a_table() {
        for answers in [false, true] {
            let (mut members, mut net) = layers(3);
            for by in [1, 2] {
                learn::learn(from(by), &down(7), &mut members, &mut net).unwrap();
            }
            let (sent, events) = drain(&mut net);
            assert!(matches!(sent[..], [Message::Hello(_)]) && events.is_empty(), "{sent:?}");
            assert_eq!(majority::count(&members, &net.cx).known, 5, "it counts meanwhile");
            if answers {
                members.admit(&presence(7), presence(7).addr, Some(id(7)), &mut net).unwrap();
            }
            learn::on_inquiry_due(id(7), &mut members, &mut net);
            assert_eq!(members.get(id(7)).unwrap().is_present(), answers);
            assert_eq!(majority::count(&members, &net.cx).known, 5);
        }
    }

    #[test]
    fn many_dead_members_take_few_addresses_and_a_forgotten_one_stays_away() {
        let (mut members, mut net) = layers(3);
        for number in 100..400 {
            learn::learn(from(1), &down(number), &mut members, &mut net).unwrap();
        }
        assert_eq!(drain(&mut net).0.len(), 64);
        members.add_tombstone(id(100), FIRST);
        for number in 100..400 {
            learn::on_inquiry_due(id(number), &mut members, &mut net);
        }
        assert!(members.get(id(100)).is_none());
        assert_eq!(members.len(), 3 + 299);
    }

    #[test]
    fn a_reported_member_is_awaited_until_its_address_is_silent() {
        let (mut members, mut net) = layers(3);
        assert!(!learn::awaits_reported(&members, &net));
        learn::learn(from(1), &presence(7), &mut members, &mut net).unwrap();
        for _ in 0..3 {
            assert!(learn::awaits_reported(&members, &net));
            net.start_handshake(presence(7).addr);
        }
        assert!(!learn::awaits_reported(&members, &net));
    }

    #[test]
    fn a_reported_member_is_not_awaited_at_the_address_of_another_or_once_the_reports_end() {
        let (mut members, mut net) = layers(3);
        let replaced = Presence { addr: presence(2).addr, ..presence(7) };
        learn::learn(from(1), &replaced, &mut members, &mut net).unwrap();
        assert!(!learn::awaits_reported(&members, &net));
        learn::learn(from(1), &presence(8), &mut members, &mut net).unwrap();
        net.cx.now = NOW + Duration::from_secs(10);
        assert!(!learn::awaits_reported(&members, &net));
        net.cx.now = NOW + Duration::from_mins(10);
        learn::on_beat(&mut members, &mut net);
        assert_eq!(members.sources().len(), 0);
    }

    #[test]
    fn the_only_source_of_a_silent_process_is_asked_about_it_once_other_tables_agree() {
        let (mut members, mut net) = layers(3);
        let mut queries = |second, is_silent, agrees| {
            net.cx.now = NOW + Duration::from_secs(second);
            for _ in 0..if is_silent { 3 } else { 0 } {
                net.start_handshake(presence(7).addr);
            }
            if agrees {
                sync::on_agreement(&mut net);
            }
            let _counted = learn::learn(from(1), &presence(7), &mut members, &mut net);
            let asks = |it: &&Message| matches!(it, Message::Query(it) if it.subject == id(7));
            drain(&mut net).0.iter().filter(asks).count()
        };
        assert_eq!(queries(0, false, true), 0);
        assert_eq!(queries(4, false, true), 0, "it may answer the hellos");
        assert_eq!(queries(8, true, false), 0, "all tables differ");
        assert_eq!(queries(9, true, true), 1);
    }
}
