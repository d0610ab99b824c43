//! The other members: who there is, in which state, and who watches whom.
//!
//! All changes of a member's state go through [`Roster::apply`]. It keeps rings, digest, events and
//! rumors right.

mod claim;
mod contest;
pub(crate) mod digest;
mod forgotten;
mod jury;
mod limit;
mod member;
mod members;
mod relays;
mod rings;
mod seals;
mod telling;
mod witnesses;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use phi_core::Timestamp;

use crate::ident::{Incarnation, NodeId, SessionId};
use crate::proto::config::{Config, Safeguard};
use crate::proto::io::Change;
use crate::proto::local::{DropReason, Local, Myself, Rng, Timer};
use crate::proto::pace::{self, Permille};
use crate::proto::state::{Liveness, State};
use crate::proto::watch::Watch;
use crate::seal::Receiver;
use crate::wire::{Digest, Finding, Gossip, List, Message, Presence, Rumor, Rumors};

pub(crate) use claim::{Hearsay, HearsayKind};
pub(crate) use contest::Holder;
use forgotten::Forgotten;
pub(crate) use jury::{Procedure, Verdict};
pub(crate) use limit::Limit;
pub use member::Member;
use relays::Relays;
use rings::Rings;
pub(crate) use seals::Passes;
pub use seals::Seals;
use telling::Account;
pub(crate) use witnesses::Support;
use witnesses::Witnesses;

use members::{Table, TableFull};

/// All other members.
#[derive(Debug)]
pub(crate) struct Roster {
    table: Table,
    rings: Rings,
    /// The digest of all members in here that are present.
    digest: Digest,
    /// The members that this node watches.
    watches: BTreeSet<NodeId>,
    /// Until when each member counts as one that was away.
    returned: BTreeMap<NodeId, Timestamp>,
    /// Whether a member may use another key than the newest one.
    pub(crate) keys_may_differ: bool,
    /// Whether a change may have given this node other members to watch.
    is_review_due: bool,
    /// Whether the driver must save the table again.
    has_news: bool,
    forgotten: Forgotten,
    pub(crate) relays: Relays,
    pub(crate) witnesses: Witnesses,
}

impl Roster {
    pub(crate) fn new(config: &Config) -> Self {
        // This node is on the rings as well: it has neighbours like all others.
        let mut rings = Rings::new(config.observers);
        rings.insert(config.identity.id);
        Self {
            table: Table::new(config.members_max.get()),
            rings,
            digest: Digest::default(),
            watches: BTreeSet::new(),
            returned: BTreeMap::new(),
            keys_may_differ: false,
            is_review_due: false,
            has_news: false,
            forgotten: Forgotten::default(),
            relays: Relays::default(),
            witnesses: Witnesses::default(),
        }
    }

    pub(crate) fn get(&self, id: NodeId) -> Option<&Member> {
        self.table.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut Member> {
        self.table.get_mut(id)
    }

    /// Returns all members, in order of their ids.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Member> {
        self.table.iter()
    }

    /// Returns all members that are up or suspect.
    pub(crate) fn present(&self) -> impl Iterator<Item = &Member> {
        self.iter().filter(|member| member.is_present())
    }

    /// Returns the number of members that are up or suspect.
    pub(crate) fn present_count(&self) -> usize {
        self.rings.len() - 1 // this node is on the rings, too
    }

    pub(crate) fn is_present(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(Member::is_present)
    }

    pub(crate) fn is_away(&self, id: NodeId) -> bool {
        self.get(id).is_some_and(|member| member.state.liveness == Liveness::Away)
    }

    /// Returns the last known incarnation of `id`, also if the member was forgotten.
    pub(crate) fn last_incarnation(&self, id: NodeId) -> Option<Incarnation> {
        let known = self.get(id).map(|member| member.state.incarnation);
        known.or_else(|| self.forgotten.incarnation(id))
    }

