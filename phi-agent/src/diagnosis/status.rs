//! Whether all is well: `phi status --json` and `GET /v1/status`.

use phi_node::ident::Name;
use phi_node::internal::driver::{PORT_DEFAULT, Stale};
use phi_node::internal::proto::Liveness;
use serde::Serialize;

use super::problem::Problem;
use super::words::{address, due, is_missing, is_new, just_connected, since};
use super::{keys, past, problems, setup, size, versions};
use crate::views::change::EventView;
use crate::views::own::{MajorityView, SelfView};
use crate::views::view::MembersView;

/// The diagnosis of the cluster, as one host sees it.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Status {
    /// Whether there is no problem.
    pub(crate) well: bool,
    /// The name of this host.
    pub(crate) name: Name,
    standing: String,
    majority: MajorityView,
    /// The worst problem first.
    pub(crate) problems: Vec<Problem>,
    /// What is no problem, but good to know: who is away, or that this host has just connected.
    pub(crate) notes: Vec<String>,
    /// How many members there are in each state, and who says so.
    #[serde(skip)]
    counts: String,
    /// Whether the view of this host is current, and there has been time to hear of problems.
    #[serde(skip)]
    pub(crate) is_informed: bool,
    /// How to connect other hosts, if this agent has none to look for.
    #[serde(skip)]
    pub(crate) setup: Option<String>,
}

impl Status {
    /// Returns the diagnosis. `past` are the events that the agent has kept.
    pub(crate) fn new(members: &MembersView, own: &SelfView, past: &[EventView]) -> Self {
        let problems = problems::all(members, own, past);
        let well = problems.is_empty();
        let is_alone = well && members.members.len() == 1 && own.seeds.is_empty();
        let needs_restart = !own.needs_restart.is_empty();
        Self {
            well,
            name: own.name.clone(),
            standing: own.standing.clone(),
            majority: own.majority,
            problems,
            notes: notes(members, own),
            counts: counts(members, own),
            is_informed: is_current(members, own) && !is_new(own) && !has_just_stalled(members),
            // The steps would hide the note about the restart, which is the next of them.
            setup: (is_alone && !needs_restart).then(|| alone(own)),
        }
    }

    /// Takes problems into account that were added later.
    pub(super) fn review(&mut self) {
        self.well = self.problems.is_empty();
        if !self.well {
            self.setup = None;
        }
    }

    /// Returns the state of the cluster in one line.
    pub(crate) fn summary(&self) -> String {
        let verdict = if self.well && self.is_informed { "All is well: " } else { "" };
        format!("{verdict}{}", self.counts)
    }

    /// Returns whether past events matter: only for a member that is down, a lost majority, or a
    /// missing seed.
    pub(crate) fn needs_history(members: &MembersView, own: &SelfView) -> bool {
        members.members.iter().any(|member| member.state == Liveness::Down)
            || !own.majority.held
            || own.seeds.iter().any(|seed| seed.problem.is_some())
    }
}

/// Explains how to connect an agent that has no others to look for.
fn alone(own: &SelfView) -> String {
    let name = &own.name;
    let has_key = own.keys.iter().any(|key| !key.is_plaintext());
    let (why, key) = if has_key {
        ("it has a key, but no seeds", "")
    } else {
        (
            "it listens on this machine only, since it has no key",
            "  phi key new              writes a key to /etc/phi/keys.d; copy it to all hosts\n",
        )
    };
    format!(
        "{name} is running alone: {why}.\n\nTo connect your hosts:\n\n{key}  \
         in /etc/phi/phi.toml     seeds = [\"{name}\"] on all hosts, or a host that has members\n  \
         systemctl restart phi    and open UDP and TCP port {PORT_DEFAULT} between the hosts\n"
    )
}

/// Returns whether the list of members describes the present. That of a cut-off host is old.
fn is_current(members: &MembersView, own: &SelfView) -> bool {
    own.is_connected() || members.is_alone()
}

/// Returns whether the agent has yet to read what the others said while it did not run.
pub(crate) fn has_just_stalled(members: &MembersView) -> bool {
    members.stale.as_deref() == Some(Stale::Stalled.as_str())
}

