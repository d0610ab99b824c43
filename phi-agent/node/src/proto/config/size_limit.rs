//! Limits that only a large cluster reaches.
//!
//! A simulation of hundreds of members is too slow for a random search. So the simulator can shrink
//! all these limits, and a few dozen members then meet the rules behind them.

/// A count, with the value that an agent uses and the one for such a simulation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SizeLimit {
    pub(crate) usual: usize,
    #[cfg_attr(not(feature = "sim"), expect(dead_code, reason = "only the simulator shrinks"))]
    pub(crate) shrunk: usize,
}
