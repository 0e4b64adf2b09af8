"""Answers after which clients send a request again must not be given to a write that may still be applied.

etcd's Go client (retry_interceptor.go, retry.go of 3.5) repeats
  - any request after CANCELLED or DEADLINE_EXCEEDED, unless its own timer has fired;
  - any request after an error about its token, and after a learner's refusal;
  - any request whose stream is above the last one in a GOAWAY (gRPC does that for it);
  - reads after UNAVAILABLE.
The calls here are raw HTTP/2, because a client library's own timer would hide the server's answer at the deadline.
"""
import concurrent.futures
import contextlib
import re
import signal
import socket
import struct
import subprocess
import urllib.parse
from collections.abc import Iterator

import grpc

from harness import h2
from harness.api import UNARY, Client, RpcError
from harness.load import leader_of
from harness.processes import Cluster, Node, is_etcd, wait_until
from harness.proxy import Proxy

from .backups import ctl
from .members import join, member_id
from .scenario import SLOW, Skip, scenario

TIMED_OUT = (14, "etcdserver: request timed out")
DEADLINE = (4, "context deadline exceeded")

# What is answered at the deadline while there is no majority.
AT_THE_DEADLINE = [
    ("Put", {"key": b"k"}, TIMED_OUT),
    ("DeleteRange", {"key": b"k"}, TIMED_OUT),
    ("Txn", {"success": [{"request_put": {"key": b"k"}}]}, TIMED_OUT),
    ("Compact", {"revision": 1}, TIMED_OUT),
    ("LeaseGrant", {"TTL": 60}, TIMED_OUT),
    ("LeaseRevoke", {"ID": 7}, TIMED_OUT),
    ("Alarm", {"action": 2, "alarm": 1}, TIMED_OUT),
    ("MemberAdd", {"peerURLs": ["http://127.0.0.1:1"], "isLearner": True}, (14, "")),  # or "no leader"
    ("AuthEnable", {}, TIMED_OUT),
    ("UserAdd", {"name": "u", "password": "p"}, TIMED_OUT),
    ("UserDelete", {"name": "u"}, TIMED_OUT),
    ("RoleAdd", {"name": "r"}, TIMED_OUT),
    ("Range", {"key": b"k"}, DEADLINE),
]


def request(stream: int, path: str, message: bytes, **more: str) -> bytes:
    fields = {":method": "POST", ":scheme": "http", "content-type": "application/grpc", "te": "trailers", **more}
    return (h2.headers(stream, path, h2.END_HEADERS, **fields)
            + h2.frame(h2.DATA, h2.END_STREAM, stream, struct.pack(">BI", 0, len(message)) + message))


def status_of(endpoint: str, method: str, fields: dict[str, object], *headers: str) -> tuple[int, str]:
    """The code and the text, as they are on the wire."""
    path, kind, _ = UNARY[method]
    message = kind(**fields).SerializeToString()
    argv = ["curl", "-sv", "--http2-prior-knowledge", "--noproxy", "*", "--data-binary", "@-", f"http://{endpoint}{path}"]
    for header in ("content-type: application/grpc", "te: trailers", *headers):
        argv += ["-H", header]
    done = subprocess.run(argv, input=struct.pack(">BI", 0, len(message)) + message, capture_output=True, timeout=30 * SLOW)
    said = dict(re.findall(r"^< grpc-(status|message): (.*?)\r?$", done.stderr.decode(errors="replace"), re.M))
    assert "status" in said, done.stderr
    return int(said["status"]), urllib.parse.unquote(said.get("message", ""))


def check_deadlines(endpoint: str, table: list[tuple[str, dict[str, object], tuple[int, str]]]) -> None:
    with concurrent.futures.ThreadPoolExecutor(len(table)) as pool:
        answers = pool.map(lambda row: status_of(endpoint, row[0], row[1], "grpc-timeout: 500m"), table)
        # etcd appends a guess at the cause.
        wrong = {method: answer for (method, _, (code, text)), answer in zip(table, answers)
                 if answer[0] != code or not answer[1].startswith(text)}
    assert not wrong, wrong


@scenario
def a_write_at_its_deadline_is_not_sent_again(server: str) -> None:
    """At a member and through the proxy. etcd agrees; its member changes are left out."""
    with Cluster(server, 2) as c:
        leader = leader_of(c.nodes)
        follower = next(n for n in c.nodes if n is not leader)
        if is_etcd(server):
            follower.pause()
            check_deadlines(leader.endpoint, [row for row in AT_THE_DEADLINE if row[0] != "MemberAdd"])
            return
        with Proxy(server, "grpc-proxy", [leader.client_url]) as proxy:
            wait_until(lambda: status_of(proxy.endpoint, "Status", {})[0] == 0, 20 * SLOW, "the proxy's connection")
            follower.pause()
            check_deadlines(leader.endpoint, AT_THE_DEADLINE)
            check_deadlines(proxy.endpoint, AT_THE_DEADLINE)


