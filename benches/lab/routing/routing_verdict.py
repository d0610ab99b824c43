"""Finds the cells in which the working tree is clearly worse than an earlier release."""

from dataclasses import dataclass

from routing_trial import NEW

# For each release and each of its proxies: the counts of a `Tally`.
Row = dict[str, dict[str, dict[str, int]]]

MEASURES = ("failed", "lost", "reloads")
GUIDE_COLUMNS = ("nginx", "least_conn")


@dataclass(frozen=True)
class Regression:
    row: str
    proxy: str
    measure: str
    release: str


@dataclass(frozen=True)
class Price:
    """A regression that a release accepts. Delete it once that release is the earlier one."""

    rows: tuple[str, ...]
    proxies: tuple[str, ...]
    measures: tuple[str, ...]
    # It counts only if the changelog has these words.
    words: str

    def covers(self, worse: Regression) -> bool:
        is_cell = worse.row in self.rows and worse.proxy in self.proxies
        return is_cell and worse.measure in self.measures


PRICES: tuple[Price, ...] = ()


def is_clearly_worse(new: int, old: int) -> bool:
    return new > 1.5 * old and new > old + 5


def regressions(title: str, row: Row, changelog: str) -> set[Regression]:
    """Returns those whose price the changelog does not name."""
    found = set()
    for release in row.keys() - {NEW}:
        for proxy in row[NEW].keys() & set(GUIDE_COLUMNS):
            # If the earlier guide has no such variant, its readers had the plain one.
            old = row[release].get(proxy, row[release]["nginx"])
            worse = [it for it in MEASURES if is_clearly_worse(row[NEW][proxy][it], old[it])]
            found |= {Regression(title, proxy, measure, release) for measure in worse}
    named = [price for price in PRICES if price.words in changelog]
    return {worse for worse in found if not any(price.covers(worse) for price in named)}
