//! When the port of a program under `phi beat` keeps it out of the list.

use super::*;
use crate::services::Listeners;

/// How often the registry looks at its services in a second.
const TICKS_PER_S: u32 = 4;

/// Returns a report of the run `token`.
fn run(token: u32, word: ServiceReason) -> Beat {
    Beat { port: Some(PORT), is_last: word == Ended, ..reported(token, word) }
}

impl Host {
    /// Returns a host whose first run has opened its port, and has ended.
    fn after_first_run() -> Self {
        let mut host = Self::default();
        host.port(true).repeat(&run(1, Alive), 3).port(false).beat(run(1, Ended));
        host
    }

    /// The state never depends on the port.
    #[track_caller]
    fn is_port_closed(&mut self, expected: bool) -> &mut Self {
        assert_eq!(self.services()[0].is_port_closed, expected);
        self.is(Alive, false)
    }

    /// Repeats `beat` while the kernel shows the agent no socket, as with a NAT rule.
    fn repeat_blindly(&mut self, beat: &Beat, ticks: u32) -> &mut Self {
        for _ in 0..ticks {
            self.now = self.now + LOOK;
            self.beat(beat.clone());
            self.registry.judge(self.now);
            let checks = self.registry.take_checks();
            for check in checks.iter().filter(|check| check.trigger.fires(Listeners::default)) {
                let checked = Checked { listeners: Listeners::default(), ..self.answer(check) };
                self.registry.on_checked(&checked, self.now);
                self.checks += 1;
            }
        }
        self
    }
}

#[test]
fn a_running_program_gets_a_connect_each_second_only_while_its_port_is_closed() {
    let alive = run(1, Alive);
    let mut host = Host::default();
    host.port(true).repeat(&alive, 9);
    host.checks = 0;
    assert_eq!(host.repeat(&alive, 300).is_port_closed(false).checks, 0);
    host.port(false).repeat(&alive, 1).is_port_closed(true);
    host.checks = 0;
    assert_eq!(host.repeat(&alive, 35).is_port_closed(true).checks, 35);
    host.port(true).repeat(&alive, 1).is_port_closed(false);
    host.checks = 0;
    assert_eq!(host.repeat(&alive, 300).is_port_closed(false).checks, 0);
}

#[test]
fn a_new_run_is_out_from_its_first_report_until_a_second_after_its_port_opens() {
    for start_s in 0..80 {
        let (mut host, alive) = (Host::after_first_run(), run(2, Alive));
        host.beat(alive.clone()).is_port_closed(true).repeat(&alive, start_s).is_port_closed(true);
        host.port(true).repeat(&alive, 1).is_port_closed(false);
    }
}

#[test]
fn a_new_run_whose_port_is_open_at_once_does_not_wait() {
    Host::after_first_run().port(true).beat(run(2, Alive)).wait(0).is_port_closed(false);
}

#[test]
fn a_port_without_a_visible_socket_is_found_within_a_second() {
    for start_ticks in 0..80 * TICKS_PER_S {
        let (mut host, alive) = (Host::after_first_run(), run(2, Alive));
        host.beat(alive.clone()).repeat_blindly(&alive, start_ticks).is_port_closed(true);
        host.port(true).repeat_blindly(&alive, TICKS_PER_S).is_port_closed(false);
        host.checks = 0;
        assert_eq!(host.repeat_blindly(&alive, 30 * TICKS_PER_S).checks, 0);
    }
}

#[test]
fn a_port_that_has_never_accepted_gets_ever_fewer_connects() {
    let (mut host, alive) = (Host::default(), run(1, Alive));
    assert_eq!(host.repeat(&alive, 29).checks, 29, "it is awaited at first");
    host.repeat(&alive, 31);
    host.checks = 0;
    assert_eq!(host.repeat(&alive, 600).checks, 10);
}

#[test]
fn a_timeout_neither_removes_a_server_nor_lists_one() {
    let (mut host, alive) = (Host::after_first_run(), run(2, Alive));
    host.result = Some(CheckResult::TimedOut);
    host.port(true).repeat(&alive, 30).is_port_closed(true);
    host.result = None;
    host.repeat(&alive, 10).is_port_closed(false);
    // Other sockets make the agent connect again.
    host.result = Some(CheckResult::TimedOut);
    host.port(false).repeat(&alive, 30).is_port_closed(false);
}

