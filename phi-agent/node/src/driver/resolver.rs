//! Finds the addresses of seeds.
//!
//! Host names are resolved again and again, because their addresses may change.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::entropy;
use super::interfaces::{Reach, is_self, local_addrs, source_for};
use super::seed_sample::SAMPLE_MAX;
use super::seeds::{Seed, reaches};
use crate::proto::SEEDS_MAX;

/// The time between two look-ups of a name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);

/// A name with more addresses than this is looked up less and less often, at last only in one of so
/// many intervals. It may list all hosts of a large cluster, and each of them asks for it. But its
/// first answers may lack the hosts that have just started, and list only dead ones.
const MANY: (usize, usize) = (16, 30);

/// What is known about the addresses of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Resolved {
    pub(super) seed: Seed,
    /// The addresses on other hosts that the agent can reach. A seed can be the agent itself,
    /// because all hosts may share one list.
    pub(super) addrs: Vec<SocketAddr>,
    pub(super) problem: Option<LookupProblem>,
}

/// Why there is no address to ask.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LookupProblem {
    /// The first look-up has not ended yet.
    Pending,
    /// The name cannot be resolved.
    NotFound,
    /// The bound address cannot reach it: one is IPv4 and the other IPv6, or the agent is on
    /// loopback.
    OutOfReach,
}

/// Resolves `seeds` for a socket bound to `local`. The channel gets all seeds each time that one of
/// them changes, and after each look-up if the addresses are too many to ask at once.
pub(super) fn start(seeds: Vec<Seed>, local: Reach) -> mpsc::Receiver<Vec<Resolved>> {
    let (sender, receiver) = mpsc::channel(1);
    if !seeds.is_empty() {
        tokio::spawn(keep_resolving(seeds, local, sender));
    }
    receiver
}

/// Each name is resolved on its own, so that a slow one does not delay the others. If a look-up
/// fails, the earlier addresses stay. Returns when the receiver is dropped, or when there are no
/// names whose addresses could change.
async fn keep_resolving(seeds: Vec<Seed>, local: Reach, resolved: mpsc::Sender<Vec<Resolved>>) {
    let (answer, mut answers) = mpsc::channel(SEEDS_MAX);
    let mut look_ups = JoinSet::new();
    for (index, (host, port)) in
        seeds.iter().enumerate().filter_map(|(index, seed)| Some((index, seed.name()?)))
    {
        look_ups.spawn(keep_looking_up(index, host.to_owned(), port, answer.clone()));
    }
    drop(answer);
    let mut found: Vec<Resolved> =
        seeds.into_iter().map(|seed| Resolved::new(seed, local)).collect();
    let mut sent = None;
    loop {
        let take_turns = found.iter().any(|seed| seed.addrs.len() > SAMPLE_MAX)
            || found.iter().map(|seed| seed.addrs.len()).sum::<usize>() > SEEDS_MAX;
        // A name that is still looked up is not known to be wrong.
        if (take_turns || sent.as_ref() != Some(&found))
            && resolved.send(found.clone()).await.is_err()
        {
            return;
        }
        sent = Some(found.clone());
        tokio::select! {
            () = resolved.closed() => return,
            answer = answers.recv() => match answer {
                Some((index, addrs)) => {
                    found.get_mut(index).into_iter().for_each(|seed| seed.learn(&addrs, local));
                }
                None => return,
            }
        }
    }
}

/// The position of a seed in the list, and the result of one look-up.
type Answer = (usize, Addrs);
type Addrs = io::Result<Vec<SocketAddr>>;

/// Resolves one name repeatedly until the receiver of `answers` is dropped.
async fn keep_looking_up(index: usize, host: String, port: u16, answers: mpsc::Sender<Answer>) {
    // Each agent has its own order, so that a large cluster does not ask the same few hosts.
    let salt = entropy::bits().unwrap_or_default();
    let shuffled = |mut addrs: Vec<SocketAddr>| {
        addrs.sort_by_key(|addr| BuildHasherDefault::<DefaultHasher>::new().hash_one((salt, addr)));
        addrs
    };
    for earlier in 0.. {
        let found = tokio::net::lookup_host((host.as_str(), port)).await;
        let found = found.map(Iterator::collect).map(shuffled);
        // The addresses take turns each time that they are sent.
        for answer in repeated(found, earlier) {
            if answers.send((index, answer)).await.is_err() {
                return;
            }
            tokio::time::sleep(LOOKUP_INTERVAL).await;
        }
    }
}

