//! Reads the settings of an agent from this host.

use std::path::{Path, PathBuf};

use tokio::task::spawn_blocking;

use super::exit::Exit;
use super::named;
use crate::settings::{FILE_DEFAULT, Layer, Sources, unknown_variables};

/// Collects the settings of the flags, the environment and the config file. Without `config`,
/// that is the file of this host, if it has one.
pub(super) fn sources(config: Option<&PathBuf>, flags: Layer) -> Result<Sources, Exit> {
    let sources = Sources::of(flags).over_env(|name| std::env::var(name).ok())?;
    let usual = Path::new(FILE_DEFAULT);
    Ok(match named(config) {
        Some(path) => sources.over_file(path)?,
        None if usual.exists() => sources.over_file(usual)?,
        None if is_readable(usual.parent()) => sources.over_dir_of(usual)?,
        None => sources,
    })
}

/// Returns whether this user can list a directory. The agent of a user must start on a host whose
/// own settings are private.
fn is_readable(dir: Option<&Path>) -> bool {
    dir.is_some_and(|it| it.read_dir().is_ok())
}

/// Returns the variables that look like settings but are not.
pub(super) fn ignored_variables() -> Vec<String> {
    unknown_variables(std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()))
}

/// Runs `work` in another thread, because a disk that hangs would block it. This thread must handle
/// signals.
pub(super) async fn in_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Exit> + Send + 'static,
) -> Result<T, Exit> {
    spawn_blocking(work).await.unwrap_or_else(|error| Err(Exit::Failed(error.to_string())))
}
