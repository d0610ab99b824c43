//! Connects the services of this host and those of all members with a node.

use std::sync::Arc;

use phi_core::Timestamp;

use super::board::{Board, ServiceEvent};
use super::registry::Registry;
use super::verdict::{Question, Trust, Verdict, Who};
use crate::proto::{Liveness, Node, Safeguard};
use crate::wire::service::Service;

/// All that an agent decides about services. The driver and the simulator do the IO.
#[derive(Debug)]
pub(crate) struct Layer {
    pub(crate) registry: Registry,
    pub(crate) board: Board,
    pub(crate) trust: Trust,
    /// What the node has of this host's services.
    published: Option<Vec<Service>>,
}

impl Layer {
    pub(crate) fn new(mut registry: Registry, node: &Node) -> Self {
        registry.blames_silence = !node.config().safeguards.has(Safeguard::LostReporter);
        Self { registry, board: Board::default(), trust: Trust::default(), published: None }
    }

    /// Judges the services of this host, and passes changes to the node. Returns whether the disk
    /// may have to change.
    pub(crate) fn judge(&mut self, node: &mut Node, now: Timestamp) -> bool {
        self.registry.inherit(node.take_inherited(), now);
        self.registry.judge(now);
        let Some(services) = self.registry.take_news(now) else { return false };
        if self.published.as_ref() != Some(&services) {
            node.set_services(services.clone(), now);
            self.published = Some(services);
        }
        true
    }

    /// Returns what has changed in the cluster.
    pub(crate) fn take_events(
        &mut self,
        node: &mut Node,
        now: Timestamp,
    ) -> Vec<Arc<ServiceEvent>> {
        let mut hosts = node.take_changed_hosts();
        if self.trust.on_majority(node.majority().is_held(), now) {
            hosts.extend(self.board.hosts());
        }
        hosts.into_iter().flat_map(|id| self.board.update(id, node, now)).collect()
    }

    /// Returns the answer about `who`, or about the majority.
    pub(crate) fn verdict(
        &self,
        who: Option<&Who>,
        question: Question,
        node: &mut Node,
        now: Timestamp,
    ) -> Verdict {
        if let (Some(who @ Who { service: None, .. }), Question::Failure) = (who, question) {
            let absent = node.members().filter(|it| {
                who.covers(&it.name, None)
                    && matches!(it.state.liveness, Liveness::Away | Liveness::Down)
            });
            for id in absent.map(|member| member.id).collect::<Vec<_>>() {
                node.ask_for_check(id, now);
            }
        }
        self.trust.verdict((who, question), node, &self.board, now)
    }
}