    /// Returns whether `id` was forgotten in this incarnation or a later one, and has not returned.
    pub(crate) fn has_forgotten(&self, id: NodeId, incarnation: Incarnation) -> bool {
        self.get(id).is_none() && self.forgotten.incarnation(id) >= Some(incarnation)
    }

    /// Returns the members that were forgotten, the newest first.
    pub(crate) fn forgotten(&self) -> Vec<(NodeId, Incarnation)> {
        self.forgotten.newest()
    }

    /// Records that `id` was forgotten in this incarnation, before this node started.
    pub(crate) fn recall(&mut self, id: NodeId, incarnation: Incarnation, local: &Local) {
        self.forgotten.add(id, incarnation, local.now);
    }

    /// Returns the watch over `id`, while this node is one of its observers.
    pub(crate) fn watch(&self, id: NodeId) -> Option<&Watch> {
        self.get(id)?.active_watch()
    }

    pub(crate) fn watch_mut(&mut self, id: NodeId) -> Option<&mut Watch> {
        self.get_mut(id)?.active_watch_mut()
    }

    /// Returns the members that this node watches.
    pub(crate) fn watched(&self) -> Vec<NodeId> {
        self.watches.iter().copied().filter(|id| self.watch(*id).is_some()).collect()
    }

    /// Returns the members that this node watches, and that are present.
    pub(crate) fn neighbours(&self) -> impl Iterator<Item = &Member> {
        let members = self.watches.iter().filter_map(|id| self.get(*id));
        members.filter(|member| member.is_observed() && member.is_present())
    }

    /// Updates the index of watches, after the one over `id` may have begun or ended.
    pub(crate) fn index_watch(&mut self, id: NodeId) {
        if self.watch(id).is_some() {
            self.watches.insert(id);
        } else {
            self.watches.remove(&id);
        }
    }

    /// Returns the members with a `wanted` id.
    pub(crate) fn select(&self, wanted: impl Fn(NodeId) -> bool) -> impl Iterator<Item = &Member> {
        self.table.select(wanted)
    }

    /// Draws up to `count` members that are present and `wanted`.
    pub(crate) fn draw(
        &self,
        count: usize,
        rng: &mut Rng,
        wanted: impl Fn(&Member) -> bool,
    ) -> Vec<NodeId> {
        let mut drawn = Vec::new();
        for _ in 0..count {
            let mut round = self.rings.round(rng.below(self.rings.len()));
            drawn
                .extend(round.find(|id| !drawn.contains(id) && self.get(*id).is_some_and(&wanted)));
        }
        drawn
    }

    pub(crate) fn len(&self) -> usize {
        self.table.len()
    }

    /// Returns the number of members in this state.
    pub(crate) fn count(&self, liveness: Liveness) -> usize {
        self.table.count(liveness)
    }

    /// Records that `id` was away. Until `until`, it gets news directly and has no vote.
    pub(crate) fn on_return(&mut self, id: NodeId, until: Timestamp) {
        self.returned.insert(id, until);
    }

    /// Returns whether `id` was away until just now.
    pub(crate) fn is_back(&self, id: NodeId, now: Timestamp) -> bool {
        self.returned.get(&id).is_some_and(|until| *until > now)
    }

    /// Returns all members that were away until just now.
    pub(crate) fn returned(&mut self, now: Timestamp) -> Vec<NodeId> {
        self.returned.retain(|_, until| *until > now);
        self.returned.keys().copied().collect()
    }

    /// Returns the member with this session, if it has proved itself at this address. Many know its
    /// session and its address, so a datagram must show more than these.
    pub(crate) fn sender(&self, session: SessionId, from: SocketAddr) -> Option<&Member> {
        let member = self.get(self.owner(session)?)?;
        (member.source == from && member.is_met()).then_some(member)
    }

    /// Returns all members that are present and have proved themselves to this node.
    pub(crate) fn met(&self) -> impl Iterator<Item = &Member> {
        self.present().filter(|member| member.is_met())
    }

