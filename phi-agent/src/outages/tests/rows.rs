//! What each situation gives as rows and figures.

use ServiceReason::{
    AgentAbsent, AgentRestarted, Alive, CheckFailed, CheckTimeout, Ended, Exited, HostUnreachable,
    Killed, Maintenance, Overdue, PortClosed, Starting,
};

use super::*;

#[test]
fn a_healthy_subject_has_a_figure_and_an_idle_agent_saves_once_a_minute() {
    let mut agent = Agent::with(&["db/pg"]);
    let saves = agent.saves;
    agent.run(600);
    assert_eq!(agent.saves - saves, 10);
    assert!(agent.rows("").is_empty());
    for who in ["me", "db", "db/pg", "/pg"] {
        assert_eq!(agent.figure(who), "100 %, 0x: up 600");
    }
}

#[test]
fn a_dead_host_is_out_from_its_silence_and_its_row_covers_the_services_lost_with_it() {
    let mut agent = Agent::with(&["db/pg", "db/redis", "db/mail"]);
    agent.service("db/mail", Exited).run(23).host("db", Host::Dead);
    agent.service("db/pg", AgentAbsent).service("db/redis", AgentAbsent).run(1);
    agent.service("db/pg", HostUnreachable).service("db/redis", HostUnreachable).run(46);
    agent.host("db", Host::Up).service("db/pg", Alive).run(20).service("db/redis", Alive).run(10);
    let expected = [
        "db/mail exited 0-100… 100s",
        "db silent 20-70 50s +pg",
        "db/redis host-unreachable 20-90 70s",
    ];
    assert_eq!(agent.rows("db"), expected);
    assert_eq!(agent.figure("db/pg"), "50 %, 1x: up 50, unplanned 50");
    assert_eq!(
        agent.rows("/pg"),
        ["db/pg host-unreachable 20-70 50s", "/pg no-instance-up 20-70 50s"]
    );
}

#[test]
fn the_server_of_an_expired_host_stays_unknown_if_that_host_has_outlived_its_agent() {
    for (host, reason, expected) in
        [(Host::Refusing, AgentAbsent, (0.0, 100.0)), (Host::Dead, HostUnreachable, (100.0, 0.0))]
    {
        let mut agent = Agent::with(&["db/pg"]);
        agent.host("db", host).service("db/pg", reason).run(40);
        agent.service("db/pg", ServiceReason::HostExpired).run(60);
        let view = agent.answer("db/pg", 0, 100);
        let figure = figure(&view, "db/pg");
        assert_eq!((figure.unplanned_s, figure.unknown_s), expected, "{host:?}");
    }
}

#[test]
fn a_whole_service_is_up_while_one_instance_is() {
    let mut agent = Agent::with(&["a/web", "b/web"]);
    agent.service("a/web", Killed).run(30).service("b/web", Ended).run(10);
    agent.service("a/web", Alive).run(10).service("a/web", Maintenance).run(20);
    agent.service("b/web", Alive).run(30);
    assert_eq!(agent.figure("/web"), "70 %, 2x: up 70, unplanned 30");
    assert_eq!(agent.figure("b/web"), "60 %, 1x: up 60, unplanned 40");
    assert!(agent.answer("a", 0, 100).services.is_empty());
    agent.service("b/web", Maintenance).run(100);
    assert_eq!(agent.figure("/web"), "35 %, 2x: up 70, unplanned 30, planned 100");
}

#[test]
fn a_crash_while_the_agent_is_stopped_is_unplanned_and_has_its_own_length() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.host("db", Host::Stopped).service("db/pg", AgentAbsent).run(50);
    agent.service("db/pg", PortClosed).run(10).service("db/pg", AgentAbsent).run(20);
    agent.host("db", Host::Up).service("db/pg", Alive).run(20);
    assert_eq!(agent.rows("db"), ["db away 0-80 80s", "db/pg port-closed <50-60> 10s"]);
    assert_eq!(agent.figure("db/pg"), "20 to 90 %, 1x: up 20, unplanned 10, unknown 70");
}

#[test]
fn a_host_that_outlives_its_agent_does_not_date_its_services_back() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.host("db", Host::Refusing).service("db/pg", AgentAbsent).run(10);
    agent.service("db/pg", HostUnreachable).run(90);
    assert_eq!(agent.figure("db/pg"), "0 to 10 %, 1x: unplanned 90, unknown 10");
}

