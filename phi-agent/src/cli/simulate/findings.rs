//! `phi simulate --findings`: how often and how soon each kind of fault is named.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::time::Duration;

use phi_node::internal::sim::{GRAY_CASES, Grade, GrayCase, HOSTS_MAX};

use super::{SimulateArgs, report, sweep, worlds};
use crate::cli::exit::Exit;

/// The members and the seeds, unless the command names others.
const SIZES: [(usize, u64); 2] = [(12, 40), (200, 2)];
/// Three equal zones need so many members.
const NODES_MIN: usize = 9;
/// One run in so many may miss the goal.
const MISSED_ONE_IN: usize = 20;

pub(super) fn run(
    args: &SimulateArgs,
    jobs: NonZeroUsize,
    out: &mut impl Write,
) -> io::Result<Exit> {
    let names: Vec<&str> = GRAY_CASES.iter().map(|case| case.name).chain(worlds::ROWS).collect();
    if let Some(unknown) = args.row.iter().find(|it| !names.contains(&it.as_str())) {
        let all = names.join(", ");
        return Ok(Exit::BadSettings(format!("unknown row {unknown:?}; the rows are {all}")));
    }
    let has_cases =
        args.row.is_empty() || args.row.iter().any(|it| !worlds::ROWS.contains(&it.as_str()));
    let least = if has_cases { NODES_MIN } else { worlds::NODES_MIN };
    if args.nodes.is_some_and(|nodes| !(least..=HOSTS_MAX).contains(&nodes)) {
        return Ok(Exit::BadSettings(format!("these rows need {least} to {HOSTS_MAX} members")));
    }
    let of_cases = if has_cases { cases(args, jobs, out)? } else { 0 };
    let missed = of_cases + worlds::run(args, jobs, out)?;
    Ok(if missed == 0 { Exit::Done } else { Exit::Failed(format!("missed goals: {missed}")) })
}

/// Prints the table of the faults among three equal zones. Returns how many goals are missed.
fn cases(args: &SimulateArgs, jobs: NonZeroUsize, out: &mut impl Write) -> io::Result<usize> {
    writeln!(
        out,
        "| fault | members | goal | median [95 %] max | runs | right | missed | wrong | met |"
    )?;
    writeln!(out, "|---|---|---|---|---|---|---|---|---|")?;
    let (mut missed, mut details) = (0, Vec::new());
    for (nodes, count) in args.nodes.map_or_else(|| SIZES.to_vec(), |nodes| vec![(nodes, 10)]) {
        let is_asked =
            |it: &&GrayCase| args.row.is_empty() || args.row.iter().any(|row| row == it.name);
        for case in GRAY_CASES.iter().filter(is_asked) {
            let seeds = args.seeds.clone().unwrap_or(0..if args.quick { 1 } else { count });
            let grades = sweep::collect(seeds.clone(), jobs, |seed| case.run(nodes, seed))?;
            let (line, is_met) = line(case, nodes, &grades);
            missed += usize::from(!is_met && case.is_promised);
            writeln!(out, "{line}")?;
            out.flush()?;
            let wrong = seeds
                .zip(grades)
                .flat_map(|(seed, it)| it.wrong.into_iter().map(move |it| (seed, it)));
            details
                .extend(wrong.map(|(seed, it)| {
                    format!("{}, {nodes} members, seed {seed}: {it}", case.name)
                }));
        }
    }
    if !details.is_empty() {
        writeln!(out, "\nWrong findings:\n{}", details.join("\n"))?;
    }
    writeln!(out)?;
    Ok(missed)
}

/// Returns the row of the table, and whether it meets its goal.
fn line(case: &GrayCase, nodes: usize, grades: &[Grade]) -> (String, bool) {
    let is_late =
        |it: &&Grade| it.named_after.is_none_or(|after| after > Duration::from_secs(case.goal_s));
    let wrong = grades.iter().filter(|it| !it.wrong.is_empty()).count();
    let missed = grades.iter().filter(|it| it.wrong.is_empty()).filter(is_late).count();
    let (runs, name) = (grades.len(), case.name);
    let mut times: Vec<f64> =
        grades.iter().filter_map(|it| Some(it.named_after?.as_secs_f64())).collect();
    times.sort_by(f64::total_cmp);
    let (goal, reached) = match report::range(&times) {
        Some([_, _, max]) if max <= 0.0 => {
            let days = grades.iter().map(|it| it.member_time.as_secs_f64()).sum::<f64>() / 86_400.0;
            ("no finding".to_owned(), format!("{days:.1} host-days"))
        }
        Some([median, high, max]) => {
            (format!("≤ {} s", case.goal_s), format!("{median:.0} [{high:.0}] {max:.0} s"))
        }
        None => (format!("≤ {} s", case.goal_s), "never".to_owned()),
    };
    let is_met = wrong == 0 && missed * MISSED_ONE_IN <= runs;
    let mark = if !case.is_promised {
        "–"
    } else if is_met {
        "✓"
    } else {
        "✗"
    };
    let [right, missed, wrong] =
        [runs - missed - wrong, missed, wrong].map(|it| 100 * it / runs.max(1));
    let shares = format!("{right} % | {missed} % | {wrong} %");
    (format!("| {name} | {nodes} | {goal} | {reached} | {runs} | {shares} | {mark} |"), is_met)
}
