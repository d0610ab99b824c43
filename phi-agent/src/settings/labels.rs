//! Labels as people write them: `rack=a` on the command line, a table in the file.

use std::collections::BTreeMap;
use std::str::FromStr;

use phi_node::ident::Name;
use phi_node::internal::wire::{Labels, LabelsError};
use thiserror::Error;

use crate::api::visible::quoted;

/// One label of this agent, such as `rack=a`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Label {
    /// The part before the first `=`.
    pub key: Name,
    /// The part after it.
    pub value: String,
}

/// The text is not a label.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "{} is not a label like rack=a; the key can have ASCII letters, digits, '.', '_' and '-'",
    quoted(.0)
)]
pub struct ParseLabelError(String);

/// One agent cannot have all these labels.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum CollectLabelsError {
    /// Two labels have the same key.
    #[error("{0} is given twice; remove one of them")]
    Twice(Name),
    /// The labels are too many or too long, or a value has control characters.
    #[error(transparent)]
    Labels(#[from] LabelsError),
}

impl FromStr for Label {
    type Err = ParseLabelError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let wrong = || ParseLabelError(text.to_owned());
        let (key, value) = text.split_once('=').ok_or_else(wrong)?;
        let key = key.trim().parse().map_err(|_| wrong())?;
        Ok(Self { key, value: value.trim().to_owned() })
    }
}

/// Returns `labels` as one set.
pub(super) fn collect(labels: Vec<Label>) -> Result<Labels, CollectLabelsError> {
    let mut table = BTreeMap::new();
    for Label { key, value } in labels {
        if table.insert(key.clone(), value).is_some() {
            return Err(CollectLabelsError::Twice(key));
        }
    }
    Ok(Labels::new(table)?)
}

/// Reads and writes labels as a table of the config file.
pub(super) mod as_table {
    use std::collections::BTreeMap;

    use phi_node::ident::Name;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::Label;

    pub(in super::super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Vec<Label>>, D::Error> {
        let table = BTreeMap::<Name, String>::deserialize(deserializer)?;
        Ok(Some(table.into_iter().map(|(key, value)| Label { key, value }).collect()))
    }

    #[expect(clippy::ref_option, reason = "serde passes this type")]
    pub(in super::super) fn serialize<S: Serializer>(
        labels: &Option<Vec<Label>>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let pairs = labels.iter().flatten().map(|label| (&label.key, &label.value));
        pairs.collect::<BTreeMap<_, _>>().serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the first `=` ends the key, and spaces around key and value are ignored. A text
    /// without a legal key is not a label.
    #[test]
    fn labels_are_key_and_value() {
        let label = |text: &str| text.parse::<Label>();
        for (text, key, value) in
            [("rack=a", "rack", "a"), (" z.1 = b = c ", "z.1", "b = c"), ("empty=", "empty", "")]
        {
            let parsed = label(text).expect("legal");
            assert_eq!((parsed.key.as_str(), parsed.value.as_str()), (key, value));
        }
        for text in ["rack", "=a", "two words=a", ""] {
            assert!(label(text).is_err(), "{text:?}");
        }
    }

    /// Goal: illegal labels are an error that names the key. They are not cut.
    #[test]
    fn illegal_labels_are_refused() {
        let collected = |texts: &[&str]| {
            collect(texts.iter().map(|text| text.parse().expect("a label")).collect())
        };
        assert!(collected(&["a=1", "b=2"]).is_ok());
        let twice = collected(&["a=1", "a=2"]).expect_err("twice").to_string();
        assert!(twice.starts_with("a is given twice"), "{twice}");
        let hostile = collected(&["a=\u{1b}[2J"]).expect_err("an escape").to_string();
        assert!(hostile.contains("control characters"), "{hostile}");
    }
}
