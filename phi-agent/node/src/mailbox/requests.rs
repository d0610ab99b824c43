//! What the user wants its member to publish. Each request is checked here, so that the caller gets
//! its answer without waiting for the node.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::time::Duration;

use crate::engine::{Conditions, Input};
use crate::error::Error;
use crate::ident::{Name, NodeId};
use crate::proto::Leave;
use crate::services::{Beat, EVERY, ServiceReason};
use crate::wire::service::SERVICES_MAX;
use crate::wire::values::{Excess, KEYS_MAX, VALUE_BYTES_MAX};
use crate::wire::{Values, record};

/// The owner of all services. No other user can reach the node.
const UID: u32 = 0;

/// Legal seeds, as text. Only the drivers know what it means.
pub(crate) type Seeds = BTreeSet<String>;

#[derive(Debug)]
pub(crate) struct Requests {
    values: Values,
    services: BTreeSet<Name>,
    /// The last seeds of `Cluster::set_seeds`.
    seeds: Option<Seeds>,
    conditions: Conditions,
    is_leaving: bool,
    new: New,
}

/// What the node has not got yet. A later request replaces an earlier one, so nothing piles up.
#[derive(Debug, Default)]
pub(super) struct New {
    values: Option<Values>,
    /// The interval of each service with a heartbeat, or `None` if it was removed.
    beats: BTreeMap<Name, Option<Duration>>,
    seeds: Option<Seeds>,
    /// Only absent members get in here, so it is no larger than the table.
    forgotten: BTreeSet<NodeId>,
    forget_after: Option<Duration>,
    conditions: Option<Conditions>,
    leaves: bool,
}

impl Requests {
    pub(super) fn new(
        values: Values,
        forget_after: Option<Duration>,
        conditions: Conditions,
    ) -> Self {
        let new = New {
            values: Some(values.clone()),
            forget_after,
            conditions: Some(conditions.clone()),
            ..New::default()
        };
        Self { values, services: BTreeSet::new(), seeds: None, conditions, is_leaving: false, new }
    }

    pub(super) const fn values(&self) -> &Values {
        &self.values
    }

    pub(super) const fn is_leaving(&self) -> bool {
        self.is_leaving
    }

    /// Returns whether the node has not got the newest seeds yet.
    pub(super) const fn has_new_seeds(&self) -> bool {
        self.new.seeds.is_some()
    }

    pub(super) fn take(&mut self) -> New {
        std::mem::take(&mut self.new)
    }

