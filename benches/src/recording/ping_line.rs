//! Classifies one line of `ping` or `fping`.
//!
//! Ping is translated into many languages. So this goes by the shape of a line, not by its words.

use super::cells::is_address;
use super::decimal::is_digits;
use super::hosts::HOST;
use super::names::{DELAY, is_in};
use super::pairs;

/// What applications call a round-trip time, apart from the usual names of such a column.
const DURATION: &str = "took elapsed duration dur";

/// What the versions of ping say if a name does not resolve.
const NO_ADDRESS: [&str; 4] = ["name resolution", "not known", "bad address", "unknown host"];

/// What a line says.
#[derive(Debug)]
pub(super) enum Said<'a> {
    /// Ping starts, and will number its probes from `first`.
    Banner { first: u64 },
    /// A reply. Windows prints no number, and tiny probes have no round-trip time.
    Reply { host: &'a str, number: Option<&'a str>, rtt_ms: Option<&'a str> },
    /// A probe got no reply. Only fping names the host.
    NoReply { host: Option<&'a str>, number: u64 },
    /// The counts at the end. Linux also prints how long ping ran.
    Summary { host: Option<&'a str>, sent: u32, received: u32, time_ms: Option<u32> },
    /// Ping found no route or no address, and ended without a banner.
    NotStarted,
    /// Ping has started, but could not send a probe.
    NotSent,
    /// Anything else. Among the replies of Windows, this may be a loss.
    Other,
}

/// What a figure in a reply means. Any figure that is not known counts as a size.
#[derive(Clone, Copy)]
enum Field {
    Number,
    Ttl,
    Time,
    Size,
}

/// Classifies a line in lower case.
pub(super) fn classify(line: &str) -> Said<'_> {
    let said = probe(line).or_else(|| fping(line)).or_else(|| summary(line));
    said.or_else(|| error(line)).or_else(|| banner(line)).unwrap_or(Said::Other)
}

/// Returns whether the line about a probe has the fields of ping or fping, in their order.
pub(super) fn is_worded_by_ping(line: &str) -> bool {
    if fping(line).is_some() || line.contains("bytes from") && line.contains(": icmp_") {
        return true;
    }
    // Ping names its host in a sentence. With a key for that, a log can have several.
    if pairs::keys(line).any(|key| is_in(HOST, key)) {
        return false;
    }
    if let Some(start) = line.find("icmp_seq").or_else(|| line.find("icmp_req")) {
        // A script may have put the words of ping into the cells of a table.
        return line.get(..start).is_some_and(|before| !before.ends_with([',', ';', '|', '"']));
    }
    let Some((start, _)) = line.split_once(['=', '<']) else { return false };
    let sender = host(start);
    let has_sender = !sender.is_empty() && start.contains(": ");
    if !has_sender || pairs::keys(line).any(|key| is_in(DELAY, key) || is_in(DURATION, key)) {
        return false;
    }
    let fields: Vec<Field> = fields(line).map(|(field, _)| field).collect();
    match fields[..] {
        // BusyBox, and Windows.
        [Field::Number, Field::Ttl, ..] | [.., Field::Time, Field::Ttl] => true,
        // Over IPv6, Windows prints no TTL.
        [Field::Time] | [Field::Size, Field::Time] => {
            addresses(start).any(|address| address.matches(':').count() > 1)
        }
        _ => false,
    }
}

/// Returns the fields like `ttl=57` and `time<1ms` that have a figure, each with that figure.
fn fields(line: &str) -> impl Iterator<Item = (Field, &str)> {
    memchr::memchr2_iter(b'=', b'<', line.as_bytes()).take(8).filter_map(|sign| {
        let (before, after) = (line.get(..sign)?, line.get(sign + 1..)?);
        let (value, unit) = leading_number(after);
        let key = before.get(before.bytes().rposition(is_blank).map_or(0, |at| at + 1)..)?;
        let field = if key.ends_with("seq") || key.starts_with("seq") || key == "icmp_req" {
            Field::Number
        } else if key == "ttl" || key == "hlim" {
            Field::Ttl
        } else if is_unit(unit) {
            Field::Time
        } else {
            Field::Size
        };
        (!value.is_empty()).then_some((field, value))
    })
}

/// Reads `ping: connect: Network is unreachable` and the other errors that cost a probe.
fn error(line: &str) -> Option<Said<'_>> {
    // Ping does not translate the names of system calls.
    if line.contains("sendto: ") || line.contains("sendmsg: ") {
        return Some(Said::NotSent);
    }
    let has_no_address = line.contains("ping: ") && NO_ADDRESS.iter().any(|it| line.contains(it));
    (line.contains("connect: ") || has_no_address).then_some(Said::NotStarted)
}

/// Reads `64 bytes from a: icmp_seq=1 ttl=57 time=12.3 ms` and its relatives.
fn probe(line: &str) -> Option<Said<'_>> {
    let (mut number, mut rtt_ms, mut has_ttl) = (None, None, false);
    for (field, value) in fields(line) {
        match field {
            Field::Number => number = Some(value),
            Field::Ttl => has_ttl = true,
            Field::Time => rtt_ms = Some(value),
            Field::Size => {}
        }
    }
    if rtt_ms.is_some() || (number.is_some() && (has_ttl || line.contains("bytes from"))) {
        let (start, _) = line.split_once(['=', '<'])?;
        return Some(Said::Reply { host: host(start), number, rtt_ms });
    }
    // macOS: `Request timeout for icmp_seq 4`.
    let number = number.or_else(|| Some(line.split_once("icmp_seq ")?.1))?;
    Some(Said::NoReply { host: None, number: number.parse().ok()? })
}

