//! What some tests need of their host.

use std::io::{self, Write};
use std::net::UdpSocket;
use std::path::Path;
use std::process::Command;
use std::{env, thread};

use nix::unistd::geteuid;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Need {
    Curl,
    Iproute2,
    Ipv6,
    Nftables,
    PidNamespaces,
    Python3,
    Root,
    TimeZones,
    UserNamespaces,
}

impl Need {
    /// Returns true, and says so, if the calling test cannot run on this host. With
    /// `NO_SKIPPED_TESTS`, which `.ci/run` sets, the test fails instead.
    pub(crate) fn is_missing(self) -> bool {
        if self.is_met() {
            return false;
        }
        let text = format!("{} needs {self:?}", thread::current().name().unwrap_or("a test"));
        assert!(env::var_os("NO_SKIPPED_TESTS").is_none(), "{text}");
        // The test harness would hide the output of `eprintln!`.
        let _is_closed = writeln!(io::stderr(), "SKIPPED: {text}");
        true
    }

    fn is_met(self) -> bool {
        match self {
            Self::Curl => succeeds("curl", &["-V"]),
            Self::Iproute2 => succeeds("ip", &["-V"]),
            Self::Ipv6 => UdpSocket::bind("[::1]:0").is_ok(),
            Self::Nftables => succeeds("nft", &["-v"]),
            Self::PidNamespaces => succeeds("unshare", &["-rpf", "--mount-proc", "true"]),
            Self::Python3 => succeeds("python3", &["-V"]),
            Self::Root => geteuid().is_root(),
            Self::TimeZones => Path::new("/usr/share/zoneinfo/Asia/Tokyo").exists(),
            Self::UserNamespaces => succeeds("unshare", &["-rnm", "true"]),
        }
    }
}

fn succeeds(program: &str, args: &[&str]) -> bool {
    Command::new(program).args(args).output().is_ok_and(|output| output.status.success())
}
