//! The loop: read, decide, write. A write that fails is not repeated; the next round decides again.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::future::{join_all, ready};
use futures_util::{FutureExt, StreamExt, TryFutureExt, stream};
use kube::{Client, Config};
use phi_kube_decision::{Facts, Member, Plan, decide};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::agent::{Agent, member_name};
use crate::election::Election;
use crate::evidence::Case;
use crate::nodes::{self, Nodes};
use crate::options::Options;
use crate::workloads::Workloads;
use crate::{api, writes};

/// The longest and the shortest wait between rounds. An event of the agent ends the longer one.
const WAIT_MAX: Duration = Duration::from_secs(1);
const WAIT_MIN: Duration = Duration::from_millis(50);

/// The time for each step of a round. It limits the age of the facts behind a write.
const STEP_MAX: Duration = Duration::from_secs(4);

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
    /// The plan of the last round, so that the log does not repeat it each second.
    logged: Plan,
}

impl Controller {
    pub(crate) fn new(config: Config, options: Options) -> Result<Self> {
        let (client, paused_until) = api::connect(config.clone())?;
        let (copy, nodes) = watch::channel(Nodes::new());
        tokio::spawn(nodes::follow(config.try_into()?, options.node_selector.clone(), copy));
        let election = Election::new(client.clone(), options.lease.clone(), options.node.clone());
        let (agent, cases, logged) = (Agent(options.socket.clone()), [].into(), Plan::default());
        Ok(Self { options, client, paused_until, agent, nodes, election, cases, logged })
    }

    /// Runs until the future is dropped.
    pub(crate) async fn run(&mut self) {
        let (news, mut last_error) = (Arc::new(Notify::new()), None);
        tokio::spawn(self.agent.clone().follow(Arc::clone(&news)));
        let _listed = self.nodes.changed().await;
        loop {
            let error = self.round().await.err().map(|error| format!("{error:#}"));
            if error != last_error {
                log_problem(error.as_deref(), "The controller works again");
            }
            sleep(if error.is_some() { WAIT_MAX } else { WAIT_MIN }).await;
            if error.is_none() {
                let _news_or_time = timeout(WAIT_MAX, news.notified()).await;
            }
            last_error = error;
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
        let read = step("read the leader's Lease", self.election.read()).await;
        read.inspect_err(|_| self.cases.values_mut().for_each(Case::interrupt))?;
        let (mut facts, mut nodes) = self.read_facts().await?;
        // The standby examines, too. It needs the same evidence if it takes over.
        let due = self.due(&decide(&facts));
        let (workloads, examined) = self.examine(&due, &nodes).await;
        if !due.is_empty() {
            (facts, nodes) = self.read_facts().await?; // the member may be back by now
        }
        facts.pods = workloads.pods.iter().map(|it| it.pod.clone()).collect();
        facts.services.clone_from(&workloads.services);
        let plan = decide(&facts);
        self.log(&plan, &workloads);

        // An examination takes half a second, which would delay the next verdict.
        let is_done = plan.mark.is_empty() && due.iter().all(|node| facts.flagged.contains(node));
        if examined.is_ok() && (is_done || self.options.dry_run) {
            let rests = |node: &String| {
                plan.dead.contains_key(node) || plan.restraint.is_some() && due.contains(node)
            };
            self.cases.iter_mut().filter(|(node, _)| rests(node)).for_each(|(_, it)| it.rest());
        }
        let may_write = plan.lead && !self.options.dry_run && !self.is_paused();
        if may_write && step("write the leader's Lease", self.election.lead()).await? {
            step("apply a decision", self.apply(&plan, &nodes, &workloads)).await?;
        }
        examined
    }

    /// Joins the agent's view with the Nodes. Each Node has a case, which a new verdict replaces.
    async fn read_facts(&mut self) -> Result<(Facts, Nodes)> {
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
        for node in nodes.keys() {
            let newest = verdicts.get(node).and_then(|all| all.iter().min_by_key(|it| it.age()));
            let (id, age) = newest.map(|it| (it.verdict_id(), it.age())).unwrap_or_default();
            if !self.cases.get(node).is_some_and(|case| case.is_about(&id)) {
                self.cases.insert(node.clone(), Case::new(id, age));
            }
        }
        let flagged = nodes.iter().filter(|(_, node)| node.is_flagged);
        let facts = Facts {
            is_connected: view.standing == "connected",
            has_majority: view.majority.held,
            members,
            nodes: nodes.keys().cloned().collect(),
            flagged: flagged.map(|(name, _)| name.clone()).collect(),
            evidence: self.cases.iter().map(|(node, it)| (node.clone(), it.evidence())).collect(),
            rival: self.election.rival(),
            ..Facts::default()
        };
        Ok((facts, nodes))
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
    async fn apply(&self, plan: &Plan, nodes: &Nodes, workloads: &Workloads) -> Result<()> {
        let conditions = nodes.iter().filter_map(|(name, node)| {
            let verdict = plan.dead.get(name).filter(|_| !node.is_flagged).map(String::as_str);
            let write = || writes::set_condition(&self.client, (name, node), verdict);
            (verdict.is_some() || plan.clear.contains(name)).then(|| write().err_into().boxed())
        });
        let marks = workloads.pods.iter().filter(|it| plan.mark.contains(&it.pod.uid));
        let marks = marks.map(|pod| writes::mark(&self.client, pod).err_into().boxed());
        let forgets = plan.forget.iter().map(|id| {
            let log = move |(): &()| tracing::info!(id, "Forgot a deleted or replaced member");
            self.agent.forget(id).inspect_ok(log).boxed()
        });
        let all = stream::iter(conditions.chain(marks).chain(forgets));
        let all = all.take_while(|_| ready(!self.is_paused())).buffer_unordered(WRITES_MAX);
        all.fold(Ok(()), |first, next| ready(first.and(next))).await
    }

    fn is_paused(&self) -> bool {
        *self.paused_until.borrow() > Instant::now()
    }

    fn log(&mut self, plan: &Plan, workloads: &Workloads) {
        let before = std::mem::replace(&mut self.logged, plan.clone());
        if plan.restraint != before.restraint {
            let text =
                plan.restraint.map(|why| format!("Dead Nodes are left to Kubernetes: {why}"));
            log_problem(text.as_deref(), "The controller acts on dead Nodes again");
        }
        let Plan { dead, clear, forget, .. } = plan;
        if *plan != before && dead.len() + clear.len() + forget.len() > 0 {
            log_plan(plan, workloads, self.options.dry_run);
        }
    }
}

fn log_plan(plan: &Plan, workloads: &Workloads, is_dry_run: bool) {
    let Plan { dead, clear, forget, mark, spare, .. } = plan;
    let spare = workloads.pods.iter().filter(|it| spare.contains(&it.pod.uid));
    let spare: Vec<_> = spare.map(|it| format!("{}/{}", it.namespace, it.name)).collect();
    if is_dry_run {
        tracing::info!(?dead, mark = mark.len(), ?spare, ?clear, ?forget, "Dry run");
    } else if !spare.is_empty() {
        tracing::info!(?spare, "These pods are the last endpoints of a Service");
    }
}

fn log_problem(problem: Option<&str>, all_clear: &str) {
    if let Some(problem) = problem {
        tracing::warn!("{problem}");
    } else {
        tracing::info!("{all_clear}");
    }
}

async fn step<T, E>(what: &str, work: impl Future<Output = Result<T, E>>) -> Result<T>
where
    E: Into<anyhow::Error>,
{
    let result = timeout(STEP_MAX, work.err_into()).await.context("no answer in time");
    result.flatten().with_context(|| format!("cannot {what}"))
}
