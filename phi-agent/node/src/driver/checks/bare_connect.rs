//! A TCP connect that only asks whether a port is open.
//!
//! Servers take a client that says nothing badly: they log it, and some ban its address after
//! 100. So where the system allows it, the server's `accept` never returns this connection.

use std::io;
use std::net::{IpAddr, SocketAddr};

use socket2::{Domain, Socket, Type};

use crate::driver::system;

/// Connects to `addr`, and closes at once. Routes and firewalls may depend on the address `from`.
pub(super) async fn connect(from: Option<IpAddr>, addr: SocketAddr) -> io::Result<()> {
    let socket = Socket::new(Domain::for_address(addr), Type::STREAM, None)?;
    socket.set_nonblocking(true)?;
    if let Some(ip) = from {
        socket.bind(&SocketAddr::new(ip, 0).into())?;
    }
    let local = system::connect_and_close(socket, addr).await?;
    refuse_loop(local, addr)
}

/// Now and then, the kernel picks a closed port of this host as the source, and connects it to
/// itself. That is a refusal.
pub(super) fn refuse_loop(local: SocketAddr, peer: SocketAddr) -> io::Result<()> {
    if local == peer { Err(io::ErrorKind::ConnectionRefused.into()) } else { Ok(()) }
}

#[cfg(all(test, target_os = "linux", not(phi_portable)))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    /// Returns the local address of each socket whose peer is this `port` on loopback.
    fn clients_of(port: u16) -> io::Result<Vec<String>> {
        let sockets = std::fs::read_to_string("/proc/net/tcp")?;
        let server = format!("0100007F:{port:04X}");
        let clients = sockets.lines().filter_map(|line| {
            let mut columns = line.split_whitespace().skip(1); // the first one numbers the rows
            let (local, remote) = (columns.next()?, columns.next()?);
            (remote == server).then(|| local.to_owned())
        });
        Ok(clients.collect())
    }

    #[tokio::test]
    async fn the_server_accepts_nothing_and_no_socket_is_left() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let addr = listener.local_addr().unwrap();
        // Clients of an earlier server with the same port can still be in TIME_WAIT.
        let earlier = clients_of(addr.port()).unwrap();
        for from in [None, Some(addr.ip())].repeat(100) {
            connect(from, addr).await.unwrap();
        }
        let mut left = clients_of(addr.port()).unwrap();
        left.retain(|client| !earlier.contains(client));
        assert_eq!(left, [""; 0]);
        let client = TcpStream::connect(addr).unwrap();
        assert_eq!(listener.accept().unwrap().1, client.local_addr().unwrap());
    }
}
