"""Routine work on a pair that the guide to failover has set up. It must not switch a healthy primary off."""

import tempfile
import time
from pathlib import Path

from debian_package import CRATE, build_package, build_real_package
from failover_event import ALERT_S, IN_FLIGHT, NO_OUTAGE_S, QUIET_S, Event
from failover_pair import LEARN_S, Pair, armed_pair, blocks, replicating_pair, sql
from systemd_hosts import SystemdHost
from testbed import Figures, run, until

# The release whose units have no check of the replication.
COMMIT_0_13_0 = "f12c8fc"
FILL_SLOTS = """
import psycopg2, time
held = []
while True:
    try:
        held.append(psycopg2.connect(""))
    except psycopg2.OperationalError:
        time.sleep(0.05)
"""


def still_fails_over(pair: Pair, name: str) -> Figures:
    pair.until_armed()
    event = Event(pair, name)
    pair.primary.power_off()
    return event.judge(fails_over=True, outage_s=30)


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

        pair.forget_alerts()
        event = Event(pair, "announced_stop")
        pair.primary.run(announce_stop + f"systemctl stop {pair.unit}")
        # That outlasts the grace period of the replication too.
        time.sleep(ALERT_S + 20)
        pair.start_postgres()
        figures |= event.judge(fails_over=False, alerts=0)
        pair.primary.run(announce_stop.replace("30m", "0s"))
        pair.until_armed()

        event = Event(pair, "not_back_in_time")
        pair.primary.run(announce_reboot.replace("30m", "80s"))
        pair.primary.shut_down()
        time.sleep(max(0, event.since + 90 - time.monotonic()))
        assert pair.switch.switched_off == 0, "the standby has not waited for the announced time"
        return figures | event.judge(fails_over=True, outage_s=110)


def build_slow_package(host: SystemdHost) -> str:
    """Returns a package that stands for the rest of a large upgrade."""
    control = "Package: slow\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: slow\n"
    host.write("/root/slow/DEBIAN/control", control)
    host.write("/root/slow/DEBIAN/preinst", f"#!/bin/sh\nsleep {QUIET_S}\n", 0o755)
    host.run("dpkg-deb --build /root/slow")
    return "/root/slow.deb"


def failover_stops(program: Path) -> Figures:
    """Nothing is announced, and the primary's host has a second cluster."""
    with armed_pair(program) as pair:
        pair.primary.run(f"pg_createcluster {pair.version} other --start")
        packages = [pair.primary.download(f"postgresql-{pair.version}"), build_slow_package(pair.primary)]
        event = Event(pair, "postgres_upgrade")
        pair.primary.run("DEBIAN_FRONTEND=noninteractive dpkg --install " + " ".join(packages), 300)
        assert pair.primary.run("dpkg --audit") == ""
        figures = event.judge(fails_over=False)
        assert event.longest_outage_s() > QUIET_S, "the upgrade has not stopped PostgreSQL"

        event = Event(pair, "slow_restart")
        slow = f"[Service]\nExecStopPost=sleep {QUIET_S}\n"
        pair.primary.write(f"/etc/systemd/system/{pair.unit}.service.d/slow.conf", slow)
        pair.primary.run("systemctl daemon-reload; systemctl restart postgresql")
        figures |= event.judge(fails_over=False)

        pair.forget_alerts()
        event = Event(pair, "unannounced_stop")
        pair.primary.run(f"systemctl stop --no-block {pair.unit}")
        time.sleep(QUIET_S)
        event.until_alert("db1/pg (is down|flaps)")
        pair.start_postgres()
        figures |= event.judge(fails_over=False)

        # The other cluster must not stop the check of this one.
        pair.primary.run(f"systemctl stop postgresql@{pair.version}-other")
        return figures | still_fails_over(pair, "dead_host_after_stops")


