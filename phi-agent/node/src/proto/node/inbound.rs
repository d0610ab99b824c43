//! Passes each datagram to the layers that it concerns.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Node, rumors};
use crate::proto::detect::{hearing, stalls};
use crate::proto::diagnose::query;
use crate::proto::membership::absence::leave;
use crate::proto::membership::admission::learn;
use crate::proto::send::greeting::storm;
use crate::proto::send::repair::sync;
use crate::proto::session::handshake;
use crate::proto::session::sealing::{self, Opened};
use crate::proto::stats::DropReason;
use crate::wire::codec::Body;
use crate::wire::{Message, Refusal};

impl Node {
    pub(super) fn on_datagram(&mut self, from: SocketAddr, arrived: Timestamp, bytes: &[u8]) {
        let Self { sessions, members, net, .. } = self;
        net.cx.outbox.stats_mut().datagrams_received += 1;
        stalls::note_lateness(arrived, &mut net.cx);
        net.on_datagram(arrived);
        let opened = sealing::open((from, arrived), bytes, sessions, members, net);
        if let Err(reason) = opened.and_then(|opened| self.on_opened(opened)) {
            self.net.cx.outbox.count_drop(reason);
            log!(trace, %from, ?reason, "Dropped a datagram");
        }
        self.overhear(from, bytes);
        self.net.cx.waited = Duration::ZERO;
    }

    /// Handles a datagram about records, and passes on all others.
    fn on_opened(&mut self, opened: Opened<Body>) -> Result<(), DropReason> {
        let Opened { from, member, message } = opened;
        let Self { layers, members, net, .. } = self;
        if let (Body::Message(message), Some(by)) = (&message, member) {
            layers.hosts.on_message((by, message), &layers.records, members, net);
        }
        match (message, member) {
            (Body::Records(it), Some(by)) => {
                layers.records.on_packet(by.id, &it, members, net)?;
                layers.hosts.on_packet(&it);
                layers.warnings.on_notes(by.id, &it.notes, members, net);
                layers.links.on_packet((by.id, &it), &layers.records, members, net);
                if let Some(note) = it.path {
                    self.on_path_note(by.id, note);
                }
            }
            (Body::Records(_), None) => return Err(DropReason::Kind),
            (Body::Message(message @ Message::Ack(_)), Some(by)) => {
                layers.links.on_ack(by.id, net.cx.now);
                self.on_message(Opened { from, member, message })?;
            }
            (Body::Message(message @ Message::Challenge(_)), _) => {
                // The answer to a test begins no handshake: the two keep the path that they have.
                if !self.ends_address_test(from.header.session) {
                    self.on_message(Opened { from, member, message })?;
                }
            }
            (Body::Message(message), _) => self.on_message(Opened { from, member, message })?,
        }
        Ok(())
    }

    /// Handles a message: a handshake of any sender, everything else only of a member.
    fn on_message(&mut self, opened: Opened) -> Result<(), DropReason> {
        let Opened { from, member, message } = opened;
        let Self { sessions, relays, questions, members, net, .. } = self;
        match (member, message) {
            // A handshake proves its sender by itself.
            (_, Message::Hello(hello)) => {
                let is_passed_on =
                    hello.is_joiner && storm::pass_on(from.addr, &hello.cluster, members, net);
                if is_passed_on { Ok(()) } else { handshake::challenge(from, sessions, net) }
            }
            (_, Message::Challenge(it)) => {
                handshake::on_challenge(from, it, sessions, members, net)
            }
            (_, Message::Join(it)) => handshake::on_join(from, &it, sessions, members, net),
            (_, Message::Welcome(it)) => handshake::on_welcome(from, &it, sessions, members, net),
            (_, Message::Refused(it)) if it.reason == Refusal::UnknownKey => {
                sealing::on_key_refused(from, it, members, &net.cx)
            }
            (_, Message::Refused(it)) => handshake::on_refused(from, it, sessions, members, net),
            (None, _) => Err(DropReason::Unproven),
            (Some(from), Message::Heartbeat(it)) => {
                hearing::on_heartbeat(from, &it, members, net)?;
                rumors::on_rumors(from, &it.rumors, relays, members, net)
            }
            (Some(from), Message::Gossip(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                rumors::on_rumors(from, &it.rumors, relays, members, net)
            }
            (Some(from), Message::Probe(it)) if !net.cx.me.is_running() => {
                hearing::on_probe(from, &it, members, net)
            }
            (Some(from), Message::Probe(it)) => {
                hearing::on_probe(from, &it, members, net)?;
                rumors::on_rumors(from, &it.rumors, relays, members, net)
            }
            (Some(from), Message::Ack(it)) => {
                hearing::on_ack(from, &it, relays, members, net)?;
                rumors::on_rumors(from, &it.rumors, relays, members, net)
            }
            (Some(from), Message::Relay(it)) => hearing::on_relay(from, it, relays, members, net),
            (Some(from), Message::Pull(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                sync::on_pull(from, &it, members, net)
            }
            (Some(from), Message::Page(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                learn::on_page(from, &it, members, net)
            }
            (Some(from), Message::Query(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                query::on_query(from, &it, members, net)
            }
            (Some(from), Message::Report(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                query::on_report(from, &it, questions, &mut net.cx)
            }
            (Some(from), Message::Introduction(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                storm::on_introduction(it.joiner, members, net)
            }
            (Some(from), Message::Address(it)) => {
                hearing::hear(from, it.incarnation, true, members, net)?;
                sessions.translations.on_note(from.id, it.note, members, net);
                Ok(())
            }
            (Some(from), Message::Leave(it)) => leave::on_leave(from, it, members, net),
            (Some(from), Message::LeaveAck(it)) => leave::on_leave_ack(from.id, it, &mut net.cx),
        }
    }
}
