//! Sorts the members that reach each other only through one host into groups, for people.

use std::collections::BTreeSet;

use phi_node::ident::Name;

/// Returns the members of all `pairs` in groups, so that no group has both members of a pair.
pub(super) fn of(pairs: &[(Name, Name)]) -> Vec<Vec<Name>> {
    let apart: BTreeSet<(&Name, &Name)> =
        pairs.iter().flat_map(|(one, other)| [(one, other), (other, one)]).collect();
    let members: BTreeSet<&Name> = apart.iter().map(|(member, _)| *member).collect();
    let mut groups: Vec<Vec<Name>> = Vec::new();
    for member in members {
        let fits =
            |group: &&mut Vec<Name>| group.iter().all(|peer| !apart.contains(&(member, peer)));
        match groups.iter_mut().find(fits) {
            Some(group) => group.push(member.clone()),
            None => groups.push(vec![member.clone()]),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups(pairs: &[(&str, &str)]) -> Vec<String> {
        let parse = |(one, other): &(&str, &str)| (one.parse().unwrap(), other.parse().unwrap());
        let found = of(&pairs.iter().map(parse).collect::<Vec<_>>());
        found.iter().map(|group| Vec::from_iter(group.iter().map(Name::as_str)).join(" ")).collect()
    }

    #[test]
    fn containers_and_hosts_are_two_groups_even_if_only_some_name_the_others() {
        let pairs = [("db", "c1"), ("db", "c2"), ("app", "c1"), ("app", "c2"), ("c2", "db")];
        assert_eq!(groups(&pairs), ["app db", "c1 c2"]);
    }

    #[test]
    fn each_spoke_of_a_hub_is_a_group() {
        assert_eq!(groups(&[("a", "b"), ("b", "c"), ("c", "a")]), ["a", "b", "c"]);
        assert_eq!(groups(&[]), [""; 0]);
    }
}
