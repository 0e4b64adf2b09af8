"""Counts what the kernel and the processor do for other processes while a command runs. Needs perf and root."""
import csv

EVENTS = {"instructions": "instructions", "cache-misses": "cache misses", "raw_syscalls:sys_enter": "system calls",
          "context-switches": "switches", "page-faults": "faults"}
# Tracepoints are looked up in tracefs, which not every machine has mounted.
WITH_TRACEFS = 'mountpoint -q /sys/kernel/tracing || mount -t tracefs tracefs /sys/kernel/tracing; exec "$@"'


def counting(pids: list[int], path: str) -> list[str]:
    """The beginning of a command; `read` then finds the counts in `path`."""
    return ["unshare", "--mount", "sh", "-ec", WITH_TRACEFS, "sh", "perf", "stat", "--field-separator=,", f"--output={path}",
            f"--event={','.join(EVENTS)}", f"--pid={','.join(map(str, pids))}", "--"]


def read(path: str) -> dict[str, int]:
    """By the names in EVENTS. Many virtual machines lack the processor's counters; these are then left out."""
    with open(path, encoding="utf-8") as file:
        return {EVENTS[row[2]]: int(row[0]) for row in csv.reader(file) if len(row) > 2 and row[2] in EVENTS and row[0].isdecimal()}
