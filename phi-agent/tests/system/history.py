"""A long history must not cost a healthy cluster its majority.

Real agents on loopback live through weeks of ordinary work, with a short `forget-after`.
The upgraded variants begin with the released program `PHI_OLD`, and with the files that it writes.
"""

import itertools
import math
import os
import signal
import subprocess
import time
from pathlib import Path

from testbed import Agent, Figures, happens, loopback, until

FORGET_AFTER_S = 40
# A restarted agent must sync and hold a majority for a while before it expires a member.
SETTLE_S = 30
# With four members, each one restarts well within `FORGET_AFTER_S`.
RESTART_EVERY_S = 7


def start(agent: Agent, program: Path, seeds: list[Agent]) -> None:
    flags = [f"--seed={seed.addr}" for seed in seeds if seed is not agent]
    agent.join(program, f"--forget-after={FORGET_AFTER_S}s", *flags)


def restart(agent: Agent, program: Path, seeds: list[Agent]) -> None:
    agent.stop(signal.SIGTERM)
    start(agent, program, seeds)


def retire(agent: Agent) -> None:
    subprocess.run([agent.program, "leave"], env=agent.env, check=True, stdout=subprocess.DEVNULL)
    agent.process.wait(30)


def states(agent: Agent) -> dict[str, str]:
    return {member["name"]: member["state"] for member in agent.ask("GET /v1/members")["members"]}


def count(agent: Agent) -> tuple[int, int]:
    """Returns how many members are present, and how many count for the majority."""
    majority = agent.ask("GET /v1/self")["majority"]
    return majority["present"], majority["known"]


def until_met(agents: list[Agent]) -> None:
    until(lambda: all(count(agent)[0] == len(agents) for agent in agents), "the agents meet")


def form(agents: list[Agent], program: Path) -> None:
    agents[0].new_key(program)
    for agent in agents:
        start(agent, program, agents[:1])
    until_met(agents)
    time.sleep(10)  # time for saving the members


def roll(agents: list[Agent], program: Path, running: list[Agent]) -> None:
    for agent in agents:
        restart(agent, program, agents[:2])
        until_met(running)
        time.sleep(3)


def miscounts(agents: list[Agent], when: str) -> int:
    """Returns how many of these agents still count any other member after a minute."""

    def wrong() -> list[Agent]:
        return [agent for agent in agents if count(agent) != (len(agents), len(agents))]

    happens(lambda: not wrong(), 60)
    for agent in wrong():
        present, known = count(agent)
        print(f"{when}, {agent.name} counts {present} of {known}: {states(agent)}", flush=True)
    return len(wrong())


def restart_after_a_death(program: Path, first_program: Path) -> Figures:
    """A member dies. Three servers keep restarting, and each deploy replaces a worker."""
    with loopback(12) as agents:
        servers, dead, workers = agents[:3], agents[3], iter(agents[4:])
        worker = next(workers)
        form([*servers, dead, worker], first_program)
        dead.stop()
        until(lambda: states(servers[0])[dead.name] == "down", "the verdict")
        verdict_at = time.monotonic()
        # The age of the verdict after each restart, and how many agents list the dead member.
        samples: list[tuple[float, int]] = []
        turns = itertools.cycle([*servers, None])
        while time.monotonic() - verdict_at < 3 * FORGET_AFTER_S:
            if server := next(turns):
                restart(server, program, servers)
            else:
                retire(worker)
                worker = next(workers)
                start(worker, program, servers)
            time.sleep(RESTART_EVERY_S)
            listing = sum(dead.name in states(agent) for agent in [*servers, worker])
            samples.append((time.monotonic() - verdict_at, listing))
        counts = [count(agent) for agent in [*servers, worker]]
    last_listed_s = max((age_s for age_s, listing in samples if listing), default=0)
    expired_s = min((age_s for age_s, _ in samples if age_s > last_listed_s), default=math.inf)
    early = sum(listing < 4 for age_s, listing in samples if age_s < FORGET_AFTER_S - 1)
    return {
        "expired_early": (early, 0),
        "expired_s": (expired_s, FORGET_AFTER_S + SETTLE_S),
        "miscounts": (sum(counted != (4, 4) for counted in counts), 0),
    }


def return_after_a_scale_down(program: Path, first_program: Path) -> Figures:
    """One of ten hosts is off. Six retire, 40 come and go, and three servers restart."""
    with loopback(50) as agents:
        servers, retiring, absent, workers = agents[:3], agents[3:9], agents[9], agents[10:]
        form(agents[:10], first_program)
        absent.stop()
        if program != first_program:
            roll(agents[:9], program, agents[:9])
        for agent in retiring:
            retire(agent)
        for worker in workers:
            start(worker, program, servers)
            until_met([*servers, worker])
            retire(worker)
        until(
            lambda: all(len(states(server)) == len(servers) for server in servers),
            "the departed members expire",
            FORGET_AFTER_S + SETTLE_S,
        )
        roll(servers, program, servers)

        running = [*servers, absent]
        start(absent, program, servers)
        after_return = miscounts(running, "after the return")
        roll(servers, program, running)
        # Right after its start, a server may not have heard of the retired members yet.
        time.sleep(10)
        spread = sum(count(server)[1] > len(running) for server in servers)
        after_restart = miscounts(running, "after the restart")
    return {
        "miscounts_after_return": (after_return, 0),
        "servers_that_count_retired": (spread, 0),
        "miscounts_after_restart": (after_restart, 0),
    }


def frequent_restarts(program: Path) -> Figures:
    return restart_after_a_death(program, program)


def frequent_restarts_upgraded(program: Path) -> Figures:
    """Released agents give the verdict. The first round of restarts upgrades them."""
    return restart_after_a_death(program, Path(os.environ["PHI_OLD"]))


def late_return(program: Path) -> Figures:
    return return_after_a_scale_down(program, program)


def late_return_upgraded(program: Path) -> Figures:
    """The absent host misses the rolling upgrade, and is upgraded when it returns."""
    return return_after_a_scale_down(program, Path(os.environ["PHI_OLD"]))


HISTORY = (frequent_restarts, frequent_restarts_upgraded, late_return, late_return_upgraded)
