//! The limits of the manual for which a checker may look away.

use std::time::Duration;

use crate::sim::world::script::LAG;
use crate::sim::world::script::ledger::{Ledger, Server};

/// A rate limit rejects a witness for at most so long after its last retry.
const LOCKED_OUT_FOR: Duration = Duration::from_mins(1);

named! {
    /// Each is a row of `docs/reference/limits.md` or `docs/design/corner-cases.md`, or a rule of
    /// `docs/reference/list.md`. It says why no agent can know better.
    #[derive(Copy)]
    enum Excuse {
        /// A host is cut off, which looks like its death. Its own agent hears no news.
        CutOff = "cut-off",
        /// A minority cannot tell dead hosts from its own bad links.
        Minority = "minority",
        /// No packet passes between the reader and the server, so the proxy cannot use it either.
        BrokenLink = "broken-link",
        /// Two agents have no link, and at most one other reaches both, as with a container.
        OneHub = "one-hub",
        /// An agent is absent while a machine answers at its address. Only that agent could tell
        /// what has become of a service that no witness can check.
        HostAnswers = "host-answers",
        /// A hung agent that a watchdog has killed looks like a crashed one on a healthy host.
        KilledWhileHung = "killed-while-hung",
        /// To a new reader, a host that boots looks like one whose agent has crashed.
        BootingHost = "booting-host",
        /// All agents have just restarted. None waits for a member that it has saved as down, and
        /// only a new check shows that its server answers.
        WitnessesRestarted = "witnesses-restarted",
        /// A server's agent and the reader have both restarted, and have only their disks.
        BothRestarted = "both-restarted",
        /// Fewer than half of the servers would remain without those that are in doubt.
        TooFewRemain = "too-few-remain",
        /// A firewall rejects the witnesses, which looks like a closed port.
        RateLimit = "rate-limit",
        /// A failing disk or a wrong clock has cost a deadline.
        BadDisk = "bad-disk",
        /// A disk from a snapshot is wrong until the neighbours have corrected it.
        OldDisk = "old-disk",
    }
}

impl Excuse {
    pub(super) fn when(self, applies: bool) -> Option<Self> {
        applies.then_some(self)
    }

    /// The witnesses trip a rate limit if several ports share it, if they retry a port that is
    /// closed, or if packets are lost.
    pub(super) fn of_rate_limit(
        Server { own, host, .. }: Server<'_>,
        ledger: &Ledger,
    ) -> Option<Self> {
        let absent_since = host.absence.map(|absence| absence.since);
        let is_witnessed = absent_since.is_some() || ledger.since(host.agent.at) < LAG;
        let was_closed = own
            .repaired_at
            .is_some_and(|at| absent_since.unwrap_or(ledger.now) < at + LOCKED_OUT_FOR);
        let is_tripped = host.servers.len() > 1 || was_closed || ledger.is_lossy;
        Self::RateLimit.when(host.has_rate_limit && own.has_port && is_witnessed && is_tripped)
    }
}
