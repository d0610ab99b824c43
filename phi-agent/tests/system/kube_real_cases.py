"""The goals for a real Node. Each compares a pod that phi may mark with a stock pod next to it."""

import json
import os
import time
from collections.abc import Callable

from kube_api import CORE, LEASES, condition, holds
from kube_cluster import Rows, attempt, pid_of
from kube_real import RealCluster
from kube_traffic import requests
from testbed import until

RUNS = 3
DEPLOYMENT = "/apis/apps/v1/namespaces/phi/deployments/phi-kube"


def load() -> str:
    return f"load {os.getloadavg()[0]:.1f}"


def failures(cluster: RealCluster) -> str:
    return f"failed requests {cluster.shop.failures()}, stock {cluster.stock.failures()}"


def until_out(cluster: RealCluster, start: float) -> float:
    until(lambda: cluster.shop.became(False, start), "the endpoint is not ready", 90)
    return cluster.shop.became(False, start)[0]


def until_both_out(cluster: RealCluster) -> None:
    until(lambda: not any(it.is_ready() for it in cluster.services), "both are not ready", 240)


def cut(cluster: RealCluster, _: int) -> Rows:
    with requests(cluster.client, cluster.services):
        start = cluster.cut()
        took = until_out(cluster, start)
        until_both_out(cluster)
        time.sleep(3)
    stock = cluster.stock.became(False, start)[0]
    result = f"{took:.1f} s, stock {stock:.0f} s; {failures(cluster)}; {load()}"
    yield "the real Node is cut off", "not ready in ≤ 6 s", result, took <= 6


def heals_after(cluster: RealCluster, length_s: int) -> Rows:
    path = f"{CORE}/shop/pods/real"
    before = cluster.api("GET", path)["status"]
    with requests(cluster.client, cluster.services):
        start = cluster.cut()
        time.sleep(length_s)
        assert not cluster.shop.is_ready(), "the pod was not marked"
        healed = cluster.heal()
        until(cluster.shop.is_ready, "the endpoint is ready", 90)
        took = cluster.shop.became(True, healed)[0]
        is_same = cluster.api("GET", path)["status"] == before
        time.sleep(8)
    # After 40 s, Kubernetes itself may give up on the Node.
    is_stock_out = bool(cluster.stock.became(False, start))
    is_met = took <= 3 and (is_stock_out or is_same and not cluster.shop.became(False, healed))
    stock = "out" if is_stock_out else "never out"
    result = f"{took:.1f} s, stock {stock}; {failures(cluster)}; {load()}"
    yield f"a cut of {length_s} s heals", "ready as before in ≤ 3 s", result, is_met


def heal(cluster: RealCluster, _: int) -> Rows:
    for length_s in 6, 20, 40:
        yield from heals_after(cluster, length_s)
        if length_s < 40:
            cluster.rest()


def pods_version(cluster: RealCluster) -> str:
    return str(cluster.api("GET", f"{CORE}/shop/pods")["metadata"]["resourceVersion"])


def readiness_when_broken(cluster: RealCluster, version: str) -> list[bool]:
    """Returns `Ready` of each state since `version` in which the kubelet calls the pod broken."""
    path = f"{CORE}/shop/pods?watch=true&timeoutSeconds=1&resourceVersion={version}"
    with cluster.api.open("GET", f"{path}&fieldSelector=metadata.name=real", None, 10) as events:
        states = [json.loads(line)["object"] for line in events]
    return [holds("Ready", it) for it in states if not holds("ContainersReady", it)]


def compare(cluster: RealCluster, case: str, start: float, version: str) -> Rows:
    """Judges the time since `start` and `version`, in which neither pod worked.

    The kubelet reports its pods in any order, and seconds apart. So the twin cannot tell when
    this pod had to stop being ready. The kubelet's own report does. After a slow boot, that
    comes later than the verdict of stock Kubernetes.
    """
    until(lambda: readiness_when_broken(cluster, version), "the kubelet reports the pod", 400)
    end = time.monotonic()
    own, stock = (it.ready_s(start, end) for it in cluster.services)
    last = cluster.shop.became(False, start)[-1]
    is_obeyed = not any(readiness_when_broken(cluster, version))
    result = f"ready for {own:.1f} s, last at {last:.1f} s; stock {stock:.1f} s; {load()}"
    yield case, "ready no longer than stock", result, own <= stock and is_obeyed


def unready(cluster: RealCluster, _: int) -> Rows:
    cluster.guest.shell("(sleep 2; rm /run/web/ready) </dev/null >/dev/null 2>&1 &")
    version, start = pods_version(cluster), cluster.cut()
    time.sleep(15)
    cluster.heal()
    until(lambda: not cluster.stock.is_ready(), "the kubelet reports", 90)
    time.sleep(10)
    assert not cluster.shop.is_ready(), "the pod has stayed ready"
    yield from compare(cluster, "the pod becomes unready during a cut of 15 s", start, version)
    cluster.guest.shell("echo ok >/run/web/ready")


