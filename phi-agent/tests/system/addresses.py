"""Which address a declared check asks, and which one the lists show."""

import signal
import time
from pathlib import Path

from servers import THE_LINE, start_redis
from testbed import Figures, Host, Testbed, happens, run, testbed, until

SECOND_IP = "10.77.0.103"
REDIS = "[services.redis]\nport = 6379\n"

# At SIGUSR1, it fills its own queue, and accepts nothing for five seconds.
BUSY = """import contextlib, signal, socket, sys, time
server = socket.create_server((sys.argv[1], 80), backlog=1)
server.settimeout(0.05)
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
while True:
    if signal.sigtimedwait({signal.SIGUSR1}, 0):
        clients = [socket.socket() for _ in range(4)]
        for client in clients:
            client.setblocking(False)
            client.connect_ex(server.getsockname())
        time.sleep(5)
    with contextlib.suppress(TimeoutError):
        server.accept()
"""


def ip(host: Host, *lines: str) -> None:
    run("ip", "-n", host.namespace, "-batch", "-", text="\n".join(lines) + "\n")


def fails(asker: Host, name: str) -> bool:
    return happens(lambda: asker.service(name).get("failed"), 10)


def listed(asker: Host, name: str) -> set[str]:
    """Returns the addresses that Prometheus and dnsmasq get for a service."""
    targets = [it["targets"][0] for it in asker.ask(f"GET /v1/targets?service={name}")]
    lines = asker.output(f"phi services /{name} --format hosts").splitlines()
    return {it.split(":")[0] for it in targets} | {it.partition("\t")[0] for it in lines}


def put_behind(host: Host, gateway: Host) -> None:
    """Moves a host to a private network. The gateway forwards only the agent's UDP port to it."""
    ip(gateway, "address add 192.168.7.1/24 dev eth0")
    ip(host, "address flush dev eth0", "address add 192.168.7.2/24 dev eth0")
    ip(host, "route add default via 192.168.7.1")
    gateway.output("echo 1 >/proc/sys/net/ipv4/ip_forward")
    rules = f"""table ip phi {{
      chain in {{ type nat hook prerouting priority -100
        ip daddr {gateway.ip} udp dport 16180 dnat to 192.168.7.2; }}
      chain out {{ type nat hook postrouting priority 100
        ip saddr 192.168.7.2 snat to {gateway.ip}; }}
    }}"""
    run(*gateway.prefix, "nft", "-f", "-", text=rules)


def check_behind_gateway(program: Path, setting: str) -> Figures:
    with testbed(program, 4) as bed:
        asker, _, host, router = bed.hosts
        for it in (host, router):
            it.stop(signal.SIGTERM)
        put_behind(host, router)
        router.listen(router.ip, 80)
        server = host.listen("0.0.0.0", 80)
        host.declare(f"{setting}\n[services.web]\nport = 80\n")
        until(lambda: asker.verdict("/web") == "up", "web is up")
        time.sleep(3)  # the agent has learnt how the others see it
        wrong_ip = asker.service("web")["ip"] != router.ip
        server.kill()
        return {"wrong_ip": (wrong_ip, 0), "missed": (not fails(asker, "web"), 0)}


def gateway(program: Path) -> Figures:
    """The gateway has its own server at the same port. The agent knows of it, or learns of it."""
    learnt = {f"nat_{name}": it for name, it in check_behind_gateway(program, "").items()}
    return check_behind_gateway(program, 'advertise = "10.77.0.4"') | learnt


