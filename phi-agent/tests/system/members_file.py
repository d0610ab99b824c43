"""Edits the file `members` of a stopped agent, so that a trial need not wait for days."""

import base64
import hashlib
import io
from pathlib import Path

# The markers of bincode's longer integers, each with the number of bytes that follow.
WIDTHS = {251: 2, 252: 4, 253: 8, 254: 16}
DOWN = 1


def integer(presence: io.BytesIO) -> int:
    first = presence.read(1)[0]
    return int.from_bytes(presence.read(WIDTHS[first]), "little") if first in WIDTHS else first


def text(presence: io.BytesIO) -> bytes:
    return presence.read(integer(presence))


def with_age(line: str, age_s: int) -> str:
    """Returns the line of a member with this age, if the member is down."""
    presence = io.BytesIO(base64.b64decode(line))
    integer(presence)  # id
    text(presence)  # name
    presence.read(16 if integer(presence) else 4)  # IPv6 or IPv4 address
    for _field in ("port", "session", "start", "refutation", "interval"):
        integer(presence)
    for _key_or_value in range(2 * integer(presence)):
        text(presence)
    for _field in ("start at this address", "refutation at this address"):
        integer(presence)
    if integer(presence) != DOWN:
        return line
    head = presence.getvalue()[: presence.tell()]
    integer(presence)  # the old age
    age = bytes([253]) + (age_s * 1_000_000).to_bytes(8, "little")
    return base64.b64encode(head + age + presence.read()).decode()


def age_verdicts(file: Path, age_s: int) -> None:
    """Lets each member that is down have been so for this long."""
    _checksum, written, *lines = file.read_text().splitlines()
    # Only the lines of members have no space.
    lines = [line if " " in line else with_age(line, age_s) for line in lines]
    content = "".join(f"{line}\n" for line in [written, *lines])
    file.write_text(f"{hashlib.sha256(content.encode()).hexdigest()[:16]}\n{content}")
