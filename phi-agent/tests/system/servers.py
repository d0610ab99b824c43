"""Real servers under declared checks: the checks do no harm, and find each death in time."""

import json
import math
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

from testbed import Figures, Host, Testbed, run, testbed, until

CHECKS = 300
# The guide's condition for a failover.
THE_LINE = "phi wait {} failed --for 12s --timeout {}s"

# For each server: its port, and what else its table has.
DECLARED = {
    "mariadb": (3306, ""),
    "postgres": (5432, ""),
    "redis": (6379, ""),
    "nginx": (
        443,
        'http = "https://shop.example:8443/healthz"\nheaders = { Authorization = "Bearer s3cret" }',
    ),
    "gunicorn": (8000, 'http = "/"'),
}
# The web servers also get bare connects, under names of their own.
BARE = {"nginx-port": (443, ""), "gunicorn-port": (8000, "")}

# Only a request with the right SNI, `Host` and token gets status 200.
NGINX = """daemon off; pid nginx.pid; error_log stderr info; events {}
http {
  access_log access.log; ssl_certificate cert.pem; ssl_certificate_key key.pem;
  server { listen 443 ssl default_server; listen 8443 ssl default_server; ssl_reject_handshake on; }
  server {
    listen 443 ssl; listen 8443 ssl; server_name shop.example;
    if ($http_authorization != "Bearer s3cret") { return 401; }
    location = /healthz { return 200 "served\\n"; }
  }
}
"""
# It sends 200 kB in parts, as a template engine does. Like a stream from a database, it fails if
# it is closed halfway.
APP = """import time
def app(environ, start_response):
    start_response("200 OK", [("Content-Type", "text/plain")])
    try:
        for _ in range(20):
            time.sleep(0.005)
            yield b"x" * 10_000
    except GeneratorExit:
        raise RuntimeError("the page was cut off")
    yield b"served"
"""
# Each prints `served`.
CLIENTS = {
    "mariadb": "mariadb --no-defaults -h {ip} -u app -Ne \"select concat('ser', 'ved')\"",
    "postgres": "psql -XAt -h {ip} -U postgres -c \"select 'ser' || 'ved'\"",
    "redis": "redis-cli -h {ip} echo served",
    "nginx": "curl -sk -H 'Authorization: Bearer s3cret' --resolve shop.example:443:{ip}"
    " https://shop.example/healthz",
    "gunicorn": "curl -s http://{ip}:8000/",
}


def start_redis(host: Host, ip: str, port: int = 6379) -> subprocess.Popen[bytes]:
    flags = f"--bind {ip} --port {port} --protected-mode no --save ''"
    server = host.start("redis.log", f"redis-server {flags}")
    host.until_listening(ip, port)
    return server


def start_mariadb(bed: Testbed, host: Host) -> subprocess.Popen[bytes]:
    """MariaDB counts the errors only of hosts whose names it can look up."""
    (host.folder / "hosts").write_text("".join(f"{it.ip} {it.name}\n" for it in bed.hosts))
    (host.folder / "init.sql").write_text("create user app;\n")
    flags = f"--no-defaults --user=root --datadir={host.folder}/maria --innodb-log-file-size=4M"
    host.output(f"mariadb-install-db {flags} --skip-test-db")
    flags += f" --bind-address=0.0.0.0 --socket={host.folder}/maria.sock"
    flags += f" --init-file={host.folder}/init.sql"
    # `ip netns exec` gives each command its own mounts.
    script = f"mount --bind hosts /etc/hosts && exec mariadbd {flags}"
    return host.start("mariadb.log", f"sh -c '{script}'")


