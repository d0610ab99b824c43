//! Goal: agents of 0.15.0 and this release understand each other's bytes.

use std::time::Duration;

use super::*;
use crate::wire::{
    AddressNote, Datagram, Envelope, Lookup, RelayedVouch, Rumor, Rumors, SentAt, SharedProof,
    Span, WireState, member,
};

const FIRST: Incarnation = Incarnation::of_start(1);

fn unhex(line: &str) -> Vec<u8> {
    let byte = |pair| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
    line.replace(' ', "").as_bytes().chunks(2).map(byte).collect()
}

/// Asserts that `message` has this kind and a body that starts with these bytes, and comes back.
#[track_caller]
fn assert_travels_as(message: &Message, code: u8, start: &[u8]) {
    let encoded = encode(message, VERSION).unwrap().unwrap();
    assert_eq!((encoded.code, encoded.bytes.get(..start.len())), (code, Some(start)));
    let Ok(Body::Message(decoded)) = decode(code, &encoded.bytes) else { panic!() };
    assert_eq!(decoded, *message);
}

fn gossip(rumor: Rumor) -> Message {
    Message::Gossip(Gossip { incarnation: FIRST, rumors: Rumors::first_of([rumor]) })
}

/// Method: these datagrams were captured in a cluster of 14 agents, of which one died, one froze
/// and one left.
#[test]
fn datagrams_of_b7207db_encode_to_the_same_bytes() {
    let released = include_str!("../../../../tests/released/b7207db/datagrams.txt");
    let (mut messages, mut offers) = (0, 0);
    for bytes in released.lines().map(unhex) {
        let envelope = Envelope::parse(&bytes).unwrap();
        if let Ok(Body::Records(packet)) = decode(envelope.code, envelope.body) {
            offers += usize::from(packet.asks);
            continue;
        }
        assert_eq!(Datagram::decode(&bytes).unwrap().encode_in(VERSION).unwrap(), bytes);
        messages += 1;
    }
    assert_eq!((messages + offers, offers > 0), (39, true));
}

/// Method: the heartbeat was captured in the same cluster.
#[test]
fn a_proof_of_b7207db_is_understood() {
    let bytes = unhex(include_str!("../../../../tests/released/b7207db/proof.txt").trim());
    let datagram = Datagram::decode(&bytes).unwrap();
    let Message::Heartbeat(Heartbeat { proof: Some(proof), .. }) = datagram.message else {
        panic!()
    };
    assert!(proof.members > 6 && proof.age < Duration::from_secs(10), "{proof:?}");
    assert_eq!(datagram.encode_in(VERSION).unwrap(), bytes);
}

#[test]
fn the_proof_in_an_answer_to_a_probe_has_its_time_of_arrival() {
    let (age, arrived) = (Duration::from_millis(5), Some(Duration::from_millis(2)));
    let ack = Ack {
        incarnation: FIRST,
        echo: SentAt(Span::default()),
        stall: Span::default(),
        accused: None,
        proof: Some(SharedProof { members: 9, age, arrived }),
        rumors: Rumors::default(),
    };
    assert_travels_as(&Message::Ack(ack), ACK, &unhex("0100 00 00 00 01 05 00 fc09000200 05"));
}

#[test]
fn an_introduction_and_a_note_travel_in_the_padding_of_a_query_and_any_address_fits() {
    let (short, longest) = (([10, 0, 0, 1], 7).into(), ([u16::MAX; 8], u16::MAX).into());
    let introduction = |joiner| Message::Introduction(Introduction { incarnation: FIRST, joiner });
    let subject = unhex("0100 fe 0000000000000000 0100000000000000");
    assert_travels_as(
        &introduction(short),
        QUERY,
        &[&subject, &b"greet\x06\0\x0a\0\0\x01\x07\0"[..]].concat(),
    );
    assert_travels_as(&introduction(longest), QUERY, &subject);
    let note = |note| Message::Address(Address { incarnation: FIRST, note });
    let expected = b"\x01\0\0address\x07\x01\x00\x0a\x00\x00\x01\x07\x00";
    assert_travels_as(&note(AddressNote::ArrivedAt(short)), QUERY, expected);
    assert_travels_as(&note(AddressNote::Translated(longest)), QUERY, b"\x01\0\0address");
}

#[test]
fn lookups_and_relayed_vouches_travel_in_start_0() {
    let (subject, age) = (NodeId::from_bits(9), Span::of(Duration::from_micros(7)));
    let vouch = RelayedVouch { subject, start: 3, age, heard: age, hops: 2 };
    for (rumor, bytes) in [
        (Rumor::Lookup(Lookup::Member(subject)), "07 09 0000"),
        (Rumor::Lookup(Lookup::Tombstones(40)), "07 00 0028"),
        (Rumor::RelayedVouch(vouch), "04 09 0032 07 0107"),
    ] {
        assert_travels_as(&gossip(rumor), GOSSIP, &unhex(&format!("0100 01 {bytes}")));
    }
}

#[test]
fn the_flags_of_a_presence_come_back() {
    let down = Presence { wire_state: WireState::Down, ..member(1, 1) };
    for marked in [down.as_single_source(), down.into_expired()] {
        let page = Page { incarnation: FIRST, members: List::first_of([marked.clone()]) };
        assert_travels_as(&Message::Page(page), PAGE, &[]);
        assert_travels_as(&gossip(Rumor::Presence(Box::new(marked))), GOSSIP, &[]);
    }
}