/// Returns how many members there are in each state, and who says so.
fn counts(members: &MembersView, own: &SelfView) -> String {
    let count = |state| members.members.iter().filter(|member| member.state == state).count();
    let missing = members.members.iter().filter(|member| is_missing(member)).count();
    let counts = [
        (count(Liveness::Up), "up"),
        (count(Liveness::Suspect), "suspect"),
        // Missing members have the state `away` too.
        (count(Liveness::Away).saturating_sub(missing), "away"),
        (missing, "missing"),
        (own.not_met.len(), "not met"),
        (count(Liveness::Down), "down"),
        (count(Liveness::Left), "left"),
    ];
    let counts = counts.map(|(count, state)| (count > 0).then(|| format!("{count} {state}")));
    let counts = counts.into_iter().flatten().collect::<Vec<_>>().join(", ");
    // An agent that has met no other may not know its address.
    let here = (!own.addr.ip().is_unspecified()).then(|| format!(" ({})", address(own.addr)));
    let (name, here) = (&own.name, here.unwrap_or_default());
    if is_current(members, own) {
        format!("{counts}, seen by {name}{here}")
    } else {
        format!("Before that, {name}{here} saw {counts}")
    }
}

/// Returns what is no problem, but good to know.
fn notes(members: &MembersView, own: &SelfView) -> Vec<String> {
    let announced = members.members.iter().filter(|member| member.why.is_none());
    let away = announced.filter_map(|member| {
        let (back, (since, _age)) = (due(member)?, since(member)?);
        let addr = (!member.same_name.is_empty()).then(|| format!(" ({})", address(member.addr)));
        let name = format!("{}{}", member.name, addr.unwrap_or_default());
        let heir = problems::heir(member, members);
        let heir = heir.map(|heir| format!("; {}", problems::replaced_by(member, heir)));
        let heir = heir.unwrap_or_default();
        Some(format!("{name} has been away since {since}, and should be back by {back}{heir}"))
    });
    let new = just_connected(members).filter(|_| own.not_met.is_empty()).map(str::to_owned);
    let stalled = "This agent has just stalled, and is catching up";
    let stalled = has_just_stalled(members).then(|| stalled.to_owned());
    let insecure = "INSECURE: anyone on the network can forge messages";
    let insecure = own.insecure_plaintext.then(|| insecure.to_owned());
    let others = [
        size::absent(members),
        size::expired(members),
        size::note(members, own),
        versions::note(members),
        keys::note(members, own),
        setup::restart_note(own),
        own.outages_gap.as_deref().map(past::gap),
        new,
        stalled,
        insecure,
    ];
    away.chain(others.into_iter().flatten()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::diagnosis::{cluster, words};

    #[tokio::test]
    async fn all_is_well_only_once_a_stalled_agent_has_caught_up() {
        let (mut members, mut own) = cluster(0).await;
        own.standing_age_s = 600.0;
        for stale in [None, Some(Stale::Stalled)] {
            members.stale = stale.map(|stale| stale.as_str().to_owned());
            let status = Status::new(&members, &own, &[]);
            assert_eq!(status.summary().starts_with("All is well"), stale.is_none());
            assert_eq!(status.notes.concat().contains("catching up"), stale.is_some());
        }
    }

    #[tokio::test]
    async fn people_and_programs_get_the_same_word_for_a_missing_member() {
        let (mut members, own) = cluster(1).await;
        let why = json!({
            "reason": "missing", "host_answers": false, "accused_by": [], "observers": 0,
            "confirmed": false,
        });
        members.members[1].why = Some(from_value(why).unwrap());
        members.members[1].state = Liveness::Away;
        let status = Status::new(&members, &own, &[]);
        assert_eq!(json!(status.problems[0])["problem"], "missing");
        assert_eq!(status.problems[0].title(), "MISSING");
        assert_eq!(words::state_of(&members.members[1]), "MISSING");
        assert!(status.summary().starts_with("1 up, 1 missing"), "{}", status.summary());

        // It keeps the word when it is down. One that is late after a planned stop never has it.
        for (reason, host_answers) in [
            ("missing", false),
            ("missing", true),
            ("did-not-return", false),
            ("did-not-return", true),
        ] {
            let why = json!({
                "reason": reason, "host_answers": host_answers, "accused_by": [], "observers": 0,
                "confirmed": true,
            });
            let why = from_value(why).unwrap();
            assert_eq!(words::reason(&why).starts_with("missing"), reason == "missing");
        }
    }
}
