//! The silent hosts that a host without a majority misses. It cannot tell whether they have died,
//! or still run on the far side of a split.

use phi_node::ident::Name;
use phi_node::internal::findings::is_place;
use phi_node::internal::proto::Liveness;

use super::keys::wrong_key;
use super::words::{bearer, few, name};
use crate::views::change::WhyView;
use crate::views::own::SelfView;
use crate::views::terms::Reason;
use crate::views::view::{MemberView, MembersView};

/// Returns the members of which nothing is known but their silence. Any other one has a cause and
/// advice of its own.
pub(super) fn silent_members<'a>(view: &'a MembersView, own: &SelfView) -> Vec<&'a MemberView> {
    let is_silent = |why: &WhyView| {
        !why.host_answers && matches!(why.reason(), Some(Reason::Silent | Reason::Missing) | None)
    };
    let is_replaced = |member: &MemberView| {
        !member.same_name.is_empty()
            && bearer(&member.name, &view.members).is_some_and(|heir| heir.id != member.id)
    };
    let silent = view.members.iter().filter(|member| member.why.as_ref().is_some_and(is_silent));
    silent.filter(|member| wrong_key(member, own).is_none() && !is_replaced(member)).collect()
}

/// Names the `silent` members by a label that sets them apart, or else one by one.
pub(super) fn far_side(silent: &[&MemberView], view: &MembersView) -> String {
    match shared_label(silent, view) {
        Some((key, value)) => format!("{key}={value}"),
        None => few(&silent.iter().map(|member| name(member)).collect::<Vec<_>>()),
    }
}

/// Returns a label that all `silent` members have, and no host that is heard. A location is the
/// likeliest cause, so it wins.
fn shared_label<'a>(
    silent: &[&'a MemberView],
    view: &MembersView,
) -> Option<(&'a Name, &'a String)> {
    // A single host is best known by its name.
    let [first, _, ..] = silent else { return None };
    let sets_apart = |&(key, value): &(&Name, &String)| {
        let has_label = |member: &MemberView| member.labels.get(key) == Some(value);
        silent.iter().all(|member| has_label(member))
            && !view.members.iter().any(|member| has_label(member) && is_heard(member))
    };
    // The labels of phi say how to treat a member, not what it shares with others.
    let labels = first.labels.iter().filter(|(key, _)| !key.as_str().starts_with("phi."));
    labels.filter(sets_apart).min_by_key(|(key, _)| !is_place(key))
}

