//! Faults that kill no member, each with the finding that it must cause.
//!
//! Member `n` has the labels `zone` = `n mod 3`, and `role`, which no fault follows.

use std::fmt::Write;
use std::time::Duration;

use super::grade::{Expected, Grade, Truth};
use crate::findings::{Direction, Kind};
use crate::sim::history::Named;
use crate::sim::rng::SimRng;
use crate::sim::scenario::{ParseScenarioError, Scenario};
use crate::sim::world::World;
use crate::wire::Labels;

/// When the fault begins (s).
const BEGIN_S: u64 = 20;
/// The time after the fault in which its finding must end (s).
const AFTER_S: u64 = 65;
/// Larger worlds end with the fault.
const SMALL: usize = 40;

/// A kind of fault.
#[derive(Clone, Copy, Debug)]
pub struct GrayCase {
    /// The name for `--row`.
    pub name: &'static str,
    /// All connected hosts must name it within this time.
    pub goal_s: u64,
    /// Whether the goal is a promise. If not, the result is only reported.
    pub is_promised: bool,
    after_s: u64,
    draw: fn(&mut Plan),
}

/// The faults of one run, as the text of a scenario file, and the truth about them.
pub(super) struct Plan {
    pub(super) nodes: usize,
    begin_ms: u64,
    lasts_s: u64,
    rng: SimRng,
    text: String,
    pub(super) truth: Truth,
}

const fn case(name: &'static str, goal_s: u64, draw: fn(&mut Plan)) -> GrayCase {
    GrayCase { name, goal_s, is_promised: true, after_s: AFTER_S, draw }
}

/// The rows of the table.
pub const GRAY_CASES: &[GrayCase] = &[
    case("host-loses-20", 75, |plan| plan.lossy_host(0.2)),
    case("host-loses-80", 75, |plan| plan.lossy_host(0.8)),
    // Lighter loss shows more rarely, so its finding needs a longer quiet time to end.
    GrayCase { after_s: 180, ..case("host-loses-5", 180, |plan| plan.lossy_host(0.05)) },
    case("zone-lost", 10, Plan::lost_zone),
    case("zones-split", 30, Plan::split),
    case("zone-loses-30", 75, Plan::lossy_zone),
    case("only-neighbours", 90, |plan| plan.bad_host("cut-from-the-others", Kind::Cut)),
    case("all-but-neighbours", 30, |plan| plan.bad_host("cut-from-its-ring", Kind::Cut)),
    // The third failure begins after 20 s, and after 8 s. Then it must be noticed.
    case("cable-flaps", 30, |plan| plan.bad_host("cable", Kind::Flapping)),
    case("agent-crashes", 15, Plan::crashing_agent),
    case("agent-stalls", 30, |plan| plan.bad_host("pause", Kind::Stalling)),
    case("host-slow", 30, Plan::slow_host),
    case("all-lose-30", 75, Plan::lossy_network),
    case("far-zone", 75, Plan::far_zone),
    case("healthy", 3_000, Plan::healthy),
    GrayCase { is_promised: false, ..case("two-faults", 180, Plan::two_faults) },
];

impl GrayCase {
    /// Runs one seed with at least nine members.
    ///
    /// # Errors
    ///
    /// [`ParseScenarioError`] if the simulator cannot have so many members.
    pub fn run(&self, nodes: usize, seed: u64) -> Result<Grade, ParseScenarioError> {
        let lasts_s = self.goal_s + self.goal_s / 5 + 5;
        let mut plan = Plan::new(nodes, (1_000 * BEGIN_S, lasts_s), SimRng::new(seed, 4));
        (self.draw)(&mut plan);
        plan.truth.has_ended = nodes <= SMALL;
        let labels = (0..nodes).map(|host| {
            let all = [("zone", host % 3), ("role", host / 3 % 2)].into_iter();
            let all = all.filter_map(|(key, value)| Some((key.parse().ok()?, value.to_string())));
            Labels::new(all.collect()).unwrap_or_default()
        });
        let after_s = if nodes <= SMALL { self.after_s } else { 0 };
        Ok(plan.run((after_s, 0.0), labels.collect(), seed)?.1)
    }
}

