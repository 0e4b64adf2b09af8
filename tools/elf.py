"""What a program of any architecture needs in order to run. Unlike ldd, this runs nothing."""
import mmap
import os
import re
import struct
import subprocess
from typing import Iterable, NamedTuple

# By e_machine: the name that Debian and Kubernetes use, and the multiarch directory.
MACHINES = {62: ("amd64", "x86_64-linux-gnu"), 183: ("arm64", "aarch64-linux-gnu")}
PT_LOAD, PT_INTERP, PT_PHDR = 1, 3, 6
C23 = "__isoc23_"
SEGMENT = struct.Struct("<IIQQQQQQ")


class Segment(NamedTuple):
    type: int
    flags: int
    offset: int
    address: int
    physical_address: int
    file_size: int
    size: int
    alignment: int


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


def replace_interpreter(path: str, code: bytes) -> None:
    """Makes the kernel start the program at `code`, without a dynamic loader; see packaging/loader/README.md."""
    page = 0x10000 if architecture(path) == "arm64" else 0x1000
    with open(path, "r+b") as file:
        entry, table, count = struct.unpack("<24xQQ16xH", file.read(58))
        file.seek(table)
        segments = [Segment(*fields) for fields in SEGMENT.iter_unpack(file.read(count * SEGMENT.size))]
        assert {PT_INTERP, PT_PHDR} <= {segment.type for segment in segments}, path
        offset = file.seek(-(-file.seek(0, os.SEEK_END) // page) * page)
        address = -(-max(segment.address + segment.size for segment in segments) // page) * page
        added = code + struct.pack("<Q", entry)
        # The loader computes the program's base address from where it finds this table.
        added += b"".join(SEGMENT.pack(*(segment._replace(address=address + len(added)) if segment.type == PT_PHDR else segment))
                          for segment in segments)
        file.write(added)
        segments.append(Segment(PT_LOAD, 0b101, offset, address, address, len(added), len(added), page))
        file.seek(table)
        file.writelines(SEGMENT.pack(*segment) for segment in segments if segment.type != PT_INTERP)
        file.seek(24)
        file.write(struct.pack("<Q", address))


def allow_glibc(path: str, minor: int) -> None:
    """Lets a program that was built with a later glibc run with 2.`minor`. Since 2.38, strtol and its relatives have a second name,
    under which they also read "0b" numbers. These calls get the first name back. Any other newer function is an error."""
    offsets = {name: int(offset, 16) for name in (".dynsym", ".gnu.version", ".gnu.version_r")
               for offset in _find(rf" {re.escape(name)} +\w+ +\w+ (\w+)", "--section-headers", path)}
    symbols = (re.split(r":.* |@GLIBC_2\.", line) for line in _find(r"\d+: .* UND \w+@GLIBC_2\.\d+", "--dyn-syms", path))
    versions = sorted((int(line.split(".")[1]), offsets[".gnu.version_r"] + int(line.split(":")[0], 16))
                      for line in _find(r"0x\w+: +Name: GLIBC_2\.\d+", "--version-info", path))
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as data:
        for index, name, version in symbols:
            if int(version) <= minor:
                continue
            if not name.startswith(f"{C23}strto"):
                raise SystemExit(f"{path} needs {name} of glibc 2.{version}")
            at = offsets[".dynsym"] + 24 * int(index)
            struct.pack_into("<I", data, at, struct.unpack_from("<I", data, at)[0] + len(C23))
            struct.pack_into("<H", data, offsets[".gnu.version"] + 2 * int(index), 1)  # any version
        # The loader checks each version in this list, so the unused ones repeat the hash and name of the oldest.
        for at in (at for version, at in versions if version > minor):
            for field in 0, 8:
                data.move(at + field, versions[0][1] + field, 4)
