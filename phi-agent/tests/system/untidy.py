"""Routine work in a fleet with a lasting defect: a blocked port, retired servers, an expired host."""

import signal
import time
from pathlib import Path

from members_file import age_verdicts
from testbed import Figures, Host, Testbed, happens, testbed, until

PORT = 8080
# The witnesses have reached each port by then, and all agents have saved the services.
LEARN_S = 12
# After a restart, an agent has asked its neighbours, its disk and the witnesses by then.
SETTLE_S = 25
THREE_DAYS_S = 3 * 24 * 3600


def listed(host: Host) -> list[str] | None:
    targets = host.ask("GET /v1/available?service=web").get("available")
    return None if targets is None else sorted(target["name"] for target in targets)


def start_servers(bed: Testbed, servers: list[Host]) -> list[int]:
    pids = [server.start_server("web", PORT, f"--port {PORT}") for server in servers]
    names = [server.name for server in servers]
    until(lambda: all(listed(host) == names for host in bed.hosts), "all hosts list the servers")
    time.sleep(LEARN_S)
    return pids


def restart(*hosts: Host) -> None:
    for host in hosts:
        host.process.send_signal(signal.SIGTERM)
    for host in hosts:
        host.process.wait()
    for host in hosts:
        host.start_agent()


def rolling_restart_behind_a_firewall(program: Path) -> Figures:
    """A proxy reaches its three servers, but not their agents. Three other hosts reach all."""
    with testbed(program, 7) as bed:
        servers, proxy = bed.hosts[3:6], bed.hosts[6]
        links = [(proxy, server) for server in servers] + [(server, proxy) for server in servers]
        bed.drop(*(f"ip saddr {a.ip} ip daddr {b.ip} th dport 16180" for a, b in links))
        restart(proxy)
        start_servers(bed, servers)
        shortest = len(servers)
        for server in servers:
            restart(server)
            for _ in range(20):
                time.sleep(0.5)
                names = listed(proxy)
                shortest = shortest if names is None else min(shortest, len(names))
        refusal = bed.hosts[2].output("phi leave")
    return {"lost": (len(servers) - shortest, 0), "refused": ("has left" not in refusal, 0)}


def retired_servers_after_a_restart_of_all(program: Path) -> Figures:
    """Two of three servers are stopped with their agents, on hosts that run on."""
    with testbed(program, 5) as bed:
        running, retired = bed.hosts[:3], bed.hosts[3:]
        start_servers(bed, bed.hosts[2:])
        for host in retired:
            host.stop(signal.SIGTERM)
            host.signal_all(signal.SIGKILL)
        until(lambda: all(listed(host) == ["n3"] for host in running), "the retired servers leave")
        restart(*running)
        is_back = happens(lambda: any(listed(host) not in (None, ["n3"]) for host in running), SETTLE_S)
        return {"wrong": (is_back, 0), "no_list": (sum(listed(host) != ["n3"] for host in running), 0)}


def connects_to(host: Host, seconds: float) -> int:
    """Counts the TCP connections that others try to make to a host."""
    chain = "chain input { type filter hook input priority 0; tcp flags == syn counter; }"
    host.output(f"echo 'table ip count {{\n{chain}\n}}' | nft -f -")
    time.sleep(seconds)
    return int(host.output("nft list table ip count").partition("packets ")[2].split()[0])


def expired_host(program: Path) -> Figures:
    """The agent of n5 has crashed, and its server and its worker run on. Three days pass."""
    with testbed(program, 5) as bed:
        *others, old = bed.hosts
        reader, successor = others[0], others[3]
        old.start("worker.log", "phi beat worker -- sleep 999")
        start_servers(bed, [successor, old])
        old.stop()
        until(lambda: "expires on" in reader.output("phi"), "an alarm")
        is_listed_before = listed(reader) == ["n4", "n5"]
        for host in others:
            host.stop(signal.SIGTERM)
            age_verdicts(host.folder / "state/members", THREE_DAYS_S)
            host.start_agent()
            until(lambda: all(host.present() == len(others) for host in others), "the agents meet")
        until(lambda: all(host.ask("GET /v1/members/n5").get("expired") for host in others), "expiry")
        worker = successor.start_server("worker", 9000)
        assert "yes" in reader.output("phi wait n4/worker up --timeout 20s && echo yes")
        successor.output(f"kill -KILL {worker}")
        verdict = reader.output("phi wait /worker failed --timeout 20s && echo yes")
        metrics = reader.tell("sock", "GET /metrics HTTP/1.0\r\n\r\n")
        figures: Figures = {
            "unlisted_early": (not is_listed_before, 0),
            "listed": (sum(listed(host) != ["n4"] for host in others), 0),
            "no_failover": ("yes" not in verdict, 0),
            "connects": (connects_to(old, 15), 0),
            "no_alarm": ('phi_service_down{member="n5",name="web"} 1' not in metrics, 0),
            "counted_as_down": ('phi_members{state="down"} 0' not in metrics, 0),
        }
        print(reader.output("phi"), flush=True)
        old.start_agent()
        is_back = happens(lambda: listed(reader) == ["n4", "n5"], SETTLE_S)
    return figures | {"not_back": (not is_back, 0)}


UNTIDY = (rolling_restart_behind_a_firewall, retired_servers_after_a_restart_of_all, expired_host)
