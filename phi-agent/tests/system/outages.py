"""Causes a known list of outages, and compares it with the record of each host that survives.

With `SHOW=1`, it prints what `phi outages` says. The rollback needs the released program `PHI_OLD`.
"""

import math
import os
import signal
import subprocess
import time
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

from availability import random_night
from testbed import Figures, Host, Testbed, loopback, testbed, until

SLACK_S = 5
# An agent counts this long after its start as unseen.
SETTLING_S = 15
JOB = '[services.backup]\nuser = "root"\nevery = "1h"\ngrace = "1h"\n'

Row = dict[str, Any]


@dataclass
class Outage:
    who: str
    begin: float
    end: float = math.inf
    is_planned: bool = False
    count: int = 1


def who(row: Row) -> str:
    return "/".join(row[part] for part in ("host", "service") if part in row)


def span(row: Row) -> tuple[float, float]:
    begin, end = (datetime.fromisoformat(row[field]).timestamp() for field in ("from", "until"))
    return begin, end


def is_about(row: Row, outage: Outage) -> bool:
    begin, end = span(row)
    overlaps = begin <= outage.end + SLACK_S and end >= outage.begin - SLACK_S
    return overlaps and (who(row), row["planned"]) == (outage.who, outage.is_planned)


def is_right(row: Row, outage: Outage) -> bool:
    """A bound may miss a part of the outage, but add nothing to it."""
    begin, end = span(row)
    late, early = begin - outage.begin, min(outage.end, time.time()) - end
    return (
        min(late, early) >= -SLACK_S
        and (late <= SLACK_S or "from_is_bound" in row)
        and (early <= SLACK_S or "until_is_bound" in row)
        and row["count"] == outage.count
        and ("ongoing" in row) == math.isinf(outage.end)
    )


def is_unseen(outage: Outage, unseen: list[Row]) -> bool:
    spans = map(span, unseen)
    return any(begin - SLACK_S <= outage.begin and outage.end <= end + SLACK_S for begin, end in spans)


def mistakes(host: Host, outages: list[Outage]) -> list[str]:
    answer = host.ask("GET /v1/outages")
    found = []
    for outage in outages:
        rows = [row for row in answer["outages"] if is_about(row, outage)]
        is_listed = len(rows) == 1 and is_right(rows[0], outage)
        if not is_listed and (rows or not is_unseen(outage, answer["unseen"])):
            found.append(f"{host.name} has {rows} for {outage}")
    for row in answer["outages"]:
        # A service has its own row if it is back much later than its host, or on the own host.
        of_host = {key: value for key, value in row.items() if key != "service"}
        if not any(is_about(row, outage) or is_about(of_host, outage) for outage in outages):
            found.append(f"{host.name} has invented {row}")
    return found


class Night:
    """Seven hosts. n2 has a job, n3 and n4 have a server each, and n6 and n7 share a rack."""

    def __init__(self, bed: Testbed) -> None:
        self.bed, self.hosts = bed, {host.name: host for host in bed.hosts}
        self.outages: list[Outage] = []
        self.hosts["n2"].declare(JOB)
        self.hosts["n2"].output("phi beat backup -- true")
        self.pg = self.hosts["n3"].start_server("pg", 5432, "--port 5432")
        self.hosts["n4"].start_server("redis", 6379, "--port 6379")
        time.sleep(SETTLING_S + SLACK_S)

    def begin(self, name: str, is_planned: bool = False, count: int = 1) -> Outage:
        self.outages.append(Outage(name, time.time(), is_planned=is_planned, count=count))
        return self.outages[-1]

    def boot(self, *hosts: Host) -> float:
        """Returns when the agents ran again."""
        self.bed.drop()
        for host in hosts:
            host.start_agent()
        until(lambda: all(host.present() for host in hosts), "the agents answer")
        booted = time.time()
        for host in hosts:
            for name, port in {"n3": [("pg", 5432)], "n4": [("redis", 6379)]}.get(host.name, []):
                host.start_server(name, port, f"--port {port}")
        return booted

    def crash(self) -> None:
        outage = self.begin("n3/pg")
        os.kill(self.pg, signal.SIGKILL)
        time.sleep(8)
        self.hosts["n3"].start_server("pg", 5432, "--port 5432")
        outage.end = time.time()

    def lose_host(self) -> None:
        outage = self.begin("n4")
        self.bed.power_off(self.hosts["n4"])
        time.sleep(20)
        outage.end = self.boot(self.hosts["n4"])

    def reboot(self) -> None:
        outage = self.begin("n3", is_planned=True)
        self.hosts["n3"].output("phi leave --back-within 5m")
        self.bed.power_off(self.hosts["n3"])
        time.sleep(15)
        outage.end = self.boot(self.hosts["n3"])

    def flap_rack(self) -> None:
        outages = [self.begin(name, count=3) for name in ("n6", "n7")]
        rack = '{ "n6", "n7" }'
        # After two lapses, the observers wait longer. A third cut of 7 s would give no verdict.
        for pause_s, cut_s in ((0, 7), (12, 7), (12, 20)):
            time.sleep(pause_s)
            self.bed.drop(f"iifname {rack} oifname != {rack}", f"iifname != {rack} oifname {rack}")
            time.sleep(cut_s)
            self.bed.drop()
        for outage in outages:
            outage.end = time.time()

    def restart_agents(self, hosts: list[Host]) -> None:
        """That is no outage."""
        for host in hosts:
            host.stop(signal.SIGTERM)
            host.start_agent()
            until(lambda host=host: host.present() == len(hosts), f"{host.name} is back")
            time.sleep(3)

    def cut_power(self, lost: Host, survivors: list[Host]) -> None:
        self.begin(lost.name)
        outages = [self.begin(host.name) for host in survivors]
        self.bed.power_off(*self.bed.hosts)
        time.sleep(20)
        self.boot(*survivors)
        # A host without power answers nothing.
        self.bed.cut_off(*(host for host in self.bed.hosts if host not in survivors))
        for outage in outages:
            outage.end = time.time()


