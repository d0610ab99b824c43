"""Only one side of a partition holds a majority, whatever its hosts do meanwhile."""

import signal
import time
from pathlib import Path

from testbed import Figures, Host, Testbed, happens, run, testbed, until

# By then, a side has noticed that it is a minority.
NOTICED_S = 10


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


MAJORITY = (one_way_partition, swapped_addresses, new_name, boot_in_partition, resume_in_partition)
