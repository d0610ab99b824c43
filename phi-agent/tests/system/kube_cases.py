"""The goals for a cluster of five scripted Nodes."""

import base64
import os
import secrets
import signal
import time
from collections.abc import Callable
from pathlib import Path

from kube_api import CORE, PORT
from kube_chart_cases import KEYS, blocked, revisions, rights
from kube_cluster import Cluster, Rows, attempt, node_name, pid_of, send
from testbed import Host, until


def timed(holds_now: Callable[[], object], what: str) -> float:
    start = time.monotonic()
    until(holds_now, what, 120, 0.25)
    return time.monotonic() - start


def logged(cluster: Cluster, log: str, text: str) -> int:
    return sum(it.read_text().count(text) for it in cluster.bed.folder.glob(f"*/{log}.log"))


def alarms(cluster: Cluster) -> int:
    return sum(logged(cluster, "agent", f'"event":"{it}"') for it in ("suspect", "down"))


def install(cluster: Cluster) -> Rows:
    """Installs the chart as a dry run, and switches the writes on in two steps."""
    for namespace, is_opted_in in ("shop", True), ("single", True), ("stock", False):
        cluster.add_service(namespace, is_opted_in)
    for host in cluster.bed.hosts[:5]:
        cluster.join(host)
        cluster.add_pods("shop", host, range(1, 2))
        cluster.add_pods("stock", host, range(200, 201))
    cluster.dead_seeds = [f"10.1.{n // 200}.{n % 200 + 1}" for n in range(300)]
    start = time.monotonic()
    cluster.helm("controller.dryRun=true,agent.extraArgs={--events=-}")
    cluster.settle()
    took, cluster.dead_seeds = time.monotonic() - start, []
    yield "install; 300 of 305 seed addresses are dead", "all meet", f"{took:.0f} s", True

    victim = cluster.workers()[0]
    cluster.bed.cut_off(victim)
    timed(lambda: logged(cluster, "controller", "Dry run dead={\""), "the dry run reports")
    # A question about its own rights is a POST, but stores nothing.
    others = [it for it in cluster.requests() if "selfsubjectaccessreviews" not in it["requestURI"]]
    writes = sum(it["verb"] not in ("get", "list", "watch") for it in others)
    yield "dry run; a node is cut off", "no write", str(writes), writes == 0
    cluster.bed.drop()
    cluster.helm("controller.dryRun=false")
    cluster.settle()

    victim = cluster.workers()[0]
    cluster.bed.cut_off(victim)
    path = f"{CORE}/default/events?fieldSelector=reason=PhiUnreachable"
    took = timed(lambda: cluster.api.items(path), "an Event is recorded")
    [event] = cluster.api.items(path)
    is_met = "silent" in event["message"] and cluster.flagged() == [node_name(victim)]
    is_met &= not cluster.patched("pods")
    yield "default values; a node is cut off", "only condition and Event", f"{took:.1f} s", is_met
    cluster.bed.drop()
    cluster.helm("controller.markPods=true")


def rollout(cluster: Cluster) -> Rows:
    before, keys = alarms(cluster), cluster.api("GET", KEYS)["data"]
    pids = {pid_of(it, "phi") for it in cluster.nodes}
    cluster.helm("agent.resources.requests.cpu=11m")
    cluster.settle()
    assert pids.isdisjoint(pid_of(it, "phi") for it in cluster.nodes), "an agent was not replaced"
    count, is_kept = alarms(cluster) - before, cluster.api("GET", KEYS)["data"] == keys
    yield "rollout", "same key, no alarm", f"{count} alarms", is_kept and count == 0 < before

    def key_counts() -> set[int]:
        return {len(it.ask("GET /v1/self")["keys"]) for it in cluster.nodes}

    line = b"phikey1::" + base64.b64encode(secrets.token_bytes(32))
    cluster.api("PATCH", KEYS, {"data": {"002.key": base64.b64encode(line).decode()}})
    timed(lambda: key_counts() == {2}, "all agents have the new key")
    time.sleep(10)
    cluster.api("PATCH", KEYS, {"data": {"001.key": None}})
    timed(lambda: key_counts() == {1}, "no agent has the old key")
    time.sleep(10)
    count = alarms(cluster) - before
    yield "the key in the Secret is replaced", "no alarm", f"{count} alarms", count == 0

    victim, start = cluster.workers()[0], time.monotonic()
    send(victim, "phi", signal.SIGTERM)
    time.sleep(1)
    cluster.bed.cut_off(victim)
    cluster.until_endpoints("shop", victim, 0)
    took = time.monotonic() - start
    yield "SIGTERM, then the host dies", "not ready in ≤ 21 s", f"{took:.1f} s", took <= 21
    cluster.helm("agent.resources.requests.cpu=10m")
    took = timed(lambda: cluster.is_rolled_out("daemonsets/phi", 4), "the rollout ends")
    yield "rollout while a node is dead", "reaches all others", f"{took:.0f} s", True


