"""A member with a damaged store or log repairs itself from the others."""
import contextlib
import os
import random
import shutil
import socket
import struct
import subprocess
import time
from collections.abc import Iterator

from harness.api import Client, RpcError
from harness.authority import Authority
from harness.load import Follower, Load, check_cluster, check_hashes, leader_of
from harness.processes import READY_S, Cluster, Node, is_etcd, wait_until

from . import damage
from .damage import Caller, ask_for_copy, flip, metric, said, segments, store_file, term_and_vote, wait_said, zero
from .losses import ends
from .manual import FLAGS
from .members import join, try_call
from .scenario import SLOW, Skip, rounds, scenario, seed
from .secured import etcdctl, need_tools, secure

NEEDLE = b"a-value-that-will-be-damaged"
DAMAGED, REPAIRED, WAITING = "the store is damaged", "repaired the store", "cannot repair this member yet"
# Nobody stands for election, so terms and votes stay as they are.
NO_ELECTION = ["--election-timeout=50000", "--initial-election-tick-advance=false"]


def wait_for_metric(node: Node, name: str, value: int) -> None:
    wait_until(lambda: (metric(node, name) or 0) >= value, READY_S, f"{name} {value} at {node.name}")


@contextlib.contextmanager
def cluster_with_needle(server: str, n: int = 3, megabytes: int = 0, *flags: str) -> Iterator[Cluster]:
    if is_etcd(server):
        raise Skip("etcd does not repair itself")
    with Cluster(server, n, [*FLAGS, "--snapshot-count=1", *flags]) as c:
        for i in range(megabytes):
            try_call(c.nodes[0], "Put", key=b"big/%d" % i, value=b"%d" % i + bytes(1000000))
        try_call(c.nodes[0], "Put", key=b"needle", value=NEEDLE)
        for node in c.nodes:
            assert try_call(node, "Range", key=b"needle").kvs[0].value == NEEDLE
            wait_for_metric(node, "kvstore_store_format", 2)  # no migration replaces the file from now on
            wait_until(lambda: os.path.exists(f"{node.data_dir}/wal/members"), READY_S, "the file of members")
        yield c


def stop_in_order(node: Node) -> None:
    assert node.stop(READY_S) == 0


def follower_of(c: Cluster) -> Node:
    leader = leader_of(c.nodes)
    return next(node for node in c.nodes if node is not leader)


def check_whole(c: Cluster, node: Node) -> None:
    """It takes a write, and has what the others have."""
    node.wait_ready()
    revision = try_call(node, "Put", key=b"after", value=b"v").header.revision
    for other in c.nodes:
        if other.is_running():
            assert try_call(other, "Range", key=b"needle").kvs[0].value == NEEDLE
    check_hashes(c, revision)


def damage_while_running(node: Node) -> None:
    """Until a read has hit the damage. That read's status makes etcd's clients ask another member."""
    def is_refused() -> bool:
        if NEEDLE in damage.read(store_file(node)):  # again, if a batch has moved it
            flip(NEEDLE, store_file(node))
        try:
            assert client.call("Range", key=b"needle", serializable=True).kvs[0].value == NEEDLE
            return False
        except RpcError as e:
            assert e.code == "UNAVAILABLE", e
            return True

    with Client(node.endpoint) as client:
        client.snapshot()  # makes it write its store
        wait_until(is_refused, READY_S, "the refusal of a damaged value")


@scenario
def store_is_repaired_at_the_start(server: str) -> None:
    with cluster_with_needle(server) as c:
        node = follower_of(c)
        ways = (lambda: flip(NEEDLE, store_file(node)), lambda: zero(store_file(node)),
                lambda: shutil.rmtree(f"{node.data_dir}/store"), lambda: os.truncate(store_file(node), 0))
        for number, way in enumerate(ways, 1):
            node.stop()
            way()
            try_call(leader_of(c.nodes), "Put", key=b"meanwhile", value=b"%d" % number)  # the copy is ahead of the log
            node.start()
            check_whole(c, node)
            assert (said(node, DAMAGED), said(node, REPAIRED)) == (number, number)
            assert metric(node, "kvstore_repairs_total") == 1
        node.stop()
        node.start()
        check_whole(c, node)
        assert metric(node, "kvstore_repairs_total") == 0


