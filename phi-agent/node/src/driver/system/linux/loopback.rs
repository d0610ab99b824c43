//! Tells tests which loopback addresses this host has.

use std::io::{self, Write};
use std::net::UdpSocket;
use std::{env, thread};

/// Returns whether IPv6 works. If not, it says that the test is incomplete. With
/// `NO_SKIPPED_TESTS`, which `.ci/run` sets, the test fails instead.
pub(super) fn has_ipv6() -> bool {
    let Err(error) = UdpSocket::bind("[::1]:0") else { return true };
    let text = format!("{} needs IPv6: {error}", thread::current().name().unwrap_or("a test"));
    assert!(env::var_os("NO_SKIPPED_TESTS").is_none(), "{text}");
    // The test harness would hide the output of `eprintln!`.
    let _is_closed = writeln!(io::stderr(), "SKIPPED: {text}");
    false
}

/// Returns an address to bind for each IP version that works.
pub(super) fn addresses() -> impl Iterator<Item = &'static str> {
    ["127.0.0.1:0"].into_iter().chain(has_ipv6().then_some("[::1]:0"))
}
