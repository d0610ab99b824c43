//! Goal: the detector keeps its promises, even with unusual sequences of heartbeats.
#![expect(clippy::expect_used, reason = "parameters of the tests are legal")]

use core::assert_matches;
use core::time::Duration;
use std::collections::BTreeSet;

use phi_core::model::{Model, Nanos};
use phi_core::ported::{Normal, NormalConfig};
use phi_core::{Calibrated, Detector, Heartbeat, Phi, Responsive, Threshold, Timestamp};

type Peer = Detector<Normal<[u64; 50]>>;

fn config(interval: Duration) -> NormalConfig {
    NormalConfig::for_interval(interval).expect("legal")
}

fn peer(config: NormalConfig) -> Peer {
    Detector::new(Normal::new([0_u64; 50], config).expect("legal"), Timestamp::ORIGIN)
}

fn after(intervals: &[u64], config: NormalConfig) -> (Peer, Timestamp) {
    let mut subject = peer(config);
    let mut now = Timestamp::from_nanos(1_000);
    let _ = subject.heartbeat(now);
    for &interval in intervals {
        now = now.saturating_add(Nanos::new(interval));
        let _ = subject.heartbeat(now);
    }
    (subject, now)
}

/// Method: a detector that never records a heartbeat suspects as one that recorded a single one.
#[test]
fn a_peer_that_never_speaks_is_suspected() {
    let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
    let model = Calibrated::new(Duration::from_secs(1)).expect("legal");
    let silent = Detector::new(model, second(5));
    let mut heard = Detector::new(model, second(0));
    let _ = heard.heartbeat(second(5));
    let threshold = Threshold::new(3.0).expect("legal");
    assert_eq!(silent.phi(second(5)), heard.phi(second(5)));
    assert_eq!(silent.deadline(threshold), heard.deadline(threshold));
    assert!(silent.phi(second(20)).reaches(threshold));
}

/// Method: one heartbeat, then silence. Some other detectors never suspect here, or return NaN.
#[test]
fn one_heartbeat_is_enough_to_suspect() {
    let (subject, _) = after(&[], config(Duration::from_secs(1)));
    let later = |s: u64| Timestamp::from_nanos(1_000 + s * 1_000_000_000);
    assert!(subject.phi(later(1)).value() < 0.4);
    assert!(subject.phi(later(3)).value() > 8.0);
    assert!(subject.phi(Timestamp::MAX).value().is_finite());
}

/// Method: a heartbeat with a time before the last one must change nothing.
#[test]
fn time_that_goes_backwards_is_reported_and_not_stored() {
    let (mut subject, now) = after(&[900, 1_100], config(Duration::from_micros(1)));
    let before = (subject.mean(), subject.std_dev(), subject.samples(), subject.last());
    assert_eq!(subject.heartbeat(now.saturating_sub(Nanos::new(700))), Heartbeat::Backwards);
    assert_eq!(before, (subject.mean(), subject.std_dev(), subject.samples(), subject.last()));
    assert_eq!(subject.phi(Timestamp::ORIGIN).value(), subject.phi(now).value());
}

/// Method: resumes after an outage of one hour. The learnt rhythm must not change.
#[test]
fn an_absence_is_not_learnt_after_a_resume() {
    let (mut subject, now) = after(&[1_000_000_000; 20], config(Duration::from_secs(1)));
    let (mean, samples) = (subject.mean(), subject.samples());
    let back = now.saturating_add(Duration::from_hours(1));
    subject.resume(back);
    assert_eq!(subject.phi(back), Phi::ZERO.max(subject.phi(now)));
    let next = back.saturating_add(Duration::from_millis(300));
    assert_eq!(subject.heartbeat(next), Heartbeat::First);
    assert_eq!((mean, samples), (subject.mean(), subject.samples()));
    let interval = Nanos::new(1_000_000_000);
    let later = next.saturating_add(interval);
    assert_eq!(subject.heartbeat(later), Heartbeat::Recorded { lost: 0 });
    subject.resume(now);
    assert!(subject.last() > next, "a resume never goes backwards");
}

