//! Sending: messages, gossip, and repair within one budget. This layer only reads the table.

pub(crate) mod addresses;
mod answers;
pub(crate) mod broadcast;
mod budget;
mod contacts;
mod detours;
mod gossip;
pub(crate) mod hello;
pub(crate) mod helpers;
pub(crate) mod join;
mod keys;
mod limit;
pub(crate) mod messages;
pub(crate) mod pages;
mod pulls;
pub(crate) mod records;
mod refusals;
pub(crate) mod repair;
mod routes;
pub(crate) mod storm;
pub(crate) mod sync;
mod transfers;
mod transport;

pub(crate) use contacts::{BACKOFF_MAX, Purpose};
pub use keys::UnknownKey;
pub(crate) use limit::Limit;
pub(crate) use transport::Transport;

#[cfg(test)]
mod tests {
    use std::assert_matches;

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
