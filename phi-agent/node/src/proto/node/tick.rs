//! Passes each timer that is due to the layer that has set it.
//!
//! Suppose that `web1` is busy, and its timer to accuse `db1` of not answering fires while a
//! heartbeat of `db1` still waits in the socket. `web1` would accuse a healthy member. So a timer
//! that sends news, or makes a *judgement* whether a member is alive, is postponed until all
//! datagrams that arrived before it have been read.

use std::time::Duration;

use phi_core::Timestamp;

use super::Node;
use crate::proto::context::Timer;
use crate::proto::detect::{duties, heartbeat, isolation, judge, probe, stalls, verdict};
use crate::proto::membership::admission::learn;
use crate::proto::membership::admission::lookup;
use crate::proto::membership::claims::verify;
use crate::proto::membership::departures::{forget, leave, memory, search};
use crate::proto::membership::majority;
use crate::proto::send::broadcast;
use crate::proto::send::greeting::hello;
use crate::proto::send::repair::sync;
use crate::proto::session::sealing;

/// How long a judgement or news is postponed, while earlier datagrams are unread or after a burst.
/// It is short, because it adds to the time until a dead member is declared down.
const POSTPONE_BY: Duration = Duration::from_millis(10);
/// The datagrams and events for one input, on top of one for each member, after which further
/// judgements are postponed. Many judgements at once, as after a partition, would overrun the
/// sockets of the receivers. A much lower limit would delay the report of ordinary failures.
const OUTPUTS_PER_BURST: usize = 64;

impl Node {
    pub(super) fn on_timers(&mut self, read_until: Timestamp) {
        let cx = &mut self.net.cx;
        let now = cx.now;
        stalls::note_lateness(cx.timers.next().unwrap_or(now), cx);
        stalls::credit_stall(&mut self.members, cx);
        while let Some((timer, due)) = self.net.cx.timers.pop_due(now) {
            let waits_for_input = matches!(
                timer,
                Timer::Judge(_)
                    | Timer::Count(_)
                    | Timer::Answer(_)
                    | Timer::Inquiry(_)
                    | Timer::Tell
            );
            // Many judgements at once would overrun the receivers.
            let is_burst = self.net.cx.outbox.pending() > OUTPUTS_PER_BURST + self.members.len();
            if waits_for_input && (due > read_until || is_burst && timer != Timer::Tell) {
                // A sign of life may be among the datagrams that are not read yet. So may more
                // news: a node that is behind sends fewer and fuller datagrams.
                self.net.cx.timers.postpone(timer, due, now + POSTPONE_BY);
            } else {
                self.on_timer(timer, due);
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, due: Timestamp) {
        let Self { members, net, layers, .. } = self;
        match timer {
            Timer::Beat => self.on_beat(due),
            Timer::Heartbeat(id) => heartbeat::send(id, members, net),
            // A node that leaves sends no heartbeats, so it cannot tell whose link is broken.
            Timer::Judge(_) if !net.cx.me.is_running() => {}
            Timer::Judge(id) => judge::judge(id, members, net),
            Timer::Count(id) => verdict::on_due(id, members, net),
            Timer::Answer(id) => verify::on_due(id, members, net),
            Timer::Inquiry(id) => learn::on_inquiry_due(id, members, net),
            Timer::Gone(id) => forget::on_timer(id, layers.records.runner(id), members, net),
            Timer::Collect => broadcast::announce(members, net),
            Timer::Takeover => duties::take_over(members, net),
            Timer::Dead => probe::probe_next_down_member(members, net),
            Timer::Contact(addr) => hello::on_due(addr, members, net),
            Timer::Handshake(addr) => hello::on_handshake_timeout(addr, members, net),
            Timer::Leave => leave::repeat(members, net),
            Timer::Confirmation => self.ask_for_confirmation(),
            Timer::Majority => majority::on_due(members, net),
            // These run at the end of this input.
            Timer::Tell | Timer::Repair | Timer::Records | Timer::Warnings => {}
        }
    }

    /// Does all that is due once in each interval.
    fn on_beat(&mut self, due: Timestamp) {
        heartbeat::begin_beat(due, &self.members, &mut self.net.cx);
        self.beat_layers(due);
        self.review_paths();
        let Self { sessions, members, net, .. } = self;
        isolation::check_unheard(members, net);
        sync::on_beat(members, net);
        sessions.paths.expire(net.cx.now);
        sessions.translations.on_beat(members, net);
        sealing::renew_if_restored(sessions, members, net);
        sealing::try_newest(sessions, members, net);
        learn::on_beat(members, net);
        memory::review(members, net);
        memory::admit_missing(members, net);
        search::on_beat(members, net);
        // The spares get what is left of the last beat's questions, so they come first.
        majority::probe_spares(members, net);
        majority::on_beat(isolation::echo_interval(members, &net.cx), members, net);
        lookup::on_beat(members, net);
        forget::on_beat(members, net);
        memory::on_beat(members, &mut net.cx);
    }
}
