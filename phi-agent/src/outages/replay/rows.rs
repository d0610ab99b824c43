//! The rows of an answer. They are only presentation, so nothing here changes a figure.

use std::collections::BTreeMap;
use std::time::Duration;

use phi_node::ident::Name;

use super::track::Episode;
use crate::outages::line::{ACCURACY, State};
use crate::views::outages::{Row, WallTime};
use crate::views::period::Period;

/// The most rows in each list.
const ROWS_MAX: usize = 500;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum List {
    Outages,
    ServiceOutages,
    Unknown,
    Unseen,
}

/// A full list drops its lowest row: the shortest one that has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    is_ongoing: bool,
    length: Duration,
    number: usize,
}

#[derive(Debug)]
pub(super) struct Rows {
    period: Period,
    lists: BTreeMap<List, BTreeMap<Rank, Row>>,
    offered: usize,
}

impl Rows {
    pub(super) const fn new(period: Period) -> Self {
        Self { period, lists: BTreeMap::new(), offered: 0 }
    }

    pub(super) fn add(&mut self, list: List, row: Row) {
        if self.period.touches(row.from, row.until, row.ongoing) {
            self.offer(list, row.ongoing, row.length, || row);
        }
    }

    /// Adds the episode of a whole service.
    pub(super) fn add_of_whole(&mut self, service: &Name, episode: &Episode) {
        self.add_episode(episode, List::ServiceOutages, || Row {
            service: Some(service.clone()),
            ..row(episode)
        });
    }

    /// Adds episodes of a host and of its services. Those that only repeat one of the host go into
    /// its row.
    pub(super) fn add_of_host(&mut self, host: &Name, episodes: &[(Option<Name>, Episode)]) {
        let own = episodes.iter().filter(|(service, _)| service.is_none());
        let mut own: Vec<(&Episode, Vec<&Name>)> = own.map(|(_, own)| (own, Vec::new())).collect();
        for (service, episode) in episodes {
            let Some(service) = service else { continue };
            match own.iter_mut().find(|(of_host, _)| explains(of_host, episode)) {
                Some(_) if episode.status.state == State::Unknown => {}
                Some((_, lost)) => lost.push(service),
                None => self.add_episode(episode, List::Outages, || Row {
                    host: Some(host.clone()),
                    service: Some(service.clone()),
                    ..row(episode)
                }),
            }
        }
        for (episode, lost) in own {
            self.add_episode(episode, List::Outages, || Row {
                host: Some(host.clone()),
                services: lost.into_iter().cloned().collect(),
                ..row(episode)
            });
        }
    }

    /// Returns how many rows have found no room. Call it before [`Self::take`].
    pub(super) fn left_out(&self) -> usize {
        self.offered - self.lists.values().map(BTreeMap::len).sum::<usize>()
    }

    /// Returns a list, the oldest row first.
    pub(super) fn take(&mut self, list: List) -> Vec<Row> {
        let mut rows: Vec<Row> =
            self.lists.remove(&list).unwrap_or_default().into_values().collect();
        rows.sort_by(|a, b| (a.from, &a.host, &a.service).cmp(&(b.from, &b.host, &b.service)));
        rows
    }

    fn add_episode(&mut self, episode: &Episode, outages: List, row: impl FnOnce() -> Row) {
        let list = if episode.status.state == State::Unknown { List::Unknown } else { outages };
        self.offer(list, episode.is_ongoing, episode.length, row);
    }

    /// Makes the `row` only if it has room. A large record has hundreds of thousands.
    fn offer(&mut self, list: List, is_ongoing: bool, length: Duration, row: impl FnOnce() -> Row) {
        self.offered += 1;
        let rank = Rank { is_ongoing, length, number: self.offered };
        let rows = self.lists.entry(list).or_default();
        if rows.len() == ROWS_MAX {
            if rows.first_key_value().is_some_and(|(lowest, _)| rank < *lowest) {
                return;
            }
            rows.pop_first();
        }
        rows.insert(rank, row());
    }
}

/// Returns whether the episode of a service says no more than that of its host.
fn explains(of_host: &Episode, of_service: &Episode) -> bool {
    let (host_state, state) = (of_host.status.state, of_service.status.state);
    if state == State::Unknown {
        return of_host.from <= of_service.from + ACCURACY
            && of_service.until <= of_host.until + ACCURACY;
    }
    let is_near = |one: WallTime, other: WallTime| (one - other).max(other - one) <= ACCURACY;
    (host_state == state || host_state.is_unplanned() && state.is_unplanned())
        && (of_host.count, of_host.is_ongoing) == (of_service.count, of_service.is_ongoing)
        && is_near(of_host.from, of_service.from)
        && is_near(of_host.until, of_service.until)
}

fn row(episode: &Episode) -> Row {
    Row {
        from: episode.from,
        from_is_bound: episode.from_is_bound,
        until: episode.until,
        until_is_bound: episode.until_is_bound,
        ongoing: episode.is_ongoing,
        count: episode.count,
        length: episode.length,
        planned: episode.status.state == State::Planned,
        reason: episode.status.reason.clone(),
        why: episode.status.why.clone(),
        ..Row::default()
    }
}
