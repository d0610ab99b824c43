//! The second table of `phi simulate --findings`: findings in random clusters.

use std::io::{self, Write};
use std::num::NonZeroUsize;

use phi_node::internal::sim::{CALM_HOSTS, Trouble, WorldGrade, false_findings};

use super::{SimulateArgs, sweep};

/// The names for `--row`. The first one stands for all others.
pub(super) const ROWS: [&str; 5] =
    ["worlds", "worlds-one", "worlds-two", "worlds-steady", "worlds-calm"];
pub(super) const NODES_MIN: usize = 3;

/// A figure and its goal in words, the runs that count for it, all runs, and whether it is met.
type Line = (&'static str, &'static str, usize, usize, bool);

/// Prints the rows that are asked for. Returns how many goals are missed.
pub(super) fn run(
    args: &SimulateArgs,
    jobs: NonZeroUsize,
    out: &mut impl Write,
) -> io::Result<usize> {
    let [all, one, two, steady, calm] = ROWS.map(|name| args.row.iter().any(|it| it == name));
    let all = all || args.row.is_empty();
    let seeds =
        |full, quick| args.seeds.clone().unwrap_or(0..if args.quick { quick } else { full });
    let (mut lines, mut details) = (Vec::new(), Vec::new());
    for (is_asked, trouble, seeds) in [
        (one, Trouble::One, seeds(1_000, 120)),
        (two, Trouble::Two, seeds(200, 10)),
        (steady, Trouble::Steady, seeds(50, 2)),
    ] {
        if all || is_asked {
            let runs = sweep::collect(seeds.clone(), jobs, |seed| trouble.run(args.nodes, seed))?;
            lines.extend(figures(trouble, &runs));
            details.extend(seeds.zip(&runs).filter_map(|(seed, it)| detail(trouble, seed, it)));
        }
    }
    if all || calm {
        let days = sweep::collect(seeds(100, 5), jobs, |seed| Ok(false_findings(0.001, seed)))?;
        let host_days = days.len() * usize::try_from(CALM_HOSTS).unwrap_or(0);
        let count = days.iter().sum();
        lines.push((
            "false findings with 0.1 % loss, in host-days",
            "none",
            count,
            host_days,
            count == 0,
        ));
    }
    if !lines.is_empty() {
        writeln!(out, "| in random clusters | goal | reached | met |\n|---|---|---|---|")?;
    }
    for (figure, goal, count, of, is_met) in &lines {
        writeln!(
            out,
            "| {figure} | {goal} | {count} of {of} | {} |",
            if *is_met { "✓" } else { "✗" }
        )?;
    }
    if !details.is_empty() {
        writeln!(out, "\nRuns that are not right:\n{}", details.join("\n"))?;
    }
    Ok(lines.iter().filter(|it| !it.4).count())
}

fn figures(trouble: Trouble, runs: &[WorldGrade]) -> Vec<Line> {
    let none = |figure, is_it: fn(&&WorldGrade) -> bool| {
        let count = runs.iter().filter(is_it).count();
        (figure, "none", count, runs.len(), count == 0)
    };
    let most = |figure, (goal, percent), counts: fn(&&WorldGrade) -> bool| {
        let runs = runs.iter().filter(counts);
        let (right, all) = (runs.clone().filter(|it| it.is_right).count(), runs.count());
        (figure, goal, right, all, 100 * right >= percent * all)
    };
    match trouble {
        Trouble::One => vec![
            none("one fault: a healthy host or group is named", |it| {
                !it.blamed_hosts.is_empty() || !it.blamed_groups.is_empty()
            }),
            most("one fault that can be told apart is named in time", ("95 %", 95), |it| {
                it.can_tell
            }),
        ],
        Trouble::Two => vec![
            most("two faults: both are right", ("90 %", 90), |_| true),
            none("two faults: a mostly healthy group is named", |it| !it.blamed_groups.is_empty()),
        ],
        Trouble::Steady => {
            vec![most("a loss that lasts an hour begins once", ("95 %", 95), |_| true)]
        }
    }
}

/// Describes a run that is not right.
fn detail(trouble: Trouble, seed: u64, it: &WorldGrade) -> Option<String> {
    let blamed: Vec<_> = it.blamed_hosts.iter().chain(&it.blamed_groups).collect();
    let after = it.grade.named_after.map(|it| format!("after {:.0} s", it.as_secs_f64()));
    let (story, after, other) = (&it.story, after.as_deref().unwrap_or("never"), &it.grade.wrong);
    let begins = it.grade.beginnings;
    (!it.is_right).then(|| {
        format!(
            "{trouble:?}, seed {seed}, {story}: named {after}, {begins} began; other {other:?}; \
             healthy {blamed:?}"
        )
    })
}
