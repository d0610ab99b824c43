"""Only the host of a member can refuse in its name. A router that rejects packets cannot."""

import contextlib
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from addresses import SECOND_IP, ip, put_behind
from failover import LEARN_S
from half_dead import Site, site_of
from nat import hosts_with_key, start, state
from partial import seconds_until
from testbed import Figures, Host, happens, run, until

# Silence takes over 3 s to give a verdict.
AT_ONCE_S = 2


@contextlib.contextmanager
def routed_site(program: Path) -> Iterator[tuple[Site, Host]]:
    """Yields five servers with a client on another subnet, and the router between them."""
    with hosts_with_key(program, 7) as bed:
        *servers, client, router = bed.hosts
        ip(router, "address add 192.168.7.1/24 dev eth0")
        # Both subnets share one link, so redirects would lead the packets past the router.
        router.output(
            "cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 | tee conf/*/send_redirects"
        )
        ip(client, "address flush dev eth0", "address add 192.168.7.2/24 dev eth0")
        ip(client, "route add default via 192.168.7.1")
        for host in servers:
            ip(host, f"route add default via {router.ip}")
        for host in (*servers, client):
            start(host, servers[0])
        until(lambda: all(it.present() == 6 for it in (*servers, client)), "the agents meet")
        pids = {host.name: host.start_server("web", 80, "--port 80") for host in servers}
        client.start("lists", "phi available /web -f --json")
        site = Site(bed, servers, pids, client)
        site.seconds_until_without()
        time.sleep(LEARN_S)
        yield site, router


def list_behind_router(program: Path, rules: str) -> Figures:
    """The router applies these rules for 4 s, and later for 20 s."""
    figures: Figures = {}
    with routed_site(program) as (site, router):
        chain = f"chain forward {{ type filter hook forward priority 0; {rules}; }}"
        for seconds in (4, 20):
            seen = len(site.lists())
            run(*router.prefix, "nft", "-f", "-", text=f"table ip phi {{\n{chain}\n}}\n")
            time.sleep(seconds)
            standing = site.client.ask("GET /v1/self")["standing"]
            run(*router.prefix, "nft", "flush ruleset")
            time.sleep(10)
            fewest = min(map(len, site.lists()[seen - 1 :]))
            figures[f"lost_in_{seconds}_s"] = (len(site.servers) - fewest, 0)
        figures["not_cut_off"] = (standing != "cut-off", 0)
    return figures


def router_rejects(program: Path) -> Figures:
    return list_behind_router(program, "reject")


def router_resets(program: Path) -> Figures:
    """A reset has the address of the destination, so the checks of hosts and ports believe it."""
    return list_behind_router(program, "meta l4proto tcp reject with tcp reset; reject")


def router_admits_only_service(program: Path) -> Figures:
    return list_behind_router(program, "tcp dport 80 accept; tcp sport 80 accept; reject")


def sites_without_icmp(program: Path) -> Figures:
    """The client is alone in another site. An agent crashes, and later its host dies."""
    with site_of(program, 5) as site:
        victim = site.servers[0]
        site.bed.drop(f"ip daddr {site.client.ip} ip protocol icmp")
        seen = len(site.lists())
        victim.stop(signal.SIGKILL)
        time.sleep(30)
        reason = site.client.ask(f"GET /v1/members/{victim.name}")["reason"]
        is_listed = victim.name in site.lists()[-1]
        changes = len(site.lists()) - seen
        site.bed.power_off(victim)
        return {
            "not_refused": (reason != "refused", 0),
            "lost": (not is_listed, 0),
            # The client's own warning can come just before the news of the refusals.
            "changes": (changes, 2),
            "out_s": (site.seconds_until_without(victim), 20),
        }


def kill(victim: Host, observers: list[Host], at: str) -> Figures:
    """Kills an agent, which the observers must know `at` this address."""

    def fields(name: str) -> set[str]:
        lists = [host.ask("GET /v1/members")["members"] for host in observers]
        return {it[name] for members in lists for it in members if it["name"] == victim.name}

    until(lambda: all(state(host, victim) == "up" for host in observers), "the agents meet")
    time.sleep(3)
    assert fields("addr") == {f"{at}:16180"}, fields("addr")
    victim.stop(signal.SIGKILL)
    down_s = seconds_until(lambda: fields("state") == {"down"}, 10)
    is_refused = happens(lambda: fields("reason") == {"refused"}, 0)
    return {"down_s": (down_s, AT_ONCE_S), "not_refused": (not is_refused, 0)}


def launch(host: Host, bind: str, *flags: str) -> None:
    host.addr = bind
    with (host.folder / "phi.log").open("a") as log:
        host.launch("phi", *flags, log=log)


def killed_over_ipv6(program: Path) -> Figures:
    """The victim has two addresses. Its kernel avoids the agent's one, which is deprecated."""
    with hosts_with_key(program, 3) as bed:
        *observers, victim = bed.hosts
        for number, host in enumerate(observers, 1):
            ip(host, f"address add fd00::{number}/64 dev eth0 nodad")
            launch(host, f"fd00::{number}", "--seed=fd00::1")
        ip(victim, "address add fd00::3/64 dev eth0 nodad")
        ip(victim, "address add fd00::103/64 dev eth0 nodad preferred_lft 0")
        launch(victim, "fd00::103", "--seed=fd00::1")
        return kill(victim, observers, "[fd00::103]")


def killed_behind_nat(program: Path) -> Figures:
    with hosts_with_key(program, 4) as bed:
        *observers, victim, gateway = bed.hosts
        put_behind(victim, gateway)
        for host in (*observers, victim):
            start(host, observers[0])
        return kill(victim, observers, gateway.ip)


def killed_at_second_address(program: Path) -> Figures:
    with hosts_with_key(program, 3) as bed:
        *observers, victim = bed.hosts
        ip(victim, f"address add {SECOND_IP}/24 dev eth0")
        for host in observers:
            start(host, observers[0])
        launch(victim, SECOND_IP, f"--seed={observers[0].ip}")
        return kill(victim, observers, SECOND_IP)


REFUSALS = (
    router_rejects,
    router_resets,
    router_admits_only_service,
    sites_without_icmp,
    killed_over_ipv6,
    killed_behind_nat,
    killed_at_second_address,
)
