"""A primary and its standby, set up by the guide to failover, with clients and alerts on a third host."""

import contextlib
import json
import re
import textwrap
import time
from collections.abc import Iterator
from pathlib import Path

from debian_package import CRATE
from power_switch import FENCE, PowerSwitch, power_switch
from systemd_hosts import DEBIAN_12, Site, SystemdHost, site
from testbed import until

HERE = Path(__file__).resolve().parent
PACKAGES = ("postgresql", "prometheus-alertmanager", "python3-psycopg2", "locales")
# Until then, the agents have not checked each other's hosts and ports.
LEARN_S = 12

SERVER_SETTINGS = """
listen_addresses = '*'
max_connections = 20
shared_buffers = 16MB
log_min_messages = log
"""


def blocks(guide: str, heading: str, crate: Path = CRATE) -> list[str]:
    """Returns the command blocks of a section."""
    text = (crate / "docs/guides" / guide).read_text().split(f"# {heading}\n")[1].split("\n## ")[0]
    return [textwrap.dedent(block) for block in re.findall(r"(?s)```sh\n(.*?) *```", text)]


def sql(host: SystemdHost, statement: str) -> str:
    return host.run(f'runuser -u postgres -- psql -XwAtc "{statement}"').strip()


def start_daemon(host: SystemdHost, name: str, script: str, arguments: str = "") -> None:
    """Runs a script of this directory, also after each boot. It prints to /shared/NAME."""
    host.write(f"/usr/local/lib/{script}", (HERE / script).read_text())
    host.write(
        f"/etc/systemd/system/{name}.service",
        f"[Service]\nExecStart=python3 /usr/local/lib/{script} {arguments}\n"
        f"StandardOutput=append:/shared/{name}\n[Install]\nWantedBy=multi-user.target\n",
    )
    host.run(f"systemctl enable --now {name}")


