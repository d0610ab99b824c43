//! The size of the cluster: tables that are too small for it, and absent members that weaken it.

use std::collections::BTreeSet;

use phi_node::internal::proto::{EXPIRED_MAX, Liveness, MembersMax};

use super::problem::{Kind, Problem};
use crate::views::change::WhyView;
use crate::views::own::SelfView;
use crate::views::terms::Reason;
use crate::views::view::{MemberView, MembersView};

/// The default of `away-on-stop` (s).
const AWAY_ON_STOP_S: f64 = 300.0;

pub(super) fn problem(view: &MembersView, own: &SelfView) -> Option<Problem> {
    let has_refused = own.stats.pointer("/dropped/table-full").is_some();
    let full = full(view, own).filter(|_| has_refused);
    full.map(|(what, advice)| Problem::new(Kind::Size, what, advice))
}

/// Warns of a full table that no joining node has met yet.
pub(super) fn note(view: &MembersView, own: &SelfView) -> Option<String> {
    let is_new = own.stats.pointer("/dropped/table-full").is_none();
    full(view, own).filter(|_| is_new).map(|(what, advice)| format!("Note: {what}; {advice}"))
}

/// Warns once a quarter of the members are absent. Half of them cost the majority, and then none
/// expires any more.
pub(super) fn absent(view: &MembersView) -> Option<String> {
    let is_absent = |member: &&MemberView| {
        matches!(member.state, Liveness::Away | Liveness::Down) && !member.expired
    };
    let (absent, known) = (view.members.iter().filter(is_absent).count(), view.majority.known);
    if !view.is_connected() || known <= 2 || 4 * absent < known {
        return None;
    }
    let advice = if has_turnover(view) {
        ". If hosts are replaced permanently, forget the old ones, and set `ephemeral = true`"
    } else {
        ""
    };
    Some(format!("Absent members count against the majority: {absent} of {known}{advice}"))
}

/// Warns that the next host to expire will end the alarms of another one.
pub(super) fn expired(view: &MembersView) -> Option<String> {
    let expired = view.members.iter().filter(|member| member.expired).count();
    (expired >= EXPIRED_MAX).then(|| {
        format!(
            "Only {EXPIRED_MAX} expired hosts stay listed. Each further one drops the oldest, with \
             its alarms, and the log names it. Forget those that are gone permanently"
        )
    })
}

/// Returns whether members with ever new names die: several have died without ever restarting, and
/// another new one has joined since.
fn has_turnover(view: &MembersView) -> bool {
    let is_new = |it: &&MemberView| it.incarnation.start == 1;
    let is_dead = |it: &&MemberView| {
        let is_ephemeral = it.labels.keys().any(|key| key.as_str() == "phi.ephemeral");
        it.state == Liveness::Down && !is_ephemeral
    };
    let dead = || view.members.iter().filter(is_new).filter(is_dead);
    let names: BTreeSet<_> = dead().map(|it| &it.name).collect();
    // A host that was shut down was away before it was down. Its successor started meanwhile.
    let gone_s = |it: &MemberView| {
        let was_away = it.why.as_ref().and_then(WhyView::reason) == Some(Reason::DidNotReturn);
        it.state_age_s.unwrap_or_default() + if was_away { AWAY_ON_STOP_S } else { 0.0 }
    };
    let first_death_s = dead().map(gone_s).fold(0.0, f64::max);
    let mut joiners = view.members.iter().filter(is_new).filter(|it| !names.contains(&it.name));
    names.len() > 1 && joiners.any(|it| it.agent_age_s.is_some_and(|age| age < first_death_s))
}

/// Says that the own table has no room, and what to do. Members that are gone would make room.
fn full(view: &MembersView, own: &SelfView) -> Option<(String, &'static str)> {
    let most = own.members_max;
    let stays =
        |it: &&MemberView| !it.is_self && !matches!(it.state, Liveness::Down | Liveness::Left);
    let advice = match most {
        MembersMax::MAX => "split the cluster",
        _ => "raise `members-max`, and restart this agent",
    };
    let what = format!("this agent's table is full: it keeps {most} members, and refuses more");
    (view.members.iter().filter(stays).count() >= most).then_some((what, advice))
}

