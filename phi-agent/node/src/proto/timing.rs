//! Defines the lengths of time of the protocol, as parts of the interval between heartbeats.
//!
//! `web1` may send a heartbeat every 200 ms in one rack, or every 3 s between sites. All its waits
//! must scale with that, so each is a [`Permille`] of the interval: `Permille(200)` is 0.2 s by
//! default. The comments use these terms:
//!
//! | term | meaning |
//! |---|---|
//! | subject | The member that an observer watches or probes. |
//! | sign | Any evidence that the subject is alive, such as a heartbeat or an answer. |
//! | doubt | The time in which an observer probes the subject, because a sign is late. |
//! | deaf | The subject's heartbeats arrive, but it does not hear the observer. |
//! | stall | A process ran late, as when its host swaps. |
//! | lapse | A silence beyond the timeout, which the subject has survived. |
//! | notice | A message that tells a member that others believe it is gone. |
//! | helper | A member that probes the subject for an observer. It answers with a *vouch*. |
//! | vouch | A member's report that it still hears the subject. |
//! | observer, neighbour | One of the few members that exchange heartbeats with the subject. |
//! | echo | The part of a heartbeat that confirms the last one in the other direction. |
//! | verdict | The decision that the subject is down, because most observers accuse it. |
//! | voter | An observer whose accusation counts, because it is neither accused nor away itself. |
//! | refutation | A member's announcement that a claim about it is false. |
//! | φ | How unusual a silence is, judged by the earlier heartbeats. |
//! | backlog | How long datagrams wait in the socket of an overloaded member. |
//! | rumor | One piece of news about a member, which members pass on to their neighbours. |
//! | pull | A request for another member's *table*: its list of all members and their states. |
//! | hello | The first message of a handshake. It is answered with a *challenge*. |
//! | seed | A configured address through which a node joins. |
//!
//! To see what a length is for, change it here and run its *row*, a scenario of the simulator:
//!
//! ```sh
//! cargo run --release -p phi-agent -- simulate --table --quick --row host-death-32
//! ```
//!
//! Each length names the row that misses its goal when it is five times shorter, or four times
//! longer. Lengths that no row needs come last. They limit traffic, or decide rare cases.

use std::time::Duration;

use phi_core::Timestamp;

/// A length of time, in thousandths of an interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Permille(u32);

impl Permille {
    pub(crate) const fn new(thousandths: u32) -> Self {
        Self(thousandths)
    }

    /// Returns this part of `interval`.
    pub(crate) fn of(self, interval: Duration) -> Duration {
        interval * self.0 / 1_000
    }
}

/// Returns whether something may be done `now` that must not be done at network speed. If so, it
/// may be done again after `wait`.
pub(crate) fn may_again(mark: &mut Timestamp, wait: Duration, now: Timestamp) -> bool {
    let may = now >= *mark;
    if may {
        *mark = now + wait;
    }
    may
}

// Needed by a row of the table.

/// Between two probes of one subject.
///
/// If longer: `host-death-32` takes 3.9 s.
pub(crate) const PROBE_SPACING: Permille = Permille(200);

/// How long after a sign that was not a heartbeat an observer waits before it probes again.
///
/// If longer: in `deaf-32`, healthy members are blamed.
pub(crate) const DOUBT_AFTER_SIGN: Permille = Permille(600);

/// The highest age of the last sign that a subject hears this node. After that, this node probes
/// it.
///
/// If shorter: `traffic-32` is 1,694 B/s. If longer: `deaf-32` takes 13 s.
pub(crate) const ECHO_AGE_MAX: Permille = Permille(3_200);

/// How much longer than the silence timeout a subject may seem deaf before it is accused.
///
/// If shorter: in `deaf-32` and `pause-2600ms`, healthy members are reported.
pub(crate) const DEAFNESS_MARGIN: Permille = Permille(1_200);

/// After a stall, the silence timeout is at least this margin plus 1.5 times the stall.
///
/// If shorter: `starved-3` has 14 runs with a false down instead of 8.
pub(crate) const STALL_MARGIN: Permille = Permille(1_200);

