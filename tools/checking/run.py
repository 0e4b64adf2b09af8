"""One run of a set of checks: gives each its turn, records the results, and sums them up."""
import collections
import dataclasses
import fnmatch
import math
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import zlib
from collections.abc import Sequence

from checking import ctest, skips, turns
from checking.ctest import Outcome
from checking.inputs import Sources
from checking.records import Record, Records
from checking.table import Check
from checking.turns import Due

# Results are recorded when ctest ends, so this is the most that an interruption loses.
ROUND_SECONDS = 20 * 60


@dataclasses.dataclass(frozen=True)
class Selection:
    # Patterns for CHECK or CHECK/TEST; none selects all.
    parts: Sequence[str] = ()
    # The Kth of N disjoint parts that together hold everything.
    share: tuple[int, int] = (1, 1)

    def has_check(self, check: Check) -> bool:
        matches = not self.parts or any(fnmatch.fnmatchcase(check.name, part.split("/")[0]) for part in self.parts)
        return matches and (bool(check.tests) or self._is_in_share(check.name))

    def has_test(self, name: str) -> bool:
        matches = not self.parts or any(fnmatch.fnmatchcase(name, part if "/" in part else f"{part}/*") for part in self.parts)
        return matches and self._is_in_share(name)

    def _is_in_share(self, name: str) -> bool:
        return zlib.crc32(name.encode()) % self.share[1] == self.share[0] - 1


