//! Goal: the commands and events of real agents show what happens to their members.

use super::*;

/// Method: copy the state directory of a running agent, and start a second agent with it. The copy
/// must become a member of its own, with another identity on disk. For a third agent, the original
/// never restarts or goes down.
#[test]
fn a_copied_state_directory_gets_a_new_identity() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let original = Running::start("original", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let dir = tempfile::tempdir().expect("a directory");
    let id = |dir: &Path| {
        let state = fs::read(dir.join("state.json")).expect("written");
        let state: serde_json::Value = serde_json::from_slice(&state).expect("JSON");
        state["id"].clone()
    };
    fs::copy(original.dir.path().join("state.json"), dir.path().join("state.json")).expect("free");
    let before = id(original.dir.path());
    let mut copy = Running::start_in(dir, "copy", &["--seed", &seed]);
    let joined = one.next_event();
    assert_eq!((&joined["event"], &joined["name"]), (&"up".into(), &"copy".into()));
    assert_ne!(joined["id"], before);
    copy.logged(&["a state directory was copied"]);
    assert_eq!(id(original.dir.path()), before);
    // The new identity is written in the background, but at the end at the latest.
    send(&copy.child, Signal::SIGTERM);
    assert_eq!(one.next_event()["event"], "away");
    let _status = copy.child.wait().expect("it ends");
    assert_eq!(id(copy.dir.path()), joined["id"]);
}

/// Method: two agents. One gets a signal, and the other must expect it back within five minutes. It
/// may also be told to leave permanently.
#[test]
fn an_agent_is_away_after_a_signal() {
    for (signal, setting, event, back) in
        [(Signal::SIGTERM, "5m", "away", Some(300.0)), (Signal::SIGINT, "0s", "left", None)]
    {
        let one = Running::start("one", &[]);
        let seed = one.addr();
        let mut two = Running::start("two", &["--seed", &seed, "--away-on-stop", setting]);
        let up = one.next_event();
        assert_eq!((&up["event"], &up["name"]), (&"up".into(), &"two".into()));
        assert_eq!(two.next_event()["name"], "one");
        assert!(up["mono_ns"].is_string() && up["addr"].is_string() && up["phi"].is_null());
        send(&two.child, signal);
        let left = one.next_event();
        assert_eq!((&left["event"], &left["name"]), (&event.into(), &"two".into()));
        assert_eq!(left["back_within_s"].as_f64(), back);
        assert!(two.child.wait().expect("it ends").success());
        assert!(!Path::new(&two.socket()).exists(), "its socket goes with it");
        let (_, status, _) = outcome(&["status", "--json", "--socket", &one.socket()]);
        assert_eq!(status.contains("two has been away since"), back.is_some(), "{status}");
    }
}

/// Method: one of two agents is killed. Its host refuses datagrams, so the other agent reports
/// `down` long before the tolerated pause is over. The event has the reason, and says that no third
/// agent could confirm it. After a restart, the agent is `up` with a new incarnation.
#[test]
fn a_killed_process_and_its_restart_are_reported() {
    let (pause, reason) = if HAS_REFUSALS { ("1h", "refused") } else { ("1s", "silent") };
    let one = Running::start("one", &["--tolerate-pause", pause]);
    let seed = one.addr();
    let mut two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    two.child.kill().expect("it runs");
    // On a busy machine, the agent can be suspect for a moment before the kill.
    let down = std::iter::repeat_with(|| one.next_event()).find(|event| event["event"] == "down");
    let down = down.expect("the kill is noticed");
    assert!(down["phi"].is_number(), "it was watched: {down}");
    assert_eq!((&down["reason"], &down["confirmed"]), (&reason.into(), &false.into()));
    assert_eq!(down["accused_by"][0], "one");
    let dir = two.dir.path().display().to_string();
    let again = Running::start("two", &["--seed", &seed, "--state-dir", &dir]);
    let up = std::iter::repeat_with(|| one.next_event()).find(|event| event["event"] == "up");
    let up = up.expect("it is back");
    assert_eq!(up["id"], down["id"]);
    assert_eq!((up["incarnation"]["start"].as_u64(), again.dir.path().exists()), (Some(2), true));
}

