//! Tests on a model of a host with listeners, proxies, NAT rules and a firewall.

use super::*;
use crate::services::local::plan::{Choice, ConnectProbe, Plan};

const MEMBER: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const SECOND: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 2));
const BRIDGE: IpAddr = IpAddr::V4(Ipv4Addr::new(172, 17, 0, 1));
const GLOBAL_6: IpAddr = IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1));
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const LOOPBACK_6: IpAddr = IpAddr::V6(Ipv6Addr::LOCALHOST);
const HOST_NAME: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 1, 1));
const ANY: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);
const ANY_6: IpAddr = IpAddr::V6(Ipv6Addr::UNSPECIFIED);

/// How the server gets its clients.
#[derive(Clone, Copy, Debug)]
enum Setup {
    /// It listens at these addresses.
    Plain(&'static [IpAddr]),
    /// A NAT rule leads from this address to its container.
    Nat(IpAddr),
    /// The same, and proxies listen at these addresses while the container runs.
    Docker(IpAddr, &'static [IpAddr]),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Life {
    Off,
    OnlyContainer,
    Serves,
}

#[derive(Debug)]
struct Host {
    setup: Setup,
    life: Life,
    /// The addresses of other servers at the same port.
    others: Vec<IpAddr>,
    /// What a firewall does at all addresses but loopback.
    firewall: Option<ConnectProbe>,
    all: Vec<IpAddr>,
    is_alone: bool,
    known: Whereabouts,
    freedom: Freedom,
    now: Timestamp,
}

fn matches(bound: IpAddr, ip: IpAddr) -> bool {
    bound == ip || bound == if ip.is_ipv4() { ANY } else { ANY_6 }
}

impl Host {
    fn new(setup: Setup) -> Self {
        Self {
            setup,
            life: Life::Serves,
            others: Vec::new(),
            firewall: None,
            all: vec![LOOPBACK, LOOPBACK_6, BRIDGE, MEMBER, SECOND, GLOBAL_6],
            is_alone: false,
            known: Whereabouts::default(),
            freedom: Freedom::FollowsMoves,
            now: Timestamp::ORIGIN,
        }
    }

    fn own_sockets(&self) -> &[IpAddr] {
        match (self.setup, self.life) {
            (Setup::Plain(bound), Life::Serves)
            | (Setup::Docker(_, bound), Life::Serves | Life::OnlyContainer) => bound,
            _ => &[],
        }
    }

    fn is_translated(&self, ip: IpAddr) -> bool {
        let (Setup::Nat(from) | Setup::Docker(from, _)) = self.setup else { return false };
        self.life != Life::Off && matches(from, ip) && !ip.is_loopback()
    }

    fn leads_to_service(&self, ip: IpAddr) -> bool {
        self.is_translated(ip) || self.own_sockets().iter().any(|bound| matches(*bound, ip))
    }

    fn probe(&self, ip: IpAddr) -> ConnectProbe {
        match &self.firewall {
            Some(answer) if !ip.is_loopback() => answer.clone(),
            _ if self.is_translated(ip) && self.life != Life::Serves => ConnectProbe::Refused,
            _ if self.leads_to_service(ip) || self.others.contains(&ip) => ConnectProbe::Accepted,
            _ => ConnectProbe::Refused,
        }
    }

    fn serves_client_at(&self, ip: IpAddr) -> bool {
        let exists = ip.is_loopback() || self.all.contains(&ip);
        exists
            && self.life == Life::Serves
            && self.leads_to_service(ip)
            && self.probe(ip) == ConnectProbe::Accepted
    }

    fn addresses(&self) -> HostAddresses {
        let has_route = !self.is_alone && self.all.contains(&MEMBER);
        let agent = has_route.then_some(AgentAddress { ip: MEMBER, is_translated: false });
        HostAddresses { agent, all: self.all.clone(), error: None }
    }

    fn plan(&self) -> Result<Plan, String> {
        let listeners = Listeners([self.own_sockets(), &self.others].concat());
        self.known.search(self.freedom, self.now).plan(&self.addresses(), &listeners)
    }

    fn check(&mut self, life: Life) -> Choice {
        self.life = life;
        self.now = self.now + Duration::from_secs(7);
        let plan = self.plan();
        self.known.on_agent(self.addresses().agent);
        plan.map_or_else(Choice::OwnError, |plan| {
            let probes: Vec<_> = plan.addresses().map(|ip| self.probe(ip)).collect();
            let choice = plan.choose(&probes, false);
            if let Choice::At(at) = choice {
                self.known.on_pass(&plan.sighting(at, &probes), self.now);
            }
            choice
        })
    }

    fn published(&self) -> IpAddr {
        match self.known.listen_address(self.freedom) {
            ListenAddress::Member => MEMBER,
            ListenAddress::Loopback => self.known.home.unwrap(),
            ListenAddress::Elsewhere(ip) => ip.unwrap(),
        }
    }

    /// Draws a host, and returns it with the address that clients should get. It has none of the
    /// documented limits, such as a proxy that is the only way in.
    fn draw(rng: &mut fastrand::Rng) -> (Self, IpAddr) {
        let setups = [
            (Setup::Plain(&[ANY]), MEMBER),
            (Setup::Plain(&[ANY, ANY_6]), MEMBER),
            (Setup::Plain(&[ANY_6]), GLOBAL_6),
            (Setup::Plain(&[MEMBER]), MEMBER),
            (Setup::Plain(&[LOOPBACK, SECOND]), SECOND),
            (Setup::Plain(&[LOOPBACK]), LOOPBACK),
            (Setup::Plain(&[HOST_NAME]), HOST_NAME),
            (Setup::Nat(ANY), MEMBER),
            (Setup::Nat(SECOND), SECOND),
            (Setup::Docker(ANY, &[ANY]), MEMBER),
            (Setup::Docker(ANY, &[ANY, ANY_6]), MEMBER),
            (Setup::Docker(MEMBER, &[MEMBER]), MEMBER),
            (Setup::Docker(SECOND, &[SECOND]), SECOND),
        ];
        let (setup, mut right) = rng.choice(setups).unwrap();
        let mut host = Self::new(setup);
        host.all.retain(|ip| [MEMBER, LOOPBACK, right].contains(ip) || rng.u8(..4) > 0);
        rng.shuffle(&mut host.all);
        host.freedom = rng.choice([Freedom::FollowsMoves, Freedom::Stays]).unwrap();
        if matches!(setup, Setup::Plain(_)) && host.leads_to_service(LOOPBACK) && rng.bool() {
            host.firewall = rng.choice([ConnectProbe::Pending, ConnectProbe::Prohibited]);
            right = LOOPBACK;
        }
        (host, right)
    }
}

#[test]
fn a_service_is_up_exactly_if_a_client_gets_through_at_the_published_address() {
    for seed in 0..2_000 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let (mut host, right) = Host::draw(&mut rng);
        let (all, alone_for) = (host.all.clone(), rng.usize(..4));
        let mut has_passed = false;
        for step in 0..40 {
            host.life = rng.choice([Life::Off, Life::OnlyContainer, Life::Serves]).unwrap();
            host.is_alone = step < alone_for;
            host.all.clone_from(&all);
            match rng.u8(..8) {
                0 => host.known = host.known.to_save(),
                1 if has_passed => host.all.retain(|ip| *ip != MEMBER),
                // Other servers start next to the service, at addresses that are no better.
                2 if has_passed && host.life == Life::Serves => {
                    let others = [SECOND, BRIDGE, GLOBAL_6, LOOPBACK, LOOPBACK_6].into_iter();
                    let others = others.filter(|ip| ip.is_loopback() || !right.is_loopback());
                    host.others =
                        others.filter(|ip| !host.leads_to_service(*ip) && rng.bool()).collect();
                }
                _ => {}
            }
            let is_up = matches!(host.check(host.life), Choice::At(_));
            assert_eq!(is_up, host.serves_client_at(right), "seed {seed}: {host:?}");
            assert_eq!(is_up, host.serves_client_at(host.published()), "seed {seed}: {host:?}");
            has_passed |= is_up && !host.is_alone;
            assert!(!has_passed || host.published() == right, "seed {seed}: {host:?}");
        }
    }
}

#[test]
fn a_proxy_that_an_older_agent_has_saved_gives_way() {
    for home in [GLOBAL_6, LOOPBACK] {
        let mut host = Host::new(Setup::Docker(ANY, &[ANY, ANY_6]));
        let saved = serde_json::json!({ "home": home, "refused": [MEMBER], "chosen_for": MEMBER });
        host.known = serde_json::from_value(saved).unwrap();
        assert_eq!(host.check(Life::OnlyContainer), Choice::AllRefuse);
        assert_eq!(host.check(Life::Serves), Choice::At(MEMBER));
    }
}

#[test]
fn a_listener_at_the_members_address_takes_over_unless_the_check_has_secrets() {
    for (freedom, expected) in [(Freedom::FollowsMoves, MEMBER), (Freedom::Stays, SECOND)] {
        let mut host = Host { freedom, ..Host::new(Setup::Plain(&[SECOND])) };
        host.check(Life::Serves);
        host.others.push(MEMBER);
        assert_eq!(host.check(Life::Serves), Choice::At(expected));
    }
}

#[test]
fn a_firewall_that_drops_delays_neither_the_page_nor_the_death_of_a_loopback_service() {
    let mut host =
        Host { firewall: Some(ConnectProbe::Pending), ..Host::new(Setup::Plain(&[LOOPBACK])) };
    for (life, expected) in [(Life::Serves, Choice::At(LOOPBACK)), (Life::Off, Choice::AllRefuse)] {
        host.life = life;
        assert!(host.plan().unwrap().patience(Duration::from_secs(5)) < Duration::from_millis(100));
        assert_eq!(host.check(life), expected);
    }
}

#[test]
fn a_firewall_after_a_pass_at_the_members_address_is_an_outage() {
    let mut host = Host::new(Setup::Plain(&[ANY]));
    host.check(Life::Serves);
    host.firewall = Some(ConnectProbe::Prohibited);
    assert_eq!(host.check(Life::Serves), Choice::AllRefuse);
    assert_eq!(host.plan().unwrap().alternative, None);
}

#[test]
fn where_two_setups_look_alike_the_other_address_is_named() {
    let mut host =
        Host { firewall: Some(ConnectProbe::Refused), ..Host::new(Setup::Plain(&[ANY])) };
    assert_eq!(host.check(Life::Serves), Choice::AllRefuse);
    assert_eq!(host.plan().unwrap().alternative, Some(LOOPBACK));

    host.firewall = None;
    host.check(Life::Serves);
    host.setup = Setup::Plain(&[SECOND]);
    assert_eq!(host.check(Life::Serves), Choice::AllRefuse);
    assert_eq!(host.plan().unwrap().alternative, Some(SECOND));
}

#[test]
fn a_server_next_to_the_service_does_not_stand_in_when_its_address_is_lost() {
    let mut host = Host { others: vec![GLOBAL_6], ..Host::new(Setup::Plain(&[SECOND])) };
    host.check(Life::Serves);
    host.all.retain(|ip| *ip != SECOND);
    assert_eq!(host.check(Life::Serves), Choice::AllRefuse);
}
