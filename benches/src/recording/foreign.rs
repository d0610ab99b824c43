//! Recognises the output of programs that we do not read, and says how to get a file that we do.

use super::cells::number;
use super::decimal::is_digits;
use super::json;
use super::names::quoted;

/// Returns why the file `source`, which begins with `start`, is refused.
pub(super) fn refusal(start: &str, source: &str) -> Option<String> {
    let (original, start, file) = (start, start.to_ascii_lowercase(), quoted(source));
    let lines = || start.split(['\n', '\r']).map(|it| it.trim_matches([' ', '\t', '\u{feff}']));
    let lines = || lines().filter(|line| !line.is_empty());
    let has = |part: &str| start.contains(part);
    if has("ttl=") || has("], ") && has(" : [") {
        // Whatever is around them, these are lines of ping or fping.
        None
    } else if has("\"irtt\":") {
        Some(format!(
            "this is the JSON of irtt. Convert it with: jq -r '\"seq,sent,rtt_ns\", \
             (.round_trips[] | \"\\(.seqno),\\(.timestamps.client.send.wall / 1e9),\
             \\(.delay.rtt)\")' {file} > irtt.csv"
        ))
    } else if has("\"mtr\":")
        || has("mtr_version")
        || has(".|-- ")
        || lines().filter(|line| is_raw_mtr(line)).count() * 2 > lines().count()
    {
        Some("this is the output of mtr. Record its last hop with: ping -D HOST > ping.log".into())
    } else if has("host information") && has("sample information") {
        let hops = lines().skip_while(|line| !line.contains("host information")).skip(1);
        let hops = hops.take_while(|line| !line.contains("sample information")).count();
        let others: Vec<String> = (2..=hops).map(|column| format!(" --ignore {column}")).collect();
        Some(format!(
            "this is an export of PingPlotter, which starts with a list of hosts. Remove the list \
             with: sed '1,/Sample Information/d' {file} > samples.csv\n\
             Then read its last hop with: --no-header --arrival 1 --delay {} --delay-unit ms{}",
            hops + 1,
            others.concat()
        ))
    } else if lines().any(is_fping_summary) {
        let advice = "Record a line for each probe with: fping -D -l HOST > fping.log";
        Some(format!("this is the summary of fping -C, which has no times. {advice}"))
    } else {
        json::refusal(original, source)
    }
}

/// Recognises `x 0 33000`, `h 0 192.0.2.1` and `p 0 1234 33000`.
fn is_raw_mtr(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    matches!(words[..], ["x" | "h" | "d" | "p", hop, _] | ["p", hop, _, _]
        if hop.len() <= 2 && is_digits(hop))
}

/// Recognises `192.0.2.1 : 11.1 - 15.1`.
fn is_fping_summary(line: &str) -> bool {
    line.split_once(" : ").is_some_and(|(host, delays)| {
        let mut delays = delays.split_whitespace();
        !host.trim().contains([' ', '#'])
            && delays.clone().count() > 2
            && delays.all(|it| it == "-" || number(it).is_some())
    })
}
