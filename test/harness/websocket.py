"""A WebSocket client, as far as tests need it: it sends short text messages."""
import socket
import ssl
import struct


class WebSocket:
    """Connected when it is made; `status` is that of the answer, and only 101 is the beginning of a conversation."""

    def __init__(self, port: int, path: str, protocol: str = "", origin: str = "", tls: ssl.SSLContext | None = None,
                 headers: dict[str, str] | None = None) -> None:
        offer = f"Sec-WebSocket-Protocol: {protocol}\r\n" if protocol else ""
        offer += f"Origin: {origin}\r\n" if origin else ""
        offer += "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        self.close_code = 0
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=60)
        if tls:
            self._socket = tls.wrap_socket(self._socket, server_hostname="127.0.0.1")
        self._file = self._socket.makefile("rb")
        self._socket.sendall((f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: Upgrade\r\n"
                              "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                              f"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n{offer}\r\n").encode())
        self.status = int(self._file.readline().split()[1])
        self.headers: dict[str, str] = {}
        for line in iter(self._file.readline, b"\r\n"):
            name, _, value = line.decode().partition(":")
            self.headers[name.lower()] = value.strip()

    def __enter__(self) -> "WebSocket":
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()
        self._socket.close()

    def send(self, text: str, opcode: int = 1) -> None:
        data = text.encode()
        mask = b"\x01\x02\x03\x04"
        length = bytes([0x80 | len(data)]) if len(data) < 126 else b"\xfe" + struct.pack(">H", len(data))
        self._socket.sendall(bytes([0x80 | opcode]) + length + mask + bytes(b ^ mask[i % 4] for i, b in enumerate(data)))

    def receive(self) -> str | None:
        """The next message; None when there will be no more."""
        frame = self.frame()
        return frame[1].decode() if frame else None

    def frame(self) -> tuple[int, bytes] | None:
        """The opcode and payload of the next frame; None when there will be no more."""
        head = self._file.read(2)
        if len(head) < 2 or head[0] & 15 == 8:
            self.close_code = int.from_bytes(self._file.read(head[1])[:2], "big") if len(head) == 2 else 0
            return None
        length = head[1]
        if length > 125:
            length = int.from_bytes(self._file.read(2 if length == 126 else 8), "big")
        return head[0] & 15, self._file.read(length)
