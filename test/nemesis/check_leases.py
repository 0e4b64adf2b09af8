"""A lease lasts as long as promised, and its keys go with it: all of them, in one revision, and no others.

A promise counts from the request's call and an end from when a client saw it, so a slow machine cannot cause a finding.
"""
import bisect
import collections
import itertools
from collections.abc import Iterator

from .history import NO_LEASE, Finding, History, Record, show

ROUNDING_S = 0.002  # servers count in milliseconds


def ends(history: History) -> Iterator[tuple[int, int]]:
    """(lease, revision) for each revision that deletes the keys of a lease."""
    for revision in range(2, history.last + 1):
        if history.ends_lease(revision):
            yield history.states[revision - 1][history.log[revision][0].key].lease, revision


def not_found(history: History) -> Iterator[tuple[int, Record]]:
    """(lease, request) for each answer that a lease does not exist."""
    for request in history.records["kv"] + history.records["renew"] + history.records["revoke"]:
        if request.get("error") == NO_LEASE:
            yield request.get("lease") or request["then"][0]["lease"], request


def check_expiry(history: History) -> Iterator[Finding]:
    gone_at: dict[int, float] = collections.defaultdict(lambda: float("inf"))
    for lease, revision in ends(history):
        gone_at[lease] = min(gone_at[lease], history.first_seen(revision))
    for lease, request in not_found(history):
        gone_at[lease] = min(gone_at[lease], request["return"])
    revoked = {request["lease"] for request in history.records["revoke"] if request["call"] < gone_at[request["lease"]]}
    for promise in history.records["grant"] + history.records["renew"]:
        if "error" in promise or promise["lease"] in revoked:
            continue
        gone = gone_at[promise["lease"]]
        # A leader can only measure time with its own monotonic clock.
        skipped = sum(jump["seconds"] for jump in history.records["jump"]
                      if jump["return"] > promise["call"] and jump["call"] < gone)
        early = promise["call"] + promise["ttl"] - skipped - gone
        if early > ROUNDING_S:
            yield Finding("early expiry", f"the lease was gone {early:.3f} s before the time promised to {show(promise)}")


def known_gone(history: History) -> Iterator[tuple[int, int, str]]:
    """(lease, revision, evidence): from that revision on, the lease does not exist."""
    for lease, revision in ends(history):
        yield lease, revision, f"it ended in revision {revision}"
    for request in history.records["revoke"]:
        if "revision" in request:
            yield request["lease"], request["revision"], show(request)
    # An error has no revision, but it is ordered before all linearizable requests that are called after it.
    later = sorted((request["call"], request["revision"]) for request in history.records["kv"]
                   if "revision" in request and not request.get("serializable"))
    lowest = list(itertools.accumulate((revision for _, revision in reversed(later)), min))[::-1]
    for lease, request in not_found(history):
        at = bisect.bisect_right(later, (request["return"], float("inf")))
        if request["type"] != "renew" and at < len(later):  # a renewal is refused as soon as the time is up
            yield lease, lowest[at], show(request)
    if history.complete and not history.log_fault:
        for entry in history.states[-1].values():
            yield entry.lease, history.last, "no member lists a lease at the end"


def check_keys(history: History) -> Iterator[Finding]:
    for lease, revision in ends(history):
        own = sorted(key for key, entry in history.states[revision - 1].items() if entry.lease == lease)
        deleted = sorted(event.key for event in history.log[revision])
        if deleted != own:
            yield Finding("lease keys", f"revision {revision} deletes {deleted}, but lease {lease} has {own}")
    last_key = {entry.lease: (revision, entry.key) for revision, state in enumerate(history.states)
                for entry in state.values() if entry.lease}
    for lease, gone, evidence in known_gone(history):
        if lease in last_key and last_key[lease][0] >= gone:
            revision, key = last_key.pop(lease)
            yield Finding("key outlives lease", f"{key} has lease {lease} at revision {revision}, although {evidence}")


def check(history: History) -> Iterator[Finding]:
    yield from check_expiry(history)
    yield from check_keys(history)
