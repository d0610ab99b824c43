//! What the program does in another way on Linux. The driver and `phi beat` have their own modules
//! for that.

pub(crate) use kernel::{end_with_parent, peer_pid};

#[cfg(all(target_os = "linux", not(phi_portable)))]
mod kernel {
    use std::io;
    use std::os::unix::net::UnixStream;

    use nix::sys::prctl;
    use nix::sys::signal::Signal;
    use nix::sys::socket::{getsockopt, sockopt};

    /// Makes this process get SIGTERM when its parent ends.
    pub(crate) fn end_with_parent() -> io::Result<()> {
        Ok(prctl::set_pdeathsig(Signal::SIGTERM)?)
    }

    /// Returns the process at the other end.
    pub(crate) fn peer_pid(stream: &UnixStream) -> Option<i32> {
        getsockopt(stream, sockopt::PeerCredentials).ok().map(|peer| peer.pid())
    }
}

#[cfg(any(not(target_os = "linux"), phi_portable))]
mod kernel {
    use std::os::unix::net::UnixStream;
    use std::time::Duration;
    use std::{io, thread};

    use nix::sys::signal::{Signal, kill};
    use nix::unistd::{getpid, getppid};

    /// An orphan gets a new parent. A thread looks for that.
    pub(crate) fn end_with_parent() -> io::Result<()> {
        let parent = getppid();
        let watch = move || {
            while getppid() == parent {
                thread::sleep(Duration::from_millis(200));
            }
            kill(getpid(), Signal::SIGTERM)
        };
        thread::Builder::new().spawn(watch).map(drop)
    }

    pub(crate) const fn peer_pid(_: &UnixStream) -> Option<i32> {
        None
    }
}
