//! Passes each datagram to the layers that it concerns.
//!
//! A datagram that reaches `web1` may come from the member `db1`, from a host that wants to join,
//! or from an attacker. So it is opened first, which shows whether a member has sent it. Any sender
//! may take part in a handshake, but all other messages count only from members. A datagram that is
//! dropped is counted with its reason.

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::{Node, rumors};
use crate::proto::detect::{hearing, stalls};
use crate::proto::diagnose::query;
use crate::proto::membership::admission::learn;
use crate::proto::membership::departures::leave;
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
            (Body::Records(packet), Some(by)) => {
                layers.records.on_packet(by.id, &packet, members, net)?;
                layers.hosts.on_packet(&packet);
                layers.warnings.on_notes(by.id, &packet.notes, members, net);
                layers.links.on_packet((by.id, &packet), &layers.records, members, net);
                if let Some(note) = packet.path {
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
            (_, Message::Challenge(challenge)) => {
                handshake::on_challenge(from, challenge, sessions, members, net)
            }
            (_, Message::Join(join)) => handshake::on_join(from, &join, sessions, members, net),
            (_, Message::Welcome(it)) => handshake::on_welcome(from, &it, sessions, members, net),
            (_, Message::Refused(refused)) if refused.reason == Refusal::UnknownKey => {
                sealing::on_key_refused(from, refused, members, &net.cx)
            }
            (_, Message::Refused(refused)) => {
                handshake::on_refused(from, refused, sessions, members, net)
            }
            (None, _) => Err(DropReason::Unproven),
            (Some(from), Message::Heartbeat(heartbeat)) => {
                hearing::on_heartbeat(from, &heartbeat, members, net)?;
                rumors::on_rumors(from, &heartbeat.rumors, relays, members, net)
            }
            (Some(from), Message::Gossip(gossip)) => {
                hearing::hear(from, gossip.incarnation, true, members, net)?;
                rumors::on_rumors(from, &gossip.rumors, relays, members, net)
            }
            (Some(from), Message::Probe(probe)) if !net.cx.me.is_running() => {
                hearing::on_probe(from, &probe, members, net)
            }
            (Some(from), Message::Probe(probe)) => {
                hearing::on_probe(from, &probe, members, net)?;
                rumors::on_rumors(from, &probe.rumors, relays, members, net)
            }
            (Some(from), Message::Ack(ack)) => {
                hearing::on_ack(from, &ack, relays, members, net)?;
                rumors::on_rumors(from, &ack.rumors, relays, members, net)
            }
            (Some(from), Message::Relay(it)) => hearing::on_relay(from, it, relays, members, net),
            (Some(from), Message::Pull(pull)) => {
                hearing::hear(from, pull.incarnation, true, members, net)?;
                sync::on_pull(from, &pull, members, net)
            }
            (Some(from), Message::Page(page)) => {
                hearing::hear(from, page.incarnation, true, members, net)?;
                learn::on_page(from, &page, members, net)
            }
            (Some(from), Message::Query(question)) => {
                hearing::hear(from, question.incarnation, true, members, net)?;
                query::on_query(from, &question, members, net)
            }
            (Some(from), Message::Report(report)) => {
                hearing::hear(from, report.incarnation, true, members, net)?;
                query::on_report(from, &report, questions, &mut net.cx)
            }
            (Some(from), Message::Introduction(introduction)) => {
                hearing::hear(from, introduction.incarnation, true, members, net)?;
                storm::on_introduction(introduction.joiner, members, net)
            }
            (Some(from), Message::Address(address)) => {
                hearing::hear(from, address.incarnation, true, members, net)?;
                sessions.translations.on_note(from.id, address.note, members, net);
                Ok(())
            }
            (Some(from), Message::Leave(notice)) => leave::on_leave(from, notice, members, net),
            (Some(from), Message::LeaveAck(ack)) => leave::on_leave_ack(from.id, ack, &mut net.cx),
        }
    }
}
