//! `phi-agent` with default settings and a key.

use std::env;
use std::ffi::OsString;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Result;

use super::settings::usual;
use super::{Place, Program, json};
use crate::names::node_name;
use crate::requirements::Refusal;
use crate::results::AgentName;
use crate::tool;

/// A key for experiments. It is not secret.
const KEY: &str = "phikey1:50201d52:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n";

/// Returns the local socket of the agent with this folder.
pub(crate) fn socket(folder: &Path) -> PathBuf {
    folder.join("phi.sock")
}

/// Returns the folder with the key, next to this program.
fn key_folder() -> PathBuf {
    env::current_exe().unwrap_or_default().with_file_name("phi-lab-keys")
}

/// Writes the key. The agents refuse it if other users can read it.
fn write_key() -> io::Result<()> {
    let file = key_folder().join("1.key");
    fs::create_dir_all(key_folder())?;
    fs::write(&file, KEY)?;
    fs::set_permissions(file, Permissions::from_mode(0o600))
}

pub(super) fn find(named: Option<&Path>) -> Result<Program> {
    let path = match named {
        Some(path) => path.to_owned(),
        None => env::current_exe()?.with_file_name("phi"),
    };
    if !path.is_file() {
        return Err(Refusal::NoAgent(path).into());
    }
    let path = path.canonicalize()?;
    write_key()?;
    let version = tool::run(&path.to_string_lossy(), &["--version"], "")?;
    Ok(Program {
        name: AgentName::Phi,
        path,
        subcommand: "run",
        arguments,
        parse: json::parse,
        version: version.trim().to_owned(),
        configuration: "defaults; encrypted",
        is_phi: true,
        setting: usual(AgentName::Phi),
        growth: Arc::default(),
    })
}

fn arguments(place: &Place<'_>) -> Vec<OsString> {
    let mut arguments: Vec<OsString> = Vec::new();
    let mut add = |flag: &str, value: OsString| arguments.extend([flag.into(), value]);
    add("--bind", place.bind.to_string().into());
    add("--name", node_name(place.node).into());
    for seed in place.seeds {
        add("--seed", seed.to_string().into());
    }
    add("--state-dir", place.folder.into());
    add("--socket", socket(place.folder).into());
    add("--events", "-".into());
    add("--profile", place.profile.into());
    add("--keys", key_folder().into());
    add("--config", "/dev/null".into()); // not the settings of this host
    arguments
}
