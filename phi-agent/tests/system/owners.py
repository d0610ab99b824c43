"""Restarts and scaling must give no key two owners. `sharded_cache` is next to `PHI_SCHEDULER`."""

import ctypes
import os
import re
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor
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

    def set_quorum(self, quorum: int) -> None:
        self.quorum = quorum
        request = ("-X", "PUT", "-d", str(quorum), f"{self.url}/settings/quorum")
        run(*self.host.prefix, "curl", "-sf", "--noproxy", "*", *request)

    def owned(self) -> set[int]:
        """Returns the keys for which it looks into its own entries. It has none, so that is 404."""
        # All requests go out at once. One round trip for each would take a second on a busy host.
        requests = [f"GET /{key + 1} HTTP/1.1\r\nHost: cache\r\n" for key in range(KEYS)]
        text = "\r\n".join(requests) + "Connection: close\r\n\r\n"
        with ThreadPoolExecutor(1) as pool, pool.submit(self.new_socket).result() as connection:
            try:
                connection.connect(("127.0.0.1", int(self.url.rpartition(":")[2])))
                connection.sendall(text.encode())
                answers = connection.makefile().read()
            except ConnectionError:
                return set()  # it has just ended
        codes = re.findall(r"HTTP/1.1 (\d+)", answers)
        return {key for key, code in enumerate(codes) if code == "404"}

    def new_socket(self) -> socket.socket:
        """Moves the calling thread into the host's network, where the socket then stays."""
        with Path("/run/netns", self.host.namespace).open() as namespace:
            # `os.setns` needs Python 3.12.
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
                raise OSError(ctypes.get_errno(), "cannot enter the host's network")
        return socket.socket()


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


class Looks:
    """Asks all instances in turn, and keeps the worst that it has seen."""

    def __init__(self) -> None:
        self.overlaps, self.idle_s = 0, 0.0
        self.owned_at = dict.fromkeys(range(KEYS), time.monotonic())
        self.owners: dict[int, Cache] = {}
        # For each instance, the keys that another one has claimed while they were its own.
        self.contested: dict[Cache, set[int]] = {}

    def ask(self, cache: Cache) -> None:
        """A key has two owners if an instance claims it before and after another one does."""
        keys, now = cache.owned(), time.monotonic()
        self.overlaps += bool(keys & self.contested.pop(cache, set()))
        self.owners = {key: owner for key, owner in self.owners.items() if owner is not cache}
        for key in keys:
            if key in self.owners:
                self.contested.setdefault(self.owners[key], set()).add(key)
            self.owners[key] = cache
            self.idle_s = max(self.idle_s, now - self.owned_at[key])
            self.owned_at[key] = now


def grow_and_shrink(host: Host, caches: list[Cache]) -> None:
    """Follows the guide from three instances to five, and back."""
    for cache in caches:
        cache.set_quorum(3)
        time.sleep(1)
    for number in (3, 4):
        caches.append(Cache(host, number, quorum=3))
    time.sleep(5)
    until_each_key_has_one_owner(caches)
    for cache in caches[3:]:
        cache.stop(signal.SIGTERM)
    del caches[3:]
    time.sleep(15)
    for cache in caches:
        cache.set_quorum(2)
        time.sleep(1)


def scaling(_program: Path) -> Figures:
    """Three instances grow to five, and shrink again. Then one gets too high a quorum."""
    with network(1) as bed, ThreadPoolExecutor(1) as pool:
        caches = [Cache(bed.hosts[0], number, quorum=2) for number in range(3)]
        until_each_key_has_one_owner(caches)

        def operate() -> None:
            grow_and_shrink(bed.hosts[0], caches)
            for quorum in (4, 2):
                caches[1].set_quorum(quorum)
                time.sleep(5)

        looks, operator = Looks(), pool.submit(operate)
        while not operator.done():
            for cache in caches.copy():
                looks.ask(cache)
            time.sleep(0.1)
        operator.result()
        idle_s = max(looks.idle_s, time.monotonic() - min(looks.owned_at.values()))
        until_each_key_has_one_owner(caches)
        return {"two_owners": (looks.overlaps, 0), "idle_s": (idle_s, 2)}


OWNERS = (seed_restarts, minority_restarts, scaling)
