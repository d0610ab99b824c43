"""Hosts that run the files of the Alertmanager recipe, and one more host that gets the messages."""

import contextlib
import email
import email.policy
import json
import re
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from testbed import RECIPES, Host, Testbed, happens, network, until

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

    def filled_in(self, file: str, pattern: str) -> str:
        """Returns a command line of the recipe with the real hosts, and without spare ones."""
        line: str = re.findall(pattern, (RECIPE / file).read_text())[0]
        for number, peer in enumerate(self.peers, 1):
            line = line.replace(f"host{number}", peer.ip)
        return re.sub(r"\S*host\d\S*", "", line)

    def start_agent(self) -> None:
        flags = [f"--seed={peer.ip}" for peer in self.peers[:2]]
        flags += [f"--label={label}" for label in self.host.labels]
        with (self.host.folder / "phi.log").open("a") as log:
            self.host.launch(self.program, *flags, log=log)

    def start_sender(self) -> None:
        line = self.filled_in("phi-alerts.service", "ExecStart=/usr/share/phi/alertmanager/(.*)")
        self.sender = self.host.start("sender.log", f"{RECIPE}/{line}")

    def start_server(self, name: str) -> None:
        self.servers[name] = self.host.listen(self.host.ip, SERVICES[name])

    def boot(self, servers_after_s: float = 0) -> None:
        self.start_agent()
        if self.host in self.peers:
            self.start_sender()
            flags = self.filled_in("prometheus-alertmanager", 'ARGS="(.*)"')
            flags += " --config.file=../alertmanager.yml --storage.path=alertmanager"
            self.host.start("alertmanager.log", f"prometheus-alertmanager {flags}")
        time.sleep(servers_after_s)
        for name in SERVICES:
            self.start_server(name)

    def restart_agent(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.host.stop(how)
        time.sleep(4)
        self.start_agent()
        time.sleep(6)

    def phi(self, words: str) -> None:
        assert self.host.start("commands.log", f"{self.program} {words}").wait() == 0, words


class Site:
    def __init__(self, bed: Testbed, program: Path) -> None:
        *hosts, self.receiver = bed.hosts
        self.bed = bed
        self.machines = [Machine(host, hosts[:3], program) for host in hosts]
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

    def unread(self) -> list[Message]:
        *lines, _incomplete = (self.receiver.folder / "messages").read_text().split("\n")
        messages = []
        for body in map(json.loads, lines[self.messages_read :]):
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
def alert_site(program: Path, count: int = 3) -> Iterator[Site]:
    """Yields a calm site. The first three hosts send alerts, and all others are in one rack."""
    with network(count + 1) as bed:
        site = Site(bed, program.resolve())
        bed.hosts[0].new_key(program)
        site.start_receivers()
        for number, machine in enumerate(site.machines):
            machine.host.labels = [f"rack=r{min(number, 3)}"]
            machine.boot()
        until(lambda: all(host.present() == count for host in bed.hosts[:-1]), "the agents meet")
        site.expect(quiet_s=20)
        yield site
        for machine in site.machines[:3]:
            assert "Traceback" not in (machine.host.folder / "sender.log").read_text()
