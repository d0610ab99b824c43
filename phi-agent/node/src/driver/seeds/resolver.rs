//! Finds the addresses of seeds.
//!
//! Host names are resolved again and again, because their addresses may change.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::sample::SAMPLE_MAX;
use super::seed::{Seed, reaches};
use crate::driver::entropy;
use crate::driver::network::interfaces::{Reach, is_self, local_addrs, source_for};
use crate::proto::SEEDS_MAX;

/// The time between two look-ups of a name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(10);

/// A name that has never had an address is looked up again after this time, …
const RETRY_FIRST: Duration = Duration::from_secs(1);
/// … so many times. Then the pause doubles. The name of a new pod or host often appears some
/// seconds after its programs have started.
const QUICK_RETRIES: u32 = 30;

/// A name with more addresses than this is looked up less and less often, at last only in one of so
/// many intervals. It may list all hosts of a large cluster, and each of them asks for it. But its
/// first answers may lack the hosts that have just started, and list only dead ones.
const MANY: (usize, usize) = (16, 30);

/// What is known about the addresses of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resolved {
    pub(crate) seed: Seed,
    /// The addresses on other hosts that the agent can reach. A seed can be the agent itself,
    /// because all hosts may share one list.
    pub(crate) addrs: Vec<SocketAddr>,
    pub(crate) problem: Option<LookupProblem>,
}

/// Why there is no address to ask.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LookupProblem {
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
pub(crate) fn start(seeds: Vec<Seed>, local: Reach) -> mpsc::Receiver<Vec<Resolved>> {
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
        let name = (host.to_owned(), port);
        look_ups.spawn(keep_looking_up(index, move || look_up(name.clone()), answer.clone()));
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

async fn look_up(name: (String, u16)) -> Addrs {
    tokio::net::lookup_host(name).await.map(Iterator::collect)
}

/// Resolves one name repeatedly until the receiver of `answers` is dropped.
async fn keep_looking_up<F: Future<Output = Addrs>>(
    index: usize,
    look_up: impl Fn() -> F,
    answers: mpsc::Sender<Answer>,
) {
    // Each agent has its own order, so that a large cluster does not ask the same few hosts.
    let salt = entropy::bits().unwrap_or_default();
    let shuffled = |mut addrs: Vec<SocketAddr>| {
        addrs.sort_by_key(|addr| BuildHasherDefault::<DefaultHasher>::new().hash_one((salt, addr)));
        addrs
    };
    let mut successes = 0_u32;
    for attempt in 0.. {
        let found = look_up().await.map(shuffled);
        let earlier = successes;
        successes += u32::from(found.is_ok());
        // After a success, the addresses stay when a look-up fails, so there is no hurry.
        let pause = if successes == 0 { retry_after(attempt) } else { LOOKUP_INTERVAL };
        // The addresses take turns each time that they are sent.
        for answer in repeated(found, earlier) {
            if answers.send((index, answer)).await.is_err() {
                return;
            }
            tokio::time::sleep(pause).await;
        }
    }
}

/// Returns the pause after the failed `attempt`, from 0, for a name that has never had an address.
fn retry_after(attempt: u32) -> Duration {
    let doublings = attempt.saturating_add(1).saturating_sub(QUICK_RETRIES);
    RETRY_FIRST.saturating_mul(2_u32.saturating_pow(doublings)).min(LOOKUP_INTERVAL)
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
                log!(debug, seed = %self.seed, %error,
                    "Cannot resolve the name of a seed");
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

    /// Returns the seconds of all look-ups in the first 90, if the name appears at `appears_ms`.
    #[expect(clippy::disallowed_methods, reason = "the time is paused")]
    async fn look_ups(appears_ms: u64, addrs: usize) -> Vec<u64> {
        let (began, times) = (tokio::time::Instant::now(), std::cell::RefCell::new(Vec::new()));
        let look_up = || {
            times.borrow_mut().push(began.elapsed().as_secs());
            let has_appeared = began.elapsed() >= Duration::from_millis(appears_ms);
            let found = has_appeared.then(|| vec![([127, 0, 0, 1], 1).into(); addrs]);
            std::future::ready(found.ok_or_else(|| io::ErrorKind::NotFound.into()))
        };
        let (sender, _receiver) = mpsc::channel(100);
        let all = keep_looking_up(0, look_up, sender);
        tokio::time::timeout(Duration::from_secs(90), all).await.expect_err("it goes on");
        times.into_inner()
    }

    #[tokio::test(start_paused = true)]
    async fn a_missing_name_is_asked_for_each_second_at_first_and_then_less_often() {
        let never = look_ups(u64::from(u32::MAX), 1).await;
        assert!(never.into_iter().eq((0..=30).chain([32, 36, 44, 54, 64, 74, 84])));
        for appears_ms in (0..=30_000).step_by(750) {
            let found = u64::div_ceil(appears_ms, 1_000);
            let times = look_ups(appears_ms, 1).await.into_iter().filter(|at| *at < 90);
            assert!(times.eq((0..found).chain((found..90).step_by(10))), "{appears_ms}");
        }
        // The failures do not count towards the long pauses of a name with many addresses.
        assert_eq!(look_ups(5_000, 300).await, [0, 1, 2, 3, 4, 5, 15, 35, 75]);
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
