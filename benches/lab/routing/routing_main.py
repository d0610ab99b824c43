"""Counts the requests that clients lose behind the routing guide's nginx, and behind HAProxy.

It runs each situation with the agent and the guide of the working tree, and with those of earlier
releases. It fails if a count is clearly worse than before, and the changelog names no such price.
Needs root, and spare CPU time: phi and its handler suffer more from a busy machine than HAProxy.
"""

import argparse
import json
import os
import re
import secrets
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from dataclasses import asdict
from pathlib import Path

from routing_situations import SITUATIONS, Situation
from routing_trial import NEW, Release, Trial
from routing_verdict import MEASURES, Row, regressions
from testbed import run

ROOT = Path(__file__).resolve().parents[3]
RESULTS = ROOT / "benches/results/routing.json"
# The second page has a variant of the handler. Up to 0.15.0, the guide itself had that.
GUIDE = ("phi-agent/docs/guides/route.md", "phi-agent/recipes/nginx/README.md")
# The start of a trial needs most of its CPU time, so no two begin together.
STAGGER_S = 4


def run_rows(
    cases: dict[str, tuple[Situation, int]], releases: list[Release], at_once: int
) -> dict[str, Row]:
    """Runs each case with each release. The trials mostly wait, so they run side by side."""
    rows: dict[str, Row] = {title: {} for title in cases}
    with ProcessPoolExecutor(at_once) as pool:
        started = []
        for title, (situation, size) in cases.items():
            seed = secrets.randbits(32)
            for release in releases:
                trial = Trial(situation, size, release, oldest=releases[0], seed=seed)
                started.append((title, release.name, pool.submit(trial.run)))
                time.sleep(STAGGER_S if len(started) < at_once else 0)
        for title, name, future in started:
            rows[title][name] = {proxy: asdict(tally) for proxy, tally in future.result().items()}
            cells = ", ".join(f"{proxy} {cell(it)}" for proxy, it in rows[title][name].items())
            print(f"{title}, {name}: {cells}; load {os.getloadavg()[0]:.1f}", flush=True)
    return rows


def cell(tally: dict[str, int]) -> str:
    return " / ".join(str(tally[measure]) for measure in MEASURES)


def table(rows: dict[str, Row]) -> str:
    first = next(iter(rows.values()))
    columns = [(release, proxy) for release, proxies in first.items() for proxy in proxies]
    heads = [proxy if release == NEW else f"{release} {proxy}" for release, proxy in columns]
    lines = [["situation (servers)", *heads], ["---"] * (1 + len(columns))]
    for title, row in rows.items():
        lines.append([title, *(cell(row[release][proxy]) for release, proxy in columns)])
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def version(program: Path) -> str:
    return run(str(program), "--version").split()[1]


def earlier_release(argument: str) -> Release:
    commit, _, path = argument.partition("=")
    pages = run("git", "-C", str(ROOT), "ls-tree", "--name-only", commit, *GUIDE).split()
    guide = run("git", "-C", str(ROOT), "show", *(f"{commit}:{page}" for page in pages))
    return Release(version(Path(path)), Path(path).resolve(), guide)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("phi", type=Path, help="the phi binary")
    parser.add_argument(
        "earlier", nargs="+", type=earlier_release, help="COMMIT=PROGRAM, the oldest first"
    )
    parser.add_argument("--guide", type=Path, help="another routing guide")
    parser.add_argument("--only", default="", help="a regular expression for the rows to run again")
    parser.add_argument("--at-once", type=int, default=4 * (os.cpu_count() or 1), help="trials")
    parser.add_argument("--out", type=Path, default=RESULTS, help="where to save all counts")
    return parser.parse_args()


def save(path: Path, rows: dict[str, Row], *, keeps_others: bool) -> None:
    earlier = json.loads(path.read_text()) if keeps_others and path.exists() else {}
    lines = [f"{json.dumps(title)}: {json.dumps(row)}" for title, row in (earlier | rows).items()]
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def main() -> int:
    arguments = parse_arguments()
    pages = [arguments.guide] if arguments.guide else [ROOT / page for page in GUIDE]
    new = Release(NEW, arguments.phi.resolve(), "".join(page.read_text() for page in pages))
    releases = [*arguments.earlier, new]
    cases = {f"{it.title} ({size})": (it, size) for it in SITUATIONS for size in it.sizes}
    cases = {title: case for title, case in cases.items() if re.search(arguments.only, title)}
    if not cases:
        sys.exit(f"routing: no row matches {arguments.only}")
    rows = run_rows(cases, releases, arguments.at_once)
    save(arguments.out, rows, keeps_others=bool(arguments.only))
    print(f"\nfailed / failed or slow / reloads\n\n{table(rows)}\n", flush=True)

    changelog = (ROOT / "CHANGELOG.md").read_text()
    status = 0
    for title, row in rows.items():
        suspects = regressions(title, row, changelog)
        if not suspects:
            continue
        print(f"{title} seems worse, so it runs again alone", flush=True)
        again = run_rows({title: cases[title]}, releases, len(releases))[title]
        for worse in sorted(suspects & regressions(title, again, changelog), key=repr):
            print(f"WORSE than {worse.release}: {title}, {worse.proxy}, {worse.measure}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
