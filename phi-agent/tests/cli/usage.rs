//! Goal: wrong commands and settings get a clear message and the right exit code.

use super::*;

/// Method: other users run a copy of the program. Only root can start it for them.
#[test]
#[ignore = "needs root"]
fn as_root_other_users_get_exit_code_77() {
    const OTHER: u32 = 65_534;
    let one = Running::start("one", &[]);
    one.addr();
    let (copy, socket) = (one.dir.path().join("phi"), one.socket());
    fs::set_permissions(one.dir.path(), fs::Permissions::from_mode(0o755)).expect("its own");
    // If this process wrote the copy, the children of other tests could hold it open for a moment.
    let installed = Command::new("install").args([PHI.as_ref(), copy.as_os_str()]).status();
    assert!(installed.expect("a part of Debian").success());
    let run = |command: &str, group: u32| {
        let mut program = Command::new(&copy);
        program.args([command, "--socket", &socket]).uid(OTHER).gid(group);
        let Output { status, stderr, .. } = program.output().expect("it runs");
        (status.code(), String::from_utf8(stderr).expect("text"))
    };
    for command in ["status", "members", "events", "watch", "leave"] {
        let (code, why) = run(command, OTHER);
        assert!(code == Some(77) && why.contains("user 65534 has no access"), "{command}: {why}");
    }
    // The group of the socket may ask, but not give orders.
    assert_eq!(run("members", 0).0, Some(0));
    let (code, why) = run("leave", 0);
    assert!(code == Some(77) && why.contains("may not control"), "{why}");
}

/// Goal: `phi` helps on a host whose agent has ended.
#[test]
fn the_next_steps_are_shown_without_an_agent() {
    let ask = |dir: &Path| {
        let mut bare = program(&[]);
        bare.env("PHI_SOCKET", "/nonexistent/phi.sock").env("STATE_DIRECTORY", dir);
        let bare = bare.output().expect("it runs");
        let why = String::from_utf8(bare.stderr).expect("text");
        assert!(bare.status.code() == Some(69) && why.contains("no agent"), "{why}");
        why
    };
    for (back, expected) in [(None, "left the cluster permanently at "), (Some("5m"), "see why")] {
        let mut agent = Running::start("one", &[]);
        agent.logged(&["Listening"]);
        let socket = agent.socket();
        let mut leave = vec!["leave", "--socket", &socket];
        leave.extend(back.iter().flat_map(|time| ["--back-within", time]));
        assert_eq!(outcome(&leave).0, 0);
        assert!(agent.child.wait().expect("it ends").success());
        let why = ask(agent.dir.path());
        assert!(why.contains("systemctl start phi") && why.contains(expected), "{why}");
    }
    let (code, help, _) = outcome(&["--help"]);
    assert!(code == 0 && help.contains("phi status db3"), "{help}");
    assert!(help.contains("simulate") && help.contains("trace"), "{help}");
}

/// Goal: without an agent, client commands print one clear line, and end with exit code 69.
#[test]
fn a_missing_agent_is_exit_code_69() {
    for command in [&["members"][..], &["watch"], &["events"], &["leave"]] {
        let (code, out, why) = outcome(&[command, &["--socket", "/nonexistent/phi.sock"]].concat());
        assert_eq!((code, out.as_str(), why.lines().count()), (69, "", 1), "{why}");
        assert!(why.contains("/nonexistent/phi.sock") && why.contains("to start one"), "{why}");
    }
}

/// Goal: an unknown flag or an illegal value is exit code 2, and the message names it.
#[test]
fn wrong_usage_is_exit_code_2() {
    for (args, word) in [
        (&["run", "--bnd", "x"][..], "--bnd"),
        (&["run", "--bind", "10.0.0.0/40"], "10.0.0.0/40"),
        (&["run", "--seed", "a:b"], "HOST:PORT"),
        (&["run", "--interval", "soon"], "soon"),
        (&["run", "--threshold", "0"], "1000000"),
        (&["run", "--name", "two words"], "ASCII"),
        (&["run", "--events", "file"], "file"),
        (&["run", "--label", "rack"], "rack=a"),
        (&["run", "--profile", "moon"], "moon"),
        (&["run", "--observers", "some"], "--observers"),
        (&["leave", "--back-within", "0s"], "above 0"),
        (&["leave", "--back-within", "25h"], "at most 1day"),
        (&["status", ""], "value is required"),
        (&["members", "--format", "xml"], "prometheus"),
        (&["demo", "--interval", "5s"], "50ms to 1s"),
        (&["fly"], "fly"),
    ] {
        let (code, _, why) = outcome(args);
        assert!(code == 2 && why.contains(word), "{args:?}: {code} {why}");
    }
}

