"""Runs a pod in the files of the image, with the arguments, user and volumes of its spec.

A container is PID 1 in a read-only chroot. Resource limits and seccomp are not applied.
"""

import base64
import contextlib
import http.client
import os
import shlex
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

from kube_api import CORE, FAILURES, PORT, SERVER, Api

RESTART_AFTER_S = 10


def deliver(folder: Path, files: dict[str, bytes]) -> None:
    """Writes a volume with the links and modes that a kubelet uses."""
    before = {it.name: it.read_bytes() for it in folder.glob("[!.]*")}
    if before == files:
        return
    folder.chmod(0o1777)
    version = Path(tempfile.mkdtemp(prefix="..", dir=folder))
    version.chmod(0o755)
    for name, content in files.items():
        (version / name).write_bytes(content)
    (folder / "..new").symlink_to(version.name)
    (folder / "..new").rename(folder / "..data")
    for name in files.keys() - before.keys():
        (folder / name).symlink_to(f"..data/{name}")
    for name in before.keys() - files.keys():
        (folder / name).unlink()


class Pod:
    """Keeps its files in the working directory, which stands for the disk of the host."""

    def __init__(self, api: Api, pod: Any, ip: str) -> None:
        self.api, self.spec, self.ip = api, pod["spec"], ip
        self.folder = Path(pod["metadata"]["name"]).resolve()
        self.volumes = {it["name"]: self.prepare(it) for it in self.spec["volumes"]}
        self.root = self.folder / "root"
        shutil.copytree("../image", self.root, copy_function=os.link)
        (self.root / "etc").mkdir(exist_ok=True)
        if self.spec["dnsPolicy"] == "ClusterFirstWithHostNet":
            text = f"nameserver {SERVER}\nsearch cluster.local\noptions ndots:5\n"
            (self.root / "etc/resolv.conf").write_text(text)
        for container in self.spec.get("initContainers", []):
            assert self.start(container).wait() == 0, "an init container has failed"
        [self.container] = self.spec["containers"]
        self.process, self.seen = self.start(self.container), time.monotonic()

    def prepare(self, volume: Any) -> Path:
        folder: Path = self.folder / volume["name"]
        if "hostPath" in volume:
            folder = Path(f".{volume['hostPath']['path']}").resolve()
        folder.mkdir(parents=True, exist_ok=True)
        if "secret" in volume:
            data = self.api("GET", f"{CORE}/phi/secrets/{volume['secret']['secretName']}")["data"]
            deliver(folder, {name: base64.b64decode(text) for name, text in data.items()})
        elif "projected" in volume and not any(folder.iterdir()):
            token = self.api.token_of(self.spec["serviceAccountName"]).encode()
            authority = Path("../tls.crt").read_bytes()
            deliver(folder, {"token": token, "ca.crt": authority, "namespace": b"phi"})
        return folder

    def start(self, container: Any) -> subprocess.Popen[bytes]:
        env = Path("../image.env").read_text().split()
        env += [f"KUBERNETES_SERVICE_HOST={SERVER}", f"KUBERNETES_SERVICE_PORT={PORT}"]
        command = container["command"] + container.get("args", [])
        fields = {"spec.nodeName": self.spec["nodeName"], "status.hostIP": self.ip}
        for variable in container.get("env", []):
            value = fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            env.append(f"{variable['name']}={value}")
            command = [word.replace(f"$({variable['name']})", value) for word in command]
        (self.root / "proc").mkdir(exist_ok=True)
        lines = ["mount --bind -o ro root root", "mount -t proc proc root/proc"]
        for mount in container["volumeMounts"]:
            place, mode = f"root{mount['mountPath']}", "ro" if mount.get("readOnly") else "rw"
            (self.folder / place).mkdir(parents=True, exist_ok=True)
            lines.append(f"mount --bind -o {mode} {self.volumes[mount['name']]} {place}")
        rights = self.spec["securityContext"] | container["securityContext"]
        # chroot itself needs the first three. Users other than root lose all.
        kept = ["sys_chroot", "setuid", "setgid", *rights["capabilities"].get("add", [])]
        lines.append(
            f"exec setpriv --no-new-privs --bounding-set -all,+{',+'.join(kept).lower()}"
            f" env -i {shlex.join(env)} {shutil.which('chroot')}"
            f" --userspec +{rights['runAsUser']}:+{rights['runAsGroup']} root {shlex.join(command)}"
        )
        words = ["unshare", "--mount", "--pid", "--fork", "sh", "-ec", "\n".join(lines)]
        with Path(f"{container['name']}.log").open("a") as log:
            return subprocess.Popen(words, stdout=log, stderr=log, cwd=self.folder)

    def tend(self) -> bool:
        """Updates the volumes, and restarts an ended container. Returns whether its probes pass."""
        for volume in self.spec["volumes"]:
            self.prepare(volume)
        if self.process.poll() is None:
            self.seen = time.monotonic()
            return all(self.passes(it) for key, it in self.container.items() if "Probe" in key)
        if time.monotonic() > self.seen + RESTART_AFTER_S:
            self.process, self.seen = self.start(self.container), time.monotonic()
        return False

    def passes(self, probe: Any) -> bool:
        ports = {it["name"]: it["containerPort"] for it in self.container["ports"]}
        port, limit_s = ports[probe["httpGet"]["port"]], probe["timeoutSeconds"]
        link = http.client.HTTPConnection(self.ip, port, limit_s)
        with contextlib.suppress(*FAILURES), contextlib.closing(link):
            link.request("GET", probe["httpGet"]["path"])
            return link.getresponse().status == 200
        return False

    def stop(self) -> None:
        if self.process.poll() is None:
            child = subprocess.check_output(["pgrep", "--parent", str(self.process.pid)])
            os.kill(int(child), signal.SIGTERM)
        self.process.wait(self.spec["terminationGracePeriodSeconds"])
