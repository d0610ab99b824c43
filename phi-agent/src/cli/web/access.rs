//! Who may see the page. Any local user and any web site can send requests to a loopback port.

use std::io;

use axum::http::HeaderMap;
use axum::http::header::{HOST, ORIGIN};
use phi_node::internal::driver::random_bits;
use sha2::{Digest, Sha256};

/// The secret at the start of each path. A cookie would also go to all other ports of the host.
pub(super) struct Token(String);

impl Token {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Self(format!("{:032x}", random_bits()?)))
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the path after the token, or why the request is refused.
    pub(super) fn admit<'a>(
        &self,
        path: &'a str,
        headers: &HeaderMap,
    ) -> Result<&'a str, &'static str> {
        let host = headers.get(HOST).and_then(|host| host.to_str().ok());
        let host = host.filter(|host| is_loopback(host));
        let host = host.ok_or("Open this page as 127.0.0.1 or localhost.")?;
        if headers.get(ORIGIN).is_some_and(|origin| *origin != format!("http://{host}")) {
            return Err("Other sites may not use this page.");
        }
        let parts = path.strip_prefix('/').and_then(|path| path.split_once('/'));
        // The time to compare two hashes reveals nothing about the token.
        let parts = parts.filter(|(token, _)| Sha256::digest(token) == Sha256::digest(&self.0));
        let (_, rest) = parts.ok_or("Open the whole address that phi printed, with the last /.")?;
        Ok(rest)
    }
}

/// Stops DNS rebinding. Any port is fine, because a tunnel can change it.
fn is_loopback(host: &str) -> bool {
    let parts = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok());
    ["127.0.0.1", "localhost", "[::1]"].contains(&parts.map_or(host, |(name, _)| name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_needs_the_token_a_loopback_host_and_its_own_origin() {
        for (path, host, origin, expected) in [
            ("/secret/", Some("127.0.0.1:9"), None, Some("")),
            ("/secret/a/b", Some("localhost:9"), Some("http://localhost:9"), Some("a/b")),
            ("/secret/", Some("[::1]"), None, Some("")),
            ("/", Some("localhost"), None, None),
            ("//", Some("localhost"), None, None),
            ("/secre/", Some("localhost"), None, None),
            ("/secrets/", Some("localhost"), None, None),
            ("/secret/", None, None, None),
            ("/secret/", Some("localhost.example:9"), None, None),
            ("/secret/", Some("localhost:9@example"), None, None),
            ("/secret/", Some("localhost:9"), Some("http://localhost:8"), None),
            ("/secret/", Some("localhost:9"), Some("null"), None),
        ] {
            let headers = [(HOST, host), (ORIGIN, origin)].into_iter();
            let headers = headers.filter_map(|(name, value)| Some((name, value?.parse().unwrap())));
            let admitted = Token("secret".to_owned()).admit(path, &headers.collect());
            assert_eq!(admitted.ok(), expected, "{path} {host:?} {origin:?}");
        }
    }
}
