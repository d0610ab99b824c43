"""A real Node in QEMU, without KVM. It takes the place of one host of the testbed.

Its cgroups, mounts and nftables rules belong to its own kernel.
"""

import shutil
import socket
from pathlib import Path

from kube_api import SERVER
from testbed import Host, run


class Guest:
    def __init__(self, work: Path, host: Host) -> None:
        self.work, self.host, self.name = work, host, host.name
        for name in "kubeconfig", "tls.crt":
            shutil.copy(host.folder.parent / name, work / "guest/etc")
        run("mkfs.ext4", "-q", "-d", f"{work}/guest", f"{host.folder}/disk", "4G")
        lines = [
            "address flush dev eth0",
            "link add name wire up type bridge",
            "link set eth0 address 02:70:68:69:01:00 master wire",
            "tuntap add tap0 mode tap",
            "link set tap0 up master wire",
        ]
        run("ip", "-n", host.namespace, "-batch", "-", text="\n".join(lines) + "\n")

    def boot(self) -> None:
        qemu, host = self.work / "qemu", self.host
        [kernel] = self.work.glob("parts/boot/vmlinuz-*")
        libraries = f"{qemu}/usr/lib/x86_64-linux-gnu"
        self.process = host.start(
            "console.log",
            f"env LD_LIBRARY_PATH={libraries}:{qemu}/lib/x86_64-linux-gnu"
            f" QEMU_MODULE_DIR={libraries}/qemu {qemu}/usr/bin/qemu-system-x86_64"
            f" -L {qemu}/usr/share/qemu -L {qemu}/usr/share/seabios"
            " -accel tcg -smp 1 -m 2048 -nodefaults -display none -serial stdio -no-reboot"
            " -drive file=disk,format=raw,if=none,id=disk,cache=unsafe"
            " -device nvme,drive=disk,serial=1"
            " -netdev tap,id=net,ifname=tap0,script=no,downscript=no"
            f" -device virtio-net-pci,netdev=net,mac={host.mac},romfile="
            f" -kernel {kernel} -append 'console=ttyS0 quiet root=/dev/nvme0n1 rootwait rw"
            f" init=/init mitigations=off NODE={self.name} IP={host.ip} SERVER={SERVER}' </dev/null",
        )

    def power_off(self) -> None:
        self.process.kill()
        self.process.wait()

    def shell(self, command: str) -> str:
        with socket.create_connection((self.host.ip, 2323), 60) as stream:
            stream.sendall(f"exec 2>&1\n{command}\nexit\n".encode())
            return stream.makefile(errors="replace").read()
