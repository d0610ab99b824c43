"""A mock power switch for the hosts of a site. It has its own network, as a real one should."""

import contextlib
import socketserver
import threading
from collections.abc import Iterator
from dataclasses import dataclass

from systemd_hosts import Site

# The program that the guide to failover asks its reader to write.
FENCE = """#!/usr/bin/python3
import socket, sys
switch = socket.socket(socket.AF_UNIX)
switch.connect("/shared/power-switch")
switch.sendall(sys.argv[1].encode() + b"\\n")
sys.exit(0 if switch.recv(16) == b"off" else 1)
"""


@dataclass
class PowerSwitch:
    works: bool = True
    refused: int = 0
    switched_off: int = 0


@contextlib.contextmanager
def power_switch(hosts: Site) -> Iterator[PowerSwitch]:
    switch = PowerSwitch()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            name = self.rfile.readline().decode().strip()
            if not switch.works:
                switch.refused += 1
                return
            hosts[name].power_off()
            switch.switched_off += 1
            self.wfile.write(b"off")

    with socketserver.UnixStreamServer(str(hosts.shared / "power-switch"), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield switch
        finally:
            server.shutdown()
