"""How the JSON gateway cuts its answers into chunks. etcd3gw decodes each chunk as one document."""
import base64
import hashlib
import http.client
import json
import os
import pathlib
import random
import re
from collections.abc import Iterator
from typing import Any

from harness.api import Client
from harness.chunks import chunks
from harness.processes import Cluster, Node, is_etcd

from .scenario import scenario

EVERYTHING = {"key": b"\0", "range_end": b"\0"}


def ask(node: Node, path: str, link: http.client.HTTPConnection | None = None, **message: Any) -> http.client.HTTPResponse:
    link = link or http.client.HTTPConnection(node.endpoint, timeout=120)
    link.request("POST", f"/v3/{path}", json.dumps(message, default=lambda data: base64.b64encode(data).decode()))
    return link.getresponse()


def documents(node: Node, path: str, **message: Any) -> Iterator[Any]:
    """etcd sends the line end behind a long document as a chunk of its own."""
    return (json.loads(chunk) for chunk in chunks(ask(node, path, **message)) if chunk != b"\n")


def values_of(kvs: list[Any]) -> list[bytes]:
    return [base64.b64decode(kv["value"]) for kv in kvs]


@scenario
def each_json_message_is_one_chunk(server: str) -> None:
    """The watch is not read until more is waiting than the sockets hold."""
    values = [random.Random(i).randbytes(size) for i, size in enumerate([1, 1, 1500, 60_000, 1_000_000, 1, 1] * 6)]
    with Cluster(server, 1) as c, Client(c.nodes[0].endpoint) as client:
        node = c.nodes[0]
        watch = documents(node, "watch", create_request={"key": b"k"})
        assert next(watch)["result"]["created"]
        for value in values:
            client.call("Put", key=b"k", value=value)
        history = documents(node, "watch", create_request={"key": b"k", "start_revision": 1})
        for stream in (watch, history):
            seen: list[bytes] = []
            while len(seen) < len(values):
                seen += values_of([event["kv"] for event in next(stream)["result"].get("events", [])])
            assert seen == values

        *blobs, digest = (base64.b64decode(d["result"].get("blob", "")) for d in documents(node, "maintenance/snapshot"))
        assert hashlib.sha256(b"".join(blobs)).digest() == digest

        client.call("LeaseGrant", ID=7, TTL=600)
        assert [d["result"]["TTL"] for d in documents(node, "lease/keepalive", ID=7)] == ["600"]

        leader = json.load(ask(node, "election/campaign", name=b"e", lease=7, value=b"first"))["leader"]
        observer = documents(node, "election/observe", name=b"e")
        assert values_of([next(observer)["result"]["kv"]]) == [b"first"]
        for value in values[2:5]:
            assert ask(node, "election/proclaim", leader=leader, value=value).status == 200
            assert values_of([next(observer)["result"]["kv"]]) == [value]

        client.call("UserAdd", name="root", password="r")
        client.call("UserGrantRole", user="root", role="root")
        client.call("AuthEnable")
        [refusal] = documents(node, "maintenance/snapshot")
        assert refusal["error"]["code"] == 3 and "user name is empty" in refusal["error"]["message"], refusal


def heap_bytes(node: Node) -> int:
    return int(re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[0]) * 1024


@scenario
def long_json_answers_are_streamed(server: str) -> str:
    values = [random.Random(i).randbytes(200_000) for i in range(90)]
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        node.environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=1"  # freed memory would count
        c.start()
        with Client(node.endpoint) as client:
            for i, value in enumerate(values):
                client.call("Put", key=b"%02d" % i, value=value)
            client.call("Defragment", timeout_s=120)  # nothing is left to store
        before = heap_bytes(node)
        unread = [ask(node, "kv/range", **EVERYTHING) for _ in range(4)]
        assert [answer.status for answer in unread] == [200] * 4
        grown = heap_bytes(node) - before
        assert is_etcd(server) or grown < 2 * sum(map(len, values)), f"four unread answers hold {grown} bytes"
        unread.pop().close()
        ask(node, "kv/range", **EVERYTHING, sort_order="DESCEND").close()
        unread.append(ask(node, "kv/range", **EVERYTHING, sort_order="DESCEND"))

        link = http.client.HTTPConnection(node.endpoint, timeout=120)
        page = json.load(ask(node, "kv/range", link, **EVERYTHING, limit=3))
        assert (values_of(page["kvs"]), page["more"], page["count"]) == (values[:3], True, "90")
        steps = [{"request_delete_range": {**EVERYTHING, "prev_kv": True}}, {"request_range": EVERYTHING}]
        deleted, left = json.load(ask(node, "kv/txn", link, success=steps))["responses"]
        assert values_of(deleted["response_delete_range"]["prev_kvs"]) == values and "kvs" not in left["response_range"]
        assert "kvs" not in json.load(ask(node, "kv/range", link, **EVERYTHING))
        assert values_of(json.load(unread[0])["kvs"]) == values
    return f"four unread answers held {grown >> 10} KiB"  # the member has stopped with three still under way
