"""Finds the skips in a test's output, and holds them against the list of permitted ones."""
import fnmatch
import pathlib
import re

# Our scripts print "skipped: ", in a virtual machine after a prefix. cmocka repeats its line in a summary.
_OURS = re.compile(r"^(?:[\w.-]+: )?skipped: (.*)$", re.M)
_CMOCKA = re.compile(r"^\[  SKIPPED \] (\w+)$", re.M)


def found_in(output: str) -> list[str]:
    return sorted({line.strip() for line in _OURS.findall(output) + _CMOCKA.findall(output)})


class Permitted:
    """Each line of the file has a pattern for CHECK or CHECK/TEST, and after blanks one for the text of the skip."""

    def __init__(self, file: pathlib.Path) -> None:
        self._rules = []
        for number, line in enumerate(file.read_text(encoding="utf-8").splitlines(), 1):
            if line and not line.startswith("#"):
                rule = line.split(None, 1)
                if len(rule) < 2 or not rule[1].strip("* "):
                    raise SystemExit(f"{file}:{number}: a rule needs a test and the text of its skip")
                self._rules.append(rule)

    def refused(self, name: str, skips: list[str]) -> list[str]:
        return [skip for skip in skips
                if not any(fnmatch.fnmatchcase(name, test) and fnmatch.fnmatchcase(skip, text) for test, text in self._rules)]
