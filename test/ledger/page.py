"""docs/cluster/unsupported.md"""
import itertools

from entry import STORED, UNSUPPORTED, WARNING

PATH = "docs/cluster/unsupported.md"
HEAD = """# Unsupported fields and settings

<!-- Written by test/ledger/check --write. Do not edit. -->

This page lists every field of a `spec`, field of a configuration file and flag that Keelson knows but does not act on.
None is accepted in silence. It is printed from the [ledger](../test/ledger/README.md), whose check sends each of them to the
program. All others have a test of their effect.

A value in parentheses describes what Keelson does anyway, and is accepted without a message. So is an empty value.
"""
API = """
## API objects

The API server stores a field with a warning all the same, since Kubernetes' own kubelets and controllers may be part of the
cluster. kubectl prints the warning; warnings about the kubelet are given once the cluster has a node. On Keelson's kubelet, a pod
with an unsupported kind of volume, or with `hostUsers: false`, does not start. Fields that are refused or dropped do not work in
Kubernetes 1.32 either; most belong to a [feature gate](operations.md#feature-gates) that is off.
"""
SETTINGS = """
## Configuration files and flags

A warning goes to standard error or to the log when the program starts. What is refused stops the start, and so does a flag that the
program does not know. A feature gate of the kubelet that cannot be changed brings a warning, too.
"""
STORED_HEAD = """
## Stored for other programs

As in Kubernetes, the API server checks and stores these fields for others to read.
"""


def table(columns, entries, middle):
    def key(entry):
        return entry.owner.lower(), entry.owner, middle(entry)

    lines = ["", f"| {' | '.join(columns)} |", "|---|---|---|"]
    for (_, owner, text), rows in itertools.groupby(sorted(entries, key=key), key):
        names = sorted(f"`{row.name}`" + (f" (`{row.accepted}`)" if row.accepted else "") for row in rows)
        lines.append(f"| {owner} | {text} | {', '.join(names)} |")
    return "\n".join(lines) + "\n"


def text(entries, api_types):
    unsupported = [entry for entry in entries if entry.group in UNSUPPORTED]
    return "".join((
        HEAD, API,
        table(("type", "what happens", "fields"), [entry for entry in unsupported if entry.owner in api_types],
              lambda entry: f"warning: {entry.note}" if entry.group == WARNING else entry.group),
        SETTINGS,
        table(("file or program", "what happens", "settings"), [entry for entry in unsupported if entry.owner not in api_types],
              lambda entry: entry.group),
        STORED_HEAD,
        table(("type", "for", "fields"), [entry for entry in entries if entry.group == STORED], lambda entry: entry.note)))
