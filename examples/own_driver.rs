//! Drives the protocol without the agent: two nodes, each with a socket and a clock of the standard
//! library. They meet, one of them ends without leaving, and the other one notices.
//!
//! `cargo run -p phi-examples --bin own_driver`

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::net::{SocketAddr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Context;
use phi_core::Timestamp;
use phi_node::ident::{Incarnation, NodeId};
use phi_node::proto::{Config, Event, Input, Liveness, Node, Output};

const INTERVAL: Duration = Duration::from_millis(100);

fn main() -> anyhow::Result<()> {
    let first = UdpSocket::bind("127.0.0.1:0")?;
    let second = UdpSocket::bind("127.0.0.1:0")?;
    let seed = first.local_addr()?;
    // The second node ends after a second: its thread returns, and its socket closes.
    let ends =
        thread::spawn(move || Driver::new(2, second)?.run(&[seed], |_, age| age.as_secs() >= 1));
    let mut states = Vec::new();
    Driver::new(1, first)?.run(&[], |event, age| {
        if let Some(event) = event {
            println!("after {age:.1?}: {} is {}", event.name, event.liveness.as_str());
            states.push(event.liveness);
        }
        states.contains(&Liveness::Down) || age.as_secs() >= 20
    })?;
    ends.join().ok().context("the second node panicked")??;
    anyhow::ensure!(states.contains(&Liveness::Down), "the first node did not notice it");
    Ok(())
}

/// Everything around a node that touches the real world.
struct Driver {
    node: Node,
    socket: UdpSocket,
    started: Instant,
    /// When the node wants to be called again.
    wake_at: Timestamp,
}

impl Driver {
    fn new(id: u128, socket: UdpSocket) -> anyhow::Result<Self> {
        // The id and the number of starts must outlive the process. A real driver keeps them on
        // disk.
        let incarnation = Incarnation::of_start(1);
        let config =
            Config::new(NodeId::from_bits(id), format!("n{id}").parse()?, incarnation, INTERVAL)?;
        let mut seed = [0; 32];
        File::open("/dev/urandom")?.read_exact(&mut seed)?;
        let wake_at = Timestamp::ORIGIN;
        Ok(Self {
            node: Node::new(config, &seed, wake_at),
            socket,
            started: Instant::now(),
            wake_at,
        })
    }

    /// The time on a clock that never goes back.
    fn now(&self) -> Timestamp {
        Timestamp::ORIGIN.saturating_add(self.started.elapsed())
    }

    /// Runs the node until `is_over` says so. It is asked after each event and each round.
    fn run(
        mut self,
        seeds: &[SocketAddr],
        mut is_over: impl FnMut(Option<&Event>, Duration) -> bool,
    ) -> anyhow::Result<()> {
        let mut events = self.hand_in(Input::Seeds(seeds))?;
        let mut buffer = [0; 2_048];
        loop {
            // First read everything that has arrived. A timer may judge members only after that.
            let wait = Duration::from(self.wake_at.saturating_since(self.now()));
            self.socket.set_read_timeout(Some(wait.max(Duration::from_millis(1))))?;
            match self.socket.recv_from(&mut buffer) {
                Ok((len, from)) => {
                    let bytes = buffer.get(..len).unwrap_or_default();
                    events.extend(self.hand_in(Input::Datagram {
                        from,
                        arrived: self.now(),
                        bytes,
                    })?);
                }
                // Nothing more is waiting, so the time of the timer has come.
                Err(error)
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) =>
                {
                    events.extend(self.hand_in(Input::Timer { read_until: self.now() })?);
                }
                Err(error) => return Err(error.into()),
            }
            let age = self.started.elapsed();
            if events.drain(..).any(|event| is_over(Some(&event), age)) || is_over(None, age) {
                return Ok(());
            }
        }
    }

    /// Hands in one input, does everything that the node asks for, and returns its events.
    fn hand_in(&mut self, input: Input<'_>) -> anyhow::Result<Vec<Event>> {
        self.node.handle(input, self.now())?;
        let mut events = Vec::new();
        loop {
            match self.node.poll_output() {
                Output::Transmit { to, bytes } => {
                    // A datagram that cannot be sent is lost, and the protocol copes with that.
                    let _sent = self.socket.send_to(&bytes, to);
                }
                Output::Event(event) => events.push(*event),
                Output::Timeout(at) => {
                    self.wake_at = at;
                    return Ok(events);
                }
                _kept_or_reported => {}
            }
        }
    }
}