def start_postgres(host: Host) -> subprocess.Popen[bytes]:
    binaries = max(Path("/usr/lib/postgresql").glob("*/bin"))
    home = host.folder / "pg"
    home.mkdir()
    shutil.chown(home, "postgres")
    user = "unshare --ipc setpriv --reuid postgres --regid postgres --clear-groups"
    host.output(f"{user} {binaries}/initdb --no-sync {home}")
    (home / "pg_hba.conf").write_text("host all all 0.0.0.0/0 trust\n")
    flags = "-h 0.0.0.0 -k '' -c log_connections=on -c dynamic_shared_memory_type=mmap"
    return host.start("postgres.log", f"{user} {binaries}/postgres -D {home} {flags}")


def start_all(bed: Testbed, host: Host) -> dict[str, subprocess.Popen[bytes]]:
    (host.folder / "nginx.conf").write_text(NGINX)
    (host.folder / "shop.py").write_text(APP)
    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem"
    host.output(f"openssl req -x509 {key} -subj /CN=other.example -out cert.pem")
    servers = {
        "mariadb": start_mariadb(bed, host),
        "postgres": start_postgres(host),
        "redis": start_redis(host, "0.0.0.0"),
        "nginx": host.start("nginx.log", f"nginx -e stderr -p {host.folder} -c nginx.conf"),
        "gunicorn": host.start("gunicorn.log", "gunicorn -b 0.0.0.0:8000 shop:app"),
    }
    until(lambda: not refusals(host, host), "all servers serve", 120, 1)
    return servers


def refusals(client: Host, host: Host) -> int:
    """Returns how many servers of `host` do not serve this client."""
    return sum("served" not in client.output(it.format(ip=host.ip)) for it in CLIENTS.values())


def settings(every: str) -> str:
    tables = (DECLARED | BARE).items()
    return "".join(f"[services.{name}]\nport = {it[0]}\n{it[1]}\n{every}\n" for name, it in tables)


def count_connects(host: Host) -> None:
    """Counts from now on how often each address connects to each port of this host."""
    counted = "type ipv4_addr . inet_service; flags dynamic; counter;"
    rule = f"ip daddr {host.ip} tcp flags syn update @connects {{ ip saddr . tcp dport }};"
    chain = f"chain input {{ type filter hook input priority 0; {rule} }}"
    text = f"table ip phi {{\nset connects {{ {counted} }}\n{chain}\n}}\n"
    run(*host.prefix, "nft", "-f", "-", text=text)


def connects(host: Host, port: int, *sources: Host) -> int:
    listed = json.loads(host.output("nft -j list set ip phi connects"))["nftables"][1]["set"]
    elements = [it["elem"] for it in listed.get("elem", [])]
    keys = [[source.ip, port] for source in sources]
    return sum(it["counter"]["packets"] for it in elements if it["val"]["concat"] in keys)


def log_lines(host: Host) -> Counter[str]:
    logs = {name: (host.folder / f"{name}.log").read_text() for name in DECLARED}
    return Counter(f"{name}: {line}" for name, log in logs.items() for line in log.splitlines())


def time_waits(host: Host) -> set[str]:
    """Returns the sockets in TIME_WAIT of the ports that get only bare connects."""
    lines = host.output("ss -Htn state time-wait").splitlines()
    return {" ".join(it.split()) for it in lines if re.search(r":(3306|5432|443)\b", it)}


def accepted_by_redis(host: Host) -> int:
    """Redis logs no connection, but counts them. This question is one too."""
    return int(re.findall(r"total_connections_received:(\d+)", host.output("redis-cli info"))[0])


def family(pid: int) -> list[int]:
    files = Path(f"/proc/{pid}/task").glob("*/children")
    children = [int(child) for file in files for child in file.read_text().split()]
    return [pid, *(it for child in children for it in family(child))]


def kill(bed: Testbed, name: str, server: subprocess.Popen[bytes]) -> Figures:
    """Kills all processes of a server, and returns when the last agent knew."""
    time.sleep(random.random())  # any moment between two checks
    pids = family(server.pid)
    since = time.monotonic()
    for pid in pids:
        os.kill(pid, signal.SIGKILL)
    time.sleep(5)  # questions would take processor time from the agents

    def last(field: str, value: object) -> float:
        def first(host: Host) -> float:
            times = [at for it, at in host.changes(field, value) if it == name and at > since]
            return min(times, default=math.inf)

        return max(map(first, bed.hosts)) - since

    return {
        f"{name}_down_s": (last("state", "down"), 1.2),
        f"{name}_failed_s": (last("newly_failed", True), 4),
    }