/// How late a wake-up must be to count as a stall.
///
/// If longer: `starved-3` has 24 runs with a false down instead of 8.
pub(crate) const STALL_MIN: Permille = Permille(50);

/// How late a wake-up must be before the lost time is deducted from the silence of all members.
///
/// If longer: `starved-3` has 19 runs with a false down instead of 8.
pub(crate) const CREDITED_STALL_MIN: Permille = Permille(500);

/// How long a stall is remembered, and extends the silence timeout.
///
/// If shorter: `starved-3` has 20 runs with a false down instead of 8.
pub(crate) const STALL_MEMORY: Permille = Permille(60_000);

/// How long an accusation counts if it is not repeated.
///
/// If shorter: `partition-32` takes 5.3 s.
pub(crate) const ACCUSATION_LIFETIME: Permille = Permille(2_000);

/// How long a silence must last for a verdict if there is only one voter, which may be cut off
/// itself.
///
/// If longer: `host-death-2` takes 19 s.
pub(crate) const SOLE_VOTER_WAIT: Permille = Permille(5_000);

/// A neighbour that is silent for longer counts as a sign that this node is cut off, or that their
/// link is broken.
///
/// If longer: in `deaf-32`, healthy members are blamed.
pub(crate) const ISOLATED_SILENCE: Permille = Permille(1_500);

/// How long a member may take to answer a notice, at least.
///
/// If longer: `partition-32` takes 7.7 s.
pub(crate) const NOTICE_ANSWER_WAIT: Permille = Permille(500);

/// A member that was silent for this long may have been cut off, so its view of others may be old.
///
/// If shorter: `kill-32` takes 0.65 s.
pub(crate) const STALE_VIEW_SILENCE: Permille = Permille(2_000);

/// How long a member that is back gets news directly, and has no vote because its view is old.
///
/// If longer: `host-death-32-loss-40` takes 4.2 s.
pub(crate) const RETURN_PERIOD: Permille = Permille(3_000);

/// How long a rumor is piggybacked on other messages.
///
/// If shorter: `host-death-32-loss-40` takes 4.1 s, and up to 8.5 s.
pub(crate) const RUMOR_LIFETIME: Permille = Permille(3_000);

// Not needed by any row.

/// Between two probes of a subject that left many unanswered. It limits traffic.
pub(crate) const PROBE_SPACING_SLOW: Permille = Permille(1_000);

/// The earliest doubt after a heartbeat, however regular the heartbeats were. Without this margin,
/// a heartbeat that is only slightly late would cause probes.
pub(crate) const DOUBT_MIN: Permille = Permille(1_150);

/// The latest doubt after a heartbeat, however irregular the heartbeats were. It leaves time for
/// several probes before the silence timeout.
pub(crate) const DOUBT_MAX: Permille = Permille(2_000);

/// A new neighbour whose first sign takes this long may have been cut off, so its view of others
/// may be old.
pub(crate) const STALE_VIEW_FIRST_SIGN: Permille = Permille(1_000);

/// How long a new neighbour may take to give its first sign before it is probed. It gets a
/// heartbeat at once, and should answer that.
pub(crate) const FIRST_SIGN_WAIT: Permille = Permille(50);

/// How much older the signs of one direction of a link must be than those of the other, before that
/// direction counts as broken. On a healthy link, the two ends send at different times, which makes
/// a difference of one interval. An echo waits for the next heartbeat, which makes another one.
pub(crate) const ONE_WAY_GAP_MIN: Permille = Permille(2_000);

/// How long a link must seem broken in one direction before that is reported.
pub(crate) const LINK_FAULT_WAIT: Permille = Permille(1_000);

/// How long φ may hold back an accusation. A detector that learnt from an outage could wait too
/// long.
pub(crate) const PHI_WAIT: Permille = Permille(5_000);

/// How much stalls and lapses may add to the silence timeout. It limits what a member can gain by
/// declaring stalls.
pub(crate) const TIMEOUT_EXTENSION_MAX: Permille = Permille(6_000);

