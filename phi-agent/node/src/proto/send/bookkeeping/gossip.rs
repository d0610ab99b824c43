//! Keeps the rumors that this node is still spreading.
//!
//! `web1` tells its neighbours at once that `db1` is down, but any of those datagrams can be lost.
//! So it also *piggybacks* this piece of news, a *rumor*, on the next few messages that it sends
//! anyway, such as heartbeats and probes.
//!
//! Only the newest rumor of each topic is kept, so the size is bounded by that of the table of
//! members.

use std::collections::{BTreeMap, BTreeSet};

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::wire::{Rumor, Rumors, fit_rumors};

/// On how many messages a rumor is piggybacked, to make up for lost datagrams.
///
/// Under heavy packet loss, probes can use these up before each neighbour has the rumor. More
/// piggybacks shorten only the slowest runs of the simulator's scenario `host-death-32-loss-40`,
/// and not its median.
const PIGGYBACKS_PER_RUMOR: u8 = 8;

/// The bytes for rumors on a heartbeat or another message. With many more, the message itself would
/// not fit into the datagram.
const PIGGYBACK_BYTES: usize = 900;

/// This node announces each new member to its neighbours, except to those that have reported it
/// themselves. This is the most such reporters that it notes for one new member. A node has few
/// neighbours, so a longer list would save nothing.
const SOURCES_MAX: usize = 8;

/// What a rumor is about. A newer rumor replaces an older one with the same topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    Presence(NodeId),
    // A receiver must know why before it hears that a member is down.
    Cause(NodeId),
    State(NodeId),
    Claim(NodeId),
    Notice(NodeId),
}

#[derive(Clone, Debug)]
struct Piggybacked {
    rumor: Rumor,
    piggybacks: u8,
    until: Timestamp,
}

/// A rumor for the neighbours, and the members that it came from.
#[derive(Clone, Debug)]
pub(crate) struct News {
    pub(crate) rumor: Rumor,
    pub(crate) sources: Vec<NodeId>,
}

/// All rumors on their way.
#[derive(Clone, Debug, Default)]
pub(crate) struct Broadcasts {
    piggybacked: BTreeMap<Topic, Piggybacked>,
    /// The topics in `piggybacked`, by how often they were piggybacked.
    order: BTreeSet<(u8, Topic)>,
    /// The news that is sent at the end of the current input.
    now: Vec<News>,
    /// New members that are announced together, each with the members that know it already.
    joiners: BTreeMap<NodeId, Vec<NodeId>>,
    /// The next announcement waits until then.
    announce_from: Timestamp,
}

impl News {
    /// Returns whether member `id` needs this news: it has not sent the news, and is not the member
    /// that the news introduces.
    pub(crate) fn concerns(&self, id: NodeId) -> bool {
        let about = match &self.rumor {
            Rumor::Presence(presence) => Some(presence.id),
            // A member must hear what others say about its state, to be able to answer.
            Rumor::Found { .. }
            | Rumor::Accusation(_)
            | Rumor::Retraction { .. }
            | Rumor::Vouch { .. }
            | Rumor::Notice { .. }
            | Rumor::Forget { .. }
            | Rumor::RelayedVouch(_)
            | Rumor::Lookup(_)
            | Rumor::Cause(_) => None,
        };
        !self.sources.contains(&id) && about != Some(id)
    }
}

impl Broadcasts {
    /// Tells `news` at the end of this input, and piggybacks it until `until`.
    pub(crate) fn tell(&mut self, news: News, until: Timestamp) {
        self.keep_piggybacking(&news.rumor, until);
        self.now.push(news);
    }

    /// Adds `id` to the next announcement. Returns its earliest time, if `id` is the first one in
    /// it.
    pub(crate) fn announce(&mut self, id: NodeId, source: Option<NodeId>) -> Option<Timestamp> {
        let is_first = self.joiners.is_empty();
        self.joiners.insert(id, source.into_iter().collect());
        is_first.then_some(self.announce_from)
    }

    /// Records that `source` needs no announcement of `id`.
    pub(crate) fn on_known(&mut self, id: NodeId, source: NodeId) {
        if let Some(sources) = self.joiners.get_mut(&id).filter(|known| known.len() < SOURCES_MAX) {
            sources.push(source);
        }
    }

    /// Stops repeating what was said about an earlier process of `id`.
    pub(crate) fn on_restart(&mut self, id: NodeId) {
        for topic in [Topic::Cause(id), Topic::State(id), Topic::Claim(id), Topic::Notice(id)] {
            self.remove(topic);
        }
    }

    /// Returns the new members to announce. The next ones wait until `next`.
    pub(crate) fn take_joiners(&mut self, next: Timestamp) -> BTreeMap<NodeId, Vec<NodeId>> {
        if !self.joiners.is_empty() {
            self.announce_from = next;
        }
        std::mem::take(&mut self.joiners)
    }

    /// Whether there is anything to tell now.
    pub(crate) const fn has_news(&self) -> bool {
        !self.now.is_empty()
    }

