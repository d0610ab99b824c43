//! Goal: the operator learns whether a member has confirmed a stop, and can end the wait for that.

use super::declared::ask;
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
