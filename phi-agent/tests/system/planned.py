"""Announced work and one short cut: the standby must not fail over."""

import random
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from failover import LEARN_S, slowest, wrong
from testbed import Figures, Host, Testbed, testbed, until

LEAVE = "phi leave --back-within 30m"


def with_database(bed: Testbed) -> tuple[Host, Host]:
    """Returns a primary whose database all hosts have seen, and its standby."""
    primary, standby = random.sample(bed.hosts, 2)
    primary.start_server("pg", 5432, "--port 5432")
    bed.until_all(f"{primary.name}/pg", "up")
    time.sleep(LEARN_S + random.random())
    return primary, standby


def leave_during_cut(bed: Testbed, primary: Host, cut: Host, seconds: float) -> Figures:
    """Switches the primary off as soon as its command has succeeded, and the cut is over."""
    bed.cut_off(cut)
    command = primary.start("leave.log", LEAVE)
    time.sleep(seconds)
    bed.drop()
    code = command.wait()
    bed.power_off(primary)
    others = [host for host in bed.hosts if host is not primary]
    questions = (f"{primary.name}/pg failed", f"{primary.name} failed")
    return {"exit_code": (code, 0), "wrong_failovers": (wrong(others, *questions), 0)}


def leave_of_cut_primary(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        primary, _standby = with_database(bed)
        return leave_during_cut(bed, primary, primary, random.uniform(0.35, 1.1))


def leave_with_cut_standby(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        primary, standby = with_database(bed)
        return leave_during_cut(bed, primary, standby, 1)


def unconfirmed_leave(program: Path) -> Figures:
    """The cut lasts. The command fails, and its advice then works."""
    with testbed(program, 3) as bed:
        primary, _standby = with_database(bed)
        bed.cut_off(primary)
        began = time.monotonic()
        said = primary.output(f"{LEAVE}; echo code=$?")
        stop_s = time.monotonic() - began
        assert "Do not reboot" in said and "code=1" in said, said

        bed.drop()
        primary.process.wait()
        primary.start_agent()
        until(lambda: all(host.present() == 3 for host in bed.hosts), "the agents meet again")
        return {"stop_s": (stop_s, 7), **leave_during_cut(bed, primary, primary, 0)}


def death_after_sigterm(program: Path) -> Figures:
    """A stop that announces no maintenance must hide no failure."""
    with testbed(program, 3) as bed:
        primary, standby = with_database(bed)
        primary.stop(signal.SIGTERM)
        bed.power_off(primary)
        (failed_s,) = slowest([standby], f"{primary.name}/pg failed")
        return {"failed_s": (failed_s, 6)}


def all_leave_at_once(program: Path) -> Figures:
    with testbed(program, 24) as bed:
        # Each shell waits for the same moment, because starting 24 of them takes a while.
        start = bed.folder / "start"
        script = f"sh -c 'until [ -e {start} ]; do sleep 0.02; done; exec {LEAVE}'"
        commands: list[subprocess.Popen[bytes]] = [it.start("leave.log", script) for it in bed.hosts]
        time.sleep(3)
        start.touch()
        began = time.monotonic()
        failures = sum(command.wait() != 0 for command in commands)
        return {"failed_commands": (failures, 0), "stop_s": (time.monotonic() - began, 3)}


PLANNED: tuple[Callable[[Path], Figures], ...] = (
    leave_of_cut_primary,
    leave_with_cut_standby,
    unconfirmed_leave,
    death_after_sigterm,
    all_leave_at_once,
)
