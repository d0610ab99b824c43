//! The directory `services.d` next to the config file, into which a configuration tool can drop one
//! file for each service.

use std::path::{Path, PathBuf};
use std::{fs, io};

const DIR: &str = "services.d";
/// The most files that are read. Each can declare a service, and a host has at most 64.
const FILES_MAX: usize = 256;
/// The most skipped files that get a warning.
const SKIPPED_MAX: usize = 16;

/// The files of the directory that are not hidden, sorted by name.
#[derive(Debug, Default)]
pub(super) struct Files {
    pub(super) toml: Vec<PathBuf>,
    pub(super) skipped: Vec<PathBuf>,
}

/// Returns the directory that belongs to a config file.
pub(super) fn next_to(config_file: &Path) -> PathBuf {
    config_file.with_file_name(DIR)
}

/// Returns whether `file` is in such a directory.
pub(super) fn contains(file: &Path) -> bool {
    file.parent().is_some_and(|dir| dir.ends_with(DIR))
}

/// Returns the files in `dir`.
pub(super) fn files(dir: &Path) -> io::Result<Files> {
    let entries = match fs::read_dir(dir) {
        // Most hosts have no such directory. A config file that is a pipe has nothing next to it.
        Err(error)
            if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            return Ok(Files::default());
        }
        other => other?,
    };
    let mut files = Files::default();
    for entry in entries {
        let entry = entry?;
        let path = entry.path();
        // Editors and tools keep their locks and their half-written copies in hidden files.
        let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        if is_hidden {
            continue;
        }
        if path.extension().is_none_or(|it| it != "toml") {
            files.skipped.extend((files.skipped.len() < SKIPPED_MAX).then_some(path));
            continue;
        }
        if files.toml.len() == FILES_MAX {
            return Err(io::Error::other(format!("it has more than {FILES_MAX} files *.toml")));
        }
        files.toml.push(path);
    }
    files.toml.sort();
    files.skipped.sort();
    Ok(files)
}
