//! What an answer keeps if it has no room for all.

use super::*;
use crate::outages::line::{Change, State, Status, Subject};
use crate::outages::replay::ReplayError;

const DAY_S: i64 = 86_400;

fn change(at_s: i64, host: &str, services: &[String], state: State) -> Line {
    let why = if state.is_out() { "some cause" } else { "" };
    let services: Vec<_> = services.iter().map(|service| Some(name(service))).collect();
    let subjects = if services.is_empty() { vec![None] } else { services }.into_iter();
    let subjects = subjects.map(|service| Subject { host: Some(name(host)), service });
    let changes = subjects.map(|subject| (at(at_s), subject, Status::new(state, "", why)));
    Line::Change(Change::grouped(changes).next().unwrap())
}

fn source(mut changes: Vec<Line>, now_s: i64) -> Source {
    changes.insert(0, Line::View(View { own: Some(name("me")), ..View::blind(Sight::All, at(0)) }));
    changes.sort_by_key(Line::at);
    Source { file: Reader::default(), recent: changes, now: at(now_s) }
}

/// 130 hosts reboot once a week. `dead` has been down for 28 days, and `new` for a second.
fn month() -> Source {
    let mut lines = Vec::new();
    for host in 0..130 {
        let change = |at_s, state| change(at_s, &format!("h{host}"), &[], state);
        lines.push(change(0, State::Up));
        for begin in (0..4).map(|week| (3 + 7 * week) * DAY_S + host * 600) {
            lines.extend([change(begin, State::Planned), change(begin + 100 + host, State::Up)]);
        }
    }
    for (host, lost_s) in [("dead", 2 * DAY_S), ("new", 30 * DAY_S - 1)] {
        lines.extend([change(0, host, &[], State::Up), change(lost_s, host, &[], State::Down)]);
    }
    source(lines, 30 * DAY_S)
}

#[test]
fn a_full_list_drops_its_shortest_rows_that_have_ended() {
    let view = answer(&month(), &question("", 0, 30 * DAY_S));
    assert_eq!((view.outages.len(), view.left_out), (500, 22));
    let ongoing = view.outages.iter().filter(|row| row.ongoing).map(|row| row.length.as_secs());
    assert_eq!(ongoing.collect::<Vec<_>>(), [28 * 86_400, 1]);
    assert!(view.outages.iter().all(|row| row.ongoing || row.length >= secs(105)));
    assert!(describe_figure(figure(&view, "h0")).ends_with("planned 400"));
    assert_eq!(answer(&month(), &question("h0", 0, 30 * DAY_S)).outages.len(), 4);
}

#[test]
fn timelines_come_from_the_whole_record_and_the_search_finds_each_subject() {
    let ask = |search: &str| {
        let (search, with_timelines) = (search.to_owned(), true);
        answer(&month(), &Question { search, with_timelines, ..question("", 0, 30 * DAY_S) })
    };
    let view = ask("");
    assert_eq!((view.summary.len(), view.figures_left_out), (60, 72));
    let steps = figure(&view, "dead").timeline.iter().map(|step| step.map(|seconds| seconds > 0.0));
    let expected = [vec![[true, false, false, false]; 16], vec![[false, true, false, false]; 224]];
    assert_eq!(steps.collect::<Vec<_>>(), expected.concat());
    let view = ask("H0");
    let planned_s: f64 = figure(&view, "h0").timeline.iter().map(|step| step[2]).sum();
    assert_eq!((view.summary.len(), planned_s.to_string()), (1, "400".to_owned()));
}

#[test]
#[ignore = "long: .ci/run"]
fn long_ever_new_names_give_a_bounded_answer_or_an_error_with_advice() {
    let services: Vec<String> = (0..16).map(|number| format!("s{number}")).collect();
    let lives = (0..5_000).flat_map(|second| {
        let change = |at_s, state| change(at_s, &format!("h{second}"), &services, state);
        [change(second, State::Up), change(second + 1, State::Absent)]
    });
    let source = source(lives.collect(), 6_000);
    let error = replay::answer(&name("me"), &question("", 0, 6_000), &source).unwrap_err();
    assert!(matches!(error, ReplayError::TooManySubjects));
    let view = answer(&source, &question("", 4_000, 6_000));
    assert_eq!((view.summary.len(), view.figures_left_out), (5_000, 11_000));
    assert_eq!(answer(&source, &question("/s1", 0, 6_000)).services[0].instances, 5_000);
}
