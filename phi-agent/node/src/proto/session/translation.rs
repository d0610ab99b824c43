//! Finds the real address of a member that this node has reached through a load-balanced address.
//!
//! The *seed* of `web1`, the address through which it is configured to join, is 10.96.0.5, which
//! the network translates to some member, as a Kubernetes Service does. This time, that is `db1`.
//! If `web1` listed `db1` at 10.96.0.5, others would reach any member there. So `web1` asks `db1`
//! at which address its datagram has arrived, and lists `db1` there if it answers there. Behind NAT
//! it does not, and nothing changes.
//!
//! ```text
//!  this node                        member
//!     ├── Question ───── at the seed ──▶│
//!     │◀────────── ArrivedAt(address) ──┤  the end, if that is the seed
//!     ├── Hello ──── at that address ──▶│
//!     │◀─────────────────── Challenge ──┤  the same process: it is listed there
//!     ├── Translated(seed) ────────────▶│  it must not take the seed for its own address
//!     │◀────────── ArrivedAt(address) ──┤
//! ```
//!
//! The two keep their path through the seed. While the kernel tracks that connection, it would
//! give a direct one another source port.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::peer::UnauthenticatedPeer;
use crate::ident::NodeId;
use crate::proto::membership::Membership;
use crate::proto::send::{Transport, messages};
use crate::proto::table::Table;
use crate::wire::{Address, AddressNote, Message};

/// The most members that are asked at a time, which bounds the memory. A further member stays
/// listed at the seed's address.
const MEMBERS_ASKED_MAX: usize = 64;

/// The most questions after one handshake. Datagrams can be lost, so one is not enough. But a
/// member behind NAT never answers at its own address, so the questions must end.
const QUESTIONS_MAX: u8 = 8;

/// How long a member may take to answer before the question is repeated. That is long, because when
/// a cluster starts, all members ask the same busy seeds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The members whose own address is not settled yet.
#[derive(Debug, Default)]
pub(crate) struct Translations {
    /// The address of this host that the current datagram was sent to. If the driver does not say
    /// so, this node neither asks nor answers.
    pub(crate) local: Option<SocketAddr>,
    asked: BTreeMap<NodeId, Asked>,
}

#[derive(Debug)]
struct Asked {
    /// What is sent until the member answers with the address that it is listed under.
    note: AddressNote,
    questions: u8,
    last: Timestamp,
    /// Whether the last question may still be answered.
    is_open: bool,
    /// The address that the member has named, and that has got a Hello.
    claimed: Option<SocketAddr>,
}

impl Translations {
    /// Asks a member for its own address, if it has just completed a handshake at the address of a
    /// seed.
    pub(super) fn on_met(&mut self, id: NodeId, members: &mut Membership, net: &mut Transport) {
        let member =
            members.get(id).filter(|member| self.local.is_some() && !member.path.advertises);
        let Some(member) = member else { return };
        let (addr, source) = (member.addr, member.path.source);
        // Others may have told the address of a seed before they knew that it is translated.
        if addr != source && !member.path.is_translated && net.contacts().is_seed(addr) {
            list_at(source, id, members, net);
        }
        if net.contacts().is_seed(source) && self.asked.len() < MEMBERS_ASKED_MAX {
            self.ask(id, AddressNote::Question, members, net);
        }
    }

    fn ask(&mut self, id: NodeId, note: AddressNote, table: &Table, net: &mut Transport) {
        let asked = Asked { note, questions: 1, last: net.cx.now, is_open: true, claimed: None };
        self.asked.insert(id, asked);
        send(id, note, table, net);
    }

    /// Repeats the questions that have led to no result, and gives up in the end.
    pub(crate) fn on_beat(&mut self, table: &Table, net: &mut Transport) {
        self.asked.retain(|id, asked| {
            let waited = net.cx.since(asked.last);
            let wait = if asked.is_open { ANSWER_TIMEOUT } else { net.cx.me.interval() / 2 };
            if asked.questions < QUESTIONS_MAX && waited >= wait {
                (asked.questions, asked.last, asked.is_open) =
                    (asked.questions + 1, net.cx.now, true);
                send(*id, asked.note, table, net);
            }
            asked.questions < QUESTIONS_MAX || net.cx.since(asked.last) < ANSWER_TIMEOUT
        });
    }

    pub(crate) fn on_note(
        &mut self,
        by: NodeId,
        note: AddressNote,
        table: &Table,
        net: &mut Transport,
    ) {
        match (note, self.local) {
            (AddressNote::Question, Some(local)) => {
                send(by, AddressNote::ArrivedAt(local), table, net);
            }
            (AddressNote::ArrivedAt(addr), _) => self.on_answer(by, addr, table, net),
            (AddressNote::Translated(seed), Some(local)) => {
                net.cx.me.correct_addr(seed, local);
                send(by, AddressNote::ArrivedAt(local), table, net);
            }
            (AddressNote::Question | AddressNote::Translated(_), None) => {}
        }
    }

    fn on_answer(&mut self, id: NodeId, addr: SocketAddr, table: &Table, net: &mut Transport) {
        let Some(asked) = self.asked.get_mut(&id).filter(|asked| asked.is_open) else { return };
        // Other hosts could not use a loopback address.
        let is_news = table.get(id).is_some_and(|member| {
            member.host() != addr
                && (member.path.source.ip().is_loopback() || !addr.ip().is_loopback())
        });
        // A lie must not make this node contact a silent host again and again.
        let is_given_up = net.contacts().is_given_up(addr);
        if !is_news || is_given_up {
            self.asked.remove(&id);
        } else {
            (asked.is_open, asked.claimed) = (false, Some(addr));
            net.start_handshake(addr);
        }
    }

    /// If this Challenge answers a Hello to a member's own address, lists the member there and
    /// returns the address. The network may make the answer seem to come from the seed.
    pub(super) fn on_challenge(
        &mut self,
        from: UnauthenticatedPeer,
        members: &mut Membership,
        net: &mut Transport,
    ) -> Option<SocketAddr> {
        let id = members.owner(from.header.session)?;
        let claimed = self.asked.get(&id)?.claimed?;
        let member = members.get_mut(id).filter(|member| {
            member.is_present() && [claimed, member.path.source].contains(&from.addr)
        })?;
        let seed = member.path.source;
        list_at(claimed, id, members, net);
        self.ask(id, AddressNote::Translated(seed), members, net);
        Some(claimed)
    }
}

/// Lists member `id` under `addr`, where this node has reached its process.
fn list_at(addr: SocketAddr, id: NodeId, members: &mut Membership, net: &mut Transport) {
    let Some(mut member) = members.get_mut(id) else { return };
    *member.is_translated_mut() = addr != member.path.source;
    if members.relist(id, addr, &mut net.cx) {
        members.request_saving();
    }
}

fn send(id: NodeId, note: AddressNote, table: &Table, net: &mut Transport) {
    let incarnation = net.cx.me.incarnation();
    messages::send(id, Message::Address(Address { incarnation, note }), table, net);
}
