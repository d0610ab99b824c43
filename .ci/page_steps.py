"""Reads the steps that a page of the manual tells its reader to take.

In a `console` block, each command follows a prompt such as `web1#`, and its output follows the
command. A bare `$` is the reader's workstation. Any other block needs one of these comments on the
line above it, so that none goes unchecked by mistake:

    <!-- on web1 web2 -->                     Runs the block on these hosts. It must succeed.
    <!-- save /etc/phi/phi.toml on web1 -->   Writes the block to that file.
    <!-- append to /etc/hosts on web1 -->     Adds the block to that file.
    <!-- not run: REASON -->                  Skips the block. Name the check that covers it, if any.

A block whose first line is `# client.py` or `# /etc/phi/phi.toml on web3` is saved without a comment.
These comments stand alone:

    <!-- hosts: web1 web2 (web3) -->   Begins a *scene*: the following steps run on new hosts. Those
                                       have the package and form a cluster, except for those in
                                       brackets. Their addresses are 10.77.0.1 and the following.
    <!-- hosts: lb1 web1; full -->     The same, for a scene that needs more software or time than
                                       `.ci/run` has.
    <!-- on web2: COMMAND -->          Does what the text only describes, such as a fault.
    <!-- power off web2 web3 -->       These hosts lose their links and all their processes.
    <!-- wait 15 s -->                 Waits as long as a reader would.
"""

import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

WORKSTATION = "workstation"
PROMPT = re.compile(r"(?:([a-z]+\d)[#$]|\$) (.*)")
BLOCK_OR_COMMENT = re.compile(
    r"(?m)^(?: *<!-- (?P<above>.*) -->\n)? *```(?P<kind>\w*)\n(?P<block>(?s:.*?))^ *```"
    r"|^ *<!-- (?P<comment>.*) -->"
)
SCENE = re.compile(r"(?m)^ *<!-- hosts: ([\w ]*)(?:\(([\w ]+)\))?(; full)? -->")


class PageError(Exception):
    """A page cannot be followed, or shows something that does not happen."""


@dataclass(frozen=True)
class Command:
    host: str
    text: str
    # None if the page does not show the output.
    shown: str | None = None
    # Where its prompt is on the page, counted from 0.
    line: int = 0

    def __str__(self) -> str:
        return f"{self.host}# {self.text}"


@dataclass(frozen=True)
class Save:
    host: str
    path: str
    text: str
    appends: bool = False


@dataclass(frozen=True)
class PowerOff:
    hosts: list[str]


@dataclass(frozen=True)
class Wait:
    seconds: int


Step = Command | Save | PowerOff | Wait


@dataclass(frozen=True)
class Scene:
    """Steps that share their hosts."""

    title: str
    hosts: list[str]
    # The hosts that form a cluster before the first step.
    members: list[str]
    steps: list[Step]
    page: Path | None = None
    is_full: bool = False


def console(block: str, first_line: int) -> Iterator[Command]:
    lines = block.splitlines(keepends=True)
    prompts = [(index, prompt) for index, line in enumerate(lines) if (prompt := PROMPT.match(line))]
    if not prompts or prompts[0][0] != 0:
        raise PageError(f"this block does not begin with a prompt:\n{block}")
    ends = [index for index, _ in prompts[1:]] + [len(lines)]
    for (index, prompt), end in zip(prompts, ends, strict=True):
        shown = "".join(lines[index + 1 : end])
        yield Command(prompt[1] or WORKSTATION, prompt[2], shown, first_line + index)


def block_steps(above: str, kind: str, block: str, first_line: int) -> list[Step]:
    if above.startswith("not run: "):
        return []
    if found := re.fullmatch(r"on ([\w ]+)", above):
        return [Command(host, f"(set -e\n{block})") for host in found[1].split()]
    if found := re.fullmatch(r"(save|append to) (\S+) on ([\w ]+)", above):
        return [Save(host, found[2], block, found[1] != "save") for host in found[3].split()]
    before = comment_steps(above) if above else []
    if kind == "console":
        return [*before, *console(block, first_line)]
    if found := re.match(r"# (\S+\.(?:py|toml))(?: on (\w+))?\n", block):
        return [*before, Save(found[2] or WORKSTATION, found[1], block)]
    raise PageError(f"this block would go unchecked:\n{block}")


def comment_steps(comment: str) -> list[Step]:
    if found := re.fullmatch(r"on ([\w ]+): (.+)", comment):
        return [Command(host, found[2]) for host in found[1].split()]
    if found := re.fullmatch(r"power off ([\w ]+)", comment):
        return [PowerOff(found[1].split())]
    if found := re.fullmatch(r"wait (\d+) s", comment):
        return [Wait(int(found[1]))]
    raise PageError(f"this comment means nothing here: {comment}")


def steps(text: str, first_line: int = 0) -> list[Step]:
    found: list[Step] = []
    for part in BLOCK_OR_COMMENT.finditer(text):
        if part["comment"]:
            found += comment_steps(part["comment"])
        else:
            line = first_line + text.count("\n", 0, part.start("block"))
            block = textwrap.dedent(part["block"])
            found += block_steps(part["above"] or "", part["kind"], block, line)
    return found


def scenes(page: Path) -> Iterator[Scene]:
    text = page.read_text()
    starts = list(SCENE.finditer(text))
    ends = [start.start() for start in starts] + [len(text)]
    if steps(text[: ends[0]]):
        raise PageError(f"{page} has steps before its first comment `hosts:`")
    for start, end in zip(starts, ends[1:], strict=True):
        line = text.count("\n", 0, start.end())
        members, others = start[1].split(), (start[2] or "").split()
        title = f"{page.parent.name}/{page.name}:{line + 1}"
        found = steps(text[start.end() : end], line)
        yield Scene(title, members + others, members, found, page, is_full=bool(start[3]))
