//! `GET /v1/members/{name-or-id}/arrivals`: the heartbeats of one member as they arrive.
//!
//! ```text
//! {"event":"listening","node":"db-2","id":"…","observer":"db-1"}
//! {"event":"heartbeat","number":412,"incarnation":{"start":3,"refutation":0},
//!  "interval_ns":1000000000,"mono_ns":"…"}
//! ```
//!
//! Each document is on one line. A heartbeat that arrived twice appears once. Heartbeats appear in
//! the order of their arrival, which may differ from the order of sending. The stream ends when the
//! agent ends, when the member stops gracefully or gets other observers, or when the client reads
//! too slowly. It stays open while the member is down.

use axum::response::Response;
use futures_util::stream;
use phi_core::Timestamp;
use phi_node::ident::{Incarnation, Name};
use phi_node::internal::driver::MemberObservation;
use phi_node::internal::proto::Heard;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use super::json::{self, line};
use super::value::MonoNs;

/// One line of the stream.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ArrivalView {
    /// The first line: the member that all other lines are about.
    Listening {
        /// Its name.
        node: Name,
        /// Its id: 32 hexadecimal digits.
        id: String,
        /// The name of this agent.
        observer: Name,
    },
    /// A heartbeat arrived.
    Heartbeat {
        /// Its number, in the order of sending. Each process of the sender starts again.
        number: u64,
        /// The incarnation of the sender.
        incarnation: Incarnation,
        /// The interval between heartbeats that the sender promises (ns).
        interval_ns: u64,
        /// When the kernel received it.
        mono_ns: MonoNs,
    },
    /// Any other line. Clients must ignore it.
    #[serde(other)]
    Other,
}

/// Returns a response with the heartbeats of `member` from `heard`, for a client with `quota`.
pub(super) fn stream(
    member: &MemberObservation,
    observer: &Name,
    heard: mpsc::Receiver<Heard>,
    quota: impl Send + 'static,
) -> Response {
    let first = ArrivalView::Listening {
        node: member.name.clone(),
        id: member.id.to_string(),
        observer: observer.clone(),
    };
    let heartbeats = stream::unfold(heard, |mut heard| async {
        let heartbeat = heard.recv().await?;
        Some((line(&ArrivalView::from(&heartbeat)), heard))
    });
    json::stream(line(&first), heartbeats, quota)
}

impl From<&Heard> for ArrivalView {
    fn from(heard: &Heard) -> Self {
        let interval = heard.interval.get().as_nanos();
        Self::Heartbeat {
            number: heard.number,
            incarnation: heard.incarnation,
            interval_ns: u64::try_from(interval).unwrap_or(u64::MAX),
            mono_ns: MonoNs(heard.arrived),
        }
    }
}

impl ArrivalView {
    /// Returns when the heartbeat arrived, or `None` for another line.
    #[must_use]
    pub const fn arrived(&self) -> Option<Timestamp> {
        match self {
            Self::Heartbeat { mono_ns, .. } => Some(mono_ns.0),
            Self::Listening { .. } | Self::Other => None,
        }
    }
}
