"""Clients that follow the instances of the service `web`, through the agent on their own host."""

import contextlib
import json
import socket
import threading
import time
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

# For each host that the agent lists: `up`, `down`, or another state of its instance.
States = dict[str, str]

# How long a client waits for a single read. Consul gives up after 7 s without a leader.
READ_LIMIT_S = 10
# How soon a client asks again after an error.
RETRY_S = 0.1


class StatusError(HTTPException):
    """The agent has answered with an error."""

    def __init__(self, status: int) -> None:
        super().__init__(f"status {status}")
        self.status = status


@dataclass(frozen=True)
class Change:
    """The client has learned a new state of the instance on `host`."""

    at: float
    host: str
    state: str


class Client:
    """Keeps the state of each instance. After an error, it keeps the states that it has."""

    def __init__(self, socket_path: Path) -> None:
        self.states: States = {}
        self.changes: list[Change] = []
        self._socket_path = socket_path
        self._stopped = threading.Event()

    def read(self) -> States:
        """Asks once, as a new client would."""
        raise NotImplementedError

    def follow(self) -> None:
        """Learns each change, until an error occurs."""
        raise NotImplementedError

    def start(self) -> None:
        threading.Thread(target=self._follow_until_stopped, daemon=True).start()

    def stop(self) -> None:
        """The thread ends when its agent does."""
        self._stopped.set()

    def _follow_until_stopped(self) -> None:
        while not self._stopped.wait(RETRY_S):
            with contextlib.suppress(OSError, HTTPException):
                self.follow()

    def _learn(self, states: States) -> None:
        now = time.monotonic()
        for host, state in states.items():
            if self.states.get(host) != state:
                self.changes.append(Change(at=now, host=host, state=state))
        self.states = states

    def _request(self, path: str, limit_s: float | None = None) -> HTTPResponse:
        with socket.socket(socket.AF_UNIX) as stream:
            stream.settimeout(limit_s)
            stream.connect(str(self._socket_path))
            connection = HTTPConnection("localhost")
            connection.sock = stream
            connection.request("GET", path, headers={"Connection": "close"})
            # The response keeps the socket open until it is closed itself.
            response = connection.getresponse()
        if response.status != HTTPStatus.OK:
            response.close()
            raise StatusError(response.status)
        return response


class PhiClient(Client):
    """Follows the stream of events."""

    def read(self) -> States:
        with self._request("/v1/services", READ_LIMIT_S) as response:
            return phi_states(json.load(response))

    def follow(self) -> None:
        with self._request("/v1/service-events") as response:
            for event in map(json.loads, response):
                if event["event"] == "service-snapshot":
                    self._learn(phi_states(event))
                elif "member" in event:  # a keep-alive or a gap names no member
                    self._learn({**self.states, event["member"]: event["state"]})


class AvailableClient(Client):
    """Follows the list of `/v1/available`. An instance that has left the list counts as down."""

    def __init__(self, socket_path: Path, query: str) -> None:
        super().__init__(socket_path)
        self._path = f"/v1/available?service=web&follow=true{query}"

    def follow(self) -> None:
        with self._request(self._path) as response:
            for line in map(json.loads, response):
                if "available" in line:  # a keep-alive has no list
                    listed = {it["name"]: "up" for it in line["available"]}
                    self._learn(dict.fromkeys(self.states, "down") | listed)


class ConsulClient(Client):
    """Follows with blocking queries, in the read mode `default`, `stale` or `cached`."""

    def __init__(self, socket_path: Path, mode: str) -> None:
        super().__init__(socket_path)
        flag = "" if mode == "default" else mode
        self._path = f"/v1/health/service/web?{flag}"

    def read(self) -> States:
        with self._request(self._path, READ_LIMIT_S) as response:
            return consul_states(json.load(response))

    def follow(self) -> None:
        index = 0
        while True:
            with self._request(f"{self._path}&index={index}") as response:
                self._learn(consul_states(json.load(response)))
                newest = int(response.headers["X-Consul-Index"])
            # Consul's manual asks a client to start again if the index goes back.
            index = newest if newest >= index else 0


def phi_states(document: Any) -> States:
    return {service["member"]: service["state"] for service in document["services"]}


def consul_states(instances: Any) -> States:
    """Each instance has two checks: that of its server, and that of its host by gossip."""
    states = {}
    for instance in instances:
        is_critical = any(check["Status"] == "critical" for check in instance["Checks"])
        states[instance["Node"]["Node"]] = "down" if is_critical else "up"
    return states