#[test]
fn only_announced_work_is_planned_and_a_restart_of_an_agent_is_no_outage() {
    let mut agent = Agent::with(&["db/pg"]);
    for (state, length_s) in [(Host::Stopped, 2), (Host::Stopped, 30), (Host::InMaintenance, 30)] {
        let reason = if length_s > 2 { HostUnreachable } else { AgentAbsent };
        agent.host("db", state).service("db/pg", reason).run(length_s);
        agent.host("db", Host::Up).service("db/pg", Alive).run(100 - length_s);
    }
    assert_eq!(agent.rows("db"), ["db away 100-130 30s +pg", "db away 200-230 30s planned +pg"]);
    assert_eq!(agent.figure("db"), "79 to 80 %, 1x: up 238, unplanned 30, planned 30, unknown 2");
}

#[test]
fn the_services_of_a_frozen_host_are_unknown() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.run(13).host("db", Host::Frozen).service("db/pg", AgentAbsent).run(42);
    agent.host("db", Host::Up).service("db/pg", Alive).run(45);
    assert_eq!(agent.figure("/pg"), "55 to 100 %, 0x: up 55, unknown 45");
    assert_eq!(agent.rows("db"), ["db silent 10-55 45s"]);
    assert_eq!(agent.rows("db/pg"), ["? db/pg agent-absent 10-55 45s"]);
}

#[test]
fn a_silence_beyond_the_usual_timeout_is_unknown_without_a_verdict_and_a_shorter_one_is_up() {
    for (warned_s, expected) in
        [(7, "60 to 100 %, 0x: up 60, unknown 40"), (1, "100 %, 0x: up 100")]
    {
        let mut agent = Agent::with(&["db/pg"]);
        for _ in 0..5 {
            agent
                .run(1)
                .host("db", Host::Warned)
                .run(warned_s)
                .host("db", Host::Up)
                .run(19 - warned_s);
        }
        assert_eq!([agent.figure("db"), agent.figure("db/pg")], [expected; 2]);
    }
}

#[test]
fn a_hang_begins_before_its_check_gives_up() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.run(15).service("db/pg", CheckTimeout).run(15).service("db/pg", Alive).run(10);
    assert_eq!(agent.rows("db"), ["db/pg check-timeout 10-30 20s"]);
}

#[test]
fn only_outages_with_the_same_cause_make_one_row() {
    let mut agent = Agent::with(&["db/pg"]);
    for (reason, pause_s) in [(Killed, 10), (Killed, 10), (Exited, 59), (Exited, 60), (Exited, 9)] {
        agent.service("db/pg", reason).run(5).service("db/pg", Alive).run(pause_s);
    }
    let expected =
        ["db/pg killed 0-20 2x 10s", "db/pg exited 30-99 2x 10s", "db/pg exited 159-164 5s"];
    assert_eq!(agent.rows("db"), expected);
    assert_eq!(figure(&agent.answer("db", 0, 170), "db/pg").count, 5);
    assert_eq!(
        describe_figure(figure(&agent.answer("db", 2, 12), "db/pg")),
        "70 %, 1x: up 7, unplanned 3"
    );
}

#[test]
fn an_outage_between_two_looks_is_recorded() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.run(10).service("db/pg", Killed).pass(2);
    agent.service("db/pg", Alive).pass(1);
    agent.events = vec![agent.instance("db", "pg", Killed, 3)];
    assert_eq!(agent.run(9).rows("db"), ["db/pg killed 10-12 2s"]);
}

#[test]
fn a_crash_loop_is_an_outage_until_its_last_crash_and_does_not_fill_the_file() {
    for (between, last, expected) in [
        (Alive, Alive, "db/pg exited 0-999 17x 983s"),
        (Alive, Exited, "db/pg exited 0-1200… 17x 1184s"),
        (Starting, Exited, "db/pg exited 0-1200… 1184s"),
    ] {
        let mut agent = Agent::with(&["db/pg"]);
        for _ in 0..499 {
            agent.service("db/pg", Exited).run(1).service("db/pg", between).run(1);
        }
        agent.service("db/pg", Exited).run(1).service("db/pg", last).run(201);
        assert_eq!(agent.rows("db")[0], expected);
        let view = agent.answer("", 900, 920);
        assert_eq!(describe_figure(figure(&view, "/pg")), "0 %, 1x: unplanned 20");
        assert!(agent.finished.len() < 50);
    }
}

