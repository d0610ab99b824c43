//! Runs the node of a `Cluster` on a thread of its own, so that the application cannot delay it.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};

use tokio::runtime::Runtime;

use super::agent::Agent;
use super::options::{Options, StartError};
use crate::error::Error;
use crate::mailbox::{CloseOnDrop, End, Mailbox};
use crate::seal::RingError;

/// Starts the thread, and waits until its node runs. Returns the bound address.
pub(crate) fn start_thread(options: Options, mailbox: Arc<Mailbox>) -> Result<SocketAddr, Error> {
    let (reply, started) = mpsc::sync_channel(1);
    let author = options.author();
    let run = move || {
        let guard = CloseOnDrop(mailbox);
        let (runtime, mut agent) = match start(options, &guard.0) {
            Ok(started) => started,
            Err(error) => return drop(reply.send(Err(error))),
        };
        let _caller_waits = reply.send(Ok(agent.handle().local_addr()));
        let end = runtime.block_on(async {
            tokio::select! {
                ended = agent.ended() => ended.map_or(End::Crashed, |()| End::Left),
                end = guard.0.ended() => end,
            }
        });
        // This frees the port before `leave` returns. It does not wait for a DNS look-up.
        runtime.shutdown_background();
        guard.0.close(end);
    };
    std::thread::Builder::new()
        .name("phi".into())
        .spawn(move || author.of(run))
        .map_err(no_thread)?;
    started.recv().unwrap_or(Err(Error::Ended))
}

fn start(options: Options, mailbox: &Arc<Mailbox>) -> Result<(Runtime, Agent), Error> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(no_thread)?;
    let entered = runtime.enter();
    let agent = Agent::start_with(options, Some(mailbox)).map_err(reworded)?;
    drop(entered);
    Ok((runtime, agent))
}

#[expect(clippy::needless_pass_by_value, reason = "for `map_err`")]
fn no_thread(error: io::Error) -> Error {
    io_error(error.kind(), format!("`Builder::start` cannot start its thread: {error}"))
}

/// Returns an error that names the methods of the builder. The original names flags of `phi run`.
pub(crate) fn reworded(error: StartError) -> Error {
    match error {
        StartError::PlaintextBeyondLoopback { bind } => Error::Invalid(format!(
            "other hosts can reach {bind}, but there is no key, so anyone on the network could \
             forge heartbeats; make a key with `phi_node::new_key`, and pass it to `Builder::key` \
             on all members; to accept the risk, call `Builder::insecure_plaintext`"
        )),
        StartError::Bind(it) => io_error(
            it.source.kind(),
            format!("cannot bind {}: {}; choose another with `Builder::bind`", it.addr, it.source),
        ),
        StartError::State(it) => io_error(
            io::ErrorKind::Other,
            it.to_string().replace("--state-dir", "`Builder::state_dir`"),
        ),
        StartError::Keys(RingError::Twice { id }) => {
            Error::Invalid(format!("`Builder::key` got the key {id} twice; remove one call"))
        }
        StartError::Keys(it) => Error::Invalid(format!("`Builder::key`: {it}")),
        StartError::Config(it) => Error::Invalid(format!("`Builder::interval`: {it}")),
        StartError::Entropy(ref it) => io_error(it.kind(), error.to_string()),
    }
}

fn io_error(kind: io::ErrorKind, text: String) -> Error {
    Error::Io(io::Error::new(kind, text))
}
