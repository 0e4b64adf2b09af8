"""Clusters of several releases: nothing gets into the log that one of the members cannot read."""
import contextlib
import json
import os
import re
from collections.abc import Iterator
from typing import Any

from harness.api import Client, RpcError
from harness.processes import READY_S, Cluster, Node, complaint, is_etcd, wait_until

from .gateway import post
from .members import member_id, try_call
from .releases import CURRENT, FIRST, SECOND, Imitations, Programs
from .scenario import SLOW, Skip, scenario
from .stalls import metric

Releases = Programs | Imitations
OLDER, UNKNOWN = "runs an older version", "its version unknown"
LEVELS = {FIRST: 1, SECOND: 2, CURRENT: 4}


@contextlib.contextmanager
def cluster_of(server: str, kind: type[Releases], n: int, release: str, *flags: str) -> Iterator[tuple[Cluster, Releases]]:
    if is_etcd(server):
        raise Skip("these are releases of kvstored")
    releases = kind(server)
    with releases, Cluster(server, n, flags, start=False) as c:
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
        return bool(found) and int(found[-1]) == LEVELS[release]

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


def let_ticks_pass(node: Node) -> None:
    """For what members do in their ticks and should not: the end of a lease shows that some have passed."""
    lease = try_call(node, "LeaseGrant", TTL=1).ID
    wait_until(lambda: try_call(node, "LeaseTimeToLive", ID=lease).TTL < 0, 15 * SLOW, "the end of the lease", 0.2)


def store_format(node: Node) -> int:
    return int(metric(node, "kvstore_store_format"))


def part_of(node: Node) -> str:
    return f"{node.data_dir}/store/migrate.part"


def none_migrates(*nodes: Node) -> None:
    let_ticks_pass(nodes[0])
    for node in nodes:
        assert not os.path.exists(part_of(node)) and store_format(node) == 1, f"{node.name} migrates"


def all_migrate(*nodes: Node) -> None:
    for node in nodes:
        wait_until(lambda: store_format(node) == 2, READY_S, f"the migration of {node.name}")
        assert not os.path.exists(part_of(node))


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
        none_migrates(a, c)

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

        restart(releases, CURRENT, b)
        all_migrate(a, b)
        all_serve(a, b)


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

        restart(releases, CURRENT, b)
        wait_for_level(a, b_id, CURRENT)
        none_migrates(a, b)  # c may be of any release

        forget(b)
        releases.install(b, SECOND)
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
        assert store_format(a) == store_format(b) == 1

        restart(releases, CURRENT, c)
        all_migrate(a, b, c)


def with_old_members_added(server: str, kind: type[Releases]) -> None:
    with cluster_of(server, kind, 2, SECOND, "--max-learners=2") as (cluster, releases):
        a, b = cluster.nodes
        members = [a, b]

        def add(release: str, learner: bool) -> tuple[Node, int]:
            node = cluster.add_node(members)
            releases.install(node, release)
            members.append(node)
            return node, try_call(a, "MemberAdd", peerURLs=[node.peer_url], isLearner=learner).member.ID

        def remove(node: Node, node_id: int) -> None:
            try_call(a, "MemberRemove", ID=node_id)
            members.remove(node)
            node.kill()

        def gets_no_vote(release: str, learner: bool) -> None:
            """A member that has not started holds nothing up."""
            old, old_id = add(release, learner)
            assert outcome(a, "RoleAdd", name=old.name) == "done"
            old.start()
            wait_until(lambda: not old.is_running() or any(m.name == old.name for m in try_call(a, "MemberList").members),
                       15 * SLOW, "the old member catching up or stopping")
            if learner:
                assert "in sync with leader" in outcome(a, "MemberPromote", ID=old_id)
            else:
                let_ticks_pass(a)  # in which the leader promotes
            old.kill()
            assert outcome(a, "Put", key=b"k") == "done"
            remove(old, old_id)

        # The only voter is current, and an old learner keeps it in format 1.
        restart(releases, CURRENT, a)
        keeper, keeper_id = add(SECOND, learner=True)
        keeper.start()
        wait_for_level(a, keeper_id, SECOND)
        remove(b, member_id(b))

        old, old_id = add(FIRST, learner=True)
        old.start()
        wait_for_level(a, old_id, FIRST)
        all_refused(a, old_id, OLDER)
        try_call(a, "MemberPromote", ID=old_id)
        all_serve(a, old)
        remove(old, old_id)

        for learner in (False, True):
            gets_no_vote(FIRST, learner)  # too old for the log
        assert store_format(a) == 1

        remove(keeper, keeper_id)
        all_migrate(a)
        for learner in (False, True):
            gets_no_vote(SECOND, learner)  # too old for a snapshot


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
