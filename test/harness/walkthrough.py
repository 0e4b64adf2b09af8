"""A user's shell and the clusters that keelson starts from it, for the commands of a page (pages.py)."""
import glob
import os
import pty
import re
import shutil
import signal
import subprocess
import tempfile
import time

from harness.keelson import STEP_S, free_row
from harness.processes import complaint

# How pages show what differs between machines.
PAGE_HOME = "/home/you"
PAGE_BINDIR = f"{PAGE_HOME}/keelson/build/bin"


class Cluster:
    """Commands run in a temporary home directory that has `build/bin`. Clusters are stopped at the end, and their logs checked."""

    def __init__(self, bindir: str, timeout_s: float = 2 * STEP_S) -> None:
        bindir = os.path.realpath(bindir)
        self.home = tempfile.mkdtemp(prefix="keelson-walk-")
        self.timeout_s = timeout_s
        self.directories = {f"{self.home}/.keelson"}
        self.shown_as = {bindir: PAGE_BINDIR, self.home: PAGE_HOME}
        self.env = {name: value for name, value in os.environ.items() if name not in ("KUBECONFIG", "KEELSON_HOME")}
        self.env.update(HOME=self.home, PATH=f"{bindir}:{os.environ['PATH']}")
        os.mkdir(f"{self.home}/build")
        os.symlink(bindir, f"{self.home}/build/bin")

    def _bash(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["bash", "-c", script], env=self.env, cwd=self.home, text=True, timeout=self.timeout_s,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, check=False)

    def run(self, command: str) -> str:
        """Its output as a page shows it, whatever the exit status. `k` is short for kubectl."""
        text = self._bash('k() { kubectl "$@"; }\n' + command).stdout
        for actual, shown in self.shown_as.items():
            text = re.sub(rf"(?<!\w){re.escape(actual)}(?!\w)", shown, text)
        return "\n".join(line.rstrip() for line in text.rstrip().splitlines())

    def script(self, text: str) -> str:
        """Returns its output. Fails at the first command that fails. Exported variables apply to all later commands."""
        done = self._bash(f"set -e; trap 'env -0 >~/.exported' EXIT\n{text}")
        with open(f"{self.home}/.exported", encoding="utf-8", errors="surrogateescape") as file:
            self.env = dict(entry.split("=", 1) for entry in file.read().split("\0") if entry)
        if "KEELSON_HOME" in self.env:
            self.directories.add(self.env["KEELSON_HOME"])
        if done.returncode != 0:
            raise AssertionError(f"exit status {done.returncode}:\n{text}\n{done.stdout}")
        return done.stdout

    def start_simulated(self, *flags: str) -> None:
        """Starts a cluster without containers on free ports, which `run` shows as the default ones."""
        port = free_row(6)
        self.shown_as.update({str(port): "6443", str(port + 2): "6445", str(port + 3): "6446", str(port + 4): "2379"})
        self.script(f"keelson start --machines 0 --port {port} --store-port {port + 4} {' '.join(flags)}\n"
                    'eval "$(keelson env)"')

    def at_terminal(self, command: str, *dialogue: tuple[str, str]) -> str:
        """Types each answer once its prompt is there; returns the whole screen."""
        pid, terminal = pty.fork()
        if pid == 0:
            os.execvpe("bash", ["bash", "-c", command], self.env)
        screen, until = "", time.monotonic() + self.timeout_s
        for prompt, answer in (*dialogue, ("", "")):
            seen = len(screen)
            while time.monotonic() < until and (prompt == "" or not re.search(prompt, screen[seen:])):
                try:
                    screen += os.read(terminal, 4096).decode()
                except OSError:  # the end
                    break
            if answer:
                os.write(terminal, answer.encode())
        if time.monotonic() >= until:
            os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        return screen.replace("\r", "")

    def _logs(self) -> dict[str, str]:
        logs = {}
        for directory in sorted(self.directories):
            for path in sorted(glob.glob(f"{directory}/logs/*.log") + glob.glob(f"{directory}/machines/*/var/log/*.log")):
                with open(path, encoding="utf-8", errors="replace") as file:
                    logs[path] = file.read()
        return logs

    def check_logs(self) -> None:
        """Fails if a log has a sanitizer's report."""
        faults = [fault for fault in map(complaint, self._logs().values()) if fault]
        if faults:
            raise AssertionError("\n".join(faults))

    def print_state(self) -> None:
        print(self.run("kubectl get events -A"))
        for path, text in self._logs().items():
            print(f"==> {path}", *text.splitlines()[-20:], sep="\n")

    def __enter__(self) -> "Cluster":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if kind is not None:
                self.print_state()
        finally:
            for directory in self.directories:
                self.run(f"keelson stop --dir {directory}")
        try:
            if kind is None:
                self.check_logs()
        finally:
            shutil.rmtree(self.home, ignore_errors=True)