def post_mortem(program: Path) -> Figures:
    with testbed(program, 7) as bed:
        night = Night(bed)
        n1, n2, n3, n4, n5, n6, n7 = bed.hosts
        for step in (night.crash, night.lose_host, night.reboot, night.flap_rack):
            step()
            time.sleep(SETTLING_S + SLACK_S)
        # These two last through the restarts and the power cut.
        job = night.begin("n2/backup")
        n2.output("phi beat backup -- false")
        night.begin("n4")
        bed.power_off(n4)
        time.sleep(SETTLING_S)
        night.restart_agents([n1, n2, n3, n5, n6, n7])
        time.sleep(SETTLING_S)
        survivors = [n1, n2, n3, n6, n7]
        night.cut_power(n5, survivors)
        time.sleep(2 * SETTLING_S)
        n2.output("phi beat backup -- true")
        job.end = time.time()
        time.sleep(SLACK_S)

        found = [mistake for host in survivors for mistake in mistakes(host, night.outages)]
        for mistake in found:
            print(mistake)
        if os.environ.get("SHOW"):
            print(*(host.output("phi outages") for host in survivors), n1.output("phi"), sep="\n")
        dead = n1.ask("GET /v1/outages?who=/redis")["outages"]
        return {"mistakes": (len(found), 0), "rows_without_redis": (2 - len(dead), 0)}


def dates_after_stall_and_power_cut(program: Path) -> Figures:
    """Each time that `phi` shows must be true, or be marked as a bound."""

    def is_wrong(shown: Row, truth: float) -> bool:
        late = datetime.fromisoformat(shown["since"]).timestamp() - truth
        return late < -SLACK_S or (late > SLACK_S and "since_is_bound" not in shown)

    with testbed(program, 5) as bed:
        n1, n2, n3, n4, n5 = bed.hosts
        server = n2.start_server("pg", 5432)
        n3.start_server("redis", 6379)
        n4.start_server("web", 80)
        time.sleep(SETTLING_S)
        n1.process.send_signal(signal.SIGSTOP)
        frozen = time.time()
        os.kill(server, signal.SIGKILL)
        n3.output("phi beat redis --back-within 10m")
        n4.output("phi leave --back-within 10m")
        time.sleep(30)
        n1.process.send_signal(signal.SIGCONT)
        time.sleep(SETTLING_S)
        shown = [*map(n1.service, ("pg", "redis", "web")), n1.ask("GET /v1/members/n4")]
        wrong = [row for row in shown if is_wrong(row, frozen)]
        texts = [n1.output("phi")]
        late_s = shown[-1]["back_within_s"] - (frozen + 600 - time.time())
        wrong += [shown[-1]] if late_s > SLACK_S and "since_is_bound" not in shown[-1] else []

        n4.start_agent()
        bed.power_off(n5)
        until(lambda: n1.ask("GET /v1/members/n5")["state"] == "down", "n5 is down")
        died = time.time()
        for _ in range(2):
            time.sleep(SETTLING_S)
            bed.power_off(*bed.hosts)
            cut = time.time()
            time.sleep(SETTLING_S)
            bed.cut_off(n3, n4, n5)
            n1.start_agent()
            n2.start_agent()
            until(lambda: n1.ask("GET /v1/members/n5").get("state") == "down", "n5 is still down")
        time.sleep(SLACK_S)
        dead = n1.ask("GET /v1/members/n5")
        problems = n1.ask("GET /v1/status")["problems"]
        [majority] = [problem for problem in problems if problem["problem"] == "no-majority"]
        wrong += [dead] if is_wrong(dead, died) or "since_is_bound" in dead else []
        wrong += [majority] if is_wrong(majority, cut) else []
        if os.environ.get("SHOW"):
            print(*texts, n1.output("phi; phi status n5; phi outages; tail -20 phi.log"), sep="\n")
        for row in wrong:
            print(row)
        return {"wrong_dates": (len(wrong), 0)}


def outages_after_rollback(program: Path) -> Figures:
    """Each version records one outage. All stay, and the time of the release is not seen as up."""
    with loopback(1) as [agent]:
        programs = [os.environ["PHI_OLD"], str(program)] * 2
        released_s = 0.0
        for phi in programs:
            agent.join(phi)
            started = time.time()
            for command in ("false", "true"):
                beat = [phi, "beat", "job", "--every=1h", "--grace=1h", "--", command]
                subprocess.run(beat, env=agent.env, check=False)
                time.sleep(SETTLING_S)
            answer = agent.ask("GET /v1/outages?who=/job&since=10m")
            agent.stop(signal.SIGTERM)
            released_s += time.time() - started - SETTLING_S if phi != str(program) else 0
        [figure] = answer["summary"]
        return {
            "lost_outages": (abs(len(programs) - figure["count"]), 0),
            "error_s": (abs(len(programs) * SETTLING_S - figure["unplanned_s"]), SLACK_S),
            "released_time_counts_as_seen": (int(figure["unknown_s"] < released_s), 0),
        }


OUTAGES = (post_mortem, random_night, dates_after_stall_and_power_cut, outages_after_rollback)
