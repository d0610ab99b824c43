//! Keeps the addresses at which this node says hello, and decides when to retry or give up.
//!
//! A *hello* begins a handshake. `web3` is configured to join through `db1`, its *seed*, and must
//! keep trying that forever, so that a partition can heal. But if `db1` reports a member at
//! 10.0.0.9, that may be a lie, and `web3` must not flood that host. So each address has a
//! [`Purpose`], which decides how long it is tried.
//!
//! ```text
//! first hello at once, then after 0.2 s · 2ⁿ ± 15 %, at most 5 s apart
//! once a hello is answered, at most 1 s apart, until the handshake is finished
//! ```
//!
//! Except for a seed, an address that has never answered gets at most ten hellos, and nothing else.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use phi_core::Timestamp;

use super::answers::Answers;
use crate::proto::config::MembersMax;
use crate::proto::io::SeedState;
use crate::proto::rng::Rng;

/// The most addresses at a time: one for each member of the largest cluster. It bounds the memory
/// that reports of invented members can take. Seeds always find room.
const CONTACTS_MAX: usize = MembersMax::MAX;

/// The wait after the first hello. It is longer than a round trip on nearly all networks, so a
/// hello is rarely repeated while its answer is on the way. A longer wait would slow down a join
/// after loss.
pub(crate) const BACKOFF_FIRST: Duration = Duration::from_millis(200);

/// The longest wait between two hellos. A partition that heals is noticed within this time. A
/// shorter wait would cost more traffic to a dead seed, which is tried forever.
pub(crate) const BACKOFF_MAX: Duration = Duration::from_secs(5);

/// Unanswered hellos in a row, after which an address is given up unless it is a seed. They take
/// half a minute. The limit keeps a lie from making this node flood a host that is no member.
const UNANSWERED_HELLOS_MAX: u32 = 10;

/// The longest wait between two hellos to an address that has answered, but has not finished the
/// handshake. An agent runs there, so the link is probably lossy, and long waits would only delay
/// the many tries that it needs.
pub(crate) const BACKOFF_LOSSY: Duration = Duration::from_secs(1);

/// How often an unfinished handshake is retried at the pace of [`BACKOFF_LOSSY`]. It takes many
/// tries, because with 40 % loss, only one handshake in eight is completed.
const HANDSHAKE_RETRIES_MAX: u8 = 60;

/// Unanswered hellos after which other rules assume that no agent is reachable at an address. One
/// or two may just be lost, but those rules should not wait the half minute until it is given up.
const HELLOS_UNTIL_SILENT: u32 = 3;

/// How long an address that another member has reported is tried after the last report of it. This
/// ends the hellos to a member that is gone. A real member is reported again and again, because the
/// tables of members differ until this node has added it.
const INTRODUCTION_LIFETIME: Duration = Duration::from_secs(20);

/// How long after its last hello an address may give way to any new one, if `CONTACTS_MAX` is
/// reached. If a silent address were forgotten sooner, the next report of it would earn it ten more
/// hellos.
const SILENT_ADDRESS_MEMORY: Duration = Duration::from_hours(1);

/// Why an address is tried, in rising order of importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    /// A busy seed got a Hello from this address, and has asked this node to answer. The address
    /// may be forged.
    Unproven,
    /// Another member reports a member at this address.
    Introduced,
    /// A member was at this address before this process began.
    Remembered,
    /// It is a seed: the user named it.
    Seed,
}

/// The addresses that are tried, and those that were silent.
#[derive(Debug, Default)]
pub(crate) struct Contacts {
    by_addr: BTreeMap<SocketAddr, Contact>,
    /// Addresses that wait for the budget: for their first hello, and for another one.
    waiting: [Vec<SocketAddr>; 2],
    /// Until then, a flood of introductions causes no further search for room.
    full_until: Timestamp,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each one is independent of the others")]
struct Contact {
    reason: Purpose,
    /// Hellos without an answer.
    hellos: u32,
    /// When the last hello was sent, or else when the address was added.
    last: Timestamp,
    /// When the address was last reported or configured.
    named: Timestamp,
    /// Whether the last hello may still be answered.
    is_open: bool,
    answers: Answers,
    /// Whether any hello was answered.
    has_answered: bool,
    /// Set from its first answer until it accepts or refuses this node.
    retries_left: Option<u8>,
    /// Whether the address waits for the budget.
    is_waiting: bool,
}

impl Contact {
    fn is_given_up(&self) -> bool {
        self.hellos >= UNANSWERED_HELLOS_MAX && self.reason != Purpose::Seed && !self.is_retrying()
    }

