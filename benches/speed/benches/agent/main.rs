//! Benchmarks of the protocol of a member, without its IO: that of phi-agent, and that of foca if
//! the feature `rivals` is on. Others cannot be timed alone: they bring their sockets and clocks.
//!
//! They measure what a member computes in a second among 10, 100 and 1,000 others, and how long
//! it takes to encode and decode a datagram. At the end, a table compares the detectors.
//!
//! For phi-agent, they also measure what encryption costs, and how long a request for all members
//! interrupts its work.

#[cfg(feature = "rivals")]
mod foca;
mod members;
mod network;
mod phi;
mod ratios;

use std::hint::black_box;
use std::time::{Duration, Instant};

use criterion::measurement::WallTime;
use criterion::{BenchmarkGroup, BenchmarkId, Criterion};

use self::network::{Host, Network};
use self::ratios::Ratios;

/// The time between two signs of life of a member.
const INTERVAL: Duration = Duration::from_secs(1);

/// The most seconds of a sample, times members. Criterion may ask for more, but the other members
/// take time, too.
const MEMBER_SECONDS_MAX: u64 = 20_000;

/// Criterion doubles the work until the warm-up is over. The largest sample must take longer than
/// this, or the warm-up has no end.
const WARM_UP: Duration = Duration::from_millis(100);

/// Returns whether to measure, rather than only to test that the benchmarks run.
fn is_measured() -> bool {
    std::env::args().any(|argument| argument == "--bench")
}

/// Returns the sizes of the clusters: a member and this many others.
fn sizes() -> &'static [u32] {
    if is_measured() { &[10, 100, 1_000] } else { &[10] }
}

/// Measures what a member computes in a second. Returns its cluster.
fn measure_member<H: Host>(
    others: u32,
    criterion: &mut Criterion,
    ratios: &mut Ratios,
) -> Network<H> {
    let mut network = Network::<H>::settled(others);
    let mut group = criterion.benchmark_group("member");
    group.sample_size(10).warm_up_time(WARM_UP);
    let what = format!("a second among {others} others, ns");
    add::<H>(&mut group, ratios, &what, |seconds| {
        let simulated = seconds.min(MEMBER_SECONDS_MAX / u64::from(others));
        let spent = network.measure(INTERVAL.saturating_mul(simulated as u32));
        spent.mul_f64(seconds as f64 / simulated as f64)
    });
    group.finish();
    network
}

/// Measures one detector.
#[expect(clippy::expect_used, reason = "what a member sends is legal")]
fn measure<H: Host>(criterion: &mut Criterion, ratios: &mut Ratios) {
    for others in sizes() {
        let network = measure_member::<H>(*others, criterion, ratios);
        let bytes = network.sign_of_life();
        let datagram = H::decode(bytes).expect("a member sent it");
        let what = |what: &str| format!("a sign of life among {others} others: {what}");
        ratios.add(&what("length, B"), H::NAME, bytes.len() as f64);
        let mut group = criterion.benchmark_group("datagram");
        add::<H>(&mut group, ratios, &what("encode, ns"), |count| {
            time(count, || drop(black_box(H::encode(black_box(&datagram)))))
        });
        add::<H>(&mut group, ratios, &what("decode, ns"), |count| {
            time(count, || drop(black_box(H::decode(black_box(bytes)))))
        });
        group.finish();
    }
}

/// Adds a benchmark to criterion and to the table. `spent` does something so many times, and
/// returns how long that took.
fn add<H: Host>(
    group: &mut BenchmarkGroup<'_, WallTime>,
    ratios: &mut Ratios,
    what: &str,
    mut spent: impl FnMut(u64) -> Duration,
) {
    group.bench_function(BenchmarkId::new(H::NAME, what), |bencher| {
        bencher.iter_custom(|count| {
            let spent = spent(count);
            ratios.add(what, H::NAME, spent.as_nanos() as f64 / count as f64);
            spent
        });
    });
}

fn time(count: u64, mut operation: impl FnMut()) -> Duration {
    let start = Instant::now();
    (0..count).for_each(|_| operation());
    start.elapsed()
}

fn main() {
    let mut criterion = Criterion::default().configure_from_args();
    let mut ratios = Ratios::default();
    measure::<phi_node::internal::proto::Node>(&mut criterion, &mut ratios);
    for others in sizes() {
        let _cluster = measure_member::<phi::Sealed>(*others, &mut criterion, &mut ratios);
    }
    members::measure(&mut criterion, &mut ratios);
    #[cfg(feature = "rivals")]
    measure::<foca::Swim>(&mut criterion, &mut ratios);
    criterion.final_summary();
    if is_measured() {
        ratios.print();
    }
}
