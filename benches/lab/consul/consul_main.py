"""Measures phi and Consul in turns, and stores the figures. Needs root."""

import argparse
import json
import os
import time
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

from consul_cluster import new_cluster
from consul_contenders import FAST_GOSSIP, Consul, Contender, Phi
from consul_trials import Figures, dead_hosts, idle, kills, loss, lost_servers

RESULTS = Path(__file__).resolve().parents[2] / "results/consul.json"


@dataclass(frozen=True)
class Plan:
    hosts: int
    idle_s: int
    kills: int
    dead_hosts: int
    loss_s: int
    loss_kills: int


FULL = Plan(hosts=32, idle_s=20, kills=20, dead_hosts=5, loss_s=120, loss_kills=5)
# With fewer hosts, the four that die would leave no majority.
SHORT = Plan(hosts=9, idle_s=2, kills=2, dead_hosts=1, loss_s=10, loss_kills=1)


def without_loss(contender: Contender, plan: Plan) -> Figures:
    with new_cluster(contender, plan.hosts) as cluster:
        figures = idle(cluster, plan.idle_s)
        figures["idle_load_average"] = round(os.getloadavg()[0], 1)
        figures |= kills(cluster, plan.kills)
        figures |= dead_hosts(cluster, plan.dead_hosts)
        figures |= lost_servers(cluster)
    return figures


def with_loss(contender: Contender, plan: Plan) -> Figures:
    with new_cluster(contender, plan.hosts) as cluster:
        return loss(cluster, plan.loss_s, plan.loss_kills)


def processor_name() -> str:
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    names = (line.partition(": ")[2] for line in lines if line.startswith("model name"))
    return next(names, "unknown processor")  # Arm has no such line


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("phi", type=Path, help="the program phi")
    parser.add_argument("consul", type=Path, help="the program consul")
    parser.add_argument("--short", action="store_true", help="try a small cluster; store nothing")
    arguments = parser.parse_args()
    plan = SHORT if arguments.short else FULL
    contenders: dict[str, Contender] = {
        "phi": Phi(arguments.phi, profile="lan"),
        "phi, local": Phi(arguments.phi, profile="local"),
        "Consul": Consul(arguments.consul, gossip_lan={}),
        "Consul, fast": Consul(arguments.consul, gossip_lan=FAST_GOSSIP),
    }

    start = time.monotonic()
    figures: dict[str, Figures] = {
        name: {"version": contender.version()} for name, contender in contenders.items()
    }
    for trials in (without_loss, with_loss):
        for name, contender in contenders.items():
            measured = trials(contender, plan)
            print(f"{name}: {json.dumps(measured)}", flush=True)
            figures[name] |= measured
    results = {
        "date": datetime.now(UTC).isoformat(timespec="seconds"),
        "machine": {"cpu": processor_name(), "cores": os.cpu_count()},
        "duration_s": round(time.monotonic() - start),
        "plan": asdict(plan),
        "figures": figures,
    }
    if not arguments.short:
        RESULTS.write_text(json.dumps(results, indent=1) + "\n")


if __name__ == "__main__":
    main()