/// Returns whether anything arrives from the host of `member`, even if its agent is down.
fn is_heard(member: &MemberView) -> bool {
    let gives_signs = |why: &WhyView| why.host_answers || why.reason() == Some(Reason::Deaf);
    member.state == Liveness::Up || member.why.as_ref().is_some_and(gives_signs)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::problem::Kind;
    use crate::diagnosis::{Status, cluster};

    /// The view of n0. It is in zone a with n1 to n3, and n4 to n7 are the databases in zone b.
    struct Zones {
        view: MembersView,
        own: SelfView,
    }

    impl Zones {
        async fn new() -> Self {
            let (mut view, own) = cluster(7).await;
            view.standing_age_s = 600.0;
            for (number, member) in view.members.iter_mut().enumerate() {
                let (zone, role) = [("a", "web"), ("b", "db")][number / 4];
                member.name = format!("n{number}").parse().unwrap();
                member.id = format!("{number}").repeat(32);
                member.addr = format!("192.0.2.{number}:1").parse().unwrap();
                member.labels = from_value(json!({ "role": role, "zone": zone })).unwrap();
            }
            Self { view, own }
        }

        fn lose(&mut self, numbers: &[usize], reason: &str, host_answers: bool) {
            let why = json!({
                "reason": reason, "host_answers": host_answers, "accused_by": [], "observers": 2,
                "confirmed": true,
            });
            for number in numbers {
                let member = &mut self.view.members[*number];
                (member.state, member.why) = (Liveness::Down, from_value(why.clone()).unwrap());
            }
            let present = self.view.members.iter().filter(|member| member.why.is_none()).count();
            let majority = json!({ "present": present, "known": 8, "held": present > 4 });
            self.own.majority = from_value(majority).unwrap();
            self.view.majority = self.own.majority;
        }

        fn status(&self) -> Status {
            Status::new(&self.view, &self.own, &[])
        }

        /// Returns the title and the victims of each problem that people see.
        fn blocks(&self) -> Vec<String> {
            let problems = self.status().folded(&self.view, &self.own).problems;
            let words = problems.iter().map(|problem| {
                let words = problem.subject().into_iter().chain([problem.title().to_owned()]);
                words.chain(problem.victims()).collect::<Vec<_>>().join(" ")
            });
            words.collect()
        }

        fn what(&self) -> String {
            self.status().problems.remove(0).what
        }
    }

    #[tokio::test]
    async fn people_get_one_problem_that_names_the_zone_and_programs_get_each_host() {
        let mut zones = Zones::new().await;
        zones.lose(&[4, 5, 6, 7], "silent", false);
        assert_eq!(zones.blocks(), ["NO MAJORITY n4, n5, n6, n7"]);
        let problems = zones.status().problems;
        let kinds: Vec<Kind> = problems.iter().map(|problem| problem.kind).collect();
        assert_eq!(kinds, [&[Kind::NoMajority][..], &[Kind::Down; 4]].concat());
        let what =
            "this may be a split: this host sees 4 of 8 members, and gets no answer from zone=b";
        assert_eq!(problems[0].what, what);
        let (warning, _) = problems[0].advice.split_once("phi forget").unwrap();
        assert!(warning.contains("ping 192.0.2.4") && warning.contains("both sides"), "{warning}");
    }

    #[tokio::test]
    async fn a_host_that_answers_or_refuses_stays_apart_and_speaks_for_its_label() {
        for reason in ["silent", "refused"] {
            let mut zones = Zones::new().await;
            zones.lose(&[4, 5, 6], "silent", false);
            zones.lose(&[7], reason, true);
            assert_eq!(zones.blocks(), ["NO MAJORITY n4, n5, n6", "n7 DOWN"]);
            assert!(zones.what().ends_with("no answer from n4, n5, n6"), "{}", zones.what());
        }
    }

    #[tokio::test]
    async fn no_label_is_named_that_a_silent_host_lacks_or_a_heard_host_has() {
        let mut zones = Zones::new().await;
        zones.lose(&[4, 5, 6, 7], "silent", false);
        zones.view.members[1].labels.insert("zone".parse().unwrap(), "b".to_owned());
        assert!(zones.what().ends_with("from role=db"), "{}", zones.what());
        zones.lose(&[3], "silent", false);
        assert!(zones.what().ends_with("from n3, n4, n5, n6, n7"), "{}", zones.what());
    }

    #[tokio::test]
    async fn neither_crashed_agents_nor_losses_that_leave_a_majority_are_called_a_split() {
        for (numbers, reason, blocks) in
            [(&[4, 5, 6, 7][..], "refused", 5), (&[5, 6, 7], "silent", 3)]
        {
            let mut zones = Zones::new().await;
            zones.lose(numbers, reason, reason == "refused");
            assert_eq!(zones.blocks().len(), blocks);
            assert!(!zones.what().contains("split"), "{}", zones.what());
        }
    }

    #[tokio::test]
    async fn an_agent_that_starts_during_a_split_warns_of_it_too() {
        let mut zones = Zones::new().await;
        zones.lose(&[4, 5, 6, 7], "silent", false);
        zones.view.members.truncate(4);
        zones.own.not_met = from_value(json!([{ "name": "n4", "addr": "192.0.2.4:1" }])).unwrap();
        assert!(zones.what().starts_with("this may be a split"), "{}", zones.what());
    }
}
