"""A minimal Debian root file system with systemd, made once with debootstrap and kept in the user's cache directory."""
import fcntl
import hashlib
import os
import shutil
import subprocess

from harness.network import run

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "keelson")
SUITES = {11: "bullseye", 12: "bookworm", 13: "trixie"}
PACKAGES = "systemd,systemd-sysv,dbus,nftables"
EXTRA = {11: ",rpm"}  # version 4.16, as in RHEL 9
UNUSED = ("usr/share/doc", "usr/share/info", "usr/share/locale", "usr/share/man", "var/cache/apt", "var/lib/apt/lists", "dev")


def _folder(release: int, packages: str = PACKAGES) -> str:
    return f"{CACHE}/debian-{release}-{hashlib.sha256(packages.encode()).hexdigest()[:8]}"


def _mirror() -> str:
    """The Debian archive in this machine's apt sources, or ""."""
    if shutil.which("apt-get") is None:
        return ""
    return next(iter(run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()), "")


def missing(release: int) -> str:
    if os.path.exists(_folder(release)):
        return ""
    return "debootstrap" if shutil.which("debootstrap") is None else "" if _mirror() else "a Debian archive in apt's sources"


def root(release: int, more: str = "", base: str = PACKAGES) -> str:
    """The directory; callers must not change it. The first call downloads about 50 MB. `more` lists further packages."""
    packages = f"{base}{EXTRA.get(release, '')},{more}".rstrip(",")
    folder = _folder(release, packages)
    os.makedirs(CACHE, exist_ok=True)
    with open(f"{folder}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(folder):
            new = f"{folder}.new"
            shutil.rmtree(new, ignore_errors=True)
            # The namespaces take debootstrap's mounts and processes with them if it is interrupted.
            done = subprocess.run(["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "debootstrap",
                                   "--variant=minbase", f"--include={packages}", SUITES[release], new, _mirror()],
                                  capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise RuntimeError(f"debootstrap failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
            for unused in UNUSED:
                shutil.rmtree(f"{new}/{unused}")
                os.mkdir(f"{new}/{unused}")
            os.truncate(f"{new}/etc/apt/sources.list", 0)
            os.rename(new, folder)
    return folder
