//! Names the actions that this node repeats for one member only after a pause.
//!
//! If `web1` answered each request of `db1` for its table of members, a faulty or lying `db1` could
//! make it send at network speed. So before such an action, `web1` calls
//! [`Transport::may`](super::Transport::may) with a [`Limit`], the member and the length of the
//! pause.

/// An action that other members can trigger. Each one is limited separately for each member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Limit {
    /// Tell the member that others believe it is down.
    Notice,
    /// Tell its accusers when this node last heard the member.
    Vouch,
    /// Ask the member for its table.
    Pull,
    /// Send this node's table to the member.
    Pages,
    /// Answer the member's questions about absent members.
    Lookup,
    /// Send the member the records that it lacks.
    Records,
    /// Say hello at the member's address, where others report another process.
    Hello,
    /// Tell or ask the member after a report that disagrees with the incarnation or state known
    /// here.
    Later,
    /// Tell the member this node's own incarnation, to refute its claim.
    Contradiction,
    /// Answer an unexpected challenge from the member's address, because it may have restarted.
    Join,
    /// Tell the member's observers that its host refuses datagrams.
    Refusal,
    /// Tell the member that this node lacks its key.
    UnknownKey,
    /// Tell the member what this node knows about another member.
    Report,
    /// Test whether the member has the newest key.
    NewestKey,
    /// Say hello at the address that the member advertises.
    AddressTest,
    /// Probe the member on behalf of other members.
    Relay,
    /// Pass a request to probe the member on to the next helper.
    PassOn,
}