@scenario
def repair_waits_for_a_member_and_keeps_the_vote(server: str) -> None:
    """The only member that comes back has no leader, and another one acts like an older release."""
    with cluster_with_needle(server) as c:
        node = leader_of(c.nodes)
        donor, old = (n for n in c.nodes if n is not node)
        for member in c.nodes:
            member.pause()
        for member in c.nodes:
            member.kill()
        before = term_and_vote(node)
        assert before[1] != 0
        zero(store_file(node))
        node.start()
        wait_said(node, WAITING)
        assert not node.health() and said(node, "kvctl salvage")
        stop_in_order(node)
        for member in (node, donor):
            member.flags += NO_ELECTION
        with socket.create_server(("127.0.0.1", old.peer_port)) as listener:
            listener.settimeout(READY_S)
            node.start()
            with listener.accept()[0] as connection:
                connection.recv(4096)
        wait_said(node, "it runs an older release")
        donor.start()
        wait_for_metric(node, "kvstore_repairs_total", 1)
        stop_in_order(node)
        assert term_and_vote(node) == before
        if shutil.disk_usage(node.data_dir).free > 2**30:
            assert not any(damage.read(store_file(node) + ".damaged"))
        donor.stop()
        for member in (node, donor):
            del member.flags[-len(NO_ELECTION):]
            member.start()
        check_whole(c, node)


@scenario
def store_is_repaired_while_running(server: str) -> None:
    """A follower twice, then the leader, under load: nothing is lost or applied twice, and the processes stay."""
    with cluster_with_needle(server) as c, Load(c.endpoints, n=4, pause_s=0.01) as load, Follower(c.endpoints) as watcher:
        follower = follower_of(c)
        for turn in range(3):
            node = follower if turn < 2 else leader_of(c.nodes)
            repairs = said(node, REPAIRED) + 1
            load.wait_acks(20)
            damage_while_running(node)
            assert not node.health() or said(node, REPAIRED) >= repairs
            wait_for_metric(node, "kvstore_repairs_total", repairs)
            node.wait_ready()
        load.wait_acks(20)
        load.stop()
        check_cluster(c, load, watcher)
        check_whole(c, follower)
        assert all(node.starts == 1 and not try_call(node, "Alarm").alarms for node in c.nodes)


@scenario
def two_stores_are_repaired_at_once(server: str) -> None:
    """No client reads the damage: the scrub or the leader's comparison finds it, and neither raises an alarm."""
    with cluster_with_needle(server, 3, 0, "--scrub-interval=200ms", "--corrupt-check-time=200ms") as c:
        pair = leader_of(c.nodes), follower_of(c)
        for node in pair:
            with Client(node.endpoint) as client:
                client.snapshot()
        flip(NEEDLE, *map(store_file, pair))
        for node in pair:
            wait_for_metric(node, "kvstore_repairs_total", 1)
        for node in pair:
            check_whole(c, node)
            assert not try_call(node, "Alarm").alarms


@scenario
def repair_with_certificates_and_users(server: str) -> None:
    if is_etcd(server):
        raise Skip("etcd does not repair itself")
    need_tools()
    with Cluster(server, 3, FLAGS, start=False, scheme="https") as c:
        authority = Authority(c.folder, "right")
        secure(c, authority)
        c.start()
        node, pair = c.nodes[2], authority.issue("client")

        def run(*words: str) -> subprocess.CompletedProcess[str]:
            return etcdctl(node, authority, pair, *words)

        def insist(*words: str, done: str = "\0") -> None:
            wait_until(lambda: (result := run(*words)).returncode == 0 or done in result.stderr, READY_S, " ".join(words))

        insist("put", "needle", "secret")
        insist("user", "add", "root:r", done="already exists")
        insist("user", "grant-role", "root", "root")
        insist("auth", "enable", done="permission denied")
        node.stop()
        zero(store_file(node))
        flags = list(node.flags)
        foreign = Authority(c.folder, "wrong").issue("peer")
        node.flags += ["--peer-cert-file", foreign[0], "--peer-key-file", foreign[1]]
        node.start()
        wait_said(node, WAITING)
        stop_in_order(node)
        assert not any(said(other, "copying the store") for other in c.nodes)
        node.flags = flags
        node.start()
        node.wait_ready()
        wait_until(lambda: run("--user", "root:r", "get", "needle").stdout == "needle\nsecret\n", READY_S, "the value")
        assert "permission denied" in run("get", "needle").stderr and said(node, REPAIRED) == 1


@scenario
def repair_survives_kills(server: str) -> None:
    """The store is older than the log's start, and the copy has many chunks."""
    print(f"seed {(s := seed())}", flush=True)
    chance = random.Random(s)
    with cluster_with_needle(server) as c:
        node = follower_of(c)
        node.stop()
        older = damage.read(store_file(node))
        node.start()
        for i in range(12):
            try_call(leader_of(c.nodes), "Put", key=b"big/%d" % i, value=bytes(1000000))
        node.wait_ready()
        with Client(node.endpoint) as client:
            client.snapshot()
        wait_until(lambda: not segments(node)[0].endswith("0001.wal"), READY_S, "a shorter log")
        for _ in range(rounds(3)):
            node.kill()
            with open(store_file(node), "wb") as file:
                file.write(older)
            receptions = said(node, "receiving a copy")
            node.start()
            wait_said(node, "receiving a copy", receptions + 1)
            time.sleep(chance.random() ** 2 * 0.2)  # chooses the moment of the fault
            node.kill()
            node.start()
            check_whole(c, node)
        assert said(node, "the log starts after entry") and not os.path.exists(f"{node.data_dir}/store/repair.part")


