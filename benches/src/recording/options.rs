//! The flags that settle what a file leaves open. All commands that read recordings have them.

use anyhow::Result;
use phi_core::model::{INTERVAL_MAX, Nanos};

use super::decimal::{Mark, Unit, is_digits};
use super::fields::Delimiter;
use super::names::index_of;

// What is not set here is inferred from the file.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "If a file is ambiguous (a COLUMN is a name, or a number from 1)")]
pub(crate) struct Options {
    /// Nominal heartbeat interval, such as `100ms` [default: the median interval]
    #[arg(long, value_parser = parse_period)]
    pub(crate) period: Option<Nanos>,
    /// Host to read if the file has several. For a table, you can give COLUMN=HOST, and repeat it
    /// to select a source and a target
    #[arg(long)]
    pub(crate) host: Vec<String>,
    /// How to treat gaps between probes in a file of delays [default: skip, if the file records
    /// lost probes]
    #[arg(long, value_enum)]
    pub(crate) pauses: Option<Pauses>,
    /// Column with the sequence number
    #[arg(long, value_name = "COLUMN")]
    pub(crate) sequence: Option<String>,
    /// Column with the send time, which also numbers the heartbeats if there is no --sequence
    #[arg(long, value_name = "COLUMN")]
    pub(crate) sent: Option<String>,
    /// Column with the arrival time: a number, or a timestamp like 2024-12-12T09:06:37.738+01:00
    #[arg(long, value_name = "COLUMN")]
    pub(crate) arrival: Option<String>,
    /// Column with the delay or round-trip time; an empty, negative or text value means a loss
    #[arg(long, value_name = "COLUMN")]
    pub(crate) delay: Option<String>,
    /// Treat matching rows as lost heartbeats, such as `code=503` or `rtt_ms=>990`; can be repeated
    #[arg(long, value_name = "COLUMN=VALUE", value_parser = parse_lost)]
    pub(crate) lost: Vec<(String, String)>,
    /// Columns to ignore when looking for losses, delays and hosts
    #[arg(long, value_name = "COLUMN,…", value_delimiter = ',')]
    pub(crate) ignore: Vec<String>,
    /// Unit of numeric times [default: inferred from the column name or a Unix time, else s]
    #[arg(long, value_enum)]
    pub(crate) unit: Option<Unit>,
    /// Unit of the delay [default: inferred from the column name, else the same as --unit]
    #[arg(long, value_enum)]
    pub(crate) delay_unit: Option<Unit>,
    /// Field separator: one character, `tab`, or `blanks` for a run of spaces
    #[arg(long, value_parser = parse_delimiter)]
    pub(crate) delimiter: Option<Delimiter>,
    /// The decimal mark
    #[arg(long, value_enum)]
    pub(crate) decimal: Option<Mark>,
    /// The file has no header line, so refer to columns by number
    #[arg(long)]
    pub(crate) no_header: bool,
    /// Whether the file is one of several parts of a recording.
    #[arg(skip)]
    pub(crate) is_joined: bool,
}

/// What the times without a probe mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Pauses {
    /// Assume that the prober paused, and treat the probes as evenly spaced
    Skip,
    /// Treat the gaps as silences that a detector would see
    Keep,
}

impl Options {
    /// Returns whether the user has chosen a column, so that the file is a table.
    pub(super) const fn names_columns(&self) -> bool {
        self.arrival.is_some() || self.delay.is_some()
    }

    /// Returns whether the flags refer to columns by their place, or say how to split a line.
    pub(super) fn counts_columns(&self) -> bool {
        let roles = [&self.sequence, &self.sent, &self.arrival, &self.delay].into_iter().flatten();
        let lost = self.lost.iter().map(|(column, _)| column);
        let mut columns = roles.chain(lost).chain(&self.ignore);
        self.no_header || self.delimiter.is_some() || columns.any(|column| is_digits(column))
    }

    /// Returns the indices of the columns that `--ignore` names.
    pub(super) fn ignored(&self, names: &[String]) -> Result<Vec<usize>> {
        self.ignore.iter().map(|name| index_of(name, names)).collect()
    }
}

fn parse_period(text: &str) -> Result<Nanos, String> {
    let period = Nanos::from(humantime::parse_duration(text).map_err(|error| error.to_string())?);
    if period == Nanos::ZERO || period > INTERVAL_MAX {
        return Err("the period must be between 1 ns and 13 days".to_owned());
    }
    Ok(period)
}

fn parse_lost(text: &str) -> Result<(String, String), String> {
    let (column, value) = text.split_once('=').ok_or("use COLUMN=VALUE, like `code=503`")?;
    Ok((column.to_owned(), value.to_owned()))
}

fn parse_delimiter(text: &str) -> Result<Delimiter, String> {
    match (text, text.as_bytes()) {
        ("tab", _) => Ok(Delimiter::Byte(b'\t')),
        ("blanks", _) => Ok(Delimiter::Blanks),
        (_, [byte]) => Ok(Delimiter::Byte(*byte)),
        _ => Err("use one character, `tab` or `blanks`".to_owned()),
    }
}
