"""The files in phi-agent/recipes, with the real programs."""

import json
import math
import os
import re
import shutil
import signal
import subprocess
import time
from pathlib import Path

from testbed import RECIPES, Figures, Host, testbed, until

# Tries five local writes a second, and prints the time of each one that succeeds.
WRITER = """while sleep 0.2; do
  while echo 'insert into writes default values returning extract(epoch from now());'
  do sleep 0.2; done | psql -XqAt 2>/dev/null
done"""


def start_patroni(host: Host) -> subprocess.Popen[bytes]:
    home = host.folder / "pg"
    home.mkdir()
    shutil.chown(home, "postgres")
    binaries = max(Path("/usr/lib/postgresql").glob("*/bin"))
    config = {
        "scope": "db",
        "name": host.name,
        "etcd3": {"host": "127.0.0.1:2379"},
        "restapi": {"listen": f"{host.ip}:8008", "connect_address": f"{host.ip}:8008"},
        "bootstrap": {"dcs": {"ttl": 120, "loop_wait": 5, "retry_timeout": 5}},
        "watchdog": {"mode": "off"},  # it would reset this machine
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{host.ip}:5432",
            "data_dir": f"{home}/data",
            "bin_dir": str(binaries),
            "pgpass": f"{home}/pgpass",
            "pg_hba": ["host all,replication all 0.0.0.0/0 trust"],
            "basebackup": {"checkpoint": "fast"},
            "authentication": {
                "superuser": {"username": "postgres"},
                "replication": {"username": "replica"},
            },
            "parameters": {"unix_socket_directories": "", "dynamic_shared_memory_type": "mmap"},
        },
    }
    (home / "patroni.yml").write_text(json.dumps(config))
    (host.folder / "writer").write_text(WRITER)
    host.env |= {"PGHOST": "127.0.0.1", "PGUSER": "postgres", "HOME": str(home)}
    host.env |= {"PATH": f"{binaries}:{host.env['PATH']}", "PYTHONPATH": os.environ["PATRONI"]}
    host.start("beat.log", f"phi beat primary --ended-on 3 --while {RECIPES}/patroni/is-primary")
    user = "unshare --ipc setpriv --reuid postgres --regid postgres --clear-groups"
    return host.start("patroni.log", f"{user} /usr/bin/python3 -m patroni {home}/patroni.yml")


def writes(host: Host) -> list[float]:
    return [float(it) for it in re.findall(r"(\d+\.\d+)\n", (host.folder / "writes").read_text())]


def patroni(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        old, new, _ = bed.hosts
        peers = ",".join(f"{host.name}=http://{host.ip}:2380" for host in bed.hosts)
        for host in bed.hosts:
            url = f"http://{host.ip}:2380"
            flags = f"--listen-peer-urls {url} --initial-advertise-peer-urls {url}"
            host.start("etcd.log", f"etcd --name {host.name} --initial-cluster {peers} {flags}")
        leader = start_patroni(old)
        until(lambda: new.verdict("n1/primary") == "up", "n1 is the primary", 180)
        old.start("psql.log", "psql -c 'create table writes ()'").wait()
        start_patroni(new)
        until(lambda: "ended" in str(old.ask("GET /v1/services")), "n2 is a replica", 180)
        for host in (old, new):
            host.start("revoke.log", f"{RECIPES}/patroni/revoke-lease db")
            host.start("writes", "sh writer")
        time.sleep(5)

        # Neither a frozen Patroni nor a dead agent may cause a failover.
        leader.send_signal(signal.SIGSTOP)
        time.sleep(25)
        old.stop_agent(signal.SIGKILL)
        time.sleep(25)
        old.start_agent()
        time.sleep(10)
        leader.send_signal(signal.SIGCONT)
        time.sleep(15)
        needless = bool(writes(new)) or time.time() - writes(old)[-1] > 5

        # The old primary keeps running behind the cut, so two primaries would show.
        cut = time.time()
        bed.cut_off(old)
        until(lambda: writes(new), "n2 takes writes", 150)
        time.sleep(5)
        return {
            "needless_failovers": (needless, 0),
            "without_writes_s": (writes(new)[0] - cut, 19),
            "two_primaries_s": (max(0, writes(old)[-1] - writes(new)[0]), 0),
            "old_primary_wrote_s": (writes(old)[-1] - cut, math.inf),
        }


def keepalived(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        config = (RECIPES / "keepalived/keepalived.conf").read_text()
        # The program under test need not be in a folder that only root can change.
        config = config.replace("/usr/bin/phi", str(program.resolve()))
        config = config.replace("enable_script_security", "")
        routes = {}
        for host in bed.hosts:
            (host.folder / "conf").write_text(config)
            flags = f"-nlPG -f {host.folder}/conf -p {host.folder}/pid -r {host.folder}/vrrp"
            daemon = host.start("keepalived.log", f"keepalived {flags}")
            routes[host] = Path(f"/proc/{daemon.pid}/net/fib_trie")

        def holders() -> list[Host]:
            return [host for host, file in routes.items() if "10.77.0.100" in file.read_text()]

        def time_with(counts: range) -> float:
            total, end = 0.0, time.monotonic() + 15
            while (before := time.monotonic()) < end:
                time.sleep(0.05)
                total += (time.monotonic() - before) * (len(holders()) in counts)
            return total

        time.sleep(10)
        until(lambda: len(holders()) == 1, "one host has the address")
        first = holders()[0]
        first.stop_agent(signal.SIGTERM)
        first.start_agent()
        restart = time_with(range(1))
        first = holders()[0]
        bed.cut_off(first)
        both = time_with(range(2, 4))
        until(lambda: len(holders()) == 1 and first not in holders(), "the majority has it")
    return {"two_holders_s": (both, 3), "no_holder_at_restart_s": (restart, math.inf)}


def haproxy(program: Path) -> Figures:
    with testbed(program, 3) as bed:
        proxy, web, _ = bed.hosts
        admin = proxy.env["HAPROXY_SOCKET"] = f"{proxy.folder}/admin"
        config = f"global\n maxconn 16\n stats socket {admin} level admin\n"
        config += f"listen web\n bind {proxy.ip}:80\n server {web.name} {web.ip}:80 disabled\n"
        (proxy.folder / "conf").write_text(config)

        def is_ready() -> bool:
            return ",no check," in proxy.tell("admin", "show stat\n")

        proxy.start("haproxy.log", "haproxy -f conf")
        until(lambda: ",MAINT," in proxy.tell("admin", "show stat\n"), "HAProxy answers")
        proxy.start("follow.log", f"phi events /web -f --exec {RECIPES}/haproxy/follow")
        web.start("pid", "phi beat web -- sh -c 'echo $$; exec sleep 999'")
        until(is_ready, "the server is used")
        web.stop_agent(signal.SIGKILL)
        time.sleep(8)
        needless = not is_ready()
        web.start_agent()
        bed.until_all("/web", "up")
        time.sleep(3)  # for the handlers of the restart
        since = time.monotonic()
        os.kill(int((web.folder / "pid").read_text().split()[0]), signal.SIGKILL)
        until(lambda: not is_ready(), "the server is taken out")
        taken_out = time.monotonic() - since
        proxy.stop_agent(signal.SIGTERM)
        web.start("web.log", "phi beat web -- sleep 999")
        time.sleep(2)
        proxy.start_agent()
        until(is_ready, "the handler learns what it missed")
    return {"needless_removals": (needless, 0), "taken_out_s": (taken_out, math.inf)}
