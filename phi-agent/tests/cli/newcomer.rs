//! Goal: what a new user types first either works, or shows what to type instead.

use super::hosts::is_in_namespace;
use super::*;
use crate::needs::Need;

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

#[test]
fn each_clash_with_the_first_agent_shows_a_command_that_starts_a_second_one() {
    if !is_in_namespace() {
        return;
    }
    let one = Running::start("one", &["--bind", "localhost"]);
    let state_dir = one.dir.path().display().to_string();
    let dir = tempfile::tempdir().expect("a directory");
    let clashes = [("--bind", one.addr()), ("--socket", one.socket()), ("--state-dir", state_dir)];
    let examples = clashes.map(|(flag, taken)| {
        let output = agent("two", dir.path()).args([flag, &taken]).output().expect("it runs");
        let error = String::from_utf8(output.stderr).expect("text");
        assert_eq!(output.status.code(), Some(1), "{error}");
        error.split_once("\n  phi ").expect(&error).1.to_owned()
    });
    assert!(examples.iter().all(|example| *example == examples[0]));
    let _two = Running::of(program(&words(&examples[0])).current_dir(dir.path()), dir);
    assert_eq!(one.until("up", "name"), "two");
}

#[test]
fn the_curl_call_of_the_readme_gets_the_answer_that_it_shows() {
    if Need::Curl.is_missing() {
        return;
    }
    let readme = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../README.md"));
    let readme = readme.expect("committed");
    let mut lines = readme.lines().skip_while(|line| !line.starts_with("$ curl "));
    let (call, shown) = (lines.next().expect("a call"), lines.next().expect("an answer"));
    let shown: serde_json::Value = serde_json::from_str(shown).expect("JSON");

    let one = Running::start("db1", &[]);
    let _two = Running::start("db2", &["--seed", &one.addr()]);
    assert_eq!(one.until("up", "name"), "db2");
    let call = call.replace("/run/phi/phi.sock", &one.socket());
    let output = Command::new("curl").args(&words(&call)[2..]).output().expect("it runs");
    let answer: serde_json::Value = serde_json::from_slice(&output.stdout).expect("JSON");
    for key in ["name", "state", "suspicion"] {
        assert_eq!(answer[key], shown[key], "{key}");
    }
    assert!(answer["phi"].is_f64() && shown["phi"].is_f64(), "{answer}");
    assert_eq!(shown.as_object().expect("fields").len(), 4, "each field needs a check");
}

#[test]
fn flags_work_before_and_after_the_subcommand() {
    let one = Running::start("one", &[]);
    one.addr();
    // The socket has the name of a subcommand.
    std::os::unix::fs::symlink(one.socket(), one.dir.path().join("run")).expect("a free path");
    for (line, field) in [
        ("--socket run --json members", "members"),
        ("--json --socket=run services", "services"),
        ("--json key --socket run", "keys"),
        ("--socket wrong members --json --socket run", "members"),
        ("--json --socket run", "well"),
    ] {
        let output = program(&words(line)).current_dir(one.dir.path()).output().expect("it runs");
        let answer: serde_json::Value = serde_json::from_slice(&output.stdout).expect(line);
        assert!(answer.get(field).is_some(), "{line}: {answer}");
    }
}

#[test]
fn a_wrong_guess_gets_the_right_hint() {
    for (line, hint) in [
        ("agent", "'phi run'"),
        ("--json join web1", "phi run --seed HOST"),
        ("reload", "SIGHUP"),
        ("membres", "'members'"),
        ("run --node a", "'--name'"),
        ("run --tag=a=b", "'--label'"),
        ("members --tag a=b", "'--label'"),
        ("--json web", "unexpected argument '--json'"),
        ("check-config --bind 7001", "127.0.0.1:7001"),
        ("check-config --bind :7001", "127.0.0.1:7001"),
        ("check-config --bind 10.0.0:7001", "like 10.0.0.1"),
        (&format!("check-config --name {}", "x".repeat(254)), "1 to 253"),
    ] {
        let (code, _, error) = outcome(&words(line));
        assert!(code == 2 && error.contains(hint), "{line}: {error}");
        assert!(!error.contains("--model") && !error.contains("forget"), "{line}: {error}");
    }
    assert!(!outcome(&["watch", "--tag"]).2.contains("--label"), "it has no such flag");
}

