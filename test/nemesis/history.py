"""A recorded history: requests with their times, and the log of all changes that a watch of every key has delivered."""
import bisect
import collections
import itertools
import json
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

Record = dict[str, Any]
NO_LEASE = "etcdserver: requested lease not found"
COMPACTED = "etcdserver: mvcc: required revision has been compacted"


class Entry(NamedTuple):
    """A key's state. As an event, version 0 is a deletion."""
    key: str
    value: str
    created: int
    modified: int
    version: int
    lease: int


class Finding(NamedTuple):
    kind: str
    text: str


State = dict[str, Entry]


def read(path: str) -> list[Record]:
    with open(path, encoding="utf-8") as file:
        return [json.loads(line) for line in file]


def deletion(key: str, revision: int) -> Entry:
    return Entry(key, "", 0, revision, 0, 0)


def apply(state: State, event: Entry) -> None:
    if event.version:
        state[event.key] = event
    else:
        state.pop(event.key, None)


def show(record: Record) -> str:
    return json.dumps(record, sort_keys=True)[:900]


class History:
    """`log[r]` has the events of revision r and `states[r]` the keys after it; revision 1 is the empty store. The log ends
    before the first revision that its watch missed or repeated, which the check of watches reports."""

    def __init__(self, records: Iterable[Record]) -> None:
        self.records: dict[str, list[Record]] = collections.defaultdict(list)
        for record in records:
            self.records[record["type"]].append(record)
        self.complete = bool(self.records["end"])  # the log has all that any answer has shown
        self.log: list[list[Entry]] = [[], []]
        self.states: list[State] = [{}, {}]
        self.log_fault = self._read_log()
        self.last = len(self.log) - 1
        shown = sorted(self._revisions_shown())
        self._times = [time for time, _ in shown]
        self._newest = list(itertools.accumulate((revision for _, revision in shown), max))

    def _read_log(self) -> Finding | None:
        watches = {watch["watch"] for watch in self.records["watch"] if watch["kind"] == "log"}
        for response in self.records["response"]:
            if response["watch"] not in watches:
                continue
            events = (Entry(*event) for event, _ in response.get("events", ()))
            for revision, group in itertools.groupby(events, lambda event: event.modified):
                if revision != len(self.log):
                    return Finding("watch gap" if revision > len(self.log) else "watch duplicate",
                                   f"the watch of all keys has revision {revision} after {len(self.log) - 1}: {show(response)}")
                self.log.append(list(group))
                self.states.append(dict(self.states[-1]))
                for event in self.log[-1]:
                    apply(self.states[-1], event)
        return None

    def _revisions_shown(self) -> Iterator[tuple[float, int]]:
        for record in self.records["kv"] + self.records["revoke"]:
            if "revision" in record:
                yield record["return"], record["revision"]
        for record in self.records["response"]:
            if "events" in record:
                yield record["return"], record["events"][-1][0][3]

    def newest_before(self, time: float) -> int:
        """The highest revision that any client had seen before that time."""
        count = bisect.bisect_left(self._times, time)
        return self._newest[count - 1] if count else 1

    def first_seen(self, revision: int) -> float:
        """When a client first saw this revision of the log, or a later one. It was committed by then."""
        return self._times[bisect.bisect_left(self._newest, revision)]

    def compacted_before(self, time: float) -> int:
        """The highest compaction that had been requested by then, whatever the answer."""
        return max((record["at"] for record in self.records["compact"] if record["call"] < time), default=0)

    def ends_lease(self, revision: int) -> bool:
        """Whether the revision only deletes keys that have a lease. The workload never deletes such keys itself."""
        before = self.states[revision - 1]
        return all(not event.version and event.key in before and before[event.key].lease for event in self.log[revision])
