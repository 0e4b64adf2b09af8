"""Migration from store format 1 to 2: it changes no answer, whatever interrupts it. When it may begin: upgrades.py."""
import contextlib
import hashlib
import os
import pathlib
import random
import re
import shutil
from collections.abc import Iterator
from typing import Any

from etcd3.etcdrpc import rpc_pb2 as rpc

from harness.api import Client, RpcError
from harness.load import Load, check_cluster
from harness.processes import READY_S, Cluster, Node, wait_until

from .backups import ctl, everything, restore
from .disks import grow_disk, small_disk
from .releases import CURRENT, FIRST, SECOND, Imitations, Programs
from .scenario import Skip, rounds, scenario, seed
from .upgrades import Releases, all_migrate, cluster_of, part_of, restart, store_format

LONG = b"long/" + b"k" * 600  # LMDB's keys are shorter, so the store abbreviates these
LEASES = (7, 8, 9)
BULK_VALUES, BULK_BYTES = 100, 100000
MIGRATED = "migrated the store to format 2"


def write_bulk(client: Client) -> None:
    """So that a migration takes long enough to be interrupted."""
    for i in range(BULK_VALUES):
        client.call("Put", key=b"bulk/%d" % i, value=random.Random(i).randbytes(BULK_BYTES), timeout_s=READY_S)


def write_history(client: Client, chance: random.Random, n: int) -> int:
    """Transactions, so that there are many records for few requests. Returns the last revision."""
    keys = [b"k/%03d" % i for i in range(300)] + [LONG + b"%d" % i for i in range(20)] + [LONG[:size] for size in range(470, 490)]
    for _ in range(n):
        steps = [rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(key=key)) if chance.random() < 0.2 else
                 rpc.RequestOp(request_put=rpc.PutRequest(key=key, value=chance.randbytes(chance.choice([0, 10, 100, 3000])),
                                                          lease=chance.choice([0, 0, *LEASES[:2]])))
                 for key in chance.sample(keys, 50)]
        client.call("Txn", success=steps, timeout_s=READY_S)
    return int(client.call("DeleteRange", key=b"k/100", range_end=b"k/120").header.revision)


def add_users(client: Client) -> None:
    for name in ("root", "reader"):
        client.call("UserAdd", name=name, password=name)
        client.call("RoleAdd", name=name)
        client.call("UserGrantRole", user=name, role=name)
    client.call("RoleGrantPermission", name="reader", perm={"key": b"k/", "range_end": b"k0"})
    client.call("AuthEnable")


def events(client: Client, first: int, last: int) -> list[bytes]:
    stream, seen = client.watch(), []
    stream.create(key=b"\0", range_end=b"\0", start_revision=first, prev_kv=True)
    while not seen or seen[-1].kv.mod_revision < last:
        response = stream.receive(READY_S)
        assert not response.canceled, response
        seen += response.events
    stream.close()
    return [event.SerializeToString() for event in seen if event.kv.mod_revision <= last]


def refusal(client: Client, method: str, **fields: Any) -> str:
    try:
        client.call(method, **fields)
    except RpcError as e:
        return str(e.text)
    raise AssertionError(f"{method} {fields} is not refused")


