//! Goal: the demo shows what it promises, and leaves nothing behind.

use super::*;

/// Goal: the demo ends by itself, all agents notice the kill, and no file is left.
#[test]
fn the_demo_ends_and_cleans_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let out = program(&["demo", "--json", "--interval", "250ms"])
        .env("TMPDIR", dir.path())
        .output()
        .expect("it runs");
    let sum: serde_json::Value = serde_json::from_slice(&out.stdout).expect("one document");
    assert!(out.status.success(), "{sum}");
    assert_eq!(
        (&sum["killed"]["observers"], &sum["restarted"]["seen_up_by"]),
        (&4.into(), &4.into())
    );
    for figure in ["first_s", "median_s", "last_s"] {
        assert!(sum["killed"][figure].is_number(), "{sum}");
    }
    let silent = &sum["silent_host"];
    assert_eq!((&silent["down_by"], &silent["seen_up_by"]), (&4.into(), &4.into()));
    assert!(sum["paused"]["down_by"].is_u64() && sum["false_alarms"].is_u64(), "{sum}");
    assert_eq!(fs::read_dir(dir.path()).expect("there").count(), 0, "no file is left");
}

/// Goal: the story fits a screen. It begins with a silent agent, whose φ rises until the verdict.
#[test]
fn the_demo_fits_a_screen_and_shows_phi_rising() {
    let out = program(&["demo"]).output().expect("it runs");
    let story = String::from_utf8(out.stdout).expect("text");
    assert!(out.status.success(), "{story}");
    assert!(story.lines().count() <= 24, "{story}");
    assert!(story.lines().all(|line| line.chars().count() <= 80), "{story}");

    let (before, after) = story.split_once("4 of 4 agents report it down (silent)").expect(&story);
    let readings = before.lines().filter_map(|line| line.split_once("φ = ")?.1.split_once(' '));
    let levels: Vec<f64> = readings.map(|(phi, _bar)| phi.parse().expect("a number")).collect();
    assert!(levels.first() < levels.last(), "{story}");
    assert!(before.contains("suspicion 0.0"), "{story}");
    assert!(!after.contains('φ'), "an agent that is down has no φ: {story}");
    let subjects = ["agent-4 crashes", "agent-2 stalls", "agent-3/web hangs", "False alarms"];
    let places = subjects.map(|subject| after.find(subject).expect(&story));
    assert!(places.is_sorted(), "{story}");
}

/// Method: Ctrl-C during the demo.
#[test]
fn an_interrupted_demo_cleans_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut demo = program(&["demo"])
        .env("TMPDIR", dir.path())
        .stdout(Stdio::piped())
        .spawn()
        .expect("it starts");
    let out = lines_of(demo.stdout.take().expect("piped"));
    let mut lines = std::iter::from_fn(|| out.recv_timeout(LIMIT).ok());
    assert!(lines.any(|line| line.contains("They met")), "the demo ended before the agents met");
    send(&demo, Signal::SIGINT);
    assert_eq!(demo.wait().expect("it ends").code(), Some(130));
    assert_eq!(fs::read_dir(dir.path()).expect("there").count(), 0, "no file is left");
}
