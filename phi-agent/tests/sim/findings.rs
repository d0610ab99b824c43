//! Goal: each host names the fault that was injected, in time, and nothing else.

use phi_agent::sim::GRAY_CASES;

/// `phi simulate --findings` has more seeds, the long row without a fault, and larger clusters.
#[test]
fn each_fault_is_named() {
    for case in GRAY_CASES.iter().filter(|it| it.is_promised && it.name != "healthy") {
        let grade = case.run(12, 0).unwrap();
        assert!(grade.wrong.is_empty(), "{}: {grade:?}", case.name);
        assert!(grade.named_after.unwrap().as_secs() <= case.goal_s, "{}: {grade:?}", case.name);
    }
}
