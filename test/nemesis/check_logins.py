"""Access that was taken away does not return: not at a member that has shown its end, and nowhere for a linearizable read."""
from collections.abc import Iterator

from .history import Finding, History, show


def check(history: History) -> Iterator[Finding]:
    attempts = history.records["access"]
    ends = history.records["revocation"] + [attempt for attempt in attempts if not attempt["allowed"]]
    for attempt in attempts:
        known = [end for end in ends if end["who"] == attempt["who"] and end["return"] < attempt["call"]
                 and (end["to"] == attempt["to"] or not attempt["serializable"])]
        if attempt["allowed"] and known:
            yield Finding("access returned", f"{show(attempt)} after {show(known[0])}")