#[test]
fn frequent_crashes_keep_their_longer_runs_and_frequent_doubts_are_no_outage() {
    let mut agent = Agent::with(&["db/pg", "a/web"]);
    for _ in 0..50 {
        agent.service("db/pg", Exited).host("a", Host::Warned).run(1).service("db/pg", Alive);
        agent.run(9).host("a", Host::Up).run(40);
    }
    assert_eq!(agent.figure("db/pg"), "98.0 %, 50x: up 2450, unplanned 50");
    let view = agent.answer("a", 0, 2_500);
    assert!(view.outages.is_empty() && figure(&view, "a/web").up_s >= 1_900.0, "{view:?}");
}

#[test]
fn a_job_is_not_out_between_its_runs_and_has_no_percentage() {
    let mut agent = Agent::with(&["db/backup", "db/cron"]);
    agent.service("db/cron", Ended).run(1);
    let mut lines = Vec::new();
    for _ in 0..10 {
        agent.run(88).service("db/cron", Starting).run(1).service("db/cron", Alive).run(10);
        lines.push(agent.service("db/cron", Ended).run(1).source().recent.len());
    }
    assert_eq!(lines[0], lines[9]);
    agent.run(1).service("db/cron", Overdue).service("db/backup", Exited).run(20);
    assert_eq!(
        agent.rows("db"),
        ["db/backup exited 1002-1022… 20s", "db/cron overdue 1002-1022… 20s"]
    );
    assert_eq!(agent.figure("/cron"), "(a job), 1x: up 10, unplanned 20, unknown 1, absent 991");
    assert_eq!(agent.figure("/backup"), "(a job), 1x: up 1002, unplanned 20");

    agent.service("db/cron", Ended).run(10).host("db", Host::Frozen);
    agent.service("db/cron", AgentAbsent).run(20);
    assert!(figure(&agent.answer("", 1_032, 1_052), "db/cron").unknown_s > 19.0);
    // It was a worker after all.
    agent.host("db", Host::Up).service("db/cron", Alive).run(200);
    assert!(!figure(&agent.answer("", 0, 1_252), "/cron").job);
}

#[test]
fn a_first_run_that_ends_at_once_makes_a_job() {
    let mut agent = Agent::with(&["db"]);
    agent.service("db/cron", Alive).run(2).service("db/cron", Ended).run(98);
    assert_eq!(agent.figure("/cron"), "(a job), 0x: up 2, absent 98");
}

#[test]
fn a_long_stop_makes_no_job_of_a_worker_in_any_period() {
    let mut agent = Agent::with(&["db/graceful"]);
    agent.service("db/graceful", Ended).run(180).service("db/graceful", Alive).run(20);
    for who in ["db/graceful", "/graceful"] {
        assert_eq!(agent.figure(who), "10 to 100 %, 0x: up 20, unknown 180");
        assert!(!figure(&agent.answer("", 50, 60), who).job);
    }
}

#[test]
fn a_moment_of_doubt_does_not_date_a_later_row_back() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.service("db/pg", Starting).run(1).service("db/pg", Alive).run(49);
    agent.service("db/pg", Starting).run(20).service("db/pg", Alive).run(30);
    assert_eq!(agent.rows("db"), ["? db/pg starting 50-70 20s"]);
}

#[test]
fn a_host_that_dies_after_its_agent_gets_a_new_row_in_the_same_outage() {
    let mut agent = Agent::with(&["db"]);
    agent.host("db", Host::Refusing).run(24).host("db", Host::Dead).run(76);
    assert_eq!(agent.rows("db"), ["db refused 0-24 24s", "db silent 24-100… 76s"]);
    assert_eq!(agent.figure("db"), "0 %, 1x: unplanned 100");
    // A host that boots answers before its agent does.
    agent.host("db", Host::Refusing).run(10).host("db", Host::Up).run(10);
    assert_eq!(agent.rows("db"), ["db refused 0-24 24s", "db silent 24-110 86s"]);
}

