//! Logs whose losses and times take evidence to read, and formats that we refuse.
//!
//! Unless a test says otherwise, a sample has 120 probes, 1 s apart, and six in a row fail.

use encoding_rs::{BIG5, EUC_KR, Encoding, GBK, IBM866, SHIFT_JIS, UTF_8, WINDOWS_1252};
use fastrand::Rng;
use serde_json::{Value, json};

use crate::{hints, json_of, run_on, sample};

/// Returns the arrivals, the losses, the longest silence (s), and the number of doubts.
pub(crate) fn read(input: impl AsRef<[u8]>, flags: &str) -> Value {
    let facts = json_of(input, &format!("traces show in {flags}"));
    let fact = |key: &str| facts.pointer(&format!("/0/{key}")).expect("a fact");
    let figure = |key: &str| fact(key).as_f64().expect("a figure");
    let silence = (figure("longest_silence_periods") * figure("period_s")).round() as u64;
    json!([fact("arrived"), fact("lost"), silence, fact("doubts").as_array().map(Vec::len)])
}

fn refusal(input: impl AsRef<[u8]>) -> String {
    let (is_read, said, _) = run_on(input, "traces show in");
    assert!(!is_read, "{said}");
    said
}

#[test]
fn the_samples_have_their_losses_and_silences() {
    for (file, flags, wanted) in [
        ("windows-japanese.log", "", [114, 6, 27, 0]),
        ("windows-timeouts.log", "", [116, 4, 17, 0]),
        ("windows-timeouts.log", "--period 1s", [116, 4, 5, 0]),
        ("windows-single-losses.log", "", [118, 2, 2, 0]),
        ("date-loop.log", "", [54, 6, 35, 0]),
        ("named.log", "--host db.example", [114, 6, 7, 0]),
        ("named.log", "--host 192.0.2.1", [114, 6, 7, 0]),
    ] {
        assert_eq!(read(sample(file), flags), json!(wanted), "{file} {flags}");
    }
}

#[test]
fn single_losses_of_windows_need_no_longer_pause() {
    let said = run_on(sample("windows-single-losses.log"), "whatif in").1;
    assert!(said.starts_with("No change is needed.") && said.contains("pause = \"2s\""), "{said}");
}

/// The code page, a reply, and a lost probe. The last two are languages unknown to the reader.
const LANGUAGES: [(&Encoding, &str, &str); 9] = [
    (UTF_8, "Reply from 192.0.2.1: bytes=32 time=9ms TTL=57", "Request timed out."),
    (
        WINDOWS_1252,
        "Antwort von 192.0.2.1: Bytes=32 Zeit=9ms TTL=57",
        "Zeitüberschreitung der Anforderung.",
    ),
    (
        SHIFT_JIS,
        "192.0.2.1 からの応答: バイト数 =32 時間 =9ms TTL=57",
        "要求がタイムアウトしました。",
    ),
    (GBK, "来自 192.0.2.1 的回复: 字节=32 时间=9ms TTL=57", "请求超时。"),
    (BIG5, "回覆自 192.0.2.1: 位元組=32 時間=9ms TTL=57", "要求等候逾時。"),
    (EUC_KR, "192.0.2.1의 응답: 바이트=32 시간=9ms TTL=57", "요청 시간이 만료되었습니다."),
    (IBM866, "Ответ от 192.0.2.1: число байт=32 время=9мс TTL=57", "Превышен интервал ожидания."),
    (UTF_8, "Svar från 192.0.2.1: byte=32 tid=9ms TTL=57", "Tidsgränsen gick ut (100 %)."),
    (SHIFT_JIS, "192.0.2.1 からの応答: バイト数 =32 時間 =9ms TTL=57", "データなし。"),
];

