//! The loop: read, decide, write. A write that fails is not repeated; the next round decides again.

mod report;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures_util::future::{join_all, ready};
use futures_util::{FutureExt, StreamExt, TryFutureExt, stream};
use kube::{Client, Config};
use phi_kube_decision::{Facts, Host, Member, Plan, State, decide};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::agent::{Agent, member_name};
use crate::api::step;
use crate::election::Election;
use crate::evidence::Case;
use crate::health::{Health, Obstacle};
use crate::nodes::{self, Nodes};
use crate::options::Options;
use crate::sweep::{self, Amendment, Sweep};
use crate::workloads::Workloads;
use crate::{connection, writes};
use report::Report;

/// The longest and the shortest wait between rounds. An event of the agent ends the longer one.
const WAIT_MAX: Duration = Duration::from_secs(1);
const WAIT_MIN: Duration = Duration::from_millis(50);

/// The most Nodes that one round examines. The others come first in the next round.
const EXAMINED_MAX: usize = 32;

/// The most writes at a time.
const WRITES_MAX: usize = 16;

pub(crate) struct Controller {
    options: Options,
    client: Client,
    paused_until: watch::Receiver<Instant>,
    agent: Agent,
    nodes: watch::Receiver<Nodes>,
    election: Election,
    cases: BTreeMap<String, Case>,
    sweep: Sweep,
    health: Arc<Health>,
    report: Report,
}

/// The agent's view, joined with the Nodes.
struct Reading {
    facts: Facts,
    nodes: Nodes,
    hosts: BTreeMap<String, Host>,
}

impl Controller {
    pub(crate) fn new(config: &Config, options: Options, health: Arc<Health>) -> Result<Self> {
        let (client, paused_until) = connection::connect(config, &health)?;
        let (copy, nodes) = watch::channel(Nodes::new());
        // The watch has its own backoff, and must not pause the rounds.
        let watcher = connection::connect(config, &health)?.0;
        tokio::spawn(nodes::follow(watcher, options.node_selector.clone(), copy));
        let election = Election::new(client.clone(), options.lease.clone(), options.node.clone());
        let (agent, cases, sweep) = (Agent(options.socket.clone()), [].into(), Sweep::default());
        let report = Report::new(Arc::clone(&health), options.dry_run);
        Ok(Self {
            options,
            client,
            paused_until,
            agent,
            nodes,
            election,
            cases,
            sweep,
            health,
            report,
        })
    }

    /// Runs until the future is dropped.
    pub(crate) async fn run(&mut self) {
        let news = Arc::new(Notify::new());
        tokio::spawn(self.agent.clone().follow(Arc::clone(&news)));
        let _listed = self.nodes.changed().await;
        loop {
            let error = self.round().await.err().map(|error| format!("{error:#}"));
            self.report.outcome(error.as_deref());
            sleep(if error.is_some() { WAIT_MAX } else { WAIT_MIN }).await;
            if error.is_none() {
                let _news_or_time = timeout(WAIT_MAX, news.notified()).await;
            }
        }
    }

    /// Lets the standby lead at once.
    pub(crate) async fn resign(&mut self) {
        if !self.options.dry_run
            && let Err(error) = step("free the leader's Lease", self.election.resign()).await
        {
            tracing::warn!("{error:#}");
        }
    }

    async fn round(&mut self) -> Result<()> {
        let paused_until = *self.paused_until.borrow();
        sleep_until(paused_until).await;
        self.cases.values_mut().for_each(Case::begin_round);
        let read = self.read_lease().await;
        read.inspect_err(|_| self.cases.values_mut().for_each(Case::interrupt))?;
        let mut reading = self.read_facts().await?;
        // The standby examines, too. It needs the same evidence if it takes over.
        let due = self.due(&decide(&reading.facts));
        let to_sweep = self.sweep.due(&reading.hosts);
        let (client, begun) = (self.client.clone(), Instant::now());
        let swept = step("look for marks", Box::pin(sweep::read(&client, &to_sweep)));
        let ((workloads, examined), swept) =
            tokio::join!(self.examine(&due, &reading.nodes), swept);
        if !due.is_empty() || !to_sweep.is_empty() {
            reading = self.read_facts().await?; // the member may be back by now, or gone again
        }
        let facts = &mut reading.facts;
        facts.pods = workloads.pods.iter().map(|it| it.pod.clone()).collect();
        facts.services.clone_from(&workloads.services);
        let plan = decide(facts);
        self.report.plan(&plan, facts, &workloads);

        // An examination takes half a second, which would delay the next verdict.
        let is_done = plan.mark.is_empty() && due.iter().all(|node| facts.flagged.contains(node));
        if examined.is_ok() && (is_done || self.options.dry_run) {
            let rests = |node: &String| {
                plan.dead.contains_key(node) || plan.restraint.is_some() && due.contains(node)
            };
            self.cases.iter_mut().filter(|(node, _)| rests(node)).for_each(|(_, it)| it.rest());
        }
        if self.options.mark_pods && !self.options.dry_run {
            self.sweep.note(&reading.nodes, plan.dead.keys());
        }
        let (amendments, swept) = match swept {
            Ok(found) => (self.sweep.amend(found, &reading.hosts, begun), Ok(())),
            Err(error) => (Vec::new(), Err(error)),
        };
        let may_write = plan.lead && !self.options.dry_run && !self.is_paused();
        let leads = may_write && step("write the leader's Lease", self.election.lead()).await?;
        self.health.leader.set(leads.into());
        if leads {
            self.sweep.record_writes(&amendments);
            step("apply a decision", self.apply(&plan, &reading, &workloads, &amendments)).await?;
        }
        examined.and(swept)
    }