    /// Makes all changes or none. An error names `method`.
    pub(crate) fn update(&mut self, method: &str, changes: &[Change<'_>]) -> Result<(), Error> {
        let values = changed(method, &self.values, changes)?;
        check_room((method, last_key(changes)), &values, self.services.iter())?;
        // Programs set the same value again and again. That must not cost a record.
        if values != self.values {
            self.new.values = Some(values.clone());
            self.values = values;
        }
        Ok(())
    }

    pub(crate) fn beat(&mut self, service: &str, every: Duration) -> Result<(), Error> {
        const METHOD: &str = "Cluster::beat";
        let name: Name = service.parse().map_err(|it| Error::invalid(METHOD, service, it))?;
        if !EVERY.contains(&every) {
            return Err(Error::invalid(METHOD, &format!("{every:?}"), "use 10 ms to 32 days"));
        }
        if !self.services.contains(&name) {
            if self.services.len() >= SERVICES_MAX {
                let problem = format_args!(
                    "a member can have {SERVICES_MAX} services; call `Cluster::remove_service`"
                );
                return Err(no_room((METHOD, service), problem));
            }
            check_room((METHOD, service), &self.values, self.services.iter().chain([&name]))?;
            self.services.insert(name.clone());
        }
        self.new.beats.insert(name, Some(every));
        Ok(())
    }

    pub(crate) fn remove_service(&mut self, service: &str) {
        let known = service.parse().ok().and_then(|name: Name| self.services.take(&name));
        self.new.beats.extend(known.map(|name| (name, None)));
    }

    /// Replaces the seeds. Returns whether they differ from the last ones.
    pub(super) fn set_seeds(&mut self, seeds: Seeds) -> bool {
        // Programs repeat the list of their orchestrator. That must not restart the look-ups.
        if self.seeds.as_ref() == Some(&seeds) {
            return false;
        }
        self.new.seeds = Some(seeds.clone());
        self.seeds = Some(seeds);
        true
    }

    pub(crate) fn set_quorum(&mut self, quorum: NonZeroUsize) {
        // Programs repeat the size that their orchestrator reports. That must not cost a count.
        if self.conditions.quorum.replace(quorum) != Some(quorum) {
            self.new.conditions = Some(self.conditions.clone());
        }
    }

    pub(super) fn forget(&mut self, id: NodeId) {
        self.new.forgotten.insert(id);
    }

    pub(crate) const fn leave(&mut self) {
        self.is_leaving = true;
        self.new.leaves = true;
    }
}

impl New {
    /// Passes the requests to the core. Removals make room first, and the graceful leave comes
    /// last. Returns the seeds that the driver must look up, if they have changed.
    pub(super) fn tell(self, mut tell: impl FnMut(Input<'_>)) -> Option<Seeds> {
        // This comes before any input that could report a join with the old seeds.
        if let Some(seeds) = &self.seeds {
            tell(Input::NewSeeds { has_any: !seeds.is_empty() });
        }
        if let Some(time) = self.forget_after {
            tell(Input::ForgetAfter(time));
        }
        if let Some(conditions) = &self.conditions {
            tell(Input::TenureNeeds(conditions));
        }
        for id in self.forgotten {
            tell(Input::Forget(id));
        }
        for (name, _) in self.beats.iter().filter(|(_, every)| every.is_none()) {
            tell(Input::Remove { name, uid: UID });
        }
        if let Some(values) = &self.values {
            tell(Input::Values(values));
        }
        for (name, every) in self.beats.into_iter().filter(|(_, every)| every.is_some()) {
            let beat = Beat { every, ..Beat::own(name, UID, ServiceReason::Alive) };
            tell(Input::Beat { beat: &beat, runs: |_| true });
        }
        if self.leaves {
            tell(Input::Leave(Leave::Permanent));
        }
        self.seeds
    }
}

/// A key with its new value, or with `None` if it is removed.
pub(crate) type Change<'a> = (&'a str, Option<&'a str>);

/// Returns the key that an error names: the last one that gets a value.
fn last_key<'a>(changes: &[Change<'a>]) -> &'a str {
    changes.iter().rfind(|(_, value)| value.is_some()).map_or("", |(key, _)| key)
}

/// Returns `values` after the changes. Only the result must fit. An error names `method`.
pub(crate) fn changed(
    method: &str,
    values: &Values,
    changes: &[Change<'_>],
) -> Result<Values, Error> {
    let mut all: BTreeMap<&str, &str> = values.iter().collect();
    for &(key, value) in changes {
        match value {
            Some(value) => all.insert(key, value),
            None => all.remove(key),
        };
    }
    Values::new(all).map_err(|excess| {
        let problem = match excess {
            Excess::Keys => format!("a member can publish {KEYS_MAX} keys; remove or combine some"),
            Excess::Bytes(bytes) => format!(
                "keys and values would have {bytes} bytes, but a member can publish \
                 {VALUE_BYTES_MAX}; shorten or remove some"
            ),
        };
        no_room((method, last_key(changes)), problem)
    })
}

fn check_room<'a>(
    call: (&str, &str),
    values: &Values,
    services: impl Iterator<Item = &'a Name>,
) -> Result<(), Error> {
    match record::overflow(values, services) {
        0 => Ok(()),
        bytes => Err(no_room(
            call,
            format_args!(
                "values and services share one record, which would be {bytes} bytes too long; \
                 shorten or remove some of either"
            ),
        )),
    }
}

fn no_room((method, name): (&str, &str), problem: impl std::fmt::Display) -> Error {
    // The key itself may be what is too long.
    Error::NoRoom(format!("`{method}` has no room for {:?}: {problem}", format!("{name:.64}")))
}
