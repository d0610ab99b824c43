//! The diagnosis of one member.

use phi_node::internal::proto::Liveness;
use serde::Serialize;

use super::findings::Bearing;
use super::keys::wrong_key;
use super::problems::{link, what_if_replaced, why_gone};
use super::words::{
    self, accusers, address, advice, coarse, length, level, name, since, state_of, time,
};
use super::{services, setup};
use crate::views::change::EventView;
use crate::views::own::SelfView;
use crate::views::services::ServiceView;
use crate::views::terms::{EventKind, PatienceReason, Standing};
use crate::views::testimony::PatienceView;
use crate::views::value::short_id;
use crate::views::view::{MemberView, MembersView};

/// What is known about one member, in words.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct MemberReport {
    /// Its name, its state, and since when.
    pub(crate) headline: String,
    pub(crate) why: Vec<String>,
    /// Who accuses it, or who watches it.
    pub(crate) who: Option<String>,
    /// When its agent started.
    pub(crate) runs: Option<String>,
    /// Its last heartbeat.
    pub(crate) seen: Option<String>,
    /// How long silence is tolerated, if that is longer than usual.
    pub(crate) wait: Option<String>,
    /// The recent warnings that it was silent.
    pub(crate) warnings: Option<String>,
    pub(crate) advice: Vec<String>,
    pub(crate) namesakes: Vec<String>,
    /// Whether any of this is a problem for `phi`.
    #[serde(skip)]
    pub(crate) is_troubled: bool,
}

impl MemberReport {
    pub(crate) fn new(
        member: &MemberView,
        all: &MembersView,
        own: &SelfView,
        bearing: Bearing<'_>,
    ) -> Self {
        let (mut why, mut advice) =
            match wrong_key(member, own).filter(|_| member.state != Liveness::Up) {
                Some((what, advice)) => (vec![what], vec![advice]),
                None => (why(member, all), to_do(member, all)),
            };
        why.extend(words::coming_expiry(member, own));
        // A broken link that no finding explains is a problem of its own.
        if let Some(problem) = link(member) {
            why.push(problem.what);
            advice.extend((bearing.on_link(member) == [None; 2]).then_some(problem.advice));
        }
        let wrong_address = setup::wrong_advertise(own).filter(|_| member.is_self);
        let is_troubled = member.why.is_some()
            || member.link_fault.is_some()
            || wrong_address.is_some()
            || bearing.about(member).next().is_some();
        if let Some(problem) = wrong_address {
            why.push(problem.what);
            advice.push(problem.advice);
        }
        for it in bearing.about(member) {
            why.push(format!("{} {}: {}", it.subject, it.title, it.what));
            advice.extend((!advice.contains(&it.advice)).then(|| it.advice.clone()));
        }
        let detail = bearing.detail(member).map_or_default(|it| format!(", {it}"));
        Self {
            headline: headline(member, all) + &detail,
            why,
            who: who(member),
            runs: runs(member),
            seen: seen(member),
            wait: wait(member),
            warnings: warnings(member),
            advice,
            namesakes: namesakes(member, all),
            is_troubled,
        }
    }

    /// Adds what to do about the services of the member that `phi` counts as problems.
    pub(crate) fn with_services<'a>(
        mut self,
        member: &MemberView,
        own: impl IntoIterator<Item = &'a ServiceView>,
    ) -> Self {
        for problem in own.into_iter().filter_map(services::problem) {
            self.is_troubled = true;
            // The services of an absent agent can only be helped by what helps the agent.
            if let Some(path) = problem.service.filter(|_| member.state.is_present()) {
                self.advice.push(format!("{path}: {}", problem.advice));
            }
        }
        self
    }
}

/// Returns whether `event` belongs to the history of `member`.
pub(crate) fn is_about(event: &EventView, member: &MemberView) -> bool {
    // If its host was installed again, the old member has another id.
    event.id == member.id
        || (event.is(EventKind::Replaced) && event.name == member.name && event.addr == member.addr)
}

/// Returns the state of the member, and since when it has it.
fn headline(member: &MemberView, all: &MembersView) -> String {
    let name = name(member);
    // A host that is cut off does not know whether that still holds.
    let is_old = all.standing() == Standing::CutOff && !member.is_self;
    let since = since(member).map(|(since, age)| {
        let age = if is_old { String::new() } else { format!(" ({age})") };
        format!(" since {since}{age}")
    });
    format!("{name}  {}{}", state_of(member), since.unwrap_or_default())
}

/// Returns how long the agent of the member has been running. An outage of the network does not end
/// that.
fn runs(member: &MemberView) -> Option<String> {
    let age = member.agent_age_s?;
    Some(format!(
        "its agent started at {} ({})",
        time(member.agent_since.as_ref()?, age),
        coarse(age)
    ))
}

fn why(member: &MemberView, all: &MembersView) -> Vec<String> {
    let words = |why| match member.state {
        Liveness::Away => words::MISSING.to_owned(),
        Liveness::Suspect => words::doubt(why).to_owned(),
        Liveness::Up | Liveness::Down | Liveness::Left => why_gone(member, why, all),
    };
    let mut lines: Vec<String> = member.why.iter().map(words).collect();
    lines.extend(words::due(member).map(|time| match &member.why {
        Some(_) => format!("it will count as down at {time}"),
        None => format!("it announced that it would be back by {time}"),
    }));
    lines
}

