"""Starts members and observes how they end. Polls fast, since a case lasts about a tenth of a second."""
import contextlib
import http.client
import os
import re
import shutil
import socket
from collections.abc import Callable
from typing import Any

from harness.api import Client, RpcError
from harness.processes import READY_S, Node, wait_until

from .places import Files


class Failure(Exception):
    """The product did what it must not."""


def poll(condition: Callable[[], Any], what: str) -> Any:
    return wait_until(condition, READY_S, what, 0.002)


def reset(node: Node, files: Files | None) -> None:
    """A stopped member with these files, or without a data directory, and an empty log."""
    node.kill()
    shutil.rmtree(node.data_dir, ignore_errors=True)
    open(node.log_path, "wb").close()
    if files:
        files.write(node.data_dir)


def serves(node: Node) -> bool:
    with socket.socket() as probe:  # gRPC would back off after a refused connection
        if probe.connect_ex(("127.0.0.1", node.client_port)) != 0:
            return False
    with Client(node.endpoint) as client, contextlib.suppress(RpcError):
        return client.call("Range", timeout_s=1, key=b"-") is not None
    return False


def comes_up(node: Node) -> bool:
    """Waits until it serves (True) or has exited."""
    poll(lambda: not node.is_running() or serves(node), f"the start or exit of {node.name}")
    return node.is_running()


def start(nodes: list[Node], *flags: str) -> None:
    """Of members that have to come up."""
    for node in nodes:
        node.flags = list(flags)
        node.start()
    for node in nodes:
        if not comes_up(node):
            raise Failure(f"{node.name} does not start: {node.log_tail(1).strip()}")


def stop(node: Node) -> int:
    """SIGTERM; returns the exit status. The process stays attached for check_exit."""
    node.process.terminate()
    poll(lambda: not node.is_running(), f"the exit of {node.name} after SIGTERM")
    return node.process.returncode


def has_reported(node: Node, file: str) -> bool:
    """Whether its log names the file in more than an informational line."""
    with open(node.log_path, errors="replace") as log:
        return any(f"/{os.path.basename(file)}" in line and '"level":"info"' not in line for line in log)


def has_said(node: Node, text: str) -> bool:
    with open(node.log_path, errors="replace") as log:
        return text in log.read()


def check_exit(node: Node, file: str) -> None:
    """A member that gives up has to exit with an error, and name the damaged file."""
    poll(lambda: not node.is_running(), f"the exit of {node.name} after an error")
    status = node.process.returncode
    if status < 0:
        raise Failure(f"died of signal {-status}")
    if status == 0 or not has_reported(node, file):
        raise Failure(f"exit status {status}, and no error that names the file: {node.log_tail(1).strip()}")


def fetch(node: Node, path: str, body: str | None = None) -> bytes:
    """GET, or POST with a body. Every failure is an RpcError."""
    with contextlib.closing(http.client.HTTPConnection(node.endpoint, timeout=READY_S)) as connection:
        try:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            data = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise RpcError("UNAVAILABLE", str(error)) from None
    if response.status != 200:
        raise RpcError(f"HTTP {response.status}", data.decode(errors="replace"))
    return data


def metric(node: Node, name: str) -> int | None:
    """None if the member does not answer or has no such metric."""
    with contextlib.suppress(RpcError):
        found = re.search(rf"^{name} (\d+)$", fetch(node, "/metrics").decode(), re.M)
        return int(found[1]) if found else None
    return None


def await_scrub(node: Node, file: str) -> None:
    """Until it has reported the file or exited, or two more passes have ended: the second one began after this call."""
    counts: list[int] = []

    def done() -> bool:
        count = metric(node, "kvstore_scrub_passes_total")
        counts.extend([] if count is None else [count])
        return not node.is_running() or has_reported(node, file) or bool(counts) and counts[-1] >= counts[0] + 2

    wait_until(done, READY_S, "two passes of the scrub", 0.005)
