//! All rules that can delay the answer *failed*, after the verdict of the observers. The rules that
//! delay that verdict are in `proto::wait`.

/// Why an agent gives no answer yet, or does not yet say *failed*.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "only the program uses it")]
pub enum Delay {
    // These hold back each answer.
    /// The agent had no majority when it last read the services. It lasts until that is back.
    Minority,
    /// The agent has not run for a second or more. It reads the news for one second.
    Stall,
    /// The host was suspended, or its wall clock has stepped. It lasts one second.
    Suspend,
    /// No neighbour has confirmed that the agent has all records.
    Records,

    // These hold back a failure in one record.
    /// The majority is less than a second old, so the agent may still hold old records.
    NewMajority,
    /// The member is listed as up, but may have gone while the agent was cut off.
    UnheardMember,
    /// The port of an embedded member refuses datagrams, as a firewall also would. The witnesses
    /// get a second and two intervals to hear its process.
    Refusal,

    // These hold back an answer that rests on a lost host.
    /// The loss dates from a time in a minority. After a partition, the members get five intervals
    /// to find each other.
    HealingPartition,
    /// The agent has no proof of its majority that is newer than the loss.
    FreshProof,
    /// The witnesses have not checked the host again since that proof.
    Recheck,
}

impl Delay {
    /// Returns its name in the log.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Minority => "minority",
            Self::Stall => "stall",
            Self::Suspend => "suspend",
            Self::Records => "records",
            Self::NewMajority => "new-majority",
            Self::UnheardMember => "unheard-member",
            Self::Refusal => "refusal",
            Self::HealingPartition => "healing-partition",
            Self::FreshProof => "fresh-proof",
            Self::Recheck => "recheck",
        }
    }

    /// Returns what the agent waits for, as `phi wait` says it.
    #[must_use]
    pub const fn why(self) -> &'static str {
        match self {
            Self::Minority => "this host sees no majority of the members",
            Self::Stall => "this agent has stalled, and is catching up",
            Self::Suspend => "the clock has stepped ahead, so this agent looks for news",
            Self::Records => "this agent may have missed news, and is catching up",
            Self::NewMajority => "this host has only just gained the majority, and is catching up",
            Self::UnheardMember => "its host has not answered since this one was cut off",
            Self::Refusal => {
                "its process seems to have ended; the other members still listen for it"
            }
            Self::HealingPartition => "a partition has just ended, and its host may still be found",
            Self::FreshProof => "this may be a partition; asking the other members",
            Self::Recheck => "a partition may have just ended; checking its host once more",
        }
    }
}
