"""The JUnit reports of Kubernetes' end-to-end tests."""
import glob
import xml.etree.ElementTree


def print_results(report: str) -> int:
    """Prints the failures and the counts. Returns the exit status."""
    passed = failed = skipped = 0
    for path in sorted(glob.glob(f"{report}/junit*.xml")):
        for case in xml.etree.ElementTree.parse(path).getroot().iter("testcase"):
            name, skip = case.get("name", ""), case.find("skipped")
            faults = case.findall("failure") + case.findall("error")
            if faults:
                failed += 1
                print(f"FAILED: {name} ({float(case.get('time', '0')):.0f} s)\n    {(faults[0].text or '?').strip()[:600]}")
            elif skip is not None:
                skipped += skip.get("message", "").startswith("skipped - ")  # by itself, with a reason
            elif not name.startswith(("[Synchronized", "[Report", "[DeferCleanup")):
                passed += 1
    print(f"reports: {report}")
    print(f"{passed} passed, {failed} failed, {skipped} skipped")
    return 1 if failed or not passed else 0
