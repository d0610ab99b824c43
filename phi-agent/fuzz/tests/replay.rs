//! Goal: every input that the fuzzer has ever kept passes, with any compiler and without the
//! fuzzer.

use std::path::Path;

use phi_agent_fuzz::{TARGETS, Target};

/// Runs all files in the corpus of a target, and prints the name of each one first.
fn replay(target: &str, run: Target) {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(target);
    let files = std::fs::read_dir(&dir).expect("the corpus is committed");
    let mut inputs: Vec<_> = files.map(|file| file.expect("it was listed").path()).collect();
    inputs.sort();
    assert!(inputs.len() >= 10, "{}: only {} inputs", dir.display(), inputs.len());
    for input in inputs {
        println!("{}", input.display());
        run(&std::fs::read(&input).expect("it was listed"));
    }
}

/// Method: replays the corpus of each target.
#[test]
fn agents_keep_their_promises() {
    for (target, run) in TARGETS {
        replay(target, run);
    }
}

/// Goal: damage reaches the fields of a record, because the intact one is legal.
#[test]
fn the_record_for_damage_is_legal() {
    assert!(phi_agent_fuzz::is_record_understood());
}
