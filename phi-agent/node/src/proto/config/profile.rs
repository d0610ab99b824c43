//! Offers presets for three kinds of network. A profile sets the heartbeat interval and the
//! tolerated pause.
//!
//! A silence of three seconds is alarming between `web1` and `web2` in one rack, but can be normal
//! between two continents. An operator should not have to tune each timeout for that. Nearly all
//! other lengths of the protocol are parts of the interval, so these two numbers are enough.

use std::time::Duration;

use super::Detection;

/// A kind of network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "the profiles that can be named in the settings")]
pub enum Profile {
    /// Processes on one host, or hosts in one rack that are rarely overloaded.
    Local,
    /// Hosts of one site.
    #[default]
    Lan,
    /// Hosts of several sites, with round trips of up to 0.6 s.
    Wan,
}

impl Profile {
    /// All profiles, the fastest first.
    pub const ALL: [Self; 3] = [Self::Local, Self::Lan, Self::Wan];

    /// Returns its name, as in all output.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Local => "local",
            Self::Lan => "lan",
            Self::Wan => "wan",
        }
    }

    /// Returns the time between heartbeats.
    ///
    /// - `local`: 200 ms. Users of other detectors ask for 100 to 200 ms. With shorter intervals,
    ///   one sees only the stalls of the host.
    /// - `lan`: one second, as with \[Akka\], Cassandra and memberlist's `DefaultLANConfig`.
    /// - `wan`: three seconds, as in \[Akka\] between data centers
    ///   (`multi-data-center.failure-detector.heartbeat-interval`). Probes are then 0.6 s apart. So
    ///   the answer arrives before the next probe, even over a geostationary satellite.
    #[must_use]
    pub const fn interval(self) -> Duration {
        match self {
            Self::Local => Duration::from_millis(200),
            Self::Lan => Duration::from_secs(1),
            Self::Wan => Duration::from_secs(3),
        }
    }

    /// Returns the tolerated pause, in intervals of the member.
    ///
    /// - `local`: five, which is 1 s. The stalls of a host do not get shorter with the interval.
    /// - `lan`: two, which is 2 s. The patience is then 3.25 s. A shorter one finds deaths sooner,
    ///   but reports overloaded hosts.
    /// - `wan`: three, which is 9 s. \[Akka\] accepts 10 s between data centers, because a route
    ///   that changes is down for seconds.
    #[must_use]
    pub const fn tolerated_intervals(self) -> u32 {
        match self {
            Self::Local => 5,
            Self::Lan => 2,
            Self::Wan => 3,
        }
    }

    /// Returns the default detection, with the pause that this profile tolerates.
    #[must_use]
    pub fn detection(self) -> Detection {
        Detection::default().with_tolerated_intervals(self.tolerated_intervals())
    }
}
