"""The early warning with real agents, and the guide to routing with a real nginx."""

import contextlib
import http.client
import json
import random
import re
import signal
import socket
import statistics
import textwrap
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from failover import LEARN_S
from testbed import RECIPES, Figures, Host, Testbed, happens, testbed, until

GUIDE = RECIPES.parent / "docs/guides/route.md"
SCHEDULER = RECIPES.parents[1] / "examples/scheduler.py"
NGINX = "daemon off; pid nginx.pid; error_log stderr; events {} http { access_log off; %s }"
WEB_SERVERS = 6
REQUESTS_PER_S = 60
# A stall delays the warnings about a host for a minute, and a start on a busy machine can stall.
CALM_S = 65


def start_nginx(host: Host, folder: Path, settings: str) -> None:
    (folder / "nginx.conf").write_text(NGINX % settings)
    host.start("nginx.log", f"nginx -e stderr -p {folder} -c nginx.conf")
    until((folder / "nginx.pid").exists, "nginx runs")


def connect(path: Path, limit_s: float | None) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(limit_s)
    connection.sock.connect(str(path))
    return connection


class Proxy:
    """An nginx with the handler and the command of the guide. It keeps each list that it loads."""

    def __init__(self, host: Host, *, is_early: bool, service: str = "/web") -> None:
        self.folder = host.folder / ("early" if is_early else "plain")
        self.folder.mkdir()
        upstream = self.folder / "web.conf"
        upstream.write_text("upstream web { server 127.0.0.1:1; }")
        (location,) = re.findall(r"```nginx\n([^`]*)", GUIDE.read_text())
        # Without the guide's timeout, each request that goes to a dead host fails.
        bare = "location /bare { proxy_pass http://web; }"
        server = f"listen unix:{self.folder}/sock; {location} {bare}"
        start_nginx(host, self.folder, f"include {upstream}; server {{ {server} }}")

        script = textwrap.dedent(re.findall(r"```sh\n([^`]*)", GUIDE.read_text())[0])
        command = re.findall(r"ExecStart=(.*)", GUIDE.read_text())[0]
        script = script.replace("/etc/nginx/conf.d/web.conf", str(upstream))
        script = script.replace("nginx -s", f"nginx -e stderr -p {self.folder} -c nginx.conf -s")
        handler = self.folder / "update-upstream"
        handler.write_text(f"{script}grep -c backup {upstream} >>{self.folder}/sizes\n")
        handler.chmod(0o755)
        (self.folder / "sizes").touch()
        command = command.replace("/usr/local/bin/update-upstream", str(handler))
        command = command.replace(" /web ", f" '{service}' ")
        host.start("available.log", command if is_early else command.replace("--below 2", ""))

    def sizes(self) -> list[int]:
        return [int(line) for line in (self.folder / "sizes").read_text().split()]

    def lists_all(self) -> bool:
        return self.sizes()[-1:] == [WEB_SERVERS]

    def fails_request(self, path: str, limit_s: float) -> bool:
        try:
            with contextlib.closing(connect(self.folder / "sock", limit_s)) as connection:
                connection.request("GET", path)
                return connection.getresponse().status != http.HTTPStatus.OK
        except (OSError, http.client.HTTPException):
            return True

    def failed_requests(self, seconds: float, path: str = "/", limit_s: float = 2) -> int:
        """Sends requests at a steady rate, however long each one takes."""
        with ThreadPoolExecutor(REQUESTS_PER_S) as pool:
            requests = []
            for _ in range(round(seconds * REQUESTS_PER_S)):
                requests.append(pool.submit(self.fails_request, path, limit_s))
                time.sleep(1 / REQUESTS_PER_S)
            return sum(request.result() for request in requests)


def disturb_agents(bed: Testbed) -> None:
    """Cuts off the proxy's agent, and restarts all agents in turn. All servers keep serving."""
    proxy = bed.hosts[-1]
    bed.drop(*(f'{way} "{proxy.name}" udp dport 16180' for way in ("iifname", "oifname")))
    time.sleep(15)
    assert proxy.ask("GET /v1/available")["code"] == "stale"
    bed.drop()
    until(lambda: "available" in proxy.ask("GET /v1/available"), "the proxy has a list again")
    time.sleep(5)
    for how in (signal.SIGTERM, signal.SIGKILL):
        for host in bed.hosts:
            host.stop(how)
            time.sleep(random.uniform(0, 3))
            host.start_agent()
            until(lambda: all(it.present() == len(bed.hosts) for it in bed.hosts), "all are up")
            time.sleep(2)