/// Goal: in any language, a line is a loss if its words, the time stamps, ping's count or its
/// repetition say so. A note is not a loss, and a line without evidence counts as doubtful.
#[test]
fn a_line_is_a_loss_by_evidence() {
    let mut random = Rng::with_seed(1);
    let converted = LANGUAGES.map(|(_, reply, loss)| (UTF_8, reply, loss));
    let languages = [LANGUAGES, converted].into_iter().flat_map(|all| all.into_iter().enumerate());
    let cases =
        languages.flat_map(|it| ["stamps", "summary", "none"].map(|evidence| (it, evidence)));
    for ((place, (page, reply, loss)), evidence) in cases {
        for lost in [1, random.u64(2..9)] {
            let (count, start, note) = (random.u64(40..60), random.u64(5..20), random.u64(30..38));
            // Ping's count cannot tell two kinds of unknown lines apart.
            let is_known = place < 2 || place < 7 && page == UTF_8;
            let has_note = evidence == "stamps" || (evidence == "summary" && is_known);
            let (mut lines, mut second) = (Vec::new(), 0);
            for probe in 0..count {
                let is_lost = (start..start + lost).contains(&probe);
                second += 1 + 4 * u64::from(is_lost);
                let stamp = format!("10:{:02}:{:02} - ", second / 60, second % 60);
                lines.extend((evidence == "stamps").then_some(stamp));
                lines.push(format!("{}\r\n", [reply, loss][usize::from(is_lost)]));
                lines.extend((has_note && probe == note).then(|| "moved the laptop\r\n".into()));
            }
            let (received, comma) = (count - lost, if page == SHIFT_JIS { '、' } else { ',' });
            if evidence == "summary" {
                lines.push(format!(
                    "x: a = {count}{comma}b = {received}{comma}c = {lost} (9% x)\r\n"
                ));
                lines.push("Minimum = 9ms, Maximum = 9ms, Average = 9ms\r\nC:\\>\r\n".into());
            }
            let wanted = if !is_known && evidence == "none" && lost == 1 {
                [received, 0, 1, 1]
            } else {
                [received, lost, 5 * lost - 3, 0]
            };
            let log = lines.concat();
            assert_eq!(read(page.encode(&log).0, ""), json!(wanted), "{log}");
        }
    }
}

#[test]
fn a_loss_that_is_not_utf_8_and_cannot_be_counted_asks_for_a_conversion() {
    for (page, reply, loss) in &LANGUAGES[2..7] {
        let replies = format!("{reply}\r\n").repeat(30);
        let log = format!("{replies}{loss}\r\n{replies}");
        let (_, said, _) = run_on(page.encode(&log).0, "whatif in");
        assert!(said.contains("iconv -f"), "{loss}");
    }
}

#[test]
fn utf_16_without_a_bom_is_named() {
    let text = "time\n1\n2\n3\n".encode_utf16();
    let bytes: Vec<u8> = text.flat_map(u16::to_le_bytes).collect();
    assert!(run_on(bytes, "whatif in").1.contains("iconv -f UTF-16LE"));
}

#[test]
fn microseconds_in_a_latin_code_page_stay_microseconds() {
    let row =
        |number: u32| format!("{number},{number},{}\n", 900 + 2_400_000 * u32::from(number == 9));
    let table = format!("seq,sent,rtt (µs)\n{}", (0..30).map(row).collect::<String>());
    assert_eq!(read(WINDOWS_1252.encode(&table).0, ""), read(&table, ""));
}

#[test]
fn an_error_is_a_loss_without_a_wait() {
    let reply = "Reply from fe80::1%12: time=9ms\n".repeat(9);
    for error in ["Reply from fe80::9%12: Zielhost nicht erreichbar.\n", "General failure.\n"] {
        assert_eq!(read([&*reply, &error.repeat(3), &reply].concat(), ""), json!([18, 3, 4, 0]));
    }
}

