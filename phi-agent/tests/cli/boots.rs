//! Goal: a disk that loses writes causes no failover, and no false alarm.
//!
//! Method: a directory in the place of a temporary file makes each write of that file fail.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use serde_json::{Map, Value};

use super::declared::{ask, serve, until, with_settings};
use super::lists::wait_for;
use super::*;

impl Running {
    fn break_disk(&self) {
        // The agent may be writing that file right now.
        wait_for("the obstacle", || fs::create_dir(self.dir.path().join("services.new")).is_ok());
    }

    /// Starts the next process, when this one has ended.
    fn start_again(mut self, name: &str, args: &[&str]) -> Self {
        self.child.wait().expect("it ends");
        let dir = std::mem::replace(&mut self.dir, tempfile::tempdir().expect("a directory"));
        Self::start_in(dir, name, args)
    }
}

#[test]
fn the_neighbours_keep_a_maintenance_that_the_disk_has_lost() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let _two = Running::start("two", &["--seed", &seed]);
    let status = Arc::new(AtomicU16::new(200));
    let settings = format!("[services.pg]\nport = {}\nhttp = '/'", serve(Arc::clone(&status)));
    let db = with_settings("db", &settings, &["--seed", &seed]);
    let (addr, config) = (db.addr(), db.dir.path().join("phi.toml").display().to_string());
    assert_eq!(ask(&one, "wait db/pg up --timeout 30s").0, 0);
    db.break_disk();
    assert_eq!(ask(&db, "leave --back-within 30m").0, 0);

    status.store(503, Ordering::Relaxed);
    let _db = db.start_again("db", &["--seed", &seed, "--bind", &addr, "--config", &config]);
    until(&one, |all| all.iter().any(|it| it["reason"] == "maintenance"));
    assert_eq!(ask(&one, "wait db/pg failed --timeout 4s").0, 75);
    status.store(200, Ordering::Relaxed);
    assert_eq!(ask(&one, "wait db/pg up --timeout 30s").0, 0);
    status.store(503, Ordering::Relaxed);
    assert_eq!(ask(&one, "wait db/pg failed --timeout 30s").0, 0);
}

#[test]
fn leave_fails_if_neither_the_disk_nor_a_neighbour_has_the_maintenance() {
    for (is_broken, expected) in [(false, 0), (true, 1)] {
        let alone = Running::start("alone", &[]);
        alone.addr();
        wait_for("the agent takes a report", || ask(&alone, "beat job --every 1h").0 == 0);
        if is_broken {
            alone.break_disk();
        }
        let (code, _, error) = ask(&alone, "leave --back-within 30m");
        assert_eq!((code, error.contains("the agent has stopped")), (expected, is_broken));
    }
}

/// Method: the disk has missed the only run of `new`, and the second run of `old`. The test
/// moves the deadline of its first run into the past.
#[test]
fn a_job_whose_deadline_the_disk_has_lost_is_unmonitored_until_it_runs() {
    let one = Running::start("one", &[]);
    let seed = one.addr();
    let mut db = Running::start("db", &["--seed", &seed]);
    let addr = db.addr();
    wait_for("the agent takes a report", || ask(&db, "beat old --every 1day").0 == 0);
    let file = db.dir.path().join("services.json");
    wait_for("the write", || file.exists());
    db.break_disk();
    assert_eq!(ask(&db, "beat old --every 1day").0, 0);
    assert_eq!(ask(&db, "beat new --every 1day").0, 0);
    wait_for("the problem", || ask(&db, "status").1.contains("cannot save"));
    assert_eq!(ask(&one, "wait db/new up --timeout 30s").0, 0);
    send(&db.child, Signal::SIGTERM);
    db.child.wait().expect("it ends");
    let mut saved: Vec<Map<String, Value>> =
        serde_json::from_slice(&fs::read(&file).expect("readable")).expect("JSON");
    saved.first_mut().expect("one job").insert("deadline_ms".to_owned(), 1.into());
    fs::write(&file, serde_json::to_vec(&saved).expect("JSON")).expect("writable");

    let db = db.start_again("db", &["--seed", &seed, "--bind", &addr]);
    until(&one, |all| all.len() == 2 && all.iter().all(|it| it["reason"] == "deadline-lost"));
    let (code, text, _) = ask(&one, "status");
    assert!(code == 4 && text.contains("SERVICE NOT WATCHED"), "{text}");
    assert_eq!(ask(&db, "beat new --every 1day").0, 0);
    assert_eq!(ask(&one, "wait db/new up --timeout 30s").0, 0);
}
