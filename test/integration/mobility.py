"""Members that share one command line come, go, move and are copied, without an operator."""
import contextlib
import os
import random
import re
import shutil
import signal
import socket
import urllib.request

from harness.api import Client
from harness.checks import equal
from harness.load import Load, check_cluster, leader_of
from harness.processes import READY_S, Cluster, Node, free_ports, is_etcd, wait_until

from .joins import Joiner, members, wait_voters
from .members import member_id, try_call
from .scenario import Skip, rounds, scenario, seed

SELF_MANAGED = ("--voters=3", "--remove-absent-after=4s", "--leave-on-stop")


class Peer(Joiner):
    """Its --join-urls has the addresses of `group` at the time of each start, as a name in DNS would."""

    def __init__(self, cluster: Cluster, group: list["Peer"], *flags: str) -> None:
        super().__init__(cluster, *flags)
        self.group = group
        group.append(self)

    def argv(self) -> list[str]:
        argv = super().argv()
        argv[argv.index("--join-urls") + 1] = ",".join(peer.address for peer in self.group)
        argv[argv.index("--listen-peer-urls") + 1] = f"0.0.0.0:{self.peer_port}"
        return argv

    def move(self) -> None:
        self.peer_port = free_ports(1)[0]
        self.address = f"127.0.0.1:{self.peer_port}"


def group_of(c: Cluster, n: int, *flags: str) -> list[Peer]:
    group: list[Peer] = []
    for _ in range(n):
        Peer(c, group, *flags)
    c.start()
    wait_members(group)
    return group


def wait_members(group: list[Peer]) -> None:
    def reached() -> bool:
        listed = members(group[0])
        return (sorted(m.peerURLs[0] for m in listed) == sorted(f"https://{peer.address}" for peer in group)
                and sum(not m.isLearner for m in listed) == 3)

    wait_until(reached, READY_S, f"the members {[peer.name for peer in group]}", 0.1)


def wait_exit(node: Node, words: str) -> None:
    wait_until(lambda: not node.is_running(), READY_S, f"the exit of {node.name}")
    assert node.kill() == 1 and words in node.log_tail(), node.log_tail()


@scenario
def one_list_founds_one_cluster(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 5, "--voters=3")
        cluster_id = try_call(group[0], "Put", key=b"k", value=b"v").header.cluster_id
        equal({try_call(peer, "Status").header.cluster_id for peer in group}, {cluster_id})
        equal(sum("founding a new cluster" in peer.log_tail(1000) for peer in group), 1)

        founder = next(peer for peer in group if "founding a new cluster" in peer.log_tail(1000))
        founder.kill()
        shutil.rmtree(founder.data_dir)
        founder.start()
        equal(try_call(founder, "Range", key=b"k").kvs[0].value, b"v")


@scenario
def nothing_is_founded_while_a_member_may_have_data(server: str) -> None:
    with Cluster(server, 0) as c:
        group: list[Peer] = []
        absent, *others = (Peer(c, group, "--voters=3") for _ in range(4))
        for peer in others:
            peer.start()
        for peer in others:  # it logs this every sixteenth attempt
            wait_until(lambda: peer.log_tail(1000).count(f'"address":"{absent.address}"') >= 2, READY_S, "many attempts")
            assert not peer.health() and "founding" not in peer.log_tail(1000)
        absent.start()
        wait_members(group)


@scenario
def a_stopping_voter_hands_its_vote_over(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 5, "--voters=3")
        for _ in range(2):
            votes = {m.peerURLs[0] for m in members(group[0]) if not m.isLearner}
            leader = leader_of(group)
            voter = leader if len(group) == 5 else next(p for p in group if p is not leader and f"https://{p.address}" in votes)
            equal(voter.stop(), 0)
            group.remove(voter)
            after = {m.peerURLs[0] for m in members(group[0]) if not m.isLearner}
            assert len(after) == 3 and f"https://{voter.address}" not in after, after
        wait_voters(group, 5)


