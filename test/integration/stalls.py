"""A disk that stalls costs the cluster nothing. One that hangs costs a leader its office."""
import concurrent.futures
import contextlib
import fcntl
import os
import urllib.error
import urllib.request

from harness.api import Client, RpcError
from harness.load import Load, check_cluster, leader_of
from harness.processes import Cluster, is_etcd, wait_until

from .scenario import Skip, scenario


def with_gates(server):
    """Three nodes whose disks a test can hold; see stall.c."""
    if is_etcd(server):
        raise Skip("etcd's leader keeps its office")
    cluster = Cluster(server, 3, start=False)
    library = os.environ.get("KEELSON_STALL_LIBRARY")
    if not library:
        raise Skip("needs the library stall, which CMake builds")
    return cluster, library


def start(cluster, library, **environment):
    for node in cluster.nodes:
        gate = os.path.join(cluster.folder, f"{node.name}.gate")
        with open(gate, "w", encoding="ascii"):
            pass
        sanitizer = os.environ.get("ASAN_OPTIONS", "")
        node.environment = {
            "KEELSON_STALL": gate,
            "LD_PRELOAD": library,
            "ASAN_OPTIONS": f"{sanitizer}:verify_asan_link_order=0".lstrip(":"),
            **environment,
        }
    cluster.start()


@contextlib.contextmanager
def stalled(node):
    with open(node.environment["KEELSON_STALL"], encoding="ascii") as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        yield


def page(node, path):
    try:
        with urllib.request.urlopen(node.client_url + path, timeout=30) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def metric(node, name):
    for line in page(node, "/metrics")[1].splitlines():
        if line.startswith(name + " "):
            return float(line.split()[1])
    raise AssertionError(f"no metric {name}")


@scenario
def stalled_disk_of_the_leader(server):
    cluster, library = with_gates(server)
    with cluster as c:
        start(c, library)
        old = leader_of(c.nodes)
        others = [n for n in c.nodes if n is not old]
        with Load([n.endpoint for n in others]) as load:
            load.wait_acks(50)
            with stalled(old):
                wait_until(lambda: metric(old, "kvstore_disk_stalled") == 1, 30, "the stall noticed")
                new = wait_until(lambda: (lambda n: n if n is not old else None)(leader_of(c.nodes)), 30,
                                 "another leader")
                load.wait_acks(100)
                status, text = page(old, "/health")
                assert status == 503 and "DISK STALLED" in text, text
                status, text = page(old, "/readyz?verbose")
                assert status == 503 and "[-]disk failed: " in text, text
                assert page(old, "/livez")[0] == 200, "a restart would not help"
                assert page(new, "/readyz")[0] == 200
            load.stop()
            wait_until(old.health, 30, "the old leader healthy")
            assert metric(old, "kvstore_disk_stalled") == 0 and metric(old, "kvstore_disk_stalls_total") >= 1
            check_cluster(c, load)
        with open(old.log_path, encoding="utf-8") as log:
            said = log.read()
        assert "transferring leadership to a member with a working disk" in said and "--wal-dir" in said, said[-2000:]
    return f"{len(load.acks)} writes"


@scenario
def members_with_stalled_disks_serve(server):
    cluster, library = with_gates(server)
    with cluster as c, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        start(c, library)
        clients = {node: stack.enter_context(Client(node.endpoint)) for node in c.nodes}

        def expect_everywhere(value):
            assert [client.call("Range", key=b"k").kvs[0].value for client in clients.values()] == [value] * 3

        for node, client in clients.items():
            client.call("Put", key=b"k", value=b"before")
            with stalled(node):
                client.call("Put", key=b"k", value=b"during")
                expect_everywhere(b"during")
        with stalled(c.nodes[0]), stalled(c.nodes[1]), stalled(c.nodes[2]):
            put = pool.submit(client.call, "Put", key=b"k", value=b"after", timeout_s=30)
            wait_until(lambda: metric(node, "kvstore_disk_stalled") == 1, 30, "the stall noticed")
            expect_everywhere(b"during")
            assert not put.done()
        put.result()
        expect_everywhere(b"after")


@scenario
def crash_with_the_store_ahead_of_the_log(server):
    commits, value, keys = "etcd_disk_backend_commit_duration_seconds_count", bytes(300000), []
    cluster, library = with_gates(server)
    with cluster as c:
        start(c, library, KEELSON_STALL_ONLY="*/wal/*")
        leader = leader_of(c.nodes)
        for node in next(n for n in c.nodes if n is not leader), leader:
            with Client(node.endpoint) as client:
                client.call("Put", key=b"first", value=b"of this term")
                with stalled(node):
                    for _ in range(6):
                        before = metric(node, commits)
                        keys.append(b"k%02d" % len(keys))
                        client.call("Put", key=keys[-1], value=value)
                    wait_until(lambda: metric(node, commits) > before, 90, "a commit of the store")
                    node.kill()
            node.start()
            wait_until(lambda: all(n.health() for n in c.nodes), 30, "all healthy")
            with Client(node.endpoint) as client:
                assert [(kv.key, kv.version) for kv in client.call("Range", key=b"k", range_end=b"l", keys_only=True).kvs] \
                    == [(key, 1) for key in keys]


@scenario
def stalled_disk_of_a_follower(server):
    cluster, library = with_gates(server)
    with cluster as c:
        start(c, library)
        leader = leader_of(c.nodes)
        slow = next(n for n in c.nodes if n is not leader)
        with Client(slow.endpoint) as client:
            slow_id = client.call("Status").header.member_id
        with Load([n.endpoint for n in c.nodes if n is not slow]) as load:
            load.wait_acks(50)
            with stalled(slow):
                wait_until(lambda: metric(slow, "kvstore_disk_stalled") == 1, 30, "the stall noticed")
                load.wait_acks(100)
                with Client(leader.endpoint) as client:
                    try:
                        client.call("MoveLeader", targetID=slow_id, timeout_s=20.0)
                        raise AssertionError("a member without a disk was elected")
                    except RpcError:
                        pass
                assert leader_of(c.nodes) is leader
                load.wait_acks(50)
            load.stop()
            wait_until(slow.health, 30, "the follower healthy")
            check_cluster(c, load)
    return f"{len(load.acks)} writes"
