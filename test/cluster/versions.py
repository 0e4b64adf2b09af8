"""Packages and archives to install, and other versions of them that need no second build."""
import os
import pathlib
import re
import tempfile
from collections.abc import Callable

from cluster.install import PROGRAMS, only, packages_in
from cluster.processes import SERVERS_LIBRARY
from harness.network import run

# It passes any check before the switch, and fails as a service.
BROKEN = """#!/bin/sh
case "$*" in *--check-files) exit 0;; esac
[ -z "$INVOCATION_ID" ] && exec "$0.real" "$@"
echo "this version is broken" >&2
exit 1
"""
SUMS = "share/doc/keelson/SHA256SUMS"


def mark(number: int) -> bytes:
    """The end of the programs of that version."""
    return f"\nversion {number} of the test\n".encode()


def _vary(folder: str, number: int, broken: bool = False) -> None:
    for program in (path for pattern in ("*/bin/*", "*/lib*/keelson/*") for path in pathlib.Path(folder).glob(pattern)):
        if program.name in (*PROGRAMS, SERVERS_LIBRARY):
            with program.open("ab") as file:
                file.write(mark(number))
    for program in list(pathlib.Path(folder).glob("*/bin/*")):
        if broken and program.name in ("kube-apiserver", "kubelet"):
            program.rename(f"{program}.real")
            program.write_text(BROKEN, encoding="ascii")
            program.chmod(0o755)


class Versions:
    """`dist` returns the directory with the packages ("deb") or the archive ("archive"). Others are written below `scratch`."""

    def __init__(self, dist: Callable[[str], str], scratch: str) -> None:
        self._dist, self._scratch = dist, scratch

    def packages(self, number: int = 0) -> str:
        """A directory. Version 0 is the original."""
        if not number:
            return self._dist("deb")
        folder = tempfile.mkdtemp(dir=self._scratch)
        for package in packages_in(self._dist("deb")):
            with tempfile.TemporaryDirectory(dir=self._scratch) as tree:
                run("dpkg-deb", "--raw-extract", package, tree)
                _vary(tree, number)
                control = pathlib.Path(tree, "DEBIAN/control")
                old = run("dpkg-deb", "--field", package, "Version").strip()
                control.write_text(re.sub(rf"(Version: |= ){re.escape(old)}", rf"\g<0>+{number}", control.read_text()))
                os.chmod(tree, 0o755)
                os.remove(f"{tree}/DEBIAN/md5sums")
                run("dpkg-deb", "-Znone", "--build", tree, folder)
        return folder

    def archive(self, number: int, broken: bool = False, damaged: bool = False) -> str:
        """`damaged`: the programs do not match their checksums."""
        with tempfile.TemporaryDirectory(dir=self._scratch) as tree:
            run("tar", "-xf", only(f"{self._dist('archive')}/keelson-*-linux-ARCH.tar.gz"), "-C", tree)
            _vary(tree, number, broken)
            if not damaged:
                run("sh", "-ec", f'cd "$1"/*; sums=$(cut -c67- {SUMS} | xargs sha256sum); echo "$sums" >{SUMS}', "sh", tree)
            path = f"{self._scratch}/keelson-{number}.tar.gz"
            run("tar", "-cf", path, "--use-compress-program=gzip -1", "-C", tree, *os.listdir(tree))
        return path
