//! What the agent knows at one moment, reduced to what the record needs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::{Name, NodeId};
use phi_node::internal::driver::{Figures, News, Stale};
use phi_node::internal::proto::{Change, Liveness, Standing};
use phi_node::internal::services::{ServiceObservation, ServiceReason, ServiceState};
use phi_node::internal::wire::{Cause, Span};

use crate::diagnosis::words;
use crate::views::change::WhyView;
use crate::views::services::ServiceView;

/// The verdicts of a partition, and the returns after it, take this many intervals to arrive.
const SETTLING_INTERVALS: u32 = 10;

/// A host, or a service on it. The record goes by names, so a reinstalled host ends its outage.
pub(super) type Subject = (Name, Option<Name>);

#[derive(Clone, Debug)]
pub(super) struct Look {
    pub(super) own: Name,
    /// Whether the agent has a majority, and has caught up with it.
    pub(super) has_sight: bool,
    /// For how long the agent was stalled just before.
    pub(super) stall: Duration,
    /// The silence after which a host counts as lost.
    pub(super) patience: Duration,
    /// How long the view needs to settle after a start, a partition or the return of a host.
    pub(super) settling: Duration,
    /// Subjects on other hosts are left out if they are fine, because there can be thousands.
    pub(super) states: BTreeMap<Subject, SubjectState>,
}

#[derive(Clone, Debug)]
pub(super) enum SubjectState {
    /// It is up, has ended as planned, or has left.
    Fine,
    /// That begins no outage, and ends none.
    Unknown,
    Out(Trouble),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Trouble {
    /// How long it has lasted, and whether it may be older.
    pub(super) age: Duration,
    pub(super) is_bound: bool,
    pub(super) is_planned: bool,
    pub(super) reach: Reach,
    pub(super) reason: String,
    pub(super) why: String,
}

/// What the absence of an agent says about its services.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Reach {
    #[default]
    Unclear,
    /// The host answers, so a service that is down has a cause of its own.
    OnlyAgent,
    /// The host gives no sign of life, so its services count as lost without further evidence.
    WholeHost,
}

/// What the events since the last look have shown. The next look may come too late to see it.
#[derive(Debug, Default)]
pub(super) struct Glimpses {
    stall: Duration,
    troubles: BTreeMap<(NodeId, Subject), Trouble>,
}

impl Glimpses {
    pub(super) fn is_empty(&self) -> bool {
        self.troubles.is_empty()
    }

    pub(super) fn add(&mut self, news: &News) {
        let (id, subject, state) = match news {
            News::Member(event) if let Change::Stalled(length) = event.change => {
                self.stall += length;
                return;
            }
            News::Member(event) if event.change == Change::State => {
                let state = of_host(event.liveness, event.cause.as_ref(), event.before);
                (event.id, (event.name.clone(), None), state)
            }
            News::Service(event) => {
                let service = &event.service;
                (service.id, subject_of(service), of_service(service, event.at))
            }
            News::Member(_) | News::Labels(_) | News::Current(_) | _ => return,
        };
        if let SubjectState::Out(trouble) = state {
            self.troubles.entry((id, subject)).or_insert(trouble);
        }
    }
}

impl Look {
    pub(super) fn new(figures: &Figures, glimpses: Glimpses) -> Self {
        let (seen, own) = (&figures.seen, &figures.seen.node);
        let myself = own.as_member(seen.as_of);
        let all = || seen.members.iter().chain([&myself]);
        let present = all().filter(|member| member.liveness.is_present());
        let present: BTreeSet<&Name> = present.map(|member| &member.name).collect();
        // A namesake that runs has taken the place of one that is gone.
        let recorded = all()
            .filter(|member| member.liveness.is_present() || !present.contains(&member.name))
            .filter(|member| !member.labels.is_ephemeral());
        let ids: BTreeSet<NodeId> = recorded.clone().map(|member| member.id).collect();

        let mut states = BTreeMap::new();
        states.extend(
            own.detail
                .not_met
                .iter()
                .map(|(name, _)| ((name.clone(), None), SubjectState::Unknown)),
        );
        for member in recorded {
            let state = of_host(member.liveness, member.cause.as_ref(), member.lasted);
            if !matches!(state, SubjectState::Fine) {
                states.insert((member.name.clone(), None), state);
            }
        }
        for service in figures.services.iter().filter(|service| ids.contains(&service.id)) {
            let state = of_service(service, seen.as_of);
            if service.id == myself.id || !matches!(state, SubjectState::Fine) {
                states.insert(subject_of(service), state);
            }
        }
        for ((id, subject), trouble) in glimpses.troubles {
            if ids.contains(&id) && !matches!(states.get(&subject), Some(SubjectState::Out(_))) {
                states.insert(subject, SubjectState::Out(trouble));
            }
        }
        let is_connected = own.standing == Standing::Connected;
        Self {
            has_sight: is_connected
                && own.majority.is_held()
                && own.detail.stale != Some(Stale::Starting),
            stall: glimpses.stall,
            patience: myself.detail.usual_patience,
            settling: myself.detail.usual_patience
                + SETTLING_INTERVALS * own.config.identity.interval.get(),
            own: myself.name.clone(),
            states,
        }
    }
}

fn subject_of(service: &ServiceObservation) -> Subject {
    (service.member.clone(), Some(service.name.clone()))
}

fn of_host(liveness: Liveness, cause: Option<&Cause>, lasted: Duration) -> SubjectState {
    match liveness {
        Liveness::Up | Liveness::Left => return SubjectState::Fine,
        Liveness::Suspect => return SubjectState::Unknown,
        Liveness::Away | Liveness::Down => {}
    }
    let Some(why) = WhyView::of(liveness, cause, false) else {
        let (reason, why) = ("away".to_owned(), "its agent had announced a stop".to_owned());
        return SubjectState::Out(Trouble {
            age: lasted,
            is_planned: true,
            reason,
            why,
            ..Trouble::default()
        });
    };
    let is_missing = cause.is_some_and(Cause::is_missing);
    // The outage began with the silence, not with the verdict.
    let silence = cause.filter(|_| !is_missing).and_then(|cause| cause.silent);
    let reach = match (liveness, cause) {
        _ if why.host_answers => Reach::OnlyAgent,
        (Liveness::Down, Some(_)) => Reach::WholeHost,
        // A host that is missing may still run, with only its agent stopped.
        _ => Reach::Unclear,
    };
    SubjectState::Out(Trouble {
        age: lasted.saturating_add(silence.map_or_default(Span::get)),
        is_bound: is_missing,
        is_planned: false,
        reach,
        why: if is_missing { MISSING } else { words::reason(&why) }.to_owned(),
        reason: why.reason.unwrap_or_default(),
    })
}

const MISSING: &str = "missing after other hosts restarted, as after a power cut";

fn of_service(service: &ServiceObservation, now: Timestamp) -> SubjectState {
    let is_gone = matches!(service.reason, ServiceReason::AgentLeft | ServiceReason::Removed);
    if is_gone || matches!(service.state, ServiceState::Up | ServiceState::Ended) {
        return SubjectState::Fine;
    }
    if service.state != ServiceState::Down && service.reason != ServiceReason::Maintenance {
        return SubjectState::Unknown;
    }
    SubjectState::Out(Trouble {
        age: now - service.since,
        is_bound: service.detail.since_is_bound,
        is_planned: service.maintenance,
        reach: Reach::Unclear,
        // Serde has the spelling of the API.
        reason: serde_json::json!(service.reason).as_str().unwrap_or_default().to_owned(),
        why: ServiceView::new(service, now).story(),
    })
}
