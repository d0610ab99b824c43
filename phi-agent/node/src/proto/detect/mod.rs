//! Failure detection: heartbeats, probes, accusations and the verdict.

pub(crate) mod accuse;
pub(crate) mod duties;
pub(crate) mod hearing;
pub(crate) mod heartbeat;
pub(crate) mod isolation;
pub(crate) mod judge;
pub(crate) mod probe;
mod relays;
pub(crate) mod stalls;
pub(crate) mod verdict;

pub(crate) use relays::Relays;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::membership::verify;
    use crate::proto::state::Liveness::{Down, Suspect};
    use crate::wire::{Accusation, Grounds};

    #[test]
    fn three_of_four_observers_decide_unless_the_member_answers() {
        let (mut members, mut net) = layers(4);
        let accusation =
            Accusation { subject: id(4), incarnation: FIRST, round: 1, grounds: Grounds::Silent };
        let states = [1, 1, 2, 3].map(|by| {
            assert!(
                members.get(id(4)).expect("known").unconfirmed_claim().is_none(),
                "no quorum yet"
            );
            assert_eq!(
                accuse::on_accusation(from(by), &accusation, &mut members, &mut net),
                Ok(())
            );
            members.get(id(4)).expect("known").state.liveness
        });
        assert_eq!(states, [Suspect; 4], "this node asks the member first");
        net.cx.now = NOW.saturating_add(std::time::Duration::from_millis(20));
        verify::on_due(id(4), &mut members, &mut net);
        assert_eq!(members.get(id(4)).expect("known").state.liveness, Down);
    }
}
