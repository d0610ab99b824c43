//! The agent's connects to the port of a service on its own host: in case `phi beat` is lost,
//! after a crash of the program, while its check fails, and when its sockets change.

use std::num::NonZeroU16;
use std::time::Duration;

use phi_core::Timestamp;

use super::listening::Listening;
use crate::services::CheckResult;
use crate::services::local::address::{Freedom, Search, Whereabouts};
use crate::services::local::check::{Checked, Trigger};
use crate::wire::service::ListenAddress;

/// So many connects in a row must fail.
const MISSES: u8 = 8;
/// Between two connects while the result is open, …
const QUICK: Duration = Duration::from_millis(250);
/// … and otherwise while it is needed.
const STEADY: Duration = Duration::from_secs(1);
/// Until the first connect has worked, the pause doubles up to this.
const RARE: Duration = Duration::from_mins(1);
/// Between two connects to a service that is not at the member's address, and so may move.
const ELSEWHERE: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(super) struct Port {
    pub(super) number: NonZeroU16,
    has_worked: bool,
    /// The connects since the last answer. The last one may still be answered.
    unanswered: u8,
    last: Option<Timestamp>,
    /// Whether the last connect that has ended found the port open.
    pub(super) was_open: Option<bool>,
    since_crash: SinceCrash,
    whereabouts: Whereabouts,
    /// Whether the service has come back since its address was found, perhaps at another one.
    must_search: bool,
    pub(super) listening: Listening,
}

/// What the port has done since the program crashed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SinceCrash {
    Unknown,
    /// It has answered although no process was left, as under socket activation. It proves nothing
    /// then, and each connect may start the service.
    Outlives,
    Closed,
    /// It has answered after it was closed: the service was started again, without `phi beat`.
    Reopened,
}

impl Port {
    pub(super) fn new(number: NonZeroU16) -> Self {
        Self {
            number,
            has_worked: false,
            unanswered: 0,
            last: None,
            was_open: None,
            since_crash: SinceCrash::Unknown,
            whereabouts: Whereabouts::default(),
            must_search: false,
            listening: Listening::default(),
        }
    }

    /// Returns a port that counts as closed until a connect works.
    pub(super) fn closed(number: NonZeroU16) -> Self {
        Self { unanswered: u8::MAX, ..Self::new(number) }
    }

    /// Returns a port that was never seen open. Its program has been `running_for` so long.
    pub(super) fn awaited(number: NonZeroU16, running_for: Duration, now: Timestamp) -> Self {
        Self { listening: Listening::awaited(running_for, now), ..Self::new(number) }
    }

    /// Returns the same port for a new run of the program. That it has worked is no evidence about
    /// that run, but shows that clients must wait for it.
    pub(super) fn for_next_run(&self, now: Timestamp) -> Self {
        Self { listening: self.listening.for_next_run(now), ..Self::new(self.number) }
    }

    /// Records the result of a connect. After a crash, `is_gone` says whether no process is left.
    pub(super) fn on_result(&mut self, checked: &Checked, is_gone: Option<bool>, now: Timestamp) {
        let is_open = checked.result == CheckResult::Passed;
        if is_open {
            self.has_worked = true;
            self.unanswered = 0;
            self.locate(checked, now);
        } else if matches!(checked.result, CheckResult::OwnError(_)) {
            self.unanswered = self.unanswered.saturating_sub(1); // that was no try
            return;
        }
        self.was_open = Some(is_open);
        self.listening.on_result(checked);
        self.since_crash = match (self.since_crash, is_gone, is_open) {
            (_, None, _) => SinceCrash::Unknown,
            (SinceCrash::Unknown, Some(true), true) => SinceCrash::Outlives,
            (SinceCrash::Unknown, _, false) => SinceCrash::Closed,
            (SinceCrash::Closed, _, true) => SinceCrash::Reopened,
            (known, ..) => known,
        };
    }

    fn locate(&mut self, checked: &Checked, now: Timestamp) {
        let Some(sighting) = &checked.sighting else { return };
        if self.must_search {
            self.whereabouts = Whereabouts::default();
            self.must_search = false;
        }
        self.whereabouts.on_agent(checked.agent);
        self.whereabouts.on_pass(sighting, now);
    }

    /// Returns where the next connect goes.
    pub(super) fn search(&self, now: Timestamp) -> Search {
        let anywhere = Whereabouts::default();
        let known = if self.must_search { &anywhere } else { &self.whereabouts };
        known.search(Freedom::FollowsMoves, now)
    }

    /// Lets the next connect try all addresses, because the service is up again and may have moved.
    pub(super) const fn search_again(&mut self) {
        self.must_search = true;
    }

    /// Tries the port again at once if its address was a guess, which the agent can improve now.
    pub(super) const fn on_first_member(&mut self) {
        if self.whereabouts.is_provisional() {
            self.last = None;
        }
    }

    pub(super) fn listen_address(&self) -> ListenAddress {
        self.whereabouts.listen_address(Freedom::FollowsMoves)
    }

    /// Forgets the last crash, because the program has crashed again or is back.
    pub(super) const fn forget_crash(&mut self) {
        self.since_crash = SinceCrash::Unknown;
    }

    pub(super) fn outlives_program(&self) -> bool {
        self.since_crash == SinceCrash::Outlives
    }

    pub(super) fn has_reopened(&self) -> bool {
        self.since_crash == SinceCrash::Reopened && self.may_be_open()
    }

    /// Discards the failures so far.
    pub(super) const fn start_again(&mut self) {
        self.unanswered = 0;
        self.last = None;
    }

    /// Returns the condition for a connect, if one may be due.
    pub(super) fn take_connect(&mut self, is_needed: bool, now: Timestamp) -> Option<Trigger> {
        if self.take_turn(is_needed, now) {
            self.listening.on_connect(now);
            Some(Trigger::Always)
        } else if !is_needed {
            self.listening.take_look(now) // these connects are no evidence, and are not counted
        } else {
            None
        }
    }

    /// Returns whether a connect is due, and counts it. Until the port `is_needed` as evidence,
    /// one connect that works at the member's address is enough.
    fn take_turn(&mut self, is_needed: bool, now: Timestamp) -> bool {
        let is_found = self.has_worked && !self.must_search;
        let pause = match (is_needed, self.unanswered) {
            (true, 1..=MISSES) => QUICK,
            (true, _) => STEADY,
            (false, _) if is_found && self.listen_address() == ListenAddress::Member => {
                return false;
            }
            (false, _) if is_found => ELSEWHERE,
            (false, misses) => (QUICK * (1 << misses.min(8))).min(RARE),
        };
        let is_due = self.last.is_none_or(|last| now >= last + pause);
        if is_due {
            self.last = Some(now);
            self.unanswered = self.unanswered.saturating_add(1);
        }
        is_due
    }

    pub(super) fn has_last_connect_failed(&self) -> bool {
        self.was_open == Some(false)
    }

    pub(super) const fn may_be_open(&self) -> bool {
        self.unanswered <= MISSES
    }

    pub(super) const fn has_closed(&self) -> bool {
        self.has_worked && !self.may_be_open()
    }
}