    /// Removes and returns the news that must be sent now.
    pub(crate) fn take(&mut self) -> Vec<News> {
        std::mem::take(&mut self.now)
    }

    fn keep_piggybacking(&mut self, rumor: &Rumor, until: Timestamp) {
        if let Some(topic) = topic(rumor) {
            self.remove(topic);
            self.insert(topic, Piggybacked { rumor: rumor.clone(), piggybacks: 0, until });
        }
    }

    fn insert(&mut self, topic: Topic, piggybacked: Piggybacked) {
        self.order.insert((piggybacked.piggybacks, topic));
        self.piggybacked.insert(topic, piggybacked);
    }

    fn remove(&mut self, topic: Topic) -> Option<Piggybacked> {
        let piggybacked = self.piggybacked.remove(&topic)?;
        self.order.remove(&(piggybacked.piggybacks, topic));
        Some(piggybacked)
    }

    /// Returns the rumors for one message. Those that were sent least come first.
    pub(crate) fn piggyback(&mut self, now: Timestamp) -> Rumors {
        // Rumors that were sent often enough, or are too old, have reached all members by other
        // ways.
        let (mut fresh, mut old) = (Vec::new(), Vec::new());
        let wanted = self.order.iter().filter_map(|(_, topic)| {
            let piggybacked =
                self.piggybacked.get(topic).filter(|piggybacked| piggybacked.until > now);
            if piggybacked.is_some() { &mut fresh } else { &mut old }.push(*topic);
            piggybacked.map(|piggybacked| &piggybacked.rumor)
        });
        let rumors = fit_rumors(wanted, PIGGYBACK_BYTES);
        for topic in old {
            self.remove(topic);
        }
        // A rumor counts as sent only if it fitted into the message.
        for topic in fresh.into_iter().take(rumors.as_slice().len()) {
            if let Some(piggybacked) = self
                .remove(topic)
                .filter(|piggybacked| piggybacked.piggybacks + 1 < PIGGYBACKS_PER_RUMOR)
            {
                self.insert(
                    topic,
                    Piggybacked { piggybacks: piggybacked.piggybacks + 1, ..piggybacked },
                );
            }
        }
        rumors
    }
}

/// Returns what a rumor is about. `None` means that it is sent once, only to members that it
/// concerns.
fn topic(rumor: &Rumor) -> Option<Topic> {
    match rumor {
        // A joining node contacts all members by itself. One that has moved or expired does not.
        Rumor::Presence(member) => {
            let has_moved = member.placed.refutation > 0;
            (has_moved || member.has_expired).then_some(Topic::Presence(member.id))
        }
        Rumor::Found { id, .. } | Rumor::Forget { id, .. } => Some(Topic::State(*id)),
        Rumor::Accusation(accusation) => Some(Topic::Claim(accusation.subject)),
        Rumor::Retraction { subject, .. } => Some(Topic::Claim(*subject)),
        Rumor::Notice { id, .. } => Some(Topic::Notice(*id)),
        Rumor::Cause(cause) => Some(Topic::Cause(cause.subject)),
        Rumor::Vouch { .. } | Rumor::RelayedVouch(_) | Rumor::Lookup(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ident::Incarnation;
    use crate::wire::WireState;

    fn found(id: u32, start: u64) -> News {
        let (id, incarnation) = (NodeId::from_bits(id.into()), Incarnation::of_start(start));
        News {
            rumor: Rumor::Found { id, incarnation, wire_state: WireState::Down },
            sources: Vec::new(),
        }
    }

    fn at(nanos: u64) -> Timestamp {
        Timestamp::from_nanos(nanos)
    }

    /// Goal: the newest rumor of a topic is piggybacked eight times, and not after its time.
    #[test]
    fn the_newest_is_piggybacked_eight_times() {
        let mut gossip = Broadcasts::default();
        gossip.tell(found(1, 1), at(100));
        gossip.tell(found(1, 2), at(100));
        assert_eq!(gossip.take().len(), 2);
        assert_eq!(gossip.piggyback(at(1)).as_slice(), [found(1, 2).rumor]);
        let piggybacks = (0..20).filter(|_| !gossip.piggyback(at(2)).as_slice().is_empty()).count();
        assert_eq!(piggybacks, 7);
        gossip.tell(found(1, 3), at(100));
        assert!(gossip.piggyback(at(100)).as_slice().is_empty(), "too old");
    }

    /// Goal: rumors that do not fit into one message take turns.
    #[test]
    fn rumors_take_turns() {
        let mut gossip = Broadcasts::default();
        (0..200).for_each(|id| gossip.tell(found(id, 1), at(100)));
        let mut reported = BTreeSet::new();
        for _ in 0..6 {
            reported.extend(
                gossip.piggyback(at(1)).as_slice().iter().map(|rumor| format!("{rumor:?}")),
            );
        }
        assert_eq!(reported.len(), 200);
    }
}
