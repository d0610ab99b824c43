"""Debian hosts with real systemd and phi's package, as containers on a network of their own.

    with site(program, ["db1", "db2", "app1"], packages=["cron"]) as hosts:
        hosts["db1"].run("systemctl restart phi")
        hosts["db1"].power_off()

Needs root, mmdebstrap, systemd-container and iproute2. Several sites can run at once. The
hosts share the kernel, with its clocks and its page cache. So a power cut loses no written data.
"""

import contextlib
import fcntl
import hashlib
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from debian_package import build_package
from testbed import run, until

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "phi-ci"
RELEASE = "bookworm"
BASE_PACKAGES = ("systemd-sysv", "dbus", "sudo", "iproute2", "procps", "python3")
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8"}
# The hierarchies in which systemd keeps its processes, with cgroups v2 and with the hybrid layout.
HIERARCHIES = [
    top
    for top in map(Path, ("/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"))
    if (top / "cgroup.procs").exists()
]
# Enough for a boot or a command on a loaded machine.
TIMEOUT_S = 180


def root_file_system(packages: Sequence[str]) -> Path:
    """Returns a Debian system with these packages. The first call takes a few minutes."""
    included = ",".join(sorted({*BASE_PACKAGES, *packages}))
    root = CACHE / f"root-{RELEASE}-{hashlib.sha256(included.encode()).hexdigest()[:12]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with root.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            # An interrupted build must not pass for a whole system.
            partial = Path(tempfile.mkdtemp(prefix="partial-", dir=CACHE))
            partial.chmod(0o755)
            flags = ["--quiet", "--variant=minbase", f"--include={included}"]
            run("mmdebstrap", *flags, RELEASE, str(partial))
            partial.rename(root)
    return root


class SystemdHost:
    """One host. Its files are under `root`, also while it is off."""

    def __init__(self, folder: Path, name: str, number: int) -> None:
        self.name = name
        self.ip = f"10.123.0.{number}"
        self.root = folder / name
        self._folder = folder
        self._hub = f"{folder.name}-hub"
        self._namespace = f"{folder.name}-{name}"
        self._groups = [top / self._namespace for top in HIERARCHIES]
        self._container: subprocess.Popen[bytes] | None = None
        self._init_pid = 0

    def attempt(self, command: str, timeout_s: float = TIMEOUT_S) -> subprocess.CompletedProcess[str]:
        """Runs a bash command as root, and returns its status and all that it prints.

        The command belongs to no unit. Start daemons with `systemd-run`.
        """
        assert self.is_on(), f"{self.name} is off"
        enter = ["nsenter", f"--target={self._init_pid}", "--all"]
        return subprocess.run(
            [*enter, "bash", "-ec", command],
            env=ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=timeout_s,
            check=False,
        )

    def run(self, command: str, timeout_s: float = TIMEOUT_S) -> str:
        """Returns the output of a command that must succeed."""
        result = self.attempt(command, timeout_s)
        assert result.returncode == 0, f"{self.name}# {command}\n{result.stdout}"
        return result.stdout

    def succeeds(self, command: str) -> bool:
        return self.attempt(command).returncode == 0

    def until(self, command: str, timeout_s: float = TIMEOUT_S) -> None:
        until(lambda: self.succeeds(command), f"{self.name}# {command}", timeout_s, 0.5)

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        """Writes a file to the disk. /run is not on the disk."""
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def is_on(self) -> bool:
        return self._container is not None and self._container.poll() is None

    def power_on(self) -> None:
        """Returns as soon as systemd takes commands. The units are still starting then."""
        assert not self.is_on(), f"{self.name} is on"
        self._remove_groups()
        for group in self._groups:
            group.mkdir()
        self.reconnect()
        # In a common control group, each systemd would see the processes of the others.
        join = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self._groups)
        command = [
            *("sh", "-ec", join + 'exec "$@"', "sh"),
            *("systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit"),
            *("--resolv-conf=off", "--link-journal=no", f"--directory={self.root}"),
            *(f"--machine={self._namespace}", f"--hostname={self.name}"),
            f"--network-namespace-path=/run/netns/{self._namespace}",
            f"--bind={self._folder / 'shared'}:/shared",
        ]
        with (self._folder / f"{self.name}.console").open("a") as log:
            self._container = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until(self._find_init, f"systemd runs on {self.name}", TIMEOUT_S, 0.2)
        self.until("systemctl show --property=Version")

    def power_off(self) -> None:
        """Cuts the link first, because a host without power sends no last word."""
        self.cut()
        if self._container is not None:
            with contextlib.suppress(FileNotFoundError):
                (self._groups[0] / "cgroup.kill").write_text("1")
            self._container.wait()
            until(self._is_empty, f"the processes of {self.name} end", TIMEOUT_S)

    def shut_down(self) -> None:
        """Stops all units in their order, and leaves the host off."""
        assert self._container is not None
        os.kill(self._init_pid, signal.SIGRTMIN + 4)  # as `systemctl poweroff`
        self._container.wait(TIMEOUT_S)
        self.cut()

    def reboot(self, off_s: float = 0) -> None:
        self.shut_down()
        time.sleep(off_s)
        self.power_on()

    def cut(self) -> None:
        """Drops all packets from and to this host, which still sees its link as up."""
        run("ip", "-n", self._hub, "link", "set", self.name, "nomaster")

    def reconnect(self) -> None:
        run("ip", "-n", self._hub, "link", "set", self.name, "master", "bridge")

    def _find_init(self) -> bool:
        assert self._container is not None
        assert self.is_on(), (self._folder / f"{self.name}.console").read_text()
        pid = self._container.pid
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            # systemd-nspawn also has a short-lived child that prepares the mounts.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if Path(f"/proc/{child}/comm").read_text() == "systemd\n":
                    self._init_pid = int(child)
                    return True
        return False

    def _is_empty(self) -> bool:
        events = self._groups[0] / "cgroup.events"
        return not events.exists() or "populated 0" in events.read_text()

    def _remove_groups(self) -> None:
        for group in self._groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)

    def create(self, base: Path, cleanup: contextlib.ExitStack) -> None:
        """Gives the host its disk and its link. `cleanup` removes them."""
        changes, work = self._folder / f"{self.name}.changes", self._folder / f"{self.name}.work"
        for folder in (self.root, changes, work):
            folder.mkdir()
        layers = f"lowerdir={base},upperdir={changes},workdir={work}"
        run("mount", "-t", "overlay", "-o", layers, "overlay", str(self.root))
        cleanup.callback(run, "umount", str(self.root))
        self.write("/etc/machine-id", os.urandom(16).hex() + "\n")
        self.write("/etc/hostname", self.name + "\n")
        self.write("/etc/resolv.conf", "")

        run("ip", "netns", "add", self._namespace)
        cleanup.callback(run, "ip", "netns", "delete", self._namespace)
        link = f"link add {self.name} up type veth peer eth0 netns {self._namespace}"
        run("ip", "-n", self._hub, *link.split())
        lines = ["link set lo up", "link set eth0 addrgenmode none", "link set eth0 up"]
        lines.append(f"address add {self.ip}/24 dev eth0")
        run("ip", "-n", self._namespace, "-batch", "-", text="\n".join(lines) + "\n")
        cleanup.callback(self._remove_groups)
        cleanup.callback(self.power_off)


