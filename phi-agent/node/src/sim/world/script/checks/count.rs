//! `count`: once no host has changed for a while, each member counts exactly the true members.

use super::{Agents, Checked, Excuse, Report};
use crate::proto::{Liveness, Node};
use crate::sim::world::script::ledger::{HostFacts, Ledger};

pub(super) fn look(ledger: &Ledger, agents: &Agents<'_>, report: &mut Report) -> Checked {
    let calm_for = ledger.since(ledger.changed_at);
    if calm_for < ledger.bounds.agree_within
        || report.accepts(Excuse::Minority.when(!ledger.has_majority()))
    {
        return Ok(());
    }
    report.in_force("count");
    of_all(ledger, agents)
}

/// No member joins or leaves on the side of a minority, so it must never hold a majority.
pub(super) fn look_at_minority(ledger: &Ledger, agents: &Agents<'_>) -> Checked {
    let holds = |host: &&HostFacts| {
        host.is_cut_off()
            && ledger.since(host.cut.at) >= ledger.bounds.agree_within
            && agents.node(host.number).is_some_and(|node| node.majority().is_held())
    };
    match ledger.hosts.iter().find(holds).filter(|_| ledger.has_majority()) {
        Some(host) => Err(format!("n{} holds a majority on the smaller side", host.number)),
        None => Ok(()),
    }
}

pub(crate) fn of_all(ledger: &Ledger, agents: &Agents<'_>) -> Checked {
    ledger.present().into_iter().try_for_each(|reader| of_one(reader, ledger, agents))
}

/// Says what the member on `reader` has wrong about who belongs to the cluster.
pub(super) fn of_one(reader: usize, ledger: &Ledger, agents: &Agents<'_>) -> Checked {
    let node = agents.node(reader).ok_or_else(|| format!("n{reader} has ended"))?;
    compare(node, reader, ledger).map_err(|fault| format!("n{reader} {fault}"))
}

fn compare(node: &Node, reader: usize, ledger: &Ledger) -> Checked {
    let counts = |host: &&HostFacts| host.is_member() && !host.has_expired(ledger.now);
    let others = || ledger.hosts.iter().filter(counts).filter(|host| host.number != reader);
    for host in others() {
        let (number, member) = (host.number, node.member(host.id));
        let counted = member.filter(|member| !member.has_expired());
        match counted.map(|member| (member.is_present(), Some(&member.name), &member.labels)) {
            Some((true, name, labels)) if host.is_present() => {
                if name != host.name.as_ref() || *labels != host.labels {
                    return Err(format!("has an old name or label of n{number}"));
                }
            }
            _ if host.is_present() => return Err(format!("misses n{number}, which runs")),
            Some(_) if counted.is_some_and(|member| member.state.liveness.is_absent()) => {}
            None if host.may_have_expired(ledger.now) => {}
            _ => return Err(format!("does not count n{number} as absent")),
        }
    }
    let listed =
        node.members().filter(|it| it.state.liveness != Liveness::Left && !it.has_expired());
    let remembered = node.not_met().map(|member| (member.id, &member.name));
    let mut counted = listed.map(|member| (member.id, &member.name)).chain(remembered);
    if let Some((_, name)) = counted.find(|(id, _)| others().all(|host| host.id != *id)) {
        return Err(format!("still counts {name}"));
    }
    let majority = node.majority();
    if majority.is_held() { Ok(()) } else { Err(format!("counts {majority:?}")) }
}
