"""A load generator that leaves the cores to the server: it encrypts before the measurement, and decrypts and checks after it.

Each client has its own HTTP/1.1 connection with one request outstanding. The check fails unless each response is one TLS record.
"""
import contextlib
import json
import re
import select
import socket
import ssl
from typing import Callable, TypeVar

from kube_servers import TIMEOUT_S, Server

T = TypeVar("T")
RECORD_HEAD_BYTES = 5
RECORD_BYTES = 17 * 1024
ROOM_BYTES = 12 * 1024  # per response, on average


def request(method: str, path: str, content: str, body: object) -> Callable[[int], bytes]:
    """Returns a function that makes the request with its argument in place of "{n}"."""
    template = json.dumps(body)

    def make(number: int) -> bytes:
        text = template.replace("{n}", str(number))
        return (f"{method} {path.replace('{n}', str(number))} HTTP/1.1\r\nHost: x\r\nUser-Agent: kubebench/1\r\n"
                f"Content-Type: {content}\r\nContent-Length: {len(text)}\r\n\r\n{text}").encode()
    return make


class Client:
    def __init__(self, server: Server, connection: socket.socket, requests: list[bytes]) -> None:
        assert server.context is not None
        self.socket = connection
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = server.context.wrap_bio(self.incoming, self.outgoing, server_hostname="127.0.0.1")
        self.exchange(self.tls.do_handshake)
        self.tls.write(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n")  # session tickets arrive before its response
        self.exchange(lambda: self.tls.read(RECORD_BYTES))
        self.socket.settimeout(None)  # a timeout costs a system call per operation
        self.count = len(requests)
        self.unsent = iter([self.encrypt(one) for one in requests])
        self.received = memoryview(bytearray(self.count * ROOM_BYTES))
        self.record = self.end = 0  # offsets in it

    def exchange(self, step: Callable[[], T]) -> T:
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                self.socket.sendall(self.outgoing.read())
                if not self.incoming.write(self.socket.recv(RECORD_BYTES)):
                    self.incoming.write_eof()

    def encrypt(self, data: bytes) -> bytes:
        self.tls.write(data)
        return self.outgoing.read()

    def receive(self) -> bool:
        """Sends the next request if the response is complete. True after the last response."""
        data, record = self.received, self.record
        got = self.socket.recv_into(data[self.end:])
        if got == 0:
            raise SystemExit("bench: connection lost, or responses too large")
        self.end += got
        if self.end < record + RECORD_HEAD_BYTES + (data[record + 3] << 8 | data[record + 4]):
            return False
        self.record = self.end
        following = next(self.unsent, None)
        if following is not None:
            self.socket.sendall(following)
        return following is None

    def check(self, status: int) -> None:
        self.incoming.write(self.received[:self.end])
        for _ in range(self.count):
            head, _, body = self.tls.read(RECORD_BYTES).partition(b"\r\n\r\n")
            found = re.match(rb"HTTP/1.1 (\d+).*\ncontent-length: (\d+)", head, re.I | re.S)
            if found is None or (int(found[1]), int(found[2])) != (status, len(body)):
                raise SystemExit(f"bench: expected a whole response with status {status}: {head!r} {body[:300]!r}")


def replay(server: Server, requests: list[bytes], n_clients: int, status: int, sample: Callable[[], T]) -> tuple[T, T]:
    """Sends the requests, which all have to get `status`. Returns what `sample` gave just before and just after."""
    with contextlib.ExitStack() as stack, select.epoll() as poller:
        clients = {}
        for i in range(min(n_clients, len(requests))):
            connection = stack.enter_context(socket.create_connection(("127.0.0.1", server.port), TIMEOUT_S))
            clients[connection.fileno()] = Client(server, connection, requests[i::n_clients])
            poller.register(connection, select.EPOLLIN)
        before = sample()
        for client in clients.values():
            client.socket.sendall(next(client.unsent))
        busy = len(clients)
        while busy:
            ready = poller.poll(TIMEOUT_S)
            if not ready:
                raise server.failure("no response")
            for descriptor, _ in ready:
                busy -= clients[descriptor].receive()
        after = sample()
        for client in clients.values():
            client.check(status)
    return before, after
