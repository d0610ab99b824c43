//! How each fault begins and ends.

use std::time::Duration;

use super::World;
use super::event_queue::Event;
use crate::engine::Input;
use crate::sim::facts::Phase;
use crate::sim::fault::{Action, HostFault};
use crate::sim::history::Observation;
use crate::sim::host::Lateness;
use crate::sim::liar::Liar;
use crate::sim::network::effect::Effect;
use crate::sim::network::rule::{Rule, Ways};
use crate::sim::place::{HostId, Hosts};

/// The time until all members have looked up the seeds again.
const LOOKUP: Duration = Duration::from_secs(10);

/// Checkers treat a process as disturbed if it can be later than this.
const LATE_CALM_MAX: Duration = Duration::from_secs(1);

impl World {
    /// Begins or ends a fault.
    pub(super) fn switch_fault(&mut self, number: usize, begins: bool) {
        let Some(fault) = self.faults.get(number).cloned() else { return };
        self.truth.fault(begins);
        if begins {
            self.tally.count(fault.kind.name);
        }
        let ends_at_once = begins && fault.lasts.is_none() && fault.kind.is_instant;
        if ends_at_once {
            self.truth.fault(false);
        }
        if !fault.is_clean_stop() {
            self.truth.impair(begins);
            if ends_at_once {
                self.truth.impair(false);
            }
        }
        self.note_fault(|| if begins { fault.to_string() } else { format!("end of {fault}") });
        match fault.action {
            Action::Network(ways, effect) => {
                let bursty = matches!(effect, Effect::Bursts(_)).then(|| self.pairs(&ways));
                for (from, to) in bursty.unwrap_or_default() {
                    self.truth.burst(from, to, begins);
                }
                self.switch_rule(number, &ways, effect, begins);
            }
            Action::Host(hosts, what) => {
                for id in hosts.iter().map(HostId::new) {
                    self.switch_host_fault(id, number, what, begins);
                }
                if begins {
                    self.repeat_fault(number);
                }
            }
        }
    }

    /// Lets a repeating fault happen once more, and schedules the next time.
    pub(super) fn repeat_fault(&mut self, number: usize) {
        let Some(fault) = self.faults.get(number) else { return };
        let Action::Host(hosts, what) = &fault.action else { return };
        let (HostFault::RestartStorm { every } | HostFault::Lie { every }) = *what else { return };
        if fault.lasts.is_some_and(|lasts| self.elapsed() >= fault.at + lasts) {
            return;
        }
        let lies = matches!(what, HostFault::Lie { .. });
        for id in hosts.clone().iter().map(HostId::new) {
            if lies { self.lie(id) } else { self.restart(id) }
        }
        self.event_queue.schedule(self.now + every, Event::RepeatFault(number));
    }

    /// Begins (`true`) or ends (`false`) a fault on one host.
    fn switch_host_fault(&mut self, id: HostId, number: usize, fault: HostFault, begins: bool) {
        match (fault, begins) {
            (HostFault::Pause, _) => self.set_paused(id, begins),
            (HostFault::Suspend, _) => self.set_suspended(id, begins),
            (HostFault::Slow { late }, true) => self.delay(id, number, Lateness::Slow(late)),
            (HostFault::Starve, true) => self.delay(id, number, Lateness::Starved),
            (HostFault::Slow { .. } | HostFault::Starve, false) => self.end_delay(id, number),
            (HostFault::Busy { cost }, _) => self.set_cost(id, number, begins.then_some(cost)),
            (HostFault::Crash, true) => self.crash(id, Phase::Crashed, number),
            (HostFault::CrashForgetting, true) => {
                self.crash(id, Phase::Crashed, number);
                self.forget_start(id);
            }
            (HostFault::HostDeath, true) => self.crash(id, Phase::Dead, number),
            (HostFault::Crash | HostFault::CrashForgetting, false) => {
                self.start_again(id, Phase::Crashed);
            }
            (HostFault::HostDeath, false) => self.start_again(id, Phase::Dead),
            (HostFault::DeathOfRing, true) => {
                for host in self.observers(id).into_iter().chain([id]) {
                    self.crash(host, Phase::Dead, number);
                }
            }
            (HostFault::CutFromRing | HostFault::CutFromOthers, _) => {
                self.cut_from(id, number, fault, begins);
            }
            (HostFault::Firewall, _) => self.set_firewall(id, begins),
            (HostFault::Forget, true) => self.forget(id),
            (HostFault::Restart, true) => self.restart(id),
            (HostFault::Move, true) => self.change_address(id),
            (HostFault::SwapAddresses, true) => self.swap_address(id, number),
            (HostFault::Join, true) | (HostFault::Leave { .. }, false) => self.start_after_stop(id),
            (HostFault::Leave { back_within }, true) => self.leave(id, back_within),
            (HostFault::Join, false) => self.leave(id, None),
            (HostFault::CopyIdentity, true) => self.copy(id),
            (HostFault::Drift { ppm }, true) => self.set_drift(id, Some(ppm)),
            (HostFault::Drift { .. }, false) => self.set_drift(id, None),
            (HostFault::Lie { .. }, true) => {
                self.liars.entry(id).or_insert_with(|| Liar::new(id, self.seed));
                self.truth.unaccountable(id.index());
            }
            (HostFault::ChangeKey { change, within }, true) => {
                let at = self.now + self.rng.between(Duration::ZERO, within);
                self.event_queue.schedule(at, Event::ChangeKey(id, change));
            }
            // Nothing reads a wall clock. `repeat_fault` restarts the members of a storm.
            (HostFault::ClockStep | HostFault::RestartStorm { .. }, _)
            | (
                HostFault::Restart
                | HostFault::Move
                | HostFault::SwapAddresses
                | HostFault::Forget
                | HostFault::CopyIdentity
                | HostFault::Lie { .. }
                | HostFault::ChangeKey { .. }
                | HostFault::DeathOfRing,
                false,
            ) => {}
        }
    }

