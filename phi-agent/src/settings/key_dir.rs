//! The key directory: reads the keys of the cluster, and adds new ones.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use nix::fcntl::OFlag;
use nix::sys::statvfs::{FsFlags, statvfs};
use nix::unistd::Group;
use phi_node::internal::seal::{Key, ParseKeyError, Ring, RingError};
use tempfile::NamedTempFile;
use thiserror::Error;
use zeroize::Zeroizing;

/// The default directory.
pub const KEYS_DEFAULT: &str = "/etc/phi/keys.d";

/// How much of a key file is read (bytes). A key takes 62, and the rest is for comments.
const FILE_BYTES_MAX: u16 = 4_096;

/// The group of the packaged agent. It may read the keys.
const AGENT_GROUP: &str = "phi";

/// Reads all files `*.key` in `dir`, in order of their names. A missing directory has no keys.
/// Hidden files that hold no key are skipped: editors and macOS leave such files behind.
///
/// # Errors
///
/// [`KeyFolderError`] if one of them cannot be used. Then none is.
pub fn read_keys(dir: &Path) -> Result<Vec<Key>, KeyFolderError> {
    let mut keys = Vec::new();
    for path in files(dir)? {
        match read_key(&path) {
            Err(KeyFolderError::Key { .. }) if is_hidden(&path) => {}
            // The lock file of Emacs is a link that leads nowhere.
            Err(_) if is_hidden(&path) && matches!(path.try_exists(), Ok(false)) => {}
            read => keys.push(read?),
        }
    }
    let dir = || dir.to_owned();
    Ring::new(keys.clone(), true)
        .map_err(|source| KeyFolderError::Ring { folder: dir(), source })?;
    Ok(keys)
}

/// Writes `key` to a new file, which comes last in `dir`. Returns its path.
///
/// # Errors
///
/// [`KeyFolderError`] if it cannot be written, or if no number comes after the names of all other
/// files.
pub fn add_key(dir: &Path, key: &Key) -> Result<PathBuf, KeyFolderError> {
    let failed = |source| KeyFolderError::Write { folder: dir.to_owned(), source };
    if !dir.exists() {
        DirBuilder::new().recursive(true).mode(0o750).create(dir).map_err(failed)?;
        // Only root can give it to the agent's group. Other users run the agent themselves.
        if let Ok(Some(group)) = Group::from_name(AGENT_GROUP) {
            let _may_not = std::os::unix::fs::chown(dir, None, Some(group.gid.as_raw()));
        }
    }
    // This comes first, so that a user without access gets the advice for writing.
    let mut file = NamedTempFile::new_in(dir).map_err(failed)?;
    let last = files(dir)?.pop();
    let last_name = last.as_deref().and_then(Path::file_name).map(|name| name.to_string_lossy());
    let last_name = last_name.unwrap_or_default();
    let number = last_name.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    let number = number.parse().unwrap_or(0_u32).saturating_add(1);
    let name = format!("{number:03}-{}.key", key.id());
    if name.as_str() <= last_name.as_ref() {
        return Err(KeyFolderError::NotLast { path: last.unwrap_or_default() });
    }
    // A reader sees the whole file or none.
    let write = || {
        file.write_all(key.to_line().as_bytes())?;
        fchown(file.as_file(), None, Some(fs::metadata(dir)?.gid()))?;
        file.as_file().set_permissions(Permissions::from_mode(0o640))?;
        file.as_file().sync_all()?;
        let path = dir.join(&name);
        file.persist_noclobber(&path)?;
        Ok(path)
    };
    write().map_err(failed)
}

/// Returns the key files in `dir`, in order of their names.
fn files(dir: &Path) -> Result<Vec<PathBuf>, KeyFolderError> {
    let failed = |source| KeyFolderError::Read { path: dir.to_owned(), source };
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(failed(error)),
    };
    if fs::metadata(dir).map_err(failed)?.mode() & 0o002 != 0 && !is_secret_volume(dir) {
        return Err(KeyFolderError::Open { folder: dir.to_owned() });
    }
    let paths = entries.map(|entry| entry.map(|entry| entry.path()));
    let mut paths: Vec<PathBuf> = paths.collect::<io::Result<_>>().map_err(failed)?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "key"));
    paths.sort();
    Ok(paths)
}

