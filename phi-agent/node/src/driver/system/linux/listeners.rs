//! Asks the kernel which sockets listen at a port. Any user may; see `sock_diag(7)`.
//!
//! `/proc/net/tcp6` does not say whether a socket takes IPv4 too, and lists all connections.

use std::io::{self, Read as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::num::NonZeroU16;

use nix::libc::{AF_NETLINK, NETLINK_SOCK_DIAG};
use socket2::{Socket, Type};

// From the kernel's headers, in the widths that the messages have.
const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
const IPPROTO_TCP: u8 = 6;
const IPPROTO_UDP: u8 = 17;
/// The state of a UDP socket that is not connected.
const TCPF_CLOSE: u32 = 1 << 7;
const TCPF_LISTEN: u32 = 1 << 10;
const NLMSG_DONE: u16 = 3;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
/// `NLM_F_REQUEST | NLM_F_DUMP`.
const DUMP: u16 = 0x301;
const INET_DIAG_SKV6ONLY: u16 = 11;

/// The length of `nlmsghdr`, …
const HEADER_LEN: usize = 16;
/// … and of that with `inet_diag_req_v2`.
const REQUEST_LEN: u8 = 72;
/// The offsets in `inet_diag_msg`.
const ADDRESS_AT: usize = 8;
const INTERFACE_AT: usize = 40;
const ATTRIBUTES_AT: usize = 72;
/// The kernel fills no more than this, unless a reader has offered more.
const DATAGRAM_MAX: usize = 8 << 10;

/// Returns the addresses that the listeners at `port` are bound to. A dual-stack socket counts as
/// both wildcards.
pub(in crate::driver) fn tcp_listeners(port: NonZeroU16) -> io::Result<Vec<IpAddr>> {
    let mut found = Vec::new();
    for_each_socket(IPPROTO_TCP, TCPF_LISTEN, port, |message| read_socket(message, &mut found))?;
    // With `SO_REUSEPORT`, each worker has its own socket.
    found.sort_unstable();
    found.dedup();
    Ok(found)
}

/// Returns whether a UDP server has `port`, at any address.
pub(in crate::driver) fn has_udp_socket(port: NonZeroU16) -> io::Result<bool> {
    let mut is_found = false;
    for_each_socket(IPPROTO_UDP, TCPF_CLOSE, port, |_| {
        is_found = true;
        Some(())
    })?;
    Ok(is_found)
}

/// Passes the message about each socket to `read`, which returns `None` for a damaged one.
fn for_each_socket(
    protocol: u8,
    states: u32,
    port: NonZeroU16,
    mut read: impl FnMut(&[u8]) -> Option<()>,
) -> io::Result<()> {
    // The kernel writes its answer during our own calls, so there is nothing to wait for.
    let kind = Type::DGRAM.nonblocking();
    let mut socket = Socket::new(AF_NETLINK.into(), kind, Some(NETLINK_SOCK_DIAG.into()))?;
    let mut buffer = [0; DATAGRAM_MAX];
    for family in [AF_INET, AF_INET6] {
        socket.send(&request(family, protocol, states, port))?;
        let mut is_done = false;
        while !is_done {
            let len = socket.read(&mut buffer)?;
            let end = buffer.get(..len).and_then(|datagram| read_messages(datagram, &mut read));
            is_done = end.ok_or(io::ErrorKind::Unsupported)?;
        }
    }
    Ok(())
}

fn request(family: u8, protocol: u8, states: u32, port: NonZeroU16) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(REQUEST_LEN.into());
    bytes.extend(u32::from(REQUEST_LEN).to_ne_bytes());
    bytes.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    bytes.extend(DUMP.to_ne_bytes());
    bytes.resize(HEADER_LEN, 0);
    bytes.extend([family, protocol, 0, 0]);
    bytes.extend(states.to_ne_bytes());
    bytes.extend(port.get().to_be_bytes());
    bytes.resize(REQUEST_LEN.into(), 0);
    bytes
}

