"""Linearizability, and writes that are applied twice.

Revisions give the order, so there is nothing to search for. Each revision must be the effect of exactly one request (or the end
of a lease), each answer must be what a plain model gives at its revision, and that order must agree with real time.
"""
import collections
from collections.abc import Iterator
from typing import NamedTuple

from .history import COMPACTED, NO_LEASE, Entry, Finding, History, Record, State, apply, deletion, show

# After these errors a write has certainly not been applied. After any other, it may have been, at any later time.
REFUSALS = (NO_LEASE, "etcdserver: rpc not supported for learner")
FUTURE = "etcdserver: mvcc: required revision is a future revision"


class Outcome(NamedTuple):
    succeeded: bool
    results: list[list[Entry]]
    events: list[Entry]


def select(state: State, step: Record) -> list[Entry]:
    key, end = step["key"], step.get("end")
    if not end:
        return [state[key]] if key in state else []
    return [state[k] for k in sorted(state) if key <= k and (k < end or end == "\0")]


def model(history: History, request: Record, revision: int) -> Outcome:
    """What the request does to the store as of that revision."""
    state = dict(history.states[revision])
    succeeded = True
    if "if" in request:
        compared = state.get(request["if"]["key"])
        succeeded = (compared.modified if compared else 0) == request["if"]["modified"]
    outcome = Outcome(succeeded, [], [])
    for step in request["then" if succeeded else "else"]:
        found = select(history.states[step["at"]] if "at" in step else state, step)
        events = []
        if step["do"] == "put":
            created, version = (found[0].created, found[0].version) if found else (revision + 1, 0)
            events = [Entry(step["key"], request["id"], created, revision + 1, version + 1, step.get("lease", 0))]
        elif step["do"] == "delete":
            events = [deletion(entry.key, revision + 1) for entry in found]
        for event in events:
            apply(state, event)
        outcome.results.append(found)
        outcome.events.extend(events)
    return outcome


def is_plain_delete(request: Record) -> bool:
    return [step["do"] for step in request["then"]] == ["delete"]


def attribute(history: History) -> dict[int, Record | None]:
    """The request behind each revision that does not end a lease; None if there is none."""
    by_id = {request["id"]: request for request in history.records["kv"]}
    # A delete leaves no id. If it was answered, its revision is known. Otherwise the earliest one that is left is the best
    # guess: having no answer, it may take effect at any time after its call.
    answered: dict[int, Record] = {}
    unanswered: dict[str, collections.deque[Record]] = collections.defaultdict(collections.deque)
    for request in sorted(filter(is_plain_delete, history.records["kv"]), key=lambda r: r["call"]):
        if "error" not in request and any(request["results"]):
            answered[request["revision"]] = request
        elif "error" in request and request["error"] not in REFUSALS:
            unanswered[request["then"][0]["key"]].append(request)
    authors: dict[int, Record | None] = {}
    for revision in range(2, history.last + 1):
        events = history.log[revision]
        put = next((event for event in events if event.version), None)
        if put:
            authors[revision] = by_id.get(put.value)
        elif revision in answered:
            authors[revision] = answered[revision]
        elif not history.ends_lease(revision):
            waiting = unanswered[events[0].key]
            authors[revision] = waiting.popleft() if waiting and waiting[0]["call"] < history.first_seen(revision) else None
    return authors


def check_revisions(history: History, authors: dict[int, Record | None]) -> Iterator[Finding]:
    first: dict[str, int] = {}
    for revision, request in authors.items():
        events = history.log[revision]
        if request is None:
            yield Finding("unrequested write", f"no request is left that explains revision {revision}: {events}")
        elif first.setdefault(request["id"], revision) != revision:
            yield Finding("double write", f"revisions {first[request['id']]} and {revision} are both {show(request)}")
        elif request.get("error") in REFUSALS:
            yield Finding("refused write", f"revision {revision} is {show(request)}")
        elif revision <= (seen := history.newest_before(request["call"])):
            yield Finding("write out of order", f"revision {seen} had been seen before the call of {revision}: {show(request)}")
        elif events != (expected := model(history, request, revision - 1).events):
            yield Finding("wrong write", f"revision {revision} is {events}, not {expected}: {show(request)}")


def check_answer(history: History, request: Record, applied: list[int]) -> Iterator[Finding]:
    """`applied`: the revisions that this request has made."""
    revision = request["revision"]
    if revision > history.last:
        if history.complete and not history.log_fault:
            yield Finding("lost write", f"the log ends at revision {history.last}, before {show(request)}")
        return
    if applied and revision not in applied:
        yield Finding("wrong answer", f"applied as revision {applied[0]}, but answered with {show(request)}")
        return
    expected = model(history, request, revision - 1 if applied else revision)
    results = [[Entry(*entry) for entry in result] for result in request["results"]]
    wrote = any(step["do"] == "put" or (step["do"] == "delete" and result)
                for step, result in zip(request["then" if request["succeeded"] else "else"], results))
    if wrote and not applied:
        yield Finding("lost write", f"revision {revision} is {history.log[revision]}, not {show(request)}")
    elif (request["succeeded"], results) != (expected.succeeded, expected.results) or (expected.events and not applied):
        yield Finding("wrong answer", f"expected {expected}: {show(request)}")
    elif not applied and not request.get("serializable") and revision < (seen := history.newest_before(request["call"])):
        yield Finding("stale read", f"revision {seen} had been seen before the call of {show(request)}")


def check_error(history: History, request: Record) -> Iterator[Finding]:
    """The workload only reads at revisions that it has seen."""
    error = request["error"]
    if error == FUTURE:
        yield Finding("stale read", f"the revision had been seen before the call of {show(request)}")
    elif error == COMPACTED and request["then"][0].get("at", float("inf")) >= history.compacted_before(request["return"]):
        yield Finding("wrong answer", f"nobody had compacted that far: {show(request)}")


def check(history: History) -> Iterator[Finding]:
    authors = attribute(history)
    yield from check_revisions(history, authors)
    applied = collections.defaultdict(list)
    for revision, author in authors.items():
        if author:
            applied[author["id"]].append(revision)
    for request in history.records["kv"]:
        yield from check_error(history, request) if "error" in request else check_answer(history, request, applied[request["id"]])
