"""What clients see of one Node's pods: their endpoints, and requests to their Services."""

import contextlib
import http.client
import json
import threading
import time
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

from kube_api import CORE, FAILURES, SLICES, Api
from kube_cluster import inside
from testbed import Host

SPACING_S, ANSWER_MAX_S = 0.2, 1


def succeeds(ip: str) -> bool:
    link = http.client.HTTPConnection(ip, 80, ANSWER_MAX_S)
    with contextlib.suppress(*FAILURES), contextlib.closing(link):
        link.request("GET", "/")
        return link.getresponse().status == 200
    return False


class Service:
    """Follows the Service of one namespace, which has one endpoint on `node`."""

    def __init__(self, api: Api, namespace: str, node: str) -> None:
        self.ip = api("GET", f"{CORE}/{namespace}/services/web")["spec"]["clusterIP"]
        # When the endpoint changed, and whether it was ready from then on.
        self.changes = [(time.monotonic(), False)]
        self.answers: list[Future[bool]] = []
        threading.Thread(target=self.follow, args=(api, namespace, node), daemon=True).start()

    def follow(self, api: Api, namespace: str, node: str) -> None:
        path = f"{SLICES.format(namespace)}?watch=true&resourceVersion=0&timeoutSeconds=7200"
        with contextlib.suppress(*FAILURES), api.open("GET", path, None, 7200) as events:
            for line in events:
                endpoints = json.loads(line)["object"]["endpoints"] or []
                now = any(it["nodeName"] == node and it["conditions"]["ready"] for it in endpoints)
                if now != self.is_ready():
                    self.changes.append((time.monotonic(), now))

    def is_ready(self) -> bool:
        return self.changes[-1][1]

    def became(self, is_ready: bool, since: float) -> list[float]:
        """Returns the times of these changes, counted from `since`."""
        return [at - since for at, value in self.changes if value == is_ready and at > since]

    def ready_s(self, start: float, end: float) -> float:
        """Returns for how long the endpoint was ready in this period."""
        ends = [at for at, _ in self.changes[1:]] + [end]
        spans = [(at, until) for (at, value), until in zip(self.changes, ends) if value]
        return sum(max(0, min(until, end) - max(at, start)) for at, until in spans)

    def failures(self) -> str:
        return f"{sum(not it.result() for it in self.answers)} of {len(self.answers)}"


@contextlib.contextmanager
def requests(client: Host, services: list[Service]) -> Iterator[None]:
    """Sends requests from `client`, each on a new connection. A slow one delays no other."""
    is_done = threading.Event()

    def send() -> None:
        # New threads start in the network of this one.
        with inside(client), ThreadPoolExecutor(32) as pool:
            while not is_done.wait(SPACING_S):
                for service in services:
                    service.answers.append(pool.submit(succeeds, service.ip))

    for service in services:
        service.answers.clear()
    with ThreadPoolExecutor(1) as sender:
        sent = sender.submit(send)
        try:
            yield
        finally:
            is_done.set()
            sent.result()
