//! The code of the helper processes: they use up processor time, send bulk traffic, or measure how
//! late they are woken.
//!
//! Only this program calls `phi-lab helper …`.

use std::hint;
use std::io::{self, Write as _};
use std::net::{SocketAddr, UdpSocket};
use std::os::unix::process::parent_id;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Subcommand;

use crate::measure::stalls;

/// The size of a datagram of bulk traffic, without headers (bytes).
const BULK_BYTES: usize = 1_400;

/// The longest sleep of the sender of bulk traffic. Afterwards it sends everything that is due.
const BULK_STEP: Duration = Duration::from_millis(5);

/// Run a helper process for a fault or a measurement (internal to `phi-lab`)
#[derive(clap::Parser)]
pub(crate) struct Args {
    /// Process id of the parent
    #[arg(long)]
    parent: u32,
    #[command(subcommand)]
    role: Role,
}

#[derive(Subcommand)]
enum Role {
    /// Saturate a CPU
    Burn,
    /// Send bulk traffic
    Flood {
        #[arg(long)]
        to: SocketAddr,
        /// Bits per second, including headers
        #[arg(long)]
        bits: u64,
    },
    /// Sleep repeatedly, and report how late this process was woken
    Canary {
        #[arg(long)]
        seconds: u64,
    },
}

pub(crate) fn run(args: &Args) -> Result<()> {
    // The kernel reports the death of a parent only if it is still alive now. This check finds one
    // that has already died.
    if parent_id() != args.parent {
        return Ok(());
    }
    match args.role {
        Role::Burn => loop {
            hint::spin_loop();
        },
        Role::Flood { to, bits } => flood(to, bits),
        Role::Canary { seconds } => {
            let stalls = stalls::measure(Duration::from_secs(seconds))?;
            writeln!(io::stdout(), "{}", serde_json::to_string(&stalls)?)?;
            Ok(())
        }
    }
}

fn flood(to: SocketAddr, bits: u64) -> Result<()> {
    const HEADER_BYTES: usize = 42; // Ethernet, IP, UDP
    let socket = UdpSocket::bind("0.0.0.0:0")?;
    let bytes = [0; BULK_BYTES];
    let each = Duration::from_secs_f64((BULK_BYTES + HEADER_BYTES) as f64 * 8.0 / bits as f64);
    let mut due = Instant::now();
    loop {
        while due <= Instant::now() {
            // Errors are expected, because no process listens at that port.
            socket.send_to(&bytes, to).ok();
            due += each;
        }
        thread::sleep(BULK_STEP);
    }
}
