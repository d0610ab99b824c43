"""Follows the guide to jobs on n1, with shorter times, while the agent restarts and loses its state."""

import contextlib
import shutil
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from scheduled_jobs import blocks, scheduled_jobs
from testbed import Figures, Host, Testbed, testbed, until
from units import units_after_reboot

EVERY_S, GRACE_S = 25, 5
LIMIT_S = EVERY_S + GRACE_S
# The agent runs as root here, so the group of its socket is that of root.
AS_BACKUP = "setpriv --reuid=backup --regid=backup --groups=0"


class Job:
    """The guide's job under another name, with a shell script as its program."""

    def __init__(self, host: Host, name: str) -> None:
        self.host, self.name = host, name
        self.script = host.folder / f"{name}.sh"
        table = blocks("1. Declare the job")[0].replace("services.backup", f"services.{name}")
        self.table = table.replace("24h", f"{EVERY_S}s").replace("2h", f"{GRACE_S}s")
        self.file = host.folder / "services.d" / f"{name}.toml"

    def command(self, script: str) -> str:
        """Returns what cron runs for the guide's line."""
        self.script.write_text(f"#!/bin/sh\n{script}\n")
        self.script.chmod(0o755)
        *_times, user, line = blocks("With cron")[0].strip().split(maxsplit=6)
        assert user == "backup", user
        line = line.replace("phi beat backup", f"phi beat {self.name}")
        cron_file = self.script.with_suffix(".cron")
        cron_file.touch(0o644)
        line = line.replace("/etc/cron.d/backup", str(cron_file))
        return f"{AS_BACKUP} {line.replace('/usr/local/bin/backup', str(self.script))}"

    def run(self, script: str) -> str:
        """Returns what cron would mail."""
        return self.host.output(self.command(script))

    def until(self, reason: str, member: Host, limit_s: float = 10) -> float:
        """Returns when the member has this reason."""
        what = f"{member.name} says {reason} of {self.name}"
        until(lambda: member.service(self.name).get("reason") == reason, what, limit_s)
        return time.monotonic()


def install(bed: Testbed, program: Path) -> None:
    """Copies the program, because the job's user may have no access to the build."""
    (bed.folder / "phi").unlink()
    shutil.copy(program, bed.folder / "phi")


@contextlib.contextmanager
def site(program: Path) -> Iterator[Testbed]:
    with testbed(program, 3) as bed:
        host = bed.hosts[0]
        install(bed, program)
        (host.folder / "services.d").mkdir()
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

        host.stop(signal.SIGTERM)
        (host.folder / "state/services.json").unlink()
        host.start_agent()
        # The job's own host comes first, because the others keep an alarm while its agent is away.
        for member in (host, other):
            for job, reason in ((never, "overdue"), (hangs, "overdue"), (fails, "exited")):
                job.until(reason, member)
        assert "success: not known" in host.output("phi status /hangs")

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


JOBS = (declared_jobs, scheduled_jobs, units_after_reboot)
