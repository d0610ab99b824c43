"""A cluster of one contender: an nginx and an agent on each host, and clients on the last ones."""

import contextlib
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass

from consul_clients import Client
from consul_contenders import MODES, PORT, SERVERS, Contender
from testbed import Host, Testbed, happens, network, until

NGINX = f"""daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{ access_log off; server {{ listen {PORT}; location / {{ return 200 "served\\n"; }} }} }}
"""
# The time between the full list and the first measurement.
SETTLE_S = 8


@dataclass(frozen=True)
class Death:
    """The instance on `host` has stopped serving."""

    host: str
    at: float


class Cluster:
    """Makes the faults, and compares them with what the clients have learned.

    If a contender has several read modes, each figure is that of its best mode.
    """

    def __init__(self, bed: Testbed, contender: Contender) -> None:
        self.bed = bed
        self.clients = contender.clients(bed.hosts[-len(MODES) :])
        self.routers = contender.routers(bed.hosts[-len(MODES) :])
        self.servers = bed.hosts[:SERVERS]
        # Single faults spare the clients' hosts, and the servers, so that Consul needs no election.
        self.victims = bed.hosts[SERVERS : -len(MODES)]
        self._nginx: dict[str, subprocess.Popen[bytes]] = {}
        self._dead_since: dict[str, float] = {}
        self._powered_off: list[Host] = []

    def start_nginx(self, host: Host) -> None:
        (host.folder / "nginx.conf").write_text(NGINX)
        command = f"nginx -e stderr -p {host.folder} -c nginx.conf"
        self._nginx[host.name] = host.start("nginx.log", command)
        self._dead_since.pop(host.name, None)

    def kill_nginx(self, host: Host) -> Death:
        death = self._record_death(host)
        self._nginx[host.name].kill()
        return death

    def power_off(self, host: Host) -> Death:
        """The link goes first, because a host without power sends no last word."""
        self._powered_off.append(host)
        self.bed.cut_off(*self._powered_off)
        death = self._record_death(host)
        host.signal_all(signal.SIGKILL)
        return death

    def _record_death(self, host: Host) -> Death:
        self._dead_since[host.name] = time.monotonic()
        return Death(host=host.name, at=self._dead_since[host.name])

    def serving(self) -> set[str]:
        """Returns the hosts whose nginx really serves."""
        return self._nginx.keys() - self._dead_since.keys()

    def is_listed(self, host: Host) -> bool:
        return all(client.states.get(host.name) == "up" for client in self.clients.values())

    def until_all_listed(self) -> None:
        until(lambda: all(map(self.is_listed, self.bed.hosts)), "the clients list all instances")

    def _readers(self, router: str | None) -> list[Client]:
        """Returns that router, or else the clients of all read modes."""
        return [self.routers[router]] if router in self.routers else [*self.clients.values()]

    def delay(self, death: Death, states: set[str], router: str | None = None) -> float | None:
        """Returns the time from the death until a client saw one of these states, if one has."""
        delays = [
            change.at - death.at
            for client in self._readers(router)
            for change in client.changes
            if change.host == death.host and change.state in states and change.at >= death.at
        ]
        return round(min(delays), 3) if delays else None

    def wait_for_down(self, death: Death, limit_s: float) -> float | None:
        """Returns the time from the death until a client saw `down`, or None after the limit."""
        happens(lambda: self.delay(death, {"down"}) is not None, limit_s)
        return self.delay(death, {"down"})

    def false_alarms(self, since: float, states: set[str], router: str | None = None) -> int:
        """Returns how often an instance that served went from `up` into one of these states."""
        counts = []
        for client in self._readers(router):
            count = 0
            # An alarm lasts until the instance is up again, whatever states it goes through.
            alarmed: set[str] = set()
            for change in client.changes:
                was_serving = change.at < self._dead_since.get(change.host, float("inf"))
                if change.state == "up":
                    alarmed.discard(change.host)
                elif change.state in states and change.host not in alarmed:
                    alarmed.add(change.host)
                    if was_serving and change.at >= since:
                        count += 1
            counts.append(count)
        return min(counts)


@contextlib.contextmanager
def new_cluster(contender: Contender, hosts: int) -> Iterator[Cluster]:
    """Yields a cluster whose clients list all instances as up."""
    with network(hosts) as bed, contextlib.ExitStack() as cleanup:
        cluster = Cluster(bed, contender)
        for host in bed.hosts:
            cluster.start_nginx(host)
        contender.start_agents(bed)
        for client in (*cluster.clients.values(), *cluster.routers.values()):
            client.start()
            cleanup.callback(client.stop)
        cluster.until_all_listed()
        time.sleep(SETTLE_S)
        yield cluster
