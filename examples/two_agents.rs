//! Runs two agents inside one program. They find each other, then one of them leaves.
//!
//! Run it with `cargo run -p phi-examples --bin two_agents`.

use std::time::Duration;

use anyhow::Context;
use phi_node::driver::{Agent, Options};
use phi_node::proto::Liveness;

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    // Subscribe before anything happens, so that no event is missed.
    let first = Agent::start(options("first")?).context("starting the first agent")?;
    let mut events = first.handle().subscribe().await?.events;

    // An agent needs the address of one other member, its seed, to find the cluster.
    let seed = first.handle().local_addr().to_string().parse()?;
    let second = Agent::start(Options { seeds: vec![seed], ..options("second")? })?;
    let met = events.recv().await?;
    println!("{} is {} at {}", met.name, met.liveness.as_str(), met.addr);

    // `observe` returns the current state of all members, with φ, at any time.
    let view = first.handle().observe().await?;
    for member in &view.members {
        let phi = member.phi.context("in a cluster of two, each member watches the other")?;
        println!("{}: φ = {:.2} since {:?}", member.name, phi, member.last_heartbeat);
    }

    // An agent that leaves tells the others. So does one that is dropped with all its handles, but
    // only if its runtime runs long enough. `leave` waits for that.
    second.leave().await?;
    let gone = events.recv().await?;
    println!("{} has {}", gone.name, gone.liveness.as_str());
    anyhow::ensure!(gone.liveness == Liveness::Left, "the second agent has left");
    first.leave().await?;
    Ok(())
}

/// Returns the settings of an agent on this host. The kernel chooses its port.
fn options(name: &str) -> anyhow::Result<Options> {
    let bind = "127.0.0.1:0".parse()?;
    let options = Options::new(name.parse()?, "two-agents".parse()?);
    Ok(Options { bind, interval: Duration::from_millis(100), ..options })
}
