"""Raw requests that a real kube-apiserver has answered: ours answers the same, but for what http/differences.txt explains."""
import fnmatch
import os
import sys

from cases_api import expect
from harness.upstream import UpstreamApiServer

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "http")
sys.path.insert(0, HERE)

import answers  # noqa: E402


def is_recording(server):
    return isinstance(server, UpstreamApiServer) and bool(os.environ.get("RECORD"))


def write_recording(server, folder, blocks):
    version = server.call("GET", "/version")[1]["gitVersion"]
    with open(os.path.join(folder, "recorded.txt"), "w", encoding="utf-8") as f:
        f.writelines([f"# Recorded on kube-apiserver {version} (Kubernetes, Apache License 2.0). See README.md.\n\n", *blocks])


def read(name):
    with open(os.path.join(HERE, name), encoding="utf-8") as f:
        return f.read()


class Differences:
    """Lines "NAME | PLACES | reason"; each has to be of use. None applies to Kubernetes' own server."""

    def __init__(self, server, text):
        text = "" if isinstance(server, UpstreamApiServer) else text
        lines = [line.split(" | ") for line in text.splitlines() if line and not line.startswith("#")]
        expect(all(len(line) == 3 and line[2] for line in lines), "NAME | PLACES | reason")
        self.known = [(name, set(places.split())) for name, places, _ in lines]
        self.used = set()
        self.found = []

    def judge(self, name, places, what):
        """`places` are where two answers differ, `what` shows both."""
        for place in sorted(places):
            explained = {(i, place) for i, (pattern, known) in enumerate(self.known)
                         if fnmatch.fnmatchcase(name, pattern) and place in known}
            self.used |= explained
            if not explained:
                self.found.append(f"{name}: {place}\n  {what}")

    def failures(self):
        return self.found + [f"no longer different: {name} at {place}" for i, (name, places) in enumerate(self.known)
                             for place in places if (i, place) not in self.used]


def case_upstream134_recorded_answers(server):
    found = {request.name: answers.ask(server.connect, request) for request in answers.read_requests(read("requests.txt"))}
    if is_recording(server):
        write_recording(server, HERE, (answers.write_answer(*item) for item in found.items()))
    known = Differences(server, read("differences.txt"))
    recorded = answers.read_answers(read("recorded.txt"))
    for name, ours in found.items():
        known.judge(name, answers.differences(ours, recorded[name]), f"ours   {ours}\n  theirs {recorded[name]}")
    expect(not known.failures(), "\n".join(known.failures()))