def cut(cluster: Cluster, victim: Host, case: str) -> Rows:
    cluster.add_pods("shop", victim, range(2, 111))
    cluster.add_pods("single", victim, range(201, 202))
    cluster.until_endpoints("shop", victim, 110)
    cluster.until_endpoints("single", victim, 1)
    time.sleep(5)
    before, start = len(cluster.patched("pods")), time.monotonic()
    cluster.bed.cut_off(victim)
    cluster.until_endpoints("shop", victim, 0)
    took, load = time.monotonic() - start, os.getloadavg()[0]
    cluster.until_endpoints("stock", victim, 0)
    result = f"{took:.1f} s (stock {time.monotonic() - start:.0f} s, load {load:.1f})"
    yield f"{case} with 110 pods is cut off", "not ready in ≤ 6 s", result, took <= 6
    marked = set(cluster.patched("pods")[before:])
    assert marked == {f"{victim.name}-{n}" for n in range(1, 111)}, f"wrong pods: {marked}"
    assert cluster.flagged() == [node_name(victim)]


def heal(cluster: Cluster, case: str) -> Rows:
    cluster.bed.drop()
    took = timed(lambda: not cluster.flagged(), "the condition is cleared")
    yield case, "condition cleared", f"{took:.1f} s", True
    remove_pods(cluster)


def remove_pods(cluster: Cluster) -> None:
    for namespace in "shop", "single":
        query = "labelSelector=number!=1&gracePeriodSeconds=0"
        cluster.api("DELETE", f"{CORE}/{namespace}/pods?{query}")


def worker(cluster: Cluster) -> Rows:
    yield from cut(cluster, cluster.workers()[0], "a node")
    old = cluster.leader()
    send(old, "phi", signal.SIGKILL)
    timed(lambda: cluster.leader() != old, "the standby leads")
    time.sleep(15)
    assert cluster.flagged(), "the condition was cleared too early"
    yield from heal(cluster, "it returns after a change of leader")


def leader(cluster: Cluster) -> Rows:
    yield from cut(cluster, cluster.leader(), "the leader's node")
    yield from heal(cluster, "it returns")


def restore(cluster: Cluster) -> Rows:
    victim, old = cluster.workers()[0], cluster.leader()
    cluster.add_pods("shop", victim, range(2, 111))
    cluster.until_endpoints("shop", victim, 110)
    before = [it["status"] for it in cluster.api.items(f"{CORE}/shop/pods")]
    cluster.bed.cut_off(victim)
    cluster.until_endpoints("shop", victim, 0)
    send(old, "phi-kube", signal.SIGTERM)
    timed(lambda: cluster.holder() not in (node_name(old), None), "the standby leads")
    time.sleep(5)
    start = time.monotonic()
    cluster.bed.drop()
    cluster.until_endpoints("shop", victim, 110)
    took = time.monotonic() - start
    is_same = before == [it["status"] for it in cluster.api.items(f"{CORE}/shop/pods")]
    case = "a cut of 110 pods heals after a change of leader"
    yield case, "ready as before in ≤ 3 s", f"{took:.1f} s", took <= 3 and is_same
    remove_pods(cluster)


def api_server(cluster: Cluster) -> Rows:
    """A third of the controllers' connections die with the Node, as with one of three servers."""
    victim, dead = cluster.workers()[0], f"tcp dport {PORT} jhash tcp sport mod 3 == 0"
    rules = [f'iifname "{it.name}" {dead}' for it in cluster.controllers()]
    start = time.monotonic()
    cluster.bed.drop(*rules, f'iifname "{victim.name}"', f'oifname "{victim.name}"')
    cluster.until_endpoints("shop", victim, 0)
    took = time.monotonic() - start
    # A controller that looks late needs 15 s or more.
    yield "a node with an API server is cut off", "not ready in ≤ 10 s", f"{took:.1f} s", took <= 10


