//! Goal: the source keeps its shape. Lines are short, each file states its purpose, and imports
//! form no cycle.
//!
//! Method: read the source as plain text, with the standard library only. The compiler and clippy
//! check the rest.
#![expect(clippy::expect_used, reason = "the sources are readable")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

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
const NODE: &[&[&str]] = &[
    &["ident", "bucket", "event_log", "error"],
    &["wire"],
    &["seal"],
    &["proto"],
    &["readiness"],
    &["services"],
    &["findings"],
    &["engine"],
    &["mailbox"],
    &["driver", "sim"],
    &["cluster"],
    &["testing"],
];
const AGENT: &[&[&str]] =
    &[&["system", "views"], &["diagnosis"], &["outages"], &["api"], &["settings"], &["cli"]];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("a workspace").to_owned()
}

/// `CARGO_TARGET_DIR` may give the directory any name. Cargo marks those that it creates.
fn is_build_dir(path: &Path) -> bool {
    path.ends_with("target") || path.join("CACHEDIR.TAG").exists()
}

/// Returns all Rust files below `dir`, with their text.
fn sources(dir: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        for entry in fs::read_dir(&dir).expect("readable").map(|entry| entry.expect("readable")) {
            let path = entry.path();
            let name = entry.file_name();
            let is_foreign = name == "node_modules" || is_build_dir(&path);
            if path.is_dir() && !is_foreign && !name.to_string_lossy().starts_with('.') {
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
            let up = floor(floors, &other).is_some_and(|other| other > mine);
            if up {
                found.push(format!("{path} imports {other} from a higher floor"));
            }
        }
    }
    found
}

