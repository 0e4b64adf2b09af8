"""docs/cluster/unsupported.md"""
import itertools

from entry import STORED, UNSUPPORTED, WARNING

PATH = "docs/cluster/unsupported.md"
HEAD = """# Unsupported fields and settings

<!-- Written by test/ledger/check --write. Do not edit. -->

This page lists every `spec` field, configuration field and flag that Keelson knows but does not act on. Each is refused,
gets a warning, or is dropped as by Kubernetes 1.36.
The page is generated from the [ledger](../../test/ledger/README.md), whose check sends each of them to the program.
All other fields and flags have a test of their effect. [Compatibility](compatibility.md) summarizes the missing features.

A value in parentheses is what Keelson does anyway. It is accepted without a message, and so is an empty value.
"""
API = """
## API objects

A field marked "warning" is still stored, because the cluster may include Kubernetes' own kubelets and controllers. kubectl
prints the warning. Warnings about the kubelet appear only if the cluster has a node. On Keelson's kubelet, a pod with an
unsupported volume type does not start.

Refused and dropped fields do not work in Kubernetes 1.36 either. Most belong to a disabled
[feature gate](versions.md#feature-gates).
"""
SETTINGS = """
## Configuration files and flags

Warnings are written to standard error or to the log at startup. The program does not start with a refused setting or an
unknown flag. The kubelet also warns about a feature gate that cannot be changed.
"""
STORED_HEAD = """
## Stored for other programs

The API server validates and stores these fields for other programs to read.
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
