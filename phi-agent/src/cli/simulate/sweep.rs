//! Runs many seeds in threads. The results keep the order of the seeds.

use std::collections::BTreeMap;
use std::io;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::Duration;

use indicatif::ProgressBar;
use phi_node::internal::driver::clock;
use phi_node::internal::sim::{Outcome, ParseScenarioError, Scenario, check_determinism};

use super::progress;

/// Each seed that is a multiple of this runs twice, and both runs must be equal.
const TWICE_EVERY: u64 = 50;

/// The results of many seeds.
#[derive(Debug)]
pub(super) struct Swept {
    pub(super) outcomes: Vec<Outcome>,
    /// The real time that all runs took.
    pub(super) took: Duration,
}

/// Runs all `seeds`, and passes each outcome to `on_outcome`.
pub(super) fn run(
    scenario: &Scenario,
    seeds: Range<u64>,
    jobs: NonZeroUsize,
    mut on_outcome: impl FnMut(&Outcome) -> io::Result<()>,
) -> io::Result<Swept> {
    let started = clock::now();
    let mut outcomes = Vec::new();
    let bar = progress::of_scenario(scenario, seeds.end - seeds.start);
    in_order(
        &bar,
        seeds,
        jobs,
        |seed| checked(scenario, seed),
        |outcome| {
            let result = on_outcome(&outcome);
            outcomes.push(outcome);
            result
        },
    )?;
    Ok(Swept { outcomes, took: clock::now() - started })
}

/// Returns the results of all `seeds`, or the first error.
pub(super) fn collect<T: Send>(
    seeds: Range<u64>,
    jobs: NonZeroUsize,
    work: impl Fn(u64) -> Result<T, ParseScenarioError> + Sync,
) -> io::Result<Vec<T>> {
    let mut all = Vec::new();
    let bar = progress::of_runs(seeds.end - seeds.start);
    in_order(&bar, seeds, jobs, work, |it| {
        all.push(it.map_err(|error| io::Error::other(error.message))?);
        Ok(())
    })?;
    Ok(all)
}

/// Does `work` for all `numbers` in `jobs` threads. `take` gets the results in order.
pub(super) fn in_order<T: Send>(
    bar: &ProgressBar,
    numbers: Range<u64>,
    jobs: NonZeroUsize,
    work: impl Fn(u64) -> T + Sync,
    mut take: impl FnMut(T) -> io::Result<()>,
) -> io::Result<()> {
    let (next, given_up) = (AtomicU64::new(numbers.start), AtomicBool::new(false));
    thread::scope(|scope| {
        // The bound keeps the workers from running far ahead.
        let (sender, receiver) = mpsc::sync_channel(jobs.get() * 2);
        for _ in 0..jobs.get() {
            let (sender, next, given_up) = (sender.clone(), &next, &given_up);
            let (work, end) = (&work, numbers.end);
            let next = move || {
                let number = next.fetch_add(1, Ordering::Relaxed);
                (number < end && !given_up.load(Ordering::Relaxed)).then_some(number)
            };
            let results = std::iter::from_fn(next).map(move |number| (number, work(number)));
            scope.spawn(move || results.map(|result| sender.send(result)).all(|sent| sent.is_ok()));
        }
        drop(sender);
        let taken = receive(&receiver, numbers.start, |result| {
            bar.inc(1);
            take(result)
        });
        given_up.store(taken.is_err(), Ordering::Relaxed);
        taken
    })?;
    bar.finish_and_clear();
    Ok(())
}

/// Passes results on in order, from `due` on. Stops at the first error.
fn receive<T>(
    receiver: &Receiver<(u64, T)>,
    mut due: u64,
    mut take: impl FnMut(T) -> io::Result<()>,
) -> io::Result<()> {
    let mut waiting = BTreeMap::new();
    for (seed, result) in receiver {
        waiting.insert(seed, result);
        while let Some(result) = waiting.remove(&due) {
            due += 1;
            take(result)?;
        }
    }
    Ok(())
}

/// Runs a seed. Some seeds run twice, to check determinism.
fn checked(scenario: &Scenario, seed: u64) -> Outcome {
    let mut outcome = phi_node::internal::sim::run(scenario, seed);
    if seed.is_multiple_of(TWICE_EVERY) {
        check_determinism(&mut outcome, &phi_node::internal::sim::run(scenario, seed));
    }
    outcome
}
