//! Goal: the source keeps its shape. Files and functions are small, each file states its purpose,
//! and modules import only from lower floors.
//!
//! Method: read the source as plain text, with the standard library only. The compiler and clippy
//! check the rest.
#![expect(clippy::expect_used, reason = "the sources are readable")]

use std::fs;
use std::path::{Path, PathBuf};

const FUNCTION_LINES_MAX: usize = 70;
const LINE_COLUMNS_MAX: usize = 100;

/// Text that no file may contain. Each entry is split in two, so that this file does not contain it
/// either.
const BANNED: [(&str, &str); 7] = [
    ("TO", "DO"),
    ("FIX", "ME"),
    ("todo", "!("),
    ("unimplemented", "!("),
    ("/wo", "rk/"),
    ("/ho", "me/"),
    ("index.crates", ".io"),
];

/// The floors of `phi-core`, lowest first. A file may import only from its own floor and from lower
/// ones.
const CORE: &[&[&str]] = &[
    &["time", "phi", "error"],
    &["clock", "heartbeat", "sequence"],
    &["model"],
    &["ported", "detector"],
    &["snapshot", "peers"],
];
const AGENT: &[&[&str]] = &[
    &["ident"],
    &["wire"],
    &["seal"],
    &["proto"],
    &["driver", "sim"],
    &["api"],
    &["settings"],
    &["cli"],
];
/// The floors inside the protocol.
const PROTO: &[&[&str]] = &[
    &["pace", "state"],
    &["change", "config"],
    &["io"],
    &["local"],
    &["watch"],
    &["roster"],
    &["rules"],
    &["node"],
];
/// The floors inside the simulator.
const SIM: &[&[&str]] = &[
    &["dice", "host_clock", "place", "history", "run_hash"],
    &["network", "process"],
    &["fault", "facts", "truth", "host", "liar"],
    &["scenario"],
    &["checkers", "outcome"],
    &["world"],
    &["measure"],
];
/// The floors of the laboratory.
const LAB: &[&[&str]] = &[
    &["results", "names", "tool", "clock", "machine", "requirements"],
    &["net", "events", "leftovers", "metric"],
    &["programs", "api"],
    &["agent", "helper"],
    &["faults", "measure"],
    &["judge", "goals"],
    &["table", "features", "stand"],
    &["scenarios", "texts"],
    &["campaign"],
    &["command", "roles"],
    &["main"],
];
/// Imports from a higher floor that are allowed. `error` names a limit, and `model` only lists what
/// the tests need.
const ALLOWED_UP: [(&str, &str); 2] =
    [("phi-core/src/error.rs", "ported"), ("phi-core/src/model/mod.rs", "snapshot")];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("a workspace").to_owned()
}

/// Returns all Rust files below `dir`, with their text.
fn sources(dir: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(&dir).expect("readable").map(|entry| entry.expect("readable")) {
            let path = entry.path();
            let name = entry.file_name();
            if path.is_dir() && name != "target" && !name.to_string_lossy().starts_with('.') {
                dirs.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("text");
                found.push((path.strip_prefix(root()).expect("inside").to_owned(), text));
            }
        }
    }
    found.sort();
    assert!(!found.is_empty(), "{} contains no Rust files", dir.display());
    found
}

fn production(text: &str) -> &str {
    text.split("\n#[cfg(test)]\nmod ").next().unwrap_or(text)
}

/// Returns the first line and the length of each function. A function ends at the closing brace
/// with the same indentation as its `fn`.
fn function_lengths(text: &str) -> Vec<(String, usize)> {
    let lines: Vec<&str> = text.lines().collect();
    let starts = lines.iter().enumerate().filter(|(_, line)| {
        let words: Vec<&str> = line.split_whitespace().collect();
        let place = words.iter().position(|word| *word == "fn");
        place.is_some_and(|place| {
            words.iter().take(place).all(|word| {
                ["pub", "const", "async", "extern"].iter().any(|known| word.starts_with(known))
            })
        })
    });
    starts
        .filter_map(|(start, line)| {
            let indent = line.len() - line.trim_start().len();
            let close = format!("{}}}", " ".repeat(indent));
            let mut rest = lines.iter().skip(start);
            let head = rest.clone().find(|line| line.ends_with(['{', ';', '}']))?;
            if head.ends_with(';') {
                return None; // a declaration in a trait has no body
            }
            let length = rest.position(|line| *line == close)?;
            Some((line.trim().to_owned(), length + 1))
        })
        .collect()
}

fn floor(floors: &[&[&str]], name: &str) -> Option<usize> {
    floors.iter().position(|floor| floor.contains(&name))
}

/// Returns the modules that a file imports by `prefix`.
fn imports(text: &str, prefix: &str) -> Vec<String> {
    let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code: String = code.collect::<Vec<_>>().join("\n");
    let word = |rest: &str| -> String {
        rest.chars().take_while(|c| c.is_ascii_alphanumeric() || *c == '_').collect()
    };
    code.split(prefix).skip(1).map(word).filter(|word| !word.is_empty()).collect()
}

