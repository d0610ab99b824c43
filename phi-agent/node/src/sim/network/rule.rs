//! One fault of the network at work: its ways, its effect and its state.

use std::collections::BTreeMap;
use std::fmt;

use super::burst::BurstState;
use super::effect::Effect;
use super::queue::QueueState;
use crate::sim::place::{HostId, Hosts};

/// An effect on the ways from some hosts to others.
#[derive(Debug)]
pub(in crate::sim) struct Rule {
    pub(in crate::sim) number: usize,
    pub(in crate::sim) ways: Ways,
    pub(in crate::sim) effect: Effect,
    pub(super) bursts: BTreeMap<(HostId, HostId), BurstState>,
    pub(super) queues: BTreeMap<(HostId, HostId), QueueState>,
}

/// Ways from some hosts to others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::sim) enum Ways<T = Hosts> {
    /// From the first hosts to the second.
    OneWay(T, T),
    /// Between the first hosts and the second, in both directions.
    Both(T, T),
    /// Between any two groups. All hosts that are in no group form one more group.
    Between(Vec<T>),
}

impl<T> Ways<T> {
    /// Replaces each set of hosts, in order.
    pub(in crate::sim) fn map<U>(&self, mut change: impl FnMut(&T) -> U) -> Ways<U> {
        match self {
            Self::OneWay(from, to) => Ways::OneWay(change(from), change(to)),
            Self::Both(these, those) => Ways::Both(change(these), change(those)),
            Self::Between(groups) => Ways::Between(groups.iter().map(change).collect()),
        }
    }
}

impl Ways {
    pub(in crate::sim) fn contain(&self, from: HostId, to: HostId) -> bool {
        match self {
            Self::OneWay(these, those) => these.contains(from) && those.contains(to),
            Self::Both(these, those) => {
                these.contains(from) && those.contains(to)
                    || these.contains(to) && those.contains(from)
            }
            Self::Between(groups) => {
                let group = |host| groups.iter().position(|group| group.contains(host));
                group(from) != group(to)
            }
        }
    }
}

impl fmt::Display for Ways {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OneWay(these, those) => write!(f, "{these} → {those}"),
            Self::Both(these, those) => write!(f, "{these} ↔ {those}"),
            Self::Between(groups) => {
                let groups: Vec<String> = groups.iter().map(ToString::to_string).collect();
                write!(f, "[{}]", groups.join(", "))
            }
        }
    }
}

impl Rule {
    pub(in crate::sim) const fn new(number: usize, ways: Ways, effect: Effect) -> Self {
        Self { number, ways, effect, bursts: BTreeMap::new(), queues: BTreeMap::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: each kind of way contains the right pairs, also with hosts that no set names.
    #[test]
    fn ways_have_their_direction() {
        let [a, b, c] = [0, 1, 2].map(HostId);
        let set = |hosts: &[usize]| Hosts::of(hosts.iter().copied());
        let one = Ways::OneWay(set(&[0]), set(&[1]));
        assert!(one.contain(a, b) && !one.contain(b, a) && !one.contain(a, c));
        let both = Ways::Both(set(&[0]), set(&[1]));
        assert!(both.contain(a, b) && both.contain(b, a) && !both.contain(c, a));
        let between = Ways::Between(vec![set(&[0]), set(&[1])]);
        assert!(between.contain(a, b) && between.contain(c, a) && !between.contain(c, c));
    }
}
