"""Members that reach only one host count on all hosts, but are never routed to."""

import contextlib
import json
import time
from collections.abc import Iterator
from pathlib import Path

from testbed import Figures, Host, happens, run, testbed, until
from turnover import count, seconds_until_all_count

GATEWAY = "172.17.0.1"
# The lists follow the members and their records within this time.
LISTED_S = 5


@contextlib.contextmanager
def container(home: Host, program: Path, number: int) -> Iterator[Host]:
    """Yields a member with a server, on the internal network of `home`."""
    member = Host(home.folder.parent, 100 + number)
    member.ip = member.addr = f"172.17.0.{number}"
    run("ip", "netns", "add", member.namespace)
    try:
        port = f"link add {member.name} up master docker0 type veth"
        run("ip", "-n", home.namespace, *port.split(), "peer", "eth0", "netns", member.namespace)
        lines = ["link set lo up", "link set eth0 up", f"address add {member.ip}/24 dev eth0"]
        run("ip", "-n", member.namespace, "-batch", "-", text="\n".join(lines) + "\n")
        member.join(program, f"--seed={GATEWAY}", "--ephemeral")
        member.start_server("web", 8080, "--port 8080")
        yield member
    finally:
        member.end()


def inner_addresses_at(host: Host) -> int:
    """Returns how often the lists of this host name a container."""
    commands = ["available", "available /web", "services --available --format hosts"]
    commands += ["members --format hosts", "services --format hosts"]
    lists = [host.output(f"phi {command} 2>/dev/null") for command in commands]
    lists.append(json.dumps(host.ask("GET /v1/targets?service=web")))
    assert all("10.77.0.2" in listed for listed in lists), lists
    return sum(listed.count("172.17.0.2") + listed.count("172.17.0.3") for listed in lists)


def containers_behind_a_host(program: Path) -> Figures:
    """Two containers have servers. Their host tries to leave before them, and then after them."""
    with testbed(program, 3) as bed, contextlib.ExitStack() as cleanup:
        home, other = bed.hosts[:2]
        lines = ["link add name docker0 up type bridge", f"address add {GATEWAY}/24 dev docker0"]
        run("ip", "-n", home.namespace, "-batch", "-", text="\n".join(lines) + "\n")
        home.declare("")
        other.start_server("web", 8080, "--port 8080")
        members = [cleanup.enter_context(container(home, program, number)) for number in (2, 3)]
        seconds_until_all_count([*bed.hosts, *members], 5)
        assert count(other) == (5, 5)
        time.sleep(LISTED_S)
        figures: Figures = {
            "listed_elsewhere": (inner_addresses_at(other), 0),
            "unlisted_at_home": (inner_addresses_at(home) != 2 * 6, 0),
        }
        answer = home.output("phi leave; echo status=$?")
        is_refused = "status=1" in answer and "(n102, n103), (n2, n3)." in answer
        if is_refused:
            for member in members:
                member.output("phi leave")
            until(lambda: count(home) == (3, 3), "the containers have left")
            home.output("phi leave")
        return figures | {
            "not_refused": (not is_refused, 0),
            "no_majority": (not happens(lambda: count(other) == (2, 2), 15), 0),
        }


INNER = (containers_behind_a_host,)
