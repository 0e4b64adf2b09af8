"""The network, mounts and process ids that a run has for itself."""
import os
import shutil
import subprocess
import sys
from typing import NoReturn

from harness import network
from harness.runner import SKIPPED


def skip(reason: str) -> NoReturn:
    print(f"skipped: {reason}")
    sys.exit(SKIPPED)


def enter() -> None:
    """Starts this program again, as the root of a user namespace if need be, and returns in its own network."""
    if os.geteuid() != 0:
        as_root = ["unshare", "--user", "--map-root-user"]
        if not shutil.which("unshare") or subprocess.run([*as_root, "true"], capture_output=True, check=False).returncode != 0:
            skip("it needs root or user namespaces")
        os.execvp("unshare", [*as_root, sys.executable, *sys.argv])
    if lacks := network.missing("mount", "umount"):
        skip(f"it needs {lacks}")
    probe = "mount -t tmpfs tmpfs /tmp && ip rule add ipproto tcp dport 1 blackhole"
    tried = subprocess.run(["unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", probe], capture_output=True,
                           text=True, check=False)
    if tried.returncode != 0:
        skip(f"it needs its own mounts and routing rules: {tried.stderr.strip()}")
    network.run_apart()
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
