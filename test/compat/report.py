"""Reads the permitted differences from differences.txt and reports all others."""
import fnmatch
import os
import re
import subprocess
from typing import NamedTuple

DIFFERENCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "differences.txt")


def etcd_version(binary):
    """Debian 12 has 3.4, Debian 13 has 3.5."""
    text = subprocess.run([binary, "--version"], capture_output=True, text=True, check=True).stdout
    return re.search(r"Version: (\d+\.\d+)", text)[1]


def read_intended(etcd, with_password=False):
    """(pattern of names, places, reason) of each difference to this etcd."""
    version = etcd_version(etcd)
    intended = []
    with open(DIFFERENCES, encoding="utf-8") as f:
        for number, line in enumerate(f, 1):
            if line.startswith("#") or not line.strip():
                continue
            fields = [field.strip() for field in line.split("|", 3)]
            if len(fields) != 4 or not re.fullmatch(r"(\d+\.\d+ ?)*(password)?", fields[2]):
                raise SystemExit(f"{DIFFERENCES}:{number}: expected CASES | PLACES | WHEN | reason")
            names, places, when, reason = fields
            versions = when.removesuffix("password").split()
            if (not versions or version in versions) and (with_password or "password" not in when):
                intended += [(name, places.split(", "), reason) for name in re.split(r", (?=[a-z]+/)", names)]
    return intended


def behind_proxy(etcd):
    """What differs behind a gRPC proxy. It does not serve JSON: those cases are left out."""
    differs = [("put/* too large", "the proxy refuses by --max-send-bytes what the server would by --max-request-bytes"),
               ("txn/too large", "likewise"),
               ("ctl/member list*", "the member has another address than the proxy"),
               ("ctl/members as fields", "likewise"),
               ("ctl/endpoint * of the cluster", "likewise"),
               ("ctl/defrag of the cluster", "likewise")]
    if etcd_version(etcd) == "3.4":
        differs += [(f"watch/progress request {when}", "a stream without watches gets no answer, as from etcd 3.5")
                    for when in ("without watcher", "after cancel")]
    return [(name, [""], reason) for name, reason in differs]


class Count(NamedTuple):
    """Of compared cases."""

    equal: int = 0
    intended: int = 0
    failed: int = 0

    def __add__(self, other):
        return Count(*(a + b for a, b in zip(self, other)))


def report(results, intended):
    """Prints each difference once and returns the Count."""
    count = Count()
    for name, found in results.items():
        lines = [(a, r) for p, a, r in intended if fnmatch.fnmatchcase(name, p)]
        at, reason = [part for a, _ in lines for part in a], lines[0][1] if lines else None
        unexpected = [d for d in found if not any(part in d[0] for part in at)]
        if not found and reason is None:
            count += Count(equal=1)
        elif found and not unexpected:
            print(f"differs as intended: {name}: {reason}")
            count += Count(intended=1)
        else:
            count += Count(failed=1)
            print_failure(name, unexpected)
    return count


def print_failure(name, found):
    if not found:
        print(f"FAILED {name}: test/compat/differences.txt lists a difference that no longer occurs")
        return
    print(f"FAILED {name}")
    for path, a, b in found[:12]:
        print(f"    {path}\n        etcd: {a}\n        ours: {b}")
    if len(found) > 12:
        print(f"    and {len(found) - 12} more")
