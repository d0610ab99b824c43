//! What a warning costs the agent while clients follow the list to route by.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::agent::Agent;
use crate::figures::Followers;
use crate::network::Network;

/// The most streams of one user.
const MANY: usize = 24;
/// The warnings for each number of followers. The two are interleaved, and the mean counts.
const ROUNDS: usize = 5;
const LIMIT: Duration = Duration::from_mins(1);

pub(crate) fn measure(agent: &Agent, network: &Network) -> Result<Followers> {
    let (mut one_cpu_ms, mut many_cpu_ms) = (0.0, 0.0);
    for round in 0..ROUNDS {
        one_cpu_ms += warning_ms(1, 2 * round, agent, network)? / ROUNDS as f64;
        many_cpu_ms += warning_ms(MANY, 2 * round + 1, agent, network)? / ROUNDS as f64;
    }
    Ok(Followers { one_cpu_ms, many_cpu_ms, peak_mib: agent.mib("VmHWM:")? })
}

/// Returns the CPU time until `count` followers have seen one mock leave the list and return.
fn warning_ms(count: usize, mock: usize, agent: &Agent, network: &Network) -> Result<f64> {
    let (sender, lists) = mpsc::channel();
    let await_lists = |each: usize| {
        (0..each * count).try_for_each(|_| lists.recv_timeout(LIMIT)).context("a list is missing")
    };
    let streams = (0..count).map(|_| follow(agent, sender.clone())).collect::<Result<Vec<_>>>()?;
    await_lists(1)?;
    let before = agent.cpu_s()?;
    network.crowd().mocks.warn(mock).context("too few mocks")?;
    await_lists(2)?;
    let spent = agent.cpu_s()? - before;
    for stream in streams {
        stream.shutdown(Shutdown::Both)?;
    }
    thread::sleep(Duration::from_secs(1)); // for the agent to free their places
    Ok(spent * 1e3)
}

/// Opens a stream, and reports each of its lists.
fn follow(agent: &Agent, lists: Sender<()>) -> Result<UnixStream> {
    let mut stream = UnixStream::connect(agent.socket())?;
    stream.write_all(b"GET /v1/available?below=2&follow=true HTTP/1.0\r\n\r\n")?;
    let lines = BufReader::with_capacity(1 << 18, stream.try_clone()?).lines();
    thread::spawn(move || {
        let lines = lines.map_while(Result::ok);
        lines.filter(|line| line.starts_with(r#"{"available""#)).try_for_each(|_| lists.send(()))
    });
    Ok(stream)
}
