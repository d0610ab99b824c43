//! Finds out who has sent a datagram, and turns unknown senders into members.
//!
//! A datagram reaches `db1` that claims to come from `web3`. Its source address may be forged, it
//! may be a replay, or it may come from a clone of `web3`. So higher layers get only the datagrams
//! of a *session*, which is one process of a member, that has completed a handshake.
//!
//! | module | the question that it answers |
//! |---|---|
//! | [`sealing`] | Does the datagram open, and which member has sent it? |
//! | [`handshake`], [`cookie`], [`peer`] | Does an unknown sender really receive at its address? |
//! | [`identity`], [`denials`] | Two processes claim to be `web3`. Which one keeps the id? |
//! | [`paths`] | `db1` has two addresses. Which one do the two members use? |
//! | [`reroute`] | That path has failed. Is there another one? |
//! | [`translation`] | The seed is a service address. What is the member's own address? |
//! | [`advertised`] | Can others reach this node at the address that it advertises? |
//!
//! [`Sessions`] holds the state of all these.

mod advertised;
mod cookie;
mod denials;
pub(crate) mod handshake;
pub(crate) mod identity;
mod paths;
mod peer;
pub(crate) mod reroute;
pub(crate) mod sealing;
mod sessions;
mod translation;

pub(crate) use paths::send_note;
pub(crate) use sessions::Sessions;

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::send::greeting::hello;
    use crate::proto::send::repair;
    use crate::wire::{Challenge, Cookie, Datagram, Message, SPOKEN, SessionToken};

    #[test]
    fn a_slow_challenge_still_draws_one_join() {
        let (mut members, mut net) = layers(0);
        let (mut sessions, peer) = (Sessions::new(&[0; 32], SPOKEN, NOW), presence(1));
        hello::visit(peer.addr, &mut net);
        repair::proceed(&members, &mut net);
        net.cx.now = NOW + std::time::Duration::from_secs(40);
        let challenge = Challenge { cookie: Cookie::new(SPOKEN, [7; 16]) };
        let datagram = Datagram {
            session: peer.session,
            sequence: 1,
            session_token: SessionToken::default(),
            message: Message::Challenge(challenge),
        };
        let bytes = datagram.encode().expect("short");
        let from = sealing::open((peer.addr, NOW), &bytes, &mut sessions, &mut members, &mut net)
            .expect("opens")
            .from;
        let mut answer = || {
            handshake::on_challenge(from, challenge, &mut sessions, &mut members, &mut net).is_ok()
        };
        assert_eq!([answer(), answer()], [true, false]);
        assert_matches!(drain(&mut net).0[..], [Message::Hello(_), Message::Join(_)]);
    }
}
