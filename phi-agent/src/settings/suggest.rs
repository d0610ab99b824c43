//! Guesses what a wrong line of the config file was meant to say.

use super::services::slips;
use super::{Layer, keys};
use crate::api::visible::quoted;

/// Lines that are longer get no suggestion (bytes).
const LINE_BYTES_MAX: usize = 200;

/// Returns the setting that `name` probably means, or `None` if no setting is similar.
pub(super) fn setting(name: &str) -> Option<String> {
    let name = Some(name).filter(|name| name.len() <= LINE_BYTES_MAX)?;
    let name = name.to_ascii_lowercase().replace('_', "-");
    let name = match name.trim_start_matches("phi-").trim_start_matches('-') {
        "port" | "listen" | "address" => "bind",
        "peers" | "join" => "seeds",
        "timeout" => "tolerate-pause",
        "service" | "check" | "checks" => return Some("services".to_owned()),
        other => other,
    };
    let rated = keys().into_iter().map(|key| (strsim::osa_distance(&key.name, name), key.name));
    let similar = rated.filter(|(edits, key)| edits * 3 <= name.len() || name.contains(key));
    similar.min().map(|(_, key)| key)
}

/// Returns a legal line that differs from line `number` of `text` only in the spelling of its
/// value. The first line has the number 1.
pub(super) fn line(text: &str, number: usize) -> Option<String> {
    let line = text.lines().nth(number.checked_sub(1)?)?;
    let before = text.lines().take(number).map(str::trim_start);
    let section = before.filter(|it| it.starts_with('[')).last().unwrap_or_default();
    if !section.contains("services") {
        return respelled(line, "");
    }
    // The value of a header is a secret, which no message may repeat. So is the query of a URL.
    let key = line.split(['=', ':']).next()?.trim();
    let is_secret = key == "headers" || section.contains("headers") || line.contains('?');
    if is_secret || !slips::KEYS.contains(&key) {
        return None;
    }
    let others = [("port", "port = 1\n"), ("http", "http = '/'\n")];
    let others: String =
        others.iter().filter(|(own, _)| *own != key).map(|(_, line)| *line).collect();
    respelled(line, &format!("[services.a]\n{others}"))
}

/// Returns a spelling of `line` that is legal after the text `before`.
fn respelled(line: &str, before: &str) -> Option<String> {
    let is_legal = |line: &str| toml::from_str::<Layer>(&format!("{before}{line}")).is_ok();
    let line = Some(line).filter(|line| line.len() <= LINE_BYTES_MAX && !is_legal(line))?;
    let (key, value) = line.split(" #").next()?.split_once(['=', ':'])?;
    let (key, value) = (key.trim(), value.trim().trim_matches(['"', '\'', '“', '”']));
    let port = value.trim_start_matches(':').parse::<u16>().ok();
    let port = port.filter(|_| ["bind", "metrics"].contains(&key));
    let plain = value.to_lowercase().replace(',', ".");
    let list: Vec<&str> = value.split(',').map(str::trim).collect();
    let spellings = [
        port.map(|port| format!("\"0.0.0.0:{port}\"")),
        Some(quoted(value)),
        Some(format!("{list:?}")),
        Some(format!("{plain:?}")),
        plain.parse::<f64>().ok().map(|_| format!("\"{plain}s\"")),
        Some(plain),
        Some(format!("[{value}]")),
        (key == "http" && !value.contains([':', '@'])).then(|| format!("\"/{value}\"")),
    ];
    spellings.into_iter().flatten().map(|value| format!("{key} = {value}")).find(|it| is_legal(it))
}
