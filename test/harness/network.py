"""Network namespaces of a test: a node with a bridge, pods on it, and hosts outside of the cluster.

All of it lives below a namespace that `run_apart` makes for the test, so that no rule, link or address of the machine is
ever touched. A thread steps into a namespace to open a socket or start a program, which then stays there.
"""
from __future__ import annotations

import contextlib
import ctypes
import os
import selectors
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator

from harness.processes import output as run
from harness.runner import absent

CLONE_NEWNET = 0x40000000
PLUGINS = ("/usr/lib/cni", "/opt/cni/bin")
_APART = "KEELSON_APART_FROM"
_LIBC = ctypes.CDLL(None, use_errno=True)


def _call(name: str, *arguments: int) -> None:
    if getattr(_LIBC, name)(*arguments) != 0:
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def missing(*programs: str) -> str:
    """What this machine lacks for such tests, or ""."""
    if os.geteuid() != 0:
        return "root"
    if lacks := absent("ip", "unshare", *programs):
        return lacks
    return "network namespaces" if subprocess.run(["unshare", "--net", "true"], capture_output=True, check=False).returncode else ""


def plugins() -> str | None:
    """The folder with the standard network plugins."""
    return next((folder for folder in PLUGINS if os.path.exists(f"{folder}/bridge")), None)


def missing_plugins() -> str:
    return "" if plugins() else f"network plugins in {' or '.join(PLUGINS)}"


def run_apart() -> None:
    """Starts this program again in a network namespace of its own, with which all that it starts ends. Returns there."""
    here = os.readlink("/proc/self/ns/net")
    if _APART not in os.environ:
        os.environ[_APART] = here
        os.execvp("unshare", ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable,
                              *sys.argv])
    if os.environ[_APART] == here:
        raise RuntimeError("this is still the machine's own network")
    run("ip", "link", "set", "lo", "up")


class Namespace:
    """Lives as long as this object."""

    def __init__(self) -> None:
        home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        _call("unshare", CLONE_NEWNET)
        self._fd = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        run("ip", "link", "set", "lo", "up")
        _call("setns", home, CLONE_NEWNET)
        os.close(home)
        self.path = f"/proc/{os.getpid()}/fd/{self._fd}"

    @contextlib.contextmanager
    def inside(self) -> Iterator[None]:
        """For this thread only."""
        home = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        _call("setns", self._fd, CLONE_NEWNET)
        try:
            yield
        finally:
            _call("setns", home, CLONE_NEWNET)
            os.close(home)


class Host(Namespace):
    """A machine or pod with one interface, whose other end is in the namespace of the caller."""

    _n = 0

    def __init__(self, name: str, addresses: dict[str, str]) -> None:
        """`addresses` with their prefix, and the gateway of each."""
        super().__init__()
        self.name = name
        self.ip = next(iter(addresses)).split("/")[0]
        self.six = next((address.split("/")[0] for address in addresses if ":" in address), None)
        Host._n += 1
        self.link = f"veth{Host._n}"
        run("ip", "link", "add", self.link, "type", "veth", "peer", "name", "eth0", "netns", self.path)
        run("ip", "link", "set", self.link, "up")
        with self.inside():
            run("ip", "link", "set", "eth0", "up")
            for address, gateway in addresses.items():
                run("ip", "address", "add", address, "dev", "eth0", *(["nodad"] if ":" in address else []))
                run("ip", "route", "add", "default", "via", gateway, "dev", "eth0")


class Answers:
    """Says from many places, over TCP and UDP, who answers and who has asked: "pod-a 10.244.0.2"."""

    def __init__(self) -> None:
        self._selector = selectors.DefaultSelector()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def at(self, place: Host, port: int) -> None:
        """On both protocols and families."""
        with place.inside():
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                s = socket.socket(socket.AF_INET6, kind)
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind(("::", port))
                if kind == socket.SOCK_STREAM:
                    s.listen(64)
                self._selector.register(s, selectors.EVENT_READ, (place.name, kind))

    def _serve(self) -> None:
        while True:
            for key, _ in self._selector.select(0.05):
                name, kind = key.data
                if kind == socket.SOCK_DGRAM:
                    data, peer = key.fileobj.recvfrom(1024)
                    with contextlib.suppress(OSError):  # the client then hears nothing
                        key.fileobj.sendto(self._text(name, peer, data), peer)
                elif kind == socket.SOCK_STREAM:
                    connection, peer = key.fileobj.accept()
                    with contextlib.suppress(OSError):  # the client has left already
                        connection.sendall(self._text(name, peer, b""))
                    self._selector.register(connection, selectors.EVENT_READ, (name, None))
                else:
                    self._echo(key.fileobj)

    @staticmethod
    def _text(name: str, peer: tuple, data: bytes) -> bytes:
        return f"{name} {peer[0].removeprefix('::ffff:')}\n".encode() + data

    def _echo(self, connection: socket.socket) -> None:
        try:
            data = connection.recv(4096)
            if data:
                connection.sendall(data)
                return
        except OSError:
            pass
        self._selector.unregister(connection)
        connection.close()


def ask(place: Namespace | None, address: str, port: int, udp: bool = False, timeout_s: float = 1.0,
        from_port: int = 0) -> list[str] | str:
    """[who answers, whom it saw], or why not: "refused", "silence". `place` None: from here."""
    with place.inside() if place else contextlib.nullcontext():
        s = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET,
                          socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)
    with s:
        s.settimeout(timeout_s)
        if from_port:
            s.bind(("", from_port))
        try:
            s.connect((address, port))
            if udp:
                s.send(b"")
            return s.recv(1024).decode().split()
        except TimeoutError:
            return "silence"
        except OSError as e:
            return "refused" if e.errno in (111, 113) else e.strerror
