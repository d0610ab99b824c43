//! The state on disk: the directory, its files, and the task that writes them.

pub(super) mod dir;
pub(super) mod error;
mod memory_file;
pub(super) mod services_file;
pub(super) mod verdicts_file;
pub(super) mod writer;