/// Goal: a loop has the period of its dates, however long it sleeps and a lost probe takes. Without
/// dates, its period is a doubt.
#[test]
fn a_loop_has_the_period_of_its_dates() {
    for seed in 0..9 {
        let mut random = Rng::with_seed(seed);
        let (sleep, wait, lost) = (random.i64(1..90), random.i64(0..11), random.i64(1..7));
        let (mut log, mut now) = (Vec::new(), random.i64(1_700_000_000..1_800_000_000));
        let format = ["%a %b %e %T UTC %Y", "%FT%T+00:00", "%s"][seed as usize % 3];
        for probe in 0..30 {
            let got = u8::from(!(10..10 + lost).contains(&probe));
            let date = jiff::Timestamp::from_second(now).expect("in range").strftime(format);
            let reply = "64 bytes from 192.0.2.1: icmp_seq=1 ttl=57 time=9 ms\n".repeat(got.into());
            log.push(format!("{date}\n"));
            log.push(format!(
                "PING db (192.0.2.1) 56(84) bytes of data.\n{reply}\n--- db ping statistics ---\n\
                 1 packets transmitted, {got} received, 0% packet loss, time 0ms\n"
            ));
            now += sleep + if got == 0 { wait } else { 0 };
        }
        let silence = 2 * sleep + (lost - 1) * (sleep + wait);
        assert_eq!(read(log.concat(), "--host db"), json!([30 - lost, lost, silence, 0]), "{seed}");
        let undated: String = log.into_iter().skip(1).step_by(2).collect();
        assert_eq!(read(&undated, ""), json!([30 - lost, lost, lost + 1, 1]));
        assert_eq!(read(&undated, "--period 3s"), json!([30 - lost, lost, 3 * lost + 3, 0]));
    }
}

/// Returns what one `ping -c 1` prints if it gets a reply.
fn one_ping(name: &str, address: &str) -> String {
    format!(
        "PING {name} ({address}) 56(84) bytes of data.\n\
         64 bytes from {address}: icmp_seq=1 ttl=57 time=9 ms\n--- {name} ping statistics ---\n\
         1 packets transmitted, 1 received, 0% packet loss, time 0ms\n"
    )
}

/// Method: the loop stamps each line, or prints the date before each run. It may ping a second
/// host, which fails at the same time or alone.
#[test]
fn a_ping_that_cannot_send_is_one_loss() {
    let errors = [
        "ping: connect: Network is unreachable\n",
        "connect: Network is unreachable\n",
        "ping: @: Temporary failure in name resolution\n",
        "PING @ (192.0.2.1): 56 data bytes\nping: sendto: Network unreachable\n",
        "PING @ (192.0.2.1) 56(84) bytes of data.\nping: sendmsg: Network is unreachable\n\
         1 packets transmitted, 0 received, 100% packet loss, time 0ms\n",
    ];
    let mut random = Rng::with_seed(1);
    for (error, case) in errors.into_iter().flat_map(|error| (0..4).map(move |it| (error, it))) {
        let (count, start, lost) = (random.u64(30..60), random.u64(3..15), random.u64(1..10));
        let (has_dates, has_other, is_healthy) = (case == 0, case > 1, case == 3);
        let run = |name, address, fails: bool| {
            let error = error.replace('@', name).replace("192.0.2.1", address);
            if fails { error } else { one_ping(name, address) }
        };
        let mut log = String::new();
        for second in 0..count {
            let fails = (start..start + lost).contains(&second);
            let mut round = run("db", "192.0.2.1", fails && !is_healthy);
            round.extend(has_other.then(|| run("web", "192.0.2.2", fails)));
            let stamp = format!("2026-03-02 10:00:{second:02}");
            if has_dates {
                log.extend([&stamp, "\n", &round]);
            } else {
                log.extend(round.lines().flat_map(|line| [&stamp, " ", line, "\n"]));
            }
        }
        let lost = if is_healthy { 0 } else { lost };
        assert_eq!(read(&log, "--host db"), json!([count - lost, lost, lost + 1, 0]), "{log}");
    }
}

#[test]
fn errors_in_a_run_that_goes_on_are_not_counted_twice() {
    let line = |number| match number {
        10..16 => "ping: sendmsg: Network is unreachable\n".to_owned(),
        _ => format!("64 bytes from 192.0.2.1: icmp_seq={number} ttl=57 time=9 ms\n"),
    };
    assert_eq!(read((1..=30).map(line).collect::<String>(), ""), json!([24, 6, 7, 0]));
}

