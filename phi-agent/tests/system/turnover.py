"""Deploys and replaced hosts keep the majority, and all hosts count the same members."""

import os
import shutil
import signal
import time
from collections.abc import Sequence
from pathlib import Path

from majority import PROMISED_S, claims, holds, partition
from testbed import Agent, Figures, Host, happens, network, testbed, until

# One source is believed after 20 s.
BELIEVED_S = 35
# An announced stop keeps its place for 13 s.
REPLACED_S = 20


def count(member: Agent) -> tuple[int, int]:
    majority = member.ask("GET /v1/self").get("majority", {})
    return int(majority.get("present", 0)), int(majority.get("known", 0))


def seconds_until_all_count(members: Sequence[Agent], expected: int) -> float:
    began = time.monotonic()
    happens(lambda: all(count(it) == (expected, expected) for it in members), 60)
    return time.monotonic() - began


def killed_workers(program: Path) -> Figures:
    """Six of seven ephemeral members are killed twice. Successors get only their addresses."""
    with testbed(program, 7, {"PHI_EPHEMERAL": "true"}) as bed:
        time.sleep(3)
        times = []
        for _ in range(2):
            for host in bed.hosts[1:]:
                host.stop()
                shutil.rmtree(host.folder / "state")
                host.name += "x"
                host.start_agent()
            times.append(seconds_until_all_count(bed.hosts, 7))
        log = bed.hosts[0].output("phi events --json")
        unreported = 12 - log.count('"event":"down"')
        return {"recovered_s": (max(times), 30), "unreported": (unreported, 0)}


def replace_hosts(old: Path, new: Path, is_new_first: bool) -> Figures:
    """Replaces three hosts one by one, under their names and at new addresses."""
    with network(6) as bed:
        bed.hosts[0].new_key(old)

        def start(host: Host, program: Path, seeds: list[Host]) -> None:
            host.join(program, *(f"--seed={it.ip}" for it in seeds))
            host.addr = host.ip

        running, times = bed.hosts[:3], []
        for host in running:
            start(host, old, running)
        seconds_until_all_count(running, 3)
        for retired, heir in zip(bed.hosts[:3], bed.hosts[3:], strict=True):
            heir.name = retired.name
            running.remove(retired)
            if is_new_first:
                start(heir, new, running)
                seconds_until_all_count([*running, heir], 4)
                time.sleep(REPLACED_S)  # so that it is no new member any more
                retired.stop(signal.SIGTERM)
            else:
                retired.stop(signal.SIGTERM)
                # The package starts the agent before it has its seeds.
                start(heir, new, [])
                heir.stop(signal.SIGTERM)
                start(heir, new, running)
            running.append(heir)
            times.append(seconds_until_all_count(running, 3))
        return {"replaced_s": (max(times), REPLACED_S)}


def new_host_first(program: Path) -> Figures:
    return replace_hosts(program, program, is_new_first=True)


def old_host_first(program: Path) -> Figures:
    return replace_hosts(program, program, is_new_first=False)


def released_hosts_replaced(program: Path) -> Figures:
    """The old hosts run the released program `PHI_OLD`."""
    return replace_hosts(Path(os.environ["PHI_OLD"]), program, is_new_first=True)


def start_on_loopback(host: Host, program: Path, port: int) -> Agent:
    """Starts a member that only the agent of this host can reach."""
    member = Agent(host.folder.with_name(f"{host.name}-{port}"), f"127.0.0.1:{port}")
    member.prefix = host.prefix
    member.join(program, "--seed=127.0.0.1", "--ephemeral")
    return member


def members_on_loopback(program: Path) -> Figures:
    """Two members reach only the first of three hosts, which is then cut off."""
    with testbed(program, 3) as bed:
        home, others = bed.hosts[0], bed.hosts[1:]
        home.declare("")
        members = [start_on_loopback(home, program, port) for port in (7001, 7002)]
        counted_s = seconds_until_all_count([*bed.hosts, *members], 5)
        is_named = happens(lambda: "allow UDP port" in others[0].output("phi"), 30)
        partition(bed, [home], others)
        time.sleep(PROMISED_S)
        return {
            "counted_s": (counted_s, BELIEVED_S),
            "port_unnamed": (not is_named, 0),
            "second_majority": (claims(others, 10), 0),
            "no_majority": (not holds(home), 0),
        }


def one_member_on_loopback(program: Path) -> Figures:
    """A single such member lists the cluster, raises no alarm, and costs no failover."""
    with testbed(program, 3) as bed:
        home, standby = bed.hosts[:2]
        home.declare("")
        home.start_server("db", 5432, "--port 5432")
        member = start_on_loopback(home, program, 7001)
        time.sleep(BELIEVED_S)
        until(lambda: count(member) == (4, 4), "it lists all hosts")
        is_quiet = "All is well" in standby.output("phi")
        bed.power_off(home)
        answer = standby.output("phi wait n1/db failed --timeout 15s >/dev/null; echo $?")
        return {"alarm": (not is_quiet, 0), "no_failover": (answer.strip() != "0", 0)}


TURNOVER = (
    killed_workers,
    new_host_first,
    old_host_first,
    released_hosts_replaced,
    members_on_loopback,
    one_member_on_loopback,
)
