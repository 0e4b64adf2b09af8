"""`keelson dashboard` without a browser."""
import http.client
import json
import os
import subprocess
import tempfile
import urllib.parse
from collections.abc import Iterator, Mapping
from typing import Any

from harness.keelson import STEP_S
from harness.processes import wait_until
from harness.websocket import WebSocket


class Dashboard:
    """Serves a stand-in for the page, unless `env` sets KEELSON_CONSOLE_DIR. It must exit cleanly."""

    def __init__(self, program: str, *args: str, env: Mapping[str, str] = os.environ) -> None:
        self.page = tempfile.TemporaryDirectory(prefix="keelson-test-")
        with open(f"{self.page.name}/index.html", "w", encoding="ascii") as file:
            file.write("<p>__CSP_NONCE__ __CSP_NONCE__</p>")
        self.process = subprocess.Popen([program, "dashboard", *args], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                                        env={"KEELSON_CONSOLE_DIR": self.page.name, **env})
        assert self.process.stdout
        url = urllib.parse.urlsplit(self.process.stdout.readline().strip())
        assert url.port, "no URL was printed"
        self.port, self.token = url.port, url.fragment.removeprefix("token=")

    def __enter__(self) -> "Dashboard":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()
        self.process.communicate(timeout=STEP_S)
        self.page.cleanup()
        assert self.process.returncode == 0, self.process.returncode

    def open(self, path: str, method: str = "GET", body: object = None, **headers: str) -> http.client.HTTPResponse:
        """An empty header is left out."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json", "Connection": "close", **headers}
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=STEP_S)
        connection.request(method, path, None if body is None else json.dumps(body), {k: v for k, v in headers.items() if v})
        return connection.getresponse()

    def get(self, path: str, status: int = 200, **query: str) -> Any:
        """Repeats the request after a 502, which a busy machine can cause."""
        def attempt() -> http.client.HTTPResponse | None:
            response = self.open(f"{path}?{urllib.parse.urlencode(query)}")
            return None if response.status == 502 != status else response

        response = wait_until(attempt, STEP_S, f"a response to {path}", 0.2)
        assert response.status == status, (path, response.status, response.read())
        return json.load(response)

    def post(self, path: str, body: object) -> Any:
        response = self.open(path, "POST", body)
        assert response.status == 201, (path, response.status, response.read())
        return json.load(response)

    def socket(self, path: str, protocols: str, origin: str = "") -> WebSocket:
        return WebSocket(self.port, path, f"{protocols}, keelson.token.{self.token}", origin or f"http://127.0.0.1:{self.port}")

    def stream(self, path: str, status: int = 200, protocols: str = "keelson.stream") -> WebSocket:
        stream = self.socket(path, protocols)
        first = stream.receive()
        assert json.loads(first or "") == {"status": status}, (first, stream.receive())
        return stream

    def components(self, path: str = "/console/components", **query: str) -> dict[str, Any]:
        return {component["kind"]: component for component in self.get(path, 200, **query)["components"]}


def lines(stream: WebSocket) -> Iterator[str]:
    rest = ""
    for message in iter(stream.receive, None):
        *whole, rest = (rest + message).split("\n")
        yield from whole