/// Method: numbered heartbeats with a loss, a late heartbeat, a duplicate and a restart.
#[test]
fn numbers_tell_what_a_heartbeat_is() {
    let mut subject = peer(config(Duration::from_secs(1)));
    let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
    assert_eq!(subject.heartbeat_seq(5, second(1)), Heartbeat::First);
    assert_eq!(subject.heartbeat_seq(6, second(2)), Heartbeat::Recorded { lost: 0 });
    assert_eq!(subject.heartbeat_seq(8, second(4)), Heartbeat::Recorded { lost: 1 });
    let learnt = (subject.mean(), subject.std_dev(), subject.samples(), subject.last());
    assert_eq!(subject.lost(), 1);
    assert_eq!(subject.heartbeat_seq(7, second(5)), Heartbeat::Late);
    assert_eq!(subject.heartbeat_seq(8, second(6)), Heartbeat::Duplicate);
    assert_eq!(subject.lost(), 0);
    assert_eq!(learnt, (subject.mean(), subject.std_dev(), subject.samples(), subject.last()));
    subject.restart(second(9));
    assert_eq!(subject.heartbeat_seq(0, second(10)), Heartbeat::First);
    assert_eq!((subject.samples(), subject.lost()), (learnt.2, 0));
}

/// Returns a calibrated detector after heartbeats 0 to 999, one per second.
fn experienced() -> (Detector, impl Fn(u64) -> Timestamp) {
    let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
    let model = Calibrated::new(Duration::from_secs(1)).expect("legal");
    let mut subject = Detector::new(model, second(0));
    for number in 0..1_000 {
        let _ = subject.heartbeat_seq(number, second(number));
    }
    (subject, second)
}

/// Method: a peer with 1,000 heartbeats restarts and counts from 0. Its third heartbeat reveals
/// that, and it is trusted from then on.
#[test]
fn a_peer_that_restarts_is_trusted_while_it_beats() {
    let (mut subject, second) = experienced();
    let samples = subject.samples();
    let outcomes = [0, 1, 2, 3].map(|number| subject.heartbeat_seq(number, second(1_002 + number)));
    let (old, restarted) = (Heartbeat::Duplicate, Heartbeat::Restarted);
    assert_eq!(outcomes, [old, old, restarted, Heartbeat::Recorded { lost: 0 }]);
    assert_eq!(subject.samples(), samples + 1, "the gap was not learnt");
    assert!(subject.phi(second(1_006)) < Phi::saturating(1.0));
}

/// Method: one number arrives with a flipped high bit.
#[test]
fn a_damaged_number_does_no_lasting_harm() {
    let (mut subject, second) = experienced();
    let _ = subject.heartbeat_seq(1_000 + (1 << 60), second(1_000));
    for number in 1_001..1_010 {
        let _ = subject.heartbeat_seq(number, second(number));
    }
    assert!(subject.phi(second(1_010)) < Phi::saturating(2.0));
}

/// Method: copies of old heartbeats arrive after a crash: near ones in order, far ones in reverse.
#[test]
fn late_copies_revive_no_dead_peer() {
    let (mut subject, second) = experienced();
    for number in (970..1_000).chain((0..900).rev()) {
        assert_eq!(subject.heartbeat_seq(number, second(1_010)), Heartbeat::Duplicate);
    }
    assert_eq!(subject.last(), second(999));
}

/// Method: produces each kind of result, and checks whether it started a new silence.
#[test]
fn accepted_heartbeats_end_the_silence() {
    let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
    let mut subject = peer(config(Duration::from_secs(1)));
    let mut all = BTreeSet::new();
    // First, in order, late, duplicate, too early, and after a restart.
    let beats = [(95, 1), (96, 2), (98, 3), (97, 4), (98, 5), (99, 2), (0, 6), (1, 7), (2, 8)];
    for (number, at) in beats {
        let before = subject.last();
        let outcome = subject.heartbeat_seq(number, second(at));
        assert_eq!(outcome.is_accepted(), subject.last() != before, "{outcome:?}");
        all.insert(format!("{outcome:?}").split([' ', '{']).next().map(str::to_owned));
    }
    assert_eq!(all.len(), 6, "{all:?}");
}

