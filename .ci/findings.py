"""Groups the findings of `explore` by cause, and compares them with the last release.

Run this file to test it.
"""

import json
import math
import re
from collections import Counter, defaultdict
from dataclasses import dataclass, field, replace
from pathlib import Path

FATAL = ("split-brain", "invariants", "determinism", "crash")
# A symptom clears only the findings of these checkers. Any other finding is about something that
# users act on, such as a list, an alarm, the majority or *failed*, so its own seed must be traced.
CLEARED_BY_SYMPTOM = ("traffic",)
CAUSES = Path(__file__).resolve().parents[1] / "phi-agent/node/src/sim/known-seeds.txt"
CORNER_CASES = Path(__file__).resolve().parents[1] / "phi-agent/docs/design/corner-cases.md"
# A rate is clearly higher if chance alone would give so many findings less often than this.
CHANCE_MAX = 0.01
# The largest cluster of each row in the table by size. The last row has no limit.
SIZE_LIMITS = (5, 15, 40)


@dataclass(frozen=True)
class Finding:
    seed: int
    checker: str
    text: str
    # The size of the cluster. Older records lack it.
    nodes: int | None = None


@dataclass(frozen=True)
class Batch:
    # A digest of the binary.
    program: str
    scenario: str
    flags: str
    first_seed: int
    runs: int
    seconds: float
    findings: list[Finding]
    # Some scenarios draw the size from the seed. Older records lack this. JSON needs text as keys.
    runs_by_nodes: dict[str, int] = field(default_factory=dict)
    # The simulated time, and for how much of it each excuse applied. Older records lack both.
    simulated_s: int = 0
    excused_s: dict[str, int] = field(default_factory=dict)

    def describe(self, finding: Finding) -> str:
        replay = f"phi simulate {self.flags} --seed {finding.seed} --story"
        return f"{finding.checker}: {finding.text}\n  {replay}"


@dataclass
class Cause:
    title: str
    # Regular expressions for "SCENARIO CHECKER: TEXT".
    symptoms: list[str] = field(default_factory=list)
    # The seeds that were traced to it.
    seeds: set[int] = field(default_factory=set)

    @property
    def is_fixed(self) -> bool:
        return self.title.startswith("Fixed:")


@dataclass
class Verdict:
    report: str = ""
    fatal: list[str] = field(default_factory=list)
    regressions: list[str] = field(default_factory=list)


def read_record(path: Path) -> list[Batch]:
    lines = map(json.loads, path.read_text().splitlines() if path.exists() else [])
    return [Batch(**line | {"findings": [Finding(**it) for it in line["findings"]]}) for line in lines]


def read_causes(text: str) -> list[Cause]:
    causes: list[Cause] = []
    for line in text.splitlines():
        key, _, value = line.strip().partition(" ")
        if key == "##":
            causes.append(Cause(value))
        elif key == "symptom:":
            causes[-1].symptoms.append(value)
        elif key == "seed:":
            causes[-1].seeds.update(map(int, re.findall(r"\d{7,}", value)))
    return causes


def cause_of(finding: Finding, scenario: str, causes: list[Cause]) -> Cause | None:
    """A seed that was traced has its cause. Any other one has the first whose symptom fits."""
    line = f"{scenario} {finding.checker}: {finding.text}"
    traced = [cause for cause in causes if finding.seed in cause.seeds]
    if finding.checker not in CLEARED_BY_SYMPTOM:
        return next(iter(traced), None)
    alike = [cause for cause in causes if any(re.search(it, line) for it in cause.symptoms)]
    return next(iter(traced + alike), None)


def is_clearly_higher(found: int, runs: int, found_before: int, runs_before: int) -> bool:
    """At equal rates, each finding would fall to either side in proportion to its runs."""
    total = found + found_before
    share = runs / (runs + runs_before)
    ways = range(found, total + 1)
    chance = sum(math.comb(total, own) * share**own * (1 - share) ** (total - own) for own in ways)
    return chance < CHANCE_MAX


def runs_of(scenario: str, batches: list[Batch]) -> int:
    return sum(batch.runs for batch in batches if batch.scenario == scenario)


