"""Units under `phi beat` through a real shutdown and boot. Only one that should be back is missed."""

import json
import time
from pathlib import Path

from scheduled_jobs import UNITS, blocks
from systemd_hosts import SystemdHost, site
from testbed import Figures

AWAY_ON_STOP_S = 60
LATE_S = 30
# The news reaches the other hosts sooner, even on a loaded machine.
NEWS_S = 15
ENABLED = "[Install]\nWantedBy=multi-user.target\n"
# It fails before `phi beat` runs, as for a missing mount, once the file exists.
BREAKS = "ExecStartPre=test ! -e /var/broken\n"
DAWDLES = f"ExecStartPre=sh -c 'test ! -e /var/broken || sleep {LATE_S}'\n"
# Each of these settings mounts a new /proc, which has the kernel's boot id and not the container's.
CONTAINERS_PROC = "[Service]\nProtectProc=default\nProtectKernelTunables=no\nProtectControlGroups=no\n"
# The program ends without any signal to `phi beat`.
STOPS_ITSELF = "ExecStop=sh -c 'touch /tmp/stop; sleep 2'\n"
OWN_PATH = "Environment=PATH=/opt/venv/bin\n"
EXPECTED = {
    "execstop": "overdue",
    "socket": "overdue",
    "ondemand": "ended",
    "ownpath": "ended",
    "healthy": "alive",
    "late": "alive",
    "broken": "overdue",
    "check": "overdue",
    "disabled": "ended",
    "timer": "ended",
    "terminal": "ended",
}


def install(host: SystemdHost) -> None:
    """Starts each service of `EXPECTED`. The units are that of the guide, with one more line."""
    host.write("/usr/local/bin/worker", "#!/bin/sh\nexec /bin/sleep 9999\n")
    host.run("chmod +x /usr/local/bin/worker; useradd --system worker")
    (printed,) = blocks("A process")
    extras = {"healthy": "", "late": DAWDLES, "broken": BREAKS, "check": BREAKS, "disabled": ""}
    extras |= {"execstop": BREAKS + STOPS_ITSELF, "socket": BREAKS, "ownpath": OWN_PATH}
    for name, extra in (extras | {"timer": "", "ondemand": ""}).items():
        unit = printed.replace("phi beat worker", f"phi beat {name}") + extra + ENABLED
        if name == "check":
            unit = unit.replace("-- /usr/local/bin/worker", "--while true")
        if name == "execstop":
            unit = unit.replace("/usr/local/bin/worker", "sh -c 'until [ -e /tmp/stop ]; do sleep 0.1; done'")
        host.write(f"{UNITS}/{name}.service", unit)
    host.write(f"{UNITS}/timer.timer", "[Timer]\nOnActiveSec=1s\nAccuracySec=1s\n")
    for name in ("socket", "ondemand"):
        host.write(f"{UNITS}/{name}.socket", f"[Socket]\nListenStream=/run/{name}.sock\n")
        host.run(f"systemctl start {name}.socket")
    host.run(f"systemctl enable --now {' '.join(extras)}; systemctl start timer.timer ondemand")
    command = "echo $$ >/run/terminal; exec env --default-signal phi beat terminal -- sleep 9999"
    host.run(f"setsid -f sh -c '{command}' >/dev/null 2>&1")
    for name in EXPECTED:
        host.run(f"phi wait {host.name}/{name} up --timeout {NEWS_S}s")


def units_after_reboot(program: Path) -> Figures:
    """Each figure counts a wrong answer of another host."""
    with site(program, ["db1", "db2", "app1"], packages=["cron"]) as hosts:
        host, reader = hosts["app1"], hosts["db1"]

        def services() -> dict[str, tuple[str, bool]]:
            listed = json.loads(reader.attempt("phi services --json").stdout)["services"]
            return {entry["service"]: (entry["reason"], entry["failed"]) for entry in listed}

        host.run(f"echo 'away-on-stop = \"{AWAY_ON_STOP_S}s\"' >>/etc/phi/phi.toml")
        host.write(f"{UNITS}/phi.service.d/boot-id.conf", CONTAINERS_PROC)
        host.run("systemctl daemon-reload; systemctl restart phi")
        install(host)
        host.run("kill -INT -- -$(cat /run/terminal)")  # Ctrl-C reaches the whole group.
        host.run("systemctl disable --now disabled ownpath; touch /var/broken")
        host.reboot(off_s=1)
        time.sleep(LATE_S - NEWS_S)
        is_early = not reader.succeeds("phi")
        time.sleep(AWAY_ON_STOP_S)
        found = services()
        report = reader.attempt("phi").stdout
        print(report, flush=True)
        host.run("rm -f /var/broken /tmp/stop; systemctl start broken check execstop socket")
        reader.until("phi")
    figures: Figures = {
        name: (found.get(name) != (reason, False), 0) for name, reason in EXPECTED.items()
    }
    return figures | {"early": (is_early, 0), "unexplained": ("since the boot" not in report, 0)}
