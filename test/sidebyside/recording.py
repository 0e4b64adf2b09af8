"""What the real control plane showed at each look, as files, and how another result is compared with it.

A file has "== scenario", "-- look", and for each object that has changed since the look before a line with the fields that have.
"""
import fnmatch
import json
import os
import re

import yaml

HERE = os.path.dirname(os.path.abspath(__file__))


def _changes(before, after):
    for name in sorted(before.keys() | after.keys()):
        old, new = before.get(name), after.get(name)
        if new is None:
            yield name, None
        elif old != new:
            changed = {key: new.get(key) for key in sorted(new.keys() | (old or {}).keys()) if new.get(key) != (old or {}).get(key)}
            yield from ((name, {key: value}) for key, value in changed.items()) if name == "Events" else [(name, changed)]


def save(topic, scenarios):
    """`scenarios`: {name: [(look, objects), ...]}"""
    with open(f"{HERE}/recorded/{topic}.txt", "w", encoding="utf-8") as f:
        for scenario, looks in sorted(scenarios.items()):
            f.write(f"== {scenario}\n")
            before = {"Events": {}, "Answers": {}}
            for label, objects in looks:
                f.write(f"-- {label}\n")
                f.writelines(f"{name} {json.dumps(fields, separators=(',', ':'))}\n" for name, fields in _changes(before, objects))
                before = objects


def load(topic):
    scenarios = {}
    if not os.path.exists(f"{HERE}/recorded/{topic}.txt"):
        return scenarios
    with open(f"{HERE}/recorded/{topic}.txt", encoding="utf-8") as f:
        for line in f:
            name, rest = line.rstrip("\n").split(" ", 1)
            if name == "==":
                looks = scenarios[rest] = []
                objects = {"Events": {}, "Answers": {}}
            elif name == "--":
                objects = dict(objects)
                looks.append((rest, objects))
            elif rest == "null":
                del objects[name]
            else:
                fields = {**objects.get(name, {}), **json.loads(rest)}
                objects[name] = {key: value for key, value in fields.items() if value is not None}
    return scenarios


class Differences:
    """differences.yaml"""

    def __init__(self, version):
        with open(f"{HERE}/differences.yaml", encoding="utf-8") as f:
            self.entries = [entry for entry in yaml.safe_load(f) if version in entry.get("versions", [version])]
        for entry in self.entries:
            if not entry.get("reason") or not entry.get("lines"):
                raise ValueError(f"differences.yaml: {entry} lacks its reason or its lines")
        self.used = set()

    def between(self, scenario, real, ours):
        """(lines that no entry explains, places of the entries that explain the others)"""
        entries = [(i, entry) for i, entry in enumerate(self.entries)
                   if any(fnmatch.fnmatch(scenario, pattern) for pattern in entry.get("scenarios", ["*"]))]
        unexplained, used = [], set()
        for line in _lines(real, ours):
            places = {i for i, entry in entries if any(re.fullmatch(pattern, line) for pattern in entry["lines"])}
            used |= places
            if not places:
                unexplained.append(line)
        return unexplained, used

    def unused(self):
        return [entry["reason"] for i, entry in enumerate(self.entries) if i not in self.used and not entry.get("sometimes")]


def _lines(real, ours):
    for name in sorted(real.keys() | ours.keys()):
        if name not in real or name not in ours:
            yield f"only {'real' if name in real else 'ours'}: {name}"
            continue
        for key in sorted(real[name].keys() | ours[name].keys()):
            a, b = real[name].get(key), ours[name].get(key)
            if a != b and name == "Events":
                yield f"only {'real' if a else 'ours'}: event {key}"
            elif a != b:
                yield f"{name} {key}: real {json.dumps(a, sort_keys=True)}, ours {json.dumps(b, sort_keys=True)}"
