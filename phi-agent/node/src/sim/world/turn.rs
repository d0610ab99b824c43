//! What happens to packets and processes.

use std::time::Duration;

use phi_core::Timestamp;

use super::World;
use super::event_queue::{Event, Flight};
use crate::engine::{Answer, Connect, Input};
use crate::proto;
use crate::proto::NodeControl as _;
use crate::sim::history::{Change, Named, Observation};
use crate::sim::host::Arrival;
use crate::sim::network::{Damage, Delivery};
use crate::sim::place::{Address, Endpoint, HostId, Scope};
use crate::sim::process::{
    AROUND_BYTES, Outputs, Packet, Process, below, damaged_place, is_repair, wire_len,
};
use crate::sim::workload::{Program, check, is_open};

/// The bytes of a datagram that a refusal quotes.
const QUOTED_BYTES_MAX: usize = 128;

/// The most datagrams that one clogged way holds. More are lost.
const HELD_MAX: usize = 100_000;

impl World {
    pub(super) fn arrive(&mut self, flight: Flight) {
        let now = self.now;
        let Flight { from, to, sent, packet } = flight;
        let Some(host) = self.hosts.get_mut(to.host.index()) else { return };
        if host.place != to || !host.powered || host.suspended > 0 {
            return;
        }
        self.trace.number(now.as_nanos());
        self.trace.number(u64::from(to.host.0) << 16 | u64::from(from.host.0));
        self.trace.bytes(packet.bytes());
        if let Packet::Dial(port) = packet {
            let is_admitted =
                host.rate_limit.as_mut().is_none_or(|limit| limit.admits(from.host, port, now));
            let answer = if is_admitted && is_open(&host.programs, port) {
                Packet::Accepted
            } else {
                Packet::Closed
            };
            return self.enter_network(Flight {
                from: to,
                to: from,
                sent: now,
                packet: answer(port),
            });
        }
        let is_blocked = host.firewalls > 0 || self.blocked.contains(&(from.host, to.host));
        if is_blocked && matches!(packet, Packet::Connect | Packet::Datagram(_)) {
            return;
        }
        if let Packet::Connect = packet {
            let answer = Flight { from: to, to: from, sent: now, packet: Packet::ConnectRefused };
            return self.enter_network(answer);
        }
        if host.process.is_none() {
            if let Packet::Datagram(bytes) = packet
                && !host.drops_icmp
                && !host.drops_icmp_to.contains(&from.host)
                && host.may_refuse(from.host, now)
            {
                self.refuse(from, to, bytes);
            }
            return;
        }
        let is_refusal =
            matches!(packet, Packet::ConnectRefused | Packet::Accepted(_) | Packet::Closed(_));
        if !host.receive(from, packet, now) {
            self.tally.outcome.socket_drops += 1;
        }
        if !is_refusal {
            let age = now - sent;
            self.truth.heard(from.host.index(), to.host.index(), age);
        }
        self.wake(to.host);
    }

    /// Answers "port unreachable" for the host at `by`.
    fn refuse(&mut self, to: Endpoint, by: Endpoint, mut quoted: Vec<u8>) {
        self.tally.outcome.refusals += 1;
        quoted.truncate(QUOTED_BYTES_MAX);
        let sent = self.now;
        self.enter_network(Flight { from: by, to, sent, packet: Packet::Unreachable(quoted) });
    }

    /// Wakes a process, unless it is already runnable.
    pub(super) fn wake(&mut self, id: HostId) {
        let now = self.now;
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        if host.can_run() && host.wake.runnable_at > now {
            host.wake.runnable_at = now;
            self.note_run(id, now);
        }
    }

    /// Schedules the next turn of a process: at its deadline, or now if its socket is not empty.
    pub(super) fn plan(&mut self, id: HostId) {
        let now = self.now;
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        let Some(process) = &host.process else { return };
        let due = if host.socket.is_empty() { host.clock.when(process.deadline()) } else { now };
        host.wake.runnable_at = due.max(now);
        let at = host.wake.runnable_at;
        self.note_run(id, at);
    }

