//! Answers the datagrams of the real agent, as the mock member that each is sent to.
//!
//! If the agent on `web1` probes `mock-00007` and gets no answer, it accuses that mock, and the
//! test no longer measures a healthy cluster. So the mocks answer handshakes, probes and requests
//! for their table of members as real members would. They ignore the agent's gossip, because they
//! share one table that is always right.

use std::net::{Ipv4Addr, SocketAddr};

use phi_core::Timestamp;

use super::crowd::Mocks;
use super::mock::{INCARNATION, Mock, age};
use crate::ident::NodeId;
use crate::proto::send::messages;
use crate::proto::send::repair::pages;
use crate::proto::table::digest;
use crate::wire::codec::{self, Body};
use crate::wire::{
    Ack, Address, AddressNote, Challenge, Cookie, Digest, Envelope, Gossip, Join, Message, Page,
    Report, Rumor, Rumors, SPOKEN, SessionToken, Span, Version, Welcome, fit_page,
};

impl Mocks {
    /// Handles a datagram for the mock at `to`. Returns `None` if it was dropped.
    pub fn receive(
        &mut self,
        (from, to): (SocketAddr, Ipv4Addr),
        bytes: &[u8],
        now: Timestamp,
    ) -> Option<()> {
        let index = Mock::index_at(to)?;
        let mock = self.all.get_mut(index).filter(|mock| !mock.is_dead)?;
        let envelope =
            Envelope::parse(bytes).ok().filter(|envelope| envelope.header.key.is_key())?;
        let body = mock.sealer.open(&envelope).ok()?;
        self.agent = Some((from, envelope.header.session));
        let packet = match codec::decode(envelope.code, &body).ok()? {
            Body::Message(message) => return self.on_message(index, message, now),
            Body::Records(packet) => packet,
        };
        for answer in self.records.answer(&packet, &mut self.rng, now) {
            self.send_records(index, &answer);
        }
        Some(())
    }

    fn on_message(&mut self, index: usize, message: Message, now: Timestamp) -> Option<()> {
        let mock = self.all.get_mut(index)?;
        let (identity, session_token, runs_for) =
            (mock.identity.clone(), SessionToken::default(), age(now));
        // The key proves the agent, so one cookie serves all mocks.
        let own_cookie = Cookie::new(SPOKEN, [1; 16]);
        let answer = match message {
            Message::Hello(_) => Message::Challenge(Challenge { cookie: own_cookie }),
            Message::Challenge(Challenge { cookie }) => {
                let challenge = own_cookie;
                let cluster = self.cluster.clone();
                Message::Join(Join {
                    cookie,
                    challenge,
                    session_token,
                    cluster,
                    identity,
                    runs_for,
                })
            }
            Message::Join(join) => {
                self.on_met(index, &join.identity, now);
                let (cookie, seen_at) = (join.challenge, self.agent?.0);
                let accused = None;
                Message::Welcome(Welcome {
                    cookie,
                    session_token,
                    version: Version::NEWEST,
                    identity,
                    runs_for,
                    accused,
                    seen_at,
                })
            }
            Message::Welcome(welcome) => {
                self.on_met(index, &welcome.identity, now);
                return Some(());
            }
            Message::Heartbeat(heartbeat) => {
                mock.heard = Some((heartbeat.sent, now));
                return Some(());
            }
            Message::Probe(probe) => Message::Ack(Ack {
                incarnation: INCARNATION,
                echo: probe.sent,
                stall: Span::default(),
                accused: None,
                proof: None,
                rumors: Rumors::default(),
            }),
            Message::Relay(relay) => self.vouch(relay.subject)?,
            Message::Pull(pull) => return self.on_pull(index, &pull.table, now),
            Message::Query(query) => Message::Report(Report {
                incarnation: INCARNATION,
                subject: query.subject,
                sight: None,
            }),
            Message::Address(_) => {
                let note = AddressNote::ArrivedAt(mock.addr);
                Message::Address(Address { incarnation: INCARNATION, note })
            }
            // The mocks know all that there is to know, and the agent stays until it is killed.
            Message::Gossip(_)
            | Message::Page(_)
            | Message::Introduction(_)
            | Message::Ack(_)
            | Message::Report(_)
            | Message::Refused(_)
            | Message::Leave(_)
            | Message::LeaveAck(_) => return Some(()),
        };
        self.send(index, answer);
        Some(())
    }

    fn vouch(&self, subject: NodeId) -> Option<Message> {
        self.all.get(*self.by_id.get(&subject)?).filter(|mock| !mock.is_dead)?;
        let age = Span::default();
        let vouch = Rumor::Vouch { subject, incarnation: INCARNATION, age, heard: Some(age) };
        Some(Message::Gossip(Gossip {
            incarnation: INCARNATION,
            rumors: Rumors::first_of([vouch]),
        }))
    }

    /// Answers like a node with a full budget. A mock knows no members that are gone, so it sends
    /// the whole part for the complement of a hash.
    fn on_pull(&mut self, index: usize, theirs: &Digest, now: Timestamp) -> Option<()> {
        let differs = |part| {
            [Some(&0), None].contains(&theirs.0.get(part))
                || theirs.0.get(part) != self.digest.0.get(part)
        };
        let wanted = self.by_id.iter().filter(|(id, _)| differs(digest::part(**id)));
        let wanted = wanted.filter_map(|(_, index)| self.all.get(*index));
        let (mut present, gone): (Vec<_>, Vec<_>) = wanted.partition(|mock| mock.down_at.is_none());
        let first = self.rng.below(present.len());
        present.rotate_left(first);
        let reported: Vec<_> =
            gone.into_iter().chain(present).map(|mock| mock.presence(now)).collect();
        let mut rest = reported.as_slice();
        for _ in 0..pages::burst_max(self.all.len()) {
            let (members, count) = fit_page(rest, messages::LIST_BYTES);
            self.send(index, Message::Page(Page { incarnation: INCARNATION, members }));
            rest = rest.get(count..)?;
            if rest.is_empty() {
                break;
            }
        }
        Some(())
    }
}
