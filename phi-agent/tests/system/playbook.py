"""Runs the Ansible playbook of the guide to fleets over SSH, on hosts with real systemd."""

import json
import re
import subprocess
from pathlib import Path

from debian_package import CRATE, build_package
from systemd_hosts import Site, bare_site
from testbed import Figures

NAMES = ["db1", "db2", "db3"]
PACKAGES = ["ansible-core", "openssh-client", "openssh-server", "python3-apt"]
SETTINGS = 'cluster = "production"\nseeds = ["db1", "db2"]\n'
LABELS = 'labels = { zone = "a" }\n'
# Ansible starts a Python process for each task, which is slow on a loaded machine.
RUN_TIMEOUT_S = 900


def prepare(hosts: Site) -> None:
    """Lets db1 log in to all hosts, and gives it the files that the guide names."""
    [playbook] = re.findall(r"(?s)```yaml\n(.*?)```", (CRATE / "docs/guides/fleet.md").read_text())
    control = hosts["db1"]
    control.write("/root/site.yml", playbook)
    control.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\n")
    control.run("ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519")
    for host in hosts.hosts:
        host.write("/root/.ssh/authorized_keys", control.run("cat /root/.ssh/id_ed25519.pub"))
        host.until("systemctl is-active ssh")
    control.run("cd; dpkg-deb --extract /shared/phi.deb package")
    control.run("cd; package/usr/bin/phi key new --keys keys.d; rm -r package")


def play(hosts: Site, settings: str) -> subprocess.CompletedProcess[str]:
    hosts["db1"].write("/root/phi.toml", settings)
    command = f"cd; cp /shared/phi.deb .; ansible-playbook -i {','.join(NAMES)} site.yml"
    return hosts["db1"].attempt(command, RUN_TIMEOUT_S)


def roll_out(hosts: Site, settings: str) -> None:
    result = play(hosts, settings)
    assert result.returncode == 0, result.stdout
    for host in hosts.hosts:
        host.until("phi | grep 'All is well: 3 up'")


def restarted_by_mistake(hosts: Site, settings: str, task: str) -> list[str]:
    """Returns the hosts whose agents a run restarts. That run must fail at `task`."""

    def pids() -> list[str]:
        return [host.run("systemctl show --property=MainPID phi") for host in hosts.hosts]

    before = pids()
    result = play(hosts, settings)
    last_task = result.stdout.rpartition("TASK [")[2]
    assert result.returncode != 0, result.stdout
    assert last_task.startswith(task), result.stdout
    return [name for name, old, new in zip(NAMES, before, pids(), strict=True) if old != new]


def ansible_playbook(program: Path) -> Figures:
    """Installs a cluster, upgrades it with changed settings, and makes three mistakes."""
    with bare_site(program, NAMES, PACKAGES) as hosts:
        db1, db3 = hosts["db1"], hosts["db3"]
        prepare(hosts)
        roll_out(hosts, SETTINGS)

        typo = restarted_by_mistake(hosts, SETTINGS + "intervall = '1s'\n", "Copy the settings")
        db1.write("/etc/phi/services.d/web.toml", "", mode=0o600)
        unreadable = restarted_by_mistake(hosts, SETTINGS + LABELS, "Check that")
        db1.run("rm /etc/phi/services.d/web.toml")

        build_package(program, "1", hosts.shared / "phi.deb")
        roll_out(hosts, SETTINGS + LABELS)
        members = json.loads(db3.run("phi members --json"))["members"]
        versions = [host.run("dpkg-query -f '${Version}' -W phi") for host in hosts.hosts]
        verdicts = [host.run("journalctl -u phi").count("Member is down") for host in hosts.hosts]

        # These settings are valid, but the other agents refuse a different cluster.
        split = restarted_by_mistake(hosts, SETTINGS.replace("production", "prod"), "Wait until")
    return {
        "restarts_after_typo": (len(typo), 0),
        "restarts_with_unreadable_file": (len(unreadable), 0),
        "old_settings": (sum(member["labels"] != {"zone": "a"} for member in members), 0),
        "old_packages": (sum(version != "1" for version in versions), 0),
        "verdicts": (sum(verdicts), 0),
        "restarts_after_split": (len(split), 1),
    }