/// How long a lapse is remembered. A member that has had two in this time is expected to have more.
pub(crate) const LAPSE_MEMORY: Permille = Permille(3_600_000);

/// An answer that takes so long has waited in a socket. An echo can wait for one heartbeat anyway.
pub(crate) const LATE_ANSWER: Permille = Permille(1_200);

/// After this silence, a member with a backlog is probed like any other. It may have died.
pub(crate) const BUSY_SILENCE: Permille = Permille(3_000);

/// The longest backlog that counts for a member. It limits the gain from declaring one.
pub(crate) const BACKLOG_MAX: Permille = Permille(20_000);

/// The longest time after its start for which this node excuses a silent seed, because a whole
/// fleet may be joining there. It limits how late a dead seed is detected.
pub(crate) const JOIN_STORM_MAX: Permille = Permille(60_000);

/// Between two repetitions of an accusation, which expires unless it is repeated.
pub(crate) const ACCUSATION_SPACING: Permille = Permille(500);

/// How long an accusation stands before all neighbours hear it.
pub(crate) const ACCUSATION_FLOOD_DELAY: Permille = Permille(300);

/// How long a node makes no accusations after it was reported down or was isolated. Its view of the
/// others is old, so they get time to be heard.
pub(crate) const ACCUSATION_HOLD: Permille = Permille(3_000);

/// An order to forget a member is repeated once after this time, for members that have missed it.
pub(crate) const FORGET_REPEAT_DELAY: Permille = Permille(5_000);

/// How long an accusation must stand to decide alone, because no voter agrees or objects.
pub(crate) const UNOPPOSED_WAIT: Permille = Permille(8_000);

/// How long a member stays the preferred helper after its last vouch. It is asked about each silent
/// subject meanwhile, because random helpers may not reach across the broken links.
pub(crate) const PREFERRED_HELPER_LIFETIME: Permille = Permille(3_000);

/// How long after its last vouch a helper is asked again if the preferred helper has failed.
pub(crate) const HELPER_MEMORY: Permille = Permille(10_000);

/// How long a node remembers, without news, through which member it can reach another one. The
/// member's next observer should still find it.
///
/// If 10 intervals: in a tree of 17 members, a new observer reports a healthy member down.
pub(crate) const ROUTE_LIFETIME: Permille = Permille(60_000);

/// Between two requests about one subject that a helper passes on along its route.
pub(crate) const PASS_ON_SPACING: Permille = Permille(100);

/// A member that needs a vouch at least once in this time, and has done so for longer, depends on
/// its helper. The helper then sends it news as well.
pub(crate) const DEPENDANT_WINDOW: Permille = Permille(2_000);

/// Between two unanswered probes of one subject on behalf of others.
pub(crate) const RELAY_SPACING: Permille = Permille(10);

/// Between two rounds of probes to random members, by which a node with silent neighbours finds out
/// whether it is cut off itself.
pub(crate) const PING_SPACING: Permille = Permille(300);

/// Between two notices to one member. It limits the traffic that repeated claims can cause.
pub(crate) const NOTICE_SPACING: Permille = Permille(500);

/// Between two notices that answer the heartbeats of a member that is listed as gone.
pub(crate) const NOTICE_SPACING_BEATS: Permille = Permille(2_000);

/// How long a member must have been a neighbour before its verdicts count as new. A newer neighbour
/// may bring old verdicts from across a partition.
pub(crate) const TRUSTED_NEIGHBOUR_AGE: Permille = Permille(1_500);

/// How long this node collects suspicions before it searches for members that have lost their
/// observers. One search then covers all suspicions that arise together.
pub(crate) const TAKEOVER_DELAY: Permille = Permille(50);

/// How long new members are collected before they are announced together.
pub(crate) const ANNOUNCE_DELAY: Permille = Permille(10);

/// Between two vouches for one subject, and between two pulls from one member.
pub(crate) const ANSWER_SPACING: Permille = Permille(200);

/// Between two tables for one member. It is shorter than the time between its pulls, because these
/// may come closer together on their way.
pub(crate) const PAGES_SPACING: Permille = Permille(100);

