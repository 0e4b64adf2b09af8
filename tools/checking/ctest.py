"""Reads ctest's list of tests and its results."""
import json
import os
import pathlib
import subprocess
from dataclasses import dataclass
from typing import Any
from xml.etree import ElementTree

# For a test that has neither run on this machine nor states its COST.
USUAL_SECONDS = 8


@dataclass(frozen=True)
class Test:
    name: str
    # Its position among all tests of the build, as `ctest -I` takes it.
    number: int
    suite: str
    folder: str
    seconds: float
    # 0 if nothing runs beside it.
    slots: int


@dataclass(frozen=True)
class Outcome:
    name: str
    # "passed", "skipped" or "failed".
    result: str
    seconds: float
    output: str


def listed(build: pathlib.Path, options: list[str]) -> list[Test]:
    def listing(*selection: str) -> list[dict[str, Any]]:
        return json.loads(subprocess.check_output(["ctest", "--show-only=json-v1", *selection], cwd=build))["tests"]

    numbers = {each["name"]: number for number, each in enumerate(listing(), 1)}
    return [_test(each, numbers[each["name"]], build) for each in listing(*options)]


def _test(entry: dict[str, Any], number: int, build: pathlib.Path) -> Test:
    name = entry["name"]
    properties = {item["name"]: item["value"] for item in entry.get("properties", [])}
    suite = name.removesuffix(f".{entry.get('command', [''])[-1]}")  # a case's name is its last argument
    return Test(name, number, suite, os.path.relpath(properties["WORKING_DIRECTORY"], build),
                properties.get("COST") or USUAL_SECONDS, 0 if properties.get("RUN_SERIAL") else properties.get("PROCESSORS", 1))


def outcomes(junit: pathlib.Path) -> list[Outcome]:
    found = []
    for case in ElementTree.parse(junit).iter("testcase"):
        result, output = "passed" if case.get("status") == "run" else "failed", case.findtext("system-out") or ""
        # ctest also calls a test skipped whose program is missing.
        if (skipped := case.find("skipped")) is not None:
            if skipped.get("message", "").startswith("SKIP_RETURN_CODE"):
                result = "skipped"
            else:
                output += skipped.get("message", "")
        found.append(Outcome(case.attrib["name"], result, float(case.get("time", 0)), output))
    return found
