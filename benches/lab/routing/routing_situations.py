"""What happens to a site while clients send requests. Each function returns when it is over."""

import signal
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from routing_client import Clients, crash_a_worker
from routing_site import Monitoring, Pool, Site
from testbed import until

# How long the clients go on after a fault.
WINDOW_S = 20
# Each phase of a flapping server lasts so long that a check sees it.
SICK_S = 2.5
# Checks come once a second. With a cycle of whole seconds, all outages of a trial would begin equally
# long before a check, and that one draw would decide the count. So three outages divide the second.
HEALTHY_S = 2.5 + 1 / 3


@dataclass(frozen=True)
class Situation:
    title: str
    sizes: tuple[int, ...]
    happen: Callable[[Site], None]
    pool: Pool = field(default_factory=Pool)
    # What happens just before the clients begin.
    before: Callable[[Site], None] | None = None
    # Whether the agents begin with the oldest release of the run.
    is_upgrade: bool = False


def host_dies(site: Site, which: int = 0) -> None:
    site.bed.power_off(site.webs[which])
    time.sleep(WINDOW_S)


def signal_server(site: Site, how: signal.Signals, seconds: float = WINDOW_S) -> None:
    site.signal_server(site.webs[0], how)
    time.sleep(seconds)


def reboot(site: Site) -> None:
    """The agent stops first, which is the worse order for phi. The shutdown takes a while."""
    site.webs[0].stop(signal.SIGTERM)
    signal_server(site, signal.SIGTERM, 10)
    site.bed.power_off(site.webs[0])
    time.sleep(WINDOW_S - 10)


def host_hangs(site: Site) -> None:
    site.webs[0].signal_all(signal.SIGSTOP)
    time.sleep(WINDOW_S)


def link_breaks(site: Site) -> None:
    pair = f"{{ {site.webs[0].ip}, {site.proxy_host.ip} }}"
    site.bed.drop(f"ip saddr {pair} ip daddr {pair}")
    time.sleep(WINDOW_S)


def flap(site: Site, outages: int = 3) -> None:
    for _ in range(outages):
        for is_sick, seconds in ((True, SICK_S), (False, HEALTHY_S)):
            site.set_sick(site.webs[0], is_sick=is_sick)
            time.sleep(seconds)


def answers_503(site: Site, which: int = 0) -> None:
    site.set_sick(site.webs[which], is_sick=True)
    time.sleep(WINDOW_S)


def all_answer_503(site: Site) -> None:
    """Their database is gone for 5 s. No proxy can save the requests of that time."""
    for is_sick, seconds in ((True, 5), (False, WINDOW_S - 5)):
        for web in site.webs:
            site.set_sick(web, is_sick=is_sick)
        time.sleep(seconds)


def announced_deploy(site: Site) -> None:
    """These are the steps of the routing guide."""
    for web in site.webs:
        site.announce(web, begins=True)
        time.sleep(2)
        site.restart_server(web, start_s=8)
        time.sleep(2)
        site.announce(web, begins=False)
        site.until_listed(web)
        time.sleep(2)


def unannounced_deploys(site: Site, rounds: int = 3, first: int = 0) -> None:
    """Each step waits until the server is up again, and the next one begins a second later."""
    for web in site.webs[first:] * rounds:
        site.restart_server(web, start_s=2)
        web.until_listening("0.0.0.0", 80)
        until(partial(lambda host: host.verdict(f"{host.name}/web") == "up", web), "it is up")
        time.sleep(1)
    time.sleep(5)


def slow_deploy(site: Site) -> None:
    for web in site.webs:
        site.restart_server(web, start_s=8)
        site.until_listed(web)
        time.sleep(2)
    time.sleep(10)


def deploy_without_the_list(site: Site, pause_s: float) -> None:
    """Each step waits for a 200 from the server, and the next one begins after a pause."""
    for web in site.webs:
        site.restart_server(web, start_s=8)
        site.until_answering(web)
        time.sleep(pause_s)
    time.sleep(10)


def workers_crash(site: Site) -> None:
    """The server replaces its worker at once, so all checks pass."""
    for _ in range(12):
        crash_a_worker([proxy.socket for proxy in site.proxies])
        time.sleep(5)