/// Method: in a new user namespace, not even root may ignore the mode of a directory.
#[test]
fn a_new_key_without_access_names_both_remedies() {
    if Need::UserNamespaces.is_missing() {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    let set_mode = |mode| fs::set_permissions(&dir, fs::Permissions::from_mode(mode));
    set_mode(0o000).expect("its own");
    for keys in [dir.path(), &dir.path().join("keys.d")] {
        let mut command = Command::new("unshare");
        command.args(["--user", PHI, "key", "new", "--keys"]).arg(keys);
        let error = String::from_utf8(command.output().expect("it runs").stderr).expect("text");
        assert!(error.contains("as root") && error.contains("--keys DIR"), "{error}");
    }
    set_mode(0o700).expect("its own");
}

/// Method: Python gives its terminal no size. `timeout` leaves the foreground process group.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs `timeout`")]
fn a_script_can_use_a_terminal_without_a_size_also_from_the_background() {
    if Need::Python3.is_missing() {
        return;
    }
    let one = Running::start("one", &[]);
    one.addr();
    for line in
        ["\"$0\" members", "\"$0\" watch --count 2", "timeout -s KILL 30 \"$0\" watch --count 2"]
    {
        let mut python = Command::new("python3");
        python.args(["-c", "import pty, sys; pty.spawn(sys.argv[1:])"]);
        python.args(["sh", "-c", &format!("{line}; echo status $?"), PHI]);
        let output = python.env("PHI_SOCKET", one.socket()).output().expect("it runs");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains("this host") && text.contains("status 0"), "{line}: {text}");
    }
}

#[test]
fn check_config_and_run_refuse_the_same_socket_paths() {
    let one = Running::start("one", &[]);
    one.addr();
    let path = |name: &str| one.dir.path().join(name).display().to_string();
    for name in [&"x".repeat(108), "state.json", "state.json/phi.sock", "new/"] {
        let (code, _, checked) = outcome(&["check-config", "--socket", &path(name)]);
        assert_eq!(code, 78, "{name}");
        let reason = checked.strip_prefix("phi: --socket: ").expect(&checked);
        Running::start("two", &["--socket", &path(name)]).logged(&[reason.trim()]);
    }
    for name in ["phi.sock", "new/phi.sock"] {
        assert_eq!(outcome(&["check-config", "--socket", &path(name)]).0, 0, "{name}");
    }
    assert!(!Path::new(&path("new")).exists());
}

#[test]
fn a_named_pipe_without_a_writer_is_an_error() {
    let cases = [("pipe", "pipe"), ("phi.toml", "services.d/a.toml"), ("phi.toml", "1.key")];
    let checks = cases.map(|(config, pipe)| {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join("phi.toml"), "").expect("writable");
        fs::create_dir(dir.path().join("services.d")).expect("writable");
        mkfifo(&dir.path().join(pipe), Mode::S_IRWXU).expect("writable");
        let mut check = program(&["check-config", config, "--keys", "."]);
        (Running::of(check.current_dir(dir.path()), dir), pipe)
    });
    for (mut check, pipe) in checks {
        check.logged(&[pipe]);
        assert_eq!(check.child.wait().expect("it ends").code(), Some(78), "{pipe}");
    }
}

#[test]
fn a_pipe_with_a_writer_is_a_config_file() {
    let dir = tempfile::tempdir().expect("a directory");
    for (script, expected) in [
        ("mkfifo a; (sleep 0.2; echo observers=6 >a) & \"$0\" check-config a", "observers = 6"),
        ("(sleep 0.2; echo observers=8) | \"$0\" check-config /dev/stdin", "observers = 8"),
        ("true | \"$0\" check-config /dev/stdin", "observers = 4"),
    ] {
        let mut shell = Command::new("sh");
        shell.args(["-c", script, PHI]).env("PHI_KEYS", "/nonexistent").current_dir(&dir);
        let output = shell.output().expect("it runs");
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{output:?}");
    }
}

#[test]
fn vowel_marks_and_accents_stay_text() {
    for city in ["मुंबई", "กรุงเทพ", "دُبَيّ", "Zu\u{308}rich"] {
        let label = format!("city={city}");
        let one = Running::start("one", &["--label", &label]);
        one.addr();
        for args in [
            &["members"][..],
            &["members", "--json"],
            &["members", "--label", city],
            &["status", city],
            &["check-config", "--label", &label],
            &["check-config", "--label", city],
        ] {
            let (_, answer, error) = outcome(&[args, &["--socket", &one.socket()]].concat());
            let text = answer + &error;
            assert!(text.contains(city) && !text.contains("\\u"), "{args:?}: {text}");
        }
    }
}