    /// Returns the observers of the member on `id`. Without a process, these are the four members
    /// after it, as in a cluster where all members watch each other.
    fn observers(&self, id: HostId) -> Vec<HostId> {
        let nodes = self.scenario.nodes;
        match self.process(id).map(|it| it.node().observers(it.node().config().identity.id)) {
            Some(observers) => {
                let homes = observers.into_iter().filter_map(|id| self.truth.home(id));
                homes.map(HostId::new).collect()
            }
            None => (1..=4).map(|step| HostId::new((id.index() + step) % nodes)).collect(),
        }
    }

    fn cut_from(&mut self, id: HostId, number: usize, fault: HostFault, begins: bool) {
        // Each host of the fault has a rule of its own.
        let number = number + self.faults.len() * (1 + id.index());
        if begins {
            let ring = self.observers(id);
            let is_cut =
                |it: &usize| ring.contains(&HostId::new(*it)) == (fault == HostFault::CutFromRing);
            let others = Hosts::of((0..self.hosts.len()).filter(is_cut));
            self.rings.insert(number, Ways::Both(Hosts::of([id.index()]), others));
        }
        if let Some(ways) = self.rings.get(&number).cloned() {
            self.switch_cut(number, &ways, begins);
        }
    }

    fn set_firewall(&mut self, id: HostId, begins: bool) {
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.firewalls =
                if begins { host.firewalls + 1 } else { host.firewalls.saturating_sub(1) };
            self.truth.firewall(id.index(), begins);
        }
    }

    /// Begins or ends the cut with this `number`.
    pub(super) fn switch_cut(&mut self, number: usize, ways: &Ways, begins: bool) {
        self.switch_rule(number, ways, Effect::Cut, begins);
    }

    /// Adds or removes the rule of a network fault.
    pub(super) fn switch_rule(&mut self, number: usize, ways: &Ways, effect: Effect, begins: bool) {
        if effect.disconnects() {
            self.close(ways, effect, begins);
        }
        if begins {
            self.network.add(Rule::new(number, ways.clone(), effect));
        } else if self.network.remove(number).is_some() {
            self.release(number);
        }
    }

    /// Returns the pairs of hosts (from, to) that these ways connect.
    fn pairs(&self, ways: &Ways) -> Vec<(usize, usize)> {
        let all = || 0..self.hosts.len();
        let pairs = all().flat_map(|from| all().map(move |to| (from, to)));
        let is_way = |from, to| from != to && ways.contain(HostId::new(from), HostId::new(to));
        pairs.filter(|(from, to)| is_way(*from, *to)).collect()
    }

    pub(super) fn close(&mut self, ways: &Ways, effect: Effect, begins: bool) {
        for (from, to) in self.pairs(ways) {
            self.truth.close(from, to, begins);
            if effect == Effect::Cut {
                self.truth.cut(from, to, begins);
            }
        }
    }

    pub(super) fn set_paused(&mut self, id: HostId, begins: bool) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        host.paused = if begins { host.paused + 1 } else { host.paused.saturating_sub(1) };
        self.check(Observation::Pause { host: id.index(), begins });
        self.truth.pause(id.index(), begins);
        if !begins {
            self.go_on(id);
        }
    }

    fn set_suspended(&mut self, id: HostId, begins: bool) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        if host.suspended == 0 {
            host.suspended_at = self.now;
        }
        let slept = self.now - host.suspended_at;
        host.suspended = if begins { host.suspended + 1 } else { host.suspended.saturating_sub(1) };
        self.truth.disturb(id.index(), begins);
        if begins {
            self.set_clock_stopped(id, true);
        } else {
            self.go_on(id);
            self.tell(id, Input::Resumed { slept });
        }
    }

    /// Lets the clock and the process of a host run again, unless another fault still stops them.
    fn go_on(&mut self, id: HostId) {
        let Some(host) = self.hosts.get(id.index()) else { return };
        let (runs, clock_runs) = (host.paused == 0 && host.suspended == 0, host.suspended == 0);
        if clock_runs {
            self.set_clock_stopped(id, false);
        }
        if runs {
            self.plan(id);
        }
    }

    /// Makes the wake-ups of a process late.
    fn delay(&mut self, id: HostId, number: usize, lateness: Lateness) {
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.lateness.push((number, lateness));
            if disturbs(lateness) {
                self.truth.overload(id.index(), true);
            }
        }
    }

    fn end_delay(&mut self, id: HostId, number: usize) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        let ended = host.lateness.iter().any(|(fault, late)| *fault == number && disturbs(*late));
        host.lateness.retain(|(fault, _)| *fault != number);
        if ended {
            self.truth.overload(id.index(), false);
        }
    }

    /// Sets the time that each datagram costs because of this fault.
    fn set_cost(&mut self, id: HostId, number: usize, cost: Option<Duration>) {
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.costs.retain(|(fault, _)| *fault != number);
            host.costs.extend(cost.map(|cost| (number, cost)));
        }
    }

    fn set_clock_stopped(&mut self, id: HostId, stopped: bool) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.clock.set_stopped(stopped, now);
        }
    }

    /// Sets the rate of a host's clock; `None` restores its own rate.
    fn set_drift(&mut self, id: HostId, ppm: Option<i32>) {
        let now = self.now;
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.clock.set_drift(ppm.unwrap_or(host.drift_ppm), now);
            self.plan(id);
        }
    }

    /// Sets the start counter on the disk back by one.
    pub(super) fn forget_start(&mut self, id: HostId) {
        self.truth.forgot(id.index());
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.starts = host.starts.saturating_sub(1);
        }
    }

    fn change_address(&mut self, id: HostId) {
        if let Some(host) = self.hosts.get_mut(id.index()) {
            host.place.move_on();
            self.note_move(id.index());
        }
        self.event_queue.schedule(self.now + LOOKUP, Event::LookUpSeeds);
    }

    fn note_move(&mut self, index: usize) {
        self.truth.moved(index);
        // It may now be where one of them was, like a host that was installed again.
        for host in self.scenario.namesakes(index).collect::<Vec<_>>() {
            self.check(Observation::TakenForReplaced { host });
        }
        if let Some(host) = self.hosts.get_mut(index) {
            host.moves = host.moves.wrapping_add(1);
        }
    }

    /// Swaps the address of `id` with that of the first host of the fault. Once all its hosts have
    /// done so, each has the address of the one before it.
    fn swap_address(&mut self, id: HostId, number: usize) {
        let hosts = self.faults.get(number).and_then(|it| it.hosts_of(HostFault::SwapAddresses));
        let Some(first) = hosts.and_then(|hosts| hosts.iter().next()) else { return };
        self.swap_addresses_of(first, id);
    }

    pub(super) fn swap_addresses_of(&mut self, first: usize, id: HostId) {
        if first == id.index() {
            return;
        }
        self.exchange_endpoints(first, id.index());
        self.note_move(first);
        self.note_move(id.index());
        // If both ends of a link move at once, neither can tell the other where it is now.
        let moved = Ways::Both(Hosts::of([first, id.index()]), Hosts::all(self.hosts.len()));
        for (from, to) in self.pairs(&moved) {
            self.truth.close(from, to, true);
            self.truth.close(from, to, false);
        }
        self.event_queue.schedule(self.now + LOOKUP, Event::LookUpSeeds);
    }

    /// Lets the network take each host's packets to the other one.
    pub(super) fn exchange_endpoints(&mut self, one: usize, other: usize) {
        let Ok([one, other]) = self.hosts.get_disjoint_mut([one, other]) else { return };
        std::mem::swap(&mut one.place.address, &mut other.place.address);
        self.swapped.extend([one.place, other.place].map(|it| (it.address.number, it.host)));
    }

    /// Starts a process that is still in the phase that its fault left it in.
    fn start_again(&mut self, id: HostId, phase: Phase) {
        if self.truth.fact(id.index()).is_some_and(|fact| fact.phase == phase) {
            self.start(id);
        }
    }
}

fn disturbs(lateness: Lateness) -> bool {
    match lateness {
        Lateness::Slow(most) => most > LATE_CALM_MAX,
        Lateness::Starved => true,
    }
}
