//! Property: a random recording comes back the same from every form that it is written in.

use std::io::Write as _;

use fastrand::Rng;
use flate2::Compression;
use flate2::write::GzEncoder;
use jiff::Timestamp;

use crate::{arrivals, json_of, run_on, seeds};

/// The format, the header, the line of an arrival, and the line of a loss. `{n}` is the number,
/// `{r}` the round-trip time, and `%` starts a part of the time of arrival.
#[rustfmt::skip]
const FORMS: [[&str; 4]; 19] = [
    ["", "# name: x\n# period_ns: 1000000000", "{n} %s%3f000000", ""],
    ["ping", "PING a (192.0.2.1) 56(84) bytes of data.",
        "[%s.%6f] 64 bytes from a (192.0.2.1): icmp_seq={n} ttl=57 time={r}.0 ms",
        "[%s.%6f] no answer yet for icmp_seq={n}"],
    ["ping", "", "%d.%m.%Y %T,%3f 64 Bytes von ::1: icmp_seq={n} ttl=57 Zeit={r},0 ms", ""],
    ["ping", "", "%a %b %e %T.%3f UTC %Y: 64 octets de ::1 : icmp_seq={n} ttl=5 temps={r} ms",
        "%a %b %e %T.%3f UTC %Y: De 192.0.2.9 icmp_seq={n} Hôte injoignable"],
    ["ping", "PING a (192.0.2.1): 56 data bytes",
        "64 bytes from 192.0.2.1: seq={n} ttl=64 time={r}.000 ms", ""],
    ["ping", "PING a (192.0.2.1): 56 data bytes",
        "%T.%6f 64 bytes from 192.0.2.1: icmp_seq={n} ttl=64 time={r}.000 ms",
        "Request timeout for icmp_seq {n}"],
    ["ping", "Pinging 192.0.2.1 with 32 bytes of data:",
        "Reply from 192.0.2.1: bytes=32 time={r}ms TTL=64",
        "Reply from 192.0.2.9: Destination host unreachable."],
    ["ping", "", "%-m/%-d/%Y %-I:%M:%S.%3f %p - Reply from 2001:db8::10:20:30: time={r}ms",
        "%-m/%-d/%Y %-I:%M:%S.%3f %p - Request timed out."],
    ["ping", "", "Ответ от 192.0.2.1: число байт=32 время={r}мс TTL=64", "Превышен интервал."],
    ["ping", "", "192.0.2.1 からの応答: バイト数 =32 時間 ={r}ms TTL=64", "タイムアウト"],
    ["ping", "", "[%s.%5f] db : [{n}], 64 bytes, {r}.0 ms (1.0 avg, 0%% loss)",
        "[%s.%5f] db : [{n}], timed out (1.0 avg, 9%% loss)"],
    ["csv", ",seq,timestamp", "7,{n}.0,%F %T.%6f+00:00", "7,{n}.0,"],
    ["csv", "sep=;\nSeq;Time;Note", "{n};%s,%3f;\"a;\nb\"", ";;"],
    ["csv", "frame.time_epoch\ticmp.seq\tip.src", "%s.%9f\t{n}\t192.0.2.1", ""],
    ["csv", "# seq time", "{n}  %s%3f", ""],
    ["csv", "time,seq", "%F %T,%3f,{n}", ""],
    ["csv", "Seq|RTT (ms)", "{n}|{r}", "{n}|NaN"],
    ["csv", "time,latency", "%d/%m/%Y %T.%3f,{r}", "%d/%m/%Y %T.%3f,timeout"],
    ["csv", "\"No.\",\"Time\",\"Source\",\"Info\"",
        "\"1\",\"%s.0\",\"b\",\"Echo (ping) request  id=0x0001, seq={n}/256, ttl=64\"\n\
         \"2\",\"%s.%6f\",\"a\",\"Echo (ping) reply    id=0x0001, seq={n}/256, ttl=64\"",
        "\"3\",\"%s.0\",\"c\",\"Who has 192.0.2.1?\""],
];

/// Returns `text` as some editor or shell may save it.
fn saved(text: &str, random: &mut Rng) -> Vec<u8> {
    let title = random.choice(["", "Office, second floor\n", "# a comment\n"]).expect("some");
    let text = if random.bool() { text.to_uppercase() } else { text.to_owned() };
    let bom = if random.bool() { "\u{feff}" } else { "" };
    let end = random.choice(["\n", "\r\n", "\r", " \n\n"]).expect("some");
    let text = format!("{bom}{title}{text}").replace('\n', end);
    match random.u8(..4) {
        0 => [0xfeff].into_iter().chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect(),
        1 => {
            let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
            gzip.write_all(text.as_bytes()).expect("in memory");
            gzip.finish().expect("in memory")
        }
        2 => text.trim_end().into(),
        _ => text.into(),
    }
}

#[test]
fn every_form_gives_the_same_recording() {
    for seed in 0..seeds(2, 12) {
        let mut random = Rng::with_seed(seed);
        let count = random.u64(20..120);
        // Most recordings cross midnight, and half of them the end of a 16-bit counter.
        let start_ms = (random.u64(20_460..20_800) * 86_400 - random.u64(..60)) * 1_000;
        let first = if random.bool() { 65_536 - random.u64(1..count) } else { 1 };
        let beats: Vec<_> = (0..count)
            .map(|k| (k, random.u64(1..200), k == 0 || k == count - 1 || random.u8(..5) > 0))
            .collect();
        let arrived = beats.iter().filter(|beat| beat.2);
        let wanted: Vec<_> =
            arrived.map(|(k, rtt, _)| (*k, k * 1_000 + rtt - beats[0].1)).collect();
        let mut figures = Vec::new();
        for [format, header, reply, loss] in FORMS {
            let lines = beats.iter().map(|&(k, rtt, has_arrived)| {
                let at = Timestamp::from_millisecond((start_ms + k * 1_000 + rtt).cast_signed());
                let line = at
                    .expect("in range")
                    .strftime([loss, reply][usize::from(has_arrived)])
                    .to_string();
                let number = ((first + k) % 65_536).to_string();
                line.replace("{n}", &number).replace("{r}", &rtt.to_string()) + "\n"
            });
            let file = saved(&format!("{header}\n{}", lines.collect::<String>()), &mut random);
            if !format.is_empty() {
                let command = format!("traces import {format} in --out out --period 1s");
                let (_, said, out) = run_on(&file, &command);
                assert_eq!(arrivals(&out), wanted, "seed {seed}: {reply}: {said}");
            }
            let shown = &json_of(&file, "traces show in --period 1s")[0];
            figures
                .push(["arrived", "lost", "length_s", "histogram"].map(|key| shown[key].clone()));
            assert_eq!(figures.first(), figures.last(), "seed {seed}: {reply}");
        }
    }
}