class Run:
    def __init__(self, root: pathlib.Path, records: Records, selection: Selection, deadline: float, cores: int) -> None:
        """`deadline` is a time of time.time(), or infinite."""
        self._root, self._records, self._selection, self._deadline, self._cores = root, records, selection, deadline, cores
        self._sources = Sources(root)
        self._permitted = skips.Permitted(root / "test/permitted-skips.txt")
        self._commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=root, text=True).strip()
        self._made: set[str] = set()
        self._has_given_turn = False
        self._counts: collections.Counter[str] = collections.Counter()
        self._causes: dict[str, str] = {}
        self._skips: list[str] = []
        self._postponed: list[Due] = []

    def always(self, check: Check) -> bool:
        """Returns whether it has passed."""
        return not self._selection.has_check(check) or self._make(check)

    def in_turns(self, checks: Sequence[Check]) -> None:
        """Runs those that have not passed on this code, as far as the time goes."""
        by_name = {check.name: check for check in checks if self._selection.has_check(check)}
        for due in turns.in_order(map(self._due_check, by_name.values()), self._commit):
            check = by_name[due.name]
            if check.tests:
                self._run_tests(check, due)
            elif self._has_passed(check.name, self._code(check, check.folder)):
                self._counts["earlier"] += 1
            elif turns.choose([due], turns.to_plan(self._left()), not self._has_given_turn):
                self._has_given_turn |= not due.has_failed
                self._make(check)
            else:
                self._postponed.append(due)

    def finish(self, command: str) -> int:
        """Prints the summary and returns the exit status. `command` runs what was postponed."""
        for name, cause in self._causes.items():
            print(f"\nFAILED: {name}\n{cause}")
        if self._skips:
            print("\nPermitted skips:", *(f"  {line}" for line in self._skips), sep="\n")
        if self._postponed:
            print(f"\nPostponed, for about {math.ceil(sum(each.seconds * each.load for each in self._postponed) / 60)} minutes "
                  f"in all; `{command}` runs them:")
            for suite in sorted({each.suite for each in self._postponed}):
                tests = [each for each in self._postponed if each.suite == suite]
                print(f"  {suite}: {f'{len(tests)} tests, ' * (len(tests) > 1)}{turns.duration(tests):.0f} s")
        is_empty = not self._counts and not self._postponed
        if is_empty:
            print("No check was selected.")
        print(f"\n{self._counts['passed']} passed, {len(self._causes)} failed, {len(self._skips)} skipped, "
              f"{len(self._postponed)} postponed, {self._counts['earlier']} already passed on this code")
        return 1 if self._causes or is_empty else 0

    def _left(self) -> float:
        return self._deadline - time.time()

    def _code(self, check: Check, folder: str) -> str:
        return f"{self._sources.fingerprint(folder)} {check.make}"

    def _has_passed(self, name: str, code: str) -> bool:
        record = self._records[name]
        return record.code == code and record.result in ("passed", "skipped") and not self._permitted.refused(name, record.skips)

    def _due_check(self, check: Check) -> Due:
        """A check with tests is as old as its oldest test."""
        own = self._records[check.name]
        tests = [record for name, record in self._records.all.items() if name.startswith(f"{check.name}/")] if check.tests else []
        return Due(check.name, check.name, any(record.result == "failed" for record in (own, *tests)),
                   min(record.ended for record in tests or [own]), own.seconds or 60 * check.minutes)

    def _due_test(self, name: str, test: ctest.Test) -> Due:
        record = self._records[name]
        load = min(1, test.slots / (turns.SLOTS_PER_CORE * self._cores)) if test.slots else 1
        return Due(name, f"{name.split('/')[0]}/{test.suite}", record.result == "failed", record.ended,
                   record.seconds or test.seconds, load)

    def _make(self, check: Check) -> bool:
        outcomes = self._execute(check.name, f"make --no-print-directory JOBS={self._cores} {check.make}")
        self._record({name: (outcome, self._code(check, check.folder)) for name, outcome in outcomes.items()})
        if outcomes[check.name].result == "passed":
            self._made.add(check.make)
        return not any(name in self._causes for name in outcomes)

    def _run_tests(self, check: Check, due: Due) -> None:
        if check.make not in self._made:
            if not turns.choose([due], turns.to_plan(self._left()), not self._has_given_turn):
                self._postponed.append(due)
                return
            if not self._make(check):
                return
        preset, *options = check.tests.split()
        build = self._root / "build" / preset
        tests = {f"{check.name}/{test.name}": test for test in ctest.listed(build, options)}
        if not any(map(Selection(self._selection.parts).has_test, tests)):
            self._causes[check.name] = f"  No test is selected by: {check.tests} {' '.join(self._selection.parts)}"
            return
        gone = [name for name in self._records.all if name.startswith(f"{check.name}/") and name not in tests]
        self._records.update({**dict.fromkeys(gone), **{name: Record() for name in tests if name not in self._records.all}})
        codes = {name: self._code(check, test.folder) for name, test in tests.items() if self._selection.has_test(name)}
        waiting = [self._due_test(name, tests[name]) for name, code in codes.items() if not self._has_passed(name, code)]
        self._counts += collections.Counter(earlier=len(codes) - len(waiting))
        waiting = turns.in_order(waiting, self._commit)
        while chosen := self._next_round(waiting):
            self._has_given_turn |= not all(each.has_failed for each in chosen)
            numbers = ",".join(str(tests[each.name].number) for each in chosen)
            outcomes = self._execute(check.name, f"tools/run-tests build/{preset} {self._cores} -I 0,0,0,{numbers}")
            not_run = Outcome("", "failed", 0, f"{outcomes[check.name].output}\nctest has not run this test.")
            self._record({each.name: (outcomes.get(each.name, not_run), codes[each.name]) for each in chosen})
            waiting = [each for each in waiting if each not in chosen]
        self._postponed += waiting

    def _next_round(self, waiting: list[Due]) -> list[Due]:
        seconds = min(turns.to_plan(self._left()), ROUND_SECONDS)
        return turns.choose(waiting, seconds, not self._has_given_turn or seconds == ROUND_SECONDS)

    def _execute(self, name: str, command: str) -> dict[str, Outcome]:
        """Returns the outcome of the command under `name`, and below that name those of the tests that ctest ran for it."""
        print(f"== {name}: {command[:100]}", flush=True)
        began = time.monotonic()
        # Variables of our own caller, such as ONLY, would otherwise narrow a check.
        passed_down = [word.split("=")[0] for word in os.environ.get("MAKEFLAGS", "").split() if "=" in word]
        unset = {"MAKEFLAGS", "MAKELEVEL", "ONLY", "PHASES", "TARGETS", "FUNCTIONS", *passed_down} - {"PEERS", "SUITES"}
        with tempfile.TemporaryDirectory() as folder:
            junit = pathlib.Path(folder, "results.xml")
            environment = {key: value for key, value in os.environ.items() if key not in unset}
            lines = []
            with subprocess.Popen(command, shell=True, cwd=self._root, env={**environment, "KEELSON_JUNIT": str(junit)},
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                  errors="replace") as process:
                assert process.stdout
                for line in process.stdout:
                    if not line.startswith("[") or "] Building " not in line and "] Linking " not in line:
                        lines.append(line)
                        sys.stdout.write(line)
                        sys.stdout.flush()
            tests = ctest.outcomes(junit) if junit.exists() else []
        whole = Outcome(name, "failed" if process.returncode else "passed", time.monotonic() - began, "".join(lines))
        print(f"== {name}: {whole.result} after {whole.seconds:.0f} s", flush=True)
        return {name: whole, **{f"{name}/{test.name}": test for test in tests}}

    def _record(self, results: dict[str, tuple[Outcome, str]]) -> None:
        """Each result comes with the code that it holds for."""
        changes = {}
        now = Sources(self._root)
        is_unchanged = now.fingerprint("") == self._sources.fingerprint("")
        if not is_unchanged:
            print("checks: files have changed during this run, so its results hold for no code", flush=True)
        for name, (outcome, code) in results.items():
            tests = [other for key, (other, _) in results.items() if key.startswith(f"{name}/")]
            found = [] if tests else skips.found_in(outcome.output)
            if outcome.result == "skipped" and not found:
                found = ["it gives no reason"]
            refused = self._permitted.refused(name, found)
            result = "failed" if refused else outcome.result
            changes[name] = Record(result, code if is_unchanged else "", time.time(), outcome.seconds, found)
            if result != "failed":
                self._skips += [f"{name}: {skip}" for skip in found]
                self._counts[result] += not tests
            elif not any(test.result == "failed" for test in tests):
                self._causes[name] = _cause(outcome, refused)
                self._records.log_failure(name, self._commit, self._causes[name])
        # A check has not passed while one of its tests has a refused skip.
        for name in changes:
            if any(key.startswith(f"{name}/") and record.result == "failed" for key, record in changes.items()):
                changes[name] = dataclasses.replace(changes[name], result="failed")
        self._records.update(changes)


def _cause(outcome: Outcome, refused: list[str]) -> str:
    if outcome.result != "failed":
        return "\n".join(f"  test/permitted-skips.txt does not permit this skip: {skip}" for skip in refused)
    lines = [line[:300] for line in outcome.output.splitlines() if line.strip()]
    first = next((i for i, line in enumerate(lines) if line.startswith(("FAILED: ", "[  ERROR   ]")) or "==ERROR: " in line), None)
    return "\n".join(f"  {line}" for line in (lines[-12:] if first is None else lines[first:first + 25]))
