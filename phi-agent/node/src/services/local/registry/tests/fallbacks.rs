//! Which services a floor may list.

use super::*;

impl Host {
    #[track_caller]
    fn is_fallback(&mut self, expected: bool) -> &mut Self {
        assert_eq!(self.services()[0].is_fallback, expected, "{:?}", self.services());
        self
    }

    pub(super) fn start_in_boot(&mut self, last: u32, current: u32) -> &mut Self {
        self.registry.boot = Some(BootId(last));
        let file = Saved::encode_all(&self.registry.save(self.calendar())).unwrap();
        let saved: Vec<Saved> = serde_json::from_slice(&file).unwrap();
        let restored = saved.iter().map(|service| service.in_boot(Some(BootId(current))));
        self.registry = Registry::restore(restored.collect(), self.calendar());
        self
    }

    fn answers(&mut self, result: &CheckResult) -> &mut Self {
        self.result = Some(result.clone());
        self.wait(2)
    }
}

#[test]
fn a_failed_health_check_is_a_fallback_after_a_pass_and_while_the_port_accepts() {
    for failure in [CheckResult::Failed("503".into()), CheckResult::TimedOut] {
        let (mut host, all) = (Host::default(), [declared(1, None)]);
        host.port(true).declare(&all).answers(&failure).is_fallback(false);
        host.answers(&CheckResult::Passed).is_fallback(false);
        host.answers(&failure).is_fallback(true).wait(99).is_fallback(true);
        host.reboot(1).is_fallback(true).declare(&all).is_fallback(true).wait(9).is_fallback(true);
        host.port(false).answers(&CheckResult::Failed("refused".into())).is_fallback(false);
        host.port(true)
            .answers(&failure)
            .is_fallback(false)
            .reboot(1)
            .declare(&all)
            .is_fallback(false);
        host.port(true).wait(2).is_fallback(false);
        host.answers(&CheckResult::Passed).answers(&failure).is_fallback(true);
        host.start_in_boot(1, 1).declare(&all).wait(2).is_fallback(true);
        host.start_in_boot(1, 2).is_fallback(false).declare(&all).wait(2).is_fallback(false);
    }
}

#[test]
fn a_failed_check_command_is_a_fallback_after_a_pass_and_while_the_port_accepts() {
    let [alive, failing, ended] =
        [Alive, CheckFailed, Ended].map(|word| Beat { port: Some(PORT), ..reported(1, word) });
    let mut host = Host::default();
    host.port(true).repeat(&failing, 3).is_fallback(false).repeat(&alive, 3).is_fallback(false);
    host.beat(failing.clone()).is_fallback(true).repeat(&failing, 99).is_fallback(true);
    host.reboot(1).is_fallback(true).repeat(&failing, 20).is_fallback(true);
    host.maintain(5).is_fallback(false).repeat(&failing, 7).is_fallback(true);
    host.port(false).repeat(&failing, 2).is_fallback(false).repeat(&failing, 99);
    host.port(true).repeat(&failing, 9).is_fallback(false);
    host.repeat(&alive, 2).beat(failing.clone()).is_fallback(true);
    // The connect follows the report at once.
    host.repeat(&alive, 2).port(false).beat(failing.clone()).wait(0).is_fallback(false);
    host.port(true).repeat(&ended, 2).repeat(&failing, 3).is_fallback(false);
}

#[test]
fn no_other_fault_is_a_fallback() {
    let with_port = [Killed, Exited, Failed, Silent, Starting].map(|word| (word, Some(PORT)));
    for (word, port) in with_port.into_iter().chain([(CheckFailed, None)]) {
        let mut host = Host::default();
        host.port(true).repeat(&Beat { port, ..reported(1, Alive) }, 3);
        host.repeat(&Beat { port, ..reported(1, word) }, 9).is_fallback(false);
    }
}

#[test]
fn a_service_may_still_be_up_after_a_restart_of_its_agent_but_not_after_a_reboot() {
    for (boot, was_up) in [(1, true), (2, false)] {
        let mut host = Host::default();
        host.beat(own("a", 1, Alive)).start_in_boot(1, boot);
        assert_eq!(host.services()[0].was_up, was_up);
    }
}

#[test]
fn a_server_that_has_served_stays_a_fallback_under_a_new_check_of_the_same_port() {
    let failure = CheckResult::Misfit("404".into());
    let mistyped = [Declared { limit: Duration::from_secs(9), ..declared(1, None) }];
    for (fails_before, restarts) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut host = Host::default();
        host.port(true).declare(&[declared(1, None)]).answers(&CheckResult::Passed);
        if fails_before {
            host.answers(&failure);
        }
        if restarts {
            host.start_in_boot(1, 1);
        }
        host.declare(&mistyped).is_fallback(fails_before).answers(&failure).is_fallback(true);
        host.wait(60).is(CheckFailed, false);
        host.start_in_boot(1, 1).declare(&mistyped).wait(2).is_fallback(true);
        host.port(false).answers(&CheckResult::Failed("refused".into()));
        host.port(true).declare(&[declared(2, None)]).answers(&failure).is_fallback(false);
    }
}

#[test]
fn a_server_at_a_new_port_or_address_warms_up() {
    let elsewhere = Some(Ipv4Addr::LOCALHOST.into());
    let new_port = Declared { port: NonZeroU16::MAX, ..declared(1, None) };
    for moved in [new_port, Declared { address: elsewhere, ..declared(1, None) }] {
        let mut host = Host::default();
        host.port(true).declare(&[declared(1, None)]).answers(&CheckResult::Passed);
        host.has_proxy = true;
        host.declare(&[moved]).answers(&CheckResult::Failed("503".into())).is_fallback(false);
    }
}

#[test]
fn a_fallback_keeps_its_address_under_a_new_check() {
    let mut host = Host { has_proxy: true, ..Host::default() };
    host.declare(&[declared(1, None)]).answers(&CheckResult::Passed);
    let mistyped = [declared(2, None)];
    host.declare(&mistyped).answers(&CheckResult::Failed("404".into()));
    assert_eq!(host.is_fallback(true).services()[0].listen_address, ListenAddress::Loopback);
    host.start_in_boot(1, 1).declare(&mistyped).wait(2);
    assert_eq!(host.is_fallback(true).services()[0].listen_address, ListenAddress::Loopback);
}

#[test]
fn a_server_that_moves_from_phi_beat_into_the_settings_has_served() {
    for (word, has_served) in [(Alive, true), (Starting, false)] {
        let mut host = Host::default();
        host.port(true).repeat(&Beat { port: Some(PORT), ..reported(1, word) }, 3);
        host.declare(&[declared(1, None)]).answers(&CheckResult::Failed("404".into()));
        host.is_fallback(has_served);
    }
}
