//! `phi-speed`: how exact the φ of failure detectors is, and what they cost.

mod accuracy;
mod cost;
mod scale;
mod tail;

use anyhow::Result;
use clap::{Parser, Subcommand};

/// Measure the accuracy, the instructions and the memory of failure detectors
#[derive(Parser)]
#[command(version, arg_required_else_help = true)]
struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Compare the φ of each detector with the exact value, for a known mean and deviation
    Accuracy,
    Cost(cost::Args),
    Scale(scale::Args),
    Tail(tail::Args),
}

fn main() -> Result<()> {
    match Args::parse().command {
        Command::Accuracy => accuracy::run(),
        Command::Cost(args) => cost::run(&args),
        Command::Scale(args) => scale::run(&args),
        Command::Tail(args) => tail::run(&args),
    }
}
