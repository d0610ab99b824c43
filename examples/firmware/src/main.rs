//! Watches a sensor from firmware: without `std`, an allocator or a C runtime.
//!
//! Run it on Linux with `cd examples/firmware && cargo run --release`.
//!
//! On a real board, only [`host`] would differ: it has the entry point and the output. This example
//! reads no clock. The ticks and the sensor's frames are made up.
#![no_std]
#![no_main]

mod host;

use core::fmt::{self, Write as _};
use core::time::Duration;

use phi_core::{Detector, Responsive, TickClock, Timestamp};

/// How often the sensor sends a frame.
const INTERVAL: Duration = Duration::from_secs(1);

/// A silence is an outage if it takes the sensor down, and is longer than this.
const OUTAGE: Duration = INTERVAL.saturating_mul(10);

/// The board's 32-bit millisecond counter at the start. It wraps 10 s later.
const FIRST_TICK: u32 = u32::MAX - 9_999;

struct Sensor {
    detector: Detector<Responsive>,
    is_heard: bool,
}

impl Sensor {
    fn on_frame(&mut self, at: Timestamp) {
        // A detector learns every silence. Outages would teach it to wait for up to 30 intervals.
        if !self.is_up(at) && self.detector.elapsed(at) > OUTAGE {
            self.detector.resume(at);
        }
        self.detector.heartbeat(at);
        self.is_heard = true;
    }

    fn is_up(&self, now: Timestamp) -> bool {
        self.is_heard && now < self.detector.down_at()
    }
}

/// Returns the exit code.
fn run() -> u8 {
    let Ok(model) = Responsive::new(INTERVAL) else { return 1 };
    let sensor = Sensor { detector: Detector::new(model, Timestamp::ORIGIN), is_heard: false };
    u8::from(watch(sensor).is_err())
}

/// Runs the main loop once a second, and prints each change.
fn watch(mut sensor: Sensor) -> fmt::Result {
    let mut clock = TickClock::<1_000>::new(FIRST_TICK);
    let mut was_up = false;
    for second in 0..90 {
        let tick = FIRST_TICK.wrapping_add(1_000 * second);
        let now = clock.at(tick);
        if let Some(stamp) = take_frame(second, tick) {
            sensor.on_frame(clock.at(stamp));
        }
        let is_up = sensor.is_up(now);
        if is_up != was_up {
            write!(host::Output, "{} at {second} s, ", if is_up { "up" } else { "down" })?;
        }
        was_up = is_up;
    }
    writeln!(host::Output, "end")
}

/// Stands for an interrupt that has stamped a frame 2 ms before the main loop read `tick`.
///
/// The sensor fails three times. The third failure is noticed as quickly as the first.
fn take_frame(second: u32, tick: u32) -> Option<u32> {
    matches!(second, 0..20 | 40..50 | 70..80).then(|| tick.wrapping_sub(2))
}
