"""The limits that the kernel has for a pod's cgroup and its parents, with either driver and either version of cgroups."""
import os
from typing import Callable

UNIFIED = os.path.exists("/sys/fs/cgroup/cgroup.controllers")
FILES = ({"weight": "cpu.weight", "quota": "cpu.max", "memory": "memory.max", "pids": "pids.max"} if UNIFIED else
         {"weight": "cpu.shares", "quota": "cpu.cfs_quota_us", "memory": "memory.limit_in_bytes", "pids": "pids.max"})
NO_LIMIT = 1 << 62  # and above, in version 1


def weight(milli_cpu: int) -> int:
    shares = max(2, milli_cpu * 1024 // 1000)
    return 1 + (shares - 2) * 9999 // 262142 if UNIFIED else shares


def find(uid: str) -> str:
    """A command that prints the directories of a pod's cgroup."""
    return f"find /sys/fs/cgroup -type d -name '*pod{uid.replace('-', '[-_]')}*' -prune 2>/dev/null || true"


def limits(run: Callable[[str], str], uid: str, up: int = 0) -> dict[str, int]:
    """Those that are set, of the pod or the cgroup `up` levels above it. `run` runs a script on the pod's node."""
    script = f"for d in $({find(uid)}); do cd $d{'/..' * up}; grep -sH . {' '.join(FILES.values())} || true; done"
    values = {name: value.split()[0] for name, value in (line.split(":") for line in run(script).splitlines())}
    return {what: int(values[name]) for what, name in FILES.items()
            if values.get(name, "").isdigit() and int(values[name]) < NO_LIMIT}