/// Returns the answer for each interval until the next look-up, after so many `earlier` ones.
fn repeated(found: Addrs, earlier: u32) -> impl Iterator<Item = Addrs> {
    let intervals = 2_usize.saturating_pow(earlier).min(MANY.1);
    let many = found.as_ref().ok().filter(|addrs| addrs.len() > MANY.0).cloned();
    let again = many.into_iter().flat_map(move |addrs| std::iter::repeat_n(addrs, intervals - 1));
    std::iter::once(found).chain(again.map(Ok))
}

impl Resolved {
    fn new(seed: Seed, local: Reach) -> Self {
        let addr = seed.addr();
        let mut new = Self { seed, addrs: Vec::new(), problem: Some(LookupProblem::Pending) };
        if let Some(addr) = addr {
            new.learn(&Ok(vec![addr]), local);
        }
        new
    }

    /// Keeps those addresses of a look-up that a socket bound to `local` can reach.
    fn learn(&mut self, addrs: &io::Result<Vec<SocketAddr>>, local: Reach) {
        let addrs = match addrs {
            Ok(addrs) => addrs,
            Err(error) => {
                log!(debug, seed = %self.seed, %error, "Cannot resolve the name of a seed");
                self.problem = Some(LookupProblem::NotFound);
                return;
            }
        };
        let Reach { local, is_dual_stack } = local;
        // IPv4 comes first, so that hosts without IPv6 can reach all members.
        let has_ipv4 = || addrs.iter().any(|addr| addr.is_ipv4() && source_for(*addr).is_some());
        let takes_all = is_dual_stack && !has_ipv4();
        let here = if local.ip().is_unspecified() { local_addrs() } else { Vec::new() };
        let others = addrs.iter().copied().filter(|addr| !is_self(local, *addr, &here));
        self.addrs = others.clone().filter(|addr| takes_all || reaches(local, *addr)).collect();
        let is_lost = !is_dual_stack && self.addrs.is_empty() && others.count() > 0;
        self.problem = is_lost.then_some(LookupProblem::OutOfReach);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_with_many_addresses_is_looked_up_less_often() {
        let intervals =
            |count, earlier| repeated(Ok(vec![([127, 0, 0, 1], 1).into(); count]), earlier).count();
        assert_eq!([1, 16, 17, 5_000].map(|count| intervals(count, 99)), [1, 1, 30, 30]);
        assert_eq!([0, 1, 2, 4, 5].map(|earlier| intervals(300, earlier)), [1, 2, 4, 16, 30]);
        assert_eq!(repeated(Err(io::ErrorKind::NotFound.into()), 99).count(), 1);
    }

    /// Goal: seeds with an address are sent once. An agent that finds itself or an unreachable
    /// address in the list asks neither.
    #[tokio::test]
    async fn addresses_are_sent_once() {
        let seeds = ["127.0.0.1:9", "[::1]:9", "127.0.0.1:1", "10.0.0.1:9"];
        let seeds = seeds.map(|seed| seed.parse().expect("legal")).to_vec();
        let local = SocketAddr::from(([127, 0, 0, 1], 1));
        let mut receiver = start(seeds, Reach { local, is_dual_stack: false });
        let found = receiver.recv().await.expect("all seeds");
        let problems: Vec<_> = found.iter().map(|seed| seed.problem).collect();
        let lost = Some(LookupProblem::OutOfReach);
        assert_eq!(problems, [None, lost, None, lost]);
        let addrs: Vec<_> = found.iter().flat_map(|seed| seed.addrs.clone()).collect();
        assert_eq!(addrs, [SocketAddr::from(([127, 0, 0, 1], 9))]);
        assert_eq!(receiver.recv().await, None);
    }
}
