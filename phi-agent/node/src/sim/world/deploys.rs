//! Carries out deploys: the orchestrator, its name server, and the program that forgets the dead.

use std::net::SocketAddr;
use std::time::Duration;

use super::World;
use super::event_queue::Event;
use crate::engine::Input;
use crate::ident::NodeId;
use crate::sim::facts::Phase;
use crate::sim::history::{DeployNews, Observation};
use crate::sim::place::HostId;
use crate::sim::scenario::{Deploys, Legacy, Step, Stop};
use crate::wire::Labels;

/// The time between two look-ups of the name that lists all pods.
const LOOKUP: Duration = Duration::from_secs(10);

impl World {
    pub(super) fn schedule_deploys(&mut self, deploys: Deploys) {
        self.choose_embedded(deploys.forget_after);
        if !self.scenario.has_deploys() {
            return;
        }
        let ephemeral = Labels::default().ephemeral().unwrap_or_default();
        self.scenario.labels = vec![ephemeral; self.hosts.len()];
        self.scenario.names = (0..self.hosts.len()).collect();
        for (at, step) in deploys.steps {
            self.event_queue.schedule(self.now + at, Event::Deploy(step));
        }
        self.event_queue.schedule(self.now + LOOKUP, Event::LookUpPods);
    }

    pub(super) fn deploy(&mut self, step: Step) {
        match step {
            Step::Begin { style, keeps_majority } => {
                self.truth.fault(true);
                self.tally.count(style.name());
                self.note_fault(|| style.name().to_owned());
                self.check(Observation::Deploy(DeployNews::Begins { keeps_majority }));
            }
            Step::Start(id, legacy) => {
                self.hand_down(legacy, id);
                self.note_fault(|| format!("n{} starts", id.index()));
                self.start(id);
                self.check(Observation::Deploy(DeployNews::Started(id.index())));
            }
            Step::Stop(id, stop) => self.stop_pod(id, stop),
            Step::End => self.truth.fault(false),
            Step::ForgetDead => {
                self.note_fault(|| "all pods forget the dead".to_owned());
                for id in self.running_pods() {
                    self.forget_dead(id);
                }
            }
            Step::Settled => self.check(Observation::Deploy(DeployNews::Settled)),
        }
    }

    /// Returns the addresses of all pods that run, like the name of a headless Service.
    pub(super) fn pod_addrs(&self) -> Vec<SocketAddr> {
        let running = self.hosts.iter().filter(|host| host.process.is_some());
        running.map(|host| host.place.addr()).collect()
    }

    pub(super) fn look_up_pods(&mut self) {
        self.event_queue.schedule(self.now + LOOKUP, Event::LookUpPods);
        let all = self.pod_addrs();
        for id in self.running_pods() {
            let own = self.hosts.get(id.index()).map(|host| host.place.addr());
            let others: Vec<_> = all.iter().copied().filter(|addr| Some(*addr) != own).collect();
            self.tell(id, Input::Seeds { addrs: &others, has_unresolved: false });
        }
    }

    fn running_pods(&self) -> Vec<HostId> {
        (0..self.hosts.len()).filter(|index| self.truth.runs(*index)).map(HostId::new).collect()
    }

    /// Gives the pod `id`, which is about to start, the name and the address of old ones.
    fn hand_down(&mut self, legacy: Legacy, id: HostId) {
        let index = id.index();
        let old_name = legacy.name.map(|old| self.scenario.name_of(old.index()));
        if let Some((name, old_name)) = self.scenario.names.get_mut(index).zip(old_name) {
            *name = old_name;
            self.note_fault(|| format!("n{index} is named n{old_name}"));
        }
        // A pod that is still leaving keeps its address.
        if let Some(old) = legacy.address.filter(|old| self.process(*old).is_none()) {
            self.exchange_endpoints(old.index(), index);
            self.note_fault(|| format!("n{index} gets the address of n{}", old.index()));
        }
    }

    fn stop_pod(&mut self, id: HostId, stop: Stop) {
        let (phase, name) = match stop {
            Stop::Leave => {
                self.note_fault(|| format!("leave [{}]", id.index()));
                return self.leave(id, None);
            }
            Stop::Kill => (Phase::Crashed, "crash"),
            Stop::Vanish => (Phase::Dead, "host-death"),
        };
        self.note_fault(|| format!("{name} [{}]", id.index()));
        self.kill(id, phase, name);
    }

    /// Lets a pod forget, once, its absent members that are gone. Each pod must do that, because
    /// some of the dead are known only to the few that have met them.
    fn forget_dead(&mut self, id: HostId) {
        let is_gone = |id: &NodeId| self.truth.home(*id).is_some_and(|it| !self.truth.runs(it));
        if let Some(program) = self.embedded.program(id) {
            let absent = program.look_for_absent().into_iter().filter(is_gone);
            let refused = absent.filter(|id| program.mailbox.forget(*id).is_err()).count();
            debug_assert_eq!(refused, 0);
            return self.serve(id);
        }
        // An operator runs `phi forget --without-majority` on an agent.
        let known = self.process(id).into_iter().flat_map(|it| it.node().members());
        for dead in known.map(|member| member.id).filter(is_gone).collect::<Vec<_>>() {
            self.tell(id, Input::Forget(dead));
        }
    }
}
