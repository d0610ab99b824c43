//! A table shows no outage that the network did not have, at least not without a warning.

use fastrand::Rng;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::hints::{hint, read, rounded};
use crate::{json_of, run_on, sample, seeds};

const START: i64 = 1_790_000_000;

fn outages(input: impl AsRef<[u8]>, flags: &str) -> Option<usize> {
    json_of(input, &format!("whatif in {flags}")).get("outages")?.as_array().map(Vec::len)
}

fn said(input: impl AsRef<[u8]>) -> String {
    run_on(input, "traces show in").1
}

fn table(header: &str, rows: impl Iterator<Item = String>) -> String {
    [header.to_owned()].into_iter().chain(rows).map(|row| row + "\n").collect()
}

/// Formats a `second` of the recording in the zone that is `hours` ahead of UTC.
fn local_stamp(second: i64, form: &str, hours: i8) -> String {
    let at = Timestamp::from_second(START + second + i64::from(hours) * 3_600);
    let form = form.replace("%:z", &format!("{hours:+03}:00"));
    at.expect("in range").strftime(&form).to_string()
}

#[test]
fn mixed_time_zones_are_named() {
    let (_, advice, _) = run_on(sample("two-zones.csv"), "whatif in");
    let start = "in may be misread: the time zone changes from `+08:00` to none";
    assert!(advice.starts_with(start), "{advice}");

    let mut random = Rng::with_seed(1);
    for _ in 0..seeds(2, 20) {
        let (hours, change) = (random.choice([-7, -3, 2, 9]).expect("some"), random.i64(10..90));
        let file = |before: &str, after: &str, after_hours: i8| {
            let early = (0..change).map(|second| local_stamp(second, before, hours));
            let late = (change..100).map(|second| local_stamp(second, after, after_hours));
            table("time,host", early.chain(late).map(|stamp| stamp + ",db-2"))
        };
        for (input, wanted) in [
            (file("%FT%T%:z", "%FT%T", hours), ":00` to none"),
            (file("%F %T", "%F %TZ", 0), "from none (read as UTC) to `Z`"),
            (file("%F %T MST", "%F %T IST", hours + 5), "from `MST` to `IST`"),
            (file("%F %T", "%F %T", hours + 5), "jumps by exactly 5 h"),
        ] {
            assert!(said(&input).contains(wanted), "{}", said(&input));
        }
        for input in [file("%FT%T%:z", "%FT%T%:z", 5), file("%FT%T%:z", "%FT%TZ", 0)] {
            assert_eq!(read(&input, ""), json!([100, 1_000, 0]));
        }
    }
}

#[test]
fn a_counter_that_shows_losses_is_not_ignored() {
    let flags = hint(sample("frame-counter.csv"), "", "numbers the heartbeats, add ");
    assert_eq!(flags, "--sequence f_cnt");
    assert_eq!(read(sample("frame-counter.csv"), &flags), json!([179, 24_000, 0]));
    for flags in ["", &flags] {
        assert_eq!(outages(sample("frame-counter.csv"), flags), Some(0));
    }

    let mut random = Rng::with_seed(1);
    for _ in 0..seeds(4, 40) {
        let (period, first, loss) = (random.i64(1..600), random.i64(0..256), random.u8(5..60));
        let modulus = random.choice([256, 1 << 16]).expect("some");
        let kept: Vec<i64> = (0..200).filter(|_| random.u8(..100) >= loss).collect();
        let row =
            |number: &i64| format!("{},{}", START + number * period, (first + number) % modulus);
        let input = table("time,n", kept.iter().map(row));
        assert_eq!(hint(&input, "", "numbers the heartbeats, add "), "--sequence n");
        // A number for each row hides nothing.
        let row = |(row, number)| format!("{},{row}", START + number * period);
        let input = table("time,n", (first..).zip(kept).map(row));
        assert_eq!(read(&input, "").get(2), Some(&json!(0)));
    }
}

