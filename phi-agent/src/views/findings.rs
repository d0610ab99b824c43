//! The JSON documents about findings and links.

use std::time::Duration;

use phi_core::Timestamp;
use phi_node::ident::Name;
use phi_node::internal::driver::FindingSnapshot;
use phi_node::internal::findings::{Cell, Finding, FindingEvent, Group, Kind, Matrix, Subject};
use serde::{Deserialize, Serialize};

use super::finding_words;
pub(crate) use super::finding_words::is_own_inbound_loss;
use super::terms::{Direction, FindingKind, Scope};
use super::value::{MonoNs, seconds, wall, wall_before};
use super::view::MemberView;

/// A fault that goes on is reported at least every 20 s. This leaves room for light loss.
const QUIET_SHOWN_S: u64 = 40;
/// A loss of members needs no reports: each update of the findings sees it.
const BACK_SHOWN_S: u64 = 10;

/// `GET /v1/findings`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct FindingsView {
    /// The number of the last event that is included.
    pub(crate) seq: u64,
    pub(crate) findings: Vec<FindingView>,
    /// The newest events, if the client asked for them.
    pub(crate) events: Vec<FindingEventView>,
}

/// A [`Finding`]. Its names are text, because a later agent may know more of them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct FindingView {
    pub(crate) kind: String,
    pub(crate) scope: String,
    /// What it is about, for people.
    pub(crate) subject: String,
    /// The host, also of a service.
    pub(crate) name: Option<Name>,
    pub(crate) service: Option<Name>,
    /// The ids of the host, or of the ends of the links.
    pub(crate) ids: Vec<String>,
    pub(crate) label: Option<Name>,
    pub(crate) values: Vec<String>,
    pub(crate) direction: Option<String>,
    /// A share of lost packets, a time in seconds, or a number of failures.
    pub(crate) amount: Option<f64>,
    pub(crate) bad: usize,
    pub(crate) of: usize,
    pub(crate) since: String,
    pub(crate) age_s: f64,
    pub(crate) last_seen: String,
    pub(crate) over: bool,
    /// The time until it ends, unless its fault shows again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ends_in_s: Option<f64>,
    /// Whether its subject is in maintenance, so that it is no alarm.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) maintenance: bool,
    pub(crate) title: String,
    pub(crate) what: String,
    pub(crate) advice: String,
}

/// A finding has begun, or is over.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FindingEventView {
    pub(crate) event: String,
    pub(crate) seq: u64,
    pub(crate) time: String,
    pub(crate) mono_ns: MonoNs,
    #[serde(flatten)]
    pub(crate) finding: FindingView,
}

/// `GET /v1/links`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct LinksView {
    pub(crate) matrices: Vec<MatrixView>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct MatrixView {
    /// `None` if each member is a group of its own.
    label: Option<Name>,
    groups: Vec<GroupView>,
    cells: Vec<CellView>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct GroupView {
    value: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<String>,
    members: usize,
    /// The members that the agent does not hear.
    unheard: usize,
}

/// The links from one group to another. `from` and `to` are places in the list of groups.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct CellView {
    from: usize,
    to: usize,
    links: usize,
    cut: usize,
    lossy: usize,
    slow: usize,
    /// The median of the lossy links.
    loss: Option<f64>,
    /// The median of the slow links, or else of all that are known.
    rtt_s: Option<f64>,
}

impl FindingsView {
    /// Returns the findings that are alarms: neither over nor in maintenance.
    pub(crate) fn current(&self) -> impl Iterator<Item = &FindingView> {
        self.findings.iter().filter(|it| !it.over && !it.maintenance)
    }

    /// `drops` are the datagrams that did not fit into the receive buffer, if that is known.
    pub(crate) fn new(seen: &FindingSnapshot, with_history: bool, drops: Option<u64>) -> Self {
        let view = |it| {
            let mut view = FindingView::new(it, seen.as_of);
            if let Some(count) = drops.filter(|count| *count > 0 && is_own_inbound_loss(it)) {
                view.advice = finding_words::advice_for_drops(count);
            }
            view
        };
        let events = seen.history.iter().filter(|_| with_history);
        Self {
            seq: seen.history.last().map_or(0, |event| event.number),
            findings: seen.findings.iter().map(view).collect(),
            events: events.map(|event| FindingEventView::new(event)).collect(),
        }
    }
}

