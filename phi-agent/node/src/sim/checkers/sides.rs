//! The sides of a partition: the strongly connected components of the links that work.
//!
//! Two hosts are on one side if each has a path to the other. So a cut in one direction separates
//! them as much as a cut in both.

use std::time::Duration;

use crate::sim::truth::Truth;

/// Returns the hosts on the side of `host`. Only cuts that have lasted for `length` count.
pub(super) fn side_of(host: usize, length: Duration, truth: &Truth) -> Vec<usize> {
    let mut side = reached(host, truth.hosts(), |from, to| !truth.is_cut(from, to, length));
    let senders = reached(host, truth.hosts(), |to, from| !truth.is_cut(from, to, length));
    side.retain(|other| senders.binary_search(other).is_ok());
    side
}

/// Returns a number for each host, which is the same for all hosts of a side.
pub(super) fn all(length: Duration, truth: &Truth) -> Vec<usize> {
    let mut sides: Vec<Option<usize>> = vec![None; truth.hosts()];
    while let Some(first) = sides.iter().position(Option::is_none) {
        for host in side_of(first, length, truth) {
            if let Some(side) = sides.get_mut(host) {
                *side = Some(first);
            }
        }
    }
    sides.into_iter().flatten().collect()
}

/// Returns the hosts that `first` has a path to, itself included, in rising order.
fn reached(first: usize, hosts: usize, has_link: impl Fn(usize, usize) -> bool) -> Vec<usize> {
    let mut rest: Vec<usize> = (0..hosts).filter(|host| *host != first).collect();
    let (mut open, mut reached) = (vec![first], Vec::new());
    while let Some(host) = open.pop() {
        open.extend(rest.extract_if(.., |other| has_link(host, *other)));
        reached.push(host);
    }
    reached.sort_unstable();
    reached
}

#[cfg(test)]
mod tests {
    use phi_core::Timestamp;

    use super::*;
    use crate::ident::NodeId;

    #[test]
    fn a_side_needs_paths_in_both_directions() {
        let mut truth = Truth::new(&[1, 2, 3].map(NodeId::from_bits), Timestamp::ORIGIN);
        truth.cut(2, 0, true);
        assert_eq!(all(Duration::ZERO, &truth), [0, 0, 0], "there is a path through host 1");
        truth.cut(2, 1, true);
        assert_eq!(all(Duration::ZERO, &truth), [0, 0, 2]);
        assert_eq!(all(Duration::from_secs(1), &truth), [0, 0, 0], "the cuts are too young");
    }
}
