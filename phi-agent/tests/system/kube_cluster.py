"""A real control plane on the last host of a testbed, and Nodes on the others."""

import contextlib
import ctypes
import http.client
import json
import os
import re
import secrets
import signal
import sys
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kube_api import CORE, LEASES, PORT, SERVER, SLICES, Api, holds
from testbed import Host, Testbed, run, until

HERE = Path(__file__).resolve().parent
CHART = HERE.parents[1] / "packaging/chart"
CONTROLLERS = (
    "node-lifecycle", "taint-eviction", "endpointslice", "serviceaccount",
    "daemonset", "deployment", "replicaset", "pod-garbage-collector",
    "resourcequota", "root-ca-certificate-publisher",
)  # fmt: skip

# A case, its goal, the result, and whether that meets the goal.
Rows = Iterator[tuple[str, str, str, bool]]


def attempt(case: str, rows: Rows) -> Rows:
    """Turns a failed check into a missed goal, so that the other cases still run."""
    try:
        yield from rows
    except (AssertionError, OSError) as error:
        traceback.print_exc()
        yield case, "runs to its end", repr(error), False


def node_name(host: Host) -> str:
    """Every second name is so long that its agent shortens it."""
    return host.name + (".long" * 20 if int(host.name[1:]) % 2 else "")


def pid_of(host: Host, program: str) -> int:
    names = run("ps", "-o", "comm=,pid=", *map(str, host.pids())).splitlines()
    return next((int(it.split()[-1]) for it in names if it.split()[0] == program), 0)


def send(host: Host, program: str, how: signal.Signals) -> None:
    pid = pid_of(host, program)
    assert pid, f"{program} does not run on {host.name}"
    os.kill(pid, how)


@contextlib.contextmanager
def inside(host: Host) -> Iterator[None]:
    """Moves this thread into the network of `host`, where it reaches only the testbed."""
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net") as home, open(f"/run/netns/{host.namespace}") as there:
        if setns(there.fileno(), 0) != 0:
            raise OSError(f"cannot enter {host.namespace}")
        try:
            yield
        finally:
            setns(home.fileno(), 0)


