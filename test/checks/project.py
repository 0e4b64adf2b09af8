"""A small project with real make, CMake and ctest, on which tools/checks runs."""
import contextlib
import io
import math
import pathlib
import shutil
import subprocess

from checking.records import Records
from checking.run import Run, Selection
from checking.table import Check

ROOT = pathlib.Path(__file__).resolve().parents[2]
TESTS = Check("slow", "dev", tests="dev")
TARGET = Check("long", "long", 1)
MAKEFILE = """.PHONY: dev test long
dev:
\t@cmake -S . -B build/dev -G Ninja >/dev/null
test: dev
\t@tools/run-tests build/dev 1
long:
\t@echo long$(ONLY) >>build/ran; sh long
"""
REGISTER = """add_test(NAME {name} COMMAND sh -c "echo {name} >>${{CMAKE_SOURCE_DIR}}/build/ran; . ${{CMAKE_SOURCE_DIR}}/{path}")
set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)
"""


class Project:
    """`tests` maps FOLDER.NAME to a shell script, which is kept in test/FOLDER."""

    def __init__(self, folder: pathlib.Path, tests: dict[str, str]) -> None:
        self.root, self._cache = folder / "project", folder / "cache"
        folders = sorted({name.split(".")[0] for name in tests})
        self.write("CMakeLists.txt", "cmake_minimum_required(VERSION 3.25)\nproject(p NONE)\nenable_testing()\n" +
                   "".join(f"add_subdirectory(test/{each})\n" for each in folders))
        for each in folders:
            self.write(f"test/{each}/CMakeLists.txt", "".join(
                REGISTER.format(name=name, path=f"test/{each}/{name}") for name in tests if name.startswith(f"{each}.")))
        for name, script in tests.items():
            self.write(f"test/{name.split('.')[0]}/{name}", script)
        for path, text in {"Makefile": MAKEFILE, ".gitignore": "/build\n", "test/permitted-skips.txt": "", "long": "",
                           "tools/run-tests": "", "build/ran": ""}.items():
            self.write(path, text)
        shutil.copy(ROOT / "tools/run-tests", self.root / "tools/run-tests")
        subprocess.run("git init -q && git -c user.name=t -c user.email=t@localhost commit -qm empty --allow-empty", shell=True,
                       cwd=self.root, check=True)
        self.status, self.output = 0, ""

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    @property
    def last_line(self) -> str:
        return self.output.splitlines()[-1]

    def run(self, *checks: Check, always: Check | None = None, deadline: float = math.inf,
            selection: Selection = Selection()) -> list[str]:
        """Returns the names of what really ran."""
        self.write("build/ran", "")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            run = Run(self.root, Records(self._cache), selection, deadline, 1)
            if always:
                run.always(always)
            run.in_turns(checks)
            self.status = run.finish("make postponed")
        self.output = output.getvalue()
        return sorted((self.root / "build/ran").read_text(encoding="utf-8").split())