/// Returns a file that may be meant as a key, in a directory that has no keys.
pub(super) fn ignored_file(dir: &Path) -> Option<PathBuf> {
    let paths = fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path());
    paths.map(|path| (is_hidden(&path), path)).min().map(|(_, path)| path)
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// Returns whether Kubernetes has mounted `dir`. Its modes, 1777 and 0644, then mean nothing:
/// only this container sees it, and cannot write.
///
/// A read-only mount alone proves nothing, because systemd shows all of `/etc` like that.
pub(crate) fn is_secret_volume(dir: &Path) -> bool {
    let link = fs::symlink_metadata(dir.join("..data"));
    link.is_ok_and(|link| link.is_symlink() && link.uid() == 0)
        && statvfs(dir).is_ok_and(|mount| mount.flags().contains(FsFlags::ST_RDONLY))
}

fn read_key(path: &Path) -> Result<Key, KeyFolderError> {
    let failed = |source| KeyFolderError::Read { path: path.to_owned(), source };
    // Kubernetes mounts links, so they are followed. What counts is the file that is opened.
    // Without the flag, a named pipe would block the start.
    let file = File::options().read(true).custom_flags(OFlag::O_NONBLOCK.bits()).open(path);
    let file = file.map_err(failed)?;
    let metadata = file.metadata().map_err(failed)?;
    let mut bytes = Zeroizing::new(Vec::with_capacity(FILE_BYTES_MAX.into()));
    if metadata.is_file() {
        file.take(FILE_BYTES_MAX.into()).read_to_end(&mut bytes).map_err(failed)?;
    }
    let key =
        parse(bytes).map_err(|source| KeyFolderError::Key { path: path.to_owned(), source })?;
    if metadata.mode() & 0o026 != 0 && !path.parent().is_some_and(is_secret_volume) {
        return Err(KeyFolderError::Exposed { path: path.to_owned() });
    }
    Ok(key)
}

/// Returns the key on the only line that is neither blank nor a comment.
fn parse(mut bytes: Zeroizing<Vec<u8>>) -> Result<Key, ParseKeyError> {
    // This undoes a BOM and UTF-16, in place. A key is ASCII, and its id reveals any damage.
    bytes.retain(|byte| byte.is_ascii() && *byte != 0);
    let lines = str::from_utf8(&bytes).unwrap_or_default().split(['\n', '\r']).map(str::trim);
    let mut lines = lines.filter(|line| !line.is_empty() && !line.starts_with('#'));
    match (lines.next(), lines.next()) {
        (Some(line), None) => line.parse(),
        _ => Err(ParseKeyError::Format),
    }
}

fn read_advice(path: &Path, error: &io::Error) -> String {
    let path = path.display();
    if error.kind() == io::ErrorKind::PermissionDenied {
        format!("; the agent's user must be able to read it, for example by `chgrp -R phi {path}`")
    } else if error.kind() == io::ErrorKind::NotADirectory {
        "; name the folder that holds the key file".to_owned()
    } else {
        String::new()
    }
}

fn write_advice(error: &io::Error) -> &'static str {
    if error.kind() == io::ErrorKind::PermissionDenied {
        "; run this as root, or give --keys DIR to both `phi key new` and `phi run`"
    } else {
        ""
    }
}

