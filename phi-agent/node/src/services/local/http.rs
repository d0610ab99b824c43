//! The HTTP request of a declared check, and what its answer means.

use std::fmt::{self, Write as _};
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU16;

use zeroize::Zeroizing;

use super::check_result::CheckResult;
use crate::wire::service::MESSAGE_BYTES_MAX;

/// The shortest start of a path that a message shows (bytes).
const PATH_SHOWN_MIN: usize = 16;

/// A request that must be answered with the right status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpCheck {
    /// What a URL says next to the path. It directs only the check.
    pub server: Option<HttpServer>,
    pub path: String,
    pub headers: Vec<HttpHeader>,
    /// The statuses that pass. Without any, all of 2xx do.
    pub statuses: Vec<u16>,
}

/// The scheme, the host and the port of a URL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpServer {
    pub is_tls: bool,
    /// A name or an address, without brackets. It is never resolved.
    pub host: String,
    pub port: NonZeroU16,
    /// The host and the port as the URL has them: the value of the header `Host`.
    pub authority: String,
}

/// A header of the request. Its value is a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct HttpHeader {
    pub name: String,
    pub value: Zeroizing<String>,
}

impl HttpCheck {
    /// Returns the request for a server at `addr`.
    #[must_use]
    pub fn request(&self, addr: SocketAddr) -> Zeroizing<String> {
        // Some servers and firewalls refuse a client that names no type.
        self.request_with(addr, &[("Accept", "*/*")])
    }

    /// Returns the text that stands for this request in saved state. It must never change, or an
    /// upgrade would forget that the check has passed.
    pub(super) fn canonical_request(&self) -> Zeroizing<String> {
        self.request_with(([0; 4], 0).into(), &[])
    }

    fn request_with(&self, addr: SocketAddr, defaults: &[(&str, &str)]) -> Zeroizing<String> {
        let host = self.server.as_ref().map_or_else(|| addr.to_string(), |it| it.authority.clone());
        let is_replaced = |name| self.headers.iter().any(|it| it.name.eq_ignore_ascii_case(name));
        let usual = [("Host", host.as_str()), ("User-Agent", "phi"), ("Connection", "close")];
        let usual = usual.iter().chain(defaults).copied().filter(|(name, _)| !is_replaced(name));
        let declared = self.headers.iter().map(|it| (it.name.as_str(), it.value.as_str()));
        let mut request = Zeroizing::new(format!("GET {} HTTP/1.1\r\n", self.path));
        for (name, value) in usual.chain(declared) {
            let _a_string_takes_all = write!(request, "{name}: {value}\r\n");
        }
        request.push_str("\r\n");
        request
    }

    /// Returns what the status of the response means.
    pub(crate) fn judge(&self, status: u16) -> CheckResult {
        let message = || self.message(&format!("status {status}"));
        match status {
            _ if self.statuses.contains(&status) => CheckResult::Passed,
            200..300 if self.statuses.is_empty() => CheckResult::Passed,
            401 | 403 | 429 => CheckResult::Denied(message()),
            500.. => CheckResult::Failed(message()),
            _ => CheckResult::Misfit(message()),
        }
    }

    /// Returns the message about a problem. A long path gives way to that.
    pub(crate) fn message(&self, problem: &str) -> String {
        let room = MESSAGE_BYTES_MAX.saturating_sub("GET …: ".len() + problem.len());
        // A query can hold a token, and all members get this message.
        let path = self.path.split('?').next().unwrap_or_default();
        match path.get(..room.max(PATH_SHOWN_MIN)) {
            Some(start) if start != path => format!("GET {start}…: {problem}"),
            Some(_) | None => format!("GET {path}: {problem}"),
        }
    }
}

impl HttpServer {
    /// Returns the addresses that the URL stands for, if it names loopback. `localhost` has those
    /// of `both`.
    pub(crate) fn loopback(&self, both: impl FnOnce() -> Vec<IpAddr>) -> Option<Vec<IpAddr>> {
        if self.host.trim_end_matches('.').eq_ignore_ascii_case("localhost") {
            return Some(both());
        }
        let ip = self.host.parse::<IpAddr>().ok()?.to_canonical();
        ip.is_loopback().then(|| vec![ip])
    }
}

impl fmt::Debug for HttpHeader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpHeader").field("name", &self.name).finish_non_exhaustive()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::wire::service::plain_text;

    pub(crate) fn get(path: &str) -> HttpCheck {
        HttpCheck { server: None, path: path.into(), headers: Vec::new(), statuses: Vec::new() }
    }

    pub(crate) fn header(name: &str, value: &str) -> HttpHeader {
        HttpHeader { name: name.into(), value: value.to_owned().into() }
    }

    #[test]
    fn a_declared_header_replaces_the_usual_one_and_is_never_shown() {
        let check = HttpCheck { headers: vec![header("host", "secret")], ..get("/a") };
        assert_eq!(
            *check.request(([127, 0, 0, 1], 80).into()),
            "GET /a HTTP/1.1\r\nUser-Agent: phi\r\nConnection: close\r\n\
             Accept: */*\r\nhost: secret\r\n\r\n"
        );
        assert!(!format!("{check:?}").contains("secret"));
    }

    #[test]
    fn a_list_of_statuses_replaces_2xx() {
        let check = HttpCheck { statuses: vec![200, 429], ..get("/") };
        assert_eq!(
            [200, 429].map(|it| check.judge(it)),
            [CheckResult::Passed, CheckResult::Passed]
        );
        assert_eq!(check.judge(204), CheckResult::Misfit("GET /: status 204".into()));
        assert_eq!(get("/").judge(429), CheckResult::Denied("GET /: status 429".into()));
    }

    #[test]
    fn no_path_cuts_the_status_from_the_message() {
        for len in 1..1_000 {
            let message = get(&"/".repeat(len)).message("status 503");
            assert!(plain_text(&message).ends_with(": status 503"), "{message}");
        }
    }

    #[test]
    fn accept_can_be_replaced_and_is_no_part_of_the_saved_state() {
        let check = HttpCheck { headers: vec![header("accept", "text/plain")], ..get("/") };
        assert!(!check.request(([127, 0, 0, 1], 80).into()).contains("*/*"));
        assert_eq!(
            *get("/").canonical_request(),
            "GET / HTTP/1.1\r\nHost: 0.0.0.0:0\r\nUser-Agent: phi\r\nConnection: close\r\n\r\n"
        );
    }
}
