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
