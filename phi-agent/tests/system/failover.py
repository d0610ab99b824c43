"""`failed` comes only on evidence, and it does come when a service or its host is dead."""

import math
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed import Figures, Host, Testbed, testbed, until

# Much longer than any verdict takes.
QUIET_S = 20
# The time in which the members find that a host and its ports answer.
LEARN_S = 8
NAMES = ("plain", "port")


def answers(asking: list[Host], questions: list[str], limit_s: float = QUIET_S) -> list[float]:
    """Runs `phi wait QUESTION` on each host. Returns when each one succeeded, or infinity."""
    since = time.monotonic()

    def answer(host: Host, question: str) -> float:
        code = host.start("wait.log", f"phi wait {question} --timeout {limit_s}s").wait()
        if code not in (0, 1, 75):
            raise RuntimeError(f"{host.name}: phi wait {question} exits with {code}")
        return time.monotonic() - since if code == 0 else math.inf

    with ThreadPoolExecutor(len(asking) * len(questions)) as pool:
        runs = [pool.submit(answer, host, it) for it in questions for host in asking]
        return [run.result() for run in runs]


def wrong(asking: list[Host], *questions: str) -> int:
    """Returns how many answers say yes at some moment of a quiet time."""
    return sum(map(math.isfinite, answers(asking, list(questions))))


def slowest(asking: list[Host], *questions: str) -> list[float]:
    """Returns for each question when the last host said yes."""
    times = answers(asking, list(questions), 40)
    return [max(times[at : at + len(asking)]) for at in range(0, len(times), len(asking))]


def serve(bed: Testbed, *hosts: Host) -> list[int]:
    """Starts `plain`, and `port` with --port, on each host. Returns the pids of `port`."""
    for host in hosts:
        host.start_server("plain", 80)
    pids = [host.start_server("port", 81, "--port 81") for host in hosts]
    for who in [f"{host.name}/{name}" for host in hosts for name in NAMES]:
        bed.until_all(who, "up")
    time.sleep(LEARN_S)
    return pids


def neighbours(bed: Testbed, host: Host) -> tuple[list[Host], list[Host]]:
    """Returns the neighbours of this host, and all other hosts."""
    names = {it["name"] for it in host.ask("GET /v1/members")["members"] if it["observed"]}
    others = [it for it in bed.hosts if it is not host]
    return [it for it in others if it.name in names], [it for it in others if it.name not in names]


def alarms(hosts: list[Host]) -> int:
    """Returns how many problems with services these hosts name."""
    problems = [it for host in hosts for it in host.ask("GET /v1/status")["problems"]]
    return sum(it["problem"] == "service-down" for it in problems)


def dead_host(program: Path) -> Figures:
    with testbed(program, 7) as bed:
        busy, idle, *_ = bed.hosts[2:]
        asking = bed.hosts[:2]
        serve(bed, busy)
        bed.power_off(busy)
        questions = [f"{busy.name}/plain down", f"{busy.name}/plain failed"]
        questions += [f"{busy.name}/port failed", f"{busy.name} failed"]
        down, failed, port, host = slowest(asking, *questions)
        bed.power_off(busy, idle)
        (bare,) = slowest(asking, f"{idle.name} failed")
    return {
        "down_s": (down, 10),
        "failed_s": (failed, 10),
        "with_port_failed_s": (port, 10),
        "host_failed_s": (host, 10),
        "host_without_services_failed_s": (bare, 10),
    }


def dead_agent(program: Path) -> Figures:
    """Agents are killed or hang. Then a server dies, which only --port can show."""
    with testbed(program, 7) as bed:
        killed, hung, idle, *_ = bed.hosts[2:]
        asking = bed.hosts[:2]
        pid, _ = serve(bed, killed, hung)
        killed.stop(signal.SIGKILL)
        idle.stop(signal.SIGKILL)
        hung.process.send_signal(signal.SIGSTOP)
        questions = [f"{it.name} failed" for it in (killed, hung, idle)]
        questions += [f"{it.name}/{name} down" for it in (killed, hung) for name in NAMES]
        blamed = wrong(asking, *questions)
        os.kill(pid, signal.SIGKILL)
        (closed,) = slowest(asking, f"{killed.name}/port failed")
        blamed += wrong(asking, f"{killed.name} failed", f"{killed.name}/plain down")
    # The promise of the manual. Witnesses try an open port only every 10 s.
    return {"blamed": (blamed, 0), "closed_port_failed_s": (closed, 15)}


