//! Goal: the operator learns whether a member has confirmed a stop, and can end the wait for that.
//! A leave also says which servers it takes out of the lists.

use std::sync::Arc;

use super::declared::{ask, serve, until, with_settings};
use super::lists::wait_for;
use super::*;

/// Returns an agent, and two others that it lists as up.
fn three() -> (Running, [Running; 2]) {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let others = ["two", "three"].map(|name| Running::start(name, &["--seed", &seed]));
    for agent in others.iter().chain([&one]) {
        wait_for("all have met", || ask(agent, "status").1.contains("3 up"));
    }
    (one, others)
}

/// Returns the same, after the two others have frozen.
fn cut_off() -> (Running, [Running; 2]) {
    let (one, others) = three();
    for other in &others {
        send(&other.child, Signal::SIGSTOP);
    }
    one.until("cut-off", "name");
    (one, others)
}

#[test]
fn each_leave_says_whether_a_member_has_confirmed_it_and_warns_without_a_majority() {
    let (one, [two, three]) = three();
    for (agent, outcome, warns) in
        [(&one, "confirmed", false), (&two, "confirmed", false), (&three, "alone", true)]
    {
        // Its last neighbour must not take it for one that stays.
        wait_for("the news", || outcome != "alone" || ask(agent, "status").1.contains("2 away"));
        let (code, output, warning) = ask(agent, "leave --back-within 1h --json");
        assert_eq!(code, 0, "{warning}");
        assert!(output.contains(&format!("\"outcome\": \"{outcome}\"")), "{output}");
        assert_eq!(warning.contains("saw no majority"), warns, "{warning}");
    }
    let single = Running::start("single", &[]);
    single.logged(&["Listening"]);
    let (code, _, warning) = ask(&single, "leave --back-within 1h");
    assert_eq!((code, warning.as_str()), (0, ""));
}

/// Method: each host has a healthy server, a broken one, and a job that has succeeded.
#[test]
fn a_leave_names_the_healthy_servers_that_it_takes_out_of_the_lists() {
    let proxy = Running::start("proxy", &[]);
    let (seed, port, user) = (proxy.addr(), serve(Arc::default()), nix::unistd::geteuid());
    let job = format!("[services.backup]\nuser = '{user}'\nevery = '1h'\ngrace = '1h'");
    let settings = format!("[services.web]\nport = {port}\n[services.broken]\nport = 1\n{job}");
    let [one, two] = ["one", "two"].map(|name| with_settings(name, &settings, &["--seed", &seed]));
    for host in [&one, &two] {
        wait_for("the job has run", || ask(host, "beat backup").0 == 0);
    }
    for agent in [&one, &two, &proxy] {
        until(agent, |all| all.iter().filter(|service| service["state"] == "up").count() == 4);
    }
    for (host, name, command, outlook) in [
        (&one, "one", "leave", "static entry"),
        (&two, "two", "leave --back-within 1h", "when the agent is back"),
    ] {
        let is_listed = || ask(&proxy, "available /web").1.contains(name);
        wait_for("it is listed", is_listed);
        let (code, _, note) = ask(host, command);
        assert_eq!(code, 0, "{note}");
        assert!(note.contains(&format!("no longer lists {name}/web, so")), "{note}");
        assert!(note.contains(outlook), "{note}");
        wait_for("the note is true", || !is_listed());
    }
    let (_, _, note) = ask(&proxy, "leave");
    assert!(!note.contains("no longer lists"), "it has no servers: {note}");
}

#[test]
fn a_maintenance_that_no_member_confirms_fails() {
    let (mut one, _others) = cut_off();
    let (code, _, error) = ask(&one, "leave --back-within 1h");
    assert!(code == 1 && error.contains("Do not reboot"), "{code} {error}");
    assert!(one.child.wait().expect("it ends").success());
}

#[test]
fn a_permanent_leave_that_no_member_confirms_warns() {
    let (one, _others) = cut_off();
    let (code, _, warning) = ask(&one, "leave");
    assert!(code == 0 && warning.contains("phi forget one"), "{code} {warning}");
}

#[test]
fn a_second_signal_ends_the_wait_and_the_log_has_a_warning() {
    let (mut one, _others) = cut_off();
    send(&one.child, Signal::SIGTERM);
    one.logged(&["Leaving"]);
    send(&one.child, Signal::SIGTERM);
    one.logged(&["No longer waiting"]);
    one.logged(&["WARN", "No member has confirmed"]);
    assert!(one.child.wait().expect("it ends").success());
}