def until_all_up(bed: Testbed) -> None:
    for name in DECLARED | BARE:
        bed.until_all(f"/{name}", "up")


def real_servers(program: Path) -> Figures:
    """No client connects during the checks: a success would reset MariaDB's count of errors."""
    with testbed(program, 3) as bed:
        *neighbours, host = bed.hosts
        servers = start_all(bed, host)
        time.sleep(2)  # for the last lines about those clients
        lines, accepted = log_lines(host), accepted_by_redis(host)
        waiting = time_waits(host)
        count_connects(host)
        host.declare(settings('every = "100ms"'))
        until_all_up(bed)
        ports = [port for port, _ in DECLARED.values()]
        # Two services share the port of gunicorn.
        wanted = {port: CHECKS for port in [*ports, 8443]} | {8000: 2 * CHECKS}
        until(
            lambda: all(connects(host, it, host) >= wanted[it] for it in wanted), "checks", 300, 1
        )

        of_checks = log_lines(host) - lines

        # While the agent is absent, its neighbours try the ports all the time.
        host.stop(signal.SIGTERM)
        time.sleep(1)  # a request that the stop has cut off may leave a line
        lines = log_lines(host)
        wanted = {it: connects(host, it, *neighbours) + 10 for it in ports}
        until(
            lambda: all(connects(host, it, *neighbours) >= wanted[it] for it in ports),
            "witnesses",
            120,
            1,
        )
        new_lines = list((of_checks + (log_lines(host) - lines)).elements())
        sys.stderr.writelines(f"  {line}\n" for line in new_lines[:5])
        figures: Figures = {
            "log_lines": (len(new_lines), 0),
            "tracebacks": (sum("Traceback" in it for it in new_lines), 0),
            "accepted_by_redis": (accepted_by_redis(host) - accepted - 1, 0),
            "time_wait": (len(time_waits(host) - waiting), 0),
            "refused_clients": (sum(refusals(it, host) for it in bed.hosts), 0),
            "false_downs": (sum(len(it.changes("state", "down")) for it in neighbours), 0),
        }

        host.declare(settings(""))
        until_all_up(bed)
        for name, server in servers.items():
            figures |= kill(bed, name, server)
        said = [(it.folder / "phi.log").read_text() + it.output("phi services") for it in bed.hosts]
        return figures | {"secrets_shown": ("".join(said).count("s3cret"), 0)}


def slow_restart(program: Path) -> Figures:
    """Redis is away for 8 s, just when three checks with an interval of 30 s are due."""
    with testbed(program, 3) as bed:
        asker, _, host = bed.hosts
        redis = start_redis(host, host.ip)
        names = ("declared", "maintained", "while")
        host.declare("".join(f'[services.{it}]\nport = 6379\nevery = "30s"\n' for it in names[:2]))
        start = time.monotonic()
        host.start("beat.log", f"phi beat while --every 30s --while 'redis-cli -h {host.ip} ping'")
        for name in names:
            bed.until_all(f"/{name}", "up")
        lines = [asker.start("wait.log", THE_LINE.format(f"n3/{it}", 60)) for it in names]
        time.sleep(max(0, start + 28 - time.monotonic()))
        host.output("phi beat maintained --back-within 10s")
        redis.kill()
        time.sleep(8)
        start_redis(host, host.ip)
        fired = {name: line.wait() == 0 for name, line in zip(names, lines, strict=True)}
        # The control: the checks did meet the outage.
        unseen = {"declared", "while"} - {name for name, _ in asker.changes("failed", True)}
    return {f"fired_{it}": (fired[it], 0) for it in names} | {"unseen_outages": (len(unseen), 0)}
