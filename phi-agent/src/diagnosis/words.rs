//! The words for what happened to members. All commands use the same ones.

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};
use phi_node::ident::{Name, NodeId};
use phi_node::internal::driver::PORT_DEFAULT;
use phi_node::internal::proto::Liveness;

use crate::views::change::{EventName, EventView, WhyView};
use crate::views::own::SelfView;
use crate::views::terms::{EventKind, Reason, Standing};
use crate::views::value::{short_id, with_id};
use crate::views::view::{MemberView, MembersView};

/// Times that are longer ago get a date (s).
const TODAY_S: f64 = 12.0 * 3_600.0;

/// A host needs some seconds after its start, or after it was cut off, to learn what happened (s).
pub(crate) const JUST_CONNECTED_S: f64 = 4.0;

/// Says that this host has had no time yet to learn what happened, if that is so.
pub(crate) fn just_connected(view: &MembersView) -> Option<&'static str> {
    let is_new = view.is_connected() && view.standing_age_s < JUST_CONNECTED_S;
    (is_new && view.majority.known > 1)
        .then_some("This host has just connected: try again in a few seconds")
}

/// Returns a state, in capitals if it is a reason to worry.
pub(crate) fn state(state: Liveness) -> String {
    let name = state.as_str();
    if state.is_accused() { name.to_uppercase() } else { name.to_owned() }
}

/// Returns the state of a member. One that is away without a word is a reason to worry, too.
pub(crate) fn state_of(member: &MemberView) -> String {
    if is_missing(member) { "MISSING".to_owned() } else { state(member.state) }
}

/// Returns whether the member is away without a word, as after a power cut. When it was lost is not
/// known.
pub(crate) fn is_missing(member: &MemberView) -> bool {
    member.state == Liveness::Away && member.why.is_some()
}

/// Why a member is away without a word.
pub(crate) const MISSING: &str = "not seen since other hosts restarted, as after a power cut";

/// What it means that a member has expired.
pub(crate) const EXPIRED: &str = "it no longer counts against the majority";

/// Says when a host without a running agent expires, because its servers may still be in use.
pub(crate) fn coming_expiry(member: &MemberView, own: &SelfView) -> Option<String> {
    let why = member.why.as_ref()?;
    let host_runs = why.host_answers || why.reason() == Some(Reason::Refused);
    // Their servers have left the lists already.
    let is_ephemeral = member.labels.keys().any(|key| key.as_str() == "phi.ephemeral");
    let is_short_lived = member.embedded || is_ephemeral;
    if member.state != Liveness::Down || !host_runs || member.expired || is_short_lived {
        return None;
    }
    let at = date(&later(member.since.as_ref()?, own.forget_after_s?));
    Some(format!("it expires on {at}, and any servers that it has then leave all lists"))
}

/// Returns why a member is down, for a person who has never read the documents.
pub(crate) fn reason(why: &WhyView) -> &str {
    match why.reason() {
        Some(Reason::Refused) => {
            "port refused: the host is up, but the agent has stopped (or a firewall rejects it)"
        }
        // Observers that get no refusals cannot tell an ended agent from one that hangs.
        Some(Reason::Silent) if why.host_answers => {
            "the host answers, but the agent hangs or has stopped, or its UDP is blocked"
        }
        Some(Reason::Silent) => "silent: host down, cut off or blocked",
        Some(Reason::Deaf) => "does not hear the others",
        Some(Reason::Missing) if why.host_answers => {
            "missing: the host is up, but its agent is not running"
        }
        Some(Reason::Missing) => "missing since other hosts restarted, as after a power cut",
        Some(Reason::DidNotReturn) if why.host_answers => {
            "not back in time: the host is up, but its agent is not running"
        }
        Some(Reason::DidNotReturn) => "not back in time",
        Some(Reason::Unknown(name)) => name,
        None => "the reason is not known here",
    }
}

/// Returns the same for a suspect. It is too early to know why it is silent.
pub(crate) fn doubt(why: &WhyView) -> &str {
    let is_only_silent = why.reason() == Some(Reason::Silent) && !why.host_answers;
    if is_only_silent { "no sign of life" } else { reason(why) }
}

/// Returns the new reason of a member that was already gone.
fn new_reason(why: &WhyView) -> &str {
    // The member was late before. The news is that its host no longer answers.
    if why.reason() == Some(Reason::DidNotReturn) && !why.host_answers {
        "not back in time, and its host does not answer"
    } else {
        reason(why)
    }
}

/// Returns the name of `member` for a command, unless the command could take it for something else.
pub(crate) fn argument(member: &MemberView) -> Option<&str> {
    let name = member.name.as_str();
    let is_unique = member.same_name.is_empty() && name.parse::<NodeId>().is_err();
    (is_unique && member.name.is_host_name()).then_some(name)
}

