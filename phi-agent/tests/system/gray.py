"""Faults that kill no member: how soon agents in three zones name each, and nothing else."""

import math
import os
import select
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

from testbed import Figures, Host, Labels, Testbed, run, testbed

Trial = Callable[[Path], Figures]
# Begins a fault, and returns the kind and the subject of each finding, joined by "; ".
Fault = Callable[[Testbed, threading.Event], str]
GRAY: list[Trial] = []


def zone(bed: Testbed, name: str) -> list[Host]:
    return [it for it in bed.hosts if it.zone == name]


def among(hosts: list[Host]) -> str:
    return "{ " + ", ".join(it.ip for it in hosts) + " }"


def between(these: list[Host], those: list[Host]) -> list[str]:
    ways = [(these, those), (those, these)]
    return [f"ip saddr {among(a)} ip daddr {among(b)}" for a, b in ways]


def repeat(step: Callable[[], object], end: threading.Event) -> None:
    def loop() -> None:
        while not end.is_set():
            step()

    threading.Thread(target=loop, name=f"fault {id(end)}").start()


def named(host: Host) -> dict[str, float]:
    """Returns when this agent first named each finding."""
    events = reversed(host.ask("GET /v1/findings?history=true").get("events", []))
    return {f"{it['kind']} {it['subject']}": int(it["mono_ns"]) / 1e9 for it in events}


def trial(
    goal_s: float, absent: str = "", count: int = 12, labels: Labels | None = None
) -> Callable[[Fault], Fault]:
    """Registers a trial with `count` hosts. The hosts or zones in `absent` need not name the fault.

    `labels` maps more labels to the numbers of the hosts that have them.
    """

    def register(fault: Fault) -> Fault:
        def measure(program: Path) -> Figures:
            with testbed(program, count, labels=labels) as bed:
                time.sleep(5)
                begin, end = time.monotonic(), threading.Event()
                asked = [it for it in bed.hosts if not {it.name, it.zone} & set(absent.split())]
                try:
                    expected = set(filter(None, fault(bed, end).split("; ")))
                    while time.monotonic() < begin + 1.5 * goal_s:
                        time.sleep(2)
                        if expected and all(expected <= set(named(it)) for it in asked):
                            break
                finally:
                    end.set()
                    for thread in threading.enumerate():
                        if thread.name == f"fault {id(end)}":
                            thread.join()
                found = [named(it) for it in asked]
                print(*problems(asked[0]), sep="\n", file=sys.stderr)
            times = [it.get(name, math.inf) - begin for it in found for name in expected]
            wrong = set().union(*found) - expected
            for name in wrong:
                after = [round(it[name] - begin, 1) for it in found if name in it]
                print(f"  wrong: {name}, after {after} s", file=sys.stderr)
            return {"named_s": (max(times, default=0), goal_s), "wrong": (len(wrong), 0)}

        measure.__name__ = fault.__name__
        GRAY.append(measure)
        return fault

    return register


def problems(host: Host) -> list[str]:
    found = [it.get("finding", it) for it in host.ask("GET /v1/status")["problems"]]
    return [f"  {it.get('subject', it['name'])} {it.get('title', 'PROBLEM')}: {it['what']}" for it in found]


@trial(75)
def sends_80(bed: Testbed, _: threading.Event) -> str:
    bed.drop('iifname "n7" numgen random mod 100 < 20')
    return "lossy n7"


@trial(75)
def receives_20(bed: Testbed, _: threading.Event) -> str:
    bed.drop('oifname "n7" numgen random mod 100 < 80')
    return "lossy n7"


@trial(180)
def sends_95(bed: Testbed, _: threading.Event) -> str:
    bed.drop('iifname "n7" numgen random mod 100 < 5')
    return "lossy n7"


@trial(10, absent="c")
def zone_lost(bed: Testbed, _: threading.Event) -> str:
    bed.power_off(*zone(bed, "c"))
    return "lost zone=c"


@trial(30)
def zones_split(bed: Testbed, _: threading.Event) -> str:
    bed.drop(*between(zone(bed, "a"), zone(bed, "b")))
    return "cut zone=a and zone=b"


@trial(75)
def zone_lossy(bed: Testbed, _: threading.Event) -> str:
    others = zone(bed, "a") + zone(bed, "c")
    bed.drop(*(f"{it} numgen random mod 100 < 30" for it in between(zone(bed, "b"), others)))
    return "lossy zone=b"


@trial(90)
def only_neighbours(bed: Testbed, _: threading.Event) -> str:
    host = bed.hosts[6]
    near = {it["name"] for it in host.ask("GET /v1/members")["members"] if it["observed"]}
    bed.drop(*between([host], [it for it in bed.hosts if it.name not in near]))
    return "cut n7"


@trial(30, absent="n7")
def cable_flaps(bed: Testbed, end: threading.Event) -> str:
    def flap() -> None:
        bed.cut_off(bed.hosts[6])
        end.wait(5)
        bed.drop()
        end.wait(5)

    repeat(flap, end)
    return "flapping n7"


