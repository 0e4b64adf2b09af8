"""How watches and logs are cut into chunks of HTTP/1.1 and messages of WebSockets."""
import base64
import json
from collections.abc import Iterator

from cases_clients import BINARY, TEXT, WATCH, make_map, payload, restart, socket_to
from cases_way import POD, node
from harness.checks import equal, expect
from harness.chunks import chunks
from harness.kube import ApiServer

JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"


def stream(server: ApiServer, path: str, accept: str, content_type: str) -> Iterator[bytes]:
    link = server.connect()
    link.request("GET", path, headers={"Accept": accept, "Accept-Encoding": "gzip"})
    response = link.getresponse()
    equal((response.status, response.getheader("Content-Type"), response.getheader("Content-Encoding")), (200, content_type, None))
    return chunks(response)


def size_in(event: bytes) -> int:
    expect(event.endswith(b"}\n") and event.count(b"\n") == 1, event[:200])
    return len(json.loads(event)["object"]["data"]["k"])


def is_whole(frame: bytes) -> bool:
    return int.from_bytes(frame[:4], "big") == len(frame) - 4 and frame[4:].startswith(b"\n\x05ADDED")


def case_upstream134_framing_of_watches(server: ApiServer) -> None:
    """Events that come one by one. Kubernetes cuts a long one in protobuf after 2,048 bytes."""
    texts = [stream(server, WATCH + query, JSON, JSON) for query in ("", "&pretty=true")]
    binary = stream(server, WATCH, PROTOBUF, f"{PROTOBUF};stream=watch")
    with socket_to(server, WATCH) as text_socket, socket_to(server, WATCH, Accept=PROTOBUF) as binary_socket:
        for size in (1, 3000, 300_000, 2):
            make_map(server, f"m{size}", size)
            for event in (*map(next, texts), payload(text_socket, TEXT)):
                equal(size_in(event), size)
            frame = next(binary)
            frame += next(binary) if len(frame) == 2048 else b""
            expect(is_whole(frame) and frame[4:] == payload(binary_socket, BINARY), (size, len(frame)))
    equal(list(stream(server, f"{WATCH}&labelSelector=none&timeoutSeconds=1", JSON, JSON)), [])


def case_framing_of_a_backlog(server: ApiServer) -> None:
    """Here Kubernetes cuts by bytes, at places that depend on timing."""
    sizes = [1, 2, 3, 900_000] * 6
    for i, size in enumerate(sizes):
        make_map(server, f"m{i:02}", size)
    text, binary = stream(server, WATCH, JSON, JSON), stream(server, WATCH, PROTOBUF, f"{PROTOBUF};stream=watch")
    equal([size_in(next(text)) for _ in sizes], sizes)
    expect(all(is_whole(next(binary)) for _ in sizes), "a chunk is not one event")


def case_upstream134_framing_of_logs(server: ApiServer) -> None:
    restart(server)
    with node(server) as kubelet:
        log = kubelet.logs["main"] = b"".join(b"line %d\n" % i for i in range(10_000))
        equal(b"".join(stream(server, f"{POD}/log", "*/*", "text/plain")), log)
        for protocol, opcode, decode in (("binary.k8s.io", BINARY, bytes), ("base64.binary.k8s.io", TEXT, base64.b64decode)):
            with socket_to(server, f"{POD}/log", protocol) as link:
                equal(payload(link, opcode), b"")
                parts = [decode(data) for _, data in iter(link.frame, None)]
                equal((max(map(len, parts)), b"".join(parts) == log, link.close_code), (2048, True, 1000))
        kubelet.logs["main"] = b"first\n"
        lines = kubelet.follow("main")
        followed = stream(server, f"{POD}/log?follow=true", "*/*", "text/plain")
        equal(next(followed), b"first\n")
        for line in (b"second\n", b"without an end", b"x" * 3000 + b"\n"):
            lines.put(line)
            equal(next(followed), line)
        lines.put(None)
        equal(list(followed), [])
