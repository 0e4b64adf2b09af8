"""The ledger's own files, and the rule that each field is in exactly one group."""
import glob
import json

import cases
from entry import STORED, TESTED, read


def listed(root, path):
    """(place, heading, owner, name, word) for each name. Below a heading, indented lines are "Owner: name name=word ..."."""
    heading = ""
    for number, line in enumerate(read(root, path).splitlines(), 1):
        if line.startswith(" "):
            owner, _, names = line.strip().partition(": ")
            for item in names.split():
                name, _, word = item.partition("=")
                yield f"{path}:{number}", heading, owner, name, word or (name if name.startswith("--") else name.split(".")[-1])
        elif line and not line.startswith("#"):
            heading = line


def unsupported(root):
    return {(owner, name): group for _, group, owner, name, _ in listed(root, "test/ledger/unsupported.txt")}


def samples(root):
    return json.loads(read(root, "test/ledger/samples.json"))


def why_not_shown(root, heading, word):
    path, _, case = heading.partition(": ")
    try:
        return "" if word in cases.words_of(root, path, case) else f"{heading} does not mention {word}"
    except cases.NoCase as why:
        return str(why)


def settle(root, entries):
    """Puts the entries, {(owner, name): Entry}, into their groups. Yields what is wrong."""
    files = [(path, TESTED) for path in sorted(glob.glob("test/ledger/tested/*.txt", root_dir=root))]
    for path, group in (*files, ("test/ledger/stored.txt", STORED)):
        for place, heading, owner, name, word in listed(root, path):
            entry = entries.get((owner, name))
            if entry is None:
                yield f"{place}: there is no {owner}: {name}"
            elif entry.group:
                yield f"{place}: {entry} is also listed as {entry.group} {entry.note}".rstrip()
            else:
                entry.group, entry.note = group, heading
                why = why_not_shown(root, heading, word) if group == TESTED else ""
                if why:
                    yield f"{place}: {entry}: {why}"
    for entry in entries.values():
        if not entry.group:
            yield f"{entry}: neither tested nor unsupported; see test/ledger/README.md"