def failover_refusals(program: Path) -> Figures:
    """PostgreSQL answers, but does not let the checks in."""
    with armed_pair(program) as pair:
        event = Event(pair, "logins_rejected")
        pair.add_rule("local all all reject")
        event.until_alert("pg_hba.conf rejects")
        time.sleep(max(0, event.since + QUIET_S - time.monotonic()))
        pair.remove_rule()
        figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S)

        pair.forget_alerts()
        event = Event(pair, "slow_crash_recovery")
        # A crash of one process starts a recovery, which reads this file. A pipe makes it wait.
        file = f"{pair.data}/pg_logical/replorigin_checkpoint"
        pair.primary.run(f"mv {file} /root/saved; mkfifo -m 644 {file}")
        pair.primary.run("pkill -KILL -f '^postgres: .* background writer'")
        event.until_alert("the database system is")
        time.sleep(max(0, event.since + QUIET_S + 5 - time.monotonic()))
        # The shell opens the pipe before the real file replaces it.
        pair.primary.run(f"(mv /root/saved {file}; cat {file}) >{file}")
        figures |= event.judge(fails_over=False)
        return figures | still_fails_over(pair, "dead_host_after_refusals")


def failover_full_slots(program: Path) -> Figures:
    with armed_pair(program) as pair:
        # A new locale needs a new process.
        pair.primary.run("localedef -i de_DE -f UTF-8 de_DE.UTF-8")
        pair.primary.write(f"{pair.settings}/conf.d/german.conf", "lc_messages = 'de_DE.UTF-8'\n")
        pair.primary.run(f"systemctl restart {pair.unit}")
        pair.until_armed()
        event = Event(pair, "full_slots_in_german")
        pair.primary.write("/usr/local/lib/fill.py", FILL_SLOTS)
        pair.primary.run("systemd-run --unit=fill --uid=postgres python3 /usr/local/lib/fill.py")
        event.until_alert("zu viele Verbindungen")
        time.sleep(max(0, event.since + QUIET_S - time.monotonic()))
        pair.primary.run("systemctl stop fill")
        return event.judge(fails_over=False, outage_s=NO_OUTAGE_S)


def failover_crash_loop(program: Path) -> Figures:
    with armed_pair(program) as pair:
        settings = f"/etc/systemd/system/{pair.unit}.service.d/restart.conf"
        pair.primary.write(settings, "[Service]\nRestart=on-failure\n")
        pair.primary.run("systemctl daemon-reload")
        event = Event(pair, "crash_loop")
        crash = "while sleep 0.5; do pkill -KILL -x postgres; done"
        pair.primary.run(f"systemd-run --unit=crash sh -c '{crash}'")
        event.until_alert("db1/pg (is down|flaps)")
        time.sleep(max(0, event.since + QUIET_S - time.monotonic()))
        pair.primary.run("systemctl stop crash")
        pair.start_postgres()
        return event.judge(fails_over=False)


def failover_renamed(program: Path) -> Figures:
    with armed_pair(program) as pair:
        figures: Figures = {}
        for host, unknown in ((pair.primary, "db1/replication"), (pair.standby, "db2")):
            event = Event(pair, f"{host.name}_renamed")
            host.write("/etc/hostname", "renamed\n")
            host.reboot()
            event.until_alert(f"the failover is not armed: phi does not know {unknown};")
            figures |= event.judge(fails_over=False)
            host.write("/etc/hostname", f"{host.name}\n")
            host.reboot()
            pair.until_armed()
            pair.app.until("phi")
        return figures | still_fails_over(pair, "dead_host_after_renames")


def failover_phi_upgrade(program: Path) -> Figures:
    with armed_pair(program) as pair:
        build_package(program, "2", pair.hosts.shared / "next.deb")
        event = Event(pair, "phi_upgrade")
        for host in pair.hosts.hosts:
            agent = host.run("systemctl show -P MainPID phi")
            host.run("dpkg --install /shared/next.deb")
            assert host.run("systemctl show -P MainPID phi") not in (agent, "0\n")
        time.sleep(QUIET_S)
        figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S, alerts=0)
        return figures | still_fails_over(pair, "dead_host_after_upgrade")


