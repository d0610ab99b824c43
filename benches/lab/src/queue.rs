//! Runs trials of different agents and scenarios side by side. Each network takes the next trial
//! when its last one has ended.

use std::io::{self, Write as _};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow};

use crate::campaign::{APART, networks, play};
use crate::leftovers;
use crate::names::RunName;
use crate::programs::Program;
use crate::requirements::Interrupt;
use crate::results::{Cell, ScenarioName, Trial};
use crate::stand::{Ground, Stand};
use crate::table::word;

/// The time between the full view and the fault, …
const SETTLE: Duration = Duration::from_secs(15);
/// … and before idle costs are measured. With a long interval, an agent takes longer to finish the
/// work that follows a join.
const SETTLE_IDLE: Duration = Duration::from_secs(30);

/// The trials of one agent in one scenario.
pub(crate) struct Job<'a> {
    pub(crate) program: &'a Program,
    pub(crate) scenario: ScenarioName,
    pub(crate) reps: u32,
}

/// Runs the trials in the order of `jobs`, and returns one cell for each job.
pub(crate) fn run(jobs: &[Job<'_>], nodes: u8, at_once: u8) -> Result<Vec<Cell>> {
    let interrupt = &Interrupt::install()?;
    leftovers::remove()?;
    // The simulator must not run next to the agents.
    for job in jobs {
        job.program.growth();
    }
    let mut networks = networks(at_once)?;
    for network in &mut networks {
        (1..=nodes).try_for_each(|node| interrupt.check().and_then(|()| network.grow(node)))?;
    }
    let trials = jobs.iter().enumerate();
    let trials = trials.flat_map(|(index, job)| (1..=job.reps).map(move |rep| (index, job, rep)));
    let queue = Mutex::new((trials, Instant::now()));
    let next = || {
        let (trials, earliest) = &mut *queue.lock().unwrap_or_else(PoisonError::into_inner);
        let (trial, start) = (trials.next()?, Instant::now().max(*earliest));
        *earliest = start + APART;
        Some((trial, start))
    };
    let work = |network| -> Result<Vec<(usize, Trial)>> {
        let mut done = Vec::new();
        while let Some(((index, &Job { program, scenario, .. }, rep), start)) = next() {
            let held = leftovers::run_folder(RunName::own())?;
            let folder = held.path();
            let settle = if scenario == ScenarioName::Steady { SETTLE_IDLE } else { SETTLE };
            let ground = Ground { network, program, folder, interrupt, settle, short: false };
            let mut stand = Stand::new(&ground, nodes);
            stand.watch(start.saturating_duration_since(Instant::now()))?;
            let mut trial = Trial { rep, at_once, ..Trial::default() };
            play(scenario, &mut stand, &mut trial)?;
            let (agent, setting) = (word(&program.name), program.setting.name);
            let said = if trial.failures.is_empty() { "done" } else { &trial.failures.join("; ") };
            writeln!(io::stderr(), "phi-lab: {agent} {setting}, {} {rep}: {said}", word(&scenario))
                .ok();
            done.push((index, trial));
        }
        Ok(done)
    };
    // The kernel ends agents with the thread that started them.
    let done: Result<Vec<_>> = thread::scope(|scope| {
        let threads: Vec<_> = networks.iter().map(|it| scope.spawn(move || work(it))).collect();
        threads.into_iter().map(|it| it.join().map_err(|_| anyhow!("a trial panicked"))?).collect()
    });
    let done = done?.concat();
    let cell = |(index, job): (usize, &Job<'_>)| {
        let trials = done.iter().filter(|(of, _)| *of == index).map(|(_, it)| it.clone()).collect();
        Cell { agent: job.program.name, nodes, scenario: job.scenario, trials }
    };
    Ok(jobs.iter().enumerate().map(cell).collect())
}
