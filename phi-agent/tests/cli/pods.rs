//! Goal: an agent works under the conditions of a Kubernetes pod.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use super::hosts::{ip, is_in_namespace};
use super::{Running, outcome};

fn shell(dir: &Path, script: &str) {
    let status = Command::new("sh").args(["-ec", script]).current_dir(dir).status();
    assert!(status.expect("it runs").success(), "{script}");
}

/// Method: build and change the volume as a kubelet does, with its default modes.
#[test]
fn a_secret_volume_is_read_and_followed_but_an_open_directory_is_refused() {
    if !is_in_namespace() {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    let path = |name| dir.path().join(name).display().to_string();
    let deliver = |version: u8, key: &str| {
        let file = format!("..{version}/1.key");
        let write = format!("cd open; mkdir ..{version}; echo {key} >{file}; chmod 644 {file}");
        let link = format!("ln -s ..{version} ..new; mv -T ..new ..data; ln -sf ..data/1.key");
        shell(dir.path(), &format!("{write}; {link}"));
    };
    let is_refused = |name| outcome(&["check-config", "--keys", &path(name)]).2.contains("can add");
    shell(dir.path(), "mkdir -m 1777 open keys; mount --bind -o ro open keys");
    assert!(is_refused("keys"), "systemd, too, shows an open folder as read-only");
    deliver(1, &format!("phikey1::{}=", "A".repeat(43)));
    assert!(is_refused("open"));
    let agent = Running::start("one", &["--keys", &path("keys")]);
    agent.addr();
    deliver(2, "damaged");
    agent.logged(&["nothing changes", "1.key"]);
    deliver(3, "phikey1::AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=");
    agent.logged(&["seals=50201d52"]);
    shell(dir.path(), "umount -l keys");
}

#[test]
fn probes_pass_without_a_majority() {
    if !is_in_namespace() {
        return;
    }
    let one = Running::start("one", &["--metrics", "127.0.0.1:16181"]);
    let two = Running::start("two", &["--seed", &one.addr()]);
    one.until("up", "name");
    drop(two);
    one.until("down", "name");
    for (path, part) in [("metrics", "majority_held 0"), ("healthz", " 200 "), ("readyz", " 200 ")]
    {
        let (mut port, mut answer) =
            (TcpStream::connect("127.0.0.1:16181").expect("open"), String::new());
        write!(port, "GET /{path} HTTP/1.0\r\n\r\n").expect("open");
        port.read_to_string(&mut answer).expect("text");
        assert!(answer.contains(part), "{answer}");
    }
}

/// Method: the lowest 250 addresses are on a link where no host answers. 50 lead to an agent.
#[test]
fn a_seed_name_may_have_hundreds_of_dead_addresses() {
    if !is_in_namespace() {
        return;
    }
    ip("link add near up type veth peer far");
    ip("link set far up");
    ip("addr add 10.1.1.1/16 dev near");
    ip("addr add 10.2.0.1/24 dev lo");
    let dir = tempfile::tempdir().expect("a directory");
    let lines = |net, count| (1..=count).map(move |host| format!("10.{net}.0.{host} all.test\n"));
    let hosts: String = lines(1, 250).chain(lines(2, 50)).collect();
    fs::write(dir.path().join("hosts"), hosts).expect("writable");
    shell(dir.path(), "mount --bind hosts /etc/hosts");
    let one = Running::start("one", &["--bind", "0.0.0.0", "--insecure-plaintext"]);
    one.addr();
    let args = ["--bind", "10.1.1.1:7000", "--seed", "all.test", "--insecure-plaintext"];
    assert_eq!(Running::start("two", &args).until("up", "name"), "one");
}
