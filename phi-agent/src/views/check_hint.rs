//! What the message of a failed health check says about the cause.
//!
//! Agents send these hints to other hosts only as text. So two phrases of that text belong
//! to the wire format, and this is the only place that reads them.

use std::net::IpAddr;

use phi_node::internal::services::{CANNOT_CHECK, LISTENS_AT};

/// A sign that the check is at fault, and not the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CheckHint {
    /// The agent could not run the check.
    CannotCheck,
    /// The port is closed at the checked address, but a socket listens at this one.
    OtherListener(IpAddr),
}

impl CheckHint {
    /// Reads the message of a service that the agent checks itself. Other services can send any
    /// text.
    pub(crate) fn parse(message: &str) -> Option<Self> {
        if message.starts_with(CANNOT_CHECK) {
            return Some(Self::CannotCheck);
        }
        let (_, ip) = message.rsplit_once(LISTENS_AT)?;
        ip.parse().ok().map(Self::OtherListener)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The messages are written out, so that this test fails if a phrase is reworded.
    #[test]
    fn the_phrases_on_the_wire_are_understood() {
        let other_listener = CheckHint::OtherListener(IpAddr::from([127, 0, 0, 1]));
        for (message, hint) in [
            ("the agent cannot check: Too many open files", Some(CheckHint::CannotCheck)),
            (
                "port 80 refuses connections, but a socket listens at 127.0.0.1",
                Some(other_listener),
            ),
            ("port 80 refuses connections at 192.0.2.1", None),
        ] {
            assert_eq!(CheckHint::parse(message), hint, "{message}");
        }
    }
}