impl Plan {
    pub(super) fn new(nodes: usize, (begin_ms, lasts_s): (u64, u64), rng: SimRng) -> Self {
        Self { nodes, begin_ms, lasts_s, rng, text: String::new(), truth: Truth::default() }
    }

    /// Runs the faults and then `after_s` more, while all links have a normal `loss`.
    pub(super) fn run(
        &self,
        (after_s, loss): (u64, f64),
        labels: Vec<Labels>,
        seed: u64,
    ) -> Result<(Vec<Named>, Grade), ParseScenarioError> {
        let (nodes, end_ms) = (self.nodes, self.begin_ms + 1_000 * (self.lasts_s + after_s));
        let text = format!("title = ''\nnodes = {nodes}\nduration = '{end_ms}ms'\n{}", self.text);
        let scenario = Scenario { loss, labels, ..Scenario::parse("findings", &text)? };
        let named = World::new(&scenario, seed, false).without_checkers().run_for_findings();
        let grade = Grade::of(&named, &self.truth, &scenario, Duration::from_millis(self.begin_ms));
        Ok((named, grade))
    }

    /// Adds a fault for the whole time.
    pub(super) fn fault(&mut self, name: &str, keys: &str) {
        self.fault_at(name, keys, (0, 1_000 * self.lasts_s));
    }

    fn fault_at(&mut self, name: &str, keys: &str, (after_ms, for_ms): (u64, u64)) {
        let at = self.begin_ms + after_ms;
        let _is_text = writeln!(
            self.text,
            "[[fault]]\nfault = '{name}'\nat = '{at}ms'\nfor = '{for_ms}ms'\n{keys}"
        );
    }

    /// Adds a fault of one host, with the usual times of that fault.
    pub(super) fn hit_host(&mut self, name: &str, host: usize) {
        let nodes = format!("nodes = [{host}]");
        match name {
            "cable" => self.repeated("cut", host, (5_000, 10_000)),
            "pause" => self.repeated(name, host, (4_000, 4_250)),
            "restart-storm" => self.fault(name, &format!("{nodes}\nevery = '4s'")),
            "delay" => self.fault(name, &format!("{nodes}\nmedian = '600ms'\nsigma = 0.05")),
            _ => self.fault(name, &nodes),
        }
    }

    /// Adds a fault that comes again and again.
    fn repeated(&mut self, name: &str, host: usize, (for_ms, every_ms): (u64, u64)) {
        for round in 0..1_000 * self.lasts_s / every_ms {
            self.fault_at(name, &format!("nodes = [{host}]"), (round * every_ms, for_ms));
        }
    }

    fn expect(&mut self, kind: Kind, subject: String, direction: Option<Direction>) {
        self.truth.expected.push(Expected { kind, subject, direction });
    }

    /// Draws a host that has no fault yet, and expects a finding about it.
    fn host(&mut self, kind: Kind, direction: Option<Direction>) -> usize {
        let is_free =
            |it: &usize| self.truth.expected.iter().all(|known| known.subject != format!("n{it}"));
        let host = self.rng.choose(2, self.nodes).into_iter().find(is_free).unwrap_or(0);
        self.expect(kind, format!("n{host}"), direction);
        host
    }

    fn zone(&self, zone: usize) -> Vec<usize> {
        (zone..self.nodes).step_by(3).collect()
    }

    fn lossy_host(&mut self, share: f64) {
        let ways = [("from", Some(Direction::Out)), ("to", Some(Direction::In)), ("nodes", None)];
        let (key, direction) = ways.get(self.rng.below(3)).copied().unwrap_or_default();
        let host = self.host(Kind::Lossy, direction);
        self.fault("loss", &format!("{key} = [{host}]\nshare = {share}"));
    }

    fn lost_zone(&mut self) {
        let zone = self.rng.below(3);
        self.expect(Kind::Lost, format!("zone={zone}"), None);
        self.truth.excused = self.zone(zone);
        self.fault("host-death", &format!("nodes = {:?}", self.zone(zone)));
    }

