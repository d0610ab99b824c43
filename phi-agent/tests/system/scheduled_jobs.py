"""Follows the guide to jobs under real cron and a real systemd timer, on hosts that reboot.

All files are as the guide prints them, with these exceptions: the schedule is changed to get a run
within a minute, the time limits are seconds, and the script has a trap, locks itself and counts its runs.
"""

import json
import os
import re
import textwrap
import time
from abc import ABC, abstractmethod
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from systemd_hosts import Site, SystemdHost, site
from testbed import RECIPES, Figures, until

GUIDES = [RECIPES.parent / "docs/guides" / page for page in ("jobs.md", "services.md")]
GUIDE = "".join(page.read_text() for page in GUIDES)
UNITS = "/etc/systemd/system"
# The second step of the script's pipe writes this file.
OUTPUT = "/srv/backups/data.tar.gz.new"
LIMIT = "8s"
# Long enough for the host check to fail, and for the verdict *failed*.
OFF_S = 15
# The result of a run reaches the other hosts sooner, even on a loaded machine.
NEWS_S = 15
SLOW_TO_STOP = "#!/bin/sh\ntrap 'sleep 2; exit 0' TERM\nsleep 9999 &\nwait\n"


def blocks(heading: str) -> list[str]:
    """Returns the files and scripts between this heading of the guides and the next one."""
    section = GUIDE.split(f"## {heading}\n")[1].split("\n##")[0]
    found = re.findall(r"(?ms)^ *```(\w+)\n(.*?)^ *```", section)
    return [textwrap.dedent(block) for kind, block in found if kind != "console"]


def quoted(start: str) -> str:
    """Returns the first code in the guides' text, or after a prompt, that begins like this."""
    code: str = re.findall(rf"(?:`|# )({re.escape(start)}[^`\n]*)", GUIDE)[0]
    return code


class Scheduler(ABC):
    """Runs the guide's job on one host."""

    def __init__(self, host: SystemdHost) -> None:
        self.host = host

    @abstractmethod
    def restore_schedule(self) -> None:
        """Sets the job up as printed."""

    @abstractmethod
    def schedule_each_minute(self, has_limit: bool) -> None: ...

    def count_runs(self) -> int:
        return len((self.host.root / "srv/backups/runs").read_text().splitlines())

    def run_once(self, has_limit: bool = False) -> None:
        runs = self.count_runs()
        self.schedule_each_minute(has_limit)
        until(lambda: self.count_runs() > runs, f"a run begins on {self.host.name}", 150)
        self.host.until("! pgrep -u backup")
        self.restore_schedule()


class Cron(Scheduler):
    def restore_schedule(self) -> None:
        (line,) = blocks("With cron")
        self.host.write("/etc/cron.d/backup", line)

    def schedule_each_minute(self, has_limit: bool) -> None:
        (line,) = blocks("With cron")
        *_times, command = line.split(maxsplit=5)
        if has_limit:
            limit = quoted("timeout ").replace("1h", LIMIT)
            command = command.replace("phi beat", f"{limit} phi beat")
        self.host.write("/etc/cron.d/backup", f"* * * * * {command}")


class Timer(Scheduler):
    def restore_schedule(self) -> None:
        self._install(*blocks("With a systemd timer"))

    def schedule_each_minute(self, has_limit: bool) -> None:
        service, timer = blocks("With a systemd timer")
        if has_limit:
            service += quoted("TimeoutStartSec=").replace("1h", LIMIT) + "\n"
        self._install(service, re.sub("OnCalendar=.*", "OnCalendar=minutely\nAccuracySec=1s", timer))

    def _install(self, service: str, timer: str) -> None:
        self.host.write(f"{UNITS}/backup.service", service)
        self.host.write(f"{UNITS}/backup.timer", timer)
        self.host.run(f"systemctl daemon-reload; {quoted('systemctl enable')}")

    def miss_run(self) -> None:
        """Makes it look as if the host, which must be off, had been off for two days."""
        long_ago = time.time() - 2 * 86_400
        stamp = self.host.root / "var/lib/systemd/timers/stamp-backup.timer"
        os.utime(stamp, (long_ago, long_ago))


class Observers:
    """The other hosts, and what they say about one service."""

    def __init__(self, hosts: Site, owner: SystemdHost, service: str) -> None:
        self.hosts = [host for host in hosts.hosts if host is not owner]
        self.who = f"{owner.name}/{service}"

    def events(self, host: SystemdHost) -> list[dict[str, Any]]:
        lines = host.run(f"phi events {self.who} --json").splitlines()
        return [json.loads(line) for line in lines]

    def agree_on(self, reason: str) -> bool:
        """Returns whether all of them soon give this reason."""

        def is_latest(host: SystemdHost) -> bool:
            return [event["reason"] for event in self.events(host)[-1:]] == [reason]

        try:
            until(lambda: all(map(is_latest, self.hosts)), reason, NEWS_S, 0.5)
        except TimeoutError:
            return False
        return True

    def mark(self) -> list[int]:
        return [len(self.events(host)) for host in self.hosts]

    def states_since(self, mark: list[int]) -> set[str]:
        new = [self.events(host)[count:] for host, count in zip(self.hosts, mark, strict=True)]
        return {event["state"] for events in new for event in events}


