"""A pool of real servers with their agents, and what an operator or a fault can do to it."""

import os
import random
import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path

from routing_client import Clients
from routing_proxies import Proxy
from testbed import Host, Testbed, run, until

SERVER = Path(__file__).with_name("routing_server.py")
# Docker publishes a port with such rules. The agent then sees no socket at port 80.
INNER_PORT = 8080
NAT = f"""table ip published {{
  chain outside {{ type nat hook prerouting priority -100; tcp dport 80 redirect to {INNER_PORT}; }}
  chain inside {{ type nat hook output priority -100; tcp dport 80 redirect to {INNER_PORT}; }}
}}
"""


class Monitoring(Enum):
    HTTP_CHECK = 'services.web = { port = 80, http = "/health" }'
    TCP_CHECK = "services.web = { port = 80 }"
    PHI_BEAT = "phi beat web --port 80 --"


@dataclass(frozen=True)
class Pool:
    monitoring: Monitoring = Monitoring.HTTP_CHECK
    server_flags: str = ""
    clients: Clients = field(default_factory=Clients)
    is_behind_nat: bool = False

    @property
    def server_port(self) -> int:
        return INNER_PORT if self.is_behind_nat else 80


class Site:
    def __init__(self, bed: Testbed, pool: Pool, program: Path, rng: random.Random) -> None:
        self.bed = bed
        self.pool = pool
        self.program = program
        *self.webs, self.proxy_host = bed.hosts
        self.proxies: list[Proxy] = []
        self._servers: dict[Host, subprocess.Popen[bytes]] = {}
        # Faults hit the first one, and then the second.
        rng.shuffle(self.webs)
        for web in self.webs:
            if pool.is_behind_nat:
                run(*web.prefix, "nft", "-f", "-", text=NAT)
            self.start_server(web)
        for web in self.webs:
            web.until_listening("0.0.0.0", pool.server_port)
            if pool.monitoring != Monitoring.PHI_BEAT:
                web.declare(pool.monitoring.value)

    def start_server(self, web: Host, start_s: float = 0) -> None:
        wrapper = self.pool.monitoring.value if self.pool.monitoring == Monitoring.PHI_BEAT else ""
        flags = f"{self.pool.server_flags} --port {self.pool.server_port} --start {start_s}"
        server = f"{sys.executable} {SERVER} {flags}"
        self._servers[web] = web.start("server.log", f"{wrapper} {server}")

    def restart_server(self, web: Host, start_s: float) -> None:
        """Does what `systemctl restart` does: it returns before the port is open."""
        self._servers[web].terminate()
        self._servers[web].wait()
        self.start_server(web, start_s)

    def signal_server(self, web: Host, how: signal.Signals) -> None:
        os.kill(int((web.folder / "server.pid").read_text()), how)

    def set_sick(self, web: Host, *, is_sick: bool) -> None:
        if is_sick:
            (web.folder / "sick").touch()
        else:
            (web.folder / "sick").unlink()

    def announce(self, web: Host, *, begins: bool) -> None:
        web.output(f"phi beat web --back-within {'10m' if begins else '0s'}")
        for proxy in self.proxies:
            proxy.announce(web, begins=begins)

    def until_listed(self, web: Host) -> None:
        """Asks the agent of `web`, as a deploy script on that host does."""

        def is_listed() -> bool:
            listed = web.ask("GET /v1/available?service=web").get("available", [])
            return any(entry["name"] == web.name for entry in listed)

        until(is_listed, f"{web.name} is listed")

    def until_answering(self, web: Host) -> None:
        """Asks the server itself, as a deploy script does that knows nothing of phi."""
        ask = rf"printf 'GET /health HTTP/1.0\r\n\r\n' | socat - TCP:{web.ip}:80"
        until(lambda: " 200 " in self.proxy_host.output(ask), f"{web.name} answers")

    def upgrade_agents(self) -> None:
        """Restarts each agent with the program under test."""
        (self.bed.folder / "phi").unlink()
        (self.bed.folder / "phi").symlink_to(self.program)
        for host in self.bed.hosts:
            host.stop(signal.SIGTERM)
            host.start_agent()
            time.sleep(3)
