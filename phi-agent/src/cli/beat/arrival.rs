//! Waits for input on a file that tokio has no type for.

use std::io;
use std::os::fd::AsFd;

use tokio::net::unix::pipe::Receiver;

/// A second descriptor of the file. It is registered as a pipe, because the constructors of
/// `AsyncFd` are `unsafe`.
#[derive(Debug)]
pub(super) struct Arrival(Receiver);

impl Arrival {
    pub(super) fn at(file: &impl AsFd) -> io::Result<Self> {
        Receiver::from_owned_fd_unchecked(file.as_fd().try_clone_to_owned()?).map(Self)
    }

    /// Waits until something new has arrived. Read all of it afterwards.
    pub(super) async fn next(&self) {
        if self.0.readable().await.is_ok() {
            let _is_reset = self.0.try_io(|| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
        }
    }
}
