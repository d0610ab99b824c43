"""Launches and asks real agents, for all scripts in this folder."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).resolve().parents[1] / "target"))
PROGRAMS = Path(os.environ.get("PROGRAMS", TARGET / "release"))
PROGRAM = Path(os.environ.get("PHI_CURRENT", PROGRAMS / "phi"))
ALARMS = {"suspect", "down", "cut-off", "not-heard", "link-not-heard", "link-not-hearing"}
UNDECODABLE = ("version", "kind", "body", "unknown-rumor")


def until(holds: Callable[[], object], what: str, limit_s: float = 60, step_s: float = 0.1) -> None:
    end = time.monotonic() + limit_s
    while not holds():
        if time.monotonic() > end:
            raise TimeoutError(f"not within {limit_s} s: {what}")
        time.sleep(step_s)


class Agent:
    """A member that is named after its folder. The keys are next to that folder, if there are any.

    The settings and keys of this host do not matter. `prefix` precedes the command of the agent.
    """

    def __init__(self, folder: Path, addr: str = "127.0.0.1:0", prefix: str = "") -> None:
        folder.mkdir()
        self.folder, self.name, self.addr, self.prefix = folder, folder.name, addr, prefix.split()
        self.env = {
            "PATH": f"{folder.parent}:{os.environ['PATH']}",
            "PHI_CONFIG": "/dev/null",
            "PHI_KEYS": f"{folder.parent}/keys",
            "PHI_SOCKET": f"{folder}/sock",
        }
        self._events: list[tuple[float, str, str]] = []
        self._bytes_read = 0

    def new_key(self, program: Path | str) -> None:
        subprocess.run([program, "key", "new"], env=self.env, check=True, stdout=subprocess.DEVNULL)

    def launch(self, program: Path | str, *flags: str, log: IO[str] | None = None) -> None:
        self.program = str(program)
        words = [*self.prefix, self.program, "run", "--name", self.name, "--bind", self.addr]
        words += ["--state-dir", f"{self.folder}/state", *flags]
        with (self.folder / "events").open("a") as events:
            self.process = subprocess.Popen(words, stdout=events, stderr=log, env=self.env)

    def join(self, program: Path | str, *flags: str) -> None:
        """Launches the agent with events, and waits until it answers. A restart keeps the port."""
        self.launch(program, "--events", "-", "--log", "error", "--exit-with-parent", *flags)

        def is_settled() -> bool:
            return bool(self.ask("GET /v1/self")) or self.process.poll() is not None

        until(is_settled, f"{self.name} answers", 30, 0.01)
        assert self.process.poll() is None, f"{self.name} ended"
        self.addr = self.ask("GET /v1/self")["addr"]

    def stop(self, how: signal.Signals = signal.SIGKILL) -> int:
        self.process.send_signal(how)
        return self.process.wait(30)

    def tell(self, name: str, text: str) -> str:
        """Returns the answer of a Unix socket in this agent's folder, or nothing."""
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as stream:
            stream.settimeout(30)
            stream.connect(str(self.folder / name))
            stream.sendall(text.encode())
            return stream.makefile(newline="").read()
        return ""

    def ask(self, request: str, body: str = "") -> Any:
        text = f"{request} HTTP/1.0\r\ncontent-length: {len(body)}\r\n\r\n{body}"
        return json.loads(self.tell("sock", text).partition("\r\n\r\n")[2] or "{}")

    def holds_majority(self) -> bool:
        return bool(self.ask("GET /v1/self")["majority"]["held"])

    def undecodable(self) -> int:
        """Returns how many datagrams and rumors this process did not understand."""
        metrics = self.tell("sock", "GET /metrics HTTP/1.0\r\n\r\n").splitlines()
        assert metrics, f"{self.name} shows no metrics"
        labels = [f'reason="{reason}"' for reason in UNDECODABLE]
        drops = [line for line in metrics if any(label in line for label in labels)]
        return sum(int(line.split()[-1]) for line in drops)

    def events(self) -> list[tuple[float, str, str]]:
        """Returns the time, the kind and the member of each event, also of earlier processes."""
        with (self.folder / "events").open("rb") as file:
            file.seek(self._bytes_read)
            lines = [line for line in file if line.endswith(b"\n")]
        self._bytes_read += sum(map(len, lines))
        for it in map(json.loads, lines):
            self._events.append((int(it["mono_ns"]) / 1e9, it["event"], it["name"]))
        return self._events

    def memory_kib(self, kind: str = "VmRSS") -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split(f"{kind}:")[1].split()[0])


@contextlib.contextmanager
def loopback(count: int) -> Iterator[list[Agent]]:
    """Yields n1 on 127.0.0.1, n2 on 127.0.0.2 and so on, not yet launched. Kills them at the end."""
    with tempfile.TemporaryDirectory() as folder:
        agents = [Agent(Path(folder, f"n{n}"), f"127.0.0.{n}:0") for n in range(1, count + 1)]
        try:
            yield agents
        finally:
            for agent in agents:
                if hasattr(agent, "process"):
                    agent.stop()
