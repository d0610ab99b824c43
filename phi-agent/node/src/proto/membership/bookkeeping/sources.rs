//! Remembers who has reported an unknown member, until a second report or a handshake confirms it.
//!
//! `web2` reports a `db7` that `web1` cannot reach. `web2` could have invented it, so `web1` only
//! keeps the report here, with `web2` as its *source*. If `web3` reports the same process, `db7`
//! exists. The two need not agree on its address, because NAT may give `db7` another port for each
//! of them.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::MembersMax;
use crate::proto::context::Context;
use crate::proto::timing;
use crate::wire::{Presence, Span, WireState};

/// The most reports that wait for a second source. The largest table fits, and a flood of invented
/// members cannot use more memory than that.
const REPORTS_MAX: usize = MembersMax::MAX;

/// How long a report waits for its second source, unless it is repeated. The largest table of
/// members takes five minutes to send, so a shorter wait could end before the second report comes.
const REPORT_KEPT_FOR: Duration = Duration::from_mins(10);

/// The first source of each process.
#[derive(Debug, Default)]
pub(crate) struct Sources {
    by_subject: BTreeMap<NodeId, FirstReport>,
}

/// What one member has reported about a process.
#[derive(Clone, Debug)]
struct FirstReport {
    presence: Box<Presence>,
    source: NodeId,
    /// When the source first reported it.
    since: Timestamp,
    /// When the source last reported it.
    repeated: Timestamp,
}

/// What a report adds to those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    /// No member has reported this process before.
    First,
    /// Only the same member has reported it before.
    Repeated,
    /// Another member, `first`, has reported it before.
    Second { first: NodeId, agreement: Agreement },
}

/// What two sources agree on. A liar may have chosen the rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Agreement {
    /// The member and its process.
    Identity,
    /// The member, its process and its address.
    Address,
    /// All details.
    Full,
}

impl Sources {
    /// Records the report of `source`. Returns what it adds to the earlier reports.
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
        // Dropping all reports is safe, because the true ones will be repeated.
        if self.by_subject.len() >= REPORTS_MAX {
            self.by_subject.clear();
        }
        self.by_subject.insert(id, FirstReport { presence, source, since, repeated: now });
        support
    }

    /// Returns the reported address of `id`, if `source` alone has been reporting that member since
    /// `then`, or for longer.
    pub(crate) fn addr_reported_since(
        &self,
        id: NodeId,
        source: NodeId,
        then: Timestamp,
    ) -> Option<SocketAddr> {
        let reported = self.by_subject.get(&id).filter(|reported| reported.source == source);
        reported.filter(|reported| reported.since <= then).map(|reported| reported.presence.addr)
    }

    /// Returns the live processes that still have only one source, each with that source.
    pub(crate) fn reported_alive<'a>(
        &'a self,
        cx: &Context,
    ) -> impl Iterator<Item = (&'a Presence, NodeId)> + use<'a> {
        // A member that still exists is reported again, because the tables differ.
        let then = cx.now - timing::SETTLING_PERIOD.of(cx.me.interval());
        let recent = self.by_subject.values().filter(move |reported| reported.repeated > then);
        let living = recent.filter(|reported| reported.presence.wire_state == WireState::Alive);
        living.map(|reported| (&*reported.presence, reported.source))
    }

    /// Drops the reports that no member has repeated for long.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.by_subject.retain(|_, reported| now < reported.repeated + REPORT_KEPT_FOR);
    }

    pub(crate) fn len(&self) -> usize {
        self.by_subject.len()
    }

    /// Forgets who reported `id`, because that member has completed a handshake with this node.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.by_subject.remove(&id);
    }
}
