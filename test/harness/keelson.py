"""Local clusters: those of `keelson start`."""
import glob
import os
import random
import shutil
import socket
import subprocess
import tempfile

from harness.files import read_file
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


def port_flags(first):
    """For a cluster with one store member on the ports of `free_row(6)`; each further member takes two more."""
    return ["--port", str(first), "--store-port", str(first + 4)]


class LocalCluster:
    """One cluster, started with `flags`. As a context manager it is deleted at the end, and a sanitizer's report is a failure."""

    timeout_s = 12 * STEP_S

    def __init__(self, bindir, flags=(), folder="", env=None):
        self.bindir = bindir
        self.flags = flags
        self.dir = folder or f"{tempfile.mkdtemp()}/c"
        self.env = env
        self.kubeconfig = f"{self.dir}/kubeconfig"

    def keelson(self, command, *arguments, check=True):
        """Its standard output. Without `check` a failure is no error, and its standard error follows."""
        done = subprocess.run([f"{self.bindir}/keelson", command, "--dir", self.dir, *arguments], env=self.env, input="",
                              capture_output=True, text=True, errors="replace", check=False, timeout=self.timeout_s)
        if check and done.returncode != 0:
            raise AssertionError(f"{' '.join(done.args)}: exit status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout if check else done.stdout + done.stderr

    def begin(self, command, *arguments):
        """Does not wait for the command. Its standard error goes to its standard output."""
        return subprocess.Popen([f"{self.bindir}/keelson", command, "--dir", self.dir, *arguments], env=self.env, text=True,
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def start(self):
        self.keelson("start", *self.flags)

    def stop(self):
        self.keelson("stop", check=False)

    def state(self, part):
        """The process id, and "ready" once the program has told its supervisor."""
        return read_file(f"{self.dir}/run/{part}.pid").split() or ["0"]

    def pid(self, part):
        return int(self.state(part)[0])

    def logs(self):
        return self.keelson("logs", "--raw", check=False)

    def log_files(self):
        """(path, text) of each, with those of the nodes."""
        for pattern in "logs/*", "machines/*/var/log/*.log":
            for path in filter(os.path.isfile, sorted(glob.glob(f"{glob.escape(self.dir)}/{pattern}"))):
                with open(path, encoding="utf-8", errors="replace") as file:
                    yield path, file.read()

    def faults(self):
        """The reports of sanitizers and assertions in its logs."""
        return [fault for _, text in self.log_files() if (fault := complaint(text))]

    def _first_start(self):
        self.start()

    def __enter__(self):
        try:
            self._first_start()
        except BaseException:
            print(self.logs()[-6000:])
            self.keelson("delete", check=False)
            raise
        return self

    def __exit__(self, *_):
        self.stop()
        faults = self.faults()
        self.keelson("delete", check=False)
        if faults:
            raise AssertionError("\n".join(faults))


class Keelson:
    """A user with a temporary home, for tests of the commands themselves. At the end the clusters in `started` are stopped,
    and their logs searched for reports."""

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
        self.started.append(folder)
        return self.run("start", "--dir", folder, *port_flags(free_row(6)), "--machines", "0", "--hollow", "0", *args, **more)

    def clusters(self):
        return [LocalCluster(os.path.dirname(self.program), folder=os.path.join(self.folder, folder), env=self.env)
                for folder in dict.fromkeys(self.started)]

    def check_logs(self):
        if faults := [fault for cluster in self.clusters() for fault in cluster.faults()]:
            raise AssertionError("\n".join(faults))

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        try:
            for cluster in self.clusters():
                cluster.stop()
            if kind is None:
                self.check_logs()
        finally:
            shutil.rmtree(self.folder, ignore_errors=True)
