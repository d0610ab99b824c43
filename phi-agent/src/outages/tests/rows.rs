//! What becomes a row.

use super::*;

#[test]
fn an_outage_begins_with_the_silence_and_a_doubt_neither_begins_nor_ends_one() {
    let mut agent = Agent::new();
    agent.set("web", SubjectState::Unknown).run(10).clear("web");
    let silent = Trouble { age: secs(4), reason: "silent".to_owned(), ..Trouble::default() };
    // The verdict comes a second before its cause.
    agent.set("db", out("")).run(1).set("db", SubjectState::Out(silent)).run(19);
    assert_eq!(agent.rows(), ["db silent 107-130… 23s"]);
    agent.set("db", SubjectState::Unknown).run(5).clear("db").run(100);
    assert_eq!(agent.rows(), ["db silent 107-135 28s"]);
    assert!(!agent.recorder.is_settling());
}

#[test]
fn outages_less_than_a_minute_apart_make_one_row() {
    let mut agent = Agent::new();
    for (length, pause) in [(5, 10), (100, 59), (5, 60), (7, 100)] {
        agent.set("db", out("silent")).run(length).clear("db").run(pause);
    }
    assert_eq!(agent.rows(), ["db silent 100-279 3x 110s", "db silent 339-346 7s"]);
}

#[test]
fn an_absence_is_planned_only_until_it_is_overdue() {
    let mut agent = Agent::new();
    agent.set("db", out("away")).run(30).set("db", out("did-not-return")).run(9).clear("db").run(1);
    assert_eq!(agent.rows(), ["db away 100-130 30s", "db did-not-return 130-139 9s"]);
}

#[test]
fn a_dead_host_covers_its_services_except_one_that_was_down_before_or_stays_down() {
    let mut agent = Agent::new();
    agent.set("db/job", out("exited")).run(5);
    agent
        .set("db", out("silent"))
        .set("db/pg", SubjectState::Unknown)
        .set("db/redis", out("lost"))
        .run(50);
    agent.clear("db").set("db/pg", out("check-failed")).run(4).clear("db/pg").run(30);
    let rows = agent.rows();
    assert_eq!(rows[..2], ["db/job exited 100-189… 89s", "db silent 105-155 50s +pg +redis"]);
    // The age of this made-up trouble is zero. That of a real one reaches back to the return.
    assert_eq!(rows[2..], ["db/redis lost 165-189… 24s"]);
}

#[test]
fn a_dead_agent_takes_no_service_with_it_even_if_its_host_dies_later() {
    let mut agent = Agent::new();
    agent.set("db", out("refused")).set("db/pg", SubjectState::Unknown).run(500);
    assert_eq!(agent.rows(), ["db refused 100-600… 500s"]);
    agent.set("db", out("silent")).set("db/pg", out("lost")).run(9);
    assert_eq!(agent.rows(), ["db refused 100-609… 509s", "db/pg lost 600-609… 9s"]);
}

#[test]
fn a_minority_writes_one_row_and_still_records_its_own_services() {
    let mut agent = Agent::new();
    agent.set("old", out("silent")).run(50);
    agent.set("a", out("silent")).run(2).set("b", out("silent")).run(2).sight(false).run(20);
    agent.set("me/pg", out("killed")).run(5).set("me/pg", SubjectState::Fine).run(20);
    // The majority is back before the last member is.
    agent.sight(true).clear("a").run(5).clear("b").run(15);
    let expected =
        ["old silent 100-219… 119s", "me/pg killed 174-179 5s", "no-majority 150-209 59s"];
    assert_eq!(agent.rows(), expected);
}

#[test]
fn what_began_or_ended_unseen_has_a_bound() {
    let mut agent = Agent::new();
    let old = Trouble { age: secs(90), reason: "silent".to_owned(), ..Trouble::default() };
    agent.set("a", out("silent")).run(50).sight(false).run(100);
    agent.sight(true).clear("a").set("b", SubjectState::Out(old)).run(20);
    assert_eq!(agent.rows()[..2], ["a silent 100-149> 49s", "b silent <260-270… 10s"]);
}

#[test]
fn an_outage_stays_one_row_through_a_restart_and_a_power_cut() {
    let mut agent = Agent::new();
    agent.set("db", out("silent")).set("db/pg", SubjectState::Unknown).run(100);
    agent.reboot(Unseen::Stopped, 2).run(98);
    agent.reboot(Unseen::Lost, 500).clear("db/pg").sight(false).run(3).sight(true);
    agent
        .set("db", SubjectState::Unknown)
        .run(20)
        .set("db", out("silent"))
        .run(7)
        .clear("db")
        .run(1);
    let expected =
        ["db silent 100-830 730s +pg", "agent-stopped 200-212 12s", "agent-lost 300-813 513s"];
    assert_eq!(agent.rows(), expected);
}

