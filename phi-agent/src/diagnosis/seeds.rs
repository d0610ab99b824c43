//! Seeds that do not answer, as problems.

use super::host::has_network;
use super::keys;
use super::problem::{Kind, Problem};
use super::words::{address, bearer, is_new};
use crate::ident::Name;
use crate::views::change::EventView;
use crate::views::own::{SeedView, SelfView};
use crate::views::terms::{EventKind, SeedFault};
use crate::views::view::{MemberView, MembersView};

/// Returns the seeds that do not answer, with what is known about their hosts.
pub(super) fn problems(
    view: &MembersView,
    own: &SelfView,
    past: &[EventView],
) -> impl Iterator<Item = Problem> {
    // If no host answers, this one may have no network. Its first problem says so.
    let may_be_dark = view.members.len() < 2 && !has_network(own);
    // A member that is gone has a problem of its own. One that is there will answer soon.
    let is_member =
        |seed: &SeedView| view.members.iter().any(|member| seed.is_at(&member.name, member.addr));
    let seeds = own.seeds.iter().filter(move |it| !keys::explains(&it.seed, own) && !is_member(it));
    let seeds = seeds.filter(move |it| !may_be_dark || it.problem() != Some(SeedFault::Silent));
    // A host that was cut off has not asked all its seeds again yet.
    let seeds = seeds.filter(|it| !is_new(own) || it.age_s <= own.standing_age_s);
    seeds.filter_map(|seed| {
        let detail = seed.detail.as_ref()?;
        let (why, advice) =
            forgotten(seed, view, past).unwrap_or_else(|| (detail.clone(), advice(seed)));
        let what = format!("the seed {} does not answer: {why}", seed.seed);
        Some(Problem { age_s: Some(seed.age_s), ..Problem::new(Kind::Seed, what, advice) })
    })
}

/// Returns what to do about a seed if this host knows only how it fails.
fn advice(seed: &SeedView) -> String {
    let advice = match seed.problem() {
        Some(SeedFault::Silent) => {
            "if that host is gone for good, remove it from `seeds`, and then: systemctl reload \
             phi; if not, check that its agent runs, compare `phi key` here and there, and let UDP \
             pass"
        }
        Some(SeedFault::NoRoute) => "give this host an address and a route: ip addr; ip route",
        Some(SeedFault::Refused) => "start an agent there, or correct `seeds` in the settings",
        Some(SeedFault::NameNotFound | SeedFault::OutOfReach | SeedFault::Unknown(_)) | None => {
            "correct `seeds` or `bind` in the settings"
        }
    };
    advice.to_owned()
}

/// Returns what is wrong with a seed whose member was forgotten, and what to do.
fn forgotten(seed: &SeedView, view: &MembersView, past: &[EventView]) -> Option<(String, String)> {
    let last = past.iter().rfind(|event| seed.is_at(&event.name, event.addr))?;
    let name = Some(&last.name).filter(|_| last.is(EventKind::Forgotten))?;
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