/// Method: the client commands with a running agent.
#[test]
fn client_commands_show_a_running_agent() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let socket = one.socket();
    let (code, table, _) = outcome(&["members", "--socket", &socket]);
    assert!(code == 0 && table.contains("two") && table.contains("up"), "{table}");
    let (code, json, _) = outcome(&["members", "--json", "--socket", &socket]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!((code, &members["members"][1]["name"]), (0, &"two".into()));
    let count = ["--count", "3", "--every", "10ms", "--socket", &socket];
    let (code, lines, _) = outcome(&[&["watch", "two"], &count[..]].concat());
    assert_eq!((code, lines.lines().count()), (0, 3), "{lines}");
    let (code, lines, _) = outcome(&[&["watch"], &count[..]].concat());
    assert!(code == 0 && lines.contains('φ') && lines.contains("this host"), "{lines}");
    let (code, _, why) = outcome(&["watch", "stranger", "--socket", &socket]);
    assert!(code == 1 && why.contains("stranger"), "{why}");
}

/// Method: an agent says that it will be back within a second, and does not come back. `phi` must
/// say since when it is away, and not only since when it is late.
#[test]
fn the_time_of_an_outage_begins_with_the_restart() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let others = ["two", "three"].map(|name| Running::start(name, &["--seed", &seed]));
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    outcome(&["leave", "--back-within", "1s", "--socket", &others[0].socket()]);
    assert!(next().any(|event| event["event"] == "down"));
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 4 && text.contains("not back in time"), "{text}");
    assert!(text.contains("; away since "), "{text}");
}

/// Goal: a planned restart raises no alarm.
///
/// Method: of four agents, `two` says that it will be back, `three` leaves, and `four` is killed.
/// An alarm about `two` would come before the alarm about `four`. Then `two` starts again.
#[test]
fn a_planned_restart_raises_no_alarm() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let mut others = ["two", "three", "four"].map(|name| Running::start(name, &["--seed", &seed]));
    for _ in 0..3 {
        assert_eq!(one.next_event()["event"], "up");
    }
    let [two, three, four] = &mut others;
    let (code, said, _) = outcome(&["leave", "--back-within", "90s", "--socket", &two.socket()]);
    assert!(code == 0 && said.contains("two") && said.contains("1m 30s"), "{code} {said}");
    assert!(two.child.wait().expect("it ends").success());
    let event = one.next_event();
    assert_eq!(
        (&event["event"], &event["name"], &event["back_within_s"]),
        (&"away".into(), &"two".into(), &90.0.into())
    );
    let away = one.member("two");
    let left = away["back_within_s"].as_f64().expect("a time");
    assert!(left > 0.0 && left <= 90.0 && away["state"] == "away", "{away}");
    let (_, table, _) = outcome(&["members", "--socket", &one.socket()]);
    assert!(table.contains("away, back by "), "{table}");
    let time = |value: &serde_json::Value| -> jiff::Timestamp {
        value.as_str().expect("a text").parse().expect("a time")
    };
    let promised = time(&away["back_by"]).duration_since(time(&event["time"]));
    assert!((89..=91).contains(&promised.as_secs()), "{promised}");
    let (code, said, _) = outcome(&["leave", "--socket", &three.socket()]);
    assert!(code == 0 && said.contains("three has left"), "{said}");
    assert_eq!(one.next_event()["event"], "left");
    four.child.kill().expect("it runs");
    let dir = two.dir.path().display().to_string();
    let alarm = one.next_event();
    assert_eq!((&alarm["event"], &alarm["name"]), (&"suspect".into(), &"four".into()));
    let _back = Running::start("two", &["--seed", &seed, "--state-dir", &dir]);
    // It has another port now, which is an event of its own.
    let mut events = std::iter::repeat_with(|| one.next_event());
    let back = events.find(|event| event["name"] == "two" && event["event"] != "address-changed");
    let back = back.expect("it is back");
    assert_eq!(back["event"], "up", "without an alarm before");
    assert_eq!(back["incarnation"]["start"], 2);
    assert!(one.member("two")["back_within_s"].is_null());
}

