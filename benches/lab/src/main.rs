//! `phi-lab`, the testbed: runs real agents in network namespaces on one host, injects faults,
//! and measures what the agents report about each other.
//!
//! The modules have levels, with the lowest first. A file imports only from lower levels, by
//! `crate::`:
//!
//! ```text
//!   results · names · tool · clock · machine · system · requirements
//!   net · events · leftovers · metric
//!   programs/ · api         the agents to measure
//!   agent · helper          processes
//!   faults/ · measure/      faults and measurements
//!   judge · goals           evaluation
//!   table · features · stand
//!   scenarios/              single trials
//!   texts                   a test of what `phi` tells an operator
//!   campaign                all trials
//!   queue                   trials of different agents side by side
//!   form/                   the start of a large cluster on loopback
//!   idle · tradeoff/        the cost of idle agents; detection time against traffic
//!   command · roles         commands for users and helpers
//! ```

mod agent;
mod api;
mod campaign;
mod child;
mod clock;
mod command;
mod events;
mod faults;
mod features;
mod form;
mod goals;
mod helper;
mod idle;
mod judge;
mod leftovers;
mod machine;
mod measure;
mod metric;
mod names;
mod net;
mod programs;
mod queue;
mod requirements;
mod results;
mod roles;
mod scenarios;
mod stand;
mod system;
mod table;
#[cfg(test)]
mod texts;
mod tool;
mod tradeoff;

use std::env;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::process::ExitCode;

use clap::Parser as _;

fn main() -> ExitCode {
    let arguments: Vec<OsString> = env::args_os().collect();
    let outcome = if arguments.get(1).is_some_and(|first| first == "helper") {
        let role = roles::Args::parse_from(arguments.into_iter().skip(1));
        roles::run(&role).map(|()| ExitCode::SUCCESS)
    } else {
        command::run(&command::Args::parse_from(arguments))
    };
    outcome.unwrap_or_else(|error| {
        // If standard error is closed, the message is lost.
        writeln!(io::stderr(), "phi-lab: {error:#}").ok();
        command::exit_code(&error)
    })
}
