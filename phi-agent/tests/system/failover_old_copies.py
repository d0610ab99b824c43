"""The standby lacks writes when the primary fails. The loop must leave that to a person.

Replication is asynchronous, because the primary would otherwise acknowledge nothing meanwhile. Each
fault also runs as a control, in which the loop ignores the replication and must lose rows.
"""

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from failover_event import ANY, IN_FLIGHT, QUIET_S, Event
from failover_pair import Pair, armed_pair, sql
from testbed import Figures, until

# Far more than the 3 s that the check allows, and less than the minute that the loop waits for news.
LAG_S = 20
# Longer than that minute.
NO_NEWS_S = 70
LOOP = "/usr/share/phi/fail-over/loop"

# Lets the standby fall behind, and then kills the primary's host.
Fault = Callable[[Pair], None]


def broken_replication(pair: Pair) -> None:
    pair.break_replication()
    time.sleep(LAG_S)
    pair.primary.power_off()


def standby_reboots(pair: Pair) -> None:
    """The primary removes the WAL that the standby needs, so the standby never catches up."""
    pair.standby.shut_down()
    for _ in range(3):
        time.sleep(1)
        sql(pair.primary, "select pg_switch_wal()")
        sql(pair.primary, "checkpoint")
    pair.standby.power_on()
    pair.standby.until("grep 'has already been removed' /var/log/postgresql/*.log")
    time.sleep(LAG_S)
    pair.primary.power_off()


def standby_cut_off(pair: Pair) -> None:
    pair.standby.cut()
    time.sleep(LAG_S)
    pair.primary.power_off()
    pair.standby.reconnect()


def second_replica(pair: Pair) -> None:
    receive = f"pg_receivewal -h {pair.primary.name} -U replicator --synchronous -D $(mktemp -d)"
    pair.app.run(f"systemd-run --collect --unit=replica {receive}")
    is_current = "select flush_lsn is not null from pg_stat_replication where application_name = 'pg_receivewal'"
    until(lambda: sql(pair.primary, is_current) == "t", "the second replica streams", 60, 1)
    pair.break_replication()
    time.sleep(LAG_S)
    assert sql(pair.primary, is_current) == "t"
    pair.primary.power_off()
    pair.app.run("systemctl stop replica")


def boots_and_dies_again(pair: Pair) -> None:
    """The guard keeps PostgreSQL stopped for that short time."""
    broken_replication(pair)
    pair.primary.power_on()
    pair.standby.until(f"phi wait {pair.primary.name} up --for 2s --timeout 30s")
    pair.primary.power_off()


def third_agent_restarts(pair: Pair) -> None:
    """That agent alone knew of the lag."""
    pair.standby.cut()
    time.sleep(LAG_S)
    pair.primary.power_off()
    pair.app.run("systemctl restart phi")
    pair.standby.reconnect()


def primary_without_agent(pair: Pair) -> None:
    pair.primary.run("systemctl stop phi")
    pair.break_replication()
    time.sleep(NO_NEWS_S)
    pair.primary.power_off()


def checks_refused(pair: Pair) -> None:
    pair.add_rule("local all all reject")
    time.sleep(5)
    pair.break_replication()
    time.sleep(NO_NEWS_S)
    pair.primary.power_off()


def repair_rules(pair: Pair) -> None:
    """Removes the rules that a fault has added. The primary's host is off."""
    file = pair.primary.root / pair.settings.lstrip("/") / "pg_hba.conf"
    lines = file.read_text().splitlines(keepends=True)
    file.write_text("".join(line for line in lines if not line.endswith(" reject\n")))


def waits(program: Path, *faults: Fault) -> Figures:
    """After each fault, a person switches the primary on again."""
    figures: Figures = {}
    with armed_pair(program) as pair:
        pair.make_asynchronous()
        for fault in faults:
            pair.forget_alerts()
            pair.until_armed()
            event = Event(pair, fault.__name__)
            fault(pair)
            time.sleep(QUIET_S + 10)
            # From the third outage on, phi reports a host that flaps.
            event.until_alert("db1(/pg)? (is down|flaps)")
            repair_rules(pair)
            pair.primary.power_on()
            figures |= event.judge(fails_over=False)
    return figures


def loses_rows(program: Path, *faults: Fault) -> Figures:
    figures: Figures = {}
    with armed_pair(program) as pair:
        for host in (pair.primary, pair.standby):
            host.run(f"sed -i 's/if ! may_replace_primary;/if false;/' {LOOP}; grep 'if false' {LOOP}")
        pair.standby.run("systemctl restart fail-over")
        pair.until_armed()
        for fault in faults:
            if figures:
                repair_rules(pair)
                pair.go_back()
            pair.make_asynchronous()
            event = Event(pair, fault.__name__)
            fault(pair)
            lost, _ = event.judge(fails_over=True)[f"{event.name}.lost"]
            figures[f"{event.name}.lost"] = (lost, ANY)
            figures[f"{event.name}.unnoticed"] = (lost <= IN_FLIGHT, 0)
    return figures


# After `standby_reboots`, the standby cannot catch up, so that comes last.
LAG = (broken_replication, standby_cut_off, standby_reboots)
# A third outage makes the host flap, and that alert would hide the next one for ten minutes.
SECOND_FAULTS = (second_replica, third_agent_restarts, boots_and_dies_again)
NO_NEWS = (primary_without_agent, checks_refused)


def failover_lag(program: Path) -> Figures:
    return waits(program, *LAG)


def failover_lag_control(program: Path) -> Figures:
    return loses_rows(program, *LAG)


def failover_lag_and_more(program: Path) -> Figures:
    return waits(program, *SECOND_FAULTS)


def failover_lag_and_more_control(program: Path) -> Figures:
    return loses_rows(program, *SECOND_FAULTS)


def failover_no_news(program: Path) -> Figures:
    return waits(program, *NO_NEWS)


def failover_no_news_control(program: Path) -> Figures:
    return loses_rows(program, *NO_NEWS)


def cancel_waiting_commit(pair: Pair) -> str:
    """Returns what its client is told."""
    waiting = "pg_stat_activity where wait_event = 'SyncRep' and usename = 'postgres'"
    cancel = f"select pg_cancel_backend(pid) from {waiting}"
    with ThreadPoolExecutor() as pool:
        answer = pool.submit(sql, pair.primary, "insert into rows values ('cancelled')")
        until(lambda: sql(pair.primary, cancel) == "t", "the commit waits for the standby", 60, 0.5)
        return answer.result()


def failover_repaired(program: Path) -> Figures:
    """Broken replication raises an alert by itself, and its repair brings the failover back."""
    with armed_pair(program) as pair:
        event = Event(pair, "replication_stays_broken")
        pair.break_replication()
        figures: Figures = {f"{event.name}.alert_s": (event.until_alert("db1/replication is down"), 70)}
        assert "INSERT 0 1" in cancel_waiting_commit(pair), "the guide says that this reports success"
        pair.make_asynchronous()
        event.until_writable(pair.primary)
        pair.remove_rule()
        pair.make_synchronous()
        figures |= event.judge(fails_over=False)

        event = Event(pair, "dead_host_after_repair")
        pair.primary.power_off()
        return figures | event.judge(fails_over=True, outage_s=30)


FAILOVER_OLD_COPIES = (
    failover_lag,
    failover_lag_and_more,
    failover_no_news,
    failover_lag_control,
    failover_lag_and_more_control,
    failover_no_news_control,
    failover_repaired,
)