class Pair:
    """`primary` and `standby` are the roles of the last set-up. A failover does not change them."""

    def __init__(self, hosts: Site, switch: PowerSwitch) -> None:
        self.hosts = hosts
        self.switch = switch
        self.primary = hosts["db1"]
        self.standby = hosts["db2"]
        self.app = hosts["app1"]
        self.version = self.app.run("ls /usr/lib/postgresql").strip()
        self.unit = f"postgresql@{self.version}-main"
        self.data = f"/var/lib/postgresql/{self.version}/main"
        self.settings = f"/etc/postgresql/{self.version}/main"

    def printed(self, heading: str) -> list[str]:
        """Returns the commands of the guide, with the names of the hosts that have the roles now."""
        names = {"db1": self.primary.name, "db2": self.standby.name}
        commands = blocks("fail-over.md", heading)
        return [re.sub("db[12]", lambda name: names[name[0]], block) for block in commands]

    def replicate(self) -> None:
        """Sets up what the guide expects to find."""
        self.app.run("systemctl disable --now postgresql")
        for host in (self.primary, self.standby):
            host.run(f"systemctl disable --now prometheus-alertmanager; systemctl stop {self.unit}")
            host.write(f"{self.settings}/conf.d/trial.conf", SERVER_SETTINGS)
            rules = ["host postgres app samenet trust", "host replication replicator samenet trust"]
            for rule in rules:
                host.run(f"echo {rule} >>{self.settings}/pg_hba.conf")
        self.primary.run(f"systemctl start {self.unit}")
        sql(self.primary, "create role replicator login replication; create role app login")
        sql(self.primary, "create table rows (id text); grant insert on rows to app")
        copy = f"pg_basebackup -h db1 -U replicator -D {self.data} --write-recovery-conf --checkpoint=fast"
        self.standby.run(f"rm -r {self.data}; runuser -u postgres -- {copy}; systemctl start {self.unit}")
        # A client on the database's own host keeps writing behind a partition.
        for host, servers in ((self.primary, "db1"), (self.standby, "db2"), (self.app, "db1 db2")):
            start_daemon(host, "rows", "failover_writer.py", servers)

    def send_alerts(self) -> None:
        """Follows the guide to alerts on one host, with only a webhook."""
        install, start = blocks("alerts.md", "Get alerts")
        start_daemon(self.app, "messages", "webhook.py")
        self.app.run(install)
        self.app.run(f"""
            sed -Ei 's/ [^ ]*host[23]:[0-9]+//g; s/host1/localhost/; s/THIS_IP/{self.app.ip}/' \\
              /etc/default/prometheus-alertmanager /etc/systemd/system/phi-alerts.service
            sed -i '/email_configs/,/webhook_configs/ {{ /webhook_configs/!d }}
              s|https://hooks.example.org|http://localhost:8000|' /etc/prometheus/alertmanager.yml""")
        self.app.run(start)

    def arm(self, steps: list[str]) -> None:
        """Runs steps 1 to 5 of a guide's set-up."""
        settings, on_primary, on_standby, check = steps[:4]
        self.standby.write("/usr/local/bin/fence", FENCE, 0o755)
        for host in (self.primary, self.standby):
            host.run(settings)
        self.primary.run(on_primary)
        self.standby.run(on_standby)
        for host in (self.primary, self.standby):
            assert host.run(check).endswith("armed\n")

    def set_up(self) -> None:
        self.arm(self.printed("Set it up"))
        self.make_synchronous()
        time.sleep(LEARN_S)

    def make_synchronous(self) -> None:
        *_, check, synchronous = self.printed("Set it up")
        self.primary.run(check)
        self.primary.run(synchronous)
        until(self.is_synchronous, "replication is synchronous", 30, 0.5)

    def make_asynchronous(self) -> None:
        (asynchronous,) = self.printed("Write without the standby")
        self.primary.run(asynchronous)
        until(lambda: not self.is_synchronous(), "replication is asynchronous", 30, 0.5)

    def is_synchronous(self) -> bool:
        return "sync" in sql(self.primary, "select sync_state from pg_stat_replication").split()

    def start_postgres(self) -> None:
        self.primary.run(f"systemctl start --no-block {self.unit}")

    def kill_postgres(self) -> None:
        self.primary.run(f"systemctl kill --signal=KILL {self.unit}")

    def add_rule(self, rule: str) -> None:
        """Puts a line at the top of the primary's pg_hba.conf."""
        self.primary.run(f"sed -i '1i {rule}' {self.settings}/pg_hba.conf; systemctl reload {self.unit}")

    def remove_rule(self) -> None:
        self.primary.run(f"sed -i 1d {self.settings}/pg_hba.conf")
        self.primary.run(f"! systemctl is-active {self.unit} || systemctl reload {self.unit}")

    def break_replication(self) -> None:
        """Locks the standby out, until `remove_rule`. Other replicas go on."""
        self.add_rule(f"host replication all {self.standby.ip}/32 reject")
        self.standby.run("pkill -f '^postgres: .* walreceiver'")

    def fail_over_by_hand(self) -> None:
        for commands in self.printed("Fail over by hand"):
            self.standby.run(commands)

    def until_armed(self) -> None:
        *_, check, _ = self.printed("Set it up")
        self.standby.until(check)
        until(self.is_replicating, "the standby streams", 120, 1)
        time.sleep(LEARN_S)

    def until_guard_waits(self) -> None:
        self.primary.until(f"systemctl show -P SubState {self.unit} | grep -x start-pre")

    def is_replicating(self) -> bool:
        return sql(self.standby, "select status from pg_stat_wal_receiver") == "streaming"

    def go_back(self) -> None:
        """Makes the old primary the standby of the new one, and exchanges the roles."""
        rebuild, retire = self.printed("After a failover")
        if not self.primary.is_on():
            self.primary.power_on()
        self.until_guard_waits()
        self.primary.run(rebuild)
        self.standby.run(retire)
        self.primary, self.standby = self.standby, self.primary
        self.set_up()

    def forget_alerts(self) -> None:
        """Alertmanager keeps an alert for a while after its end, and would merge the next outage into it."""
        self.app.until("phi && test ! -e /var/lib/phi-alerts/phi-alerts.json")
        self.app.run("""
            systemctl stop prometheus-alertmanager
            rm /var/lib/prometheus/alertmanager/nflog
            systemctl start prometheus-alertmanager""")

    def alerts_since(self, since: float) -> list[str]:
        """Returns the text of each firing alert that began after `since`, and was delivered."""
        began = time.time() - (time.monotonic() - since)
        earliest = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(began))
        lines = (self.hosts.shared / "messages").read_text().splitlines()
        return [
            f"{alert['annotations']['summary']}: {alert['annotations']['description']}"
            for message in map(json.loads, filter(lambda line: line.startswith("{"), lines))
            for alert in message["alerts"]
            if alert["status"] == "firing" and alert["startsAt"] >= earliest
        ]


@contextlib.contextmanager
def replicating_pair(program: Path, release: str = DEBIAN_12, crate: Path = CRATE) -> Iterator[Pair]:
    """Yields what the guide expects to find."""
    names = ["db1", "db2", "app1"]
    with site(program, names, PACKAGES, release, crate) as hosts, power_switch(hosts) as switch:
        pair = Pair(hosts, switch)
        pair.replicate()
        pair.send_alerts()
        try:
            yield pair
        except TimeoutError as error:
            # Load does not explain minutes. A second try of the trial could hide a wrong failover.
            raise AssertionError(str(error)) from error


@contextlib.contextmanager
def armed_pair(program: Path, release: str = DEBIAN_12) -> Iterator[Pair]:
    """Yields a pair after the whole set-up, so replication is synchronous."""
    with replicating_pair(program, release) as pair:
        pair.set_up()
        yield pair
