//! Checks that the agent can give its socket to the group in `socket-group`.
//!
//! The group must exist, and the agent's user must be a member. The check may run as any user, so
//! it tests the membership only for the owner of the state directory.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use nix::unistd::{Gid, Uid, User, getegid, geteuid};

use crate::api::listener::find_group;
use crate::cli::exit::{self, Exit};
use crate::settings::{HOST_SOCKET, HOST_STATE_DIR, Origin, Settings, Sources};

pub(super) fn check(sources: &Sources, settings: &Settings) -> Result<(), Exit> {
    let Some(group) = settings.values.socket_group.as_deref() else { return Ok(()) };
    let origin = sources.origin("socket-group", settings);
    let gid = find_group(group).map_err(|error| Exit::BadSettings(format!("{origin}: {error}")))?;

    // The unit has the paths of the host. Under `sudo -u phi`, the defaults are other ones.
    let existing = |key: &str, path: Option<&PathBuf>, of_host: &str| {
        let is_default = sources.origin(key, settings) == Origin::Default;
        let of_host = is_default.then(|| Path::new(of_host));
        let mut paths = path.map(PathBuf::as_path).into_iter().chain(of_host);
        paths.find_map(|path| path.metadata().ok())
    };
    let user = geteuid();
    let state_dir = existing("state-dir", settings.options.state_dir.as_ref(), HOST_STATE_DIR);
    let is_agents_user = state_dir.is_some_and(|dir| dir.uid() == user.as_raw());
    // Root can give a file to any group.
    if !is_agents_user || user.is_root() || is_member_of(gid) {
        return Ok(());
    }

    let name = name_of(user);
    let problem = format!("{origin}: socket-group: the user {name} is not in the group {group}");
    let remedy = format!("usermod -aG {group} {name}");
    let socket = existing("socket", Some(&settings.socket), HOST_SOCKET);
    // The running agent got the group in some way, such as `SupplementaryGroups=`. The unit's
    // reload runs this check, and must not fail for that agent.
    if socket.is_some_and(|socket| socket.gid() == gid.as_raw()) {
        exit::warn(&format!("{problem}. Unless its unit adds that group, run as root: {remedy}"));
        return Ok(());
    }
    Err(Exit::BadSettings(format!("{problem}, so the agent cannot start; run as root: {remedy}")))
}

/// Returns whether this process has the group.
fn is_member_of(gid: Gid) -> bool {
    // nix lacks this call on macOS.
    let groups = rustix::process::getgroups().unwrap_or_default();
    gid == getegid() || groups.iter().any(|group| group.as_raw() == gid.as_raw())
}

fn name_of(user: Uid) -> String {
    User::from_uid(user).ok().flatten().map_or_else(|| user.to_string(), |found| found.name)
}
