"""Writes keep field sets as text and hand their objects to the cache. Neither may show."""
import json
import random
import re
from typing import Any

from cases_answers import raw
from cases_api import expect
from cases_custom import define, definition
from cases_parallel import APPLY, DEPLOYMENTS, JSON, MERGE, PODS, WIDGETS
from cases_policy import bind, policy

STRATEGIC = "application/strategic-merge-patch+json"
NAMES = ("a", "b", "status", 'q"\\', '"fieldsV1":{}}]', "<&>")
ENTRY = {"manager": "z", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": {"f:z": {}, "f:a": {}}}
KINDS = {PODS: ("v1", "Pod"), DEPLOYMENTS: ("apps/v1", "Deployment"), WIDGETS: ("example.com/v1", "Widget")}


def random_object(chance: random.Random, path: str, name: str) -> dict[str, Any]:
    env = [{"name": n, "value": "v"} for n in (NAMES if path == PODS else chance.sample(NAMES, 2))]
    spec: dict[str, Any] = {"containers": [{"name": "c", "image": chance.choice("ij"), "env": env, "ports": [],
                                            "resources": {"limits": {"cpu": "0.5", "memory": "1024Mi"}}}]}
    if path == DEPLOYMENTS:
        metadata = {"labels": {"a": "b"}, **({"managedFields": [ENTRY]} if chance.random() < 0.1 else {})}
        spec = {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": metadata, "spec": spec}}
    return {"apiVersion": KINDS[path][0], "kind": KINDS[path][1], "metadata": {"name": name, "labels": {chance.choice("kl"): "v"}},
            "spec": spec}


def random_write(chance: random.Random, path: str, name: str) -> tuple[str, str, object, str]:
    whole = random_object(chance, path, name)
    query = f"?fieldManager={chance.choice('mmn')}" + ("&dryRun=All" if chance.random() < 0.1 else "")
    one, of_status = f"{path}/{name}{query}", f"{path}/{name}/status{query}"
    condition = {"type": chance.choice((*NAMES, "Ready", "\u00e4")), "status": chance.choice(("True", "False", 1))}
    status = {"status": {"conditions": [condition], "phase": chance.choice(("Pending", "Running"))}}
    return chance.choice((
        ("POST", path + query, whole, JSON), ("PUT", one, whole, JSON), ("PATCH", one, whole, APPLY),
        ("PATCH", f"{one}&force=true", whole, APPLY), ("PATCH", one, {"metadata": whole["metadata"]}, MERGE),
        ("PATCH", one, {"metadata": {"managedFields": chance.choice(([ENTRY], [{}]))}}, MERGE),
        ("PATCH", one, [{"op": "add", "path": "/metadata/managedFields/0/fieldsV1/f:y", "value": {}}],
         "application/json-patch+json"),
        ("PATCH", of_status, status, STRATEGIC), ("PATCH", of_status, {"metadata": whole["metadata"], **status}, STRATEGIC),
        ("PATCH", of_status, {**whole, **status}, chance.choice((STRATEGIC, MERGE, APPLY)))))


def timeless(answer: Any) -> str:
    answer["metadata"].get("managedFields", []).sort(key=lambda entry: json.dumps({**entry, "time": ""}, sort_keys=True))
    return re.sub(r'(uid|resourceVersion|time|creationTimestamp)\\?": ?\\?"[^"]*', r"\1", json.dumps(answer, sort_keys=True))


def transcript(server: Any, count: int) -> list[object]:
    """Sends each write twice, and notes the answers and which of them have a new resourceVersion."""
    chance = random.Random(1)
    notes: list[object] = []
    versions = set()
    for i in range(count):
        write = random_write(chance, chance.choice(list(KINDS)), f"o{i // 50}")
        if write[3] == "application/json-patch+json":  # the order of entries depends on the time
            entries = server.call("GET", write[1].split("?")[0])[1]["metadata"].get("managedFields", [])
            if len(entries) > 1:
                continue
        for _ in range(2):
            code, answer = server.call(*write)
            version = answer["metadata"].get("resourceVersion")
            notes.append((write, code, version in versions, timeless(answer) if code != 422 else answer["reason"]))
            versions.add(version)
    return notes


def define_widgets(server: Any) -> None:
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": schema,
                                         "subresources": {"status": {}}}]))


def case_shortcuts_change_no_answer(server: Any) -> None:
    """With any policy, field sets are trees and a pod's spec is always decoded."""
    define_widgets(server)
    short = transcript(server, 100)
    for path in KINDS:
        server.must("DELETE", path)
    expect(policy(server, "any", {"expression": "true"})[0] == 201, "a policy")
    bind(server, "any")
    for pair in zip(short, transcript(server, 100), strict=True):
        expect(pair[0] == pair[1], pair)


def case_shortcuts_fill_the_cache_like_a_restart(server: Any) -> None:
    def lists() -> list[bytes]:
        paths = [path + query for path in KINDS for query in ("", "?labelSelector=k")]
        return [re.sub(rb'"resourceVersion":"\d+"', b"", raw(server, path)[1])
                for path in (*paths, f"{PODS}?fieldSelector=status.phase=Pending")]

    define_widgets(server)
    transcript(server, 100)
    uid = server.create(WIDGETS, random_object(random.Random(1), WIDGETS, "twice"))["metadata"]["uid"]
    changed = server.must("PATCH", f"{WIDGETS}/twice", {"before": {"uid": uid}}, MERGE)
    expect(changed["before"] == {"uid": uid} and "resourceVersion" in changed["metadata"], changed)
    for path in KINDS:
        server.create(path, {**random_object(random.Random(1), path, ""), "metadata": {"name": "new", "labels": {"k": "v"}}})
    before = lists()
    expect(all(b'"uid"' in text for text in before), before)
    server.stop()
    server.start()
    expect(lists() == before, before)