@scenario
def members_are_replaced_one_by_one(server: str) -> str:
    number = seed()
    print(f"seed {number}")
    chance = random.Random(number)
    with Cluster(server, 0) as c:
        group = group_of(c, 5, *SELF_MANAGED)
        cluster_id = try_call(group[0], "Status").header.cluster_id
        acknowledged = {}
        for i in range(rounds(8)):
            old = chance.choice(group)
            with Load([next(p for p in group if p is not old).endpoint], n=1, pause_s=0.02) as load:
                load.wait_acks(1)
                if i % 3 == 2:
                    old.kill()
                else:
                    equal(old.stop(), 0)
                group.remove(old)
                new = Peer(c, group, *SELF_MANAGED)
                new.start()
                new.wait_ready()
                equal(try_call(new, "Status").header.cluster_id, cluster_id)
                wait_members(group)
                load.wait_acks(1)
            acknowledged.update({ack.revision: ack for ack in load.acks})
            shutil.rmtree(old.data_dir)
        with Client(group[-1].endpoint) as client:
            for revision, ack in acknowledged.items():
                kv = client.call("Range", key=ack.key, revision=revision).kvs[0]
                equal((kv.mod_revision, kv.value), (revision, ack.value))
        return f"{len(acknowledged)} writes"


@scenario
def a_member_that_left_or_was_removed_joins_again(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 4, *SELF_MANAGED)
        try_call(group[0], "Put", key=b"k", value=b"v")
        last = group[-1]
        for end in last.stop, last.kill:
            before = member_id(last)
            end()
            if end == last.stop:
                equal(len(members(group[0])), 3)
            wait_members(group[:3])
            last.start()
            last.wait_ready()
            wait_members(group)
            assert member_id(last) != before and os.path.exists(f"{last.data_dir}/store.removed/data.mdb")
            equal(try_call(last, "Range", key=b"k").kvs[0].value, b"v")
        for peer in last, group[2]:  # the second would leave too few
            equal(peer.stop(), 0)
        assert not os.path.exists(f"{last.data_dir}/store") and os.path.exists(f"{group[2].data_dir}/store")


@scenario
def leaving_is_completed_after_a_crash(server: str) -> None:
    with Cluster(server, 0) as c:
        last = group_of(c, 4, "--voters=3")[-1]
        try_call(last, "Put", key=b"k", value=b"v")
        before = member_id(last)
        last.kill()
        os.rename(f"{last.data_dir}/store", f"{last.data_dir}/store.removing")
        last.start()
        last.wait_ready()
        assert member_id(last) != before and os.path.exists(f"{last.data_dir}/store.removed/data.mdb")
        equal(try_call(last, "Range", key=b"k").kvs[0].value, b"v")


@scenario
def all_members_move_at_once(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 3, "--voters=3")
        try_call(group[0], "Put", key=b"k", value=b"v")
        ids = [member_id(peer) for peer in group]
        for moving in group[:1], group:
            for peer in moving:
                peer.kill()
                peer.move()
            start_all(moving)
            wait_members(group)
            equal([member_id(peer) for peer in group], ids)
            equal(try_call(group[0], "Range", key=b"k").kvs[0].value, b"v")


def is_ready(node: Node) -> bool:
    with contextlib.suppress(OSError), urllib.request.urlopen(f"{node.client_url}/readyz", timeout=READY_S):
        return True
    return False


def start_all(group: list[Peer]) -> None:
    for peer in group:
        peer.start()
    for peer in group:
        peer.wait_ready()


@scenario
def members_move_before_their_stores_know_each_other(server: str) -> None:
    """Just after the founding, only the logs have the members."""
    with Cluster(server, 0) as c:
        group = group_of(c, 3, "--voters=3")
        for peer in group:
            peer.kill()
            peer.move()
        start_all(group)
        wait_members(group)


@scenario
def members_exchange_their_addresses(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 3, "--voters=3")
        places = [(peer.peer_port, peer.address) for peer in group]
        for peer, place in zip(group, places[1:] + places[:1]):
            peer.kill()
            peer.peer_port, peer.address = place
        start_all(group)
        wait_until(lambda: all(f"https://{peer.address}" in m.peerURLs for peer in group for m in members(peer)
                               if m.ID == member_id(peer)), READY_S, "the new addresses", 0.2)


@scenario
def a_newcomer_joins_while_all_move(server: str) -> None:
    """It is ready only once it has the vote of the member that it replaces."""
    with Cluster(server, 0) as c:
        group = group_of(c, 3, "--voters=3")
        for peer in group:
            equal(peer.stop(), 0)
            peer.move()
        shutil.rmtree(group[2].data_dir)
        start_all(group)
        wait_until(lambda: is_ready(group[2]), READY_S, "the newcomer's readiness")
        group[0].kill()
        try_call(group[2], "Put", key=b"k", value=b"v")


