//! Goal: the tables in `docs` are what the program prints today.
//!
//! Method: the test prints them again and compares. To accept new output, run this test with
//! `PHI_ACCEPT_BEHAVIOUR=1`, and commit the files with the change that explains them.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use phi_node::sim::faults;

const FAULTS: &str = "\
# Faults of the simulator

A scenario file can contain these faults. `phi simulate --list` prints the same list.
[simulator.md](simulator.md) explains how to write a scenario. *The end* is the end of the fault.

| fault | what happens |
|---|---|
";

/// Compares text with a committed file, or writes the file if `PHI_ACCEPT_BEHAVIOUR` is set.
pub(crate) fn compare(file: &str, now: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    if std::env::var_os("PHI_ACCEPT_BEHAVIOUR").is_some() {
        fs::write(&path, now).expect("the file can be written");
        return;
    }
    let committed = fs::read_to_string(&path).expect("the file is committed");
    let new: Vec<_> = now.lines().filter(|line| !committed.lines().any(|l| l == *line)).collect();
    let (count, all) = (new.len(), now.lines().count());
    assert!(now == committed, "{file}: {count} of {all} lines are new:\n{}", new.join("\n"));
}

#[test]
fn the_list_of_faults_is_up_to_date() {
    let mut text = FAULTS.to_owned();
    for fault in faults() {
        writeln!(text, "| `{}` | {} |", fault.name, fault.meaning).expect("memory");
    }
    compare("../docs/design/faults.md", &text);
}
