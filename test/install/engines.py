"""Docker Engine and Podman with folders of their own, in namespaces that have no way out."""
import contextlib
import glob
import json
import os
import pathlib
import subprocess

from harness.network import run_apart
from harness.processes import READY_S, wait_until

ADDRESS = "192.0.2.10"  # of this machine, for clients that are not on its loopback


def isolate():
    """Afterwards neither engine can find the machine's daemons, networks or state."""
    run_apart()
    for folder in "/run", "/var/lib", "/etc/docker":
        if os.path.isdir(folder):
            subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", folder], check=True)
    subprocess.run(["mount", "--make-rshared", "/"], check=True)
    subprocess.run(["ip", "address", "add", f"{ADDRESS}/32", "dev", "lo"], check=True)
    for name in [name for name in os.environ if name.startswith(("DOCKER_", "CONTAINER_")) or name.lower().endswith("_proxy")]:
        del os.environ[name]


class Engine:
    def __init__(self, name, command, run_flags):
        self.name = name
        self.command = command
        self.run_flags = run_flags

    def attempt(self, *words, **options):
        return subprocess.run([*self.command, *words], capture_output=True, text=True, timeout=3 * READY_S, check=False, **options)

    def __call__(self, *words, **options):
        done = self.attempt(*words, **options)
        assert done.returncode == 0, done
        return done.stdout.strip()

    def logs(self, container):
        done = self.attempt("logs", container)
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def container(self, *words):
        name = self("run", "--detach", "--pull=never", *self.run_flags, *words)
        try:
            yield name
        except Exception:
            print(self.logs(name)[-4000:])
            raise
        finally:
            self.attempt("stop", name)
            self("rm", "--force", "--volumes", name)


@contextlib.contextmanager
def own_cgroup(name):
    path = f"/keelson-test-{name}-{os.urandom(4).hex()}"
    try:
        yield path
    finally:
        for top in glob.glob(f"/sys/fs/cgroup{path}") + glob.glob(f"/sys/fs/cgroup/*{path}"):
            for folder, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


@contextlib.contextmanager
def docker(folder):
    os.mkdir(folder)
    host = f"unix://{folder}/socket"
    with own_cgroup("docker") as cgroup, open(f"{folder}/log", "w+", encoding="utf-8") as log:
        settings = {"hosts": [host], "data-root": f"{folder}/data", "cgroup-parent": cgroup, "dns": [ADDRESS],
                    "exec-opts": ["native.cgroupdriver=cgroupfs"]}
        pathlib.Path(f"{folder}/daemon.json").write_text(json.dumps(settings), encoding="utf-8")
        with subprocess.Popen(["dockerd", f"--config-file={folder}/daemon.json"], stdout=log, stderr=log) as daemon:
            engine = Engine("docker", ["docker", f"--config={folder}/client", f"--host={host}"], [])
            engine.host = host
            try:
                wait_until(lambda: daemon.poll() is not None or engine.attempt("info").returncode == 0, READY_S, "dockerd", 0.2)
                assert daemon.poll() is None, pathlib.Path(log.name).read_text(encoding="utf-8")[-2000:]
                yield engine
            finally:
                daemon.terminate()


@contextlib.contextmanager
def podman(folder):
    # By default Podman raises these limits, which root may not do on every machine.
    limits = ["--ulimit=nofile=4096:4096", "--ulimit=nproc=4096:4096"]
    with own_cgroup("podman") as cgroup:
        yield Engine("podman", ["podman", f"--root={folder}/data", "--runroot=/run/podman-test", "--storage-driver=overlay",
                                "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=file",
                                f"--network-config-dir={folder}/networks"], [f"--cgroup-parent={cgroup}", *limits])
        subprocess.run(["umount", "--quiet", f"{folder}/data/overlay"], check=False)
