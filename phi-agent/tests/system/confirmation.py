"""A handler that asks once keeps its failover, although the agent confirms the loss first."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from failover import serve
from testbed import Figures, Host, Testbed, testbed, until

HANDLER = """#!/bin/sh
[ "$PHI_EVENT_NEWLY_FAILED $PHI_EVENT_SERVICE" = "1 port" ] || exit 0
began=$(date +%s.%N)
{program} wait n3/port failed --timeout 0s
echo "$? $began $(date +%s.%N)" >"$0.asked"
"""


def handle_death(bed: Testbed, asking: list[Host], client: Path | None = None) -> Figures:
    """The third host loses its power. Each handler asks with `client`, or its agent's program."""
    serve(bed, bed.hosts[2])
    files = []
    for number, host in enumerate(asking):
        handler = host.folder / f"handler-{number}"
        handler.write_text(HANDLER.format(program=client or host.program))
        handler.chmod(0o755)
        files.append(handler.with_suffix(".asked"))
        host.start("events.log", f"{host.program} events -f --services --exec {handler}")
    time.sleep(2)
    died = time.time()
    bed.power_off(bed.hosts[2])
    until(lambda: all(it.exists() and it.read_text() for it in files), "all have asked", 60)
    answers = [[float(word) for word in it.read_text().split()] for it in files]
    return {
        "refused": (sum(code != 0 for code, _, _ in answers), 0),
        "held_s": (max(ended - began for _, began, ended in answers), 2),
        "failed_s": (max(ended for _, _, ended in answers) - died, 9),
    }


def handler_among_5(program: Path) -> Figures:
    with testbed(program, 5) as bed:
        return handle_death(bed, bed.hosts[:2] + bed.hosts[3:])


def handler_among_21(program: Path) -> Figures:
    with testbed(program, 21) as bed:
        return handle_death(bed, bed.hosts[-4:])


def handler_among_released(program: Path) -> Figures:
    """Only the hosts that ask are upgraded. The others run the released program `PHI_OLD`."""
    with testbed(Path(os.environ["PHI_OLD"]), 12) as bed:
        asking = bed.hosts[-4:]
        for host in asking:
            host.stop(signal.SIGTERM)
            host.join(program.resolve(), f"--seed={bed.hosts[0].ip}")
        return handle_death(bed, asking)


def handler_with_released_client(program: Path) -> Figures:
    """The handlers ask with the released program `PHI_OLD`, which does not ask again."""
    with testbed(program, 3) as bed:
        return handle_death(bed, bed.hosts[:2], Path(os.environ["PHI_OLD"]))


def handlers_on_a_slow_link(program: Path) -> Figures:
    """With `wan` and a round trip of 0.6 s, the agent cannot hold an answer for long enough."""
    with testbed(program, 3, {"PHI_PROFILE": "wan"}) as bed, bed.delayed(150):
        time.sleep(20)  # the agents learn the new round trip
        return {"refused": handle_death(bed, bed.hosts[:2] * 4)["refused"]}


def twelve_handlers(program: Path) -> Figures:
    """Their streams of events take all places of the user, so the agent holds no answer."""
    with testbed(program, 3) as bed:
        return {"refused": handle_death(bed, bed.hosts[:1] * 12)["refused"]}


def many_held_answers(program: Path) -> Figures:
    """One user keeps asking on more connections than it may hold. Its other requests go on."""
    with testbed(program, 3) as bed:
        asked, dead = bed.hosts[0], bed.hosts[2]
        serve(bed, dead)
        bed.power_off(dead)
        until(lambda: asked.service("port").get("failed"), "the failure is listed", step_s=0.01)
        with ThreadPoolExecutor(30) as pool:
            question = "GET /v1/verdict?who=n3/port&failed=true"
            answers = [pool.submit(asked.ask, question) for _ in range(30)]
            time.sleep(0.2)
            began = time.monotonic()
            is_answered = bool(asked.ask("GET /v1/self"))
            other_s = time.monotonic() - began
            is_held = not all(it.done() for it in answers)
        confirmed = sum(it.result().get("failed") is True for it in answers)
        return {
            "not_held": (not is_held, 0),
            "other_refused": (not is_answered, 0),
            "other_s": (other_s, 0.2),
            "unconfirmed": (30 - confirmed, 6),
        }


CONFIRMATION = (
    handler_among_5,
    handler_among_21,
    handler_among_released,
    handler_with_released_client,
    handlers_on_a_slow_link,
    twelve_handlers,
    many_held_answers,
)
