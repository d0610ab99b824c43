"""Only one side of a partition holds a majority, whatever its hosts do meanwhile."""

import contextlib
import signal
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from testbed import Figures, Host, Testbed, happens, run, testbed, until

# By then, a side has noticed that it is a minority.
NOTICED_S = 10
# The manual promises this limit, even for a side that stalls.
PROMISED_S = 15
STALL_S = 2.5
AWAKE_S = 1


def holds(host: Host) -> bool:
    return bool(host.ask("GET /v1/self").get("majority", {}).get("held"))


def claims(hosts: list[Host], seconds: float) -> int:
    """Asks these hosts again and again. Returns how often one claims a majority."""
    end, count = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        count += sum(map(holds, hosts))
        time.sleep(0.01)
    return count


def link(senders: list[Host], receivers: list[Host]) -> str:
    """Returns the nftables expression for all packets in this direction."""
    names = [", ".join(f'"{host.name}"' for host in hosts) for hosts in (senders, receivers)]
    return f"iifname {{ {names[0]} }} oifname {{ {names[1]} }}"


def partition(bed: Testbed, one: list[Host], other: list[Host]) -> None:
    bed.drop(link(one, other), link(other, one))


def one_way_partition(program: Path) -> Figures:
    """Two of five hosts hear the others, but their own packets are dropped."""
    with testbed(program, 5) as bed:
        heard, unheard = bed.hosts[:3], bed.hosts[3:]
        time.sleep(3)
        bed.drop(link(unheard, heard))
        began = time.monotonic()
        happens(lambda: not any(map(holds, unheard)), 30)
        lost_s = time.monotonic() - began
        later_claims = claims(unheard, 20)
        lines = [line for host in unheard for line in host.output("phi").splitlines()]
        named = [line for line in lines if "not heard by" in line]
        return {
            "lost_s": (lost_s, NOTICED_S),
            "later_claims": (later_claims, 0),
            "majority_lost": (not all(map(holds, heard)), 0),
            "unnamed": (6 - sum(host.name in line for host in heard for line in named), 0),
        }


def swapped_addresses(program: Path) -> Figures:
    """After a power cut, four hosts boot in separated halves. Two have swapped their addresses."""
    with testbed(program, 4) as bed:
        time.sleep(3)  # time for saving the members
        bed.power_off(*bed.hosts)
        one, other = bed.hosts[1], bed.hosts[3]
        one.ip, other.ip, one.mac, other.mac = other.ip, one.ip, other.mac, one.mac
        for host in (one, other):
            lines = [f"link set eth0 address {host.mac}", "address flush dev eth0"]
            lines += [f"address add {host.ip}/24 dev eth0"]
            lines += [f"neighbour replace {it.ip} lladdr {it.mac} dev eth0" for it in bed.hosts]
            run("ip", "-n", host.namespace, "-batch", "-", text="\n".join(lines) + "\n")
            host.addr = host.ip
        partition(bed, bed.hosts[:2], bed.hosts[2:])
        for host in bed.hosts:
            host.process.wait()
            host.start_agent()
        until(lambda: all(host.present() >= 2 for host in bed.hosts), "each half meets")
        during = claims(bed.hosts, 15)
        bed.drop()
        has_healed = happens(lambda: all(host.present() == 4 for host in bed.hosts), 30)
        return {"claims": (during, 0), "stays_apart": (not has_healed, 0)}


def new_name(program: Path) -> Figures:
    """During a power cut, one of three hosts is installed again under a new name."""
    with testbed(program, 3) as bed:
        time.sleep(3)
        first, _, renamed = bed.hosts
        for host in bed.hosts:
            host.stop()
        run("rm", "-r", str(renamed.folder / "state"))
        old_name, renamed.name = renamed.name, "renamed"
        for host in bed.hosts:
            host.start_agent()
        until(lambda: "is the only one that you need" in first.output("phi"), "advice", 30)
        known = first.ask("GET /v1/self")["majority"]["known"]
        command = "phi forget" + first.output("phi").partition("phi forget")[2].splitlines()[0]
        first.output(command)
        is_gone = happens(lambda: all(old_name not in it.output("phi") for it in bed.hosts), 15)
        return {"miscounted": (known != 4, 0), "stays": (not is_gone, 0)}


