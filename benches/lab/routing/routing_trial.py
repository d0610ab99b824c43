"""One trial: one situation with one pool, and the agent and the guide of one release."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from routing_client import Tally, send_to_all
from routing_proxies import start_haproxy, start_nginx_alone, start_nginx_with_phi
from routing_site import Monitoring, Site
from routing_situations import Situation
from testbed import testbed, until

# A stall delays the warnings about a host for a minute, and a start on a busy machine can stall.
CALM_S = 65
NEW = "new"


@dataclass(frozen=True)
class Release:
    # NEW for the working tree, and otherwise the version.
    name: str
    program: Path
    guide: str


@dataclass(frozen=True)
class Trial:
    situation: Situation
    size: int
    release: Release
    oldest: Release
    # All releases get the same victims.
    seed: int

    def run(self) -> dict[str, Tally]:
        """Returns what the clients of each proxy have got."""
        first = self.oldest if self.situation.is_upgrade else self.release
        with testbed(first.program, self.size + 1) as bed:
            rng = random.Random(self.seed)
            site = Site(bed, self.situation.pool, self.release.program, rng)
            self._start_proxies(site)
            # The fault comes at any phase of the checks.
            time.sleep(CALM_S + rng.random())
            until(lambda: all(it.uses(self.size) for it in site.proxies), "all servers are in use")
            if self.situation.before:
                self.situation.before(site)
            return self._measure(site)

    def _start_proxies(self, site: Site) -> None:
        guide = self.release.guide
        site.proxies += start_nginx_with_phi(site.proxy_host, guide)
        if self.release.name == NEW:
            site.proxies.append(start_nginx_alone(site.proxy_host, site.webs, guide))
            checks_http = site.pool.monitoring == Monitoring.HTTP_CHECK
            site.proxies += start_haproxy(site.proxy_host, site.webs, checks_http=checks_http)

    def _measure(self, site: Site) -> dict[str, Tally]:
        def happen() -> None:
            time.sleep(1)  # so that requests are under way
            self.situation.happen(site)

        reloads_before = [proxy.reloads() for proxy in site.proxies]
        sockets = [proxy.socket for proxy in site.proxies]
        with ThreadPoolExecutor(1) as pool:
            happening = pool.submit(happen)
            tallies = send_to_all(sockets, site.pool.clients, happening.done)
            happening.result()
        for proxy, tally, before in zip(site.proxies, tallies, reloads_before, strict=True):
            tally.reloads = proxy.reloads() - before
        return {proxy.name: tally for proxy, tally in zip(site.proxies, tallies, strict=True)}
