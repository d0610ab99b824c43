//! What this node must not do to one member at network speed.

/// Something that answers others, so that they could make this node do it all the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Limit {
    /// Tell the member that others believe it is down.
    Notice,
    /// Tell others when it was heard.
    Vouch,
    /// Ask it for its table.
    Pull,
    /// Send it this node's table.
    Pages,
    /// Answer its lookups.
    Lookup,
    /// Send it the records that it lacks.
    Records,
    /// Say hello at an address that others named.
    Hello,
    /// Tell it that others know a later incarnation of it.
    Later,
    /// Tell it this node's own incarnation.
    Contradiction,
    /// Join it again.
    Join,
    /// Tell its observers that its host refuses datagrams.
    Refusal,
    /// Tell it that this node lacks its key.
    UnknownKey,
    /// Tell it what this node knows about another member.
    Report,
    /// Try the newest key with it.
    NewestKey,
    /// Say hello at the address that it advertises.
    AddressTest,
    /// Probe it for other members.
    Relay,
    /// Pass a request about it on along its route.
    PassOn,
}