def return_to_a_minority(program: Path, how: signal.Signals) -> Figures:
    """The agent of n5 is stopped like that, and comes back next to n4, which is cut off."""
    with testbed(program, 5) as bed:
        time.sleep(3)
        host = bed.hosts[4]
        host.process.send_signal(how)
        partition(bed, bed.hosts[:3], bed.hosts[3:])
        time.sleep(15)
        if how == signal.SIGSTOP:
            host.process.send_signal(signal.SIGCONT)
        else:
            host.process.wait()
            host.start_agent()
        during = claims(bed.hosts[3:], 15)
        bed.drop()
        began = time.monotonic()
        happens(lambda: all(map(holds, bed.hosts)), 30)
        return {"claims": (during, 0), "healed_s": (time.monotonic() - began, 10)}


def boot_in_partition(program: Path) -> Figures:
    return return_to_a_minority(program, signal.SIGKILL)


def resume_in_partition(program: Path) -> Figures:
    return return_to_a_minority(program, signal.SIGSTOP)


@contextlib.contextmanager
def repeated_stalls(hosts: list[Host]) -> Iterator[None]:
    """Stalls the agents of these hosts again and again, each at a different moment."""
    is_over = threading.Event()

    def stall(host: Host, delay_s: float) -> None:
        time.sleep(delay_s)
        while not is_over.is_set():
            host.process.send_signal(signal.SIGSTOP)
            time.sleep(STALL_S)
            host.process.send_signal(signal.SIGCONT)
            time.sleep(AWAKE_S)

    stagger_s = (STALL_S + AWAKE_S) / len(hosts)
    with ThreadPoolExecutor(len(hosts)) as pool:
        stalls = [pool.submit(stall, host, place * stagger_s) for place, host in enumerate(hosts)]
        try:
            yield
        finally:
            is_over.set()
    for it in stalls:
        it.result()


def last_claim_s(host: Host, since: float, seconds: float) -> float:
    """Asks for so many `seconds`. Returns when the last question was asked that got a yes.

    A stalled agent answers late, so only the time of the question shows that an answer is wrong.
    """
    claim_s = 0.0
    while (asked_s := time.monotonic() - since) < seconds:
        # Unlike `holds`, this does not take a missing answer for a no.
        if host.ask("GET /v1/self")["majority"]["held"]:
            claim_s = asked_s
        time.sleep(0.1)
    return claim_s


def logged_losses(hosts: list[Host]) -> int:
    return sum((host.folder / "phi.log").read_text().count("sees no majority") for host in hosts)


def stalls_in_partition(program: Path) -> Figures:
    """Four of nine hosts are cut off. Their agents stall most of the time, as on hosts that swap."""
    with testbed(program, 9) as bed, ThreadPoolExecutor(4) as pool:
        smaller, larger = bed.hosts[:4], bed.hosts[4:]
        time.sleep(3)
        with repeated_stalls(smaller):
            time.sleep(6)
            earlier_losses = logged_losses(larger)
            partition(bed, smaller, larger)
            cut_at = time.monotonic()
            claims_s = [pool.submit(last_claim_s, host, cut_at, 40) for host in smaller]
            last_s = max(it.result() for it in claims_s)
        return {
            "last_claim_s": (last_s, PROMISED_S),
            "losses_of_larger_side": (logged_losses(larger) - earlier_losses, 0),
            "majority_lost": (not all(map(holds, larger)), 0),
        }


def equal_zones(program: Path) -> Figures:
    """Two zones of four hosts lose each other. Each host must say so, and show no old link."""
    sites = {"dc=east": [1, 2, 3, 4], "dc=west": [5, 6, 7, 8]}
    with testbed(program, 8, labels=sites) as bed:
        east, west = bed.hosts[:4], bed.hosts[4:]
        time.sleep(15)  # time for learning round trips
        partition(bed, east, west)
        time.sleep(PROMISED_S)
        unnamed = old_links = 0
        for side, far_side in (east, "dc=west"), (west, "dc=east"):
            for host in side:
                first, *_ = host.output("phi").split("\n\n")
                unnamed += "this may be a split" not in first or far_side not in first
                cells = host.ask("GET /v1/links")["matrices"][0]["cells"]
                old_links += sum(cell["from"] != cell["to"] for cell in cells)
        return {"unnamed": (unnamed, 0), "old_links": (old_links, 0)}


MAJORITY = (
    equal_zones,
    one_way_partition,
    swapped_addresses,
    new_name,
    boot_in_partition,
    resume_in_partition,
    stalls_in_partition,
)
