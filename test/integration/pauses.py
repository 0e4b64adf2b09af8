"""SIGSTOP: a node that is there and does nothing is worse than one that is gone."""
from harness.api import Client
from harness.load import Follower, Load, check_cluster, check_hashes, leader_of
from harness.processes import Cluster, is_etcd, wait_until

from .damage import metric, said, wait_said
from .scenario import Skip, scenario


@scenario
def leader_stopped_and_resumed(server):
    """While the leader is stopped the others elect; when it wakes it must not answer from before."""
    with Cluster(server, 3) as c:
        old = leader_of(c.nodes)
        others = [n for n in c.nodes if n is not old]
        with Load([n.endpoint for n in others]) as load, Follower([n.endpoint for n in others]) as follower:
            load.wait_acks(100)
            old.pause()
            try:
                new = leader_of(others)
                load.wait_acks(200)
                with Client(new.endpoint) as client:
                    revision = client.call("Put", key=b"load/fence", value=b"new").header.revision
            finally:
                old.resume()
            with Client(old.endpoint) as client:
                def read():
                    try:
                        return client.call("Range", key=b"load/fence", timeout_s=8.0)
                    except Exception:
                        return None

                reply = wait_until(read, 30, "an answer of the old leader")
                assert reply.kvs and reply.kvs[0].value == b"new", "a stale read after the pause"
                assert reply.header.revision >= revision
            load.stop()
            wait_until(old.health, 30, "the old leader healthy")
            check_cluster(c, load, follower)
    assert new is not old
    return f"{len(load.acks)} writes"


@scenario
def follower_stopped_and_resumed(server):
    with Cluster(server, 3) as c:
        leader = leader_of(c.nodes)
        stopped = next(n for n in c.nodes if n is not leader)
        others = [n for n in c.nodes if n is not stopped]
        with Load([n.endpoint for n in others]) as load:
            load.wait_acks(100)
            stopped.pause()
            try:
                load.wait_acks(500)
            finally:
                stopped.resume()
            load.stop()
            wait_until(stopped.health, 30, "the follower healthy")
            check_cluster(c, load)
        assert leader_of(c.nodes) is leader, "a follower's pause changed the leader"


@scenario
def slow_follower_is_served_from_the_log_files(server):
    """It misses more than the leader keeps in memory, and catches up without a snapshot."""
    if is_etcd(server):
        raise Skip("etcd keeps the entries in memory")
    with Cluster(server, 3, ["--snapshot-count=1"]) as c:
        for node in c.nodes:
            wait_until(lambda: metric(node, "kvstore_store_format") == 2, 30, "the migration")
        first = leader_of(c.nodes)
        leader, slow = (n for n in c.nodes if n is not first)
        leader.stop()
        leader.flags += ["--election-timeout=50000", "--log-level=debug"]  # it takes that long to give up on a follower
        leader.start()
        wait_until(leader.health, 30, "the restarted member")
        with Client(leader.endpoint) as client:
            with Client(leader_of(c.nodes).endpoint) as old:
                old.call("MoveLeader", targetID=client.call("Status").header.member_id)
            client.call("Put", key=b"first")
            with Client(slow.endpoint) as other:
                assert other.call("Range", key=b"first").kvs
            slow.pause()
            try:
                for i in range(60):
                    revision = client.call("Put", key=b"big/%d" % i, value=bytes(1000000), timeout_s=30).header.revision
                wait_said(leader, "serving a follower from the log's files")
            finally:
                slow.resume()
        with Client(slow.endpoint) as other:
            wait_until(lambda: other.call("Status").header.revision >= revision, 60, "the follower catches up")
        check_hashes(c, revision)
        assert not said(leader, "sending database snapshot")
        leader.stop()  # while the others run; else it waits for a successor for its long election timeout
