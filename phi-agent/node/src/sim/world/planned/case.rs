//! The operations and faults of the sweep.

use std::time::Duration;

use crate::sim::rng::SimRng;
use Work::{
    AnnounceWindow, End, Forget, Leave, LeaveForMaintenance, PowerOff, Recover, Relabel, Remove,
    Restart, Sigterm,
};

/// What an operator does on the host, or with `Forget` on another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Work {
    Leave,
    LeaveForMaintenance,
    Sigterm,
    Restart,
    PowerOff,
    /// `phi beat NAME --back-within`, after which the server is stopped.
    AnnounceWindow,
    /// The server ends as planned.
    End,
    /// The service is removed, and then its server is stopped.
    Remove,
    Relabel,
    /// The server has failed before, and works again.
    Recover,
    /// The host has died before.
    Forget,
}

pub(super) const MAINTENANCE: &[Work] = &[LeaveForMaintenance, PowerOff];
pub(super) const REMOVAL: &[Work] = &[Remove, Sigterm, PowerOff];
pub(super) const RECOVERY: &[Work] = &[Recover, Sigterm];

const OPERATIONS: [&[Work]; 17] = [
    &[Leave, PowerOff],
    MAINTENANCE,
    &[Sigterm],
    // The one true failure. No rule may hide it.
    &[Sigterm, PowerOff],
    &[Restart, Leave, PowerOff],
    &[Restart, LeaveForMaintenance, PowerOff],
    &[AnnounceWindow],
    &[AnnounceWindow, Sigterm, PowerOff],
    &[End],
    &[End, Sigterm, PowerOff],
    &[End, Leave, PowerOff],
    &[Remove],
    REMOVAL,
    &[Forget],
    &[Relabel],
    &[Relabel, Sigterm],
    RECOVERY,
];

const SIZES: [usize; 3] = [3, 8, 24];
const LENGTHS_MS: [i64; 8] = [300, 700, 1_000, 1_300, 1_700, 2_500, 3_500, 5_000];
/// The time between the steps of a script, of a shutdown, and of a person.
const GAPS_MS: [u64; 3] = [20, 500, 1_200];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    CutOfHost,
    CutOfOther,
    PauseOfOther,
    /// The agent is killed, and starts again at the end of the fault.
    CrashOfOther,
    /// The same with SIGTERM.
    RestartOfOther,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Fault {
    pub(super) kind: Kind,
    /// How long after the first step it begins. That may be negative.
    pub(super) offset_us: i64,
    pub(super) length: Duration,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Case {
    pub(super) steps: &'static [Work],
    pub(super) members: usize,
    /// The time between the work on a server and the next step.
    pub(super) gap: Duration,
    pub(super) fault: Option<Fault>,
    pub(super) seed: u64,
}

/// Returns each combination of an operation, a size and a fault. `seed` draws all other details.
pub(super) fn all(seed: u64) -> Vec<Case> {
    let mut rng = SimRng::new(seed, 1);
    let mut cases = Vec::new();
    for steps in OPERATIONS {
        for members in SIZES {
            // The cases with one seed share their run without a fault.
            for faults in faults().chunk_by(|one, other| one.length == other.length) {
                let gap = Duration::from_millis(GAPS_MS[rng.below(GAPS_MS.len())]);
                let case = Case { steps, members, gap, fault: None, seed: rng.bits() };
                cases.extend(faults.iter().map(|fault| Case { fault: Some(*fault), ..case }));
            }
        }
    }
    cases
}

fn faults() -> Vec<Fault> {
    use Kind::{CrashOfOther, CutOfHost, CutOfOther, PauseOfOther, RestartOfOther};
    let mut faults = Vec::new();
    for kind in [CutOfHost, CutOfOther, PauseOfOther, CrashOfOther, RestartOfOther] {
        for length_ms in LENGTHS_MS {
            let length_us = 1_000 * length_ms;
            let length = Duration::from_millis(length_ms.unsigned_abs());
            // It ends soon after the first step, is half over, or begins around it. Half a
            // millisecond later is between the record and the leave.
            let offsets = [200_000 - length_us, -length_us / 2, -100_000, -1_000, 500, 400_000];
            faults.extend(offsets.map(|offset_us| Fault { kind, offset_us, length }));
        }
    }
    faults
}
