"""Measures the memory of a build's running programs."""
import contextlib
import os
import pathlib
import re
import shutil
import tempfile


def processes_of(bindir: str) -> dict[pathlib.Path, str]:
    """Their folders in /proc, with the name of each one's program."""
    found = {}
    for process in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            folder, name = os.path.split(os.readlink(process / "exe"))
            if folder == bindir:
                found[process] = name
    return found


def memory_kb(process: pathlib.Path) -> dict[str, int]:
    """The fields of smaps_rollup, such as Pss and Pss_Anon."""
    return {name: int(size) for name, size in re.findall(r"^(\w+): +(\d+) kB", (process / "smaps_rollup").read_text(), re.M)}


def fresh_copy(bindir: str) -> str:
    """How a program got into the page cache decides how much of it the kernel maps, which changes the PSS by up to 30 %."""
    folder = os.path.realpath(tempfile.mkdtemp())
    os.symlink(os.path.realpath(f"{bindir}/../share"), f"{folder}/share")
    return shutil.copytree(bindir, f"{folder}/bin")
