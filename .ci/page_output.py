"""Compares the output of a command with that on a page.

Times, φ, ids and the widths of columns may differ, but no other word or number. A line `…` on the
page stands for any number of lines.
"""

import re

ELLIPSIS = "…"
VARYING = [
    r"([A-Z][a-z]{2} +\d+ )?\b\d\d:\d\d(:\d\d(\.\d+)?)?\b",  # the date and the time of day
    r"\d{4}-\d\d-\d\d",
    r"\b([\d.]+ to )?[\d.]+ %",
    r"\b(?!24 h)\d+(\.\d+)? (µs|ms|s|min|h|days?)\b( \d+ (s|min|h)\b)?",
    r"((?<=yes)|(?<=no)) +\d+s\b",  # when a key was last used
    r"\(by [\w, ]+\)|(?<=^Who) +[\w, ]+",  # the accusers, in the order of their ids
    r"(?<=\.toml):\d+",  # a line in a config file
    r"φ = \d\.\d\d +suspicion \d\.\d [█·]+",
    r"[2-7]\.\d █[█·]+",  # a level under a warning
    r"φ \d\.\d\d",
    r"[\w.-]+\.key\b",
    r"\b[0-9a-f]{8}\b",  # the id of a key or a member
]
# A shell reports a killed job during some later command.
KILLED_JOB = r"(?m)^bash: line \d+: +\d+ Killed .*\n"


def gist(line: str) -> str:
    """Returns the line without what differs between two runs."""
    for pattern in VARYING:
        line = re.sub(pattern, "*", line)
    return " ".join(line.split())


def align(shown: list[str], output: list[str]) -> list[str] | None:
    """Does the work of `excerpt`, one line at a time."""
    if not shown:
        return None if output else []
    if shown[0].strip() == ELLIPSIS:
        for skipped in range(len(output) + 1):
            if (rest := align(shown[1:], output[skipped:])) is not None:
                return [ELLIPSIS, *rest]
        return None
    if not output or gist(shown[0]) != gist(output[0]):
        return None
    rest = align(shown[1:], output[1:])
    return None if rest is None else [output[0], *rest]


def excerpt(shown: str, output: str) -> str | None:
    """Returns the lines of `output` that the page shows, or None if it shows something else."""
    output = re.sub(KILLED_JOB, "", output)
    lines = align(shown.rstrip().splitlines(), output.rstrip().splitlines())
    return None if lines is None else "".join(f"{line}\n" for line in lines)
