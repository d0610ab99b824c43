"""Follows the guide to failover with real PostgreSQL under real systemd, and then breaks things.

Each trial takes one site through a few events. Clients write to both hosts all the time.
"""

import time
from pathlib import Path

from debian_package import build_package
from failover_event import ANY, SETTLE_S, Event
from failover_pair import DATA, Pair, armed_pair, sql
from testbed import Figures, until

# Long enough for a failover that should not happen: the verdict, FAILED_FOR, and a margin.
QUIET_S = 35
# A shorter problem can end before its alert is sent. So events that must raise none last this long.
ALERT_S = 50
# Asynchronous replication can lose the last row of each of the two clients.
IN_FLIGHT = 2
# What the clients see while nothing stops, on a busy machine.
NO_OUTAGE_S = 3
START = "systemctl start --no-block postgresql@15-main"
FILL_SLOTS = """
import psycopg2, time
held = []
while True:
    try:
        held.append(psycopg2.connect(""))
    except psycopg2.OperationalError:
        time.sleep(0.05)
"""


def kill_postgres(pair: Pair) -> None:
    pair.primary.run("systemctl kill --signal=KILL postgresql@15-main")


def begin_slow_promotion(pair: Pair) -> None:
    """Stops the standby's recovery process, which completes a promotion, and kills the primary."""
    pair.standby.run("pkill -STOP -f '^postgres: .* startup'")
    pair.primary.power_off()
    pair.standby.until(f"test -e {DATA}/promote")


def fail_over_by_hand(pair: Pair) -> None:
    (commands,) = pair.printed("Fail over by hand")
    pair.standby.run(commands)


def way_back(pair: Pair) -> Figures:
    """The roles are exchanged before the event is judged, so it counts as no failover."""
    event = Event(pair, "way_back")
    pair.go_back()
    figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S)
    count = int(sql(pair.primary, "select count(*) from rows"))
    until(lambda: int(sql(pair.standby, "select count(*) from rows")) >= count, "all rows", 30, 1)
    pair.app.until("phi")
    return figures


def failover_planned_work(program: Path) -> Figures:
    with armed_pair(program) as pair:
        announce_stop, announce_reboot = pair.printed("Planned work")
        event = Event(pair, "announced_reboot")
        pair.primary.run(announce_reboot)
        pair.primary.reboot(ALERT_S)
        figures = event.judge(fails_over=False, alerts=0)

        event = Event(pair, "plain_reboot")
        pair.primary.reboot(QUIET_S)
        figures |= event.judge(fails_over=False)

        event = Event(pair, "announced_stop")
        pair.primary.run(announce_stop + "systemctl stop postgresql@15-main")
        time.sleep(ALERT_S)
        pair.primary.run(START)
        return figures | event.judge(fails_over=False, alerts=0)


def failover_after_planned_work(program: Path) -> Figures:
    """The cases in which planned work does end in a failover."""
    with armed_pair(program) as pair:
        event = Event(pair, "not_back_in_time")
        _, announce_reboot = pair.printed("Planned work")
        pair.primary.run(announce_reboot.replace("30m", "30s"))
        pair.primary.shut_down()
        time.sleep(max(0, event.since + 40 - time.monotonic()))
        assert pair.switch.switched_off == 0, "the standby has not waited for the announced time"
        figures = event.judge(fails_over=True, outage_s=60)
        pair.go_back()

        # This is how the guide makes db1 the primary again.
        event = Event(pair, "unannounced_stop")
        pair.primary.run("systemctl stop postgresql")
        return figures | event.judge(fails_over=True, outage_s=30)


def failover_everyday(program: Path) -> Figures:
    """The last event shows that the failover still works after the others."""
    with armed_pair(program) as pair:
        build_package(program, "2", pair.hosts.shared / "next.deb")
        event = Event(pair, "package_upgrade")
        for host in pair.hosts.hosts:
            agent = host.run("systemctl show -P MainPID phi")
            host.run("dpkg --install /shared/next.deb")
            assert host.run("systemctl show -P MainPID phi") not in (agent, "0\n")
        time.sleep(QUIET_S)
        figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)

        event = Event(pair, "full_slots")
        pair.primary.write("/usr/local/lib/fill.py", FILL_SLOTS)
        pair.primary.run("systemd-run --unit=fill --uid=postgres python3 /usr/local/lib/fill.py")
        is_full = "runuser -u postgres -- psql -Xwl 2>&1 | grep 'too many clients'"
        pair.primary.until(is_full)
        time.sleep(ALERT_S)
        pair.primary.until(is_full, 5)
        pair.primary.run("systemctl stop fill")
        figures |= event.judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)

        event = Event(pair, "logins_rejected")
        pair.primary.run("sed -i '1i local all all reject' /etc/postgresql/15/main/pg_hba.conf")
        pair.primary.run("systemctl reload postgresql@15-main")
        return figures | event.judge(fails_over=True, lost=IN_FLIGHT)


