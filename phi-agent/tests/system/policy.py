"""The policy of the list to route by: labels, warm-ups, power-offs, flapping and draining."""

import contextlib
import random
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from failover import LEARN_S
from half_dead import Site, site_of
from routing import NGINX, start_nginx
from testbed import Figures, Host, testbed, until


def start_checked_nginx(host: Host) -> None:
    """Its health page fails while the file `sick` exists."""
    health = f"location /health {{ if (-e {host.folder}/sick) {{ return 503; }} return 200; }}"
    start_nginx(host, host.folder, f"server {{ listen 80; {health} }}")


@contextlib.contextmanager
def checked_site(program: Path) -> Iterator[Site]:
    """Yields four servers with HTTP checks, and a client with the flags of the routing guide."""
    with testbed(program, 5) as bed:
        *servers, client = bed.hosts
        for host in servers:
            start_checked_nginx(host)
            host.declare('[services.web]\nport = 80\nhttp = "/health"\n')
        client.start("lists", "phi available /web --below 2 --floor 50 -f --json")
        site = Site(bed, servers, {}, client)
        site.seconds_until_without()
        time.sleep(LEARN_S)
        yield site


def zone_hangs(program: Path) -> Figures:
    """The agents of one zone hang. Only a client that asks for that zone needs their servers."""
    with site_of(program, random.randint(6, 9)) as site:
        zone = [host for host in site.servers if host.zone == "a"]
        for host in zone:
            host.process.send_signal(signal.SIGSTOP)
        time.sleep(12)
        site.seconds_until_without(*zone)
        answer = site.client.ask("GET /v1/available?service=web&below=2&label=zone=a")
        return {"lost_servers": (len(zone) - len(answer["available"]), 0)}


def servers_warm_up(program: Path) -> Figures:
    with checked_site(program) as site:
        slow = random.sample(site.servers, 3)
        for host in slow:
            host.output("kill $(cat nginx.pid)")
        site.seconds_until_without(*slow)
        seen = len(site.lists())
        for host in slow:
            (host.folder / "sick").touch()
            start_checked_nginx(host)
        time.sleep(8)
        returns = site.returns(*slow, since=seen)
        for host in slow:
            (host.folder / "sick").unlink()
        return {"returns": (returns, 0), "back_s": (site.seconds_until_without(), 3)}


def hosts_power_off_in_turn(program: Path) -> Figures:
    with site_of(program, 5) as site:
        seen = len(site.lists())
        off: list[Host] = []
        for host in random.sample(site.servers, 3):
            host.stop(signal.SIGTERM)
            off.append(host)
            site.bed.power_off(*off)
            time.sleep(random.uniform(1, 3))
        time.sleep(12)
        site.seconds_until_without(*off)
        lists = site.lists()[seen - 1 :]
        returns = sum(len(lists[index] - lists[index - 1]) for index in range(1, len(lists)))
        return {"returns": (returns, 0)}


def server_flaps(program: Path) -> Figures:
    with checked_site(program) as site:
        seen = len(site.lists())
        sick = random.choice(site.servers).folder / "sick"
        for _ in range(12):
            sick.touch()
            time.sleep(1.1)
            sick.unlink()
            time.sleep(1.1)
        changes = len(site.lists()) - seen
        time.sleep(20)
        return {"changes": (changes, 5), "back_s": (20 + site.seconds_until_without(), 31)}


def nginx_drains(program: Path) -> Figures:
    """After SIGQUIT, nginx closes its port, and waits for a client that sends half a request."""
    with testbed(program, 3) as bed:
        web, client, _ = bed.hosts
        (web.folder / "nginx.conf").write_text(NGINX % "server { listen 80; return 200; }")
        web.start("nginx.log", f"phi beat web --port 80 -- nginx -e stderr -p {web.folder} -c nginx.conf")
        client.start("lists", "phi available /web -f --json")
        site = Site(bed, [web], {}, client)
        site.seconds_until_without()
        web.until_listening("0.0.0.0", 80)
        client.start("slow.log", f"bash -c 'exec >/dev/tcp/{web.ip}/80; printf GET; sleep 30'")
        time.sleep(LEARN_S)
        web.output("kill -QUIT $(cat nginx.pid)")
        out_s = site.seconds_until_without(web)
        time.sleep(5)
        until(lambda: client.verdict("/web") == "up", "its state stays", 3)
        return {"out_s": (out_s, 2)}


POLICY = (zone_hangs, servers_warm_up, hosts_power_off_in_turn, server_flaps, nginx_drains)
