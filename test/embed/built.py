"""What a program needs to use the library of a build."""
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def sanitizer(build: str) -> str:
    """The path of AddressSanitizer's runtime if the library needs it, or ""."""
    found = re.search(r"/\S*libasan\S*", subprocess.check_output(["ldd", f"{build}/lib/libkvstore.so"], text=True))
    return found[0] if found else ""


def python_environment(build: str) -> dict[str, str]:
    """Python itself leaks, so leaks are left to the tests in C."""
    return {"PYTHONPATH": f"{ROOT}/python", "LD_PRELOAD": sanitizer(build), "ASAN_OPTIONS": "detect_leaks=0"}
