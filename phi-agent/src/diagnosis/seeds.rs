//! Seeds that do not answer, as problems.

use phi_node::ident::Name;

use super::problem::{Kind, Problem};
use super::words::{address, bearer, is_new};
use super::{keys, setup};
use crate::views::change::EventView;
use crate::views::own::{SeedView, SelfView};
use crate::views::terms::{EventKind, SeedFault};
use crate::views::view::{MemberView, MembersView};

/// Returns the seeds that do not answer, with what is known about their hosts.
pub(super) fn problems<'a>(
    view: &'a MembersView,
    own: &'a SelfView,
    past: &'a [EventView],
) -> impl Iterator<Item = Problem> {
    unexplained(view, own).filter_map(|seed| {
        let detail = seed.detail.as_ref()?;
        let (why, advice) = forgotten(seed, view, past)
            .unwrap_or_else(|| (detail.clone(), advice(seed, view, own)));
        let what = format!("the seed {} does not answer: {why}", seed.seed);
        Some(Problem { age_s: Some(seed.age_s), ..Problem::new(Kind::Seed, what, advice) })
    })
}

/// Returns whether [`problems`] names a seed from which nothing comes back.
pub(super) fn has_silent(view: &MembersView, own: &SelfView) -> bool {
    unexplained(view, own).any(|seed| seed.problem() == Some(SeedFault::Silent))
}

/// Returns the seeds that no other problem is about.
fn unexplained<'a>(view: &'a MembersView, own: &'a SelfView) -> impl Iterator<Item = &'a SeedView> {
    own.seeds.iter().filter(|seed| {
        // A member that is gone has a problem of its own. One that is there will answer soon.
        let is_member = view.members.iter().any(|member| seed.is_at(&member.name, member.addr));
        let is_about_keys = keys::explains(&seed.seed, own) || setup::needs_key(seed, own);
        // A host that was cut off has not asked all its seeds again yet.
        let is_outdated = is_new(own) && seed.age_s > own.standing_age_s;
        !is_member && !is_about_keys && !is_outdated
    })
}

/// Returns what to do about a seed if this host knows only how it fails.
fn advice(seed: &SeedView, view: &MembersView, own: &SelfView) -> String {
    let advice = match seed.problem() {
        // An agent ignores datagrams under a key that it lacks, so a wrong key looks like silence.
        Some(SeedFault::Silent) if view.is_alone() => {
            let host = seed.host().trim_matches(['[', ']']);
            return format!(
                "it may have another key: compare `phi key` here and on {host}; if they are the \
                 same, allow UDP, and check the network: ip link; ping {host}"
            );
        }
        Some(SeedFault::Silent) => {
            "if that host is gone permanently, remove it from `seeds`, and then: systemctl reload \
             phi; if not, check that its agent runs, compare `phi key` here and there, and allow \
             UDP"
        }
        Some(SeedFault::NoRoute) if !view.is_alone() => {
            "if its network is gone permanently, correct `seeds`, and then: systemctl reload phi; \
             if not, check the routes of this host: ip route"
        }
        Some(SeedFault::NoRoute) => "give this host an address and a route: ip addr; ip route",
        Some(SeedFault::Refused) => "start an agent there, or correct `seeds` in the settings",
        // The first key does that too: it moves the default of `bind` beyond loopback.
        Some(SeedFault::OutOfReach) if own.needs_restart.iter().any(|it| it == "bind") => {
            "`bind` has changed, which needs a restart: systemctl restart phi"
        }
        Some(SeedFault::NameNotFound | SeedFault::OutOfReach | SeedFault::Unknown(_)) | None => {
            "correct `seeds` or `bind` in the settings"
        }
    };
    advice.to_owned()
}

/// Returns what is wrong with a seed whose member was forgotten, and what to do.
fn forgotten(seed: &SeedView, view: &MembersView, past: &[EventView]) -> Option<(String, String)> {
    let last = past.iter().rfind(|event| seed.is_at(&event.name, event.addr))?;
    let name = last.is(EventKind::Forgotten).then_some(&last.name)?;
    let heir =
        bearer(name, &view.members).map(|heir| format!("{name} is at {} now", address(heir.addr)));
    let why = heir.unwrap_or_else(|| format!("{name} was there, and is forgotten"));
    Some((why, old_seed(name, &view.members)))
}

/// Returns what to do about a seed whose member `name` was forgotten.
pub(crate) fn old_seed(name: &Name, members: &[MemberView]) -> String {
    let instead = bearer(name, members).map_or_else(
        || "if no host takes its place, remove it from `seeds`".to_owned(),
        |heir| format!("name {} in `seeds` instead", address(heir.addr)),
    );
    instead + ", and then: systemctl reload phi"
}