    fn note_run(&mut self, id: HostId, runnable_at: Timestamp) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        host.wake.token += 1;
        let token = host.wake.token;
        if runnable_at < Timestamp::MAX {
            let at = runnable_at.max(host.busy_until) + host.latency(&mut self.rng);
            self.event_queue.schedule(at, Event::Run(id, token));
        }
    }

    pub(super) fn run_process(&mut self, id: HostId, token: u64) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        if host.wake.token != token || !host.can_run() {
            return; // overtaken, or still to be planned when the pause ends
        }
        let now = host.clock.shown(self.now);
        let outputs = &mut self.outputs;
        let cost = host.costs.last().map_or(Duration::ZERO, |(_, cost)| *cost);
        // While a busy process handles one datagram, the others wait in its socket.
        let read = if cost.is_zero() { host.socket.len() } else { host.socket.len().min(1) };
        if let Some(process) = &mut host.process {
            for Arrival { at, from, packet } in host.socket.drain(..read) {
                process.read(from.addr(), &packet, (at, now), outputs);
            }
            if let Some(leave) = host.told_to_leave.take() {
                process.handle(leave, now, outputs);
            }
            for beat in host.programs.iter_mut().filter_map(Program::deliver) {
                process.beat(&beat, now, outputs);
            }
            process.proceed(host.socket.front().map_or(now, |unread| unread.at), now, outputs);
            // A connect on the same host needs no network, and no time.
            let (due, ip) = (std::mem::take(&mut outputs.own_checks), host.place.addr().ip());
            for checked in due.iter().filter_map(|own| check(&host.programs, ip, own)) {
                process.handle(Input::Answered(&Answer::Own(Box::new(checked))), now, outputs);
            }
        }
        let handled = u32::try_from(read + outputs.datagrams.len()).unwrap_or(u32::MAX);
        host.busy_until = self.now + cost.saturating_mul(handled);
        self.finish_turn(id);
    }

    /// Gives a process an input outside of its normal turns.
    pub(super) fn tell(&mut self, id: HostId, input: Input<'_>) {
        self.with_process(id, |process, now, outputs| _ = process.handle(input, now, outputs));
    }

    /// Lets a process do something outside of its normal turns.
    pub(super) fn with_process(
        &mut self,
        id: HostId,
        act: impl FnOnce(&mut Process, Timestamp, &mut Outputs),
    ) {
        let Some(host) = self.hosts.get_mut(id.index()) else { return };
        let now = host.clock.shown(self.now);
        if let Some(process) = &mut host.process {
            // The real driver does this before each request too. `act` may give no input, and the
            // checkers would then take the count of the last turn for a claim that is made now.
            process.engine_mut().wake(now);
            act(process, now, &mut self.outputs);
            self.finish_turn(id);
        }
    }

    /// Handles the outputs of a process, and schedules its next turn.
    fn finish_turn(&mut self, id: HostId) {
        let index = id.index();
        let mut outputs = std::mem::take(&mut self.outputs);
        let Some(host) = self.hosts.get_mut(index) else { return };
        let from = host.place;
        if let Some(memory) = outputs.remembered.take() {
            host.disk.memory = memory;
            host.disk.setup = host.process.as_ref().map(|process| process.node().saved_setup());
        }
        if let Some(saved) = outputs.saved.take() {
            host.disk.services = saved;
        }
        if let Some(node) = host.process.as_ref().map(Process::node) {
            let (incarnation, majority) = (node.incarnation(), node.majority());
            let is_connected = node.standing().0 == proto::Standing::Connected;
            if node.is_collecting() {
                self.check(Observation::Collects { host: index });
            }
            self.truth.in_incarnation(index, incarnation);
            self.check(Observation::Incarnation { host: index, incarnation });
            self.tally.on_count(index, majority, self.now);
            self.check(Observation::Count { host: index, is_connected, majority });
        }
        self.inspect(index);
        self.report_events(index, &outputs.events);
        self.log_warnings(index);
        self.report_traffic(index, &outputs);
        if let (Some((id, starts)), Some(host)) = (outputs.persisted, self.hosts.get_mut(index)) {
            host.starts = host.starts.max(starts);
            if host.id != id {
                self.truth.renamed(index, host.id, id);
                host.id = id;
            }
        }
        let at = self.elapsed();
        self.named.extend(outputs.findings.drain(..).map(|finding| Named {
            at,
            observer: index,
            finding,
        }));
        self.transmit(from, &mut outputs);
        self.embedded.deliver(id, std::mem::take(&mut outputs.updates));
        if !outputs.service_events.is_empty() {
            self.report_service_events(index, &outputs.service_events);
            self.ask_about_services(index);
        }
        if outputs.stopped {
            self.on_stopped(id);
        }
        self.outputs.datagrams = outputs.datagrams; // it is empty, and keeps its memory
        self.plan(id);
    }

    /// Shows the checkers what the member on `host` sends in this turn.
    fn report_traffic(&mut self, host: usize, outputs: &Outputs) {
        let datagrams = || outputs.datagrams.iter().map(|(_, bytes)| bytes.as_slice());
        let cost = |bytes| (AROUND_BYTES + wire_len(bytes)) as u64;
        self.check(Observation::Turn {
            host,
            outputs: outputs.most,
            datagram_bytes: datagrams().map(<[u8]>::len).max().unwrap_or(0),
            sent_bytes: datagrams().map(cost).sum(),
        });
        let repair_bytes = datagrams().filter(|bytes| is_repair(bytes)).map(cost).sum();
        if repair_bytes > 0 {
            self.check(Observation::Repairs { host, sent_bytes: repair_bytes });
        }
    }

    /// Shows the checkers the events of the member on the host `index`.
    fn report_events(&mut self, index: usize, events: &[proto::Event]) {
        for event in events {
            let (id, number) = (event.id, event.number);
            if matches!(event.change, proto::Change::Forgotten | proto::Change::Replaced) {
                self.report_removal(index, event);
            }
            self.narrate(index, event.change);
            if event.change != proto::Change::State {
                self.check(Observation::OtherEvent { observer: index, number });
                continue;
            }
            let Some(subject) = self.truth.home(id) else {
                self.check(Observation::UnknownMember { observer: index, id });
                continue;
            };
            let (state, incarnation) = (event.liveness.into(), event.incarnation);
            let at = self.now;
            self.on_change(id, Change { at, observer: index, subject, number, state, incarnation });
        }
    }

    /// Records that the member on the host `observer` has removed another one from its table.
    fn report_removal(&mut self, observer: usize, event: &proto::Event) {
        let is_replaced = event.change == proto::Change::Replaced;
        if event.liveness.is_present() {
            // A namesake has proved its address, or a member that is cut off was told to forget it.
            self.truth.on_forgotten(observer, event.id);
        } else if is_replaced {
            self.tally.count("heir");
        }
        let Some(host) = self.truth.home(event.id) else { return };
        let has_twin = self.scenario.namesakes(host).next().is_some();
        // A member never decides about its own name.
        if has_twin && self.scenario.name_of(observer) != self.scenario.name_of(host) {
            self.check(Observation::TakenForReplaced { host });
        }
    }

    /// Sends the datagrams and connects of one turn.
    fn transmit(&mut self, from: Endpoint, outputs: &mut Outputs) {
        for liar in self.liars.values_mut() {
            outputs.datagrams.iter().for_each(|(to, bytes)| liar.overhear(from, *to, bytes));
        }
        for (to, bytes) in outputs.datagrams.drain(..) {
            // A lie can make a node send to an address outside of the world.
            let Some(address) = Address::of(to) else { continue };
            if let Some(to) = self.endpoint_of(from.host, address) {
                self.send(Flight { from, to, sent: self.now, packet: Packet::Datagram(bytes) });
            } else if address.scope == Scope::Loopback {
                let host = self.scenario.inner.machine_of(from.host);
                self.refuse(from, Endpoint { host, address }, bytes);
            }
        }
        for connect in outputs.connects.drain(..) {
            let (to, packet) = match connect {
                Connect::Host(addr) => (Address::of(addr), Packet::Connect),
                Connect::Port(addr) => (Address::of_host(addr), Packet::Dial(addr.port())),
            };
            if let Some(to) = to.and_then(|address| self.endpoint_of(from.host, address)) {
                self.enter_network(Flight { from, to, sent: self.now, packet });
            }
        }
    }

    /// Returns where the network takes a packet of `sender` for `address`, if anywhere. That host
    /// may have moved on.
    fn endpoint_of(&self, sender: HostId, address: Address) -> Option<Endpoint> {
        if address.scope != Scope::World {
            return self.inner_place(sender, address);
        }
        let host = self.swapped.get(&address.number).copied().unwrap_or(HostId(address.number));
        Some(Endpoint { host, address })
    }

    /// Sends a datagram and counts its bytes.
    pub(super) fn send(&mut self, flight: Flight) {
        if let Packet::Datagram(bytes) = &flight.packet
            && let Some(host) = self.hosts.get_mut(flight.from.host.index())
        {
            host.sent_bytes += (AROUND_BYTES + wire_len(bytes)) as u64;
        }
        self.enter_network(flight);
    }

    /// Puts a packet into the network.
    fn enter_network(&mut self, mut flight: Flight) {
        self.pass_gateway(&mut flight);
        let now = self.now;
        let Flight { from, to, sent, mut packet } = flight;
        let bytes = match &packet {
            Packet::Datagram(bytes) => AROUND_BYTES + wire_len(bytes),
            Packet::Unreachable(quoted) => 2 * AROUND_BYTES + quoted.len(),
            Packet::Connect
            | Packet::ConnectRefused
            | Packet::Dial(_)
            | Packet::Accepted(_)
            | Packet::Closed(_) => AROUND_BYTES,
        };
        match self.network.delivery(from.host, to.host, bytes, now) {
            Delivery::Lost => {}
            Delivery::Held(rule) => {
                let held = self.held.entry(rule).or_default();
                if held.len() < HELD_MAX {
                    held.push(Flight { from, to, sent, packet });
                }
            }
            Delivery::Arrives { after, again_after, damage } => {
                damage_packet(&mut packet, damage);
                if let Some(again) = again_after {
                    let copy = Flight { from, to, sent, packet: packet.clone() };
                    self.event_queue.schedule(now + again, Event::Arrive(copy));
                }
                let flight = Flight { from, to, sent, packet };
                self.event_queue.schedule(now + after, Event::Arrive(flight));
            }
        }
    }

    /// Sends what a clogged way held.
    pub(super) fn release(&mut self, fault: usize) {
        for flight in self.held.remove(&fault).unwrap_or_default() {
            self.enter_network(flight);
        }
    }
}

/// Damages a packet.
fn damage_packet(packet: &mut Packet, damage: Damage) {
    let (Packet::Datagram(bytes) | Packet::Unreachable(bytes)) = packet else { return };
    if let Some(roll) = damage.flip {
        let place = damaged_place(roll >> 3, bytes);
        if let Some(byte) = bytes.get_mut(place) {
            *byte ^= 1 << (roll & 7);
        }
    }
    if let Some(roll) = damage.truncate {
        bytes.truncate(below(roll, bytes.len()));
    }
}
