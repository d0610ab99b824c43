"""How phi and Consul are set up to check the nginx on each host."""

import base64
import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from consul_clients import AvailableClient, Client, ConsulClient, PhiClient
from testbed import Host, Testbed, run

PORT = 8080
# The first hosts are Consul's servers. The first two of them are also phi's seeds.
SERVERS = 3
# The last hosts have a client for each of Consul's read modes. On one host, their answers would
# share a connection to a server, and delay each other when packets are lost.
MODES = ("default", "stale", "cached")

# Consul's manual advises its default gossip, and shorter intervals for faster detection. These
# probes are those of memberlist's setting `fast` in the laboratory.
FAST_GOSSIP = {"probe_interval": "375ms", "probe_timeout": "125ms", "gossip_interval": "100ms"}


class Contender(Protocol):
    def version(self) -> str: ...

    def start_agents(self, bed: Testbed) -> None:
        """Starts an agent on each host, and stores it as the `process` of that host."""

    def clients(self, hosts: list[Host]) -> dict[str, Client]:
        """Returns a client for each read mode, each on another of these hosts."""

    def routers(self, hosts: list[Host]) -> dict[str, Client]:
        """Returns clients that follow a list to route by, if the read modes give none."""


@dataclass(frozen=True)
class Phi:
    """phi with a key, and otherwise the default settings of a profile."""

    program: Path
    profile: str

    def version(self) -> str:
        return run(str(self.program), "--version").strip()

    def start_agents(self, bed: Testbed) -> None:
        (bed.folder / "phi").symlink_to(self.program.resolve())
        bed.hosts[0].new_key(self.program)
        for host in bed.hosts:
            file = host.folder / "phi.toml"
            service = f'[services.web]\nport = {PORT}\nhttp = "/healthz"\nevery = "1s"\n'
            file.write_text(f'profile = "{self.profile}"\n{service}')
            host.env["PHI_CONFIG"] = str(file)
            host.start_agent()

    def clients(self, hosts: list[Host]) -> dict[str, Client]:
        return {"default": PhiClient(hosts[0].folder / "sock")}

    def routers(self, hosts: list[Host]) -> dict[str, Client]:
        return {
            "plain": AvailableClient(hosts[1].folder / "sock", ""),
            "early": AvailableClient(hosts[2].folder / "sock", "&below=2"),
        }


@dataclass(frozen=True)
class Consul:
    """Consul with the settings for production, and without the features that the trials skip."""

    program: Path
    gossip_lan: dict[str, str]

    def version(self) -> str:
        first_line = run(str(self.program), "version").splitlines()[0]
        return first_line.replace(" v", " ")

    def start_agents(self, bed: Testbed) -> None:
        (bed.folder / "consul").symlink_to(self.program.resolve())
        key = base64.b64encode(os.urandom(32)).decode()
        for host in bed.hosts:
            settings = self._settings(host, bed.hosts[:SERVERS], key)
            (host.folder / "consul.json").write_text(json.dumps(settings))
            (host.folder / "data").mkdir()
            # Real servers do not share one disk, so Raft writes to memory here. Only this command
            # sees the mount.
            script = "mount -t tmpfs tmpfs data && exec consul agent -config-file consul.json"
            host.process = host.start("consul.log", f"sh -c '{script}'")

    def clients(self, hosts: list[Host]) -> dict[str, Client]:
        pairs = zip(MODES, hosts, strict=True)
        return {mode: ConsulClient(host.folder / "sock", mode) for mode, host in pairs}

    def routers(self, hosts: list[Host]) -> dict[str, Client]:
        """A client of Consul routes by the health checks, and there is no earlier signal."""
        return {}

    def _settings(self, host: Host, servers: list[Host], key: str) -> dict[str, object]:
        check = {"http": f"http://{host.ip}:{PORT}/healthz", "interval": "1s"}
        settings: dict[str, object] = {
            "node_name": host.name,
            "bind_addr": host.ip,
            "data_dir": "data",
            "addresses": {"http": f"unix://{host.folder}/sock"},
            "retry_join": [server.ip for server in servers],
            "retry_interval": "1s",
            "encrypt": key,
            "service": {"name": "web", "port": PORT, "check": check},
            "gossip_lan": self.gossip_lan,
            # The default of 5 is for very small machines, and elects a leader more slowly.
            "performance": {"raft_multiplier": 1},
            # Otherwise, the agent tries to reach its maker.
            "disable_update_check": True,
            # The rest saves work that phi does not do either.
            "disable_coordinates": True,
            "discard_check_output": True,
            "ports": {"dns": -1, "serf_wan": -1},
            "log_level": "warn",
        }
        if host in servers:
            settings["server"] = True
            settings["bootstrap_expect"] = len(servers)
        return settings
