//! A finding in words: its heading, its evidence, and what to do.

use phi_node::internal::findings::{Direction, Finding, Hint, Kind, Subject, is_place};

pub(super) fn title(it: &Finding) -> &'static str {
    let is_several = matches!(it.subject, Subject::Pair(..) | Subject::Link(_) | Subject::Among(_));
    match it.kind {
        Kind::Lost => "IS LOST",
        Kind::Stalling => "STALLS",
        Kind::Flapping => "FLAPS",
        Kind::Lossy if is_several => "LOSE PACKETS",
        Kind::Lossy => "LOSES PACKETS",
        Kind::Cut | Kind::Slow if matches!(it.subject, Subject::Among(_)) => {
            if it.kind == Kind::Cut { "HAVE CUT LINKS" } else { "HAVE SLOW LINKS" }
        }
        Kind::Cut if is_several || it.direction == Some(Direction::Within) => {
            "CANNOT REACH EACH OTHER"
        }
        Kind::Cut => "IS PARTLY CUT",
        Kind::Slow if is_several => "HAVE A SLOW LINK",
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
        Subject::Among(_) => format!(", on {bad} links; no host or group stands out as the cause"),
        Subject::Network
        | Subject::Label(..)
        | Subject::Pair(..)
        | Subject::Host(_)
        | Subject::Service(..) => {
            format!(", on {share} {} links", if it.is_probed { "probed" } else { "watched" })
        }
    };
    let (amount, seconds) = (it.amount, f64::from(it.amount) / 1e3);
    match it.kind {
        Kind::Lost => format!("{share} members with this label fell silent together"),
        Kind::Stalling => {
            format!("the agent on {who} stalls repeatedly, for up to {seconds:.1} s")
        }
        Kind::Flapping if it.hint == Some(Hint::IsOwn) => {
            format!("this host has lost contact with the majority {amount} times in ten minutes")
        }
        Kind::Flapping if matches!(it.subject, Subject::Service(..)) => {
            format!("{who} went down {amount} times in ten minutes")
        }
        Kind::Flapping => format!("{who} went down or fell silent {amount} times in ten minutes"),
        Kind::Lossy => format!("{} % of {} is lost{links}", percent(amount), traffic(it)),
        Kind::Cut => format!("{} does not arrive{links}{}", traffic(it), others(it)),
        Kind::Slow if it.direction == Some(Direction::Within) => {
            format!("a round trip among its members takes {seconds:.1} s{links}")
        }
        Kind::Slow => format!("a round trip takes {seconds:.1} s{links}"),
    }
}

/// Converts thousandths. Light loss keeps its decimal, so that 1.1 % is not shown as 2 %.
fn percent(amount: u32) -> String {
    if amount < 30 {
        (f64::from(amount) / 10.0).to_string()
    } else {
        amount.div_ceil(10).to_string()
    }
}

/// Describes the packets that the fault hits.
fn traffic(it: &Finding) -> String {
    let ends = match &it.subject {
        Subject::Network => return "the traffic".to_owned(),
        Subject::Among(_) => return "the traffic among them".to_owned(),
        Subject::Pair(key, values) => Some(values.clone().map(|value| format!("{key}={value}"))),
        Subject::Link(ends) => Some(ends.clone().map(|end| end.name.to_string())),
        Subject::Label(..) | Subject::Host(_) | Subject::Service(..) => None,
    };
    match (ends, it.direction) {
        (Some([from, to]), Some(Direction::Out)) | (Some([to, from]), Some(Direction::In)) => {
            format!("the traffic from {from} to {to}")
        }
        (Some(_), _) => "the traffic between them".to_owned(),
        (None, Some(Direction::Out)) => "what it sends".to_owned(),
        (None, Some(Direction::In)) => "what it should receive".to_owned(),
        (None, Some(Direction::Within)) => "the traffic among its members".to_owned(),
        (None, Some(Direction::Both) | None) => "its traffic".to_owned(),
    }
}

