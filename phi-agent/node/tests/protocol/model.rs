//! Goal: the rules for states, incarnations, refutations and leaving are safe, in any order of
//! events.
//!
//! Method: explore all states that three members can reach, with a breadth-first search. Incidents
//! are accusations, leaves and restarts. Their number is limited, and so are starts, refutations
//! and messages in flight. Messages can be lost, repeated and reordered. A majority can be wrong at
//! any time.
//!
//! [`State::yields_to`] of the product decides which claim takes precedence. Who claims what, and
//! when, is modelled here. The model must also find the error in rules that are broken on purpose.
#![expect(clippy::indexing_slicing, clippy::panic, reason = "three members, in a test")]

use std::collections::{BTreeSet, VecDeque};

use phi_node::ident::Incarnation;
use phi_node::internal::proto::{Liveness, State};
use phi_node::internal::wire::LeaveToken;

const MEMBERS: usize = 3;

/// The highest refutation in the model. No member is accused in it, so every accusation can be
/// refuted.
const REFUTATION_MAX: u32 = 2;

/// The most claims that are in flight at the same time. Further claims are lost, which can always
/// happen.
const IN_FLIGHT_MAX: usize = 2;

/// How often all members exchange all they know, without loss, before they must agree.
const ROUNDS: usize = 4;

/// The rules and limits of one search. The rules can be the real ones or broken ones.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "each is a rule that a test breaks")]
struct Rules {
    yields: fn(State, State) -> bool,
    /// Members refute claims that they are gone.
    refutes: bool,
    /// A member that has left gracefully no longer refutes.
    leaver_is_silent: bool,
    /// Incidents happen only to the first member.
    one_subject: bool,
    /// The most accusations, leaves and restarts, counted together.
    incidents_max: u8,
    starts_max: u64,
    /// The search also checks that all members can agree again.
    must_heal: bool,
}

const REAL: Rules = Rules {
    yields: State::yields_to,
    refutes: true,
    leaver_is_silent: true,
    one_subject: false,
    incidents_max: 3,
    starts_max: 2,
    must_heal: true,
};

/// The state of all members and messages at one moment.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct World {
    members: [Member; MEMBERS],
    /// Sorted, without duplicates. A repeated claim is modelled as one that arrives and stays in
    /// flight.
    in_flight: Vec<Claim>,
    incidents: u8,
    /// False while all members exchange all they know. New claims are then not needed.
    sends_claims: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Member {
    own: Incarnation,
    /// The member has left gracefully.
    left: bool,
    table: [Option<Belief>; MEMBERS],
}

/// What a member believes or claims about another one. It is a [`State`] that can be hashed and
/// sorted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Belief(Liveness, Incarnation);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Claim {
    to: u8,
    about: u8,
    belief: Belief,
}

/// One thing that can happen next.
#[derive(Clone, Copy, Debug)]
#[expect(dead_code, reason = "printed by Debug when a rule is violated")]
enum Step {
    Start,
    Arrives(Claim),
    ArrivesAndWillAgain(Claim),
    IsLost(Claim),
    Tells { this: usize, to: usize, about: usize },
    Finds { this: usize, about: usize, liveness: Liveness },
    Leaves(usize),
    StartsAgain(usize),
}

impl Belief {
    const fn state(self) -> State {
        State {
            liveness: self.0,
            incarnation: self.1,
            back_by: None,
            leave_token: LeaveToken([0; 16]),
        }
    }
}

impl World {
    fn start() -> Self {
        let own = Incarnation::of_start(1);
        let member = |this| Member {
            own,
            left: false,
            table: std::array::from_fn(|other| {
                (other != this).then_some(Belief(Liveness::Up, own))
            }),
        };
        Self {
            members: std::array::from_fn(member),
            in_flight: Vec::new(),
            incidents: 0,
            sends_claims: true,
        }
    }

    /// Returns a number that is different for different worlds. Each part takes as many bits as it
    /// needs.
    fn key(&self) -> u128 {
        let incarnation_bits = |incarnation: Incarnation| {
            u128::from(incarnation.start) << 2 | u128::from(incarnation.refutation)
        };
        let belief_bits =
            |Belief(liveness, incarnation)| (liveness as u128) << 4 | incarnation_bits(incarnation);
        let mut key = u128::from(self.incidents);
        let mut put = |bits: u32, part: u128| key = key << bits | part;
        for member in &self.members {
            put(5, incarnation_bits(member.own) << 1 | u128::from(member.left));
            for entry in member.table {
                put(7, entry.map_or(0, |entry| belief_bits(entry) << 1 | 1));
            }
        }
        for place in 0..IN_FLIGHT_MAX {
            let claim = self.in_flight.get(place);
            put(
                11,
                claim.map_or(0, |claim| {
                    let members = u128::from(claim.to) << 2 | u128::from(claim.about);
                    (members << 6 | belief_bits(claim.belief)) << 1 | 1
                }),
            );
        }
        key
    }

