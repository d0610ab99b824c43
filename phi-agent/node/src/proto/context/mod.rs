//! Holds the time, the timers and the outputs that the protocol's rules share, as `cx`.
//!
//! Suppose that `web1` finds a heartbeat of `db1` overdue. The code that decides this needs the
//! time, must set a timer and send a probe, and should know whether `web1` itself has just
//! *stalled*, or run late. It may use no clock or socket, because it must run in the simulator too.
//! [`Context`] gives it all of that:
//!
//! | module | what it holds |
//! |---|---|
//! | [`myself`], [`announcement`] | this node's identity, and its graceful leave |
//! | [`health`] | whether this node has stalled, or is cut off |
//! | [`patience`] | the silence timeout for a member, which the code calls *patience* |
//! | [`timers`], [`waits`] | what is due when, and why a verdict is still waiting |
//! | [`outbox`] | the datagrams and events for the driver |

mod announcement;
mod health;
mod myself;
mod outbox;
mod patience;
mod timers;
mod waits;

use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use crate::ident::NodeId;
use crate::proto::config::{Config, Safeguard, SizeLimit};
use crate::proto::io::{Change, Event, EventDetail, Output, Standing};
use crate::proto::leave_token::{first_half, hashed, keyed, session_of};
use crate::proto::rng::Rng;
use crate::proto::state::Liveness;
use crate::proto::table::{Member, Table};
use crate::proto::timing::{self, Permille};
use crate::proto::wait::Step;
use crate::proto::watch::{Silences, Watch};
use crate::wire::{Interval, LeaveToken, Presence, SentAt, Span};

pub(crate) use announcement::Announcement;
pub(crate) use health::{Health, Neighbours};
pub(crate) use myself::{Answer, Myself};
pub(crate) use outbox::Outbox;
pub(crate) use patience::outlasting;
pub use patience::{Extension, Patience};
pub(crate) use timers::{Timer, Timers};
#[cfg(feature = "sim")]
pub(crate) use waits::WaitChange;
use waits::Waits;

/// Everything that a node knows about itself, and its ways to act.
#[derive(Debug)]
pub(crate) struct Context {
    /// The time of the input that is being handled. It never goes back.
    pub(crate) now: Timestamp,
    /// How long the current datagram has waited in the socket, if the input is a datagram.
    pub(crate) waited: Duration,
    pub(crate) me: Myself,
    pub(crate) health: Health,
    pub(crate) silences: Silences,
    pub(crate) timers: Timers,
    pub(crate) waits: Waits,
    pub(crate) rng: Rng,
    pub(crate) outbox: Outbox,
    /// How long the program wants an ephemeral member kept that is gone, if it has said so.
    pub(crate) forget_ephemeral: Option<Duration>,
    leave_token: LeaveToken,
    started: Timestamp,
}

impl Context {
    /// Creates the context of a node that starts at `now`. All secrets and random numbers come from
    /// `seed`.
    pub(crate) fn new(config: Config, seed: &[u8; 32], now: Timestamp) -> Self {
        // One seed gives several secrets that reveal nothing about each other.
        let leave_token = LeaveToken(first_half(&keyed(seed, &[b"farewell"])));
        let jitter = keyed(seed, &[b"jitter"]).first_chunk().copied().unwrap_or_default();
        Self {
            now,
            waited: Duration::ZERO,
            me: Myself::new(config, now),
            health: Health::new(now),
            silences: Silences::default(),
            timers: Timers::default(),
            waits: Waits::default(),
            rng: Rng::new(u64::from_be_bytes(jitter)),
            outbox: Outbox::new(session_of(leave_token)),
            forget_ephemeral: None,
            leave_token,
            started: now,
        }
    }

    /// Returns the time that lies `length` ahead, in parts of this node's own interval.
    pub(crate) fn after(&self, length: Permille) -> Timestamp {
        self.now + length.of(self.me.interval())
    }

    /// Returns how long ago `mark` was.
    pub(crate) fn since(&self, mark: Timestamp) -> Duration {
        self.now - mark
    }

    /// Returns whether a rule of the protocol is on. Only the simulator switches rules off.
    pub(crate) const fn has(&self, safeguard: Safeguard) -> bool {
        self.me.config().safeguards.has(safeguard)
    }

    /// Returns the value of `limit`. Only the simulator shrinks it.
    pub(crate) const fn limit(&self, limit: SizeLimit) -> usize {
        self.me.config().safeguards.limit(limit)
    }

    /// Returns when this node started.
    pub(crate) const fn started(&self) -> Timestamp {
        self.started
    }

    /// Returns this node's longest stall of the last minute or so.
    pub(crate) fn longest_stall(&self) -> Duration {
        let memory = timing::STALL_MEMORY.of(self.me.interval());
        self.health.longest_stall(self.now - memory)
    }

