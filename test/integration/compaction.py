"""Automatic compaction. etcd passes these too. Long retentions and the five minutes of the mode `revision` are in
test/unit/test_node_compactor.c."""
import contextlib

from harness.api import Client, RpcError
from harness.processes import READY_S, Cluster, Node, is_etcd, wait_until

from .scenario import SLOW, scenario

FAST = ["--heartbeat-interval=10", "--election-timeout=100"]


def is_compacted(client: Client, revision: int) -> bool:
    try:
        client.call("Range", key=b"k", revision=revision)
        return False
    except RpcError as e:
        assert "compacted" in e.text, e
        return True


@scenario
def an_idle_store_is_compacted(server: str) -> None:
    """Up to its last revision, which stays readable; and again after further writes."""
    for retention in ("0.5s", "900us"):
        with Cluster(server, 1, [*FAST, f"--auto-compaction-retention={retention}"]) as c, Client(c.nodes[0].endpoint) as client:
            for _ in range(2):
                client.call("Put", key=b"k", value=b"old")
                last = client.call("Put", key=b"k", value=b"new").header.revision
                wait_until(lambda last=last: is_compacted(client, last - 1), 10 * SLOW, f"a compaction after {retention}")
                assert client.call("Range", key=b"k", revision=last).kvs[0].value == b"new"


def starts(node: Node) -> bool:
    wait_until(lambda: not node.is_running() or node.health(), READY_S, "a start or a refusal")
    return node.is_running()


@scenario
def retentions_are_read_as_by_etcd(server: str) -> None:
    table = [
        ("periodic", "+5", True),
        ("periodic", "1h30m", True),
        ("periodic", "1.5", False),
        ("periodic", "-1", False),
        ("periodic", "7d", False),
        ("revision", "5000000000", True),
        ("revision", "99999999999999999999", False),
        ("revision", "10s", True),
        ("", "0", True),
        ("hourly", "0", False),
    ]
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Cluster(server, 1, FAST, start=False)).nodes[0] for _ in table]
        for node, (mode, retention, _) in zip(nodes, table):
            node.flags += [f"--auto-compaction-mode={mode}", f"--auto-compaction-retention={retention}"]
            node.start()
        for node, (mode, retention, is_valid) in zip(nodes, table):
            assert starts(node) == is_valid, (mode, retention, node.log_tail(3))
            if not is_etcd(server):
                assert is_valid or "--auto-compaction-" in node.log_tail(3), node.log_tail(3)
                assert ('"kept-revisions":10000000000' in node.log_tail(200)) == (retention == "10s")