impl FindingView {
    pub(crate) fn new(it: &Finding, now: Timestamp) -> Self {
        let (scope, label, values): (_, _, &[_]) = match &it.subject {
            Subject::Network => (Scope::Network, None, &[]),
            Subject::Label(key, value) => (Scope::Label, Some(key), std::slice::from_ref(value)),
            Subject::Pair(key, values) => (Scope::Pair, Some(key), values),
            Subject::Host(_) => (Scope::Host, None, &[]),
            Subject::Link(_) => (Scope::Link, None, &[]),
            Subject::Among(_) => (Scope::Links, None, &[]),
            Subject::Service(..) => (Scope::Service, None, &[]),
        };
        let hosts = it.subject.hosts();
        // A finding outlasts its fault, by up to 15 minutes. After a repair, people must see that.
        let quiet = (now - it.seen).as_secs();
        let least = if it.kind == Kind::Lost { BACK_SHOWN_S } else { QUIET_SHOWN_S };
        let quiet = (quiet >= least && !it.is_over).then(|| format!("; last seen {quiet} s ago"));
        Self {
            kind: FindingKind::from(it.kind).as_str().to_owned(),
            scope: scope.as_str().to_owned(),
            subject: it.subject.to_string(),
            name: hosts.first().filter(|_| hosts.len() == 1).map(|host| host.name.clone()),
            service: if let Subject::Service(_, name) = &it.subject {
                Some(name.clone())
            } else {
                None
            },
            ids: hosts.iter().map(|host| host.id.to_string()).collect(),
            label: label.cloned(),
            values: values.to_vec(),
            direction: it.direction.map(|way| Direction::from(way).as_str().to_owned()),
            amount: match it.kind {
                Kind::Lossy | Kind::Slow | Kind::Stalling => Some(f64::from(it.amount) / 1e3),
                Kind::Flapping => Some(f64::from(it.amount)),
                Kind::Lost | Kind::Cut => None,
            },
            bad: it.share.0,
            of: it.share.1,
            since: wall_before(it.seen, it.lasted),
            age_s: seconds(it.lasted.saturating_add(now - it.seen)),
            last_seen: wall(it.seen),
            over: it.is_over,
            ends_in_s: it.ends_at.map(|end| seconds(end - now)),
            maintenance: it.in_maintenance,
            title: finding_words::title(it).to_owned(),
            what: finding_words::what(it) + &quiet.unwrap_or_default(),
            advice: finding_words::advice(it),
        }
    }

    pub(crate) fn kind(&self) -> FindingKind<'_> {
        FindingKind::parse(&self.kind)
    }

    pub(crate) fn scope(&self) -> Scope<'_> {
        Scope::parse(&self.scope)
    }

    /// Returns whether its fault has not been seen for so long that it has probably ended.
    pub(crate) fn is_quiet(&self) -> bool {
        let [since, last_seen] =
            [&self.since, &self.last_seen].map(|time| humantime::parse_rfc3339(time).ok());
        let lasted = since.zip(last_seen).and_then(|(since, seen)| seen.duration_since(since).ok());
        let quiet_from = lasted.map(|lasted| lasted + Duration::from_secs(QUIET_SHOWN_S));
        quiet_from.is_some_and(|from| self.age_s >= from.as_secs_f64())
    }

    /// Returns whether `member` is its subject or a part of it. The whole network has no members.
    pub(crate) fn has(&self, member: &MemberView) -> bool {
        self.side(member).is_some()
    }

    /// Returns whether the fault is on the way from one member to another.
    pub(crate) fn hits(&self, from: &MemberView, to: &MemberView) -> bool {
        let direction = self.direction.as_deref().map(Direction::parse);
        let goes = |from, to| match self.scope() {
            Scope::Network => true,
            Scope::Pair | Scope::Link => (self.side(from), self.side(to)) == (Some(0), Some(1)),
            Scope::Links => self.has(from) && self.has(to),
            Scope::Host | Scope::Label => {
                self.has(from) && (direction != Some(Direction::Within) || self.has(to))
            }
            Scope::Service | Scope::Unknown(_) => false,
        };
        self.kind() != FindingKind::Lost
            && (direction != Some(Direction::In) && goes(from, to)
                || direction != Some(Direction::Out) && goes(to, from))
    }

    /// Returns the place of the label of `member` among the values, or that of its id.
    fn side(&self, member: &MemberView) -> Option<usize> {
        let Some(key) = &self.label else { return self.ids.iter().position(|it| *it == member.id) };
        self.values.iter().position(|it| Some(it) == member.labels.get(key))
    }

    /// Describes the event that it is part of.
    pub(crate) fn change(&self) -> String {
        if self.over {
            format!("over: {}", self.title)
        } else {
            format!("{}  {}", self.title, self.what)
        }
    }
}