    /// Records that the process of `id` and this node have proved themselves to each other. Returns
    /// whether they had not done so before.
    pub(crate) fn meet(&mut self, id: NodeId, passes: Passes, now: Timestamp) -> bool {
        self.witnesses.forget(id);
        let Some(member) = self.get_mut(id) else { return false };
        let is_new = member.passes.replace(passes).is_none();
        if is_new {
            member.introduced = now;
        }
        is_new
    }

    /// Puts this node itself on the rings as `new`. It must meet all members again.
    pub(crate) fn replace_own(&mut self, old: NodeId, new: NodeId) {
        self.rings.remove(old);
        self.rings.insert(new);
        for member in self.table.iter_mut() {
            member.jury.forget(old);
            member.passes = None;
        }
        self.is_review_due = true;
    }

    /// Returns the member with this session, at any address.
    pub(crate) fn owner(&self, session: SessionId) -> Option<NodeId> {
        self.table.owner(session)
    }

    /// Returns the member that gets datagrams sent to `addr`. One that is present comes first.
    pub(crate) fn at(&self, addr: SocketAddr) -> Option<NodeId> {
        let there = || self.all_at(addr);
        // A new process may use the address of a member that is gone.
        let present = there().find(|member| member.is_present());
        // One that has left for good says nothing about its host any more.
        let expected = || there().find(|member| member.state.liveness != Liveness::Left);
        present.or_else(expected).or_else(|| there().next()).map(|member| member.id)
    }

    /// Returns all members that are at `addr`, or were there last.
    pub(crate) fn all_at(&self, addr: SocketAddr) -> impl Iterator<Item = &Member> {
        let there = self.table.by_source(addr).take_while(move |(source, _)| *source == addr);
        there.filter_map(|(_, id)| self.get(id))
    }

    /// Returns whether a member that is present has proved that it is at `addr`.
    pub(crate) fn is_met_at(&self, addr: SocketAddr) -> bool {
        self.all_at(addr).any(|member| member.is_present() && member.is_met())
            || self.met().any(|member| member.addr == addr)
    }

    /// Returns whether this may be done to `id` now. If so, it may be done again after `wait`.
    pub(crate) fn may(&mut self, limit: Limit, id: NodeId, wait: Permille, local: &Local) -> bool {
        let wait = wait.of(local.me.interval());
        self.get_mut(id).is_some_and(|member| member.limits.may(limit, wait, local.now))
    }

    /// Sends a message to a member. If the two have not met, it gets a hello instead.
    pub(crate) fn send(&self, id: NodeId, message: Message, local: &mut Local) {
        let Some(member) = self.get(id) else { return };
        if let Some(passes) = member.passes {
            let key = member.seals.wanted();
            let receiver = Receiver { session: member.session, key, pass: passes.shown };
            return local.outbox.send(member.source, &receiver, message);
        }
        // Another member that is gone may never have been there.
        let spacing = pace::HELLO_SPACING.of(local.me.interval()).max(local.slack());
        let is_expected = member.is_present() || member.is_missing();
        if is_expected && local.contacts.may_greet(member.source, spacing, local.now) {
            local.greet(member.source);
        }
    }

    /// Sends one rumor to a member at once.
    pub(crate) fn send_rumor(&self, id: NodeId, rumor: Rumor, local: &mut Local) {
        self.send_rumors(id, List::first_of([rumor]), local);
    }

    pub(crate) fn send_rumors(&self, id: NodeId, rumors: Rumors, local: &mut Local) {
        let incarnation = local.me.incarnation();
        self.send(id, Message::Gossip(Gossip { incarnation, rumors }), local);
    }

    /// Returns the observers of `subject`. The subject watches them, too.
    pub(crate) fn observers(&self, subject: NodeId) -> BTreeSet<NodeId> {
        self.rings.observers(subject, &|_| false)
    }

    /// Returns the observers that `subject` would have without the suspects.
    pub(crate) fn unsuspected_observers(&self, subject: NodeId, local: &Local) -> BTreeSet<NodeId> {
        self.rings.observers(subject, &|id| self.is_suspected(id, local))
    }

