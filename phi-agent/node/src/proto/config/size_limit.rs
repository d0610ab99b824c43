//! Lets the simulator shrink the limits that only a large cluster reaches.
//!
//! For example, `web1` says hello to at most 256 new addresses in 5 s, which a cluster of 30 never
//! notices. A simulation of hundreds of members is too slow for a random search. So the simulator
//! can shrink all such limits, and a few dozen members then exercise the rules behind them.

/// A count, with the value that an agent uses and the one for such a simulation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SizeLimit {
    pub(crate) usual: usize,
    #[cfg_attr(not(feature = "sim"), expect(dead_code, reason = "only the simulator shrinks"))]
    pub(crate) shrunk: usize,
}
