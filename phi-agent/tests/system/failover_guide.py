"""Runs the commands of the guide to failover, with a real PostgreSQL on n1 and a standby on n2."""

import contextlib
import math
import re
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from failover import LEARN_S
from servers import start_postgres
from testbed import RECIPES, Figures, Host, Testbed, happens, testbed, until

GUIDE = RECIPES.parent / "docs/guides/fail-over.md"
# The time of `--for` in the guide.
HOLD_S = 40


def command(pattern: str) -> str:
    """Returns a command of the guide. Each command of the user only creates a file of its name."""
    text: str = re.findall(pattern, GUIDE.read_text().replace("\\\n", " "))[0]
    return text.replace("/usr/bin/", "").replace("/usr/local/bin/", "touch ").replace("db1", "n1")


def seconds_until(host: Host, action: str, limit_s: float = 2 * HOLD_S) -> float:
    since = time.monotonic()
    has_acted = happens((host.folder / action).exists, limit_s)
    return time.monotonic() - since if has_acted else math.inf


class Pair:
    def __init__(self, bed: Testbed) -> None:
        self.bed = bed
        self.primary, self.standby, _ = bed.hosts
        self.primary.env["PGHOST"] = "127.0.0.1"
        self.database = start_postgres(self.primary)
        until(lambda: "CREATE ROLE" in self.sql('create role "pg-check" login'), "a role", 60, 1)
        self.start_check()
        # As at a boot, the unit starts before the agent.
        self.standby.stop(signal.SIGTERM)
        self.standby.start("fail-over.log", command("ExecStart=(/bin/sh .*)"))
        time.sleep(2)
        self.standby.start_agent()
        bed.until_all("n1/pg", "up")
        time.sleep(LEARN_S)

    def start_check(self) -> None:
        self.check = self.primary.start("check.log", command("ExecStart=(/usr/bin/phi beat .*)"))

    def sql(self, statement: str) -> str:
        return self.primary.output(f"psql -U postgres -c '{statement}'")


@contextlib.contextmanager
def database_pair(program: Path) -> Iterator[Pair]:
    with testbed(program, 3) as bed:
        yield Pair(bed)


def primary_hangs(program: Path) -> Figures:
    with database_pair(program) as pair:
        pair.database.send_signal(signal.SIGSTOP)
        return {"failover_s": (seconds_until(pair.standby, "fail-over"), HOLD_S + 25)}


def primary_rejects(program: Path) -> Figures:
    with database_pair(program) as pair:
        (rules,) = pair.primary.folder.glob("*/pg_hba.conf")
        rules.write_text("host all all 0.0.0.0/0 reject\n")
        pair.database.send_signal(signal.SIGHUP)
        failover_s = seconds_until(pair.standby, "fail-over")
        assert "accepting connections" in pair.primary.output("pg_isready")
    return {"failover_s": (failover_s, HOLD_S + 10)}


def primary_is_cut_off(program: Path) -> Figures:
    """The primary outlasts restarts of its agent, but steps down well before the standby acts."""
    with database_pair(program) as pair:
        primary = pair.primary
        (primary.folder / "watch").write_text(command("```sh\n(while timeout[^`]*)"))
        primary.start("step-down.log", "sh watch")
        for how in (signal.SIGTERM, signal.SIGKILL):
            primary.stop(how)
            time.sleep(4)
            primary.start_agent()
            time.sleep(LEARN_S)
        early = (primary.folder / "step-down").exists()
        pair.bed.cut_off(primary)
        step_down_s = seconds_until(primary, "step-down")
        overlap = (pair.standby.folder / "fail-over").exists()
        failover_s = step_down_s + seconds_until(pair.standby, "fail-over")
    return {
        "early": (early, 0),
        "overlap": (overlap, 0),
        "step_down_s": (step_down_s, HOLD_S - 20),
        "failover_s": (failover_s, HOLD_S + 10),
    }


def primary_reboots(program: Path) -> Figures:
    """A plain shutdown ends the check first. After an announced one, the host does not return."""
    with database_pair(program) as pair:
        primary = pair.primary
        pair.check.terminate()
        pair.check.wait()
        primary.stop(signal.SIGTERM)
        pair.bed.cut_off(primary)
        early = math.isfinite(seconds_until(pair.standby, "fail-over"))
        pair.bed.drop()
        primary.start_agent()
        pair.start_check()
        pair.bed.until_all("n1/pg", "up")
        time.sleep(LEARN_S)
        primary.output("phi leave --back-within 20s")
        pair.bed.power_off(primary)
        failover_s = seconds_until(pair.standby, "fail-over")
    return {
        "early": (early + (failover_s < 15 + HOLD_S), 0),
        "failover_s": (failover_s, 20 + HOLD_S + 10),
    }


def check_from_outside(pair: Pair) -> None:
    """Starts the guide's recipe for a primary that freezes or stays dead."""
    check = command("```sh\n(phi beat seen .*)").replace("-h n1", f"-h {pair.primary.ip}")
    for host in pair.bed.hosts[1:]:
        host.start("seen.log", check)
    loop = command("```sh\n(until phi wait /seen .*)")
    pair.standby.start("outside.log", f"sh -c '{loop}; touch fence'")


@contextlib.contextmanager
def checked_pair(program: Path) -> Iterator[Pair]:
    with database_pair(program) as pair:
        check_from_outside(pair)
        pair.bed.until_all("/seen", "up")
        assert pair.standby.output(command("```sh\n(phi wait /seen up .*)") + " && echo passes").endswith("passes\n")
        yield pair


def primary_freezes(program: Path) -> Figures:
    """First only the agent hangs, which is no reason to fail over."""
    with checked_pair(program) as pair:
        pair.primary.process.send_signal(signal.SIGSTOP)
        early = math.isfinite(seconds_until(pair.standby, "fence", HOLD_S + 25))
        pair.primary.signal_all(signal.SIGSTOP)
        failover_s = seconds_until(pair.standby, "fence")
    return {"early": (early, 0), "failover_s": (failover_s, HOLD_S + 25)}


def primary_stays_dead(program: Path) -> Figures:
    with checked_pair(program) as pair:
        pair.bed.power_off(*pair.bed.hosts)
        pair.bed.cut_off(pair.primary)
        for host in pair.bed.hosts[1:]:
            host.start_agent()
        check_from_outside(pair)
        return {"failover_s": (seconds_until(pair.standby, "fence", 400), 300 + HOLD_S + 25)}


FAILOVER_GUIDE = (
    primary_hangs,
    primary_rejects,
    primary_is_cut_off,
    primary_reboots,
    primary_freezes,
    primary_stays_dead,
)