def failover_dead_host(program: Path) -> Figures:
    """After the way back, the second event runs with the roles exchanged."""
    with armed_pair(program) as pair:
        event = Event(pair, "dead_host_returns")
        pair.primary.power_off()
        event.until_writable(pair.standby)
        pair.primary.power_on()
        pair.until_guard_waits()
        event.until_alert("the failover has acted")
        figures = event.judge(fails_over=True, lost=IN_FLIGHT, outage_s=30)
        figures |= way_back(pair)

        event = Event(pair, "killed_and_restarted")
        kill_postgres(pair)
        event.until_writable(pair.standby)
        pair.primary.power_on()
        pair.until_guard_waits()
        pair.primary.run("systemctl restart --no-block postgresql postgresql@15-main")
        pair.primary.attempt("timeout 10 pg_ctlcluster 15 main start")
        event.until_alert("the failover has acted")
        return figures | event.judge(fails_over=True, lost=IN_FLIGHT, outage_s=30)


def failover_slow_promotion(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "killed_and_restarted_at_once")
        kill_postgres(pair)
        pair.primary.until("! systemctl is-active postgresql@15-main")
        pair.primary.run("systemctl restart postgresql@15-main")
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
        return figures | event.judge(fails_over=True, lost=IN_FLIGHT)


def partition(pair: Pair, name: str, lost: float) -> Figures:
    event = Event(pair, name)
    pair.primary.cut()
    event.until_writable(pair.standby)
    pair.primary.reconnect()
    return event.judge(fails_over=True, lost=lost, outage_s=30)


def failover_partition(program: Path) -> Figures:
    with armed_pair(program) as pair:
        figures = partition(pair, "partition", lost=ANY)
        assert figures["partition.lost"][0] > IN_FLIGHT, "no client wrote behind the partition"
        figures |= way_back(pair)
        # A standby that was copied from such a primary has the setting too.
        (synchronous,) = pair.printed("Lose no acknowledged write")
        for host in (pair.primary, pair.standby):
            host.run(synchronous)
        until(lambda: sql(pair.primary, "select sync_state from pg_stat_replication") == "sync", "sync")
        time.sleep(5)
        return figures | partition(pair, "synchronous_partition", lost=0)


def failover_frozen(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "frozen_host")
        pair.primary.freeze()
        event.until_alert("db1 is down")
        time.sleep(max(0, event.since + QUIET_S - time.monotonic()))
        pair.primary.thaw()
        figures = event.judge(fails_over=False)

        event = Event(pair, "frozen_postgres")
        pair.primary.run("systemctl kill --signal=STOP postgresql@15-main")
        figures |= event.judge(fails_over=True, lost=IN_FLIGHT, outage_s=45)
        pair.go_back()

        event = Event(pair, "paused_machine")
        pair.primary.cut()
        pair.primary.freeze()
        event.until_writable(pair.standby)
        pair.primary.reconnect()
        pair.primary.thaw()
        return figures | event.judge(fails_over=True, lost=IN_FLIGHT, outage_s=30)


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
        return figures | event.judge(fails_over=True, lost=IN_FLIGHT)


def failover_standby_faults(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "standby_reboots")
        pair.standby.reboot(ALERT_S)
        pair.until_armed()
        figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)

        event = Event(pair, "standby_cut_off")
        for seconds in (45, 14, 18):
            pair.standby.cut()
            time.sleep(seconds)
            pair.standby.reconnect()
            time.sleep(10)
        return figures | event.judge(fails_over=False, outage_s=NO_OUTAGE_S)


def failover_without_standby(program: Path) -> Figures:
    with armed_pair(program) as pair:
        event = Event(pair, "override")
        pair.standby.shut_down()
        pair.primary.reboot()
        pair.until_guard_waits()
        time.sleep(SETTLE_S)
        pair.until_guard_waits()
        (override,) = pair.printed("Start the primary without the standby")
        pair.primary.run(override)
        pair.primary.run("test ! -e /run/skip-guard")
        figures = event.judge(fails_over=False)

        # The standby lacks all rows since its shutdown.
        event = Event(pair, "old_standby_returns")
        pair.primary.until("phi wait db1/pg up --timeout 0s")
        kill_postgres(pair)
        pair.standby.power_on()
        pair.standby.until("phi wait db1/pg failed --timeout 0s")
        time.sleep(QUIET_S)
        event.until_alert("db1/pg is down")
        pair.primary.run(START)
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
        fail_over_by_hand(pair)
        pair.primary.power_on()
        pair.until_guard_waits()
        return event.judge(fails_over=True, lost=IN_FLIGHT)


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
        fail_over_by_hand(pair)
        figures = event.judge(fails_over=True, lost=IN_FLIGHT)
        pair.go_back()

        # The guide admits this loss: nothing watches the lag.
        event = Event(pair, "primary_dies_while_standby_is_cut_off")
        pair.standby.cut()
        time.sleep(20)
        kill_postgres(pair)
        pair.standby.reconnect()
        return figures | event.judge(fails_over=True, lost=ANY)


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
            event.until_alert(text, limit_s)
            figures[f"{event.name}.alert_s"] = (time.monotonic() - event.since, limit_s)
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
    failover_planned_work,
    failover_frozen,
    failover_fence_fails,
    failover_dead_host,
    failover_standby_faults,
    failover_partition,
    failover_everyday,
    failover_slow_promotion,
    failover_power_cut,
    failover_without_standby,
    failover_second_fault,
    failover_after_planned_work,
    failover_primary_stays_dead,
    failover_without_guard,
    failover_without_fence,
)