    fn send(&mut self, to: usize, about: usize, belief: Belief) {
        if !self.sends_claims {
            return;
        }
        let claim = Claim { to: index(to), about: index(about), belief };
        if self.in_flight.len() < IN_FLIGHT_MAX
            && let Err(place) = self.in_flight.binary_search(&claim)
        {
            self.in_flight.insert(place, claim);
        }
    }

    /// Returns what `this` tells others about `about`. It does not pass on its own suspicions.
    fn says(&self, this: usize, about: usize) -> Option<Belief> {
        let member = &self.members[this];
        match (this == about, member.left) {
            (true, false) => Some(Belief(Liveness::Up, member.own)),
            (true, true) => Some(Belief(Liveness::Left, member.own)),
            (false, false) => {
                member.table[about].map(|Belief(liveness, incarnation)| match liveness {
                    Liveness::Suspect => Belief(Liveness::Up, incarnation),
                    told @ (Liveness::Up | Liveness::Away | Liveness::Down | Liveness::Left) => {
                        Belief(told, incarnation)
                    }
                })
            }
            (false, true) => None,
        }
    }

    /// Handles a claim that arrives. The subject refutes it. Another member adopts it if it takes
    /// precedence, and passes it on.
    fn arrive(&mut self, claim: Claim, rules: &Rules) {
        let (to, about) = (usize::from(claim.to), usize::from(claim.about));
        let Belief(liveness, incarnation) = claim.belief;
        let member = self.members[to];
        if to == about {
            self.hear_about_itself(to, claim.belief, rules);
            return;
        }
        if member.left {
            return;
        }
        let accepts = match member.table[about] {
            None => true,
            // Another start is only believed from a claim that the member is up. Such a claim comes
            // from the member itself.
            Some(Belief(_, known))
                if known.start != incarnation.start && liveness != Liveness::Up =>
            {
                false
            }
            Some(belief) => (rules.yields)(belief.state(), claim.belief.state()),
        };
        if accepts {
            self.members[to].table[about] = Some(claim.belief);
            for other in others(to).filter(|other| *other != about) {
                self.send(other, about, claim.belief);
            }
        }
    }

    /// Handles a claim about the member itself. The member refutes it if it is present.
    fn hear_about_itself(&mut self, this: usize, claimed: Belief, rules: &Rules) {
        let Belief(liveness, incarnation) = claimed;
        let Member { own, left, .. } = self.members[this];
        let silent = left && rules.leaver_is_silent;
        let concerns = incarnation.start == own.start && incarnation.refutation >= own.refutation;
        if liveness == Liveness::Up || !concerns || silent || !rules.refutes {
            return;
        }
        if let Some(higher) = incarnation.next_refutation() {
            self.members[this].own = higher;
            self.tell_others(this, Belief(Liveness::Up, higher));
        }
    }

    /// Sends a member's own state to all others.
    fn tell_others(&mut self, this: usize, belief: Belief) {
        for to in others(this) {
            self.send(to, this, belief);
        }
    }

    /// Returns everything that can happen next, and the world after it.
    fn successors(&self, rules: &Rules) -> Vec<(Step, Self)> {
        let mut next = Vec::new();
        let mut push = |step: Step, world: Self| next.push((step, world));
        for claim in &self.in_flight {
            let mut kept = self.clone();
            kept.arrive(*claim, rules);
            push(Step::ArrivesAndWillAgain(*claim), kept);
            let mut gone = self.clone();
            gone.in_flight.retain(|other| other != claim);
            push(Step::IsLost(*claim), gone.clone());
            gone.arrive(*claim, rules);
            push(Step::Arrives(*claim), gone);
        }
        for (this, about) in pairs() {
            let told = self.says(this, about).filter(|_| self.in_flight.len() < IN_FLIGHT_MAX);
            for (to, belief) in others(this).filter_map(|to| Some((to, told?))) {
                let mut world = self.clone();
                world.send(to, about, belief);
                push(Step::Tells { this, to, about }, world);
            }
        }
        if self.incidents < rules.incidents_max {
            self.incidents(rules, &mut push);
        }
        next
    }

