"""What a program of any architecture needs in order to run. Unlike ldd, this runs nothing."""
import os
import re
import subprocess
from typing import Iterable

# By e_machine: the name that Debian and Kubernetes use, and the multiarch directory.
MACHINES = {62: ("amd64", "x86_64-linux-gnu"), 183: ("arm64", "aarch64-linux-gnu")}


def _machine(path: str) -> tuple[str, str]:
    with open(path, "rb") as file:
        header = file.read(20)
    number = int.from_bytes(header[18:20], "little")
    if header[:4] != b"\x7fELF" or number not in MACHINES:
        raise SystemExit(f"{path} is not a program for amd64 or arm64")
    return MACHINES[number]


def architecture(path: str) -> str:
    return _machine(path)[0]


def triplet(path: str) -> str:
    return _machine(path)[1]


def _find(pattern: str, option: str, path: str) -> list[str]:
    shown = subprocess.run(["readelf", "--wide", option, path], check=True, capture_output=True, text=True,
                           env={**os.environ, "LC_ALL": "C"})
    return re.findall(pattern, shown.stdout)


def interpreter(path: str) -> list[str]:
    """The dynamic loader's path; empty for a static program."""
    return _find(r"program interpreter: (.*)\]", "--program-headers", path)


def needed(path: str) -> list[str]:
    return _find(r"\(NEEDED\).*\[(.*)\]", "--dynamic", path)


def glibc_version(paths: Iterable[str]) -> tuple[int, int]:
    """The oldest glibc that has all symbols of these files."""
    names = (name for path in paths for name in _find(r"Name: GLIBC_(2\.\d+|ABI_DT_RELR)", "--version-info", path))
    return max((2, 36 if name == "ABI_DT_RELR" else int(name[2:])) for name in names)


def locate(name: str, user: str, root: str) -> str:
    """The path within `root` of the library `name`, which the file `user` needs."""
    for folder in f"/lib/{triplet(user)}", f"/usr/lib/{triplet(user)}", "/usr/lib", "/usr/local/lib":
        if os.path.exists(f"{root}{folder}/{name}"):
            return f"{folder}/{name}"
    raise SystemExit(f"{user} needs {name}, which is not in {root or '/'}")


def libraries(programs: Iterable[str], root: str = "") -> list[str]:
    """The paths within `root` of all libraries that the programs load, directly or not."""
    found: dict[str, str] = {}
    users = list(programs)
    for user in users:  # grows
        for name in needed(user):
            if name not in found:
                found[name] = locate(name, user, root)
                users.append(root + found[name])
    return sorted(found.values())
