//! A gRPC client that only asks servers that are up, with tonic's `balance_channel`.

use std::net::SocketAddr;

use anyhow::Result;
use phi_core::Peers;
use tokio::net::UdpSocket;
use tokio::sync::mpsc::Sender;
use tonic::transport::Endpoint;
use tonic::transport::channel::Change;

/// Adds each server to the channel when its first heartbeat arrives, and removes it when it falls
/// silent. `endpoints` comes from `Channel::balance_channel`.
///
/// Each server sends its heartbeats to `socket`, from the port on which it answers requests.
///
/// # Errors
///
/// When the socket or the channel is closed.
pub async fn keep_live(
    socket: UdpSocket,
    mut peers: Peers<SocketAddr>,
    endpoints: Sender<Change<SocketAddr, Endpoint>>,
) -> Result<()> {
    let mut buffer = [0; 64];
    loop {
        tokio::select! {
            received = socket.recv_from(&mut buffer) => peers.heartbeat(received?.1),
            change = peers.changed() => match change {
                phi_core::Change::Up(server) => {
                    let endpoint = Endpoint::from_shared(format!("http://{server}"))?;
                    endpoints.send(Change::Insert(server, endpoint)).await?;
                }
                phi_core::Change::Down(server) => endpoints.send(Change::Remove(server)).await?,
                _ => {}
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;
    use tokio::time::interval;
    use tokio_stream::wrappers::TcpListenerStream;
    use tonic::transport::{Channel, Server};
    use tonic_health::pb::HealthCheckRequest;
    use tonic_health::pb::health_client::HealthClient;

    use super::*;

    const INTERVAL: Duration = Duration::from_millis(50);

    async fn beat(heart: UdpSocket, observer: SocketAddr) {
        let mut ticks = interval(INTERVAL);
        loop {
            ticks.tick().await;
            heart.send_to(b"beat", observer).await.expect("sent");
        }
    }

    /// Starts a server that answers requests and sends heartbeats.
    async fn start(observer: SocketAddr) -> (SocketAddr, [JoinHandle<()>; 2]) {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("bound");
        let address = listener.local_addr().expect("bound");
        let heart = UdpSocket::bind(address).await.expect("the same port");
        let (_reporter, service) = tonic_health::server::health_reporter();
        let server = Server::builder().add_service(service);
        let server = server.serve_with_incoming(TcpListenerStream::new(listener));
        let server = async { server.await.expect("served") };
        (address, [tokio::spawn(beat(heart, observer)), tokio::spawn(server)])
    }

    fn removed(change: &Change<SocketAddr, Endpoint>) -> Option<SocketAddr> {
        if let Change::Remove(server) = change { Some(*server) } else { None }
    }

    /// Goal: after a server has died, all requests are answered by the other one.
    #[tokio::test]
    async fn dead_servers_get_no_requests() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("bound");
        let observer = socket.local_addr().expect("bound");
        let (channel, endpoints) = Channel::balance_channel(16);
        let (seen, mut changes) = tokio::sync::mpsc::channel(16);
        tokio::spawn(keep_live(socket, Peers::new(INTERVAL), seen));
        let (first, [heart, server]) = start(observer).await;
        let _second = start(observer).await;
        let mut client = HealthClient::new(channel);
        let mut next = async || {
            let change = changes.recv().await.expect("a change");
            let removed = removed(&change);
            endpoints.send(change).await.expect("open");
            removed
        };
        assert_eq!([next().await, next().await], [None, None]);
        client.check(HealthCheckRequest::default()).await.expect("answered");
        heart.abort();
        server.abort();
        assert_eq!(next().await, Some(first));
        for _ in 0..20 {
            client.check(HealthCheckRequest::default()).await.expect("answered by the other one");
        }
    }
}