@scenario
def only_members_get_a_copy(server: str) -> None:
    with cluster_with_needle(server, megabytes=12) as c:
        donor, member, _ = c.nodes
        header, member_id = try_call(donor, "Status").header, try_call(member, "Status").header.member_id
        cluster, stranger = header.cluster_id, 0x5757
        for cluster_id, sender, reason in ((cluster, stranger, 4), (cluster + 1, member_id, 2)):
            with ask_for_copy(donor, cluster_id, sender) as caller:
                assert caller.frame() == (damage.REFUSED, struct.pack("<I", reason)) and caller.frame() is None

        def size_and_status(caller: Caller) -> tuple[int, ...]:
            kind, payload = caller.frame() or (0, b"")
            assert kind == damage.INFO
            return struct.unpack_from("<Qi", payload, 16)

        def gets_copy() -> bool:
            with ask_for_copy(donor, cluster, member_id) as caller:
                return size_and_status(caller)[0] > 0 and (caller.frame() or (0,))[0] == damage.CHUNK

        with ask_for_copy(donor, cluster, member_id) as stalled:
            assert size_and_status(stalled)[0] > 12000000
            with ask_for_copy(donor, cluster, member_id) as second:
                assert size_and_status(second) == (0, -7) and second.frame() is None  # busy
        wait_until(gets_copy, READY_S, "a copy after the stalled one")

        # Without a leader it admits guests for Raft.
        for other in c.nodes[1:]:
            other.kill()
        url = member.peer_url.encode()

        def admitted() -> Caller | None:
            guest = Caller(donor, damage.RAFT_STREAM, cluster, stranger, header.member_id,
                           struct.pack("<II", 1, len(url)) + url, protocol=2)
            if (guest.frame() or (0,))[0] == damage.WELCOME:
                return guest
            guest.socket.close()
            return None

        with wait_until(admitted, READY_S, "a guest's admission"), ask_for_copy(donor, cluster, stranger) as caller:
            assert caller.frame() is None


@scenario
def repair_after_changes_of_members(server: str) -> None:
    """The founder's --initial-cluster names only itself. A member without its file `members` has only that flag."""
    with cluster_with_needle(server, 1) as c:
        founder = c.nodes[0]
        second, second_id = join(c, founder)
        second.wait_ready()
        for node, forgets in ((founder, False), (second, True)):
            members = f"{node.data_dir}/wal/members"
            wait_until(lambda: os.path.exists(members) and second.peer_url.encode() in damage.read(members), READY_S, "the file")
            node.stop()
            zero(store_file(node))
            if forgets:
                flip(founder.peer_url.encode(), members)
            node.start()
            check_whole(c, node)
            assert said(node, REPAIRED) == 1
        third = join(c, founder)[0]
        third.wait_ready()
        second.stop()
        try_call(founder, "MemberRemove", ID=second_id)
        check_whole(c, third)
        zero(store_file(second))
        second.start()
        assert second.process.wait(READY_S) == 0 and said(second, "permanently removed") and said(second, REPAIRED) == 1
        second.process = None


@scenario
def no_repair_from_the_cluster_that_was_left(server: str) -> None:
    """After --force-new-cluster the old members live on under the same cluster id, and --initial-cluster names them."""
    with cluster_with_needle(server) as c:
        survivor, *old = c.nodes
        for node in c.nodes:
            node.stop()
        survivor.flags.append("--force-new-cluster")
        survivor.start()
        survivor.wait_ready()
        survivor.flags.pop()
        added = join(c, survivor)[0]
        added.wait_ready()
        try_call(survivor, "Put", key=b"side", value=b"new")
        wait_until(lambda: added.peer_url.encode() in damage.read(f"{survivor.data_dir}/wal/members"), READY_S, "the file")
        for node in (survivor, added):
            node.stop()
        for node in old:
            node.start()
        for _ in range(20):  # further than the survivor's log begins
            try_call(old[0], "Put", key=b"side", value=b"old")
        zero(store_file(survivor))
        survivor.start()
        wait_said(survivor, "it was removed from this cluster")
        assert not said(survivor, REPAIRED)
        for node in old:
            node.stop()
        added.start()
        check_whole(c, survivor)
        assert try_call(survivor, "Range", key=b"side").kvs[0].value == b"new"