    fn is_retrying(&self) -> bool {
        // An unauthenticated peer can forge both the Hello and the Challenge of an unproven
        // address.
        self.reason != Purpose::Unproven && self.retries_left.is_some_and(|left| left > 0)
    }

    /// Returns how long to wait for an answer to the last hello.
    fn wait(&self) -> Duration {
        // The longest wait is reached after five doublings. Many more would overflow.
        let doublings = self.hellos.saturating_sub(1).min(8);
        let longest = if self.is_retrying() { BACKOFF_LOSSY } else { BACKOFF_MAX };
        (BACKOFF_FIRST * (1 << doublings)).min(longest)
    }
}

impl Contacts {
    /// Adds an address, or a better reason for a known one. Returns whether its first hello is due.
    /// A full table ignores addresses that are not seeds.
    pub(crate) fn add(&mut self, addr: SocketAddr, reason: Purpose, now: Timestamp) -> bool {
        if let Some(known) = self.by_addr.get_mut(&addr) {
            let was_given_up = known.is_given_up();
            (known.reason, known.named) = (known.reason.max(reason), now);
            // An address that has answered is slow, not silent. Each answer earns one more hello.
            if was_given_up && std::mem::take(&mut known.has_answered) {
                known.hellos = UNANSWERED_HELLOS_MAX - 1;
            }
            return was_given_up && !known.is_given_up();
        }
        if self.by_addr.len() >= CONTACTS_MAX && reason != Purpose::Seed {
            if reason <= Purpose::Introduced && now < self.full_until {
                return false;
            }
            let is_old = |contact: &Contact| {
                contact.reason != Purpose::Seed && contact.last + SILENT_ADDRESS_MEMORY < now
            };
            let spare =
                |(_, contact): &(&SocketAddr, &Contact)| contact.reason < reason || is_old(contact);
            let Some(spare) = self.by_addr.iter().find(spare).map(|(addr, _)| *addr) else {
                self.full_until = now + BACKOFF_FIRST;
                return false;
            };
            self.by_addr.remove(&spare);
        }
        let answers = Answers::default();
        let (hellos, is_open, has_answered) = (0, false, false);
        let contact = Contact {
            reason,
            hellos,
            last: now,
            named: now,
            is_open,
            has_answered,
            answers,
            retries_left: None,
            is_waiting: false,
        };
        self.by_addr.insert(addr, contact);
        true
    }

    /// Lets `addr` wait for its next hello, unless it has been silent for too long.
    pub(crate) fn enqueue(&mut self, addr: SocketAddr) {
        let contact = self
            .by_addr
            .get_mut(&addr)
            .filter(|contact| !contact.is_given_up() && !contact.is_waiting);
        let Some(contact) = contact else { return };
        contact.is_waiting = true;
        let [first, again] = &mut self.waiting;
        if contact.hellos == 0 {
            first.push(addr);
        } else {
            again.push(addr);
        }
    }

    /// Returns whether `addr` is only known from reports, and the last one is too old. Such an
    /// address is forgotten if it has got no hello yet.
    pub(crate) fn expire(&mut self, addr: SocketAddr, now: Timestamp) -> bool {
        let is_old = |contact: &&Contact| {
            contact.reason == Purpose::Introduced && now >= contact.named + INTRODUCTION_LIFETIME
        };
        let Some(contact) = self.by_addr.get(&addr).filter(is_old) else { return false };
        if contact.hellos == 0 {
            self.by_addr.remove(&addr);
        }
        true
    }

    pub(crate) fn has_waiting(&self) -> bool {
        self.waiting.iter().any(|waiting| !waiting.is_empty())
    }

