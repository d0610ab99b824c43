//! Goal: a cluster works the same while its members speak either version, and while they are
//! upgraded and rolled back.

use std::time::Duration;

use phi_node::internal::sim::{Scenario, run};

/// Asserts that no checker finds something that it does not find with one version as well.
fn assert_no_worse_when_mixed(scenario: &Scenario, seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let mixed = run(&scenario.clone().with_mixed_versions(), seed);
        let alike = run(scenario, seed);
        assert_ne!(mixed.trace, alike.trace, "seed {seed} has sent nothing in version 1");
        let is_no_worse = mixed.findings.is_empty() || !alike.findings.is_empty();
        assert!(is_no_worse, "{} seed {seed}: {:?}", scenario.name, mixed.findings);
    }
}

#[test]
fn members_of_both_versions_survive_random_faults() {
    assert_no_worse_when_mixed(&Scenario::mixed(4, Duration::from_mins(3)), 0..2);
}

/// Method: among twelve members, proofs of the majority are passed on. The named scenarios restart
/// members, expire them, move them, and reach them only through others.
#[test]
#[ignore = "long: .ci/run"]
fn long_members_of_both_versions_survive_each_kind_of_trouble() {
    assert_no_worse_when_mixed(&Scenario::mixed(12, Duration::from_mins(5)), 0..10);
    for name in ["alarms", "deploys", "graphs", "handover", "partitions", "routing", "services"] {
        assert_no_worse_when_mixed(&Scenario::named(name).expect("shipped"), 0..2);
    }
}
