//! Decides that a member has failed, from heartbeats, probes and the votes of its observers.
//!
//! Suppose that `db1` dies. Only its few neighbours, its *observers*, expect heartbeats from it.
//! When one is late, the observer `web1` probes `db1`, and accuses it after a timeout. But the
//! fault may be that of `web1` or of its link, so `db1` is down only when most observers accuse it.
//!
//! | module | what it does |
//! |---|---|
//! | [`duties`] | chooses the members that this node watches |
//! | [`heartbeat`] | sends heartbeats to those members |
//! | [`hearing`] | handles their heartbeats, probes and answers |
//! | [`judge`] | decides for one watched member whether to probe or accuse it now |
//! | [`probe`] | sends probes, directly and through helpers |
//! | [`relays`] | remembers which members wait for the result of this node's probes |
//! | [`relayed_vouch`] | passes such a result back over several helpers |
//! | [`accuse`] | sends and answers accusations |
//! | [`verdict`] | counts the accusations, and makes a member suspect or down |
//! | [`isolation`] | notices that this node is the one that is cut off |
//! | [`stalls`] | notices that this node is the one that is late |

pub(crate) mod accuse;
pub(crate) mod duties;
pub(crate) mod hearing;
pub(crate) mod heartbeat;
pub(crate) mod isolation;
pub(crate) mod judge;
pub(crate) mod probe;
pub(crate) mod relayed_vouch;
mod relays;
pub(crate) mod stalls;
pub(crate) mod verdict;

pub(crate) use relays::Relays;

#[cfg(test)]
mod tests {
    use phi_core::Threshold;

    use super::*;
    use crate::proto::fixture::*;
    use crate::proto::membership::claims::verify;
    use crate::proto::state::Liveness::{Down, Suspect};
    use crate::proto::test_network::{self, Net};
    use crate::wire::{Accusation, Grounds, Reason};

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
        net.cx.now = NOW + std::time::Duration::from_millis(20);
        verify::on_due(id(4), &mut members, &mut net);
        assert_eq!(members.get(id(4)).expect("known").state.liveness, Down);
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_a_hung_agent_a_dead_host_and_a_deaf_one_are_told_apart_at_any_threshold() {
        let mut rng = fastrand::Rng::with_seed(0);
        let faults = [(Reason::Silent, true), (Reason::Silent, false), (Reason::Deaf, false)];
        let thresholds = [2.0, 4.0, 8.0, 12.0, 16.0, 1e6].into_iter();
        for (threshold, fault) in thresholds.flat_map(|it| faults.map(|fault| (it, fault))) {
            let (mut net, size) = (Net::new(), rng.u16(3..12));
            net.detection = net.detection.with_threshold(Threshold::new(threshold).unwrap());
            (1..=size).for_each(|number| net.start_agent(number, 1));
            net.run_ms(rng.u64(15_000..30_000));
            match fault {
                (Reason::Deaf, _) => net.cuts.extend((2..=size).map(|from| (from, 1))),
                (_, true) => drop(net.nodes.remove(&1)),
                (_, false) => net.power_off(1),
            }
            net.run_ms(5_500);
            for observer in 2..=size {
                let mut events = net.events.iter();
                let (_, down) =
                    events.find(|(by, event)| *by == observer && event.liveness == Down).unwrap();
                assert_eq!(down.id, test_network::id(1));
                let cause = down.cause.as_ref().unwrap();
                assert_eq!((cause.reason, cause.host_answers), fault, "threshold {threshold}");
            }
        }
    }
}