/// Returns a message for each import from a higher floor.
fn upward_imports(
    files: &[(PathBuf, String)],
    src: &str,
    prefix: &str,
    floors: &[&[&str]],
) -> Vec<String> {
    let mut found = Vec::new();
    for (path, text) in files.iter().filter(|(path, _)| path.starts_with(src)) {
        let below = path.strip_prefix(src).expect("inside");
        let own = below.components().next().expect("a file").as_os_str().to_string_lossy();
        let own = own.trim_end_matches(".rs");
        let Some(mine) = floor(floors, own) else { continue };
        for other in imports(production(text), prefix) {
            let path = path.display().to_string();
            let allowed = ALLOWED_UP.contains(&(path.as_str(), other.as_str()));
            let up = floor(floors, &other).is_some_and(|other| other > mine);
            if up && !allowed {
                found.push(format!("{path} imports {other} from a higher floor"));
            }
        }
    }
    found
}

/// Method: compare every file of the workspace with the limits on lines, functions and columns.
#[test]
fn files_and_functions_are_small() {
    let mut wrong = Vec::new();
    for (path, text) in sources(&root()) {
        let name = path.display().to_string();
        for (function, lines) in function_lengths(&text) {
            if lines > FUNCTION_LINES_MAX {
                wrong.push(format!("{name}: {lines} lines in {function}"));
            }
        }
        for (number, line) in text.lines().enumerate() {
            if line.chars().count() > LINE_COLUMNS_MAX && !line.contains("://") {
                wrong.push(format!("{name}:{}: {} columns", number + 1, line.chars().count()));
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// Method: check that the first line of every file is a `//!` comment.
#[test]
fn every_file_says_what_it_is_for() {
    let sources = sources(&root());
    let headless = sources.iter().filter(|(_, text)| !text.starts_with("//! "));
    let headless: Vec<_> = headless.map(|(path, _)| path.display().to_string()).collect();
    assert!(headless.is_empty(), "files that do not start with `//!`: {headless:?}");
}

/// Method: search every file for the banned text.
#[test]
fn no_file_contains_leftovers_or_local_paths() {
    for (path, text) in sources(&root()) {
        for (left, right) in BANNED {
            let banned = format!("{left}{right}");
            assert!(!text.contains(&banned), "{} contains {banned}", path.display());
        }
    }
}

/// Method: compare the floor of each file with the floors that it imports from.
///
/// - In all crates, this checks `crate::X`.
/// - In the protocol and the simulator, it also checks `crate::proto::X` and `crate::sim::X`.
/// - In files directly below `proto` and `sim`, it also checks `super::X`.
#[test]
fn no_file_imports_from_a_higher_floor() {
    let files = sources(&root());
    let mut wrong = upward_imports(&files, "phi-core/src", "crate::", CORE);
    wrong.extend(upward_imports(&files, "phi-agent/src", "crate::", AGENT));
    wrong.extend(upward_imports(&files, "phi-agent/src/proto", "crate::proto::", PROTO));
    wrong.extend(upward_imports(&files, "benches/lab/src", "crate::", LAB));
    wrong.extend(upward_imports(&files, "phi-agent/src/sim", "crate::sim::", SIM));
    for (folder, floors) in [("phi-agent/src/proto", PROTO), ("phi-agent/src/sim", SIM)] {
        let is_direct = |path: &Path| path.parent() == Some(Path::new(folder));
        let direct: Vec<_> = files.iter().filter(|(path, _)| is_direct(path)).cloned().collect();
        wrong.extend(upward_imports(&direct, folder, "super::", floors));
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// Method: look up every file of the protocol, the simulator and the laboratory in the lists above.
/// A new file must be added there.
#[test]
fn every_file_of_a_layered_module_has_a_floor() {
    let all =
        [("phi-agent/src/proto", PROTO), ("phi-agent/src/sim", SIM), ("benches/lab/src", LAB)];
    for (folder, floors) in all {
        let files = sources(&root().join(folder));
        let first = |path: &Path| {
            let below = path.strip_prefix(folder).expect("inside").components().next();
            below.expect("a file").as_os_str().to_string_lossy().trim_end_matches(".rs").to_owned()
        };
        let names = files.iter().map(|(path, _)| first(path));
        let homeless: Vec<_> =
            names.filter(|name| name != "mod" && floor(floors, name).is_none()).collect();
        assert_eq!(homeless, Vec::<String>::new());
    }
}

/// Method: check that neither driver of a node imports the other one.
#[test]
fn drivers_do_not_import_each_other() {
    for (own, other) in [("driver", "sim"), ("sim", "driver")] {
        let files = sources(&root().join("phi-agent/src").join(own));
        let knows = |text: &str| imports(text, "crate::").iter().any(|name| name == other);
        let wrong = files.iter().filter(|(_, text)| knows(text)).map(|(path, _)| path);
        assert_eq!(wrong.collect::<Vec<_>>(), Vec::<&PathBuf>::new(), "these files import {other}");
    }
}

/// Method: run each check on a source that breaks its rule.
#[test]
fn the_checks_find_violations() {
    let low = (PathBuf::from("phi-agent/src/wire/x.rs"), "use crate::proto::Node;".to_owned());
    assert_eq!(upward_imports(&[low], "phi-agent/src", "crate::", AGENT).len(), 1);
    let proto = (PathBuf::from("phi-agent/src/proto/pace.rs"), "use super::node::Node;".to_owned());
    assert_eq!(upward_imports(&[proto], "phi-agent/src/proto", "super::", PROTO).len(), 1);
    let long = format!("    pub(crate) async fn f() {{\n{}    }}\n", "        g();\n".repeat(70));
    assert_eq!(function_lengths(&long).first().map(|(_, lines)| *lines), Some(72));
    assert_eq!(function_lengths(&format!("    fn declared();\n{long}")).len(), 1);
    assert_eq!(production("a\n#[cfg(test)]\nmod tests {}").lines().count(), 1);
}
