"""Restarts must give no key two owners. The example `sharded_cache` is next to `PHI_SCHEDULER`."""

import os
import signal
import time
from pathlib import Path

from testbed import Figures, Host, network, run, until

KEYS = 32
FIRST_PORT = 7001


class Cache:
    """One instance on the loopback of `host`. The one with the number 0 is the only seed."""

    def __init__(self, host: Host, number: int, quorum: int) -> None:
        self.host, self.number, self.quorum = host, number, quorum
        self.port = FIRST_PORT + number
        self.start()

    def start(self) -> None:
        log = self.host.folder / f"c{self.number}"
        log.write_text("")
        program = Path(os.environ["PHI_SCHEDULER"]).with_name("sharded_cache")
        settings = f"env QUORUM={self.quorum} BIND=127.0.0.1:{self.port}"
        command = f"{settings} {program} {log.name} 127.0.0.1:{FIRST_PORT}"
        self.process = self.host.start(log.name, command)
        until(lambda: "seed" in log.read_text(), f"{log.name} has joined")
        self.url = log.read_text().split()[1]

    def stop(self, how: signal.Signals) -> None:
        self.process.send_signal(how)
        self.process.wait()

    def owned(self) -> set[int]:
        """Returns the keys for which it looks into its own entries. It has none, so that is 404."""
        keys = f"{self.url}/[1-{KEYS}]"
        codes = run(*self.host.prefix, "curl", "-s", "--noproxy", "*", "-w", "%{http_code} ", keys)
        return {key for key, code in enumerate(codes.split()) if code == "404"}


def until_each_key_has_one_owner(caches: list[Cache]) -> None:
    def is_shared_out() -> bool:
        shares = [cache.owned() for cache in caches]
        return all(shares) and sorted(key for share in shares for key in share) == [*range(KEYS)]

    until(is_shared_out, "each key has one owner", 30)


def looks_with_two_owners(restarted: list[Cache], others: list[Cache], seconds: float) -> int:
    """Keys only move to the restarted instances. So asking those first finds no false overlap."""
    count, end = 0, time.monotonic() + seconds
    while time.monotonic() < end:
        taken = {key for cache in restarted for key in cache.owned()}
        count += any(taken & cache.owned() for cache in others if taken)
        time.sleep(0.1)
    return count


def seed_restarts(_program: Path) -> Figures:
    """The only seed leaves and returns, and then crashes and returns. No quorum helps."""
    with network(1) as bed:
        seed, *others = [Cache(bed.hosts[0], number, quorum=1) for number in range(3)]
        overlaps = 0
        for how in (signal.SIGTERM, signal.SIGKILL):
            until_each_key_has_one_owner([seed, *others])
            seed.stop(how)
            time.sleep(12)  # the others now try its address only every 5 s
            seed.start()
            overlaps += looks_with_two_owners([seed], others, 8)
        until_each_key_has_one_owner([seed, *others])
        return {"two_owners": (overlaps, 0)}


def minority_restarts(_program: Path) -> Figures:
    """Two of five are cut off, and both restart. One of them is the seed."""
    with network(1) as bed:
        host = bed.hosts[0]
        caches = [Cache(host, number, quorum=3) for number in range(5)]
        until_each_key_has_one_owner(caches)
        minority, majority = caches[:2], caches[2:]
        ports = f"{minority[0].port}-{minority[1].port}"
        rules = f"udp sport {ports} udp dport != {ports} drop; "
        rules += f"udp dport {ports} udp sport != {ports} drop;"
        chain = f"chain cut {{ type filter hook input priority 0; {rules} }}"
        run(*host.prefix, "nft", "-f", "-", text=f"table inet phi {{ {chain}\n}}\n")
        until_each_key_has_one_owner(majority)
        for cache in minority:
            cache.stop(signal.SIGKILL)
        for cache in minority:
            cache.start()
        overlaps = looks_with_two_owners(minority, majority, 20)
        run(*host.prefix, "nft", "flush", "ruleset")
        overlaps += looks_with_two_owners(minority, majority, 8)
        until_each_key_has_one_owner(caches)
        return {"two_owners": (overlaps, 0)}


OWNERS = (seed_restarts, minority_restarts)