/// Returns the time of something. If it `is_bound`, this host has only learnt of it then.
pub(crate) fn time_or_bound(at: &str, age_s: f64, is_bound: bool) -> String {
    let at = time(at, age_s);
    if is_bound { format!("{at} or earlier") } else { at }
}

/// Like [`time_or_bound`], with the age.
pub(crate) fn time_and_age(at: &str, age_s: f64, is_bound: bool) -> String {
    let at_least = if is_bound { "at least " } else { "" };
    format!("{} ({at_least}{})", time_or_bound(at, age_s, is_bound), coarse(age_s))
}

/// Returns what to do about a member that is down or suspect.
pub(crate) fn advice(member: &MemberView) -> String {
    let repair = how_to_repair(member);
    if !member.expired {
        return repair;
    }
    let who = argument(member).unwrap_or_else(|| short_id(&member.id));
    format!("if it is gone permanently, run `phi forget {who}`; otherwise, {repair}")
}

fn how_to_repair(member: &MemberView) -> String {
    let (ip, port) = (member.addr.ip(), member.addr.port());
    let host = argument(member).map_or_else(|| ip.to_string(), str::to_owned);
    let why = member.why.as_ref();
    let host_answers = why.is_some_and(|why| why.host_answers);
    match why.and_then(WhyView::reason) {
        // Its host has no unit and no command `phi`, and its name need not be that of a host.
        reason if member.embedded && reason != Some(Reason::Deaf) => {
            format!("it is part of another program: see the log of that program on {ip}")
        }
        Some(Reason::Refused) => format!("ssh {host} systemctl status phi"),
        Some(Reason::DidNotReturn | Reason::Missing) if host_answers => {
            format!("ssh {host} systemctl start phi")
        }
        _ if host_answers => {
            format!("ssh {host} phi: shows what is wrong with the agent")
        }
        Some(Reason::Deaf) => format!("allow UDP port {port} from the others to {host}"),
        Some(Reason::Silent | Reason::DidNotReturn | Reason::Missing | Reason::Unknown(_))
        | None => format!(
            "ping {ip}; if it answers, ssh {host} systemctl status phi; if not, see its console"
        ),
    }
}

/// The most things that one line lists.
pub(crate) const FEW: usize = 5;

/// Lists the first few things, and says how many more there are.
pub(crate) fn few(all: &[impl AsRef<str>]) -> String {
    // One more name is as short as the words for it.
    let count = if all.len() == FEW + 1 { all.len() } else { FEW };
    let shown = all.iter().take(count).map(AsRef::as_ref).collect::<Vec<_>>().join(", ");
    let more = all.len().saturating_sub(count);
    if more > 0 { format!("{shown} and {more} more") } else { shown }
}

/// Returns the reason in one or two words, for a table.
pub(crate) fn short_reason(why: &WhyView) -> Option<&str> {
    let reason = why.reason()?;
    Some(if reason == Reason::Silent && why.host_answers {
        "host answers"
    } else {
        reason.as_str()
    })
}

/// Returns who accuses a member: `db1, web1 (2 of its 4 observers)`.
pub(crate) fn accusers(why: &WhyView) -> String {
    let names: Vec<&str> = why.accused_by.iter().map(Name::as_str).collect();
    match (names.len(), usize::from(why.observers)) {
        (0, _) => "not known here".to_owned(),
        (1, 0 | 1) => format!("only {}: no other member could confirm it", names.join(", ")),
        (count, of) => format!("{} ({count} of its {} observers)", names.join(", "), of.max(count)),
    }
}

/// Describes an event in a few words.
pub(crate) fn event(event: &EventView) -> String {
    let is_doubt = event.event == Liveness::Suspect;
    let because = |word: &str| match &event.why {
        Some(why) if why.reason.is_some() => {
            let reason = if is_doubt { doubt(why) } else { reason(why) };
            let names: Vec<&str> = why.accused_by.iter().map(Name::as_str).collect();
            let by = names.join(", ");
            let by = if names.is_empty() { String::new() } else { format!(" (by {by})") };
            format!("{word}  {reason}{by}")
        }
        _ => word.to_owned(),
    };
    let age = event.state_age_s.map_or_default(|age| format!(" for {}", coarse(age)));
    match &event.event {
        EventName::State(Liveness::Away) => {
            let left = event.back_within_s.unwrap_or_default();
            let due = time(&later(&event.time, left), left);
            match &event.why {
                Some(_) => format!("MISSING  {MISSING}"),
                None => format!("away{age}, back by {due}"),
            }
        }
        EventName::State(Liveness::Left) => {
            let before = event.state_age_s.map(|age| format!(", {} before", coarse(age)));
            "left permanently".to_owned() + &before.unwrap_or_default()
        }
        EventName::State(Liveness::Up) => up(event.agent_age_s),
        EventName::State(now) => because(&format!("{}{age}", state(*now))),
        EventName::Other(name) => other_event(EventKind::parse(name), event, &age),
    }
}