/// Returns whether the list is complete, or `None` if the kernel has refused.
fn read_messages(mut datagram: &[u8], read: &mut impl FnMut(&[u8]) -> Option<()>) -> Option<bool> {
    loop {
        let len = usize::try_from(u32::from_ne_bytes(field(datagram, 0)?)).ok()?;
        let body = datagram.get(HEADER_LEN..len)?;
        match u16::from_ne_bytes(field(datagram, 4)?) {
            SOCK_DIAG_BY_FAMILY => read(body)?,
            // Its body is the number of an error.
            NLMSG_DONE if field(body, 0) == Some([0; 4]) => return Some(true),
            _ => return None,
        }
        datagram = datagram.get(len.next_multiple_of(4)..)?;
        if datagram.is_empty() {
            return Some(false);
        }
    }
}

fn read_socket(message: &[u8], found: &mut Vec<IpAddr>) -> Option<()> {
    let ip = match *message.first()? {
        AF_INET => IpAddr::from(field::<4>(message, ADDRESS_AT)?),
        _ => Ipv6Addr::from(field::<16>(message, ADDRESS_AT)?).to_canonical(),
    };
    // A wildcard that is bound to one interface does not cover all addresses. Connects find it.
    if ip.is_unspecified() && field(message, INTERFACE_AT)? != [0; 4] {
        return Some(());
    }
    found.push(ip);
    if ip == Ipv6Addr::UNSPECIFIED && !is_v6_only(message.get(ATTRIBUTES_AT..)?)? {
        found.push(Ipv4Addr::UNSPECIFIED.into());
    }
    Some(())
}

/// Each attribute has a length and a type of two bytes each, and then its value.
fn is_v6_only(mut attributes: &[u8]) -> Option<bool> {
    while u16::from_ne_bytes(field(attributes, 2)?) != INET_DIAG_SKV6ONLY {
        let len = usize::from(u16::from_ne_bytes(field(attributes, 0)?));
        attributes = attributes.get(len.max(1).next_multiple_of(4)..)?;
    }
    Some(*attributes.get(4)? != 0)
}

fn field<const LEN: usize>(bytes: &[u8], offset: usize) -> Option<[u8; LEN]> {
    bytes.get(offset..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use socket2::Domain;

    use super::super::loopback;
    use super::*;

    fn listen(addr: SocketAddr, is_v6_only: bool) -> io::Result<Socket> {
        let socket = Socket::new(Domain::for_address(addr), Type::STREAM, None)?;
        if addr.is_ipv6() {
            socket.set_only_v6(is_v6_only)?;
        }
        socket.bind(&addr.into())?;
        socket.listen(1)?;
        Ok(socket)
    }

    /// Method: the port is below those that the kernel hands out, so no other test has it.
    #[test]
    fn a_udp_server_is_found_only_at_its_own_port() {
        let bind = |port| std::net::UdpSocket::bind(("127.0.0.1", port)).ok();
        let (socket, port) = (21_000..22_000).find_map(|port| Some((bind(port)?, port))).unwrap();
        let port = port.try_into().unwrap();
        assert!(has_udp_socket(port).unwrap());
        drop(socket);
        let _at_another_port = bind(0);
        assert!(!has_udp_socket(port).unwrap());
    }

    #[test]
    fn the_kernel_names_what_each_socket_covers() {
        if !loopback::has_ipv6() {
            return;
        }
        let many: Vec<_> = (100..250).map(|last| format!("127.0.1.{last}")).collect();
        let many: Vec<_> = many.iter().map(String::as_str).collect();
        for (bound, is_v6_only, expected) in [
            (&["0.0.0.0"][..], false, &["0.0.0.0"][..]),
            (&["::"], true, &["::"]),
            (&["::"], false, &["0.0.0.0", "::"]),
            (&["::ffff:127.0.1.1", "::1"], false, &["127.0.1.1", "::1"]),
            (&many, false, &many),
        ] {
            // This port is free at all addresses.
            let probe = listen((Ipv6Addr::UNSPECIFIED, 0).into(), false).unwrap();
            let port = probe.local_addr().unwrap().as_socket().unwrap().port();
            drop(probe);
            let listen = |ip: &&str| listen(SocketAddr::new(ip.parse().unwrap(), port), is_v6_only);
            let _open = bound.iter().map(listen).collect::<io::Result<Vec<_>>>().unwrap();
            let found = tcp_listeners(port.try_into().unwrap()).unwrap();
            assert_eq!(found.iter().map(IpAddr::to_string).collect::<Vec<_>>(), expected);
        }
    }
}
