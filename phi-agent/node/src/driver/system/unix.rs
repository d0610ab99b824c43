//! What Linux and macOS share: the clock, users, processes, files, ports and interfaces.

use std::fs::{DirBuilder, File, Metadata, OpenOptions};
use std::io;
use std::net::IpAddr;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;
use std::time::Duration;

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::ifaddrs::getifaddrs;
use nix::sys::signal::kill;
use nix::time::{ClockId, clock_gettime};
use nix::unistd::{Pid, geteuid};
use socket2::Socket;

#[cfg(not(target_vendor = "apple"))]
const CLOCK: ClockId = ClockId::CLOCK_MONOTONIC;
/// Apple's `CLOCK_MONOTONIC` goes on while the host sleeps.
#[cfg(target_vendor = "apple")]
const CLOCK: ClockId = ClockId::from_raw(nix::libc::CLOCK_UPTIME_RAW);

/// Returns the time since the start of the host, without the time in which it slept.
#[expect(clippy::disallowed_methods, reason = "this is the clock")]
pub(in crate::driver) fn monotonic() -> Duration {
    // This fails only for clocks that do not exist.
    clock_gettime(CLOCK).map_or(Duration::ZERO, Duration::from)
}

/// Returns the user of this process.
pub(in crate::driver) fn user() -> u32 {
    geteuid().as_raw()
}

/// Returns whether a process may still exist.
pub(in crate::driver) fn may_run(pid: i32) -> bool {
    kill(Pid::from_raw(pid), None) != Err(Errno::ESRCH)
}

/// Returns whether the process or the host has no file descriptors left.
pub(in crate::driver) fn is_out_of_files(error: &io::Error) -> bool {
    matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::EMFILE | Errno::ENFILE))
}

pub(in crate::driver) fn dir_builder(mode: u32) -> DirBuilder {
    let mut builder = DirBuilder::new();
    builder.mode(mode);
    builder
}

/// Makes a new file private, and follows no symbolic link.
pub(in crate::driver) fn restrict(options: &mut OpenOptions) -> &mut OpenOptions {
    options.mode(0o600).custom_flags(OFlag::O_NOFOLLOW.bits())
}

pub(in crate::driver) fn is_own(file: &Metadata) -> bool {
    file.uid() == user()
}

/// Makes the new name of `file` in `dir` survive a power cut.
pub(in crate::driver) fn finish_rename(file: &File, dir: &Path) -> io::Result<()> {
    let dir = File::open(dir)?;
    // After `sudo phi run`, the service must still be able to read its files.
    let (owner, written) = (dir.metadata()?, file.metadata()?);
    if written.uid() == 0 && owner.uid() != 0 && written.nlink() == 1 {
        let _may_not = fchown(file, Some(owner.uid()), Some(owner.gid()));
    }
    unless_unsupported(dir.sync_all())
}

/// Some file systems cannot sync a directory, and say so with `EINVAL`. The file itself is saved.
fn unless_unsupported(synced: io::Result<()>) -> io::Result<()> {
    match synced {
        Err(error) if error.raw_os_error().map(Errno::from_raw) == Some(Errno::EINVAL) => Ok(()),
        other => other,
    }
}

/// Keeps other sockets from binding an address that this one will have. That is the default here.
#[expect(clippy::unnecessary_wraps, reason = "this can fail on Windows")]
pub(in crate::driver) const fn forbid_port_sharing(_: &Socket) -> io::Result<()> {
    Ok(())
}

/// Returns whether a bind failed because another socket has the port.
pub(in crate::driver) fn is_port_taken(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::AddrInUse
}

/// Returns each address of this host, after the name of its interface.
pub(in crate::driver) fn addresses() -> io::Result<Vec<(String, IpAddr)>> {
    let addrs = getifaddrs()?.filter_map(|found| {
        let addr = found.address?;
        let v4 = addr.as_sockaddr_in().map(|addr| IpAddr::V4(addr.ip()));
        let ip = v4.or_else(|| addr.as_sockaddr_in6().map(|addr| IpAddr::V6(addr.ip())))?;
        Some((found.interface_name, ip))
    });
    Ok(addrs.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Method: procfs has no `fsync`.
    #[cfg(target_os = "linux")]
    #[test]
    fn a_directory_that_cannot_be_synced_is_no_failure() {
        let dir = Path::new("/proc/self");
        let refusal = File::open(dir).unwrap().sync_all().unwrap_err();
        assert_eq!(refusal.kind(), io::ErrorKind::InvalidInput);
        finish_rename(&tempfile::tempfile().unwrap(), dir).unwrap();
    }

    #[test]
    fn a_disk_error_during_the_sync_is_a_failure() {
        for errno in [Errno::EIO, Errno::ENOSPC, Errno::EROFS] {
            assert!(unless_unsupported(Err(errno.into())).is_err(), "{errno}");
        }
    }
}
