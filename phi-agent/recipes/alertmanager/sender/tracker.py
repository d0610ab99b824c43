"""Decides which alerts fire and which have ended, and keeps both over a restart."""

from __future__ import annotations

import json
import logging
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path

from .view import Alert, Json, View, key_of

# A problem must last this long, so that a restart raises no alert.
PENDING_S = 15
# Outlasts a minute without any sender, and ends halfway between two ticks of Alertmanager's timers.
LIFETIME_S = 95
# The `repeat_interval`. After that, an Alertmanager that has missed an end hides no new outage.
ENDED_S = 12 * 3600
ENDED_MAX = 1000

FIRING_FILE = "phi-alerts.json"
ENDED_FILE = "phi-alerts-ended.json"

log = logging.getLogger("phi-alerts")


@dataclass
class Ended:
    """An alert that this sender no longer renews."""

    alert: Alert
    # For the URL of each Alertmanager: the start time of its process that has seen the alert end.
    seen_by: dict[str, str] = field(default_factory=dict)
    # On the monotonic clock. It is not saved, because the wall clock may be wrong after a boot.
    since: float = field(default_factory=time.monotonic)


class Tracker:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.pending_since: dict[str, float] = {}
        self.firing: dict[str, Alert] = {}
        # By all labels, as in Alertmanager. The oldest is first.
        self.ended: dict[str, Ended] = {}
        self.saved_ended = ""
        try:
            self.load()
        except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
            log.warning("Ignoring saved alerts in %s: %s", directory, error)

    def update(self, view: View | None, now: float) -> None:
        # Without an agent, nothing shows that a problem has lasted, or that it has ended.
        if view is None:
            self.pending_since = {}
            return
        for key, alert in list(self.firing.items()):
            if view.has_ended(alert):
                self.end(self.firing.pop(key))
        covered = {key for alert in self.firing.values() for key in alert.covers}
        found = {alert.key: alert for alert in view.alerts() if alert.key not in covered}
        self.pending_since = {key: self.pending_since.get(key, now) for key in found}
        for key, alert in found.items():
            if key in self.firing:
                self.firing[key].annotations = alert.annotations
                # A finding outlasts the return of its hosts by a moment, and then covers none.
                self.firing[key].covers = alert.covers or self.firing[key].covers
            elif now - self.pending_since[key] >= PENDING_S:
                self.firing[key] = alert
                self.ended.pop(key_of(alert.labels), None)
        recent = [(key, old) for key, old in self.ended.items() if now - old.since < ENDED_S]
        self.ended = dict(recent[-ENDED_MAX:])

    def end(self, alert: Alert) -> None:
        self.ended[key_of(alert.labels)] = Ended(alert)

    def load(self) -> None:
        file = self.directory / FIRING_FILE
        for fields in read_list(file):
            alert = Alert(**fields)
            # To post an expired alert again would report an outage that may be over.
            if abs(time.time() - file.stat().st_mtime) > LIFETIME_S:
                self.end(alert)
            else:
                self.firing[alert.key] = alert
        for fields in read_list(self.directory / ENDED_FILE):
            alert = Alert(**fields["alert"])
            self.ended.setdefault(key_of(alert.labels), Ended(alert, dict(fields["seen_by"])))

    def save(self) -> None:
        ended = [{"alert": asdict(old.alert), "seen_by": old.seen_by} for old in self.ended.values()]
        try:
            # This file goes first, so that an alert that has just ended is always in one of them.
            if json.dumps(ended) != self.saved_ended:
                write_list(self.directory / ENDED_FILE, ended)
                self.saved_ended = json.dumps(ended)
            # Written each time, because its age shows whether the alerts have expired.
            firing = [asdict(alert) for alert in self.firing.values()]
            write_list(self.directory / FIRING_FILE, firing)
        except OSError as error:  # a full disk must not stop the alerts
            log.warning("Cannot save the alerts in %s: %s", self.directory, error)


def read_list(file: Path) -> list[Json]:
    try:
        return list(json.loads(file.read_bytes()))
    except FileNotFoundError:
        return []


def write_list(file: Path, entries: list[Json]) -> None:
    if entries:
        new = file.with_suffix(".new")
        new.write_text(json.dumps(entries))
        new.replace(file)
    else:
        file.unlink(missing_ok=True)