/// Method: kill one of three agents. One that is there cannot be forgotten, the dead one can.
#[test]
fn a_dead_member_can_be_forgotten() {
    let mut three = Running::start("three", &[]);
    let seed = three.addr();
    let one = Running::start("one", &["--seed", &seed]);
    let _two = Running::start("two", &["--seed", &seed]);
    let socket = one.socket();
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    three.child.kill().expect("it runs");
    assert!(next().any(|event| event["event"] == "down" && event["name"] == "three"));
    // A name that is refused does not keep the command from the next one.
    let (code, said, why) = outcome(&["forget", "two", "three", "--socket", &socket]);
    assert!(code == 1 && why.contains("the member is there"), "{code} {why}");
    assert!(said.contains("Removed three"), "{said}");
    assert!(said.contains(&format!("{seed} is still a seed here")), "{said}");
    assert!(next().any(|event| event["event"] == "forgotten" && event["name"] == "three"));
    let (code, _, why) = outcome(&["forget", "three", "--socket", &socket]);
    assert!(code == 1 && why.contains("three"), "{code} {why}");
    let (code, _, why) = outcome(&["status", "three", "--socket", &socket]);
    assert!(code == 1 && why.contains("forgotten"), "{code} {why}");
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &socket]).1);
    let expected = format!("the seed {seed} does not answer: three was there, and is forgotten");
    assert!(answers.any(|text| text.contains(&expected)), "in time");
    let four = Running::start("three", &["--seed", &one.addr()]);
    assert!(next().any(|event| event["event"] == "up"));
    let (_, text, _) = outcome(&["status", "--socket", &socket]);
    assert!(text.contains(&format!("name {} in `seeds` instead", four.addr())), "{text}");
}

/// Goal: a host that returns alone after a power cut knows whom it misses.
///
/// Method: stop two agents, and start one of them again. Nothing listens where the other one was.
#[test]
fn a_host_that_returns_alone_names_the_others() {
    let mut one = Running::start("one", &[]);
    let seed = one.addr();
    let two = Running::start("two", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let memory = one.dir.path().join("members");
    let is_written = || {
        (0..3_000).any(|_| {
            thread::sleep(Duration::from_millis(10));
            memory.exists()
        })
    };
    assert!(is_written(), "{}", memory.display());
    drop(two);
    send(&one.child, Signal::SIGKILL);
    let _status = one.child.wait().expect("it ends");
    let dir = std::mem::replace(&mut one.dir, tempfile::tempdir().expect("a directory"));
    let one = Running::start_in(dir, "one", &[]);
    let _addr = one.addr();
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 3 && text.contains("before its start it knew two (127.0.0.1:"), "{text}");
    let (code, _, why) = outcome(&["status", "two", "--socket", &one.socket()]);
    assert!(code == 75 && why.contains("has not met \"two\" since its start"), "{code} {why}");
}

