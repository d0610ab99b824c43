"""Embedded workers next to agents: their tenures and services. `PHI_SCHEDULER` names the example."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from owners import OWNERS
from testbed import Agent, Figures, Host, network, run, until

FREEZE_S = 8


class Worker:
    def __init__(self, host: Host, name: str) -> None:
        self.name, self.log = name, host.folder / name
        self.process = host.start(name, f"{os.environ['PHI_SCHEDULER']} {name} 127.0.0.1:7001")
        until(lambda: "Some" in self.log.read_text(), f"{name} has a tenure")
        self.port = self.lines()[0].rpartition(":")[2]

    def lines(self) -> list[str]:
        return self.log.read_text().splitlines()


@contextlib.contextmanager
def fleet(program: Path) -> Iterator[tuple[Host, Agent, list[Worker]]]:
    """Yields one host with three agents and three workers on its loopback."""
    with network(1) as bed:
        host = bed.hosts[0]
        agents = [Agent(bed.folder / f"a{it}", f"127.0.0.1:700{it}") for it in (1, 2, 3)]
        for agent in agents:
            agent.prefix = host.prefix
            agent.join(program, "--cluster=scheduler", "--seed=127.0.0.1:7001")
        workers = [Worker(host, f"w{number}") for number in (1, 2, 3)]
        time.sleep(8)
        yield host, agents[0], workers


def wait_for_failure(agent: Agent, who: str, seconds: int) -> bool:
    command = [agent.program, "wait", who, "failed", "--timeout", f"{seconds}s"]
    return subprocess.run(command, env=agent.env, capture_output=True, check=False).returncode == 0


def failures(agent: Agent) -> int:
    return sum(it["failed"] for it in agent.ask("GET /v1/services?history=true")["events"])


def frozen_worker(program: Path) -> Figures:
    with fleet(program) as (_, agent, (worker, *_)):
        worker.process.send_signal(signal.SIGSTOP)
        time.sleep(FREEZE_S)
        before = worker.lines()
        old = before[-1].partition(":")[0]
        worker.process.send_signal(signal.SIGCONT)
        time.sleep(5)
        after = [line.partition(":")[0] for line in worker.lines()[len(before) :]]
        assert "Some" in old, before
        return {
            "old_tenure": (after.count(old), 0),
            "no_new_tenure": ("Some" not in after[-1], 0),
            "failures": (failures(agent), 0),
        }


def frozen_worker_among_released(_program: Path) -> Figures:
    """The agents run the released program `PHI_OLD`."""
    return frozen_worker(Path(os.environ["PHI_OLD"]))


def killed_worker(program: Path) -> Figures:
    """One worker is killed, and another one leaves."""
    with fleet(program) as (_, agent, (killed, leaving, _)):
        began = time.monotonic()
        killed.process.kill()
        assert wait_for_failure(agent, "w1/work", 15)
        failed_s = time.monotonic() - began
        leaving.process.terminate()
        time.sleep(5)
        services = {it["member"]: it for it in agent.ask("GET /v1/services")["services"]}
        assert services["w1"]["why"] == "its process has ended", services
        assert services["w2"]["state"] == "ended", services
        assert "--forget" not in str(agent.ask("GET /v1/status"))
        listed = agent.ask("GET /v1/available?service=work&floor=50")["available"]
        assert [it["name"] for it in listed] == ["w3"], listed
        return {"failed_s": (failed_s, 6)}


def workers_that_still_run(program: Path) -> Figures:
    """All processes pause. Then a firewall rejects the datagrams to one worker."""
    with fleet(program) as (host, agent, (worker, *_)):
        host.signal_all(signal.SIGSTOP)
        time.sleep(FREEZE_S)
        host.signal_all(signal.SIGCONT)
        time.sleep(5)
        rule = f"type filter hook input priority 0; udp dport {worker.port} reject;"
        run(*host.prefix, "nft", "-f", "-", text=f"table inet phi {{ chain in {{ {rule} }}\n}}\n")
        is_confirmed = wait_for_failure(agent, "w1/work", 20)
        assert agent.ask("GET /v1/members/w1").get("state") != "up"
        return {"confirmed": (is_confirmed, 0), "failures": (failures(agent), 0)}


FAULTS = (frozen_worker, frozen_worker_among_released, killed_worker, workers_that_still_run)
WORKERS = (*FAULTS, *OWNERS)