    /// Removes one waiting address, and returns it if it still needs a hello. The order is random,
    /// so that nodes with the same list do not all contact the same member.
    pub(crate) fn dequeue(&mut self, rng: &mut Rng) -> Option<SocketAddr> {
        let waiting = self.waiting.iter_mut().find(|waiting| !waiting.is_empty())?;
        let addr = waiting.swap_remove(rng.below(waiting.len()));
        std::mem::take(&mut self.by_addr.get_mut(&addr)?.is_waiting).then_some(addr)
    }

    /// Returns why this address is tried, unless it has been silent for too long.
    pub(crate) fn reason(&self, addr: SocketAddr) -> Option<Purpose> {
        let contact = self.by_addr.get(&addr).filter(|contact| !contact.is_given_up())?;
        Some(contact.reason)
    }

    /// Returns whether this address is a seed, or a member was there before this process began.
    pub(crate) fn is_seed_or_remembered(&self, addr: SocketAddr) -> bool {
        self.by_addr.get(&addr).is_some_and(|contact| contact.reason > Purpose::Introduced)
    }

    pub(crate) fn is_seed(&self, addr: SocketAddr) -> bool {
        self.reason(addr) == Some(Purpose::Seed)
    }

    /// Returns all seeds.
    pub(crate) fn seeds(&self) -> impl Iterator<Item = SocketAddr> {
        self.by_addr
            .iter()
            .filter(|(_, contact)| contact.reason == Purpose::Seed)
            .map(|(addr, _)| *addr)
    }

    /// Returns whether any hello to this address was answered.
    pub(crate) fn has_answered(&self, addr: SocketAddr) -> bool {
        self.by_addr.get(&addr).is_some_and(|contact| contact.has_answered)
    }

    /// Removes and returns the addresses at which members were before this process began.
    pub(crate) fn take_remembered(&mut self) -> Vec<SocketAddr> {
        let all = self.by_addr.iter().filter(|(_, contact)| contact.reason == Purpose::Remembered);
        let all: Vec<SocketAddr> = all.map(|(addr, _)| *addr).collect();
        self.by_addr.retain(|_, contact| contact.reason != Purpose::Remembered);
        all
    }

    /// Forgets which hellos were answered. Returns the addresses to try again.
    pub(crate) fn begin_again(&mut self) -> Vec<SocketAddr> {
        for contact in self.by_addr.values_mut() {
            (contact.hellos, contact.is_open) = (0, false);
        }
        self.by_addr.keys().copied().collect()
    }

    /// Returns whether this address has left several hellos without an answer.
    pub(crate) fn is_silent(&self, addr: SocketAddr) -> bool {
        self.by_addr.get(&addr).is_some_and(|contact| contact.hellos >= HELLOS_UNTIL_SILENT)
    }

    /// Returns whether this address has had all the hellos that it gets without an answer.
    pub(crate) fn is_given_up(&self, addr: SocketAddr) -> bool {
        self.by_addr.get(&addr).is_some_and(Contact::is_given_up)
    }

    /// Returns whether the handshake at this address is unfinished, and has retries left.
    pub(crate) fn is_retrying(&self, addr: SocketAddr) -> bool {
        self.by_addr.get(&addr).is_some_and(Contact::is_retrying)
    }

    /// Counts a hello that begins no handshake, at an address that only one member has named.
    /// Returns whether it may be sent.
    pub(crate) fn take_unverified(&mut self, addr: SocketAddr, now: Timestamp) -> bool {
        if !self.by_addr.contains_key(&addr) {
            self.add(addr, Purpose::Introduced, now);
        }
        let contact =
            self.by_addr.get_mut(&addr).filter(|contact| contact.hellos < UNANSWERED_HELLOS_MAX);
        let Some(contact) = contact else { return false };
        (contact.hellos, contact.last) = (contact.hellos + 1, now);
        true
    }

