//! Goal: no command shows old or missing data as healthy, and each says what an operator needs.

use serde_json::Value;

use super::declared::{ask, until};
use super::lists::{get, wait_for};
use super::*;

/// Starts an agent that is quick to report a frozen member as down.
pub(super) fn impatient(dir: TempDir, name: &str, args: &[&str]) -> Running {
    let mut command = agent(name, dir.path());
    Running::of(command.args(["--interval=100ms", "--host-check=false"]).args(args), dir)
}

pub(super) fn fresh() -> TempDir {
    tempfile::tempdir().expect("a directory")
}

/// Kills an agent, and returns its directory.
pub(super) fn crash(agent: &mut Running) -> TempDir {
    agent.child.kill().expect("it runs");
    agent.child.wait().expect("it ends");
    std::mem::replace(&mut agent.dir, fresh())
}

fn register(agent: &Running, service: &str) {
    let words = format!("beat {service} --every 1h");
    wait_for("the agent takes a report", || ask(agent, &words).0 == 0);
}

/// Repeats a command until it prints `expected`. Returns its exit code and its text.
fn says(agent: &Running, words: &str, expected: &str) -> (i32, String) {
    let mut last = (0, String::new());
    wait_for(expected, || {
        let (code, text, errors) = ask(agent, words);
        last = (code, text + &errors);
        last.1.contains(expected)
    });
    last
}

fn round_trips(agent: &Running) -> usize {
    ask(agent, "members --format prometheus").1.matches("\nphi_round_trip_seconds{").count()
}

#[test]
fn a_host_that_is_cut_off_shows_no_old_link_and_denies_no_service_after_a_restart() {
    let mut one = impatient(fresh(), "one", &[]);
    let seed = one.addr();
    let others = ["two", "three"].map(|name| impatient(fresh(), name, &["--seed", &seed]));
    register(&others[0], "backup");
    says(&one, "services", "two/backup  up");
    wait_for("both round trips", || round_trips(&one) == 2);
    wait_for("a typo is an error", || ask(&one, "status two/typo").0 == 1);
    assert_eq!(ask(&one, "status typo").0, 1);
    let saved = one.dir.path().join("members");
    wait_for("the members are saved", || fs::metadata(&saved).is_ok_and(|file| file.len() > 0));

    for other in &others {
        send(&other.child, Signal::SIGSTOP);
    }
    says(&one, "status", "CUT OFF");
    assert_eq!((round_trips(&one), &one.member("two")["rtt_s"]), (0, &Value::Null));
    let links = get(UnixStream::connect(one.socket()).expect("it listens"), "/v1/links");
    assert_eq!(links["matrices"][0]["cells"], serde_json::json!([]), "{links}");

    let one = impatient(crash(&mut one), "one", &["--bind", &seed]);
    for (words, expected) in
        [("services", 3), ("services /backup", 3), ("status two/backup", 75), ("status typo", 75)]
    {
        let (code, text) = says(&one, words, "cannot know");
        assert!(code == expected && !text.contains("No services"), "{words}: {code} {text}");
    }
    assert_eq!(ask(&one, "services --json").0, 3);
    // Its own services need no other host.
    register(&one, "local");
    says(&one, "services one", "one/local");
    assert_eq!([ask(&one, "services one").0, ask(&one, "status one/local").0], [0, 0]);

    for other in &others {
        send(&other.child, Signal::SIGCONT);
    }
    says(&one, "services", "two/backup  up");
    wait_for("the doubt ends", || !ask(&one, "services").1.contains("cannot know"));
    assert_eq!(ask(&one, "services").0, 0);
}

#[test]
fn a_host_without_a_majority_says_that_it_may_miss_services() {
    let one = impatient(fresh(), "one", &[]);
    let two = impatient(fresh(), "two", &["--seed", &one.addr()]);
    register(&two, "backup");
    says(&one, "services", "two/backup  up");
    send(&two.child, Signal::SIGSTOP);
    let (code, text) = says(&one, "services", "NO MAJORITY: this host sees only 1 of 2 members");
    assert!(code == 0 && text.contains("two/backup"), "{text}");
    assert_eq!([ask(&one, "status /typo").0, ask(&one, "status typo").0], [75, 75]);
}

