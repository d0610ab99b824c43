//! Decides which member is asked for its table next, and when. One pull is in flight at a time.
//!
//! A *pull* is such a request for the table of members. While a cluster forms, the table of `web1`
//! differs from its neighbours' all the time. A pull that brings new members is worth repeating
//! soon. But each answer also has entries that `web1` knows already, which are wasted traffic. So
//! the pause after a pull grows with that waste (η is the heartbeat interval):
//!
//! ```text
//! pause after a pull with news = 0.001 η · (1 + entries that were known)
//! … and after n without news   = 0.01 η · (1 + entries that were known) · 2ⁿ ≤ 8 η
//! ```
//!
//! Useless entries thus cost about the same traffic in a cluster of any size. Without the pause
//! after a pull with news, the simulator's scenario `form-320` takes twice as long.

use std::collections::VecDeque;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::table::digest::Parts;
use crate::proto::timing;

/// The most members that wait to be asked. Pulls go out one at a time, so a long queue would only
/// hold outdated requests. Dropping one loses nothing, because a lasting difference between two
/// tables shows again in the hashes that heartbeats carry.
const WAITING_MAX: usize = 8;

/// How often the pause doubles after pulls without news. Without a limit, the factor would
/// overflow.
const DOUBLINGS_MAX: u32 = 6;

/// The pulls of one node.
#[derive(Debug, Default)]
pub(crate) struct Pulls {
    /// Each member comes with the parts that are wanted even if their hashes are equal.
    waiting: VecDeque<(NodeId, Parts)>,
    last: Option<Pull>,
    /// Pulls in a row that brought no news.
    fruitless: u32,
}

#[derive(Clone, Copy, Debug)]
struct Pull {
    from: NodeId,
    /// When the first page of the answer came. Until then, it is the time at which the pull times
    /// out.
    end: Timestamp,
    /// The entries of the answer that were no news.
    known: u32,
}

impl Pulls {
    /// Lets `id` be asked when its turn comes. The member that has waited longest makes room.
    pub(crate) fn request(&mut self, id: NodeId, parts: Parts) {
        if let Some((_, wanted)) = self.waiting.iter_mut().find(|(other, _)| *other == id) {
            *wanted |= parts;
            return;
        }
        if self.waiting.len() >= WAITING_MAX {
            self.waiting.pop_front();
        }
        self.waiting.push_back((id, parts));
    }

    /// Returns when the next pull is due, if one is wanted.
    pub(crate) fn due_at(&self, interval: Duration) -> Option<Timestamp> {
        self.waiting.front()?;
        let Some(last) = self.last else { return Some(Timestamp::ORIGIN) };
        let longest = timing::PULL_PAUSE_MAX.of(interval);
        let per_entry = match self.fruitless {
            0 => timing::PULL_PAUSE.of(interval),
            doublings => timing::PULL_BACKOFF.of(interval) * (1 << doublings),
        };
        let pause = per_entry.saturating_mul(last.known.saturating_add(1));
        Some(last.end + pause.min(longest))
    }

    /// Removes and returns the next member to ask.
    pub(crate) fn pop(&mut self) -> Option<(NodeId, Parts)> {
        self.waiting.pop_front()
    }

    /// Records a pull from `id` that is given up at `timeout`.
    pub(crate) fn begin(&mut self, id: NodeId, timeout: Timestamp) {
        self.fruitless = (self.fruitless + 1).min(DOUBLINGS_MAX);
        self.last = Some(Pull { from: id, end: timeout, known: 0 });
    }

    /// Records a page of `id` with so many entries that were news, and that were known.
    pub(crate) fn on_page(&mut self, id: NodeId, (news, known): (u32, u32), now: Timestamp) {
        let Some(last) = self.last.as_mut().filter(|last| last.from == id) else { return };
        (last.end, last.known) = (last.end.min(now), last.known.saturating_add(known));
        if news > 0 {
            self.fruitless = 0;
        }
    }

    /// Records that a neighbour has the same table. If no pull was needed since `calm_from`, the
    /// next difference is a new one.
    pub(crate) fn on_agreement(&mut self, calm_from: Timestamp) {
        if self.waiting.is_empty() && self.last.is_none_or(|last| last.end < calm_from) {
            self.fruitless = 0;
        }
    }
}

/// Returns about how long a node pauses after one pull that brought only `known` entries.
pub(crate) fn first_backoff(known: usize, interval: Duration) -> Duration {
    let known = u32::try_from(known).unwrap_or(u32::MAX);
    let per_entry = timing::PULL_BACKOFF.of(interval) * 2;
    per_entry.saturating_mul(known).min(timing::PULL_PAUSE_MAX.of(interval))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::ORIGIN;

    /// Pulls from `id`, which answers at once. Returns the pause after it (ms).
    fn pull(pulls: &mut Pulls, id: u128, entries: (u32, u32)) -> u64 {
        let id = NodeId::from_bits(id);
        pulls.request(id, 0);
        pulls.pop().expect("requested");
        pulls.begin(id, Timestamp::MAX);
        pulls.request(id, 0);
        let due = |pulls: &Pulls| pulls.due_at(Duration::from_secs(1)).expect("requested");
        assert_eq!(due(pulls), Timestamp::MAX, "one is in flight");
        pulls.on_page(id, entries, NOW);
        let pause = due(pulls).as_nanos() / 1_000_000;
        pulls.pop();
        pause
    }

    #[test]
    fn pulls_back_off_until_they_bring_news() {
        let mut pulls = Pulls::default();
        let entries = [(50, 0), (1, 99), (0, 99), (0, 99), (0, 99), (0, 99), (1, 0)];
        let pauses = entries.map(|entries| pull(&mut pulls, 1, entries));
        assert_eq!(pauses, [1, 100, 2_000, 4_000, 8_000, 8_000, 1]);
    }
}