impl FindingEventView {
    pub(crate) fn new(FindingEvent { number, at, finding }: &FindingEvent) -> Self {
        Self {
            event: if finding.is_over { "finding-over" } else { "finding-began" }.to_owned(),
            seq: *number,
            time: wall(*at),
            mono_ns: MonoNs(*at),
            finding: FindingView::new(finding, *at),
        }
    }
}

impl LinksView {
    pub(crate) fn new(matrices: Vec<Matrix>) -> Self {
        let view = |Matrix { key, groups, cells }| MatrixView {
            label: key,
            groups: groups.into_iter().map(GroupView::new).collect(),
            cells: cells.into_iter().map(|(places, cell)| CellView::new(places, cell)).collect(),
        };
        Self { matrices: matrices.into_iter().map(view).collect() }
    }
}

impl GroupView {
    fn new(Group { value, id, members, unheard }: Group) -> Self {
        Self { value, id: id.map(|id| id.to_string()), members, unheard }
    }
}

impl CellView {
    fn new(
        (from, to): (usize, usize),
        Cell { links, cut, losses, slow, round_trips }: Cell,
    ) -> Self {
        let counts = (losses.len(), slow.len());
        let rtt: Option<Duration> = median(slow).or_else(|| median(round_trips));
        let loss = median(losses).map(|it| f64::from(it) / 1e3);
        Self {
            from,
            to,
            links,
            cut,
            lossy: counts.0,
            slow: counts.1,
            loss,
            rtt_s: rtt.map(seconds),
        }
    }
}

fn median<T: Ord + Copy>(mut all: Vec<T>) -> Option<T> {
    all.sort_unstable();
    all.get(all.len() / 2).copied()
}

#[cfg(test)]
mod tests {
    use phi_node::ident::NodeId;
    use phi_node::internal::findings::{Direction, Hint, Who};

    use super::*;

    fn finding(kind: Kind, subject: Subject, hint: Option<Hint>) -> Finding {
        Finding {
            kind,
            subject,
            direction: Some(Direction::In),
            amount: 200,
            share: (4, 4),
            is_probed: false,
            bridges: Vec::new(),
            hint,
            seen: Timestamp::ORIGIN,
            lasted: Duration::ZERO,
            is_over: false,
            ends_at: None,
            in_maintenance: false,
        }
    }

    fn advice(subject: Subject, hint: Option<Hint>, drops: Option<u64>) -> String {
        let findings = vec![finding(Kind::Lossy, subject, hint)];
        let seen = FindingSnapshot { as_of: Timestamp::ORIGIN, findings, history: Vec::new() };
        FindingsView::new(&seen, false, drops).findings.remove(0).advice
    }

    #[test]
    fn a_group_that_is_back_says_so_sooner_than_a_loss_that_pauses() {
        for (kind, after_s) in [(Kind::Lost, 10), (Kind::Lossy, 40)] {
            let it = finding(kind, Subject::Network, None);
            let what = |s| FindingView::new(&it, it.seen + Duration::from_secs(s)).what;
            assert!(!what(after_s - 1).contains("last seen"));
            assert!(what(after_s).ends_with(&format!("; last seen {after_s} s ago")));
        }
    }

    #[test]
    fn a_member_that_flaps_is_not_called_failed() {
        let host = Subject::Host(Who { name: "db7".parse().unwrap(), id: NodeId::from_bits(7) });
        let flaps = Finding { amount: 3, ..finding(Kind::Flapping, host, None) };
        let view = FindingView::new(&flaps, flaps.seen);
        assert_eq!(view.what, "it went down or fell silent 3 times in ten minutes");
    }

    #[test]
    fn advice_blames_hardware_only_if_nothing_else_is_known() {
        let name = |text: &str| text.parse::<Name>().unwrap();
        let host = || Subject::Host(Who { name: name("db7"), id: NodeId::from_bits(7) });
        assert!(advice(host(), Some(Hint::IsOwn), Some(0)).contains("cable"));
        assert!(advice(host(), Some(Hint::Stalls), None).contains("swapping"));
        assert!(advice(host(), None, Some(9)).contains("cable"));
        assert!(!advice(host(), Some(Hint::IsOwn), Some(9)).contains("cable"));
        assert!(!advice(host(), Some(Hint::SharesAddress(name("db8"))), None).contains("cable"));
        let group = |key| advice(Subject::Label(name(key), "a".to_owned()), None, None);
        assert!(group("rack").contains("switch") && !group("role").contains("switch"));
    }
}
