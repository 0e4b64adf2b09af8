"""Members of earlier releases, for the scenarios of upgrades.py and formats.py: the real programs, or imitations."""
import contextlib
import ctypes
import os
import socket
import struct
import threading

from harness.processes import READY_S, Node, free_ports

from .scenario import Skip

FIRST, SECOND, CURRENT = "4947dd1", "518d0edf", "current"
HASH_STREAM = 4


class Programs(contextlib.AbstractContextManager):
    """The releases' own programs: KEELSON_RELEASES/keelson-COMMIT/kvstored."""

    def __init__(self, server: str) -> None:
        folder = os.environ.get("KEELSON_RELEASES", "")
        self.programs = {release: f"{folder}/keelson-{release}/kvstored" for release in (FIRST, SECOND)}
        if not all(os.access(program, os.X_OK) for program in self.programs.values()):
            raise Skip(f"KEELSON_RELEASES names no folder with keelson-{FIRST}/kvstored and keelson-{SECOND}/kvstored")
        self.programs[CURRENT] = server

    def __exit__(self, *_: object) -> None:
        pass

    def install(self, node: Node, release: str) -> None:
        node.binary = self.programs[release]


class Imitations(contextlib.AbstractContextManager):
    """The current program behind a relay that treats the question for its level as the release does. It is not told that others
    are current either, so it keeps format 1 as long as it is not alone."""

    def __init__(self, server: str) -> None:
        self.releases: dict[str, str] = {}
        self.names: dict[int, str] = {}  # by member id
        self.named = threading.Condition()
        self.listeners: list[socket.socket] = []
        self.xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
        self.xxh3.argtypes, self.xxh3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64

    def __exit__(self, *_: object) -> None:
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def install(self, node: Node, release: str) -> None:
        if node.name not in self.releases:
            port = free_ports(1)[0]
            node.flags += ["--listen-peer-urls", f"http://127.0.0.1:{port}"]
            self.listeners.append(socket.create_server(("127.0.0.1", node.peer_port)))
            threading.Thread(target=self._accept, args=(self.listeners[-1], node.name, port), daemon=True).start()
        self.releases[node.name] = release

    def _accept(self, listener: socket.socket, name: str, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=(listener.accept()[0], name, port), daemon=True).start()

    def _release_of(self, member: int) -> str:
        """An id is known once somebody has connected to that member."""
        with self.named:
            if not self.named.wait_for(lambda: member in self.names, READY_S):
                raise TimeoutError
            return self.releases[self.names[member]]

    def _relay(self, outer: socket.socket, name: str, port: int) -> None:
        with contextlib.suppress(OSError, struct.error), outer, socket.create_connection(("127.0.0.1", port)) as inner:
            head = outer.recv(16, socket.MSG_WAITALL)
            length, seed = struct.unpack_from("<I", head)[0], struct.unpack_from("<Q", head)[0]
            hello = outer.recv(length, socket.MSG_WAITALL)
            stream, _, sender, receiver = struct.unpack_from("<IQQQ", hello, 8)
            with self.named:
                self.names[receiver] = name
                self.named.notify_all()
            if stream == HASH_STREAM:
                if self.releases[name] == FIRST:
                    return
                if self.releases[name] == SECOND or self._release_of(sender) != CURRENT:  # just another revision in the future
                    hello = hello[:36] + struct.pack("<q", 1 << 62)
                    head = head[:8] + struct.pack("<Q", self.xxh3(hello, len(hello), seed))
            inner.sendall(head + hello)
            back = threading.Thread(target=_copy, args=(inner, outer), daemon=True)
            back.start()
            _copy(outer, inner)
            back.join()


def _copy(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := source.recv(65536):
            sink.sendall(data)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)
