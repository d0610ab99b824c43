"""Sends requests at a steady rate, however long each one takes, and counts what it loses."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

SLOW_S = 2
GIVES_UP_S = 30


@dataclass
class Tally:
    """What the clients of one proxy have got."""

    sent: int = 0
    failed: int = 0
    # The failures, and the answers that took longer than SLOW_S.
    lost: int = 0
    reloads: int = 0
    # The longest delay of the sender. If it is large, the machine was too busy.
    late_ms: int = 0


async def is_served(socket: Path) -> bool:
    reader, writer = await asyncio.open_unix_connection(socket)
    with contextlib.closing(writer):
        # The path tells the server whose workers to use.
        writer.write(f"GET /{socket.stem} HTTP/1.0\r\n\r\n".encode())
        return b" 200 " in await reader.readline()


async def request(socket: Path, tally: Tally) -> None:
    began = time.monotonic()
    try:
        has_failed = not await asyncio.wait_for(is_served(socket), GIVES_UP_S)
    except OSError:
        has_failed = True
    tally.sent += 1
    tally.failed += has_failed
    tally.lost += has_failed or time.monotonic() - began > SLOW_S


async def send(socket: Path, per_s: int, is_over: Callable[[], bool]) -> Tally:
    tally = Tally()
    due = time.monotonic()
    async with asyncio.TaskGroup() as requests:
        while not is_over():
            tally.late_ms = max(tally.late_ms, round(1000 * (time.monotonic() - due)))
            requests.create_task(request(socket, tally))
            due += 1 / per_s
            await asyncio.sleep(due - time.monotonic())
    return tally


def send_to_all(sockets: list[Path], per_s: int, is_over: Callable[[], bool]) -> list[Tally]:
    async def together() -> list[Tally]:
        return await asyncio.gather(*(send(socket, per_s, is_over) for socket in sockets))

    return asyncio.run(together())
