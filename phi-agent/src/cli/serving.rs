//! The sockets of `phi run`, and the thread that serves them.
//!
//! All that can fail happens before the agent starts. So an agent that runs also answers.

use std::fs::File;
use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread;

use phi_node::internal::driver::Control;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

use super::exit::Exit;
use crate::api::clients::Clients;
use crate::api::listener::ApiListener;
use crate::api::{metrics_port, server};
use crate::settings::{Settings, create_private_dir};

/// The file descriptors that must be left after the start: two for the timer, and one each for a
/// client and for a check of a host. The start itself needs the two for saving the state.
const SPARE_FILES: usize = 4;

/// Open sockets, with a thread of their own, so that no client can delay heartbeats.
pub(super) struct Server {
    sockets: Sockets,
    begin: mpsc::Sender<(Sockets, Control, oneshot::Receiver<()>)>,
    ended: oneshot::Receiver<()>,
    /// They are held while the agent starts, so that it fails if it would leave too few.
    _spare: Vec<File>,
}

/// The sockets that clients connect to.
struct Sockets {
    api: Clients,
    /// For Prometheus, if the operator asks for it.
    metrics: Option<tokio::net::TcpListener>,
    /// Where the thread that serves them keeps the record of outages.
    state_dir: Option<PathBuf>,
}

impl Server {
    /// Opens the sockets. This blocks the thread if a disk hangs.
    pub(super) fn open(settings: &Settings) -> Result<Self, Exit> {
        let spare = (0..SPARE_FILES).map(|_| File::open("/")).collect::<Result<_, _>>();
        let spare = spare.map_err(|error| cannot_serve(&error))?;
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| cannot_serve(&error))?;
        let sockets = Sockets::open(settings, &runtime)?;
        let ((begin, begun), (end, ended)) = (mpsc::channel(), oneshot::channel());
        let serve = move || {
            if let Ok((sockets, agent, stop)) = begun.recv() {
                runtime.block_on(Sockets::answer(sockets, agent, stop));
            }
            let _not_awaited = end.send(());
        };
        thread::Builder::new().spawn(serve).map_err(|error| cannot_serve(&error))?;
        Ok(Self { sockets, begin, ended, _spare: spare })
    }

    /// Answers for `agent` until `stop` completes. The result completes after the last response.
    pub(super) fn serve(
        self,
        agent: Control,
        stop: oneshot::Receiver<()>,
    ) -> oneshot::Receiver<()> {
        let _the_thread_waits_for_this = self.begin.send((self.sockets, agent, stop));
        self.ended
    }
}

impl Sockets {
    fn open(settings: &Settings, runtime: &Runtime) -> Result<Self, Exit> {
        let Settings { socket, values, .. } = settings;
        let _registers_there = runtime.enter();
        let api = open_socket(socket, values.socket_group.as_deref())?;
        let metrics = values.metrics.map(listen_for_metrics).transpose()?;
        Ok(Self { api, metrics, state_dir: settings.options.state_dir.clone() })
    }

    async fn answer(self, agent: Control, stop: oneshot::Receiver<()>) {
        let port = self.metrics.as_ref().and_then(|it| Some(it.local_addr().ok()?.port()));
        if let Some(metrics) = self.metrics {
            tokio::spawn(metrics_port::serve(metrics, agent.clone()));
        }
        let until_stopped = async {
            let _stopped_or_dropped = stop.await;
        };
        server::serve_clients(self.api, agent, port, self.state_dir, until_stopped).await;
    }
}

/// Opens the local socket on the current tokio runtime, and gives `group` access to it.
pub(super) fn open_socket(path: &Path, group: Option<&str>) -> Result<Clients, Exit> {
    create_private_dir(path).map_err(|error| Exit::Failed(error.to_string()))?;
    let api = ApiListener::bind(path)?;
    if let Some(group) = group {
        api.share(group).map_err(|error| Exit::BadSettings(error.to_string()))?;
    }
    Clients::of(api).map_err(|error| cannot_serve(&error))
}

fn listen_for_metrics(addr: SocketAddr) -> Result<tokio::net::TcpListener, Exit> {
    let listener = TcpListener::bind(addr);
    let listener = listener.and_then(|it| it.set_nonblocking(true).and_then(|()| it.try_into()));
    listener.map_err(|error| {
        let text = format!("cannot serve metrics at {addr}: {error}; set `metrics` to a free port");
        Exit::Failed(text)
    })
}

fn cannot_serve(error: &io::Error) -> Exit {
    Exit::Failed(format!("cannot serve the socket: {error}"))
}