    fn split(&mut self) {
        let [a, b] = [[0, 1], [0, 2], [1, 2]].get(self.rng.below(3)).copied().unwrap_or_default();
        self.expect(Kind::Cut, format!("zone={a} and zone={b}"), None);
        for (from, to) in [(a, b), (b, a)] {
            self.fault("cut", &format!("from = {:?}\nto = {:?}", self.zone(from), self.zone(to)));
        }
    }

    fn lossy_zone(&mut self) {
        let zone = self.rng.below(3);
        self.expect(Kind::Lossy, format!("zone={zone}"), None);
        self.fault("loss", &format!("nodes = {:?}\nshare = 0.3", self.zone(zone)));
    }

    /// Lets the fault `name` hit one more host, and expects a finding of this `kind` about it.
    fn bad_host(&mut self, name: &str, kind: Kind) {
        let host = self.host(kind, None);
        self.truth.excused.extend((kind == Kind::Flapping).then_some(host));
        self.hit_host(name, host);
    }

    fn crashing_agent(&mut self) {
        self.bad_host("restart-storm", Kind::Flapping);
    }

    fn slow_host(&mut self) {
        self.bad_host("delay", Kind::Slow);
    }

    fn lossy_network(&mut self) {
        self.expect(Kind::Lossy, "the network".to_owned(), None);
        self.fault("loss", "share = 0.3");
    }

    fn far_zone(&mut self) {
        let zone = self.rng.below(3);
        self.fault(
            "delay",
            &format!("nodes = {:?}\nmedian = '120ms'\nsigma = 0.05", self.zone(zone)),
        );
    }

    /// Normal loss, a crash in each five minutes, and a rolling upgrade.
    fn healthy(&mut self) {
        self.fault("loss", "share = 0.001");
        for round in 0..self.lasts_s / 300 {
            let host = self.rng.below(self.nodes);
            self.fault_at("crash", &format!("nodes = [{host}]"), (round * 300_000, 5_000));
        }
        for (round, host) in (0..).zip(0..self.nodes) {
            let keys = format!("nodes = [{host}]\nwithin = '5m'");
            self.fault_at("away", &keys, (1_000_000 + round * 5_000, 3_000));
        }
    }

    fn two_faults(&mut self) {
        let second: [fn(&mut Self); 4] =
            [|it| it.lossy_host(0.2), Self::split, Self::slow_host, Self::crashing_agent];
        self.lossy_host(0.2);
        second.get(self.rng.below(second.len())).into_iter().for_each(|draw| draw(self));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const fn rack_of(host: usize) -> usize {
        host / 3
    }

    /// Returns what `host` must name while `bad_rack` flaps.
    fn cause(host: usize, bad_rack: usize) -> String {
        if rack_of(host) == bad_rack { format!("n{host}") } else { format!("rack={bad_rack}") }
    }

    /// Returns all that `host` has ever reported as flapping.
    fn flapping(named: &[Named], host: usize) -> BTreeSet<String> {
        let findings = named.iter().filter(|it| it.observer == host).map(|it| &it.finding);
        findings.filter(|it| it.kind == Kind::Flapping).map(|it| it.subject.to_string()).collect()
    }

    #[test]
    #[ignore = "long: .ci/run"]
    fn long_hosts_outside_a_flapping_rack_name_it_and_those_inside_name_themselves() {
        let nodes = 12;
        let label = |host| [("rack".parse().unwrap(), rack_of(host).to_string())];
        for (seed, bad_rack) in (0..).zip(0..4) {
            let inside: Vec<_> = (0..nodes).filter(|host| rack_of(*host) == bad_rack).collect();
            let mut plan = Plan::new(nodes, (1_000 * BEGIN_S, 90), SimRng::new(seed, 4));
            for round in 0..4 {
                plan.fault_at("partition", &format!("nodes = {inside:?}"), (round * 20_000, 6_000));
            }
            let labels = (0..nodes).map(|host| Labels::new(label(host).into()).unwrap());
            let (named, _) = plan.run((0, 0.0), labels.collect(), seed).unwrap();

            for host in 0..nodes {
                assert_eq!(flapping(&named, host), [cause(host, bad_rack)].into(), "on n{host}");
            }
        }
    }
}
