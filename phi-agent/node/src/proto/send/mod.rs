//! Decides what this node sends, to which address, and how fast. This layer only reads the table.
//!
//! The layers above say what they need, such as "tell all members that `db1` is down". With 1,000
//! members, sending all of that at once would overflow the sockets of the receivers. A *hello*
//! begins a handshake, a *seed* is a configured address for joining, and a *table* lists all
//! members and their states.
//!
//! | module | what it does |
//! |---|---|
//! | [`greeting`] | says hello to seeds and to reported members, until a handshake follows |
//! | [`repair`] | compares tables and fetches what gossip has missed, within one budget |
//! | [`broadcast`] | spreads rumors, such as the verdict that a member is down |
//! | [`helpers`] | finds members that can reach another one, when this node cannot |
//! | [`bookkeeping`] | remembers addresses, rumors, requests and budgets for all these |
//! | [`messages`] | builds one message for one member, and sends it at once |
//! | [`limit`] | keeps a node from repeating a message to one member too often |
//! | [`transport`] | holds the state of all these |

pub(crate) mod bookkeeping;
pub(crate) mod broadcast;
pub(crate) mod greeting;
pub(crate) mod helpers;
mod limit;
pub(crate) mod messages;
pub(crate) mod repair;
mod transport;

pub(crate) use bookkeeping::contacts::{BACKOFF_MAX, Purpose};
pub use bookkeeping::keys::UnknownKey;
pub(crate) use limit::Limit;
pub(crate) use transport::Transport;

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::greeting::hello;
    use super::repair::sync;
    use super::*;
    use crate::proto::fixture::*;
    use crate::wire::{Digest, Kind, Message, Pull};

    #[test]
    fn probes_do_not_wait_behind_handshakes() {
        let (members, mut net) = layers(1);
        (100..400).for_each(|number| hello::visit(presence(number).addr, &mut net));
        repair::proceed(&members, &mut net);
        assert_eq!(drain(&mut net).0.len(), 8);
        repair::proceed(&members, &mut net);
        messages::send_probe(id(1), &members, &mut net);
        assert_matches!(drain(&mut net).0[..], [Message::Probe(_)]);
    }

    #[test]
    fn a_crowd_gets_bounded_pages_and_no_pull() {
        let (members, mut net) = layers(500);
        let pull = Pull { incarnation: FIRST, table: Digest::default() };
        let served = (1..=500)
            .filter(|n| sync::on_pull(from(*n), &pull, &members, &mut net).is_ok())
            .count();
        assert!((128..160).contains(&served), "{served}");
        repair::proceed(&members, &mut net);
        assert!(drain(&mut net).0.iter().map(Message::kind).eq([Kind::Page; 384]));
    }
}
