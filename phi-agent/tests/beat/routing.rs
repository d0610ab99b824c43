//! Goal: the list to route by follows real servers, and the tutorial's client follows that list.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use nix::sys::signal::Signal::SIGTERM;

use super::host::{Host, Run, send, until};
use crate::launcher::PHI;
use crate::needs::Need;

/// Feeds its watchdog, if it has one, and goes on after SIGTERM until it reads a line.
const DRAINS: &str = "
import os, select, signal, socket
signal.signal(signal.SIGTERM, signal.SIG_IGN)
print('ready', flush=True)
name = os.environ.get('NOTIFY_SOCKET', '').replace('@', '\\0')
while not select.select([0], [], [], 0.1)[0]:
    if name: socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b'WATCHDOG=1', name)
";

fn list(host: &Host, flags: &str) -> String {
    let output = host.phi(&format!("available /job {flags}")).output().expect("it runs");
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn a_server_that_drains_is_out_without_an_alarm() {
    if Need::Python3.is_missing() {
        return;
    }
    for flags in ["", "--grace 1s", "--grace 1s --watchdog"] {
        let host = Host::start();
        let mut beat = host.beat(&format!("--every 100ms {flags} -- python3 -c"), DRAINS);
        assert_eq!(beat.line(), "ready");
        until("it is listed", || list(&host, "").contains("db"));
        // On a busy machine, the start itself can be overdue.
        let before = host.history().len();
        send(beat.pid(), SIGTERM);
        until("it is out", || list(&host, "").contains("None"));
        host.stays("unknown");
        assert_eq!(host.code("status"), 0, "{flags}");
        beat.say("end");
        host.until("ended");
        assert_eq!(host.history().split_off(before), ["ended"], "{flags}");
    }
}

#[test]
fn a_floor_lists_a_failed_check_until_its_port_closes() {
    let host = Host::start();
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = server.local_addr().expect("bound").port();
    let follower = Run::start(&mut host.phi("available /job --floor 50 -f --exec true"));
    let _beat = host.beat(&format!("--every 100ms --port {port} --while"), "test ! -e sick");
    follower.warning(&format!("entered the list: db (127.0.0.1:{port})"));
    fs::write(host.dir.path().join("sick"), "").expect("writable");
    follower.warning("below the floor");
    host.until("failed");
    until("the table says so", || list(&host, "--floor 50").contains("BELOW THE FLOOR"));
    until("it needs the floor", || list(&host, "").contains("None"));
    drop(server);
    follower.warning("left the list: db");
    assert_eq!(
        ["--floor 50", "/job --floor 101"].map(|flags| host.code(&format!("available {flags}"))),
        [2, 2]
    );
}

#[test]
#[cfg(all(target_os = "linux", not(phi_portable)))]
fn a_closed_port_and_a_maintenance_take_a_running_program_out_with_a_reason() {
    let host = Host::start();
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let addr = server.local_addr().expect("bound");
    let follower = Run::start(&mut host.phi("available /job -f --exec true"));
    let _beat = host.beat(&format!("--port {} -- sleep", addr.port()), "600");
    follower.warning("entered the list");
    host.stays("up"); // meanwhile, the agent finds the port open
    drop(server);
    follower.warning(&format!("left the list: db ({addr}): its port refuses connections"));
    host.stays("up");
    let _server = TcpListener::bind(addr).expect("it is still free");
    follower.warning("entered the list");
    assert_eq!(host.code("beat job --back-within 1h"), 0);
    follower.warning(&format!("left the list: db ({addr}): it is in maintenance"));
}

/// Returns all that a command prints: first its standard output, and then its standard error.
fn said(host: &Host, command: &str) -> [String; 2] {
    let output = host.phi(command).output().expect("it runs");
    [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("text"))
}

#[test]
#[cfg(all(target_os = "linux", not(phi_portable)))]
fn a_restarted_server_waits_for_its_port_and_the_commands_say_so() {
    let host = Host::start();
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let addr = server.local_addr().expect("bound");
    let flags = format!("--port {} -- sleep", addr.port());
    let first_run = host.beat(&flags, "600");
    host.until("up");
    host.stays("up"); // meanwhile, the agent finds the port open
    assert!(!said(&host, "status")[0].contains("Refuses"));
    assert_eq!(said(&host, "available /job")[1], "");
    send(first_run.pid(), SIGTERM);
    host.until("ended");
    drop(server);

    let _second_run = host.beat(&flags, "600");
    host.until("up");
    let why = "phi: left out: db: its port refuses connections\n";
    assert_eq!(said(&host, "available /job"), ["None is available.\n", why]);
    let [json, errors] = said(&host, "available /job --json");
    assert!(!json.contains("left_out") && errors.is_empty(), "{json}{errors}");
    for command in ["status", "status db", "status db/job"] {
        assert!(said(&host, command)[0].contains("Refuses connections: db/job"), "{command}");
        assert_eq!(host.code(command), 0, "{command}");
    }
    let _server = TcpListener::bind(addr).expect("it is still free");
    until("it is listed", || list(&host, "").contains("db"));
}

/// Method: to the agent, a port without a server is the same as one that a firewall rejects.
#[test]
#[cfg(all(target_os = "linux", not(phi_portable)))]
fn a_server_that_its_agent_cannot_reach_is_listed_after_the_advised_command() {
    let host = Host::start();
    let server = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = server.local_addr().expect("bound").port();
    let _run = host.beat(&format!("--port {port} -- sleep"), "600");
    host.until("up");
    host.stays("up"); // meanwhile, the agent finds the port open
    drop(server);
    until("it is left out", || !list(&host, "").contains("db"));

    let [status, _] = said(&host, "status");
    let advice = status.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(advice.contains("firewall") && advice.contains("phi beat NAME --forget"), "{advice}");
    assert_eq!(host.code("beat job --forget"), 0);
    until("it is listed", || list(&host, "").contains("db"));
    host.stays("up");
    assert!(list(&host, "").contains("db"));
}

#[test]
fn the_commands_say_which_server_of_a_pattern_flaps() {
    let host = Host::start();
    for name in ["job-2", "job-3"] {
        assert_eq!(host.code(&format!("beat {name} --every 1h")), 0);
    }
    let follower = Run::start(&mut host.phi("available /job-* -f --exec true"));
    follower.warning("db/job-3");
    let is_first = |state: &str| said(&host, "status db/job-1")[0].contains(state);
    for _ in 0..3 {
        assert!(!said(&host, "status")[0].contains("Flaps"));
        // Only the crash of a run that was up counts as an outage.
        let mut run = Run::start(host.phi("beat job-1 -- sh -c").arg("read line; exit 1"));
        until("it is up", || is_first("job-1  up"));
        run.say("crash");
        assert_eq!(run.end().code(), Some(1));
        until("it is down", || is_first("job-1  DOWN"));
    }
    assert_eq!(host.code("beat job-1 --every 1h"), 0);
    until("it is up", || is_first("job-1  up"));
    follower.warning("left the list: db/job-1");
    let [table, why] = said(&host, "available /job-*");
    assert!(table.contains("db/job-2") && !table.contains("job-1"), "{table}");
    assert_eq!(why, "phi: left out: db/job-1: it flaps\n");
    assert!(said(&host, "status")[0].contains("Flaps: db/job-1"));
    assert!(said(&host, "services")[0].contains("it flaps"));
    for command in
        ["services /job-*", "status /job-*", "wait /job-* up", "events /job-*", "beat job-*"]
    {
        assert!(said(&host, command)[1].contains("takes no pattern"), "{command}");
    }
}

#[test]
fn the_client_of_the_tutorial_runs_as_printed() {
    if Need::Python3.is_missing() {
        return;
    }
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/start/tutorial.md");
    let page = fs::read_to_string(page).expect("text");
    let block = page.split("```").find_map(|block| block.strip_prefix("python"));
    let host = Host::start();
    let programs = Path::new(PHI).parent().expect("a directory").display();
    let path = format!("{programs}:{}", std::env::var("PATH").expect("it is set"));
    let mut python = host.command("python3");
    let client = Run::start(python.args(["-uc", block.expect("Python")]).env("PATH", path));
    assert_eq!(client.line(), "Send requests to []");
    assert_eq!(host.code("beat web --every 1h --port 8080"), 0);
    assert_eq!(client.line(), "Send requests to [('127.0.0.1', 8080)]");
    assert_eq!(host.code("beat web --back-within 1h"), 0);
    assert_eq!(client.line(), "Send requests to []");
}
