"""The link of one host fails again and again: what the others learn, and what they say about it."""

import random
import time
from pathlib import Path

from testbed import Figures, Host, testbed, until


def times_down(observer: Host, subject: Host) -> int:
    events = observer.ask("GET /v1/history")["events"]
    return sum(event["name"] == subject.name and event["event"] == "down" for event in events)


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

        began = time.monotonic()
        bed.power_off(bad)
        until(lambda: all(host.present() == len(others) for host in others), "the host is gone")
        return {"false_verdicts": (verdicts, 2), "down_s": (time.monotonic() - began, 10)}