#[test]
fn a_stopped_worker_is_not_up_with_or_without_a_grace_period() {
    let mut agent = Agent::with(&["db/worker", "db/graceful"]);
    agent.service("db/worker", Ended).service("db/graceful", Ended).run(20);
    agent.service("db/worker", Alive).service("db/graceful", Alive).run(180);
    assert_eq!(agent.figure("db/worker"), "90 %, 1x: up 180, unplanned 20");
    assert_eq!(agent.figure("db/graceful"), "90 to 100 %, 0x: up 180, unknown 20");
}

#[test]
fn time_before_and_after_a_subject_is_in_no_share() {
    let mut agent = Agent::with(&["a/web"]);
    agent.run(50).service("b/web", CheckFailed).run(20).forget("b/web").run(30);
    assert_eq!(agent.figure("b/web"), "0 %, 1x: unplanned 20, absent 80");
    assert_eq!(agent.figure("/web"), "100 %, 0x: up 100");
    assert!(agent.answer("b/web", 70, 100).summary.is_empty());
}

#[test]
fn ephemeral_instances_count_for_their_service_which_is_down_without_any() {
    let mut agent = Agent::with(&["pod1/web", "pod2/web"]);
    agent.service("pod1/web", Killed).run(20).forget("pod2").run(10).forget("pod1").run(10);
    agent.host("pod3", Host::Up).service("pod3/web", Alive).run(60);
    assert_eq!(agent.rows(""), ["/web no-instance-up 20-30 10s", "/web no-instance 30-40 10s"]);
    assert_eq!(agent.figure("/web"), "80 %, 1x: up 80, unplanned 20");
    agent.forget("pod3").run(100);
    assert!(agent.answer("", 100, 200).services.is_empty());
    assert_eq!(agent.answer("/web", 100, 200).services.len(), 1);
}

#[test]
fn a_minority_names_the_silent_hosts_and_still_sees_its_own_services() {
    let mut agent = Agent::with(&["me/pg"]);
    agent.run(13).host("a", Host::Dead).run(2).host("b", Host::Dead).run(15);
    agent.service("me/pg", Killed).run(20).service("me/pg", Alive).run(10);
    agent.host("a", Host::Up).run(5).host("b", Host::Up).run(35);
    assert_eq!(agent.rows(""), ["me/pg killed 30-50 20s", "no-majority 9-73 64s +a +b"]);
    assert_eq!(agent.figure("me/pg"), "80 %, 1x: up 80, unplanned 20");
    assert_eq!(agent.figure("/pg"), "36 to 100 %, 0x: up 36, unknown 64");
}

#[test]
fn a_power_cut_keeps_most_of_the_outage_before_it_and_makes_the_rest_unknown() {
    let mut agent = Agent::with(&["db/redis"]);
    agent.service("db/redis", CheckFailed).run(35).restart(Sight::AgentLost, 71);
    agent.service("db/redis", Alive).run(94);
    assert_eq!(agent.rows("db"), ["db/redis check-failed 0-30> 30s", "agent-lost 30-120 90s"]);
    assert_eq!(agent.figure("db/redis"), "40 to 85 %, 1x: up 80, unplanned 30, unknown 90");
}

#[test]
fn an_outage_stays_one_row_through_a_restart_and_a_stall_whose_time_is_unknown() {
    let mut agent = Agent::with(&["db"]);
    agent.run(3).host("db", Host::Dead).run(97).restart(Sight::AgentStopped, 6).run(94);
    agent.stall(36).run(64).host("db", Host::Up).run(100);
    let expected = ["db silent 0-300 230s", "agent-stopped 100-120 20s", "stalled 200-250 50s"];
    assert_eq!(agent.rows(""), expected);
    assert_eq!(agent.figure("db"), "25 to 42 %, 1x: up 100, unplanned 230, unknown 70");
    assert_eq!(agent.figure("me"), "89 to 100 %, 0x: up 358, unknown 42");
}

#[test]
fn what_began_or_appeared_unseen_has_a_bound() {
    let mut agent = Agent::with(&["db/pg", "me/web"]);
    agent.restart(Sight::AgentStopped, 36).service("me/web", AgentRestarted);
    agent.service("db/pg", Killed).service("db/new", Alive).run(4).service("me/web", Alive).run(60);
    assert_eq!(agent.rows("db"), ["db/pg killed <50-100… 50s", "agent-stopped 0-50 50s"]);
    assert_eq!(agent.figure("db/new"), "50 to 100 %, 0x: up 50, unknown 50");
    assert_eq!(agent.figure("me/web"), "60 to 100 %, 0x: up 60, unknown 40");
}

