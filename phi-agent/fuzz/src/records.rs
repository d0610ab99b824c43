//! Damaged and made-up records from a member: nothing panics, and the owners correct them all.

use std::net::SocketAddr;
use std::time::Duration;

use arbitrary::Arbitrary;
use phi_node::internal::wire::{HEADER_LEN, Labels, SessionToken};

use crate::test_network::{Net, addr, config, id};

const MEMBERS: [u16; 3] = [1, 2, 3];
/// A dead member, so that the records of witnesses have a subject.
const ABSENT: u16 = 4;
const KIND: u8 = 17;

#[derive(Arbitrary, Debug)]
pub(crate) struct Input(#[arbitrary(with = crate::rest)] Vec<(u8, Body)>);

/// What replaces the body of a real datagram.
#[derive(Arbitrary, Debug)]
enum Body {
    Any(#[arbitrary(with = crate::bytes)] Vec<u8>),
    /// The real body, with some bytes changed.
    Damaged(#[arbitrary(with = crate::few)] Vec<(u8, u8)>),
    /// A legal packet with a chunk of a damaged record.
    Chunk {
        owner: u8,
        counter: u32,
        part: u8,
        damage: Vec<(u8, u8)>,
    },
    /// A legal packet with a doubt, a warning or an all-clear.
    Note {
        subject: u8,
        kind: u8,
        round: u32,
        silence_ms: u32,
        age_ms: u32,
    },
}

/// A cluster, and the datagrams with records that its members have sent.
struct Scene {
    net: Net,
    real: Vec<(SocketAddr, u16, Vec<u8>)>,
}

pub(crate) fn run(Input(events): Input) {
    let mut scene = Scene::new();
    for (which, body) in events {
        scene.send(which, body);
    }
    scene.net.run(Duration::from_secs(10));
    assert!(scene.has_true_labels());
    assert!(scene.suspects_no_member());
}

/// Returns whether the intact record changes what a member knows.
pub(crate) fn is_understood() -> bool {
    let mut scene = Scene::new();
    (0..3).any(|owner| {
        scene.deliver(0, Body::Chunk { owner, counter: u32::MAX / 2, part: 0, damage: Vec::new() });
        !scene.has_true_labels()
    })
}

impl Scene {
    fn new() -> Self {
        let mut net = Net::new();
        let now = net.now;
        for host in MEMBERS.into_iter().chain([ABSENT]) {
            net.start(host, config(host, 1), &[addr(1)]);
            net.node_mut(host).set_labels(labels(), now);
        }
        net.run(Duration::from_secs(3));
        net.kill(ABSENT);
        net.run(Duration::from_secs(3));
        let real = net.transmissions.iter().filter(|it| it.2[1] == KIND && it.0 != addr(ABSENT));
        let real = real.filter_map(|(from, to, bytes)| {
            Some((*from, MEMBERS.into_iter().find(|host| addr(*host) == *to)?, bytes.clone()))
        });
        Self { real: real.collect(), net }
    }

    fn send(&mut self, which: u8, body: Body) {
        self.deliver(which, body);
        self.net.run(Duration::from_millis(10));
    }

    fn deliver(&mut self, which: u8, body: Body) {
        let (from, to, bytes) = &self.real[usize::from(which) % self.real.len()];
        let (header, rest) = bytes.split_at(HEADER_LEN);
        let (old, session_token) = rest.split_at(rest.len() - SessionToken::LEN);
        self.net.deliver(*to, *from, &[header, &body.bytes(old), session_token].concat());
    }

    fn suspects_no_member(&self) -> bool {
        let level = |host, other| self.net.node(host).suspicion(id(other), self.net.now);
        MEMBERS.into_iter().all(|host| MEMBERS.into_iter().all(|it| level(host, it).get() < 1.0))
    }

    /// A dead member cannot correct its record.
    fn has_true_labels(&self) -> bool {
        let known = MEMBERS.into_iter().flat_map(|host| self.net.node(host).members());
        known.filter(|it| it.id != id(ABSENT)).all(|it| it.labels == labels())
    }
}

fn labels() -> Labels {
    Labels::new([("a".parse().expect("a name"), "b".into())].into()).expect("legal")
}

impl Body {
    fn bytes(self, real: &[u8]) -> Vec<u8> {
        match self {
            Self::Any(bytes) => bytes,
            Self::Damaged(damage) => damaged(real, &damage),
            Self::Chunk { owner, counter, part, damage } => {
                let (counter, record) = (counter.to_le_bytes(), damaged(&record(), &damage));
                let place = [part & 1, 1 + (part >> 1 & 1), record.len() as u8];
                let owner = encoded_id(1 + u16::from(owner) % 3);
                let list = [&[1, 1][..], &owner, &[1, 0, 252], &counter, &place, &record].concat();
                // Then a passed host check, an age, a survey and one round trip.
                let rest = [6, 0, 7, 1, 5, 8, 0, 9, 3, 1, 7, 99];
                [&[0, 6, 2, 0, 4, list.len() as u8][..], &list, &rest].concat()
            }
            Self::Note { subject, kind, round, silence_ms, age_ms } => {
                let number = |it: u32| [&[252][..], &it.to_le_bytes()].concat();
                let head = [&[1][..], &encoded_id(1 + u16::from(subject) % 4), &[1]].concat();
                let times = [number(silence_ms), number(age_ms)].concat();
                let list = [head, number(round), vec![kind % 3], times].concat();
                [&[0, 1, 15, list.len() as u8][..], &list].concat()
            }
        }
    }
}

/// Returns a record with a service, and with all that a witness says about the absent member.
fn record() -> Vec<u8> {
    let about_absent = |rest: &[u8]| [&[1][..], &encoded_id(ABSENT), rest].concat();
    let fields = [
        (2, vec![1, 1, b'a', 1, b'z']),
        (3, vec![1, 2, b'p', b'g', 5, 9, 2]),
        (4, about_absent(&[1, 1])),
        (5, vec![1, 3, 1, 1, 81, 60, 2, b'h', b'i']),
        (6, about_absent(&[1, 0, 1, 0, 4, 1, 81, 4])),
        (7, about_absent(&[])),
        (8, Vec::new()),
        (9, Vec::new()),
        (10, Vec::new()),
        (11, Vec::new()),
        (12, about_absent(&[2, 200, 30, 20, 1])),
        (17, vec![1, 64 | 16, 0, 0]),
        (19, vec![60]),
        (20, Vec::new()),
        (21, Vec::new()),
    ];
    let count = fields.len() as u8;
    let fields = fields.map(|(kind, value)| [vec![kind, value.len() as u8], value].concat());
    [vec![count], fields.concat()].concat()
}

fn encoded_id(host: u16) -> Vec<u8> {
    [&[254][..], &id(host).to_bits().to_le_bytes()].concat()
}

fn damaged(bytes: &[u8], damage: &[(u8, u8)]) -> Vec<u8> {
    let mut copy = bytes.to_vec();
    for (place, byte) in damage {
        copy[usize::from(*place) % bytes.len()] = *byte;
    }
    copy
}
