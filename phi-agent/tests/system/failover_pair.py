"""A primary and its standby, set up by the guide to failover, with clients and alerts on a third host."""

import contextlib
import json
import re
import textwrap
import time
from collections.abc import Iterator
from pathlib import Path

from power_switch import FENCE, PowerSwitch, power_switch
from systemd_hosts import Site, SystemdHost, site
from testbed import RECIPES, until

HERE = Path(__file__).resolve().parent
GUIDES = RECIPES.parent / "docs/guides"
PACKAGES = ("postgresql", "prometheus-alertmanager", "python3-psycopg2")
DATA = "/var/lib/postgresql/15/main"
# Until then, the agents have not checked each other's hosts and ports.
LEARN_S = 12

SERVER_SETTINGS = """
listen_addresses = '*'
max_connections = 20
shared_buffers = 16MB
log_min_messages = log
"""


def blocks(guide: str, heading: str) -> list[str]:
    """Returns the command blocks of a section."""
    text = (GUIDES / guide).read_text().split(f"# {heading}\n")[1].split("\n## ")[0]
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

    def printed(self, heading: str) -> list[str]:
        """Returns the commands of the guide, with the names of the hosts that have the roles now."""
        names = {"db1": self.primary.name, "db2": self.standby.name}
        commands = blocks("fail-over.md", heading)
        return [re.sub("db[12]", lambda name: names[name[0]], block) for block in commands]

    def replicate(self) -> None:
        """Sets up what the guide expects to find."""
        self.app.run("systemctl disable --now postgresql")
        for host in (self.primary, self.standby):
            host.run("systemctl disable --now prometheus-alertmanager; systemctl stop postgresql@15-main")
            host.write("/etc/postgresql/15/main/conf.d/trial.conf", SERVER_SETTINGS)
            rules = ["host postgres app samenet trust", "host replication replicator samenet trust"]
            host.run("printf '%s\\n' '" + "' '".join(rules) + "' >>/etc/postgresql/15/main/pg_hba.conf")
        self.primary.run("systemctl start postgresql@15-main")
        sql(self.primary, "create role replicator login replication; create role app login")
        sql(self.primary, "create table rows (id text); grant insert on rows to app")
        copy = f"pg_basebackup -h db1 -U replicator -D {DATA} --write-recovery-conf --checkpoint=fast"
        self.standby.run(f"rm -r {DATA}; runuser -u postgres -- {copy}; systemctl start postgresql@15-main")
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

    def set_up(self) -> None:
        settings, on_primary, on_standby, check = self.printed("Set it up")
        self.standby.write("/usr/local/bin/fence", FENCE, 0o755)
        for host in (self.primary, self.standby):
            host.run(settings)
        self.primary.run(on_primary)
        self.standby.run(on_standby)
        for host in (self.primary, self.standby):
            assert host.run(check).endswith("armed\n")
        self.until_armed()

    def until_armed(self) -> None:
        self.standby.until(self.printed("Set it up")[-1])
        until(self.is_replicating, "the standby streams", 120, 1)
        time.sleep(LEARN_S)

    def until_guard_waits(self) -> None:
        self.primary.until("systemctl show -P SubState postgresql@15-main | grep -x start-pre")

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
def armed_pair(program: Path) -> Iterator[Pair]:
    with site(program, ["db1", "db2", "app1"], PACKAGES) as hosts, power_switch(hosts) as switch:
        pair = Pair(hosts, switch)
        pair.replicate()
        pair.send_alerts()
        pair.set_up()
        try:
            yield pair
        except TimeoutError as error:
            # Load does not explain minutes. A second try of the trial could hide a wrong failover.
            raise AssertionError(str(error)) from error
