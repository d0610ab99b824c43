//! The keys `http`, `headers` and `status` of a declared service.
//!
//! All of this text goes into a request as it is, so none may be able to end its line. The values
//! of headers are secrets, so no error repeats them.

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::ops::RangeInclusive;

use hyper::Uri;
use hyper::header::HeaderName;
use phi_node::internal::services::{HttpHeader, HttpServer};
use serde::{Deserialize, Serialize, Serializer};
use toml::Value;

/// The longest path or URL (bytes).
const TARGET_MAX: usize = 1_000;
const HEADERS_MAX: usize = 16;
/// The longest name of a header, and the longest value (bytes).
const NAME_MAX: usize = 100;
const VALUE_MAX: usize = 8_000;
/// The statuses of a final response.
const STATUSES: RangeInclusive<u16> = 200..=599;
/// The headers that say where a request and its reply end. The agent relies on its own.
const RESERVED: [&str; 3] = ["connection", "content-length", "transfer-encoding"];
/// What all output shows in place of the value of a header.
const HIDDEN: &str = "(hidden)";

/// A path, or a URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "String")]
pub(super) struct Target {
    text: String,
    pub(super) server: Option<HttpServer>,
    pub(super) path: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct Headers(pub(super) Vec<HttpHeader>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct Statuses(pub(super) Vec<u16>);

impl Target {
    /// Returns the port that the scheme stands for, if the URL names none.
    pub(super) fn implied_port(&self) -> Option<NonZeroU16> {
        let server = self.server.as_ref()?;
        (!server.authority.ends_with(&format!(":{}", server.port))).then_some(server.port)
    }
}

impl TryFrom<Value> for Target {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let forms = "`http` must be a path such as \"/healthz\", or a URL such as \
                     \"https://shop.example:8443/healthz\"";
        let Value::String(text) = value else { return Err(forms.to_owned()) };
        if text.len() > TARGET_MAX {
            return Err(format!("`http` can have {TARGET_MAX} bytes at most"));
        }
        if !text.bytes().all(|it| it.is_ascii_graphic()) {
            return Err(format!("{forms}, in ASCII and without spaces; write a space as %20"));
        }
        if text.starts_with('/') {
            return Ok(Self { server: None, path: text.clone(), text });
        }
        let url: Uri = text.parse().ok().ok_or(forms)?;
        let is_tls = match url.scheme_str() {
            Some("http") => false,
            Some("https") => true,
            Some(_) | None => return Err(forms.to_owned()),
        };
        let query = url.query().map_or_default(|query| format!("?{query}"));
        Ok(Self {
            server: Some(server(&url, is_tls)?),
            path: format!("{}{query}", url.path()),
            text,
        })
    }
}

fn server(url: &Uri, is_tls: bool) -> Result<HttpServer, &'static str> {
    let no_host = "the URL has no host";
    let authority = url.authority().ok_or(no_host)?.as_str();
    if authority.contains('@') {
        return Err("the URL must have no user and no password; put Authorization into `headers`");
    }
    let host = url.host().filter(|host| !host.is_empty()).ok_or(no_host)?;
    let port = match authority.strip_prefix(host) {
        Some("") => NonZeroU16::new(if is_tls { 443 } else { 80 }),
        Some(rest) => rest.strip_prefix(':').and_then(|port| port.parse().ok()),
        None => None,
    };
    Ok(HttpServer {
        is_tls,
        host: host.trim_matches(['[', ']']).to_owned(),
        port: port.ok_or("the port in the URL must be a number from 1 to 65535")?,
        authority: authority.to_owned(),
    })
}

impl From<Target> for String {
    fn from(target: Target) -> Self {
        target.text
    }
}

impl TryFrom<Value> for Headers {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let Value::Table(table) = value else {
            return Err("`headers` must be a table such as { Authorization = \"Bearer …\" }".into());
        };
        if table.len() > HEADERS_MAX {
            return Err(format!("a check can have {HEADERS_MAX} headers at most"));
        }
        table
            .into_iter()
            .map(|(name, value)| header(name, value))
            .collect::<Result<_, _>>()
            .map(Self)
    }
}

fn header(name: String, value: Value) -> Result<HttpHeader, String> {
    // An illegal name may be a whole line, with the secret in it.
    if name.len() > NAME_MAX || HeaderName::try_from(&name).is_err() {
        return Err(format!(
            "the name of a header must be one word of {NAME_MAX} bytes at most, without a colon"
        ));
    }
    if RESERVED.contains(&name.to_ascii_lowercase().as_str()) {
        return Err(format!("the header {name} is the agent's own; remove it"));
    }
    match value {
        Value::String(value) if value == HIDDEN => Err(format!(
            "the header {name} has the value that `phi check-config` shows for a secret; write \
             the real one"
        )),
        Value::String(value) if value.len() <= VALUE_MAX && !value.contains(char::is_control) => {
            Ok(HttpHeader { name, value: value.into() })
        }
        Value::String(_) => Err(format!(
            "the value of the header {name} must be one line of {VALUE_MAX} bytes at most"
        )),
        Value::Integer(_)
        | Value::Float(_)
        | Value::Boolean(_)
        | Value::Datetime(_)
        | Value::Array(_)
        | Value::Table(_) => Err(format!("the value of the header {name} must be text in quotes")),
    }
}

impl Serialize for Headers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let shown: BTreeMap<_, _> = self.0.iter().map(|it| (&it.name, HIDDEN)).collect();
        shown.serialize(serializer)
    }
}

impl TryFrom<Value> for Statuses {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let is_legal =
            |all: &Vec<u16>| !all.is_empty() && all.iter().all(|it| STATUSES.contains(it));
        let mut all = value.try_into().ok().filter(is_legal).ok_or_else(|| {
            let (least, most) = STATUSES.into_inner();
            format!("`status` must be a list of numbers from {least} to {most}, such as [200, 429]")
        })?;
        all.sort_unstable();
        all.dedup();
        Ok(Self(all))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_gives_scheme_host_port_and_path() {
        for (text, is_tls, host, port, path) in [
            ("https://shop.example:8443/a?b=c#d", true, "shop.example", 8443, "/a?b=c"),
            ("HTTPS://shop.example", true, "shop.example", 443, "/"),
            ("http://localhost?a", false, "localhost", 80, "/?a"),
            ("http://[::1]:81/", false, "::1", 81, "/"),
        ] {
            let target = Target::try_from(Value::from(text)).unwrap();
            let server = target.server.as_ref().unwrap();
            assert_eq!(
                (server.is_tls, server.host.as_str(), server.port.get()),
                (is_tls, host, port)
            );
            assert_eq!(target.path, path);
            assert_eq!(target.implied_port().is_some(), [80, 443].contains(&port));
        }
        for text in [
            "healthz",
            "a:80/b",
            "ftp://a/",
            "http://:80/",
            "http://a:0/",
            "http://a:65536",
            "http://u:p@a/",
        ] {
            assert!(Target::try_from(Value::from(text)).is_err(), "{text}");
        }
    }
}
