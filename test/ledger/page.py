"""docs/cluster/unsupported.md, and the pages of flags beside it."""
import itertools

from entry import DROPPED, NEXT_RELEASE, STORED, UNSUPPORTED, WARNING

PATH = "docs/cluster/unsupported{}.md"
# The end of a page's name, and its subject. One page would be longer than the manual allows.
PARTS = {"-control-plane": "the control plane", "-nodes": "the kubelet and kube-proxy", "-store": "the store"}
HEAD = """# Unsupported fields and settings

<!-- Written by test/ledger/check --write. Do not edit. -->

This page lists every `spec` field, configuration field and flag that Keelson knows but does not act on. Each is refused,
gets a warning, or is dropped as by Kubernetes 1.36.
The page is generated from the [ledger](../../test/ledger/README.md), whose check sends each of them to the program.
All other fields and flags have a test of their effect. [Compatibility](compatibility.md) summarizes the missing features.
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

"""
PART_HEAD = """# Unsupported settings of {}

<!-- Written by test/ledger/check --write. Do not edit. -->

Warnings are written to standard error or to the log at startup. The program does not start with a refused setting or an
unknown flag. The kubelet also warns about a feature gate that cannot be changed.

An accepted value is what Keelson does anyway. It causes no message, and neither does an empty value.
[Unsupported fields and settings](unsupported.md) has the other lists.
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
        names = sorted(f"`{row.name}`" for row in rows)
        lines.append(f"| {owner} | {text} | {', '.join(names)} |")
    return "\n".join(lines) + "\n"


def part_of(owner):
    if owner.startswith("kv"):
        return "-store"
    return "-nodes" if owner.lower().startswith(("kubelet", "kube-proxy", "kubeproxy")) else "-control-plane"


def part_text(part, settings):
    text = PART_HEAD.format(PARTS[part])
    entries = sorted((entry for entry in settings if part_of(entry.owner) == part), key=lambda e: (e.owner.lower(), e.name))
    for owner, rows in itertools.groupby(entries, lambda entry: entry.owner):
        text += f"\n## {owner}\n\n| setting | what happens | accepted values |\n|---|---|---|\n"
        for row in rows:
            accepted = f"`{row.accepted}` " if row.accepted else ""
            text += f"| `{row.name}` | {row.group} | {accepted}|\n"
    return text


def texts(entries, api_types, later):
    """{path: text}. `later`: the fields that only the next release keeps."""
    unsupported = [entry for entry in entries if entry.group in UNSUPPORTED]
    settings = [entry for entry in unsupported if entry.owner not in api_types]
    main = "".join((
        HEAD, API,
        table(("type", "what happens", "fields"), [entry for entry in unsupported if entry.owner in api_types] + later,
              lambda entry: f"{DROPPED} without `--emulated-version={NEXT_RELEASE}`" if entry in later
              else f"warning: {entry.note}" if entry.group == WARNING else entry.group),
        SETTINGS,
        *(f"- [Settings of {subject}](unsupported{part}.md)\n" for part, subject in PARTS.items()),
        STORED_HEAD,
        table(("type", "for", "fields"), [entry for entry in entries if entry.group == STORED], lambda entry: entry.note)))
    return {PATH.format(""): main} | {PATH.format(part): part_text(part, settings) for part in PARTS}
