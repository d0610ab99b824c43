//! How one check of a service on this host has ended.

/// The start of the message if the agent could not make a check.
pub const CANNOT_CHECK: &str = "the agent cannot check";
/// The end of the message about a closed port, before an address at which the service might be.
pub const LISTENS_AT: &str = ", but a socket listens at ";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CheckResult {
    Passed,
    /// The port has refused, or the server has said that it does not work.
    Failed(String),
    TimedOut,
    /// The server works, but does not let the checker in.
    Denied(String),
    /// The server has answered, but not as this check expects. The check itself may be wrong.
    Misfit(String),
    /// The connection has ended without a reply. The server may expect another protocol, but a
    /// proxy without a server behind it does the same.
    NoReply(String),
    /// The agent could not make the check, for example without a free file descriptor.
    OwnError(String),
}