def dead_reporter(program: Path) -> Figures:
    """`phi beat` is killed, and the server that its program has started lives on."""
    with testbed(program, 5) as bed:
        host, asking = bed.hosts[2], bed.hosts[:3]
        script = "sh -c '\"$@\" & wait' --"
        pids = [host.start_server("plain", 80, "", script)]
        pids += [host.start_server("port", 81, "--port 81", script)]
        for name in NAMES:
            bed.until_all(f"/{name}", "up")
        time.sleep(LEARN_S)
        for reporter in host.reporters:
            reporter.kill()
        blamed = wrong(asking, "/plain failed", "/port failed", "/port down")
        (down,) = slowest(asking, "/plain down")
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        (closed,) = slowest(asking, "/port failed")
        blamed += wrong(asking, "/plain failed")
    return {
        "blamed": (blamed, 0),
        "silent_is_not_down": (math.isinf(down), 0),
        "closed_port_failed_s": (closed, 10),
    }


def cut_from_neighbours(program: Path) -> Figures:
    """A host is cut from its neighbours only, and then its agent stops."""
    with testbed(program, 11) as bed:
        hosts = bed.hosts[2:4]
        serve(bed, *hosts)
        blamed = 0
        for host, how in zip(hosts, (signal.SIGKILL, signal.SIGTERM), strict=True):
            near, far = neighbours(bed, host)
            ends = [(it.name, host.name) for it in near] + [(host.name, it.name) for it in near]
            bed.drop(*(f'iifname "{a}" oifname "{b}"' for a, b in ends))
            time.sleep(5)
            host.stop(how)
            questions = [f"{host.name}/{name} down" for name in NAMES]
            blamed += wrong([near[0], far[0]], f"{host.name} failed", *questions)
            bed.drop()
            host.start_agent()
            bed.until_all(f"{host.name}/port", "up")
            time.sleep(LEARN_S)
        downs = sum(len(it.changes("state", "down")) for it in bed.hosts)
    return {"blamed": (blamed, 0), "down_events": (downs, 0)}


def firewall(program: Path) -> Figures:
    """A firewall drops only the agent's port on the way in. The agent is still heard."""
    with testbed(program, 7) as bed:
        # Ids are random, so one host can have all six others as neighbours.
        host = max(bed.hosts, key=lambda it: len(neighbours(bed, it)[1]))
        serve(bed, host)
        near, far = neighbours(bed, host)
        port = host.ask("GET /v1/self")["addr"].rpartition(":")[2]
        bed.drop(*(f'oifname "{host.name}" {it} dport {port}' for it in ("udp", "tcp")))
        questions = [f"{host.name}{it}" for it in (" failed", "/plain failed", "/port down")]
        blamed = sum(map(math.isfinite, answers([near[0], far[0]], questions, 90)))
        failed = sum(len(it.changes("failed", True)) for it in bed.hosts)
        unnoticed = near[0].verdict(host.name) == "up"
    return {"blamed": (blamed, 0), "failed_events": (failed, 0), "unnoticed": (unnoticed, 0)}


def reboot(program: Path) -> Figures:
    """A host announces its return with `phi leave --back-within`, and never comes back."""
    with testbed(program, 5) as bed:
        host, asking = bed.hosts[2], bed.hosts[:2]
        serve(bed, host)
        promised = time.monotonic() + 45
        host.start("leave.log", "phi leave --back-within 45s").wait()
        bed.power_off(host)
        early = wrong(asking, f"{host.name} failed", "/plain failed", "/port failed")
        early += alarms(asking)
        (down,) = slowest(asking, "/plain down")
        is_down_late = math.isinf(down) or time.monotonic() > promised
        start = time.monotonic()
        times = answers(asking, [f"{host.name} failed", "/plain failed", "/port failed"], 60)
        early += sum(start + it < promised for it in times)
        until(lambda: alarms(asking), "the services raise an alarm")
    return {
        "early": (early, 0),
        "down_is_late": (is_down_late, 0),
        "failed_after_promise_s": (start + max(times) - promised, 10),
    }


FAILOVER = (dead_host, dead_agent, dead_reporter, cut_from_neighbours, firewall, reboot)
