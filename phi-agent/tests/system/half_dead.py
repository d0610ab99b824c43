"""The list to route by, while hosts hang or shut down and agents crash."""

import contextlib
import json
import os
import random
import signal
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from failover import LEARN_S
from testbed import Figures, Host, Testbed, testbed, until


@dataclass
class Site:
    """Servers under `phi beat`, and a client that follows their list on a host of its own."""

    bed: Testbed
    servers: list[Host]
    pids: dict[str, int]
    client: Host

    def lists(self) -> list[set[str]]:
        """Returns the names in each list that the client has got."""
        lines = (self.client.folder / "lists").read_text().splitlines(keepends=True)
        answers = [json.loads(line) for line in lines if line[0] == "{" and line[-1] == "\n"]
        lists = [answer["available"] for answer in answers if "available" in answer]
        return [{server["name"] for server in servers} for servers in lists]

    def seconds_until_without(self, *hosts: Host) -> float:
        began = time.monotonic()
        expected = {server.name for server in self.servers if server not in hosts}
        until(lambda: self.lists()[-1:] == [expected], f"the client uses {sorted(expected)}")
        return time.monotonic() - began

    def returns(self, *hosts: Host, since: int) -> int:
        """Counts the lists that have any of `hosts`, after the first `since` ones."""
        return sum(any(host.name in names for host in hosts) for names in self.lists()[since:])


@contextlib.contextmanager
def site_of(program: Path, hosts: int) -> Iterator[Site]:
    with testbed(program, hosts) as bed:
        *servers, client = bed.hosts
        pids = {host.name: host.start_server("web", 80, "--port 80") for host in servers}
        client.start("lists", "phi available /web --below 2 -f --json")
        site = Site(bed, servers, pids, client)
        site.seconds_until_without()
        time.sleep(LEARN_S + random.uniform(0, 10))
        yield site


def host_hangs(program: Path) -> Figures:
    with site_of(program, random.randint(3, 8)) as site:
        host = random.choice(site.servers)
        host.signal_all(signal.SIGSTOP)
        out_s = site.seconds_until_without(host)
        seen = len(site.lists())
        time.sleep(12)
        host.stop(signal.SIGKILL)  # as a watchdog does
        time.sleep(15)
        return {"out_s": (out_s, 4), "returns": (site.returns(host, since=seen), 0)}


def agent_stops_first(program: Path) -> Figures:
    with site_of(program, random.randint(6, 9)) as site:
        host = random.choice(site.servers)
        host.stop(signal.SIGTERM)
        time.sleep(random.uniform(0.2, 2))
        os.kill(site.pids[host.name], signal.SIGTERM)
        out_s = site.seconds_until_without(host)
        seen = len(site.lists())
        site.bed.power_off(host)
        host.reporters[0].wait()  # a zombie would keep the name of the service
        time.sleep(10)
        site.bed.drop()
        host.start_agent()
        time.sleep(5)
        returns = site.returns(host, since=seen)
        host.start_server("web", 80, "--port 80")
        back_s = site.seconds_until_without()
        return {"out_s": (out_s, 4), "returns": (returns, 0), "back_s": (back_s, 3)}


def shut_down_half(program: Path, hosts: int) -> Figures:
    with site_of(program, hosts) as site:
        half = random.sample(site.servers, hosts // 2)
        for host in half:
            host.stop(signal.SIGTERM)
        site.bed.power_off(*half)
        began = time.monotonic()
        time.sleep(10)  # until then, it may be a blip of the network
        site.seconds_until_without(*half)
        out_s = time.monotonic() - began
        seen = len(site.lists())
        time.sleep(15)
        return {
            "out_s": (out_s, 20),
            "returns": (site.returns(*half, since=seen), 0),
            "failed": (len(site.client.changes("failed", value=True)), 0),
        }


def half_shuts_down(program: Path) -> Figures:
    return shut_down_half(program, random.choice([4, 6, 8]))


def pair_shuts_down(program: Path) -> Figures:
    return shut_down_half(program, 2)


def crash_agents(site: Site) -> None:
    pause_s = random.choice([0, 0.3, 2])
    for host in site.servers:
        time.sleep(random.uniform(0, pause_s))
        host.stop(signal.SIGKILL)


def fewest_servers(site: Site, since: int) -> Figures:
    time.sleep(25)
    fewest = min(map(len, site.lists()[since - 1 :]))
    return {"lost_servers": (len(site.servers) - fewest, 0)}


def all_agents_crash(program: Path) -> Figures:
    with site_of(program, random.randint(3, 9)) as site:
        seen = len(site.lists())
        crash_agents(site)
        figures = fewest_servers(site, seen)
        is_stale = "available" not in site.client.ask("GET /v1/available?service=web")
        return {**figures, "stale": (is_stale, 0)}


def all_agents_crash_without_icmp(program: Path) -> Figures:
    with site_of(program, random.randint(3, 9)) as site:
        site.bed.drop("ip protocol icmp")
        crash_agents(site)
        time.sleep(10)
        return fewest_servers(site, len(site.lists()))


HALF_DEAD = (
    host_hangs,
    agent_stops_first,
    half_shuts_down,
    pair_shuts_down,
    all_agents_crash,
    all_agents_crash_without_icmp,
)
