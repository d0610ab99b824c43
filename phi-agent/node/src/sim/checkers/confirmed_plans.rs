//! Which members must know the plans of an agent that has stopped.
//!
//! A plan that a member has confirmed binds that member. It also binds each one that the member
//! reaches within 30 s, while it still runs.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::sim::history::{Plan, ProgramFact, Stop};
use crate::sim::truth::Truth;

/// A link to the member that has confirmed must begin to work within this time.
const REACHED_WITHIN: Duration = Duration::from_secs(30);
/// The time in which news crosses the links that have worked all along.
const NEWS_WITHIN: Duration = Duration::from_secs(3);

/// The last confirmed stop of each host.
#[derive(Debug, Default)]
pub(super) struct ConfirmedPlans(BTreeMap<usize, ConfirmedStop>);

#[derive(Debug)]
struct ConfirmedStop {
    at: Timestamp,
    owner: Session,
    confirmer: Session,
    plans: Vec<Plan>,
    /// The last process of each host that must know the plans.
    bound: BTreeMap<usize, Session>,
    /// Once all members know the plans, no new process can learn an older record from any of them.
    binds_all: bool,
}

/// One process of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Session {
    host: usize,
    number: u32,
}

impl Session {
    fn last_of(host: usize, truth: &Truth) -> Self {
        Self { host, number: truth.fact(host).map_or(0, |fact| fact.sessions) }
    }

    fn is_last(self, truth: &Truth) -> bool {
        self == Self::last_of(self.host, truth)
    }
}

impl ConfirmedPlans {
    pub(super) fn on_stop(&mut self, stop: Stop<'_>, truth: &Truth) {
        let Some(confirmer) = stop.confirmed_by else { return };
        let confirmer = Session::last_of(confirmer, truth);
        let confirmed = ConfirmedStop {
            at: truth.now,
            owner: Session::last_of(stop.host, truth),
            confirmer,
            plans: stop.plans.to_vec(),
            bound: [(confirmer.host, confirmer)].into(),
            binds_all: false,
        };
        self.0.insert(stop.host, confirmed);
    }

    /// Ends the plan of a program if it no longer holds.
    pub(super) fn on_program(&mut self, fact: ProgramFact) {
        let plan = self.0.get_mut(&fact.host).and_then(|stop| stop.plans.get_mut(fact.number));
        if let Some(plan) = plan.filter(|plan| **plan != fact.plan) {
            *plan = Plan::None;
        }
    }

    /// Binds the members whose link to a confirmer has worked for `calm_for`.
    pub(super) fn on_tick(&mut self, calm_for: Duration, truth: &Truth) {
        for stop in self.0.values_mut() {
            let confirmer = stop.confirmer.host;
            let is_passed_on = truth.has_lasted(stop.at, NEWS_WITHIN)
                && !truth.has_lasted(stop.at, REACHED_WITHIN + calm_for)
                && stop.confirmer.is_last(truth)
                && truth.is_calm(confirmer, calm_for);
            if !is_passed_on {
                continue;
            }
            let mut others = (0..truth.hosts()).filter(|other| *other != stop.owner.host);
            let is_reached = |other: &usize| {
                truth.is_calm(*other, calm_for) && truth.can_meet(confirmer, *other, calm_for)
            };
            for other in others.clone().filter(is_reached) {
                stop.bound.insert(other, Session::last_of(other, truth));
            }
            stop.binds_all |= others.all(|other| stop.has_bound(other, truth));
        }
    }

    /// Returns the plan for the program `number` on `host` that `observer` must know.
    pub(super) fn binding(
        &self,
        observer: usize,
        (host, number): (usize, usize),
        truth: &Truth,
    ) -> Plan {
        // The return of an agent ends the maintenance of its host, before the next fact says so.
        let stop = self.0.get(&host).filter(|stop| stop.owner.is_last(truth));
        let stop = stop.filter(|stop| stop.binds_all || stop.has_bound(observer, truth));
        stop.and_then(|stop| stop.plans.get(number).copied()).unwrap_or_default()
    }
}

impl ConfirmedStop {
    fn has_bound(&self, host: usize, truth: &Truth) -> bool {
        self.bound.get(&host).is_some_and(|session| session.is_last(truth))
    }
}