#[test]
fn time_stamps_can_be_in_parentheses() {
    let mut random = Rng::with_seed(1);
    for form in [
        "(%s.%6f) can0 123#DEADBEEF",
        " (%F %T.%6f)  can0  123   [4]  DE AD BE EF",
        "(%FT%T.%3f+01:00) alive",
        "(%s.%6f) heartbeat peer=db1",
        "(%s.%6f) 64 bytes from 192.0.2.1: icmp_seq=@ ttl=57 time=9 ms",
        "(%F %T) 64 bytes from 192.0.2.1: icmp_seq=@ ttl=57 time=9 ms",
    ] {
        // The outage includes a midnight.
        let (start, lost) = (86_400 * random.i64(19_000..21_000) - 21, random.i64(2..9));
        let line = |number: i64| {
            let at = jiff::Timestamp::from_second(start + number).expect("in range");
            format!("{}\n", at.strftime(form)).replace('@', &number.to_string())
        };
        let log: String = (1..=20).chain(21 + lost..=60).map(line).collect();
        let is_read = run_on(&log, "traces show in").0;
        let flags = if is_read { String::new() } else { hints::hint(&log, "", "like this: ") };
        assert_eq!(hints::read(&log, &flags), json!([60 - lost, 1_000 * lost + 1_000, 0]), "{log}");
    }
}

#[test]
fn a_loop_that_keeps_only_the_replies_hides_no_loss() {
    let log = |reply: &str| -> String {
        let line = |n| format!("10:{n:02}:00.00\n{}", if (5..8).contains(&n) { "" } else { reply });
        (0..20).map(line).collect()
    };
    let windows = log("Reply from 192.0.2.1: bytes=32 time=9ms TTL=57\n");
    assert_eq!(read(windows, ""), json!([17, 3, 240, 0]));
    let linux = log("64 bytes from 192.0.2.1: icmp_seq=1 ttl=57 time=9 ms\n");
    assert!(refusal(linux).contains("ping -D -i"));
}

#[test]
fn the_losses_of_another_host_do_not_count() {
    let reply = "Reply from 192.0.2.1: bytes=32 time=9ms TTL=57\n";
    let round = format!(
        "Pinging db [192.0.2.1] with 32 bytes of data:\n{reply}{reply}\
         Pinging web [192.0.2.2] with 32 bytes of data:\nRequest timed out.\n\
         Packets: Sent = 1, Received = 0, Lost = 1 (100% loss),\n"
    );
    assert_eq!(read(round.repeat(3), "--host DB"), json!([6, 0, 1, 0]));
}

#[test]
fn a_capture_of_both_directions_is_a_doubt() {
    let said = run_on(sample("tshark-both-ways.tsv"), "traces show in").1;
    assert!(said.contains("may be misread: each number comes twice"), "{said}");
    assert!(said.contains("-Y 'icmp.type == 0'"), "{said}");
}

#[test]
fn a_refusal_names_the_program_and_the_way_out() {
    let one_line =
        |name| sample(name).into_iter().filter(|byte| *byte != b'\n').collect::<Vec<_>>();
    for (input, program, way) in [
        (sample("irtt.json"), "irtt", "jq -r"),
        (one_line("irtt.json").repeat(3), "irtt", "jq -r"),
        (sample("fping-C.txt"), "fping -C", "fping -D -l"),
        (format!("db : {}", "1.5 - ".repeat(3_600)).into(), "fping -C", "fping -D -l"),
        (sample("mtr-raw.txt"), "mtr", "ping -D"),
        (b"HOST: a  Loss%  Snt\n  1.|-- 192.0.2.1  0.0%  10\n".into(), "mtr", "ping -D"),
        (b"{\"time\": 1}\n{\"time\": 2}\n".into(), "JSON", "jq"),
    ] {
        let said = refusal(input);
        assert!(said.contains(&format!(" {program}")) && said.contains(way), "{said}");
    }
}

#[test]
fn the_flags_in_a_refusal_read_the_file() {
    let export = String::from_utf8(sample("pingplotter.csv")).expect("text");
    let said = refusal(&export);
    assert!(said.contains("PingPlotter, which starts with a list of hosts"), "{said}");
    let (_, flags) = said.rsplit_once("with: ").expect("flags");
    let (_, samples) = export.split_once("Sample Information").expect("the end of the list");
    assert_eq!(read(samples, flags), json!([114, 6, 7, 0]));

    assert!(refusal(sample("own-script.log")).contains("--arrival"));
    let flags = "--arrival 1 --delay 4";
    assert_eq!(read(sample("own-script.log"), flags), json!([114, 6, 7, 0]));
}
