"""The link of one host fails again and again: what the others learn, and what they say about it."""

import random
import signal
import time
from pathlib import Path

from testbed import Figures, Host, testbed, until


def times_down(observer: Host, subject: Host) -> int:
    events = observer.ask("GET /v1/history")["events"]
    return sum(event["name"] == subject.name and event["event"] == "down" for event in events)


def metric(host: Host, series: str) -> float | None:
    """Returns the value of the first series that starts with this text."""
    lines = host.tell("sock", "GET /metrics HTTP/1.0\r\n\r\n").splitlines()
    return next((float(line.split()[-1]) for line in lines if line.startswith(series)), None)


def check_wait_after_restart(observer: Host, others: list[Host], bad: Host) -> None:
    """The restarted observer has forgotten the lapses, but a verdict still needs the others."""
    observer.stop(signal.SIGTERM)
    observer.start_agent()
    until(lambda: observer.present() == len(others) + 1, "the observer is back")
    time.sleep(3)
    for host in others * 3:
        report = host.output(f"phi status {bad.name}")
        assert "it would be down only after 9.25 s" in report, report
    own = observer.ask(f"GET /v1/members/{bad.name}")["patience"]
    assert own == {"length_s": 3.25, "reason": None, "stall_s": None}, own


def repeated_blackouts(program: Path) -> Figures:
    """Most of the twelve hosts are no observers of the bad one, and must say the same."""
    with testbed(program, 12) as bed:
        *others, bad = bed.hosts
        for _ in range(6):
            time.sleep(10)
            bed.cut_off(bad)
            time.sleep(random.uniform(5.5, 7))
            bed.drop()
        time.sleep(8)
        for host in others:
            summary, report = host.output("phi"), host.output(f"phi status {bad.name}")
            assert f"{bad.name}  FLAPS" in summary and "silent 6 times" in summary, summary
            assert "9.25 s, because it has repeatedly fallen silent" in report, report
            time.sleep(0.1)  # an observer answers the questions of one member only every 5 ms
            patience = host.ask(f"GET /v1/members/{bad.name}")["patience"]
            assert patience == {"length_s": 9.25, "reason": "lapses", "stall_s": None}, patience
        clean = others[1].ask(f"GET /v1/members/{others[0].name}")["patience"]
        assert clean["reason"] != "lapses", clean
        verdicts = max(times_down(host, bad) for host in others)
        refuted = max(metric(host, "phi_refuted_verdicts_total") or 0 for host in others)
        assert (refuted, metric(bad, "phi_refuted_verdicts_total")) == (verdicts, 0), refuted
        timeout = f'phi_silence_timeout_seconds{{member="{bad.name}"'
        observers = [host for host in others if metric(host, timeout) == 9.25]
        assert len(observers) >= 4, observers
        check_wait_after_restart(observers[0], others, bad)

        began = time.monotonic()
        bed.power_off(bad)
        until(lambda: all(host.present() == len(others) for host in others), "the host is gone")
        return {"false_verdicts": (verdicts, 2), "down_s": (time.monotonic() - began, 10)}