@scenario
def a_member_whose_address_was_taken_joins_again(server: str) -> None:
    with Cluster(server, 0) as c:
        group = group_of(c, 3, "--voters=3")
        away, other = group[2], Peer(c, group, "--voters=3")
        equal(away.stop(), 0)
        other.peer_port, other.address = away.peer_port, away.address
        away.move()
        start_all([other])
        start_all([away])
        wait_members(group)


@scenario
def three_stay_if_all_leave_at_once(server: str) -> None:
    """If the leader stops first, nobody can remove a member, and all stay. Such a round does not count."""
    wanted = rounds(2)
    for _ in range(5 * wanted):
        with Cluster(server, 0) as c:
            group = group_of(c, 6, "--voters=3", "--leave-on-stop")
            for peer in group:
                peer.wait_log("ready to serve client requests")
            for peer in group:
                peer.signal(signal.SIGTERM)
            equal([peer.stop() for peer in group], [0] * 6)
            start_all(group)
            left = sum(os.path.exists(f"{peer.data_dir}/store.removed") for peer in group)
            assert left <= 3, f"{left} have left"
        wanted -= left > 0
        if wanted == 0:
            return
    raise AssertionError("in most rounds no member has left")


@scenario
def the_log_shows_who_is_newest_after_a_crash(server: str) -> None:
    def newest(node: Node) -> list[int]:
        node.start()
        try_call(node, "Status")
        with urllib.request.urlopen(f"{node.client_url}/metrics", timeout=READY_S) as page:
            figures = re.findall(r"^kvstore_log_last_(?:term|index) (\d+)", page.read().decode(), re.M)
        node.kill()
        return [int(figure) for figure in figures]

    with listed_cluster(server) as c:
        behind, ahead, third = c.nodes
        equal(behind.stop(), 0)
        for number in range(20):
            try_call(ahead, "Put", key=b"k%d" % number)
        ahead.kill()
        third.kill()
        assert newest(ahead) > newest(behind)


def listed_cluster(server: str) -> Cluster:
    if is_etcd(server):
        raise Skip("etcd neither adopts an address nor refuses a copy")
    return Cluster(server, 3)


@scenario
def a_listed_member_moves(server: str) -> None:
    with listed_cluster(server) as c:
        moved, before = c.nodes[2], c.nodes[2].peer_url
        equal(moved.stop(), 0)
        moved.peer_port = free_ports(1)[0]
        moved.start()
        moved.wait_ready()
        wait_until(lambda: [moved.peer_url] in [list(m.peerURLs) for m in members(moved)], READY_S, "the new address")
        assert before in moved.log_tail(1000)


@scenario
def a_copy_of_a_member_is_refused(server: str) -> None:
    with listed_cluster(server) as c:
        original = c.nodes[2]
        equal(original.stop(), 0)
        copy = c.add_node()
        copy.initial_cluster = original.initial_cluster
        shutil.copytree(original.data_dir, copy.data_dir)
        original.start()
        original.wait_ready()
        with Load([original.endpoint], n=1, pause_s=0.05) as load:
            copy.start()
            wait_exit(copy, f"member {member_id(original):x} already runs at {original.peer_url}")
            load.wait_acks(5)
        check_cluster(c, load)

        # Without the original, the copy is a member that has moved. Then the original is the one too many.
        equal(original.stop(), 0)
        shutil.rmtree(copy.data_dir)
        shutil.copytree(original.data_dir, copy.data_dir)
        copy.start()
        wait_until(lambda: [copy.peer_url] in [list(m.peerURLs) for m in members(c.nodes[0])], READY_S, "the copy's address")
        original.start()
        wait_exit(original, f"already runs at {copy.peer_url}")
        try_call(copy, "Put", key=b"k", value=b"v")


@scenario
def a_failed_start_leaves_nothing_behind(server: str) -> None:
    with Cluster(server, 0) as c:
        founder = Joiner(c)
        for node in founder, Joiner(c):
            with socket.create_server(("127.0.0.1", node.client_port)):
                node.start()
                wait_exit(node, "address already in use")
            node.flags = ["--auto-compaction-retention=soon"]
            node.start()
            wait_exit(node, "auto-compaction-retention")
            node.flags = []
            equal(os.listdir(node.data_dir), [])
            if node is founder:
                founder.start()
                founder.wait_ready()
        stranger = Joiner(c, secret="the secret of another cluster")
        stranger.start()
        wait_exit(stranger, "does not have the same join secret")
        equal(os.listdir(stranger.data_dir), [])
        equal(len(members(founder)), 1)
