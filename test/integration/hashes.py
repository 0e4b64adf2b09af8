"""Members whose data differ: found at the start, and by the leader's clock."""
import contextlib
import os
import struct
import subprocess

from harness.api import Client, RpcError
from harness.load import check_hashes, leader_of
from harness.processes import Cluster, is_etcd, wait_until

from .damage import HASH_STREAM, Caller
from .losses import ends
from .members import member_id, try_call
from .repairs import NO_ELECTION, stop_in_order
from .scenario import SLOW, Skip, scenario

CORRUPT = 2


def falsify(node, key):
    """Another value for `key`, in that member alone."""
    program = os.environ.get("KEELSON_FALSIFY")
    if not program or is_etcd(node.binary):
        raise Skip("needs the program falsify, which changes our own files")
    node.stop()
    subprocess.run([program, node.data_dir, key], check=True)


def put(node, n):
    with Client(node.endpoint) as client:
        for i in range(n):
            revision = client.call("Put", key=b"k%d" % i, value=b"v%d" % i).header.revision
    return revision


def alarms(node):
    with Client(node.endpoint) as client:
        return [a.memberID for a in client.call("Alarm").alarms if a.alarm == CORRUPT]


@scenario
def differing_member_does_not_start(server):
    """Only the one that differs from most; who agrees with most starts, and so does who asks nobody."""
    with Cluster(server, 3, flags=("--experimental-initial-corrupt-check=true",)) as c:
        check_hashes(c, put(c.nodes[0], 20))
        leader = leader_of(c.nodes)
        wrong, right = (n for n in c.nodes if n is not leader)
        falsify(wrong, "k7")
        wrong.start()
        ends(wrong, "found data inconsistency with peers")
        wrong.flags = ["--initial-corrupt-check=false"]
        wrong.start()
        wrong.wait_ready()
        right.stop()
        right.start()
        right.wait_ready()
        assert "initial corruption checking passed" in right.log_tail(200)
        for node in c.nodes:
            node.kill()
        right.start()  # nobody is there to be asked
        leader.start()
        right.wait_ready()
        assert "request timed out" not in leader.log_tail(200) + right.log_tail(200), "one waited for the other"


@scenario
def leader_accuses_the_member_that_differs(server):
    """By the clock; and nothing is served until somebody has decided what is right."""
    with Cluster(server, 3, flags=("--corrupt-check-time=300ms",)) as c:
        revision = put(c.nodes[0], 20)
        wrong = next(n for n in c.nodes if n is not leader_of(c.nodes))
        wrong_id = member_id(wrong)
        falsify(wrong, "k7")
        rest = [n for n in c.nodes if n is not wrong]
        assert not alarms(rest[0])
        wrong.start()
        wait_until(lambda: alarms(rest[0]), 20 * SLOW, "the alarm")
        assert alarms(rest[0]) == [wrong_id]
        with Client(rest[0].endpoint) as client:
            try:
                client.call("Put", key=b"k", value=b"v")
                raise AssertionError("a corrupt cluster took a write")
            except RpcError as e:
                assert e.text == "etcdserver: corrupt cluster", e
        hashes = []
        for node in (*rest, wrong):
            with Client(node.endpoint) as client:
                hashes.append(client.call("HashKV", revision=revision).hash)
        assert hashes[0] == hashes[1] != hashes[2], hashes


@scenario
def leader_that_differs_accuses_itself(server):
    """It is the only one that compares, and two others agree with each other."""
    with Cluster(server, 3, start=False) as c:
        wrong = c.nodes[0]
        wrong.flags = ["--experimental-corrupt-check-time=300ms"]
        c.start()
        put(wrong, 20)
        wrong_id = member_id(wrong)
        falsify(wrong, "k7")
        wrong.start()
        wrong.wait_ready()
        assert not alarms(wrong)
        with Client(leader_of(c.nodes).endpoint) as client:
            client.call("MoveLeader", targetID=wrong_id)
        wait_until(lambda: alarms(c.nodes[1]), 20 * SLOW, "the alarm")
        assert alarms(c.nodes[1]) == [wrong_id]


@scenario
def member_behind_the_leader_catches_up_for_a_comparison(server):
    """The test asks as the leader would, while the member is paused and lacks the revision."""
    def answers_within_one_term():
        leader = leader_of(c.nodes)
        before = try_call(leader, "Status").header
        behind.pause()
        for i in range(4):
            revision = try_call(leader, "Put", key=b"k%d" % i, value=bytes(1000000)).header.revision
        with contextlib.ExitStack() as stack:
            callers = [stack.enter_context(Caller(node, HASH_STREAM, before.cluster_id, ids[leader], ids[node],
                                                  struct.pack("<q", revision))) for node in c.nodes if node is not leader]
            behind.resume()
            frames = [caller.frame() for caller in callers]
        return try_call(leader, "Put", key=b"after").header.raft_term == before.raft_term and (revision, frames)

    if is_etcd(server):
        raise Skip("etcd's members speak another protocol")
    with Cluster(server, 3, start=False) as c:
        behind = c.nodes[0]
        behind.flags += NO_ELECTION
        c.start()
        ids = {node: member_id(node) for node in c.nodes}
        revision, frames = wait_until(answers_within_one_term, 30 * SLOW, "a comparison without an election")
        late, prompt = (struct.unpack_from("<iQq", payload, 16) for _, payload in frames)  # status, hash, revision
        assert late == prompt == (0, prompt[1], revision), (late, prompt)
        stop_in_order(behind)  # first: if it inherited the leadership, it would try to pass it on for a whole election timeout