/// Between two hellos to a reported member that has not completed a handshake, and between two
/// answers to a member's unexpected challenges.
pub(crate) const HELLO_SPACING: Permille = Permille(100);

/// The pause after a pull that brought news, for each entry of the answer that was known already.
/// It limits the traffic for useless entries.
pub(crate) const PULL_PAUSE: Permille = Permille(1);

/// The pause for each known entry after a pull without news. It doubles with each such pull.
pub(crate) const PULL_BACKOFF: Permille = Permille(10);

/// The longest pause between two pulls, so that a lasting difference is still repaired.
pub(crate) const PULL_PAUSE_MAX: Permille = Permille(8_000);

/// Between two announcements of new members. While many join, each datagram then names many.
pub(crate) const ANNOUNCE_SPACING: Permille = Permille(250);

/// How much of a neighbour's declared stall counts as a part of its round trip.
pub(crate) const SLOW_ANSWER_MAX: Permille = Permille(300);

/// Between two answers to questions of one member.
pub(crate) const REPORT_SPACING: Permille = Permille(5);

/// Between two refutations, so that no liar can make this node send them at network speed.
pub(crate) const REFUTE_SPACING: Permille = Permille(100);

/// How long no member may hear this node before it begins a new session. It may have been restored
/// from a memory snapshot, so that others take its datagrams for replays.
pub(crate) const NEW_SESSION_WAIT: Permille = Permille(10_000);

/// Between two messages that tell a member that this node lacks its key.
pub(crate) const UNKNOWN_KEY_SPACING: Permille = Permille(1_000);

/// Between two tests of whether a member has the newest key. Each failed test costs a datagram.
pub(crate) const NEWEST_KEY_SPACING: Permille = Permille(10_000);

/// The longest announcement of a leave. The node passes on what it hears meanwhile.
pub(crate) const LEAVE_ANNOUNCEMENT_MAX: Permille = Permille(500);

/// Between two repetitions of a leave to the members that have not confirmed it.
pub(crate) const LEAVE_SPACING: Permille = Permille(100);

/// How long beyond the silence timeout a proof of the majority counts. A proof consists of answers
/// from more than half of the members.
pub(crate) const MAJORITY_LEASE: Permille = Permille(9_000);

/// The longest gap in the answers of a helper that its vouch may span. By default, a proof counts
/// for 12.25 s. The sum is the promised 15 s, after which only one side of a partition holds a
/// majority.
pub(crate) const HELPER_GAP_MAX: Permille = Permille(2_750);

/// How long a node must hold a majority before it assumes that its table has all members, and that
/// no partition is still being detected.
pub(crate) const SETTLING_PERIOD: Permille = Permille(10_000);

/// Between two questions about what has become of the absent members, unless a node is catching up.
pub(crate) const LOOKUP_SPACING: Permille = Permille(8_000);

/// How long a node without a settled majority asks about its absent members in each interval, after
/// its counts last changed.
pub(crate) const CATCH_UP_PERIOD: Permille = Permille(20_000);

/// How long one source must keep reporting a member that does not answer, before it is believed.
pub(crate) const SINGLE_SOURCE_WAIT: Permille = Permille(20_000);

/// How long a starting node waits for the members that it remembers, once it has completed a
/// handshake with one of them. After that, it lists them as missing.
pub(crate) const REMEMBERED_WAIT: Permille = Permille(3_000);

/// A better reason for a verdict causes no event of its own if it comes this soon after the
/// verdict.
pub(crate) const REASON_EVENT_DELAY_MIN: Permille = Permille(3_000);

/// How long before an accusation of silence the host is asked whether it lives. A probe is usually
/// sent in that time, so no timer is needed. If probes have become rare, the check starts with the
/// accusation instead.
pub(crate) const HOST_CHECK_LEAD: Permille = Permille(300);

/// The time for one member's objection, that a host which seems lost still answers it, to reach the
/// others before more of them object.
pub(crate) const OBJECTION_STEP: Permille = Permille(50);
