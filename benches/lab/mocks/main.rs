//! `phi-lab-mocks`: measures one real agent among thousands of mock members.

mod agent;
#[path = "../src/child.rs"]
mod child;
mod embedded;
mod figures;
mod followers;
#[path = "../src/machine.rs"]
mod machine;
mod network;
#[path = "../src/system.rs"]
mod system;
#[path = "../src/tool.rs"]
mod tool;

use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Context as _, Result};
use clap::{Parser as _, value_parser};
use humantime::parse_duration;
use phi_node::internal::proto::MembersMax;

use crate::agent::Agent;
use crate::figures::{Answers, Figures};
use crate::network::Network;

/// A key for experiments. It is not secret.
const KEY: &str = "phikey1:50201d52:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

/// How often events are read. This is the resolution of all times.
const READ_EVERY: Duration = Duration::from_millis(100);

/// The wait between joining and idling.
const SETTLE: Duration = Duration::from_secs(5);

/// Measure one real agent among mock members (needs root)
///
/// For each size, an agent with a key joins mocks on the loopback of a new network namespace. All
/// agents join and idle at the same time. Then one after the other answers, and loses a quarter of
/// its mocks. The exit code is 1 if an agent misses a member, a record or a death, or reports a
/// false down.
#[derive(clap::Parser)]
#[command(name = "phi-lab-mocks", version, args_override_self = true)]
struct Args {
    /// The sizes. The others are compared with the first
    #[arg(long, value_name = "N", num_args = 1.., default_values_t = [32, 1_000, 5_000, 10_000])]
    #[arg(value_parser = value_parser!(u16).range(4..=MembersMax::MAX.try_into().unwrap_or(4)))]
    mocks: Vec<u16>,
    /// The services of each mock
    #[arg(long, value_name = "N", default_value_t = 1)]
    #[arg(value_parser = value_parser!(u8).range(..=64))]
    services: u8,
    /// How long to measure the idle agents
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_duration)]
    idle: Duration,
    /// The longest wait for joining, and for the deaths
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = parse_duration)]
    limit: Duration,
    /// Measure the page with this command, such as `.ci/web view`. It gets the address and the
    /// number of members, and prints a line "N ms"
    #[arg(long, value_name = "COMMAND")]
    browser: Option<String>,
    /// Also measure followers of the list to route by, and an embedded member (32 mocks or more)
    #[arg(long)]
    lists: bool,
    /// The program phi [default: in the folder of this program]
    #[arg(long, value_name = "PATH")]
    agent: Option<PathBuf>,
    /// Print one JSON document instead of a table
    #[arg(long)]
    json: bool,
}

struct Cluster {
    network: Network,
    agent: Agent,
    began: Instant,
    figures: Figures,
}

fn main() -> ExitCode {
    run(&Args::parse()).unwrap_or_else(|error| {
        writeln!(io::stderr(), "phi-lab-mocks: {error:#}").ok();
        ExitCode::FAILURE
    })
}

