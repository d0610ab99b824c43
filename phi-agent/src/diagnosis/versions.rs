//! Members that are too old to share a cluster with this agent.
//!
//! The agent does not refuse them, because they would then look dead, and cause failovers.

use phi_node::internal::proto::Liveness;

use super::words::few;
use crate::views::view::{MemberView, MembersView};

/// The major and the minor number of the oldest version that is supported.
const OLDEST: (u32, u32) = (0, 15);

/// Returns a note that names the members with an older version.
pub(super) fn note(view: &MembersView) -> Option<String> {
    let staying = view.members.iter().filter(|member| member.state != Liveness::Left);
    let describe = |member: &MemberView| {
        let version = member.version.as_ref().filter(|version| is_too_old(version))?;
        Some(format!("{} ({version})", member.name))
    };
    let old: Vec<String> = staying.filter_map(describe).collect();
    let (major, minor) = OLDEST;
    (!old.is_empty()).then(|| {
        format!(
            "Older than {major}.{minor}.0: {}. This mix of versions is not supported, so upgrade \
             them. `phi members` lists all versions",
            few(&old)
        )
    })
}

fn is_too_old(version: &str) -> bool {
    let mut numbers = version.split('.').map_while(|number| number.parse().ok());
    numbers.next().zip(numbers.next()).is_some_and(|found| found < OLDEST)
}

#[cfg(test)]
mod tests {
    use crate::diagnosis::{Status, cluster};

    #[tokio::test]
    async fn an_older_member_is_named_in_a_note_and_is_no_problem() {
        let (mut view, own) = cluster(1).await;
        view.members[1].name = "old".parse().unwrap();
        let problems = Status::new(&view, &own, &[]).problems.len();
        for (version, is_named) in [
            (Some("0.14.9"), true),
            (Some("0.2.0"), true),
            (Some("0.15.0"), false),
            (Some("0.100.0"), false),
            (Some("1.0.0"), false),
            (Some("other"), false),
            (None, false),
        ] {
            view.members[1].version = version.map(str::to_owned);
            let status = Status::new(&view, &own, &[]);
            let note = status.notes.iter().find(|note| note.contains("not supported"));
            assert_eq!(note.is_some_and(|note| note.contains("old (")), is_named, "{version:?}");
            assert_eq!(status.problems.len(), problems);
        }
    }
}
