//! Directories that other users cannot enter, and files that other users cannot choose.
//!
//! The agent keeps lock files in these directories. A user who can open a lock file can also hold
//! the lock.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;

use super::system;

/// Creates `path` and its missing parents with `mode`. Existing directories are not changed.
///
/// # Errors
///
/// When a directory cannot be created.
pub fn make_dir(path: &Path, mode: u32) -> io::Result<()> {
    system::dir_builder(mode).recursive(true).create(path)
}

/// Opens a file that only the agent's user can read (mode 0600).
///
/// # Errors
///
/// If `path` is a symbolic link, not a regular file, or the file of another user. An agent that
/// runs as root could otherwise overwrite a file that another user chose.
pub fn open(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let file = system::restrict(options).open(path)?;
    let metadata = file.metadata()?;
    if metadata.is_file() && system::is_own(&metadata) {
        return Ok(file);
    }
    let text = format!("{} is not a regular file of this user", path.display());
    Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
}

/// Opens an existing file only to lock it. That changes no content, so any user may own the file.
///
/// # Errors
///
/// If `path` is a symbolic link, or not a regular file.
pub(super) fn open_to_lock(path: &Path) -> io::Result<File> {
    let file = system::restrict(File::options().read(true)).open(path)?;
    if file.metadata()?.is_file() {
        return Ok(file);
    }
    let text = format!("{} is not a regular file", path.display());
    Err(io::Error::new(io::ErrorKind::PermissionDenied, text))
}

#[cfg(unix)]
#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    /// Goal: a link to the file of another user is not followed, and that file keeps its content.
    #[test]
    fn links_are_not_followed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (victim, link) = (dir.path().join("victim"), dir.path().join("link"));
        fs::write(&victim, "precious").expect("writable");
        symlink(&victim, &link).expect("Linux");
        let opened = open(File::options().write(true).create(true), &link);
        assert!(opened.is_err(), "{opened:?}");
        assert_eq!(fs::read_to_string(&victim).expect("there"), "precious");
        assert!(open(File::options().write(true), &victim).is_ok());
        assert!(open(File::options().read(true), dir.path()).is_err(), "a directory");
    }
}
