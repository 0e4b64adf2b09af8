"""The command line of a suite, and the loop that runs its cases.

    suite = Suite(__doc__, "--bin", jobs=2)
    options = suite.parse(cases_in(*suite.modules(__file__, "cases_*")))
    suite.run(lambda case: case(options.bin))

The exit status is 1 if a case failed, 2 for a wrong command line, and 77 if nothing could run on this machine.
"""
import argparse
import fnmatch
import importlib
import os
import pathlib
import shutil
import signal
import sys
import time
import traceback
from collections.abc import Callable, Collection, Mapping
from typing import Any

SKIPPED = 77


class Skip(Exception):
    """This machine cannot run the case; the text says why."""


def absent(*programs: str) -> str:
    """Those that are not installed, or ""."""
    return ", ".join(program for program in programs if shutil.which(program) is None)


def skip_if_lacking(*lacks: str) -> None:
    """Ends the program as skipped, unless all texts are empty."""
    if any(lacks):
        print(f"skipped: this machine lacks {', '.join(filter(None, lacks))}")
        sys.exit(SKIPPED)


def clean_up_on_sigterm() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))


def cases_in(*scopes: Mapping[str, Any], prefix: str = "case_") -> dict[str, Any]:
    """The functions with this prefix, by the rest of their names."""
    cases: dict[str, Any] = {}
    for scope in scopes:
        for name, case in scope.items():
            if name.startswith(prefix) and cases.setdefault(name.removeprefix(prefix), case) is not case:
                raise ValueError(f"two cases are named {name}")
    return cases


def by_name(*steps: Callable[..., Any]) -> dict[str, Any]:
    return {step.__name__: step for step in steps}


class Suite(argparse.ArgumentParser):
    """`paths` are required arguments that name a file or folder. With `jobs` the cases are independent, and so many run at a
    time. Without it they are steps that share their servers, and the first failure ends the run."""

    def __init__(self, description: str | None, *paths: str, jobs: int = 0) -> None:
        super().__init__(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
        self._paths = paths
        self._jobs = jobs
        self._results: list[str] = []
        self.cases: dict[str, Any] = {}
        for path in paths:
            self.add_argument(path, type=os.path.abspath, nargs=None if path.startswith("-") else "?")
        self.add_argument("patterns", nargs="*", metavar="CASE", help="a name, or a pattern with wildcards")
        self.add_argument("--only", action="append", default=[], metavar="CASE", help="the same as the argument")
        self.add_argument("--list", action="store_true", help="print the names of the selected cases")
        if jobs:
            self.add_argument("--jobs", type=int, default=jobs, help=f"how many cases run at a time (default: {jobs})")

    def _options(self) -> argparse.Namespace:
        options = self.parse_intermixed_args()
        options.patterns = [*options.patterns, *options.only]
        return options

    def modules(self, script: str, pattern: str) -> list[dict[str, Any]]:
        """Imports the matching modules beside a script, and returns the names that each defines. ctest starts a process for each
        case, so only its module is imported if the command line names one case."""
        files = sorted(pathlib.Path(script).parent.glob(f"{pattern}.py"))
        if len(names := self._options().patterns) == 1:
            definitions = f"\ndef case_{names[0]}(".encode(), f"\ncase_{names[0]} = ".encode()
            files = [file for file in files if any(text in file.read_bytes() for text in definitions)] or files
        return [vars(importlib.import_module(file.stem)) for file in files]

    def parse(self, cases: Mapping[str, Any], keep: Callable[[argparse.Namespace, str], object] | None = None) -> Any:
        """Selects `self.cases` and returns the options. `keep` is asked about each name that the patterns match."""
        options = self._options()
        chosen = set()
        for pattern in options.patterns or ["*"]:
            names = [name for name in _matching(cases, pattern) if keep is None or keep(options, name)]
            if not names:
                self.error(f"no case matches {pattern!r}; --list prints the names")
            chosen.update(names)
        self.cases = {name: case for name, case in cases.items() if name in chosen}
        if options.list:
            print(*self.cases, sep="\n")
            self.exit()
        for path in self._paths:
            if getattr(options, path.lstrip("-")) is None:
                self.error(f"{path} is required")
        if self._jobs:
            self._jobs = options.jobs
            if options.jobs < 1:
                self.error("--jobs must be at least 1")
        clean_up_on_sigterm()
        return options

    def run(self, call: Callable[[Any], object], logs: Callable[[], str] = str) -> None:
        """Gives each case to `call`, and prints `logs` after a failure. It returns only if the run has passed."""
        self.run_some(self.cases, lambda name: call(self.cases[name]), self._jobs)
        if "failed" in self._results:
            print(logs())
        self.finish()

    def run_some(self, names: Collection[str], call: Callable[[str], object], jobs: int) -> None:
        """For a suite that runs in several parts and then calls `finish`. Here `call` gets the name."""
        if jobs > 1 and len(names) > 1:
            from concurrent.futures import ThreadPoolExecutor  # slow to import, and a single case does not need it
            with ThreadPoolExecutor(jobs) as pool:
                self._results += pool.map(lambda name: _run_case(name, call), names)
            return
        for name in names:
            self._results.append(_run_case(name, call))
            if not self._jobs and "failed" in self._results:
                return

    def finish(self) -> None:
        print(", ".join(f"{self._results.count(result)} {result}" for result in ("passed", "failed", "skipped")), flush=True)
        if "failed" in self._results or not self._results:
            self.exit(1)
        if "passed" not in self._results:
            self.exit(SKIPPED)


def _matching(cases: Mapping[str, Any], pattern: str) -> list[str]:
    """A case named TOPIC.NAME is also found by either part."""
    if pattern in cases:
        return [pattern]
    return [name for name in cases if fnmatch.filter([name, *name.split(".")], pattern)]


def _run_case(name: str, call: Callable[[str], object]) -> str:
    began = time.monotonic()
    try:
        note = call(name)
        result, text = "passed", f"ok: {name} ({time.monotonic() - began:.1f} s) {note or ''}"
    except Skip as why:
        result, text = "skipped", f"skipped: {name}: {why}"
    except Exception:
        result, text = "failed", f"FAILED: {name} ({time.monotonic() - began:.1f} s)\n{traceback.format_exc()}"
    print(f"{text.rstrip()}\n", end="", flush=True)  # in one write, because other threads print too
    return result
