//! Runs all trials: each agent with each number of nodes in each scenario. A batch is a group of
//! trials that run at the same time.
//!
//! ```text
//!   cluster 1   start ── settle ── fault ── end
//!   cluster 2     start ── settle ── fault ── end
//!   cluster 3       start ── settle ── fault ── end
//! ```
//!
//! The agents take turns after each batch. So other work on this machine affects all of them.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow};
use indicatif::{ProgressBar, ProgressStyle};

use crate::clock::monotonic_ns;
use crate::features;
use crate::goals::failures;
use crate::leftovers;
use crate::measure::receive_drops;
use crate::names::RunName;
use crate::net::Network;
use crate::programs::Program;
use crate::requirements::{Interrupt, Refusal};
use crate::results::{Cell, Metric, Results, ScenarioName, Trial};
use crate::scenarios;
use crate::stand::{Ground, Stand};
use crate::table::word;

/// The time between the starts of two clusters. Starting agents and noticing faults take much
/// processor time. With this delay, only one cluster does so at a time.
pub(crate) const APART: Duration = Duration::from_secs(2);

/// The planned trials and the results so far.
pub(crate) struct Campaign {
    pub(crate) sizes: Vec<u8>,
    pub(crate) scenarios: Vec<ScenarioName>,
    pub(crate) reps: u32,
    /// The number of trials that run at the same time, each in its own network.
    pub(crate) at_once: u8,
    pub(crate) settle: Duration,
    pub(crate) short: bool,
    pub(crate) out: Option<PathBuf>,
    pub(crate) programs: Vec<Program>,
    pub(crate) interrupt: Interrupt,
    pub(crate) began: Instant,
    pub(crate) results: Results,
}

/// The place of a trial in the results: index of the program, number of nodes, scenario.
type Place = (usize, u8, ScenarioName);

/// The numbers of the trials that run at the same time.
struct Batch {
    place: Place,
    reps: Range<u32>,
}

impl Campaign {
    /// Returns the total number of trials.
    pub(crate) fn trials(&self) -> u64 {
        self.plan().iter().map(|batch| batch.reps.len() as u64).sum()
    }

    /// Runs all trials. There must be a network for each simultaneous trial.
    ///
    /// # Errors
    ///
    /// When a network cannot be created, a file cannot be written, or a signal stops the program.
    pub(crate) fn run_all(&mut self, networks: &mut [Network]) -> Result<()> {
        self.save()?;
        let progress = ProgressBar::new(self.trials());
        let style = ProgressStyle::with_template("{pos}/{len} {elapsed} {wide_msg}");
        progress.set_style(style.context("the template of the progress bar is invalid")?);
        for batch in self.plan() {
            let (program, nodes, scenario) = batch.place;
            for network in networks.iter_mut().take(batch.reps.len()) {
                self.grow(network, nodes)?;
            }
            let outcomes = self.run_batch(networks, &batch);
            progress.set_message(format!(
                "{} {nodes} {}",
                self.program_word(program),
                word(&scenario)
            ));
            progress.inc(outcomes.len() as u64);
            // A complete trial is kept, even if another one in the batch failed.
            let mut all = Ok(());
            for outcome in outcomes {
                match outcome {
                    Ok(trial) => self.keep(batch.place, trial)?,
                    Err(error) => all = all.and(Err(error)),
                }
            }
            all?;
        }
        progress.finish_and_clear();
        Ok(())
    }

    /// Adds missing nodes.
    fn grow(&self, network: &mut Network, nodes: u8) -> Result<()> {
        (1..=nodes).try_for_each(|node| {
            self.interrupt.check()?;
            network.grow(node)
        })
    }

    /// Returns all batches in order.
    fn plan(&self) -> Vec<Batch> {
        let mut plan = Vec::new();
        let of = |nodes: u8| self.scenarios.iter().map(move |scenario| (nodes, *scenario));
        for (nodes, scenario) in self.sizes.iter().copied().flat_map(of) {
            for reps in batches(self.reps, self.at_once) {
                let batch =
                    |program| Batch { place: (program, nodes, scenario), reps: reps.clone() };
                plan.extend((0..self.programs.len()).map(batch));
            }
        }
        plan
    }

    fn program_word(&self, program: usize) -> String {
        self.programs.get(program).map_or_default(|program| word(&program.name))
    }

