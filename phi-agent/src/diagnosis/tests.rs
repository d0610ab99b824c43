//! Goal: each kind of problem says what to do.

use std::collections::BTreeSet;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Name, NodeId};
use phi_node::internal::findings::{Finding, Hint, Kind, Subject, Who};
use phi_node::internal::proto::Liveness;
use serde_json::{Value, from_value, json};

use super::{Problem, Status, cluster};
use crate::views::change::WhyView;
use crate::views::findings::{FindingView, FindingsView};
use crate::views::own::SelfView;
use crate::views::services::{ServiceView, ServicesView};
use crate::views::view::MembersView;

const ELSEWHERE: &str = "192.0.2.9:1";

/// Changes the documents of a healthy agent.
type Fault = fn(&mut MembersView, &mut SelfView);

const FAULTS: &[Fault] = &[
    |_, own| own.standing = "cut-off".to_owned(),
    |_, own| own.standing = "not-heard".to_owned(),
    |_, own| own.majority.held = false,
    |view, _| lose(view, Liveness::Down, "silent"),
    |view, _| lose(view, Liveness::Suspect, "silent"),
    |view, _| lose(view, Liveness::Away, "missing"),
    |view, _| view.members[1].link_fault = Some("not-heard".to_owned()),
    |view, _| {
        view.members[0].name = name("twin");
        view.members[0].same_name = vec![view.members[1].id.clone()];
        view.members[1].name = name("twin");
    },
    |view, _| view.members.truncate(1),
    |_, own| own.not_met = from_value(json!([{ "name": "old", "addr": ELSEWHERE }])).unwrap(),
    |_, own| {
        let seed = json!({ "seed": ELSEWHERE, "problem": "silent", "detail": "", "age_s": 9 });
        own.seeds = vec![from_value(seed).unwrap()];
    },
    |_, own| {
        let key = json!({
            "id": "1", "from": ELSEWHERE, "count": 1, "age_s": 1, "in_use_s": 0, "refused_s": 9,
        });
        own.unknown_keys = vec![from_value(key).unwrap()];
    },
    |_, own| {
        let refusal = json!({ "addr": ELSEWHERE, "reason": "", "detail": "", "advice": "upgrade" });
        own.refused_by = vec![from_value(refusal).unwrap()];
    },
    |_, own| own.unsaved = Some("the disk is full".to_owned()),
    |_, own| own.reload_error = Some("line 1 is wrong".to_owned()),
    |_, own| (own.advertise, own.advertise_unreached) = (ELSEWHERE.parse().ok(), true),
    |_, own| (own.members_max, own.stats) = (1, json!({ "dropped": { "table-full": 1 } })),
];

fn name(text: &str) -> Name {
    text.parse().unwrap()
}

fn lose(view: &mut MembersView, state: Liveness, reason: &str) {
    let why = json!({
        "reason": reason, "host_answers": false, "accused_by": [], "observers": 2,
        "confirmed": true,
    });
    let why: WhyView = from_value(why).unwrap();
    (view.members[1].state, view.members[1].why) = (state, Some(why));
}

/// Returns the documents of an agent that has long been connected to `db1`.
async fn healthy() -> (MembersView, SelfView) {
    let (mut view, mut own) = cluster(1).await;
    (view.standing_age_s, own.standing_age_s) = (600.0, 600.0);
    let db1 = &mut view.members[1];
    (db1.name, db1.id) = (name("db1"), who(1).id.to_string());
    db1.addr = "192.0.2.1:1".parse().unwrap();
    (view, own)
}

fn who(number: u8) -> Who {
    Who { name: name(&format!("db{number}")), id: NodeId::from_bits(number.into()) }
}

fn finding(kind: Kind, subject: Subject, hint: Option<Hint>) -> Finding {
    Finding {
        kind,
        subject,
        direction: None,
        amount: 3,
        share: (1, 1),
        is_probed: false,
        bridges: Vec::new(),
        hint,
        seen: Timestamp::ORIGIN,
        lasted: Duration::ZERO,
        is_over: false,
        ends_at: None,
        in_maintenance: false,
    }
}

