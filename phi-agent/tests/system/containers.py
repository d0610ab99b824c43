"""Declared checks on hosts with containers and firewalls. The agent runs as an ordinary user."""

import contextlib
import os
import re
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from addresses import fails, ip, listed
from testbed import Figures, Host, happens, run, testbed, until

GUIDE = Path(__file__).resolve().parents[2] / "docs/guides/containers.md"
SETTINGS = '[services.bare]\nport = 8080\n[services.page]\nport = 8080\nhttp = "/"\n'
NAMES = ("bare", "page")

# What `docker run -p 8080:8080` adds.
DOCKER_RULES = """table ip docker {
  chain ports { iifname != "docker0" tcp dport 8080 dnat to 172.17.0.2; }
  chain pre { type nat hook prerouting priority -100; fib daddr type local jump ports; }
  chain out { type nat hook output priority -100
    ip daddr != 127.0.0.0/8 fib daddr type local jump ports; }
}"""

# Its arguments are its address, and the seconds that a page takes.
SERVER = """import http.server, socketserver, sys, time
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(float(sys.argv[2]))
        self.send_response(204)
        self.end_headers()
socketserver.TCPServer.allow_reuse_address = True
socketserver.TCPServer((sys.argv[1], 8080), Page).serve_forever()
"""


def serve(host: Host, at: str, page_s: int = 0, prefix: str = "") -> subprocess.Popen[bytes]:
    (host.folder / "server.py").write_text(SERVER)
    return host.start("server.log", f"{prefix} python3 server.py {at} {page_s}")


def declare_as_user(host: Host, settings: str) -> None:
    host.stop(signal.SIGTERM)
    # The user may be unable to enter the folder of the build.
    run("cp", "-rL", str(host.folder.parent / "phi"), host.env["PHI_KEYS"], str(host.folder))
    host.env |= {"PHI_KEYS": f"{host.folder}/keys", "PATH": f"{host.folder}:{host.env['PATH']}"}
    (host.folder / "phi.toml").touch()
    run("chown", "-R", "nobody", str(host.folder))
    as_root = host.prefix
    host.prefix = [*as_root, "setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"]
    host.declare(settings)
    host.prefix = as_root


def are_up(asker: Host) -> bool:
    return happens(lambda: all(asker.service(name).get("state") == "up" for name in NAMES), 15)


@contextlib.contextmanager
def podman_on(host: Host) -> Iterator[list[str]]:
    """Yields the command of a podman that keeps all its state in the folder of the testbed."""
    folder = host.folder.parent / "podman"
    flags = [f"--{name}={folder}/{name}" for name in ("root", "runroot", "tmpdir")]
    flags += ["--runtime=crun", "--cgroup-manager=cgroupfs", "--events-backend=none"]
    flags += ["--network-backend=netavark", "--storage-driver=vfs"]
    # `ip netns exec` has private mounts, with a /sys that lacks the cgroups that crun looks for.
    # All calls of podman share those mounts, which disappear with the trial.
    script = "mount -t cgroup2 -o ro none /sys/fs/cgroup && echo $$ && exec cat"
    pipe = subprocess.PIPE
    with subprocess.Popen([*host.prefix, "sh", "-c", script], stdin=pipe, stdout=pipe) as holder:
        pid = int(holder.stdout.readline())
        words = ["nsenter", f"--target={pid}", "--mount", "--net", "podman", *flags]
        try:
            yield words
        finally:
            run(*words, "rm", "--all", "--force", "--time=0")


def root_with(host: Host, program: str) -> Path:
    """Returns a root folder for a container, with a program and its libraries."""
    root = host.folder.parent / "root"
    run("install", "-D", program, f"{root}/usr/bin/{Path(program).name}")
    for library in re.findall(r"(/\S+) \(0x", run("ldd", program)):
        run("install", "-D", library, f"{root}{library}")
    return root


# The trial may itself run in a container, which has no cgroups and lower limits.
NESTED = ["--cgroups=disabled", "--ulimit=nofile=1024:1024", "--ulimit=nproc=1024:1024"]


@contextlib.contextmanager
def container(host: Host, *flags: str) -> Iterator[str]:
    """Yields the pid of a container that runs no server yet."""
    root = str(root_with(host, "/usr/bin/sleep"))
    with podman_on(host) as command:
        run(*command, "run", "-d", "--name=box", *NESTED, *flags, "--rootfs", root, "sleep", "600")
        yield run(*command, "inspect", "--format={{.State.Pid}}", "box").strip()


def publish_as_docker(host: Host, pid: str, has_ipv6: bool) -> None:
    ip(host, f"link add docker0 up type veth peer eth0 netns {pid}")
    ip(host, "address add 172.17.0.1/16 dev docker0")
    inside = "link set eth0 up\naddress add 172.17.0.2/16 dev eth0\nroute add default via 172.17.0.1"
    run("nsenter", "-n", "-t", pid, "ip", "-batch", "-", text=inside + "\n")
    host.output("echo 1 >/proc/sys/net/ipv4/ip_forward")
    run(*host.prefix, "nft", "-f", "-", text=DOCKER_RULES)
    proxy = f"{os.environ['DOCKER_PROXY']} -proto tcp -host-port 8080"
    proxy += " -container-ip 172.17.0.2 -container-port 8080"
    for wildcard in ["0.0.0.0", "[::]"] if has_ipv6 else ["0.0.0.0"]:
        host.start("proxy.log", f"{proxy} -host-ip {wildcard.strip('[]')} 3>/dev/null")
        host.until_listening(wildcard, 8080)


