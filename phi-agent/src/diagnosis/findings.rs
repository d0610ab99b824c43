//! Findings as problems, each with the problems that it explains beneath it.

use super::problem::{Kind, Problem};
use super::status::Status;
use super::words::{FEW, time};
use crate::views::findings::{FindingView, FindingsView};
use crate::views::view::{MemberView, MembersView};

impl Status {
    /// Adds the findings as problems, and those that are over as notes.
    pub(crate) fn with_findings(mut self, view: &FindingsView, members: &MembersView) -> Self {
        let mut found = Vec::new();
        for finding in view.findings.iter().filter(|it| !it.over) {
            let beneath =
                self.problems.extract_if(.., |it| explains(finding, it, members)).collect();
            found.push(problem(finding, beneath, members));
        }
        // What is wrong with this host itself stays first.
        let is_own =
            |it: &&Problem| matches!(it.kind, Kind::CutOff | Kind::NotHeard | Kind::NoMajority);
        let place = self.problems.iter().take_while(is_own).count();
        self.problems.splice(place..place, found);
        self.notes.extend(view.findings.iter().filter(|it| it.over).take(FEW).map(note));
        self.review();
        self
    }
}

fn problem(finding: &FindingView, beneath: Vec<Problem>, all: &MembersView) -> Problem {
    let kind = match (finding.kind.as_str(), finding.scope.as_str()) {
        ("cut", "link") => Kind::Link,
        ("cut", _) => Kind::Cut,
        ("lost", _) => Kind::Lost,
        ("lossy", _) => Kind::Lossy,
        ("slow", _) => Kind::Slow,
        ("stalling", _) => Kind::Stalling,
        ("flapping", _) => Kind::Flapping,
        _of_a_later_version => Kind::Finding,
    };
    // At one end of a link, the problem is about the other end.
    let named: Vec<&MemberView> =
        all.members.iter().filter(|it| finding.ids.contains(&it.id)).collect();
    let member = match named[..] {
        [only] => Some(only),
        [own, other] | [other, own] if own.is_self => Some(other),
        _ => None,
    };
    Problem {
        name: member.map(|it| it.name.clone()).or_else(|| finding.name.clone()),
        id: member.filter(|it| !it.same_name.is_empty()).map(|it| it.id.clone()),
        addr: member.map(|it| it.addr),
        since: Some(finding.since.clone()),
        age_s: Some(finding.age_s),
        finding: Some(Box::new(finding.clone())),
        beneath,
        ..Problem::new(kind, finding.what.clone(), &finding.advice)
    }
}

/// Returns whether a problem is only a part of `finding`.
fn explains(finding: &FindingView, problem: &Problem, all: &MembersView) -> bool {
    let is_lost = finding.kind == "lost";
    let is_gone = matches!(problem.kind, Kind::Down | Kind::Suspect | Kind::ServiceDown);
    if !(if is_lost { is_gone } else { problem.kind == Kind::Link }) {
        return false;
    }
    let is_it =
        |it: &&MemberView| Some(it.addr) == problem.addr && Some(&it.name) == problem.name.as_ref();
    let Some(member) = all.members.iter().find(is_it) else { return false };
    let is_inside = |it: &MemberView| {
        let value = finding.label.as_ref().and_then(|key| it.labels.get(key));
        finding.ids.contains(&it.id) || value.is_some_and(|value| finding.values.contains(value))
    };
    let is_own_inside = || all.members.iter().any(|it| it.is_self && is_inside(it));
    match finding.scope.as_str() {
        _ if is_lost => is_inside(member) && member.state.is_accused(),
        "link" | "pair" => is_inside(member) && is_own_inside(),
        "host" | "label" => is_inside(member) || is_own_inside(),
        scope => scope == "network",
    }
}

fn note(it: &FindingView) -> String {
    let (from, to) = (time(&it.since, it.age_s), time(&it.last_seen, 0.0));
    format!("Over: {} {}, from {from} to {to}", it.subject, it.title)
}