@scenario
def store_of_another_cluster_is_replaced(server: str) -> None:
    with cluster_with_needle(server) as c, Cluster(server, 1, [*FLAGS, "--initial-cluster-token=another"]) as other:
        node, stranger = follower_of(c), other.nodes[0]
        try_call(stranger, "Put", key=b"foreign")
        stranger.stop()
        node.stop()
        shutil.copy(store_file(stranger), store_file(node))
        node.start()
        check_whole(c, node)
        assert said(node, "the store belongs to cluster") and not try_call(node, "Range", key=b"foreign").kvs


@scenario
def no_repair_without_a_log_or_when_forced(server: str) -> None:
    with cluster_with_needle(server) as c:
        node = follower_of(c)
        node.stop()
        store = damage.read(store_file(node))
        zero(store_file(node))
        node.flags.append("--force-new-cluster")
        node.start()
        ends(node, "--force-new-cluster disables repair")
        node.flags.pop()
        for path in segments(node):
            os.unlink(path)
        shutil.copytree(f"{node.data_dir}/wal", rest := f"{c.folder}/rest")
        node.start()
        ends(node, "data.mdb: stored data is damaged")
        shutil.copytree(rest, f"{node.data_dir}/wal", dirs_exist_ok=True)
        with open(store_file(node), "wb") as file:
            file.write(store)
        for _ in range(2):  # the first start leaves an empty log
            node.start()
            ends(node, "but the log is missing")
        shutil.rmtree(node.data_dir)
        node.start()
        ends(node, "has already been bootstrapped")
        zero(store_file(node))  # a copy would make it a founder of the others' term
        node.start()
        ends(node, "this member has never connected to the others")
        assert not any(said(other, "copying the store") for other in c.nodes)


@scenario
def log_is_repaired_when_all_others_agree(server: str) -> None:
    with cluster_with_needle(server, 5) as c:
        node = follower_of(c)
        node.stop()
        absent = next(n for n in c.nodes if n is not node and n is not leader_of(c.nodes))
        absent_id = try_call(absent, "Status").header.member_id
        absent.stop()
        flip(NEEDLE, *segments(node))
        damaged = [damage.read(path) for path in segments(node)]
        node.start()
        wait_said(node, f"all other members must answer, and {absent_id:x} does not")
        assert not node.health() and [damage.read(path) for path in segments(node)] == damaged
        with Load([leader_of(c.nodes).endpoint], n=4, pause_s=0.01) as load:
            load.wait_acks(10)  # a majority with a leader is not enough
            assert not said(node, "repaired the log")
            before = try_call(leader_of(c.nodes), "Status")
            absent.start()
            node.wait_ready()
            load.stop()
            check_cluster(c, load)
        check_whole(c, node)
        assert said(node, "repaired the log") == 1 and node.stop() == 0
        term, vote = term_and_vote(node)
        assert (term, vote) == (before.raftTerm, before.leader) or term > before.raftTerm
        assert damage.read(f"{node.data_dir}/wal/damaged/0000000000000001.wal") == damaged[0]
        zero(segments(node)[0], 4096)  # all records, so that no bad one is left
        node.start()
        check_whole(c, node)
        assert said(node, "repaired the log") == 2


@scenario
def log_repair_survives_kills(server: str) -> str:
    """Log and store are damaged. Each start is killed at a later change of a name than the one before, until one is not."""
    if subprocess.run("strace -qq -e trace=none true", shell=True, capture_output=True).returncode != 0:
        raise Skip("strace is not installed, or may not trace")
    with cluster_with_needle(server, megabytes=2) as c:
        node = follower_of(c)
        kills = 0
        node.stop()
        flip(NEEDLE, *segments(node))
        zero(store_file(node))
        shutil.copytree(node.data_dir, broken := f"{c.folder}/broken")
        for calls in ("rename,renameat,renameat2", "rmdir,unlinkat"):
            for number in range(1, 20):
                shutil.rmtree(node.data_dir)
                shutil.copytree(broken, node.data_dir)
                repairs = said(node, "repaired the log")
                known = ",".join(f"?{call}" for call in calls.split(","))
                with open(node.log_path, "ab") as log:  # -D: the process started here is the member, not strace
                    node.process = subprocess.Popen(["strace", "-Dfqq", "-o/dev/null", f"-etrace={known}",
                                                     f"-einject={known}:signal=KILL:when={number}", *node.argv()], stderr=log)
                wait_until(lambda: not node.is_running() or said(node, "repaired the log") > repairs, READY_S, "an end")
                node.kill()
                if said(node, "repaired the log") > repairs:
                    break
                kills += 1
                node.start()
                check_whole(c, node)
                node.stop(20 * SLOW)
        assert kills >= 6, kills
    return f"{kills} kills"
