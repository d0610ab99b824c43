//! The command `traces list`: lists the included recordings, and published data sets with
//! instructions.
//!
//! Nothing is downloaded, because each user has to accept the licences.

use std::io::{self, Write};

use anyhow::Result;
use comfy_table::Table;
use phi_bench::table::table;
use serde::Serialize;

use super::datasets::{DATA_SETS, DataSet};
use super::facts::Facts;
use super::show::span;
use crate::output::{print_json, three_digits};
use crate::recording::included_readers;

/// List the included recordings and published data sets
#[derive(clap::Args)]
pub(super) struct Args {
    /// Print one JSON document instead of tables
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Document<'a> {
    included: &'a [Facts],
    of_others: &'a [DataSet],
}

pub(super) fn run(args: &Args) -> Result<()> {
    let included = included_readers(|_| true).map(|reader| Facts::count(reader?));
    let included = included.collect::<Result<Vec<_>>>()?;
    let mut stdout = io::stdout().lock();
    if args.json {
        let document = Document { included: &included, of_others: &DATA_SETS };
        return print_json(&mut stdout, &document);
    }
    writeln!(stdout, "Included recordings, made by this project:\n\n{}", rows(&included))?;
    writeln!(
        stdout,
        "\nPublished data sets, not included. Download their files, then run\n\
         `phi-bench traces import FORMAT FILE… --out NAME.txt.gz`:"
    )?;
    DATA_SETS.iter().try_for_each(|data_set| print(&mut stdout, data_set))?;
    writeln!(
        stdout,
        "\nYour own network: run `phi trace`, or take a CSV file or a log of ping\n\
         (`phi-bench whatif --help`)."
    )?;
    Ok(())
}

fn rows(included: &[Facts]) -> Table {
    let header = [
        "recording",
        "what is wrong",
        "heartbeats",
        "period, ms",
        "length",
        "lost, %",
        "longest silence, periods",
    ];
    let mut table = table(header, 2..);
    for facts in included {
        table.add_row([
            facts.name.clone(),
            facts.kind.clone(),
            facts.sent.to_string(),
            format!("{}", facts.period_s * 1e3),
            span(facts.length_s),
            facts.lost_percent().map_or_else(|| "unknown".to_owned(), |it| format!("{it:.2}")),
            three_digits(facts.longest_silence_periods),
        ]);
    }
    table
}

fn print(out: &mut impl Write, data_set: &DataSet) -> Result<()> {
    writeln!(out, "\n{}: {}", data_set.format, data_set.what)?;
    writeln!(out, "  files    {} on GitHub, {}", data_set.repository, data_set.files)?;
    writeln!(out, "  licence  {}", data_set.licence)?;
    writeln!(out, "  credit   {}", data_set.attribution)?;
    writeln!(out, "  becomes  {}", data_set.made)?;
    if let Some(before) = data_set.before {
        writeln!(out, "  before   {before}")?;
    }
    Ok(())
}