    /// A dry run never leads, so it needs no Lease.
    async fn read_lease(&mut self) -> Result<()> {
        let exists = step("read the leader's Lease", self.election.read()).await?;
        let mut created = Ok(());
        if !exists && !self.options.dry_run {
            created = step("create the leader's Lease", self.election.create()).await;
        }
        self.health.set(Obstacle::MissingLease, created.is_err());
        created
    }

    /// Joins the agent's view with the Nodes. Each Node has a case, which a new verdict replaces.
    async fn read_facts(&mut self) -> Result<Reading> {
        let view = self.agent.view().await?;
        let nodes = self.nodes.borrow().clone();
        let names: BTreeMap<_, _> = nodes.keys().map(|node| (member_name(node), node)).collect();
        let (mut members, mut verdicts) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for member in &view.members {
            let node = names.get(&member.name).copied().unwrap_or(&member.name);
            members.push(Member {
                id: member.id.clone(),
                node: node.clone(),
                state: member.state(),
            });
            verdicts.entry(node).or_default().push(member);
        }
        self.cases.retain(|node, _| nodes.contains_key(node));
        let mut hosts = BTreeMap::new();
        for (node, it) in &nodes {
            let all = verdicts.remove(node).unwrap_or_default();
            let newest = all.iter().min_by_key(|it| it.age());
            let up = all.iter().find(|it| it.state() == State::Up);
            let agent = up.or(newest).map_or_default(|it| it.process_id());
            let host = Host { is_up: up.is_some(), agent, ready_since: it.ready_since.clone() };
            hosts.insert(node.clone(), host);
            let (id, age) = newest.map_or_default(|it| (it.verdict_id(), it.age()));
            if !self.cases.get(node).is_some_and(|case| case.is_about(&id)) {
                self.cases.insert(node.clone(), Case::new(id, age));
            }
        }
        let flagged = nodes.iter().filter(|(_, node)| node.is_flagged());
        let mut facts = Facts {
            is_connected: view.standing == "connected",
            has_majority: view.majority.held,
            members,
            nodes: nodes.keys().cloned().collect(),
            flagged: flagged.map(|(name, _)| name.clone()).collect(),
            evidence: self.cases.iter().map(|(node, it)| (node.clone(), it.evidence())).collect(),
            rival: self.election.rival(),
            ..Facts::default()
        };
        let leaving = nodes.iter().filter(|(_, node)| node.is_leaving);
        facts.dismiss(&leaving.map(|(name, _)| name.clone()).collect());
        Ok(Reading { facts, nodes, hosts })
    }

    fn due(&self, plan: &Plan) -> Vec<String> {
        let all = plan.examine.iter().filter_map(|node| Some((self.cases.get(node)?.due(), node)));
        let mut due: Vec<_> = all.filter(|(due, _)| *due <= Instant::now()).collect();
        due.sort_unstable();
        due.into_iter().take(EXAMINED_MAX).map(|(_, node)| node.clone()).collect()
    }

    /// Collects evidence, and lists pods meanwhile. What succeeds is used despite an error.
    async fn examine(&mut self, due: &[String], nodes: &Nodes) -> (Workloads, Result<()>) {
        let client = &self.client;
        let cases = self.cases.iter_mut().filter(|(node, _)| due.contains(node));
        let examined = join_all(cases.map(async |(node, case)| {
            let kubelet = nodes.get(node).and_then(|it| it.kubelet);
            step(&format!("examine {node}"), case.examine(client.clone(), node, kubelet)).await
        }));
        let listed = Workloads::read(client, if self.options.mark_pods { due } else { &[] });
        match tokio::join!(step("list pods and endpoints", Box::pin(listed)), examined) {
            (Ok(workloads), examined) => (workloads, examined.into_iter().collect()),
            (Err(error), _) => (Workloads::default(), Err(error)),
        }
    }

    /// Tries all writes, unless the server asks for a pause. Returns the first error.
    async fn apply(
        &self,
        plan: &Plan,
        reading: &Reading,
        workloads: &Workloads,
        amendments: &[Amendment],
    ) -> Result<()> {
        let conditions = reading.nodes.iter().filter_map(|(name, node)| {
            let verdict = plan.dead.get(name).filter(|_| !node.is_flagged()).map(String::as_str);
            let write = || writes::set_condition(&self.client, (name, node), verdict);
            (verdict.is_some() || plan.clear.contains(name)).then(|| write().err_into().boxed())
        });
        let marks = workloads.pods.iter().filter(|it| plan.mark.contains(&it.pod.uid));
        let marks =
            marks.filter_map(|it| Some((it, it.state.mark(reading.hosts.get(&it.pod.node)?))));
        let pods = marks.chain(amendments.iter().map(|it| (&it.pod, it.ready.clone())));
        let pods = pods.map(|(pod, ready)| {
            writes::set_readiness(&self.client, pod, ready, &self.health).err_into().boxed()
        });
        let forgets = plan.forget.iter().map(|id| {
            let log = move |(): &()| tracing::info!(id, "Forgot a deleted or replaced member");
            self.agent.forget(id).inspect_ok(log).boxed()
        });
        let all = stream::iter(conditions.chain(pods).chain(forgets));
        let all = all.take_while(|_| ready(!self.is_paused())).buffer_unordered(WRITES_MAX);
        all.fold(Ok(()), |first, next| ready(first.and(next))).await
    }

    fn is_paused(&self) -> bool {
        *self.paused_until.borrow() > Instant::now()
    }
}