def seeds_by_cause(batches: list[Batch], causes: list[Cause]) -> dict[tuple[str, str], set[int]]:
    """The keys are a scenario and the title of a cause."""
    seeds: dict[tuple[str, str], set[int]] = defaultdict(set)
    for batch in batches:
        for finding in batch.findings:
            cause = cause_of(finding, batch.scenario, causes)
            seeds[batch.scenario, cause.title if cause else "not traced"].add(finding.seed)
    return seeds


def size_row(batch: Batch, nodes: int | None) -> tuple[int, str]:
    """Returns the rank and the label of the row that counts a run of this size."""
    if nodes is None:
        # The flag is the size, or the maximum if the scenario draws one.
        flag = re.search(r"--nodes (\d+)", batch.flags)
        return (int(flag[1]), f"`{flag[0]}`") if flag else (0, "not recorded")
    smallest = 1
    for limit in SIZE_LIMITS:
        if nodes <= limit:
            return smallest, f"up to {limit}" if smallest == 1 else f"{smallest} to {limit}"
        smallest = limit + 1
    return smallest, f"over {SIZE_LIMITS[-1]}"


def table_by_size(batches: list[Batch]) -> str:
    """Small clusters run far more often, so the rate of a whole scenario hides that of large ones."""
    runs: Counter[tuple[str, int, str]] = Counter()
    violated: dict[tuple[str, int, str], set[int]] = defaultdict(set)
    for batch in batches:
        sizes: dict[int | None, int] = {int(size): count for size, count in batch.runs_by_nodes.items()}
        for nodes, count in (sizes or {None: batch.runs}).items():
            runs[(batch.scenario, *size_row(batch, nodes))] += count
        for finding in batch.findings:
            violated[(batch.scenario, *size_row(batch, finding.nodes))].add(finding.seed)
    lines = ["| scenario | members | runs | with a violation |", "|---|---|---|---|"]
    # A run that has crashed has a finding, but no size.
    for row in sorted(runs.keys() | violated.keys()):
        scenario, _rank, label = row
        lines.append(f"| {scenario} | {label} | {runs[row]} | {len(violated[row])} |")
    return "\n".join(lines)


def table_of_excuses(batches: list[Batch]) -> str:
    """An excuse counts whenever it covers any answer of any member, whether that is wrong or not."""
    simulated: Counter[str] = Counter()
    excused: Counter[tuple[str, str]] = Counter()
    for batch in batches:
        simulated[batch.scenario] += batch.simulated_s
        excused.update({(batch.scenario, excuse): time for excuse, time in batch.excused_s.items()})
    lines = ["| scenario | excuse | share of the time |", "|---|---|---|"]
    for (scenario, excuse), time in sorted(excused.items()):
        lines.append(f"| {scenario} | {excuse} | {100 * time / simulated[scenario]:.1f} % |")
    return "\n".join(lines)


def judge(record: list[Batch], program: str, released: list[Batch], causes: list[Cause]) -> Verdict:
    """Rates are those of `program`. A finding of an earlier binary counts until it has a cause."""
    verdict = Verdict()
    for batch in record:
        for finding in batch.findings:
            cause = cause_of(finding, batch.scenario, causes)
            if cause and cause.is_fixed and batch.program != program:
                continue
            if finding.checker in FATAL:
                verdict.fatal.append(batch.describe(finding))
            elif cause is None or cause.is_fixed:
                verdict.regressions.append(f"a new cause: {batch.describe(finding)}")

    own = [batch for batch in record if batch.program == program]
    lines = ["| scenario | runs | seconds |", "|---|---|---|"]
    for scenario in sorted({batch.scenario for batch in own}):
        seconds = sum(batch.seconds for batch in own if batch.scenario == scenario)
        lines.append(f"| {scenario} | {runs_of(scenario, own)} | {seconds:.0f} |")
    lines += ["", "| scenario | cause | runs with it | in the last release |", "|---|---|---|---|"]
    before = seeds_by_cause(released, causes)
    for (scenario, title), seeds in sorted(seeds_by_cause(own, causes).items()):
        now = (len(seeds), runs_of(scenario, own))
        then = (len(before[scenario, title]), runs_of(scenario, released))
        lines.append(f"| {scenario} | {title} | {now[0]} of {now[1]} | {then[0]} of {then[1]} |")
        if is_clearly_higher(*now, *then):
            verdict.regressions.append(f"more frequent than in the last release: {title}")
    verdict.report = "\n".join(lines)
    return verdict