/// Method: the observer pauses for three seconds. The deadline moves by the same time, the interval
/// is learnt without the pause, and no pause is credited beyond `now`.
#[test]
fn a_pause_of_the_observer_is_not_silence() {
    let (mut subject, now) = after(&[1_000_000_000; 20], config(Duration::from_secs(1)));
    let threshold = Threshold::new(8.0).expect("legal");
    let before = subject.deadline(threshold);
    let pause = Duration::from_secs(3);
    let end = now.saturating_add(Duration::from_millis(3_500));
    subject.pause(pause, end);
    assert_eq!(subject.deadline(threshold), before.saturating_add(pause));
    let next = now.saturating_add(Duration::from_secs(4));
    let mean = subject.mean();
    assert_eq!(subject.heartbeat(next), Heartbeat::Recorded { lost: 0 });
    assert!(subject.mean().abs_diff(mean) < Duration::from_millis(10), "learnt without the pause");
    subject.pause(Duration::MAX, next.saturating_add(Duration::from_millis(1)));
    assert_eq!(subject.elapsed(next.saturating_add(Duration::from_millis(1))), Duration::ZERO);
}

/// Method: the observer sleeps while heartbeats 3 to 5 arrive. Number 6 arrives one second after
/// the pause, but the time in which the four were sent is unknown.
#[test]
fn nothing_is_learnt_from_a_pause_with_losses() {
    let half = |halves: u64| Timestamp::from_nanos(halves * 500_000_000);
    let model = Calibrated::new(Duration::from_secs(1)).expect("legal");
    let mut peer = Detector::new(model, half(0));
    let _ = peer.heartbeat_seq(1, half(2));
    let _ = peer.heartbeat_seq(2, half(4));
    let learnt = (peer.mean(), peer.std_dev(), peer.samples());
    peer.pause(Duration::from_secs(3), half(11));
    assert_eq!(peer.heartbeat_seq(6, half(12)), Heartbeat::First);
    assert_eq!((peer.mean(), peer.std_dev(), peer.samples()), learnt);
    assert_eq!((peer.last(), peer.lost()), (half(12), 3));
    assert_eq!(peer.heartbeat_seq(7, half(14)), Heartbeat::Recorded { lost: 0 });
    // Without a loss, or without a credited pause, the interval is known.
    peer.pause(Duration::from_secs(1), half(17));
    assert_eq!(peer.heartbeat_seq(8, half(18)), Heartbeat::Recorded { lost: 0 });
    peer.pause(Duration::ZERO, half(19));
    assert_eq!(peer.heartbeat_seq(10, half(22)), Heartbeat::Recorded { lost: 1 });
}

/// Method: three heartbeats arrive during a pause of two seconds. In one case the kernel stamps
/// them, and in the other they are stamped when they are read. Both are handled as the
/// documentation says.
#[test]
fn heartbeats_that_waited_during_a_pause_do_no_harm() {
    let second = |s: u64| Timestamp::from_nanos(s * 1_000_000_000);
    let beats = [1_000_000_000; 20];
    let (mut stamped, now) = after(&beats, config(Duration::from_secs(1)));
    let learnt = (stamped.mean(), stamped.std_dev());
    let mut read = stamped.clone();
    let since = |s: u64| now.saturating_add(Nanos::new(second(s).as_nanos()));
    for beat in 1..=3 {
        assert_matches!(stamped.heartbeat(since(beat)), Heartbeat::Recorded { .. });
        read.resume(since(3));
        assert_eq!(read.heartbeat(since(3)), Heartbeat::First);
    }
    read.resume(since(3));
    assert_eq!(read.heartbeat(since(4)), Heartbeat::First);
    for peer in [&stamped, &read] {
        assert_eq!(peer.mean(), learnt.0);
        assert!(peer.std_dev() <= learnt.1);
    }
    // A pause that is credited too early makes the waiting heartbeats older than the last one.
    let mut credited = read;
    credited.pause(Duration::from_secs(2), since(7));
    assert_matches!(credited.heartbeat(since(5)), Heartbeat::Backwards);
}

