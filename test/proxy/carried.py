"""Cases of the mode userspace alone: what the proxy has to do right when it carries connections itself."""
from __future__ import annotations

import asyncio
import contextlib
import hashlib
import os
import resource
import socket
import struct
import threading
import time
from collections.abc import Awaitable, Callable

from harness import network
from harness.files import read_file
from harness.kube import STEP_S
from harness.processes import wait_until

AT_ONCE = 3000
BULK_BYTES = 64 << 20


async def _digest(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answers when the client has ended its speech, and not before."""
    digest = hashlib.sha256()
    while data := await reader.read(1 << 16):
        digest.update(data)
    writer.write(digest.hexdigest().encode())
    await writer.drain()
    writer.close()


async def _pour(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Speaks much, and hears nothing."""
    piece = b"x" * (1 << 16)
    with contextlib.suppress(ConnectionError):
        for _ in range(BULK_BYTES // len(piece)):
            writer.write(piece)
            await writer.drain()
    writer.close()


async def _hang_up(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.transport.abort()


Serve = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


def serve(place: network.Host, port: int, answer: Serve) -> None:
    with place.inside():
        listening = socket.socket()
    listening.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    listening.bind(("", port))
    listening.listen(4096)

    async def run() -> None:
        async with await asyncio.start_server(answer, sock=listening, backlog=4096) as server:
            await server.serve_forever()

    threading.Thread(target=lambda: asyncio.run(run()), daemon=True).start()


def connect(place: network.Host, address: str, port: int, timeout_s: float = STEP_S) -> socket.socket:
    with place.inside():
        client = socket.socket()
    client.settimeout(timeout_s)
    client.connect((address, port))
    return client


def answers(place: network.Host, address: str) -> bool:
    try:
        connect(place, address, 80, 0.5).close()
    except OSError:
        return False
    return True


def make(w, name: str, port: int, answer: Serve, pods: str = "a") -> str:  # type: ignore[no-untyped-def]
    for pod in pods:
        serve(w.pods[pod], port, answer)
    address = w.service(name)
    w.endpoints(name, pods, {"web": ("TCP", port)})
    wait_until(lambda: answers(w.pods["c"], address), STEP_S, f"{name} answering")
    return address


def case_half_closed(w) -> None:  # type: ignore[no-untyped-def]
    """Who has ended its speech still hears the answer."""
    address = make(w, "half", 7001, _digest)
    with connect(w.pods["c"], address, 80) as client:
        client.sendall(b"all I have to say")
        client.settimeout(0.3)
        with contextlib.suppress(TimeoutError):
            raise AssertionError(client.recv(100))
        client.settimeout(STEP_S)
        client.shutdown(socket.SHUT_WR)
        assert client.recv(100).decode() == hashlib.sha256(b"all I have to say").hexdigest()
        assert client.recv(100) == b""


def case_slow_reader(w) -> None:  # type: ignore[no-untyped-def]
    """Much data for one who reads slowly is neither lost nor kept in the proxy's memory, and others are served."""
    address = make(w, "pour", 7002, _pour)
    with connect(w.pods["c"], address, 80) as client:
        time.sleep(0.3)  # what has room anywhere is under way
        before = int(read_file(f"/proc/{w.proxy.process.pid}/statm").split()[1])
        got = 0
        while data := client.recv(1 << 20):
            if got == 0:
                assert isinstance(network.ask(w.pods["c"], address, 80), list)
            got += len(data)
        grown = (int(read_file(f"/proc/{w.proxy.process.pid}/statm").split()[1]) - before) * os.sysconf("SC_PAGE_SIZE")
    assert got == BULK_BYTES, got
    assert grown < BULK_BYTES / 2, grown


def case_broken(w) -> None:  # type: ignore[no-untyped-def]
    """An endpoint that breaks the connection breaks it for the client, too: it is no proper end."""
    address = make(w, "broken", 7003, _hang_up)
    with connect(w.pods["c"], address, 80) as client, contextlib.suppress(ConnectionResetError):
        raise AssertionError(client.recv(100))


def case_next_endpoint(w) -> None:  # type: ignore[no-untyped-def]
    """Endpoints that refuse, or say nothing, are passed over, also for clients who stay with theirs."""
    address = w.service("patient", sessionAffinity="ClientIP")
    path = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
    nobody = "10.244.0.77"  # no such pod
    network.run("ip", "neigh", "replace", nobody, "lladdr", "02:00:00:00:00:77", "dev", "cni0")
    w.call("POST", path, {"metadata": {"name": "patient-0", "labels": {"kubernetes.io/service-name": "patient"}},
                          "addressType": "IPv4", "ports": [{"name": "web", "protocol": "TCP", "port": 8080}],
                          "endpoints": [{"addresses": [nobody], "conditions": {"ready": True}}]})
    w.endpoints("patient", "b", {"web": ("TCP", 4)})  # where nobody listens
    w.endpoints("patient", "a", name="patient-2")
    # A connection that begins before the service has its rule is never redirected, so it must not use up the time.
    wait_until(lambda: network.ask(w.pods["c"], address, 80, timeout_s=3)[0] == "a", STEP_S, "the one that is there")
    for client in "cba":  # each new client begins with the next endpoint
        assert {network.ask(w.pods[client], address, 80, timeout_s=STEP_S)[0] for _ in range(3)} == {"a"}


def case_at_once(w) -> None:  # type: ignore[no-untyped-def]
    """Thousands of connections that are open at the same time."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    address = make(w, "crowd", 7004, _digest, "ab")
    clients = [connect(w.pods["c"], address, 80) for _ in range(AT_ONCE)]
    for i, client in enumerate(clients):
        client.sendall(f"client {i}".encode())
    for i, client in enumerate(clients):
        client.shutdown(socket.SHUT_WR)
        assert client.recv(100).decode() == hashlib.sha256(f"client {i}".encode()).hexdigest(), i
        client.close()
    wait_until(lambda: len(os.listdir(f"/proc/{w.proxy.process.pid}/fd")) < 400, STEP_S, "the proxy's closing them, too")


def case_out_of_descriptors(w) -> None:  # type: ignore[no-untyped-def]
    """A client that could not be accepted is served once there are descriptors, although no other client follows it."""
    w.restart_with("--ignore-network-policies")  # libnftables, which exits without a descriptor, is now no longer called
    address = make(w, "starved", 7006, _digest)
    pid = w.proxy.process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)

    def is_served(client: socket.socket) -> bool:
        client.shutdown(socket.SHUT_WR)
        return client.recv(100).decode() == hashlib.sha256().hexdigest()

    with connect(w.pods["c"], address, 80) as early:
        with connect(w.pods["c"], address, 80) as second:
            assert is_served(second)  # so the early one has been accepted
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (0, limits[1]))
        try:
            late = connect(w.pods["c"], address, 80)
            assert is_served(early)  # so the proxy has tried to accept the late one
        finally:
            resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    with late:
        assert is_served(late)
    w.restart_with()


def case_ports_of_its_own(w) -> None:  # type: ignore[no-untyped-def]
    """They are in the range that was allowed, and lead nowhere without a service's address."""
    address = make(w, "ranged", 7005, _digest)
    for first, flag in ((23000, "--proxy-port-range=23000-23099"), (24000, w.config_flag(portRange="24000-24099"))):
        w.restart_with(flag)
        wait_until(lambda: answers(w.pods["c"], address), STEP_S, "an answer")
        rules = network.run("iptables", "-t", "nat", "-S", "KUBE-PORTALS-CONTAINER").splitlines()
        port = next(int(rule.split()[-1]) for rule in rules if f"-d {address}/32" in rule)
        assert first <= port <= first + 99, port
        assert network.ask(w.outside, "192.0.2.1", port) == "refused"
        assert network.ask(None, "127.0.0.1", port) == "refused"
    w.restart_with()


def case_idle_udp_client(w) -> None:  # type: ignore[no-untyped-def]
    """The socket towards its endpoint is closed after the timeout, which is 250 ms by default."""
    def asked_at() -> float | None:
        now = time.monotonic()
        return now if network.ask(w.pods["c"], address, 99, udp=True)[0] == "a" else None

    address = w.service("idle", {"talk": ("UDP", 99)})
    w.endpoints("idle", "a", {"talk": ("UDP", 8081)})
    for flag in ("--udp-timeout=1s", w.config_flag(udpIdleTimeout="1s")):
        w.restart_with(flag)
        began = wait_until(asked_at, STEP_S, "an answer")
        wait_until(lambda: not network.run("ss", "-Hun", "dst", f"{w.pods['a'].ip}:8081"), STEP_S, "the socket's end")
        assert time.monotonic() - began >= 0.99, flag  # timers count whole milliseconds
    w.restart_with()
