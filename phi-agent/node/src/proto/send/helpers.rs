//! Chooses the *helpers*: the members that this node asks to reach another member for it.
//!
//! `web1` gets no answer from `db1`, the *subject*. Perhaps only their direct link is broken, so
//! `web1` asks others to try. It does not know which of them can reach `db1`, and combines:
//!
//! | helper | why it may reach `db1` |
//! |---|---|
//! | other observers of `db1` | They exchange heartbeats with it. |
//! | random members | They differ each time, so they do not keep failing together. |
//! | the preferred helper | It was the last to reach a member that `web1` could not. |
//! | the first hop of the route to `db1` | It has lately brought news of `db1`. |
//! | on a retry, all recent helpers | They have reached other members for `web1`. |

use crate::ident::NodeId;
use crate::proto::config::Safeguard;
use crate::proto::send::transport::Transport;
use crate::proto::table::{Member, Table};

/// How many helpers a caller wants. The preferred helper and the first hop of the route are added.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Help {
    /// The number of the subject's observers to ask.
    pub(crate) observers: usize,
    /// The number of random members to ask.
    pub(crate) random: usize,
    /// Whether to ask all helpers that have worked lately. Callers set this if the preferred helper
    /// has failed, or if there is no time to find that out. If links heal one by one, each subject
    /// may need another helper.
    pub(crate) is_retry: bool,
}

/// Returns the members to ask about `subject`, each one once. Those that are drawn at random must
/// pass `can_help`.
pub(crate) fn choose(
    subject: NodeId,
    help: Help,
    can_help: impl Fn(&Member) -> bool,
    table: &Table,
    net: &mut Transport,
) -> Vec<NodeId> {
    let preferred_helper = net.preferred_helper(table).filter(|id| *id != subject);
    if net.is_far_behind() {
        return Vec::from_iter(preferred_helper); // further answers would only add to the backlog
    }
    let own = net.cx.me.id();
    let is_other = |id: NodeId| id != own && id != subject;
    let mut chosen = Vec::new();
    if help.observers > 0 {
        let observers = table.unsuspected_observers(subject, net.cx.now).into_iter();
        let mut observers: Vec<NodeId> = observers.filter(|id| is_other(*id)).collect();
        if !net.cx.has(Safeguard::RandomHelpers) {
            observers.truncate(help.observers + help.random); // the same ones each time
            return observers;
        }
        chosen = net.cx.rng.draw(&mut observers, help.observers);
    }
    let is_wanted = |member: &Member| {
        member.is_established()
            && is_other(member.id)
            && !chosen.contains(&member.id)
            && can_help(member)
    };
    chosen.extend(table.draw(help.random, &mut net.cx.rng, is_wanted));
    // The member that vouches first becomes the preferred helper. The known helpers are asked last,
    // so that another member wins now and then. That is needed because this node believes in a new
    // member only when two members have reported it.
    let remembered = net.detours.helpers(net.cx.me.interval(), net.cx.now);
    let hub = preferred_helper.or_else(|| net.detours.likely_hub(table, net.cx.now));
    let route = net.route(subject, table);
    for id in hub.into_iter().chain(route).chain(remembered.filter(|_| help.is_retry)) {
        if is_other(id) && !chosen.contains(&id) && table.is_present(id) {
            chosen.push(id);
        }
    }
    chosen
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::proto::fixture::{NOW, id, layers};
    use crate::proto::test_network::Net;

    #[test]
    fn only_a_retry_goes_to_the_last_few_helpers_and_only_for_a_while() {
        let (members, mut net) = layers(9);
        for helper in [1, 2, 3, 4, 2, 5] {
            net.detours.on_vouch(id(helper), NOW);
        }
        let mut chosen = |subject, is_retry, seconds| {
            net.cx.now = NOW + Duration::from_secs(seconds);
            let help = Help { observers: 0, random: 0, is_retry };
            choose(id(subject), help, |_| true, &members, &mut net)
        };
        assert_eq!(chosen(9, true, 1), [5, 2, 4].map(id));
        assert_eq!(chosen(2, true, 1), [5, 4].map(id));
        assert_eq!(chosen(9, false, 1), []);
        assert_eq!(chosen(9, true, 60), []);
    }

    #[test]
    fn the_member_that_was_heard_last_helps_only_while_no_neighbour_is_heard() {
        let mut cluster = Net::cluster(12);
        let (_, members, net) = cluster.parts(1);
        let (neighbours, others): (Vec<_>, Vec<_>) =
            members.iter().map(|member| member.id).partition(|id| members.watch(*id).is_some());
        let began = net.cx.now;
        let mut chosen = |last_heard, silent_s| {
            net.cx.now = began + Duration::from_secs(silent_s);
            net.detours.on_heard(last_heard);
            let help = Help { observers: 0, random: 0, is_retry: false };
            choose(neighbours[0], help, |_| true, members, net)
        };
        assert_eq!(chosen(others[0], 0), []);
        assert_eq!(chosen(others[0], 2), [others[0]]);
        assert_eq!(chosen(neighbours[1], 2), []);
    }

    #[test]
    fn no_helper_is_chosen_twice_or_against_the_wish_of_the_caller() {
        let (members, mut net) = layers(5);
        net.detours.on_vouch(id(1), NOW);
        let help = Help { observers: 0, random: 9, is_retry: true };
        let mut chosen = choose(id(5), help, |it| it.id != id(4), &members, &mut net);
        chosen.sort_unstable();
        assert_eq!(chosen, [1, 2, 3].map(id));
    }
}