def failover_own_settings(program: Path) -> Figures:
    """The set-up is repeated on a pair that has its own synchronous replication, and its own conninfo."""
    with replicating_pair(program) as pair:

        def configure(host: SystemdHost, setting: str, value: str) -> None:
            quoted = value.replace("'", "''")
            sql(host, f"alter system set {setting} = '{quoted}'")
            sql(host, "select pg_reload_conf()")

        def until_synchronous_as(name: str) -> None:
            query = "select application_name from pg_stat_replication where sync_state = 'sync'"
            until(lambda: sql(pair.primary, query) == name, f"the primary waits for {name}", 60, 0.5)

        configure(pair.standby, "primary_conninfo", "host=db1 user=replicator application_name=mine")
        configure(pair.primary, "synchronous_standby_names", "mine")
        until_synchronous_as("mine")
        event = Event(pair, "own_settings")
        steps = pair.printed("Set it up")
        settings, _, on_standby, *_ = steps
        refusal = pair.standby.attempt(settings + on_standby).stdout
        assert 'add "db2" to its synchronous_standby_names' in refusal, refusal
        event.until_writable(pair.primary)

        configure(pair.primary, "synchronous_standby_names", "first 1 (mine, db2)")
        for conninfo in (
            "postgresql://replicator@db1?application_name=mine",
            "postgresql://replicator@db1",
            "host=db1 user=replicator password='two words'",
        ):
            configure(pair.standby, "primary_conninfo", conninfo)
            pair.arm(steps)
            until_synchronous_as("db2")
            named = sql(pair.standby, "show primary_conninfo")
            pair.standby.run(on_standby)
            assert named.startswith(conninfo)
            assert sql(pair.standby, "show primary_conninfo") == named
        return event.judge(fails_over=False) | still_fails_over(pair, "dead_host_with_own_settings")


def failover_old_units(program: Path) -> Figures:
    """The pair follows the guide of 0.13.0, with that package's files. Then it gets the real package."""
    with tempfile.TemporaryDirectory() as folder:
        old, package = Path(folder), Path(folder) / "real.deb"
        build_real_package(program, package)
        run("git", "-C", str(CRATE), "archive", f"--output={old}/old.tar", COMMIT_0_13_0, ".")
        run("tar", "-C", folder, "-xf", f"{old}/old.tar")
        with replicating_pair(program, crate=old) as pair:
            pair.arm(blocks("fail-over.md", "Set it up", old))
            (pair.hosts.shared / "real.deb").write_bytes(package.read_bytes())
            time.sleep(LEARN_S)
            return upgrade_under_old_units(pair)


def upgrade_under_old_units(pair: Pair) -> Figures:
    event = Event(pair, "old_units")
    for host in pair.hosts.hosts:
        host.run("dpkg --install /shared/real.deb")
    event.until_alert("the failover is not armed")
    figures = event.judge(fails_over=False, outage_s=NO_OUTAGE_S)

    # The old loop would promote this copy.
    event = Event(pair, "old_units_and_old_copy")
    pair.break_replication()
    time.sleep(15)
    pair.kill_postgres()
    time.sleep(QUIET_S)
    event.until_alert("db1/pg is down")
    pair.remove_rule()
    pair.start_postgres()
    figures |= event.judge(fails_over=False)

    pair.arm(pair.printed("Set it up"))
    assert not pair.is_synchronous(), "users who upgrade keep their mode"
    pair.app.until("phi")
    pair.until_armed()
    event = Event(pair, "old_units_replaced")
    pair.primary.power_off()
    return figures | event.judge(fails_over=True, lost=IN_FLIGHT, outage_s=30)


FAILOVER_ROUTINE = (
    failover_planned_work,
    failover_stops,
    failover_refusals,
    failover_renamed,
    failover_old_units,
    failover_phi_upgrade,
    failover_own_settings,
    failover_full_slots,
    failover_crash_loop,
)
