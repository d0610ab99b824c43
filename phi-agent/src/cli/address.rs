//! The address in `bind` may come late, and may change: waits for it, and follows it.

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::time::Duration;

use phi_node::internal::driver::{Control, local_addrs};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::exit::Exit;
use super::serving::open_socket;
use super::signal::Signals;
use super::sources::in_thread;
use super::systemd;
use crate::api::server;
use crate::settings::{Bind, Layer, Settings, Sources, Surroundings};

/// Between two looks at the addresses of this host.
const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// Looks after which an interface that does not exist counts as misspelt. A service keeps waiting,
/// because a VPN may create its interface much later.
const INTERFACE_LOOKS: u32 = 15;

/// Returns the settings once this host has the address to listen on, or `None` after a signal.
/// Meanwhile, systemd sees the agent as ready, and its socket explains the wait.
pub(super) async fn wait(
    sources: &Sources,
    signals: &mut Signals,
) -> Result<Option<Settings>, Exit> {
    tokio::select! {
        settings = resolve_when_ready(sources) => settings.map(Some),
        _ = signals.next_stop() => Ok(None),
    }
}

async fn resolve_when_ready(sources: &Sources) -> Result<Settings, Exit> {
    let bind = match look(sources, false).await? {
        Look::Ready(settings) => return Ok(*settings),
        Look::Lacks(bind) => bind,
    };
    let Layer { socket, socket_group, .. } = sources.layer();
    let clients = in_thread(move || {
        let socket = socket.unwrap_or_else(|| Surroundings::here().socket);
        open_socket(&socket, socket_group.as_deref())
    });
    let clients = clients.await?;
    let status = format!("Waiting until this host has an address for bind = \"{bind}\"");
    tracing::warn!("{status}");
    let explain = async {
        let served = server::serve_waiting(clients, move || explanation(&bind));
        tokio::join!(served, systemd::report_waiting(&status));
        std::future::pending().await
    };
    // This closes the socket again. The agent opens it with all its other resources.
    tokio::select! {
        settings = look_until_ready(sources) => settings,
        never = explain => never,
    }
}

async fn look_until_ready(sources: &Sources) -> Result<Settings, Exit> {
    let mut looks = 0_u32;
    loop {
        sleep(LOOK_AGAIN).await;
        looks = looks.saturating_add(1);
        let may_give_up = looks >= INTERFACE_LOOKS && !systemd::is_service();
        if let Look::Ready(settings) = look(sources, may_give_up).await? {
            return Ok(*settings);
        }
    }
}

/// Whether this host has the address to listen on.
enum Look {
    Ready(Box<Settings>),
    Lacks(Bind),
}

/// Looks once. If it `may_give_up`, an interface that does not exist is an error.
async fn look(sources: &Sources, may_give_up: bool) -> Result<Look, Exit> {
    let (bind, sources) = (sources.layer().bind, sources.clone());
    let resolved = in_thread(move || Ok(sources.resolve(&Surroundings::here()))).await?;
    let awaited = bind.filter(|bind| match &resolved {
        Ok(settings) => is_missing(settings.options.bind),
        Err(error) => error.lacks_addr() && !(may_give_up && bind.lacks_interface()),
    });
    match awaited {
        Some(bind) => Ok(Look::Lacks(bind)),
        None => Ok(Look::Ready(Box::new(resolved?))),
    }
}

/// Says what the agent waits for, and what to do.
fn explanation(bind: &Bind) -> String {
    let lack = if bind.lacks_interface() { "no such interface" } else { "no such address" };
    format!(
        "the agent runs, but waits for bind = \"{bind}\": this host has {lack} yet, so the other \
         hosts do not hear it. Start that network, or compare `bind` with `ip address`"
    )
}

/// Asks the kernel, because a tentative IPv6 address is listed, but cannot be bound yet.
fn is_missing(mut addr: SocketAddr) -> bool {
    addr.set_port(0);
    UdpSocket::bind(addr).is_err_and(|error| error.kind() == io::ErrorKind::AddrNotAvailable)
}

/// Keeps `agent` on the address of the interface or network in `bind`.
pub(super) async fn follow(bind: Bind, agent: Control) {
    let (mut current, mut failed) = (agent.local_addr(), None);
    loop {
        sleep(LOOK_AGAIN).await;
        let here = spawn_blocking(local_addrs).await.unwrap_or_default();
        let Some(addr) = bind.successor(current, &here) else { continue };
        match agent.rebind(addr).await {
            Ok(()) => (current, failed) = (addr, None),
            Err(error) if failed.replace(addr) != Some(addr) => {
                tracing::warn!("The address for `bind` has changed: {error}");
            }
            Err(_as_before) => {}
        }
    }
}
