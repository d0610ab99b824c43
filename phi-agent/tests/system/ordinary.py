"""Follows the guides to hosts, keys and upgrades with real agents, and counts the alarms.

Three things watch throughout: the exit code of `phi` on each host, a waiting failover, and
Prometheus with the shipped rules. At the end the database dies, and all three must notice.
"""

import json
import os
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

from testbed import SERVER, Figures, Host, Testbed, network, run, until

ROOT = Path(__file__).resolve().parents[3]
# Longer than `PhiAgentMissing` waits, and than the default of `away-on-stop`.
ABSENCE_S = 330
DATABASE = "[services.pg]\nport = 5432\n"
PROMETHEUS = f"""global: {{ scrape_interval: 2s, evaluation_interval: 2s }}
rule_files: ["{ROOT}/phi-agent/packaging/prometheus/phi.rules.yml"]
scrape_configs:
  - job_name: phi
    http_sd_configs:
      - url: http://10.77.0.1:16181/v1/targets
      - url: http://10.77.0.3:16181/v1/targets
"""


class Machine:
    """A host with its own program, settings file and key folder."""

    def __init__(self, host: Host, program: Path, seeds: list[str]) -> None:
        self.host, self.program, self.name, self.seeds = host, program, host.name, seeds
        self.services = ""
        self.keys = host.folder / "keys"
        self.keys.mkdir(mode=0o700)
        host.env["PHI_CONFIG"] = str(host.folder / "phi.toml")
        host.env["PHI_KEYS"] = str(self.keys)
        # Held while `phi` runs for the watch, so that no stop of the agent falls into that run.
        self.lock = threading.Lock()
        self.is_in_service = False

    def phi(self, words: str) -> subprocess.CompletedProcess[str]:
        command = [*self.host.prefix, str(self.program), *words.split()]
        return subprocess.run(
            command, env=self.host.env, capture_output=True, text=True, check=False
        )

    def order(self, words: str) -> str:
        done = self.phi(words)
        assert done.returncode == 0, f"phi {words} on {self.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def write_settings(self) -> None:
        (self.host.folder / "phi.toml").write_text(
            f'name = "{self.name}"\nseeds = {json.dumps(self.seeds)}\n'
            f'state-dir = "{self.host.folder}/state"\nmetrics = "0.0.0.0:16181"\n{self.services}'
        )

    def start(self) -> None:
        self.write_settings()
        self.host.process = self.host.start("phi.log", f"{self.program} run")

    def put_in_service(self) -> None:
        until(lambda: self.phi("").returncode == 0, f"all is well on {self.name}", step_s=0.3)
        self.is_in_service = True

    def stop(self, command: str = "") -> None:
        """Stops the agent with a command, or else as systemd does."""
        with self.lock:
            self.is_in_service = False
        if command:
            self.order(command)
        else:
            self.host.process.send_signal(signal.SIGTERM)
        self.host.process.wait(30)

    def restart(self) -> None:
        self.stop()
        self.start()
        self.put_in_service()

    def reload(self) -> None:
        self.write_settings()
        self.host.process.send_signal(signal.SIGHUP)

    def serve(self, port: int, wrapper: str = "") -> subprocess.Popen[bytes]:
        return self.host.start("server.log", f"{wrapper} perl -MIO::Socket -e '{SERVER}' {port}")