    /// Adds the steps in which `this` changes its own belief about `about`.
    fn findings(
        &self,
        this: usize,
        about: usize,
        belief: Belief,
        push: &mut impl FnMut(Step, Self),
    ) {
        for liveness in [Liveness::Suspect, Liveness::Up, Liveness::Down] {
            let verdict = Belief(liveness, belief.1);
            let local = liveness == Liveness::Up; // it withdraws its suspicion
            let may = (local && belief.0 == Liveness::Suspect) || (!local && belief.0.is_present());
            if !may || belief == verdict {
                continue;
            }
            let mut world = self.clone();
            world.incidents += u8::from(!local);
            world.members[this].table[about] = Some(verdict);
            for to in others(this).filter(|_| liveness == Liveness::Down) {
                world.send(to, about, verdict);
            }
            push(Step::Finds { this, about, liveness }, world);
        }
    }

    /// Adds all accusations, leaves and restarts that can happen next.
    fn incidents(&self, rules: &Rules, push: &mut impl FnMut(Step, Self)) {
        let is_subject = |member: usize| !rules.one_subject || member == 0;
        let after_incident =
            |world: &Self| Self { incidents: world.incidents + 1, ..world.clone() };
        for (this, about) in pairs().filter(|(this, about)| this != about && is_subject(*about)) {
            let belief = self.members[this].table[about].filter(|_| !self.members[this].left);
            if let Some(belief) = belief.filter(|belief| belief.1.refutation < REFUTATION_MAX) {
                self.findings(this, about, belief, push);
            }
        }
        for this in (0..MEMBERS).filter(|this| is_subject(*this)) {
            let own = self.members[this].own;
            if !self.members[this].left {
                let mut world = after_incident(self);
                world.members[this].left = true;
                world.tell_others(this, Belief(Liveness::Left, own));
                push(Step::Leaves(this), world);
            }
            if own.start < rules.starts_max {
                let mut world = after_incident(self);
                let own = Incarnation::of_start(own.start + 1);
                world.members[this] = Member { own, left: false, table: [None; MEMBERS] };
                world.tell_others(this, Belief(Liveness::Up, own));
                push(Step::StartsAgain(this), world);
            }
        }
    }

    /// Returns which rule the step from this world to `next` violates.
    fn violation(&self, next: &Self) -> Option<String> {
        let mut wrong = None;
        for (this, (old, new)) in self.members.iter().zip(&next.members).enumerate() {
            if new.own < old.own {
                return Some(format!("{this} went back from {} to {}", old.own, new.own));
            }
            if new.own.start != old.own.start {
                continue; // a new process, with a new table
            }
            for (about, (before, after)) in old.table.iter().zip(&new.table).enumerate() {
                let reached = next.members[about].own;
                wrong = wrong.or_else(|| wrong_entry(*before, *after, reached));
            }
        }
        wrong
    }

    /// Returns whether all present members agree after some rounds in which they exchange all they
    /// know.
    fn heals(&self, rules: &Rules) -> bool {
        let mut world = self.clone();
        for _ in 0..ROUNDS {
            if world.agrees() {
                return true;
            }
            let mut told = Vec::new();
            world.sends_claims = false;
            for (this, about) in pairs() {
                let belief = world.says(this, about);
                let claim = |to, belief| Claim { to: index(to), about: index(about), belief };
                told.extend(others(this).filter_map(|to| Some(claim(to, belief?))));
            }
            for claim in told {
                world.arrive(claim, rules);
            }
        }
        world.agrees()
    }

    /// Returns whether every present member knows the true state of all other present members.
    fn agrees(&self) -> bool {
        let live = |member: usize| !self.members[member].left;
        let mut both = pairs().filter(|(this, about)| this != about && live(*this) && live(*about));
        both.all(|(this, about)| self.members[this].table[about] == self.says(about, about))
    }
}

/// Explores all reachable worlds and returns their number. On a violation, returns the steps that
/// led to it.
fn explore(rules: &Rules) -> Result<usize, String> {
    let start = World::start();
    let mut known: BTreeSet<u128> = BTreeSet::from([start.key()]);
    let mut path: Vec<(u32, Step)> = vec![(0, Step::Start)];
    let mut queue = VecDeque::from([(0, start)]);
    while let Some((number, world)) = queue.pop_front() {
        // Claims in flight can be lost, so it is enough to check worlds without them.
        if rules.must_heal && world.in_flight.is_empty() && !world.heals(rules) {
            return Err(story(
                &path,
                number,
                format!("the members can never agree again: {world:?}"),
            ));
        }
        for (step, next) in world.successors(rules) {
            if let Some(violation) = world.violation(&next) {
                return Err(story(&path, number, format!("{step:?}\n{violation}")));
            }
            if known.insert(next.key()) {
                let place = u32::try_from(path.len()).map_err(|error| error.to_string())?;
                path.push((number, step));
                queue.push_back((place, next));
            }
        }
    }
    Ok(known.len())
}