def route(program: Path) -> Figures:
    with testbed(program, WEB_SERVERS + 1) as bed:
        *webs, proxy_host = bed.hosts
        for web in webs:
            start_nginx(web, web.folder, 'server { listen 80; return 200 "served"; }')
            web.declare('[services.web]\nport = 80\nhttp = "/"\n')
        early, plain = Proxy(proxy_host, is_early=True), Proxy(proxy_host, is_early=False)
        until(lambda: early.lists_all() and plain.lists_all(), "the proxies list all servers")
        time.sleep(LEARN_S)

        loaded = {proxy: len(proxy.sizes()) for proxy in (early, plain)}
        disturb_agents(bed)
        sizes = [size for proxy, count in loaded.items() for size in proxy.sizes()[count - 1 :]]

        time.sleep(CALM_S)
        with ThreadPoolExecutor() as pool:
            counts = [pool.submit(proxy.failed_requests, 8, "/bare", 1) for proxy in (early, plain)]
            time.sleep(1 + random.random())
            bed.power_off(random.choice(webs))
            failed_early, failed_plain = (count.result() for count in counts)
    dead_share = REQUESTS_PER_S / WEB_SERVERS
    return {
        "lost_servers": (WEB_SERVERS - min(sizes), 0),
        "failed_requests_below_2": (failed_early, 2 * dead_share),
        "failed_requests": (failed_plain, 5 * dead_share),
    }


def route_retries(program: Path) -> Figures:
    """With the guide's `location`, no request fails after a blackout, or when a host dies."""
    with testbed(program, WEB_SERVERS + 1) as bed, ThreadPoolExecutor() as pool:
        *webs, proxy_host = bed.hosts
        for web in webs:
            start_nginx(web, web.folder, 'server { listen 80; return 200 "served"; }')
            web.declare('[services.web]\nport = 80\nhttp = "/"\n')
        proxy = Proxy(proxy_host, is_early=True)
        until(proxy.lists_all, "the proxy lists all servers")
        time.sleep(LEARN_S)

        # The agents are spared, because a new list would make nginx forget its failed connects.
        bed.drop(f'iifname "{proxy_host.name}" tcp dport 80')
        during = pool.submit(proxy.failed_requests, 1)
        time.sleep(1)
        bed.drop()
        after_blackout = proxy.failed_requests(4)
        during.result()

        bed.power_off(random.choice(webs))
        after_power_loss = proxy.failed_requests(6)
    return {"after_blackout": (after_blackout, 0), "after_power_loss": (after_power_loss, 0)}


def route_floor(program: Path) -> Figures:
    """All checks fail, one after the other, while the servers still serve."""
    with testbed(program, WEB_SERVERS + 1) as bed:
        *webs, proxy_host = bed.hosts
        for web in webs:
            health = f"location /health {{ if (-e {web.folder}/sick) {{ return 503; }} return 200; }}"
            start_nginx(web, web.folder, f"server {{ listen 80; {health} }}")
            web.declare('[services.web]\nport = 80\nhttp = "/health"\n')
        proxy = Proxy(proxy_host, is_early=True)
        until(proxy.lists_all, "the proxy lists all servers")
        time.sleep(LEARN_S)
        loaded = len(proxy.sizes())
        random.shuffle(webs)
        for web in webs:
            (web.folder / "sick").touch()
            time.sleep(random.uniform(0, 2))
        bed.until_all("/web", "down")
        until(proxy.lists_all, "the floor brings all servers back")
        fewest = min(proxy.sizes()[loaded - 1 :])

        loaded = len(proxy.sizes())
        for host, how in ((webs[0], signal.SIGTERM), (webs[1], signal.SIGKILL)):
            host.stop(how)
            time.sleep(3)
            host.start_agent()
            time.sleep(3)
        lost = WEB_SERVERS - min(proxy.sizes()[loaded - 1 :])

        webs[0].output("phi beat web --back-within 1h")
        webs[1].output("kill $(cat nginx.pid)")
        bed.power_off(webs[2])
        until(lambda: proxy.sizes()[-1] == WEB_SERVERS - 3, "other faults still count")
        returned = happens(lambda: proxy.sizes()[-1] > WEB_SERVERS - 3, 15)
    return {
        "most_left_out": (WEB_SERVERS - fewest, WEB_SERVERS / 2),
        "lost_in_restarts": (lost, 0),
        "returned": (returned, 0),
    }


def route_handler(program: Path) -> Figures:
    """The handler meets an instance without a port, a full disk, and IPv6."""
    with testbed(program, 2) as bed:
        own, web = bed.hosts
        proxy = Proxy(own, is_early=True)

        def has_loaded(server: str) -> bool:
            is_valid = "successful" in own.output("nginx -e stderr -p early -c nginx.conf -t")
            upstream = (proxy.folder / "web.conf").read_text()
            return is_valid and re.findall(r"server (\S+) backup", upstream) == [server]

        own.output("phi beat web --every 1h")
        web.output("phi beat web --every 1h --port 81")
        until(lambda: has_loaded(f"{web.ip}:81"), "the instance without a port is skipped")
        (proxy.folder / "web.conf.new").symlink_to("/dev/full")
        web.output("phi beat web --every 1h --port 82")
        until(lambda: "failed for" in (own.folder / "available.log").read_text(), "the write fails")
        is_kept = has_loaded(f"{web.ip}:81")
        (proxy.folder / "web.conf.new").unlink()
        until(lambda: has_loaded(f"{web.ip}:82"), "the handler runs again")
        own.output("""echo '{"available": [{"ip": "::1", "port": 83}]}' | early/update-upstream""")
        return {"damaged": (not is_kept, 0), "wrong_for_ipv6": (not has_loaded("[::1]:83"), 0)}


