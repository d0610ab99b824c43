//! A prober that pauses or changes its pace is no fault of the network.

use fastrand::Rng;
use serde_json::{Value, json};

use crate::{arrivals, json_of, run_on, sample, seeds};

/// The format, the header, the line of a reply, and the line of a loss. `{n}` is the number, `{s}`
/// and `{a}` the times of sending and arrival, and `{r}` the round-trip time.
#[rustfmt::skip]
const FORMS: [[&str; 4]; 7] = [
    ["ping", "", "[{a}] 64 bytes from 192.0.2.1: icmp_seq={n} ttl=57 time={r} ms", ""],
    [
        "ping",
        "",
        "[{a}] db : [{n}], 64 bytes, {r} ms (1.0 avg, 0% loss)",
        "[{s}] db : [{n}], timed out",
    ],
    ["csv", "seq,sent,rtt_ms", "{n},{s},{r}", ""],
    ["csv", "seq;sent;arrival", "{n};{s};{a}", ""],
    ["csv", "seq,arrival,rtt_ms", "{n},{a},{r}", ""],
    ["csv", "sent,rtt_ms", "{s},{r}", "{s},timeout"],
    ["csv", "time,status,latency_ms", "{s},OK,{r}", "{s},FAIL,"],
];

/// When a probe was sent, and its round-trip time unless it was lost (ms).
struct Probe {
    sent: u64,
    rtt: Option<u64>,
}

fn file(form: [&str; 4], probes: &[Probe]) -> String {
    let [_, header, reply, loss] = form;
    let time = |ms: u64| format!("{}.{:03}", 1_700_000_000 + ms / 1_000, ms % 1_000);
    let lines = probes.iter().enumerate().map(|(number, probe)| {
        let rtt = probe.rtt.unwrap_or(0);
        let line = if probe.rtt.is_some() { reply } else { loss };
        let line = line.replace("{n}", &number.to_string()).replace("{r}", &rtt.to_string());
        line.replace("{s}", &time(probe.sent)).replace("{a}", &time(probe.sent + rtt)) + "\n"
    });
    format!("{header}\n{}", lines.collect::<String>())
}

/// Returns probes that leave `step(number)` after the one before.
fn probes(
    count: u64,
    mut step: impl FnMut(u64) -> u64,
    rtt: impl Fn(u64) -> Option<u64>,
) -> Vec<Probe> {
    let mut sent = 0;
    let probe = |number| {
        sent += step(number);
        Probe { sent, rtt: rtt(number) }
    };
    (0..count).map(probe).collect()
}

/// Returns the arrivals that an import finds, and what it says.
fn import(form: [&str; 4], probes: &[Probe], flags: &str) -> (Vec<(u64, u64)>, String) {
    let command = format!("traces import {} in --out out {flags}", form[0]);
    let (_, said, out) = run_on(file(form, probes), &command);
    (arrivals(&out), said)
}

/// Goal: however a prober rests or hurries, its file is read like that of a steady one. The losses
/// and the late reply stay.
#[test]
fn an_unsteady_prober_gives_the_recording_of_a_steady_one() {
    for seed in 0..seeds(4, 40) {
        let mut random = Rng::with_seed(seed);
        let period = random.choice([200, 1_000, 2_000]).expect("some");
        let (start, length) = (random.u64(20..40), random.u64(10..25));
        let (pause, slow) = (random.u64(2..5) * period, period * random.u64(12..40) / 10);
        let step = |number: u64| match (seed % 4, number.checked_sub(start)) {
            (0, Some(0 | 7)) => pause,
            (1, Some(since)) if since < length => slow,
            (2, Some(since)) if since < length => period * 13 / 10,
            (2, Some(since)) if since < 2 * length => period * 7 / 10,
            // After a pause, it sends the probes that it owes.
            (3, Some(0)) => 4 * period,
            (3, Some(1..=3)) => period / 10,
            _ => period,
        };
        let (blackout, late) = (random.u64(100..110), random.u64(120..130));
        let rtt = |number: u64| {
            let is_lost = (blackout..blackout + 6).contains(&number)
                || (seed % 4 == 1 && number == start + 5);
            (!is_lost).then_some(if number == late { period * 9 / 10 } else { 20 + number * 7 % 9 })
        };
        for form in FORMS {
            let (wanted, said) = import(form, &probes(140, |_| period, rtt), "");
            assert!(wanted.len() > 130 && !said.contains("warning"), "{said}");
            let (found, said) =
                import(form, &probes(140, step, rtt), &format!("--period {period}ms"));
            assert_eq!(found, wanted, "seed {seed}, {form:?}: {said}");
            assert!(said.contains("the prober paused or changed its pace"), "{said}");
        }
    }
}

