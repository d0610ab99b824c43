//! Trouble: the network breaks, and a replica takes over from a primary that is still alive. Then
//! the old primary comes back, and two databases accept writes. GitHub needed a day to repair its
//! data after such a failover in 2018.
//! Remedy: ask for the majority before you promote a replica. A primary without one steps down.
//!
//! Each database has a node of phi, which runs the real protocol in simulated time. An agent gives
//! the same answer: see `majority` in `GET /v1/self`.
//!
//! The replica also waits, so that the old primary steps down first. If yours may pause for longer,
//! the storage must refuse its writes, as in `fenced_lease`. The last writes before the change can
//! be missing on the replica. To prevent that, confirm a write only when a majority has it.
//!
//! Run it with `cargo run -p phi-examples --bin split_brain_failover`.

use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Incarnation, NodeId};
use phi_node::proto::{Config, Input, Liveness, Majority, Node, Output};

/// How long the primary must be down before the replica takes over. The primary needs less time to
/// notice that it has no majority.
const WAIT: Duration = Duration::from_secs(5);
const DATABASES: u8 = 5;
const TICKS_PER_SECOND: u32 = 100;

/// A datagram on its way: sender, receiver and content.
type Datagram = (SocketAddr, SocketAddr, Vec<u8>);

struct Database {
    number: u8,
    node: Node,
    is_primary: bool,
    /// Since when it could have taken over, without a break.
    ready_since: Option<Timestamp>,
}

fn main() -> anyhow::Result<()> {
    // The tests pass `--no-remedy`, to check that they would notice if the remedy did not help.
    let remedy = !std::env::args().any(|arg| arg == "--no-remedy");
    println!("Of five databases, n1 is the primary. n2 takes over when n1 is down.");
    println!("From 20 to 63 s, two of them cannot reach the other three.");
    println!("\nIf n2 only asks whether n1 is down:");
    let without = run([1, 3], false)? + run([2, 3], false)?;
    println!("\nIf a primary needs a majority:");
    let with = run([1, 3], remedy)? + run([2, 3], remedy)?;
    println!("\nVerdict: seconds with two primaries: φ alone {without}, with a majority {with}");
    Ok(())
}

/// Cuts off two databases for a while. Returns for how many seconds there were two primaries.
fn run(cut_off: [u8; 2], needs_majority: bool) -> anyhow::Result<u32> {
    println!("  n{} and n{} are cut off.", cut_off[0], cut_off[1]);
    let mut databases = (1..=DATABASES).map(Database::new).collect::<anyhow::Result<Vec<_>>>()?;
    let cut_off = cut_off.map(addr);
    let (mut on_the_way, mut split_ticks) = (Vec::new(), 0);
    for database in &mut databases {
        database.handle(Input::Seeds(&[addr(1)]), Timestamp::ORIGIN, &mut on_the_way)?;
    }
    for tick in 0..100 * TICKS_PER_SECOND {
        let time = Duration::from_secs(1) * tick / TICKS_PER_SECOND;
        let now = Timestamp::ORIGIN.saturating_add(time);
        let is_broken = (20..63).contains(&time.as_secs());
        for (from, to, bytes) in mem::take(&mut on_the_way) {
            if is_broken && cut_off.contains(&from) != cut_off.contains(&to) {
                continue; // the datagram is lost
            }
            let input = Input::Datagram { from, arrived: now, bytes: &bytes };
            if let Some(receiver) = databases.iter_mut().find(|it| addr(it.number) == to) {
                receiver.handle(input, now, &mut on_the_way)?;
            }
        }
        for database in &mut databases {
            database.handle(Input::Timer { read_until: now }, now, &mut on_the_way)?;
            if time.as_secs() >= 10 {
                database.choose_role(now, needs_majority); // by now, they have all met
            }
        }
        split_ticks += u32::from(databases.iter().filter(|it| it.is_primary).count() > 1);
    }
    let primaries = databases.iter().filter(|it| it.is_primary);
    let primaries: Vec<_> = primaries.map(|it| format!("n{}", it.number)).collect();
    anyhow::ensure!(!primaries.is_empty(), "no primary is left");
    println!("    In the end, writes go to {}.", primaries.join(" and "));
    Ok(split_ticks.div_ceil(TICKS_PER_SECOND))
}

fn addr(number: u8) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, number], 16_180))
}

impl Database {
    fn new(number: u8) -> anyhow::Result<Self> {
        let (id, name) = (NodeId::from_bits(number.into()), format!("n{number}").parse()?);
        let config = Config::new(id, name, Incarnation::of_start(1), Duration::from_secs(1))?;
        let node = Node::new(config, &[number; 32], Timestamp::ORIGIN);
        Ok(Self { number, node, is_primary: number == 1, ready_since: None })
    }

    /// Hands an input to the node, and sends its datagrams.
    fn handle(
        &mut self,
        input: Input<'_>,
        now: Timestamp,
        on_the_way: &mut Vec<Datagram>,
    ) -> anyhow::Result<()> {
        self.node.handle(input, now)?;
        loop {
            match self.node.poll_output() {
                Output::Transmit { to, bytes } => on_the_way.push((addr(self.number), to, bytes)),
                Output::Timeout(_) => return Ok(()), // its timer is called at each tick
                _other => {}
            }
        }
    }

    /// Takes over from n1, steps down, or stays what it is.
    fn choose_role(&mut self, now: Timestamp, needs_majority: bool) {
        let n1 = self.node.member(NodeId::from_bits(1));
        let is_down = n1.is_some_and(|n1| n1.state.liveness == Liveness::Down);
        let majority = self.node.majority();
        // A database that has just started may not know all others yet. It must not lead.
        let knows_all = majority.known >= DATABASES.into();
        let may_lead = knows_all && majority.is_held() || !needs_majority;
        // Time in a minority does not count. When the network heals, the majority can be back a
        // moment before n1 is.
        self.ready_since = (may_lead && is_down).then(|| self.ready_since.unwrap_or(now));
        let is_gone = self.ready_since.is_some_and(|since| now >= since.saturating_add(WAIT));
        let is_primary = may_lead && (self.is_primary || self.number == 2 && is_gone);
        if is_primary != self.is_primary {
            let Majority { present, known, .. } = majority;
            let change = if is_primary { "takes over" } else { "steps down" };
            let time = Duration::from(now.saturating_since(Timestamp::ORIGIN));
            println!(
                "    {time:.1?}: n{} sees {present} of {known} databases, and {change}",
                self.number
            );
        }
        self.is_primary = is_primary;
    }
}