/// Reads `a : [0], 64 bytes, 0.3 ms (…)`, `a : [1], timed out` and `a : xmt/rcv/%loss = 2/1/50%`.
fn fping(line: &str) -> Option<Said<'_>> {
    let (before, after) = line.rsplit_once(" : ")?;
    let host = before.split_whitespace().next_back()?;
    if let Some(counts) = after.strip_prefix("xmt/rcv/%loss = ") {
        let mut counts = counts.split('/').map(|count| count.parse().ok());
        let (sent, received) = (counts.next()??, counts.next()??);
        return Some(Said::Summary { host: Some(host), sent, received, time_ms: None });
    }
    let (number, result) = after.strip_prefix('[')?.split_once("],")?;
    Some(match result.split_once("bytes, ").map(|(_, rest)| leading_number(rest)) {
        Some((rtt, unit)) => {
            Said::Reply { host, number: Some(number), rtt_ms: is_unit(unit).then_some(rtt) }
        }
        None => Said::NoReply { host: Some(host), number: number.parse().ok()? },
    })
}

/// Reads `6 packets transmitted, 3 received, 50% …` and `Packets: Sent = 6, Received = 3, …`.
fn summary(line: &str) -> Option<Said<'_>> {
    // The commas of Asian code pages are unreadable here. But only a summary adds up.
    let mut counts = line.split(" = ").skip(1).map(|it| leading_number(it).0.parse::<u32>().ok());
    if let [Some(sent @ 1..), Some(received), Some(lost)] = [(); 3].map(|()| counts.next()?)
        && received.checked_add(lost) == Some(sent)
    {
        return Some(Said::Summary { host: None, sent, received, time_ms: None });
    }
    let mut counts = line.split([',', '，', '、']).map(|part| match part.split_once(" = ") {
        Some((_, count)) => count.trim().parse().ok(),
        None if line.contains('%') => part.split(' ').rev().find_map(|word| word.parse().ok()),
        None => None,
    });
    let (sent, received) = (counts.next()??, counts.next()??);
    let time = line.strip_suffix("ms").and_then(|it| it.split_whitespace().next_back());
    Some(Said::Summary { host: None, sent, received, time_ms: time.and_then(|it| it.parse().ok()) })
}

/// Reads `PING a (192.0.2.1) 56(84) bytes of data.` and `Pinging a with 32 bytes of data:`.
fn banner(line: &str) -> Option<Said<'_>> {
    if line.strip_suffix(':').is_some_and(|it| it.split_whitespace().rev().take(4).any(is_digits))
        || line.contains("ping6(")
    {
        return Some(Said::Banner { first: 0 });
    }
    let (_, size) = line.split_once("ping ")?.1.split_once(')')?;
    // BusyBox and macOS put a colon after the address, and count from 0.
    size.contains(char::is_numeric).then(|| Said::Banner { first: (!size.starts_with(':')).into() })
}

/// Returns the addresses in `text`.
pub(super) fn addresses(text: &str) -> impl Iterator<Item = &str> {
    words(text).filter(|word| is_address(word.split('%').next().unwrap_or(word)))
}

/// Returns the name and the address in `a (192.0.2.1)`, `a [192.0.2.1]` or `a(reverse (::1))`.
pub(super) fn named_address(text: &str) -> Option<(&str, &str)> {
    text.match_indices(['(', '[']).find_map(|(bracket, _)| {
        let (before, after) = text.split_at(bracket);
        let address = words(after).next().and_then(|word| addresses(word).next())?;
        let outer = before.rsplit_once('(').filter(|(_, inner)| !inner.contains(')'));
        let name = words(outer.map_or(before, |(outer, _)| outer)).last()?;
        Some((name, address))
    })
}

/// Returns the parts of `text` that can be names or addresses.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && !".:-_%".contains(sign));
    words.map(|word| word.trim_end_matches(':')).filter(|word| !word.is_empty())
}

/// Returns the last address in `text`, or nothing.
fn host(text: &str) -> &str {
    let words = text.split_ascii_whitespace().rev().skip(1);
    let mut words =
        words.map(|word| word.trim_start_matches('(').trim_end_matches([':', ',', ')']));
    words.find(|word| word.bytes().filter(|byte| b".:".contains(byte)).count() > 1).unwrap_or("")
}

/// Splits `12,3 ms` into the number and the rest.
fn leading_number(text: &str) -> (&str, &str) {
    let length = text.bytes().take_while(|byte| matches!(byte, b'0'..=b'9' | b'.' | b',')).count();
    let (number, rest) = text.split_at(length);
    (number.trim_end_matches([',', '.']), rest)
}

/// Returns whether `text` starts with `ms`, or with a word of another script that is not a key.
fn is_unit(text: &str) -> bool {
    let word = text.split_whitespace().next().unwrap_or_default();
    word.starts_with("ms") || !(word.is_ascii() || word.contains(['=', '<']))
}

const fn is_blank(byte: u8) -> bool {
    byte.is_ascii_whitespace()
}
