"""Counts the requests that HAProxy loses after a fault: with phi's list, and with its own checks.

All contenders are backends of one HAProxy, and see the same fault of the same server.
Needs root, and spare CPU time: phi and its handler suffer more from a busy machine than HAProxy.
"""

import argparse
import json
import os
import random
import signal
import socket
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path

from testbed import Host, Testbed, run, testbed, until

RESULTS = Path(__file__).resolve().parents[2] / "results/haproxy.json"
SERVERS = 8
REQUESTS_PER_S = 20
WINDOW_S = 20
# A stall delays the warnings about a host for a minute, and a start on a busy machine can stall.
CALM_S = 65

# For each backend: the options of its servers. Those of phi have no check of HAProxy.
BACKENDS = {"phi": "", "phi-1s": "", "haproxy": "check", "haproxy-tuned": "check inter 1s fall 2"}
SERVICES = """
services.phi = { port = 80, http = "/" }
services.phi-1s = { port = 80, http = "/", limit = "1s" }
"""
NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http { access_log off; server { listen 80; return 200; } }"""
HAPROXY = """global
  maxconn 500
  nbthread 1
  stats socket unix@admin level admin
defaults
  mode http
  retries 0
  option httpchk GET /
  option http-server-close
  balance roundrobin
  timeout connect 1s
  timeout server 1s
  timeout client 10s
"""
# It avoids jq, whose start alone takes 30 ms of CPU time. Its file is named after its backend.
HANDLER = r"""#!/bin/sh
read -r list
for server in %s; do
  case $list in *\"name\":\"$server\"*) state=ready ;; *) state=maint ;; esac
  commands="${commands:-}set server ${0##*/}/$server state $state;"
