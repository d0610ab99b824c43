//! Whether systemd runs the agent of this host.
//!
//! Advice must not offer `phi run` there. An agent that is started by hand can get another state
//! directory than the unit's. Its new identity then replaces the host, without the host's services.

use std::path::Path;

/// This directory exists only if the host has booted with systemd. Source: `sd_booted(3)`.
const BOOTED: &str = "/run/systemd/system";

/// Where packages and administrators put units, in the order of precedence. Source:
/// `systemd.unit(5)`.
const UNIT_DIRS: [&str; 5] = [
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];

/// Returns whether `systemctl start phi` can start the agent on this host.
pub(crate) fn is_installed() -> bool {
    let mut units = UNIT_DIRS.into_iter().map(|dir| Path::new(dir).join("phi.service"));
    // A masked unit is a link to /dev/null, which is no regular file.
    let is_usable = units.find(|unit| unit.exists()).is_some_and(|unit| unit.is_file());
    is_usable && Path::new(BOOTED).is_dir()
}