def reboot(cluster: RealCluster, _: int) -> Rows:
    cluster.guest.shell("sync")
    version, start = pods_version(cluster), time.monotonic()
    cluster.guest.power_off()
    until_out(cluster, start)
    writes = len(cluster.patched("pods"))
    cluster.guest.boot()
    until_both_out(cluster)
    yield from compare(cluster, "the host loses power, and boots", start, version)
    until(lambda: all(it.is_ready() for it in cluster.services), "both are ready", 400)
    cluster.settle()
    assert len(cluster.patched("pods")) == writes, "a mark was taken back after a reboot"


def acts(cluster: RealCluster, case: str) -> Rows:
    took = until_out(cluster, cluster.cut())
    yield case, "not ready in ≤ 6 s", f"{took:.1f} s; {load()}", took <= 6


def lease(cluster: RealCluster, _: int) -> Rows:
    cluster.api("PATCH", DEPLOYMENT, {"spec": {"replicas": 0}})
    until(lambda: not any(pid_of(it, "phi-kube") for it in cluster.nodes), "no controller runs")
    cluster.api("DELETE", f"{LEASES.format('phi')}/phi-kube")
    cluster.apply()
    cluster.rest()
    yield from acts(cluster, "the manifests are applied without the Lease; a cut")


def virtual(cluster: RealCluster, _: int) -> Rows:
    linux = {"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64", "trial": "extra"}
    kinds = [{"eks.amazonaws.com/compute-type": "fargate"}] * 3 + [{"type": "virtual-kubelet"}] * 2
    for number, labels in enumerate([*kinds, {"kubernetes.io/arch": "arm64"}]):
        metadata = {"name": f"extra-{number}", "labels": linux | labels}
        cluster.api("POST", "/api/v1/nodes", {"metadata": metadata} | condition("Ready", True))
    time.sleep(3)
    agents = cluster.api("GET", "/apis/apps/v1/namespaces/phi/daemonsets/phi")["status"]
    assert agents["desiredNumberScheduled"] == 5, "a rollout would wait for the extra Nodes"
    yield from acts(cluster, "5 virtual Nodes and one of another architecture; a cut")
    cluster.api("DELETE", "/api/v1/nodes?labelSelector=trial=extra")


def runtime(cluster: RealCluster, _: int) -> Rows:
    """Runs a controller in containerd. It reaches the API server through kube-proxy."""
    cluster.api("PATCH", cluster.node_path, {"spec": {"unschedulable": False}})
    cluster.api("PATCH", DEPLOYMENT, {"spec": {"replicas": 5}})
    until(lambda: cluster.is_rolled_out("deployments/phi-kube", 5), "all are ready", 120, 1)
    found = cluster.obstacles(cluster.guest.host)
    yield "a controller runs on the real Node", "ready, not blocked", f"{found}", not found
    cluster.api("PATCH", cluster.node_path, {"spec": {"unschedulable": True}})
    cluster.api("PATCH", DEPLOYMENT, {"spec": {"replicas": 0}})
    until(lambda: len(cluster.api.items(f"{CORE}/phi/pods")) == 5, "no controller runs", 90, 1)
    cluster.apply()


def removal(cluster: RealCluster, run: int) -> Rows:
    """Comes last, because the last run deletes the Node."""
    way = ("karpenter.sh/disrupted", "ToBeDeletedByClusterAutoscaler", "a deletion")[run]
    if " " in way:
        cluster.api("PATCH", cluster.node_path, {"metadata": {"finalizers": ["trial.example/a"]}})
        cluster.api("DELETE", cluster.node_path)
    else:
        taints = [{"key": way, "effect": "NoSchedule"}]
        cluster.api("PATCH", cluster.node_path, {"spec": {"taints": taints}})

    def writes() -> int:
        return len(cluster.patched("pods") + cluster.patched("nodes"))

    before = writes()
    cluster.cut()
    time.sleep(15)
    alarms = writes() - before + holds("PhiUnreachable", cluster.api("GET", cluster.node_path))
    alarms += sum(len(cluster.obstacles(it)) for it in cluster.controllers())
    agents = [cluster.fetch(it, 16181, "/metrics") for it in cluster.nodes]
    alarms += sum("\nphi_member_down{" in it for it in agents)
    yield f"the Node is removed after {way}", "no alarm", f"{alarms} alarms", alarms == 0
    cluster.heal()
    until(lambda: cluster.nodes[0].present() == 5, "the agent returns")
    cluster.api("PATCH", cluster.node_path, {"spec": {"taints": None}})


Case = Callable[[RealCluster, int], Rows]
ALL: list[Case] = [cut, heal, unready, reboot, lease, virtual, runtime, removal]
CASES = {it.__name__: it for it in ALL}


def rows(cluster: RealCluster, names: list[str]) -> Rows:
    for name in names:
        for run in range(1 if name == "runtime" else RUNS):
            cluster.rest()
            yield from attempt(name, CASES[name](cluster, run))
