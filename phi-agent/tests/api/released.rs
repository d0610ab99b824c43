//! Goal: the key, the settings and the state of released versions still work.
//!
//! Method: `tests/released` has the files. No test writes them.
#![expect(clippy::expect_used, reason = "a file that does not open must stop the test")]

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use phi_node::internal::driver::{Agent, Control, Options};

use super::agents::{options, start, until_up};
use crate::launcher;

#[test]
fn settings_and_key_of_b5d95de_are_accepted() {
    let key = include_str!("../released/b5d95de/test.key");
    assert_accepted(key, include_str!("../released/b5d95de/phi.toml"), 29);
}

#[test]
fn settings_and_key_of_4bf7314_are_accepted() {
    let key = include_str!("../released/4bf7314/test.key");
    assert_accepted(key, include_str!("../released/4bf7314/phi.toml"), 31);
}

#[test]
fn settings_and_key_of_d2b94f3_are_accepted() {
    let key = include_str!("../released/d2b94f3/test.key");
    assert_accepted(key, include_str!("../released/d2b94f3/phi.toml"), 33);
}

#[test]
fn settings_and_key_of_10f3fe9_are_accepted() {
    let key = include_str!("../released/10f3fe9/test.key");
    assert_accepted_with_service(key, include_str!("../released/10f3fe9/phi.toml"));
}

#[test]
fn settings_and_key_of_349287f_are_accepted() {
    let key = include_str!("../released/349287f/test.key");
    assert_accepted_with_service(key, include_str!("../released/349287f/phi.toml"));
}

#[test]
fn settings_and_key_of_605e3dd_are_accepted() {
    let key = include_str!("../released/605e3dd/test.key");
    assert_accepted_with_service(key, include_str!("../released/605e3dd/phi.toml"));
}

#[test]
fn settings_and_key_of_7c8afa5_are_accepted() {
    let key = include_str!("../released/7c8afa5/test.key");
    assert_accepted_with_service(key, include_str!("../released/7c8afa5/phi.toml"));
}

#[test]
fn settings_and_key_of_3d4c99b_are_accepted() {
    let key = include_str!("../released/3d4c99b/test.key");
    assert_accepted_with_service(key, include_str!("../released/3d4c99b/phi.toml"));
}

#[test]
fn settings_and_key_of_46e4bab_are_accepted() {
    let key = include_str!("../released/46e4bab/test.key");
    assert_accepted_with_service(key, include_str!("../released/46e4bab/phi.toml"));
}

#[test]
fn settings_and_key_of_ed8ff7f_are_accepted() {
    let key = include_str!("../released/ed8ff7f/test.key");
    assert_accepted_with_service(key, include_str!("../released/ed8ff7f/phi.toml"));
}

#[test]
fn settings_and_key_of_54e8a3e_are_accepted() {
    let key = include_str!("../released/54e8a3e/test.key");
    assert_accepted_with_service(key, include_str!("../released/54e8a3e/phi.toml"));
}

#[test]
fn settings_and_key_of_9c39669_are_accepted() {
    let key = include_str!("../released/9c39669/test.key");
    assert_accepted_with_job(key, include_str!("../released/9c39669/phi.toml"));
}

#[test]
fn settings_and_key_of_f12c8fc_are_accepted() {
    let key = include_str!("../released/f12c8fc/test.key");
    assert_accepted_with_job(key, include_str!("../released/f12c8fc/phi.toml"));
}

#[test]
fn settings_and_key_of_dc40637_are_accepted() {
    let key = include_str!("../released/dc40637/test.key");
    assert_accepted_with_job(key, include_str!("../released/dc40637/phi.toml"));
}

#[test]
fn settings_and_key_of_b7207db_are_accepted() {
    let key = include_str!("../released/b7207db/test.key");
    assert_accepted_with_job(key, include_str!("../released/b7207db/phi.toml"));
}

/// Method: the sample also has the table of a job.
fn assert_accepted_with_job(key: &str, sample: &str) {
    let (settings, job) = sample.split_once("#[services.backup]\n").expect("a job");
    assert_accepted_with_service(key, settings.rsplit_once("\n\n").expect("a comment").0);
    let job = job.replace('#', "").trim().replace('\n', ", ");
    assert_accepted(key, &format!("#services.backup = {{ {job} }}"), 1);
}

/// Method: the sample ends with the table of a service, whose lines are legal only together.
fn assert_accepted_with_service(key: &str, sample: &str) {
    let (settings, table) = sample.split_once("#[services.web]\n").expect("a table");
    let table = table.replace('#', "").trim().replace('\n', ", ");
    assert_accepted(key, &format!("{settings}#services.web = {{ {table} }}"), 34);
}

/// Method: switch on each line of the released sample in turn, with the released key.
fn assert_accepted(text: &str, sample: &str, settings: usize) {
    let dir = tempfile::tempdir().expect("a directory");
    let (key, file) = (dir.path().join("1.key"), dir.path().join("phi.toml"));
    fs::write(&key, text).expect("writable");
    fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).expect("its own");
    let lines = sample.lines().filter_map(|line| line.strip_prefix('#'));
    let lines: Vec<_> = lines.filter(|line| line.starts_with(char::is_alphabetic)).collect();
    assert_eq!(lines.len(), settings);
    for line in lines {
        let is_of_normal =
            ["window", "min-std", "acceptable"].iter().any(|key| line.starts_with(key));
        let model = if is_of_normal { "model = \"normal\"" } else { "" };
        fs::write(&file, format!("{line}\n{model}")).expect("writable");
        let mut command = Command::new(launcher::PHI);
        // This address is refused without a key. The seed spares a look-up of the sample's names.
        command.env_clear().args(["check-config", "--bind", "0.0.0.0", "--seed", "127.0.0.1"]);
        command.arg(&file).arg("--keys").arg(dir.path());
        let output = command.output().expect("it runs");
        assert!(output.status.success(), "{line}: {output:?}");
    }
}

/// Method: 0e5c395 wrote the same `state.json` as b5d95de, and one address per line in `members`.
#[tokio::test]
async fn state_of_0e5c395_is_taken_from_its_default_directory() {
    let other = start("other", None);
    let home = tempfile::tempdir().expect("a directory");
    let old = home.path().join("phi-agent");
    let state = include_str!("../released/b5d95de/state.json");
    fs::create_dir(&old).expect("writable");
    fs::write(old.join("state.json"), state).expect("writable");
    fs::write(old.join("members"), format!("{}\n", other.handle().local_addr())).expect("writable");
    let state_dir = Some(home.path().join("phi"));
    let agent = Agent::start(Options { state_dir, ..options("own", None) }).expect("it starts");
    until_up(&Control::of(&agent), 1).await;
    let identity = agent.handle().observe().await.expect("it runs").node.config.identity;
    assert!(state.contains(&identity.id.to_string()));
    assert_eq!(identity.incarnation.start, 2);
}
