//! Goal: on a host with the systemd unit, advice and checks protect the agent that the unit runs.

use std::os::unix::fs::{chown, symlink};
use std::os::unix::net::UnixListener;

use super::hosts::is_in_namespace;
use super::*;

const ROOT: u32 = 0;
/// The user of the agent, and its own group.
const AGENT: u32 = 65_534;
const GUEST: u32 = 65_533;

/// Hides the files of the host in `dir`.
fn mount_empty(dir: &str) {
    let mounted = Command::new("mount").args(["-t", "tmpfs", "tmpfs", dir]).status();
    assert!(mounted.expect("a part of Debian").success());
}

/// Returns what `phi` and `phi members` say on a host without an agent.
fn advice() -> [String; 2] {
    ["status", "members"].map(|command| {
        let mut ask = program(&[command, "--socket", "/nonexistent/phi.sock"]);
        let output = ask.env("STATE_DIRECTORY", "/nonexistent").output().expect("it runs");
        assert_eq!(output.status.code(), Some(69));
        String::from_utf8(output.stderr).expect("text")
    })
}

#[test]
fn phi_run_is_offered_only_without_a_usable_unit() {
    if !is_in_namespace() {
        return;
    }
    let assert_offered = || {
        let [status, members] = advice();
        assert!(members.contains("phi run"), "{members}");
        assert!(["1  ", "2  ", "3  "].iter().all(|step| status.contains(step)), "{status}");
    };
    mount_empty("/run");
    mount_empty("/etc");
    let unit = "/etc/systemd/system/phi.service";
    fs::create_dir_all("/etc/systemd/system").expect("writable");
    fs::write(unit, "").expect("writable");
    // As in a container, systemd does not run.
    assert_offered();

    fs::create_dir_all("/run/systemd/system").expect("writable");
    for text in advice() {
        assert!(text.contains("systemctl start phi") && !text.contains("phi run"), "{text}");
    }

    // The unit is masked.
    fs::write("/run/systemd/system/phi.service", "").expect("writable");
    fs::remove_file(unit).expect("it exists");
    symlink("/dev/null", unit).expect("a free path");
    assert_offered();
}

/// Method: the package's script runs on an empty `/etc`, with a mock of `systemctl` that prints
/// what runs.
#[test]
fn the_package_refuses_an_upgrade_while_the_failover_recipe_is_in_use() {
    const PREINST: &str = include_str!("../../packaging/debian/preinst");
    const GUARD: &str = "ExecStartPre=/bin/sh -c 'rm /run/skip-guard 2>/dev/null && exit; …'";
    const LOOP: &str = "ExecStart=/usr/share/phi/fail-over/loop";
    if !is_in_namespace() {
        return;
    }
    let refusal = |file: &str, text: &str, running: &str| {
        mount_empty("/etc");
        let file = Path::new("/etc/systemd/system").join(file);
        fs::create_dir_all(file.parent().expect("a directory")).expect("writable");
        fs::write(file, text).expect("writable");
        let script = format!("systemctl() {{ echo '{running}'; }}\n{PREINST}");
        let output = Command::new("sh").args(["-c", &script, "preinst", "upgrade"]).output();
        let output = output.expect("it runs");
        (!output.status.success()).then(|| String::from_utf8(output.stderr).expect("text"))
    };

    let enabled = "multi-user.target.wants/fail-over.service";
    assert_eq!(refusal("fail-over.service", LOOP, ""), None, "a disabled loop");
    assert_eq!(refusal(enabled, "ExecStart=/opt/own", "ExecStart=/opt/own"), None);
    assert_eq!(refusal("postgresql@.service.d/guard.conf.old", GUARD, ""), None);
    for (file, text, running, named) in [
        ("postgresql@.service.d/guard.conf", GUARD, "", "guard.conf"),
        ("db.service.d/renamed.conf", GUARD, "", "renamed.conf"),
        (enabled, LOOP, "", enabled),
        ("fail-over.service", LOOP, LOOP, "fail-over/loop"),
    ] {
        let message = refusal(file, text, running).expect(file);
        let (found, steps) = message.split_once("1. On the standby").expect("the steps");
        assert!(found.contains(named), "{message}");
        // Users of the tarball find the same commands in the guide.
        let guide = include_str!("../../docs/guides/postgresql.md");
        for command in steps.lines().filter_map(|line| line.strip_prefix("     ")) {
            assert!(guide.contains(command), "{command}");
        }
    }
}

#[test]
fn check_config_refuses_a_group_that_does_not_exist() {
    let (code, _, why) = outcome(&["check-config", "--socket-group", "no-such-group"]);
    assert!(code == 78 && why.contains("no group no-such-group"), "{why}");
}

#[test]
#[ignore = "needs root"]
fn as_root_check_config_tests_the_groups_of_the_agents_user_only() {
    let dir = tempfile::tempdir().expect("a directory");
    let [phi, state, socket] = ["phi", "state", "phi.sock"].map(|name| dir.path().join(name));
    fs::set_permissions(dir.path(), fs::Permissions::from_mode(0o755)).expect("its own");
    // If this process wrote the copy, the children of other tests could hold it open.
    let installed = Command::new("install").arg(PHI).arg(&phi).status();
    assert!(installed.expect("a part of Debian").success());
    fs::create_dir(&state).expect("writable");
    chown(&state, Some(AGENT), Some(AGENT)).expect("root");
    let adm = Group::from_name("adm").expect("readable").expect("a part of Debian").gid.as_raw();
    let check = |user: u32, groups: &[u32]| {
        let groups: Vec<_> = groups.iter().map(u32::to_string).collect();
        let mut command = Command::new("setpriv");
        command.args([format!("--reuid={user}"), format!("--regid={}", groups[0])]);
        command.arg(format!("--groups={}", groups.join(","))).arg(&phi);
        command.env("PHI_CONFIG", "/dev/null").env("PHI_KEYS", "/nonexistent");
        command.args(["check-config", "--socket-group", "adm"]);
        command.arg("--state-dir").arg(&state).arg("--socket").arg(&socket);
        let output = command.output().expect("a part of Debian");
        let said = String::from_utf8(output.stderr).expect("text");
        let about_group = said.lines().filter(|line| line.contains("socket-group"));
        (output.status.code().expect("it exits"), about_group.collect::<String>())
    };
    let passes = (0, String::new());

    let (code, why) = check(AGENT, &[AGENT]);
    assert!(code == 78 && why.contains("usermod -aG adm "), "{why}");
    assert_eq!(check(AGENT, &[AGENT, adm]), passes);
    assert_eq!(check(AGENT, &[adm]), passes);
    assert_eq!(check(GUEST, &[GUEST]), passes);
    assert_eq!(check(ROOT, &[ROOT]), passes);

    let _served = UnixListener::bind(&socket).expect("a free path");
    assert_eq!(check(AGENT, &[AGENT]).0, 78);
    chown(&socket, None, Some(adm)).expect("root");
    let (code, warning) = check(AGENT, &[AGENT]);
    assert!(code == 0 && warning.contains("usermod -aG adm "), "{warning}");

    chown(&state, Some(ROOT), Some(ROOT)).expect("root");
    chown(&socket, None, Some(ROOT)).expect("root");
    assert_eq!(check(ROOT, &[ROOT]), passes);
}
