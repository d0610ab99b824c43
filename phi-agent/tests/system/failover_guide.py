"""Follows the guide to failover with real PostgreSQL under real systemd, and then breaks things.

Each trial takes one site through a few events. Clients write to both hosts all the time.
Replication is synchronous, as the set-up leaves it, unless an event turns that off.
"""

import time
from pathlib import Path

from failover_event import (
    ALERT_S,
    ANY,
    IN_FLIGHT,
    NO_OUTAGE_S,
    QUIET_S,
    SETTLE_S,
    Event,
)
from failover_pair import Pair, armed_pair, sql
from systemd_hosts import DEBIAN_12, DEBIAN_13
from testbed import Figures, until


def begin_slow_promotion(pair: Pair) -> None:
    """Stops the standby's recovery process, which completes a promotion, and kills the primary."""
    pair.standby.run("pkill -STOP -f '^postgres: .* startup'")
    pair.primary.power_off()
    pair.standby.until(f"test -e {pair.data}/promote")


def way_back(pair: Pair) -> Figures:
    """The roles are exchanged before the event is judged, so it counts as no failover."""
    event = Event(pair, "way_back")
    pair.go_back()
    figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S)
    count = int(sql(pair.primary, "select count(*) from rows"))
    until(lambda: int(sql(pair.standby, "select count(*) from rows")) >= count, "all rows", 30, 1)
    pair.app.until("phi")
    return figures


def override(pair: Pair) -> Figures:
    """Leaves the standby off, and replication asynchronous."""
    event = Event(pair, "override")
    pair.standby.shut_down()
    pair.primary.reboot()
    pair.until_guard_waits()
    time.sleep(SETTLE_S)
    pair.until_guard_waits()
    (commands,) = pair.printed("Start the primary without the standby")
    pair.primary.run(commands)
    pair.primary.run("test ! -e /run/skip-guard")
    return event.judge(fails_over=False)


def dead_host(pair: Pair) -> Figures:
    event = Event(pair, "dead_host_returns")
    pair.primary.power_off()
    event.until_writable(pair.standby)
    pair.primary.power_on()
    pair.until_guard_waits()
    event.until_alert("the failover has acted")
    return event.judge(fails_over=True, outage_s=30)


def whole_guide(program: Path, release: str) -> Figures:
    """After the way back, the events run with the roles exchanged."""
    with armed_pair(program, release) as pair:
        figures = Event(pair, "set_up").judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)
        figures |= dead_host(pair)
        figures |= way_back(pair)
        figures |= override(pair)
        pair.standby.power_on()
        pair.make_synchronous()
        pair.until_armed()

        event = Event(pair, "try_it")
        (shut_down,) = pair.printed("Try it")
        pair.primary.run(shut_down)
        return figures | event.judge(fails_over=True, outage_s=30)


def failover_debian_12(program: Path) -> Figures:
    return whole_guide(program, DEBIAN_12)


def failover_debian_13(program: Path) -> Figures:
    return whole_guide(program, DEBIAN_13)


def failover_dead_host(program: Path) -> Figures:
    """The promotion also starts a daemon, which must outlive the loop."""
    with armed_pair(program) as pair:
        pair.standby.run("echo 'setsid --fork sleep 9999' >>/usr/local/bin/promote")
        figures = dead_host(pair)
        pair.standby.until("! systemctl is-active fail-over")
        figures["daemon_of_promote_is_gone"] = (not pair.standby.succeeds("pgrep -fx 'sleep 9999'"), 0)
        return figures


def failover_killed(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "killed_and_restarted")
        pair.kill_postgres()
        event.until_writable(pair.standby)
        pair.primary.power_on()
        pair.until_guard_waits()
        pair.primary.run(f"systemctl restart --no-block postgresql {pair.unit}")
        pair.primary.attempt(f"timeout 10 pg_ctlcluster {pair.version} main start")
        event.until_alert("the failover has acted")
        figures = event.judge(fails_over=True, outage_s=30)
        pair.go_back()

        event = Event(pair, "unreadable_data")
        pair.primary.run(f"chmod 0 {pair.data}/global/pg_filenode.map")
        return figures | event.judge(fails_over=True, outage_s=30)


def failover_on_port_alone(program: Path) -> Figures:
    """Only the closed port shows these failures, so both services must have that port."""
    with armed_pair(program) as pair:
        pair.primary.drop("tcp dport 16180")
        # The witnesses need a moment to learn that the host check no longer works.
        pair.primary.run("systemctl restart phi")
        pair.until_armed()
        event = Event(pair, "dead_host_without_host_check")
        pair.primary.power_off()
        figures = event.judge(fails_over=True, outage_s=45)
        pair.primary.drop()
        pair.go_back()

        event = Event(pair, "killed_without_agent")
        pair.primary.run("systemctl stop phi")
        time.sleep(10)
        pair.kill_postgres()
        return figures | event.judge(fails_over=True, outage_s=45)


