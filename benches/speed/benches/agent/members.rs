//! How long a request for all members interrupts an agent.
//!
//! The loop that also judges members copies them. Another thread does everything else.

use std::hint::black_box;
use std::time::{Duration, Instant};

use criterion::Criterion;
use phi_core::Timestamp;
use phi_node::internal::driver::MemberObservation;
use phi_node::internal::proto::{MembersMax, Node};
use phi_node::internal::wire::{LABELS_MAX, Labels};

use super::network::{Host, addr};
use super::phi::start;
use super::ratios::Ratios;
use super::{add, is_measured};

/// The time between two members that join. Agents limit how fast they answer.
const PAUSE: Duration = Duration::from_millis(10);

pub(crate) fn measure(criterion: &mut Criterion, ratios: &mut Ratios) {
    let members = if is_measured() { MembersMax::MAX as u32 } else { 10 };
    let (node, now) = joined_by(members);
    let mut group = criterion.benchmark_group("request");
    add::<Node>(&mut group, ratios, &format!("copy {members} members, ns"), |count| {
        (0..count).map(|_| time_of_copy(&node, now)).sum()
    });
    group.finish();
}

fn time_of_copy(node: &Node, now: Timestamp) -> Duration {
    let start = Instant::now();
    let members = black_box(MemberObservation::all(black_box(node), now));
    let spent = start.elapsed();
    drop(members); // by the thread that asked
    spent
}

/// Returns a node that this many others have joined, one after the other. Each has the most labels
/// that it may have. They know only this one, because thousands of complete tables need gigabytes.
#[expect(clippy::expect_used, reason = "the labels are legal")]
fn joined_by(members: u32) -> (Node, Timestamp) {
    let label = |index| (format!("key-{index}").parse().expect("a name"), "a value".to_owned());
    let labels = Labels::new((0..LABELS_MAX).map(label).collect()).expect("legal");
    let mut now = Timestamp::from_nanos(1 << 40);
    let mut node = start(0, Labels::default(), now);
    node.drain(now, &mut Vec::new());
    for index in 1..=members {
        now = now.saturating_add(PAUSE);
        let mut newcomer = start(index, labels.clone(), now);
        talk(&mut newcomer, index, &mut node, now);
    }
    assert_eq!(node.known(), members as usize, "all members have joined");
    (node, now)
}

/// Passes datagrams between the node and a newcomer until the newcomer sends no more.
fn talk(newcomer: &mut Node, index: u32, node: &mut Node, now: Timestamp) {
    let mut questions = Vec::new();
    newcomer.drain(now, &mut questions);
    while !questions.is_empty() {
        let mut answers = Vec::new();
        for (_, bytes) in questions.drain(..).filter(|(to, _)| *to == addr(0)) {
            node.step(Some((addr(index), &bytes)), now);
            node.drain(now, &mut answers);
        }
        for (_, bytes) in answers.iter().filter(|(to, _)| *to == addr(index)) {
            newcomer.step(Some((addr(0), bytes)), now);
            newcomer.drain(now, &mut questions);
        }
    }
}