    /// Returns members that this node would watch if suspects were skipped, and does not watch yet.
    pub(crate) fn orphans(&self, local: &Local) -> Vec<NodeId> {
        let own = local.me.id();
        // Only members near this one on a ring can need it, so not all are checked.
        let candidates = self.rings.candidates(own, &|id| self.is_suspected(id, local));
        let orphans = candidates.into_iter().filter(|subject| {
            self.watch(*subject).is_none()
                && self.unsuspected_observers(*subject, local).contains(&own)
        });
        orphans.collect()
    }

    /// Returns whether an observer accuses `id` in its current incarnation.
    pub(crate) fn is_suspected(&self, id: NodeId, local: &Local) -> bool {
        let member = self.get(id);
        member.is_some_and(|m| m.jury.against(m.state.incarnation, local.now).next().is_some())
    }

    /// Returns the members that decide about `id`: its observers, without those that are suspected
    /// themselves.
    pub(crate) fn electorate(&self, id: NodeId, local: &Local) -> BTreeSet<NodeId> {
        let abstains =
            |id: NodeId| local.has(Safeguard::SuspectsAbstain) && self.is_suspected(id, local);
        let mut electors = self.observers(id);
        electors.retain(|elector| !abstains(*elector));
        if electors.len() >= 2 {
            return electors;
        }
        // Too few are left, so the next members on the rings decide in their place.
        self.rings.observers(id, &abstains)
    }

    /// Returns whether the watches of this node must be reviewed, and takes note that they are.
    pub(crate) const fn take_review(&mut self) -> bool {
        std::mem::replace(&mut self.is_review_due, false)
    }

    /// Returns whether the table has changed since the last call.
    pub(crate) const fn take_news(&mut self) -> bool {
        std::mem::replace(&mut self.has_news, false)
    }

    /// Has the table saved again.
    pub(crate) const fn request_saving(&mut self) {
        self.has_news = true;
    }

    /// Asks for a review of this node's watches at the end of this input.
    pub(crate) const fn request_review(&mut self) {
        self.is_review_due = true;
    }

    /// Returns the digest of this node's table, itself included.
    pub(crate) fn digest(&self, me: &Myself) -> Digest {
        let mut digest = self.digest;
        digest::add(&mut digest, me.id(), me.incarnation());
        digest
    }

    /// Applies `claim` to the member `id` if it takes precedence, and announces the change. The
    /// claim came from `source`. Returns whether it was applied.
    pub(crate) fn apply(
        &mut self,
        id: NodeId,
        claim: State,
        source: Option<NodeId>,
        local: &mut Local,
    ) -> bool {
        // With no other member present, none can confirm that this one is down.
        let is_alone = self.present_count() == usize::from(self.is_present(id));
        let Some(member) = self.table.get_mut(id) else { return false };
        let old = member.state;
        if !old.yields_to(claim) {
            return false;
        }
        // The member updates its watch, accusations and hearsay itself.
        member.enter(claim, is_alone, local);
        if source.is_some() {
            member.account = member.account.min(Account::Others);
        }
        let ordered = self.forgotten.incarnation(id);
        if claim.liveness == Liveness::Down && ordered >= Some(claim.incarnation) {
            local.timers.set(Timer::Gone(id), local.now); // others have forgotten it before
        }
        let (was_present, is_present) = (old.liveness.is_present(), claim.liveness.is_present());
        if was_present != is_present {
            if is_present {
                self.rings.insert(id);
            } else {
                self.rings.remove(id);
            }
        }
        // Also one that was away can be asked whether it is back.
        self.is_review_due |= was_present != is_present || claim.liveness == Liveness::Down;
        // Members that are gone are not part of a digest: each side forgets them in its own time.
        for state in [old, claim].into_iter().filter(|state| state.liveness.is_present()) {
            digest::add(&mut self.digest, id, state.incarnation);
        }
        let has_restarted = is_present && claim.incarnation.start > old.incarnation.start;
        if is_present && !was_present {
            self.returned.insert(id, local.after(pace::RETURNED));
        }
        if has_restarted {
            // Others cannot use a new start without its session, so they get the whole entry.
            self.has_news = true;
            local.gossip.on_restart(id);
            local.announce(id, source);
        }
        let finding = match claim.liveness {
            Liveness::Up if has_restarted => None,
            Liveness::Up if claim.incarnation > old.incarnation => Some(Finding::Alive),
            Liveness::Away | Liveness::Down | Liveness::Left => Some(claim.finding(local.now)),
            // A suspicion travels as accusations, and its end as retractions.
            Liveness::Up | Liveness::Suspect => None,
        };
        if let Some(cause) = member.cause.clone().filter(|_| finding == Some(Finding::Down)) {
            local.spread(Rumor::Cause(Box::new(cause)), source);
        }
        if let Some(finding) = finding {
            self.has_news = true;
            local.spread(Rumor::Found { id, incarnation: claim.incarnation, finding }, source);
        }
        self.table.recount(Some(old.liveness), Some(claim.liveness));
        self.index_watch(id);
        if let Some(heir) = self.heir(id) {
            self.replace_namesakes(heir, local);
        }
        true
    }

