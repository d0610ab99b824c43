//! Goal: real agents cope with hosts that come, go and move.

use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::os::unix::net::UnixDatagram;
use std::process::Command;
use std::{env, fs, thread};

use nix::sys::signal::Signal;

use super::{LIMIT, Running, agent, outcome, program, send};
use crate::needs::Need;

/// Runs this test again in network and mount namespaces of its own, if the host allows that.
/// Returns true only in there.
pub(super) fn is_in_namespace() -> bool {
    is_in_namespace_with(&[])
}

/// Checks the `needs` outside of the namespaces, where the user sees the output.
fn is_in_namespace_with(needs: &[Need]) -> bool {
    if env::var_os("IN_NAMESPACE").is_some() {
        ip("link set lo up");
        return true;
    }
    if [Need::UserNamespaces, Need::Iproute2].iter().chain(needs).any(|need| need.is_missing()) {
        return false;
    }
    let mut again = Command::new("unshare");
    again.arg("-rnm").env("IN_NAMESPACE", "1");
    again.env("RESOLV_MULTI", "on"); // a name in /etc/hosts may have several addresses
    again.arg(env::current_exe().expect("a path"));
    again.args(["--exact", thread::current().name().expect("a test")]);
    let output = again.output().expect("it runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains(" 1 passed"), "{text}{}", String::from_utf8_lossy(&output.stderr));
    false
}

pub(super) fn ip(args: &str) {
    assert!(Command::new("ip").args(args.split(' ')).status().expect("it runs").success());
}

impl Running {
    /// Returns the `field` of the next event of this kind.
    pub(super) fn until(&self, event: &str, field: &str) -> String {
        let found = std::iter::repeat_with(|| self.next_event()).find(|it| it["event"] == event);
        found.and_then(|it| Some(it.get(field)?.as_str()?.to_owned())).expect("a text")
    }

    fn ask(&self, args: &[&str]) -> String {
        outcome(&[args, &["--socket", &self.socket()]].concat()).1
    }

    fn soon_says(&self, text: &str, expected: bool) {
        assert!((0..100).any(|_| self.ask(&["status"]).contains(text) == expected), "{text}");
    }
}

#[test]
fn an_agent_waits_for_its_address_and_follows_it() {
    if !is_in_namespace() {
        return;
    }
    let start = |name, bind| {
        Running::start(name, &["--bind", bind, "--seed", "10.1.0.1", "--insecure-plaintext"])
    };
    let (one, two, mut never) =
        (start("one", "10.1.0.1"), start("two", "10.2.0.0/24"), start("never", "eth9"));
    for agent in [&one, &two, &never] {
        agent.logged(&["Waiting until this host has an address"]);
    }
    for (agent, missing) in [(&two, "10.2.0.0/24"), (&never, "eth9")] {
        for command in [&["status"][..], &["wait", "one", "up", "--timeout", "0s"], &["leave"]] {
            let (code, _, text) = outcome(&[command, &["--socket", &agent.socket()]].concat());
            assert!(code == 69 && text.contains(missing) && !text.contains("systemctl"), "{text}");
        }
    }
    send(&never.child, Signal::SIGTERM);
    assert!(never.child.wait().expect("it ends").success());
    ip("addr add 10.1.0.1/32 dev lo");
    ip("addr add 10.2.0.1/32 dev lo");
    assert_eq!(one.until("up", "addr"), "10.2.0.1:16180");
    two.addr();
    two.soon_says("2 up", true);
    ip("addr del 10.2.0.1/32 dev lo");
    ip("addr add 10.2.0.2/32 dev lo");
    assert_eq!(one.until("address-changed", "addr"), "10.2.0.2:16180");
}

#[test]
fn an_agent_without_its_interface_is_ready_for_systemd_and_feeds_the_watchdog() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("notify");
    let systemd = UnixDatagram::bind(&path).expect("a free path");
    systemd.set_read_timeout(Some(LIMIT)).expect("a socket");
    // The watchdog is only for the process that `WATCHDOG_PID` names.
    let agent = agent("late", dir.path());
    let mut command = Command::new("sh");
    command.args(["-c", r#"WATCHDOG_PID=$$ exec "$0" "$@""#]);
    command.arg(agent.get_program()).args(agent.get_args());
    command.envs([("PHI_CONFIG", "/dev/null"), ("PHI_KEYS", "/nonexistent")]);
    command.env("NOTIFY_SOCKET", path).env("WATCHDOG_USEC", "100000");
    let _late = Running::spawn(command, dir, &["--bind", "late9"]);
    let next = || {
        let mut bytes = [0; 256];
        let length = systemd.recv(&mut bytes).expect("a notification");
        String::from_utf8_lossy(&bytes[..length]).into_owned()
    };
    let first = next();
    assert!(first.contains("READY=1") && first.contains("late9"), "{first}");
    assert_eq!([next(), next()], ["WATCHDOG=1\n"; 2]);
}

#[test]
fn an_agent_warns_if_its_watchdog_is_shorter_than_tolerate_pause() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut command = agent("one", dir.path());
    command.env("WATCHDOG_USEC", "10000000").env_remove("WATCHDOG_PID").env_remove("NOTIFY_SOCKET");
    let one = Running::spawn(command, dir, &["--tolerate-pause", "30s"]);
    let warning = one.logged(&["watchdog", "tolerate-pause"]);
    assert!(warning.contains("WatchdogSec to 35s or more"), "{warning}");
}

/// Method: one peer has only IPv6. The other has only IPv4, and its seed is a secondary address.
#[test]
fn by_default_an_agent_serves_both_families_at_its_own_addresses() {
    if !is_in_namespace_with(&[Need::Ipv6]) {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().display().to_string();
    assert_eq!(outcome(&["key", "new", "--keys", &path]).0, 0);
    let args = ["--keys", &path, "--state-dir", &path, "--socket", &format!("{path}/phi.sock")];
    let both = Running::spawn(program(&["run", "--name", "both"]), dir, &args);
    assert_eq!(both.addr(), "0.0.0.0:16180");
    for (name, ip, seed) in [("six", "[::1]", "::1"), ("four", "127.0.0.1", "127.0.0.9")] {
        let bind = format!("{ip}:7000");
        let peer = Running::start(name, &["--keys", &path, "--bind", &bind, "--seed", seed]);
        assert_eq!(both.until("up", "addr"), bind);
        assert_eq!(peer.until("up", "addr"), format!("{ip}:16180"));
        drop(peer);
        assert_eq!(
            both.until("down", "reason"),
            if super::HAS_REFUSALS { "refused" } else { "silent" }
        );
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs 127.0.0.9")]
fn a_seed_on_a_secondary_address_lists_itself_there() {
    let one = Running::start("one", &["--bind", "127.0.0.9:0"]);
    let addr = one.addr();
    let _two = Running::start("two", &["--seed", &addr]);
    one.until("up", "name");
    assert_eq!(one.member("one")["addr"], addr);
}

/// Method: the kernel translates the seed with connection tracking, as for a Kubernetes Service.
#[test]
fn a_member_behind_a_service_address_is_listed_under_its_own() {
    if !is_in_namespace_with(&[Need::Nftables]) {
        return;
    }
    ip("addr add 10.1.0.1/24 dev lo");
    ip("route add 10.96.0.1 dev lo");
    let rules = "table ip nat { chain output { type nat hook output priority -100; \
                 ip daddr 10.96.0.1 udp dport 16180 dnat to 10.1.0.1; }; }";
    assert!(Command::new("nft").arg(rules).status().expect("it runs").success());
    let agents = ["10.1.0.1", "10.1.0.2", "10.1.0.3"].map(|ip| {
        let args = ["--bind", ip, "--seed", "10.96.0.1", "--insecure-plaintext"];
        let agent = Running::start(ip, &args);
        agent.addr();
        (ip, agent)
    });
    for (_, agent) in &agents {
        agent.until("up", "name");
        agent.until("up", "name");
        for (ip, _) in &agents {
            let is_listed = || agent.member(ip)["addr"] == format!("{ip}:16180");
            assert!((0..100).any(|_| is_listed()), "{}", agent.ask(&["members"]));
        }
    }
}

/// Method: the other two agents stop, and this host gives up their addresses. Its firewall then
/// rejects datagrams to them as a router does: from an address that is not their destination.
#[test]
fn an_agent_behind_a_router_that_rejects_packets_is_cut_off() {
    if !is_in_namespace_with(&[Need::Nftables, Need::Ipv6]) {
        return;
    }
    ip("link add eth0 up type veth peer eth1");
    ip("link set eth1 up");
    let rules = "table inet router { chain output { type filter hook output priority 0; \
                 oifname eth0 udp dport 16180 reject; }; }";
    assert!(Command::new("nft").arg(rules).status().expect("it runs").success());
    for (network, prefix, flags) in [("10.1.0.", 24, ""), ("fd00::", 64, " nodad")] {
        let seed = format!("{network}1");
        let [(one, _), others @ ..] = [1, 2, 3].map(|number| {
            let host = format!("{network}{number}");
            ip(&format!("addr add {host}/{prefix} dev eth0{flags}"));
            let args = ["--bind", &host, "--seed", &seed, "--insecure-plaintext"];
            (Running::start(&format!("n{number}"), &args), host)
        });
        one.until("up", "name");
        one.until("up", "name");
        for (other, host) in &others {
            send(&other.child, Signal::SIGSTOP);
            ip(&format!("addr del {host}/{prefix} dev eth0"));
        }
        let mut events = std::iter::repeat_with(|| one.next_event());
        let verdict = events.find(|event| event["event"] == "cut-off" || event["event"] == "down");
        let verdict = verdict.expect("an event");
        assert_eq!(verdict["event"], "cut-off", "{verdict}");
    }
}

#[test]
fn a_seed_that_does_not_resolve_leaves_no_majority() {
    if is_in_namespace() {
        let one = Running::start("one", &["--seed", "no-host.invalid"]);
        one.addr();
        assert!(one.ask(&["members", "--json"]).contains("\"held\": false"));
    }
}

#[test]
fn absent_members_cause_a_warning_and_ephemeral_ones_leave() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    one.until("up", "name");
    for (flag, event, warns) in [("--ephemeral", "left", false), ("--log=info", "away", true)] {
        let other = Running::start(event, &["--seed", &seed, flag]);
        other.until("up", "name");
        send(&other.child, Signal::SIGTERM);
        one.until(event, "name");
        assert_eq!(one.ask(&["status"]).contains("count against the majority"), warns);
        assert!(!one.ask(&["status"]).contains("ephemeral"), "no host has been replaced");
    }
}

#[test]
fn long_host_names_work_and_are_not_cut_in_a_pipe() {
    let name = "a".repeat(253);
    let one = Running::start(&name, &[]);
    let (addr, short) = (one.addr(), format!("{name:.50}--32859a3ab65a"));
    let table = one.ask(&["members"]);
    assert!(table.contains(&short) && table.contains(&addr), "{table}");
    assert!(one.ask(&["status", &name]).contains(&short));
    let file = one.dir.path().join("phi.toml").display().to_string();
    fs::write(&file, format!("name = '{name}'")).expect("writable");
    assert!(outcome(&["check-config", &file]).1.contains(&short));
    assert_eq!(outcome(&["check-config", "--name", &(name + "a")]).0, 2);
}

/// Method: the file is a link to itself, which not even root can read.
#[test]
fn an_unreadable_file_is_never_replaced() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    for name in ["state.json", "members", "services.json"] {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join(name);
        symlink(name, &file).expect("writable");
        let two = Running::start_in(dir, name, &["--seed", &seed]);
        two.until("up", "name");
        two.ask(&["beat", "job"]);
        two.soon_says(&format!("cannot read {name}"), true);
        assert!(file.is_symlink());
    }
}

#[test]
fn as_root_the_state_stays_with_the_owner_of_its_directory() {
    let dir = tempfile::tempdir().expect("a directory");
    let state = dir.path().join("state");
    fs::create_dir(&state).expect("writable");
    if chown(&state, Some(65_534), None).is_ok() {
        let one = Running::start("one", &["--state-dir", &state.display().to_string()]);
        one.addr();
        assert_eq!(fs::metadata(state.join("state.json")).expect("written").uid(), 65_534);
    }
}

#[test]
fn a_failed_reload_is_a_problem_until_one_succeeds() {
    let keys = tempfile::tempdir().expect("a directory");
    let one = Running::start("one", &["--keys", &keys.path().display().to_string()]);
    one.addr();
    symlink("new.key", keys.path().join("new.key")).expect("writable");
    send(&one.child, Signal::SIGHUP);
    one.soon_says("new.key", true);
    fs::remove_file(keys.path().join("new.key")).expect("writable");
    send(&one.child, Signal::SIGHUP);
    one.soon_says("new.key", false);
}

/// Method: a network namespace does not show the limit, so a file takes its place.
#[test]
fn a_note_warns_before_the_members_fill_the_neighbour_table() {
    if !is_in_namespace() {
        return;
    }
    ip("addr add 10.1.0.1/24 dev lo");
    let sysctls = "/proc/sys/net/ipv4/neigh";
    let mounted = Command::new("mount").args(["-t", "tmpfs", "none", sysctls]).status();
    assert!(mounted.expect("it runs").success());
    fs::create_dir(format!("{sysctls}/default")).expect("writable");
    let [own, _others @ ..] = &["10.1.0.1", "10.1.0.2", "10.1.0.3", "10.1.0.4"].map(|ip| {
        Running::start(ip, &["--bind", ip, "--seed", "10.1.0.1", "--insecure-plaintext"])
    });
    super::lists::wait_for("all have met", || own.ask(&["status"]).contains("4 up"));
    for (limit, is_noted) in [("4\n", true), ("5\n", false), ("", false)] {
        fs::write(format!("{sysctls}/default/gc_thresh3"), limit).expect("writable");
        let (code, text, _) = outcome(&["status", "--socket", &own.socket()]);
        assert_eq!((code, text.contains("subnets need 3 of the")), (0, is_noted), "{text}");
    }
}