def life_of_server(asker: Host, host: Host, pid: str) -> Figures:
    """The server starts late, its host loses its address for a moment, and the server dies."""
    declare_as_user(host, SETTINGS)
    time.sleep(4)
    up_early = len(host.changes("state", "up")) + bool(host.service("page").get("check_refused"))
    server = serve(host, "0.0.0.0", prefix=f"nsenter -n -t {pid}")
    try:
        not_up = not are_up(asker) or listed(asker, "bare") != {host.ip}
        client = f"curl -s -m 5 -w '%{{http_code}}' http://{host.ip}:8080/"
        assert asker.output(client) == "204", "a client gets through"
        ip(host, f"address delete {host.ip}/24 dev eth0")
        time.sleep(1.5)
        ip(host, f"address add {host.ip}/24 dev eth0")
        time.sleep(3)
        not_up |= not are_up(asker)
    finally:
        server.kill()
    missed = sum(not fails(asker, name) for name in NAMES)
    published = {event["ip"] for event in asker.ask("GET /v1/services?history=true")["events"]}
    return {
        "up_early": (up_early, 0),
        "not_up": (not_up, 0),
        "other_ips": (len(published - {host.ip}), 0),
        "missed": (missed, 0),
    }


def published_port(program: Path, is_docker: bool) -> Figures:
    figures: Figures = {}
    for has_ipv6 in (False, True):
        with testbed(program, 3) as bed:
            asker, _, host = bed.hosts
            if has_ipv6:
                ip(host, "address add fd77::3/64 dev eth0 nodad")
            with container(host, "--network=none" if is_docker else "-p=8080:8080") as pid:
                if is_docker:
                    publish_as_docker(host, pid, has_ipv6)
                found = life_of_server(asker, host, pid)
        figures |= {f"{name}_v{6 if has_ipv6 else 4}": value for name, value in found.items()}
    return figures


def docker_proxy(program: Path) -> Figures:
    """DOCKER_PROXY names Docker's own program."""
    return published_port(program, is_docker=True)


def podman(program: Path) -> Figures:
    return published_port(program, is_docker=False)


def agent_in_container(program: Path) -> Figures:
    """Runs the commands of the guide, with an image that has the settings of `packaging/image`."""
    blocks = [text.partition("```")[0] for text in GUIDE.read_text().split("```sh\n")]
    (script,) = (block for block in blocks[1:] if block.startswith("install -d"))
    recipe = (GUIDE.parents[2] / "packaging/image").read_text()
    with testbed(program, 3) as bed, podman_on(bed.hosts[2]) as command:
        asker, _, host = bed.hosts
        host.output("phi leave")
        host.process.wait(30)
        root_with(host, str(bed.folder / "phi"))
        (bed.folder / "Dockerfile").write_text(recipe.split("<<'FILE'\n")[1].split("FILE\n")[0])
        run(*command, "build", "--quiet", "--tag=phi", str(bed.folder))
        etc = host.folder / "etc/phi"
        etc.mkdir(parents=True)
        run("cp", "-r", host.env["PHI_KEYS"], str(etc / "keys.d"))
        (etc / "phi.toml").write_text(f'seeds = ["{asker.ip}"]\n{SETTINGS}')
        script = re.sub(r" (/etc/phi|/var/lib/phi)", rf" {host.folder}\1", script)
        script = script.replace("docker run", " ".join([*command, "run", *NESTED]))
        server = serve(host, "0.0.0.0")
        run("sh", "-ec", script)
        not_up = not are_up(asker)
        run(*command, "rm", "--force", "phi")
        until(lambda: asker.service("page")["state"] == "unknown", "the agent is away")
        run("sh", "-ec", script)
        not_up |= not are_up(asker)
        not_up |= "page" not in run(*command, "exec", "phi", "phi", "services")
        ids = {event["id"] for event in asker.ask("GET /v1/services?history=true")["events"]}
        server.kill()
        missed = not fails(asker, "page")
    return {"not_up": (not_up, 0), "identities": (len(ids), 1), "missed": (missed, 0)}


def local_firewall(program: Path) -> Figures:
    """A firewall admits only loopback, and the page takes 3 s."""
    figures: Figures = {}
    for case, at, action in (
        ("loopback", "127.0.0.1", "drop"),
        ("wildcard", "0.0.0.0", "drop"),
        ("prohibited", "0.0.0.0", "reject with icmp type admin-prohibited"),
        ("reset", "0.0.0.0", "reject with tcp reset"),
    ):
        with testbed(program, 3) as bed:
            asker, _, host = bed.hosts
            rule = f"ip daddr != 127.0.0.0/8 tcp dport 8080 {action}"
            chain = f"chain in {{ type filter hook input priority 0; {rule}; }}"
            run(*host.prefix, "nft", "-f", "-", text=f"table ip phi {{\n{chain}\n}}\n")
            server = serve(host, at, page_s=3)
            host.until_listening(at, 8080)
            declare_as_user(host, SETTINGS)
            if case == "reset":
                is_named = fails(asker, "bare") and 'address = "127.0.0.1"' in asker.output("phi")
                figures["line_not_named"] = (not is_named, 0)
                continue
            is_local = are_up(asker) and asker.service("page")["local_only"]
            server.kill()
            since = time.monotonic()
            fails(asker, "page")
            figures[f"{case}_not_up"] = (not is_local, 0)
            figures[f"{case}_failed_s"] = (time.monotonic() - since, 4)
    return figures


CONTAINERS = (docker_proxy, podman, agent_in_container, local_firewall)
