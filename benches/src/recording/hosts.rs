//! Keeps the rows of a table to one host, or to one pair of source and target.

use anyhow::{Result, bail, ensure};

use super::cells::{is_address, is_missing, values};
use super::names::{index_of, is_named, key, label, quoted};
use super::options::Options;

/// The usual names of a column with the sender, and names that may also mean the receiver.
pub(super) const HOST: &str = "host source src ipsrc peer target";
const MAYBE_HOST: &str =
    "ip ipaddress addr address hostname server node dst dest destination url endpoint instance";

/// Parts of the name of a column that says where a probe started.
const SOURCE: [&str; 4] = ["src", "source", "from", "client"];

/// The columns that name hosts.
pub(super) struct Hosts {
    /// One for each `--host`. A row must fit all of them.
    choices: Vec<Choice>,
    /// Without `--host`, the columns that must each name a single host.
    watched: Vec<Watched>,
    /// The flags that choose the first pair, if the table has several sources and targets.
    pair: Option<String>,
}

/// A wanted host, and the columns that can name it.
struct Choice {
    host: String,
    columns: Vec<usize>,
}

struct Watched {
    index: usize,
    label: String,
    first: Option<String>,
}

/// The start of a table, and its columns that have no role yet.
struct Head<'a> {
    names: &'a [String],
    rows: &'a [Vec<String>],
    free: &'a [usize],
}

impl Hosts {
    /// Finds them among the `free` columns: by their names, or by the values in the first rows.
    pub(super) fn find(
        names: &[String],
        rows: &[Vec<String>],
        free: &[usize],
        options: &Options,
    ) -> Result<Self> {
        let head = Head { names, rows, free };
        let choices: Vec<Choice> = options.host.iter().map(|flag| head.choice(flag)).collect();
        for (place, choice) in choices.iter().enumerate() {
            let Some(index) = choice.only_column() else { continue };
            ensure!(
                !choices.iter().take(place).any(|other| other.only_column() == Some(index)),
                "--host is given twice for column `{0}`. Choose one of its hosts. If they are one \
                 host, use --ignore {1} instead",
                label(names, index),
                quoted(&label(names, index))
            );
        }
        let mut watched = head.usual();
        if watched.is_empty() {
            watched = head.columns(|index| head.may_name_hosts(index));
        }
        // With `--host`, the check of the unused columns asks about those that still differ.
        watched.retain(|_| choices.is_empty());
        // A name can have several addresses, so a hint names the name.
        watched.sort_by_key(|index| head.has_addresses(*index));
        let watch = |index| Watched { index, label: label(names, index), first: None };
        Ok(Self { choices, watched: watched.into_iter().map(watch).collect(), pair: head.pair() })
    }

    /// Returns whether this row counts.
    ///
    /// # Errors
    ///
    /// When it names a second host, and none was chosen.
    pub(super) fn takes(&mut self, fields: &[&str]) -> Result<bool> {
        for column in &mut self.watched {
            let host = fields.get(column.index).copied().unwrap_or_default();
            if column.first.as_deref() == Some(host) || is_missing(host) {
                continue;
            }
            let first = column.first.get_or_insert_with(|| host.to_owned());
            if host.eq_ignore_ascii_case(first) {
                continue;
            }
            if let Some(flags) = &self.pair {
                bail!("the file has several sources and targets. Choose a pair, like {flags}");
            }
            bail!(
                "the file has several hosts, such as `{first}` and `{host}`. Choose one, like {}. \
                 If they are one host, add --ignore {}",
                flag(&column.label, first),
                quoted(&column.label)
            );
        }
        Ok(self.choices.iter().all(|choice| choice.fits(fields)))
    }
}

impl Choice {
    fn fits(&self, fields: &[&str]) -> bool {
        let mut hosts = self.columns.iter().map(|it| fields.get(*it).copied().unwrap_or_default());
        // The row of a lost probe may have no host.
        let has_none = !self.columns.is_empty() && hosts.clone().all(str::is_empty);
        has_none || hosts.any(|host| host.eq_ignore_ascii_case(&self.host))
    }

    fn only_column(&self) -> Option<usize> {
        self.columns.first().copied().filter(|_| self.columns.len() == 1)
    }
}

impl Head<'_> {
    fn columns(&self, is_wanted: impl Fn(usize) -> bool) -> Vec<usize> {
        self.free.iter().copied().filter(|index| is_wanted(*index)).collect()
    }

    fn usual(&self) -> Vec<usize> {
        self.columns(|index| is_named(HOST, self.names, index))
    }

    fn has_addresses(&self, index: usize) -> bool {
        values(self.rows, index).any(is_address)
    }

    fn may_name_hosts(&self, index: usize) -> bool {
        let is_named = |list| is_named(list, self.names, index);
        is_named(HOST) || is_named(MAYBE_HOST) || self.has_addresses(index)
    }

    /// Reads the value of one `--host`.
    fn choice(&self, flag: &str) -> Choice {
        if let Some((column, host)) = flag.split_once('=')
            && let Ok(index) = index_of(column, self.names)
        {
            return Choice { host: host.to_owned(), columns: vec![index] };
        }
        let has_host = |index| values(self.rows, index).any(|it| it.eq_ignore_ascii_case(flag));
        let usual = self.usual();
        let with_host = self.columns(has_host);
        let usual_with_host = usual.iter().copied().filter(|index| has_host(*index)).collect();
        // The last two are for a host that appears after the first rows.
        let candidates = [usual_with_host, with_host, usual, self.free.to_vec()];
        let columns = candidates.into_iter().find(|columns| !columns.is_empty());
        Choice { host: flag.to_owned(), columns: columns.unwrap_or_default() }
    }

    /// Returns the flags for the pair in the first row, if both sources and targets differ.
    fn pair(&self) -> Option<String> {
        let differs = |index: usize| {
            let mut hosts = values(self.rows, index).filter(|host| !is_missing(host));
            hosts.next().is_some_and(|first| hosts.any(|host| !host.eq_ignore_ascii_case(first)))
        };
        let is_source = |index: &usize| {
            let name = self.names.get(*index).map_or_default(|name| key(name).0);
            SOURCE.iter().any(|part| name.contains(part))
        };
        let mut columns = self.columns(|index| self.may_name_hosts(index) && differs(index));
        columns.sort_by_key(|index| self.has_addresses(*index));
        let source = columns.iter().copied().find(is_source)?;
        let target = columns.iter().copied().find(|index| !is_source(index))?;
        let flag_in = |row: &[String], index: usize| {
            let host = row.get(index).filter(|host| !is_missing(host))?;
            Some(flag(&label(self.names, index), host))
        };
        let flags = |row: &Vec<String>| Some([flag_in(row, source)?, flag_in(row, target)?]);
        self.rows.iter().find_map(flags).map(|flags| flags.join(" "))
    }
}

fn flag(column: &str, host: &str) -> String {
    format!("--host {}", quoted(&format!("{column}={host}")))
}
