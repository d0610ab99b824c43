//! Findings as problems, each with the problems that it explains beneath it, and what findings say
//! about a single member.

use phi_node::internal::proto::Liveness;

use super::problem::{Kind, Problem};
use super::status::Status;
use super::words::{FEW, coarse, time};
use crate::views::findings::{FindingView, FindingsView};
use crate::views::terms::{FindingKind, Scope};
use crate::views::view::{MemberView, MembersView};

impl Status {
    /// Adds the findings as problems, and those that are over or in maintenance as notes.
    pub(crate) fn with_findings(mut self, view: &FindingsView, members: &MembersView) -> Self {
        let (mut found, mut quiet) = (Vec::new(), Vec::new());
        for finding in view.current() {
            if has_returned(finding, members) {
                let since = time(&finding.since, finding.age_s);
                self.notes.push(format!("{} was lost at {since}", finding.subject));
                continue;
            }
            let beneath: Vec<Problem> =
                self.problems.extract_if(.., |it| explains(finding, it, members)).collect();
            // A finding outlasts its fault by minutes, and must not hide what is wrong now.
            let list =
                if finding.is_quiet() && beneath.is_empty() { &mut quiet } else { &mut found };
            list.push(problem(finding, beneath, members));
        }
        // What is wrong with this host itself stays first.
        let is_own =
            |it: &&Problem| matches!(it.kind, Kind::CutOff | Kind::NotHeard | Kind::NoMajority);
        let place = self.problems.iter().take_while(is_own).count();
        self.problems.splice(place..place, found);
        self.problems.extend(quiet);
        let excused = view.findings.iter().filter(|it| it.maintenance && !it.over);
        self.notes.extend(excused.take(FEW).map(|it| {
            format!("In maintenance, without an alarm: {} {}; {}", it.subject, it.title, what(it))
        }));
        self.notes.extend(view.findings.iter().filter(|it| it.over).take(FEW).map(note));
        self.review();
        self
    }
}

/// Returns whether a finding is about a lost group that misses no member any more. The finding
/// itself lasts for another minute, so that its alert does not flap.
fn has_returned(finding: &FindingView, all: &MembersView) -> bool {
    finding.kind() == FindingKind::Lost
        && !all.members.iter().any(|member| is_lost_in(finding, member))
}

fn is_lost_in(loss: &FindingView, member: &MemberView) -> bool {
    loss.has(member) && member.state.is_accused()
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
        ..Problem::new(kind, what(finding), &finding.advice)
    }
}

/// Returns the evidence. If the fault may have been repaired, this also says when the finding ends.
fn what(finding: &FindingView) -> String {
    let may_be_repaired = finding.kind() == FindingKind::Flapping || finding.is_quiet();
    match finding.ends_in_s.filter(|_| may_be_repaired) {
        // The agent ends findings only about once a second, so the time can run out before that.
        Some(..1.0) => format!("{}; this is about to end unless it recurs", finding.what),
        Some(left) => format!("{}; this ends in {} unless it recurs", finding.what, coarse(left)),
        None => finding.what.clone(),
    }
}

/// Returns whether a problem is only a part of `finding`.
fn explains(finding: &FindingView, problem: &Problem, all: &MembersView) -> bool {
    let is_lost = finding.kind() == FindingKind::Lost;
    let is_gone = matches!(problem.kind, Kind::Down | Kind::Suspect | Kind::ServiceDown);
    if !(if is_lost { is_gone } else { problem.kind == Kind::Link }) {
        return false;
    }
    let is_it =
        |it: &&MemberView| Some(it.addr) == problem.addr && Some(&it.name) == problem.name.as_ref();
    let Some(member) = all.members.iter().find(is_it) else { return false };
    if is_lost {
        return is_lost_in(finding, member);
    }
    own(all).is_some_and(|own| finding.hits(member, own) || finding.hits(own, member))
}

fn own(all: &MembersView) -> Option<&MemberView> {
    all.members.iter().find(|it| it.is_self)
}

/// The current findings, as they bear on single members. All views of a member come from here.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bearing<'a> {
    findings: &'a FindingsView,
    own: Option<&'a MemberView>,
}

impl<'a> Bearing<'a> {
    pub(crate) fn new(findings: &'a FindingsView, all: &'a MembersView) -> Self {
        Self { findings, own: own(all) }
    }

