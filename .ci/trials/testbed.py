"""Hosts in network namespaces of their own, each with an agent, on one bridge."""

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

RECIPES = Path(__file__).resolve().parents[2] / "phi-agent/recipes"

# For each figure: its value, and the most that meets its goal.
Figures = dict[str, tuple[float, float]]


def until(holds: Callable[[], object], what: str, limit_s: float = 60, step_s: float = 0.1) -> None:
    end = time.monotonic() + limit_s
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"not within {limit_s} s: {what}")
        time.sleep(step_s)


def run(*words: str, text: str = "") -> str:
    return subprocess.run(words, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


class Host:
    def __init__(self, bed: Path, number: int) -> None:
        self.name, self.ip = f"n{number}", f"10.77.0.{number}"
        self.mac = f"02:70:68:69:00:{number:02x}"
        self.folder, self.namespace = bed / self.name, f"{bed.name}-{self.name}"
        self.folder.mkdir()
        self.env = {
            "PATH": f"{bed}:{os.environ['PATH']}",
            "PHI_CONFIG": "/dev/null",
            "PHI_KEYS": f"{bed}/keys",
            "PHI_SOCKET": f"{self.folder}/sock",
        }

    def start(self, log: str, command: str) -> subprocess.Popen[bytes]:
        """Starts a shell command on this host, with its output in the file `log`."""
        words = ["ip", "netns", "exec", self.namespace, "sh", "-c", f"exec {command}"]
        with (self.folder / log).open("a") as out:
            return subprocess.Popen(words, stdout=out, stderr=out, env=self.env, cwd=self.folder)

    def start_agent(self) -> None:
        flags = f"--name {self.name} --bind {self.ip} --seed 10.77.0.1 --seed 10.77.0.2"
        self.agent = self.start("phi.log", f"phi run {flags} --state-dir {self.folder}/state")

    def stop_agent(self, how: signal.Signals) -> None:
        self.agent.send_signal(how)
        self.agent.wait()

    def tell(self, name: str, text: str) -> str:
        """Returns the answer of a Unix socket in this host's folder, or nothing."""
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as stream:
            stream.settimeout(30)
            stream.connect(str(self.folder / name))
            stream.sendall(text.encode())
            return stream.makefile(newline="").read()
        return ""

    def ask(self, request: str, body: str = "") -> Any:
        text = f"{request} HTTP/1.0\r\ncontent-length: {len(body)}\r\n\r\n{body}"
        return json.loads(self.tell("sock", text).partition("\r\n\r\n")[2] or "{}")

    def verdict(self, who: str) -> str:
        return str(self.ask(f"GET /v1/verdict?who={who}").get("state"))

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

    def cut_off(self, host: Host) -> None:
        self.drop(f'iifname "{host.name}"', f'oifname "{host.name}"')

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
def testbed(program: Path, count: int) -> Iterator[Testbed]:
    """Yields hosts whose agents have met."""
    with network(count) as bed:
        (bed.folder / "phi").symlink_to(program.resolve())
        bed.hosts[0].start("phi.log", "phi key new").wait()
        for host in bed.hosts:
            host.start_agent()
        until(lambda: all(host.present() == count for host in bed.hosts), "the agents meet")
        yield bed
