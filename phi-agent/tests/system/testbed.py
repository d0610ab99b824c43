"""Hosts in network namespaces of their own, each with an agent, on one bridge."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / ".ci"))
from agents import Agent as Agent  # noqa: PLC0414
from agents import loopback as loopback  # noqa: PLC0414
from agents import until as until  # noqa: PLC0414 (the trials import these from here)

RECIPES = Path(__file__).resolve().parents[2] / "recipes"

SERVER = (
    "$it = IO::Socket::INET->new(LocalPort => shift, Listen => 128, ReuseAddr => 1) or die;"
    '$| = 1; print "pid=$$\\n"; $it->accept while 1'
)

# For each figure: its value, and the most that meets its goal.
Figures = dict[str, tuple[float, float]]
# For each label, as KEY=VALUE: the numbers of the hosts that have it.
Labels = dict[str, list[int]]


def run(*words: str, text: str = "") -> str:
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def happens(holds: Callable[[], object], seconds: float) -> bool:
    """Returns whether it holds at some moment of this time."""
    try:
        until(holds, "", seconds)
    except TimeoutError:
        return False
    return True


class Host(Agent):
    def __init__(self, bed: Path, number: int) -> None:
        self.ip, self.mac = f"10.77.0.{number}", f"02:70:68:69:00:{number:02x}"
        self.namespace, self.zone = f"{bed.name}-n{number}", "cab"[number % 3]
        self.labels = [f"zone={self.zone}"]
        self.reporters: list[subprocess.Popen[bytes]] = []
        super().__init__(bed / f"n{number}", self.ip, f"ip netns exec {self.namespace}")

    def start(self, log: str, command: str) -> subprocess.Popen[bytes]:
        """Starts a shell command on this host, with its output in the file `log`."""
        words = [*self.prefix, "sh", "-c", f"exec {command}"]
        with (self.folder / log).open("a") as out:
            return subprocess.Popen(words, stdout=out, stderr=out, env=self.env, cwd=self.folder)

    def start_agent(self) -> None:
        with (self.folder / "phi.log").open("a") as log:
            seeds = ["--seed", "10.77.0.1", "--seed", "10.77.0.2"]
            self.launch("phi", *seeds, *(f"--label={it}" for it in self.labels), log=log)

    def start_server(self, name: str, port: int, flags: str = "", script: str = "") -> int:
        """Starts one process that accepts connections, under `phi beat`. Returns its pid."""
        log = self.folder / f"{name}.pid"
        log.write_text("")
        server = f"{script} perl -MIO::Socket -e '{SERVER}' {port}"
        self.reporters.append(self.start(log.name, f"phi beat {name} {flags} -- {server}"))
        until(lambda: "pid=" in log.read_text(), f"{name} listens")
        return int(log.read_text().partition("pid=")[2].split()[0])

    def output(self, command: str) -> str:
        """Runs a shell command on this host, and returns all that it prints."""
        words = [*self.prefix, "sh", "-c", f"exec 2>&1; {command}"]
        return subprocess.run(
            words, env=self.env, cwd=self.folder, stdout=subprocess.PIPE, text=True, check=False
        ).stdout

    def until_listening(self, ip: str, port: int) -> None:
        """Asks the kernel, because a connection would leave a trace in the server."""
        until(lambda: f" {ip}:{port} " in self.output("ss -ltn"), f"{ip}:{port} listens", 120)

    def listen(self, ip: str, port: int) -> subprocess.Popen[bytes]:
        """Starts one process that accepts connections only at this address, and is not watched."""
        script = SERVER.replace("LocalPort", "LocalAddr")
        server = self.start("listen.log", f"perl -MIO::Socket -e '{script}' {ip}:{port}")
        self.until_listening(ip, port)
        return server

    def declare(self, settings: str) -> None:
        """Starts the agent again with these settings. It binds all addresses, as after an install."""
        file = self.folder / "phi.toml"
        file.touch(0o600)
        file.write_text(settings)
        self.stop(signal.SIGTERM)
        self.env["PHI_CONFIG"] = str(file)
        self.addr = "0.0.0.0"
        self.start_agent()
        until(lambda: self.present() or self.process.poll(), f"{self.name} answers")
        assert not self.process.poll(), (self.folder / "phi.log").read_text().splitlines()[-3:]

    def service(self, name: str) -> dict[str, object]:
        """Returns what this agent says about the only instance of a service, if it knows one."""
        listed = self.ask("GET /v1/services").get("services", [])
        return next((it for it in listed if it["service"] == name), {})

    def verdict(self, who: str) -> str:
        return str(self.ask(f"GET /v1/verdict?who={who}").get("state"))

    def changes(self, field: str, value: object) -> list[tuple[str, float]]:
        """Returns the service and the time of each event of this agent that has this value."""
        events = self.ask("GET /v1/services?history=true")["events"]
        return [(it["service"], int(it["mono_ns"]) / 1e9) for it in events if it[field] == value]

    def present(self) -> int:
        return int(self.ask("GET /v1/status").get("majority", {}).get("present", 0))

    def pids(self) -> list[int]:
        return [int(pid) for pid in run("ip", "netns", "pids", self.namespace).split()]

    def signal_all(self, how: signal.Signals) -> int:
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, how)
        return len(pids)

    def end(self) -> None:
        until(lambda: self.signal_all(signal.SIGKILL) == 0, f"the processes of {self.name} end")
        run("ip", "netns", "delete", self.namespace)


class Testbed:
    def __init__(self, folder: Path, count: int) -> None:
        self.folder, self.hub = folder, f"{folder.name}-hub"
        self.hosts = [Host(folder, number + 1) for number in range(count)]

    def connect(self, host: Host) -> None:
        port = f"link add {host.name} up master bridge type veth"
        port += f" peer eth0 address {host.mac} netns {host.namespace}"
        run("ip", "-n", self.hub, *port.split())
        lines = ["link set lo up", "link set eth0 addrgenmode none", "link set eth0 up"]
        lines += [f"address add {host.ip}/24 dev eth0"]
        lines += [f"neighbour add {it.ip} lladdr {it.mac} dev eth0" for it in self.hosts]
        run("ip", "-n", host.namespace, "-batch", "-", text="\n".join(lines) + "\n")

    def drop(self, *matches: str) -> None:
        """Drops the packets that match one of these nftables expressions, and no others."""
        rules = "".join(f"{match} drop; " for match in matches)
        chain = f"chain loss {{ type filter hook forward priority 0; {rules}}}"
        text = f"flush ruleset\ntable bridge phi {{\n{chain}\n}}\n"
        run("ip", "netns", "exec", self.hub, "nft", "-f", "-", text=text)

    @contextlib.contextmanager
    def delayed(self, millis: int) -> Iterator[None]:
        """Delays the link of each host in both directions. Not every kernel has netem."""
        with contextlib.ExitStack() as cleanup:

            def start(*words: str) -> None:
                command = ["ip", "netns", "exec", self.hub, *words]
                # Both programs end when their input does.
                with (self.folder / "delay.log").open("a") as log:
                    process = subprocess.Popen(
                        command, stdin=subprocess.PIPE, stdout=log, stderr=log
                    )
                cleanup.callback(process.wait)
                cleanup.callback(process.kill)

            for host in self.hosts:
                near, far, own = (f"{host.name}-{end}" for end in ("near", "far", "bridge"))
                lines = [f"link add name {own} up type bridge"]
                lines += [f"tuntap add {tap} mode tap" for tap in (near, far)]
                lines += [f"link set {port} up master {own}" for port in (near, host.name)]
                lines += [f"link set {far} up master bridge"]
                run("ip", "-n", self.hub, "-batch", "-", text="\n".join(lines) + "\n")
                switch = host.folder / "switch"
                start("vde_switch", "--hub", "--tap", near, "--sock", str(switch))
                until((switch / "ctl").exists, "the switch runs")
                start("wirefilter", "-v", f"{switch}:tap://{far}", "-d", str(millis))
            yield

    def cut_off(self, *hosts: Host) -> None:
        self.drop(*(f'{way} "{host.name}"' for host in hosts for way in ("iifname", "oifname")))

    def power_off(self, *hosts: Host) -> None:
        """The links go first, because a host without power sends no last word."""
        self.cut_off(*hosts)
        for host in hosts:
            host.signal_all(signal.SIGKILL)

    def traffic(self, seconds: float) -> float:
        """Returns the mean Ethernet bytes that a host sends per second."""

        def sent() -> int:
            links = run("ip", "-n", self.hub, "-s", "-j", "link", "show", "type", "veth")
            return sum(link["stats64"]["rx"]["bytes"] for link in json.loads(links))

        before, start = sent(), time.monotonic()
        time.sleep(seconds)
        return (sent() - before) / (time.monotonic() - start) / len(self.hosts)

    def until_all(self, who: str, state: str) -> None:
        until(lambda: all(it.verdict(who) == state for it in self.hosts), f"{who} is {state}")


@contextlib.contextmanager
def network(count: int) -> Iterator[Testbed]:
    """Yields hosts without processes. After an error, their folder stays for its logs."""
    folder = Path(tempfile.mkdtemp(prefix="phi-trial-"))
    folder.chmod(0o755)
    bed = Testbed(folder, count)
    with contextlib.ExitStack() as cleanup:
        run("ip", "netns", "add", bed.hub)
        cleanup.callback(run, "ip", "netns", "delete", bed.hub)
        run("ip", "-n", bed.hub, "link", "add", "name", "bridge", "up", "type", "bridge")
        for host in bed.hosts:
            run("ip", "netns", "add", host.namespace)
            cleanup.callback(host.end)
            bed.connect(host)
        yield bed
    shutil.rmtree(folder)


@contextlib.contextmanager
def testbed(
    program: Path, count: int, env: dict[str, str] | None = None, labels: Labels | None = None
) -> Iterator[Testbed]:
    """Yields hosts whose agents have met. Each agent gets the variables `env`."""
    with network(count) as bed:
        (bed.folder / "phi").symlink_to(program.resolve())
        bed.hosts[0].new_key(program)
        for number, host in enumerate(bed.hosts, 1):
            host.env.update(env or {})
            host.labels += [it for it, numbers in (labels or {}).items() if number in numbers]
            host.start_agent()
        until(lambda: all(host.present() == count for host in bed.hosts), "the agents meet")
        yield bed