/// Method: two agents have the same name, and one of them has labels. A third agent must report
/// both ids, and show the labels in the table and in JSON.
#[test]
fn duplicate_names_and_labels_are_shown() {
    let one = Running::start("one", &["--label", "rack=a", "--label", "note=two words"]);
    let seed = one.addr();
    let twin = Running::start("twin", &["--seed", &seed, "--label", "rack=b"]);
    assert_eq!(one.next_event()["event"], "up");
    let _other = Running::start("twin", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let taken = one.next_event();
    assert_eq!((&taken["event"], &taken["name"]), (&"name-taken".into(), &"twin".into()));
    let (_, json, _) = outcome(&["members", "--json", "--socket", &one.socket()]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    let [first, second] = [1, 2].map(|place| members["members"][place].clone());
    assert_eq!((&first["same_name"][0], &second["same_name"][0]), (&second["id"], &first["id"]));
    let both = [&taken["id"], &taken["taken_by"]];
    assert!(both.contains(&&first["id"]) && both.contains(&&second["id"]), "{taken}");
    let racks = [&first["labels"]["rack"], &second["labels"]["rack"]];
    assert!(racks.contains(&&"b".into()), "{members}");
    let (_, table, _) = outcome(&["members", "--wide", "--socket", &one.socket()]);
    assert!(table.contains("note=\"two words\" rack=a"), "its own: {table}");
    assert!(table.contains("LABELS") && table.contains("rack=b"), "{table}");
    for socket in [one.socket(), twin.socket()] {
        let (code, text, _) = outcome(&["status", "--socket", &socket]);
        assert!(code == 4 && text.contains("2 members are called twin"), "{text}");
    }
}

/// Goal: no operator removes a seed that another host answers now.
#[test]
fn a_seed_in_use_is_not_removed() {
    let old = Running::start("old", &[]);
    let seed = old.addr();
    let one = Running::start("one", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    assert_eq!(outcome(&["leave", "--socket", &old.socket()]).0, 0);
    let _new = Running::start("new", &["--bind", &seed, "--seed", &one.addr()]);
    while one.next_event()["name"] != "new" {}
    let (code, said, why) = outcome(&["forget", "old", "--socket", &one.socket()]);
    assert!(code == 0 && !said.contains("seed"), "{said} {why}");
}

/// Goal: an operator can tell a dead member from the living one that has its name.
///
/// Method: kill an agent, and start another one with its name at another address.
#[test]
fn a_dead_member_and_its_namesake_are_told_apart() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let old = Running::start("twin", &["--seed", &seed]);
    let id = one.next_event()["id"].as_str().expect("an id").to_owned();
    let (old_addr, old_dir) = (old.addr(), old.dir.path().to_owned());
    drop(old);
    let until = |event: &str| loop {
        let next = one.next_event(); // there are also events about the majority
        if next["event"] == event {
            break next;
        }
    };
    until("down");
    let new = Running::start("twin", &["--seed", &seed]);
    until("up");
    assert!(!old_dir.exists());
    let digits = id.get(..8).expect("32 digits");
    let ask = |args: &[&str]| outcome(&[args, &["--socket", &one.socket()]].concat());
    let (_, table, _) = ask(&["members"]);
    assert!(table.contains(&format!("twin ({digits})")), "{table}");
    let (code, text, _) = ask(&["status", "twin"]);
    assert!(code == 0 && text.contains(&format!("phi status {digits}")), "{code} {text}");
    let (code, text, _) = ask(&["status", digits]);
    assert!(code == 4 && text.contains(&format!("phi forget {digits}")), "{code} {text}");
    let _other = Running::start("other", &["--bind", &old_addr, "--seed", &seed]);
    until("up");
    let (code, text, _) = ask(&["status", digits]);
    let expected = "the agent at its address is called other now";
    assert!(code == 4 && text.contains(expected) && !text.contains("systemctl"), "{code} {text}");
    let (code, said, why) = ask(&["forget", "twin", "--without-majority"]);
    assert_eq!(code, 0, "it means the dead one: {said} {why}");
    assert_eq!(until("forgotten")["id"], id.as_str());
    assert_eq!(outcome(&["leave", "--socket", &new.socket()]).0, 0);
    until("left");
    let mut next = Running::start("twin", &["--seed", &seed]);
    until("up");
    next.child.kill().expect("it runs");
    until("down");
    let (code, text, why) = ask(&["status", "twin"]);
    assert!(code == 4 && text.contains("DOWN"), "not the one that has left: {text} {why}");
    let (code, _, why) = ask(&["events", "nowhere"]);
    assert!(code == 1 && why.contains("no member has the name"), "{why}");
}

/// Goal: a wrong key is named as such, and not as a fault of the network.
#[test]
fn a_member_with_another_key_is_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    let keys = ["a", "b"].map(|name| dir.path().join(name).display().to_string());
    for key_dir in &keys {
        assert_eq!(outcome(&["key", "new", "--keys", key_dir]).0, 0);
    }
    let one = Running::start("one", &["--keys", &keys[0]]);
    let two = Running::start("two", &["--keys", &keys[1], "--seed", &one.addr()]);
    let expected = format!(" of {}", two.addr());
    // Each question takes some milliseconds, and the next hello comes within a second.
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &one.socket()]));
    let (code, text, _) = answers.find(|(_, text, _)| text.contains(&expected)).expect("in time");
    assert!(text.contains("compare `phi key`"), "{code} {text}");
    let (code, text, _) = outcome(&["status", "--socket", &two.socket()]);
    assert!(code == 3 && text.contains("has met no other member"), "{code} {text}");
}

