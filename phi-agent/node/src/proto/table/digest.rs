//! Hashes the table of members, so that two members can find out cheaply where their tables differ.
//!
//! `web1` may have missed news about `db7`, and sending whole tables to find out would cost too
//! much. So heartbeats carry one hash of the table. This *digest* has 16 parts, chosen by the first
//! four bits of a member's id, and `web1` pulls only the parts that differ. Each part is the XOR of
//! the hashes of its members, so their order does not matter.

use std::ops::RangeInclusive;

use crate::ident::{Incarnation, NodeId};
use crate::proto::rng::Rng;
use crate::wire::Digest;

/// A set of parts of a digest, with one bit for each.
pub(crate) type Parts = u16;

/// Adds a member to a digest. Adding it again removes it.
pub(crate) fn add(digest: &mut Digest, id: NodeId, incarnation: Incarnation) {
    if let Some(hash) = digest.0.get_mut(part(id)) {
        *hash ^= member_hash(id, incarnation);
    }
}

/// Returns in which part of a digest a member is.
pub(crate) fn part(id: NodeId) -> usize {
    usize::try_from(id.to_bits() >> 124).unwrap_or(0)
}

pub(crate) fn contains(parts: Parts, id: NodeId) -> bool {
    parts >> part(id) & 1 == 1
}

/// Returns the ids in one part.
pub(crate) fn ids(part: u32) -> RangeInclusive<NodeId> {
    let first = u128::from(part) << 124;
    NodeId::from_bits(first)..=NodeId::from_bits(first | u128::MAX >> 4)
}

/// Returns the numbers of these parts.
pub(crate) fn each(parts: Parts) -> impl Iterator<Item = u32> {
    (0..Parts::BITS).filter(move |part| parts >> part & 1 == 1)
}

/// Returns one number for all parts.
pub(crate) fn whole(digest: &Digest) -> u32 {
    digest.0.iter().fold(0, |whole, part| whole.rotate_left(5) ^ part)
}

/// Returns the hash of one member in one incarnation.
fn member_hash(id: NodeId, incarnation: Incarnation) -> u32 {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "both halves are used, one after the other"
    )]
    let (high, low) = ((id.to_bits() >> 64) as u64, id.to_bits() as u64);
    let mut state = Rng::new(high).next() ^ low;
    for number in [incarnation.start, incarnation.refutation.into()] {
        state = Rng::new(state).next() ^ number;
    }
    u32::try_from(Rng::new(state).next() >> 32).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the order of members does not matter, and each change of a member does.
    #[test]
    fn equal_tables_have_equal_digests() {
        let members: Vec<_> = (0..40_u32)
            .map(|number| (NodeId::from_bits(u128::from(number) << 122 | 9), number))
            .map(|(id, number)| (id, Incarnation { start: 1, refutation: number }))
            .collect();
        let of = |members: &mut dyn Iterator<Item = &(NodeId, Incarnation)>| {
            let mut digest = Digest::default();
            members.for_each(|(id, incarnation)| add(&mut digest, *id, *incarnation));
            digest
        };
        let all = of(&mut members.iter());
        assert_eq!(of(&mut members.iter().rev()), all);
        assert_ne!(whole(&of(&mut members.iter().skip(1))), whole(&all));
    }
}
