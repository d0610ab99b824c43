//! The simulator runs many nodes in one process, with simulated time and faults.
//!
//! The nodes are those of the agent. Checkers compare what they report with the truth.
//! `docs/design/simulator.md` explains how to use it.
//!
//! A run depends only on the scenario and the seed. It uses no real clock, entropy, IO or threads.
//! To use several processors, start several runs in threads.
//!
//! ```
//! use std::time::Duration;
//! use phi_node::internal::sim::{Scenario, run};
//!
//! let scenario = Scenario::quiet("three", 3, Duration::from_secs(30));
//! let outcome = run(&scenario, 7);
//! assert!(outcome.findings.is_empty(), "{:?}", outcome.findings);
//! assert_eq!(outcome, run(&scenario, 7), "the same seed gives the same run");
//! ```
//!
//! # Random scenarios
//!
//! These scenarios generate their faults from the seed. `known-seeds.txt`, in this directory, lists
//! seeds on which a checker has fired.
//!
//! Half of their runs begin with short blackouts of single hosts, from which the observers learn.
//! That prelude adds to the duration. Runs of less than a minute have none, and neither do those of
//! `deploys` and of all scripts but `routing`.
//!
//! - The default: a fault begins every 3 to 15 s, and hits up to a third of the members. The last
//!   minute has no faults. Key changes, `forget`, `swap-addresses`, `copy-identity`, `lie`,
//!   `late-copies`, `firewall` and ring faults are left out.
//! - `handover`: an outage ends just as another fault begins. Use it with 40 to 150 members.
//! - `partitions`: partitions last for up to 90 s, in one direction or both, among 3 to 16 members.
//!   Meanwhile, hosts boot, pause, resume, lose power and swap addresses, and whole sides stall.
//!   Some hosts are ephemeral, and some share a name.
//!   One run in five has 3 to 6 hosts, and up to eight members that each reach only one of them.
//!   These may share addresses, and are deployed up to three times before the faults. Of the other
//!   runs, one in eight has 24 to 40 members with shrunk limits, which meet the rules for hundreds.
//! - `graphs`: among 4 to 9 members, all links break for good, except those of a connected graph:
//!   two sites with up to three links between them, a chain, a ring, a tree or a random mesh.
//! - `services`: programs, their `phi beat`, hosts and whole zones die, only seem to, or go into
//!   maintenance. `phi beat` is modelled.
//! - `embedded`: the default faults, with most members embedded in programs that read events and
//!   change values.
//! - `deploys`: an orchestrator replaces ephemeral pods in batches. They leave, are killed or
//!   vanish, sometimes during a partition. New pods may get the names or addresses of old ones.
//!
//! # Scripts
//!
//! In these scenarios, a script chooses each step while the world runs. They share one type of
//! step, one ledger of the truth, and [their checkers](#the-checkers-of-scripts). All of that is in
//! `world/script`.
//!
//! - `ordinary-days`: operators run overlapping tasks on 2 to 30 hosts: restarts, reboots,
//!   maintenance, deploys, key rotations, and adding or retiring hosts. They keep more than half of
//!   the hosts up, or one of a pair, and finish within the times that they announce. Finally, a
//!   program, an agent or a host really dies.
//! - `untidy-fleets`: 5 to 9 hosts get lasting defects. phi's port is blocked between some of them,
//!   hosts expire, strangers take their addresses, agents are stopped, and instances have no port.
//!   Then agents restart in turn or all at once, and hosts reboot, leave, return from a snapshot or
//!   join after a first start without settings. Finally, a server may not return from a quick
//!   reboot, and all other servers crash.
//! - `long-life`: with a `forget-after` of one minute, about 3 to 12 members go through 30 minutes
//!   of deploys, deaths, short-lived workers, partitions, power cuts, and returns from old disks.
//!   Except in power cuts, fewer than half of the members are absent. No history exceeds the limit
//!   on saved tombstones.
//! - `routing`: 2 to 16 hosts have up to four servers each. Hosts hang while their kernel answers,
//!   lose power, shut down with agent and server in either order, and take over addresses. Servers
//!   fail their checks, flap, warm up, and open their ports late. Meanwhile, agents restart alone
//!   or all at once, and links break. Some sites drop ICMP, lose packets, or limit the rate of
//!   connections. Some clients ask with a label or a floor.
//! - `jobs`: one host has up to four jobs, whose runs succeed, fail, get SIGTERM, hang, or never
//!   begin. Meanwhile, its agent reloads with the same or other times, restarts, crashes up to 50
//!   times in a row, and loses power. Its disk and its clock are sound.
//! - `alarms`: each of 3 to 6 hosts has a server and a job. A server crashes, a job fails, a unit
//!   does not start after a reboot, or a host dies. Then all agents restart or lose their power,
//!   some with an old disk, a new member takes the address of the dead host, or that host expires.
//!
//! # Checkers
//!
//! A scenario sets the limits `down-within` (15 s by default), `calm-for` (10 s) and `agree-within`
//! (30 s). Except for `split-brain`, they restart when a process starts, or receives datagrams that
//! are more than 1 s old.
//!
//! - `completeness`: all members report a dead member as down (`down-within`, and 6 s more after a
//!   recent pause; 17 s for an accuser without voters). A violation names the waits of the late
//!   member and of the slowest observers, in seconds after the death.
//! - `accuracy`: the majority never declares an undisturbed member down (`calm-for`).
//! - `connected`: once no fault has begun or ended for `agree-within`, no member reports one down
//!   that it reaches over two-way links and undisturbed members, however many lie between them.
//! - `tolerated-pause`: on a healthy network, a pause that is shorter than `tolerate-pause` never
//!   leads to down, even while other hosts die.
//! - `suspicion`: on a healthy network, the level of a silent member never falls, and that of an
//!   undisturbed one is 0 (`calm-for`).
//! - `resurrection`: a member that was down or has left returns only with a higher incarnation.
//! - `agreement`: undisturbed members that reach each other report each other as up, and no dead
//!   member (`agree-within`).
//! - `majority`: a host that has reached a majority for 10 s holds it, and lists those members.
//!   Within `agree-within`, it lists each known member that one hub reaches, and has its record.
//! - `split-brain`: two sides of a partition never both hold a majority, under the assumptions in
//!   "The majority" of `docs/reference/limits.md` (`down-within`).
//! - `confirmation`: an agent that stops gets a confirmation, if it can exchange messages with a
//!   member that stays throughout the last second of its wait. Embedded members do not wait.
//! - `incarnations`: incarnations never decrease unless a disk was restored. No incarnation or
//!   member is invented, except for the refutations of a liar that `SECURITY.md` names.
//! - `records`: all members learn each other's services, labels and version (`agree-within`,
//!   tripled above 250 members).
//! - `false-failure`: a healthy service or host is not reported as failed, with the exceptions in
//!   "When failed can be wrong" of `docs/reference/limits.md` (`calm-for`). Nor is one that is off
//!   as planned. The plans of an agent that has stopped bind the member that has confirmed them,
//!   and each one that this member reaches within 30 s.
//! - `missed-failure`: all members report a dead service as failed, if there can be evidence. The
//!   limit is `down-within` without other faults, plus any grace period, check interval and
//!   maintenance.
//! - `repeated-failure`: each process marks only one event per outage as `newly_failed`.
//! - `lists`: an embedded member's events match its list, which converges to the running members
//!   and their latest values (`agree-within`).
//! - `paths`: no list has a member or a server that is on the inner network of another host.
//! - `tenure`: an embedded member keeps no tenure for `down-within` in a minority, and gets none
//!   back that it has lost.
//! - `deploys`: without a partition, a deploy keeps the majority if pods leave, or are killed at
//!   the pace in `docs/guides/embed.md`. Otherwise, forgetting the dead pods restores it within
//!   20 s.
//! - `sizes`: a datagram has at most 1,200 bytes, a table 10,000 members, and one input causes at
//!   most 64 + 4n outputs.
//! - `traffic`: over 10 s, a member sends at most (50 + n) kB/s, and 2 kB/s once it has recovered
//!   from the last fault. The three that collect proofs of the majority may then add 30 n B/s.
//!   During faults, tables and records may also use the burst of the repair budget.
//! - `events`: each change of the table emits an event, numbered without gaps. A snapshot plus its
//!   events equals the list: the state, address, port and labels of members and services.
//! - `invariants`: each node's caches equal its table, and every suspect, watch and open claim has
//!   a timer. Among n members, a node is checked after each n-th turn, in every scenario.
//! - `determinism`: the same scenario and seed give the same trace.
//!
//! A member is *undisturbed* if it ran for the whole limit and never stalled for 1 s. It is in the
//! *majority* if it also reaches more than half of the running members. A link counts as broken if
//! it is cut, congested or throttled. So does one with over 35 % loss or corruption, a median delay
//! above 0.5 s, or reordering by more than 1 s.
//!
//! The checkers promise nothing for minorities, leaving members, unresolved clones and malicious
//! members. Each checker has a test in which it rejects a faulty history. The summary of a run says
//! how long each checker was *in force*: it had something to check, and no fault excused the
//! members.
//!
//! ## The checkers of scripts
//!
//! Each runs in all scripts, with the limits of the default profile. It may look away only for an
//! *excuse*: a condition on the ledger that states one limit of the manual. The summary of a run
//! says for how long each excuse applied. The exit code of `phi` and the alert rules are not
//! simulated; `.ci/full guides` tests them with real agents.
//!
//! - `routing`: a server that cannot serve leaves the list of each agent within 20 s, and does not
//!   return before it serves again. Nor is one listed whose host has left or expired. A healthy one
//!   stays. The checker asks with `below=2`: ten times a second in `routing`, and otherwise once.
//! - `alarms`: each agent that has run for 30 s shows exactly the true alarms, nothing that the
//!   operator has removed, and no *failed* that is wrong or rests on a disk.
//! - `jobs`: the agent of a job decides each state within 0.3 s, and all members list it within
//!   15 s.
//! - `failover`: if no agent or link changes after a death, each member says within `down-within`
//!   that the instance has failed. The same holds for a service whose other instances have left or
//!   expired. No member says that a service has failed while an instance serves.
//! - `quiet`: until the first fault, no member reports a suspect, an outage or a finding, or loses
//!   its majority. After one death, it reports only that.
//! - `count`: after `agree-within` without a change, each member counts exactly the true members.
//! - `leave`: then, `phi leave` refuses only on the sole link between two members.
//!
//! A script also waits for the answers to some of its steps. In `ordinary-days`, all views must
//! agree within 30 s after the work. In `long-life`, a new member must `join` after each episode,
//! and as a `newcomer` learn all members. In `old-age`, only tombstones may remain of the past,
//! idle traffic may be at most 25 % higher than at the start, and detection one interval slower.
//!
//! ## The checker of findings
//!
//! `phi simulate --findings` injects one fault into a cluster with three zones, and compares each
//! member's findings with it. A run is *missed* if a connected member reports the fault too late,
//! and *wrong* if any member reports another cause. With up to 40 members, it is also wrong if a
//! finding outlasts the fault by 65 s, or by 180 s for 5 % loss.
//!
//! `--row worlds` also randomises the cluster: 3 to 40 members in uneven zones and racks, with
//! 0.1 % background loss. Sometimes an equally small fault would affect the same monitored links.
//! The two are then indistinguishable, and a run passes if nothing healthy is blamed.
//!
//! - `worlds-one`, 1,000 runs: one of 14 faults, each with its own time limit.
//! - `worlds-two`, 200 runs: a host with 20 % loss, and any second fault. Both must be reported
//!   within 180 s.
//! - `worlds-steady`, 50 runs: a host, a group or the network has 1 to 20 % loss for an hour.
//! - `worlds-calm`, 100 days: the loss test alone runs on synthetic heartbeats of ten members, to
//!   count false positives.
//!
//! # The model
//!
//! - A process wakes 20 to 100 µs late, drains its socket, and then fires its timers. A socket
//!   holds 250 datagrams, like Linux's default.
//! - A clock is monotonic, with up to 50 ppm of drift. It stops while the host is suspended. In
//!   `services`, one process in four starts with a wall clock that is up to two hours off, for up
//!   to a minute.
//! - A disk holds the start counter, the saved members with their setup, and the services. In
//!   `services`, one process in four loses the changes of its services while it leaves, and one in
//!   four from a random moment on.
//! - A host has one address at a time, so rerouting over a second path needs separate tests.
//! - Delays are lognormal, with a median of 0.3 ms. One datagram in 5,000 takes 10 to 300 ms.
//! - Traffic is the payload and 58 bytes: Ethernet, IPv4, UDP and the tag.
//! - A host sends six ICMP refusals at once and then one a second, like Linux.
//! - The seeds are the first three members. A new address is resolved after 10 s.
//! - Bursts of loss follow the Gilbert–Elliott model, in time instead of packets.
//! - Lies are well-formed claims from the liar's own session. They go only to members that its
//!   agent has sent a message to.
//!
//! # Adding a fault
//!
//! 1. Add a row to `fault/host_fault.rs` or `fault/network.rs`. The compiler then asks for its
//!    effect.
//! 2. Say in `tests/protocol/sim/effects.rs` what a run with it must show.
//! 3. If it occurs in random scenarios, record their digests again with `PHI_ACCEPT_BEHAVIOUR=1`.
//!
//! A script gets a new step in `world/script/step.rs`. Say in `effects.rs` what it does, and in the
//! ledger what it means. Unless the ledger knows it as planned work, it counts as a fault.
//!
//! # Order of the modules
//!
//! A module imports only from its own line and the lines above:
//!
//! 1. `rng`, `host_clock`, `place`, `listing`, `history`, `run_hash`
//! 2. `network`, `process`, `workload`, `embedder`
//! 3. `fault`, `facts`, `truth`, `host`, `liar`
//! 4. `scenario`
//! 5. `checkers`, `outcome`
//! 6. `world`
//! 7. `measure`

