"""Turns the problems that the agent reports into alerts."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import Any

MEMBER_DOWN = "PhiMemberDown"
NO_MAJORITY = "PhiNoMajority"
MEMBER_KINDS = ("down", "suspect", "missing")
MAJORITY_KINDS = ("no-majority", "cut-off", "not-heard")
# These problems are about the agent's own host, but do not name it.
LOCAL_KINDS = ("disk", "reload", "refused")
NAMES_SHOWN = 20

Json = dict[str, Any]


@dataclass
class Alert:
    # Only what identifies the problem, on every host. Other labels would make it a new alert.
    labels: dict[str, str]
    annotations: dict[str, str]
    # For a lost zone: the keys of the alerts about its hosts, which this one replaces.
    covers: list[str] = field(default_factory=list)

    @property
    def key(self) -> str:
        # A host is on one side of a partition, even if the members of that side change.
        if self.labels["alertname"] == NO_MAJORITY:
            return NO_MAJORITY
        return key_of(self.labels)


class View:
    """What the agent says now, as alerts."""

    def __init__(self, own: Json, status: Json, members: Json, services: Json) -> None:
        self.cluster, self.name = own["cluster"], own["name"]
        self.members: list[Json] = members["members"]
        self.services: list[Json] = services["services"]
        self.majority: Json = status["majority"]
        self.standing: str = status["standing"]
        self.is_connected = self.standing == "connected"
        self.not_met: list[Json] = own["not_met"]
        self.is_current = bool(self.majority["held"] and services["current"])
        # Whatever excuses the lost majority must not silence the other alerts too.
        self.is_excused = self.is_connected and not self.majority["held"] and self.is_majority_away()
        self.problems: list[Json] = status["problems"]
        beneath = [part for problem in self.problems for part in problem.get("beneath", [])]
        self.all_problems = self.problems + beneath
        self.keys = {self.alert(problem).key for problem in self.all_problems}

    def add_wrong_clock(self, host: str, ahead_s: float, reference: str) -> None:
        """Adds the one problem that the sender finds itself."""
        way = "ahead of" if ahead_s > 0 else "behind"
        what = f"the clock of {host} is {abs(ahead_s):.0f} s {way} that of {reference}"
        advice = "correct the clock that is wrong, and let NTP keep it right: timedatectl"
        problem: Json = {"problem": "clock", "what": what, "advice": advice}
        problem |= {"name": host, "addr": None, "since": None}
        self.problems.append(problem)
        self.keys.add(self.alert(problem).key)

    def alerts(self) -> list[Alert]:
        """Returns an alert for each problem that this host can judge, and no other one explains."""
        # If only the agent is dead, a service that is down has a cause of its own.
        dead_hosts: dict[tuple[str, str], list[Json]] = {
            host_of(member): []
            for member in self.members
            if member["state"] == "down"
            and not member.get("host_answers")
            and member.get("reason") != "refused"
        }
        causes = []
        for problem in self.problems:
            if service_of(problem) and host_of(problem) in dead_hosts:
                dead_hosts[host_of(problem)].append(problem)
            elif problem["problem"] not in MAJORITY_KINDS and not is_preliminary(problem):
                causes.append(problem)
        alerts = [self.alert(cause, dead_hosts.get(host_of(cause))) for cause in causes]
        judged = [alert for alert in alerts if self.is_excused or self.can_judge(alert)]
        return judged + self.lost_majority()

    def is_majority_away(self) -> bool:
        """Returns whether this host would have a majority with those that are away as planned."""
        expected = self.majority["present"] + sum(map(is_announced_absent, self.members))
        return bool(2 * expected > self.majority["known"])

    def alert(self, problem: Json, services: list[Json] | None = None) -> Alert:
        kind, member, service = problem["problem"], problem["name"], service_of(problem)
        if finding := problem.get("finding"):
            # Each end of a link names the other end in the problem, but both have the same finding.
            member, subject = finding["name"], finding["subject"]
            labels = {"alertname": "PhiFinding", "kind": finding["kind"], "subject": subject}
            summary = f"{subject} {finding['title'].lower()}"
        elif kind in MEMBER_KINDS:
            labels = {"alertname": MEMBER_DOWN, "addr": problem["addr"]}
            summary = f"{member} is down"
        elif kind == "service-down":
            labels = {"alertname": "PhiServiceDown", "name": service}
            summary = f"{member}/{service} is down"
        else:
            member = self.name if kind in LOCAL_KINDS else member
            labels = {"alertname": "PhiProblem", "kind": kind, "name": service}
            summary = {
                "clock": f"the clock of {member} differs from the others",
                "service-unwatched": f"{member}/{service} is not monitored",
            }.get(kind, f"{member or 'The cluster'} has a problem ({kind})")
        is_outage = kind in (*MEMBER_KINDS, "service-down", "lost")
        labels["severity"] = "critical" if is_outage else "warning"
        labels |= {"cluster": self.cluster, "member": member}
        victims = problem.get("beneath") or services or []
        return Alert(
            labels={name: value for name, value in labels.items() if value},
            annotations={"summary": summary, "description": self.describe(problem, victims)},
            covers=[self.alert(host).key for host in victims if host["problem"] in MEMBER_KINDS],
        )

    def lost_majority(self) -> list[Alert]:
        """Returns one alert, unless only announced absences have taken the majority away."""
        problems = [problem for problem in self.problems if problem["problem"] in MAJORITY_KINDS]
        if not problems or self.is_majority_away():
            return []
        # All hosts of one side choose the same name. A host that is cut off has a stale list.
        up = [member["name"] for member in self.members if member["state"] == "up"]
        side = min(up) if self.is_connected and self.majority["present"] > 1 else self.name
        labels = {"alertname": NO_MAJORITY, "severity": "critical"}
        labels |= {"cluster": self.cluster, "member": side}
        summary = f"{side} has lost contact with the majority of hosts"
        problem, silent = problems[0], few(self.silent_members())
        if silent and problem["problem"] == "cut-off":
            problem = {**problem, "advice": f"see whether they run; if so, {problem['advice']}"}
        description = self.describe(problem, self.all_problems)
        if silent:
            summary += f": {silent}"
            description = (
                f"No answer from: {silent}\n"
                f"Either they are down, or the network between them and {side} has failed."
                f"\n{description}"
            )
        description += "\nUntil the majority is back, this side reports no other host's failure."
        return [Alert(labels, {"summary": summary, "description": description})]

    def silent_members(self) -> list[str]:
        """Returns the members that this host misses. One that is cut off still lists them as up."""
        is_cut_off = self.standing == "cut-off"
        expected = [
            member
            for member in self.members
            if not (member["name"] == self.name or member["state"] == "left")
            and not is_announced_absent(member)
        ]
        silent = [member for member in expected if is_cut_off or member["state"] != "up"]
        return sorted({member["name"] for member in silent + self.not_met})

    def describe(self, problem: Json, victims: list[Json]) -> str:
        down = [
            "/".join(filter(None, [victim["name"], service_of(victim)]))
            for victim in victims
            if victim["problem"] in (*MEMBER_KINDS, "service-down")
        ]
        since, advice = problem["since"], problem["advice"]
        bound = " or earlier" if problem.get("since_is_bound") else ""
        lines = {
            "Reason": problem["what"],
            "Affected": few(down),
            "Since": since and f"{since[:10]} {since[11:19]} UTC{bound}",
            # In a terminal, another problem follows with the advice.
            "What to do": f"run `phi` on {self.name}" if advice == "see below" else advice,
            "Reported by": self.name,
        }
        return "\n".join(f"{heading}: {text}" for heading, text in lines.items() if text)

    def can_judge(self, alert: Alert) -> bool:
        """Without a majority, a host knows only the state of its own services."""
        is_own_service = "name" in alert.labels and alert.labels["member"] == self.name
        return self.is_current or is_own_service

    def has_ended(self, alert: Alert) -> bool:
        if alert.key in self.keys:
            return False
        if not self.can_judge(alert):
            # The list may be incomplete, so only good news ends an alert.
            is_about_majority = alert.labels["alertname"] == NO_MAJORITY
            return self.is_excused and not is_about_majority and bool(self.recovery(alert))
        # An agent that has restarted may list the hosts of a lost zone without the finding.
        if alert.covers and self.keys.issuperset(alert.covers):
            return False
        # A service that is unknown or in maintenance is no problem, but has not recovered either.
        path = alert.labels.get("member"), alert.labels.get("name")
        states = {
            service["state"]
            for service in self.services
            if (service["member"], service["service"]) == path and service["reason"] != "agent-left"
        }
        return not states or "up" in states or "ended" in states

    def recovery(self, alert: Alert) -> str:
        """Returns the good news about an alert that has ended. A host can also be forgotten."""
        labels = alert.labels
        member, name = labels.get("member"), labels.get("name")
        up = {member["name"] for member in self.members if member["state"] == "up"}
        if labels["alertname"] == NO_MAJORITY:
            return f"{member} is in contact with the majority again"
        if labels["alertname"] == MEMBER_DOWN and member in up:
            return f"{member} is back"
        if alert.covers and all(json.loads(key)["member"] in up for key in alert.covers):
            return f"{labels.get('subject', member)} is back"
        for service in self.services:
            if (service["member"], service["service"], service["state"]) == (member, name, "up"):
                return f"{member}/{name} is back"
        return ""


def key_of(labels: dict[str, str]) -> str:
    return json.dumps(labels, sort_keys=True)


def few(names: list[str]) -> str:
    more = [f"and {len(names) - NAMES_SHOWN} more"] if len(names) > NAMES_SHOWN else []
    return ", ".join(names[:NAMES_SHOWN] + more)


def host_of(entry: Json) -> tuple[str, str]:
    return entry["name"], entry["addr"]


def service_of(problem: Json) -> str:
    if not problem["problem"].startswith("service-"):
        return ""
    return str(problem.get("service", ""))


def is_preliminary(problem: Json) -> bool:
    """If these last, they become a missing member, or one finding for both ends of the link."""
    return problem["problem"] in ("not-met", "link") and "finding" not in problem


def is_announced_absent(member: Json) -> bool:
    # A member that is missing after a power cut is away too, but with a reason.
    is_announced = member["state"] == "away" and not member.get("reason")
    return is_announced and (member["back_within_s"] or 0) > 0