@contextlib.contextmanager
def failing_member(codes: list[grpc.StatusCode]) -> Iterator[str]:
    """A server that ends its calls with these codes, one each."""
    class Handler(grpc.GenericRpcHandler):
        def service(self, _: object) -> object:
            return grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(codes.pop(0), "from the member"))

    member = grpc.server(concurrent.futures.ThreadPoolExecutor(1), handlers=[Handler()])
    port = member.add_insecure_port("127.0.0.1:0")
    member.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        member.stop(0).wait()


@scenario
def a_proxy_passes_on_no_code_that_repeats_a_write(server: str) -> None:
    """Members of earlier releases answer a write's deadline with DEADLINE_EXCEEDED."""
    if is_etcd(server):
        raise Skip("etcd's proxy has a client that sends the write again itself")
    errors = [code for code in grpc.StatusCode if code != grpc.StatusCode.OK]
    with failing_member(errors * 2) as member, Proxy(server, "grpc-proxy", [member]) as proxy, Client(proxy.endpoint) as client:
        wait_until(lambda: "connected to member" in proxy.said(), 20 * SLOW, "the proxy's connection")
        for method in ("Put", "Range"):
            for code in errors:
                repeats_a_write = method == "Put" and code.name in ("CANCELLED", "DEADLINE_EXCEEDED")
                try:
                    client.call(method, key=b"k", timeout_s=20 * SLOW)
                    raise AssertionError(f"{method} succeeded")
                except RpcError as e:
                    assert e.code == ("UNAVAILABLE" if repeats_a_write else code.name), (method, code, e)


def last_stream_at_shutdown(node: Node) -> int:
    """Sends a put on stream 1 together with the answer to the shutdown's PING. Returns the last stream of the last GOAWAY."""
    with socket.create_connection(("127.0.0.1", node.client_port), 20 * SLOW) as raw:
        h2.begin_h2(raw)
        raw.sendall(h2.frame(h2.PING, 0, 0, bytes(8)))
        last = -1
        for kind, flags, payload in h2.frames(raw):
            if kind == h2.PING and flags & h2.ACK:
                node.signal(signal.SIGTERM)
            elif kind == h2.PING:
                put = UNARY["Put"][1](key=b"late").SerializeToString()
                with contextlib.suppress(OSError):
                    raw.sendall(h2.frame(h2.PING, h2.ACK, 0, payload) + request(1, UNARY["Put"][0], put))
            elif kind == h2.GOAWAY:
                last = struct.unpack(">I", payload[:4])[0]
        return last


@scenario
def a_write_above_the_last_stream_of_a_goaway_is_not_applied(server: str) -> None:
    if is_etcd(server):
        raise Skip("etcd's HTTP/2 server shuts down without a PING")
    with Cluster(server, 1) as c:
        node = c.nodes[0]
        last = last_stream_at_shutdown(node)
        assert node.process.wait(30 * SLOW) == 0
        node.process = None
        node.start()
        node.wait_ready()
        with Client(node.endpoint) as client:
            applied = client.call("Range", key=b"late").count == 1
        assert last >= 0 and not (applied and last < 1), f"last stream {last}, applied: {applied}"


@scenario
def clients_get_past_a_learner(server: str) -> None:
    """The Go client compares code and text with those of its own version."""
    text = "etcdserver: rpc not supported for learner"
    with Cluster(server, 1, ["--bcrypt-cost=4"]) as c:
        voter = c.nodes[0]
        learner, learner_id = join(c, voter, learner=True)
        wait_until(lambda: learner.is_running() and "published local member" in learner.log_tail(400), 30 * SLOW, "the learner")
        assert member_id(learner) == learner_id
        for version, code in (("3.4", 14), ("3.5", 14), ("3.6", 14 if is_etcd(server) else 9)):
            for method in ("Put", "Range"):
                assert status_of(learner.endpoint, method, {"key": b"k"}, f"client-api-version: {version}") == (code, text)
        with Client(learner.endpoint) as client:
            client.metadata = (("client-api-version", "3.5"),)
            for stream in (client.watch(), client.keepalive()):
                try:
                    raise AssertionError(stream.receive(20 * SLOW))
                except RpcError as e:
                    assert (e.code, e.text) == ("UNAVAILABLE", text)
                finally:
                    stream.close()
        both = ("--endpoints", f"{learner.endpoint},{voter.endpoint}", "--command-timeout=60s")
        for words in ("put k 1", "user add root:r", "user grant-role root root", "auth enable", "--user root:r put k 2"):
            ctl(server, *both, *words.split())
        with Client(voter.endpoint) as client:
            client.login("root", "r")
            assert client.call("Range", key=b"k").kvs[0].version == 2
