"""Judges one event by the rows that the clients got acknowledged during it."""

import itertools
import re
import time
from dataclasses import dataclass

from failover_pair import Pair, sql
from systemd_hosts import SystemdHost
from testbed import Figures, until

# Longer than the guard and a start of PostgreSQL need, so a second primary has time to show.
SETTLE_S = 15
# Long enough for a failover that should not happen: the verdict, FAILED_FOR, and a margin.
QUIET_S = 35
# A shorter problem can end before its alert is sent. So events that must raise none last this long.
ALERT_S = 50
# What the clients see while nothing stops, on a busy machine.
NO_OUTAGE_S = 3
# Asynchronous replication can lose the last row of each of the two clients.
IN_FLIGHT = 2
ANY = float("inf")


@dataclass
class Row:
    """A line of failover_writer.py."""

    client: str
    server: str
    id: str
    # Whether the commit waits for a synchronous standby, if the primary has one.
    is_default_commit: bool
    began: float
    acknowledged: float


class Event:
    """Begins when it is created. `judge` ends it."""

    def __init__(self, pair: Pair, name: str) -> None:
        self.pair = pair
        self.name = name
        self.since = time.monotonic()
        self._switched_off_before = pair.switch.switched_off

    def rows(self) -> list[Row]:
        """Includes the last seconds before the event, whose rows may not have been replicated."""
        lines = (self.pair.hosts.shared / "rows").read_text().split("\n")[:-1]
        rows = [
            Row(client, server, row, commit == "on", float(began), float(acknowledged))
            for client, server, row, commit, began, acknowledged in map(str.split, lines)
        ]
        return [row for row in rows if row.acknowledged > self.since - 5]

    def until_writable(self, host: SystemdHost) -> None:
        now = time.monotonic()

        def has_written() -> bool:
            rows = [row for row in self.rows() if row.client == self.pair.app.name]
            return any(row.server == host.name and row.began > now for row in rows)

        until(has_written, f"{self.name}: {host.name} takes writes", 120, 0.5)

    def until_alert(self, pattern: str, limit_s: float = 120) -> float:
        """Returns how long the event has lasted by then."""

        def has_arrived() -> bool:
            return any(re.search(pattern, alert) for alert in self.pair.alerts_since(self.since))

        try:
            until(has_arrived, "", limit_s, 1)
        except TimeoutError:
            alerts = self.pair.alerts_since(self.since)
            raise AssertionError(f"{self.name}: no alert matches '{pattern}': {alerts}") from None
        return time.monotonic() - self.since

    def rows_of_second_primary(self) -> int:
        """Counts the writes that the old primary accepted after the standby's first one."""
        rows = self.rows()
        promoted = min((row.acknowledged for row in rows if row.server == self.pair.standby.name), default=ANY)
        return sum(row.server == self.pair.primary.name and row.began > promoted for row in rows)

    def longest_outage_s(self) -> float:
        times = sorted(row.acknowledged for row in self.rows() if row.client == self.pair.app.name)
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def judge(
        self, *, fails_over: bool, lost: float = 0, outage_s: float = ANY, alerts: float = ANY
    ) -> Figures:
        """Waits for the primary that is expected. The arguments are the most that is allowed."""
        survivor = self.pair.standby if fails_over else self.pair.primary
        self.until_writable(survivor)
        time.sleep(SETTLE_S)
        self.until_writable(survivor)
        acknowledged = {row.id for row in self.rows() if row.is_default_commit}
        stored = set(sql(survivor, "select id from rows").split())
        was_fenced = self.pair.switch.switched_off > self._switched_off_before
        was_promoted = any(row.server == self.pair.standby.name for row in self.rows())
        figures: Figures = {
            "two_primaries": (self.rows_of_second_primary(), 0),
            "wrong_action": ((was_fenced != fails_over) + (was_promoted != fails_over), 0),
            "lost": (len(acknowledged - stored), lost),
            "outage_s": (self.longest_outage_s(), outage_s),
            "alerts": (len(set(self.pair.alerts_since(self.since))), alerts),
        }
        return {f"{self.name}.{name}": figure for name, figure in figures.items()}