#[test]
fn a_prober_that_sleeps_next_to_lost_probes_causes_no_outage() {
    assert!(said(sample("asleep.csv")).contains("line 73: the prober paused for 7200 s"));
    assert_eq!(outages(sample("asleep.csv"), ""), Some(0));
    assert_eq!(outages(sample("asleep.csv"), "--pauses keep"), Some(1));

    // The header, a reply and a loss.
    let forms = [
        ["time,rtt_ms", "{t},20", "{t},"],
        ["time,status", "{t},ok", "{t},timeout"],
        ["seq,sent,rtt_ms", "{n},{t},20", ""],
        ["", "[{t}] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time=20 ms", ""],
    ];
    let mut random = Rng::with_seed(1);
    for [header, reply, loss] in (0..seeds(2, 20)).flat_map(|_| forms) {
        let (first, lost) = (random.i64(10..50), random.i64(1..4));
        let wakes = first + random.i64(0..=lost);
        let row = |number: i64, sleep: i64| {
            let form = if (first..first + lost).contains(&number) { loss } else { reply };
            let at = START + number + if number >= wakes { sleep } else { 0 };
            form.replace("{n}", &number.to_string()).replace("{t}", &at.to_string())
        };
        let file = |sleep: i64| table(header, (0..70).map(|number| row(number, sleep)));
        let awake = json!([70 - lost, (lost + 1) * 1_000, 0]);
        assert_eq!(rounded(read(file(random.i64(1_000..50_000)), ""), 100), awake, "{reply}");
        // This can also be one long wait for a reply.
        let short = file(random.i64(40..300));
        let flags = hint(&short, "", "If it paused, add ");
        assert_eq!(rounded(read(&short, &flags), 100), awake, "{reply}");
    }
}

#[test]
fn a_prober_that_waits_for_each_lost_probe_keeps_its_outage() {
    let time = |number: i64| START + number + 30 * (number.clamp(60, 66) - 60);
    let row =
        |number| format!("{},{}", time(number), if (60..66).contains(&number) { "" } else { "20" });
    assert_eq!(read(table("time,rtt_ms", (0..99).map(row)), ""), json!([93, 187_000, 0]));
}

#[test]
fn the_limit_for_outages_scales_with_the_period() {
    assert_eq!(outages(sample("five-minutes.csv"), ""), Some(0));
    assert_eq!(outages(sample("five-minutes.csv"), "--outage 10s"), Some(11));

    let mut random = Rng::with_seed(1);
    for _ in 0..seeds(2, 20) {
        let (period, short, long) = (random.i64(4..4_000), random.i64(1..3), random.i64(4..30));
        let numbers = (0..60).chain(60 + short..100).chain(100 + long..150);
        let input = table("time", numbers.map(|number| (START + number * period).to_string()));
        let (_, advice, _) = run_on(&input, "whatif in");
        let wanted = format!("Outages: 1. Blackouts of more than {} s count", 3 * period);
        assert!(advice.contains(&wanted), "{advice}");
    }
}

#[test]
fn advice_names_the_delay_or_the_loss_behind_it() {
    // A queue holds the replies for 8 s, and then releases them at once.
    let reply = |number: u32| {
        let rtt_ms = 20 + if (100..108).contains(&number) { (108 - number) * 1_000 } else { 0 };
        let at = f64::from(number) + f64::from(rtt_ms) / 1e3;
        format!("[{at:.3}] 64 bytes from 192.0.2.1: icmp_seq={number} ttl=57 time={rtt_ms} ms\n")
    };
    let (_, advice, _) = run_on((1..200).map(reply).collect::<String>(), "whatif in");
    let (answer, _) = advice.split_once("\n\n").expect("paragraphs");
    assert!(answer.contains("A change is needed") && answer.contains("delayed by up to 8.01 s"));
    assert!(!answer.contains("lost"), "{answer}");

    let mut random = Rng::with_seed(1);
    let rows = (0..900).filter(|_| random.u8(..100) >= 88).map(|it| format!("{it},{it}"));
    let (_, advice, _) = run_on(table("seq,time", rows), "whatif in --period 1s");
    assert!(advice.contains("% of the messages were lost at random"), "{advice}");
}

#[test]
fn no_quantile_is_above_the_maximum() {
    assert!(said(sample("steady.log")).contains("1001 ms promised, 1001 ms measured"));
    let facts = json_of(sample("steady.log"), "traces show in");
    let figure = |key: &str| facts.pointer(key).and_then(Value::as_f64).expect("a figure");
    assert!(figure("/0/silence/p999") <= figure("/0/longest_silence_periods"));
}