done
echo "$commands" | socat - UNIX-CONNECT:admin
"""


def signal_server(host: Host, how: signal.Signals) -> None:
    os.kill(int((host.folder / "nginx.pid").read_text()), how)


def reboot(bed: Testbed, host: Host) -> None:
    """The agent stops first, which is the worse order for phi. The shutdown takes a while."""
    host.stop(signal.SIGTERM)
    signal_server(host, signal.SIGTERM)
    time.sleep(10)
    bed.power_off(host)


def break_link(bed: Testbed, host: Host) -> None:
    pair = f"{{ {host.ip}, {bed.hosts[-1].ip} }}"
    bed.drop(f"ip saddr {pair} ip daddr {pair}")


FAULTS: dict[str, Callable[[Testbed, Host], object]] = {
    "the host dies": Testbed.power_off,
    "the server dies": lambda _, host: signal_server(host, signal.SIGKILL),
    "the server hangs": lambda _, host: signal_server(host, signal.SIGSTOP),
    "a plain reboot": reboot,
    "the host hangs": lambda _, host: host.signal_all(signal.SIGSTOP),
    "only the link from the proxy breaks": break_link,
}


def start_proxy(proxy: Host, webs: list[Host]) -> None:
    config = HAPROXY
    for backend, options in BACKENDS.items():
        config += f"listen {backend}\n  bind unix@{backend}.sock\n"
        config += "".join(f"  server {web.name} {web.ip}:80 {options}\n" for web in webs)
    (proxy.folder / "haproxy.conf").write_text(config)
    proxy.start("haproxy.log", "haproxy -f haproxy.conf")
    until(lambda: is_whole(proxy), "HAProxy runs")
    for backend in ("phi", "phi-1s"):
        (proxy.folder / backend).write_text(HANDLER % " ".join(web.name for web in webs))
        (proxy.folder / backend).chmod(0o755)
        proxy.start(f"{backend}.log", f"phi available /{backend} --below 2 -f --exec ./{backend}")


def is_whole(proxy: Host) -> bool:
    """Returns whether all backends use all servers."""
    stat = proxy.tell("admin", "show stat -1 4 -1\n")
    return stat.count(",UP,") + stat.count(",no check,") == SERVERS * len(BACKENDS)


def failed_requests(proxy: Host) -> dict[str, int]:
    """Sends requests to all backends at a steady rate, however long each one takes.

    `late_ms` is the longest delay of the sender. If it is large, the machine was too busy.
    """
    failed = dict.fromkeys(BACKENDS, 0)
    pending: deque[tuple[str, socket.socket]] = deque()

    def judge_all_but(count: int) -> None:
        while len(pending) > count:
            backend, stream = pending.popleft()
            with stream:
                failed[backend] += b" 200 OK" not in stream.recv(999)

    began = time.monotonic()
    late_s = 0.0
    for number in range(WINDOW_S * REQUESTS_PER_S):
        due = began + number / REQUESTS_PER_S
        time.sleep(max(0, due - time.monotonic()))
        for backend in BACKENDS:
            stream = socket.socket(socket.AF_UNIX)
            stream.connect(f"{proxy.folder}/{backend}.sock")
            stream.sendall(b"GET / HTTP/1.0\r\n\r\n")
            pending.append((backend, stream))
        late_s = max(late_s, time.monotonic() - due)
        # After three seconds, HAProxy has answered in any case, so reading delays nothing.
        judge_all_but(3 * REQUESTS_PER_S * len(BACKENDS))
    judge_all_but(0)
    return failed | {"late_ms": round(1000 * late_s)}


def trial(program: Path, fault: str) -> dict[str, int]:
    with testbed(program, SERVERS + 1) as bed:
        *webs, proxy = bed.hosts
        for web in webs:
            (web.folder / "nginx.conf").write_text(NGINX)
            web.start("nginx.log", f"nginx -e stderr -p {web.folder} -c nginx.conf")
            web.until_listening("0.0.0.0", 80)
            web.declare(SERVICES)
        start_proxy(proxy, webs)
        # The fault comes at any phase of the checks.
        time.sleep(CALM_S + random.uniform(0, 10))
        until(lambda: is_whole(proxy), "all servers are in use")
        with ThreadPoolExecutor(1) as pool:
            injected = pool.submit(FAULTS[fault], bed, random.choice(webs))
            failed = failed_requests(proxy)
            injected.result()
    print(f"{fault}: {failed}, load {os.getloadavg()[0]:.1f}", flush=True)
    return failed


def table(trials: dict[str, list[dict[str, int]]]) -> str:
    """Returns the rows for the manual. The last fault is one that phi cannot see."""
    *faults, link = trials
    runs = zip(*(trials[fault] for fault in faults), strict=True)
    sums = [{name: sum(failed[name] for failed in one) for name in BACKENDS} for one in runs]
    rows = {fault: trials[fault] for fault in faults} | {"**sum**": sums, link: trials[link]}

    def cell(counts: list[int]) -> str:
        return f"{sum(counts) / len(counts):.1f} [{min(counts)}..{max(counts)}]"

    lines = []
    for title, row in rows.items():
        cells = [cell([failed[name] for failed in row]) for name in BACKENDS]
        lines.append(f"| {title} | {' | '.join(cells)} |")
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("phi", type=Path, help="the phi binary")
    parser.add_argument("--runs", type=int, default=10, help="trials of each fault")
    parser.add_argument("--out", type=Path, default=RESULTS, help="where to save all counts")
    arguments = parser.parse_args()
    trials: dict[str, list[dict[str, int]]] = {fault: [] for fault in FAULTS}
    for _ in range(arguments.runs):
        # Each fault has a cluster of its own. They mostly wait, so they run side by side.
        with ProcessPoolExecutor(len(FAULTS)) as pool:
            results = pool.map(trial, [arguments.phi] * len(FAULTS), FAULTS)
            for fault, failed in zip(FAULTS, results, strict=True):
                trials[fault].append(failed)
    versions = [run(str(arguments.phi), "--version").strip(), run("haproxy", "-v").split()[2]]
    arguments.out.write_text(json.dumps({"versions": versions, "trials": trials}) + "\n")
    print(table(trials))


if __name__ == "__main__":
    main()
