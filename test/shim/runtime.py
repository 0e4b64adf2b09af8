"""The included containerd with a given shim, for a program that runs in the namespaces of `real_node.enter_namespaces`."""
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
from typing import Any

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [TESTS, f"{TESTS}/mixed", f"{TESTS}/node", f"{os.path.dirname(TESTS)}/tools"]

import real_node  # noqa: E402
from harness import runtimes  # noqa: E402
from harness.files import write_file  # noqa: E402
from harness.processes import wait_until  # noqa: E402
from images import BUSYBOX, Layer, missing_busybox  # noqa: E402

STEP_S = float(os.environ.get("KEELSON_STEP_S", "120"))
THEIRS = f"{runtimes.INCLUDED}/containerd-shim-runc-v2"


def open_folder() -> str:
    """A new one that a container can reach even if its root is another user."""
    folder = tempfile.mkdtemp()
    os.chmod(folder, 0o755)
    return folder


def enter_namespaces(*lacks: str) -> None:
    """They have no way out, and their /run and /var/lib are empty."""
    real_node.enter_namespaces(missing_busybox(), real_node.missing_namespaces(),
                               "" if os.path.exists(THEIRS) else "the runtime of `make deps`", *lacks)
    subprocess.run(["mount", "-t", "tmpfs", "none", "/run"], check=True)
    subprocess.run(["mount", "--bind", open_folder(), "/var/lib"], check=True)
    os.chmod(tempfile.gettempdir(), 0o711)
    subprocess.run(["mount", "--make-rshared", "/"], check=True)


def cgroup_top() -> str:
    """It is removed when the namespaces end."""
    return f"/{os.path.basename(tempfile.gettempdir())}"


def search_path(shim: str) -> str:
    return f"{runtimes.with_shim(f'{tempfile.mkdtemp()}/runtime', shim)}:{os.environ['PATH']}"


def busybox_layer() -> bytes:
    layer = Layer()
    applets = subprocess.run([BUSYBOX, "--list"], capture_output=True, text=True, check=True).stdout.split()
    for folder in "bin", "dev", "etc", "home", "proc", "root", "run", "sys", "var", "var/run", "var/www":
        layer.add_folder(folder)
    layer.add_folder("tmp", 0o1777)
    layer.add_busybox(applet for applet in applets if applet != "busybox")
    layer.add("etc/passwd", b"root:x:0:0::/root:/bin/sh\nsys:x:3:3::/:/bin/sh\n"
                            b"www-data:x:33:33::/var/www:/bin/sh\nnobody:x:65534:65534::/:/bin/sh\n")
    layer.add("etc/group", b"root:x:0:\nwheel:x:10:root\nwww-data:x:33:\nnogroup:x:65534:\n")
    return layer.finish()


class Runtime:
    """containerd, which can be restarted."""

    def __init__(self, shim: str, config: str = 'disabled_plugins = ["io.containerd.grpc.v1.cri"]\n') -> None:
        self.folder = open_folder()
        self.socket = f"{self.folder}/c.sock"
        self.environment = {**os.environ, "PATH": search_path(shim), "CONTAINERD_ADDRESS": self.socket}
        self.log = pathlib.Path(f"{self.folder}/log")
        self.process: subprocess.Popen[bytes] | None = None
        write_file(f"{self.folder}/config.toml", f"version = 3\n{config}")

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(  # pylint: disable=consider-using-with
                ["containerd", f"--config={self.folder}/config.toml", f"--root={self.folder}/root", f"--state={self.folder}/state",
                 f"--address={self.socket}"], env=self.environment, stdout=log, stderr=log)
        wait_until(lambda: os.path.exists(self.socket) and self.ctr("version", check=False).returncode == 0, STEP_S, "containerd")

    def stop(self, number: int = signal.SIGTERM) -> None:
        assert self.process is not None
        self.process.send_signal(number)
        self.process.wait(STEP_S)

    def ctr(self, *arguments: str, check: bool = True, **more: Any) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(["ctr", *arguments], env=self.environment, capture_output=True, text=True, timeout=STEP_S,
                              check=False, **{"input": "", **more})
        assert not check or done.returncode == 0, f"ctr {' '.join(arguments)}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done

    def __enter__(self) -> "Runtime":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
