//! The connects of one check, which run side by side, and which address their answers choose.

use std::net::IpAddr;
use std::time::Duration;

/// The own host answers a connect within this time, unless a firewall or a full queue drops it.
const ANSWER_WITHIN: Duration = Duration::from_millis(50);

/// Where one check connects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Plan {
    /// Where the service may listen, the best address first.
    pub(super) candidates: Vec<IpAddr>,
    expectation: Expectation,
    /// The addresses that are tried only to learn whether another server has the port there.
    pub(super) observed: Vec<IpAddr>,
    /// The addresses at which the kernel has a listener.
    pub(super) listening: Vec<IpAddr>,
    /// One of those that does not count, but that `address` in the settings could choose.
    pub(crate) alternative: Option<IpAddr>,
    /// Whether all addresses of the host are tried.
    pub(super) is_survey: bool,
}

/// The candidate at which the service should be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Expectation {
    #[default]
    Anywhere,
    /// It has passed there. Only a refusal lets a later candidate count: it may have moved.
    Home(IpAddr),
    /// A socket listens there. Only a firewall lets a later candidate count. A refusal comes from
    /// the target of a NAT rule, and that socket is then a proxy, which accepts in any case.
    Listener(IpAddr),
}

/// How a connect to one address has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ConnectProbe {
    /// It has not: a firewall drops it, or the server's queue is full.
    Pending,
    Accepted,
    Refused,
    /// A firewall or a route has rejected it, and not in the way of a closed port.
    Prohibited,
    /// The agent could not try, for example without a free file descriptor.
    OwnError(String),
}

/// What the answers so far mean.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Choice {
    At(IpAddr),
    Wait,
    AllRefuse,
    OwnError(String),
}

/// Where a service was found, and what the other addresses did at that time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sighting {
    pub(crate) at: IpAddr,
    /// The addresses that accepted, or had a listener.
    pub(super) taken: Vec<IpAddr>,
    pub(super) refused: Vec<IpAddr>,
    pub(super) is_survey: bool,
}

impl Plan {
    pub(crate) fn only(home: IpAddr) -> Self {
        Self { candidates: vec![home], expectation: Expectation::Home(home), ..Self::default() }
    }

    pub(crate) fn any_of(candidates: Vec<IpAddr>) -> Self {
        Self { candidates, is_survey: true, ..Self::default() }
    }

    /// Returns a plan whose `fallbacks` count only if a firewall blocks the address `ip`.
    pub(super) fn unless_blocked(ip: IpAddr, fallbacks: impl Iterator<Item = IpAddr>) -> Self {
        let candidates = std::iter::once(ip).chain(fallbacks).collect();
        Self { candidates, expectation: Expectation::Listener(ip), ..Self::default() }
    }

    /// Returns where the service should be, if that is known.
    pub(crate) const fn expected(&self) -> Option<IpAddr> {
        match self.expectation {
            Expectation::Anywhere => None,
            Expectation::Home(ip) | Expectation::Listener(ip) => Some(ip),
        }
    }

    /// Returns how long a silent candidate holds up the others, in a check with this `limit`.
    pub(crate) fn patience(&self, limit: Duration) -> Duration {
        // Only a blind search must allow for a server whose queue is full for a moment.
        let is_blind = self.expected().is_none() && self.listening.is_empty();
        if is_blind { limit / 2 } else { ANSWER_WITHIN.min(limit / 2) }
    }

    /// Returns all addresses to connect to. The other methods take the answers in this order.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.candidates.iter().chain(&self.observed).copied()
    }

    /// Chooses the best candidate that accepts. While the check `is_patient`, it waits for a better
    /// one that is silent.
    pub(crate) fn choose(&self, probes: &[ConnectProbe], is_patient: bool) -> Choice {
        debug_assert_eq!(probes.len(), self.addresses().count());
        let mut otherwise = Choice::AllRefuse;
        for (ip, probe) in self.candidates.iter().zip(probes) {
            let is_home = self.expectation == Expectation::Home(*ip);
            match probe {
                ConnectProbe::Accepted => return Choice::At(*ip),
                ConnectProbe::Pending if is_patient || is_home => return Choice::Wait,
                // A firewall elsewhere must not delay the news that the service's port is closed.
                ConnectProbe::Pending if matches!(self.expectation, Expectation::Home(_)) => {}
                ConnectProbe::Pending => otherwise = Choice::Wait,
                ConnectProbe::Refused if self.expectation == Expectation::Listener(*ip) => break,
                // The service may be there, so no worse address must be learnt in its place.
                ConnectProbe::OwnError(why) => return Choice::OwnError(why.clone()),
                ConnectProbe::Refused | ConnectProbe::Prohibited => {}
            }
        }
        otherwise
    }

    /// Returns what a check that has passed `at` an address teaches.
    pub(crate) fn sighting(&self, at: IpAddr, probes: &[ConnectProbe]) -> Sighting {
        let mut seen = Sighting {
            at,
            taken: self.listening.clone(),
            refused: Vec::new(),
            is_survey: self.is_survey,
        };
        for (ip, probe) in
            self.addresses().zip(probes).filter(|(ip, _)| !self.listening.contains(ip))
        {
            match probe {
                ConnectProbe::Accepted => seen.taken.push(ip),
                ConnectProbe::Refused | ConnectProbe::Prohibited => seen.refused.push(ip),
                ConnectProbe::Pending | ConnectProbe::OwnError(_) => {}
            }
        }
        seen
    }
}

#[cfg(test)]
mod tests {
    use super::ConnectProbe::{Accepted, Pending, Refused};
    use super::*;

    #[test]
    fn a_silent_address_is_passed_over_in_time_unless_the_service_is_known_to_be_there() {
        let [first, second] = [1, 2].map(|last| IpAddr::from([192, 0, 2, last]));
        let open = Plan::any_of(vec![first, second]);
        let known = Plan { candidates: vec![first, second], ..Plan::only(first) };
        assert_eq!(open.choose(&[Pending, Accepted], true), Choice::Wait);
        assert_eq!(open.choose(&[Pending, Accepted], false), Choice::At(second));
        assert_eq!(open.choose(&[Pending, Refused], false), Choice::Wait);
        assert_eq!(known.choose(&[Pending, Accepted], false), Choice::Wait);
        assert_eq!(known.choose(&[Refused, Accepted], true), Choice::At(second));
        assert_eq!(known.choose(&[Refused, Refused], true), Choice::AllRefuse);
    }
}
