//! The policy alone. Each letter is an instance, and their evidence came up from left to right.
//!
//! ```text
//! h healthy   f flaps   c fails its check   w under a warning   x ruled out
//! t timeouts            s silent agent      b silent agent after a failed check
//! g flaps, and fails its check now          z flaps, and its agent is silent
//! ```

use super::*;

fn list(instances: &str, floor: Option<usize>) -> String {
    list_and_floor(instances, floor).0
}

/// Returns the instances with a dot for each that is left out, and whether the floor has tripped.
fn list_and_floor(instances: &str, floor: Option<usize>) -> (String, bool) {
    let labels = Labels::default();
    let candidate = |(place, letter): (u64, char)| {
        let check = if "cbg".contains(letter) { Check::Fails } else { Check::Passes };
        let at = Timestamp::from_nanos(place);
        let (evidence, clear_until) = match letter {
            't' => (EvidenceAgainst::Timeouts, at),
            's' | 'b' | 'z' => (EvidenceAgainst::SilentAgent, at),
            'x' => (EvidenceAgainst::Strong, at),
            _ => (EvidenceAgainst::None, Timestamp::MAX),
        };
        let level = if letter == 'w' { Suspicion::WARNED } else { Suspicion::NONE };
        let facts = Facts { check, evidence, clear_until, flaps: "fgz".contains(letter) };
        Candidate { item: place, labels: &labels, facts, level }
    };
    let all = || (0..).zip(instances.chars());
    let query = Query { below: Some(2.0), floor, ..Query::default() };
    let Selection { listed, below_floor, .. } = select(all().map(candidate).collect(), &query);
    let is_listed = |place| listed.iter().any(|candidate| candidate.item == place);
    let letters = all().map(|(place, letter)| if is_listed(place) { letter } else { '.' });
    (letters.collect(), below_floor == Some(true))
}

/// Returns each mix of `letters` with up to `most` instances.
fn pools(letters: &str, most: usize) -> Vec<String> {
    let mut pools = vec![String::new()];
    for letter in letters.chars() {
        let grow = |pool: String| {
            (0..=most - pool.len())
                .map(move |count| pool.clone() + &letter.to_string().repeat(count))
        };
        pools = pools.into_iter().flat_map(grow).collect();
    }
    pools
}

/// Method: compare the list of each small pool with the one that it has if no instance flaps.
#[test]
fn damping_costs_a_client_nothing() {
    let healthy = |list: &str| list.matches(['h', 'f']).count();
    let mut damped_lists = 0;
    for pool in pools("tsxzhfcgwb", 6).iter().filter(|pool| pool.contains(['f', 'g', 'z'])) {
        let calm_pool = pool.replace('f', "h").replace('g', "c").replace('z', "s");
        for floor in [None, Some(50), Some(100)] {
            let (list, is_below_floor) = list_and_floor(pool, floor);
            let (calm_list, is_calm_below_floor) = list_and_floor(&calm_pool, floor);
            let adds =
                list.chars().zip(calm_list.chars()).any(|pair| pair.0 != '.' && pair.1 == '.');
            assert!(!adds, "{pool} with {floor:?}: damping adds a server");
            assert_eq!(is_below_floor, is_calm_below_floor, "{pool} with {floor:?}");
            assert!(healthy(&list) >= healthy(&calm_list).min(2), "{pool} with {floor:?}: {list}");
            damped_lists += usize::from(healthy(&list) < healthy(&calm_list));
        }
    }
    assert!(damped_lists > 0);
}

#[test]
fn the_outages_of_one_instance_among_three_or_more_change_no_list() {
    for steady in 2..10 {
        let others = "h".repeat(steady);
        for phase in ['f', 'g', 'x'] {
            assert_eq!(list(&format!("{others}{phase}"), Some(50)), format!("{others}."));
        }
    }
}

#[test]
fn an_instance_that_flaps_is_listed_unless_most_of_the_list_is_steady() {
    for (instances, expected) in
        [("hf", "hf"), ("hhff", "hhff"), ("hhhff", "hhh.."), ("hfc", "hf."), ("hfw", "hf.")]
    {
        assert_eq!(list(instances, Some(50)), expected, "{instances}");
    }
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
        ("hhhf", 100, "hhh."),
        ("hhhfc", 100, "hhhfc"),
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
