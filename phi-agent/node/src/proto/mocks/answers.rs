//! What a mock answers to the datagrams of the agent.

use std::net::{Ipv4Addr, SocketAddr};

use phi_core::Timestamp;

use super::crowd::Mocks;
use super::mock::{INCARNATION, Mock, age};
use crate::ident::NodeId;
use crate::proto::send::{messages, pages};
use crate::proto::table::digest;
use crate::wire::address::AddressNote;
use crate::wire::extension::{self, Extension};
use crate::wire::record::Packet;
use crate::wire::{
    Ack, Challenge, Cookie, Digest, Envelope, Gossip, Join, List, Message, Page, Query, Report,
    Rumor, SessionToken, Span, Welcome, fit_page, is_records,
};

/// The key proves the agent, so one cookie serves all.
const COOKIE: Cookie = Cookie([1; 16]);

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
        let envelope = Envelope::parse_any(bytes).ok().filter(|it| it.header.key.is_key())?;
        let body = mock.sealer.open_as(&envelope, *bytes.get(1)?).ok()?;
        self.agent = Some((from, envelope.header.session));
        if !is_records(bytes) {
            let message = Message::decode_body(envelope.header.kind, &body).ok()?;
            return self.on_message(index, message, now);
        }
        for answer in self.records.answer(&Packet::decode(&body).ok()?, &mut self.rng, now) {
            self.send_records(index, &answer);
        }
        Some(())
    }

    fn on_message(&mut self, index: usize, message: Message, now: Timestamp) -> Option<()> {
        let mock = self.all.get_mut(index)?;
        let (identity, session_token, runs_for) =
            (mock.identity.clone(), SessionToken::default(), age(now));
        let answer = match message {
            Message::Hello(_) => Message::Challenge(Challenge { cookie: COOKIE }),
            Message::Challenge(Challenge { cookie }) => {
                let challenge = COOKIE;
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
                let (cookie, seen_at, table) = (join.challenge, self.agent?.0, self.digest);
                let accused = None;
                Message::Welcome(Welcome {
                    cookie,
                    session_token,
                    identity,
                    runs_for,
                    accused,
                    seen_at,
                    table,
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
                rumors: List::default(),
            }),
            Message::Relay(relay) => self.vouch(relay.subject)?,
            Message::Pull(pull) => return self.on_pull(index, &pull.table, now),
            Message::Query(query) => report(&query, mock.addr),
            // The mocks know all that there is to know, and the agent stays until it is killed.
            Message::Gossip(_)
            | Message::Page(_)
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
        Some(Message::Gossip(Gossip { incarnation: INCARNATION, rumors: List::first_of([vouch]) }))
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
        let (mut present, gone): (Vec<_>, Vec<_>) = wanted.partition(|it| it.down_at.is_none());
        let first = self.rng.below(present.len());
        present.rotate_left(first);
        let reported: Vec<_> = gone.into_iter().chain(present).map(|it| it.presence(now)).collect();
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

/// Answers a question about the own address, or about a member.
fn report(query: &Query, own: SocketAddr) -> Message {
    if let Some(Extension::Address { .. }) = Extension::in_query(query) {
        return extension::address(AddressNote::ArrivedAt(own), INCARNATION);
    }
    Message::Report(Report { incarnation: INCARNATION, subject: query.subject, sight: None })
}
