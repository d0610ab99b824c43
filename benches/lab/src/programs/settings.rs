//! The three settings at which each agent is compared. `benches/docs/laboratory.md` says where
//! they come from.

use crate::results::AgentName;

/// A choice between detection time and traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Setting {
    pub(crate) name: &'static str,
    /// They follow the usual arguments, and take precedence.
    pub(super) arguments: &'static [&'static str],
}

const fn setting(name: &'static str, arguments: &'static [&'static str]) -> Setting {
    Setting { name, arguments }
}

pub(crate) const LEAN: Setting =
    setting("lean", &["--interval", "2900ms", "--tolerate-pause", "2175ms"]);

const MEDIUM: Setting = setting("medium", &["--interval", "1650ms", "--tolerate-pause", "1250ms"]);
const LAN: Setting = setting("lan", &[]);
const FAST: Setting = setting("fast", &["--setting=fast"]);

/// Returns the settings of an agent, from the most traffic to the least.
pub(crate) const fn settings(agent: AgentName) -> [Setting; 3] {
    match agent {
        AgentName::Phi => [usual(agent), MEDIUM, LEAN],
        AgentName::Serf => {
            [setting("local", &["-profile=local"]), LAN, setting("wan", &["-profile=wan"])]
        }
        AgentName::Foca => [FAST, LAN, setting("wan", &["--setting=wan"])],
        AgentName::Chitchat => {
            [LAN, setting("tuned", &["--setting=tuned"]), setting("slow", &["--setting=slow"])]
        }
        AgentName::Memberlist => [FAST, LAN, setting("local", &["--setting=local"])],
    }
}

/// Returns the setting of an agent that gets no further arguments.
pub(crate) const fn usual(agent: AgentName) -> Setting {
    if matches!(agent, AgentName::Phi) { setting("default", &[]) } else { LAN }
}