class OldStore:
    """The data of one member in format 1, and what that member answered."""

    def __init__(self, server: str, node: Node, release: str) -> None:
        """A compaction has been accepted, and the member has had no time for it. Leaves the member running."""
        self.has_users = release != FIRST
        self.directory, self.backup = f"{node.folder}/format-1", f"{node.folder}/format-1.backup"
        chance = random.Random(1)
        with Client(node.endpoint) as client:
            for lease in LEASES:
                client.call("LeaseGrant", ID=lease, TTL=3600 + lease)
            write_bulk(client)
            client.call("Compact", revision=write_history(client, chance, 10), physical=True, timeout_s=READY_S)
            self.compacted = write_history(client, chance, 40)
            self.revision = write_history(client, chance, 10)
            if self.has_users:
                add_users(client)
                client.login("root", "root")
            client.call("Compact", revision=self.compacted)
        node.pause()
        os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
        shutil.copytree(node.data_dir, self.directory)
        node.resume()
        node.wait_ready()
        self.answers = self.ask(node)
        login = ["--user", "root:root"] if self.has_users else []
        ctl(server, "--endpoints", node.endpoint, *login, "snapshot", "save", self.backup)

    @contextlib.contextmanager
    def client(self, node: Node) -> Iterator[Client]:
        with Client(node.endpoint) as client:
            if self.has_users:
                client.login("root", "root")
            yield client

    def ask(self, node: Node) -> dict[str, Any]:
        with self.client(node) as client:
            answers = {f"keys at {at}": everything(client, at)[0] for at in (self.compacted, self.compacted + 5, self.revision)}
            answers["keys now"] = everything(client)
            answers["compacted"] = refusal(client, "Range", key=b"k", revision=self.compacted - 1)
            answers["events"] = events(client, self.compacted + 1, self.revision)
            answers["hash"] = client.call("HashKV", revision=self.revision, timeout_s=READY_S).hash
            leases = [client.call("LeaseTimeToLive", ID=lease, keys=True) for lease in LEASES]
            answers["leases"] = [(lease.grantedTTL, sorted(lease.keys)) for lease in leases]
            if self.has_users:
                answers["users"] = list(client.call("UserList").users)
                client.login("reader", "reader")
                answers["reader"] = (client.call("Range", key=b"k/", range_end=b"k0").count, refusal(client, "Put", key=b"k/1"))
        return answers

    def check(self, node: Node) -> None:
        node.wait_ready()
        answers = self.ask(node)
        assert answers == self.answers, f"other answers: {[what for what in answers if answers[what] != self.answers[what]]}"

    def install(self, node: Node) -> None:
        shutil.rmtree(node.data_dir, ignore_errors=True)  # of a mount point, the content
        shutil.copytree(self.directory, node.data_dir, dirs_exist_ok=True)


@contextlib.contextmanager
def upgraded_member(server: str, kind: type[Releases], release: str) -> Iterator[tuple[Node, OldStore, Releases]]:
    """Not started yet, alone, on the old data. An imitation alone would not write format 1: it has a partner, and then loses it."""
    flags = [] if release == FIRST else ["--bcrypt-cost=4"]
    with cluster_of(server, kind, 1 if kind is Programs else 2, release, *flags) as (cluster, releases):
        node = cluster.nodes[0]
        old = OldStore(server, node, release)
        if kind is Imitations:
            assert store_format(node) == 1
            node.flags.append("--force-new-cluster")
        for each in cluster.nodes:
            each.kill()
        releases.install(node, CURRENT)
        old.install(node)
        yield node, old, releases


def same_answers(server: str, kind: type[Releases], release: str) -> None:
    with upgraded_member(server, kind, release) as (node, old, _), Cluster(server, 1, start=False) as restored:
        node.start()
        old.check(node)
        all_migrate(node)
        old.check(node)
        assert node.stop() == 0
        node.flags.append("--initial-corrupt-check")
        node.start()
        old.check(node)
        assert node.log_tail(10000).count(MIGRATED) == 1
        with old.client(node) as client:
            leased = old.answers["leases"][0][1]
            client.call("LeaseRevoke", ID=LEASES[0])
            assert leased and [kv for kv in old.answers["keys now"][0] if kv[0] not in leased] == everything(client)[0]

        restore(server, old.backup, restored)
        restored.start()
        all_migrate(*restored.nodes)
        old.check(restored.nodes[0])


def part_bytes(node: Node) -> int:
    """-1 if there is no such file."""
    try:
        return os.stat(part_of(node)).st_blocks * 512
    except FileNotFoundError:
        return -1


def kill_in_migration(node: Node, chance: random.Random) -> bool:
    """Starts the member, and kills it when a random part is written or just after the end. Returns whether it was unfinished."""
    goal, earlier = chance.uniform(-0.1, 1.5) * BULK_VALUES * BULK_BYTES, node.log_tail(10000).count(MIGRATED)
    left_over, has_begun = part_bytes(node), False

    def is_due() -> bool:
        nonlocal has_begun
        assert node.is_running(), node.log_tail()
        size = part_bytes(node)
        has_begun |= size >= 0 and size != left_over
        return (has_begun and (size < 0 or size >= goal)) or node.log_tail(10000).count(MIGRATED) > earlier

    node.start()
    wait_until(is_due, READY_S, "the migration", 0.001)
    node.kill()
    return part_bytes(node) >= 0


