"""Each watch delivers exactly the log's events under its prefix: in order, once, whole revisions at a time, without gaps."""
import collections
from collections.abc import Iterator

from .history import Entry, Finding, History, Record, show


class Watch:
    def __init__(self, history: History, record: Record) -> None:
        self.history = history
        self.record = record
        self.next = record["start"]  # all before it has been delivered
        self.last_event = 0

    def due(self, until: int) -> list[Entry]:
        return [event for events in self.history.log[self.next:until + 1] for event in events
                if event.key.startswith(self.record["prefix"])]

    def take(self, response: Record) -> Finding | None:
        if "created" in response:
            self.next = self.next or response["created"] + 1
        elif "compacted" in response:
            if not self.next < response["compacted"] <= self.history.compacted_before(response["return"]):
                return Finding("watch canceled", f"revision {self.next} had not been compacted")
        elif "progress" in response:
            return self.take_progress(response["progress"])
        else:
            return self.take_events(response)
        return None

    def take_progress(self, revision: int) -> Finding | None:
        if revision < self.last_event:
            return Finding("watch order", f"progress is behind the event of revision {self.last_event}")
        if missed := self.due(revision):
            return Finding("watch gap", f"progress passes {missed[0]}")
        self.next = max(self.next, revision + 1)
        return None

    def take_events(self, response: Record) -> Finding | None:
        events = [Entry(*event) for event, _ in response["events"]]
        revisions = [event.modified for event in events]
        if revisions != sorted(revisions):
            return Finding("watch order", f"revisions {revisions}")
        if revisions[0] < self.next or len(set(events)) < len(events):
            return Finding("watch duplicate", f"revisions {revisions} while {self.next} is due")
        due = self.due(revisions[-1])
        logged = [event for event in events if event.modified <= self.history.last]  # a run that fails may end before its log
        self.last_event, self.next = revisions[-1], revisions[-1] + 1
        if logged != due:
            if wrong := set(logged) - set(due):
                return Finding("wrong event", f"{min(wrong)} is not in the log under this prefix")
            missed = [event for event in due if event not in logged]
            return Finding("watch gap", f"{missed[0]} is missing") if missed else Finding("watch order", f"the log has {due}")
        if self.record["kind"] == "log":  # it does not ask for previous values
            return None
        for event, (_, previous) in zip(logged, response["events"]):
            expected = self.history.states[event.modified - 1].get(event.key)
            if (Entry(*previous) if previous else None) != expected and (
                    previous or event.modified > self.history.compacted_before(response["return"])):
                return Finding("wrong event", f"before {event} came {expected}, not {previous}")
        return None


def check(history: History) -> Iterator[Finding]:
    if history.log_fault:
        yield history.log_fault
    responses = collections.defaultdict(list)
    for response in history.records["response"]:
        responses[response["watch"]].append(response)
    for record in history.records["watch"]:
        watch = Watch(history, record)
        for response in responses[record["watch"]]:
            if finding := watch.take(response):
                yield Finding(finding.kind, f"{finding.text}: {show(record)} got {show(response)}")
                break