/// Goal: no operator is told to mend the key of a host that has left.
#[test]
fn a_member_that_has_left_needs_no_key() {
    let dir = tempfile::tempdir().expect("a directory");
    let [old, both] = ["a", "b"].map(|name| dir.path().join(name));
    let new_key = |key_dir: &Path| {
        assert_eq!(outcome(&["key", "new", "--keys", &key_dir.display().to_string()]).0, 0);
    };
    new_key(&old);
    fs::create_dir(&both).expect("a folder");
    for file in fs::read_dir(&old).expect("a folder").flatten() {
        fs::copy(file.path(), both.join("0.key")).expect("a copy");
    }
    new_key(&both);
    let one = Running::start("one", &["--keys", &old.display().to_string()]);
    let seed = one.addr();
    let two = Running::start("two", &["--keys", &both.display().to_string(), "--seed", &seed]);
    while one.next_event()["event"] != "up" {}
    let mut answers = (0..10_000).map(|_| outcome(&["status", "--socket", &one.socket()]));
    assert!(answers.any(|(_, text, _)| text.contains("lacks the newest key")), "in time");
    assert_eq!(outcome(&["leave", "--socket", &two.socket()]).0, 0);
    while one.next_event()["event"] != "left" {}
    let (code, text, _) = outcome(&["status", "--socket", &one.socket()]);
    assert!(code == 0 && text.contains("1 left"), "{code} {text}");
}

/// Goal: no output contains characters that a reader could not see, even if another host chose
/// them. Programs still get the original text.
///
/// Method: such characters in a label, and in a path that the log contains.
#[test]
fn hidden_characters_are_escaped_in_every_output() {
    const HIDDEN: [char; 2] = ['\u{202e}', '\u{200b}'];
    const NOTE: &str = "\u{202e}gpj.\u{200b}";
    let dir = tempfile::tempdir().expect("a directory");
    let socket = dir.path().join("\u{202e}.sock").display().to_string();
    let one = Running::start("one", &["--socket", &socket]);
    let line = one.logged(&["Listening", "\\u202e.sock"]);
    assert!(!line.contains(HIDDEN), "{line}");
    let seed = line.split("addr=").nth(1).and_then(|rest| rest.split(' ').next());
    let label = format!("note={NOTE}");
    let _two = Running::start("two", &["--seed", seed.expect("an address"), "--label", &label]);
    assert_eq!(one.next_event()["event"], "up");
    let (_, json, _) = outcome(&["members", "--json", "--socket", &socket]);
    let members: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(members["members"][1]["labels"]["note"], NOTE);
    let (_, table, _) = outcome(&["members", "--socket", &socket]);
    let mut stream = UnixStream::connect(&socket).expect("it is served");
    stream.write_all(b"GET /v1/members HTTP/1.1\r\nhost: x\r\n\r\n").expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("text");
    for output in [json, table, response] {
        assert!(!output.contains(HIDDEN) && output.contains("202e"), "{output}");
    }
}

/// Method: kill one of three agents, and ask another one about it, as an operator would.
#[test]
fn a_dead_member_is_explained() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    let mut three = Running::start("three", &["--seed", &seed, "--label", "role=db"]);
    let socket = one.socket();
    let ask = |args: &[&str]| outcome(&[args, &["--socket", &socket]].concat());
    let next = || std::iter::repeat_with(|| one.next_event());
    assert!(next().filter(|event| event["event"] == "up").nth(1).is_some());
    let (code, text, _) = ask(&["status"]);
    assert!(code == 0 && text.contains("3 up, seen by one"), "{text}");
    three.child.kill().expect("it runs");
    let down = next().find(|event| event["event"] == "down").expect("it is noticed");
    for field in ["time", "reason", "accused_by", "observers", "confirmed", "labels", "silent_s"] {
        assert!(!down[field].is_null(), "{field}: {down}");
    }
    one.logged(&["WARN", "Member is down", "three"]);

    let bare = program(&[]).env("PHI_SOCKET", &socket).output().expect("it runs");
    let text = String::from_utf8(bare.stdout).expect("text");
    assert!(text.starts_with("three  DOWN since "), "`phi` alone: {text}");
    assert_eq!(bare.status.code(), Some(4));
    let (code, text, _) = ask(&["status", "three"]);
    let (why, advice, line) = if HAS_REFUSALS {
        (
            "the host is up, but the agent has stopped",
            "Do    ssh three systemctl status phi",
            "  DOWN  port refused",
        )
    } else {
        (
            "hangs or has stopped, or its UDP is blocked",
            "Do    ssh three phi: ",
            "  DOWN  the host answers",
        )
    };
    let (words, more) = (["three  DOWN since ", "role=db", why], ["last heartbeat", advice]);
    assert!(code == 4 && words.iter().chain(&more).all(|word| text.contains(word)), "{text}");
    assert!(text.find("last heartbeat") < text.find(line), "{text}");
    check_lists(ask);
}

