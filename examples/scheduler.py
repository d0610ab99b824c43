#!/usr/bin/env python3
"""A scheduler that pauses a worker at suspicion 2, and reassigns its jobs only when it is gone.

Jobs belong to a worker, not to the agent of its host. So each worker is a service:

    phi beat worker -- sleep infinity                  on each host that works
    python3 examples/scheduler.py /run/phi/phi.sock    next to any agent

Real jobs still need acknowledgements, and must be safe to repeat. A worker can restart too quickly
to be noticed, and one that has failed may still run behind a partition.
"""

import contextlib
import itertools
import json
import queue
import socket
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

# Pausing a worker is cheap and easy to undo, so the first warning is enough.
PAUSE_AT = 2


def get(path: str) -> Iterator[Any]:
    """Yields the documents of a response. There are none while the local agent is absent."""
    with contextlib.suppress(OSError, ValueError), socket.socket(socket.AF_UNIX) as stream:
        stream.settimeout(10)
        stream.connect(sys.argv[1])
        stream.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
        yield from (json.loads(line) for line in stream.makefile("rb") if line.startswith(b"{"))


def is_gone(worker: Any) -> bool:
    """A paused or unknown worker may still finish its jobs. Only a verdict takes them away."""
    # An announced reboot never counts as a failure, but it loses the jobs too.
    is_rebooting = worker["maintenance"] and worker["state"] == "down"
    has_stopped = worker["reason"] in ("ended", "agent-left", "removed")
    return bool(worker["failed"] or has_stopped or is_rebooting)


def follow_verdicts(gone: queue.SimpleQueue[Any]) -> None:
    """Uses a stream, because a worker can end and return between two polls."""
    while True:
        for line in get("/v1/service-events?service=worker"):
            workers = [line] if "service" in line else line.get("services", [])
            for worker in filter(is_gone, workers):
                gone.put(worker)
        time.sleep(1)


def main() -> None:
    gone: queue.SimpleQueue[Any] = queue.SimpleQueue()
    threading.Thread(target=follow_verdicts, args=[gone], daemon=True).start()
    jobs: dict[str, list[int]] = {}  # for each worker's id, the last jobs that it got
    names: dict[str, str] = {}
    waiting: list[int] = []
    numbers = itertools.count(1)
    while True:
        time.sleep(0.2)
        while not gone.empty():
            worker = gone.get()
            if lost := jobs.pop(worker["id"], []):
                print(f"{worker['member']} is gone: reassigning {lost}", flush=True)
                waiting += lost
        view: Any = next(get(f"/v1/available?service=worker&below={PAUSE_AT}"), {})
        # An agent that is starting or cut off has no list, and a minority must not act.
        if "available" not in view or not view["majority"]["held"]:
            continue
        ready = {worker["id"]: worker["name"] for worker in view["available"]}
        for worker_id in names.keys() - ready.keys():
            print(f"{names[worker_id]} is paused", flush=True)
        names = ready
        for worker_id, name in ready.items():
            job = waiting.pop() if waiting else next(numbers)
            jobs[worker_id] = [*jobs.get(worker_id, [])[-2:], job]
            print(f"{name} gets job {job}", flush=True)


if __name__ == "__main__":
    main()
