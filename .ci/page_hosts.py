"""Fresh hosts on which to follow a page of the manual.

Each host has its own network, mount and UTS namespaces, and one shell. It sees this machine's files,
except for the folders in FRESH. Its /usr is that of this machine, so the files of phi's package are
in /usr/local/bin and in /var/lib/phi-package instead.

The hosts run neither systemd nor SSH, and build nothing. The scripts in stand-ins/ replace those
programs, and each says what it leaves out. `.ci/install` follows the guides with real systemd.
"""

import contextlib
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from agents import PROGRAM
from page_steps import WORKSTATION, PageError
from testbed import Host, Testbed, network

ROOT = Path(__file__).resolve().parents[1]
# The user of the workstation, who is not root.
USER = 65534
COMMAND_MAX_S = 120
# Each host has a folder of its own in place of each of these.
FRESH = ["etc", "run/phi", "run/haproxy", "srv", "var/lib", "usr/local/bin"]
IN_ETC = ["etc/alternatives", "etc/cron.d", "etc/default", "etc/systemd/system"]


class Shell:
    """A shell on a fresh host. It stays open, so that it knows its background jobs."""

    def __init__(self, bed: Testbed, host: Host, name: str, programs: Path) -> None:
        self.host, self.output, self.status = host, host.folder / "output", host.folder / "status"
        (bed.folder / name).symlink_to(host.folder)
        for folder in [*FRESH, *IN_ETC, "root", "units"]:
            (host.folder / folder).mkdir(parents=True)
        (host.folder / "etc/alternatives/awk").symlink_to(Path("/usr/bin/awk").resolve())
        for file in ["/etc/passwd", "/etc/group", "/etc/ld.so.cache", f"{bed.folder}/hosts"]:
            shutil.copy(file, host.folder / "etc")
        home = host.folder / "root"
        user = USER if name == WORKSTATION else 0
        self.status.touch()
        for own in [host.folder, home, self.status]:
            shutil.chown(own, user)
        shutil.chown(host.folder / "usr/local/bin", USER)  # for `scp` from the workstation

        path = f"{programs}/stand-ins:{home}/.cargo/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        path += f":{Path(sys.executable).parent}"
        env = {"BED": str(bed.folder), "KIT": str(programs), "HOME": str(home), "PATH": path}
        mounts = "".join(f"mount -n --bind {host.folder}/{folder} /{folder} && " for folder in FRESH)
        login = f"setpriv --reuid {user} --regid {user} --clear-groups bash"
        words = ["nsenter", f"--net=/run/netns/{host.namespace}", "unshare", "--mount", "--uts"]
        self.process = subprocess.Popen(
            [*words, "sh", "-c", f"{mounts}hostname {name} && exec {login}"],
            stdin=subprocess.PIPE,
            text=True,
            env=env | {"LANG": "C.UTF-8"},
            cwd=home,
        )
        # `ssh` enters the host through this.
        (host.folder / "process").symlink_to(f"/proc/{self.process.pid}")

    def run(self, command: str) -> tuple[int, str]:
        """Returns the exit code and the output."""
        assert self.process.stdin
        self.status.write_text("")
        line = f"{{ {command}\n}} </dev/null &>{self.output}; echo $? >{self.status}"
        print(line, file=self.process.stdin, flush=True)
        end = time.monotonic() + COMMAND_MAX_S
        while not (status := self.status.read_text()):
            if self.process.poll() is not None or time.monotonic() > end:
                raise PageError(f"`{command}` did not end, or the shell did")
            time.sleep(0.1)
        return int(status), self.output.read_text()


class Site:
    """The hosts of one scene, by their names."""

    def __init__(self, bed: Testbed, shells: dict[str, Shell]) -> None:
        self.bed, self.shells = bed, shells
        self.off: list[Host] = []

    def run(self, host: str, command: str) -> tuple[int, str]:
        if host not in self.shells:
            raise PageError(f"the scene has no host {host}")
        return self.shells[host].run(command.replace("/usr/share/phi", "/var/lib/phi-package"))

    def prepare(self, host: str, command: str) -> None:
        code, output = self.run(host, command)
        if code != 0:
            raise PageError(f"`{command}` has failed on {host}:\n{output}")

    def power_off(self, hosts: list[str]) -> None:
        # The testbed cuts only the links that it is given, so name the earlier ones again.
        self.off += [self.shells[host].host for host in hosts]
        self.bed.power_off(*self.off)


@contextlib.contextmanager
def kit() -> Iterator[Path]:
    """Yields a folder with all that the hosts install. Their own mounts might hide the clone."""
    for mount_point in FRESH:
        Path("/", mount_point).mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="phi-kit-") as name:
        folder = Path(name)
        folder.chmod(0o755)
        shutil.copy(PROGRAM, folder / "phi")
        for part in [".ci/stand-ins", "phi-agent/config", "phi-agent/packaging", "phi-agent/recipes"]:
            shutil.copytree(ROOT / part, folder / Path(part).name)
        yield folder


@contextlib.contextmanager
def fresh_hosts(names: list[str], members: list[str], programs: Path) -> Iterator[Site]:
    """Yields hosts, of which `members` form a cluster as after the install guide."""
    with network(len(names)) as bed, contextlib.ExitStack() as cleanup:
        hosts = dict(zip(names, bed.hosts, strict=True))
        lines = [f"{host.ip} {name}\n" for name, host in hosts.items()]
        (bed.folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(lines))
        site = Site(bed, {})
        for name, host in hosts.items():
            shell = site.shells[name] = Shell(bed, host, name, programs)
            cleanup.callback(shell.process.wait)
            cleanup.callback(shell.process.kill)
        # `ssh` must not enter a host before it has its own mounts.
        for name in names:
            site.prepare(name, "true")
        for name in members:
            site.prepare(name, f"join-cluster {' '.join(members[:2])}")
        for name in members:
            site.prepare(name, f"until phi | grep 'All is well: {len(members)} up'; do sleep 1; done")
        yield site
