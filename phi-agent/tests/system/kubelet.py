"""Plays a kubelet: python3 kubelet.py NAME IP

It runs the pods of the namespace `phi`. It only reports all other pods as ready.

Like a real kubelet, it repairs their status every 10 s, and compares with the copy from its watch.
So after a cut, the watch must recover first.
"""

import datetime
import json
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

# A real kubelet gives up a silent connection after 30 s and a ping of 15 s.
SILENCE_MAX_S = 45


class Kubelet:
    def __init__(self, name: str, ip: str) -> None:
        self.api, self.name, self.ip = Api(Path("..")), name, ip
        self.running: dict[str, Pod] = {}
        self.watched: dict[str, Any] = {}
        self.own = f"pods?fieldSelector=spec.nodeName={name}"
        node = condition(
            "Ready",
            True,
            addresses=[{"type": "InternalIP", "address": ip}],
            daemonEndpoints={"kubeletEndpoint": {"Port": PORT}},
            capacity={"cpu": "2", "memory": "4Gi", "pods": "250"},
        )
        labels = {"kubernetes.io/os": "linux", "kubernetes.io/hostname": ip}
        labels["kubernetes.io/arch"] = "amd64"
        self.api("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": labels}} | node)
        self.api("POST", LEASES.format("kube-node-lease"), {"metadata": {"name": name}})

    def renew(self) -> None:
        now = f"{datetime.datetime.now(datetime.UTC):%Y-%m-%dT%H:%M:%S.%fZ}"
        lease = f"{LEASES.format('kube-node-lease')}/{self.name}"
        self.api("PATCH", lease, {"spec": {"renewTime": now}})
        self.api("PATCH", f"/api/v1/nodes/{self.name}/status", condition("Ready", True))

    def watch(self) -> None:
        path = f"/api/v1/{self.own},metadata.namespace!=phi"
        listed = self.api("GET", path)
        self.watched = {it["metadata"]["uid"]: it for it in listed["items"]}
        path += f"&watch=true&resourceVersion={listed['metadata']['resourceVersion']}"
        with self.api.open("GET", path, None, SILENCE_MAX_S) as events:
            for event in map(json.loads, events):
                if event["type"] == "DELETED":
                    del self.watched[event["object"]["metadata"]["uid"]]
                elif event["type"] != "ERROR":
                    self.watched[event["object"]["metadata"]["uid"]] = event["object"]

    def repair(self) -> None:
        for pod in list(self.watched.values()):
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
            [ready] = status["status"]["conditions"]
            ready.update(lastTransitionTime=now, reason=None, message=None)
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
    jobs = (kubelet.renew, 10), (kubelet.watch, 1), (kubelet.repair, 10), (kubelet.run_pods, 2)
    for job in jobs:
        threading.Thread(target=repeat, args=job, daemon=True).start()
    while True:
        port.accept()[0].close()


if __name__ == "__main__":
    main()