/// Method: an outage of one hour, with and without a limit for what is trusted.
#[test]
fn what_is_learnt_from_an_outage_is_a_choice() {
    let threshold = Threshold::new(8.0).expect("legal");
    let all = config(Duration::from_secs(1));
    let (mut all, now) = after(&[1_000_000_000; 20], all);
    let trusted = config(Duration::from_secs(1)).with_trusted_below(threshold);
    let (mut trusted, _) = after(&[1_000_000_000; 20], trusted);
    let before = trusted.mean();
    let back = now.saturating_add(Duration::from_hours(1));
    let _ = (all.heartbeat(back), trusted.heartbeat(back));
    assert!(all.mean() > before * 100);
    assert_eq!(trusted.mean(), before);
    assert_eq!(trusted.last(), back, "it is alive");
}

/// Method: heartbeats at the same time as the event before them: after a resume, and after a
/// skipped number. They must not count as going backwards.
#[test]
fn a_heartbeat_at_the_same_time_is_not_backwards() {
    let (mut subject, now) = after(&[1_000_000_000; 3], config(Duration::from_secs(1)));
    subject.resume(now);
    assert_eq!(subject.heartbeat(now), Heartbeat::First);
    assert_eq!(subject.heartbeat_seq(5, now), Heartbeat::Recorded { lost: 0 });
    assert_eq!(subject.heartbeat_seq(7, now), Heartbeat::Recorded { lost: 1 });
}

/// Method: the same history with and without an acceptable pause. With the pause, φ is the same to
/// the bit, but later by its length. So is the deadline.
#[test]
fn an_acceptable_pause_is_silence_that_does_not_count() {
    let intervals = [900_000_000, 1_100_000_000].repeat(25);
    let pause = Duration::from_secs(3);
    let patient = config(Duration::from_secs(1)).with_acceptable_pause(pause).expect("legal");
    let (strict, now) = after(&intervals, config(Duration::from_secs(1)));
    let (patient, _) = after(&intervals, patient);
    for millis in (500..5_000).step_by(100) {
        let then = now.saturating_add(Duration::from_millis(millis));
        assert_eq!(patient.phi(then.saturating_add(pause)), strict.phi(then), "{millis} ms");
    }
    let threshold = Threshold::new(8.0).expect("legal");
    assert_eq!(patient.deadline(threshold), strict.deadline(threshold).saturating_add(pause));
}

/// Method: the subject changes from one heartbeat per second to four. φ at the same share of the
/// interval must stay the same.
#[test]
fn a_changed_interval_rescales_what_was_learnt() {
    let intervals: Vec<u64> = [800_000_000, 1_200_000_000].repeat(25);
    let (mut subject, now) = after(&intervals, config(Duration::from_secs(1)));
    let before = subject.phi(now.saturating_add(Duration::from_millis(1_600)));
    subject.rescale(Duration::from_secs(1), Duration::from_millis(250));
    assert_eq!(subject.mean(), Duration::from_millis(250));
    assert_eq!(subject.phi(now.saturating_add(Duration::from_millis(400))), before);
    subject.rescale(Duration::ZERO, Duration::from_secs(1));
    assert_eq!(subject.mean(), Duration::from_millis(250));
}

/// Method: the same history for a model on the heap, and for a detector that takes over that model.
#[test]
fn a_model_may_be_chosen_at_run_time() {
    let model = Calibrated::new(Duration::from_secs(1)).expect("legal");
    let mut known = Detector::new(model, Timestamp::ORIGIN);
    let mut boxed = Detector::new(Box::new(model) as Box<dyn Model>, Timestamp::ORIGIN);
    for (seq, seconds) in [(0, 1), (1, 2), (3, 5), (4, 5), (9, 11)] {
        let now = Timestamp::from_nanos(seconds * 1_000_000_000);
        assert_eq!(boxed.heartbeat_seq(seq, now), known.heartbeat_seq(seq, now));
    }
    known.rescale(Duration::from_secs(1), Duration::from_secs(2));
    boxed.model_mut().rescale(Nanos::new(1), Nanos::new(2));
    let threshold = Threshold::new(8.0).expect("legal");
    let said = |peer: &Detector<Box<dyn Model>>, now| {
        (peer.phi(now), peer.deadline(threshold), peer.mean(), peer.std_dev(), peer.samples())
    };
    let now = Timestamp::from_nanos(20_000_000_000);
    let expected =
        (known.phi(now), known.deadline(threshold), known.mean(), known.std_dev(), known.samples());
    assert_eq!(said(&boxed, now), expected);
    let moved = Detector::new(boxed.into_model(), known.last());
    assert_eq!(said(&moved, now), expected);
}

