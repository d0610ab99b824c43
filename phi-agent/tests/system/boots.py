"""Announced reboots of n1 with a slow disk or a wrong clock, and a restart with a full disk."""

import random
import signal
import time
from pathlib import Path

from failover import LEARN_S
from testbed import Figures, Host, Testbed, happens, run, testbed, until

PORT = 5432
# Several times what a failed check needs to become a verdict.
WATCH_S = 15


def start_database(bed: Testbed) -> None:
    bed.hosts[0].listen(bed.hosts[0].ip, PORT)
    bed.until_all("n1/pg", "up")


def prepare(bed: Testbed) -> Host:
    primary = bed.hosts[0]
    primary.declare(f"[services.pg]\nport = {PORT}\n")
    start_database(bed)
    time.sleep(LEARN_S)
    return primary


def leave_and_power_off(bed: Testbed, back_within: str) -> None:
    primary = bed.hosts[0]
    output = primary.output(f"phi leave --back-within {back_within}")
    assert "n1 has stopped" in output, output
    bed.power_off(primary)
    time.sleep(3)
    bed.drop()


def fails_over(standby: Host, within_s: float) -> bool:
    return "yes" in standby.output(f"phi wait n1/pg failed --timeout {within_s:.0f}s && echo yes")


def slow_disk(program: Path) -> Figures:
    """Each fsync takes 700 ms, or longer than the agent waits."""
    failovers = 0
    with testbed(program, 3) as bed:
        primary = prepare(bed)
        for delay_ms in (700, 6000):
            inject = f"-e trace=fsync -e inject=fsync:delay_enter={delay_ms}ms"
            log = f"strace-{delay_ms}.log"
            primary.start(log, f"strace -f {inject} -p {primary.process.pid}")
            until(lambda log=log: "attached" in (primary.folder / log).read_text(), "strace")
            leave_and_power_off(bed, "30m")
            assert "fsync" in (primary.folder / log).read_text()
            primary.start_agent()
            failovers += fails_over(bed.hosts[1], WATCH_S)
            start_database(bed)
    return {"failovers": (failovers, 0)}


def set_clock(host: Host, ahead_s: int) -> None:
    """Sets the wall clock of all processes that the host has started since the first call."""
    clock = host.folder / "clock"
    clock.with_suffix(".new").write_text(f"{ahead_s:+}")
    clock.with_suffix(".new").replace(clock)
    host.env |= {
        "LD_PRELOAD": "/usr/$LIB/faketime/libfaketimeMT.so.1",
        "FAKETIME_TIMESTAMP_FILE": str(clock),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }


def boot_with_wrong_clock(program: Path, ahead_s: int) -> Figures:
    """The database never returns, and a job never runs again. Both are due after a minute."""
    with testbed(program, 3) as bed:
        primary, standby = prepare(bed), bed.hosts[1]
        due_at = time.monotonic() + 60
        primary.output("phi beat job --every 50s --grace 10s")
        leave_and_power_off(bed, "60s")
        set_clock(primary, ahead_s)
        primary.start_agent()
        early = fails_over(standby, WATCH_S)
        set_clock(primary, 0)
        is_job_up = happens(lambda: standby.verdict("n1/job") == "up", 5)
        assert fails_over(standby, 120)
        late_s = time.monotonic() - due_at
        is_job_down = happens(lambda: standby.verdict("n1/job") == "down", 5)
    return {
        "early": (early or late_s < 0, 0),
        "late_s": (late_s, 5),
        "job_wrong": (not (is_job_up and is_job_down), 0),
    }


def clock_ahead(program: Path) -> Figures:
    return boot_with_wrong_clock(program, random.randrange(600, 86400))


def clock_behind(program: Path) -> Figures:
    return boot_with_wrong_clock(program, -random.randrange(600, 86400))


def clock_steps(program: Path) -> Figures:
    """Two standbys wait for a dead primary. One clock steps by 2 s, the other as in a suspend."""
    with testbed(program, 3) as bed:
        primary, *standbys = bed.hosts
        for host in standbys:
            host.stop(signal.SIGTERM)
            set_clock(host, 0)
            host.start_agent()
        primary.start_server("pg", 5432, "--port 5432")
        bed.until_all("n1/pg", "up")
        time.sleep(10)  # the witnesses learn that their checks work
        bed.power_off(primary)
        waiters = [host.start("wait.log", "phi wait n1/pg failed --for 30s") for host in standbys]
        for step in range(1, 5):
            for host, step_s in zip(standbys, (2, 20), strict=True):
                set_clock(host, step * step_s)
            time.sleep(12)
        stepped, suspended = (waiter.poll() for waiter in waiters)
    return {"never_ends": (stepped != 0, 0), "ends_after_suspend": (suspended is not None, 0)}


def full_disk(program: Path) -> Figures:
    """One job has run before the disk filled up, and again after that. Another one only after."""
    with testbed(program, 3) as bed:
        host, other = bed.hosts[:2]
        state = host.folder / "state"
        host.stop(signal.SIGTERM)
        files = {file: file.read_bytes() for file in state.iterdir()}
        run("mount", "-t", "tmpfs", "-o", "size=64k,mode=700", "phi-trial", str(state))
        try:
            for file, content in files.items():
                file.write_bytes(content)
            host.start_agent()
            # A more frequent job would have up to a minute of slack in its saved deadline.
            host.output("phi beat old --every 61s --grace 1s")
            time.sleep(40)
            assert "No space" in host.output("cat /dev/zero >state/filler")
            host.output("phi beat old; phi beat new --every 1day")
            bed.until_all("n1/new", "up")
            host.stop(signal.SIGTERM)
            host.start_agent()
            is_down = happens(lambda: "SERVICE DOWN" in other.output("phi"), 45)
            unmonitored = other.output("phi").count("SERVICE NOT WATCHED")
            host.output("phi beat old; phi beat new --every 1day")
            for job in ("n1/old", "n1/new"):
                bed.until_all(job, "up")
        finally:
            run("umount", "--lazy", str(state))
    return {"down": (is_down, 0), "unreported": (2 - unmonitored, 0)}


BOOTS = (slow_disk, clock_ahead, clock_behind, clock_steps, full_disk)
