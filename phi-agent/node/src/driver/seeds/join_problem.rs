//! Explains why a `Cluster` has not joined, in terms of the methods of its builder.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::watch::SeedProblem;
use crate::error::JoinProblem;
use crate::proto::Node;
use crate::wire::Refusal;

/// Returns why `node` has not joined. `seeds` are those that do not answer.
pub(crate) fn join_problem(
    node: &Node,
    seeds: impl Iterator<Item = (String, SeedProblem)>,
) -> JoinProblem {
    if let Some((by, refusal)) = node.refusals().next() {
        return of_refusal(node, by, refusal);
    }
    if node.members().any(|it| it.state.liveness.is_present()) {
        return JoinProblem::new("the list of members is still arriving", "wait a few seconds");
    }
    // One seed for each kind of problem: a seed that has not started must not hide a wrong key.
    let seeds: BTreeMap<_, _> = seeds.map(|(seed, problem)| (problem, seed)).collect();
    let all = seeds.into_iter().rev().map(|(problem, seed)| of_seed(node, &seed, problem));
    all.reduce(|a, b| {
        JoinProblem::new(format!("{}; {}", a.cause, b.cause), format!("{}; {}", a.remedy, b.remedy))
    })
    .unwrap_or_else(JoinProblem::too_early)
}

fn of_refusal(node: &Node, by: SocketAddr, refusal: Refusal) -> JoinProblem {
    let (cause, remedy) = match refusal {
        Refusal::ForeignCluster => (
            format!("its cluster is not called {}", node.config().cluster),
            "pass the same cluster to `Cluster::builder` on all members".into(),
        ),
        Refusal::TableFull => (
            "it has too many members with this IP address, or too many in all".into(),
            "raise `Builder::members_per_address` on all members, or give this one its own address"
                .into(),
        ),
        Refusal::OldIncarnation => (
            "it knows a very different number of starts of this member".into(),
            "pass an empty directory to `Builder::state_dir`".into(),
        ),
        Refusal::SameIdentity | Refusal::SameIdentityFirst => (
            "the state directory of this member is a copy".into(),
            "pass an empty directory to `Builder::state_dir`".into(),
        ),
        Refusal::OlderProtocol => (
            "it speaks only an older version of the protocol".into(),
            "upgrade `phi-node` or `phi` there".into(),
        ),
        Refusal::NewerProtocol => (
            "it speaks only a newer version of the protocol".into(),
            "upgrade `phi-node` in this program".into(),
        ),
        Refusal::UnknownKey => ("it has another key".into(), same_key(node)),
    };
    JoinProblem { cause: format!("the member at {by} refuses this one: {cause}"), remedy }
}

fn of_seed(node: &Node, seed: &str, problem: SeedProblem) -> JoinProblem {
    let (cause, remedy) = match problem {
        SeedProblem::NameNotFound => (
            "has a name that cannot be resolved",
            "check the name in `Builder::seed`; in Kubernetes, set `publishNotReadyAddresses: \
             true` on the headless Service, because its name lists only ready pods otherwise"
                .into(),
        ),
        SeedProblem::OutOfReach => (
            "cannot be reached from the bound address, which is loopback or of another IP version",
            "pass an address such as \"0.0.0.0:16180\" to `Builder::bind`".into(),
        ),
        SeedProblem::Refused => (
            "has no member on that port",
            "start that member, or check the port in `Builder::seed`".into(),
        ),
        SeedProblem::NoRoute => {
            ("cannot be reached: this host has no route", "check the network of this host".into())
        }
        // A member never answers a datagram that it cannot open, so these look the same.
        SeedProblem::Silent => (
            "does not answer: it has another key, its host is down, or a firewall drops UDP",
            format!("{}, and open the UDP port in both directions", same_key(node)),
        ),
    };
    JoinProblem { cause: format!("the seed {seed} {cause}"), remedy }
}

fn same_key(node: &Node) -> String {
    let id = node.keys().sealing();
    let own = if id.is_key() { format!("the key {id}") } else { "no key".into() };
    format!("pass the same key to `Builder::key` on all members (this one has {own})")
}
