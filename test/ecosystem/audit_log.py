"""Finds refused requests and loops of writes in the API server's audit log."""
import collections
import json
import re
import time
from collections.abc import Collection
from typing import Any

from cluster.machines import Machine

POLICY = "{apiVersion: audit.k8s.io/v1, kind: Policy, omitStages: [RequestReceived, ResponseStarted], rules: [{level: Metadata}]}"
WRITES = ("create", "update", "patch", "delete", "deletecollection")
REST_S = 15
WRITES_AT_REST, RENEWALS_AT_REST = 5, 20  # of one object; a lease is usually renewed every 2 s
# Clients expect these answers from any server.
ORDINARY = (r"^(404|409|410) ", r"^\d+ \S+ get /(readyz|livez|healthz)", r"^403 .* (being terminated|definition is terminating)")


def summary(event: Any) -> str:
    status = event["responseStatus"]
    return (f"{status['code']} {event['user'].get('username', '-')} {event['verb']} {event['requestURI'].split('?')[0]}: "
            f"{status.get('message', '')}")


class AuditLog:
    def __init__(self, server: Machine) -> None:
        self._server = server
        self._judged = 0

    def _events(self) -> list[Any]:
        with open(f"{self._server.disk}/var/log/keelson/audit.log", encoding="utf-8") as file:
            return [json.loads(line) for line in file if line.endswith("\n")]

    def refusals(self, expected: Collection[str]) -> list[str]:
        """Those since the last call whose summaries match none of these regular expressions."""
        events = self._events()[self._judged:]
        assert events, "the audit log has no new events"
        self._judged += len(events)
        found = collections.Counter(summary(event) for event in events if event["responseStatus"]["code"] >= 400)
        return [f"{n} times {line}" for line, n in found.items()
                if not any(re.search(pattern, line, re.S) for pattern in (*ORDINARY, *expected))]

    def loops(self) -> list[str]:
        """Watches for a while. Objects with generated names count together."""
        before = len(self._events())
        time.sleep(REST_S)
        writers = collections.defaultdict(list)
        for event in self._events()[before:]:
            target = event.get("objectRef", {})
            if event["verb"] in WRITES and not target["resource"].endswith("reviews"):
                writers[target["resource"], target.get("namespace", ""), target.get("name", "")].append(
                    event["user"].get("username", "-"))
        return [f"{'/'.join(key)} was written {len(users)} times in {REST_S} s by {', '.join(sorted(set(users)))}"
                for key, users in writers.items() if len(users) > (RENEWALS_AT_REST if key[0] == "leases" else WRITES_AT_REST)]
