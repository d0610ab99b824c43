//! Counts datagrams that the kernel dropped because the receive buffer of a socket was full.
//!
//! The kernel lists this count in a text table of all UDP sockets in the network namespace. Reading
//! the table takes time, so it is read only on request and never by the loop.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::os::fd::AsFd;

use nix::libc::ino_t;
use nix::sys::stat::fstat;

/// The tables for IPv4 and IPv6. The kernel's `net/ipv4/udp.c` defines their columns.
const TABLES: [&str; 2] = ["/proc/self/net/udp", "/proc/self/net/udp6"];

/// The column with the inode of the socket, counted from 0.
const INODE_COLUMN: usize = 9;

/// Reads the count of one socket, which the tables identify by its inode.
#[derive(Clone, Copy, Debug)]
pub(in crate::driver) struct DropCounter {
    inode: ino_t,
}

impl DropCounter {
    /// Returns the counter of `socket`.
    ///
    /// # Errors
    ///
    /// When the kernel does not return the inode of the socket.
    pub(in crate::driver) fn of(socket: &impl AsFd) -> io::Result<Self> {
        Ok(Self { inode: fstat(socket)?.st_ino })
    }

    /// Returns how many datagrams were dropped since the socket was created.
    ///
    /// # Errors
    ///
    /// When the kernel has no such table, or the socket is not listed.
    pub(in crate::driver) fn count(self) -> io::Result<u64> {
        for table in TABLES {
            let Ok(file) = File::open(table) else { continue }; // a kernel without IPv6
            if let Some(drops) = self.count_in(file)? {
                return Ok(drops);
            }
        }
        Err(io::ErrorKind::NotFound.into())
    }

    fn count_in(self, table: File) -> io::Result<Option<u64>> {
        let mut lines = BufReader::new(table).lines();
        lines.find_map(|line| line.map(|line| drops_of(self.inode, &line)).transpose()).transpose()
    }
}

/// Returns the last column of `line`, which is the count, if the line is about `inode`.
fn drops_of(inode: ino_t, line: &str) -> Option<u64> {
    let mut columns = line.split_ascii_whitespace().skip(INODE_COLUMN);
    let matches = columns.next()?.parse() == Ok(inode);
    columns.last()?.parse().ok().filter(|_| matches)
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;

    use nix::sys::socket::{setsockopt, sockopt};

    use super::super::loopback;
    use super::*;

    /// Goal: each dropped datagram is counted, and only for the socket that dropped it.
    ///
    /// Method: send more datagrams than the smallest possible buffer holds, without reading them.
    /// On loopback, each one is delivered or dropped before `send` returns.
    #[test]
    fn dropped_datagrams_are_counted() {
        for host in loopback::addresses() {
            let socket = UdpSocket::bind(host).expect("free");
            setsockopt(&socket, sockopt::RcvBuf, &1).expect("Linux");
            let other = UdpSocket::bind(host).expect("as before");
            let count = |socket| DropCounter::of(socket).and_then(DropCounter::count);
            assert_eq!(count(&socket).expect("listed"), 0);
            let addr = socket.local_addr().expect("bound");
            let sent = 200;
            for _ in 0..sent {
                other.send_to(&[0; 100], addr).expect("sent");
            }
            socket.set_nonblocking(true).expect("Linux");
            let received = std::iter::from_fn(|| socket.recv(&mut [0; 100]).ok()).count() as u64;
            assert!(received < sent, "the buffer must be too small for all datagrams");
            assert_eq!(count(&socket).expect("listed"), sent - received);
            assert_eq!(count(&other).expect("listed"), 0);
        }
    }

    /// Goal: the heading and the lines of other sockets are skipped.
    #[test]
    fn lines_are_matched_by_inode() {
        let line = "  245: 0100007F:3F34 00000000:0000 07 00000000:00000000 00:00000000 00000000 \
                    0        0 9046 2 00000000a1b2c3d4 17";
        assert_eq!(drops_of(9_046, line), Some(17));
        assert_eq!(drops_of(904, line), None);
        assert_eq!(drops_of(0, "sl local_address rem_address st tx_queue"), None);
    }
}
