//! Goal: the same calls give the same bits in every build and on every processor.
//!
//! So a recorded history gives the same levels and the same deadlines on another machine.
//!
//! Method: each section makes calls with a fixed random generator, and hashes the bits of all
//! results. The hashes must equal the constants in this file. `.ci/bits` runs this test in builds
//! with different optimisation, features and targets.
//!
//! If a formula changes on purpose, copy the new digests from the text of the failure.
#![expect(clippy::expect_used, reason = "parameters of the tests are legal")]

use core::time::Duration;

use phi_core::model::{Model, RobustScore};
use phi_core::ported::tail::{normal_phi, normal_phi_inverse};
use phi_core::ported::{Exponential, ExponentialConfig, Normal, NormalConfig, from_logistic};
use phi_core::{Calibrated, Detector, Heartbeat, Responsive, Threshold, Timestamp};

/// The expected digest of each section.
const EXPECTED: [(&str, u64); 9] = [
    ("tail", 0xf452_23c9_9234_fee5),
    ("inverse", 0x3f44_24eb_4833_0e1f),
    ("logistic", 0xf04d_9742_e713_c0a2),
    ("normal", 0xb81b_c409_05c9_fd23),
    ("exponential", 0x3330_eb07_0df7_be48),
    ("chitchat", 0xf86b_2d55_93d4_3e1b),
    ("robust", 0xa112_6b53_1476_4c0a),
    ("calibrated", 0xbf2c_449c_99a4_6107),
    ("responsive", 0xc468_68f1_69c6_37d5),
];

/// The number of calls for each model.
const CALLS: usize = 20_000;

/// The promised intervals (ns), from very short to the longest.
const INTERVALS: [u64; 6] = [1, 999, 200_000_007, 1_000_000_000, 60_000_000_000, 1 << 50];

/// The promised intervals that also fit into windows of microseconds (ns).
const INTERVALS_SMALL: [u64; 4] = [1_000, 200_000_007, 1_000_000_000, 60_000_000_000];

/// The FNV-1a hash of 64-bit numbers, byte by byte.
struct Digest(u64);

