//! Who reported a process that this node has not met.
//!
//! One member could have invented it. If a second one says the same, it is there, even if this node
//! cannot reach it. The two need not agree on its address: NAT may give it a port for each of them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::MembersMax;
use crate::proto::context::Context;
use crate::proto::timing;
use crate::wire::{Presence, Span, WireState};

/// The most processes at a time.
const REPORTED_MAX: usize = MembersMax::MAX;

/// How long a report waits for its second source. The largest table takes five minutes to send.
const KEPT_FOR: Duration = Duration::from_mins(10);

/// The first source of each process.
#[derive(Debug, Default)]
pub(crate) struct Sources {
    by_subject: BTreeMap<NodeId, Word>,
}

/// What one member says about a process.
#[derive(Clone, Debug)]
struct Word {
    presence: Box<Presence>,
    source: NodeId,
    /// When it first said so, …
    since: Timestamp,
    /// … and when last.
    repeated: Timestamp,
}

/// What a report adds to those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// No member has reported this process before.
    First,
    /// The same member has.
    Repeated,
    /// The member `first` has.
    Second { first: NodeId, agreement: Agreement },
}

/// What two sources agree on. A liar may have chosen the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Agreement {
    /// The member and its process.
    Identity,
    /// These, and the address.
    Address,
    /// All details.
    Full,
}

impl Sources {
    /// Records what `source` says.
    pub(crate) fn confirm(
        &mut self,
        presence: &Presence,
        source: NodeId,
        now: Timestamp,
    ) -> Support {
        let Presence { id, session, addr, .. } = *presence;
        let presence =
            Box::new(Presence { lasted: Span::default(), cause: None, ..presence.clone() });
        let reported = self.by_subject.remove(&id);
        let (support, since) = match reported
            .filter(|reported| reported.presence.session == session)
        {
            Some(reported) if reported.source != source => {
                let agreement = if reported.presence == presence {
                    Agreement::Full
                } else if reported.presence.addr == addr {
                    Agreement::Address
                } else {
                    Agreement::Identity
                };
                return Support::Second { first: reported.source, agreement };
            }
            Some(reported) if reported.presence.addr == addr => (Support::Repeated, reported.since),
            Some(_) | None => (Support::First, now),
        };
        // What is true will be told again.
        if self.by_subject.len() >= REPORTED_MAX {
            self.by_subject.clear();
        }
        self.by_subject.insert(id, Word { presence, source, since, repeated: now });
        support
    }

    /// Returns where the process of `id` is that `source` alone has reported since `then`, or for
    /// longer.
    pub(crate) fn place(&self, id: NodeId, source: NodeId, then: Timestamp) -> Option<SocketAddr> {
        let reported = self.by_subject.get(&id).filter(|reported| reported.source == source);
        reported.filter(|reported| reported.since <= then).map(|reported| reported.presence.addr)
    }

    /// Returns the live processes that still have only one source, each with that source.
    pub(crate) fn reported_alive<'a>(
        &'a self,
        cx: &Context,
    ) -> impl Iterator<Item = (&'a Presence, NodeId)> + use<'a> {
        // A member that still exists is reported again, because the tables differ.
        let then = cx.now - timing::SETTLED.of(cx.me.interval());
        let recent = self.by_subject.values().filter(move |reported| reported.repeated > then);
        let living = recent.filter(|reported| reported.presence.wire_state == WireState::Alive);
        living.map(|reported| (&*reported.presence, reported.source))
    }

    /// Drops the reports that no member has repeated for long.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.by_subject.retain(|_, reported| now < reported.repeated + KEPT_FOR);
    }

    pub(crate) fn len(&self) -> usize {
        self.by_subject.len()
    }

    /// Forgets who reported `id`, because this node has met it.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.by_subject.remove(&id);
    }
}
