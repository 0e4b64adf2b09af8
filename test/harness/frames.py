"""HTTP/2 without TLS, frame by frame."""
import contextlib
import socket
import threading
from collections.abc import Iterator

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
DATA, SETTINGS, PING, GOAWAY = 0, 4, 6, 7


def frames(connection: socket.socket, skip: int = 0) -> Iterator[tuple[int, bytes, bytes]]:
    """(type, header, payload) until the connection ends. `skip`: bytes before the first one."""
    with connection.makefile("rb") as stream, contextlib.suppress(ConnectionError):
        stream.read(skip)
        while len(header := stream.read(9)) == 9:
            yield header[3], header, stream.read(int.from_bytes(header[:3], "big"))


def silent_client(port: int, timeout_s: float) -> Iterator[tuple[int, bytes, bytes]]:
    """What a server sends to a client that says nothing after its settings."""
    with socket.create_connection(("127.0.0.1", port), timeout_s) as connection:
        connection.sendall(PREFACE + bytes([0, 0, 0, SETTINGS, 0, 0, 0, 0, 0]))
        yield from frames(connection)


class Relay:
    """A context manager: it passes connections on to `target`, a port, and keeps what clients send."""

    def __init__(self, target: int, drops_pings: bool = False) -> None:
        self.target, self.drops_pings = target, drops_pings
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        self.connections = 0
        self.cuts_at: list[bytes] = []  # each ends the first connection that sends it
        self.sent: list[tuple[int, bytes]] = []
        self.held: list[tuple[socket.socket, bytes]] = []
        self._holds = b""
        self._lock = threading.Lock()

    def __enter__(self) -> "Relay":
        threading.Thread(target=self._accept, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def payloads(self, kind: int) -> list[bytes]:
        return [payload for one, payload in self.sent if one == kind]

    def hold(self, text: bytes) -> None:
        """Sends the frames that it has held back, and from now on holds back those that contain `text`, unless that is empty."""
        with self._lock:
            for server, frame in self.held:
                with contextlib.suppress(OSError):
                    server.sendall(frame)
            self.held, self._holds = [], text

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = self.listener.accept()[0]
                server = socket.create_connection(("127.0.0.1", self.target))
                for side in client, server:
                    side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.connections += 1
                for direction in (self._up, self._down):
                    threading.Thread(target=direction, args=(client, server), daemon=True).start()

    def _up(self, client: socket.socket, server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            server.sendall(PREFACE)
            for kind, header, payload in frames(client, len(PREFACE)):
                self.sent.append((kind, payload))
                if self.cuts_at and self.cuts_at[0] in payload:
                    del self.cuts_at[0]
                    break
                with self._lock:
                    if self._holds and kind == DATA and self._holds in payload:
                        self.held.append((server, header + payload))
                    elif kind != PING or not self.drops_pings:
                        server.sendall(header + payload)
            server.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def _down(client: socket.socket, server: socket.socket) -> None:
        with client, server, contextlib.suppress(OSError):
            while data := server.recv(65536):
                client.sendall(data)
            client.shutdown(socket.SHUT_RDWR)
