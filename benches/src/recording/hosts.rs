//! Keeps the rows of a table to one host.

use anyhow::{Result, ensure};

use super::cells::{is_address, is_missing, values};
use super::names::{index_of, is_named, label, quoted};
use super::options::Options;

/// The usual names of a column with the sender, and names that may also mean the receiver.
const HOST: &str = "host source src ipsrc peer target";
const MAYBE_HOST: &str =
    "ip ipaddress addr address hostname server node dst dest destination url endpoint instance";

/// The columns that name hosts.
pub(super) struct Hosts {
    columns: Vec<Column>,
    wanted: Option<String>,
}

struct Column {
    index: usize,
    label: String,
    first: Option<String>,
}

impl Hosts {
    /// Finds them among the `free` columns: by their names, or by the values in the first rows.
    pub(super) fn find(
        names: &[String],
        rows: &[Vec<String>],
        free: &[usize],
        options: &Options,
    ) -> Self {
        let all = |is_host: &dyn Fn(usize) -> bool| -> Vec<usize> {
            free.iter().copied().filter(|index| is_host(*index)).collect()
        };
        let usual = all(&|index| is_named(HOST, names, index));
        let mut wanted = options.host.as_deref();
        let pair = wanted.and_then(|it| it.split_once('='));
        let pair = pair.and_then(|(column, host)| Some((index_of(column, names).ok()?, host)));
        let found = if let Some((index, host)) = pair {
            wanted = Some(host);
            vec![index]
        } else if let Some(host) = wanted {
            let has = |index| values(rows, index).any(|it| it.eq_ignore_ascii_case(host));
            let others = all(&has);
            if usual.iter().any(|index| has(*index)) || (others.is_empty() && !usual.is_empty()) {
                usual
            } else if others.is_empty() {
                // The host may appear after the first rows.
                free.to_vec()
            } else {
                others
            }
        } else if usual.is_empty() {
            all(&|index| is_named(MAYBE_HOST, names, index) || values(rows, index).any(is_address))
        } else {
            usual
        };
        let column = |index| Column { index, label: label(names, index), first: None };
        Self { columns: found.into_iter().map(column).collect(), wanted: wanted.map(str::to_owned) }
    }

    /// Returns whether this row counts.
    ///
    /// # Errors
    ///
    /// When it names a second host, and none was chosen.
    pub(super) fn takes(&mut self, fields: &[&str]) -> Result<bool> {
        let cell = |column: &Column| fields.get(column.index).copied().unwrap_or_default();
        if let Some(wanted) = &self.wanted {
            let mut hosts = self.columns.iter().map(cell);
            // The row of a lost probe may have no host.
            let has_none = !self.columns.is_empty() && hosts.clone().all(str::is_empty);
            return Ok(has_none || hosts.any(|host| host.eq_ignore_ascii_case(wanted)));
        }
        for column in &mut self.columns {
            let host = cell(column);
            if column.first.as_deref() == Some(host) || is_missing(host) {
                continue;
            }
            let first = column.first.get_or_insert_with(|| host.to_owned());
            ensure!(
                host.eq_ignore_ascii_case(first),
                "the file has several hosts, such as `{first}` and `{host}`. Choose one with \
                 --host. If they are one host, add --ignore {}",
                quoted(&column.label)
            );
        }
        Ok(true)
    }
}
