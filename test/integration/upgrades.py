"""Clusters of several releases: nothing gets into the log that one of the members cannot read."""
import contextlib
import json
import os
import re
from collections.abc import Iterator
from typing import Any

from harness.api import Client, RpcError
from harness.processes import Cluster, Node, complaint, is_etcd, wait_until

from .gateway import post
from .members import member_id, try_call
from .releases import CURRENT, FIRST, SECOND, Imitations, Programs
from .scenario import SLOW, Skip, scenario

Releases = Programs | Imitations
OLDER, UNKNOWN = "runs an older version", "its version unknown"


@contextlib.contextmanager
def cluster_of(server: str, kind: type[Releases], n: int, release: str) -> Iterator[tuple[Cluster, Releases]]:
    if is_etcd(server):
        raise Skip("these are releases of kvstored")
    releases = kind(server)
    with releases, Cluster(server, n, start=False) as c:
        for node in c.nodes:
            releases.install(node, release)
        c.start()
        yield c, releases


def restart(releases: Releases, release: str, *nodes: Node) -> None:
    for node in nodes:
        assert node.stop() in (0, None), node.log_tail()
        releases.install(node, release)
        os.rename(node.log_path, f"{node.log_path}.{node.starts}")
        with open(f"{node.log_path}.{node.starts}", errors="replace") as log:
            assert not complaint(log.read()), f"{log.name} has a complaint"
    for node in nodes:
        node.start()
    for node in nodes:
        node.wait_ready()


def wait_for_level(node: Node, of: int, release: str) -> None:
    """Until the last thing that `node` has learned of that member, since its own restart, is this release's level."""
    def learned() -> bool:
        found = re.findall(f'"peer-id":"0*{of:x}","peer-level":(\\d+)', node.log_tail(10000))
        return bool(found) and (found[-1] == "1") == (release == FIRST)

    wait_until(learned, 15 * SLOW, f"{node.name} learning the level of {of:x}")


def outcome(node: Node, method: str, **fields: Any) -> str:
    """The error's text, or "done"."""
    with Client(node.endpoint) as client:
        try:
            client.call(method, timeout_s=15 * SLOW, **fields)
        except RpcError as e:
            assert "not capable" not in e.text or e.code == "FAILED_PRECONDITION", e
            return str(e.text)
    return "done"


def all_refused(node: Node, because_of: int, why: str) -> None:
    """Each kind of entry that the first release does not know."""
    texts = [outcome(node, "UserAdd", name="refused", password="p"), outcome(node, "RoleAdd", name="refused"),
             outcome(node, "AuthDisable"), outcome(node, "Downgrade", action=1, version="3.5"),
             json.loads(post(node.client_url + "/v3/limits", {"set": True, "limit": {"max_keys": 9}})[1]).get("message", "done")]
    for text in texts:
        assert text.startswith("etcdserver: not capable") and f"member {because_of:x}" in text and why in text, texts


def all_serve(*nodes: Node) -> None:
    """Each has applied all that was committed."""
    for node in nodes:
        try_call(node, "Put", key=b"k", value=node.name.encode())


def from_the_first_release(server: str, kind: type[Releases]) -> None:
    with cluster_of(server, kind, 3, FIRST) as (cluster, releases):
        a, b, c = cluster.nodes
        b_id, c_id = member_id(b), member_id(c)
        restart(releases, SECOND, b)
        restart(releases, CURRENT, a)
        wait_for_level(a, b_id, SECOND)
        wait_for_level(a, c_id, FIRST)
        all_refused(a, c_id, OLDER)
        all_serve(a, b, c)

        restart(releases, CURRENT, c)
        wait_for_level(a, c_id, CURRENT)
        assert outcome(a, "RoleAdd", name="one") == "done"
        all_serve(a, b, c)

        restart(releases, FIRST, c)  # rolled back, although the cluster has roles by now
        wait_for_level(a, c_id, FIRST)
        all_refused(a, c_id, OLDER)
        all_serve(a, b, c)

        c.stop()
        restart(releases, CURRENT, a)
        all_refused(a, c_id, OLDER)
        try_call(a, "MemberRemove", ID=c_id)
        assert outcome(a, "RoleAdd", name="two") == "done"
        assert list(try_call(b, "RoleList").roles) == ["one", "two"]


