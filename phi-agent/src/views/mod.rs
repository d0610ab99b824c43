//! What an agent knows, as the JSON documents of the local API. Their public paths are in `api`.

pub(crate) mod available;
pub mod change;
pub(crate) mod check_hint;
pub(crate) mod filter;
mod finding_words;
pub(crate) mod findings;
pub mod keys;
mod linked_groups;
pub(crate) mod outages;
pub mod own;
pub mod past;
pub(crate) mod period;
pub(crate) mod services;
pub(crate) mod terms;
pub mod testimony;
pub mod value;
pub mod view;