#[test]
fn a_service_is_not_over_because_its_absent_host_lists_none() {
    let mut agent = Agent::new();
    agent.set("db/job", out("exited")).run(10).reboot(Unseen::Stopped, 0);
    agent.clear("db/job").set("db", SubjectState::Unknown).run(30);
    agent.clear("db").set("db/job", out("exited")).run(10);
    assert_eq!(agent.rows()[0], "db/job exited 100-150… 50s");
}

#[test]
fn a_state_from_before_a_restart_or_a_stall_does_not_prolong_an_outage() {
    let pauses: [fn(&mut Agent) -> &mut Agent; 2] =
        [|agent| agent.reboot(Unseen::Stopped, 600), |agent| agent.run(1).stall(600)];
    for pause in pauses {
        let mut agent = Agent::new();
        agent.set("me/pg", out("check-failed")).run(10);
        pause(&mut agent).run(2).set("me/pg", SubjectState::Fine).run(1);
        assert_eq!(agent.rows()[0], "me/pg check-failed 100-110> 10s");
    }
}

#[test]
fn a_boot_without_a_majority_and_a_stall_each_have_their_reason() {
    let mut agent = Agent::new();
    agent.reboot(Unseen::Lost, 100).sight(false).run(100).sight(true).run(100);
    agent.stall(60).sight(false).run(2).sight(true).run(20);
    let expected = ["agent-lost 100-210 110s", "no-majority 210-310 100s", "stalled 400-472 72s"];
    assert_eq!(agent.rows(), expected);
}

#[test]
fn a_step_of_the_clock_changes_no_length() {
    for step in [-86_400, -30, 30, 86_400] {
        let mut agent = Agent::new();
        agent.set("db", out("silent")).run(20).step_clock(step).run(20).clear("db").run(200);
        let row = agent.finished.iter().find(|row| row.host.is_some()).unwrap();
        assert_eq!((row.from, row.length), (at(100), secs(40)), "{step}");
        assert!(agent.finished.iter().all(|row| row.from <= row.until), "{step}");
    }
}

#[test]
fn a_wrong_clock_at_the_boot_hides_only_the_time_in_which_the_host_was_off() {
    for wrong_by in [-START_S / 2, 1 << 28] {
        let mut agent = Agent::new();
        agent.reboot(Unseen::Lost, 500 + wrong_by).run(30).step_clock(-wrong_by).run(370);
        let unseen_s = agent.answer(None, 0, 1_000).unseen_s;
        assert!((540.0..=541.0).contains(&unseen_s), "{wrong_by}: {unseen_s}");
    }
}

#[test]
fn an_ongoing_outage_is_no_news_for_the_disk() {
    let mut agent = Agent::new();
    agent.set("db", out("silent")).set("db/pg", SubjectState::Unknown).run(1);
    assert!(agent.recorder.take_news());
    assert!(!agent.run(500).recorder.take_news());
}

/// Method: outages at random, next to restarts, stalls and partitions. A second with an outage must
/// be in a row or be unseen, and no row may claim more than has happened.
#[test]
fn no_outage_is_lost_or_invented() {
    for seed in 1..=100_u64 {
        let mut state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut draw = |below: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % below
        };
        let (mut agent, mut down, mut is_down) = (Agent::new(), Vec::new(), false);
        for _ in 0..30 {
            let (before, length) = (agent.wall_s, 1 + draw(80));
            match draw(7) {
                0 => _ = agent.reboot(Unseen::Lost, draw(100).try_into().unwrap()),
                1 => _ = agent.stall(3 + draw(50)),
                2 => _ = agent.sight(draw(3) > 0),
                _ => is_down = !is_down,
            }
            if is_down { agent.set("db", out("silent")) } else { agent.clear("db") }.run(length);
            down.extend((before..agent.wall_s).filter(|_| is_down));
        }
        let view = agent.answer(None, 0, agent.wall_s);
        let covers = |row: &Row, second| (row.from..row.until).contains(&at(second));
        let is_unseen = |second| view.unseen.iter().any(|row| covers(row, second));
        // A bound is the last look, which is a second before the agent lost sight.
        let is_listed =
            |second| view.outages.iter().any(|row| covers(row, second) || row.until == at(second));
        assert!(down.iter().all(|second| is_unseen(*second) || is_listed(*second)), "{seed}");
        let possible =
            (0..agent.wall_s).filter(|second| down.contains(second) || is_unseen(*second));
        let claimed: Duration = view.outages.iter().map(|row| row.length).sum();
        assert!(claimed <= secs(possible.count() as u64), "{seed}");
        assert!(view.outages.is_sorted_by(|row, next| row.until <= next.from), "{seed}");
    }
}
