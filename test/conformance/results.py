"""Runs Kubernetes' end-to-end tests, and judges the run by Ginkgo's exit status, log and JUnit report."""
import pathlib
import re
import subprocess
from collections.abc import Mapping, Sequence
from xml.etree import ElementTree


def run_and_judge(command: Sequence[str], environment: Mapping[str, str], folder: str) -> int:
    """`command` writes its report to `folder`. Prints the failures and the counts, and returns the exit status."""
    log, report = pathlib.Path(folder, "log"), pathlib.Path(folder, "junit_01.xml")
    report.unlink(missing_ok=True)
    print(f"progress: {log}", flush=True)
    with log.open("wb") as file:
        status = subprocess.run(command, env=environment, stdout=file, stderr=subprocess.STDOUT, check=False).returncode
    faults = [f"the suite ended with exit status {status}"] if status != 0 else []
    try:
        cases = list(ElementTree.parse(report).iter("testcase"))
    except (OSError, ElementTree.ParseError) as error:
        cases = []
        faults.append(f"cannot read the report: {error}")
    passed = failed = skipped = 0
    for case in cases:
        name, skip = case.get("name", ""), case.find("skipped")
        errors = case.findall("failure") + case.findall("error")
        is_test = name.startswith("[It]")  # the others prepare the suite or clean up
        if errors:
            failed += is_test
            faults.append(f"{name} ({float(case.get('time', '0')):.0f} s)\n    {(errors[0].text or '?').strip()[:600]}")
        elif skip is None:
            passed += is_test
        elif skip.get("message", "").startswith("skipped - "):  # by itself; without a reason it was not selected or not reached
            skipped += is_test
            if "[Conformance]" in name:
                faults.append(f"{name}\n    a conformance test must run, but was {skip.get('message')}")
    announced = re.search(rb"^Will run (\d+) of \d+ specs", log.read_bytes(), re.M)
    if announced is None:
        faults.append("the suite did not say how many tests it would run")
    elif int(announced[1]) != passed + failed + skipped:
        faults.append(f"the suite announced {int(announced[1])} tests, and reported {passed + failed + skipped}")
    elif not passed:
        faults.append("no test passed")
    for fault in faults:
        print(f"FAILED: {fault}")
    print(f"reports: {folder}\n{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if faults else 0
