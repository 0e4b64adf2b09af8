"""A member whose data differs, with valid checksums, applies an entry differently from the others."""
import os

from harness.load import leader_of
from harness.processes import READY_S, Node, wait_until

from .damage import metric, said, wait_said
from .hashes import alarms, falsify
from .members import member_id
from .members import join, try_call
from .repairs import NEEDLE, REPAIRED, WAITING, check_whole, cluster_with_needle, follower_of, wait_for_metric
from .scenario import scenario

DIVERGED = "applied entries differently from the majority"


def wait_confirmed(*nodes: Node) -> None:
    for node in nodes:
        wait_for_metric(node, "kvstore_digest_confirmed_index", try_call(node, "Status").raftIndex)


def restart_falsified(node: Node) -> None:
    falsify(node, "needle")
    node.start()
    node.wait_ready()
    assert try_call(node, "Range", key=b"needle").kvs[0].value != NEEDLE
    wait_confirmed(node)


def branch_on_needle(node: Node) -> None:
    """Both branches write the same key, so the members' revisions and versions stay equal."""
    try_call(node, "Txn", compare=[{"key": b"needle", "target": 3, "value": NEEDLE}],
             success=[{"request_put": {"key": b"branch", "value": b"right"}}],
             failure=[{"request_put": {"key": b"branch", "value": b"wrong"}}])


@scenario
def diverged_member_repairs_itself(server: str) -> None:
    """A follower, then the leader. No write follows the one that they get wrong."""
    with cluster_with_needle(server, 3, 0, "--election-timeout=1000") as c:
        odd = follower_of(c)
        others = [node for node in c.nodes if node is not odd]
        for leads in (False, True):
            restart_falsified(odd)
            if leads:
                try_call(leader_of(c.nodes), "MoveLeader", targetID=member_id(odd))
                try_call(others[0], "Put", key=b"needle", ignore_value=True)
            else:
                branch_on_needle(others[0])
            wait_for_metric(odd, "kvstore_repairs_total", 1)
            check_whole(c, odd)
            wait_confirmed(*c.nodes)
        assert said(odd, REPAIRED) == 2 and not alarms(odd) and not any(said(node, DIVERGED) for node in others)


@scenario
def diverged_member_remembers_it_and_the_majority(server: str) -> None:
    with cluster_with_needle(server) as c:
        odd, *others = c.nodes
        learner = join(c, odd, learner=True)[0]
        wait_for_metric(learner, "kvstore_digest_confirmed_index", 1)
        restart_falsified(odd)
        os.mkdir(obstacle := f"{odd.data_dir}/store/repair.part")
        branch_on_needle(others[0])
        wait_said(odd, WAITING)
        for node in (odd, *others):
            node.kill()
        os.rmdir(obstacle)
        refusals = said(odd, "not one of the majority")
        odd.start()
        wait_said(odd, "not one of the majority", refusals + 1)
        assert metric(odd, "kvstore_repairing") == 1 and not said(learner, "copying the store")
        learner.stop()
        for node in others:
            node.start()
        check_whole(c, odd)
        assert not os.path.exists(f"{odd.data_dir}/store/diverged")


@scenario
def two_members_that_diverge_raise_the_alarm(server: str) -> None:
    with cluster_with_needle(server, 2, 0, "--election-timeout=1000") as c:
        restart_falsified(c.nodes[0])
        wait_confirmed(*c.nodes)
        branch_on_needle(c.nodes[1])
        wait_until(lambda: try_call(c.nodes[1], "Alarm").alarms, READY_S, "the alarm")
        assert alarms(c.nodes[1]) and not any(said(node, DIVERGED) for node in c.nodes)
