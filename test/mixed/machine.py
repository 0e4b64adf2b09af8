"""A machine whose first process is systemd, with what `make install` puts there: to be used within `real_node.run_apart`.

It shares the network of the test. Of the units of the real machine it knows only those that are named here."""
import os
import shutil
import subprocess

from harness.files import read_file, write_file
from harness.processes import wait_until
from real_node import shield_place
from steps import STEP_S

SYSTEMD = "/usr/lib/systemd/systemd"
INSTALLED = "/usr/lib/systemd/system"
UNITS = "/run/units"
TARGETS = ("basic", "machine", "shutdown", "sysinit")
# The journal, but for what comes from the kernel and its audit, and for /dev/log.
JOURNAL = "[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=no\nForwardToWall=no\n"
# In the cgroup $1 of each hierarchy, which is the root of those that it sees; the kernel's settings stay as they are.
BOOT = f"""set -e
for processes in /sys/fs/cgroup/"$1"/cgroup.procs /sys/fs/cgroup/*/"$1"/cgroup.procs; do
    if [ -e "$processes" ]; then echo 0 > "$processes"; fi
done
exec unshare --cgroup sh -ec '
    if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
        mount -t tmpfs tmpfs /sys/fs/cgroup  # the kernel refuses a file system directly on top of itself
        mount -t cgroup2 cgroup2 /sys/fs/cgroup
    else
        hierarchies=$(cd /sys/fs/cgroup && for name in */tasks; do echo "${{name%/tasks}}"; done)
        mount -t tmpfs tmpfs /sys/fs/cgroup
        for name in $hierarchies; do
            mkdir "/sys/fs/cgroup/$name"
            case "$name" in systemd) option=none,name=systemd ;; *) option=$name ;; esac
            mount -t cgroup -o "$option" cgroup "/sys/fs/cgroup/$name"
        done
    fi
    for settings in fs kernel vm; do
        mount --bind "/proc/sys/$settings" "/proc/sys/$settings"
        mount -o remount,bind,ro "/proc/sys/$settings"
    done
    mount --make-rshared /
    exec env -i container=test PATH=/usr/local/bin:/usr/bin:/usr/sbin SYSTEMD_GENERATOR_PATH=/none \\
        SYSTEMD_UNIT_PATH={UNITS}:/run/systemd/system.control:/run/systemd/transient \\
        {SYSTEMD} --system --unit=machine.target --log-target=null --show-status=no
'
"""


def missing() -> str:
    """What is needed beside `real_node.missing`, or ""."""
    return ", ".join(file for file in (SYSTEMD, f"{INSTALLED}/containerd.service") if not os.path.exists(file))


class Machine:
    def __init__(self, folder: str, build: str) -> None:
        self.folder = folder
        self.build = build
        self.process: subprocess.Popen[bytes] | None = None
        self.enter: list[str] = []

    def start(self, *servers: str) -> None:
        """With the units of these servers of ours."""
        for place in ("/etc", "/usr"):
            shield_place(self.folder, place)
        subprocess.run(["cmake", "--install", self.build, "--component=systemd", "--prefix=/usr"], check=True, capture_output=True)
        os.mkdir(UNITS)
        for name in TARGETS:
            self.write(f"{UNITS}/{name}.target", "[Unit]\nDescription=" + name)
        self.write("/etc/systemd/journald.conf", JOURNAL)
        self.write("/etc/machine-id", "0123456789abcdef0123456789abcdef\n")
        for unit in ("systemd-journald.service", "systemd-journald.socket", "containerd.service",
                     *(f"{server}.service" for server in servers)):
            shutil.copy(f"{INSTALLED}/{unit}", UNITS)
        # unshare itself stays outside: in version 2, a cgroup with a process cannot hand controllers down.
        self.process = subprocess.Popen(["unshare", "--pid", "--fork", "--kill-child", "--mount", "--mount-proc", "--uts", "--ipc",
                                         "sh", "-c", BOOT, "boot", os.path.basename(self.folder)])
        wait_until(self._is_up, STEP_S, "systemd")
        self("systemctl", "start", "systemd-journald")

    def _is_up(self) -> bool:
        assert self.process is not None
        if self.process.poll() is not None:
            raise RuntimeError(f"systemd ended with {self.process.returncode}")
        children = read_file(f"/proc/{self.process.pid}/task/{self.process.pid}/children").split()
        self.enter = ["nsenter", f"--target={''.join(children)}", "--mount", "--pid", "--cgroup", "--uts", "--ipc", "--"]
        return len(children) == 1 and os.path.exists("/run/systemd/private") and self.ask("systemctl", "is-active",
                                                                                          "machine.target") == "active\n"

    @staticmethod
    def write(path: str, text: str) -> None:
        os.makedirs(os.path.dirname(path), exist_ok=True)
        write_file(path, text)

    def ask(self, *command: str) -> str:
        """What it says, whatever its exit status."""
        return subprocess.run([*self.enter, *command], text=True, capture_output=True, check=False, timeout=STEP_S).stdout

    def __call__(self, *command: str) -> str:
        done = subprocess.run([*self.enter, *command], text=True, capture_output=True, check=False, timeout=STEP_S * 2)
        if done.returncode != 0:
            raise AssertionError(f"{' '.join(command)}: {done.returncode}\n{done.stdout}{done.stderr}\n"
                                 f"{self.ask('journalctl', '--no-pager', '--lines=60')}")
        return done.stdout

    def stop(self) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.kill()  # and with it all that runs there
            self.process.wait()
