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
//! | silence timeout | How long a subject may give no sign: 3.25 s by default. |
//! | accusation | An observer's statement that the subject does not answer. |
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
//! The first group of lengths names the row that misses its goal when the length is five times
//! shorter, or four times longer. Lengths that no row needs come last. They limit traffic, or
//! decide rare cases.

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

/// Between two probes of one subject. An accusation needs several unanswered probes, and they must
/// fit into the silence timeout.
///
/// If longer: a dead host is noticed only after 3.9 s, in `host-death-32`.
pub(crate) const PROBE_SPACING: Permille = Permille(200);

/// How long after a sign that was not a heartbeat an observer waits before it probes again. Without
/// a pause, each answer would cause the next probe while the heartbeat is missing.
///
/// If longer: healthy members are blamed when one member receives nothing, in `deaf-32`.
pub(crate) const DOUBT_AFTER_SIGN: Permille = Permille(600);

/// How long a subject may fail to show that it hears this node, by an echo or an answer, before
/// this node probes it. Heartbeats alone would never reveal a deaf subject.
///
/// If shorter: needless probes raise the traffic to 1,694 B/s, in `traffic-32`. If longer: a deaf
/// member is noticed only after 13 s, in `deaf-32`.
pub(crate) const ECHO_AGE_MAX: Permille = Permille(3_200);

/// How much longer than the silence timeout a subject may seem deaf before it is accused. An echo
/// waits for the next heartbeat, so it can be an interval older than that heartbeat.
///
/// If shorter: healthy members are reported, in `deaf-32` and after the pause in `pause-2600ms`.
pub(crate) const DEAFNESS_MARGIN: Permille = Permille(1_200);

/// After a stall, the silence timeout is at least this margin plus 1.5 times the stall. The margin
/// covers the usual interval between heartbeats, to which the next stall would add.
///
/// If shorter: on hosts that lack CPU time, 14 runs of `starved-3` declare a healthy member down,
/// instead of 8.
pub(crate) const STALL_MARGIN: Permille = Permille(1_200);

/// How late a wake-up must be to count as a stall. Each wake-up is slightly late, but a host that
/// is clearly late is likely to stall again, and needs a longer silence timeout.
///
/// If longer: 24 runs of `starved-3` declare a healthy member down, instead of 8.
pub(crate) const STALL_MIN: Permille = Permille(50);

/// How late a wake-up must be before the lost time is deducted from the silence of all members.
/// This node could not hear them meanwhile, and must not blame them for that.
///
/// If longer: 19 runs of `starved-3` declare a healthy member down, instead of 8.
pub(crate) const CREDITED_STALL_MIN: Permille = Permille(500);

/// How long a stall extends the silence timeout, because more stalls are likely to follow. A real
/// death is reported later in that time.
///
/// If shorter: 20 runs of `starved-3` declare a healthy member down, instead of 8.
pub(crate) const STALL_MEMORY: Permille = Permille(60_000);

/// How long an accusation counts if it is not repeated. It must expire, because the accuser may die
/// or its retraction may be lost. But it must last until the other observers agree.
///
/// If shorter: two halves of a cluster need 5.3 s to declare each other down, in `partition-32`.
pub(crate) const ACCUSATION_LIFETIME: Permille = Permille(2_000);

/// How long a silence must last for a verdict if there is only one voter. That voter may be cut off
/// itself, and no other can correct it, so it waits beyond the silence timeout.
///
/// If longer: one of two hosts notices the death of the other only after 19 s, in `host-death-2`.
pub(crate) const SOLE_VOTER_WAIT: Permille = Permille(5_000);

/// A neighbour that is silent for longer suggests that this node is cut off, or that their link is
/// broken. That is more than a slightly late heartbeat explains, and well before any accusation.
///
/// If longer: healthy members are blamed when one member receives nothing, in `deaf-32`.
pub(crate) const ISOLATED_SILENCE: Permille = Permille(1_500);

/// The least time that a member gets to answer a notice, before this node believes a verdict that
/// may be out of date. Without it, old verdicts would take healthy members down.
///
/// If longer: two halves of a cluster need 7.7 s to declare each other down, in `partition-32`.
pub(crate) const NOTICE_ANSWER_WAIT: Permille = Permille(500);

