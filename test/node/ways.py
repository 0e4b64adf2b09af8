"""The ways into a pod, with every kubectl at hand: commands, files, ports, logs."""
import contextlib
import ctypes
import hashlib
import json
import os
import pty
import re
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent import futures

import real_node
from harness.checks import expect
from harness.files import read_file, write_file
from harness.kube import kubectls
from harness.processes import wait_until
from own_node import Node
from steps import STEP_S, Kubectl

CONNECTIONS = 50
LATE_S = 7.0  # servers wait 5 s for clients that do not read
SLOW_RATE = 1000 * 1000  # bytes per second
LINES = 500  # less than what has a log rotated
SO_SNDBUFFORCE, SO_MAX_PACING_RATE, SO_BUF_LOCK = 32, 47, 72
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "ways"}, "spec": {
    "terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": "nginx:1"}]}}


@contextlib.contextmanager
def started(*command: str) -> Iterator[subprocess.Popen[str]]:
    """With its output as text; it ends with the block."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def slow_runtime(node: Node, buffer_bytes: int = 0, bytes_per_s: int = SLOW_RATE) -> Iterator[None]:
    """containerd sends slowly on new streaming connections, so output is still unsent when it closes one. -1 is full speed."""
    pid = node.parts["containerd"].pid
    listeners = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True).stdout
    (number,) = re.findall(rf"pid={pid},fd=(\d+)", listeners)
    process = os.pidfd_open(pid)
    with socket.socket(fileno=ctypes.CDLL(None).pidfd_getfd(process, int(number), 0)) as listener:
        os.close(process)
        listener.setsockopt(socket.SOL_SOCKET, SO_MAX_PACING_RATE, bytes_per_s)
        if buffer_bytes:
            listener.setsockopt(socket.SOL_SOCKET, SO_SNDBUFFORCE, buffer_bytes)
        try:
            yield
        finally:
            listener.setsockopt(socket.SOL_SOCKET, SO_MAX_PACING_RATE, -1)
            with contextlib.suppress(OSError):  # before Linux 5.14 the size stays fixed
                listener.setsockopt(socket.SOL_SOCKET, SO_BUF_LOCK, 0)


@contextlib.contextmanager
def small_receive_buffers() -> Iterator[None]:
    """In the test's own network. They could otherwise grow until they hold all output."""
    setting = "/proc/sys/net/ipv4/tcp_rmem"
    before = read_file(setting)
    write_file(setting, "4096 131072 262144")
    try:
        yield
    finally:
        write_file(setting, before)


def exec_with(option: str, script: str) -> list[str]:
    return ["exec", option, "ways", "-c", "c", "--", "sh", "-c", script]


def begin_output(process: subprocess.Popen[bytes]) -> None:
    """Gives a session the line that it waits for, and reads one byte."""
    process.stdin.write(b"\n")  # type: ignore[union-attr]
    expect(process.stdout.read(1) == b"\0", "no output")  # type: ignore[union-attr]


def version_of(program: str) -> str:
    told = subprocess.run([program, "version", "--client", "-o", "json"], capture_output=True, check=True, timeout=STEP_S)
    return str(json.loads(told.stdout)["clientVersion"]["gitVersion"]).removeprefix("v").partition("-")[0]