/// Method: a config file, with variables and flags that take precedence, as text and as JSON.
#[test]
fn check_config_prints_values_and_origins() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml");
    let path = file.display().to_string();
    fs::write(&file, "interval = \"2s\"\nthreshold = 5\n").expect("writable");
    let mut command = program(&["check-config", &path, "--interval", "3s"]);
    let out = command.env("PHI_INTERVAL", "4s").env("PHI_THRESHOLD", "6").output().expect("runs");
    let text = String::from_utf8(out.stdout).expect("text");
    assert!(text.contains("interval = \"3s\"") && text.contains("threshold = 6"), "{text}");
    let origin = |key: &str| {
        let line = text.lines().find(|line| line.starts_with(key)).expect("it is listed");
        line.rsplit("# ").next().expect("an origin").to_owned()
    };
    assert_eq!(
        [origin("interval"), origin("threshold"), origin("model")],
        ["--interval", "PHI_THRESHOLD", "default"]
    );
    assert!(text.contains("accused after 9s 750ms"), "{text}");
    let printed = dir.path().join("printed.toml");
    fs::write(&printed, &text).expect("writable");
    let (code, reread, why) = outcome(&["check-config", &printed.display().to_string()]);
    assert!(
        code == 0 && reread.contains("interval = \"3s\""),
        "the output is a settings file: {why}"
    );
    let (code, again, _) = outcome(&["check-config", &path, "--json", "--profile", "wan"]);
    let json: serde_json::Value = serde_json::from_str(&again).expect("JSON");
    assert_eq!((code, &json["interval"]["from"]), (0, &format!("{path}:1:1").into()));
    assert_eq!(json["profile"], serde_json::json!({ "value": "wan", "from": "--profile" }));
    assert!(text.contains("# tolerate-pause: 2 intervals"), "{text}");
}

/// Goal: an invalid config file is exit code 78, and the message names the place.
#[test]
fn invalid_config_files_are_exit_code_78() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("phi.toml");
    let path = file.display().to_string();
    for (content, words) in [
        ("treshold = 5", &[":1:1: ", "threshold"][..]),
        ("\ninterval = 5", &[":2:12: "]),
        ("interval = '1ms'", &["interval", "10ms"]),
        ("bind = '0.0.0.0:1'", &["insecure-plaintext"]),
        (
            "name = 'a'\ntolerate-pause = '1s'\ninterval = '2s'",
            &[":2:1: tolerate-pause and interval", ":3:1", "1s 500ms or more"],
        ),
        ("interval = '0s'", &[":1:1: ", "interval", "10ms to 1h"]),
        ("observers = 5", &[":1:1: observers", "even"]),
        ("observers = 0", &[":1:1: observers", "even"]),
        ("observers = 8\n members-max = 4", &[":1:1: observers and members-max", ":2:2"]),
        ("labels = { rack = \"a\\u001b[2J\" }", &[":1:1: labels", "control characters"]),
        ("[label]\nrack = 'a'", &[":1:2: ", "did you mean `labels`?"]),
    ] {
        fs::write(&file, content).expect("writable");
        let (code, _, why) = outcome(&["check-config", &path]);
        assert!(code == 78 && words.iter().all(|word| why.contains(word)), "{content}: {why}");
        let (code, _, _) = outcome(&["run", "--config", &path]);
        assert_eq!(code, 78);
    }
    let (code, _, why) = outcome(&["check-config", "/nonexistent.toml"]);
    assert!(code == 78 && why.contains("/nonexistent.toml"), "{why}");
}

/// Goal: flags and variables that contradict each other are exit code 78, and the message names
/// them.
#[test]
fn contradictory_settings_are_exit_code_78() {
    for (flags, variable, words) in [
        (
            &["--interval", "4s"][..],
            ("PHI_TOLERATE_PAUSE", "2s"),
            ["--interval", "PHI_TOLERATE_PAUSE"],
        ),
        (
            &["--threshold", "3"],
            ("PHI_FALSE_ALARMS_PER_DAY", "1"),
            ["--threshold", "PHI_FALSE_ALARMS_PER_DAY"],
        ),
        (&["--observers", "3"], ("PHI_NAME", "a"), ["observers", "--observers"]),
    ] {
        let out =
            program(&[&["check-config"], flags].concat()).env(variable.0, variable.1).output();
        let out = out.expect("runs");
        let why = String::from_utf8(out.stderr).expect("text");
        assert!(words.iter().all(|word| why.contains(word)), "{why}");
        assert_eq!(out.status.code(), Some(78));
    }
    let out = program(&["check-config"]).env("PHI_THRESHOLD", "0").output().expect("runs");
    let why = String::from_utf8(out.stderr).expect("text");
    assert!(out.status.code() == Some(78) && why.contains("PHI_THRESHOLD"), "{why}");
}