/// Says why the members behind a cut are not down.
fn others(it: &Finding) -> String {
    match (&it.subject, it.bridges.as_slice()) {
        (Subject::Pair(key, _), [only]) => format!("; {key}={only} reaches both"),
        (Subject::Pair(..) | Subject::Link(_), _) => "; others reach both".to_owned(),
        (Subject::Among(_), _) => String::new(),
        _ if it.direction == Some(Direction::Within) => "; they reach the others".to_owned(),
        _ => "; other links work".to_owned(),
    }
}

/// Returns whether a full receive buffer of this agent could cause the finding.
pub(crate) fn is_own_inbound_loss(it: &Finding) -> bool {
    (it.kind, &it.hint) == (Kind::Lossy, &Some(Hint::IsOwn)) && it.direction != Some(Direction::Out)
}

/// Returns the advice for such a finding. The count is that since the start, so it may be old.
pub(super) fn advice_for_drops(count: u64) -> String {
    format!(
        "the agent's receive buffer was full, and the kernel has dropped {count} datagrams: while \
         that number grows, look for a flood or a starved agent, or raise net.core.rmem_max"
    )
}

pub(super) fn advice(it: &Finding) -> String {
    // Hosts in one place share hardware. Hosts with another label share software and settings.
    let has_place = matches!(&it.subject, Subject::Label(key, _) if is_place(key));
    let text = match (it.kind, &it.subject, &it.hint) {
        (_, Subject::Service(host, _), _) => {
            return format!("read its log on {}: it recovers, but goes down again", host.name);
        }
        (Kind::Stalling, ..) => "look for swapping, a CPU limit, or a busy hypervisor: vmstat 1",
        (_, _, Some(Hint::SharesAddress(other))) => {
            return format!("{other} has the same address: give each host its own");
        }
        (_, _, Some(Hint::Stalls)) => {
            "it seems to stall: look for swapping, a CPU limit, or a busy hypervisor: vmstat 1"
        }
        (Kind::Flapping, _, Some(Hint::IsOwn)) => {
            "run `phi` on a host elsewhere: it shows whether this host or its whole zone drops out"
        }
        (Kind::Lost, ..) if has_place => {
            "check what they share: power, switch, uplink, or the status page of the provider"
        }
        (Kind::Flapping, Subject::Host(_), _) => {
            "check whether it stalls or crashes (journalctl -u phi), then its cable and switch \
             port, and whether the other hosts reach it directly"
        }
        (Kind::Cut, Subject::Host(_) | Subject::Link(_), _) => {
            "check routes and firewall rules; if ping works, allow the agents' UDP port"
        }
        (Kind::Cut, ..) => "check the routes, tunnels and firewall rules on the way",
        (Kind::Lossy, Subject::Network, _) => {
            "look for congestion in the core; if this loss is usual here, raise `normal-loss`"
        }
        // Only its own agent knows whether the kernel has dropped what the cable delivered.
        (Kind::Lossy, Subject::Host(_), None) if it.direction == Some(Direction::In) => {
            "check its cable, interface and switch port; `phi` there also checks its receive buffer"
        }
        (Kind::Lossy, Subject::Host(_), _) => "check its cable, interface and switch port",
        (Kind::Slow, Subject::Host(_), _) => {
            "look for a full queue on its interface, or a saturated link"
        }
        (_, Subject::Label(..), _) if !has_place => {
            "check what these hosts have in common: a recent rollout, their settings, their load"
        }
        (_, Subject::Label(..) | Subject::Network, _) => {
            "check the switches and uplinks that they share"
        }
        (_, Subject::Among(_), _) => "measure the links between these hosts one by one: mtr",
        (_, Subject::Pair(..) | Subject::Link(_) | Subject::Host(_), _) => {
            "look for congestion or a bad hop between them: mtr"
        }
    };
    text.to_owned()
}
