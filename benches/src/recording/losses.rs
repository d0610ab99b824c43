//! Finds the rows of a table that a status column marks as lost.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use super::cells::{NO, YES, is_failure, is_success, number, values};
use super::names::{index_of, is_in, is_named, label, quoted};
use super::options::Options;

/// The names of columns in which no or 0 is a loss, and in which yes or 1 is.
const ANSWERED: &str = "ok success successful succeeded probesuccess alive isalive up isup \
    reachable online connected available received arrived reply replied answered";
const UNANSWERED: &str = "lost islost fail failed failure error timeout timedout down dropped";

/// The names of columns in which no is a loss. 0 may as well be an exit status there.
const STATUS: &str = "status state result ping";

/// The names of columns that say in words what happened.
const MESSAGE: &str = "message msg event outcome response";

/// Words of failure that can also name a test, a direction or a log level.
const LABELS: &str = "timeout down error failure";

/// The most values of one column that a hint repeats with `--lost`.
const MARKS_MAX: usize = 3;

/// How each column marks a loss.
pub(super) struct Losses {
    /// By the index of the column. Later columns can have words of failure.
    rules: Vec<Rule>,
    /// The values of `--lost`, with the indices of their columns.
    stated: Vec<(usize, String)>,
    /// The columns that seem to say whether a probe was answered.
    pub(super) results: Vec<usize>,
    /// The columns that have marked a loss.
    pub(super) used: BTreeSet<usize>,
    /// The values that have marked a loss without `--lost`, by column. One more than [`MARKS_MAX`]
    /// is kept, to show that there are too many.
    marks: BTreeMap<usize, BTreeSet<String>>,
}

#[derive(Clone, Copy)]
enum Rule {
    Never,
    /// Words of failure mark a loss.
    Failure,
    /// So do these words, and this digit.
    Also(&'static str, Option<&'static str>),
}

impl Losses {
    /// Chooses a rule for each of the `free` columns, from its name and the first rows.
    pub(super) fn find(
        (names, rows): (&[String], &[Vec<String>]),
        free: &[usize],
        has_delay: bool,
        options: &Options,
    ) -> Result<Self> {
        let rule = |index: usize| {
            let cells = || values(rows, index);
            let is_flag = cells().all(|it| is_in(YES, it) || is_in(NO, it) || is_in("0 1", it));
            let is_result = [STATUS, MESSAGE, ANSWERED, UNANSWERED]
                .iter()
                .any(|list| is_named(list, names, index));
            let has_labels = !names.is_empty() && cells().all(|cell| is_in(LABELS, cell));
            let always_fails = cells().count() == rows.len() && cells().all(is_failure);
            // Delays show that there were replies, whatever some other column says in each row.
            let is_label = always_fails && !is_result && (has_delay || has_labels);
            // A second column of delays can be about another host.
            let is_other = has_delay && !is_flag && cells().any(|it| number(it).is_some());
            if !free.contains(&index) || is_label || is_other {
                Rule::Never
            } else if is_flag && is_named(ANSWERED, names, index) {
                Rule::Also(NO, Some("0"))
            } else if is_flag && is_named(UNANSWERED, names, index) {
                Rule::Also(YES, Some("1"))
            } else if is_named(STATUS, names, index) {
                Rule::Also(NO, None)
            } else {
                Rule::Failure
            }
        };
        let width = rows.iter().map(Vec::len).fold(names.len(), usize::max);
        let stated =
            options.lost.iter().map(|(name, value)| Ok((index_of(name, names)?, value.clone())));
        let has_results = |index: &usize| {
            // With delays, the name alone is too weak a sign: they show that there were replies.
            let is_named_so = [STATUS, ANSWERED].iter().any(|list| is_named(list, names, *index));
            is_named_so && !has_delay || values(rows, *index).any(is_success)
        };
        Ok(Self {
            results: free.iter().copied().filter(has_results).collect(),
            rules: (0..width).map(rule).collect(),
            stated: stated.collect::<Result<_>>()?,
            used: BTreeSet::new(),
            marks: BTreeMap::new(),
        })
    }

    /// Returns whether `--lost` names this column.
    pub(super) fn is_stated(&self, index: usize) -> bool {
        self.stated.iter().any(|(stated, _)| *stated == index)
    }

    /// Returns the column in which `--lost` marks this row.
    pub(super) fn stated_in(&self, fields: &[&str]) -> Option<usize> {
        let stated = self.stated.iter().find(|(index, value)| {
            let cell = fields.get(*index).copied().unwrap_or_default();
            let limit = value.strip_prefix('>');
            let numbers = number(cell).zip(number(limit.unwrap_or(value)));
            cell.eq_ignore_ascii_case(value)
                || numbers
                    .is_some_and(|(a, b)| if limit.is_some() { a.0 > b.0 } else { a.0 == b.0 })
        });
        stated.map(|(index, _)| *index)
    }

    /// Returns whether a column marks this row as lost.
    pub(super) fn marks(&mut self, fields: &[&str]) -> bool {
        let stated = self.stated_in(fields);
        let marks = |(index, cell): &(usize, &&str)| match self.rules.get(*index) {
            Some(Rule::Never) => false,
            Some(Rule::Also(words, digit)) => {
                is_in(words, cell) || *digit == Some(cell) || is_failure(cell)
            }
            Some(Rule::Failure) | None => is_failure(cell),
        };
        let found = stated.or_else(|| Some(fields.iter().enumerate().find(marks)?.0));
        self.used.extend(found);
        if let Some(index) = found.filter(|_| stated.is_none()) {
            self.record_mark(index, fields);
        }
        found.is_some()
    }

    /// Records that the cell at `index` has marked its row as lost.
    pub(super) fn record_mark(&mut self, index: usize, fields: &[&str]) {
        let marks = self.marks.entry(index).or_default();
        if marks.len() <= MARKS_MAX {
            marks.insert(fields.get(index).copied().unwrap_or_default().to_owned());
        }
    }

    /// Returns the flags that ignore `columns`, but keep the losses that they mark. Returns `None`
    /// if they mark them in too many ways.
    pub(super) fn flags_to_ignore(&self, columns: &[usize], names: &[String]) -> Option<String> {
        let labels: Vec<_> = columns.iter().map(|index| label(names, *index)).collect();
        let mut flags = vec![format!("--ignore {}", quoted(&labels.join(",")))];
        for (index, label) in columns.iter().zip(&labels) {
            let Some(marks) = self.marks.get(index) else { continue };
            if marks.len() > MARKS_MAX {
                return None;
            }
            let lost = |mark| format!("--lost {}", quoted(&format!("{label}={mark}")));
            flags.extend(marks.iter().map(lost));
        }
        Some(flags.join(" "))
    }
}
