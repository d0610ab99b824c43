"""Runs each trial three times, and fails if a run misses a goal. Needs root.

python3 phi-agent/tests/system/main.py PROGRAM TRIAL…
python3 phi-agent/tests/system/main.py --list GROUP
"""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from addresses import ADDRESSES
from alert_faults import ALERT_FAULTS
from alerts import ALERTS
from boots import BOOTS
from containers import CONTAINERS
from declared import declared
from failover import FAILOVER
from failover_guide import FAILOVER_GUIDE
from gray import GRAY
from half_dead import HALF_DEAD
from history import HISTORY
from majority import MAJORITY
from nat import NAT
from ordinary import ORDINARY
from partial import PARTIAL
from policy import POLICY
from recipes import (
    dnsmasq,
    failsafe,
    haproxy,
    haproxy_comma,
    haproxy_early,
    haproxy_namesake,
    haproxy_repairs,
    haproxy_stale,
    keepalived,
    patroni,
)
from refusals import REFUSALS
from routing import ROUTING
from servers import real_servers, slow_restart
from services import speed, starved, traffic

SERVICES = (speed, traffic, starved, declared, real_servers, slow_restart, *ADDRESSES, *CONTAINERS)
HAPROXY = (haproxy, haproxy_early, haproxy_repairs, haproxy_stale, haproxy_namesake, haproxy_comma)
LISTS = (*ROUTING, *HALF_DEAD, *POLICY, *REFUSALS)
GUIDES = (*ORDINARY, *HISTORY, *FAILOVER_GUIDE, *MAJORITY, *NAT, *BOOTS, *LISTS)
RECIPES = (patroni, failsafe, keepalived, dnsmasq, *HAPROXY, *ALERTS, *ALERT_FAULTS)
GROUPS = {
    "services": (*SERVICES, *FAILOVER),
    "guides": (*GUIDES, *PARTIAL),
    "findings": GRAY,
    "recipes": RECIPES,
}
TRIALS = {trial.__name__: trial for group in GROUPS.values() for trial in group}
RUNS = 3
LARGE = ("speed", "declared", "real_servers", "early_warning")


def main() -> None:
    if len(sys.argv) == 3 and sys.argv[1] == "--list" and sys.argv[2] in GROUPS:
        print(*(trial.__name__ for trial in GROUPS[sys.argv[2]]))
        return
    if len(sys.argv) < 3 or not set(sys.argv[2:]) <= set(TRIALS):
        sys.exit(f"usage: main.py PROGRAM TRIAL…, where TRIAL is one of {', '.join(TRIALS)}")
    missed = []
    for trial in sys.argv[2:]:
        # Small clusters run side by side. Large ones would delay each other.
        with ThreadPoolExecutor(1 if trial in LARGE else RUNS) as pool:
            for figures in pool.map(TRIALS[trial], [Path(sys.argv[1])] * RUNS):
                words = [f"{name}={value:.3g}" for name, (value, _) in figures.items()]
                print(f"trial={trial}", *words, f"load={os.getloadavg()[0]:.1f}", flush=True)
                missed += [name for name, (value, most) in figures.items() if value > most]
    if missed:
        sys.exit(f"missed goals: {', '.join(missed)}")


if __name__ == "__main__":
    main()
