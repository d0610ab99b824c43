//! Servers come and go at the addresses of a host. Which one does a check ask, if the kernel lists
//! no listeners?

use super::super::plan::{Choice, ConnectProbe};
use super::*;

const MEMBER: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const SECOND: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 2));
const THIRD: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 3));
const GATEWAY: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1));
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const ALL: [IpAddr; 4] = [LOOPBACK, THIRD, SECOND, MEMBER];

struct Host {
    addresses: HostAddresses,
    known: Whereabouts,
    freedom: Freedom,
    now: Timestamp,
    connects: usize,
}

#[expect(clippy::unnecessary_wraps, reason = "the tests read better")]
const fn agent(ip: IpAddr) -> Option<AgentAddress> {
    Some(AgentAddress { ip, is_translated: false })
}

impl Host {
    fn new(freedom: Freedom) -> Self {
        let addresses = HostAddresses { agent: agent(MEMBER), all: ALL.into(), error: None };
        Self {
            addresses,
            known: Whereabouts::default(),
            freedom,
            now: Timestamp::ORIGIN,
            connects: 0,
        }
    }

    /// Checks a port that is open at these addresses. Returns where the check has passed.
    fn check(&mut self, open: &[IpAddr]) -> Option<IpAddr> {
        self.now = self.now + Duration::from_secs(1);
        let plan =
            self.known.search(self.freedom, self.now).plan(&self.addresses, &Listeners::default());
        self.known.on_agent(self.addresses.agent);
        let plan = plan.ok()?;
        assert!(plan.addresses().all(|ip| self.addresses.has(ip)), "{plan:?}");
        let probe =
            |ip| if open.contains(&ip) { ConnectProbe::Accepted } else { ConnectProbe::Refused };
        let probes: Vec<_> = plan.addresses().map(probe).collect();
        self.connects = probes.len();
        let Choice::At(at) = plan.choose(&probes, true) else { return None };
        self.known.on_pass(&plan.sighting(at, &probes), self.now);
        Some(at)
    }

    fn restart(&mut self) -> &mut Self {
        let text = serde_json::to_string(&self.known.to_save()).unwrap();
        self.known = serde_json::from_str(&text).unwrap();
        self
    }

    fn listen_address(&self) -> ListenAddress {
        self.known.listen_address(self.freedom)
    }
}

#[test]
fn a_server_on_all_addresses_is_at_the_members_and_needs_one_connect() {
    let mut host = Host::new(Freedom::FollowsMoves);
    assert_eq!([host.check(&ALL), host.check(&ALL)], [Some(MEMBER); 2]);
    assert_eq!((host.listen_address(), host.connects), (ListenAddress::Member, 1));
}

#[test]
fn a_gateway_is_never_asked() {
    for is_translated in [false, true] {
        let mut host = Host::new(Freedom::FollowsMoves);
        host.addresses.agent = Some(AgentAddress { ip: GATEWAY, is_translated });
        assert_eq!(host.check(&[GATEWAY]), None);
    }
    assert_eq!(Host::new(Freedom::Only(GATEWAY)).check(&[GATEWAY, MEMBER]), None);
}

#[test]
fn a_server_on_a_second_address_is_listed_there_unless_the_host_is_translated() {
    let mut host = Host::new(Freedom::FollowsMoves);
    assert_eq!(host.check(&[SECOND, LOOPBACK]), Some(SECOND));
    assert_eq!(host.listen_address(), ListenAddress::Elsewhere(Some(SECOND)));
    // A later server at the member's address is another one.
    assert_eq!([host.check(&[SECOND, MEMBER]), host.check(&[MEMBER])], [Some(SECOND), None]);
    host.addresses.agent = Some(AgentAddress { ip: MEMBER, is_translated: true });
    host.check(&[SECOND]);
    assert_eq!(host.listen_address(), ListenAddress::Elsewhere(None));
}

