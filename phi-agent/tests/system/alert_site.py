"""Hosts that run the files of the Alertmanager recipe, and one more host that gets the messages."""

import contextlib
import email
import email.policy
import json
import platform
import re
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from testbed import RECIPES, Host, Testbed, happens, network, run, until

RECIPE = RECIPES / "alertmanager"
SERVICES = {"web": 8001, "pg": 8002, "cache": 8003}
# Longer than an alert lasts without renewal, with the turns of all Alertmanagers.
EXPIRY_S = 130
# Longer than a problem takes to become a message.
QUIET_S = 65


@dataclass
class Message:
    at: float
    # Such as "firing PhiMemberDown n1".
    heading: str
    text: str


class Machine:
    """A host with an agent, three servers, a sender and an Alertmanager."""

    def __init__(self, host: Host, peers: list[Host], program: Path) -> None:
        self.host, self.peers, self.program = host, peers, program
        self.servers: dict[str, subprocess.Popen[bytes]] = {}
        settings = host.folder / "phi.toml"
        tables = [f"[services.{name}]\nport = {port}\n" for name, port in SERVICES.items()]
        settings.write_text("".join(tables))
        host.env["PHI_CONFIG"] = str(settings)
        # How far the clock of the sender and of the Alertmanager is ahead.
        self.clock_ahead_s = 0
        # Docker's bridge has this address on all hosts. Left to itself, Alertmanager would take it:
        # here for its route, and on a rented server as the only private address.
        bridge = "link add docker0 up type bridge\naddress add 172.17.0.1/16 dev docker0\n"
        bridge += "route add default dev docker0\n"
        run("ip", "-n", host.namespace, "-batch", "-", text=bridge)

    def filled_in(self, file: str, pattern: str) -> str:
        """Returns a command line of the recipe with the real hosts, and without spare ones."""
        line: str = re.findall(pattern, (RECIPE / file).read_text())[0]
        for number, peer in enumerate(self.peers, 1):
            line = line.replace(f"host{number}", peer.ip)
        return re.sub(r"\S*host\d\S*", "", line).replace("THIS_IP", self.host.ip)

    def with_clock(self, command: str) -> str:
        if not self.clock_ahead_s:
            return command
        library = "LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1'"
        return f"env {library} FAKETIME={self.clock_ahead_s:+} {command}"

    def start_agent(self) -> None:
        flags = [f"--seed={peer.ip}" for peer in self.peers[:2]]
        flags += [f"--label={label}" for label in self.host.labels]
        with (self.host.folder / "phi.log").open("a") as log:
            self.host.launch(self.program, *flags, log=log)

    def start_sender(self) -> None:
        line = self.filled_in("phi-alerts.service", "ExecStart=/usr/share/phi/alertmanager/(.*)")
        self.sender = self.host.start("sender.log", self.with_clock(f"{RECIPE}/{line}"))

    def start_alertmanager(self) -> None:
        flags = self.filled_in("prometheus-alertmanager", 'ARGS="(.*)"')
        flags += " --config.file=../alertmanager.yml --storage.path=alertmanager"
        # Go reads the clock without the C library, so libfaketime needs an emulator in between.
        emulator = f"qemu-{platform.machine()} " if self.clock_ahead_s else ""
        command = self.with_clock(f"{emulator}/usr/bin/prometheus-alertmanager {flags}")
        self.alertmanager = self.host.start("alertmanager.log", command)

    def amtool(self, words: str) -> str:
        function = 'amtool() { command amtool --alertmanager.url http://127.0.0.1:9093 "$@"; }'
        return self.host.output(f"{function}; amtool {words}")

    def shut_down(self) -> None:
        """Stops all processes in good order, so that Alertmanager saves what it has sent."""
        self.host.signal_all(signal.SIGTERM)
        until(lambda: not self.host.pids(), f"{self.host.name} has shut down")

    def start_server(self, name: str) -> None:
        self.servers[name] = self.host.listen(self.host.ip, SERVICES[name])

    def start_servers(self) -> None:
        for name in SERVICES:
            self.start_server(name)

    def start_monitoring(self) -> None:
        self.start_agent()
        if self.host in self.peers:
            self.start_sender()
            self.start_alertmanager()

    def boot(self, servers_after_s: float = 0) -> None:
        self.start_monitoring()
        time.sleep(servers_after_s)
        self.start_servers()

    def restart_agent(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.host.stop(how)
        time.sleep(4)
        self.start_agent()
        time.sleep(6)

    def phi(self, words: str) -> None:
        assert self.host.start("commands.log", f"{self.program} {words}").wait() == 0, words


class Site:
    def __init__(self, bed: Testbed, program: Path, senders: int) -> None:
        *hosts, self.receiver = bed.hosts
        self.bed = bed
        self.machines = [Machine(host, hosts[:senders], program) for host in hosts]
        self.messages_read = 0
        # How often the messages were not the expected ones.
        self.wrong = 0
        config = (RECIPE / "alertmanager.yml").read_text()
        for placeholder, value in {
            "mail.example.org:587": f"{self.receiver.ip}:25",
            "require_tls: true": "require_tls: false",
            "https://hooks.example.org": f"http://{self.receiver.ip}:8000",
        }.items():
            assert placeholder in config, placeholder
            config = config.replace(placeholder, value)
        (bed.folder / "alertmanager.yml").write_text(config)

    def start_receivers(self) -> None:
        webhook = Path(__file__).resolve().with_name("webhook.py")
        self.receiver.start("messages", f"/usr/bin/python3 {webhook} 2>webhook.log")
        smtp = "aiosmtpd -n -l 0.0.0.0:25 -c aiosmtpd.handlers.Mailbox mail"
        self.receiver.start("smtp.log", f"/usr/bin/python3 -m {smtp}")
        for port in (25, 8000):
            self.receiver.until_listening("0.0.0.0", port)

    def received(self, path: str) -> list[Any]:
        *lines, _incomplete = (self.receiver.folder / "messages").read_text().split("\n")
        return [body for body in map(json.loads, lines) if body["path"] == path]

    def slack(self) -> list[Any]:
        """Returns the attachment of each message to Slack, the oldest first."""
        return [body["attachments"][0] for body in self.received("/slack")]

    def unread(self) -> list[Message]:
        messages = []
        for body in self.received("/phi")[self.messages_read :]:
            labels = body["commonLabels"]
            about = labels.get("member") or labels.get("subject")
            heading = f"{body['status']} {labels['alertname']} {about}"
            text = "\n".join(alert["annotations"]["description"] for alert in body["alerts"])
            messages.append(Message(body["at"], heading, text))
        return messages

    def expect(
        self, *headings: str, quiet_s: float = 30, may_repeat: bool = False
    ) -> list[Message]:
        """Waits for these messages, and for a while longer. No other one may have arrived."""
        happens(lambda: {new.heading for new in self.unread()} >= set(headings), 3 * EXPIRY_S)
        time.sleep(quiet_s)
        messages = self.unread()
        self.messages_read += len(messages)
        got = [message.heading for message in messages]
        if sorted(set(got) if may_repeat else got) != sorted(headings):
            print(f"expected {headings}, got {messages}", flush=True)
            self.wrong += 1
        return messages

    def mails(self) -> list[str]:
        """Returns the subject and the text of each mail, the oldest first."""
        texts = []
        for file in sorted((self.receiver.folder / "mail/new").iterdir()):
            mail = email.message_from_bytes(file.read_bytes(), policy=email.policy.default)
            (part,) = mail.iter_parts()
            assert part.get_content_type() == "text/plain"
            texts.append(f"{mail['Subject']}\n\n{part.get_content()}")
        return texts


@contextlib.contextmanager
def alert_site(program: Path, count: int = 3, senders: int = 3) -> Iterator[Site]:
    """Yields a calm site. The first hosts send alerts, and all after the third are in one rack."""
    with network(count + 1) as bed:
        site = Site(bed, program.resolve(), senders)
        bed.hosts[0].new_key(program)
        site.start_receivers()
        for number, machine in enumerate(site.machines):
            machine.host.labels = [f"rack=r{min(number, 3)}"]
            # A server that starts slowly would fail its checks, which counts towards flapping.
            machine.start_servers()
            machine.start_monitoring()
        until(lambda: all(host.present() == count for host in bed.hosts[:-1]), "the agents meet")
        site.expect(quiet_s=20)
        yield site
        for machine in site.machines[:senders]:
            assert "Traceback" not in (machine.host.folder / "sender.log").read_text()