/// A member that was silent for this long may have been cut off, so its view of others may be old.
/// It then has no vote for a while. The same time separates two hellos that reports of another
/// process at a member's address can cause.
///
/// If shorter: a killed process is noticed only after 0.65 s, in `kill-32`.
pub(crate) const STALE_VIEW_SILENCE: Permille = Permille(2_000);

/// How long a member that is back gets news directly, and has no vote. Its view is old, and may
/// still have the verdicts from its side of a partition.
///
/// If longer: under 40 % loss, a dead host is noticed only after 4.2 s, in `host-death-32-loss-40`.
pub(crate) const RETURN_PERIOD: Permille = Permille(3_000);

/// How long a rumor is piggybacked on other messages, in case its first datagrams were lost. A
/// member that still lacks it after that gets it with a pull.
///
/// If shorter: under 40 % loss, a dead host is noticed only after 4.1 s, and up to 8.5 s, in
/// `host-death-32-loss-40`.
pub(crate) const RUMOR_LIFETIME: Permille = Permille(3_000);

// Not needed by any row.

/// Between two probes of a subject that has left many unanswered. It is most likely dead by then,
/// so quick probes would only add traffic.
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

/// How long a link must seem broken in one direction before that is reported. When a host is
/// connected again, its signs return one after the other, which briefly looks like such a fault.
pub(crate) const LINK_FAULT_WAIT: Permille = Permille(1_000);

/// How long φ may hold back an accusation. A detector that learnt from an outage could wait too
/// long.
pub(crate) const PHI_WAIT: Permille = Permille(5_000);

/// How much stalls and lapses may add to the silence timeout. It limits what a member can gain by
/// declaring stalls.
pub(crate) const TIMEOUT_EXTENSION_MAX: Permille = Permille(6_000);

/// A member that has had two lapses in this time gets a longer silence timeout. A shorter time
/// would miss rare lapses. A longer one would keep delaying verdicts after the link is repaired.
pub(crate) const LAPSE_MEMORY: Permille = Permille(3_600_000);

/// An answer that takes this long has waited in the socket of an overloaded member, which then gets
/// more time. A lower limit would include healthy members, whose echo can wait for one interval.
pub(crate) const LATE_ANSWER: Permille = Permille(1_200);

/// A member with a backlog gets fewer probes, but after this silence it is probed like any other.
/// It may have died, and an accusation needs several probes.
pub(crate) const BUSY_SILENCE: Permille = Permille(3_000);

/// The longest backlog that counts. A member reports its own backlog, and gets more time to answer
/// for it. Without a limit, a false report could put off a verdict indefinitely.
pub(crate) const BACKLOG_MAX: Permille = Permille(20_000);

/// The longest time after its start for which this node excuses a silent seed, because a whole
/// fleet may be joining there. It limits how late a dead seed is detected.
pub(crate) const JOIN_STORM_MAX: Permille = Permille(60_000);

/// Between two repetitions of an accusation, which expires unless it is repeated. Several
/// repetitions fit into its lifetime, so that one lost datagram does not end it.
pub(crate) const ACCUSATION_SPACING: Permille = Permille(500);

/// How long an accusation stands before all neighbours hear it, unless a second observer agrees. A
/// vouch can end a false accusation in that time, before it spreads.
pub(crate) const ACCUSATION_FLOOD_DELAY: Permille = Permille(300);

/// How long a node makes no accusations after it was reported down or was isolated. Its view of the
/// others is old, so they get time to be heard.
pub(crate) const ACCUSATION_HOLD: Permille = Permille(3_000);

/// An order to forget a member is repeated once after this time, for members that have missed it.
pub(crate) const FORGET_REPEAT_DELAY: Permille = Permille(5_000);

/// How long this node's accusation must stand to decide alone, if no voter agrees or objects.
/// Voters behind broken links never answer, and would otherwise block the verdict forever. A short
/// wait would let one observer with a bad link take a member down.
pub(crate) const UNOPPOSED_WAIT: Permille = Permille(8_000);

/// How long a member stays the preferred helper after its last vouch. It is asked about each silent
/// subject meanwhile, because random helpers may not reach across the broken links.
pub(crate) const PREFERRED_HELPER_LIFETIME: Permille = Permille(3_000);

