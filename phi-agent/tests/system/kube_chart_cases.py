"""Goals for the installation: rights, signs of a blocked controller, and Helm's revisions."""

import time
from typing import Any

from kube_api import CORE, Api, condition, holds
from kube_cluster import CHART, Cluster, Rows, node_name
from testbed import run, until

KEYS = f"{CORE}/phi/secrets/phi-keys"
RELEASE = "4bf7314"


def rights(cluster: Cluster) -> Rows:
    api, host = Api(cluster.bed.folder, cluster.api.token_of("phi-kube")), cluster.nodes[0]
    pod, node = f"{CORE}/shop/pods/{host.name}-1", f"/api/v1/nodes/{node_name(host)}"
    mark, label = condition("Ready", False), {"metadata": {"labels": {"app": "other"}}}
    assert not api.error("PATCH", f"{pod}/status?dryRun=All", mark)
    patches = [
        (pod, mark | label),
        (pod, mark | {"metadata": {"labels": None}}),
        (pod, condition("Ready", False, phase="Failed")),
        (pod, condition("Ready", False, podIP="10.244.9.9", podIPs=None)),
        (pod, condition("Ready", True)),
        (f"{CORE}/stock/pods/{host.name}-200", mark),
        (node, mark),
        (node, label),
        (node, {"status": {"conditions": None}}),
        (node, {"status": {"addresses": None}}),
    ]
    count = sum("phi-kube may" in api.error("PATCH", f"{it}/status", body) for it, body in patches)
    yield "10 other status changes", "the policy denies", f"{count} denied", count == len(patches)
    others = [("DELETE", pod), ("POST", f"{pod}/eviction"), ("PATCH", node), ("GET", KEYS)]
    count = sum(": 403 " in api.error(*it) for it in others)
    yield "delete, evict, taint, read the key", "RBAC denies", f"{count} denied", count == 4
    agents = cluster.api.items(f"{CORE}/phi/pods?labelSelector=app.kubernetes.io/component=agent")
    volumes = [it for agent in agents for it in agent["spec"]["volumes"]]
    assert volumes and not any("projected" in it for it in volumes), "an agent has a token"
    yield from marks(cluster)


def marks(cluster: Cluster) -> Rows:
    """Tries to make a pod ready in ways that are not the return from a mark."""
    api, path = Api(cluster.bed.folder, cluster.api.token_of("phi-kube")), f"{CORE}/shop/pods/loose"
    # It has no kubelet that would interfere.
    spec = {"schedulerName": "none", "containers": [{"name": "web", "image": "web"}]}
    cluster.api("POST", f"{CORE}/shop/pods", {"metadata": {"name": "loose"}, "spec": spec})
    since, message = "2026-01-01T00:00:00Z", "phi reports the Node as down"
    mark = {"status": "False", "reason": "PhiUnreachable"}
    mark["message"] = f"{message}; ready since {since}; state 0"
    back = {"status": "True", "reason": None, "message": None, "lastTransitionTime": since}
    broken = {"status": "False", "reason": "ContainersNotReady"}

    def error(before: Any, after: Any) -> str:
        patches = [{"status": {"conditions": [{"type": "Ready"} | it]}} for it in (before, after)]
        cluster.api("PATCH", f"{path}/status", patches[0])
        return api.error("PATCH", f"{path}/status", patches[1])

    assert not error(back, mark) + error(mark, back), "the policy denies a mark or its return"
    tries = [
        (mark | broken, back),
        (mark | broken, mark),
        (mark | {"message": message}, back),
        (mark, back | {"lastTransitionTime": "2025-01-01T00:00:00Z"}),
        (mark, back | {"reason": "Other"}),
    ]
    count = sum("phi-kube may" in error(*it) for it in tries)
    cluster.api("DELETE", path)
    yield "5 other ways to make a pod ready", "the policy denies", f"{count} denied", count == 5


def blocked(cluster: Cluster) -> Rows:
    controllers, workers = cluster.controllers(), cluster.workers()

    def shows(case: str, reason: str, is_ready: bool) -> Rows:
        until(lambda: all(reason in cluster.obstacles(it) for it in controllers), reason, 60, 0.5)
        time.sleep(5)
        query = "labelSelector=app.kubernetes.io/component=controller"
        pods = cluster.api.items(f"{CORE}/phi/pods?{query}")
        count = sum(holds("Ready", it) for it in pods)
        goal = f"{reason}; {'' if is_ready else 'not '}ready"
        yield case, goal, f"{reason}; {count} of 2 ready", count == 2 * is_ready

    for count, reason in (2, "cap"), (3, "no-majority"):
        ways = ("iifname", "oifname")
        cluster.bed.drop(*(f'{way} "{it.name}"' for way in ways for it in workers[:count]))
        yield from shows(f"{count} of 5 nodes cut off", reason, True)
    cluster.bed.drop()
    cluster.settle()

    roles = "/apis/rbac.authorization.k8s.io/v1"
    rules = cluster.api("GET", f"{roles}/clusterroles/phi.phi.pods")["rules"]
    cluster.api("PATCH", f"{roles}/clusterroles/phi.phi.pods", {"rules": rules[:-1]})
    yield from shows("the right to mark is gone", "missing-rights", False)
    cluster.bed.cut_off(workers[0])

    def is_counted() -> bool:
        return "denied_writes_total 0\n" not in cluster.fetch(cluster.leader(), 16182, "/metrics")

    until(is_counted, "a denied write is counted", 30, 0.5)
    yield "a node is cut off meanwhile", "denied writes are counted", "counted", True
    cluster.api("PATCH", f"{roles}/clusterroles/phi.phi.pods", {"rules": rules})
    cluster.bed.drop()
    cluster.settle()

    role = f"{roles}/namespaces/phi/roles/phi.phi.leader"
    [rule] = cluster.api("GET", role)["rules"]
    cluster.api("PATCH", role, {"rules": [rule | {"verbs": ["get", "update"]}]})
    cluster.api("DELETE", "/apis/coordination.k8s.io/v1/namespaces/phi/leases/phi-kube")
    yield from shows("the Lease and the right to create it are gone", "missing-lease", False)
    cluster.api("PATCH", role, {"rules": [rule]})


def revisions(cluster: Cluster) -> Rows:
    """Uses releases whose pods fit no Node."""
    old = cluster.bed.folder / "old"
    old.mkdir()
    run("git", "-C", f"{CHART}/..", "archive", "-o", f"{old}/tar", RELEASE)
    run("tar", "-C", str(old), "-xf", f"{old}/tar")
    values = "--set image=phi,nodeSelector.none=none,controller.replicas=0"
    for name, first, case in (
        ("fresh", CHART, "a new key, then a rollback"),
        ("older", old / "chart", "the same after an upgrade from 0.2.0"),
    ):
        path, release = f"{CORE}/{name}/secrets/{name}-keys", f"{name} -n {name}"
        cluster.run_helm(f"install {release} {first} --create-namespace {values}")
        keys = cluster.api("GET", path)["data"]
        for _ in range(2):
            cluster.run_helm(f"upgrade {release} {CHART} --reuse-values")
            assert cluster.api("GET", path)["data"] == keys, "an upgrade has changed the key"
        cluster.api("PATCH", path, {"data": {"001.key": None, "002.key": keys["001.key"]}})
        cluster.run_helm(f"upgrade {release} {CHART} --reuse-values")
        cluster.run_helm(f"rollback {release} {1 if first == CHART else 3}")
        left = list(cluster.api("GET", path)["data"])
        yield case, "only the new key", " ".join(left), left == ["002.key"]
        cluster.run_helm(f"uninstall {release}")