    /// Returns the member that has the name and the address of `id`, which is gone.
    fn heir(&self, id: NodeId) -> Option<NodeId> {
        let gone = self.get(id).filter(|member| !member.is_present())?;
        let mut namesakes = self.table.named(&gone.name);
        let is_heir = |other: &&Member| other.is_present() && other.addr == gone.addr;
        namesakes.find(is_heir).map(|other| other.id)
    }

    /// Adds a member, or the next process of a known one, that sends from `source`. `teller` is the
    /// member that said so.
    ///
    /// # Errors
    ///
    /// [`DropReason::TableFull`] when there is no room for a new member. Nothing was changed.
    pub(crate) fn admit(
        &mut self,
        presence: &Presence,
        source: SocketAddr,
        teller: Option<NodeId>,
        local: &mut Local,
    ) -> Result<(), DropReason> {
        let id = presence.id;
        if self.get(id).is_some() {
            // The details come first, so that the event below shows them.
            self.update(presence, source, local);
            if let Some(member) = self.table.get_mut(id) {
                member.learn_details(presence, teller, local.now);
            }
            let state = State::told(presence.finding, presence.incarnation, local.now);
            self.apply(id, state, teller.filter(|teller| *teller != id), local);
        } else {
            let mut member = Member::new(presence, source, local.now);
            member.learn_details(presence, teller, local.now);
            let is_present = member.is_present();
            if is_present && self.is_crowded(source.ip(), local) {
                return Err(DropReason::TableFull);
            }
            let gone = self.table.insert(member).map_err(|TableFull| DropReason::TableFull)?;
            if let Some(gone) = gone {
                self.forget(gone, local);
            }
            if is_present {
                self.rings.insert(id);
                digest::add(&mut self.digest, id, presence.incarnation);
            }
            self.forgotten.remove(id);
            local.census.on_admitted(presence, local.now);
            self.has_news = true;
            self.is_review_due = true;
            self.get(id).into_iter().for_each(|member| member.plan_end(local));
            self.tell(id, Change::State, local);
        }
        self.check_name(id, local);
        self.replace_namesakes(self.heir(id).unwrap_or(id), local);
        Ok(())
    }

    /// Removes a member that is away, down or left. Returns whether it was one. Gossip does not
    /// bring it back.
    pub(crate) fn dismiss(&mut self, id: NodeId, change: Change, local: &mut Local) -> bool {
        let Some(member) = self.get(id).filter(|member| !member.is_present()) else { return false };
        let incarnation = member.state.incarnation;
        self.release(id, change, local);
        self.forgotten.add(id, incarnation, local.now);
        true
    }