/// Method: compares with a case computed by hand. Intervals of 900 and 1,100 ms have pushed out the
/// artificial ones, so μ = 1 s and σ = 100 ms. A silence of 1.5 s is z = 5, where φ = 6.542646
/// (from the oracle).
#[test]
fn phi_matches_a_hand_computed_case() {
    let intervals: Vec<u64> = [900_000_000, 1_100_000_000].repeat(25);
    let (subject, now) = after(
        &intervals,
        config(Duration::from_secs(7)).with_min_std_dev(Duration::from_millis(1)).expect("legal"),
    );
    let phi = subject.phi(now.saturating_add(Duration::from_millis(1_500))).value();
    assert!((phi - 6.542_645_807_2).abs() < 1e-6, "{phi}");
}

/// Goal: detectors have the sizes that the documentation states, including padding.
#[test]
fn detectors_are_small() {
    assert_eq!(size_of::<Detector>(), 256);
    let overhead = |detector: usize, window: usize| detector - window;
    assert_eq!(overhead(size_of::<Detector<Normal<[u64; 1_000]>>>(), 8_000), 120);
    assert_eq!(overhead(size_of::<Detector<Normal<[u32; 1_000]>>>(), 4_000), 120);
}

/// Goal: a numbered heartbeat from before the last one still counts as lost. So the next interval
/// spans the right number of heartbeats, and the subject does not look slow.
#[test]
fn a_step_back_in_time_does_not_shorten_the_next_count() {
    let at = |half_seconds: u64| Timestamp::from_nanos(half_seconds * 500_000_000);
    let mut peer = Detector::new(Calibrated::new(Duration::from_secs(1)).expect("legal"), at(0));
    assert_eq!(peer.heartbeat_seq(1, at(2)), Heartbeat::First);
    assert_eq!(peer.heartbeat_seq(2, at(4)), Heartbeat::Recorded { lost: 0 });
    assert_eq!(peer.heartbeat_seq(3, at(3)), Heartbeat::Backwards);
    assert_eq!(peer.heartbeat_seq(4, at(8)), Heartbeat::Recorded { lost: 1 });
    assert_eq!(peer.mean(), Duration::from_secs(1));
}

/// Goal: the warning of `Detector::heartbeat` is true, and so is its remedy.
#[test]
fn a_burst_shortens_the_deadline_but_not_down_at() {
    let interval = Duration::from_millis(100);
    let mut bare = Detector::new(Calibrated::new(interval).expect("legal"), Timestamp::ORIGIN);
    let mut guarded = Detector::new(Responsive::new(interval).expect("legal"), Timestamp::ORIGIN);
    let mut now = Timestamp::ORIGIN;
    for _ in 0..30_000 {
        now = now.saturating_add(Duration::from_millis(2));
        assert!(bare.heartbeat(now).is_accepted() && guarded.heartbeat(now).is_accepted());
    }
    assert!(bare.deadline(Threshold::new(4.0).expect("legal")) < now.saturating_add(interval));
    assert_eq!(guarded.down_at(), now.saturating_add(interval * 3));
}

/// Goal: the warning of `Timestamp` is true, and so is its remedy.
#[test]
fn a_tick_that_wraps_must_be_widened() {
    let model = Responsive::new(Duration::from_secs(1)).expect("legal");
    let time = |millis: u64| Timestamp::from_nanos(millis * 1_000_000);
    let [mut bare, mut widened] = [(); 2].map(|()| Detector::new(model, Timestamp::ORIGIN));
    let (mut tick, mut millis) = (u32::MAX - 10_500, 0);
    for _ in 0..20 {
        let next = tick.wrapping_add(1_000);
        millis += u64::from(next.wrapping_sub(tick));
        tick = next;
        let is_wrapped = tick < 10_000;
        assert_eq!(bare.heartbeat(time(tick.into())) == Heartbeat::Backwards, is_wrapped);
        assert!(widened.heartbeat(time(millis)).is_accepted());
    }
    assert!(bare.down_at() > time(u32::MAX.into()), "no tick reaches this time");
    assert_eq!(widened.down_at(), time(millis + 4_400));
}