    /// Treats former seeds that are not in `seeds` as remembered addresses.
    pub(crate) fn keep_seeds(&mut self, seeds: &[SocketAddr]) {
        let gone = |addr: &SocketAddr, contact: &Contact| {
            contact.reason == Purpose::Seed && !seeds.contains(addr)
        };
        for (_, contact) in self.by_addr.iter_mut().filter(|(addr, contact)| gone(addr, contact)) {
            contact.reason = Purpose::Remembered;
        }
    }

    /// Records that a member has completed a handshake at this address. For a seed, returns how
    /// long to wait before checking that the member is still there. Any other address is forgotten.
    pub(crate) fn on_settled(&mut self, addr: SocketAddr) -> Option<Duration> {
        let contact = self.by_addr.get_mut(&addr)?;
        if contact.reason == Purpose::Seed {
            (contact.hellos, contact.is_open, contact.retries_left) = (0, false, None);
            contact.answers.on_answer(SeedState::Answers);
            return Some(BACKOFF_MAX);
        }
        self.by_addr.remove(&addr);
        None
    }

    /// Returns how many hellos in a row this address has left without an answer.
    pub(crate) fn hellos(&self, addr: SocketAddr) -> u32 {
        self.by_addr.get(&addr).map_or(0, |contact| contact.hellos)
    }

    /// Counts one more hello. Returns how long to wait for an answer.
    pub(crate) fn on_hello(&mut self, addr: SocketAddr, now: Timestamp) -> Duration {
        if !self.by_addr.contains_key(&addr) {
            self.add(addr, Purpose::Introduced, now);
        }
        let Some(contact) = self.by_addr.get_mut(&addr) else { return BACKOFF_MAX };
        contact.hellos = contact.hellos.saturating_add(1);
        (contact.last, contact.is_open) = (now, true);
        contact.retries_left = contact.retries_left.map(|left| left.saturating_sub(1));
        contact.answers.on_hello();
        contact.wait()
    }

    /// Returns whether the last hello to this address is older than `spacing`. An address that has
    /// never answered gets fewer.
    pub(crate) fn may_send_hello(
        &self,
        addr: SocketAddr,
        spacing: Duration,
        now: Timestamp,
    ) -> bool {
        let contact = self.by_addr.get(&addr);
        contact.is_none_or(|contact| {
            let wait = if contact.has_answered { spacing } else { spacing.max(contact.wait()) };
            contact.hellos == 0 || now >= contact.last + wait
        })
    }

    /// Returns whether a challenge from `addr` answers a hello. Each hello has one answer.
    pub(crate) fn take_answer(&mut self, addr: SocketAddr) -> bool {
        let Some(contact) = self.by_addr.get_mut(&addr) else { return false };
        let is_answer = std::mem::take(&mut contact.is_open);
        if is_answer {
            contact.has_answered = true;
            contact.retries_left.get_or_insert(HANDSHAKE_RETRIES_MAX);
            contact.answers.on_answer(SeedState::Answers);
        }
        is_answer
    }

    /// Records that the agent at `addr` has answered with `Refused`, which ends the quick retries.
    pub(crate) fn on_refused(&mut self, addr: SocketAddr) {
        if let Some(contact) = self.by_addr.get_mut(&addr) {
            contact.retries_left = None;
        }
    }

    /// Records an ICMP "port unreachable" from `addr`: no process listens there.
    pub(crate) fn on_refusal(&mut self, addr: SocketAddr) {
        if let Some(contact) = self.by_addr.get_mut(&addr) {
            contact.answers.on_answer(SeedState::Refuses);
        }
    }

