"""The program keelson, on clusters in a temporary folder."""
import os
import random
import shutil
import socket
import subprocess
import tempfile

from harness.processes import STEP_S, claim_port, complaint


def free_row(n):
    """The first of `n` loopback ports in a row that nobody listens on."""
    while True:
        first = random.SystemRandom().randrange(15000, 32000 - n)
        try:
            for port in range(first, first + n):
                with socket.socket() as s:
                    s.bind(("127.0.0.1", port))
        except OSError:
            continue
        if all(claim_port(port) for port in range(first, first + n)):
            return first


class Keelson:
    """Leaves nothing behind: clusters that still run at the end are stopped, and their logs searched for reports."""

    def __init__(self, bindir):
        self.program = os.path.join(os.path.abspath(bindir), "keelson")
        self.folder = tempfile.mkdtemp(prefix="keelson-test-")
        self.env = {k: v for k, v in os.environ.items() if k not in ("KUBECONFIG", "KEELSON_HOME", "XDG_STATE_HOME")}
        self.env["HOME"] = f"{self.folder}/home"
        os.mkdir(self.env["HOME"])
        self.started = []

    def run(self, *args, cwd=None, status=0, **env):
        """What it prints, standard output and error together; `status` None: any."""
        done = subprocess.run([self.program, *args], cwd=cwd or self.folder, env={**self.env, **env}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                              timeout=4 * STEP_S, check=False)
        if status is not None and done.returncode != status:
            raise AssertionError(f"keelson {' '.join(args)}: {done.returncode}\n{done.stdout}")
        return done.stdout

    def start(self, folder, *args, **more):
        """A cluster on ports of its own, without simulated nodes."""
        port = free_row(6)
        self.started.append(folder)
        return self.run("start", "--dir", folder, "--port", str(port), "--store-port", str(port + 4), "--machines", "0",
                        "--hollow", "0", *args, **more)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        faults = []
        for folder in self.started:
            self.run("stop", "--dir", folder, status=None)
            logs = f"{folder}/logs"
            for name in sorted(os.listdir(logs)) if os.path.isdir(logs) else []:
                with open(f"{logs}/{name}", errors="replace") as f:
                    faults.append(complaint(f.read()))
        shutil.rmtree(self.folder, ignore_errors=True)
        if kind is None and any(faults):
            raise AssertionError("\n".join(faults))