#[test]
fn loopback_counts_only_until_another_address_has_passed() {
    let mut host = Host::new(Freedom::FollowsMoves);
    assert_eq!(
        (host.check(&[LOOPBACK]), host.listen_address()),
        (Some(LOOPBACK), ListenAddress::Loopback)
    );
    assert_eq!(
        (host.check(&[LOOPBACK, MEMBER]), host.listen_address()),
        (Some(MEMBER), ListenAddress::Member)
    );
    assert_eq!([host.check(&[LOOPBACK]), host.restart().check(&[LOOPBACK])], [None; 2]);
    host.addresses.all.retain(|ip| *ip != MEMBER);
    assert_eq!(host.check(&[LOOPBACK]), None);
}

#[test]
fn a_move_is_followed_only_to_an_address_that_refused_and_never_with_secrets() {
    for (freedom, expected) in [(Freedom::FollowsMoves, Some(SECOND)), (Freedom::Stays, None)] {
        let mut host = Host::new(freedom);
        host.check(&[MEMBER, THIRD]);
        assert_eq!(host.restart().check(&[THIRD]), None);
        assert_eq!(host.check(&[THIRD, SECOND]), expected);
    }
    let mut host = Host::new(Freedom::Stays);
    assert_eq!([host.check(&[LOOPBACK]), host.check(&ALL)], [Some(LOOPBACK); 2]);
}

#[test]
fn an_address_whose_server_has_left_becomes_free_within_a_minute() {
    let mut host = Host::new(Freedom::FollowsMoves);
    host.check(&[MEMBER, THIRD]);
    (0..60).for_each(|_| _ = host.check(&[MEMBER]));
    assert_eq!(host.check(&[THIRD]), Some(THIRD));
}

#[test]
fn a_server_on_all_addresses_follows_the_agents_address() {
    for freedom in [Freedom::FollowsMoves, Freedom::Stays] {
        let mut host = Host::new(freedom);
        host.addresses.agent = None;
        assert_eq!(host.check(&ALL), Some(THIRD));
        host.addresses.agent = agent(MEMBER);
        assert_eq!(
            (host.check(&ALL), host.listen_address()),
            (Some(MEMBER), ListenAddress::Member)
        );
        host.restart().addresses.agent = None;
        assert_eq!(
            (host.check(&ALL), host.listen_address()),
            (Some(MEMBER), ListenAddress::Member)
        );
        host.addresses.all.retain(|ip| *ip != MEMBER);
        host.check(&ALL);
        host.addresses.agent = agent(SECOND);
        assert_eq!(
            (host.check(&ALL), host.listen_address()),
            (Some(SECOND), ListenAddress::Member)
        );
    }
}

#[test]
fn a_named_address_is_the_only_one() {
    let mut host = Host::new(Freedom::Only(SECOND));
    assert_eq!(host.listen_address(), ListenAddress::Elsewhere(Some(SECOND)));
    assert_eq!([host.check(&ALL), host.check(&[MEMBER, LOOPBACK])], [Some(SECOND), None]);
}

/// Whatever else listens, and whenever the agent restarts, a dead server never passes.
#[test]
fn servers_that_ran_next_to_the_service_never_stand_in_for_it() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..500 {
        let mut host = Host::new([Freedom::FollowsMoves, Freedom::Stays][rng.usize(..2)]);
        rng.shuffle(&mut host.addresses.all);
        let own = [MEMBER, SECOND, THIRD][rng.usize(..3)];
        assert_eq!(host.check(&[own]), Some(own));
        let mut others = Vec::new();
        for _ in 0..rng.usize(1..100) {
            others = ALL.into_iter().filter(|ip| *ip != own && rng.bool()).collect();
            if rng.u8(..9) == 0 {
                host.restart();
            }
            assert_eq!(host.check(&[&others[..], &[own]].concat()), Some(own));
        }
        assert_eq!(host.check(&others), None);
    }
}
