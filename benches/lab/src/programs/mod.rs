//! The agents that can be measured: how each is started, and how its output is read.
//!
//! There is one file for `phi-agent`, one for serf, and one for the agents over libraries.

mod growth;
mod json;
mod library;
mod phi;
mod serf;
mod settings;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::net::SocketAddrV4;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use anyhow::Result;

pub(crate) use phi::socket as phi_socket;
pub(crate) use settings::{LEAN, Setting, settings};

use crate::events::Parse;
use crate::results::{AgentName, AgentVersion};

/// The program of an agent, installed on this host.
#[derive(Clone)]
pub(crate) struct Program {
    pub(crate) name: AgentName,
    path: PathBuf,
    /// The first argument.
    subcommand: &'static str,
    arguments: fn(&Place<'_>) -> Vec<OsString>,
    pub(crate) parse: Parse,
    version: String,
    configuration: &'static str,
    /// Whether it is `phi-agent`. It must end with exit code 0 on SIGTERM, and it answers on a
    /// local socket.
    pub(crate) is_phi: bool,
    pub(crate) setting: Setting,
    /// The result of [`Self::growth`], for all settings of this program.
    growth: Arc<OnceLock<Option<f64>>>,
}

/// Where an agent runs.
pub(crate) struct Place<'a> {
    pub(crate) node: u16,
    pub(crate) bind: SocketAddrV4,
    pub(crate) seeds: &'a [SocketAddrV4],
    /// The kind of network, for the agents that have profiles.
    pub(crate) profile: &'a str,
    /// The number of agents in the cluster.
    pub(crate) nodes: u16,
    /// A folder that only this agent uses.
    pub(crate) folder: &'a Path,
}

impl Program {
    /// Finds the program of agent `name`. `phi_agent` is the path of `phi-agent`; by default, that
    /// is the one in the folder of this program.
    ///
    /// # Errors
    ///
    /// When it is not installed: [`Refusal`](crate::requirements::Refusal) says how to install
    /// it.
    pub(crate) fn find(name: AgentName, phi_agent: Option<&Path>) -> Result<Self> {
        match name {
            AgentName::Phi => phi::find(phi_agent),
            AgentName::Serf => serf::find(),
            AgentName::Foca => library::find(&library::FOCA),
            AgentName::Chitchat => library::find(&library::CHITCHAT),
            AgentName::Memberlist => library::find(&library::MEMBERLIST),
        }
    }

    /// Returns the program and its arguments, for an agent at `place`.
    pub(crate) fn command(&self, place: &Place<'_>) -> Vec<OsString> {
        let mut command = vec![self.path.clone().into_os_string(), self.subcommand.into()];
        command.extend((self.arguments)(place));
        command.extend(self.setting.arguments.iter().map(Into::into));
        command
    }

    /// Returns the same program with another setting.
    pub(crate) fn with(&self, setting: Setting) -> Self {
        Self { setting, ..self.clone() }
    }

    /// Returns the bytes by which each datagram of phi grows with uptime. `None` for other agents,
    /// and for a phi without its simulator. The first call takes some seconds.
    pub(crate) fn growth(&self) -> Option<f64> {
        let warn = |error: &anyhow::Error| {
            writeln!(io::stderr(), "phi-lab: cannot measure the lasting traffic: {error:#}").ok();
        };
        let measure = || growth::per_datagram(&self.path).inspect_err(warn).ok();
        *self.growth.get_or_init(|| self.is_phi.then(measure).flatten())
    }

    /// Describes it for the results.
    pub(crate) fn version(&self) -> AgentVersion {
        AgentVersion {
            agent: self.name,
            version: self.version.clone(),
            configuration: self.configuration.to_owned(),
        }
    }
}