    /// Returns the time on this node's own clock, for messages that come back.
    pub(crate) fn sent_at(&self) -> SentAt {
        SentAt(Span::of(self.since(self.started)))
    }

    /// Returns when this node sent what now comes back. A made-up time may be far in the future.
    pub(crate) fn time_of(&self, SentAt(since_start): SentAt) -> Timestamp {
        self.started + since_start.get()
    }

    /// Returns how long this process has been running.
    pub(crate) fn runs_for(&self) -> Span {
        Span::of(self.since(self.started))
    }

    /// Returns what others are told about this node, once it knows its address.
    pub(crate) fn presence(&self) -> Option<Presence> {
        Some(Presence { lasted: self.runs_for(), ..self.me.presence(self.outbox.session())? })
    }

    /// Records that this node is cut off since its start: it looks for members, but has not
    /// completed any handshake.
    pub(crate) fn stand_alone(&mut self) {
        if self.health.stand(Standing::CutOff, self.started, self.after(timing::ACCUSATION_HOLD)) {
            let event = self.event(Change::Standing(Standing::CutOff));
            self.outbox.tell(Event { before: self.since(self.started), ..event });
        }
    }

    /// Sends everything as another session from now on, which ends with `leave_token`.
    pub(crate) fn begin_session(&mut self, leave_token: LeaveToken) {
        self.leave_token = leave_token;
        self.outbox.begin_session(session_of(leave_token));
    }

    /// Returns the silence timeout for the member that `watch` is for.
    pub(crate) fn patience(&self, watch: &Watch) -> Patience {
        Patience::of(self.me.config(), watch.interval, self.longest_stall(), watch.stall)
    }

    /// Returns how long this node waits before it accuses `id`: the silence timeout, or longer if
    /// `id` has repeatedly fallen silent and come back. Such lapses delay only this node's own
    /// accusation, and not its belief in the verdicts of others.
    pub(crate) fn learnt_patience(&self, id: NodeId, watch: &Watch) -> Patience {
        let patience = self.patience(watch);
        if self.expects_lapse(id, watch) {
            patience.after_lapses(self.me.config(), watch.interval)
        } else {
            patience
        }
    }

    /// Returns whether the silence of `id` since its last sign may be one more of its lapses.
    fn expects_lapse(&self, id: NodeId, watch: &Watch) -> bool {
        if !watch.lapses.are_repeated(watch.interval, self.now) {
            return false;
        }
        let since = watch.signs.last();
        if watch.seems_deaf(self.now) && !watch.seems_silent(self.now) {
            // No warning reports deaf members. A minority that is not heard sees only its own
            // neighbours turn deaf, and those can be few.
            self.silences.is_only(id, since)
        } else {
            self.silences.is_one_of_few(id, since)
        }
    }

    /// Returns the silence timeout by which this node judges its own isolation. It is the shortest
    /// one, because a slow node would otherwise accuse its faster neighbours first.
    pub(crate) fn isolation_timeout(&self, table: &Table) -> Duration {
        let config = self.me.config();
        let intervals = table.neighbours().map(|member| member.interval);
        config.detection.patience(intervals.fold(config.identity.interval, Interval::min))
    }

    /// Ends a step of the verdict about `id`: its timer, and its wait.
    pub(crate) fn cancel(&mut self, id: NodeId, step: Step) {
        self.timers.cancel(Timer::of_step(id, step));
        self.waits.end(id, step);
    }

    /// Reports a change of a member to the users of the agent.
    pub(crate) fn emit(&mut self, member: &Member, change: Change) {
        self.outbox.tell(member.event(change, self.now));
    }

    /// Reports a change of this node itself.
    pub(crate) fn emit_own(&mut self, change: Change) {
        let event = self.event(change);
        self.outbox.tell(event);
    }

    /// Returns the event that this node itself has changed.
    fn event(&self, change: Change) -> Event {
        let identity = &self.me.config().identity;
        // An event needs an address, also before any other member has said where it sees this node.
        let addr = self.me.addr().unwrap_or_else(|| SocketAddr::from(([0, 0, 0, 0], 0)));
        Event {
            number: 0,
            at: self.now,
            change,
            liveness: Liveness::Up,
            id: identity.id,
            name: identity.name.clone(),
            addr,
            incarnation: identity.incarnation,
            phi: None,
            labels: identity.labels.clone(),
            before: Duration::ZERO,
            cause: None,
            back_within: None,
            detail: EventDetail {
                runs_for: Some(self.since(self.started)),
                unconfirmed: false,
                has_expired: false,
            },
        }
    }

    /// Returns what this node reveals when it leaves.
    pub(crate) fn leave_token(&self, will_return: bool) -> LeaveToken {
        if will_return { hashed(self.leave_token) } else { self.leave_token }
    }

    /// Ends this node: no timer fires any more.
    pub(crate) fn stop(&mut self) {
        self.me.stop();
        self.timers.clear();
        self.outbox.push(Output::Stopped);
    }
}