def route_pattern(program: Path) -> Figures:
    """Each of three hosts has two servers. The second ones all fail, which is just half."""
    with testbed(program, 4) as bed:
        *webs, proxy_host = bed.hosts
        for web in webs:
            sick = f"if (-e {web.folder}/sick) {{ return 503; }}"
            servers = f"server {{ listen 81; return 200; }} server {{ listen 82; {sick} return 200; }}"
            start_nginx(web, web.folder, servers)
            web.declare('services.web-1 = { port = 81, http = "/" }\nservices.web-2 = { port = 82, http = "/" }')
        proxy = Proxy(proxy_host, is_early=True, service="/web-*")
        until(proxy.lists_all, "the proxy lists all servers")
        for web in webs:
            (web.folder / "sick").touch()
        until(lambda: proxy.sizes()[-1] == len(webs), "the proxy lists the first servers")
        time.sleep(1)  # nginx reloads
        return {"failed_requests": (proxy.failed_requests(5), 0)}


class Follower:
    """Follows the members below suspicion 2, and notes when each was first left out."""

    def __init__(self, host: Host) -> None:
        self.dropped_at: dict[str, float] = {}
        self._connection = connect(host.folder / "sock", None)
        self._connection.request("GET", "/v1/available?below=2&follow=true")
        threading.Thread(target=self._follow, daemon=True).start()

    def _follow(self) -> None:
        seen: set[str] = set()
        # The stream ends with its agent.
        with contextlib.suppress(OSError, http.client.HTTPException):
            for line in map(json.loads, self._connection.getresponse()):
                if "available" not in line:
                    continue
                listed = {it["name"] for it in line["available"]}
                for name in seen - listed:
                    self.dropped_at.setdefault(name, time.monotonic())
                seen |= listed


def early_warning(program: Path) -> Figures:
    """One host of 32 after the other goes silent. Measures until all others know."""
    with testbed(program, 32) as bed:
        time.sleep(CALM_S)
        followers = {host: Follower(host) for host in bed.hosts}
        dead: list[Host] = []
        delays = []
        for victim in random.sample(bed.hosts, 7):
            time.sleep(4 + random.random())
            del followers[victim]
            dead.append(victim)
            bed.cut_off(*dead)
            died_at = time.monotonic()
            victim.signal_all(signal.SIGKILL)
            time.sleep(4)
            delays.append(max(it.dropped_at[victim.name] for it in followers.values()) - died_at)
        dropped = {name for it in followers.values() for name in it.dropped_at}
    return {
        "median_s": (statistics.median(delays), 1.2),
        "longest_s": (max(delays), 3),
        "false_warnings": (len(dropped) - len(dead), 0),
    }


def scheduler(program: Path) -> Figures:
    """The example reassigns the jobs of a worker that reboots or dies, and of no other."""
    with testbed(program, 5) as bed:
        own, troubled, dying, rebooting, _ = bed.hosts
        command = "phi beat worker -- sleep infinity"
        workers = {host: host.start("worker.log", command) for host in bed.hosts}
        time.sleep(LEARN_S)
        own.start("jobs", f"python3 {SCHEDULER} sock")
        log = own.folder / "jobs"

        def until_said(text: str, after: str = "") -> None:
            until(lambda: text in log.read_text().partition(after or " ")[2], text)

        until_said("n2 gets job")
        troubled.process.send_signal(signal.SIGSTOP)
        until_said("n2 is paused")
        troubled.process.send_signal(signal.SIGCONT)
        until_said("n2 gets job", after="n2 is paused")
        troubled.stop(signal.SIGKILL)
        time.sleep(3)
        troubled.start_agent()
        time.sleep(3)

        minority = f"{{ {own.ip}, {troubled.ip} }}"
        bed.drop(
            f"ip saddr {minority} ip daddr != {minority}",
            f"ip saddr != {minority} ip daddr {minority}",
        )
        time.sleep(15)
        before = log.read_text()
        acts_in_minority = happens(lambda: log.read_text() != before, 3)
        bed.drop()
        until(lambda: all(host.present() == len(bed.hosts) for host in bed.hosts), "it heals")
        time.sleep(LEARN_S)
        needless = log.read_text().count("is gone")

        # A busy agent reads the end of the worker and the leave of its agent at once.
        own.process.send_signal(signal.SIGSTOP)
        workers[rebooting].terminate()
        workers[rebooting].wait()
        rebooting.process.terminate()
        time.sleep(0.1)
        own.process.send_signal(signal.SIGCONT)
        rebooting.process.wait()
        until_said("n4 is gone")
        rebooting.start_agent()
        rebooting.start("worker.log", command)
        until_said("n4 gets job", after="n4 is gone")
        bed.power_off(dying)
        until_said("n2 gets job", after="n3 is gone")
        uses_dead = "n3 gets" in log.read_text().partition("n3 is gone")[2]
    return {
        "needless": (needless, 0),
        "acts_in_minority": (acts_in_minority, 0),
        "uses_dead": (uses_dead, 0),
    }


ROUTING = (route, route_retries, route_floor, route_handler, route_pattern, early_warning, scheduler)
