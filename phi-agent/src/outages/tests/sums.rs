//! The summary of a period.

use super::*;
use crate::diagnosis::past::share;

fn sums(view: &OutagesView) -> Vec<String> {
    let lines = view.summary.iter().map(|sums| {
        let who = path(&sums.host, sums.service.as_ref());
        format!("{who} {} {} {} {}", sums.count, sums.unplanned_s, sums.planned_s, share(sums))
    });
    lines.collect()
}

/// `db` is dead from 100 to 600, and `me` does not see 300 to 500. `web` reboots from 700 to 800.
fn night() -> Agent {
    let mut agent = Agent::new();
    agent.set("db", out("silent")).set("db/pg", SubjectState::Unknown).run(200);
    agent.reboot(Unseen::Lost, 190).run(110).clear("db").clear("db/pg").run(100);
    agent.set("web", out("away")).run(100).clear("web").run(200);
    agent
}

#[test]
fn the_share_counts_only_seen_time_and_the_sum_counts_all() {
    let view = night().answer(None, 0, 1_000);
    assert_eq!(
        sums(&view),
        ["db 1 500 0 62.500 %", "db/pg 1 500 0 62.500 %", "web 1 0 100 87.500 %"]
    );
    assert_eq!(view.unseen_s.to_string(), "200");
}

#[test]
fn a_period_cuts_the_sums_and_a_name_selects_them() {
    let agent = night();
    assert_eq!(sums(&agent.answer(Some("/pg"), 200, 550)), ["db/pg 1 350 0 0.000 %"]);
    assert_eq!(sums(&agent.answer(Some("db/pg"), 350, 400)), ["db/pg 1 50 0 not seen"]);
    assert_eq!(agent.answer(Some("db"), 0, 1_000).summary.len(), 2);
    assert!(agent.answer(Some("/redis"), 0, 1_000).outages.is_empty());
    assert!(agent.answer(None, 801, 1_000).outages.is_empty());
}

#[test]
fn a_period_gets_its_share_of_a_subject_that_flaps() {
    let mut agent = Agent::new();
    for _ in 0..10 {
        agent.set("db", out("silent")).run(10).clear("db").run(10);
    }
    assert_eq!(sums(&agent.answer(None, 100, 300)), ["db 10 100 0 50.000 %"]);
    assert_eq!(sums(&agent.answer(None, 100, 195)), ["db 10 50 0 47.368 %"]);
}

#[test]
fn an_answer_has_the_newest_rows_and_the_sums_of_all() {
    let mut agent = Agent::new();
    for _ in 0..600 {
        agent.set("db", out("silent")).run(1).clear("db").run(1).pass(98);
    }
    let view = agent.answer(None, 100, 60_100);
    assert_eq!((view.outages.len(), view.left_out, view.outages[0].from), (500, 100, at(10_100)));
    assert_eq!(sums(&view), ["db 600 600 0 99.000 %"]);
}
