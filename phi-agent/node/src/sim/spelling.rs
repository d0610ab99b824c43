//! Finds the name that a user has probably meant.

/// Returns the one of the `known` names that is most similar to `wrong`. They are in lower case.
pub(super) fn nearest(wrong: &str, known: impl Iterator<Item = &'static str>) -> &'static str {
    let wrong = wrong.to_lowercase();
    known.min_by_key(|name| strsim::levenshtein(name, &wrong)).unwrap_or_default()
}
