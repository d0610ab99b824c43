//! What each member has waited for since another one ended. It explains a late verdict.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use phi_core::Timestamp;

use crate::proto::{Step, WaitReason};
use crate::sim::facts::Phase;
use crate::sim::history::WaitNews;
use crate::sim::truth::Truth;

/// A shorter wait explains nothing, once it is over.
const LENGTH_MIN: Duration = Duration::from_millis(300);
/// The most waits that are kept for one pair of members.
const WAITS_MAX: usize = 8;
/// The most other observers that an explanation names.
const OTHERS_MAX: usize = 2;

#[derive(Debug, Default)]
pub(super) struct WaitLog {
    /// By subject and observer, the oldest first.
    waits: BTreeMap<(usize, usize), Vec<Waited>>,
}

#[derive(Clone, Copy, Debug)]
struct Waited {
    reason: WaitReason,
    from: Timestamp,
    /// [`Timestamp::MAX`] while it lasts.
    until: Timestamp,
}

impl WaitLog {
    pub(super) fn record(&mut self, news: WaitNews, truth: &Truth) {
        let pair = (news.subject, news.observer);
        let waits = self.waits.entry(pair).or_default();
        for wait in waits.iter_mut().filter(|wait| wait.reason.step() == news.step) {
            wait.until = wait.until.min(truth.now);
        }
        let runs = truth.fact(news.subject).is_some_and(|fact| fact.phase == Phase::Running);
        waits.retain(|wait| {
            let is_long = wait.until >= wait.from + LENGTH_MIN;
            wait.until == Timestamp::MAX || is_long && !runs
        });
        if waits.len() >= WAITS_MAX
            && let Some(oldest) = waits.iter().position(|wait| wait.until < Timestamp::MAX)
        {
            waits.remove(oldest);
        }
        if let Some(reason) = news.reason {
            waits.push(Waited { reason, from: truth.now, until: Timestamp::MAX });
        } else if waits.is_empty() {
            self.waits.remove(&pair);
        }
    }

    /// Returns sentences with the waits of `observer`, and of the observers that were the last to
    /// accuse `subject`. Times count from its `end`.
    pub(super) fn explain(
        &self,
        observer: usize,
        subject: usize,
        end: Timestamp,
        truth: &Truth,
    ) -> Vec<String> {
        let waits_of = |host: usize| {
            // The waits of a process that has ended were never closed.
            let running = truth.fact(host).filter(|fact| fact.phase == Phase::Running);
            let started = running.map_or(Timestamp::MAX, |fact| fact.since);
            let waits = self.waits.get(&(subject, host)).into_iter().flatten();
            waits.filter(move |wait| wait.from >= started && wait.until > end)
        };
        let accused_at = |host: usize| {
            let before = waits_of(host).filter(|wait| wait.reason.step() == Step::Accusation);
            before.map(|wait| wait.until).max()
        };
        let mut others: Vec<usize> = (0..truth.hosts()).collect();
        others.retain(|host| *host != observer && accused_at(*host).is_some());
        // A member on the other side of a partition cannot have helped.
        others.sort_by_key(|host| Reverse((truth.is_open(*host, observer), accused_at(*host))));
        others.truncate(OTHERS_MAX);
        let sentence = |host: usize| {
            let waits: Vec<String> = waits_of(host).map(|wait| wait.describe(end)).collect();
            (!waits.is_empty()).then(|| format!("Waits of n{host}: {}", waits.join(", ")))
        };
        std::iter::once(observer).chain(others).filter_map(sentence).collect()
    }
}

impl Waited {
    fn describe(&self, origin: Timestamp) -> String {
        let seconds = |at: Timestamp| (at - origin).as_secs_f64();
        let (reason, from) = (self.reason.as_str(), seconds(self.from));
        match self.until {
            Timestamp::MAX => format!("{reason} since {from:.1} s"),
            until => format!("{reason} {from:.1} to {:.1} s", seconds(until)),
        }
    }
}