    /// Runs the trials of a batch, each in its own thread. The kernel ends agents with the thread
    /// that started them, so each thread waits for its trial.
    fn run_batch(&self, networks: &[Network], batch: &Batch) -> Vec<Result<Trial>> {
        let at_once = batch.reps.len() as u8;
        thread::scope(|scope| {
            let start = |(turn, (network, rep))| {
                let trial = Trial { rep, at_once, ..Trial::default() };
                let after = APART * turn;
                scope.spawn(move || self.trial(network, batch.place, trial, after))
            };
            let turns = (0..).zip(networks.iter().zip(batch.reps.clone()));
            let threads: Vec<_> = turns.map(start).collect();
            let join = |thread: thread::ScopedJoinHandle<'_, Result<Trial>>| {
                thread.join().unwrap_or_else(|_| Err(anyhow!("a trial panicked")))
            };
            threads.into_iter().map(join).collect()
        })
    }

    fn trial(
        &self,
        network: &Network,
        (program, nodes, scenario): Place,
        mut trial: Trial,
        after: Duration,
    ) -> Result<Trial> {
        let program = self.programs.get(program).context("unknown program")?;
        let folder = leftovers::run_folder(RunName::own())?;
        let (settle, short, interrupt) = (self.settle, self.short, &self.interrupt);
        let ground = Ground { network, program, folder: folder.path(), interrupt, settle, short };
        let mut stand = Stand::new(&ground, nodes);
        stand.watch(after)?;
        trial.started_s = self.began.elapsed().as_secs_f64().round();
        let origin_ns = monotonic_ns()?;
        play(scenario, &mut stand, &mut trial)?;
        let (kind, rep) =
            (format!("{}-{nodes}-{}", word(&program.name), word(&scenario)), trial.rep);
        if let Some(out) = &self.out {
            write_reports(out, &format!("{kind}-{rep}"), &stand, origin_ns)?;
            if !trial.failures.is_empty() {
                keep_logs(folder.path(), &out.join(format!("{kind}-{rep}-logs")))?;
            }
        }
        for failure in &trial.failures {
            writeln!(io::stderr(), "phi-lab: {kind}, trial {rep}: {failure}").ok();
        }
        Ok(trial)
    }

    fn keep(&mut self, (program, nodes, scenario): Place, trial: Trial) -> Result<()> {
        let agent = self.programs.get(program).context("unknown program")?.name;
        let cells = &mut self.results.cells;
        let same =
            |cell: &&mut Cell| (cell.agent, cell.nodes, cell.scenario) == (agent, nodes, scenario);
        match cells.iter_mut().find(same) {
            Some(cell) => cell.trials.push(trial),
            None => cells.push(Cell { agent, nodes, scenario, trials: vec![trial] }),
        }
        self.save()
    }

    /// Writes the results so far. The old file stays complete until it is replaced.
    fn save(&self) -> Result<()> {
        let Some(out) = &self.out else { return Ok(()) };
        let (path, new) = (out.join("agents.json"), out.join("agents.json.new"));
        fs::create_dir_all(out).with_context(|| out.display().to_string())?;
        let written = fs::write(&new, serde_json::to_string_pretty(&self.results)?)
            .with_context(|| format!("{}: cannot write this file", new.display()))
            .and_then(|()| fs::rename(&new, &path).with_context(|| path.display().to_string()));
        if written.is_err() {
            // An incomplete file is useless. It may not exist.
            fs::remove_file(&new).ok();
        }
        written
    }
}

/// Returns the numbers of trials from 1 to `reps`, in batches.
fn batches(reps: u32, at_once: u8) -> impl Iterator<Item = Range<u32>> {
    let at_once = u32::from(at_once);
    let batch = move |turn: u32| 1 + turn * at_once..1 + reps.min((turn + 1) * at_once);
    (0..reps.div_ceil(at_once)).map(batch)
}

/// Creates a network for each of `count` simultaneous trials, and tests on the first that the
/// kernel has all features.
pub(crate) fn networks(count: u8) -> Result<Vec<Network>> {
    let new = |cluster| Network::new(RunName::own(), cluster);
    let networks = (1..=count).map(new).collect::<Result<Vec<_>>>();
    let mut networks = networks.map_err(|error| features::explain(&error))?;
    if let Some(first) = networks.first_mut() {
        first.grow(1)?;
        features::probe(first)?;
    }
    Ok(networks)
}

/// Runs one trial to its end. What the agents are to blame for is a failure of the trial, and no
/// error.
pub(crate) fn play(scenario: ScenarioName, stand: &mut Stand<'_>, trial: &mut Trial) -> Result<()> {
    match scenarios::play(scenario, stand, trial).and_then(|()| finish(stand, trial)) {
        Err(error) if error.is::<Refusal>() => return Err(error),
        Err(error) => trial.failures.push(format!("{error:#}")),
        Ok(()) => {}
    }
    trial.failures.extend(failures(scenario, trial));
    Ok(())
}

/// Ends a trial: records lost datagrams, and checks that each `phi-agent` ends correctly.
fn finish(stand: &mut Stand<'_>, trial: &mut Trial) -> Result<()> {
    let drops = receive_drops(&stand.agents)?;
    trial.figures.insert(Metric::ReceiveDrops, Some(drops as f64));
    if stand.program.is_phi {
        trial.failures.extend(stand.stop()?);
    }
    trial.failures.extend(stand.log.gaps());
    Ok(())
}

fn write_reports(out: &Path, name: &str, stand: &Stand<'_>, origin_ns: u64) -> Result<()> {
    let folder = out.join("reports");
    fs::create_dir_all(&folder).with_context(|| folder.display().to_string())?;
    let path = folder.join(format!("{name}.ndjson"));
    let mut file = BufWriter::new(File::create(&path).with_context(|| path.display().to_string())?);
    let written = stand.log.write(origin_ns, &mut file).and_then(|()| file.flush());
    written.with_context(|| format!("{}: cannot write this file", path.display()))
}

/// Keeps the error output of the agents after a failed trial.
fn keep_logs(folder: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to).with_context(|| to.display().to_string())?;
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            let to = to.join(entry.file_name());
            fs::copy(entry.path(), &to)
                .with_context(|| format!("{}: cannot write this file", to.display()))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each trial runs once and in order, and never more than `at_once` at the same time.
    #[test]
    fn each_trial_is_in_one_batch() {
        for (reps, at_once, sizes) in
            [(1, 1, &[1][..]), (3, 1, &[1, 1, 1]), (10, 4, &[4, 4, 2]), (4, 4, &[4]), (2, 9, &[2])]
        {
            let batches: Vec<Range<u32>> = batches(reps, at_once).collect();
            let lengths: Vec<usize> = batches.iter().map(Range::len).collect();
            assert_eq!(lengths, sizes, "{reps} trials, {at_once} at once");
            assert!(batches.into_iter().flatten().eq(1..=reps), "{reps} trials, {at_once} at once");
        }
    }
}
