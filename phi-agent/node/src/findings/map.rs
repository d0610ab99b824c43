//! The members, their labels and their links, by number. All hosts number them alike.

use std::collections::BTreeMap;

use super::finding::{PLACES, Subject, Who};
use crate::ident::Name;
use crate::wire::Labels;

#[derive(Debug, Default)]
pub(super) struct Map {
    pub(super) hosts: Vec<Host>,
    /// Sorted, so the values of one key are next to each other.
    pub(super) groups: Vec<Group>,
}

#[derive(Debug)]
pub(super) struct Host {
    pub(super) who: Who,
    pub(super) groups: Vec<usize>,
}

/// The members that have one label.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) key: Name,
    pub(super) value: String,
    pub(super) size: usize,
    /// The number of the first group with this key.
    pub(super) family: usize,
}

/// What a fault can be blamed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    Host(usize),
    Pair(usize, usize),
    Group(usize),
    Network,
}

/// How a link lies to a scope.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Out,
    In,
    Inside,
}

impl Map {
    /// The hosts must be sorted by id.
    pub(super) fn new(hosts: Vec<(Who, &Labels)>) -> Self {
        let mut members: BTreeMap<(&Name, &str), Vec<usize>> = BTreeMap::new();
        for (host, &(_, labels)) in hosts.iter().enumerate() {
            // The labels of phi say how to treat a member, not what it shares with others.
            for label in labels.iter().filter(|(key, _)| !key.as_str().starts_with("phi.")) {
                members.entry(label).or_default().push(host);
            }
        }
        let host = |(who, _)| Host { who, groups: Vec::new() };
        let mut map = Self { hosts: hosts.into_iter().map(host).collect(), groups: Vec::new() };
        for (group, ((key, value), members)) in members.into_iter().enumerate() {
            let family =
                map.groups.last().filter(|it| it.key == *key).map_or(group, |it| it.family);
            let (key, value) = (key.clone(), value.to_owned());
            map.groups.push(Group { key, value, size: members.len(), family });
            for host in members {
                map.hosts.get_mut(host).into_iter().for_each(|it| it.groups.push(group));
            }
        }
        map
    }

    pub(super) fn groups_of(&self, host: usize) -> &[usize] {
        self.hosts.get(host).map_or(&[], |it| &it.groups)
    }

    /// Returns the group of `host` among the values of one key.
    pub(super) fn group_in(&self, host: usize, family: usize) -> Option<usize> {
        self.groups_of(host).iter().copied().find(|it| self.family(*it) == family)
    }

    pub(super) fn family(&self, group: usize) -> usize {
        self.groups.get(group).map_or(0, |it| it.family)
    }

    pub(super) fn size(&self, group: usize) -> usize {
        self.groups.get(group).map_or(0, |it| it.size)
    }

    /// Returns which kind of place a group is, if any. Smaller kinds have smaller numbers.
    pub(super) fn place(&self, group: usize) -> Option<usize> {
        let key = self.groups.get(group)?.key.as_str();
        PLACES.iter().position(|it| *it == key)
    }

    pub(super) fn has_member(&self, scope: Scope, host: usize) -> bool {
        let is_in = |group| self.groups_of(host).contains(&group);
        match scope {
            Scope::Host(it) => host == it,
            Scope::Pair(a, b) => is_in(a) || is_in(b),
            Scope::Group(group) => is_in(group),
            Scope::Network => true,
        }
    }

    /// Calls `visit` for each scope that could explain a fault between two hosts, or in one.
    pub(super) fn scopes(&self, (from, to): (usize, usize), mut visit: impl FnMut(Scope, Side)) {
        let side = |is_first| if is_first { Side::Out } else { Side::In };
        visit(Scope::Network, Side::Inside);
        if from == to {
            visit(Scope::Host(from), Side::Inside);
        } else {
            visit(Scope::Host(from), Side::Out);
            visit(Scope::Host(to), Side::In);
        }
        // A label of one member is that host, and one of all is the network.
        let is_real = |it: &usize| (2..self.hosts.len()).contains(&self.size(*it));
        let [sources, targets] = [from, to].map(|host| self.groups_of(host));
        for a in sources.iter().copied().filter(is_real) {
            visit(Scope::Group(a), if targets.contains(&a) { Side::Inside } else { Side::Out });
            if let Some(b) = self.group_in(to, self.family(a)).filter(|b| *b != a && is_real(b)) {
                visit(Scope::Pair(a.min(b), a.max(b)), side(a < b));
            }
        }
        for b in targets.iter().copied().filter(|it| is_real(it) && !sources.contains(it)) {
            visit(Scope::Group(b), Side::In);
        }
    }

    /// Returns whether `scope` could explain a fault between two hosts, or in one.
    pub(super) fn covers(&self, scope: Scope, ends: (usize, usize)) -> bool {
        let mut is_found = false;
        if self.has_member(scope, ends.0) || self.has_member(scope, ends.1) {
            self.scopes(ends, |it, _| is_found |= it == scope);
        }
        is_found
    }

    pub(super) fn subject(&self, scope: Scope) -> Option<Subject> {
        let who = |host: usize| self.hosts.get(host).map(|it| it.who.clone());
        let label =
            |group: usize| self.groups.get(group).map(|it| (it.key.clone(), it.value.clone()));
        Some(match scope {
            Scope::Host(host) => Subject::Host(who(host)?),
            Scope::Pair(a, b) => Subject::Pair(label(a)?.0, [label(a)?.1, label(b)?.1]),
            Scope::Group(group) => Subject::Label(label(group)?.0, label(group)?.1),
            Scope::Network => Subject::Network,
        })
    }
}
