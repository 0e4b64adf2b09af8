"""No member shows an older state than it has shown, also after a crash: not in a serializable read, and not as the start of a
watch from now. Members of earlier releases did, so those that have run one are left out."""
import collections
from collections.abc import Iterator

from .history import Finding, History, Record, show


def shown(history: History) -> Iterator[tuple[Record, float, int]]:
    """The request, the time of its answer, and the member's revision in that."""
    watches = {watch["watch"]: watch for watch in history.records["watch"] if watch["kind"] == "brief"}
    for request in history.records["kv"]:
        if "revision" in request:
            yield request, request["return"], request["revision"]
    for response in history.records["response"]:
        if "created" in response and response["watch"] in watches:
            yield watches[response["watch"]], response["return"], response["created"]


def check(history: History) -> Iterator[Finding]:
    exempt = {None, "any", *(record["member"] for record in history.records["earlier release"])}
    moments = []
    for request, time, revision in shown(history):
        if request.get("to") not in exempt:
            moments += [(request["call"], False, revision, request), (time, True, revision, request)]
    newest: dict[str, int] = collections.defaultdict(int)
    for _, is_answer, revision, request in sorted(moments, key=lambda moment: moment[:2]):
        if is_answer:
            newest[request["to"]] = max(newest[request["to"]], revision)
        elif revision < newest[request["to"]]:
            yield Finding("member went back", f"it had shown revision {newest[request['to']]}, but {revision} to {show(request)}")