    /// Returns the findings about `member`, about a group of it, or about the whole network.
    pub(crate) fn about(self, member: &MemberView) -> impl Iterator<Item = &'a FindingView> {
        self.findings.current().filter(|finding| {
            if finding.kind() == FindingKind::Lost {
                return is_lost_in(finding, member);
            }
            finding.has(member) || finding.scope() == Scope::Network
        })
    }

    /// Returns the finding that explains a fault on the way from `member` to this host, and the
    /// one for the way back.
    pub(crate) fn on_link(self, member: &MemberView) -> [Option<&'a FindingView>; 2] {
        let Some(own) = self.own.filter(|it| it.id != member.id) else { return [None; 2] };
        // This host knows best whether a link that it watches is cut.
        let may_be_cut = !member.observed || member.link_fault.is_some();
        let all =
            || self.findings.current().filter(|it| it.kind() != FindingKind::Cut || may_be_cut);
        // A link that is cut shows no other fault.
        [(member, own), (own, member)].map(|(from, to)| {
            all().filter(|it| it.hits(from, to)).min_by_key(|it| it.kind() != FindingKind::Cut)
        })
    }

    /// Returns in a few words what is wrong with a member that is up.
    pub(crate) fn detail(self, member: &MemberView) -> Option<&'static str> {
        let is_own_fault = |it: &&FindingView| {
            it.kind() != FindingKind::Lost && !matches!(it.scope(), Scope::Service | Scope::Network)
        };
        // A cut from this host matters more here than any other fault.
        let is_cut_off = |it: &FindingView| {
            it.kind() == FindingKind::Cut && self.on_link(member).contains(&Some(it))
        };
        let it = self.about(member).filter(is_own_fault).min_by_key(|it| !is_cut_off(it));
        let it = it.filter(|_| member.state == Liveness::Up)?;
        let is_whole = matches!(it.scope(), Scope::Host | Scope::Label);
        // Of a host that is partly cut, or of links without a cause, only some links are cut.
        let is_certain = !matches!(it.scope(), Scope::Host | Scope::Links) || member.observed;
        Some(match it.kind() {
            FindingKind::Lossy if is_whole => "loses packets",
            FindingKind::Lossy => "lossy link",
            FindingKind::Cut if is_certain && is_cut_off(it) => "cut from this host",
            FindingKind::Cut => "partly cut",
            FindingKind::Slow if is_whole => "slow",
            FindingKind::Slow => "slow link",
            FindingKind::Stalling => "stalls",
            FindingKind::Flapping => "flaps",
            FindingKind::Lost | FindingKind::Unknown(_) => "has a finding",
        })
    }
}

fn note(it: &FindingView) -> String {
    let (from, to) = (time(&it.since, it.age_s), time(&it.last_seen, 0.0));
    format!("Over: {} {}, from {from} to {to}", it.subject, it.title)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn member(name: &str, zone: &str) -> MemberView {
        let it = json!({
            "name": name, "id": name, "labels": { "zone": zone }, "is_self": false,
            "addr": "127.0.0.1:1", "state": "up", "same_name": [], "same_name_count": 0,
            "incarnation": { "start": 1, "refutation": 0 }, "observed": false, "mean_s": 1,
            "std_dev_s": 0, "samples": 0, "lost": 0, "late": 0, "duplicates": 0, "suspicion": 0,
        });
        from_value(it).unwrap()
    }

    #[test]
    fn a_lossy_host_counts_as_cut_only_across_a_split() {
        let lossy = json!({
            "kind": "lossy", "scope": "host", "ids": ["db7"], "values": [], "subject": "",
            "bad": 4, "of": 4, "since": "", "age_s": 0, "last_seen": "", "over": false,
            "title": "", "what": "", "advice": "",
        });
        let lossy: FindingView = from_value(lossy).unwrap();
        let split = FindingView {
            kind: "cut".to_owned(),
            scope: "pair".to_owned(),
            label: "zone".parse().ok(),
            values: vec!["a".to_owned(), "b".to_owned()],
            ..lossy.clone()
        };
        let findings = FindingsView { findings: vec![lossy, split], ..FindingsView::default() };
        for (zone, detail, kind) in
            [("a", "loses packets", "lossy"), ("b", "cut from this host", "cut")]
        {
            let (own, db7) = (member("web1", zone), member("db7", "a"));
            let bearing = Bearing { findings: &findings, own: Some(&own) };
            assert_eq!(bearing.detail(&db7), Some(detail));
            assert_eq!(bearing.on_link(&db7).map(|it| it.unwrap().kind.as_str()), [kind; 2]);
        }
    }
}