def faults(cluster: Cluster) -> Rows:
    bed, workers = cluster.bed, cluster.workers()
    victim, ways = workers[0], ("iifname", "oifname")

    def block(protocols: str) -> None:
        port = f"meta l4proto {{ {protocols} }} th dport 16180"
        bed.drop(*(f'{way} "{victim.name}" {port}' for way in ways))

    def restart_api_server() -> None:
        cluster.api_server.kill()
        block("udp, tcp")
        time.sleep(15)
        cluster.start_api_server()

    most = [f'{way} "{it.name}"' for way in ways for it in workers]
    cases: list[tuple[str, Callable[[], None], int]] = [
        ("agent killed", lambda: send(victim, "phi", signal.SIGKILL), 15),
        ("agent frozen", lambda: send(victim, "phi", signal.SIGSTOP), 20),
        ("phi's port drops UDP", lambda: block("udp"), 20),
        ("phi's port drops UDP and TCP", lambda: block("udp, tcp"), 30),
        ("the same, and the API server restarts", restart_api_server, 20),
        ("3 of 5 nodes cut off", lambda: bed.drop(*most), 25),
        ("30 % loss for 2 minutes", lambda: bed.drop("numgen random mod 100 < 30"), 120),
    ]
    for case, begin, length_s in cases:
        before, alarms_before = len(cluster.patched("pods")), alarms(cluster)
        begin()
        time.sleep(length_s)
        assert alarms(cluster) > alarms_before or "loss" in case, f"no agent has noticed: {case}"
        bed.drop()
        until(lambda: pid_of(victim, "phi"), "the agent runs")
        send(victim, "phi", signal.SIGCONT)
        cluster.settle()
        dead = [it.name for it in workers if "cut off" in case]
        count = sum(it.split("-")[0] not in dead for it in cluster.patched("pods")[before:])
        yield case, "no healthy pod marked", str(count), count == 0


def turnover(cluster: Cluster) -> Rows:
    before, slowest = logged(cluster, "agent", '"majority-lost"'), 0.0

    def known() -> set[int]:
        return {it.ask("GET /v1/self")["majority"]["known"] for it in cluster.nodes}

    for new in cluster.bed.hosts[5:10]:
        old = cluster.nodes.pop(0)
        cluster.bed.cut_off(old)
        old.signal_all(signal.SIGKILL)
        cluster.api("DELETE", f"/api/v1/nodes/{node_name(old)}")
        slowest = max(slowest, timed(lambda: known() == {4}, "the member is forgotten"))
        cluster.join(new)
        cluster.settle()
    lost = logged(cluster, "agent", '"majority-lost"') - before
    result = f"lost {lost} times; each forgotten within {slowest:.1f} s"
    yield "all nodes are replaced one by one", "the majority holds", result, lost == 0


def memory(cluster: Cluster) -> Rows:
    """Comes last, because it leaves Nodes without agents."""

    def peak(host: Host, program: str, case: str, limit: int) -> Rows:
        status = Path(f"/proc/{pid_of(host, program)}/status").read_text()
        mib = int(status.split("VmHWM:")[1].split()[0]) / 1024
        yield f"peak memory of {case}", f"≤ {limit} MiB", f"{mib:.0f} MiB", mib <= limit

    host = next(it for it in cluster.nodes if pid_of(it, "phi-kube"))
    yield from peak(host, "phi", "an agent", 16)
    yield from peak(host, "phi-kube", "a controller", 32)
    cluster.manager.kill()
    status = {"images": [{"names": [f"{n:0120}", f"{n:060}"]} for n in range(50)]}
    for number in range(2000):
        metadata = {"name": f"extra-{number}", "labels": {"kubernetes.io/os": "linux"}}
        cluster.api("POST", "/api/v1/nodes", {"metadata": metadata, "status": status})
    send(host, "phi-kube", signal.SIGTERM)
    timed(lambda: sum("continue=" in it["requestURI"] for it in cluster.requests()) >= 4, "pages")
    time.sleep(5)
    yield from peak(host, "phi-kube", "a controller that lists 2,005 Nodes", 128)


ALL = worker, leader, restore, api_server, rollout, faults, rights, blocked, revisions
CASES = {it.__name__: it for it in (*ALL, turnover, memory)}


def rows(cluster: Cluster, names: list[str]) -> Rows:
    yield from install(cluster)
    for name in names:
        cluster.bed.drop()
        cluster.settle()
        yield from attempt(name, CASES[name](cluster))