def from_the_second_release(server: str, kind: type[Releases]) -> None:
    with cluster_of(server, kind, 3, SECOND) as (cluster, releases):
        a, b, c = cluster.nodes
        a_id, b_id, c_id = (member_id(node) for node in cluster.nodes)

        def forget(*nodes: Node) -> None:
            """Imitations know what the release did not. A damaged file counts as none."""
            for node in nodes:
                node.stop()
                with open(f"{node.data_dir}/store/levels", "wb") as file:
                    file.write(b"KVSL" + bytes(36))

        c.stop()
        forget(a, b)
        b.start()
        restart(releases, CURRENT, a)
        wait_for_level(a, b_id, SECOND)
        all_refused(a, c_id, UNKNOWN)

        forget(b)
        c.start()
        wait_for_level(a, c_id, SECOND)
        c.stop()
        restart(releases, CURRENT, b)  # has never met c: a tells it
        wait_for_level(b, a_id, CURRENT)
        restart(releases, CURRENT, a, b)  # both have it from their disks
        assert outcome(b, "UserAdd", name="root", password="r") == "done"

        forget(a, b)
        restart(releases, CURRENT, a, b)  # c has to read the user in any case
        assert outcome(a, "UserGrantRole", user="root", role="root") == "done"
        assert outcome(a, "AuthEnable") == "done"
        c.start()
        for node in cluster.nodes:
            node.wait_ready()
            with Client(node.endpoint) as client:
                client.login("root", "r")
                client.call("Put", key=b"k", timeout_s=15 * SLOW)


def with_old_members_added(server: str, kind: type[Releases]) -> None:
    with cluster_of(server, kind, 1, CURRENT) as (cluster, releases):
        a = cluster.nodes[0]

        def add(learner: bool) -> tuple[Node, int]:
            node = cluster.add_node([a])
            releases.install(node, FIRST)
            return node, try_call(a, "MemberAdd", peerURLs=[node.peer_url], isLearner=learner).member.ID

        def remove(node: Node, node_id: int) -> None:
            try_call(a, "MemberRemove", ID=node_id)
            node.kill()

        old, old_id = add(learner=True)
        old.start()
        wait_for_level(a, old_id, FIRST)
        all_refused(a, old_id, OLDER)
        try_call(a, "MemberPromote", ID=old_id)
        all_serve(a, old)
        remove(old, old_id)

        # A member that has not started holds nothing up. If it is too old for the log, it gets no vote.
        for learner in (False, True):
            old, old_id = add(learner)
            assert outcome(a, "RoleAdd", name=old.name) == "done"
            old.start()
            wait_until(lambda: not old.is_running() or any(m.name == old.name for m in try_call(a, "MemberList").members),
                       15 * SLOW, "the old member catching up or stopping")
            if learner:
                assert "in sync with leader" in outcome(a, "MemberPromote", ID=old_id)
            else:  # The leader promotes in its ticks; the end of a lease shows that some have passed.
                try_call(a, "LeaseGrant", TTL=1)
                wait_until(lambda: not try_call(a, "LeaseLeases").leases, 15 * SLOW, "the end of the lease", 0.2)
            old.kill()
            assert outcome(a, "Put", key=b"k") == "done"
            remove(old, old_id)


@scenario
def an_upgrade_from_the_first_release(server: str) -> None:
    from_the_first_release(server, Imitations)


@scenario
def an_upgrade_from_the_second_release(server: str) -> None:
    from_the_second_release(server, Imitations)


@scenario
def old_members_are_added(server: str) -> None:
    with_old_members_added(server, Imitations)


@scenario
def upgrades_with_the_released_programs(server: str) -> None:
    for steps in (from_the_first_release, from_the_second_release, with_old_members_added):
        steps(server, Programs)
