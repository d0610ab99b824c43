"""Sends requests at a steady rate, however long each one takes, and counts what it loses."""

import asyncio
import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

GIVES_UP_S = 30


@dataclass(frozen=True)
class Clients:
    requests_per_s: int = 20
    # An answer that takes longer counts as lost.
    slow_s: float = 2


@dataclass
class Tally:
    """What the clients of one proxy have got."""

    sent: int = 0
    failed: int = 0
    # The failures, and the answers that took longer than `Clients.slow_s`.
    lost: int = 0
    reloads: int = 0
    # The longest delay of the sender. If it is large, the machine was too busy.
    late_ms: int = 0


async def is_served(socket: Path, method_and_path: str) -> bool:
    reader, writer = await asyncio.open_unix_connection(socket)
    with contextlib.closing(writer):
        writer.write(f"{method_and_path} HTTP/1.0\r\ncontent-length: 0\r\n\r\n".encode())
        return b" 200 " in await reader.readline()


async def request(socket: Path, clients: Clients, tally: Tally) -> None:
    began = time.monotonic()
    # The path tells the server whose workers to use.
    answer = is_served(socket, f"GET /{socket.stem}")
    try:
        has_failed = not await asyncio.wait_for(answer, GIVES_UP_S)
    except OSError:
        has_failed = True
    tally.sent += 1
    tally.failed += has_failed
    tally.lost += has_failed or time.monotonic() - began > clients.slow_s


async def send(socket: Path, clients: Clients, is_over: Callable[[], bool]) -> Tally:
    tally = Tally()
    due = time.monotonic()
    async with asyncio.TaskGroup() as requests:
        while not is_over():
            tally.late_ms = max(tally.late_ms, round(1000 * (time.monotonic() - due)))
            requests.create_task(request(socket, clients, tally))
            due += 1 / clients.requests_per_s
            await asyncio.sleep(due - time.monotonic())
    return tally


def send_to_all(sockets: list[Path], clients: Clients, is_over: Callable[[], bool]) -> list[Tally]:
    async def together() -> list[Tally]:
        return await asyncio.gather(*(send(socket, clients, is_over) for socket in sockets))

    return asyncio.run(together())


def crash_a_worker(sockets: list[Path]) -> None:
    """Sends one POST through each proxy, which no proxy may repeat. No tally counts it."""

    async def together() -> list[bool]:
        return await asyncio.gather(*(is_served(socket, "POST /crash") for socket in sockets))

    assert not any(asyncio.run(together())), "a server has answered the fatal request"
