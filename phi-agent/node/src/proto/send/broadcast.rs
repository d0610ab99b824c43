//! Chooses the members that get this node's news at once, and sends it to them.
//!
//! When `web1` learns that `db1` is down, it tells its few neighbours, which tell theirs. That is
//! not enough in two cases:
//!
//! - Links between neighbours are broken. So the news also goes to the *helper* that `web1` prefers
//!   for reaching them, a member that probes them for it, and to the members that depend on its own
//!   help.
//! - A partition has just healed. So some of the members that have returned get the news directly.
//!
//! New members are announced in batches, and only if the others would not learn of them anyway.

use super::bookkeeping::gossip::News;
use crate::ident::NodeId;
use crate::proto::context::Timer;
use crate::proto::send::bookkeeping::addresses;
use crate::proto::send::bookkeeping::join;
use crate::proto::send::messages;
use crate::proto::send::messages::LIST_BYTES;
use crate::proto::send::transport::Transport;
use crate::proto::table::{Member, Table};
use crate::proto::timing;
use crate::wire::{Rumor, fit_rumors};

/// Sends all news of this input to the neighbours, around broken links, and to some of the members
/// that are just back. No member gets its own news back.
pub(crate) fn tell_neighbours(table: &Table, net: &mut Transport) {
    let news = net.gossip.take();
    if news.is_empty() {
        return;
    }
    let mut listeners: Vec<NodeId> = table.neighbours().map(|member| member.id).collect();
    // Where links are broken, gossip between neighbours alone does not reach all members.
    for id in net.preferred_helper(table).into_iter().chain(net.detours.dependants(net.cx.now)) {
        if table.is_present(id) && !listeners.contains(&id) {
            listeners.push(id);
        }
    }
    let near_count = listeners.len();
    listeners.extend(listeners_of_return(&listeners, table, net));
    for (index, id) in listeners.into_iter().enumerate() {
        // A member that sent the news does not need it back. Notices came from those that are back.
        let is_wanted =
            |news: &News| index < near_count || !matches!(news.rumor, Rumor::Notice { .. });
        let fresh = news.iter().filter(|news| news.concerns(id) && is_wanted(news));
        let mut rest: Vec<&Rumor> = fresh.map(|news| &news.rumor).collect();
        while !rest.is_empty() {
            let rumors = fit_rumors(rest.iter().copied(), LIST_BYTES);
            rest.drain(..rumors.as_slice().len().max(1));
            messages::send_rumors(id, rumors, table, net);
        }
    }
}

/// Returns the members that get the news in addition to the `near` ones, while members return.
fn listeners_of_return(near: &[NodeId], table: &Table, net: &mut Transport) -> Vec<NodeId> {
    let now = net.cx.now;
    let mut back = table.returned(now);
    back.retain(|id| !near.contains(id));
    // The other returned members get the news from the chosen ones. If the halves of a large
    // cluster told each other everything at once when a partition heals, their sockets would
    // overflow.
    let most = 2 * net.cx.me.config().observers.get();
    let mut chosen = Vec::new();
    if back.len() > most {
        // So many returned members take over as neighbours in the middle of the flood of news. The
        // former neighbours would miss the rest of it, and wait for anti-entropy, as in the
        // simulator's row `partition-1000`.
        let before = table.former_neighbours(now);
        chosen.extend(before.into_iter().filter(|id| !near.contains(id)));
    }
    let room = most.saturating_sub(chosen.len());
    let drawn = net.cx.rng.draw(&mut back, room);
    let present = drawn.into_iter().filter(|id| table.is_present(*id));
    // In a storm of refutations, as a liar can cause, all members keep seeming to be just back.
    // They still get the news from their own neighbours.
    chosen.extend(present.filter(|_| net.budget.take_for_returned(now)));
    chosen
}

/// Tells the neighbours about the new members that were collected.
pub(crate) fn announce(table: &Table, net: &mut Transport) {
    // A node that is behind collects for longer, and so sends fewer datagrams. The test
    // `a_node_that_is_behind_announces_less_often` needs that.
    let next = net.cx.after(timing::ANNOUNCE_SPACING) + net.budget.lag(net.cx.now);
    for (id, sources) in net.gossip.take_joiners(next) {
        let Some(member) = table.get(id).filter(|member| member.may_be_reported_unmarked()) else {
            continue;
        };
        if is_known_anyway(member, table, net) {
            continue;
        }
        let rumor = Rumor::Presence(Box::new(member.presence(net.cx.now)));
        net.gossip.tell(News { rumor, sources }, net.cx.after(timing::RUMOR_LIFETIME));
    }
}