/// Returns the steps that led to world `number`, one per line, and then `last`.
fn story(path: &[(u32, Step)], number: u32, last: String) -> String {
    let mut lines = vec![last];
    let mut at = number;
    while at != 0 {
        let (before, step) = &path[at as usize];
        lines.push(format!("{step:?}"));
        at = *before;
    }
    lines.reverse();
    lines.join("\n")
}

fn others(this: usize) -> impl Iterator<Item = usize> {
    (0..MEMBERS).filter(move |other| *other != this)
}

fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..MEMBERS).flat_map(|this| (0..MEMBERS).map(move |about| (this, about)))
}

fn index(member: usize) -> u8 {
    u8::try_from(member).unwrap_or(u8::MAX)
}

/// Returns the first violation and the steps that led to it. Fails if the search finds no
/// violation.
fn first_violation(rules: &Rules) -> String {
    match explore(rules) {
        Ok(states) => panic!("no violation found in {states} states"),
        Err(story) => story,
    }
}

/// Returns what is wrong with the change of a table entry from `before` to `after`. The entry is
/// about a member whose own incarnation is `reached`.
fn wrong_entry(
    before: Option<Belief>,
    after: Option<Belief>,
    reached: Incarnation,
) -> Option<String> {
    let Some(Belief(is, now)) = after else { return before.map(|_| "forgotten".to_owned()) };
    if now > reached {
        return Some(format!("{now} never existed"));
    }
    let Belief(was, then) = before?;
    let wrong = if now < then {
        "backwards"
    } else if !was.is_present() && is.is_present() && now <= then {
        "resurrected"
    } else if was == Liveness::Left && is != was && now.start <= then.start {
        "returned without a new start"
    } else {
        return None;
    };
    Some(format!("{was:?} in {then}, now {is:?} in {now}: {wrong}"))
}

/// Goal: after any two incidents, the rules hold:
///
/// - A member that is down or has left returns only in a higher incarnation.
/// - A member that has left returns only in a new start.
/// - No incarnation goes back, and none is invented.
/// - All present members can agree again.
#[test]
#[ignore = "long: .ci/run"]
fn long_three_members_keep_the_rules() {
    let rules = Rules { incidents_max: 2, ..REAL };
    let states = explore(&rules).unwrap_or_else(|story| panic!("{story}"));
    println!("{states} states");
    assert!(states > 10_000, "the search reached only {states} states");
}

/// Goal: the same rules hold after three incidents that all happen to one member.
#[test]
#[ignore = "long: .ci/run"]
fn long_three_incidents_of_one_member_keep_the_rules() {
    let rules = Rules { one_subject: true, incidents_max: 3, ..REAL };
    let states = explore(&rules).unwrap_or_else(|story| panic!("{story}"));
    println!("{states} states");
    assert!(states > 10_000, "the search reached only {states} states");
}

/// Goal: the search finds each rule that is broken on purpose, and names the right violation.
#[test]
fn broken_rules_are_caught() {
    let down_to_up: fn(State, State) -> bool = |belief, claim| {
        belief.yields_to(claim)
            || belief.incarnation == claim.incarnation
                && (belief.liveness, claim.liveness) == (Liveness::Down, Liveness::Up)
    };
    let story = first_violation(&Rules { yields: down_to_up, must_heal: false, ..REAL });
    assert!(story.ends_with("resurrected"), "{story}");
    let backwards: fn(State, State) -> bool =
        |belief, claim| belief.yields_to(claim) || claim.incarnation < belief.incarnation;
    let story = first_violation(&Rules { yields: backwards, must_heal: false, ..REAL });
    assert!(story.ends_with("backwards"), "{story}");
    let deaf: fn(State, State) -> bool = |belief, claim| {
        belief.yields_to(claim)
            && !(belief.liveness == Liveness::Down && claim.liveness == Liveness::Up)
    };
    let story = first_violation(&Rules { yields: deaf, ..REAL });
    assert!(story.contains("never agree again"), "{story}");
    let story = first_violation(&Rules { refutes: false, ..REAL });
    assert!(story.contains("never agree again"), "{story}");
    let story = first_violation(&Rules { leaver_is_silent: false, must_heal: false, ..REAL });
    assert!(story.ends_with("returned without a new start"), "{story}");
}
