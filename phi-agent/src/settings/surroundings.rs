//! The defaults that depend on the host and on the user.

use std::env;
use std::path::PathBuf;

use nix::unistd::{Uid, User, geteuid, gethostname};
use phi_node::ident::Name;
use phi_node::internal::driver::{LocalAddr, local_addrs};

use super::{KEYS_DEFAULT, socket_path};

/// The state directory of the agent that belongs to the host, and not to a user.
pub(crate) const HOST_STATE_DIR: &str = "/var/lib/phi";

/// The host and the user of this process, as far as defaults depend on them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Surroundings {
    /// The name of the host.
    pub hostname: String,
    /// The default socket.
    pub socket: PathBuf,
    /// The default state directory, if the user has a home directory.
    pub state_dir: Option<PathBuf>,
    /// The default key directory.
    pub keys: PathBuf,
    /// The addresses of this host.
    pub addrs: Vec<LocalAddr>,
}

impl Surroundings {
    /// Returns the surroundings of this process.
    #[must_use]
    pub fn here() -> Self {
        let user = geteuid();
        // systemd names the directories of a service, whichever user runs it.
        let of_service = |key| env::var_os(key).map(PathBuf::from).filter(|dir| dir.is_absolute());
        let socket = of_service("RUNTIME_DIRECTORY").map(|dir| dir.join("phi.sock"));
        Self {
            hostname: gethostname().unwrap_or_default().to_string_lossy().into_owned(),
            socket: socket.unwrap_or_else(|| socket_path::default_for(user)),
            state_dir: of_service("STATE_DIRECTORY").or_else(|| state_dir(user)),
            keys: KEYS_DEFAULT.into(),
            addrs: local_addrs(),
        }
    }

    /// Returns the default name of an agent: the host's name, with `-` for illegal characters.
    #[must_use]
    pub fn name(&self) -> Option<Name> {
        let legal = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '-' };
        let name: String = self.hostname.chars().map(legal).collect();
        Name::of_host(&name).ok()
    }
}

/// Returns the default state directory of `user`. Without `HOME`, the user database names the home
/// directory.
fn state_dir(user: Uid) -> Option<PathBuf> {
    if user.is_root() {
        return Some(HOST_STATE_DIR.into());
    }
    let dir = |key: &str| env::var_os(key).map(PathBuf::from).filter(|dir| dir.is_absolute());
    let recorded = || User::from_uid(user).ok().flatten().map(|user| user.dir);
    let home = || dir("HOME").or_else(recorded).map(|home| home.join(".local/state"));
    dir("XDG_STATE_HOME").or_else(home).map(|dir| dir.join("phi"))
}
