#!/usr/bin/env python3
"""A scheduler that pauses a worker at suspicion 2, and reassigns its jobs only when it is down.

Each member of the cluster is a worker. Run this next to an agent, and stop another one for a while:

    python3 examples/scheduler.py /run/phi/phi.sock
"""

import itertools
import json
import socket
import sys
import time
from typing import Any

# Pausing a worker is cheap and easy to undo, so the first warning is enough.
PAUSE_AT = 2


def members() -> Any:
    """Returns the answer to GET /v1/members, or None while the local agent is absent."""
    try:
        with socket.socket(socket.AF_UNIX) as stream:
            stream.settimeout(5)
            stream.connect(sys.argv[1])
            stream.sendall(b"GET /v1/members HTTP/1.0\r\n\r\n")
            return json.loads(stream.makefile("rb").read().partition(b"\r\n\r\n")[2])
    except (OSError, ValueError):
        return None


def main() -> None:
    jobs: dict[str, list[int]] = {}  # for each worker, the last jobs that it got
    waiting: list[int] = []
    numbers = itertools.count(1)
    while True:
        time.sleep(0.2)
        view = members()
        # An agent that is starting or cut off cannot judge others, and a minority must not act.
        if not view or "members" not in view or view["stale"] or not view["majority"]["held"]:
            continue
        for worker in view["members"]:
            name = worker["name"]
            # A paused worker may still finish its jobs. Only a verdict takes them away.
            if worker["state"] in ("down", "left") and worker["id"] in jobs:
                print(f"{name} is {worker['state']}: reassigning {jobs[worker['id']]}", flush=True)
                waiting += jobs.pop(worker["id"])
            elif worker["suspicion"] < PAUSE_AT:
                job = waiting.pop() if waiting else next(numbers)
                jobs[worker["id"]] = [*jobs.get(worker["id"], [])[-2:], job]
                print(f"{name} gets job {job}", flush=True)
            elif worker["id"] in jobs:
                print(f"{name} is paused at suspicion {worker['suspicion']}", flush=True)


if __name__ == "__main__":
    main()