impl Digest {
    const fn new() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }

    fn number(&mut self, number: u64) {
        for byte in number.to_le_bytes() {
            self.0 = (self.0 ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn float(&mut self, float: f64) {
        self.number(float.to_bits());
    }

    fn length(&mut self, length: Duration) {
        self.number(length.as_secs());
        self.number(u64::from(length.subsec_nanos()));
    }
}

/// The random generator `SplitMix64`. It only uses integers, so the calls are the same on every
/// machine.
struct Generator(u64);

impl Generator {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below `end`, almost evenly distributed.
    fn below(&mut self, end: u64) -> u64 {
        self.next() % end
    }

    /// Returns a number of any size. A length of 10 bits is as likely as one of 60 bits.
    fn any_size(&mut self) -> u64 {
        let shift = self.below(64);
        self.next() >> shift
    }

    /// Returns a float from −40 to 2²⁰, made from bits, so that small and large exponents are
    /// equally likely.
    fn deviation(&mut self) -> f64 {
        let exponent = 1_023 - 40 + self.below(60);
        let fraction = self.next() >> 12;
        let size = f64::from_bits((exponent << 52) | fraction);
        if self.below(3) == 0 && size < 40.0 { -size } else { size }
    }

    fn threshold(&mut self) -> Threshold {
        let size = self.deviation().abs().clamp(1e-9, Threshold::MAX.value());
        Threshold::new(size).expect("in range")
    }
}

fn tail() -> u64 {
    let (mut digest, mut random) = (Digest::new(), Generator(1));
    for _ in 0..200_000 {
        digest.float(normal_phi(random.deviation()));
    }
    for z in [f64::NEG_INFINITY, -39.0, -38.5, -1.0, -0.0, 62.0, 1e9, f64::MAX, f64::NAN] {
        digest.float(normal_phi(z));
    }
    digest.0
}

fn inverse() -> u64 {
    let (mut digest, mut random) = (Digest::new(), Generator(2));
    for _ in 0..50_000 {
        digest.float(normal_phi_inverse(random.deviation().abs()));
    }
    digest.0
}

/// Hashes all results of detectors with the given model, call by call.
fn detector<M: Model>(seed: u64, intervals: &[u64], model: impl Fn(Duration) -> M) -> u64 {
    let (mut digest, mut random) = (Digest::new(), Generator(seed));
    for &interval in intervals {
        let model = model(Duration::from_nanos(interval));
        drive(&mut digest, &mut random, &mut Detector::new(model, Timestamp::ORIGIN), interval);
    }
    digest.0
}

fn drive<M: Model>(
    digest: &mut Digest,
    random: &mut Generator,
    subject: &mut Detector<M>,
    interval: u64,
) {
    let (mut now, mut seq) = (Timestamp::from_nanos(1_000), 0_u64);
    for _ in 0..CALLS / INTERVALS.len() {
        now = now.saturating_add(Duration::from_nanos(random.below(2 * interval + 1)));
        match random.below(40) {
            0 => subject.resume(now),
            1 => subject.restart(now),
            2 => subject.pause(Duration::from_nanos(random.below(interval)), now),
            3 => {
                let (from, to) = (random.below(9) + 1, random.below(9) + 1);
                subject.rescale(Duration::from_nanos(from), Duration::from_nanos(to));
                subject.rescale(Duration::from_nanos(to), Duration::from_nanos(from));
            }
            4 => {
                let at = Timestamp::from_nanos(now.as_nanos() / 2);
                digest_heartbeat(digest, subject.heartbeat(at));
            }
            5..20 => digest_heartbeat(digest, subject.heartbeat(now)),
            _ => {
                seq += random.below(4);
                digest_heartbeat(digest, subject.heartbeat_seq(seq, now));
            }
        }
        look(digest, random, subject, now);
    }
}

fn look<M: Model>(
    digest: &mut Digest,
    random: &mut Generator,
    subject: &Detector<M>,
    now: Timestamp,
) {
    let later = now.saturating_add(Duration::from_nanos(random.any_size()));
    digest.float(subject.phi(later).value());
    digest.number(subject.deadline(random.threshold()).as_nanos());
    digest.length(subject.mean());
    digest.length(subject.std_dev());
    digest.number(u64::try_from(subject.samples()).expect("64 bits are enough"));
    digest.number(subject.lost().into());
}

fn digest_heartbeat(digest: &mut Digest, heartbeat: Heartbeat) {
    let (kind, lost) = match heartbeat {
        Heartbeat::Recorded { lost } => (0, lost),
        Heartbeat::First => (1, 0),
        Heartbeat::Restarted => (2, 0),
        Heartbeat::Late => (3, 0),
        Heartbeat::Duplicate => (4, 0),
        Heartbeat::Backwards => (5, 0),
        _ => (6, 0),
    };
    digest.number(kind);
    digest.number(lost);
}

fn normal_config(interval: Duration) -> NormalConfig {
    NormalConfig::for_interval(interval)
        .and_then(|config| config.with_acceptable_pause(interval / 2))
        .expect("legal")
        .with_trusted_below(Threshold::new(50.0).expect("legal"))
}

fn normal(interval: Duration) -> Normal<[u64; 64]> {
    Normal::new([0_u64; 64], normal_config(interval)).expect("legal")
}

fn exponential(interval: Duration) -> Exponential<[u64; 64]> {
    let config = ExponentialConfig::for_interval(interval).expect("legal");
    Exponential::new([0_u64; 64], config).expect("legal")
}

fn chitchat(interval: Duration) -> Exponential<[u32; 64]> {
    let config = ExponentialConfig::chitchat(interval, interval * 3).expect("legal");
    Exponential::new([0_u32; 64], config).expect("legal")
}

fn logistic() -> u64 {
    let (mut digest, mut random) = (Digest::new(), Generator(12));
    for _ in 0..20_000 {
        if let Ok(threshold) = from_logistic(random.deviation().abs()) {
            digest.float(threshold.value());
        }
    }
    digest.0
}

fn robust(interval: Duration) -> RobustScore {
    RobustScore::new(interval)
        .and_then(|model| model.with_longest_silence(interval * 1_000))
        .expect("legal")
}

fn calibrated(interval: Duration) -> Calibrated {
    Calibrated::new(interval)
        .and_then(|model| model.with_longest_silence(interval * 1_000))
        .expect("legal")
}

/// Method: runs all sections. A failure prints all digests in the form of this file.
#[test]
fn the_same_calls_give_the_same_bits() {
    let actual = [
        ("tail", tail()),
        ("inverse", inverse()),
        ("logistic", logistic()),
        ("normal", detector(3, &INTERVALS, normal)),
        ("exponential", detector(4, &INTERVALS, exponential)),
        ("chitchat", detector(5, &INTERVALS_SMALL, chitchat)),
        ("robust", detector(6, &INTERVALS, robust)),
        ("calibrated", detector(7, &INTERVALS, calibrated)),
        ("responsive", detector(8, &INTERVALS, |at| Responsive::new(at).expect("legal"))),
    ];
    let lines = actual.map(|(name, digest)| {
        let [a, b, c, d] = [48, 32, 16, 0].map(|shift| (digest >> shift) & 0xffff);
        format!("    (\"{name}\", 0x{a:04x}_{b:04x}_{c:04x}_{d:04x}),\n")
    });
    assert_eq!(actual, EXPECTED, "the digests are now\n{}", lines.concat());
}
