"""Decides whose turn it is when the time does not suffice for everything.

What has failed comes first and is never postponed, or a red run could turn green without a repair. Then the oldest result comes
first. The first in that order runs whether it fits or not, and then has the newest result. So among N that are due, none is
postponed by more than N runs, however short they are.

On a machine without records all are equally old. The commit then decides the order, so that such machines do not always
choose the same suites.
"""
import hashlib
from collections.abc import Iterable
from dataclasses import dataclass

# tools/run-tests gives ctest so many for each core.
SLOTS_PER_CORE = 5


@dataclass(frozen=True)
class Due:
    name: str
    # Those of one suite stay together.
    suite: str
    has_failed: bool
    ended: float
    seconds: float
    # The part of the machine that it takes, up to 1.
    load: float = 1


def in_order(due: Iterable[Due], commit: str) -> list[Due]:
    def key(each: Due) -> tuple[bool, float, bytes]:
        return not each.has_failed, each.ended, hashlib.sha256(f"{commit} {each.suite}".encode()).digest()

    return sorted(due, key=key)


def duration(tests: Iterable[Due]) -> float:
    """An estimate for running them side by side."""
    tests = list(tests)
    return max(sum(each.seconds * each.load for each in tests), max((each.seconds for each in tests), default=0))


def to_plan(seconds_left: float) -> float:
    """A test can take twice as long as last time, with a cold cache or other neighbours. Later rounds use the time that remains."""
    return seconds_left / 2


def choose(ordered: list[Due], seconds: float, with_first: bool) -> list[Due]:
    """Those that fit into `seconds`, and those that may not be postponed."""
    chosen = []
    used = 0.0
    for each in ordered:
        fits = each.seconds <= seconds and used + each.seconds * each.load <= seconds
        if fits or each.has_failed or (with_first and each is ordered[0]):
            chosen.append(each)
            used += each.seconds * each.load
    return chosen
