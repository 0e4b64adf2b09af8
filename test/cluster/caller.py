"""A client of the application that has a DNS record for each node: after a connection failure it tries the next address."""
import collections
import contextlib
import http.client
import math
import socket
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from cluster.machines import Lab

HOST = "app.lab.test"
PAGE = b"hello\n"
INTERVAL_S = 0.1
CONNECT_S = 1.5
RESPONSE_S = 15


class Call(NamedTuple):
    began: float
    ended: float
    fault: str


def fetch(connection: socket.socket, host: str = HOST) -> str:
    """The fault of a request on this connection, or "". Raises ConnectionError if it is closed without a response."""
    with connection:
        connection.settimeout(RESPONSE_S)
        connection.sendall(f"GET / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n".encode())
        try:
            with http.client.HTTPResponse(connection) as response:
                response.begin()
                return f"status {response.status}" if response.status != 200 else "" if response.read() == PAGE else "wrong page"
        except TimeoutError:
            return "no response"
        except http.client.IncompleteRead:
            return "truncated response"


class Caller:
    """Starts a request every INTERVAL_S, whether or not the earlier ones have ended."""

    def __init__(self, lab: Lab, addresses: Callable[[], list[str]]) -> None:
        self._addresses = addresses
        self._calls: list[Call] = []
        self._pending: list[threading.Thread] = []
        self._outages: list[tuple[list[float], str]] = []
        self._since = time.monotonic()
        self._stopped = threading.Event()
        with lab.as_client():
            self._thread = threading.Thread(target=self._run, daemon=True)
            self._thread.start()

    def _run(self) -> None:
        turn = 0
        while not self._stopped.wait(INTERVAL_S):
            turn += 1
            thread = threading.Thread(target=self._call, args=(turn,), daemon=True)
            thread.start()
            self._pending = [*filter(threading.Thread.is_alive, self._pending), thread]

    def _call(self, turn: int) -> None:
        began, fault, addresses = time.monotonic(), "no address", self._addresses()
        for n in range(len(addresses)):
            address = addresses[(turn + n) % len(addresses)]
            try:
                fault = fetch(socket.create_connection((address, 80), CONNECT_S))
                fault = fault and f"{fault} from {address}"
                break
            except OSError as error:
                fault = f"no connection from any address; the last was {address}: {error!r}"
        self._calls.append(Call(began, time.monotonic(), fault))

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()

    @contextlib.contextmanager
    def outage(self, fault: str = "") -> Iterator[None]:
        """Requests that overlap this block may fail; with `fault`, only in that way."""
        span = [time.monotonic(), math.inf]
        self._outages.append((span, fault))
        try:
            yield
        finally:
            span[1] = time.monotonic()

    def sample(self, n: int = 24) -> None:
        """Waits until `n` requests that begin from now on have ended."""
        since, first = time.monotonic(), len(self._calls)
        while sum(call.began > since for call in self._calls[first:]) < n:
            time.sleep(INTERVAL_S)

    def report(self) -> tuple[str, str]:
        """Of the requests since the last report: a summary, and the failures outside outages, or ""."""
        since, self._since = self._since, time.monotonic()
        for thread in self._pending:
            thread.join()
        calls = [call for call in self._calls if since <= call.began < self._since]
        failed = [call for call in calls if call.fault]
        successes = sorted([since, self._since, *(call.ended for call in calls if not call.fault)])
        gap = max(later - earlier for earlier, later in zip(successes, successes[1:]))
        summary = f"{len(calls):5} requests {len(failed):4} failed, longest gap {gap:5.1f} s"
        if failed:
            summary += f"; {dict(collections.Counter(call.fault.split(' from ')[0] for call in failed))}"
        epoch = time.time() - time.monotonic()
        unexpected = [f"{time.strftime('%T', time.gmtime(epoch + call.began))} {call.fault}" for call in failed
                      if not any(call.ended >= first and call.began <= last and fault in ("", call.fault)
                                 for (first, last), fault in self._outages)]
        return summary, f"{len(unexpected)} requests failed outside an outage:\n" + "\n".join(unexpected[:10]) if unexpected else ""
