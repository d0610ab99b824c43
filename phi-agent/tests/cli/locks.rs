//! Goal: an agent that cannot have its socket or its state directory names the file in its way, and
//! never advises removing the lock of an agent that runs.

use std::os::unix::fs::chown;
use std::path::PathBuf;

use nix::unistd::User;

use super::*;

const ROOT: u32 = 0;
const OTHER: u32 = 65_534;

/// A directory for one socket, in which all users can run a copy of the program.
struct Place(TempDir);

impl Place {
    fn new() -> Self {
        let place = Self(tempfile::tempdir().expect("a directory"));
        fs::set_permissions(place.0.path(), fs::Permissions::from_mode(0o777)).expect("its own");
        // If this process wrote the copy, the children of other tests could hold it open.
        let installed = Command::new("install").arg(PHI).arg(place.path("phi")).status();
        assert!(installed.expect("a part of Debian").success());
        place
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Starts an agent that shares only the socket with the agents of other users.
    fn start(&self, user: u32) -> Running {
        self.start_with(user, "phi.sock", &user.to_string())
    }

    fn start_with(&self, user: u32, socket: &str, state_dir: &str) -> Running {
        let mut command = Command::new(self.path("phi"));
        command.env_clear().env("PHI_CONFIG", "/dev/null").env("PHI_KEYS", "/nonexistent");
        command.args(["run", "--bind", "127.0.0.1:0", "--socket"]).arg(self.path(socket));
        command.arg("--state-dir").arg(self.path(state_dir));
        Running::of(command.uid(user).gid(user), tempfile::tempdir().expect("a directory"))
    }

    /// Returns why an agent of `user` does not start.
    fn refusal(&self, user: u32) -> String {
        let mut agent = self.start(user);
        let why = agent.logged(&["phi: "]);
        assert_eq!(agent.child.wait().expect("it ends").code(), Some(1), "{why}");
        why
    }
}

fn stop(mut agent: Running) {
    send(&agent.child, Signal::SIGTERM);
    assert!(agent.child.wait().expect("it ends").success());
}

#[test]
#[ignore = "needs root"]
fn as_root_a_start_names_the_agent_or_the_lock_of_another_user() {
    let place = Place::new();
    let service = place.start(OTHER);
    service.addr();
    let why = place.refusal(ROOT);
    assert!(why.contains(&format!("process {} already serves", service.child.id())), "{why}");
    assert!(!why.contains("remove"), "{why}");

    stop(service);
    let owner = User::from_uid(OTHER.into()).expect("readable").expect("a part of Debian").name;
    let why = place.refusal(ROOT);
    assert!(why.contains(&format!("phi.sock.lock: it belongs to the user {owner}")), "{why}");
    assert!(why.contains("systemctl start phi") && !why.contains("as that user"), "{why}");
    place.start(OTHER).addr();
}

/// Method: remove the lock as the systemd unit does.
#[test]
#[ignore = "needs root"]
fn as_root_an_agent_keeps_its_socket_even_without_its_lock() {
    let place = Place::new();
    let by_hand = place.start(ROOT);
    by_hand.addr();
    let why = place.refusal(OTHER);
    assert!(why.contains("phi.sock.lock: it belongs to the user root"), "{why}");
    assert!(!why.contains("remove"), "{why}");

    fs::remove_file(place.path("phi.sock.lock")).expect("it exists");
    let why = place.refusal(OTHER);
    assert!(why.contains("phi.sock: it belongs to the user root; stop"), "{why}");
    stop(by_hand);
    place.start(OTHER).addr();
}

#[test]
#[ignore = "needs root"]
fn as_root_the_state_directory_of_another_users_agent_is_refused() {
    let place = Place::new();
    let service = place.start_with(OTHER, "service.sock", "state");
    service.addr();
    let identity = || fs::read_to_string(place.path("state/state.json")).expect("written");
    let before = identity();
    let mut by_hand = place.start_with(ROOT, "by-hand.sock", "state");
    by_hand.logged(&["state is in use by another agent"]);
    assert_eq!(by_hand.child.wait().expect("it ends").code(), Some(1));
    assert_eq!(identity(), before);

    stop(service);
    let by_hand = place.start_with(ROOT, "by-hand.sock", "state");
    by_hand.addr();
    place.start_with(OTHER, "service.sock", "state").logged(&["state is in use by another agent"]);
}

#[test]
#[ignore = "needs root"]
fn as_root_an_unreadable_lock_of_the_state_directory_is_no_obstacle() {
    let place = Place::new();
    let service = place.start_with(OTHER, "phi.sock", "state");
    service.addr();
    stop(service);
    chown(place.path("state/lock"), Some(ROOT), Some(ROOT)).expect("root");
    place.start_with(OTHER, "phi.sock", "state").addr();
}

#[test]
fn a_lock_that_cannot_be_opened_is_named() {
    let dir = tempfile::tempdir().expect("a directory");
    fs::create_dir(dir.path().join("phi.sock.lock")).expect("writable");
    let Output { status, stderr, .. } = agent("one", dir.path()).output().expect("it runs");
    let why = String::from_utf8(stderr).expect("text");
    assert!(status.code() == Some(1) && why.contains("phi.sock.lock: Is a directory"), "{why}");
}
