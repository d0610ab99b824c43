//! Reads the error queue of a socket, to learn when a host answers "port unreachable".
//!
//! A host sends this answer when no process listens on the port any more. The protocol decides what
//! that means. All other errors are skipped.

use std::io::{self, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;

use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, RecvMsg, SockaddrStorage, recvmsg, setsockopt, sockopt,
};
use tokio::io::Interest;

/// The most errors to read at once. The kernel reports about one a second for each destination.
const ERRORS_MAX: usize = 4_096;

/// Room for the kernel's description of one error (bytes). It also contains a time stamp, addresses
/// and the traffic class. An entry that does not fit is lost.
const CONTROL_BYTES: usize = 512;

/// The most bytes of our own datagram that are read back from the queue.
const QUOTED_BYTES_MAX: usize = 128;

/// Origin, type and code of "port unreachable" in `sock_extended_err`, for IPv4 and IPv6.
///
/// Source: RFC 792 (destination unreachable, port) and RFC 4443; `linux/errqueue.h`.
const PORT_UNREACHABLE: [(u8, u8, u8); 2] = [(2, 3, 3), (3, 1, 4)];

/// Makes the kernel queue the errors of `socket`.
pub(in crate::driver) fn ask_for_refusals(socket: &UdpSocket, is_ipv6: bool) -> io::Result<()> {
    if is_ipv6 {
        setsockopt(socket, sockopt::Ipv6RecvErr, &true)?;
    }
    // A dual-stack socket needs both options.
    setsockopt(socket, sockopt::Ipv4RecvErr, &true)?;
    Ok(())
}

/// Calls `refused` with the destination and the first bytes of each refused datagram.
pub(in crate::driver) fn read_refusals(
    io: &tokio::net::UdpSocket,
    mut refused: impl FnMut(SocketAddr, &[u8]),
) {
    for _ in 0..ERRORS_MAX {
        match io.try_io(Interest::ERROR, || take(io)) {
            Ok(Taken::Refused(to, quoted)) => refused(to, &quoted),
            Ok(Taken::Other) => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
            Err(error) => {
                log!(debug, %error, "Cannot read the error queue of the socket");
                return;
            }
        }
    }
}

/// An error from the queue.
#[derive(Debug)]
enum Taken {
    /// No process listens at this address. The bytes are the start of the datagram sent there.
    Refused(SocketAddr, Vec<u8>),
    /// Any other error.
    Other,
}

/// Takes the next error from the queue.
///
/// # Errors
///
/// `WouldBlock` when the queue is empty.
fn take(socket: &impl AsRawFd) -> io::Result<Taken> {
    let mut quoted = [0; QUOTED_BYTES_MAX];
    let mut control = vec![0; CONTROL_BYTES];
    let flags = MsgFlags::MSG_ERRQUEUE | MsgFlags::MSG_DONTWAIT;
    let fd = socket.as_raw_fd();
    let (to, len) = {
        let mut slices = [IoSliceMut::new(&mut quoted)];
        let message: RecvMsg<'_, '_, SockaddrStorage> =
            recvmsg(fd, &mut slices, Some(&mut control), flags)?;
        let Ok(mut controls) = message.cmsgs() else { return Ok(Taken::Other) }; // truncated
        let refused = controls.any(|control| {
            if let ControlMessageOwned::Ipv4RecvErr(error, _)
            | ControlMessageOwned::Ipv6RecvErr(error, _) = control
            {
                return PORT_UNREACHABLE.contains(&(error.ee_origin, error.ee_type, error.ee_code));
            }
            false
        });
        (message.address.filter(|_| refused).and_then(|to| address(&to)), message.bytes)
    };
    let quoted = quoted.get(..len).unwrap_or_default();
    Ok(to.map_or(Taken::Other, |to| Taken::Refused(to, quoted.to_vec())))
}

fn address(storage: &SockaddrStorage) -> Option<SocketAddr> {
    let v4 = storage.as_sockaddr_in().map(|addr| SocketAddr::V4((*addr).into()));
    v4.or_else(|| storage.as_sockaddr_in6().map(|addr| SocketAddr::V6((*addr).into())))
}

#[cfg(test)]
mod tests {
    use super::super::loopback;
    use super::*;

    /// Goal: a datagram to an unused port is reported with its destination and content.
    ///
    /// Method: bind a port and close it. On loopback, the kernel answers before `send_to` returns.
    #[test]
    fn an_unused_port_is_reported() {
        for host in loopback::addresses() {
            let socket = UdpSocket::bind(host).expect("free");
            ask_for_refusals(&socket, host.starts_with('[')).expect("Linux");
            assert_eq!(take(&socket).expect_err("empty").kind(), io::ErrorKind::WouldBlock);
            let unused = UdpSocket::bind(host).and_then(|other| other.local_addr()).expect("bound");
            socket.send_to(b"hello?", unused).expect("sent");
            let taken = take(&socket);
            let Ok(Taken::Refused(to, quoted)) = taken else {
                panic!("no refusal: {taken:?} at {host}")
            };
            assert_eq!((to, &quoted[..]), (unused, &b"hello?"[..]));
        }
    }
}