def failover_slow_promotion(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "killed_and_restarted_at_once")
        pair.kill_postgres()
        pair.primary.until(f"! systemctl is-active {pair.unit}")
        pair.primary.run(f"systemctl restart {pair.unit}")
        time.sleep(QUIET_S - SETTLE_S)
        figures = event.judge(fails_over=False)

        event = Event(pair, "slow_promotion")
        begin_slow_promotion(pair)
        pair.primary.power_on()
        pair.until_guard_waits()
        time.sleep(SETTLE_S)
        # An operator who sees no progress may try this. It must not arm the standby again.
        pair.standby.run("systemctl restart fail-over")
        time.sleep(SETTLE_S)
        assert sql(pair.standby, "select pg_is_in_recovery()") == "t"
        pair.standby.run("pkill -CONT -f '^postgres: .* startup'")
        event.until_writable(pair.standby)
        # Nor must a reboot of the new primary, for which the old one still waits.
        pair.standby.reboot()
        return figures | event.judge(fails_over=True)


def partition(pair: Pair, name: str, lost: float) -> Figures:
    event = Event(pair, name)
    pair.primary.cut()
    event.until_writable(pair.standby)
    pair.primary.reconnect()
    return event.judge(fails_over=True, lost=lost, outage_s=30)


def failover_partition(program: Path) -> Figures:
    with armed_pair(program) as pair:
        # A standby that was copied from a synchronous primary has the setting too.
        sql(pair.standby, f"alter system set synchronous_standby_names = '{pair.standby.name}'")
        sql(pair.standby, "select pg_reload_conf()")
        figures = partition(pair, "partition", lost=0)
        figures |= way_back(pair)

        pair.make_asynchronous()
        figures |= partition(pair, "asynchronous_partition", lost=ANY)
        assert figures["asynchronous_partition.lost"][0] > IN_FLIGHT, "no client wrote behind the partition"
        return figures


def failover_frozen(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "frozen_host")
        pair.primary.freeze()
        event.until_alert("db1 is down")
        time.sleep(max(0, event.since + QUIET_S - time.monotonic()))
        pair.primary.thaw()
        figures = event.judge(fails_over=False)

        event = Event(pair, "frozen_postgres")
        pair.primary.run(f"systemctl kill --signal=STOP {pair.unit}")
        figures |= event.judge(fails_over=True, outage_s=45)
        pair.go_back()

        event = Event(pair, "paused_machine")
        pair.primary.cut()
        pair.primary.freeze()
        event.until_writable(pair.standby)
        pair.primary.reconnect()
        pair.primary.thaw()
        return figures | event.judge(fails_over=True, outage_s=30)


def failover_fence_fails(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "fence_fails_and_primary_recovers")
        pair.switch.works = False
        pair.primary.cut()
        until(lambda: pair.switch.refused >= 2, "two tries to fence", 120)
        event.until_alert("db1 is down")
        # Both recover just after a try. A loop that retried only the fence would now hit the primary.
        tries = pair.switch.refused
        until(lambda: pair.switch.refused > tries, "another try to fence", 120)
        pair.primary.reconnect()
        pair.switch.works = True
        time.sleep(QUIET_S - SETTLE_S)
        figures = event.judge(fails_over=False)

        # The guard must let the primary start although the standby was disarmed for a moment.
        event = Event(pair, "fence_fails_and_primary_boots")
        pair.switch.works = False
        pair.switch.refused = 0
        pair.primary.power_off()
        until(lambda: pair.switch.refused >= 1, "a try to fence", 120)
        pair.primary.power_on()
        figures |= event.judge(fails_over=False)
        pair.until_armed()

        event = Event(pair, "fence_fails_twice")
        pair.switch.refused = 0
        pair.primary.power_off()
        until(lambda: pair.switch.refused >= 2, "two tries to fence", 120)
        pair.switch.works = True
        return figures | event.judge(fails_over=True)


def failover_standby_faults(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "standby_reboots")
        before, afterwards = pair.printed("Reboot the standby")
        pair.primary.run(before)
        pair.standby.reboot(ALERT_S + 20)
        pair.primary.run(afterwards)
        pair.make_synchronous()
        figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)

        event = Event(pair, "standby_cut_off")
        for seconds in (45, 14, 18):
            pair.standby.cut()
            time.sleep(seconds)
            pair.standby.reconnect()
            time.sleep(10)
        figures |= event.judge(fails_over=False)
        pair.until_armed()

        # The standby has missed nothing, because the primary was dead by then.
        event = Event(pair, "standby_cut_off_after_dead_host")
        pair.primary.power_off()
        pair.standby.until("phi wait db1/replication failed --for 2s --timeout 20s")
        pair.standby.cut()
        time.sleep(8)
        pair.standby.reconnect()
        return figures | event.judge(fails_over=True)


