//! What is true of each host, and since when. Nothing here comes from an agent.

use std::time::Duration;

use phi_core::Timestamp;

use super::{AWAY_ON_STOP, LAG, SLOWEST_BOOT, START_LAG};
use crate::ident::NodeId;

/// Undisturbed observers reach a verdict within this time.
const VERDICT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) hosts: Vec<HostTruth>,
    /// Since when enough agents have run to judge an absent one.
    pub(super) witnesses_since: Timestamp,
}

#[derive(Clone, Debug)]
pub(super) struct HostTruth {
    pub(super) id: NodeId,
    pub(super) is_powered: bool,
    pub(super) standing: Dated<Standing>,
    pub(super) knowledge: Knowledge,
    pub(super) server: Dated<Server>,
    pub(super) job: Dated<Job>,
    /// When a witness last started before any could judge this host.
    pub(super) witnesses_since: Timestamp,
    /// Whether the next boot starts its server.
    pub(super) starts_server: bool,
    /// When its agent stops waiting for a unit that has not started.
    pub(super) unit_due: Timestamp,
    /// When its server was last dead.
    pub(super) broken_until: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Dated<T> {
    pub(super) state: T,
    pub(super) at: Timestamp,
}

/// The state of an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// It has never been a member.
    Spare,
    Runs,
    /// It has announced its return.
    Stopped,
    /// It has ended without a word.
    Lost,
    /// The operator has forgotten it.
    Retired,
}

/// What the running agents can know of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Knowledge {
    /// Some agent has always run since its own last did.
    Live,
    /// It was down when all others ended.
    SavedAsDown,
    /// It was not yet down when all others ended, `at` that time.
    Missing { at: Timestamp },
    /// The others restarted in turn just as it died, and had done so `at` that time. Only chance
    /// decides whether enough of them ran for long enough to reach a verdict.
    LiveOrMissing { at: Timestamp },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Server {
    Works,
    Dead,
    /// The shutdown of its host has stopped its unit, …
    ShutDown,
    /// … which has not started since the boot.
    NotStarted,
    /// The operator has stopped its unit for good.
    Disabled,
    Removed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Job {
    OnTime,
    Failed,
    Removed,
}

impl Ledger {
    pub(super) fn new(ids: Vec<NodeId>, at: Timestamp) -> Self {
        let spare = |id| HostTruth {
            id,
            is_powered: false,
            standing: Dated { state: Standing::Spare, at },
            knowledge: Knowledge::Live,
            server: Dated { state: Server::Removed, at },
            job: Dated { state: Job::Removed, at },
            witnesses_since: at,
            starts_server: false,
            unit_due: Timestamp::MAX,
            broken_until: None,
        };
        Self { hosts: ids.into_iter().map(spare).collect(), witnesses_since: at }
    }

    pub(super) fn select(&self, is_wanted: impl Fn(&HostTruth) -> bool) -> Vec<usize> {
        let wanted = self.hosts.iter().enumerate().filter(|(_, host)| is_wanted(host));
        wanted.map(|(number, _)| number).collect()
    }

    pub(super) fn running(&self) -> Vec<usize> {
        self.select(|host| host.standing.state == Standing::Runs)
    }

    pub(super) fn absent(&self) -> Vec<usize> {
        self.select(HostTruth::is_absent)
    }

    pub(super) fn powered(&self) -> Vec<usize> {
        self.select(|host| host.is_powered)
    }

    pub(super) fn members(&self) -> usize {
        self.running().len() + self.absent().len()
    }

    /// Returns whether a majority would remain without one more agent.
    pub(super) fn can_spare_agent(&self) -> bool {
        2 * self.running().len().saturating_sub(1) > self.members()
    }

    pub(super) fn count_witnesses(&mut self, now: Timestamp) {
        if 2 * self.running().len() <= self.members() {
            self.witnesses_since = now;
        }
    }

    /// Records that an agent starts or ends. Only witnesses that have run for a while can find a
    /// host unreachable, but what they have found must outlast them.
    pub(super) fn on_witness_change(&mut self, now: Timestamp) {
        self.count_witnesses(now);
        for host in &mut self.hosts {
            if now < host.verdict_at().max(host.witnesses_since) + LAG {
                host.witnesses_since = now;
            }
        }
    }

    /// Records that all agents have restarted in turn, from the time `began` until `now`.
    pub(super) fn on_rolling_restart(&mut self, began: Timestamp, now: Timestamp) {
        for host in &mut self.hosts {
            let is_lost = host.standing.state == Standing::Lost;
            if is_lost && host.knowledge == Knowledge::Live && began < host.down_at() + VERDICT {
                host.knowledge = Knowledge::LiveOrMissing { at: now };
            }
        }
    }

    /// Records that only disks know anything now. The agents on `last` were the last to run.
    pub(super) fn on_all_ended(&mut self, last: &[usize], now: Timestamp) {
        for (number, host) in self.hosts.iter_mut().enumerate() {
            let was_down = !last.contains(&number) && now >= host.verdict_at() + LAG;
            host.knowledge =
                if was_down { Knowledge::SavedAsDown } else { Knowledge::Missing { at: now } };
        }
    }
}

impl HostTruth {
    pub(super) const fn is_absent(&self) -> bool {
        matches!(self.standing.state, Standing::Stopped | Standing::Lost)
    }

    /// Returns when its agent, which is absent, is overdue.
    pub(super) fn down_at(&self) -> Timestamp {
        let is_announced = self.standing.state == Standing::Stopped;
        self.standing.at + if is_announced { AWAY_ON_STOP } else { Duration::ZERO }
    }

    /// Returns when the others must take it for down, rather than for restarting or booting.
    pub(super) fn verdict_at(&self) -> Timestamp {
        match self.knowledge {
            Knowledge::Live | Knowledge::SavedAsDown => self.down_at(),
            Knowledge::Missing { at } | Knowledge::LiveOrMissing { at } => {
                at + SLOWEST_BOOT + START_LAG
            }
        }
    }

    pub(super) fn set_standing(&mut self, state: Standing, now: Timestamp) {
        if state == Standing::Runs {
            self.knowledge = Knowledge::Live;
            // A new agent waits again, unless the last one has found the unit overdue.
            if self.standing.at < self.unit_due.saturating_add(LAG) {
                self.unit_due = now + AWAY_ON_STOP;
            }
        }
        self.standing = Dated { state, at: now };
    }

    pub(super) fn set_server(&mut self, state: Server, now: Timestamp) {
        if self.server.state == Server::Dead {
            self.broken_until = Some(now);
        }
        self.server = Dated { state, at: now };
    }
}
