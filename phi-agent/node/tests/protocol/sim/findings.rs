//! Goal: each host names the fault that was injected, in time, and nothing else.

use phi_node::sim::GRAY_CASES;

/// Method: with this seed, all neighbours of one host are in the other zone.
#[test]
fn a_host_that_a_split_cuts_from_its_neighbours_is_not_blamed() {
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
