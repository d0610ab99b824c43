//! Says why the others are not in a list, for the person who reads its table.

use std::collections::BTreeMap;

use crate::api::client::ApiClient;
use crate::cli::exit::warn;
use crate::diagnosis::words::{few, name};
use crate::views::available::AvailableView;

/// Prints one line for each reason on standard error.
pub(super) async fn print(client: &ApiClient, list: &AvailableView) {
    let Some(left_out) = list.left_out.as_ref().filter(|reasons| !reasons.is_empty()) else {
        return;
    };
    // The list has only ids. If the agent has ended since, those must do.
    let members = client.members().await.map_or_default(|view| view.members);
    let names = members.iter().map(|member| (member.id.as_str(), name(member))).collect();
    for line in lines(left_out, &names) {
        warn(&line);
    }
}

fn lines(left_out: &BTreeMap<String, String>, names: &BTreeMap<&str, String>) -> Vec<String> {
    let mut by_reason: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (key, reason) in left_out {
        let (id, slash_and_service) = key.split_at(key.find('/').unwrap_or(key.len()));
        let host = names.get(id).map_or(id, String::as_str);
        by_reason.entry(reason).or_default().push(format!("{host}{slash_and_service}"));
    }
    let line = |(reason, mut titles): (&str, Vec<String>)| {
        titles.sort();
        format!("left out: {}: {reason}", few(&titles))
    };
    by_reason.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_with_one_reason_share_a_line_and_an_unknown_member_keeps_its_id() {
        let reasons = [("1/a", "it flaps"), ("2/a", "it flaps"), ("3", "it is down")];
        let left_out = reasons.map(|(key, reason)| (key.to_owned(), reason.to_owned())).into();
        let expected = ["left out: db/a, web/a: it flaps", "left out: 3: it is down"];
        let names = [("1", "web".to_owned()), ("2", "db".to_owned())].into();
        assert_eq!(lines(&left_out, &names), expected);
    }
}
