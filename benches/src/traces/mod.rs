//! The command `traces`: lists, shows and imports recordings.
//!
//! [`recording`](crate::recording) reads and writes the format.

mod datasets;
mod facts;
mod histogram;
mod import;
mod list;
mod show;

use anyhow::Result;
use clap::Subcommand;

/// List, show and import recordings
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    List(list::Args),
    Show(Box<show::Args>),
    Import(Box<import::Args>),
}

pub(crate) fn run(args: &Args) -> Result<()> {
    match &args.command {
        Command::List(args) => list::run(args),
        Command::Show(args) => show::run(args),
        Command::Import(args) => import::run(args),
    }
}