/// Describes an event that is no change of state.
fn other_event(kind: EventKind<'_>, event: &EventView, age: &str) -> String {
    let seen = event.majority.map(|it| format!("{} of {} members", it.present, it.known));
    let seen = seen.unwrap_or_default();
    match kind {
        EventKind::ReasonChanged if event.expired => {
            format!("{}; {EXPIRED}", event.why.as_ref().map_or("down", new_reason))
        }
        EventKind::ReasonChanged => event.why.as_ref().map_or("", new_reason).to_owned(),
        EventKind::LinkNotHeard => "this host does not hear it, but others do".to_owned(),
        EventKind::LinkNotHearing => "it does not hear this host, but hears others".to_owned(),
        EventKind::LinkHealed => "the link to this host works again".to_owned(),
        EventKind::NameTaken => "another member has the same name".to_owned(),
        EventKind::Restarted => "restarted".to_owned(),
        EventKind::Renamed => format!("was renamed: phi status {}", short_id(&event.id)),
        EventKind::AddressChanged => {
            let before = event.old_addr.map_or_else(String::new, |addr| address(addr) + " to ");
            format!("has moved from {before}{}", address(event.addr))
        }
        EventKind::Forgotten => "forgotten: removed from the list of members".to_owned(),
        // The event does not show the cause: a reinstalled host, or a restart without saved state.
        EventKind::Replaced => "replaced by a member with its name or address".to_owned(),
        EventKind::CutOff => format!("CUT OFF{age}: this host hears no other member"),
        EventKind::NotHeard => "CUT OFF: the others do not hear this host".to_owned(),
        EventKind::Connected => "connected".to_owned(),
        EventKind::Stalled => {
            format!("this agent was stalled for {}", coarse(event.stall_s.unwrap_or_default()))
        }
        EventKind::NewIdentity => "is a new member now: its state directory was copied".to_owned(),
        EventKind::MajorityHeld => format!("sees a majority: {seen}"),
        EventKind::MajorityLost => format!("sees NO MAJORITY: {seen}"),
        EventKind::Unknown(name) => name.to_owned(),
    }
}

/// Returns the words for a member that is up. After an outage, they show whether its agent has
/// started again.
fn up(agent_age_s: Option<f64>) -> String {
    match agent_age_s {
        Some(age) if age < 1.0 => "up, its agent has just started".to_owned(),
        Some(age) => format!("up, its agent has been running for {}", coarse(age)),
        None => "up".to_owned(),
    }
}

/// Returns an address, without the port if it is the usual one.
pub(crate) fn address(addr: std::net::SocketAddr) -> String {
    if addr.port() == PORT_DEFAULT { addr.ip().to_string() } else { addr.to_string() }
}

/// Returns a wall-clock time of the API in the time zone of this host. It has a date if it is long
/// ago.
pub(crate) fn time(rfc3339: &str, age_s: f64) -> String {
    if age_s < TODAY_S { format(rfc3339, "%H:%M:%S") } else { date(rfc3339) }
}

/// Returns the same, always with the date.
pub(crate) fn date(rfc3339: &str) -> String {
    format(rfc3339, "%b %e %H:%M")
}

/// Returns the same with tenths of a second, and with the date if it is long ago.
pub(crate) fn exact_time(rfc3339: &str, age_s: f64) -> String {
    format(rfc3339, if age_s < TODAY_S { "%H:%M:%S%.1f" } else { "%b %e %H:%M:%S%.1f" })
}

/// Returns since when a member is in its state, and how long that is. It is not known for one that
/// is up or missing.
pub(crate) fn since(member: &MemberView) -> Option<(String, String)> {
    let age = member.state_age_s?;
    let at_least = if member.since_is_bound { "at least " } else { "" };
    let since = time_or_bound(member.since.as_ref()?, age, member.since_is_bound);
    Some((since, format!("{at_least}{}", coarse(age))))
}

/// Returns when a member that is away should be back.
pub(crate) fn due(member: &MemberView) -> Option<String> {
    Some(time_or_bound(member.back_by.as_ref()?, member.back_within_s?, member.since_is_bound))
}