class Cluster:
    """Works only inside the network of the last host."""

    def __init__(self, bed: Testbed) -> None:
        self.bed, self.master = bed, bed.hosts[-1]
        self.nodes: list[Host] = []
        run("ip", "-n", self.master.namespace, "route", "add", "blackhole", "default")
        self.write_credentials()
        self.write_admission()
        self.api = Api(bed.folder)
        self.master.start("etcd.log", "etcd --data-dir etcd")
        self.start_api_server()
        flags = "--kubeconfig ../kubeconfig --leader-elect=false --secure-port 0"
        names = ",".join(f"{it}-controller" for it in CONTROLLERS)
        command = f"kube-controller-manager {flags} --controllers {names} --root-ca-file ../tls.crt"
        self.manager = self.master.start("manager.log", command)
        self.master.start("scheduler.log", f"kube-scheduler {flags}")
        flags = f"--conf-file=/dev/null --no-resolv --no-hosts --addn-hosts={bed.folder}/names"
        command = f"dnsmasq -k --pid-file --log-facility=- --local=/#/ {flags}"
        self.dns, self.names = self.master.start("dns.log", command), ""
        self.dead_seeds: list[str] = []

    def write_credentials(self) -> None:
        token, folder = secrets.token_hex(), self.bed.folder
        self.master.start(
            "openssl.log",
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=trial"
            f" -addext subjectAltName=IP:{SERVER},IP:10.96.0.1 -addext basicConstraints=CA:FALSE"
            " -keyout ../tls.key -out ../tls.crt",
        ).wait()
        (folder / "tokens.csv").write_text(f"{token},admin,0,system:masters\n")
        server = {"server": f"https://{SERVER}:{PORT}", "certificate-authority": "tls.crt"}
        config = {
            "clusters": [{"name": "trial", "cluster": server}],
            "users": [{"name": "trial", "user": {"token": token}}],
            "contexts": [{"name": "trial", "context": {"cluster": "trial", "user": "trial"}}],
            "current-context": "trial",
        }
        (folder / "kubeconfig").write_text(json.dumps(config))
        rule = {"level": "Metadata", "users": ["system:serviceaccount:phi:phi-kube"]}
        audit = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}
        (folder / "audit.json").write_text(json.dumps(audit | {"omitStages": ["RequestReceived"]}))

    def write_admission(self) -> None:
        """Admits the system's priority classes only where a quota names them, as GKE does."""
        classes = ["system-node-critical", "system-cluster-critical"]
        scope = {"scopeName": "PriorityClass", "operator": "In", "values": classes}
        limited = [{"resource": "pods", "matchScopes": [scope]}]
        version = {"apiVersion": "apiserver.config.k8s.io/v1"}
        quota = {**version, "kind": "ResourceQuotaConfiguration", "limitedResources": limited}
        plugins = [{"name": "ResourceQuota", "configuration": quota}]
        config = {**version, "kind": "AdmissionConfiguration", "plugins": plugins}
        (self.bed.folder / "admission.json").write_text(json.dumps(config))

    def start_api_server(self) -> None:
        self.api_server = self.master.start(
            "api.log",
            f"kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {SERVER}"
            " --tls-cert-file ../tls.crt --tls-private-key-file ../tls.key"
            " --token-auth-file ../tokens.csv --authorization-mode RBAC"
            " --service-cluster-ip-range 10.96.0.0/24 --service-account-issuer trial"
            " --service-account-key-file ../tls.crt --service-account-signing-key-file ../tls.key"
            " --admission-control-config-file ../admission.json"
            " --audit-policy-file ../audit.json --audit-log-path audit.log",
        )
        until(lambda: not self.api.error("GET", "/readyz"), "the API server is ready", 120)

    def join(self, host: Host) -> None:
        run("ip", "-n", host.namespace, "route", "add", "default", "via", SERVER)
        (host.folder / "sock").symlink_to("run/phi-kube/phi.phi/phi.sock")
        command = f"{sys.executable} -B {HERE}/kubelet.py {node_name(host)} {host.ip}"
        host.start("kubelet.log", command)
        self.nodes.append(host)

    def helm(self, values: str) -> None:
        words = "--install -n phi --create-namespace --reuse-values --set image=phi"
        self.run_helm(f"upgrade phi {CHART} {words} --set {values}")

    def run_helm(self, words: str) -> None:
        status = self.master.start("helm.log", f"helm {words} --kubeconfig ../kubeconfig").wait()
        assert status == 0, (self.master.folder / "helm.log").read_text()

    def publish_seeds(self) -> None:
        """Does the work of the cluster's DNS for the chart's Service."""
        slices = self.api.items(SLICES.format("phi"))
        ips = [it["addresses"][0] for part in slices for it in part["endpoints"] or []]
        names = "".join(f"{ip} phi.phi.svc.cluster.local\n" for ip in self.dead_seeds + sorted(ips))
        if names != self.names:
            self.names = names
            (self.bed.folder / "names").write_text(names)
            self.dns.send_signal(signal.SIGHUP)

    def is_rolled_out(self, path: str, count: int) -> bool:
        owner = self.api("GET", f"/apis/apps/v1/namespaces/phi/{path}")
        keys = ["updatedNumberScheduled", "numberAvailable"]
        if owner["kind"] == "Deployment":
            keys = ["replicas", "updatedReplicas", "availableReplicas"]
        is_seen = owner["status"].get("observedGeneration") == owner["metadata"]["generation"]
        return is_seen and all(owner["status"].get(key, 0) >= count for key in keys)

    def size(self) -> int:
        return len(self.nodes)

    def settle(self) -> None:
        """Waits until the chart is rolled out, the agents agree, and all pods are ready."""
        whole = {"present": self.size(), "known": self.size(), "held": True}

        def is_settled() -> bool:
            self.publish_seeds()
            return (
                all(it.ask("GET /v1/self").get("majority") == whole for it in self.nodes)
                and self.is_rolled_out("daemonsets/phi", self.size())
                and self.is_rolled_out("deployments/phi-kube", 2)
                and not self.flagged()
                and all(holds("Ready", it) for it in self.api.items("/api/v1/pods"))
            )

        until(is_settled, "the cluster settles", 240, 1)

    def flagged(self) -> list[str]:
        nodes = self.api.items("/api/v1/nodes")
        return [it["metadata"]["name"] for it in nodes if holds("PhiUnreachable", it)]

    def holder(self) -> Any:
        return self.api("GET", f"{LEASES.format('phi')}/phi-kube")["spec"].get("holderIdentity")

    def leader(self) -> Host:
        holder = self.holder()
        return next(it for it in self.bed.hosts if node_name(it) == holder)

    def controllers(self) -> list[Host]:
        return [it for it in self.nodes if pid_of(it, "phi-kube")]

    def fetch(self, host: Host, port: int, path: str) -> str:
        with contextlib.closing(http.client.HTTPConnection(host.ip, port, 10)) as link:
            link.request("GET", path)
            return link.getresponse().read().decode()

    def obstacles(self, host: Host) -> list[str]:
        """Returns what keeps the controller on `host` from acting."""
        text = self.fetch(host, 16182, "/metrics")
        assert "phi_kube_blocked{" in text, text
        return re.findall(r'phi_kube_blocked\{reason="(.+)"\} 1', text)

    def workers(self) -> list[Host]:
        """Returns the Nodes without a controller."""
        return [it for it in self.nodes if not pid_of(it, "phi-kube")]

    def requests(self) -> list[Any]:
        """Returns all requests of the controllers, from the audit log."""
        lines = (self.master.folder / "audit.log").read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines]

    def patched(self, resource: str) -> list[str]:
        objects = [it["objectRef"] for it in self.requests() if it["verb"] == "patch"]
        return [it["name"] for it in objects if it["resource"] == resource]

    def add_service(self, namespace: str, is_opted_in: bool) -> None:
        """Makes a namespace with one Service for all its pods."""
        labels = {"phi/mark-pods": "true"} if is_opted_in else {}
        self.api("POST", CORE, {"metadata": {"name": namespace, "labels": labels}})
        spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
        path = f"{CORE}/{namespace}"
        self.api("POST", f"{path}/services", {"metadata": {"name": "web"}, "spec": spec})
        until(lambda: self.api.items(f"{path}/serviceaccounts"), "the namespace has an account")

    def add_pods(self, namespace: str, host: Host, numbers: range) -> None:
        spec = {"nodeName": node_name(host), "containers": [{"name": "web", "image": "web"}]}
        for number in numbers:
            metadata = {
                "name": f"{host.name}-{number}",
                "labels": {"app": "web", "number": str(number)},
                "annotations": {"ip": f"10.244.{host.name[1:]}.{number}"},
            }
            self.api("POST", f"{CORE}/{namespace}/pods", {"metadata": metadata, "spec": spec})

    def until_endpoints(self, namespace: str, host: Host, count: int) -> None:
        """Waits until exactly `count` endpoints on `host` are ready."""
        path = SLICES.format(namespace)
        listed = self.api("GET", path)
        slices = {it["metadata"]["name"]: it["endpoints"] for it in listed["items"]}
        path += f"?watch=true&resourceVersion={listed['metadata']['resourceVersion']}"
        with self.api.open("GET", path, None, 90) as events:
            while count != sum(
                it["nodeName"] == node_name(host) and it["conditions"]["ready"]
                for endpoints in slices.values()
                for it in endpoints or []
            ):
                event = json.loads(events.readline())
                part = event["object"]
                slices[part["metadata"]["name"]] = event["type"] != "DELETED" and part["endpoints"]
