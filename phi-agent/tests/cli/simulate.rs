//! Goal: `phi simulate` reports errors and findings, and explains how to replay a run.

use std::fs;

use crate::launcher::outcome;

fn simulate(args: &[&str]) -> (i32, String, String) {
    outcome(&[&["simulate"], args].concat())
}

/// Method: run a scenario file with an error, then one with a limit that no member can meet.
#[test]
fn wrong_scenarios_and_broken_promises_are_reported() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("mine.toml");
    let path = path.to_str().expect("text");
    let text = "title = \"x\"\nnodes = 3\nduration = \"40s\"\n[bounds]\ndown-within = \"1ms\"\n\
                [[fault]]\nat = \"20s\"\nnodes = [1]\n";
    fs::write(path, format!("{text}fault = \"host_death\"\n")).expect("written");
    let (code, _, error) = simulate(&["--scenario", path]);
    assert_eq!(code, 78);
    let expected = "mine.toml:9:9: unknown fault \"host_death\"; did you mean \"host-death\"?";
    assert!(error.contains(expected), "{error}");
    fs::write(path, format!("{text}fault = \"host-death\"\n")).expect("written");
    let (code, out, error) = simulate(&["--scenario", path, "--seeds", "7..9"]);
    assert_eq!((code, error.as_str()), (1, "phi: 2 of 2 runs have findings\n"));
    assert!(out.contains("completeness: n0 reports n1"), "{out}");
    let replay = format!("replay: phi simulate --seed 7 --scenario {path} --story\n");
    assert!(out.contains(&replay), "{out}");
    let (_, out, _) = simulate(&["--scenario", path, "--profile", "wan"]);
    assert!(out.contains("replay: phi simulate --seed 0 --profile wan --scenario"), "{out}");
    let (code, out, _) = simulate(&["--seed", "7", "--scenario", path, "--story"]);
    assert!(code == 1 && out.contains("20.000 s  host-death [1]"), "{out}");
}

/// Method: run the same seeds with and without `--json`.
#[test]
fn a_sweep_prints_a_line_of_json_for_each_seed_in_order() {
    let args = ["--scenario", "quiet", "--seeds", "0..5", "--duration", "20s", "--jobs", "3"];
    let (code, out, _) = simulate(&[&args[..], &["--json"]].concat());
    let seeds: Vec<u64> = out
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"))
        .map(|run| run["seed"].as_u64().expect("a seed"))
        .collect();
    assert_eq!((code, seeds), (0, vec![0, 1, 2, 3, 4]));
    let (code, out, _) = simulate(&args);
    assert!(code == 0 && out.starts_with("quiet: 5 seeds, 5 members"), "{out}");
}

/// Method: use a wrong value for each option that can have one.
#[test]
fn wrong_options_are_reported() {
    for (args, expected) in [
        (&["--scenario", "long-pauze"][..], "did you mean \"long-pause\"?"),
        (&["--scenario", "long-pause", "--nodes", "2"], "names member 2, but the last of 2 is 1"),
        (&["--nodes", "0"], "0 members are not possible"),
        (&["--duration", "0s"], "the duration must be above 0"),
        (&["--table", "--row", "nothing"], "unknown row \"nothing\"; the rows are kill-32"),
    ] {
        let (code, _, error) = simulate(args);
        assert_eq!(code, 78, "{args:?}");
        assert!(error.contains(expected), "{args:?}: {error}");
    }
    let (code, out, _) = simulate(&["--list"]);
    assert!(code == 0 && out.contains("vm-migration") && out.contains("host-death"), "{out}");
}

/// Method: one of two observers of a host stalls, and the host dies soon afterwards.
#[test]
fn a_late_verdict_is_explained_in_the_finding_the_story_and_the_counts() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("late.toml");
    let path = path.to_str().expect("text");
    let text = "title = 'x'\nnodes = 3\nduration = '60s'\n[bounds]\ndown-within = '1s'\n\
                [[fault]]\nat = '20s'\nfor = '13s'\nnodes = [0]\nfault = 'pause'\n\
                [[fault]]\nat = '40s'\nnodes = [1]\nfault = 'host-death'";
    fs::write(path, text).expect("written");
    let (_, story, error) =
        simulate(&["--scenario", path, "--story", "--member", "n0", "--member", "7"]);
    for expected in [
        "Waits of n0: own-stall since ",
        "Waits of n2: timeout ",
        "n0: Verdict waits name=n1 reason=own-stall left_ms=",
        "n0: Member is accused name=n1 by=n2",
        "n0: Warning: a member is silent name=n1",
        "n0: Warning is over name=n1",
        "n0: Asking members for their answers",
        "n0 loses the majority (1 of 3)",
        "n0 holds the majority",
    ] {
        assert!(story.contains(expected), "{expected}: {story}");
    }
    assert!(!story.contains("n2: Verdict waits"), "{story}");
    assert!(error.contains("n7 made no decision"), "{error}");
    let (_, json, _) = simulate(&["--scenario", path, "--json"]);
    let run: serde_json::Value = serde_json::from_str(&json).expect("JSON");
    assert!(story.contains(run["trace"].as_str().expect("text")), "the log changes nothing");
    assert!(run["waits"]["own-stall"].as_u64() > Some(0), "{json}");
    assert_eq!(run["waits"]["free-address"], 0);
}
