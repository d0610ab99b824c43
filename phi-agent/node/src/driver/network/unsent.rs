//! Counts datagrams that could not be sent, and logs each destination and cause once.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;

/// The most log lines, so that failures cannot fill the log.
const LOGGED_MAX: usize = 64;

/// The datagrams that could not be sent since the start.
#[derive(Debug, Default)]
pub(crate) struct Unsent {
    count: u64,
    logged: BTreeSet<(SocketAddr, io::ErrorKind)>,
}

impl Unsent {
    /// Records that a datagram to `to` could not be sent.
    pub(crate) fn record(&mut self, to: SocketAddr, error: &io::Error) {
        self.count += 1;
        if self.logged.len() < LOGGED_MAX && self.logged.insert((to, error.kind())) {
            log!(warn, %to, %error, "Cannot send to this address");
        }
    }

    /// Returns the number of datagrams.
    pub(crate) const fn count(&self) -> u64 {
        self.count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: all failures are counted, but only a limited number of them is remembered.
    #[test]
    fn all_failures_are_counted_and_few_are_logged() {
        let mut unsent = Unsent::default();
        for port in 0..1_000_u16 {
            let to = SocketAddr::from(([10, 0, 0, 1], port / 2));
            unsent.record(to, &io::ErrorKind::NetworkUnreachable.into());
        }
        assert_eq!(unsent.count(), 1_000);
        assert!(unsent.logged.len() <= LOGGED_MAX);
    }
}
