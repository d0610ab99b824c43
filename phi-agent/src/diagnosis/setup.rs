//! What the agent knows to be wrong with its own settings.

use super::problem::{Kind, Problem};
use super::words::address;
use crate::views::own::{SeedView, SelfView};
use crate::views::terms::SeedFault;

/// Returns the problem of an agent that has seeds on other hosts, but no key.
pub(super) fn no_key(own: &SelfView) -> Option<Problem> {
    let seed = own.seeds.iter().find(|seed| needs_key(seed, own))?.host();
    let what =
        format!("this host has no key, so it listens only on loopback and cannot reach {seed}");
    let advice = format!(
        "copy /etc/phi/keys.d from {seed} to this host, or make the first key with `phi key new`; \
         then: systemctl restart phi"
    );
    Some(Problem::new(Kind::Key, what, advice))
}

/// Returns whether this seed is out of reach because the agent has no key.
pub(super) fn needs_key(seed: &SeedView, own: &SelfView) -> bool {
    let has_no_key = matches!(&own.keys[..], [only] if only.is_plaintext());
    // The loopback address of the other IP version is out of reach too.
    let is_local = seed.seed.parse().is_ok_and(|it: std::net::SocketAddr| it.ip().is_loopback());
    has_no_key
        && !own.insecure_plaintext
        && seed.problem() == Some(SeedFault::OutOfReach)
        && !is_local
}

/// Returns the problem of an agent that no member reaches at its advertised address.
pub(super) fn wrong_advertise(own: &SelfView) -> Option<Problem> {
    let addr = own.advertise.filter(|_| own.advertise_unreached)?;
    let what = format!(
        "no member reaches this agent at {}, the address that it advertises, although they reach \
         it where its datagrams come from",
        address(addr)
    );
    let advice = format!(
        "correct or remove `advertise`, then: systemctl restart phi; if it is right, forward UDP \
         port {} from there to this agent",
        addr.port()
    );
    Some(Problem { name: Some(own.name.clone()), ..Problem::new(Kind::Advertise, what, advice) })
}

/// Names the settings that a reload could not apply. A restart may be planned: it is a note.
pub(super) fn restart_note(own: &SelfView) -> Option<String> {
    let names: Vec<String> = own.needs_restart.iter().map(|name| format!("`{name}`")).collect();
    (!names.is_empty()).then(|| {
        format!("The change of {} needs a restart: systemctl restart phi", names.join(", "))
    })
}
