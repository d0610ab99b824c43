//! What all tables of a comparison share.

use serde::Serialize;

use super::scale::thousands;

/// A table with its explanation.
#[derive(Serialize)]
pub(crate) struct Table {
    /// Its name in documents.
    pub(crate) name: &'static str,
    pub(crate) title: String,
    pub(crate) about: String,
    pub(super) header: Vec<String>,
    pub(super) rows: Vec<Vec<String>>,
}

/// Formats a rate of false alarms, like `1 in 1,000`.
pub(super) fn one_in(rate: f64) -> String {
    format!("1 in {}", thousands((1.0 / rate).round() as u64))
}