    /// Returns what the seed at `addr` does, if that has changed since the last call. A seed that
    /// is a known member counts as one that answers.
    pub(crate) fn take_change(&mut self, addr: SocketAddr, is_member: bool) -> Option<SeedState> {
        let seed = self.by_addr.get_mut(&addr).filter(|contact| contact.reason == Purpose::Seed)?;
        seed.answers.take_change(is_member)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_nanos(7);

    fn addr(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    /// Says hello as often as allowed, up to 100 times. Returns the waits.
    fn start_handshake(contacts: &mut Contacts, addr: SocketAddr) -> Vec<Duration> {
        let mut waits = Vec::new();
        while waits.len() < 100 && contacts.reason(addr).is_some() {
            waits.push(contacts.on_hello(addr, NOW));
        }
        waits
    }

    /// Goal: seeds are tried without end, and never further apart than the maximum.
    #[test]
    fn seeds_are_tried_for_ever() {
        let mut contacts = Contacts::default();
        assert!(contacts.add(addr(1), Purpose::Seed, NOW));
        let waits = start_handshake(&mut contacts, addr(1));
        assert_eq!(waits.len(), 100);
        assert_eq!(waits.first(), Some(&BACKOFF_FIRST));
        assert_eq!(waits.iter().max(), Some(&BACKOFF_MAX));
        assert_eq!(contacts.on_settled(addr(1)), Some(BACKOFF_MAX));
        assert_eq!(contacts.reason(addr(1)), Some(Purpose::Seed));
    }

    /// Goal: an address that never answers gets at most ten hellos, however often it is named.
    #[test]
    fn silent_addresses_are_given_up() {
        let mut contacts = Contacts::default();
        for (reason, expected) in
            [(Purpose::Introduced, 10), (Purpose::Introduced, 0), (Purpose::Remembered, 0)]
        {
            contacts.add(addr(1), reason, NOW);
            assert_eq!(start_handshake(&mut contacts, addr(1)).len(), expected, "{reason:?}");
        }
        assert!(contacts.is_silent(addr(1)));
        assert!(contacts.take_answer(addr(1)) && !contacts.take_answer(addr(1)));
        assert_eq!(start_handshake(&mut contacts, addr(1)).len(), 60, "an answer earns retries");
        assert!(contacts.take_answer(addr(1)));
        assert_eq!(start_handshake(&mut contacts, addr(1)).len(), 0, "but only the first one");
        assert!(contacts.add(addr(1), Purpose::Introduced, NOW), "it was only slow");
        assert_eq!(start_handshake(&mut contacts, addr(1)).len(), 1);
    }

    #[test]
    fn an_answer_earns_no_retries_at_an_address_that_only_a_stranger_has_named() {
        for (reason, is_retrying) in [(Purpose::Unproven, false), (Purpose::Introduced, true)] {
            let mut contacts = Contacts::default();
            contacts.add(addr(1), reason, NOW);
            contacts.on_hello(addr(1), NOW);
            assert!(contacts.take_answer(addr(1)));
            assert_eq!(contacts.is_retrying(addr(1)), is_retrying);
        }
    }

    /// Goal: a flood of addresses is bounded, leaves room for seeds, and is forgotten after an
    /// hour.
    #[test]
    fn contacts_are_bounded() {
        let mut contacts = Contacts::default();
        for port in 1..=u16::MAX {
            contacts.add(addr(port), Purpose::Introduced, NOW);
        }
        assert_eq!(contacts.by_addr.len(), CONTACTS_MAX);
        assert!(contacts.add(SocketAddr::from(([127, 0, 0, 2], 1)), Purpose::Seed, NOW));
        assert!(!contacts.add(addr(500), Purpose::Seed, NOW), "known, for a better reason now");
        assert_eq!(start_handshake(&mut contacts, addr(500)).len(), 100);
        start_handshake(&mut contacts, addr(1));
        let later = NOW + SILENT_ADDRESS_MEMORY * 2;
        assert!(!contacts.add(addr(50_000), Purpose::Introduced, NOW));
        assert!(contacts.add(addr(50_000), Purpose::Introduced, later));
        assert!(!contacts.is_silent(addr(1)), "forgotten");
    }

    /// Goal: seeds that the user or the DNS removed are forgotten, and no others.
    #[test]
    fn seeds_can_be_taken_away() {
        let mut contacts = Contacts::default();
        for (port, reason) in [(1, Purpose::Seed), (2, Purpose::Seed), (3, Purpose::Remembered)] {
            contacts.add(addr(port), reason, NOW);
        }
        contacts.keep_seeds(&[addr(2)]);
        let settled = [1, 2, 3].map(|port| contacts.on_settled(addr(port)).is_some());
        assert_eq!(settled, [false, true, false], "only what is still a seed is looked at again");
    }
}
