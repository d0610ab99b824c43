//! Restarts all agents of a cluster that has formed, batch by batch, and measures what that costs.

use std::fmt;
use std::ops::RangeInclusive;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use serde::Serialize;
use serde_json::{Value, json};

use super::cluster::{Cluster, READ_EVERY};
use crate::api;
use crate::requirements::Interrupt;

/// The time that a service promises until its next heartbeat. No process has to feed it.
const SERVICE_EVERY_S: u32 = 3_600;

/// What to do.
pub(super) struct Plan {
    pub(super) nodes: u16,
    pub(super) batches: u16,
    /// The services of each agent.
    pub(super) services: u8,
    /// The longest wait for each step of a batch.
    pub(super) limit: Duration,
    /// How long the cluster rests before the first batch and after the last.
    pub(super) settle: Duration,
}

/// The figures of one rolling restart. They count from the first signal to the end of the rest.
#[derive(Serialize)]
pub(super) struct Restart {
    batches: u16,
    services: u8,
    /// From the first signal to the full view after the last batch.
    full_view_s: Option<f64>,
    end_s: f64,
    /// The mean per agent.
    sent_kb: f64,
    sent_packets: f64,
    /// Reports about members that were not in the current batch.
    false_downs: u64,
    /// Reports about members of the current batch, whose leave the observer had missed.
    downs_in_batch: u64,
    /// The services that are not up at the end, summed over the views of all agents.
    services_missing: u64,
    unreadable_lines: u64,
}

impl Restart {
    pub(super) fn meets_goals(&self) -> bool {
        self.full_view_s.is_some()
            && self.false_downs + self.services_missing + self.unreadable_lines == 0
    }
}

/// A cluster, and the means to wait for it.
struct Roll<'a> {
    plan: &'a Plan,
    cluster: &'a mut Cluster,
    signal: &'a Interrupt,
}

pub(super) fn measure(plan: &Plan, cluster: &mut Cluster, signal: &Interrupt) -> Result<Restart> {
    let mut roll = Roll { plan, cluster, signal };
    roll.feed(1..=plan.nodes)?;
    roll.rest()?;
    let (before, began) = (roll.cluster.sample()?, Instant::now());
    let mut is_full = true;
    for batch in batches(plan.nodes, plan.batches) {
        is_full = is_full && roll.restart(batch)?;
    }
    let full_view_s = is_full.then(|| began.elapsed().as_secs_f64());
    roll.rest()?;
    let (after, end_s) = (roll.cluster.sample()?, began.elapsed().as_secs_f64());
    Ok(Restart {
        batches: plan.batches,
        services: plan.services,
        full_view_s,
        end_s,
        sent_kb: after.sent_kb - before.sent_kb,
        sent_packets: after.sent_packets - before.sent_packets,
        false_downs: after.false_downs - before.false_downs,
        downs_in_batch: roll.cluster.views().true_downs,
        services_missing: roll.services_missing()?,
        unreadable_lines: after.unreadable_lines,
    })
}

/// Divides the nodes into at most `count` batches of nearly the same size.
fn batches(nodes: u16, count: u16) -> impl Iterator<Item = RangeInclusive<u16>> {
    let end = move |batch: u16| (u32::from(nodes) * u32::from(batch) / u32::from(count)) as u16;
    (0..count).map(move |batch| end(batch) + 1..=end(batch + 1)).filter(|it| !it.is_empty())
}

impl Roll<'_> {
    /// Restarts one batch. Returns whether the full view came back.
    fn restart(&mut self, batch: RangeInclusive<u16>) -> Result<bool> {
        self.cluster.stop(&batch)?;
        let ended = self.wait(self.plan.limit, |cluster, _| cluster.have_ended(&batch))?;
        ended.then_some(()).context("an agent did not end after SIGTERM")?;
        self.cluster.start_again(&batch)?;
        self.feed(batch)?;
        let is_full = self.wait(self.plan.limit, |_, is_full| Ok(is_full))?;
        self.cluster.expect_all();
        Ok(is_full)
    }

    /// Sends one heartbeat for each service of these nodes, as soon as their agents answer.
    fn feed(&mut self, nodes: RangeInclusive<u16>) -> Result<()> {
        let services = 1..=self.plan.services;
        let mut all = nodes.flat_map(|node| services.clone().map(move |service| (node, service)));
        all.try_for_each(|(node, service)| self.beat(node, service))
    }

    fn beat(&mut self, node: u16, service: u8) -> Result<()> {
        let (socket, path) = (self.cluster.socket(node), format!("/v1/services/s{service}"));
        let put = || api::put(&socket, &path, &json!({ "every_s": SERVICE_EVERY_S }));
        if put().is_err() && !self.wait(self.plan.limit, |_, _| Ok(put().is_ok()))? {
            put()?;
        }
        Ok(())
    }

    fn services_missing(&self) -> Result<u64> {
        let all = u64::from(self.plan.nodes) * u64::from(self.plan.services);
        let missing = |node| {
            self.signal.check()?;
            let answer = api::get(&self.cluster.socket(node), "/v1/services")?;
            let listed = answer.get("services").and_then(Value::as_array).into_iter().flatten();
            let up = listed.filter(|it| it.get("state").is_some_and(|state| state == "up"));
            Ok(all.saturating_sub(up.count() as u64))
        };
        (1..=self.plan.nodes).filter(|_| all > 0).map(missing).sum()
    }

    fn rest(&mut self) -> Result<()> {
        self.wait(self.plan.settle, |_, _| Ok(false)).map(|_| ())
    }

    /// Reads events until `done`, which is told whether the view is full. Returns false if that
    /// takes longer than `limit`.
    fn wait(
        &mut self,
        limit: Duration,
        done: impl Fn(&mut Cluster, bool) -> Result<bool>,
    ) -> Result<bool> {
        let start = Instant::now();
        loop {
            self.signal.check()?;
            thread::sleep(READ_EVERY);
            let is_full = self.cluster.read()?;
            let is_done = done(self.cluster, is_full)?;
            if is_done || start.elapsed() >= limit {
                return Ok(is_done);
            }
        }
    }
}

impl fmt::Display for Restart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { batches, services, sent_kb, sent_packets, end_s, .. } = self;
        writeln!(f, "All agents restarted in {batches} batches, with {services} services each")?;
        let mut row = |name: &str, value: String| writeln!(f, "  {name:<32}{value}");
        let time = self.full_view_s.map(|seconds| format!("{seconds:.1} s after the first stop"));
        row("full view", time.unwrap_or_else(|| "not reached".into()))?;
        let cost = format!("{sent_kb:.1} kB sent in {sent_packets:.0} packets");
        row(&format!("per agent, in all {end_s:.0} s"), cost)?;
        row("false downs", self.false_downs.to_string())?;
        row("downs of restarting agents", self.downs_in_batch.to_string())?;
        row("services not up, in all views", self.services_missing.to_string())?;
        if self.unreadable_lines > 0 {
            row("gaps in the events", self.unreadable_lines.to_string())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_agent_is_in_one_batch_and_the_batches_are_even() {
        for (nodes, count) in [(300, 10), (32, 10), (3, 10), (7, 1), (10_000, 9_999)] {
            assert!(batches(nodes, count).flatten().eq(1..=nodes), "{nodes} in {count}");
            let sizes: Vec<usize> = batches(nodes, count).map(Iterator::count).collect();
            assert_eq!(sizes.len(), usize::from(count.min(nodes)));
            assert!(sizes.iter().all(|size| size.abs_diff(sizes[0]) <= 1), "{sizes:?}");
        }
    }
}
