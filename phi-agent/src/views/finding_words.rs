//! A finding in words: its heading, its evidence, and what to do.

use phi_node::findings::{Direction, Finding, Kind, Subject};

pub(super) const fn title(it: &Finding) -> &'static str {
    let is_two = matches!(it.subject, Subject::Pair(..) | Subject::Link(_));
    match it.kind {
        Kind::Lost => "IS LOST",
        Kind::Stalling => "STALLS",
        Kind::Flapping => "FLAPS",
        Kind::Lossy if is_two => "LOSE PACKETS",
        Kind::Lossy => "LOSES PACKETS",
        Kind::Cut if is_two => "CANNOT REACH EACH OTHER",
        Kind::Cut => "IS PARTLY CUT",
        Kind::Slow if is_two => "HAVE A SLOW LINK",
        Kind::Slow => "IS SLOW",
    }
}

pub(super) fn what(it: &Finding) -> String {
    let (bad, of) = it.share;
    let share = if bad == of { format!("all {of}") } else { format!("{bad} of {of}") };
    let is_one = matches!(it.subject, Subject::Host(_) | Subject::Service(..));
    let who = if is_one { "it".to_owned() } else { format!("each of {bad} hosts") };
    let links = match it.subject {
        Subject::Link(_) => String::new(),
        _ if it.is_probed => format!(", on {share} probed links"),
        Subject::Network
        | Subject::Label(..)
        | Subject::Pair(..)
        | Subject::Host(_)
        | Subject::Service(..) => {
            format!(", on {share} watched links")
        }
    };
    let seconds = f64::from(it.amount) / 1e3;
    match it.kind {
        Kind::Lost => format!("{share} members with this label are down"),
        Kind::Stalling => {
            format!("the agent on {who} stands still for up to {seconds:.1} s, again and again")
        }
        Kind::Flapping => format!("{who} has failed {} times in ten minutes", it.amount),
        Kind::Lossy => format!("{} % of {} is lost{links}", it.amount.div_ceil(10), traffic(it)),
        Kind::Cut => format!("{} does not arrive{links}; {}", traffic(it), others(it)),
        Kind::Slow => format!("a round trip takes {seconds:.1} s{links}"),
    }
}

/// Describes the packets that the fault hits.
fn traffic(it: &Finding) -> String {
    let ends = match &it.subject {
        Subject::Network => return "the traffic".to_owned(),
        Subject::Pair(key, values) => Some(values.clone().map(|value| format!("{key}={value}"))),
        Subject::Link(ends) => Some(ends.clone().map(|end| end.name.to_string())),
        Subject::Label(..) | Subject::Host(_) | Subject::Service(..) => None,
    };
    match (ends, it.direction) {
        (Some([from, to]), Some(Direction::Out)) | (Some([to, from]), Some(Direction::In)) => {
            format!("the traffic from {from} to {to}")
        }
        (Some(_), Some(Direction::Both) | None) => "the traffic between them".to_owned(),
        (None, Some(Direction::Out)) => "what it sends".to_owned(),
        (None, Some(Direction::In)) => "what it should receive".to_owned(),
        (None, Some(Direction::Both) | None) => "its traffic".to_owned(),
    }
}

/// Says why the members behind a cut are not down.
fn others(it: &Finding) -> String {
    match (&it.subject, it.bridges.as_slice()) {
        (Subject::Pair(key, _), [only]) => format!("{key}={only} reaches both"),
        (Subject::Pair(..) | Subject::Link(_), _) => "others reach both".to_owned(),
        _ => "other links work".to_owned(),
    }
}

pub(super) fn advice(it: &Finding) -> String {
    let text = match (it.kind, &it.subject) {
        (_, Subject::Service(host, _)) => {
            return format!("read its log on {}: it starts, but fails again", host.name);
        }
        (Kind::Lost, _) => {
            "check what they share: power, switch, uplink, or the status page of the provider"
        }
        (Kind::Stalling, _) => {
            "look for swapping, a limit on processor time, or a busy hypervisor: vmstat 1"
        }
        (Kind::Flapping, Subject::Host(_)) => {
            "check its cable and switch port, and whether its agent crashes: journalctl -u phi"
        }
        (Kind::Cut, Subject::Host(_) | Subject::Link(_)) => {
            "check routes and firewall rules; if ping works, let the agents' UDP port pass"
        }
        (Kind::Cut, _) => "check the routes, tunnels and firewall rules on the way",
        (Kind::Lossy, Subject::Network) => {
            "look for congestion in the core; if this loss is usual here, raise `normal-loss`"
        }
        (Kind::Lossy, Subject::Host(_)) => "check its cable, interface and switch port",
        (Kind::Slow, Subject::Host(_)) => {
            "look for a full queue on its interface, or a saturated link"
        }
        (_, Subject::Label(..) | Subject::Network) => {
            "check the switches and uplinks that they share"
        }
        (_, Subject::Pair(..) | Subject::Link(_)) => {
            "look for congestion or a bad hop between them: mtr"
        }
    };
    text.to_owned()
}