/// Returns the wall-clock time that is this much after `rfc3339`, in the format of the API.
pub(crate) fn later(rfc3339: &str, by_s: f64) -> String {
    let by = SignedDuration::try_from_secs_f64(by_s).unwrap_or_default();
    let later = rfc3339.parse::<Timestamp>().ok().and_then(|time| time.checked_add(by).ok());
    let format = |time: Timestamp| time.strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string();
    later.map_or_else(|| rfc3339.to_owned(), format)
}

fn format(rfc3339: &str, format: &str) -> String {
    match rfc3339.parse::<Timestamp>() {
        Ok(time) => time.to_zoned_datetime(TimeZone::system()).strftime(format).to_string(),
        Err(_other_text) => rfc3339.to_owned(),
    }
}

/// Formats a time in seconds with one number, which is enough for a time that has passed.
pub(crate) fn coarse(seconds: f64) -> String {
    let (minute, hour, day) = (60.0, 3_600.0, 86_400.0);
    if seconds < 1.0 {
        length(seconds)
    } else if seconds < 2.0 * minute {
        format!("{seconds:.0} s")
    } else if seconds < 2.0 * hour {
        format!("{:.0} min", seconds / minute)
    } else if seconds < 2.0 * day {
        format!("{:.0} h", seconds / hour)
    } else {
        format!("{:.0} days", seconds / day)
    }
}

/// Returns whether this host has had no time yet to hear of a problem.
pub(crate) fn is_new(own: &SelfView) -> bool {
    own.standing_age_s < JUST_CONNECTED_S
}

/// Returns the living member with this name.
pub(crate) fn bearer<'a>(name: &Name, members: &'a [MemberView]) -> Option<&'a MemberView> {
    members.iter().find(|it| it.name == *name && it.state.is_present())
}

/// Says that this host is cut off, if it is. What it knows about the others is old then.
pub(crate) fn warning(view: &MembersView) -> Option<String> {
    let what = match view.standing() {
        Standing::CutOff => "this host hears no other member",
        Standing::NotHeard => "the others do not hear this host",
        Standing::Connected | Standing::Unknown(_) => return None,
    };
    Some(format!("CUT OFF for {}: {what}", coarse(view.standing_age_s)))
}

/// Returns the name of a member, with the start of its id if another member has the same name.
pub(crate) fn name(member: &MemberView) -> String {
    with_id(member.name.as_str(), (!member.same_name.is_empty()).then_some(&member.id))
}

/// Formats φ with two decimals, or with none if it is large.
pub(crate) fn level(phi: f64) -> String {
    if phi < 100.0 {
        format!("{phi:.2}")
    } else if phi < 1e6 {
        format!("{phi:.0}")
    } else {
        format!("{phi:.1e}")
    }
}

/// Formats a time in seconds with a readable unit.
pub(crate) fn length(seconds: f64) -> String {
    if seconds.abs() < 0.000_999_5 {
        format!("{:.0} µs", seconds * 1e6)
    } else if seconds.abs() < 0.999_5 {
        format!("{:.0} ms", seconds * 1e3)
    } else if seconds.abs() < 120.0 {
        format!("{seconds:.2} s")
    } else {
        format!("{:.0} min", seconds / 60.0)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    fn why(reason: &str, host_answers: bool) -> WhyView {
        let why = json!({
            "reason": reason, "host_answers": host_answers, "accused_by": [], "observers": 2,
            "confirmed": true,
        });
        from_value(why).unwrap()
    }

    #[test]
    fn only_a_host_that_does_not_answer_gets_other_words_as_a_suspect_or_in_an_update() {
        assert_eq!(doubt(&why("silent", false)), "no sign of life");
        let late = why("did-not-return", false);
        assert_eq!(new_reason(&late), "not back in time, and its host does not answer");
        for other in [why("silent", true), why("did-not-return", true), why("missing", false)] {
            assert_eq!(doubt(&other), reason(&other));
            assert_eq!(new_reason(&other), reason(&other));
        }
    }

    /// Goal: a time that has passed is short at every size.
    #[test]
    fn ages_are_short() {
        let ages = [0.04, 6.4, 90.0, 360.0, 7_300.0, 259_200.0].map(coarse);
        assert_eq!(ages, ["40 ms", "6 s", "90 s", "6 min", "2 h", "3 days"]);
    }

    /// Goal: a time has a date only if that is needed, and a broken one is shown as it is.
    #[test]
    fn old_times_have_a_date() {
        let time = "2026-12-17T06:02:44.366Z";
        assert_eq!(super::time(time, 9.0).len(), "06:02:44".len());
        assert_eq!(exact_time(time, 9.0).len(), "06:02:44.3".len());
        assert!(super::time(time, 1e6).starts_with("Dec 1"));
        assert_eq!(super::time("soon", 9.0), "soon");
        assert_eq!(later(time, -0.366), "2026-12-17T06:02:44.000Z");
    }
}
