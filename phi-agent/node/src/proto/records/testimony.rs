//! What the witnesses together say about an absent member: its host, and the ports of its services.

use std::num::NonZeroU16;

use crate::wire::record::Check;
use crate::wire::trial::{Outcome, Trial};

/// So many members must fail to reach a host. The path from one of them may be broken.
pub(super) const WITNESSES_MIN: usize = 2;

#[derive(Debug)]
pub(super) struct Testimony<'a> {
    /// The start in which the member is absent.
    pub(super) start: u64,
    /// The results of witnesses of all versions.
    pub(super) checks: Vec<Check>,
    pub(super) trials: Vec<&'a Trial>,
    /// So many non-neighbours must have tried.
    pub(super) outsiders: usize,
    /// Whether a witness still hears the agent.
    pub(super) is_heard: bool,
}

impl Testimony<'_> {
    /// Returns whether a service with this port should not be used any more.
    pub(super) fn is_unreachable(&self, port: Option<NonZeroU16>) -> bool {
        let fails = self.checks.iter().filter(|it| **it == Check::Fails(self.start));
        fails.count() >= WITNESSES_MIN
            && !self.answers(None)
            && !self.answers(port)
            && self.have_outsiders(None, Outcome::Tried)
    }

    /// Returns whether the host is lost for a service with this port.
    pub(super) fn is_lost_with_host(&self, port: Option<NonZeroU16>) -> bool {
        self.is_lost(None)
            && self.is_settled(port)
            && self.count(port, Outcome::Exhausted) >= WITNESSES_MIN
    }

    /// Returns whether connects to a port, or to the host, fail although they worked before, and
    /// nobody hears the agent.
    pub(super) fn is_lost(&self, port: Option<NonZeroU16>) -> bool {
        !self.is_heard && self.count(port, Outcome::Lost) >= WITNESSES_MIN && self.is_settled(port)
    }

    /// Returns whether anything on the host shows that it runs.
    pub(super) fn has_sign_of_life(&self) -> bool {
        let answers = self.trials.iter().any(|it| it.outcomes().any(|it| it == Outcome::Answers));
        self.is_heard || answers || self.answers(None)
    }

    fn is_settled(&self, port: Option<NonZeroU16>) -> bool {
        !self.answers(port) && self.have_outsiders(port, Outcome::Exhausted)
    }

    fn answers(&self, port: Option<NonZeroU16>) -> bool {
        self.trials.iter().any(|it| it.outcome(port) == Outcome::Answers)
            || port.is_none() && self.checks.contains(&Check::Answers)
    }

    fn count(&self, port: Option<NonZeroU16>, least: Outcome) -> usize {
        self.trials.iter().filter(|it| it.outcome(port) >= least).count()
    }

    fn have_outsiders(&self, port: Option<NonZeroU16>, least: Outcome) -> bool {
        let done = self.trials.iter().filter(|it| it.is_outsider && it.outcome(port) >= least);
        done.count() >= self.outsiders
    }
}
