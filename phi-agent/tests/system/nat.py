"""Hosts behind NAT know each other. The routers are hosts without an agent."""

import contextlib
import time
from collections.abc import Iterator
from pathlib import Path

from addresses import ip, put_behind
from testbed import Figures, Host, Testbed, happens, network, run, until


@contextlib.contextmanager
def hosts_with_key(program: Path, count: int) -> Iterator[Testbed]:
    with network(count) as bed:
        (bed.folder / "phi").symlink_to(program.resolve())
        bed.hosts[0].new_key(program)
        yield bed


def start(host: Host, *seeds: Host) -> None:
    host.addr = "0.0.0.0"
    with (host.folder / "phi.log").open("a") as log:
        host.launch("phi", *(f"--seed={seed.ip}" for seed in seeds), log=log)


def masquerade(router: Host, lan: str, hosts: list[Host], flags: str = "") -> None:
    """Moves hosts to the network `lan`.0/24. The router leads no packet from there back to it."""
    ip(router, f"address add {lan}.1/24 dev eth0")
    for number, host in enumerate(hosts, 2):
        ip(host, "address flush dev eth0", f"address add {lan}.{number}/24 dev eth0")
        ip(host, f"route add default via {lan}.1")
    router.output("echo 1 >/proc/sys/net/ipv4/ip_forward")
    rules = f"""table ip phi {{
      chain in {{ type filter hook input priority 0; meta l4proto udp drop; }}
      chain out {{ type nat hook postrouting priority 100
        ip saddr {lan}.0/24 snat to {router.ip} {flags}; }}
    }}"""
    run(*router.prefix, "nft", "-f", "-", text=rules)


def state(asker: Host, host: Host) -> object:
    members = asker.ask("GET /v1/members").get("members", [])
    return next((it["state"] for it in members if it["name"] == host.name), None)


def port_for_each_destination(program: Path) -> Figures:
    """Three servers, and two hosts behind routers that choose a new port for each of them."""
    with hosts_with_key(program, 7) as bed:
        servers, (one, other), routers = bed.hosts[:3], bed.hosts[3:5], bed.hosts[5:]
        masquerade(routers[0], "192.168.7", [one], "fully-random")
        masquerade(routers[1], "192.168.8", [other], "fully-random")
        for server in servers:
            start(server, *servers)
        until(lambda: all(it.present() == 3 for it in servers), "the servers meet")
        for host in (other, one):
            start(host, *servers)
        is_listed = happens(lambda: state(one, other) == state(other, one) == "up", 30)
        is_blamed = happens(lambda: "down" in (state(one, other), state(other, one)), 20)
        bed.power_off(other)
        is_noticed = happens(lambda: state(one, other) == "down", 15)
        return {
            "unlisted": (not is_listed, 0),
            "false_down": (is_blamed, 0),
            "missed_death": (not is_noticed or "All is well" in one.output("phi"), 0),
        }


def own_public_seed(program: Path) -> Figures:
    """The only seed is a cloud host at a mapped address. It starts first, with the same settings."""
    with hosts_with_key(program, 4) as bed:
        gateway, cloud, *others = bed.hosts
        put_behind(cloud, gateway)
        start(cloud, gateway)
        time.sleep(8)
        for host in others:
            start(host, gateway)
        until(lambda: cloud.present() == 3, "the agents meet")
        is_well = happens(lambda: "All is well" in cloud.output("phi"), 20)
        is_found = happens(lambda: not cloud.ask("GET /v1/self")["seeds"][0]["problem"], 10)
        return {"problem": (not is_well, 0), "seed_missing": (not is_found, 0)}


def lan_with_outside_seed(program: Path) -> Figures:
    """Three hosts share a LAN, and their only seed is outside."""
    with hosts_with_key(program, 5) as bed:
        seed, router, *at_home = bed.hosts
        masquerade(router, "192.168.7", at_home)
        start(seed)
        for host in at_home:
            start(host, seed)
        until(lambda: all(it.present() == 4 for it in at_home), "the agents know each other")
        time.sleep(15)
        is_well = happens(lambda: all("All is well" in it.output("phi") for it in at_home), 90)
        bed.power_off(seed)
        time.sleep(15)
        return {
            "problem": (not is_well, 0),
            "without_majority": (sum(it.present() != 3 for it in at_home), 0),
        }


NAT = (port_for_each_destination, own_public_seed, lan_with_outside_seed)
