//! `leave`: `phi leave` refuses only on a host that is the sole link between two members.

use super::{Agents, Checked, Report};
use crate::sim::world::script::ledger::Ledger;

pub(super) fn look(ledger: &Ledger, agents: &Agents<'_>, report: &mut Report) -> Checked {
    // The reason for a refusal comes from the records of other members.
    if ledger.since(ledger.changed_at) < ledger.bounds.agree_within {
        return Ok(());
    }
    let (present, now) = (ledger.present(), ledger.now);
    for &host in &present {
        let Some(node) = agents.node(host) else { continue };
        report.in_force("leave");
        let number = |id| present.iter().copied().find(|host| ledger[*host].id == id);
        for (one, other) in node.linked_pairs() {
            let ends = number(one.id).zip(number(other.id));
            let is_true = ends.is_some_and(|(one, other)| {
                !ledger.has_link(one, other, now) && ledger.hubs([one, other], now) == [host]
            });
            if !is_true {
                let (one, other) = (&one.name, &other.name);
                return Err(format!(
                    "n{host} refuses to leave, but {one} has other ways to {other}"
                ));
            }
        }
    }
    Ok(())
}
