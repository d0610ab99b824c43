"""Plays a kubelet: python3 kubelet.py NAME IP

It runs the pods of the namespace `phi`. It only reports all other pods as ready.
"""

import datetime
import socket
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from kube_api import CORE, FAILURES, LEASES, Api, condition, holds
from kube_pod import Pod

PORT = 10250


class Kubelet:
    def __init__(self, name: str, ip: str) -> None:
        self.api, self.name, self.ip = Api(Path("..")), name, ip
        self.running: dict[str, Pod] = {}
        self.own = f"pods?fieldSelector=spec.nodeName={name}"
        node = condition(
            "Ready",
            True,
            addresses=[{"type": "InternalIP", "address": ip}],
            daemonEndpoints={"kubeletEndpoint": {"Port": PORT}},
            capacity={"cpu": "2", "memory": "4Gi", "pods": "250"},
        )
        labels = {"kubernetes.io/os": "linux", "kubernetes.io/hostname": ip}
        self.api("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}} | node)
        self.api("POST", LEASES.format("kube-node-lease"), {"metadata": {"name": name}})

    def renew(self) -> None:
        now = f"{datetime.datetime.now(datetime.UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
        lease = f"{LEASES.format('kube-node-lease')}/{self.name}"
        self.api("PATCH", lease, {"spec": {"renewTime": now}})
        self.api("PATCH", f"/api/v1/nodes/{self.name}/status", condition("Ready", True))

    def repair(self) -> None:
        for pod in self.api.items(f"/api/v1/{self.own},metadata.namespace!=phi"):
            self.report(pod, pod["metadata"]["annotations"]["ip"], True)

    def run_pods(self) -> None:
        for pod in self.api.items(f"{CORE}/phi/{self.own}"):
            name = pod["metadata"]["name"]
            if "deletionTimestamp" in pod["metadata"]:
                if name in self.running:
                    self.running.pop(name).stop()
                self.api("DELETE", f"{CORE}/phi/pods/{name}?gracePeriodSeconds=0")
            elif name in self.running:
                self.report(pod, self.ip, self.running[name].tend())
            else:
                self.running[name] = Pod(self.api, pod, self.ip)

    def report(self, pod: Any, ip: str, is_ready: bool) -> None:
        if holds("Ready", pod) != is_ready:
            status = condition("Ready", is_ready, phase="Running", podIP=ip)
            now = datetime.datetime.now(datetime.UTC).isoformat()
            status["status"]["conditions"][0]["lastTransitionTime"] = now
            path = "{namespace}/pods/{name}/status".format(**pod["metadata"])
            self.api("PATCH", f"{CORE}/{path}", status)


def repeat(work: Callable[[], None], interval_s: float) -> None:
    while True:
        try:
            work()
        except FAILURES as error:
            print(error, flush=True)
        time.sleep(interval_s)


def main() -> None:
    kubelet, port = Kubelet(*sys.argv[1:]), socket.create_server((sys.argv[2], PORT))
    for job in (kubelet.renew, 10), (kubelet.repair, 10), (kubelet.run_pods, 2):
        threading.Thread(target=repeat, args=job, daemon=True).start()
    while True:
        port.accept()[0].close()


if __name__ == "__main__":
    main()