/// Returns each kind of finding about each kind of subject, and one of a later version.
fn all_findings() -> Vec<FindingView> {
    let subjects = [
        Subject::Network,
        Subject::Label(name("rack"), "a".to_owned()),
        Subject::Label(name("role"), "db".to_owned()),
        Subject::Pair(name("rack"), ["a".to_owned(), "b".to_owned()]),
        Subject::Host(who(1)),
        Subject::Link([who(1), who(2)]),
        Subject::Among(vec![who(1), who(2), who(3)]),
        Subject::Service(who(1), name("pg")),
    ];
    let hints = [None, Some(Hint::IsOwn), Some(Hint::Stalls), Some(Hint::SharesAddress(name("b")))];
    let mut all = Vec::new();
    for (kind, subject) in
        Kind::ALL.into_iter().flat_map(|kind| subjects.clone().map(|it| (kind, it)))
    {
        let found = hints.clone().map(|hint| finding(kind, subject.clone(), hint));
        all.extend(found.iter().map(|it| FindingView::new(it, it.seen)));
    }
    all.push(FindingView { kind: "new".to_owned(), ..all[0].clone() });
    all
}

/// Returns the kinds of these problems, after checking that each one leads to advice.
fn checked_kinds(problems: &[Problem]) -> Vec<String> {
    // A problem may refer to a later one, which then has the advice.
    assert!(problems.last().is_none_or(|last| last.advice != "see below"), "{problems:?}");
    let kind = |problem: &Problem| {
        assert!(!problem.advice.is_empty(), "{problem:?}");
        from_value(json!(problem.kind)).unwrap()
    };
    problems.iter().map(kind).collect()
}

/// Method: cause each fault alone and with each other one, and each finding. Together they must
/// give all kinds that `openapi/phi.json` lists.
#[tokio::test]
async fn each_kind_of_problem_says_what_to_do() {
    let (mut view, own) = healthy().await;
    let mut kinds = BTreeSet::new();
    // The earlier fault comes first, because a later one can remove the member that it needs.
    for (place, first) in FAULTS.iter().enumerate() {
        for second in &FAULTS[place..] {
            let (mut view, mut own) = (view.clone(), own.clone());
            first(&mut view, &mut own);
            second(&mut view, &mut own);
            kinds.extend(checked_kinds(&Status::new(&view, &own, &[]).problems));
        }
    }

    let unwatched = json!({ "state": "unknown", "reason": "unreported" });
    let services = [json!({}), unwatched].iter().map(ServiceView::example).collect();
    let damaged_file = Some("services.json.damaged".to_owned());
    let services = ServicesView { services, damaged_file, ..ServicesView::default() };
    kinds.extend(checked_kinds(&Status::new(&view, &own, &[]).with_services(&services).problems));

    lose(&mut view, Liveness::Down, "silent");
    let findings = FindingsView { findings: all_findings(), ..FindingsView::default() };
    let status = Status::new(&view, &own, &[]).with_findings(&findings, &view);
    kinds.extend(checked_kinds(&status.problems));

    let document: Value = serde_json::from_str(include_str!("../../openapi/phi.json")).unwrap();
    let documented =
        &document["components"]["schemas"]["StatusProblem"]["properties"]["problem"]["enum"];
    assert_eq!(kinds, from_value(documented.clone()).unwrap());
}

#[tokio::test]
async fn the_countdown_of_a_finding_stops_at_one_second() {
    let (view, own) = healthy().await;
    let flaps = finding(Kind::Flapping, Subject::Host(who(1)), None);
    for (left_s, words) in
        [(1.2, "ends in 1 s"), (0.4, "is about to end"), (0.0, "is about to end")]
    {
        let finding =
            FindingView { ends_in_s: Some(left_s), ..FindingView::new(&flaps, flaps.seen) };
        let findings = FindingsView { findings: vec![finding], ..FindingsView::default() };
        let status = Status::new(&view, &own, &[]).with_findings(&findings, &view);
        let what = &status.problems[0].what;
        assert!(what.ends_with(&format!("; this {words} unless it recurs")), "{what}");
    }
}
