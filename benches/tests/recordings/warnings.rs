//! `whatif` and `levels` count the warnings that short blackouts cause.

use crate::{json_of, run_on};

/// Returns six minutes of heartbeats, 100 ms apart, with ten blackouts of this many heartbeats.
fn recording(blackout: u64) -> String {
    let arrived = (0..3_600_u64).filter(|number| *number < 333 || number % 333 >= blackout);
    let lines = arrived.map(|number| format!("{number} {}\n", number * 100_000_000));
    ["# name: radio\n# period_ns: 100000000\n".to_owned()].into_iter().chain(lines).collect()
}

#[test]
fn short_blackouts_need_a_higher_level() {
    let levels = [11, 18].map(|blackout| {
        let trial = &json_of(recording(blackout), "whatif in")["agent"]["defaults"];
        assert_eq!(trial["false_verdicts"], 0);
        let warnings = trial["false_warnings"].as_u64().expect("a count");
        assert!((2..=10).contains(&warnings), "{trial}");
        let level = trial["lowest_below"].as_u64().expect("a level");

        let said = run_on(recording(blackout), "whatif in").1;
        let first = said.lines().next().expect("an answer");
        assert!(first.contains(&format!("routing needs --below {level}")), "{said}");
        assert!(said.contains(&format!("the live host {warnings} times")), "{said}");
        level
    });
    assert!(2 < levels[0] && levels[0] < levels[1], "{levels:?}");
}

#[test]
fn the_first_line_names_a_change_that_only_the_library_needs() {
    for (blackout, answer) in
        [(0, "No change is needed."), (4, "The agent can keep its defaults, but the library needs")]
    {
        let said = run_on(recording(blackout), "whatif in").1;
        assert!(said.starts_with(answer) && said.contains("no false warning"), "{said}");
        assert_eq!(said.contains("Library: take Peers::responsive."), blackout == 0, "{said}");
    }
}

#[test]
fn a_higher_level_is_slower_and_has_fewer_false_alarms() {
    for (blackout, per_hour) in
        [(0, [0.0; 3]), (20, [100.0, 100.0, 0.0]), (70, [100.0, 100.0, 20.0])]
    {
        let said = run_on(recording(blackout), "levels in").1;
        let row = said.lines().find(|line| line.starts_with("| radio")).expect(&said);
        let cells = row.split('|').filter_map(|cell| cell.trim().split_once(" s / "));
        let parse = |text: &str| text.parse::<f64>().expect("a figure");
        let (times, alarms): (Vec<_>, Vec<_>) =
            cells.map(|(time, rate)| (parse(time), parse(rate))).unzip();
        assert_eq!(alarms, per_hour, "{said}");
        assert!(times[0] > 0.0 && times.is_sorted() && times[0] < times[2], "{said}");
    }
}