/// Returns whether a character stands before column `end`.
fn has_ink(row: &str, end: usize) -> bool {
    row.chars().nth(end - 1).is_some_and(|character| character != ' ')
}

/// Checks the lists of three agents. The one called `three` is dead.
fn check_lists(ask: impl Fn(&[&str]) -> (i32, String, String)) {
    let (code, text, _) = ask(&["members"]);
    assert!(code == 0 && text.lines().nth(1).expect("a row").contains("three"), "{text}");
    assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    let (_, text, _) = ask(&["members", "--wide"]);
    let header = text.lines().next().expect("a header");
    let (before, _) = header.split_once(" RUNS").expect("a column");
    let end = before.chars().count() + " RUNS".len();
    let runs: Vec<bool> = text.lines().skip(1).take(3).map(|row| has_ink(row, end)).collect();
    assert_eq!(runs, [false, true, true], "three is dead: {text}");
    let (_, text, _) = ask(&["members", "--down", "--label", "role=db"]);
    // Until the agents have run for some seconds, a note follows.
    assert_eq!(text.lines().take_while(|line| !line.is_empty()).count(), 2, "{text}");
    let (_, text, _) = ask(&["members", "--format", "hosts"]);
    assert_eq!(text, "127.0.0.1\tone\n127.0.0.1\tthree\n127.0.0.1\ttwo\n");
    let (_, text, _) = ask(&["members", "--format", "prometheus"]);
    assert!(text.contains("phi_member_down{member=\"three\""), "{text}");
    let (_, text, _) = ask(&["events", "--since", "0s"]);
    assert!(text.ends_with(":\nnone\n"), "{text}");
    let (code, text, _) = ask(&["events", "--since", "1h", "three"]);
    assert!(code == 0 && text.starts_with("Events since ") && text.contains("DOWN"), "{text}");
    assert!(!text.contains("two  "), "{text}");
}

/// Method: stop the processes of all other agents. Then stop the agent itself.
#[test]
fn a_host_that_is_cut_off_or_hangs_says_so() {
    let quick = ["--tolerate-pause", "400ms"];
    let one = Running::start("one", &quick);
    let seed = one.addr();
    let others = ["two", "three"]
        .map(|name| Running::start(name, &[&quick[..], &["--seed", &seed]].concat()));
    let next = || std::iter::repeat_with(|| one.next_event());
    assert_eq!(next().filter(|event| event["event"] == "up").take(2).count(), 2);
    for other in &others {
        send(&other.child, Signal::SIGSTOP);
    }
    assert!(next().any(|event| event["event"] == "cut-off"));
    let socket = one.socket();
    let (code, text, _) = outcome(&["status", "--socket", &socket]);
    assert!(code == 3 && text.starts_with("one  CUT OFF since "), "{text}");
    let (code, text, _) = outcome(&["members", "--socket", &socket]);
    assert!(code == 3 && text.starts_with("CUT OFF for ") && text.contains("before"), "{text}");
    send(&one.child, Signal::SIGSTOP);
    let (code, _, why) = outcome(&["status", "--socket", &socket]);
    assert!(code == 69 && why.contains("did not respond"), "{why}");
}