#[test]
fn a_late_reply_or_a_very_long_wait_for_a_lost_one_is_no_pause() {
    // The script sleeps for a second after each reply, gives up after 40 s, and pauses once.
    let rtt = |number| (number != 60).then_some(if number == 30 { 7_020 } else { 20 });
    let step = |number| match number {
        10 => 9_000,
        31 => 8_000,
        61 => 41_000,
        _ => 1_000,
    };
    for form in FORMS {
        let (found, said) = import(form, &probes(90, step, rtt), "");
        let silences = found.iter().zip(&found[1..]).map(|(a, b)| (b.0, b.1 - a.1));
        let long: Vec<_> = silences.filter(|(_, ms)| *ms > 1_000).collect();
        assert_eq!(long, [(30, 8_000), (61, 42_000)], "{form:?}: {said}");
    }
}

/// Method: a script waits for each lost reply, and then sleeps for a second as usual. It loses one
/// probe, and later three in a row. In half of the runs, it also pauses once.
#[test]
fn a_single_loss_is_no_stall_if_a_script_waits_for_the_reply() {
    for seed in 0..seeds(4, 40) {
        let mut random = Rng::with_seed(seed);
        let wait = if seed < 2 { 4_000 } else { 1_000 * random.u64(1..=10) };
        let (single, several) = (random.u64(20..40), random.u64(50..70));
        let is_lost = |number| number == single || (several..several + 3).contains(&number);
        let step = |number: u64| match number {
            10 if seed % 2 == 1 => 9_000,
            1.. if is_lost(number - 1) => wait + 1_000,
            _ => 1_000,
        };
        let probes = probes(90, step, |number| (!is_lost(number)).then_some(20));
        for form in FORMS.into_iter().filter(|form| form[0] == "csv") {
            let (found, said) = import(form, &probes, "");
            let silences = found.iter().zip(&found[1..]).map(|(a, b)| (b.0, b.1 - a.1));
            let long: Vec<_> = silences.filter(|(_, ms)| *ms > 1_000).collect();
            // The time from the first lost probe to the last is a blackout.
            let expected = [(single + 1, 2_000), (several + 3, 2 * (wait + 1_000) + 2_000)];
            assert_eq!(long, expected, "seed {seed}, {form:?}: {said}");
        }
    }
}

#[test]
fn whatif_needs_no_change_for_a_script_that_has_waited_for_one_lost_reply() {
    let step = |number| if number == 61 { 5_000 } else { 1_000 };
    let table = file(FORMS[6], &probes(130, step, |number| (number != 60).then_some(20)));
    let said = run_on(table, "whatif in").1;
    assert!(said.starts_with("No change is needed."), "{said}");
}

#[test]
fn whatif_blames_no_pause_on_the_network() {
    let step = |number| match number {
        20 => 8_000,
        40 => 90_000,
        60..75 => 3_000,
        75..90 => 200,
        _ => 1_000,
    };
    let table = file(FORMS[2], &probes(130, step, |_| Some(20)));
    let figures = |flags: &str| {
        let advice = json_of(&table, &format!("whatif in {flags}"));
        let has_verdicts = advice["agent"]["defaults"]["false_verdicts"] != 0;
        json!([has_verdicts, advice["outages"].as_array().map(Vec::len)])
    };
    assert_eq!(figures(""), json!([false, 0]));
    assert_eq!(figures("--pauses keep"), json!([true, 1]));
}

fn silence_and_doubts(input: impl AsRef<[u8]>, flags: &str) -> Value {
    let facts = json_of(input, &format!("traces show in {flags}"));
    let silence = facts.pointer("/0/longest_silence_periods").and_then(Value::as_f64);
    let doubts = facts.pointer("/0/doubts").and_then(Value::as_array);
    json!([silence.map(|periods| periods.round() as u64), doubts.map(Vec::len)])
}

#[test]
fn a_gap_is_a_doubt_if_the_file_would_show_no_loss() {
    let said = run_on(sample("paused-prober.csv"), "whatif in").1;
    assert!(said.starts_with("in may be misread: the prober paused"), "{said}");
    let reply = |second| format!("10:00:{second:02} Reply from 192.0.2.1: time=9ms TTL=57\n");
    let only_replies: String = (0..20).chain(27..50).map(reply).collect();
    for input in [sample("paused-prober.csv"), only_replies.into()] {
        assert_eq!(silence_and_doubts(&input, ""), json!([8, 1]));
        assert_eq!(silence_and_doubts(&input, "--pauses skip"), json!([1, 0]));
        assert_eq!(silence_and_doubts(&input, "--pauses keep"), json!([8, 0]));
    }
}

#[test]
fn a_gap_stays_if_the_file_has_no_delays() {
    let table = "seq,time\n1,1\n2,2\n3,3\n4,11\n5,12\n";
    assert_eq!(silence_and_doubts(table, ""), json!([8, 0]));
    assert!(run_on(table, "traces show in --pauses skip").1.contains("has no effect"));
}