def test() -> None:
    causes = read_causes("## Known\n symptom: a traffic: n\\d\n## Fixed: it\n seed: 1000000")

    def batch(program: str, checker: str, count: int, first: int = 0) -> Batch:
        findings = [Finding(first + seed, checker, "n1 is") for seed in range(count)]
        return Batch(program, "a", "", first, 1000, 1, findings)

    def counts(*record: Batch) -> tuple[int, int]:
        verdict = judge(list(record), "new", [batch("released", "traffic", 5)], causes)
        return len(verdict.fatal), len(verdict.regressions)

    assert counts(batch("new", "traffic", 9)) == (0, 0), "a known cause at a similar rate"
    assert counts(batch("new", "traffic", 20)) == (0, 1), "a higher rate"
    assert counts(batch("new", "other", 1)) == (0, 1), "a new cause"
    assert counts(batch("old", "other", 1), batch("new", "", 0)) == (0, 1), "a rerun"
    assert counts(batch("old", "split-brain", 1)) == (1, 0)
    assert counts(batch("old", "split-brain", 1, first=1_000_000)) == (0, 0), "it was fixed"
    assert counts(batch("new", "split-brain", 1, first=1_000_000)) == (1, 0), "it was not"


def test_only_its_seed_clears_a_wrong_answer() -> None:
    causes = read_causes("## Known\n symptom: .\n seed: 1000000")

    def regressions(checker: str, seed: int) -> int:
        batch = Batch("new", "services", "", seed, 1000, 1, [Finding(seed, checker, "n1/s0 works")])
        return len(judge([batch], "new", [batch], causes).regressions)

    for checker in ("false-failure", "routing", "alarms", "majority", "a new checker"):
        assert regressions(checker, 2_000_000) == 1, "also at the rate of the last release"
        assert regressions(checker, 1_000_000) == 0
    assert regressions("traffic", 2_000_000) == 0


def test_excuses_are_a_share_of_the_time() -> None:
    calm = Batch("new", "a", "", 0, 1, 1, [], simulated_s=300)
    cut = replace(calm, simulated_s=100, excused_s={"cut-off": 10})
    assert table_of_excuses([calm, cut]).splitlines()[2:] == ["| a | cut-off | 2.5 % |"]


def test_violations_are_counted_by_size() -> None:
    findings = [Finding(1, "late", "", 40), Finding(1, "traffic", "", 40), Finding(2, "late", "", 6)]
    sizes = {"3": 90, "5": 10, "6": 7, "40": 2, "41": 1}
    drawn = Batch("new", "a", "--nodes 41", 0, 110, 1, findings, sizes)
    older = Batch("old", "b", "--nodes 12", 0, 9, 1, [Finding(3, "late", "")])
    assert table_by_size([drawn, older, replace(older, flags="")]).splitlines()[2:] == [
        "| a | up to 5 | 100 | 0 |",
        "| a | 6 to 15 | 7 | 1 |",
        "| a | 16 to 40 | 2 | 1 |",
        "| a | over 40 | 1 | 0 |",
        "| b | not recorded | 9 | 1 |",
        "| b | `--nodes 12` | 9 | 1 |",
    ]


def test_each_known_symptom_quotes_a_text() -> None:
    for cause in read_causes(CAUSES.read_text()):
        for symptom in cause.symptoms:
            source, _, text = symptom.partition(": ")
            assert source.endswith(CLEARED_BY_SYMPTOM), f"this clears nothing: {symptom}"
            assert not re.match(text, "something new"), f"this fits every finding: {symptom}"


def test_each_known_cause_is_a_corner_case() -> None:
    lines = CORNER_CASES.read_text().splitlines()
    for cause in read_causes(CAUSES.read_text()):
        assert cause.is_fixed or f"### {cause.title}" in lines, f"not described: {cause.title}"


if __name__ == "__main__":
    test()
    test_only_its_seed_clears_a_wrong_answer()
    test_excuses_are_a_share_of_the_time()
    test_violations_are_counted_by_size()
    test_each_known_symptom_quotes_a_text()
    test_each_known_cause_is_a_corner_case()
