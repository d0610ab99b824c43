"""The proxies of a trial. They run on one host, and see the same faults of the same servers."""

import json
import re
import shutil
import textwrap
from pathlib import Path
from typing import Protocol

from testbed import RECIPES, Host, run, until

# The guide leaves this to the site. With the default of 60 s, each hang would take minutes.
READ_TIMEOUT = "5s"
NGINX = """daemon off; pid nginx.pid; error_log stderr; worker_processes 2;
events {{ worker_connections 4096; }}
http {{ access_log off; proxy_read_timeout {timeout}; include web.conf;
  server {{ listen unix:{socket}; {location} }} }}
"""
# The guide's handler finds this in place of nginx.
COUNTING_NGINX = """#!/bin/sh
echo >>{folder}/reloads
exec {nginx} -e stderr -p {folder} -c nginx.conf "$@"
"""
# It has the timeouts of nginx, and also tries another server after an error or a timeout.
HAPROXY = f"""global
  maxconn 4000
  nbthread 1
  stats socket unix@admin level admin
defaults
  mode http
  option http-server-close
  retries 3
  option redispatch 1
  retry-on conn-failure empty-response response-timeout
  timeout connect 1100ms
  timeout server {READ_TIMEOUT}
  timeout client 60s
"""
TUNED = "default-server check inter 1s fall 2"
BEST = f"balance leastconn\n{TUNED} observe layer7 error-limit 1 on-error mark-down"
# Like nginx, it must not repeat a POST that a server has received.
POST_ONCE = "http-request disable-l7-retry if METH_POST"
RECIPE = "agent-check agent-addr 127.0.0.1 agent-port 1 agent-inter 1h"


class Proxy(Protocol):
    name: str
    socket: Path

    def uses(self, servers: int) -> bool:
        """Returns whether it sends requests to so many servers."""

    def reloads(self) -> int: ...

    def announce(self, web: Host, *, begins: bool) -> None:
        """Tells it of planned work, if phi does not."""


def handlers(guide: str) -> dict[str, str]:
    """Returns the handlers that a routing guide prints, by the name of their column."""
    blocks = map(textwrap.dedent, re.findall(r"```sh\n([^`]*)", guide))
    scripts = [block for block in blocks if block.startswith("#!")]
    return {"least_conn" if "least_conn" in script else "nginx": script for script in scripts}


class Nginx:
    """An nginx with a handler and the `location` of a routing guide. It has no servers at first."""

    def __init__(self, host: Host, name: str, guide: str, handler: str) -> None:
        self.host = host
        self.name = name
        self.folder = host.folder / name
        self.socket = host.folder / f"{name}.sock"
        self.folder.mkdir()
        (self.folder / "reloads").touch()
        (self.folder / "web.conf").write_text("upstream web { server 127.0.0.1:1; }")
        (location,) = re.findall(r"```nginx\n([^`]*)", guide)
        settings = NGINX.format(timeout=READ_TIMEOUT, socket=self.socket, location=location)
        (self.folder / "nginx.conf").write_text(settings)
        host.start(f"{name}.log", f"nginx -e stderr -p {self.folder} -c nginx.conf")
        until((self.folder / "nginx.pid").exists, "nginx runs")

        self._install("nginx", COUNTING_NGINX.format(folder=self.folder, nginx=shutil.which("nginx")))
        self._install("handler", handler.replace("/etc/nginx/conf.d", str(self.folder)))

    def follow_phi(self, guide: str) -> None:
        """Starts the command of the guide, which runs the handler at each change of the list."""
        (command,) = re.findall(r"(?m)^ *ExecStart=(.*)", guide)
        command = command.replace("/usr/local/bin/update-upstream", f"{self.folder}/handler")
        self.host.start(f"{self.name}-list.log", f"env PATH={self.folder}:$PATH {command}")

    def keep_fixed_list(self, webs: list[Host]) -> None:
        """Runs the handler once, so that only the list differs from an nginx that follows phi."""
        listed = {"available": [{"ip": web.ip, "port": 80} for web in webs]}
        command = f"PATH={self.folder}:$PATH {self.folder}/handler 2>>{self.folder}-list.log"
        run(*self.host.prefix, "sh", "-c", command, text=json.dumps(listed))

    def _install(self, name: str, script: str) -> None:
        (self.folder / name).write_text(script)
        (self.folder / name).chmod(0o755)

    def uses(self, servers: int) -> bool:
        return len(set(re.findall(r"[\d.]+:80\b", (self.folder / "web.conf").read_text()))) == servers

    def reloads(self) -> int:
        return (self.folder / "reloads").read_text().count("\n")

    def announce(self, web: Host, *, begins: bool) -> None:
        """It learns that from phi. With a fixed list, it relies on its retries."""


def start_nginx_with_phi(host: Host, guide: str) -> list[Nginx]:
    proxies = [Nginx(host, name, guide, handler) for name, handler in handlers(guide).items()]
    for proxy in proxies:
        proxy.follow_phi(guide)
    return proxies


def start_nginx_alone(host: Host, webs: list[Host], guide: str) -> Nginx:
    proxy = Nginx(host, "nginx-alone", guide, handlers(guide)["nginx"])
    proxy.keep_fixed_list(webs)
    return proxy


class Backend:
    """One backend of an HAProxy."""

    def __init__(self, host: Host, name: str, settings: str) -> None:
        self.host = host
        self.name = name
        self.settings = settings
        self.socket = host.folder / f"{name}.sock"
        self.has_phi = RECIPE in settings
        # The recipe looks for a backend with the name of the service.
        self.section = "web" if self.has_phi else name

    def uses(self, servers: int) -> bool:
        rows = self.host.tell("admin", "show stat -1 4 -1\n").splitlines()
        return sum(row.startswith(f"{self.section},") and ",UP" in row for row in rows) == servers

    def reloads(self) -> int:
        return 0

    def announce(self, web: Host, *, begins: bool) -> None:
        if not self.has_phi:
            state = "drain" if begins else "ready"
            self.host.tell("admin", f"set server {self.section}/{web.name} state {state}\n")


def start_haproxy(host: Host, webs: list[Host], *, checks_http: bool) -> list[Backend]:
    backends = [
        Backend(host, "haproxy-tuned", TUNED),
        Backend(host, "haproxy-best", BEST),
        Backend(host, "haproxy-best-phi", f"{BEST} {RECIPE}"),
    ]
    lines = [HAPROXY, "option httpchk GET /health" if checks_http else ""]
    for backend in backends:
        lines += [f"listen {backend.section}", f"bind unix@{backend.socket}"]
        lines += [POST_ONCE, backend.settings]
        lines += [f"server {web.name} {web.ip}:80" for web in webs]
    (host.folder / "haproxy.conf").write_text("\n".join(lines) + "\n")
    host.start("haproxy.log", "haproxy -f haproxy.conf")
    until((host.folder / "admin").exists, "HAProxy runs")
    follow = f"phi available /web --below 2 -f --exec {RECIPES}/haproxy/follow"
    host.start("follow.log", f"env HAPROXY_SOCKET={host.folder}/admin {follow}")
    return backends
