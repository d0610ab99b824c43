//! Says whether phi was tuned on the recordings of a picture. If it was, the picture flatters it.

use phi_bench::results::Recording;

use super::committed;

/// Returns one short sentence about `recordings`. Those of the tuning are known by their names.
pub(super) fn in_words(recordings: &[Recording]) -> String {
    let known = committed().map_or_default(|findings| findings.report.results.known);
    let is_known = |recording: &&Recording| known.iter().any(|other| other.name == recording.name);
    let all = recordings.len();
    let these = if all == 1 { "this recording".into() } else { format!("these {all} recordings") };
    match recordings.iter().filter(is_known).count() {
        0 => format!("phi was not tuned on {these}."),
        tuned if tuned == all => format!("phi was tuned on {these}."),
        tuned => format!("phi was tuned on {tuned} of {these}."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_recordings_decide_and_not_their_flag() {
        let results = committed().expect("valid").report.results;
        let mixed = [&results.known[..2], &results.elsewhere[..3]].concat();
        assert_eq!(in_words(&results.known), "phi was tuned on these 27 recordings.");
        assert_eq!(in_words(&mixed), "phi was tuned on 2 of these 5 recordings.");
        assert_eq!(in_words(&mixed[4..]), "phi was not tuned on this recording.");
    }
}