def failover_without_standby(program: Path) -> Figures:
    with armed_pair(program) as pair:
        figures = override(pair)

        # The standby lacks all rows since its shutdown.
        event = Event(pair, "old_standby_returns")
        pair.primary.until("phi wait db1/pg up --timeout 0s")
        *_, synchronous = pair.printed("Set it up")
        assert not pair.primary.succeeds(synchronous), "each commit would hang without the standby"
        event.until_writable(pair.primary)
        pair.kill_postgres()
        pair.standby.power_on()
        pair.standby.until("phi wait db1/pg failed --timeout 0s")
        time.sleep(QUIET_S)
        event.until_alert("db1/pg is down")
        pair.start_postgres()
        return figures | event.judge(fails_over=False)


def failover_power_cut(program: Path) -> Figures:
    with armed_pair(program) as pair:
        figures: Figures = {}
        for first in (pair.primary, pair.standby):
            event = Event(pair, f"power_cut_{first.name}_first")
            for host in pair.hosts.hosts:
                host.power_off()
            first.power_on()
            time.sleep(25)
            pair.hosts.power_on()
            figures |= event.judge(fails_over=False)
            pair.until_armed()
        return figures


def failover_primary_stays_dead(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "power_cut_and_by_hand")
        for host in pair.hosts.hosts:
            host.power_off()
        pair.standby.power_on()
        pair.app.power_on()
        time.sleep(QUIET_S)
        event.until_alert("db1 is down")
        assert pair.switch.switched_off == 0
        pair.fail_over_by_hand()
        pair.primary.power_on()
        pair.until_guard_waits()
        return event.judge(fails_over=True)


def failover_second_fault(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "standby_dies_in_promotion")
        begin_slow_promotion(pair)
        pair.standby.power_off()
        pair.hosts.power_on()
        pair.until_guard_waits()
        event.until_alert("the failover has acted")
        assert sql(pair.standby, "select pg_is_in_recovery()") == "t"
        pair.until_guard_waits()
        pair.fail_over_by_hand()
        return event.judge(fails_over=True)


def failover_disarmed(program: Path) -> Figures:
    """Each way to lose the failover raises an alert."""
    with armed_pair(program) as pair:
        figures: Figures = {}
        for unit, text, limit_s in (
            ("fail-over", "the failover is not armed", 120),
            ("standby-check", "db2/standby is down", 600 + 120),
        ):
            event = Event(pair, f"{unit}_stopped")
            pair.standby.run(f"systemctl stop {unit}")
            figures[f"{event.name}.alert_s"] = (event.until_alert(text, limit_s), limit_s)
            pair.standby.run(f"systemctl start {unit}")
            pair.until_armed()
        pair.standby.run("rm /usr/local/bin/fence; systemctl restart fail-over")
        pair.standby.until("journalctl -u fail-over | grep 'fence is missing'")
        pair.primary.until("phi wait db2/standby down --for 5s --timeout 10s")
        return figures


def finds_two_primaries(figures: Figures, event: str) -> Figures:
    """Returns figures that pass only if the event has missed its goal."""
    rows, most = figures[f"{event}.two_primaries"]
    return {f"{event}.two_primaries": (rows, ANY), "unnoticed": (rows <= most, 0)}


def failover_without_guard(program: Path) -> Figures:
    """A control: the trial must notice that the guard is missing."""
    with armed_pair(program) as pair:
        pair.primary.run("rm /etc/systemd/system/postgresql@.service.d/guard.conf")
        event = Event(pair, "dead_host_returns")
        pair.primary.power_off()
        event.until_writable(pair.standby)
        pair.primary.power_on()
        return finds_two_primaries(event.judge(fails_over=True), event.name)


def failover_without_fence(program: Path) -> Figures:
    """A control: the trial must notice a fence that does nothing."""
    with armed_pair(program) as pair:
        pair.standby.write("/usr/local/bin/fence", "#!/bin/sh\n", 0o755)
        return finds_two_primaries(partition(pair, "partition", lost=ANY), "partition")


# The longest come first, so that the others run next to them.
FAILOVER_GUIDE = (
    failover_disarmed,
    failover_frozen,
    failover_fence_fails,
    failover_debian_12,
    failover_debian_13,
    failover_standby_faults,
    failover_partition,
    failover_killed,
    failover_on_port_alone,
    failover_slow_promotion,
    failover_power_cut,
    failover_without_standby,
    failover_second_fault,
    failover_dead_host,
    failover_primary_stays_dead,
    failover_without_guard,
    failover_without_fence,
)
