//! Lists the rules that can delay a verdict, and by how much.
//!
//! When `db1` dies, `web1` normally calls it down after 3.25 s. But many rules add time to protect
//! a healthy member, as after its process has run late, or while a whole fleet is joining. Each
//! such rule returns a [`Wait`] with its [`WaitReason`]. So the longest delay can be read from one
//! list, and the log can say which rule a late verdict is waiting for.

use std::time::Duration;

use phi_core::Timestamp;

/// A time before which a verdict cannot take its next step, and the rule that says so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Wait {
    /// [`Timestamp::MAX`] if an event must end the wait.
    pub(crate) until: Timestamp,
    pub(crate) reason: WaitReason,
}

impl Wait {
    /// Returns a wait that an event ends, not a time.
    pub(crate) const fn open(reason: WaitReason) -> Self {
        Self { until: Timestamp::MAX, reason }
    }

    /// Returns a wait of `length` that begins at `from`.
    pub(crate) fn lasting(length: Duration, from: Timestamp, reason: WaitReason) -> Self {
        Self { until: from + length, reason }
    }

    /// Returns the wait that ends later. `other` gives the reason only if it adds time.
    pub(crate) fn or_later(self, other: Self) -> Self {
        if other.until > self.until { other } else { self }
    }

    pub(crate) fn is_over(self, now: Timestamp) -> bool {
        now >= self.until
    }
}

/// The steps from a silence to the verdict. Their waits add up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    /// An observer probes the member, until it may accuse it.
    Accusation,
    /// A node counts the accusations.
    Vote,
    /// A node asks the member itself, before it believes the verdict.
    Check,
}

/// Declares the reasons, each with its step and its name in logs and in the simulator's output.
macro_rules! reasons {
    ($(#[$top:meta])* $($step:ident { $($(#[$doc:meta])* $reason:ident = $name:literal,)+ })+) => {
        $(#[$top])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum WaitReason {
            $($($(#[$doc])* $reason,)+)+
        }

        impl WaitReason {
            #[cfg(feature = "sim")]
            pub(crate) const ALL: &[Self] = &[$($(Self::$reason,)+)+];

            pub(crate) const fn as_str(self) -> &'static str {
                match self {
                    $($(Self::$reason => $name,)+)+
                }
            }

            pub(crate) const fn step(self) -> Step {
                match self {
                    $($(Self::$reason)|+ => Step::$step,)+
                }
            }
        }
    };
}

reasons! {
    /// All rules that can delay a verdict. Within one [`Step`], the longest wait decides.
    ///
    /// η is the heartbeat interval, and P the silence timeout: 1 s and 3.25 s by default. Before
    /// each step, a node also reads the datagrams that are waiting in its socket.
    Accusation {
        /// The usual silence timeout: P after the last sign of life. The time for which the
        /// observer itself was stalled does not count.
        Timeout = "timeout",
        /// The observer has stalled within the last 60 η. That extends P by up to 6 η.
        OwnStall = "own-stall",
        /// The member has declared a stall. That extends P by up to 6 η.
        DeclaredStall = "declared-stall",
        /// The member has had two lapses within the last 3,600 η, and few members are silent.
        /// That extends P by up to 6 η.
        Lapses = "lapses",
        /// φ is below the threshold. That counts until the silence has lasted 5 η.
        Phi = "phi",
        /// The observer has only begun to watch the member, and waits for P − η and three round
        /// trips. If several observers are lost in turn, each successor begins again.
        NewObserver = "new-observer",
        /// The handshake of the two is recent, or not complete yet. P begins with the handshake, or
        /// when the observer began to watch the member.
        Handshake = "handshake",
        /// The two have not completed a handshake, and in a large cluster the member may have used
        /// up its limit of new addresses. P begins 5 s later.
        FreeAddress = "free-address",
        /// The member is a seed that may be busy with joins. P begins 0.5 s for each member after
        /// the observer's start, and at most 60 η after it.
        JoinStorm = "join-storm",
        /// The observer has no table yet, and the member has a backlog. P begins 60 η after the
        /// observer's start.
        NoTable = "no-table",
        /// The host has answered "port unreachable". The member can contradict that for two round
        /// trips, and at least 50 ms.
        Refusal = "refusal",
        /// The member does not answer, although it may be heard: P + 1.2 η after its last answer.
        Deafness = "deafness",
        /// The member does not answer, and is behind with its datagrams. It gains three times its
        /// backlog, at most 60 η.
        Backlog = "backlog",
        /// The time is over, but fewer than four probes are unanswered. Each takes 0.2 to 1 η, or
        /// half the backlog of a member that is heard.
        Probes = "probes",
        /// The observer hears no member. It accuses none for as long as that lasts.
        CutOff = "cut-off",
        /// No member hears the observer. It calls none deaf for as long as that lasts.
        Unheard = "unheard",
        /// The observer was cut off or reported down, so its view is old: 3 η.
        Hold = "hold",
    }
    Vote {
        /// At most half of the voters accuse. An accuser that stays connected decides alone after
        /// 10 s, or 8 η if that is longer.
        Votes = "votes",
        /// There is only one voter. It waits until the silence has lasted 5 η.
        SoleVoter = "sole-voter",
        /// The only voter says that the member is deaf, but may be mute itself. No verdict follows
        /// while the member is heard.
        SoleVoterDeaf = "sole-voter-deaf",
    }
    Check {
        /// The node asks the member once: 20 ms for each hop of the news.
        LastQuestion = "last-question",
        /// The network or this node is slow. Each question gets three round trips: at most 5 s, or
        /// 0.5 η at an accuser.
        SlowAnswers = "slow-answers",
        /// A new process at the member's address has begun a handshake: 0.5 η.
        Restart = "restart",
        /// The verdict may come from across a partition: 0.5 η, and as long for one question.
        RecentVerdict = "recent-verdict",
        /// The verdict may be from before a partition healed: 0.5 η, or up to 5 s while other
        /// members refute. Four questions of 0.5 η follow, and again if the node was cut off.
        OldVerdict = "old-verdict",
    }
}
