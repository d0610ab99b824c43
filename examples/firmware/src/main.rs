//! Shows that phi-core runs in firmware: without `std`, an allocator or a C runtime.
//!
//! Run it on Linux with `cd examples/firmware && cargo run --release`.
//!
//! On a real board, only [`host`] would differ: it has the entry point and the output. This example
//! reads no clock. The arrival times are made up.
#![no_std]
#![no_main]

mod host;

use core::fmt::Write as _;
use core::time::Duration;

use phi_core::ported::{Normal, NormalConfig};
use phi_core::{ConfigError, Detector, Threshold, Timestamp};

/// How many intervals the detector remembers. 16 of them take 128 bytes.
const WINDOW: usize = 16;

/// The board's 32-bit millisecond tick at each heartbeat. It wraps after 49 days, as it does here.
const TICKS: [u32; 8] = [4_294_964_296, 4_294_965_306, 4_294_966_281, 40, 990, 2_005, 3_020, 3_970];

/// Widens the tick to a time that never wraps.
///
/// After a wrap of the bare tick, a detector would reject all heartbeats, and never suspect the
/// peer again.
struct Uptime {
    tick: u32,
    now: Timestamp,
}

impl Uptime {
    /// Returns the time of `tick`. Call this at least once between two wraps.
    fn at(&mut self, tick: u32) -> Timestamp {
        let elapsed_ms = tick.wrapping_sub(self.tick);
        self.tick = tick;
        self.now = self.now.saturating_add(Duration::from_millis(elapsed_ms.into()));
        self.now
    }
}

/// What the detector says after these heartbeats.
struct Reading {
    /// φ after 1 s of silence.
    early: f64,
    /// φ after 3 s of silence.
    late: f64,
    /// When φ reaches 8.
    deadline: Timestamp,
    /// Whether φ has reached 8 at the deadline, but not 1 ns earlier.
    exact: bool,
}

/// Prints the reading. Returns the exit code: 0 if the reading is correct, otherwise 1.
fn run() -> u8 {
    match read() {
        Ok(reading) if reading.is_correct() => {
            let Reading { early, late, deadline, .. } = reading;
            let deadline_us = deadline.as_nanos() / 1_000;
            let line = writeln!(
                host::Output,
                "phi after 1 s: {early:.3}, after 3 s: {late:.3}. It reaches 8 at {deadline_us} us"
            );
            u8::from(line.is_err())
        }
        _ => 1,
    }
}

/// Feeds the heartbeats to a detector and reads φ.
fn read() -> Result<Reading, ConfigError> {
    let config = NormalConfig::for_interval(Duration::from_secs(1))?;
    let mut subject = Detector::new(Normal::new([0_u64; WINDOW], config)?, Timestamp::ORIGIN);
    let mut uptime = Uptime { tick: TICKS[0], now: Timestamp::ORIGIN };
    for tick in TICKS {
        subject.heartbeat(uptime.at(tick));
    }
    let last = uptime.now;
    let after = |seconds| subject.phi(last.saturating_add(Duration::from_secs(seconds))).value();
    let threshold = Threshold::new(8.0)?;
    let deadline = subject.deadline(threshold);
    let before = deadline.saturating_sub(Duration::from_nanos(1));
    let exact = subject.phi(deadline).reaches(threshold) && !subject.phi(before).reaches(threshold);
    Ok(Reading { early: after(1), late: after(3), deadline, exact })
}

impl Reading {
    /// Returns whether the reading matches an independent calculation.
    ///
    /// That calculation uses the mean and the deviation of nine intervals: the seven between the
    /// arrivals above, and the two that a new detector starts with.
    fn is_correct(&self) -> bool {
        let near = |value: f64, expected: f64| (value - expected).abs() < 1e-9 * expected;
        let deadline_ns = 8_651_698_720_u64;
        near(self.early, 0.310_595_992_416_65)
            && near(self.late, 60.104_886_150_031)
            && self.deadline.as_nanos().abs_diff(deadline_ns) <= 1
            && self.exact
    }
}