#[cfg(test)]
pub(super) mod tests {
    use phi_node::internal::driver::{Agent, Options};

    use super::*;
    use crate::views::filter::Filter;

    /// Returns the documents of a real agent, with so many copies of itself as other members.
    pub(crate) async fn cluster(others: usize) -> (MembersView, SelfView) {
        let mut options = Options::new("a".parse().unwrap(), "c".parse().unwrap());
        options.bind = "127.0.0.1:0".parse().unwrap();
        let agent = Agent::start(options).unwrap();
        let seen = agent.handle().subscribe().await.unwrap().snapshot;
        let mut view = MembersView::new(&seen, &Filter::default());
        let other = MemberView { is_self: false, ..view.members[0].clone() };
        view.members.extend(vec![other; others]);
        (view, SelfView::new(&seen, None))
    }

    #[tokio::test]
    #[expect(clippy::excessive_nesting, reason = "each row has several members")]
    async fn ephemeral_is_advised_only_if_members_with_ever_new_names_have_died() {
        use Liveness::{Away, Down, Up};
        let (mut view, _) = cluster(4).await;
        view.majority.known = 5;
        for member in &mut view.members {
            member.agent_age_s = Some(1_000.0);
        }
        for (states, names, start, last_joined_s, is_advised) in [
            ([Down, Down, Up], ["w1", "w2", "w3"], 1, 10.0, true),
            ([Away, Away, Up], ["w1", "w2", "w3"], 1, 10.0, false),
            ([Down, Away, Up], ["w1", "w2", "w3"], 1, 10.0, false),
            ([Down, Down, Up], ["w1", "w2", "w3"], 1, 1_000.0, false),
            ([Down, Down, Up], ["w1", "w2", "w3"], 2, 10.0, false),
            ([Down, Down, Up], ["w1", "w1", "w1"], 1, 10.0, false),
        ] {
            let others = view.members[1..].iter_mut();
            for (member, (state, name)) in others.zip(states.iter().zip(names)) {
                member.state = *state;
                member.name = name.parse().unwrap();
                member.incarnation.start = start;
                member.state_age_s = (*state != Up).then_some(60.0);
                member.agent_age_s = (*state == Up).then_some(last_joined_s);
            }
            let note = absent(&view).unwrap();
            assert!(note.contains("2 of 5"), "{note}");
            assert_eq!(note.contains("ephemeral"), is_advised, "{states:?} {names:?} {start}");
        }
    }

    #[tokio::test]
    async fn expired_hosts_do_not_count_and_get_a_note_at_their_limit() {
        let expire = |member: &mut MemberView| {
            (member.state, member.expired) = (Liveness::Down, true);
        };
        for (count, has_note) in [(EXPIRED_MAX - 1, false), (EXPIRED_MAX, true)] {
            let (mut view, _) = cluster(count).await;
            view.majority.known = 3;
            view.members[1..].iter_mut().for_each(expire);
            assert_eq!((absent(&view), expired(&view).is_some()), (None, has_note));
        }
    }

    #[tokio::test]
    async fn a_full_table_is_a_problem_once_it_has_refused_a_member() {
        let (mut view, mut own) = cluster(3).await;
        let said = |view: &_, own: &_| {
            (note(view, own).is_some(), usize::from(problem(view, own).is_some()))
        };
        assert_eq!((own.members_max, said(&view, &own)), (10_000, (false, 0)));
        own.members_max = 3;
        assert_eq!(said(&view, &own), (true, 0));
        let dropped = std::collections::BTreeMap::from([(
            phi_node::internal::proto::DropReason::TableFull,
            1,
        )]);
        own.stats["dropped"] = serde_json::to_value(dropped).unwrap();
        assert_eq!(said(&view, &own), (false, 1));
        view.members[1].state = Liveness::Down;
        assert_eq!(said(&view, &own), (false, 0));
    }
}