#[test]
fn a_maintenance_shows_its_end_on_all_hosts_and_an_announced_reboot_is_not_counted_as_down() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let [two, _three] = ["two", "three"].map(|name| Running::start(name, &["--seed", &seed]));
    register(&two, "pg");
    let ends_within = |agent, seconds: f64| {
        let fits = |left| (seconds - 60.0..seconds + 2.0).contains(&left);
        until(agent, |all| all.iter().any(|it| it["back_within_s"].as_f64().is_some_and(fits)))
    };
    for (time, seconds) in [("30m", 1_800.0), ("2h", 7_200.0)] {
        assert_eq!(ask(&two, &format!("beat pg --back-within {time}")).0, 0);
        for agent in [&one, &two] {
            assert!(ends_within(agent, seconds)[0]["back_by"].is_string());
            says(agent, "status", "In maintenance, without alarms: two/pg (ends by ");
            says(agent, "status two/pg", "Ends  its maintenance, by ");
            says(agent, "status two", "it is in maintenance; ends by ");
        }
    }
    assert_eq!(ask(&two, "beat pg --back-within 0s").0, 0);
    let all = until(&one, |all| all[0]["state"] == "up");
    assert_eq!(all[0]["back_by"], Value::Null);

    assert_eq!(ask(&two, "leave --back-within 1h").0, 0);
    ends_within(&one, 3_600.0);
    let (code, text) = says(&one, "status", "Services: 1 in maintenance;");
    assert!(code == 0 && text.contains("two/pg (ends by "), "{text}");
}

#[test]
fn status_finds_a_member_by_its_address_and_points_to_a_service() {
    let one = impatient(fresh(), "one", &[]);
    register(&one, "redis");
    assert_eq!(says(&one, "status 127.0.0.1", "one  up").0, 0);
    wait_for("a typo is an error", || ask(&one, "status typo").0 == 1);
    assert_eq!(says(&one, "status redis", "try `phi status /redis`").0, 1);
    assert_eq!(says(&one, "status /redis", "one/redis").0, 0);
    for unknown in ["typo", "192.0.2.1", "127.0.0.1:1"] {
        assert_eq!(says(&one, &format!("status {unknown}"), "no member has the name").0, 1);
    }

    let seed = one.addr();
    let two = impatient(fresh(), "two", &["--seed", &seed]);
    says(&one, &format!("status {}", two.addr()), "two  up");
    assert_eq!(says(&one, "status 127.0.0.1", "choose one: one, two").0, 1);
    // A member's name takes precedence over both.
    let _named = ["redis", "127.0.0.1"].map(|name| impatient(fresh(), name, &["--seed", &seed]));
    says(&one, "status redis", "redis  up");
    says(&one, "status 127.0.0.1", "127.0.0.1  up");
}

#[test]
fn a_replaced_host_is_told_from_its_successor() {
    let one = impatient(fresh(), "one", &[]);
    let seed = one.addr();
    let _two = impatient(fresh(), "two", &["--seed", &seed]);
    let old = impatient(fresh(), "web", &["--seed", &seed]);
    register(&old, "site");
    let id_of = |service: &Value| service["id"].as_str().expect("an id")[..8].to_owned();
    let old_id = id_of(&until(&one, |all| all.len() == 1)[0]);
    assert!(!ask(&one, "services").1.contains(&old_id));
    send(&old.child, Signal::SIGSTOP);
    says(&one, "status web", "web  DOWN");

    // The advice must be right even before the successor has a service.
    let new = impatient(fresh(), "web", &["--seed", &seed]);
    says(&one, "status web/site", &format!("see `phi status {old_id}`"));
    says(&one, &format!("status {old_id}"), &format!("web ({old_id})  DOWN"));
    register(&new, "site");
    let all = until(&one, |all| all.len() == 2 && all.iter().any(|it| it["state"] == "up"));
    let new_id = all.iter().map(id_of).find(|id| *id != old_id).expect("two hosts");
    let (_, table) = says(&one, "services", &format!("on web ({new_id})"));
    for (id, state) in [(&old_id, "UNKNOWN"), (&new_id, "up")] {
        let row = table.lines().find(|row| row.contains(id)).expect(&table);
        assert_eq!(row.split_whitespace().take(2).collect::<Vec<_>>(), ["web/site", state]);
    }
    let (_, list) = says(&one, "available /site", &format!("left out: web ({old_id}): "));
    assert!(list.lines().any(|row| row.starts_with("web ") && !row.contains('(')), "{list}");
}