/// How long after its last vouch a helper is asked again if the preferred helper has failed. When
/// links heal one by one, it may be the only way to a subject. But each helper costs traffic.
pub(crate) const HELPER_MEMORY: Permille = Permille(10_000);

/// How long a node remembers, without news, through which member it can reach another one. The
/// member's next observer should still find it.
///
/// If 10 intervals: in a tree of 17 members, a new observer reports a healthy member down.
pub(crate) const ROUTE_LIFETIME: Permille = Permille(60_000);

/// Between two requests about one subject that a helper passes on to the next helper. Several
/// observers may ask at once, and one answer serves them all.
pub(crate) const PASS_ON_SPACING: Permille = Permille(100);

/// A member that needs a vouch at least once in this time, and has done so for longer, depends on
/// its helper. The helper then sends it news as well, which its broken links would not bring. A few
/// requests are not enough, because packet loss can explain those.
pub(crate) const DEPENDANT_WINDOW: Permille = Permille(2_000);

/// Between two unanswered probes of one subject on behalf of others. One answer serves all that
/// have asked, so a burst of requests needs only one probe.
pub(crate) const RELAY_SPACING: Permille = Permille(10);

/// Between two rounds of probes to random members, by which a node with silent neighbours finds out
/// whether it is cut off itself. Several rounds must fit before it would accuse those neighbours.
pub(crate) const PING_SPACING: Permille = Permille(300);

/// Between two notices to one member. It limits the traffic that repeated claims can cause.
pub(crate) const NOTICE_SPACING: Permille = Permille(500);

/// Between two notices that answer the heartbeats of a member that is listed as gone. The member
/// has missed the verdict, or its refutation was lost. A notice for each heartbeat would add
/// traffic.
pub(crate) const NOTICE_SPACING_BEATS: Permille = Permille(2_000);

/// How long a member must have been a neighbour before its verdicts count as new. A newer neighbour
/// may bring old verdicts from across a partition.
pub(crate) const TRUSTED_NEIGHBOUR_AGE: Permille = Permille(1_500);

/// How long this node collects suspicions before it searches for members that have lost their
/// observers. One search then covers all suspicions that arise together.
pub(crate) const TAKEOVER_DELAY: Permille = Permille(50);

/// How long new members are collected on average, so that one datagram announces several. The wait
/// is random, so two neighbours that learn of the same member need not both tell each other.
pub(crate) const ANNOUNCE_DELAY: Permille = Permille(10);

/// Between two vouches for one subject, and between two pulls from one member. Other members can
/// trigger both, and must not make this node send at network speed.
pub(crate) const ANSWER_SPACING: Permille = Permille(200);

/// Between two answers to the pulls of one member, because an answer can be many datagrams. It is
/// shorter than the time between that member's pulls, which may come closer together on their way.
pub(crate) const PAGES_SPACING: Permille = Permille(100);

/// Between two hellos to a reported member that has not completed a handshake, and between two
/// answers to a member's unexpected challenges. Without it, each message for that member would
/// cause a hello, and each forged challenge an answer.
pub(crate) const HELLO_SPACING: Permille = Permille(100);

/// The pause after a pull that brought news, for each entry of the answer that was known already.
/// It limits the traffic for useless entries.
pub(crate) const PULL_PAUSE: Permille = Permille(1);

/// The pause for each known entry after a pull without news. It doubles with each such pull, so
/// that a difference which pulls cannot repair costs little traffic.
pub(crate) const PULL_BACKOFF: Permille = Permille(10);

/// The longest pause between two pulls, so that a lasting difference is still repaired.
pub(crate) const PULL_PAUSE_MAX: Permille = Permille(8_000);

/// Between two announcements of new members. While many join, each datagram then names many.
pub(crate) const ANNOUNCE_SPACING: Permille = Permille(250);

/// How much of a stall that a neighbour reports is added to its round trip. This node's waits for
/// answers grow with the round trips, so without a limit, a long stall would prolong them all.
pub(crate) const SLOW_ANSWER_MAX: Permille = Permille(300);

