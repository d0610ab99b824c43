//! Goal: `phi` tells an operator the truth about each fault, on the other hosts and on the host
//! itself.
//!
//! Method: five real agents in network namespaces, one fault after the other. It needs root and a
//! minute:
//!
//! ```sh
//! cargo build -p phi-agent && cargo test -p phi-lab texts -- --ignored
//! ```

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

use crate::faults::filter::Filter;
use crate::faults::link::Cut;
use crate::names::{RunName, node_name};
use crate::net::Network;
use crate::programs::{Program, phi_socket};
use crate::requirements::{self, Interrupt};
use crate::results::AgentName;
use crate::stand::{Ground, Stand};

const NODES: u8 = 5;
/// The node with the fault, and the hosts that are asked about it.
const VICTIM: u8 = 4;
const OTHERS: [u8; 3] = [1, 2, 3];

/// The longest wait for an answer to become right.
const LIMIT: Duration = Duration::from_secs(30);

/// The agents' folders, and the program to ask them with.
struct Desk<'a> {
    phi: PathBuf,
    folder: &'a Path,
}

impl Desk<'_> {
    /// Returns the exit code of `phi` on the host `node`, and what it prints.
    fn ask(&self, node: u8, arguments: &[&str]) -> (Option<i32>, String) {
        let socket = phi_socket(&self.folder.join(node_name(node)));
        let mut command = Command::new(&self.phi);
        let output = command.args(arguments).arg("--socket").arg(socket).output().expect("it runs");
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8(text).expect("text"))
    }

    /// Waits until `phi` on the host `node` ends with `code` and prints all `words`.
    fn expect(&self, node: u8, arguments: &[&str], code: i32, words: &[&str]) {
        let start = Instant::now();
        loop {
            let (ended, text) = self.ask(node, arguments);
            if ended == Some(code) && words.iter().all(|words| text.contains(words)) {
                return;
            }
            assert!(start.elapsed() < LIMIT, "{arguments:?} on n{node}, not {words:?}: {text}");
            thread::sleep(Duration::from_millis(200));
        }
    }

    /// Waits until three other hosts give this reason why `subject` is down.
    fn expect_down(&self, subject: u8, reason: &str) {
        let name = node_name(subject);
        let words = [&format!("{name}  DOWN since "), "Why   ", reason];
        for node in OTHERS {
            self.expect(node, &["status", &name], 4, &words);
        }
    }

    /// Does the same for the victim. On its own host, `phi` must end with `code` and say `own`.
    fn check(&self, reason: &str, code: i32, own: &str) {
        self.expect_down(VICTIM, reason);
        self.expect(VICTIM, &["status"], code, &[own]);
    }
}

#[test]
#[ignore = "needs root, network namespaces and a minute"]
fn as_root_operators_get_the_right_reason_for_each_fault() {
    requirements::check().expect("root, and all programs");
    // The agent is in `target/debug`, and this test is somewhere below that folder.
    let test = env::current_exe().expect("Linux");
    let mut places = test.ancestors().map(|folder| folder.join("phi"));
    let phi = places.find(|path| path.is_file()).expect("cargo build -p phi-agent");
    let program = Program::find(AgentName::Phi, Some(&phi)).expect("a program");
    let folder = tempfile::tempdir().expect("a folder");
    let mut network = Network::new(RunName::own(), 1).expect("a bridge");
    network.grow(NODES).expect("links");
    let interrupt = Interrupt::install().expect("signals");
    let ground = Ground {
        network: &network,
        program: &program,
        folder: folder.path(),
        interrupt: &interrupt,
        settle: Duration::from_secs(2),
        short: true,
    };
    let mut stand = Stand::new(&ground, NODES);
    let desk = Desk { phi, folder: folder.path() };
    assert!(stand.meet().expect("they run"), "the agents find each other");
    for node in OTHERS {
        desk.expect(node, &["status"], 0, &["All is well: 5 up"]);
    }
    let back = |stand: &mut Stand<'_>| assert!(stand.wait_for_view(LIMIT).expect("they run"));
    let signal = |stand: &mut Stand<'_>, signal| {
        stand.agent(VICTIM).and_then(|agent| agent.signal(signal)).expect("it runs");
    };

    let silent = "silent: host down, cut off or blocked";
    let hears_none = "this host hears no other member";
    let deaf = Filter::Deaf(VICTIM).apply(&network).expect("nftables");
    desk.check("does not hear the others", 3, hears_none);
    drop(deaf);
    back(&mut stand);
    let mute = Filter::Mute(VICTIM).apply(&network).expect("nftables");
    desk.check(silent, 3, "the others do not hear this host");
    drop(mute);
    back(&mut stand);
    let cut = Cut::new(&network, VICTIM).expect("a link");
    desk.check(silent, 3, hears_none);
    drop(cut);
    back(&mut stand);

    // The hang must not come just before the deafness. A member that has stalled and then answers
    // no more looks overloaded, and its observers wait up to a minute for it.
    signal(&mut stand, Signal::SIGSTOP);
    desk.check("the host answers, but the agent hangs", 69, "did not respond");
    signal(&mut stand, Signal::SIGCONT);
    back(&mut stand);

    signal(&mut stand, Signal::SIGKILL);
    let refused = "port refused: the host is up, but the agent has stopped";
    desk.check(refused, 69, "no agent answers");
    let (code, said) = desk.ask(NODES, &["leave", "--back-within", "1s"]);
    assert_eq!(code, Some(0), "{said}");
    desk.expect_down(NODES, "not back in time");
}
