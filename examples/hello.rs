//! Shows who is up, and how φ, the level of suspicion, rises when a peer falls silent.
//!
//! Run it with `cargo run -p phi-examples --bin hello`.

use std::thread::sleep;
use std::time::{Duration, Instant};

use phi_core::{Change, Peers};

fn main() {
    let interval = Duration::from_millis(200); // how often each peer should be heard
    let mut peers = Peers::responsive(interval);

    for step in 0.. {
        // A real program reads heartbeats from a socket. Here, the peer crashes after three.
        if [0, 2, 4].contains(&step) {
            println!("heartbeat");
            peers.heartbeat("db-1");
        }
        while let Some(change) = peers.poll(Instant::now()) {
            println!("{change:?}");
            if change == Change::Down("db-1") {
                return;
            }
        }
        if let Some(status) = peers.status(&"db-1", Instant::now()) {
            // At φ = 2, only one silence in 100 lasts this long. The φ of a dead peer jumps to
            // 1.8e308, so cap it for display.
            println!("  up: {}, φ = {:.2}", status.is_up(), status.phi().value().min(10.0));
        }
        sleep(interval / 2);
    }
}
