//! Reads the error queue of a socket, to learn when a host answers "port unreachable".
//!
//! A host sends this answer when no process listens on the port any more. The protocol decides what
//! that means. A router that rejects packets sends the same answer, which says nothing about the
//! host behind it. Such answers are skipped, as are all other errors.

use std::io::{self, IoSliceMut};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::os::fd::AsRawFd;

use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, RecvMsg, SockaddrIn, SockaddrIn6, SockaddrStorage, recvmsg,
    setsockopt, sockopt,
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

/// Calls `refused` with the destination and the first bytes of each datagram that its destination
/// has refused.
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
        let to = message.address.as_ref().and_then(address);
        let refused = to.filter(|to| controls.any(|control| is_refusal_by(to.ip(), &control)));
        (refused, message.bytes)
    };
    let quoted = quoted.get(..len).unwrap_or_default();
    Ok(to.map_or(Taken::Other, |to| Taken::Refused(to, quoted.to_vec())))
}

/// Returns whether `control` reports a "port unreachable" that `destination` itself has sent.
///
/// A host answers from the address that was asked, even if it has several. NAT translates the
/// sender of the answer back to that address. For IPv4, a dual-stack socket reports both the sender
/// and the destination as mapped IPv6 addresses.
fn is_refusal_by(destination: IpAddr, control: &ControlMessageOwned) -> bool {
    let (error, sender) = if let ControlMessageOwned::Ipv4RecvErr(error, sender) = *control {
        (error, sender.map(|sender| IpAddr::V4(SockaddrIn::from(sender).ip())))
    } else if let ControlMessageOwned::Ipv6RecvErr(error, sender) = *control {
        (error, sender.map(|sender| IpAddr::V6(SockaddrIn6::from(sender).ip())))
    } else {
        return false;
    };
    // The system leaves the address empty if it does not know the sender: see `SO_EE_OFFENDER` in
    // ip(7). The refusal then counts, because most refusals come from the destination.
    let known_sender = sender.filter(|sender| !sender.is_unspecified());
    PORT_UNREACHABLE.contains(&(error.ee_origin, error.ee_type, error.ee_code))
        && known_sender.is_none_or(|sender| sender == destination)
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

    /// Returns the kernel's report of a "port unreachable" from `sender`.
    fn port_unreachable(sender: IpAddr) -> ControlMessageOwned {
        let error = |(ee_origin, ee_type, ee_code)| nix::libc::sock_extended_err {
            ee_errno: 0,
            ee_origin,
            ee_type,
            ee_code,
            ee_pad: 0,
            ee_info: 0,
            ee_data: 0,
        };
        let [icmp, icmp_v6] = PORT_UNREACHABLE.map(error);
        match SocketAddr::new(sender, 0) {
            SocketAddr::V4(addr) => {
                ControlMessageOwned::Ipv4RecvErr(icmp, Some(*SockaddrIn::from(addr).as_ref()))
            }
            SocketAddr::V6(addr) => {
                ControlMessageOwned::Ipv6RecvErr(icmp_v6, Some(*SockaddrIn6::from(addr).as_ref()))
            }
        }
    }

    #[test]
    fn a_refusal_counts_unless_another_host_is_known_to_have_sent_it() {
        for addresses in [
            ["192.0.2.2", "192.0.2.1", "0.0.0.0"],
            ["2001:db8::2", "2001:db8::1", "::"],
            ["::ffff:192.0.2.2", "::ffff:192.0.2.1", "::"],
        ] {
            let [destination, router, unknown] = addresses.map(|ip| ip.parse().expect("legal"));
            assert!(is_refusal_by(destination, &port_unreachable(destination)), "{destination}");
            assert!(is_refusal_by(destination, &port_unreachable(unknown)), "{destination}");
            assert!(!is_refusal_by(destination, &port_unreachable(router)), "{destination}");
        }
    }
}
