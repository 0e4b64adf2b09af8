"""The processes of a test machine, read from outside."""
import contextlib
import os
import pathlib
import re
from typing import NamedTuple

from cluster.machines import Machine

SERVERS_LIBRARY = "libkeelson-servers.so"
PF_FORKNOEXEC = 0x40


class Process(NamedTuple):
    pid: int  # on the machine
    started: int  # clock ticks
    name: str
    arguments: tuple[str, ...]
    in_pod: bool
    is_container: bool  # the first process of one
    is_fork: bool  # it has its parent's name and arguments

    def flag(self, name: str) -> str | None:
        """The last value of --NAME=VALUE; "true" for --NAME alone."""
        values = [word.partition("=")[2] if "=" in word else "true" for word in self.arguments if word.split("=")[0] == f"--{name}"]
        return values[-1] if values else None


def _proc(machine: Machine) -> pathlib.Path:
    return pathlib.Path(f"/proc/{machine.init}/root/proc")


def processes(machine: Machine) -> list[Process]:
    found = []
    for folder in _proc(machine).glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has ended
            arguments = tuple((folder / "cmdline").read_text(errors="replace").split("\0")[:-1])
            if arguments:
                in_pod = "kubepods" in (folder / "cgroup").read_text()
                stat = (folder / "stat").read_text().rsplit(")", 1)[1].split()
                found.append(Process(int(folder.name), int(stat[19]), os.path.basename(arguments[0]), arguments, in_pod,
                                     in_pod and bool(re.search(r"^NSpid:.*\t1$", (folder / "status").read_text(), re.M)),
                                     bool(int(stat[6]) & PF_FORKNOEXEC)))
    return found


def process(machine: Machine, name: str) -> Process:
    found = [each for each in processes(machine) if each.name == name]
    assert found, f"{name} does not run on {machine}"
    return min(found, key=lambda each: each.is_fork)


def pss_bytes(machine: Machine, of: Process, field: str = "Pss") -> int:
    return 1024 * int(re.findall(rf"^{field}: +(\d+)", (_proc(machine) / f"{of.pid}/smaps_rollup").read_text(), re.M)[0])


def mapped_files(machine: Machine, of: Process) -> dict[str, pathlib.Path]:
    """By base name; each path opens the file that is mapped, even if it was replaced since."""
    found = {}
    for link in (_proc(machine) / f"{of.pid}/map_files").iterdir():
        with contextlib.suppress(FileNotFoundError):  # it was just unmapped
            found[os.path.basename(os.readlink(link)).removesuffix(" (deleted)")] = link
    return found


def runs_file_ending(machine: Machine, of: Process, mark: bytes) -> bool:
    """True if both the launcher and the library with its code end so."""
    def ending(path: pathlib.Path) -> bytes:
        with open(path, "rb") as file:
            file.seek(-len(mark), os.SEEK_END)
            return file.read()
    return ending(_proc(machine) / f"{of.pid}/exe") == mark == ending(mapped_files(machine, of)[SERVERS_LIBRARY])
