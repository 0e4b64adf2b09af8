"""Judges a history: what is wrong in it, and whether enough happened for a clean one to mean something."""
import collections
from typing import NamedTuple

from . import check_kv, check_leases, check_logins, check_members, check_watches
from .history import Finding, History

SHOWN_PER_KIND = 3


class Count(NamedTuple):
    what: str
    seen: int
    needed: int


def findings(history: History) -> list[Finding]:
    parts = check_kv, check_watches, check_leases, check_members, check_logins
    return [finding for part in parts for finding in part.check(history)]


def coverage(history: History) -> list[Count]:
    """The minimums are a small part of what one pass through the faults gives."""
    records = history.records
    answered = [request for request in records["kv"] if "error" not in request]
    reads = [request for request in answered if request["then"][0]["do"] == "get"]
    unanswered = {request["id"] for request in records["kv"] if "error" in request and request["then"][0]["do"] == "put"
                  and request["error"] not in check_kv.REFUSALS}
    applied = {event.value for events in history.log for event in events}
    # These show that clients did reach members that were behind.
    stale = [read for read in reads if read.get("serializable") and read["revision"] < history.newest_before(read["call"])]
    checked = {watch["watch"] for watch in records["watch"] if watch["kind"] != "log"}
    responses = [response for response in records["response"] if response["watch"] in checked]
    ended = {lease for lease, _ in check_leases.ends(history)}
    revoked = {request["lease"] for request in records["revoke"]}
    return [
        Count("revisions", history.last - 1, 300),
        Count("linearizable reads", sum(not read.get("serializable") for read in reads), 300),
        Count("serializable reads that were behind", len(stale), 1),
        Count("reads in several messages", sum(read.get("messages", 0) > 1 for read in reads), 5),
        Count("writes without an answer", len(unanswered), 20),
        Count("of these applied", len(unanswered & applied), 1),
        Count("watch events", sum(len(response.get("events", ())) for response in responses), 500),
        Count("progress notifications", sum("progress" in response for response in responses), 10),
        Count("renewals", sum("error" not in request for request in records["renew"]), 10),
        Count("leases with keys that expired", len(ended - revoked), 2),
        Count("leases with keys that were revoked", len(ended & revoked), 1),
        Count("reads before the end of an access", sum(attempt["allowed"] for attempt in records["access"]), 6),
        Count("refused after it", sum(not attempt["allowed"] for attempt in records["access"]), 6),
        Count("faults", len(records["fault"]), 1),
        Count("terms with a leader", len({record["term"] for record in records["leader"]}), 3),
    ]


def judge(history: History) -> bool:
    """Prints the counts and the findings. Returns whether the history passes."""
    counts = coverage(history)
    print("; ".join(f"{count.what}: {count.seen}" for count in counts))
    by_kind = collections.defaultdict(list)
    for finding in findings(history):
        by_kind[finding.kind].append(finding.text)
    for count in counts:
        if count.seen < count.needed:
            by_kind["too little happened"].append(f"{count.what}: {count.seen}, at least {count.needed} are needed")
    if not history.complete:
        by_kind["unfinished"].append("the history ends before the final reads")
    for kind, texts in by_kind.items():
        print(f"FAILED: {kind} ({len(texts)})", *texts[:SHOWN_PER_KIND], sep="\n    ")
    return not by_kind