def upgrade(site: Site) -> None:
    site.upgrade_agents()
    time.sleep(5)


def blackout(site: Site, seconds: float) -> None:
    site.bed.drop("ether type ip")
    time.sleep(seconds)
    site.bed.drop()
    time.sleep(WINDOW_S - seconds)


def loss(site: Site) -> None:
    site.bed.drop("numgen random mod 100 < 2")
    time.sleep(2 * WINDOW_S)


def agent_crashes_behind_firewall(site: Site) -> None:
    site.bed.drop(f"ip daddr {site.proxy_host.ip} ip protocol icmp")
    site.webs[0].stop(signal.SIGKILL)
    time.sleep(WINDOW_S)


def nothing(_: Site) -> None:
    time.sleep(2 * WINDOW_S)


TCP_CHECK = Pool(Monitoring.TCP_CHECK)
PHI_BEAT = Pool(Monitoring.PHI_BEAT)
CONTAINERS = Pool(Monitoring.PHI_BEAT, is_behind_nat=True)
# Three servers can answer 150 requests a second.
BUSY = Pool(server_flags="--work 0.2", clients=Clients(requests_per_s=100))
# If nginx bans two of them, requests queue for 1 to 3 s. A limit of 2 s would miss most such runs.
LOADED = Pool(server_flags="--work 0.2", clients=Clients(requests_per_s=90, slow_s=1))

SITUATIONS = (
    Situation("a host dies", (2, 8), host_dies),
    Situation("a server dies", (8,), partial(signal_server, how=signal.SIGKILL)),
    Situation("a server hangs", (3, 8), partial(signal_server, how=signal.SIGSTOP)),
    Situation("a plain reboot", (8,), reboot),
    Situation("a host hangs", (8,), host_hangs),
    Situation("the link from the proxy breaks", (8,), link_breaks),
    Situation(
        "a server hangs behind a TCP check",
        (3,),
        partial(signal_server, how=signal.SIGSTOP, seconds=2 * WINDOW_S),
        TCP_CHECK,
    ),
    Situation("a server answers 503", (3, 8), answers_503),
    Situation("all answer 503 for 5 s", (3,), all_answer_503),
    Situation("1 % of the requests get a 500", (2,), nothing, Pool(server_flags="--error-every 100")),
    Situation("a worker crashes every 5 s at 60 % load", (3,), workers_crash, LOADED),
    Situation("a server flaps for a minute", (2, 3), partial(flap, outages=12)),
    Situation("one has flapped, another answers 503", (3,), partial(answers_503, which=1), before=flap),
    Situation("one has flapped, another host dies", (2, 3), partial(host_dies, which=1), before=flap),
    Situation(
        "one has flapped, another is deployed",
        (2,),
        partial(unannounced_deploys, rounds=1, first=1),
        before=flap,
    ),
    Situation("an announced rolling deploy", (2,), announced_deploy),
    Situation("three unannounced rolling deploys", (2, 3), unannounced_deploys),
    Situation("a deploy of servers that start in 8 s", (2,), slow_deploy, PHI_BEAT),
    Situation(
        "a deploy of containers waits for a 200, and 2 s more",
        (2,),
        partial(deploy_without_the_list, pause_s=2),
        CONTAINERS,
    ),
    Situation(
        "a deploy of containers waits only for a 200",
        (2,),
        partial(deploy_without_the_list, pause_s=0),
        CONTAINERS,
    ),
    Situation("a server closes its port", (3,), partial(signal_server, how=signal.SIGUSR1), PHI_BEAT),
    Situation("an upgrade of phi", (3,), upgrade, is_upgrade=True),
    Situation("an agent crashes, and ICMP is dropped", (3,), agent_crashes_behind_firewall),
    Situation("a blackout of 1 s", (2, 3), partial(blackout, seconds=1)),
    Situation("a blackout of 2 s", (2, 3, 8), partial(blackout, seconds=2)),
    Situation("2 % loss", (2,), loss),
    Situation("2 % loss at 67 % load", (3,), loss, BUSY),
)