mod boot;
mod checkers;
mod embedder;
mod facts;
mod fault;
mod history;
mod host;
mod host_clock;
mod liar;
mod listing;
mod measure;
mod network;
mod outcome;
mod place;
mod process;
mod progress;
mod rate_limit;
mod replica;
mod rng;
mod run_hash;
mod scenario;
mod spelling;
mod truth;
mod warning_log;
mod workload;
mod world;

pub use fault::{FaultKind, faults};
pub use history::{Change, Moment, State, Violation};
pub use measure::{CALM_HOSTS, GRAY_CASES, Grade, GrayCase, Trouble, WorldGrade, false_findings};
pub use measure::{Figure, Goal, Row, Summary, rows};
pub use network::Counts;
pub use network::recorded::LinkSample;
pub use outcome::{Death, Outcome};
pub use place::HOSTS_MAX;
pub use process::safeguard_names;
pub use progress::Progress;
pub use scenario::{
    Bounds, NAMED, Named, ParseScenarioError, Scenario, SizeError, UnknownSafeguard,
    UnknownScenario, random_faults,
};
pub use world::levels::{Levels, WatchedRun};

use world::World;

/// Runs a scenario once.
#[must_use]
pub fn run(scenario: &Scenario, seed: u64) -> Outcome {
    run_world(scenario, seed, false).0
}

/// Runs a scenario once. Also returns its story: all faults and all changes of a member's state.
#[must_use]
pub fn run_with_story(scenario: &Scenario, seed: u64) -> (Outcome, Vec<Moment>) {
    run_world(scenario, seed, true)
}

fn run_world(scenario: &Scenario, seed: u64, with_story: bool) -> (Outcome, Vec<Moment>) {
    let scripted = world::script::run(scenario, seed, with_story);
    scripted.unwrap_or_else(|| World::new(&scenario.sized_by(seed), seed, with_story).run())
}

/// Adds a finding if a second run of the same scenario and seed differs from the first one.
pub fn check_determinism(outcome: &mut Outcome, again: &Outcome) {
    if outcome.trace != again.trace {
        outcome.findings.push(Violation {
            at: std::time::Duration::ZERO,
            checker: "determinism",
            text: format!("the trace is {}, but {} in a second run", outcome.trace, again.trace),
        });
    }
}