/// The keys in a directory cannot be used. Each text says what to do.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum KeyFolderError {
    /// A file or the directory cannot be read.
    #[error("cannot read {path}: {source}{}", read_advice(path, source))]
    Read {
        /// The file or the directory.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// A new key cannot be written.
    #[error("cannot write to {folder}: {source}{}", write_advice(source))]
    Write {
        /// The directory.
        folder: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// Others than the owner and the group know the key, or can change it.
    #[error(
        "{path}: other users can read or change this key; run `chmod 640 {path}`, or \
         mount a Kubernetes Secret without `subPath`"
    )]
    Exposed {
        /// The file.
        path: PathBuf,
    },
    /// Every user can add a key.
    #[error("{folder}: other users can add keys here; run `chmod 750 {folder}`")]
    Open {
        /// The directory.
        folder: PathBuf,
    },
    /// A file does not hold a key.
    #[error("{path}: {source}")]
    Key {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        source: ParseKeyError,
    },
    /// The keys do not fit together.
    #[error("{folder}: {source}")]
    Ring {
        /// The directory.
        folder: PathBuf,
        /// What is wrong.
        source: RingError,
    },
    /// The last key by name seals, and a new one would not be the last.
    #[error("{path}: no number comes after this name; rename the file to `000-old.key`")]
    NotLast {
        /// The file with the last name.
        path: PathBuf,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(byte: u8) -> Key {
        Key::from_bytes(Zeroizing::new([byte; 32])).expect("has an id")
    }

    fn error(key_dir: &Path) -> String {
        read_keys(key_dir).expect_err("illegal").to_string()
    }

    /// Goal: each new key comes last, and only its owner and its group can read it.
    #[test]
    fn new_keys_seal() {
        let dir = tempfile::tempdir().expect("a directory");
        let key_dir = dir.path().join("phi/keys.d");
        assert_eq!(read_keys(&key_dir).expect("no folder"), []);
        for byte in 1..=3 {
            let path = add_key(&key_dir, &key(byte)).expect("writable");
            assert_eq!(fs::metadata(&path).expect("there").mode() & 0o777, 0o640);
        }
        assert_eq!(read_keys(&key_dir).expect("legal"), [1, 2, 3].map(key));
        fs::write(key_dir.join("notes.txt"), "no key").expect("writable");
        assert_eq!(read_keys(&key_dir).expect("legal").len(), 3);
    }

    /// Goal: every file that cannot be used is an error that names it, and no key is used then.
    #[test]
    fn unusable_keys_are_named() {
        let dir = tempfile::tempdir().expect("a directory");
        let key_dir = dir.path();
        let path = add_key(key_dir, &key(1)).expect("writable");
        for mode in [0o644, 0o660, 0o602] {
            fs::set_permissions(&path, Permissions::from_mode(mode)).expect("own file");
            assert!(error(key_dir).contains(&format!("chmod 640 {}", path.display())));
        }
        fs::set_permissions(&path, Permissions::from_mode(0o400)).expect("own file");
        assert!(read_keys(key_dir).is_ok());
        let twice = key_dir.join("x.key");
        fs::copy(&path, &twice).expect("writable");
        assert!(error(key_dir).contains("twice"), "{}", error(key_dir));
        assert!(add_key(key_dir, &key(2)).is_err(), "no number comes after x.key");
        fs::remove_file(&twice).expect("own file");
        let damaged = key(1).to_line().replace("AQ", "BQ");
        fs::set_permissions(&path, Permissions::from_mode(0o600)).expect("own file");
        fs::write(&path, damaged).expect("own file");
        assert!(error(key_dir).contains("damaged"), "{}", error(key_dir));
    }

    fn put(key_dir: &Path, name: &str, bytes: &[u8], mode: u32) {
        fs::write(key_dir.join(name), bytes).expect("writable");
        fs::set_permissions(key_dir.join(name), Permissions::from_mode(mode)).expect("own file");
    }

    #[test]
    fn keys_survive_editors_and_other_files_name_the_fix() {
        let dir = tempfile::tempdir().expect("a directory");
        let line = key(1).to_line().trim().to_owned();
        let windows = format!("\u{feff}{line}\r\n");
        let utf16: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for text in [windows.as_bytes(), &utf16, format!("# Managed\n\n {line}").as_bytes()] {
            put(dir.path(), "1.key", text, 0o600);
            assert_eq!(read_keys(dir.path()).expect("legal"), [key(1)]);
        }
        for text in [&line.as_bytes()[17..], &[0xc3; 32], windows.repeat(2).as_bytes()] {
            put(dir.path(), "1.key", text, 0o600);
            let error = error(dir.path());
            assert!(error.contains("not a key") && error.contains("phi key new"), "{error}");
        }
    }

    #[test]
    fn hidden_files_are_skipped_unless_they_are_keys() {
        let dir = tempfile::tempdir().expect("a directory");
        put(dir.path(), "._1.key", b"\0\x05\x16\x07", 0o644);
        std::os::unix::fs::symlink("user@host.1:2", dir.path().join(".#1.key")).expect("free");
        put(dir.path(), ".1.key", key(1).to_line().as_bytes(), 0o600);
        assert_eq!(read_keys(dir.path()).expect("legal"), [key(1)]);
        put(dir.path(), ".1.key", key(1).to_line().as_bytes(), 0o644);
        assert!(error(dir.path()).contains("chmod 640"));
    }
}
