"""A web server that needs little CPU time, and fails on request.

It answers 503 while the file `sick` exists. SIGTERM ends it after its open requests, and SIGUSR1
only closes its port. A request for `/crash` gets no answer, as if it had crashed its worker.
"""

import argparse
import asyncio
import contextlib
import os
import random
import signal
from collections import Counter, defaultdict
from pathlib import Path

# How many requests it works on at once. Each proxy gets as many, so that none takes another's.
WORKERS = 10


class Server:
    def __init__(self, work_s: float, error_every: int) -> None:
        self.work_s = work_s
        self.error_every = error_every
        # A count for each proxy gives them all the same errors, which chance would not.
        self.requests: Counter[bytes] = Counter()
        # The servers of a pool must not all have their error at the same moment.
        self.error_phase = random.randrange(max(error_every, 1))
        self.workers: dict[bytes, asyncio.Semaphore] = defaultdict(
            lambda: asyncio.Semaphore(WORKERS)
        )

    async def status(self, path: bytes) -> int:
        if os.path.exists("sick"):
            return 503
        if path == b"/health":
            return 200
        if self.work_s:
            async with self.workers[path]:
                await asyncio.sleep(self.work_s)
        self.requests[path] += 1
        is_error = self.error_every > 0 and self.requests[path] % self.error_every == self.error_phase
        return 500 if is_error else 200

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # A TCP check closes its connection without a request.
        with contextlib.closing(writer), contextlib.suppress(OSError, EOFError):
            request = await reader.readuntil(b"\r\n\r\n")
            path = request.split()[1]
            if path == b"/crash":
                return
            status = await self.status(path)
            writer.write(b"HTTP/1.0 %d X\r\ncontent-length: 0\r\n\r\n" % status)


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=80)
    parser.add_argument("--start", type=float, default=0, help="seconds until the port opens")
    parser.add_argument("--work", type=float, default=0, help="seconds that a request takes")
    parser.add_argument("--error-every", type=int, default=0, help="requests for each status 500")
    arguments = parser.parse_args()
    Path("server.pid").write_text(str(os.getpid()))
    await asyncio.sleep(arguments.start)
    server = Server(arguments.work, arguments.error_every)
    # All proxies share the queue. If it filled up, even a TCP check would notice a hang.
    listener = await asyncio.start_server(server.serve, "0.0.0.0", arguments.port, backlog=4096)
    ending = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, listener.close)
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, ending.set)
    await ending.wait()
    listener.close()
    await asyncio.sleep(arguments.work + 0.1)


if __name__ == "__main__":
    asyncio.run(main())