class Site:
    """The hosts by name. Each host sees the directory `shared` as /shared, even if it is cut off."""

    def __init__(self, folder: Path, names: Sequence[str]) -> None:
        self.shared = folder / "shared"
        self.hosts = [SystemdHost(folder, name, number) for number, name in enumerate(names, 1)]

    def __getitem__(self, name: str) -> SystemdHost:
        return next(host for host in self.hosts if host.name == name)

    def power_on(self) -> None:
        """Boots all hosts that are off, side by side."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(SystemdHost.power_on, [host for host in self.hosts if not host.is_on()]))

    def form_cluster(self) -> None:
        """Installs /shared/phi.deb on each host, and connects the agents as in the install guide."""
        first = self.hosts[0]
        seeds = ", ".join(f'"{host.name}"' for host in self.hosts[:2])
        settings = f"'cluster = \"production\"' 'seeds = [{seeds}]'"
        for host in self.hosts:
            host.run("dpkg --install /shared/phi.deb")
            if host is first:
                host.run("phi key new; tar -C /etc/phi -cf /shared/keys.tar keys.d")
            else:
                host.run("tar -C /etc/phi -xf /shared/keys.tar")
            host.run(f"printf '%s\\n' {settings} >>/etc/phi/phi.toml; systemctl restart phi")
        for host in self.hosts:
            host.until(f"phi | grep -w '{len(self.hosts)} up'")

    def save_journals(self, folder: Path) -> None:
        for host in self.hosts:
            journal = ["journalctl", f"--directory={host.root}/var/log/journal", "-o", "short-precise"]
            with (folder / f"{host.name}.log").open("w") as log:
                subprocess.run(journal, stdout=log, stderr=log, check=False)


@contextlib.contextmanager
def site(program: Path, names: Sequence[str], packages: Sequence[str] = ()) -> Iterator[Site]:
    """Yields hosts whose agents have met."""
    with bare_site(program, names, packages) as hosts:
        hosts.form_cluster()
        yield hosts


@contextlib.contextmanager
def bare_site(program: Path, names: Sequence[str], packages: Sequence[str]) -> Iterator[Site]:
    """Yields hosts without phi. After an error, it says where their journals are."""
    base = root_file_system(packages)
    with contextlib.ExitStack() as cleanup:
        folder = Path(tempfile.gettempdir()) / f"phi-site-{os.urandom(4).hex()}"
        folder.mkdir()
        cleanup.callback(shutil.rmtree, folder)
        # On a disk that other work keeps busy, each fsync of a host would stall.
        run("mount", "-t", "tmpfs", "-o", "mode=755", "phi-site", str(folder))
        cleanup.callback(run, "umount", str(folder))
        hub = f"{folder.name}-hub"
        run("ip", "netns", "add", hub)
        cleanup.callback(run, "ip", "netns", "delete", hub)
        run("ip", "-n", hub, "link", "add", "name", "bridge", "up", "type", "bridge")

        hosts = Site(folder, names)
        hosts.shared.mkdir()
        hosts.shared.chmod(0o1777)
        build_package(program, "0", hosts.shared / "phi.deb")
        addresses = "".join(f"{host.ip} {host.name}\n" for host in hosts.hosts)
        for host in hosts.hosts:
            host.create(base, cleanup)
            host.write("/etc/hosts", "127.0.0.1 localhost\n" + addresses)
        try:
            hosts.power_on()
            yield hosts
        except Exception as error:
            logs = Path(tempfile.mkdtemp(prefix="phi-trial-"))
            hosts.save_journals(logs)
            error.add_note(f"The journals of the hosts are in {logs}.")
            raise
