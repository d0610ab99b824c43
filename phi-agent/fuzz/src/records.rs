//! Damaged and made-up records from a member: nothing panics, and the owners correct them all.

use std::time::Duration;

use arbitrary::Arbitrary;
use phi_agent::wire::{HEADER_LEN, Labels, Pass};

use crate::world::{World, addr, config, id};

const MEMBERS: [u8; 3] = [1, 2, 3];
const KIND: u8 = 17;
/// A record with one service and one result of a host check.
const RECORD: [u8; 16] = [2, 3, 7, 1, 2, b'p', b'g', 5, 9, 2, 4, 4, 1, 7, 1, 1];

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
}

pub(crate) fn run(Input(events): Input) {
    let labels = Labels::new([("a".parse().expect("a name"), "b".into())].into()).expect("legal");
    let mut world = World::new();
    let now = world.now;
    for host in MEMBERS {
        world.start(host, config(host, 1), &[addr(1)]);
        world.host_mut(host).node.set_labels(labels.clone(), now);
    }
    world.run(Duration::from_secs(3));
    let real: Vec<_> = world.transmissions.iter().filter(|it| it.2[1] == KIND).cloned().collect();
    for (which, body) in events {
        let (from, to, bytes) = &real[usize::from(which) % real.len()];
        let (header, rest) = bytes.split_at(HEADER_LEN);
        let (old, pass) = rest.split_at(rest.len() - Pass::LEN);
        let to = MEMBERS.into_iter().find(|host| addr(*host) == *to).expect("a member");
        world.deliver(to, *from, &[header, &body.bytes(old), pass].concat());
        world.run(Duration::from_millis(10));
    }
    world.run(Duration::from_secs(10));
    for member in MEMBERS.into_iter().flat_map(|host| world.host(host).node.members()) {
        assert_eq!(member.labels, labels, "of {}", member.name);
    }
}

impl Body {
    fn bytes(self, real: &[u8]) -> Vec<u8> {
        match self {
            Self::Any(bytes) => bytes,
            Self::Damaged(damage) => damaged(real, &damage),
            Self::Chunk { owner, counter, part, damage } => {
                let owner = id(1 + owner % 3).to_bits().to_le_bytes();
                let place = [part & 1, 1 + (part >> 1 & 1), RECORD.len() as u8];
                let (counter, record) = (counter.to_le_bytes(), damaged(&RECORD, &damage));
                let list =
                    [&[1, 1, 254][..], &owner, &[1, 0, 252], &counter, &place, &record].concat();
                [&[0, 2, 2, 0, 4, list.len() as u8][..], &list].concat()
            }
        }
    }
}

fn damaged(bytes: &[u8], damage: &[(u8, u8)]) -> Vec<u8> {
    let mut copy = bytes.to_vec();
    for (place, byte) in damage {
        copy[usize::from(*place) % bytes.len()] = *byte;
    }
    copy
}
