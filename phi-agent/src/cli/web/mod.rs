//! `phi web`: serves a web UI for the cluster. The page itself is in the directory `web`.
//!
//! ```text
//! agent ─ local socket ─▶ feed ─▶ model ─▶ server ─ one stream per browser ─▶ tabs
//! ```

mod access;
pub(super) mod controls;
mod documents;
mod feed;
mod model;
mod outages;
mod series;
mod server;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use access::Token;
use controls::Controls;
use model::Model;
use server::Site;
use tokio::net::TcpListener;
use tokio::sync::{Notify, watch};

use super::exit::{self, Exit};
use super::signal::Signals;
use super::{SocketArg, connect};
use crate::api::client::ApiClient;

/// Any free port that only this host can reach.
pub(super) const LOCAL: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub(super) struct WebArgs {
    /// IP address to listen on, such as 0.0.0.0 in a container
    #[arg(long, value_name = "IP", default_value_t = LOCAL.ip())]
    bind: IpAddr,

    /// TCP port [default: any free port]
    #[arg(long)]
    port: Option<u16>,

    #[command(flatten)]
    socket: SocketArg,
}

const AFTER_HELP: &str = "\
Examples:

  phi web                                                  Print a URL to open in your browser
  ssh -tL 8080:127.0.0.1:8080 db1 phi web --port 8080      View db1's web UI from this machine

The web UI is read-only. Its URL contains a secret token that is valid until the command exits.
With any --bind, the browser must use a loopback address, through a tunnel or a published port.";

pub(super) async fn run(args: &WebArgs) -> Exit {
    let mut signals = match Signals::catch() {
        Ok(signals) => signals,
        Err(exit) => return exit,
    };
    let bind = SocketAddr::new(args.bind, args.port.unwrap_or(0));
    let served = async { serve(connect::client(&args.socket)?, bind, None).await };
    tokio::select! {
        Err(exit) = served => exit,
        _signal = signals.next() => Exit::Done,
    }
}

/// Prints the address of the page about the agent of `client`, and serves it.
pub(super) async fn serve(
    client: ApiClient,
    bind: SocketAddr,
    controls: Option<Controls>,
) -> Result<!, Exit> {
    crate::system::raise_file_limit();
    let first = feed::snapshot(&client, None).await?;
    let model = watch::Sender::new(Model::new(first, phi_node::internal::driver::clock::now()));
    let token = Token::new().map_err(|error| Exit::Failed(format!("no random bytes: {error}")))?;
    let unbound = |error| Exit::Failed(format!("cannot listen on {bind}: {error}"));
    let listener = TcpListener::bind(bind).await.map_err(unbound)?;
    let addr = listener.local_addr().map_err(unbound)?;
    let shown = browser_addr(addr);
    let url = format!("http://{shown}/{}/\n", token.as_str());
    if let failed @ Exit::Failed(_) = exit::print(&url) {
        return Err(failed);
    }
    if shown != addr {
        exit::warn(&format!("listening on {addr} without encryption; forward {shown} to it"));
    }
    exit::warn("open this address in a browser; Ctrl-C stops the page");
    let news = Arc::new(Notify::new());
    let site = Site {
        token,
        client: client.clone(),
        model: model.clone(),
        news: Arc::clone(&news),
        controls,
    };
    tokio::select! {
        never = feed::run(&client, &model, &news) => Ok(never),
        never = server::serve(listener, site) => Ok(never),
    }
}

/// Returns the address for the URL. The page refuses any `Host` that is not a loopback address.
fn browser_addr(bound: SocketAddr) -> SocketAddr {
    let ip = if bound.ip() == Ipv6Addr::LOCALHOST { bound.ip() } else { LOCAL.ip() };
    SocketAddr::new(ip, bound.port())
}
