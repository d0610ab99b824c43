"""A declared nginx among 32 agents: Prometheus finds all from one address, and all learn its death."""

import json
import math
import os
import signal
import time
from pathlib import Path

from testbed import Figures, Host, run, testbed, until

NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; server { listen 10.77.0.6:8080; location / { return 200 "nginx_up 1\\n"; } } }
"""
PROMETHEUS = """global: { scrape_interval: 5s }
scrape_configs:
  - job_name: phi
    http_sd_configs: [{ url: "http://10.77.0.1:16181/v1/targets" }]
  - job_name: web
    http_sd_configs: [{ url: "http://10.77.0.1:16181/v1/targets?service=web" }]
"""


def scraped(host: Host) -> list[str]:
    """Returns the job of each target that the Prometheus on this host has scraped."""
    # While it starts, Prometheus answers with status 503 and plain text.
    script = "curl -sf http://127.0.0.1:9090/api/v1/targets || echo {}"
    targets = json.loads(run(*host.prefix, "sh", "-c", script)).get("data", {})
    return [it["labels"]["job"] for it in targets.get("activeTargets", []) if it["health"] == "up"]


def declared(program: Path) -> Figures:
    with testbed(program, 32, {"PHI_METRICS": "0.0.0.0:16181"}) as bed:
        web, monitor = bed.hosts[5], bed.hosts[9]
        (web.folder / "nginx.conf").write_text(NGINX)
        nginx = web.start("nginx.log", f"nginx -e stderr -p {web.folder} -c nginx.conf")
        until((web.folder / "nginx.pid").exists, "nginx listens")
        web.stop(signal.SIGTERM)
        (web.folder / "phi.toml").write_text('[services.web]\nport = 8080\nhttp = "/healthz"\n')
        web.env["PHI_CONFIG"] = str(web.folder / "phi.toml")
        web.addr = "0.0.0.0"  # so the agent must find the one address at which nginx listens
        web.start_agent()
        bed.until_all("/web", "up")
        false_downs = sum(len(it.changes("state", "down")) for it in bed.hosts)

        (monitor.folder / "prometheus.yml").write_text(PROMETHEUS)
        flags = "--config.file=prometheus.yml --storage.tsdb.path=data"
        prometheus = monitor.start("prometheus.log", f"prometheus {flags}")
        until(lambda: sorted(scraped(monitor)) == ["phi"] * 32 + ["web"], "Prometheus scrapes all")
        prometheus.kill()

        since = time.monotonic()
        os.kill(nginx.pid, signal.SIGKILL)
        time.sleep(5)  # questions would take processor time from the agents

        def last(field: str, value: object) -> float:
            after = [[at for _, at in it.changes(field, value) if at > since] for it in bed.hosts]
            return max(min(times, default=math.inf) for times in after) - since

        return {
            "downs_at_start": (false_downs, 0),
            "down_s": (last("state", "down"), 1.2),
            "failed_s": (last("newly_failed", True), 4),
        }