    /// Removes a member in any state. If it is there after all, it comes back as it was.
    pub(crate) fn release(&mut self, id: NodeId, change: Change, local: &mut Local) {
        self.tell(id, change, local);
        if let Some(member) = self.table.get(id).filter(|member| member.is_present()) {
            digest::add(&mut self.digest, id, member.state.incarnation);
        }
        self.table.remove(id);
        self.forget(id, local);
        (self.has_news, self.is_review_due) = (true, true);
    }

    /// Removes the members that were at the address of `id` before, with the same name. Their host
    /// was installed again.
    fn replace_namesakes(&mut self, id: NodeId, local: &mut Local) {
        let Some(member) = self.get(id).filter(|member| member.is_present()) else { return };
        let namesakes = self.table.named(&member.name).filter(|other| other.addr == member.addr);
        let gone = namesakes.filter(|other| !other.is_present()).map(|other| other.id);
        for id in gone.collect::<Vec<_>>() {
            self.dismiss(id, Change::Replaced, local);
        }
    }

    /// Returns whether there are as many members behind this address as there may be.
    fn is_crowded(&self, ip: IpAddr, local: &Local) -> bool {
        let there = self
            .table
            .by_source(SocketAddr::new(ip, 0))
            .take_while(|(source, _)| source.ip() == ip);
        let there = there.filter(|(_, id)| self.is_present(*id));
        !ip.is_loopback() && there.count() >= local.me.config().members_per_address
    }

    /// Takes over what a known member says about itself.
    fn update(&mut self, presence: &Presence, source: SocketAddr, local: &mut Local) {
        let id = presence.id;
        let Some(member) = self.table.get_mut(id) else { return };
        let is_new_process = member.session != presence.session;
        if is_new_process {
            member.forget_fault(local);
        }
        if is_new_process || member.source != source {
            (member.passes, member.is_confirmed, member.introduced) = (None, false, local.now);
        }
        let before = std::mem::replace(&mut member.addr, presence.addr);
        (member.labels, member.interval) = (presence.labels.clone(), presence.interval);
        member.placed = presence.placed;
        self.has_news = true;
        if is_new_process {
            member.watch.iter_mut().for_each(|watch| watch.restart(local.now));
            member.contest = None;
            self.table.set_session(id, presence.session);
            self.is_review_due = true;
        }
        self.table.set_source(id, source);
        self.index_watch(id);
        if self.get(id).is_some_and(|member| member.name != presence.name) {
            self.tell(id, Change::Renamed, local);
            self.table.rename(id, &presence.name);
        }
        if before != presence.addr {
            self.tell(id, Change::Moved { from: before }, local);
        }
    }

    /// Removes all traces of a member that made room for another one.
    fn forget(&mut self, id: NodeId, local: &mut Local) {
        // Its timers would fire for a member that does not exist any more.
        for timer in [Timer::Judge(id), Timer::Count(id), Timer::Answer(id), Timer::Gone(id)] {
            local.timers.cancel(timer);
        }
        self.table.iter_mut().for_each(|member| member.jury.forget(id));
        self.watches.remove(&id);
        self.returned.remove(&id);
        self.relays.take(id);
        self.rings.remove(id);
    }

    /// Reports a change of a member to the users of the agent.
    pub(crate) fn tell(&self, id: NodeId, change: Change, local: &mut Local) {
        if let Some(member) = self.get(id) {
            member.tell(change, local);
        }
    }

    /// Warns if `id` and another member that is present have the same name.
    fn check_name(&self, id: NodeId, local: &mut Local) {
        // One that is gone may have been replaced.
        let Some(member) = self.get(id).filter(|member| member.is_present()) else { return };
        let (name, own) = (&member.name, &local.me.config().identity);
        // This node is not in its own table, but its name counts, too.
        let own = (own.name == *name).then_some(own.id);
        let mut others =
            self.table.named(name).filter(|other| other.id != id && other.is_present());
        if let Some(by) = others.next().map(|other| other.id).or(own) {
            tracing::warn!(%name, "Two members have the same name: rename one of them");
            member.tell(Change::NameTaken { by }, local);
        }
    }
}
