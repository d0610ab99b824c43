"""Only some links work. No healthy service fails over, and the majority comes back."""

import math
import random
import signal
import time
from collections.abc import Callable
from pathlib import Path

from failover import LEARN_S
from majority import holds, link, partition
from nat import hosts_with_key, masquerade, start, state
from testbed import Figures, Host, Testbed, happens, testbed, until


def seconds_until(condition: Callable[[], object], limit_s: float) -> float:
    began = time.monotonic()
    return time.monotonic() - began if happens(condition, limit_s) else math.inf


def half_healed(program: Path) -> Figures:
    """The standby's site is cut off, and then reaches only the tie-breaker. Later the primary dies."""
    site = random.choice((2, 3, 5))
    with testbed(program, 2 * site + 1) as bed:
        near, tie_breaker, far = bed.hosts[:site], bed.hosts[site], bed.hosts[site + 1 :]
        primary, standby = near[0], far[0]
        primary.start_server("pg", 5432, "--port 5432")
        bed.until_all("n1/pg", "up")
        time.sleep(LEARN_S)
        partition(bed, [*near, tie_breaker], far)
        time.sleep(15)
        waiter = standby.start("wait.log", "phi wait n1/pg failed")
        partition(bed, near, far)
        until(lambda: holds(standby), "the standby has a majority")
        is_early = happens(lambda: waiter.poll() is not None, 45)
        bed.drop(link(near, far), link(far, near), 'iifname "n1"', 'oifname "n1"')
        failover_s = seconds_until(lambda: waiter.poll() == 0, 30)
    return {"early": (is_early, 0), "failover_s": (failover_s, 15), "site": (site, math.inf)}


def spoke_restarts(program: Path) -> Figures:
    """Five of seven hosts reach only the two seeds. The agent of one restarts, and freezes."""
    with testbed(program, 7) as bed:
        spokes = bed.hosts[2:]
        bed.drop(link(spokes, spokes))
        host = random.choice(spokes)
        figures: Figures = {}
        for how in (signal.SIGSTOP, signal.SIGTERM, signal.SIGKILL):
            time.sleep(10)
            if how == signal.SIGSTOP:
                host.process.send_signal(how)
                time.sleep(4.5)
                host.process.send_signal(signal.SIGCONT)
            else:
                host.stop(how)
                host.start_agent()
            figures[f"{how.name}_s"] = (seconds_until(lambda: holds(host), 20), 3)
    return figures


def late_switch(program: Path) -> Figures:
    """After a power cut, the seeds stay dead, and the network comes 45 s after the other hosts."""
    with testbed(program, 6) as bed:
        time.sleep(3)  # time for saving the members
        bed.power_off(*bed.hosts)
        seeds, others = bed.hosts[:2], bed.hosts[2:]
        for host in others:
            host.process.wait()
            host.start_agent()
        time.sleep(45)
        bed.cut_off(*seeds)
        return {"majority_s": (seconds_until(lambda: all(map(holds, others)), 30), 10)}


def spokes_join(program: Path) -> Figures:
    """Six hosts join two servers. Each has a router that chooses a port for each destination."""
    with hosts_with_key(program, 14) as bed:
        servers, spokes, routers = bed.hosts[:2], bed.hosts[2:8], bed.hosts[8:]
        for number, (router, spoke) in enumerate(zip(routers, spokes, strict=True)):
            masquerade(router, f"192.168.{number}", [spoke], "fully-random")
        for host in servers + spokes:
            time.sleep(random.uniform(0, 3))
            start(host, *servers)

        def is_complete() -> bool:
            return all(host.present() == 8 for host in servers + spokes)

        return {"complete_s": (seconds_until(is_complete, 60), 30)}


def routes_to(asker: Host, host: Host) -> bool:
    servers = asker.ask("GET /v1/available?service=web").get("available", [])
    return any(server["name"] == host.name for server in servers)


def return_behind_hub(program: Path, site: int, how: signal.Signals) -> Figures:
    """Two sites of this size reach only a hub. An agent is stopped like that, and comes back.

    Then its server dies. A host of the other site must learn of both.
    """
    with testbed(program, 2 * site + 1) as bed:
        near, far = bed.hosts[:site], bed.hosts[site + 1 :]
        asker, host = near[0], far[-1]
        server = host.listen(host.ip, 80)
        host.declare("[services.web]\nport = 80\n")
        bed.until_all("/web", "up")
        time.sleep(LEARN_S)
        partition(bed, near, far)
        time.sleep(6)  # longer than a verdict takes

        def is_in_use() -> bool:
            return state(asker, host) == "up" and routes_to(asker, host)

        until(is_in_use, "the broken links alone take no server out", 10)
        host.process.send_signal(how)
        until(lambda: state(asker, host) in ("away", "down"), "the other site misses the agent")
        if how == signal.SIGSTOP:
            host.process.send_signal(signal.SIGCONT)
        else:
            host.process.wait()
            host.start_agent()
        back_s = seconds_until(is_in_use, 10)
        server.kill()
        failed_s = seconds_until(lambda: asker.service("web").get("failed"), 15)
    return {f"{how.name}_back_s": (back_s, 5), f"{how.name}_failed_s": (failed_s, 15)}


def returns_behind_hub(program: Path, site: int) -> Figures:
    figures: Figures = {}
    for how in (signal.SIGSTOP, signal.SIGTERM, signal.SIGKILL):
        figures |= return_behind_hub(program, site, how)
    return figures


def one_broken_link(program: Path) -> Figures:
    return returns_behind_hub(program, site=1)


def two_sites_one_hub(program: Path) -> Figures:
    return returns_behind_hub(program, site=2)


def reports_of_down(hosts: list[Host]) -> int:
    histories = [host.ask("GET /v1/history")["events"] for host in hosts]
    return sum(event["event"] == "down" for events in histories for event in events)


def keep_one_link(bed: Testbed) -> None:
    """Leaves only the link from the fourth host to the fifth between the two sites."""
    near, far = bed.hosts[:4], bed.hosts[4:]
    cuts = [(near[:-1], far), (near[-1:], far[1:])]
    bed.drop(*(link(*way) for one, other in cuts for way in ((one, other), (other, one))))


def one_link_between_sites(program: Path) -> Figures:
    """Sites of four and three hosts keep only the link between their gateways. Then one hangs."""
    with testbed(program, 7) as bed:
        time.sleep(5)
        keep_one_link(bed)
        time.sleep(15)
        at_first = reports_of_down(bed.hosts)
        time.sleep(60)
        later = reports_of_down(bed.hosts) - at_first
        *others, victim = bed.hosts
        victim.signal_all(signal.SIGSTOP)
        known_s = seconds_until(lambda: all(state(it, victim) == "down" for it in others), 30)
    return {"downs_at_first": (at_first, math.inf), "downs": (later, 0), "known_s": (known_s, 15)}


PARTIAL = (
    half_healed,
    spoke_restarts,
    late_switch,
    spokes_join,
    one_broken_link,
    two_sites_one_hub,
    one_link_between_sites,
)