def set_up_job(scheduler: Scheduler) -> None:
    host = scheduler.host
    (table,) = blocks("1. Declare the job")
    (script,) = blocks("2. Put the steps into a script")
    # Many scripts have such a lock, which must not meet that of the cron line.
    own_lock = 'exec 9<"$0"; flock -n 9 || exit 0\n'
    additions = f"trap 'exit 0' TERM\n{own_lock}echo run >>/srv/backups/runs\n"
    assert "pipefail\n" in script
    host.write("/usr/local/bin/backup", script.replace("pipefail\n", f"pipefail\n{additions}"), 0o755)
    host.write("/srv/data/file", "data\n")
    host.write("/srv/backups/runs", "")
    host.write("/etc/phi/services.d/backup.toml", table)
    # That mode is systemd's own, which Debian changes.
    host.run("chmod 755 /run/lock; chown -R backup /srv/backups")
    host.run(f"{quoted('systemctl reload')}; {quoted('usermod')}")
    scheduler.restore_schedule()


def try_runs(hosts: Site, scheduler: Scheduler) -> dict[str, bool]:
    """Returns for each kind of run whether the other hosts got its result. Leaves an alarm."""
    host = scheduler.host
    observers = Observers(hosts, host, "backup")
    set_up_job(scheduler)
    assert observers.agree_on("starting")
    is_right = {}

    host.run(f"ln -s /dev/full {OUTPUT}")
    scheduler.run_once()
    is_right["second_step"] = observers.agree_on("exited")

    host.run(f"rm {OUTPUT}")
    scheduler.run_once()
    is_right["success"] = observers.agree_on("alive")
    assert host.run("tar -xOf /srv/backups/data.tar.gz") == "data\n"

    # No process reads this pipe, so the script hangs.
    host.run(f"mkfifo -m 666 {OUTPUT}")
    scheduler.run_once(has_limit=True)
    is_right["time_limit"] = observers.agree_on("killed")
    host.run(f"rm {OUTPUT}")
    return is_right


def reboot(observers: Observers, host: SystemdHost) -> set[str]:
    """Returns the states that the other hosts give the service during a plain reboot."""
    mark = observers.mark()
    host.reboot(OFF_S)
    for observer in observers.hosts:
        observer.until(f"phi wait {host.name} up --timeout 0s")
    # A restarted agent raises no alarm in its first 5 s.
    time.sleep(8)
    return observers.states_since(mark)


def try_reboots(hosts: Site, cron: Cron) -> dict[str, bool]:
    """Reboots a host whose job has an alarm, and again after a success."""
    host = cron.host
    job, server = Observers(hosts, host, "backup"), Observers(hosts, host, "worker")
    is_right = {}

    (unit,) = blocks("A process")
    host.write(f"{UNITS}/worker.service", unit)
    host.write("/usr/local/bin/worker", SLOW_TO_STOP, 0o755)
    host.run("useradd --system worker; systemctl daemon-reload; systemctl start worker")
    assert server.agree_on("alive")
    mark = server.mark()
    is_right["alarm_in_reboot"] = reboot(job, host) <= {"down"} and job.agree_on("killed")
    is_right["server_in_reboot"] = "down" not in server.states_since(mark) and server.agree_on("ended")

    cron.run_once()
    assert job.agree_on("alive")
    is_right["success_in_reboot"] = reboot(job, host) == {"unknown", "up"} and job.agree_on("alive")
    return is_right


def catches_up(hosts: Site, timer: Timer) -> bool:
    """Returns whether a run at boot clears the alarm, although the agent is slow to start."""
    host = timer.host
    # That outlasts the 3 s for which `phi beat` waits for an agent that it has never reached.
    host.write(f"{UNITS}/phi.service.d/slow.conf", "[Service]\nExecStartPre=sleep 10\n")
    runs = timer.count_runs()
    host.shut_down()
    timer.miss_run()
    host.power_on()
    until(lambda: timer.count_runs() > runs, "the timer catches up", 150)
    host.until("systemctl is-active phi")
    return Observers(hosts, host, "backup").agree_on("alive")


def scheduled_jobs(program: Path) -> Figures:
    """One host has the job under cron, and one under a timer. Each figure counts a wrong answer."""
    with site(program, ["db1", "db2", "app1"], packages=["cron"]) as hosts:
        cron, timer = Cron(hosts["db1"]), Timer(hosts["db2"])
        with ThreadPoolExecutor() as pool:
            of_cron, of_timer = pool.map(try_runs, [hosts, hosts], [cron, timer])
        of_cron |= try_reboots(hosts, cron)
        of_timer["run_at_boot"] = catches_up(hosts, timer)
    return {
        f"{scheduler}_{case}": (not is_right, 0)
        for scheduler, cases in (("cron", of_cron), ("timer", of_timer))
        for case, is_right in cases.items()
    }