class Ways:
    """One kubectl, and a pod."""

    def __init__(self, program: str, kubectl: Kubectl, file: str) -> None:
        self.command = [program, *kubectl.command[1:]]
        self.name = f"kubectl {version_of(program)}"
        self.file = file  # what is sent to and fro
        with open(file, "rb") as f:
            self.sum = hashlib.file_digest(f, "sha256").hexdigest()

    def run(self, *arguments: str, stdin: object = subprocess.DEVNULL, status: int = 0) -> bytes:
        done = subprocess.run([*self.command, *arguments], stdin=stdin, capture_output=True, check=False,  # type: ignore
                              timeout=STEP_S)
        expect(done.returncode == status, f"{self.name} {arguments}: status {done.returncode}: {done.stderr[-2000:]!r}")
        return done.stdout

    def inside(self, script: str, stdin: object = subprocess.DEVNULL, status: int = 0) -> bytes:
        given = [] if stdin is subprocess.DEVNULL else ["-i"]
        return self.run("exec", *given, "ways", "-c", "c", "--", "sh", "-c", script, stdin=stdin, status=status)

    def sends(self, script: str, status: int = 0) -> bytes:
        with open(self.file, "rb") as data:
            return self.inside(script, data, status)

    def commands(self) -> None:
        expect(self.inside("echo out; echo no >&2; exit 7", status=7) == b"out\n", "output and status")
        done = subprocess.run([*self.command, "exec", "-i", "ways", "-c", "c", "--", "cat"], input=b"x\n", capture_output=True,
                              check=False, timeout=STEP_S)  # ends because its input does
        expect((done.returncode, done.stdout) == (0, b"x\n"), done)

    def terminal(self) -> None:
        """kubectl sends the size beside the input, so either may come first."""
        ours, theirs = pty.openpty()
        subprocess.run(["stty", "rows", "31", "cols", "77"], stdin=theirs, check=True)
        script = ('read line; until test "$(busybox stty size)"; do :; done 2> /dev/null; busybox stty size; '
                  "test -t 1 && echo got $line; exit 5")
        with subprocess.Popen([*self.command, "exec", "-it", "ways", "-c", "c", "--", "sh", "-c", script],
                              stdin=theirs, stdout=theirs, stderr=subprocess.PIPE) as process:
            os.close(theirs)
            os.write(ours, b"hello\n")
            text = b""
            while b"got hello" not in text:
                text += os.read(ours, 4096)
            expect(process.wait(STEP_S) == 5, process.stderr.read())  # type: ignore[union-attr]
        os.close(ours)
        expect(b"31 77\r\n" in text, text)

    def data(self) -> None:
        """All of it arrives, whatever the command does with its output."""
        self.sends("cat > /there")
        expect(self.inside("busybox sha256sum < /there")[:64].decode() == self.sum, f"{self.name}: what was sent is not what came")
        expect(hashlib.sha256(self.inside("cat /there")).hexdigest() == self.sum, f"{self.name}: what came back")

    def unread_input(self, source: str) -> None:
        """A command that leaves input unread still delivers all its output and its exit status."""
        size = os.path.getsize(self.file)
        with open(source, "rb") as data:
            text = self.inside("busybox head -c 1000 > /dev/null; busybox head -c 300000 /there; exit 3", data, status=3)
        expect(len(text) == min(300000, size), f"{self.name}: {len(text)} bytes of a command that reads only some")

    @contextlib.contextmanager
    def reads_late(self) -> Iterator[None]:
        """Who does not read for a while gets all the same, although the command has ended long ago."""
        since = time.monotonic()
        with subprocess.Popen([*self.command, "exec", "ways", "-c", "c", "--", "cat", "/there"], stdout=subprocess.PIPE) as process:
            try:
                yield
                time.sleep(max(0.0, since + LATE_S - time.monotonic()))
                expect(hashlib.file_digest(process.stdout, "sha256").hexdigest() == self.sum,  # type: ignore[arg-type]
                       f"{self.name}: read late")
            finally:
                process.kill()

    def outlasts_a_ping(self, node: Node) -> None:
        """A SPDY client sends a ping after 5 s. By then containerd has closed the connection, with output still unsent."""
        size = 8 * 1000 * 1000
        with slow_runtime(node, 2 * size):
            text = self.inside(f"busybox head -c {size} /dev/zero; exit 3", status=3)
        expect(len(text) == size, f"{self.name}: {len(text)} of {size} bytes")

    def slow_readers_outlast_pings(self, node: Node, kubectl: Kubectl) -> None:
        """Sessions with input. containerd's buffer takes all output at once, and the pings must not cut it off."""
        size = 9 * SLOW_RATE
        script = f"echo up; busybox head -c {size} /dev/zero; exit 3"

        def read_slowly(process: subprocess.Popen[bytes]) -> tuple[int, int]:
            count = 0
            while piece := process.stdout.read(65536):  # type: ignore[union-attr]
                count += len(piece)
                time.sleep(len(piece) / SLOW_RATE)
            return process.wait(STEP_S), count

        # containerd 1.6 can lose what is still in a container's pipes at its exit, so more follows, which is not counted.
        attached = f"read line; echo up; busybox head -c {size + 256 * 1024} /dev/zero"
        kubectl("run", "attached", "--image=busybox:1", "--restart=Never", "--stdin", "--attach=false", "--command", "--",
                "sh", "-c", attached)
        kubectl("wait", "pod/attached", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")
        with contextlib.ExitStack() as stack:
            ours, theirs = pty.openpty()
            stack.callback(os.close, ours)
            stack.callback(os.close, theirs)
            pool = stack.enter_context(futures.ThreadPoolExecutor())
            stack.enter_context(slow_runtime(node, 2 * size, -1))
            readers = [pool.submit(read_slowly, self.session(stack, ["attach", "-i", "-q", "attached"], first=b"\n")),
                       pool.submit(read_slowly, self.session(stack, exec_with("-it", script), theirs)),
                       pool.submit(read_slowly, self.session(stack, exec_with("-i", script)))]
            results = [reader.result(STEP_S) for reader in readers]
        expect(results[0][0] == 0 and results[0][1] >= size and results[1:] == [(3, size)] * 2,
               f"{self.name}: statuses and bytes: {results}")
        kubectl("delete", "pod", "attached", f"--timeout={STEP_S:.0f}s")

    def beside_a_stalled_session(self) -> None:
        """A client that does not read holds back no other session, whether its output began before that one or after."""
        size = 10 * 1000 * 1000  # more than all buffers on the way hold
        script = f"echo up; read line; busybox head -c {size} /dev/zero"
        for is_later in False, True:
            with contextlib.ExitStack() as stack:
                stalled = self.session(stack, exec_with("-i", f"{script}; exit 3"))
                if is_later:
                    begin_output(stalled)
                other = self.session(stack, exec_with("-i", f"{script}; exit 4"))
                if not is_later:
                    begin_output(stalled)
                for process, line, status in (other, b"\n", 4), (stalled, b"", 3):
                    text = process.communicate(line, STEP_S)[0]
                    expect((process.returncode, len(text) + (not line)) == (status, size),
                           f"{self.name}: status {process.returncode} after {len(text)} of {size} bytes")

    def stalled_attach(self, kubectl: Kubectl) -> None:
        """A client that does not read keeps no pod from being deleted."""
        kubectl("run", "stalled", "--image=busybox:1", "--restart=Never", "--stdin", "--attach=false", "--command", "--", "sh",
                "-c", "read line; echo up; exec cat /dev/zero")
        kubectl("wait", "pod/stalled", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")
        with contextlib.ExitStack() as stack:
            self.session(stack, ["attach", "-i", "-q", "stalled"], first=b"\n")

            def written() -> str:
                return kubectl("exec", "stalled", "--", "busybox", "grep", "wchar", "/proc/1/io")

            wait_until(lambda: written() == written(), STEP_S, "the end of the writing")
            kubectl("delete", "pod", "stalled", "--grace-period=1", f"--timeout={STEP_S:.0f}s")

    def session(self, stack: contextlib.ExitStack, arguments: list[str], stdin: int = subprocess.PIPE,
                first: bytes = b"") -> subprocess.Popen[bytes]:
        """Sends `first`, and returns when the command has printed "up"."""
        process = stack.enter_context(subprocess.Popen([*self.command, *arguments], bufsize=0, stdin=stdin, stdout=subprocess.PIPE))
        stack.callback(process.kill)
        if first:
            process.stdin.write(first)  # type: ignore[union-attr]
        expect(process.stdout.readline().strip() == b"up", f"{self.name}: no first line")  # type: ignore[union-attr]
        return process

    def copies(self) -> None:
        self.run("cp", "-c", "c", self.file, "ways:/copied")
        expect(self.inside("busybox sha256sum < /copied")[:64].decode() == self.sum, f"{self.name}: cp into the pod")
        with tempfile.TemporaryDirectory() as folder:
            self.run("cp", "-c", "c", "ways:/copied", f"{folder}/back")
            with open(f"{folder}/back", "rb") as back:
                expect(hashlib.file_digest(back, "sha256").hexdigest() == self.sum, f"{self.name}: cp out of the pod")

    def ports(self) -> None:
        """All connections are open before the first is used."""
        with contextlib.ExitStack() as stack:
            forward = stack.enter_context(started(*self.command, "port-forward", "pod/ways", ":80"))
            port = int(forward.stdout.readline().split(" -> ")[0].split(":")[1])  # type: ignore[union-attr]
            connections = [stack.enter_context(socket.create_connection(("127.0.0.1", port), STEP_S)) for _ in range(CONNECTIONS)]
            for connection in connections:
                connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            for n, connection in enumerate(connections):
                text = connection.makefile("rb").read()
                expect(text.startswith(b"HTTP/1.") and text.endswith(b"\r\n\r\n1"), f"{self.name}: connection {n}: {text!r}")

    def logs(self, kubectl: Kubectl) -> None:
        """Who follows sees all up to the end; the next run begins with its first line."""
        pod = self.name.replace(" ", "-")
        kubectl("apply", "-f", "-", stdin=json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod}, "spec": {
                "terminationGracePeriodSeconds": 1, "containers": [{"name": "c", "image": "busybox:1", "command": [
                    "sh", "-c", f"n=0; while [ $n -lt {LINES} ]; do echo line $n; n=$((n + 1)); done; exec sleep 1000000"]}]}}))
        kubectl("wait", f"pod/{pod}", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")
        lines = [f"line {n}\n" for n in range(LINES)]
        container = kubectl("get", "pod", pod, "-o", "jsonpath={.status.containerStatuses[0].containerID}")
        with started(*self.command, "logs", "-f", pod) as follows:
            seen = [follows.stdout.readline() for _ in lines]  # type: ignore[union-attr]
            real_node.kill_container(container.split("//")[1])
            seen += follows.stdout.readlines()  # type: ignore[union-attr]
            expect(follows.wait(STEP_S) == 0 and seen == lines, f"{self.name}: {seen[:3]} ... {seen[-3:]}")
        kubectl("wait", f"pod/{pod}", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1", f"--timeout={STEP_S:.0f}s")
        kubectl("wait", f"pod/{pod}", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")
        expect(self.run("logs", pod, "--previous").decode().splitlines(True) == lines, f"{self.name}: the run before")
        with started(*self.command, "logs", "-f", pod) as follows:
            expect([follows.stdout.readline() for _ in lines] == lines, f"{self.name}: the next run")  # type: ignore[union-attr]
        kubectl("delete", "pod", pod, "--wait=false")


def go_all_ways(node: Node, kubectl: Kubectl, programs: list[str], megabytes: int) -> None:
    kubectl("apply", "-f", "-", stdin=json.dumps(POD))
    kubectl("wait", "pod/ways", "--for=condition=Ready", f"--timeout={STEP_S:.0f}s")
    with tempfile.NamedTemporaryFile() as file:
        for _ in range(megabytes):
            file.write(os.urandom(1000 * 1000))
        file.flush()
        for program in programs:
            ways = Ways(program, kubectl, file.name)
            ways.commands()
            ways.terminal()
            ways.data()
            ways.unread_input(file.name)
            with slow_runtime(node):
                for _ in range(3):
                    ways.unread_input("/dev/zero")
            ways.outlasts_a_ping(node)
            with small_receive_buffers():
                ways.slow_readers_outlast_pings(node, kubectl)
                ways.beside_a_stalled_session()
                ways.stalled_attach(kubectl)
            with ways.reads_late():
                ways.copies()
                ways.ports()
                ways.logs(kubectl)
    kubectl("delete", "pod", "ways", f"--timeout={STEP_S:.0f}s")


def all_ways(node: Node, kubectl: Kubectl) -> None:
    """Every kubectl at hand."""
    go_all_ways(node, kubectl, kubectls(), 100)


def some_ways(node: Node, kubectl: Kubectl) -> None:
    """The oldest and the newest: they speak SPDY and WebSocket."""
    programs = sorted(kubectls(), key=lambda program: [int(part) for part in version_of(program).split(".")])
    go_all_ways(node, kubectl, [programs[0], programs[-1]] if len(programs) > 1 else programs, 3)
