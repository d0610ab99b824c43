//! The policy alone. Each letter is an instance, and their evidence came up from left to right.
//!
//! ```text
//! h healthy   f flaps   c fails its check   w under a warning   x ruled out
//! t timeouts            s silent agent      b silent agent after a failed check
//! ```

use super::*;

fn list(instances: &str, floor: Option<usize>) -> String {
    let labels = Labels::default();
    let candidate = |(place, letter): (u64, char)| {
        let check = match letter {
            'f' => Check::Flaps,
            'c' | 'b' => Check::Fails,
            _ => Check::Passes,
        };
        let at = Timestamp::from_nanos(place);
        let (evidence, clear_until) = match letter {
            't' => (EvidenceAgainst::Timeouts, at),
            's' | 'b' => (EvidenceAgainst::SilentAgent, at),
            'x' => (EvidenceAgainst::Strong, at),
            _ => (EvidenceAgainst::None, Timestamp::MAX),
        };
        let level = if letter == 'w' { Suspicion::WARNED } else { Suspicion::NONE };
        Candidate {
            item: place,
            labels: &labels,
            facts: Facts { check, evidence, clear_until },
            level,
        }
    };
    let all = || (0..).zip(instances.chars());
    let query = Query { below: Some(2.0), floor, ..Query::default() };
    let listed = select(all().map(candidate).collect(), &query).listed;
    let is_listed = |place| listed.iter().any(|candidate| candidate.item == place);
    all().map(|(place, letter)| if is_listed(place) { letter } else { '.' }).collect()
}

#[test]
fn doubtful_instances_are_added_in_turn_while_fewer_than_half_remain() {
    for (instances, expected) in [
        ("hhfs", "hh.."),
        ("hff", "hff"),
        ("hfss", "hf.."),
        ("hfsss", "hfsss"),
        ("ffcc", "ff.."),
        ("xxxsh", "....h"),
        ("sx", "s."),
        ("wwws", "...."),
        ("ttth", "..th"),
        ("ttxh", "...h"),
    ] {
        assert_eq!(list(instances, None), expected, "{instances}");
    }
}

#[test]
fn below_the_floor_the_list_is_as_if_all_checks_passed() {
    for (instances, floor, expected) in [
        ("hhcc", 50, "hh.."),
        ("hccc", 50, "hccc"),
        ("hxxx", 100, "h..."),
        ("bbbb", 50, "bbbb"),
        ("ccbb", 50, "cc.."),
        ("hhhf", 50, "hhh."),
        ("hhhf", 100, "hhhf"),
        ("wwc", 50, "..c"),
    ] {
        assert_eq!(list(instances, Some(floor)), expected, "{instances}");
    }
}

#[test]
fn timeouts_keep_half_listed_and_bring_no_instance_back() {
    for seed in 0..200 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut instances = "h".repeat(rng.usize(1..20));
        let is_blip = rng.bool();
        let mut before = list(&instances, None);
        while instances.contains('h') {
            instances = instances.replacen('h', if is_blip || rng.bool() { "t" } else { "x" }, 1);
            let after = list(&instances, None);
            assert!(before.chars().zip(after.chars()).all(|(old, new)| old != '.' || new == '.'));
            assert!(!is_blip || 2 * after.matches('.').count() <= after.len(), "{after}");
            before = after;
        }
    }
}
