"""One Alertmanager: its clock, the alerts that it holds, and what to post to it."""

from __future__ import annotations

import email.utils
import http.client
import json
import time
import urllib.parse
import urllib.request
from typing import Any

from .tracker import LIFETIME_S, Ended
from .view import Alert, Json, key_of

TIMEOUT_S = 4
# A `Date` header has whole seconds, and may be cached for one more.
DATE_ERROR_S = 2
REQUEST_ERRORS = (OSError, ValueError, TypeError, KeyError, http.client.HTTPException)
OUR_ALERTS = "alerts?" + urllib.parse.urlencode({"filter": 'alertname=~"Phi.*"'})


class NoRedirects(urllib.request.HTTPRedirectHandler):
    """urllib would repeat a POST as a GET without the alerts, and that GET succeeds."""

    def redirect_request(self, *arguments: Any) -> None:
        _request, response, status, _reason, _headers, target = arguments
        response.close()
        raise http.client.HTTPException(f"status {status} redirects to {target}; correct the URL")


class Alertmanager:
    def __init__(self, url: str) -> None:
        self.url = url
        self.opener = urllib.request.build_opener(NoRedirects)
        # How far its clock is ahead of this host's. It judges all times by its own clock.
        self.ahead_s = 0.0
        self.has_clock = False
        # The error of this round, if any.
        self.error = ""
        # When its process started, and the alerts that fire there. Both are empty after an error.
        self.started = ""
        self.firing: dict[str, Json] = {}
        # Whether the same process has answered in the last round too.
        self.is_settled = False

    def renew(self, alerts: list[Alert], due: float) -> None:
        """Posts the firing alerts, and reads what it holds. `due` is on the monotonic clock."""
        started_before = self.started
        self.error, self.started, self.firing = "", "", {}
        try:
            # An empty post reads the clock, and shows a wrong URL before there is an outage.
            self.request("alerts", [])
            starts = time.time() + self.ahead_s - (time.monotonic() - due)
            if alerts:
                self.request("alerts", [body(alert, starts, LIFETIME_S) for alert in alerts])
            firing = {key_of(alert["labels"]): alert for alert in self.request(OUR_ALERTS)}
            self.started, self.firing = self.request("status")["uptime"], firing
        except REQUEST_ERRORS as error:
            self.error = str(error)
        self.is_settled = bool(self.started) and self.started == started_before

    def report_ends(self, ends: list[tuple[Ended, str]], held: set[str]) -> None:
        """Makes sure that it sends "resolved" for these alerts, each with its text of recovery.

        `held` are the alerts that fire at any Alertmanager. Another sender may know better, so
        these are left to expire. An Alertmanager that has restarted holds nothing that could
        expire, but still remembers its last message, and would not send the same one again.
        """
        posts: list[Json] = []
        seen: list[Ended] = []
        for ended, recovery in ends:
            key = key_of(ended.alert.labels)
            annotations = {"recovery": recovery} if recovery else {}
            if firing := self.firing.get(key):
                seen.append(ended)
                if firing["annotations"].get("recovery", "") != recovery:
                    # The same times again: this changes the text, and renews nothing.
                    post = {name: firing[name] for name in ("labels", "startsAt", "endsAt")}
                    posts.append({**post, "annotations": ended.alert.annotations | annotations})
            elif self.is_settled and key not in held and ended.seen_by.get(self.url) != self.started:
                seen.append(ended)
                resolved = Alert(ended.alert.labels, ended.alert.annotations | annotations)
                posts.append(body(resolved, time.time() + self.ahead_s - 2 * DATE_ERROR_S, 0))
        try:
            if posts:
                self.request("alerts", posts)
        except REQUEST_ERRORS as error:
            self.error = str(error)
            return
        for ended in seen:
            ended.seen_by[self.url] = self.started

    def request(self, path: str, alerts: list[Json] | None = None) -> Any:
        """Posts the alerts, or gets a document if there is no list."""
        data = None if alerts is None else json.dumps(alerts).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"{self.url}/api/v2/{path}", data, headers)
        sent_at = time.time()
        with self.opener.open(request, timeout=TIMEOUT_S) as response:
            self.read_clock(response.headers.get("Date", ""), sent_at)
            return json.load(response) if alerts is None else None

    def read_clock(self, date: str, sent_at: float) -> None:
        fields = email.utils.parsedate_tz(date)
        if fields is None:
            return
        self.has_clock = True
        # The header was written between the request and now, and is rounded down.
        theirs = email.utils.mktime_tz(fields) + 0.5
        least, most = theirs - time.time(), theirs - sent_at
        # The estimate stays while it fits, so that synchronised hosts post at the same instant.
        if not least - DATE_ERROR_S <= self.ahead_s <= most + DATE_ERROR_S:
            self.ahead_s = (least + most) / 2


def body(alert: Alert, starts: float, lifetime_s: float) -> Json:
    times = {"startsAt": rfc3339(starts), "endsAt": rfc3339(starts + lifetime_s)}
    return {"labels": alert.labels, "annotations": alert.annotations, **times}


def rfc3339(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(round(seconds)))
