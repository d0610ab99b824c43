//! `phi-lab-agent`: runs one agent over another project's library, to compare it with
//! `phi-agent`.
//!
//! Each agent is as small as its library allows. It reports members to standard output, in the
//! format of `phi run --events -`: `{"event":"up","name":"n7"}`. It stores nothing, and it
//! runs until it is killed.

mod chitchat;
mod foca;
mod memberlist;

use std::io::{self, Write as _};
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use clap::{Parser, ValueEnum};

/// Run one agent over another project's library, and report which members come and go
#[derive(Parser)]
#[command(version)]
struct Args {
    /// The library
    #[arg(value_enum)]
    library: Library,
    /// The name of this agent
    #[arg(long)]
    name: String,
    /// The address to listen on; other agents must be able to reach it
    #[arg(long)]
    bind: SocketAddr,
    /// The address of an agent to join
    #[arg(long)]
    seed: Vec<SocketAddr>,
    /// The number of agents in the cluster; some libraries scale their timeouts with it
    #[arg(long)]
    nodes: NonZeroU32,
    /// The timing; each library has three
    #[arg(long, value_enum, default_value = "lan")]
    setting: Setting,
}

/// `benches/docs/laboratory.md` explains them.
#[derive(Clone, Copy, ValueEnum)]
enum Setting {
    Fast,
    Local,
    Lan,
    Wan,
    Tuned,
    Slow,
}

/// The wait for the answer to a probe in the setting `fast`. A probe is sent every three of them,
/// which costs about as much traffic as phi's default.
const FAST_ROUND_TRIP: Duration = Duration::from_millis(125);

#[derive(Clone, Copy, ValueEnum)]
enum Library {
    Foca,
    Chitchat,
    Memberlist,
}

/// A change of another member.
#[derive(Clone, Copy)]
enum Event {
    Up,
    Down,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let args = Args::parse();
    match args.library {
        Library::Foca => foca::run(args).await,
        Library::Chitchat => chitchat::run(args).await,
        Library::Memberlist => memberlist::run(args).await,
    }
}

/// Prints an event about `node` at once, because its reader measures the time.
fn report(event: Event, node: &str) -> io::Result<()> {
    let event = match event {
        Event::Up => "up",
        Event::Down => "down",
    };
    let mut out = io::stdout().lock();
    writeln!(out, r#"{{"event":"{event}","name":"{node}"}}"#)?;
    out.flush()
}