def second_address(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        asker, _, host = bed.hosts
        ip(host, f"address add {SECOND_IP}/24 dev eth0")
        redis = start_redis(host, SECOND_IP)
        host.declare(REDIS)
        fired = asker.start("wait.log", THE_LINE.format("n3/redis", 20)).wait() == 0
        shown = {(it.service("redis")["state"], it.service("redis")["ip"]) for it in bed.hosts}
        wrong = shown != {("up", SECOND_IP)} or listed(asker, "redis") != {SECOND_IP}
        redis.kill()
        missed = not fails(asker, "redis")
    return {"fired": (fired, 0), "wrongly_listed": (wrong, 0), "missed": (missed, 0)}


def loopback_proxy(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        asker, _, host = bed.hosts
        redis = start_redis(host, host.ip)
        host.listen("127.0.0.1", 6379)
        host.declare(REDIS)
        bed.until_all("/redis", "up")
        time.sleep(3)  # the agent has met the others, and knows its address
        redis.kill()
        missed = not fails(asker, "redis")
        host.declare(REDIS)
        is_up = happens(lambda: host.service("redis").get("state") == "up", 5)
        missed_again = is_up or not fails(asker, "redis")
    return {"missed": (missed, 0), "missed_after_restart": (missed_again, 0)}


def only_loopback(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        asker, _, host = bed.hosts
        host.listen("127.0.0.1", 80)
        host.declare("[services.web]\nport = 80\n")
        bed.until_all("/web", "up")
        time.sleep(3)
        shown = {(it.service("web").get("local_only"), it.service("web")["ip"]) for it in bed.hosts}
        return {
            "wrongly_shown": (shown != {(True, host.ip)}, 0),
            "listed": (len(listed(asker, "web")), 0),
            "unexplained": ("loopback" not in asker.output("phi status"), 0),
        }


def full_queue(program: Path) -> Figures:
    """The queue is full for longer than a third of the limit. The kernel tries again after 7 s."""
    with testbed(program, 3) as bed:
        asker, _, host = bed.hosts
        (host.folder / "busy.py").write_text(BUSY)
        server = host.start("busy.log", f"python3 busy.py {host.ip}")
        host.until_listening(host.ip, 80)
        host.declare('[services.web]\nport = 80\nlimit = "9s"\n')
        bed.until_all("/web", "up")
        server.send_signal(signal.SIGUSR1)
        time.sleep(12)
        downs = len(asker.changes("state", "down"))
        # The control: a queue that stays full is a fault.
        server.send_signal(signal.SIGUSR1)
        time.sleep(0.5)
        server.send_signal(signal.SIGSTOP)
        missed = not happens(lambda: asker.verdict("/web") == "down", 15)
    return {"false_downs": (downs, 0), "missed": (missed, 0)}


def lose_agent(bed: Testbed) -> Figures:
    """Two services listen on the second address, and their ports have worked at the first one.

    The service `moved` was there itself. For `named`, another program was. `usual` is the control:
    it listens at the first address, and dies with the agent.
    """
    *others, host = bed.hosts
    ip(host, f"address add {SECOND_IP}/24 dev eth0")
    moving = start_redis(host, host.ip)
    start_redis(host, SECOND_IP, 6380)
    doomed = [host.listen(host.ip, 6380), host.listen(host.ip, 6381)]
    host.declare(
        "[services.moved]\nport = 6379\n[services.usual]\nport = 6381\n"
        f'[services.named]\nport = 6380\naddress = "{SECOND_IP}"\n'
    )
    for name in ("moved", "named", "usual"):
        bed.until_all(f"/{name}", "up")
    time.sleep(10)  # the neighbours try the ports in advance
    moving.kill()
    bed.until_all("/moved", "down")
    start_redis(host, SECOND_IP)
    bed.until_all("/moved", "up")
    since = time.monotonic()
    host.stop(signal.SIGKILL)
    for server in doomed:
        server.kill()
    time.sleep(20)
    downs = {name for it in others for name, at in it.changes("state", "down") if at > since}
    return {
        "false_verdicts": (len(downs - {"usual"}), 0),
        "missed": (sum(not it.service("usual")["failed"] for it in others), 0),
    }


def witnesses(program: Path) -> Figures:
    with testbed(program, 4) as bed:
        return lose_agent(bed)


ADDRESSES = (
    gateway,
    second_address,
    loopback_proxy,
    only_loopback,
    full_queue,
    witnesses,
)
