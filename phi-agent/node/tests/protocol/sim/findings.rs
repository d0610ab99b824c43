//! Goal: each host names the fault that was injected, in time, and nothing else.

use phi_node::internal::sim::{GRAY_CASES, Trouble, false_findings};

/// Method: with this seed, all neighbours of one host are in the other zone.
#[test]
#[ignore = "long: .ci/run"]
fn long_a_host_that_a_split_cuts_from_its_neighbours_is_not_blamed() {
    let split = GRAY_CASES.iter().find(|it| it.name == "zones-split").unwrap();
    let grade = split.run(12, 32).unwrap();
    assert!(grade.wrong.is_empty(), "{grade:?}");
}

/// `phi simulate --findings` has more seeds, the long row without a fault, and larger clusters.
#[test]
#[ignore = "long: .ci/run"]
fn long_each_fault_is_named() {
    for case in GRAY_CASES.iter().filter(|it| it.is_promised && it.name != "healthy") {
        let grade = case.run(12, 0).unwrap();
        assert!(grade.wrong.is_empty(), "{}: {grade:?}", case.name);
        assert!(grade.named_after.unwrap().as_secs() <= case.goal_s, "{}: {grade:?}", case.name);
    }
}

/// The short form of `phi simulate --findings --row worlds`, in small clusters.
#[test]
#[ignore = "long: .ci/run"]
fn long_no_healthy_host_or_group_is_blamed_in_random_clusters() {
    for (trouble, seed) in (0..6).map(|it| (Trouble::One, it)).chain([(Trouble::Two, 0)]) {
        let run = trouble.run(Some(3 + usize::try_from(seed).unwrap()), seed).unwrap();
        assert!(run.blamed_hosts.is_empty() && run.blamed_groups.is_empty(), "{run:?}");
    }
}

/// Goal: the generated heartbeats can show a false finding at all.
#[test]
#[ignore = "long: .ci/run"]
fn long_generated_heartbeats_cause_findings_only_above_the_normal_loss() {
    assert_eq!(false_findings(0.001, 0), 0);
    assert!(false_findings(0.004, 0) > 0);
}
