//! `phi-bench`: compares failure detectors by detection time and false positive rate.

mod compare;
mod course;
mod detector;
mod detectors;
mod exec;
mod longest;
mod measure;
mod mistakes;
mod networks;
mod outages;
mod output;
mod recording;
mod replay;
mod report;
mod schedule;
mod sieve;
mod sweep;
mod traces;
mod whatif;
#[cfg(test)]
mod worlds;

use std::io::{self, Write as _};
use std::process::ExitCode;

use clap::{Parser, Subcommand};

/// Compare failure detectors by detection time and false positive rate
#[derive(Parser)]
#[command(version, arg_required_else_help = true)]
struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Report(report::Args),
    Whatif(whatif::Args),
    Levels(whatif::levels::Args),
    Traces(traces::Args),
}

fn main() -> ExitCode {
    let outcome = match Args::parse().command {
        Command::Report(args) => report::run(&args),
        Command::Whatif(args) => whatif::run(&args),
        Command::Levels(args) => whatif::levels::run(&args),
        Command::Traces(args) => traces::run(&args),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        // The reader of standard output, like `head`, has seen enough.
        Err(error) if is_closed_pipe(&error) => ExitCode::SUCCESS,
        Err(error) => {
            // If standard error is closed, the message is lost.
            writeln!(io::stderr(), "phi-bench: {error:#}").ok();
            ExitCode::FAILURE
        }
    }
}

fn is_closed_pipe(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        let io = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        let json = cause.downcast_ref::<serde_json::Error>();
        io.or_else(|| json?.io_error_kind()) == Some(io::ErrorKind::BrokenPipe)
    })
}
