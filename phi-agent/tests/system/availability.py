"""Draws a night of faults, and compares the figures of each host with the true up time.

`SEED` chooses the night. With `SHOW=1`, it prints what `phi outages` says.
"""

import contextlib
import itertools
import os
import random
import signal
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

from testbed import Figures, Host, Testbed, testbed, until

SLACK_S = 5
SETTLING_S = 20
WINDOW_S = 30
# The service of each host that has one, and its port.
SERVICES = {"n2": ("web", 80), "n3": ("web", 80), "n4": ("mail", 25), "n5": ("mail", 25)}


class Night:
    """Five hosts. Each fault lasts as long as its context."""

    def __init__(self, bed: Testbed) -> None:
        self.bed = bed
        self.off: set[Host] = set()
        self.pids: dict[Host, int] = {}
        # For each host with a server: the times at which it began and ceased to serve.
        self.changes: dict[str, list[tuple[float, bool]]] = {name: [] for name in SERVICES}
        for host in bed.hosts:
            self.serve(host)

    def note(self, host: Host, serves: bool) -> None:
        self.changes.get(host.name, []).append((time.time(), serves))

    def serve(self, host: Host) -> None:
        if host.name in SERVICES:
            name, port = SERVICES[host.name]
            self.pids[host] = host.start_server(name, port, f"--port {port}")
            self.note(host, serves=True)

    @contextlib.contextmanager
    def crash(self, host: Host) -> Iterator[None]:
        os.kill(self.pids[host], signal.SIGKILL)
        self.note(host, serves=False)
        yield
        self.serve(host)

    @contextlib.contextmanager
    def stop(self, host: Host) -> Iterator[None]:
        host.reporters[-1].terminate()
        self.note(host, serves=False)
        yield
        self.serve(host)

    @contextlib.contextmanager
    def freeze(self, host: Host) -> Iterator[None]:
        host.signal_all(signal.SIGSTOP)
        self.note(host, serves=False)
        yield
        host.signal_all(signal.SIGCONT)
        self.note(host, serves=True)

    @contextlib.contextmanager
    def stop_agent(self, host: Host) -> Iterator[None]:
        host.stop(signal.SIGTERM)
        yield
        host.start_agent()

    @contextlib.contextmanager
    def power_off(self, *hosts: Host) -> Iterator[None]:
        self.off |= set(hosts)
        self.bed.cut_off(*self.off)
        for host in hosts:
            host.signal_all(signal.SIGKILL)
            self.note(host, serves=False)
        yield
        self.off -= set(hosts)
        self.bed.cut_off(*self.off)
        for host in hosts:
            host.start_agent()
        until(lambda: all(host.present() for host in hosts), "the agents answer")
        for host in hosts:
            self.serve(host)

    @contextlib.contextmanager
    def announce_work(self, host: Host) -> Iterator[None]:
        host.output("phi leave --back-within 5m")
        with self.power_off(host):
            yield
        # Until its maintenance ends, the server is in no list, and so serves no client.
        self.note(host, serves=False)
        own = f"{host.name}/{SERVICES[host.name][0]}"
        until(lambda: host.verdict(own) == "up", "the maintenance ends")
        self.note(host, serves=True)

    def run(self, rng: random.Random) -> None:
        """Each round hits both instances of one service, so that their faults overlap."""
        faults = [
            self.crash,
            self.stop,
            self.freeze,
            self.stop_agent,
            self.power_off,
            self.announce_work,
        ]
        order = rng.sample(faults * 2, k=len(faults) * 2)
        power_cut = rng.randrange(len(faults))
        for number in range(len(faults)):
            with contextlib.ExitStack() as lasting:
                for host in rng.sample(rng.choice([self.bed.hosts[1:3], self.bed.hosts[3:]]), k=2):
                    lasting.enter_context(order.pop()(host))
                    time.sleep(rng.uniform(8, 20))
            time.sleep(rng.uniform(15, 30))
            if number == power_cut:
                with self.power_off(*self.bed.hosts):
                    time.sleep(15)
                time.sleep(SETTLING_S)

    def truth(self, hosts: list[str], since: float, until: float) -> tuple[float, int]:
        """Returns how long any of these hosts served, and how often that changed near that time."""

        def serves(at: float) -> bool:
            return any(
                [state for then, state in self.changes[host] if then <= at][-1] for host in hosts
            )

        tenths = range(-10 * SLACK_S, round(10 * (until - since + SLACK_S)))
        states = [serves(since + tenth / 10) for tenth in tenths]
        transitions = sum(one != other for one, other in itertools.pairwise(states))
        return sum(states[10 * SLACK_S : -10 * SLACK_S]) / 10, transitions

    def compare(self, observer: Host, since: float, until: float) -> Iterator[tuple[float, float]]:
        """Yields for each figure its error for each transition, and its unknown time."""
        first, last = (f"{datetime.fromtimestamp(at, UTC):%FT%T.%fZ}" for at in (since, until))
        answer = observer.ask(f"GET /v1/outages?since={first}&until={last}")
        figures = [figure for figure in answer["services"] + answer["summary"] if figure["service"]]
        assert len(figures) == len(SERVICES) + 2, answer
        for figure in figures:
            of_service = [host for host, (name, _) in SERVICES.items() if name == figure["service"]]
            up_s, transitions = self.truth(
                [figure["host"]] if "host" in figure else of_service, since, until
            )
            error_s = max(figure["up_s"] - up_s, up_s - figure["up_s"] - figure["unknown_s"], 0)
            # Without a transition, only the tenths of the truth may differ.
            error_s /= transitions or 0.2 / SLACK_S
            if error_s > SLACK_S:
                print(f"{observer.name} has {figure} from {first}, but it was up for {up_s} s")
            yield error_s, figure["unknown_s"]


def random_night(program: Path) -> Figures:
    with testbed(program, 5) as bed:
        night = Night(bed)
        time.sleep(SETTLING_S)
        since = time.time()
        night.run(random.Random(int(os.environ.get("SEED", "1"))))
        end = time.time()
        time.sleep(SLACK_S)
        windows = [
            (start, start + WINDOW_S) for start in range(int(since), int(end) - WINDOW_S, WINDOW_S)
        ]
        whole = [found for host in bed.hosts for found in night.compare(host, since, end)]
        parts = [
            found for host in bed.hosts for part in windows for found in night.compare(host, *part)
        ]
        if os.environ.get("SHOW"):
            print(*(host.output("phi outages") for host in bed.hosts), sep="\n")
        # The other hosts had faults of their own, in which they could see nothing.
        unknown_share = max(unknown_s for _, unknown_s in night.compare(bed.hosts[0], since, end)) / (
            end - since
        )
        return {
            "error_per_transition_s": (max(error_s for error_s, _ in whole + parts), SLACK_S),
            "unknown_share": (unknown_share, 1 / 3),
        }