/// Between two answers to one member that asks, for its operator, what this node knows about a
/// subject. It keeps that member from making this node send at network speed.
pub(crate) const REPORT_SPACING: Permille = Permille(5);

/// Between two refutations, so that no liar can make this node send them at network speed.
pub(crate) const REFUTE_SPACING: Permille = Permille(100);

/// How long no member may hear this node before it begins a new session. It may have been restored
/// from a memory snapshot, so that others take its datagrams for replays.
pub(crate) const NEW_SESSION_WAIT: Permille = Permille(10_000);

/// Between two messages that tell a member that this node lacks its encryption key. Without it,
/// each datagram under that key would cause an answer.
pub(crate) const UNKNOWN_KEY_SPACING: Permille = Permille(1_000);

/// Between two tests of whether a member has the newest key. Each failed test costs a datagram.
pub(crate) const NEWEST_KEY_SPACING: Permille = Permille(10_000);

/// How long a stopping node repeats its leave message, and passes on what it hears. A longer time
/// would survive more packet loss, but delay each stop that too few members confirm.
pub(crate) const LEAVE_ANNOUNCEMENT_MAX: Permille = Permille(500);

/// Between two repetitions of a leave to the members that have not confirmed it. Several must fit
/// into the announcement, because a lost leave makes a planned stop look like a crash.
pub(crate) const LEAVE_SPACING: Permille = Permille(100);

/// How long beyond the silence timeout a *proof* counts: answers from more than half of the
/// members, without which a node claims no majority.
///
/// A longer lease would let the smaller side of a partition keep its majority for longer. A shorter
/// one would need more frequent probes, and late answers could cost a healthy node its majority.
pub(crate) const MAJORITY_LEASE: Permille = Permille(9_000);

/// The longest gap in the answers of a helper that its vouch may span, if the vouch is to count for
/// the majority.
///
/// The helper may have been suspended during a gap, and then takes old answers for new ones. That
/// can extend the 12.25 s for which answers count by default. The sum is the promised 15 s, after
/// which only one side of a partition holds a majority.
pub(crate) const HELPER_GAP_MAX: Permille = Permille(2_750);

/// How long a node must hold a majority before it assumes that its table has all members, and that
/// no partition is still being detected. If it dropped absent members sooner, the smaller side of a
/// partition could become a majority.
pub(crate) const SETTLING_PERIOD: Permille = Permille(10_000);

/// Between two questions to a random member about what has become of the absent members, unless a
/// node is catching up. Without them, a node that has missed a removal would keep counting that
/// member. They go on while any member is absent, so they must be rare.
pub(crate) const LOOKUP_SPACING: Permille = Permille(8_000);

/// How long a node without a settled majority asks about its absent members in each interval, after
/// the numbers of present and absent members last changed. The answers may restore its majority.
/// But a lost majority can last for days, so the quick questions must end.
pub(crate) const CATCH_UP_PERIOD: Permille = Permille(20_000);

/// How long one member must keep reporting an unknown member that does not answer, before this node
/// believes in it. A single report may be a lie, or out of date. But containers that reach only
/// their own host never get a second reporter, and must still count when the majority is
/// calculated.
pub(crate) const SINGLE_SOURCE_WAIT: Permille = Permille(20_000);

/// How long a starting node waits for the members that its last process has saved, once it has
/// found a live member. After that, it lists them as missing. Without the wait, it would list
/// members whose handshake is still under way.
pub(crate) const REMEMBERED_WAIT: Permille = Permille(3_000);

/// A better reason for a verdict, such as "the host still answers", causes no event of its own if
/// it comes this soon after the verdict. Users would otherwise get two events at once for one
/// failure.
pub(crate) const REASON_EVENT_DELAY_MIN: Permille = Permille(3_000);

/// How long before an accusation of silence an observer tests whether the subject's host still
/// answers, so that the result is there before the verdict. A probe is usually sent in that time,
/// so no timer is needed. If probes have become rare, the check starts with the accusation instead.
pub(crate) const HOST_CHECK_LEAD: Permille = Permille(300);

/// The time for one member's *objection*, that a host which seems lost still answers it, to reach
/// the others. More members begin to object after each such step, so that not all of them probe
/// that host at once.
pub(crate) const OBJECTION_STEP: Permille = Permille(50);
