//! SIGHUP: reads the settings again, and applies those that can change while the agent runs.

use std::path::PathBuf;

use phi_node::internal::driver::{Control, Options};

use super::exit::Exit;
use super::logging::Logging;
use super::sources::{in_thread, sources};
use crate::settings::{Layer, Settings, Surroundings, changed_keys};

/// Settings that take effect at once. All others need a restart.
const AT_ONCE: [&str; 4] = ["labels", "log", "seeds", "services"];

/// Where the settings of the running agent come from, and what they are.
#[derive(Debug)]
pub(super) struct Reloader {
    pub(super) config: Option<PathBuf>,
    pub(super) flags: Layer,
    pub(super) current: Layer,
    pub(super) logging: Logging,
}

impl Reloader {
    /// Reads the settings again. If they are invalid, the agent keeps those that it has.
    pub(super) async fn reload(&mut self, agent: &Control) {
        if let Err(reason) = self.try_reload(agent).await {
            tracing::error!("The settings are invalid, so nothing changes: {reason}");
            agent.set_reload_error(Some(reason)).await;
        }
    }

    async fn try_reload(&mut self, agent: &Control) -> Result<(), String> {
        let (config, flags) = (self.config.clone(), self.flags.clone());
        let read = move || read(config.as_ref(), flags);
        let settings = in_thread(read).await.map_err(|exit| exit.parts().1.unwrap_or_default())?;
        for warning in &settings.warnings {
            tracing::warn!("{warning}");
        }
        // The agent stays where it is bound, so that is what the keys must fit.
        let options = Options { bind: agent.local_addr(), ..settings.options.clone() };
        let keys = options.ring().map_err(|error| error.to_string())?;
        let ids: Vec<String> = keys.ids().map(|id| id.to_string()).collect();
        tracing::info!(keys = ids.join(", "), seals = %keys.sealing(), "Reloaded the keys");
        let _agent_has_ended = agent.set_keys(keys).await;
        self.logging.set_levels(&settings.log_levels());
        declare_services(&settings, agent).await;
        let _agent_has_ended = agent.set_seeds(settings.options.seeds).await;
        let _agent_has_ended = agent.set_labels(settings.options.labels).await;
        let changed = changed_keys(&self.current, &settings.values);
        let (at_once, mut later): (Vec<String>, Vec<String>) =
            changed.into_iter().partition(|key| AT_ONCE.contains(&key.as_str()));
        // The first key moves the default of `bind` beyond loopback.
        let outgrows_loopback =
            agent.local_addr().ip().is_loopback() && !settings.options.bind.ip().is_loopback();
        if outgrows_loopback && !later.iter().any(|key| key == "bind") {
            later.push("bind".to_owned());
        }
        tracing::info!(changed = at_once.join(", "), "Reloaded the settings");
        if !later.is_empty() {
            tracing::warn!("Restart the agent to change {}", later.join(", "));
        }
        agent.set_needs_restart(later).await;
        self.current.labels = settings.values.labels;
        self.current.services = settings.values.services;
        self.current.log = settings.values.log;
        self.current.seeds = settings.values.seeds;
        Ok(())
    }
}

/// Lets the agent monitor the services of `settings`. `phi` names a service without room.
pub(super) async fn declare_services(settings: &Settings, agent: &Control) {
    let error = agent.declare_services(settings.services(), settings.jobs.clone()).await.err();
    let error = error.map(|error| format!("cannot declare all services: {error}"));
    agent.set_reload_error(error.inspect(|error| tracing::error!("{error}"))).await;
}

/// Reads the settings from all sources.
fn read(config: Option<&PathBuf>, flags: Layer) -> Result<Settings, Exit> {
    Ok(sources(config, flags)?.resolve(&Surroundings::here())?)
}