/// Goal: an empty variable counts as not set, and a misspelt one is reported.
#[test]
fn empty_and_misspelt_variables_are_harmless() {
    let mut command = program(&["members"]);
    let out = command.env("PHI_SOCKET", "").env_remove("XDG_RUNTIME_DIR").output().expect("runs");
    assert_eq!(out.status.code(), Some(69), "it uses the default socket: {out:?}");
    let mut command = program(&["check-config"]);
    // This host may have settings of its own.
    let config = if Path::new("/etc/phi/phi.toml").exists() { "/dev/null" } else { "" };
    let out = command.env("PHI_CONFIG", config).env("PHI_INTERVALL", "2s").output().expect("runs");
    assert!(out.status.success(), "{out:?}");
    let [said, warned] =
        [out.stdout, out.stderr].map(|text| String::from_utf8(text).expect("text"));
    assert!(said.contains("interval = \"1s\"") && warned.contains("PHI_INTERVALL"), "{said}");
}

/// Goal: the name of another member does not become an option, or redirect `localhost`.
#[test]
fn names_of_members_stay_text() {
    let one = Running::start("DB2.example.com", &[]);
    let (seed, socket) = (one.addr(), one.socket());
    let ask = |args: &[&str]| outcome(&[&[args[0], "--socket", &socket], &args[1..]].concat());
    let _local = Running::start("localhost", &["--seed", &seed]);
    assert_eq!(one.next_event()["event"], "up");
    let mut dash = Running::start("-V", &["--seed", &seed]);
    dash.logged(&["WARN", "`-V` cannot serve"]);
    while one.next_event()["name"] != "-V" {}
    assert_eq!(ask(&["members", "--format", "hosts"]).1, "127.0.0.1\tDB2.example.com\n");
    lists::wait_for("the agent has caught up", || ask(&["status", "db2"]).0 != 75);
    for name in ["db2", "db2.EXAMPLE.com"] {
        let (code, _, why) = ask(&["status", name]);
        assert!(code == 1 && why.contains("try \"DB2.example.com\""), "{why}");
    }
    dash.child.kill().expect("it runs");
    while one.next_event()["event"] != "down" {}
    let (_, text, _) = ask(&["status", "--", "-V"]);
    assert!(text.contains("ssh 127.0.0.1 ") && !text.contains("forget -V"), "{text}");
}

#[test]
#[cfg(feature = "sim")]
fn doubtful_input_gets_a_warning_and_succeeds() {
    let (code, _, why) = outcome(&["check-config", "--label", "a=b,c=d"]);
    assert!(code == 0 && why.contains("repeat --label"), "{why}");
    let file = tempfile::NamedTempFile::new().expect("a file");
    let fault = "[[fault]]\nat = '2m'\nfault = 'pause'\nnodes = [1]";
    fs::write(&file, format!("title = 't'\nnodes = 4\nduration = '1m'\n{fault}")).expect("free");
    let (code, _, why) = outcome(&["simulate", "--scenario", &file.path().display().to_string()]);
    assert!(code == 0 && why.contains("2m never happens: it is after the duration"), "{why}");
}

/// Goal: all hosts can share one config file.
///
/// Method: `bind` names a network, and the name of an interface.
#[test]
fn the_address_to_listen_on_can_be_a_network() {
    for place in ["127.0.0.0/8:0", "lo:0"] {
        let one = Running::start("one", &["--bind", place]);
        assert!(one.addr().starts_with("127.0.0.1:"), "{place}");
    }
    let (code, said, _) = outcome(&["check-config", "--bind", "lo"]);
    assert!(code == 0 && said.contains("listens on 127.0.0.1:16180"), "{said}");
    let (code, _, why) = outcome(&["check-config", "--bind", "nowhere"]);
    assert!(code == 78 && why.contains("nowhere"), "{code} {why}");
}

/// Goal: a seed that does not answer is named, with the reason, once.
#[test]
fn a_seed_that_does_not_answer_is_named() {
    let one = Running::start("one", &["--seed", "127.0.0.1:1", "--seed", "no-host.invalid"]);
    one.logged(&["no-host.invalid", "cannot be resolved"]);
    let problem = if HAS_REFUSALS { "refused the port" } else { "host or agent is down" };
    one.logged(&["127.0.0.1:1", problem]); // after several attempts
    let (_, text, _) = outcome(&["status", "--socket", &one.socket()]);
    // A silent seed is named too, because it may have another key.
    assert!(text.contains("the seed 127.0.0.1:1 does not answer"), "{text}");
}
