"""A cluster of one real Node and four scripted ones, with two Services and a client.

The Services `shop` and `stock` each have a pod on the real Node and one on n1. Only `shop` has
opted in to marks. The client is on n2, behind a real kube-proxy.
"""

import base64
import random
import secrets
import time
from pathlib import Path

from kube_api import CORE, LEASES, holds
from kube_cluster import CHART, Cluster, node_name
from kube_guest import Guest
from kube_traffic import Service, requests
from testbed import Testbed, run, until

# The emulated processor is so slow that the default share starves the agent for seconds.
VALUES = (
    r"image=localhost/phi:trial,existingSecret=own,controller.markPods=true,"
    r"nodeSelector.kubernetes\.io/arch=amd64,agent.resources.requests.cpu=500m"
)


class RealCluster(Cluster):
    def __init__(self, bed: Testbed, files: Path) -> None:
        super().__init__(bed)
        self.guest, self.client = Guest(files, bed.hosts[4]), bed.hosts[1]
        self.node_path = f"/api/v1/nodes/{self.guest.name}"
        # The controllers stay on the scripted Nodes.
        node = {"metadata": {"name": self.guest.name}, "spec": {"unschedulable": True}}
        self.api("POST", "/api/v1/nodes", node)
        self.guest.boot()
        for host in bed.hosts[:4]:
            self.join(host)
        self.api("POST", CORE, {"metadata": {"name": "phi"}})
        line = f"phikey1::{base64.b64encode(secrets.token_bytes(32)).decode()}"
        secret = {"metadata": {"name": "own"}, "stringData": {"001.key": line}}
        self.api("POST", f"{CORE}/phi/secrets", secret)
        self.apply()
        until(lambda: holds("Ready", self.api("GET", self.node_path)), "the Node is ready", 400, 1)
        self.services = self.shop, self.stock = [self.serve("shop", 1), self.serve("stock", 200)]
        self.start_client()
        self.settle()

    def size(self) -> int:
        return len(self.nodes) + 1

    def apply(self) -> None:
        """Installs as Argo CD does: it renders the chart, and leaves out Leases."""
        text = run("helm", "template", "phi", str(CHART), "-n", "phi", "--set", VALUES)
        parts = [it for it in text.split("\n---\n") if "\nkind: Lease\n" not in it]
        config = f"--kubeconfig={self.bed.folder}/kubeconfig"
        run("kubectl", config, "--cache-dir=", "apply", "-f", "-", text="\n---\n".join(parts))

    def serve(self, namespace: str, number: int) -> Service:
        other = self.nodes[0]
        self.add_service(namespace, namespace == "shop")
        self.add_pods(namespace, other, range(number, number + 1))
        ip, busybox = f"10.244.1.{number}", self.guest.work / "guest/bin/busybox"
        run("ip", "-n", other.namespace, "address", "add", ip, "dev", "lo")
        (other.folder / "index.html").write_text("ok")
        other.start("web.log", f"{busybox} httpd -f -p {ip}:80")
        probe = {"periodSeconds": 3, "timeoutSeconds": 5, "failureThreshold": 2}
        web = {
            "name": "web",
            "image": "localhost/web:trial",
            "command": ["/bin/busybox", "httpd", "-f", "-h", "/web"],
            "readinessProbe": probe | {"httpGet": {"port": 80, "path": "/ready"}},
            "resources": {"requests": {"cpu": "200m"}},
            "volumeMounts": [{"name": "web", "mountPath": "/web"}],
        }
        spec = {
            "nodeName": self.guest.name,
            "containers": [web],
            "volumes": [{"name": "web", "hostPath": {"path": "/run/web"}}],
        }
        metadata = {"name": "real", "labels": {"app": "web"}}
        self.api("POST", f"{CORE}/{namespace}/pods", {"metadata": metadata, "spec": spec})
        return Service(self.api, namespace, self.guest.name)

    def start_client(self) -> None:
        for host in self.nodes[0], self.guest.host:
            route = f"route add 10.244.{host.name[1:]}.0/24 via {host.ip}"
            run("ip", "-n", self.client.namespace, *route.split())
        # The size of the conntrack table does not belong to a namespace, so it is left alone.
        flags = f"--hostname-override {node_name(self.client)} --conntrack-max-per-core 0"
        command = f"kube-proxy --kubeconfig ../kubeconfig --proxy-mode nftables {flags}"
        self.client.start("proxy.log", command)

    def rest(self) -> None:
        """Waits until all is well, and then for a random phase of the kubelet's timers."""
        self.bed.drop()
        self.settle()
        lease = f"{LEASES.format('kube-node-lease')}/{self.guest.name}"
        # Otherwise, Kubernetes would count two cuts as one silence.
        renewed = self.api("GET", lease)["spec"]
        until(lambda: self.api("GET", lease)["spec"] != renewed, "the kubelet renews", 90, 0.5)
        self.settle()
        until(self.is_serving, "no request fails")
        time.sleep(random.uniform(0, 10))

    def is_serving(self) -> bool:
        with requests(self.client, self.services):
            time.sleep(2)
        return all(answer.result() for it in self.services for answer in it.answers)

    def cut(self) -> float:
        """Cuts the real Node off. Returns the time just before."""
        start = time.monotonic()
        self.bed.cut_off(self.guest.host)
        return start

    def heal(self) -> float:
        start = time.monotonic()
        self.bed.drop()
        return start
