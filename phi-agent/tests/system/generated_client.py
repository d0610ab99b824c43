"""Reads each JSON document of a real agent with the client that `.ci/clients` has generated."""

import importlib
import json
import re
import sys
from datetime import datetime
from typing import Any

import httpx
from phi_client import Client
from phi_client.models import Problem
from testbed import RECIPES, Agent, loopback, until

DOCUMENT = json.loads((RECIPES.parent / "openapi/phi.json").read_text())
# The arguments that some operations need. Each set makes one request.
ARGUMENTS: dict[str, list[dict[str, object]]] = {
    "getMember": [{"name_or_id": name} for name in ("n1", "n2", "n3")],
    "getVerdict": [{"who": who} for who in ("n2", "n3", "/web")],
    "listAvailable": [{}, {"service": "web", "below": 2.0}],
    "listServices": [{"history": True}],
    "listFindings": [{"history": True}],
    "listTargets": [{"service": "web"}],
}


def operations() -> list[str]:
    """Returns those that get one JSON document. The others are streams, or change something."""
    gets = [path["get"] for path in DOCUMENT["paths"].values() if "get" in path]
    formats = {it["operationId"]: it["responses"]["200"]["content"] for it in gets}
    return [operation for operation in formats if "application/json" in formats[operation]]


def start_cluster(agents: list[Agent]) -> None:
    """Leaves a member that is down, and services in several states."""
    first, second, third = agents
    first.join(sys.argv[1], "--label", "zone=a")
    for agent in (second, third):
        agent.join(sys.argv[1], "--seed", first.addr, "--label", "zone=b")
    for agent in agents:
        agent.ask("PUT /v1/services/web", '{"every_s": 3600, "port": 8080}')
    second.ask("PUT /v1/services/db", '{"reason": "failed"}')
    until(lambda: len(first.ask("GET /v1/services")["services"]) == 4, "all services are known")
    third.stop()
    until(lambda: first.ask("GET /v1/members/n3")["state"] == "down", "n3 is down")


def normalised(text: str | bytes) -> Any:
    """Parses JSON. Times become objects, because the client writes them in another form."""

    def with_times(fields: dict[str, Any]) -> dict[str, Any]:
        times = {key: it for key, it in fields.items() if re.match(r"\d{4}-..-..T", str(it))}
        return fields | {key: datetime.fromisoformat(it) for key, it in times.items()}

    return json.loads(text, object_hook=with_times)


def main() -> None:
    with loopback(3) as agents:
        start_cluster(agents)
        transport = httpx.HTTPTransport(uds=str(agents[0].folder / "sock"))
        client = Client("http://phi", httpx_args={"transport": transport})
        for operation in operations():
            name = re.sub("[A-Z]", r"_\g<0>", operation).lower()
            module = importlib.import_module(f"phi_client.api.default.{name}")
            for arguments in ARGUMENTS.get(operation, [{}]):
                response = module.sync_detailed(client=client, **arguments)
                assert not isinstance(response.parsed, Problem), (operation, response.content)
                parsed = json.dumps(response.parsed, default=lambda model: model.to_dict())
                assert normalised(parsed) == normalised(response.content), (operation, parsed)
            print(f"clients: {operation} is read")


if __name__ == "__main__":
    main()
