"""The trials that compare phi with Consul. Each returns its figures by name."""

import random
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException
from pathlib import Path

from consul_clients import Client, StatusError
from consul_cluster import Cluster
from testbed import Host, until

Figures = dict[str, object]

DOWN = {"down"}
# A proxy uses only the instances that are up. phi calls one `unknown` while it suspects its host.
NOT_UP = {"down", "unknown"}

# A death that no client has seen after this time counts as never seen.
LIMIT_S = 30
# The time that the agents get to notice the loss of the servers, and then a kill.
WITHOUT_SERVERS_S = 12


def wait_for_random_moment() -> None:
    """Makes the next fault independent of the checks and probes, which come each second."""
    time.sleep(random.random())


def processor_s(host: Host) -> float:
    """Returns the processor time of the agent, with that of its threads that have ended."""
    # This is the number that clock_getcpuclockid(3) returns on Linux. Python lacks that function.
    clock = (~host.process.pid << 3) | 2
    return time.clock_gettime(clock)


def memory_mib(host: Host, *fields: str) -> float:
    """Returns the sum of these fields of the agent's memory map."""
    lines = Path(f"/proc/{host.process.pid}/smaps_rollup").read_text().splitlines()
    kib = sum(int(line.split()[1]) for line in lines if line.partition(":")[0] in fields)
    return kib / 1024


def idle(cluster: Cluster, seconds: float) -> Figures:
    """Returns the mean costs of an agent, for the servers and the other hosts apart."""
    start = time.monotonic()
    before = {host: processor_s(host) for host in cluster.bed.hosts}
    figures: Figures = {"sent_bytes_s": round(cluster.bed.traffic(seconds))}
    used = {host: processor_s(host) - before[host] for host in cluster.bed.hosts}
    minutes = (time.monotonic() - start) / 60
    others = [host for host in cluster.bed.hosts if host not in cluster.servers]
    for role, hosts in {"server": cluster.servers, "other": others}.items():
        costs = {
            "processor_ms_min": [1000 * used[host] / minutes for host in hosts],
            "resident_mib": [memory_mib(host, "Rss") for host in hosts],
            "private_mib": [memory_mib(host, "Private_Clean", "Private_Dirty") for host in hosts],
        }
        for name, values in costs.items():
            figures[f"{role}_{name}"] = round(statistics.mean(values), 2)
    return figures


def kills(cluster: Cluster, trials: int) -> Figures:
    """Kills one nginx after the other, each on another host, and starts each again."""
    delays = []
    for host in random.sample(cluster.victims, trials):
        wait_for_random_moment()
        death = cluster.kill_nginx(host)
        delays.append(cluster.wait_for_down(death, LIMIT_S))
        cluster.start_nginx(host)
    cluster.until_all_listed()
    return {"kill_s": delays}


def dead_hosts(cluster: Cluster, trials: int) -> Figures:
    """Lets one host after the other fall silent. They stay dead."""
    deaths = []
    for host in random.sample(cluster.victims, trials):
        wait_for_random_moment()
        deaths.append(cluster.power_off(host))
        cluster.wait_for_down(deaths[-1], LIMIT_S)
    return {
        "host_down_s": [cluster.delay(death, DOWN) for death in deaths],
        "host_not_up_s": [cluster.delay(death, NOT_UP) for death in deaths],
        "host_unused_s": [cluster.delay(death, NOT_UP, "plain") for death in deaths],
        "host_unused_early_s": [cluster.delay(death, NOT_UP, "early") for death in deaths],
    }


def lost_servers(cluster: Cluster) -> Figures:
    """Lets Consul's servers fall silent, reads the list in each mode, and then kills an nginx."""
    for host in cluster.servers:
        cluster.power_off(host)
    time.sleep(WITHOUT_SERVERS_S)
    serving = cluster.serving()
    with ThreadPoolExecutor() as pool:
        answers = pool.map(lambda client: answer(client, serving), cluster.clients.values())
        by_mode = dict(zip(cluster.clients, answers, strict=True))
    victim = random.choice([host for host in cluster.victims if host.name in serving])
    death = cluster.kill_nginx(victim)
    return {
        "lost_servers_answers": by_mode,
        "lost_servers_kill_s": [cluster.wait_for_down(death, WITHOUT_SERVERS_S)],
    }


def answer(client: Client, serving: set[str]) -> str:
    """Reads the list once, and says in a few words what the client got."""
    try:
        states = client.read()
    except StatusError as error:
        return f"error {error.status}"
    except (OSError, HTTPException):
        return "no answer"
    listed = {host for host, state in states.items() if state == "up"}
    if listed == serving:
        return "the right list"
    return "a list with dead hosts" if listed > serving else "a list that lacks living hosts"


def loss(cluster: Cluster, seconds: float, trials: int) -> Figures:
    """Drops 30 % of all packets, and counts the false alarms.

    A client that learns nothing has no false alarms either. So some nginx are killed meanwhile.
    """

    def listed_victims() -> list[Host]:
        serving = cluster.serving()
        return [it for it in cluster.victims if it.name in serving and cluster.is_listed(it)]

    cluster.bed.drop("numgen random mod 100 < 30")
    start = time.monotonic()
    # The kills divide the time evenly, so that the loss is in effect before the first one.
    step_s = seconds / (trials + 1)
    deaths = []
    for trial in range(1, trials + 1):
        sleep_until(start + trial * step_s)
        wait_for_random_moment()
        # An instance that is falsely down would show no change.
        until(listed_victims, "the clients list an instance")
        deaths.append(cluster.kill_nginx(random.choice(listed_victims())))
    sleep_until(start + seconds)
    return {
        "loss_false_downs": cluster.false_alarms(start, DOWN),
        "loss_false_not_ups": cluster.false_alarms(start, NOT_UP),
        "loss_false_warnings": cluster.false_alarms(start, NOT_UP, "early"),
        "loss_kill_s": [cluster.delay(death, DOWN) for death in deaths],
    }


def sleep_until(deadline: float) -> None:
    time.sleep(max(0, deadline - time.monotonic()))
