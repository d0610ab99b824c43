//! Sizes: datagrams, tables and the outputs for one input stay within their limits.
//!
//! The world itself limits sockets. The summary counts what found no room in one.

use super::{Checker, Report};
use crate::proto::MembersMax;
use crate::sim::history::Observation;
use crate::sim::truth::Truth;
use crate::wire::DATAGRAM_BYTES_MAX;

/// Returns the most outputs for one input. A node may send two messages to every member, and some
/// more to the sender.
const fn outputs_max(hosts: usize) -> usize {
    64 + 4 * hosts
}

#[derive(Debug)]
pub(super) struct Sizes;

impl Checker for Sizes {
    fn check(&mut self, observation: &Observation<'_>, truth: &Truth, report: Report<'_>) {
        match observation {
            Observation::Turn { host, datagram_bytes, .. }
                if *datagram_bytes > DATAGRAM_BYTES_MAX =>
            {
                report(format!("n{host} sends a datagram of {datagram_bytes} bytes"));
            }
            Observation::Turn { host, outputs, .. } if *outputs > outputs_max(truth.hosts()) => {
                report(format!("n{host} answers one input with {outputs} outputs"));
            }
            Observation::Table { observer, rows, .. } if rows.len() > MembersMax::MAX => {
                report(format!("n{observer} has {} members in its table", rows.len()));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checkers::settled::{FIRST, Stage};
    use crate::sim::history::State;

    /// Goal: each size may reach its limit, but not exceed it.
    #[test]
    fn sizes_must_stay_within_their_limits() {
        let mut stage = Stage::new(2, Sizes);
        let turn = |outputs, datagram_bytes| Observation::Turn {
            host: 0,
            outputs,
            datagram_bytes,
            sent_bytes: 0,
        };
        stage.show(&turn(outputs_max(2), DATAGRAM_BYTES_MAX));
        stage.table(0, &vec![(1, State::Alive, FIRST); MembersMax::MAX]);
        assert!(stage.found.is_empty(), "{:?}", stage.found);
        stage.show(&turn(outputs_max(2) + 1, 0)).show(&turn(0, DATAGRAM_BYTES_MAX + 1));
        stage.table(0, &vec![(1, State::Alive, FIRST); MembersMax::MAX + 1]);
        assert_eq!(stage.found.len(), 3, "{:?}", stage.found);
    }
}
