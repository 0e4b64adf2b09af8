"""Damages a member's files, looks into them, and asks for a copy of a store as a member would."""
import contextlib
import ctypes
import glob
import os
import re
import socket
import struct
import urllib.request

from harness.processes import READY_S, Node, wait_until

HELLO, WELCOME, REFUSED, PING, INFO, CHUNK = 1, 2, 3, 4, 6, 10
RAFT_STREAM, HASH_STREAM, COPY_STREAM = 1, 4, 5
_XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
_XXH3.argtypes, _XXH3.restype = (ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64), ctypes.c_uint64


def store_file(node: Node) -> str:
    return f"{node.data_dir}/store/data.mdb"


def segments(node: Node) -> list[str]:
    return sorted(glob.glob(f"{node.data_dir}/wal/*.wal"))


def read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def flip(needle: bytes, *paths: str) -> None:
    """One bit of each occurrence, in place, so that a running member sees it."""
    found = 0
    for path in paths:
        with open(path, "r+b") as file:
            for match in re.finditer(re.escape(needle), file.read()):
                found += os.pwrite(file.fileno(), bytes([needle[0] ^ 1]), match.start())
    assert found, f"{needle!r} is not in {paths}"


def zero(path: str, start: int = 0) -> None:
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes(os.path.getsize(path) - start), start)


def term_and_vote(node: Node) -> tuple[int, int]:
    """From the last segment of a stopped member's log (docs/internals/log-format.md)."""
    data = read(segments(node)[-1])
    seed = struct.unpack_from("<Q", data, 4088)[0]
    term, vote = struct.unpack_from("<QQ", data, 64)
    at = 4096
    while struct.unpack_from("<Q", data, at)[0] == _XXH3(data[at + 8:at + 40], 32, (seed + at) % 2**64):
        if data[at + 32] == 1:
            term, vote = struct.unpack_from("<QQ", data, at + 40)
        at += 40 + (struct.unpack_from("<I", data, at + 24)[0] + 7) // 8 * 8
    return term, vote


def said(node: Node, text: str) -> int:
    return read(node.log_path).count(text.encode())


def wait_said(node: Node, text: str, times: int = 1) -> None:
    wait_until(lambda: said(node, text) >= times, READY_S, f"{text!r} in the log of {node.name}", 0.005)


def metric(node: Node, name: str) -> int | None:
    """None: it does not answer, or has no such series."""
    with contextlib.suppress(OSError), urllib.request.urlopen(f"{node.client_url}/metrics", timeout=5, context=node.tls) as page:
        found = re.search(rf"^{name} (\d+)$", page.read().decode(), re.M)
        return int(found[1]) if found else None
    return None


class Caller:
    """A connection to a peer port that has sent its HELLO."""

    def __init__(self, node: Node, stream: int, cluster: int, sender: int, to: int = 0, rest: bytes = b"", protocol: int = 1):
        self.socket = socket.create_connection(("127.0.0.1", node.peer_port), timeout=READY_S)
        hello = b"KVSP" + struct.pack("<IIQQQ", protocol, stream, cluster, sender, to) + rest
        head = struct.pack("<IBBH", len(hello), HELLO, 1, 0)
        self.socket.sendall(head + struct.pack("<Q", _XXH3(hello, len(hello), struct.unpack("<Q", head)[0])) + hello)

    def __enter__(self) -> "Caller":
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    def _take(self, n: int) -> bytes:
        data = b""
        while len(data) < n and (more := self.socket.recv(n - len(data))):
            data += more
        return data

    def frame(self) -> tuple[int, bytes] | None:
        """Type and payload of the next frame that is no ping. None: closed."""
        while head := self._take(16):
            payload = self._take(struct.unpack_from("<I", head)[0])
            if head[4] != PING:
                return head[4], payload
        return None


def ask_for_copy(node: Node, cluster: int, sender: int) -> Caller:
    return Caller(node, COPY_STREAM, cluster, sender, rest=struct.pack("<Q", 1))