/// Returns who says that the member is gone, or who watches it in place of this host.
fn who(member: &MemberView) -> Option<String> {
    if let Some(why) = &member.why {
        // No member accuses one that is late: its own announcement has ended.
        let verdict = if why.confirmed { ", so it is confirmed" } else { "" };
        return (!why.accused_by.is_empty()).then(|| accusers(why) + verdict);
    }
    let names: Vec<&str> = member.told_by.iter().map(|it| it.by.as_str()).collect();
    // One that is away or has left has said so itself.
    let is_reported = !member.observed && !member.is_self && member.state.is_present();
    (is_reported && !names.is_empty())
        .then(|| format!("reported by its observers {}", names.join(", ")))
}

fn seen(member: &MemberView) -> Option<String> {
    if member.is_self {
        return Some("this is the host itself".to_owned());
    }
    let age = member.last_heartbeat_age_s?;
    if !matches!(member.state, Liveness::Up | Liveness::Suspect) {
        return None; // the last heartbeat is the first event then
    }
    let phi = member.phi.map(|phi| format!(", φ {}", level(phi)));
    Some(format!("last heartbeat {} ago{}", length(age), phi.unwrap_or_default()))
}

fn warnings(member: &MemberView) -> Option<String> {
    let recent = member.warnings.as_ref()?;
    let count = match recent.count {
        1 => "1 warning of silence in 24 h:".to_owned(),
        count => format!("{count} warnings of silence in 24 h, the last"),
    };
    let lasted = match (recent.last_silence_s, recent.last_length_s) {
        (Some(seconds), _) => format!(", silent for {}", length(seconds)),
        (None, None) => ", and it still stands".to_owned(),
        // The warning alone would understate a silence that goes on.
        (None, Some(_)) => String::new(),
    };
    Some(format!("{count} at {}{lasted}", time(&recent.last_time, recent.last_age_s)))
}

/// Returns how long silence is tolerated, if that is longer than usual.
fn wait(member: &MemberView) -> Option<String> {
    if member.state != Liveness::Up {
        return None;
    }
    if let Some(patience) = &member.extended_patience {
        let (waits, because) = (length(patience.length_s), because(patience, "an observer"));
        return Some(format!("if its host died, it would be down only after {waits}{because}"));
    }
    // The other observers wait no longer than usual, or were not asked.
    let own = member.patience.as_ref().filter(|own| member.observed && own.reason.is_some())?;
    let (waits, because) = (length(own.length_s), because(own, "this host"));
    Some(format!("this host waits {waits} before it accuses{because}"))
}

/// Returns a clause with the reason for the `patience` of `observer`. It is empty if none is known.
fn because(patience: &PatienceView, observer: &str) -> String {
    let stall = length(patience.stall_s.unwrap_or(0.0));
    match patience.reason() {
        None => String::new(),
        Some(PatienceReason::MemberStalled) => {
            format!(", because the member was stalled for {stall}")
        }
        Some(PatienceReason::ObserverStalled) => {
            format!(", because {observer} was stalled for {stall}")
        }
        Some(PatienceReason::Lapses) => {
            ", because it has repeatedly fallen silent and come back".to_owned()
        }
        Some(PatienceReason::Unknown(name)) => format!(": {name}"),
    }
}

/// Returns the other members with this name. They may be in another state.
fn namesakes(member: &MemberView, all: &MembersView) -> Vec<String> {
    let others = all.members.iter().filter(|other| member.same_name.contains(&other.id));
    let line = |other: &MemberView| {
        let (name, state, id) = (&other.name, state_of(other), short_id(&other.id));
        format!("another {name} is {state}, at {}: phi status {id}", address(other.addr))
    };
    others.map(line).collect()
}

fn to_do(member: &MemberView, all: &MembersView) -> Vec<String> {
    let replaced = what_if_replaced(member, all).filter(|_| member.state != Liveness::Left);
    if let Some((advice, otherwise)) = replaced {
        return [advice].into_iter().chain(otherwise).collect();
    }
    match member.state {
        Liveness::Down | Liveness::Suspect => {
            let name = words::argument(member).unwrap_or_else(|| short_id(&member.id));
            let needs = if all.majority.held { "" } else { "; that needs a majority" };
            let forget = format!("phi forget {name}, if it is gone permanently{needs}");
            let forget = (member.state == Liveness::Down).then_some(forget);
            [advice(member)].into_iter().chain(forget).collect()
        }
        Liveness::Away if member.why.is_some() => vec![advice(member)],
        Liveness::Up | Liveness::Away | Liveness::Left => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::size::tests::cluster;

    #[tokio::test]
    async fn the_wait_is_that_of_the_quorum_even_without_a_reason() {
        let (all, _) = cluster(1).await;
        let patience = |reason: Option<&str>| {
            Some(PatienceView { length_s: 9.25, reason: reason.map(str::to_owned), stall_s: None })
        };
        let mut member = MemberView { observed: true, patience: None, ..all.members[1].clone() };
        assert_eq!(wait(&member), None);
        member.patience = patience(Some("lapses"));
        assert!(wait(&member).unwrap().starts_with("this host waits 9.25 s before it accuses, "));
        member.extended_patience = patience(None);
        assert_eq!(wait(&member).unwrap(), "if its host died, it would be down only after 9.25 s");
    }

    #[tokio::test]
    async fn advice_names_no_command_that_cannot_work() {
        let (mut all, _) = cluster(1).await;
        let mut member = MemberView { state: Liveness::Down, ..all.members[1].clone() };
        let text = to_do(&member, &all).join("\n");
        assert!(text.contains("systemctl") && !text.contains("majority"), "{text}");
        member.embedded = true;
        all.majority.held = false;
        let text = to_do(&member, &all).join("\n");
        assert!(!text.contains("systemctl") && text.contains("needs a majority"), "{text}");
    }
}
