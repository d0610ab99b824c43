//! A member as the users of a `Cluster` see it, and the events about it.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::ident::{Name, NodeId};
use crate::wire::{Labels, Values};

/// A member of the cluster at one moment. It is cheap to clone, and holds no lock.
#[derive(Clone, PartialEq, Eq)]
pub struct Member(pub(crate) Arc<Details>);

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Details {
    pub(crate) id: NodeId,
    pub(crate) start: u64,
    pub(super) is_self: bool,
    pub(crate) name: Name,
    pub(crate) addr: SocketAddr,
    pub(crate) labels: Labels,
    pub(crate) values: Values,
    /// The services that are up.
    pub(crate) services: Vec<Name>,
}

impl Member {
    /// Returns its name. Two members can have the same name, for example while one replaces the
    /// other. So use [`id`](Self::id) as the key of a map.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.name.as_str()
    }

    /// Returns its unique id. Without a state directory, each start has a new one.
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.0.id
    }

    /// Returns the UDP address of its node. Publish the addresses of your own servers as values.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.0.addr
    }

    /// Returns whether it is the local member.
    #[must_use]
    pub fn is_self(&self) -> bool {
        self.0.is_self
    }

    /// Returns the value that it publishes under `key`.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.values().find(|it| it.0 == key).map(|it| it.1)
    }

    /// Returns all its keys and values, in the order of the keys.
    pub fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.values.iter()
    }

    /// Returns the value of its label `key`.
    #[must_use]
    pub fn label(&self, key: &str) -> Option<&str> {
        self.0.labels.get(key)
    }

    /// Returns whether it has a service of this name that is up. See
    /// [`Cluster::beat`](crate::Cluster::beat).
    #[must_use]
    pub fn is_serving(&self, service: &str) -> bool {
        self.0.services.iter().any(|it| it.as_str() == service)
    }

    /// Returns what tells it from all other members, and from its own other starts.
    pub(crate) fn key(&self) -> (NodeId, u64) {
        (self.0.id, self.0.start)
    }

    pub(crate) fn with_values(&self, values: &Values) -> Self {
        Self(Arc::new(Details { values: values.clone(), ..Details::clone(&self.0) }))
    }
}

impl fmt::Debug for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Member")
            .field("name", &self.name())
            .field("id", &format_args!("{}", self.id()))
            .field("addr", &self.addr())
            .field("values", &self.values().collect::<Vec<_>>())
            .field("services", &self.0.services.iter().map(Name::as_str).collect::<Vec<_>>())
            .finish_non_exhaustive()
    }
}

/// A change of the list of members.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "a reader must handle all of them to keep its list")]
pub enum Event {
    /// The member is in the list now. It is new, has restarted, or is back after it was down.
    Joined(Member),
    /// Its values, labels, services or address have changed.
    Changed(Member),
    /// It left gracefully, and is not in the list any more.
    Left(Member),
    /// It has crashed or is cut off, and is not in the list any more.
    Down(Member),
}

impl Event {
    /// Returns the member after the change, or as it was last seen.
    #[must_use]
    pub const fn member(&self) -> &Member {
        match self {
            Self::Joined(it) | Self::Changed(it) | Self::Left(it) | Self::Down(it) => it,
        }
    }
}
