"""A client for the API server of the trial."""

import contextlib
import http.client
import json
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any

SERVER, PORT = "10.77.0.11", 6443
CORE = "/api/v1/namespaces"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/{}/leases"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/{}/endpointslices"
FAILURES = (OSError, http.client.HTTPException)


class Api:
    def __init__(self, folder: Path, token: str = "") -> None:
        self.tls = ssl.create_default_context(cafile=folder / "tls.crt")
        self.token = token or (folder / "tokens.csv").read_text().split(",")[0]

    @contextlib.contextmanager
    def open(self, method: str, path: str, body: Any, limit_s: float) -> Iterator[Any]:
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        headers = {"authorization": f"Bearer {self.token}", "content-type": f"application/{kind}"}
        link = http.client.HTTPSConnection(SERVER, PORT, timeout=limit_s, context=self.tls)
        with contextlib.closing(link):
            link.request(method, path, body and json.dumps(body), headers)
            response = link.getresponse()
            if response.status >= 300:
                raise OSError(f"{method} {path}: {response.status} {response.read().decode()}")
            yield response

    def __call__(self, method: str, path: str, body: Any = None) -> Any:
        with self.open(method, path, body, 10) as response:
            return json.load(response)

    def error(self, method: str, path: str, body: Any = None) -> str:
        """Returns why a request fails, or nothing."""
        try:
            with self.open(method, path, body, 10):
                return ""
        except FAILURES as error:
            return repr(error)

    def items(self, path: str) -> list[Any]:
        return list(self("GET", path)["items"])

    def token_of(self, account: str) -> str:
        path = f"{CORE}/phi/serviceaccounts/{account}/token"
        return str(self("POST", path, {"spec": {"expirationSeconds": 7200}})["status"]["token"])


def holds(kind: str, owner: Any) -> bool:
    """Returns whether this condition of a Node or pod is true."""
    conditions = owner.get("status", {}).get("conditions", [])
    return any(it["type"] == kind and it["status"] == "True" for it in conditions)


def condition(kind: str, value: bool, **more: Any) -> Any:
    """Returns a patch that sets one condition, and more of the status."""
    return {"status": {"conditions": [{"type": kind, "status": str(value)}], **more}}