/// Method: compare every file of the workspace with the limit on columns. Clippy limits functions.
#[test]
fn lines_are_short() {
    let mut wrong = Vec::new();
    for (path, text) in sources(&root()) {
        let name = path.display().to_string();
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
#[test]
fn no_file_imports_from_a_higher_floor() {
    let files = sources(&root());
    let mut wrong = upward_imports(&files, "phi-core/src", "crate::", CORE);
    wrong.extend(upward_imports(&files, "phi-agent/node/src", "crate::", NODE));
    wrong.extend(upward_imports(&files, "phi-agent/src", "crate::", AGENT));
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// The path of a module or an item. Its first part is the `src` directory of the crate.
type ItemPath = Vec<String>;

/// Returns the paths in `code`. `a::{b, c::d}` gives `a::b` and `a::c::d`.
fn paths(code: &str) -> Vec<ItemPath> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let (mut found, mut groups, mut path) = (Vec::new(), Vec::<ItemPath>::new(), Vec::new());
    for piece in code.replace("::", "§").split_inclusive(|c| !is_word(c)) {
        let word = piece.trim_end_matches(|c| !is_word(c));
        if !word.is_empty() {
            path.push(word.to_owned());
        }
        match piece.chars().last() {
            Some('§') => continue,
            Some('{') if word.is_empty() && !path.is_empty() => groups.push(path),
            end => {
                if path.len() > 1 && (!word.is_empty() || end == Some('*')) {
                    found.push(path);
                }
                if end == Some('}') {
                    groups.pop();
                }
            }
        }
        path = groups.last().cloned().unwrap_or_default();
    }
    found
}

/// Returns the absolute form of a `path` that is written in `module`.
fn absolute(module: &[String], path: ItemPath) -> ItemPath {
    let mut full = module.to_vec();
    for part in path {
        match part.as_str() {
            "crate" => full.truncate(1),
            "super" => full.truncate(full.len().saturating_sub(1)),
            "self" => {}
            _ => full.push(part),
        }
    }
    full
}

/// Returns which modules import which of their siblings. A directory counts as one module with the
/// imports of all its files. Re-exports are followed. A module may use what its parent defines.
fn sibling_imports(files: &[(PathBuf, String)]) -> BTreeSet<(String, String)> {
    let (mut modules, mut aliases) = (BTreeMap::<ItemPath, Vec<ItemPath>>::new(), BTreeMap::new());
    for (file, text) in files {
        let file = file.with_extension("").display().to_string();
        let Some((package, below)) = file.split_once("/src/") else { continue };
        let parts = below.split('/').filter(|part| !["mod", "lib", "main"].contains(part));
        let module: ItemPath = [package].into_iter().chain(parts).map(str::to_owned).collect();
        let lines = production(text).lines().filter_map(|line| line.split("//").next());
        let code = lines.collect::<Vec<_>>().join(" ");
        let uses = code
            .split(';')
            .filter_map(|item| Some(format!(" {item}").split_once(" use ")?.1.to_owned()));
        for path in uses.flat_map(|tree| paths(&tree)).map(|path| absolute(&module, path)) {
            aliases.insert(module.iter().chain(path.last()).cloned().collect::<ItemPath>(), path);
        }
        let used = paths(&code).into_iter().map(|path| absolute(&module, path));
        modules.entry(module.clone()).or_default().extend(used);
    }
    let mut imports = BTreeSet::new();
    for (module, used) in &modules {
        // The first step of `path` that leads away from `module`.
        let fork = |path: &ItemPath| {
            let depth = module.iter().zip(path).position(|(own, other)| own != other)?;
            Some((module.get(..=depth)?.join("::"), path.get(..=depth)?.to_vec()))
        };
        for (own, other) in used.iter().filter_map(fork) {
            let (own, other) = aliases.get(&other).and_then(fork).unwrap_or((own, other));
            if modules.contains_key(&other) {
                imports.insert((own, other.join("::")));
            }
        }
    }
    imports
}

/// Returns each import that is part of a cycle.
fn cyclic_imports(files: &[(PathBuf, String)]) -> Vec<String> {
    let imports = sibling_imports(files);
    let leads = |from: &String, to: &String| {
        let (mut seen, mut open) = (BTreeSet::new(), vec![from]);
        while let Some(module) = open.pop() {
            let next = imports.iter().filter(|(own, other)| own == module && seen.insert(other));
            open.extend(next.map(|(_, other)| other));
        }
        seen.contains(to)
    };
    let cyclic = imports.iter().filter(|(own, other)| leads(other, own));
    cyclic.map(|(own, other)| format!("{own} imports {other}")).collect()
}

/// Method: build the graph of imports in each directory of each crate.
#[test]
fn imports_form_no_cycle() {
    let files = sources(&root());
    let wrong = cyclic_imports(&files);
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// Method: `a` imports `b`, and `b` imports `c`. Close the cycle in each way that Rust offers.
#[test]
fn cycles_are_found_in_each_form_of_import() {
    for (code, expected) in [
        ("use crate::a::A;", 3),
        ("use super::super::a::*;", 3),
        ("use crate::{x::{Y, Z},\n a::{self as other}};", 3),
        ("use crate::A;", 3),
        ("fn f() { crate::a::g() }", 3),
        ("use crate::Own; // crate::a::A", 0),
        ("\n#[cfg(test)]\nmod tests { use crate::a::A; }", 0),
    ] {
        let files = [
            ("lib", "pub use a::A; struct Own;"),
            ("a", "use super::b::B;"),
            ("b", "use crate::c::inner::C;"),
            ("c/mod", ""),
            ("c/inner", code),
        ];
        let files = files.map(|(name, text)| (format!("x/src/{name}.rs").into(), text.to_owned()));
        assert_eq!(cyclic_imports(&files).len(), expected, "{code}");
    }
}

/// Method: check that neither driver of a node imports the other one.
#[test]
fn drivers_do_not_import_each_other() {
    for (own, other) in [("driver", "sim"), ("sim", "driver")] {
        let files = sources(&root().join("phi-agent/node/src").join(own));
        let knows = |text: &str| imports(text, "crate::").iter().any(|name| name == other);
        let wrong = files.iter().filter(|(_, text)| knows(text)).map(|(path, _)| path);
        assert_eq!(wrong.collect::<Vec<_>>(), Vec::<&PathBuf>::new(), "these files import {other}");
    }
}

/// Method: check that the library logs only with `log!`, whose targets match the filters of users.
#[test]
fn log_lines_keep_their_targets() {
    for (path, text) in sources(&root().join("phi-agent/node/src")) {
        let is_direct =
            !path.starts_with("phi-agent/node/src/log") && production(&text).contains("tracing::");
        assert!(!is_direct, "{} must use `log!`", path.display());
    }
}

/// Method: run each check on a source that breaks its rule.
#[test]
fn the_checks_find_violations() {
    let low = (PathBuf::from("src/wire/x.rs"), "use crate::proto::Node;".to_owned());
    assert_eq!(upward_imports(&[low], "src", "crate::", NODE).len(), 1);
    assert_eq!(production("a\n#[cfg(test)]\nmod tests {}").lines().count(), 1);
}
