"""Runs each trial three times, and fails if a run misses a goal. Needs root.

python3 phi-agent/tests/system/main.py PROGRAM TRIAL…
python3 phi-agent/tests/system/main.py --list GROUP

Several trials run side by side. One that only misses a deadline runs again alone, because the others
may have delayed it. Each trial ends with a line `result NAME OUTCOME`.
"""

import os
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, as_completed
from enum import IntEnum
from pathlib import Path

from addresses import ADDRESSES
from alert_faults import ALERT_FAULTS
from alerts import ALERTS
from boots import BOOTS
from confirmation import CONFIRMATION
from containers import CONTAINERS
from declared import declared
from failover import FAILOVER
from gray import GRAY
from half_dead import HALF_DEAD
from history import HISTORY
from inner import INNER
from jobs import JOBS
from lapses import repeated_blackouts
from majority import MAJORITY
from nat import NAT
from ordinary import ORDINARY
from outages import OUTAGES
from partial import PARTIAL
from planned import PLANNED
from playbook import ansible_playbook
from policy import POLICY
from recipes import (
    dnsmasq,
    haproxy,
    haproxy_comma,
    haproxy_early,
    haproxy_namesake,
    haproxy_repairs,
    haproxy_stale,
    keepalived,
)
from refusals import REFUSALS
from routing import ROUTING
from servers import real_servers, slow_restart
from services import speed, starved, traffic
from testbed import Figures
from turnover import TURNOVER
from untidy import UNTIDY
from workers import WORKERS

SERVICES = (speed, traffic, starved, declared, real_servers, slow_restart, *ADDRESSES, *CONTAINERS)
HAPROXY = (haproxy, haproxy_early, haproxy_repairs, haproxy_stale, haproxy_namesake, haproxy_comma)
LISTS = (*ROUTING, *HALF_DEAD, *POLICY, *REFUSALS)
GUIDES = (*ORDINARY, *HISTORY, *MAJORITY, *TURNOVER, *CONFIRMATION, *NAT, *BOOTS, *LISTS)
RECIPES = (keepalived, dnsmasq, *HAPROXY, *ALERTS, *ALERT_FAULTS)
GROUPS = {
    "services": (*SERVICES, *FAILOVER, *PLANNED),
    "guides": (*GUIDES, *PARTIAL, *INNER, *UNTIDY, *JOBS, *OUTAGES, ansible_playbook),
    "tenure": WORKERS,
    "findings": (*GRAY, repeated_blackouts),
    "recipes": RECIPES,
}
TRIALS = {trial.__name__: trial for group in GROUPS.values() for trial in group}
RUNS = 3
TRIALS_AT_ONCE = 2 * (os.cpu_count() or 1)
# These would delay the others, or their own runs. So they run alone, and one run at a time.
LARGE: tuple[str, ...] = ("speed", "declared", "real_servers", "early_warning")
LARGE += ("all_leave_at_once", "handler_among_21")
# These load the machine on purpose, or count the requests that fail until a deadline.
ALONE = ("starved", "route")
# These times say how long there could be two primaries. Load is no excuse for them.
SAFETY_TIMES = ("two_holders_s", "last_claim_s")


class Outcome(IntEnum):
    PASSED = 0
    # It has missed a deadline next to other trials, and none alone.
    PASSED_ALONE = 1
    LATE = 2
    # The trial itself has broken, perhaps for lack of a program.
    ERROR = 3
    WRONG = 4


def judge(figures: Figures) -> Outcome:
    outcomes = [Outcome.PASSED]
    for name, (value, most) in figures.items():
        # A count such as `lost_in_4_s` has the goal 0.
        is_deadline = name.endswith("_s") and most > 0 and name not in SAFETY_TIMES
        if value > most:
            outcomes.append(Outcome.LATE if is_deadline else Outcome.WRONG)
    return max(outcomes)


def run_once(name: str, program: Path) -> Outcome:
    trial: Callable[[Path], Figures] = TRIALS[name]
    try:
        figures = trial(program)
    except TimeoutError as error:
        print(f"trial={name} {error}", *getattr(error, "__notes__", []), flush=True)
        return Outcome.LATE
    except Exception as error:  # noqa: BLE001 (the other trials go on)
        print(f"trial={name} {traceback.format_exc()}", flush=True)
        return Outcome.WRONG if isinstance(error, AssertionError) else Outcome.ERROR
    words = [
        f"{figure}={value:.3g}" + (f" (MISSED: {most:.3g})" if value > most else "")
        for figure, (value, most) in figures.items()
    ]
    print(" ".join([f"trial={name}", *words, f"load={os.getloadavg()[0]:.1f}"]), flush=True)
    return judge(figures)


def run_trial(name: str, program: Path) -> Outcome:
    with ThreadPoolExecutor(1 if name in LARGE else RUNS) as pool:
        return max(pool.map(run_once, [name] * RUNS, [program] * RUNS))


def run_all(names: list[str], program: Path) -> dict[str, Outcome]:
    outcomes: dict[str, Outcome] = {}

    def report(name: str, outcome: Outcome) -> None:
        outcomes[name] = outcome
        print(f"result {name} {outcome.name.lower()}", flush=True)

    together = [name for name in names if name not in LARGE + ALONE and len(names) > 1]
    with ProcessPoolExecutor(TRIALS_AT_ONCE) as pool:
        running = {pool.submit(run_trial, name, program): name for name in together}
        for future in as_completed(running):
            if future.result() != Outcome.LATE:
                report(running[future], future.result())
    for name in names:
        if name not in outcomes:
            outcome = run_trial(name, program)
            is_second_try = name in together
            report(name, max(outcome, Outcome.PASSED_ALONE) if is_second_try else outcome)
    return outcomes


def main() -> None:
    if len(sys.argv) == 3 and sys.argv[1] == "--list" and sys.argv[2] in GROUPS:
        print(*(trial.__name__ for trial in GROUPS[sys.argv[2]]))
        return
    if len(sys.argv) < 3 or not set(sys.argv[2:]) <= set(TRIALS):
        sys.exit(f"usage: main.py PROGRAM TRIAL…, where TRIAL is one of {', '.join(TRIALS)}")
    outcomes = run_all(sys.argv[2:], Path(sys.argv[1]))
    repeated = [name for name, outcome in outcomes.items() if outcome == Outcome.PASSED_ALONE]
    if repeated:
        print(f"met their deadlines only alone: {', '.join(repeated)}")
    failed = [name for name, outcome in outcomes.items() if outcome > Outcome.PASSED_ALONE]
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