def killed_alone(server: str, kind: type[Releases], release: str) -> str:
    number = seed()
    print(f"KEELSON_SEED={number}")
    chance, kills, goal = random.Random(number), 0, rounds(6)
    with upgraded_member(server, kind, release) as (node, old, _):
        for _ in range(5 * goal):  # on a busy machine, many kills come too late
            old.install(node)
            for _ in range(2):
                if not kill_in_migration(node, chance):
                    break
                kills += 1
            node.start()
            node.wait_ready()
            all_migrate(node)
            old.check(node)
            node.kill()
            if kills >= goal:
                break
    assert kills, "no kill interrupted a migration"
    return f"{kills} migrations interrupted"


def killed_in_a_cluster(server: str, kind: type[Releases]) -> str:
    """Clients write throughout."""
    number = seed()
    print(f"KEELSON_SEED={number}")
    with cluster_of(server, kind, 3, SECOND) as (cluster, releases):
        a, b, c = cluster.nodes
        with Client(a.endpoint) as client:
            write_bulk(client)
            bulk = everything(client)[0]
        with Load(cluster.endpoints, n=6, pause_s=0.002) as load:
            restart(releases, CURRENT, a, b)
            load.wait_acks(50)
            assert c.stop() == 0 and store_format(a) == store_format(b) == 1
            releases.install(c, CURRENT)
            interrupted = kill_in_migration(c, random.Random(number))
            c.start()
            c.wait_ready()
            all_migrate(a, b, c)
            load.wait_acks(50)
        for node in cluster.nodes:
            node.kill()
            node.flags.append("--initial-corrupt-check")
        cluster.start()
        check_cluster(cluster, load)
        for node in cluster.nodes:
            with Client(node.endpoint) as client:
                assert store_format(node) == 2 and everything(client)[0][:len(bulk)] == bulk
    return f"{len(load.acks)} writes, killed {'during' if interrupted else 'after'} the migration"


def files_of(node: Node) -> dict[str, bytes]:
    """LMDB's lock file has no data, and is written by whoever opens the store."""
    return {str(path): hashlib.sha256(path.read_bytes()).digest() for path in pathlib.Path(node.data_dir).rglob("*")
            if path.is_file() and path.name != "lock.mdb"}


@scenario
def migration_changes_no_answer(server: str) -> None:
    same_answers(server, Imitations, SECOND)


@scenario
def a_member_is_killed_while_it_migrates(server: str) -> str:
    return killed_alone(server, Imitations, SECOND)


@scenario
def a_cluster_migrates_under_load(server: str) -> str:
    return killed_in_a_cluster(server, Imitations)


@scenario
def migration_waits_for_disk_space(server: str) -> None:
    if os.geteuid() != 0:
        raise Skip("mounting a small file system needs root")
    with upgraded_member(server, Imitations, SECOND) as (node, old, _):
        shutil.rmtree(node.data_dir)
        with small_disk(node.data_dir, 200):
            old.install(node)
            grow_disk(node.data_dir, (shutil.disk_usage(node.data_dir).used + BULK_VALUES * BULK_BYTES * 3 // 4) >> 20)
            node.start()
            node.wait_ready()
            wait_until(lambda: "cannot migrate" in node.log_tail(), READY_S, "the failure of the migration")
            assert re.search("cannot migrate.*no space left on device", node.log_tail()), node.log_tail()
            assert store_format(node) == 1 and not os.path.exists(part_of(node))
            old.check(node)
            with old.client(node) as client:
                client.call("Put", key=b"on a full disk")
                expected = everything(client)
            assert node.stop() == 0, node.log_tail()

            grow_disk(node.data_dir, 200)
            node.start()
            node.wait_ready()
            all_migrate(node)
            with old.client(node) as client:
                assert everything(client) == expected
            assert node.stop() == 0  # while it has its disk


@scenario
def migration_from_the_released_programs(server: str) -> str:
    for release in (FIRST, SECOND):
        same_answers(server, Programs, release)
    return f"{killed_alone(server, Programs, SECOND)}; {killed_in_a_cluster(server, Programs)}"


@scenario
def released_programs_refuse_a_migrated_store(server: str) -> None:
    with upgraded_member(server, Programs, FIRST) as (node, old, releases):
        node.start()
        node.wait_ready()
        all_migrate(node)
        assert node.stop() == 0
        before = files_of(node)
        for release in (FIRST, SECOND):
            releases.install(node, release)
            os.remove(node.log_path)
            node.start()
            assert node.process.wait(READY_S) == 1 and "version" in node.log_tail(1), node.log_tail()
            node.kill()
            assert files_of(node) == before, f"{release} has changed the directory"
        releases.install(node, CURRENT)
        node.start()
        old.check(node)
