"""How fast all agents learn of a failed service, and what services cost."""

import math
import os
import signal
import statistics
import time
from pathlib import Path

from testbed import Figures, Host, Testbed, testbed, until


def start(bed: Testbed, host: Host, name: str) -> int:
    host.start(name, f"phi beat {name} -- sh -c 'echo $$; exec sleep 999'")
    bed.until_all(f"/{name}", "up")
    until((host.folder / name).read_text, "the service prints its pid")
    return int((host.folder / name).read_text())


def fail(bed: Testbed, name: str, pid: int, how: signal.Signals) -> tuple[float, float]:
    """Returns the times from the signal to the last agent's events: down, and failed."""
    since = time.monotonic()
    os.kill(pid, how)
    time.sleep(3)  # questions would take processor time from the agents

    def last(field: str, value: object) -> float:
        def first(host: Host) -> float:
            times = [at for it, at in host.changes(field, value) if it == name]
            return min(times, default=math.inf)

        until(lambda: math.isfinite(max(map(first, bed.hosts))), f"{name}: {field} is {value}")
        return max(map(first, bed.hosts)) - since

    return last("state", "down"), last("failed", True)


def speed(program: Path) -> Figures:
    with testbed(program, 32) as bed:
        all_of = [(f"s{n}", start(bed, bed.hosts[n], f"s{n}")) for n in range(11)]
        calm = [fail(bed, *it, signal.SIGKILL) for it in all_of[:5]]
        hang, hang_failed = fail(bed, *all_of[5], signal.SIGSTOP)
        bed.drop("numgen random mod 100 < 30")
        time.sleep(10)
        lossy = [fail(bed, *it, signal.SIGKILL)[0] for it in all_of[6:]]
    return {
        "kill_median_s": (statistics.median(down for down, _ in calm), 0.1),
        "kill_failed_median_s": (statistics.median(failed for _, failed in calm), 0.5),
        "kill_loss_median_s": (statistics.median(lossy), 1.5),
        "kill_loss_max_s": (max(lossy), math.inf),
        "hang_s": (hang, 5),
        "hang_failed_s": (hang_failed, 5),
    }


def traffic(program: Path) -> Figures:
    with testbed(program, 32) as bed:
        time.sleep(90)  # after a busy start, the versions travel when the stalls are forgotten
        idle = bed.traffic(30)
        for host in bed.hosts:
            for number in range(16):
                # Heartbeats never leave the host, so their interval does not matter here.
                host.ask(f"PUT /v1/services/service-{number}", '{"every_s": 3600}')
            time.sleep(1)
        time.sleep(10)
        busy = bed.traffic(60)
        listed = min(len(host.ask("GET /v1/services")["services"]) for host in bed.hosts)
    return {
        "idle_bytes_s": (idle, math.inf),
        "extra_percent": (100 * (busy / idle - 1), 10),
        "unlisted": (32 * 16 - listed, 0),
    }


def starved(program: Path) -> Figures:
    """Eight services and their agent get what four busy loops leave. Then all stop for 10 s."""
    with testbed(program, 3) as bed:
        host, cpu = bed.hosts[0], min(os.sched_getaffinity(0))
        for number in range(8):
            start(bed, host, f"s{number}")
        for task in [it for pid in host.pids() for it in os.listdir(f"/proc/{pid}/task")]:
            os.sched_setaffinity(int(task), {cpu})
            os.sched_setscheduler(int(task), os.SCHED_IDLE, os.sched_param(0))
        burn = f"taskset -c {cpu} timeout 40 sh -c 'while :; do :; done'"
        for burner in [host.start("burn", burn) for _ in range(4)]:
            burner.wait()
        waited = Path(f"/proc/{host.process.pid}/schedstat").read_text().split()[1]
        for how in (signal.SIGSTOP, signal.SIGCONT):
            host.signal_all(how)
            time.sleep(10)
        bed.until_all("/s0", "up")
        blamed = {name for it in bed.hosts for name, _ in it.changes("state", "down")}
    return {"blamed": (len(blamed), 0), "agent_waited_s": (int(waited) / 1e9, math.inf)}
