//! What only Linux has. `portable.rs` has a fallback for each item.

mod connect;
mod drops;
mod errors;
mod listeners;
mod timer;

use std::io;
use std::net::UdpSocket;
use std::time::Duration;

use nix::libc::{sock_filter, sock_fprog};
use nix::sys::socket::{setsockopt, sockopt};
use quinn_udp::RecvMeta;
use socket2::{SockAddr, Socket};
use tokio::io::Interest;

use crate::services::BootId;
pub(in crate::driver) use connect::connect_and_close;
pub(in crate::driver) use drops::DropCounter;
pub(in crate::driver) use errors::{ask_for_refusals, read_refusals};
pub(in crate::driver) use listeners::{has_udp_socket, tcp_listeners};
pub(in crate::driver) use timer::Timer;

/// How many slots are read with one system call. More would only take memory during a flood.
pub(in crate::driver) const SLOTS: usize = 8;

/// What the loop waits for at its socket.
pub(in crate::driver) const INTEREST: Interest = Interest::READABLE.add(Interest::ERROR);

/// Returns the first part of the random UUID that the kernel draws at each boot; see `random(4)`.
pub(in crate::driver) fn boot_id() -> Option<BootId> {
    let uuid = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let (first, _) = uuid.split_once('-')?;
    u32::from_str_radix(first, 16).ok().map(BootId)
}

/// `BPF_RET | BPF_K`: choose socket number 0 of the port.
const CHOOSE_FIRST: sock_filter = sock_filter { code: 0x06, jt: 0, jf: 0, k: 0 };

/// Returns when a datagram arrived, by the wall clock.
pub(in crate::driver) const fn stamp(meta: &RecvMeta) -> Option<Duration> {
    meta.timestamp
}

/// Sets the receive buffer regardless of the host's limit. That needs `CAP_NET_ADMIN`.
pub(in crate::driver) fn force_receive_buffer(socket: &UdpSocket, bytes: usize) -> bool {
    setsockopt(socket, sockopt::RcvBufForce, &bytes).is_ok()
}

/// Lets further sockets send from the port of a first one, which still gets all datagrams.
#[derive(Debug, Default)]
pub(in crate::driver) struct PortSharing {
    has_filter: bool,
}

impl PortSharing {
    /// Binds `second` to `addr`, which is the address of `first`.
    pub(in crate::driver) fn bind(
        &mut self,
        first: &Socket,
        second: &Socket,
        addr: &SockAddr,
    ) -> io::Result<()> {
        second.set_reuse_port(true)?;
        first.set_reuse_port(true)?;
        let bound = second.bind(addr);
        first.set_reuse_port(false)?;
        bound?;
        // The filter stays with the port for as long as the first socket lives.
        if !self.has_filter {
            let mut filter = CHOOSE_FIRST;
            let program = sock_fprog { len: 1, filter: &raw mut filter };
            setsockopt(second, sockopt::AttachReusePortCbpf, &program)?;
            self.has_filter = true;
        }
        Ok(())
    }
}

#[cfg(test)]
mod loopback;