class Day:
    """Four hosts, of which the first two are seeds. A fifth joins, and a sixth runs Prometheus."""

    def __init__(self, bed: Testbed, program: Path, first_program: Path) -> None:
        self.bed, self.program, self.monitor = bed, program, bed.hosts[5]
        seeds = [host.ip for host in bed.hosts[:2]]
        self.machines = [Machine(host, first_program, seeds) for host in bed.hosts[:5]]
        self.primary, self.seed, self.web, self.standby, self.newcomer = self.machines
        self.complaints: list[str] = []
        self.questions = 0
        self.is_over = threading.Event()

    def running(self) -> list[Machine]:
        return [it for it in self.machines if it.is_in_service]

    def set_up(self) -> None:
        self.old_key = Path(self.primary.order("key new").strip())
        self.primary.services = DATABASE
        self.database = self.primary.serve(5432)
        for machine in self.machines[1:4]:
            shutil.copy(self.old_key, machine.keys)
        for machine in self.machines[:4]:
            machine.start()
        self.web.serve(8080, f"{self.web.program} beat web --port 8080 --")
        until(lambda: self.standby.host.present() == 4, "the agents meet")
        for machine in self.machines[:4]:
            machine.put_in_service()
        self.standby.order("wait n1/pg up --timeout 30s")
        self.standby.order("wait n3/web up --timeout 30s")
        wait = f"{self.standby.program} wait n1/pg failed --for 12s"
        self.failover = self.standby.host.start("failover.log", wait)
        (self.monitor.folder / "prometheus.yml").write_text(PROMETHEUS)
        flags = "--config.file=prometheus.yml --storage.tsdb.path=data"
        self.monitor.start("prometheus.log", f"prometheus {flags}")
        until(lambda: len(self.query('up{job="phi"} == 1')) == 4, "Prometheus scrapes all", 180, 1)

    def query(self, text: str) -> list[dict[str, str]]:
        """Returns the labels of each series that Prometheus finds."""
        script = 'curl -s --data-urlencode "query=$0" http://127.0.0.1:9090/api/v1/query || true'
        answer = run(*self.monitor.prefix, "sh", "-c", script, text)
        series = json.loads(answer)["data"]["result"] if answer.startswith("{") else []
        return [it["metric"] for it in series]

    def alerts(self) -> list[dict[str, str]]:
        """Returns all alerts that have fired at any time."""
        return self.query('max_over_time(ALERTS{alertstate="firing"}[1h])')

    def watch(self) -> None:
        while not self.is_over.wait(0.5):
            for machine in self.machines:
                with machine.lock:
                    if machine.is_in_service:
                        self.check(machine)

    def check(self, machine: Machine) -> None:
        done = machine.phi("status --json")
        self.questions += 1
        problems = json.loads(done.stdout or "{}").get("problems", [])
        if done.returncode != 0:
            self.complaints.append(f"{machine.name}: {done.returncode} {problems} {done.stderr}")

    def upgrade(self, *machines: Machine) -> None:
        """Without an older program, this is a rolling restart."""
        for machine in machines:
            machine.stop()
            machine.program = self.program
            machine.start()
            machine.put_in_service()

    def reboot_during_a_key_change(self) -> None:
        self.primary.stop("leave --back-within 2h")
        back_at = time.monotonic() + ABSENCE_S
        self.database.kill()
        time.sleep(5)
        self.bed.power_off(self.primary.host)

        new_key = Path(self.web.order("key new").strip())
        for machine in self.running():
            self.give_key(new_key, machine)
        shutil.copy(self.old_key, self.newcomer.keys)
        shutil.copy(new_key, self.newcomer.keys)
        self.newcomer.program = self.program
        self.newcomer.start()
        self.newcomer.put_in_service()

        time.sleep(max(0, back_at - time.monotonic()))
        self.bed.drop()
        self.primary.start()
        self.primary.put_in_service()
        time.sleep(25)
        self.database = self.primary.serve(5432)
        self.standby.order("wait n1/pg up --timeout 30s")

        self.give_key(new_key, self.primary)
        for machine in self.running():
            self.await_only_new_key(machine)
        for machine in self.running():
            (machine.keys / self.old_key.name).unlink()
            machine.reload()
            time.sleep(10)

    @staticmethod
    def give_key(key: Path, machine: Machine) -> None:
        if key.parent != machine.keys:
            shutil.copy(key, machine.keys)
        machine.reload()
        time.sleep(10)

    @staticmethod
    def await_only_new_key(machine: Machine) -> None:
        def is_done() -> bool:
            keys = json.loads(machine.order("key --json"))["keys"]
            return all(it["seals"] or not it["used_by"] for it in keys)

        until(is_done, f"no member uses the old key on {machine.name}", step_s=1)

    def restart_the_database(self) -> None:
        self.primary.order("beat pg --back-within 30m")
        self.database.kill()
        time.sleep(15)
        self.database = self.primary.serve(5432)
        until(lambda: ":5432" in run(*self.primary.host.prefix, "ss", "-ltn"), "it listens")
        self.primary.order("beat pg --back-within 0s")

    def rename_the_primary(self) -> None:
        """The waiting failover must follow, or it misses the fault at the end."""
        self.primary.name = "db1"
        self.primary.restart()

    def retire_a_seed(self) -> None:
        for machine in self.running():
            machine.seeds = [self.primary.host.ip, self.web.host.ip]
            machine.reload()
        self.seed.stop("leave")
        self.bed.power_off(self.seed.host)
        time.sleep(10)
        self.web.order(f"forget {self.seed.name}")  # as happens by itself after three days
        for machine in self.running():
            machine.reload()
        time.sleep(20)

    def work(self) -> None:
        self.upgrade(self.primary, self.web)
        self.reboot_during_a_key_change()
        self.restart_the_database()
        self.retire_a_seed()
        self.upgrade(self.standby)
        self.rename_the_primary()
        time.sleep(20)

    def kill_the_database(self) -> float:
        """Returns the time until the failover runs, once the other two have noticed too."""
        since = time.monotonic()
        self.database.kill()
        assert self.failover.wait(60) == 0
        took = time.monotonic() - since
        assert {it.phi("").returncode for it in self.running()} == {4}
        until(lambda: any(it["alertname"] == "PhiServiceDown" for it in self.alerts()), "an alert")
        return took


def follow_the_guides(program: Path, first_program: Path) -> Figures:
    with network(6) as bed:
        day = Day(bed, program.resolve(), first_program.resolve())
        day.set_up()
        watch = threading.Thread(target=day.watch)
        watch.start()
        try:
            day.work()
            assert watch.is_alive() and day.questions > 0, "`phi` was not watched"
        finally:
            day.is_over.set()
            watch.join()
        alerts = day.alerts()
        for text in [*day.complaints[:10], *alerts]:
            print(text, flush=True)
        early = day.failover.poll() is not None
        return {
            "exit_codes_not_0": (len(day.complaints), 0),
            "alerts": (len(alerts), 0),
            "false_failovers": (early, 0),
            "failover_s": (day.kill_the_database(), 15 + 12),
        }


def ordinary_days(program: Path) -> Figures:
    return follow_the_guides(program, program)


def rolling_upgrade(program: Path) -> Figures:
    """Half of the hosts run the released program `PHI_OLD` during most of the work."""
    return follow_the_guides(program, Path(os.environ["PHI_OLD"]))


ORDINARY = (ordinary_days, rolling_upgrade)