fn run(args: &Args) -> Result<ExitCode> {
    let program = args.agent.clone().unwrap_or(env::current_exe()?.with_file_name("phi"));
    let version = tool::run(&program.to_string_lossy(), &["--version"], "")?;
    system::enter_new_network().context("cannot create a network namespace; be root")?;
    tool::run("ip", &["link", "set", "lo", "up"], "")?;
    let keys = tempfile::tempdir()?;
    fs::write(keys.path().join("1.key"), KEY)?;
    fs::set_permissions(keys.path().join("1.key"), Permissions::from_mode(0o600))?;
    let start = |count: &u16| Cluster::start(*count, args.services, &program, keys.path());
    let mut clusters = args.mocks.iter().map(start).collect::<Result<Vec<_>>>()?;
    wait(args.limit, || clusters.iter_mut().try_fold(true, |all, it| Ok(it.join()? && all)))?;
    thread::sleep(SETTLE);
    idle(&mut clusters, args.idle)?;
    let finish = |cluster: Cluster| cluster.finish(args);
    let all = clusters.into_iter().map(finish).collect::<Result<Vec<_>>>()?;
    let (version, machine, services) = (version.trim(), machine::describe(), args.services);
    if args.json {
        let json = serde_json::json!({
            "version": version, "machine": machine, "services": services, "clusters": all,
        });
        writeln!(io::stdout(), "{json}")?;
    } else {
        let table = figures::table(&all);
        writeln!(io::stdout(), "{version}; {machine}; services of a mock: {services}\n\n{table}")?;
    }
    Ok(if all.iter().all(Figures::is_right) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the seconds until `is_done`, unless that takes longer than `limit`.
fn wait(limit: Duration, mut is_done: impl FnMut() -> Result<bool>) -> Result<Option<f64>> {
    let began = Instant::now();
    while began.elapsed() < limit {
        thread::sleep(READ_EVERY);
        if is_done()? {
            return Ok(Some(began.elapsed().as_secs_f64()));
        }
    }
    Ok(None)
}

fn idle(clusters: &mut [Cluster], length: Duration) -> Result<()> {
    writeln!(io::stderr(), "idling for {length:?}").ok();
    let began = Instant::now();
    let before = clusters.iter().map(Cluster::spent).collect::<Result<Vec<_>>>()?;
    thread::sleep(length);
    for (cluster, before) in clusters.iter_mut().zip(before) {
        let ((bytes, cpu_s), seconds) = (cluster.spent()?, began.elapsed().as_secs_f64());
        let figures = &mut cluster.figures;
        figures.neighbours = cluster.network.crowd().mocks.neighbours();
        figures.idle_bytes_per_s = (bytes - before.0) / seconds;
        figures.idle_cpu_s_per_min = (cpu_s - before.1) / seconds * 60.0;
        figures.resident_mib = cluster.agent.mib("VmRSS:")?;
        figures.private_mib = cluster.agent.mib("RssAnon:")?;
    }
    Ok(())
}

impl Cluster {
    fn start(mocks: u16, services: u8, program: &Path, keys: &Path) -> Result<Self> {
        let network = Network::start(mocks, services, KEY.parse()?)?;
        let (seeds, began) = (network.crowd().mocks.seeds(), Instant::now());
        let agent = Agent::start(program, keys, &seeds)?;
        Ok(Self { network, agent, began, figures: Figures { mocks, ..Figures::default() } })
    }

    /// Returns the bytes that the agent has sent, and its processor time (s).
    fn spent(&self) -> Result<(f64, f64)> {
        Ok((self.network.crowd().received_bytes as f64, self.agent.cpu_s()?))
    }

    /// Notes how far the agent has come. Returns whether it has joined.
    fn join(&mut self) -> Result<bool> {
        self.agent.read()?;
        let ((bytes, cpu_s), figures) = (self.spent()?, &mut self.figures);
        if figures.listed_s.and(figures.met_s).and(figures.records_s).is_some() {
            return Ok(true);
        }
        (figures.join_kb, figures.join_cpu_s) = (bytes / 1e3, cpu_s);
        let (mocks, all) = (&self.network.crowd().mocks, usize::from(figures.mocks));
        for (time, is_done, what) in [
            (&mut figures.listed_s, self.agent.listed() == all, "are listed"),
            (&mut figures.met_s, mocks.met() == all, "are met"),
            (&mut figures.records_s, mocks.share_records(), "have their records there"),
        ] {
            if is_done && time.is_none() {
                let seconds = time.insert(self.began.elapsed().as_secs_f64());
                writeln!(io::stderr(), "{seconds:5.1} s: {all} {what}").ok();
            }
        }
        Ok(false)
    }

    /// Measures the answers before and after the death of a quarter, and ends the agent.
    fn finish(mut self, args: &Args) -> Result<Figures> {
        self.agent.read()?;
        // This comes first, because the other answers raise the peak of the memory.
        if args.lists {
            self.figures.followers = Some(followers::measure(&self.agent, &self.network)?);
            self.figures.record_change_ms =
                Some(embedded::measure(self.figures.mocks, args.limit)?);
        }
        self.figures.answers = self.answers(args, 0)?;
        let before = self.spent()?;
        let now = self.network.crowd().now();
        let dead = self.network.crowd().mocks.kill_quarter(now);
        self.figures.all_down_s = wait(args.limit, || {
            self.agent.read()?;
            Ok(dead.iter().all(|name| self.agent.is_down(name.as_str())))
        })?;
        let (bytes, cpu_s) = self.spent()?;
        self.figures.death_kb = (bytes - before.0) / 1e3;
        self.figures.death_cpu_s = cpu_s - before.1;
        self.figures.answers_after_death = self.answers(args, 4)?;
        self.agent.read()?;
        let found = dead.iter().filter(|name| self.agent.downs.contains(name.as_str())).count();
        self.figures.false_downs = self.agent.downs.len() - found;
        self.figures.peak_mib = self.agent.mib("VmHWM:")?;
        Ok(self.figures)
    }

    /// `phi` must end with the exit code `status`.
    fn answers(&self, args: &Args, status: i32) -> Result<Answers> {
        Ok(Answers {
            members_s: self.agent.answer_s("members", 0)?,
            status_s: self.agent.answer_s("status", status)?,
            page_s: args.browser.as_deref().map(|it| self.agent.page_s(it)).transpose()?,
        })
    }
}