@trial(15, absent="n7")
def agent_crashes(bed: Testbed, end: threading.Event) -> str:
    def crash() -> None:
        bed.hosts[6].stop()
        bed.hosts[6].start_agent()
        end.wait(4)

    repeat(crash, end)
    return "flapping n7"


@trial(15)
def service_crashes(bed: Testbed, end: threading.Event) -> str:
    def crash() -> None:
        bed.hosts[6].start("pg", "phi beat pg -- sh -c 'sleep 3; exit 1'").wait()
        end.wait(1)

    repeat(crash, end)
    return "flapping n7/pg"


@trial(30, absent="n7")
def agent_stalls(bed: Testbed, end: threading.Event) -> str:
    def stall() -> None:
        bed.hosts[6].signal_all(signal.SIGSTOP)
        end.wait(4)
        bed.hosts[6].signal_all(signal.SIGCONT)
        end.wait(0.25)

    repeat(stall, end)
    return "stalling n7"


@trial(30)
def host_slow(bed: Testbed, end: threading.Event) -> str:
    """The hub passes the frames of one host through a process, because netem may be missing."""
    run("ip", "-n", bed.hub, "link", "set", "n7", "nomaster")
    for command in ("add near up type veth peer far", "set far up master bridge"):
        run("ip", "-n", bed.hub, "link", *command.split())
    words = ["ip", "netns", "exec", bed.hub, sys.executable, "-B", __file__, "n7", "near"]

    def relay() -> None:
        with subprocess.Popen(words) as process:
            end.wait()
            process.kill()

    repeat(relay, end)
    return "slow n7"


def lose(bed: Testbed, *names: str) -> str:
    """Lets these hosts lose a fifth of their packets in both directions."""
    ways = [f'{way} "{name}"' for name in names for way in ("iifname", "oifname")]
    bed.drop(*(f"{way} numgen random mod 100 < 20" for way in ways))
    return "; ".join(f"lossy {name}" for name in names)


@trial(75, count=9, labels={"role=db": [1, 2, 3, 7]})
def one_of_nine(bed: Testbed, _: threading.Event) -> str:
    return lose(bed, "n7")


@trial(180, count=5)
def two_of_five(bed: Testbed, _: threading.Event) -> str:
    return lose(bed, "n3", "n4")


@trial(180, count=8, labels={"os=debian": [1, 2, 3, 4, 5, 6]})
def two_of_eight(bed: Testbed, _: threading.Event) -> str:
    return lose(bed, "n7", "n8")


@trial(180, count=3)
def two_of_three(bed: Testbed, _: threading.Event) -> str:
    lose(bed, "n2", "n3")
    return "lossy n1, n2 and n3"


@trial(20, absent="n7 n8", count=9, labels={"phi.ephemeral=true": [7, 8], "role=job": [7, 8]})
def scaled_down(bed: Testbed, _: threading.Event) -> str:
    bed.power_off(*bed.hosts[6:8])
    return ""


@trial(20, absent="n7 n8", count=9, labels={"role=db": [7, 8]})
def agents_killed(bed: Testbed, _: threading.Event) -> str:
    for host in bed.hosts[6:8]:
        host.signal_all(signal.SIGKILL)
    return ""


@trial(30, labels={"role=server": [1, 2, 3], "role=client": list(range(4, 13))})
def clients_apart(bed: Testbed, _: threading.Event) -> str:
    bed.drop(between(bed.hosts[3:], bed.hosts[3:])[0])
    return "cut role=client"


@trial(200, count=9)
def only_replies(bed: Testbed, _: threading.Event) -> str:
    """Two hosts drop what they have not asked for. Their firewalls forget a flow after 30 s."""
    chain = "type filter hook input priority 0; policy drop; ct state established accept;"
    timeouts = [f"net.netfilter.nf_conntrack_udp_timeout{it}=30" for it in ("", "_stream")]
    for host in bed.hosts[6:8]:
        run(*host.prefix, "nft", "-f", "-", text=f"table inet phi {{\nchain in {{ {chain} }}\n}}\n")
        run(*host.prefix, "sysctl", "-q", *timeouts)
    return ""


def delay(names: list[str], delay_s: float = 0.6) -> None:
    """Copies frames between two interfaces, late. Their checksums are left to the kernel."""
    packet_vnet_hdr, sol_packet, all_protocols = 15, 263, 3
    ends = [socket.socket(socket.AF_PACKET, socket.SOCK_RAW) for _ in names]
    for end, name in zip(ends, names, strict=True):
        end.setsockopt(sol_packet, packet_vnet_hdr, 1)
        end.bind((name, all_protocols))
    held: deque[tuple[float, socket.socket, bytes]] = deque(maxlen=10_000)
    parent = os.getppid()
    while os.getppid() == parent:
        wait = max(0.0, held[0][0] - time.monotonic()) if held else 1.0
        for end in select.select(ends, [], [], wait)[0]:
            frame, (_, _, kind, *_) = end.recvfrom(4096)
            if kind != socket.PACKET_OUTGOING:
                held.append((time.monotonic() + delay_s, ends[1 - ends.index(end)], frame))
        while held and held[0][0] <= time.monotonic():
            _, to, frame = held.popleft()
            to.send(frame)


if __name__ == "__main__":
    delay(sys.argv[1:])