/// Returns whether the others learn of `member` as soon without an announcement.
///
/// Each case saves 4 to 14 % of the traffic of forming or of a join, and is part of the test
/// `only_members_that_others_may_miss_are_announced`. With fewer announcements in large tables, the
/// row `form-1000` misses its goal.
fn is_known_anyway(member: &Member, table: &Table, net: &Transport) -> bool {
    let cx = &net.cx;
    let Some(age) = member.runs_for(cx.now) else { return false };
    let own_age = cx.runs_for().get();
    // A member that has moved contacts no others.
    let has_stayed = member.path.addr_incarnation.refutation == 0;
    // A new process contacts all members by itself, and in a small cluster at once.
    let contacts_all = has_stayed && table.len() < cx.limit(addresses::REPAIR_MAX);
    if has_stayed && net.join.is_forming(table, cx) {
        // The fleet is starting, and all handshakes may take long. A member that started before
        // this node was in the table that this node pulled, and is in that of each later one.
        return contacts_all || age >= own_age;
    }
    if join::is_starting(age, cx) {
        return contacts_all && member.is_established();
    }
    join::is_starting(own_age, cx) // it is news only to this node
}

/// Sends the news once all waiting datagrams are read, so that theirs goes with it.
pub(crate) fn defer(net: &mut Transport) {
    if net.gossip.has_news() && !net.cx.me.has_stopped() && !net.cx.timers.contains(Timer::Tell) {
        net.cx.timers.set(Timer::Tell, net.cx.now);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::ident::Incarnation;
    use crate::proto::fixture::*;
    use crate::proto::send::repair::sync;
    use crate::proto::state::State;
    use crate::wire::{Presence, Span};

    #[test]
    fn only_members_that_others_may_miss_are_announced() {
        let is_announced = |size, is_forming: bool, own_age_s, age_s| {
            let (mut members, mut net) = layers(size);
            net.cx.now = NOW + Duration::from_secs(own_age_s);
            if !is_forming {
                sync::on_agreement(&mut net);
            }
            let reported = Presence { lasted: Span::of(Duration::from_secs(age_s)), ..presence(1) };
            members.get_mut(id(1)).unwrap().learn_details(&reported, None, net.cx.now);
            !is_known_anyway(members.get(id(1)).unwrap(), &members, &net)
        };
        assert!(!is_announced(100, true, 9, 5), "it greets all, however long that takes");
        assert!(!is_announced(300, true, 5, 9), "it is in the tables that all pull");
        assert!(is_announced(300, true, 9, 5));
        assert!(!is_announced(100, false, 99, 1), "it greets all at once");
        assert!(is_announced(300, false, 99, 1));
        assert!(!is_announced(100, false, 1, 99), "it is new only to this node");
        assert!(is_announced(100, false, 99, 99), "two parts of a cluster have met");
    }

    #[test]
    fn a_node_that_is_behind_announces_less_often() {
        let (members, mut net) = layers(3);
        net.on_datagram(NOW - Duration::from_secs(1));
        net.announce(id(1), None);
        announce(&members, &mut net);
        let next = net.gossip.announce(id(2), None);
        assert_eq!(next, Some(NOW + Duration::from_millis(1_250)));
    }

    #[test]
    fn displaced_neighbours_get_the_news_in_place_of_some_members_that_are_back() {
        let (half, _) = layers(50);
        let (mut members, mut net) = layers(100);
        let near = members.observers(id(0));
        let near: Vec<_> = near.into_iter().collect();
        assert_eq!(listeners_of_return(&near, &members, &mut net), []);
        for number in 51..=100 {
            members.apply(id(number), State::down(FIRST), None, &mut net);
            members.apply(id(number), State::up(Incarnation::of_start(2)), None, &mut net);
        }
        let more = listeners_of_return(&near, &members, &mut net);
        assert_eq!(more.len(), 8);
        let before = half.observers(id(0));
        assert!(before.iter().any(|id| !near.contains(id)));
        assert!(before.iter().all(|id| near.contains(id) || more.contains(id)));
    }

    #[test]
    fn only_a_storm_of_news_runs_out_of_copies_for_members_that_are_back() {
        let (mut members, mut net) = layers(30);
        (1..=30).for_each(|number| members.on_return(id(number), &net.cx));
        let copies = |news: usize, net: &mut Transport| -> usize {
            (0..news).map(|_| listeners_of_return(&[], &members, net).len()).sum()
        };
        assert_eq!(copies(200, &mut net), 200 * 8);
        copies(1_000, &mut net);
        let neighbours = members.observers(id(0)).len();
        assert_eq!(copies(100, &mut net), 100 * neighbours);
        net.cx.now = net.cx.now + Duration::from_secs(1);
        assert_eq!(copies(100, &mut net), 100 * neighbours + 64);
    }

    #[test]
    fn members_that_never_left_the_rings_displace_no_neighbours() {
        let (mut members, mut net) = layers(100);
        let near: Vec<_> = members.observers(id(0)).into_iter().collect();
        for number in 51..=100 {
            members.on_return(id(number), &net.cx);
        }
        let more = listeners_of_return(&near, &members, &mut net);
        assert_eq!(more.len(), 8);
        assert!(more.iter().all(|id| members.is_back(*id, NOW)));
    }
}
