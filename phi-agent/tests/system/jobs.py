"""Follows the guide to jobs on n1, with shorter times, and the steps for a rollback to 0.11.0.

PHI_BEFORE_JOBS names the program of that version.
"""

import contextlib
import os
import re
import shutil
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from testbed import RECIPES, Figures, Host, Testbed, testbed, until

GUIDE = (RECIPES.parent / "docs/guides/services.md").read_text().partition("## A job\n")[2]
EVERY_S, GRACE_S = 25, 5
LIMIT_S = EVERY_S + GRACE_S
# The agent runs as root here, so the group of its socket is that of root.
AS_BACKUP = "setpriv --reuid=backup --regid=backup --groups=0"


def block(language: str) -> str:
    text: str = re.findall(rf"(?s)```{language}\n(.*?)```", GUIDE)[0]
    return text


class Job:
    """The guide's job under another name, with a shell script as its program."""

    def __init__(self, host: Host, name: str) -> None:
        self.host, self.name = host, name
        self.script = host.folder / f"{name}.sh"
        table = block("toml").replace("services.backup", f"services.{name}")
        self.table = table.replace("24h", f"{EVERY_S}s").replace("2h", f"{GRACE_S}s")
        self.file = host.folder / "services.d" / f"{name}.toml"

    def command(self, script: str, flags: str = "", program: str = "phi") -> str:
        """Returns what cron runs for the guide's line."""
        self.script.write_text(f"#!/bin/sh\n{script}\n")
        self.script.chmod(0o755)
        *_times, user, line = block("text").strip().split(maxsplit=6)
        assert user == "backup", user
        line = line.replace("phi beat backup", f"{program} beat {self.name} {flags}")
        line = line.replace("/run/lock/backup", f"{self.host.folder}/locks/{self.name}")
        return f"{AS_BACKUP} {line.replace('/usr/local/bin/backup', str(self.script))}"

    def run(self, script: str, flags: str = "", program: str = "phi") -> str:
        """Returns what cron would mail."""
        return self.host.output(self.command(script, flags, program))

    def until(self, reason: str, member: Host, limit_s: float = 10) -> float:
        """Returns when the member has this reason."""
        what = f"{member.name} says {reason} of {self.name}"
        until(lambda: member.service(self.name).get("reason") == reason, what, limit_s)
        return time.monotonic()


def install(bed: Testbed, program: Path, name: str = "phi") -> None:
    """Copies the program, because the job's user may have no access to the build."""
    (bed.folder / name).unlink(missing_ok=True)
    shutil.copy(program, bed.folder / name)


@contextlib.contextmanager
def site(program: Path) -> Iterator[Testbed]:
    with testbed(program, 3) as bed:
        host = bed.hosts[0]
        install(bed, program)
        (host.folder / "services.d").mkdir()
        (host.folder / "locks").mkdir()
        shutil.chown(host.folder / "locks", "backup")
        host.declare("")
        yield bed


def declare(*jobs: Job) -> None:
    for job in jobs:
        job.file.write_text(job.table)
    jobs[0].host.process.send_signal(signal.SIGHUP)
    until(lambda: all(job.host.service(job.name).get("declared") for job in jobs), "the reload")


def restart(host: Host, how: signal.Signals) -> None:
    host.stop(how)
    host.start_agent()
    until(host.present, f"{host.name} answers")


def declared_jobs(program: Path) -> Figures:
    """Three jobs never run, hang and fail, while playbooks repeat and the agent crashes."""
    with site(program) as bed:
        host, other, _ = bed.hosts
        jobs = never, hangs, fails = [Job(host, name) for name in ("never", "hangs", "fails")]
        declared_at = time.monotonic()
        declare(*jobs)
        never.until("starting", other)
        assert "it has not run yet" in other.output("phi status /never")
        assert "Due   a successful run" in host.output("phi status /never")
        assert "exit 0" in other.output("phi; echo exit $?")
        refusal = host.output("setpriv --reuid=nobody --groups=0 phi beat never")
        assert "belongs to user" in refusal, refusal

        mail = hangs.run("sleep 999 >/dev/null 2>&1 &")
        succeeded_at = time.monotonic()
        host.start("mail", hangs.command("exec sleep 999"))
        mail += fails.run("exit 3")
        failed_at = time.monotonic()
        failure_s = fails.until("exited", other) - failed_at
        # The hung run has the lock, so this one is skipped.
        mail += hangs.run("true")

        while time.monotonic() < declared_at + LIMIT_S - 8:
            restart(host, signal.SIGKILL)
            declare(*jobs)
        never_s = never.until("overdue", other, LIMIT_S) - declared_at - LIMIT_S
        hang_s = hangs.until("overdue", other, LIMIT_S) - succeeded_at - LIMIT_S

        for how in (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL):
            restart(host, how)
            declare(*jobs)
            assert all(host.service(job.name)["state"] == "down" for job in jobs)
        until(lambda: other.output("phi").count("SERVICE DOWN") == 3, "all alarms stay")
        for job in (never, fails):
            mail += job.run("true")
            job.until("alive", other)
        mail += (host.folder / "mail").read_text()
    assert not mail, mail
    return {
        "early": (min(never_s, hang_s) < -0.5, 0),
        "late_s": (max(never_s, hang_s), 2),
        "failure_s": (failure_s, 2),
    }


def job_rollback(program: Path) -> Figures:
    """An old `phi beat` meets the new agent. Then the host is rolled back, and upgraded again."""
    old = Path(os.environ["PHI_BEFORE_JOBS"])
    flags = f"--every {EVERY_S}s --grace {GRACE_S}s"
    with site(program) as bed:
        host, other, _ = bed.hosts
        install(bed, old, "phi-old")
        install(bed, program, "phi-new")
        jobs = idle, runs, mixed, failed = [
            Job(host, name) for name in ("idle", "runs", "mixed", "failed")
        ]
        declare(*jobs)
        assert "upgrade `phi beat`" in failed.run("true", program="phi-old")
        assert host.service("failed")["reason"] == "starting"
        failed.run("exit 3", program="phi-old")
        failed.until("exited", other)

        mail = "".join(job.run("true", flags) for job in (runs, mixed, idle))
        idle_since = time.monotonic()
        for job in jobs:
            job.file.unlink()
        install(bed, old)
        restart(host, signal.SIGTERM)
        assert host.service("failed")["reason"] == "exited"
        idle.until("alive", other)
        time.sleep(5)
        mail += runs.run("true", flags) + mixed.run("true", flags, "phi-new")
        runs_since = time.monotonic()
        idle_s = idle.until("silent", other, 2 * LIMIT_S) - idle_since - LIMIT_S
        assert [host.service(job.name)["state"] for job in (runs, mixed)] == ["ended"] * 2
        run_s = runs.until("overdue", other, LIMIT_S) - runs_since - LIMIT_S
        mixed.until("overdue", other)

        install(bed, program)
        restart(host, signal.SIGTERM)
        declare(*jobs)
        assert all(host.service(job.name)["state"] == "down" for job in jobs)
    assert not mail, mail
    return {"early": (min(idle_s, run_s) < -1, 0), "late_s": (max(idle_s, run_s), 2)}


JOBS = (declared_jobs, job_rollback)