#[test]
fn a_service_is_not_over_because_its_absent_host_lists_none() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.service("db/pg", Exited).run(50).host("db", Host::Refusing).forget("db/pg").run(50);
    assert_eq!(
        agent.rows("db/pg"),
        ["db/pg exited 0-50>… 50s", "? db/pg agent-absent 50-100… 50s"]
    );
}

#[test]
fn a_step_back_of_the_clock_hides_no_outage() {
    for has_stepped_forward in [false, true] {
        let mut agent = Agent::with(&["db/pg", "db/redis"]);
        agent.step_clock(if has_stepped_forward { 3_600 } else { 0 }).run(100);
        agent.service("db/pg", Killed).service("db/redis", Killed).run(20);
        agent.service("db/redis", Alive).run(80).step_clock(-3_600);
        let (now, since) = (agent.wall_s, agent.wall_s - 150);
        let describe_all = |view: OutagesView| -> Vec<_> {
            view.outages.iter().map(|row| (row.from, row.length.as_secs(), row.ongoing)).collect()
        };
        let at_once = describe_all(agent.answer("db", since, now));
        assert!(at_once[0].2 && at_once[0].0 == at(now - 100), "{at_once:?}");
        let later = describe_all(agent.run(7_200).answer("db", since, now + 7_200));
        assert_eq!(later[1], (at(now - 100), 20, false));
        assert!(later[0].2 && later[0].1 > 7_200, "{later:?}");
    }
}

#[test]
fn a_wrong_clock_at_the_boot_spoils_only_the_time_until_it_is_set() {
    for wrong_by in [-START_S / 2, 1 << 28] {
        let mut agent = Agent::with(&["db"]);
        agent
            .run(3)
            .host("db", Host::Refusing)
            .run(97)
            .restart(Sight::AgentStopped, 500 + wrong_by);
        agent.run(30).step_clock(-wrong_by).run(370);
        let view = agent.answer("db", 0, 1_000);
        let Figure { unplanned_s, count, .. } = *figure(&view, "db");
        assert!((450.0..=500.0).contains(&unplanned_s) && count == 1, "{wrong_by}: {view:?}");
    }
}

#[test]
fn a_process_whose_clock_was_ahead_leaves_unknown_time_and_hides_no_later_outage() {
    let mut agent = Agent::with(&["db/pg"]);
    agent.run(100).restart(Sight::AgentStopped, 86_400).run(100);
    agent.restart(Sight::AgentStopped, -86_400).run(50).service("db/pg", Killed).run(50);
    assert_eq!(agent.figure("db/pg"), "45 to 83 %, 1x: up 136, unplanned 50, unknown 114");
}

#[test]
fn the_period_can_begin_with_the_record() {
    let agent = Agent::with(&[]);
    let ask = |since, until| {
        answer(&agent.source(), &Question { is_within_record: true, ..question("", since, until) })
    };
    assert_eq!(
        [ask(-500, 0).since, ask(-50, 0).since, ask(-500, -200).since],
        [at(-100), at(-50), at(-500)]
    );
    assert_eq!(rows(&ask(-500, 0)), ["not-recorded -100--86 14s"]);
    assert_eq!(rows(&agent.answer("", -500, 0)), ["not-recorded <-500--86 414s"]);
}

#[test]
fn a_share_is_rounded_down_and_has_more_digits_in_a_longer_period() {
    for (up_s, unplanned_s, expected) in
        [(29.0, 71.0, "29 %"), (3_599.0, 1.0, "99.9 %"), (2_591_999.999, 0.001, "99.999 %")]
    {
        let up_share = Some(up_s / (up_s + unplanned_s));
        let (up_share_min, up_share_max) = (up_share, up_share);
        let figure = Figure { up_s, unplanned_s, up_share_min, up_share_max, ..Figure::default() };
        assert_eq!(share(&figure), expected);
    }
}

#[test]
fn a_majority_that_is_lost_again_at_once_leaves_one_row() {
    let mut agent = Agent::with(&[]);
    for _ in 0..3 {
        agent.run(4).host("a", Host::Dead).host("b", Host::Dead).run(10);
        agent.host("a", Host::Up).host("b", Host::Up).run(12);
    }
    assert_eq!(agent.run(22).rows(""), ["no-majority 0-79 79s +a +b"]);
}