#[test]
fn a_first_start_waits_for_its_port() {
    for start_s in 0..29 {
        let (mut host, alive) = (Host::default(), run(1, Alive));
        host.beat(alive.clone()).is_port_closed(true).repeat(&alive, start_s).is_port_closed(true);
        host.port(true).repeat(&alive, 1).is_port_closed(false);
    }
    let other_port = Beat { port: NonZeroU16::new(81), ..run(2, Alive) };
    Host::after_first_run().repeat(&other_port, 5).is_port_closed(true);

    let mut host = Host::default();
    host.repeat(&run(1, Alive), 20).beat(run(1, Ended));
    host.repeat(&run(2, Alive), 20).is_port_closed(true);
}

#[test]
fn a_port_that_never_accepts_is_awaited_once_and_for_at_most_30_seconds() {
    let mut host = Host::default();
    host.repeat(&run(1, Alive), 29).is_port_closed(true);
    host.repeat(&run(1, Alive), 2).is_port_closed(false).beat(run(1, Ended));
    host.beat(run(2, Alive)).is_port_closed(false).beat(run(2, Ended)).reboot(1);
    host.beat(run(3, Alive)).is_port_closed(false);
}

#[test]
fn a_udp_socket_or_a_timeout_ends_the_first_wait() {
    for (has_udp_socket, result) in [(true, None), (false, Some(CheckResult::TimedOut))] {
        let (mut host, alive) = (Host::default(), run(1, Alive));
        host.repeat(&alive, 5).is_port_closed(true);
        (host.has_udp_socket, host.result) = (has_udp_socket, result);
        host.repeat(&alive, 1).is_port_closed(false);
    }
}

/// Method: the port never accepts, and the agent sees no socket. Its next process has the service
/// from its disk, or else from its neighbours.
#[test]
fn a_restart_of_the_agent_begins_no_first_wait() {
    for has_disk in [true, false] {
        let (mut host, alive) = (Host::default(), run(1, Alive));
        let record = host.repeat(&alive, 40).record();
        let disk = if has_disk { host.disk() } else { Vec::new() };
        host.boot_from(disk, 1, 0).remind(&record, 1);
        for _ in 0..40 {
            host.repeat(&alive, 1).is_port_closed(false);
        }
    }
}

#[test]
fn no_pid_holds_a_name_across_a_boot() {
    for (boot, expected) in [(1, Err(ServiceError::Reported)), (2, Ok(()))] {
        let mut host = Host::default();
        host.beat(run(1, Alive)).start_in_boot(1, boot);
        assert_eq!(host.try_beat(run(2, Alive)), expected);
    }
}

#[test]
fn a_single_heartbeat_is_never_held_back() {
    let last = Beat { is_last: true, ..run(2, Alive) };
    Host::after_first_run().beat(daily(last)).wait(30).is_port_closed(false);
}

#[test]
fn a_restart_of_the_agent_keeps_the_last_result() {
    for is_open in [true, false] {
        let (mut host, alive) = (Host::default(), run(1, Alive));
        host.port(true).repeat(&alive, 3).port(is_open).repeat(&alive, 3).reboot(1);
        let restored = &host.services()[0];
        assert_eq!((restored.was_up, restored.is_port_closed), (true, !is_open));
        host.beat(alive.clone()).is_port_closed(!is_open).repeat(&alive, 30);
        host.is_port_closed(!is_open).port(!is_open).repeat(&alive, 1).is_port_closed(is_open);
    }
    Host::after_first_run().reboot(60).beat(run(2, Alive)).is_port_closed(true);
}

/// Method: the agent has lost its disk, and sees no socket, as for UDP in a container.
#[test]
fn the_wait_for_a_first_port_counts_from_the_start_of_the_program() {
    let running_for = |seconds| Beat { running_for: Duration::from_secs(seconds), ..run(1, Alive) };
    Host::default().beat(running_for(3_600)).is_port_closed(false);
    let (mut host, young) = (Host::default(), running_for(20));
    host.beat(young.clone()).repeat(&young, 9).is_port_closed(true);
    host.repeat(&young, 1).is_port_closed(false);
}
