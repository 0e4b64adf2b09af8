"""The unprivileged children of the kubelet and kube-proxy."""
import contextlib
import os
import pathlib

NAMES = ("kubelet-ports", "kubelet-parser", "proxy-ports")


def children(pid: int) -> dict[str, int]:
    found = {}
    for child in pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii").split():
        with contextlib.suppress(OSError):  # a program that has just ended
            found[status(int(child))["Name"]] = int(child)
    return {name: child for name, child in found.items() if name in NAMES}


def status(pid: int) -> dict[str, str]:
    lines = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="utf-8").splitlines()
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def is_unprivileged(pid: int) -> bool:
    has = status(pid)
    only_root = pathlib.Path("/proc/self/uid_map").read_text(encoding="ascii").split()[2:] == ["1"]
    is_confined = (int(has["CapPrm"], 16), has["NoNewPrivs"], has["Seccomp"]) == (0, "1", "2")
    return is_confined and (only_root or "0" not in has["Uid"].split())


def listening_ports(pid: int) -> set[int]:
    held = set()
    for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            held.add(os.readlink(link))
    rows = [line.split() for table in pathlib.Path(f"/proc/{pid}/net").glob("tcp*") for line in table.read_text().splitlines()]
    return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in held}
