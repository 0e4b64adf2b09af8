"""What `kvctl migrate` has to follow besides plain writes: users and roles, and revisions with very many changes."""
import contextlib
import os
import random
from collections.abc import Iterator, Sequence
from typing import Any
from unittest import mock

from harness.api import Client, rpc
from harness.processes import Cluster, wait_until
from integration.scenario import rounds, scenario

from .differential import History, prepare
from .running import Migration
from .served import PASSWORDS, PEER, QUICK, ROOT_PASSWORD, access, assert_same, data, log_in, start
from .store import TIMEOUT_S, delete, kvctl, leases, put, restore

AS_ROOT = [f"--user=root:{ROOT_PASSWORD}", f"--from-user=root:{ROOT_PASSWORD}"]


@contextlib.contextmanager
def copy_of(server: str, etcd: Cluster, *login: str) -> Iterator[Cluster]:
    with Cluster(server, flags=QUICK, start=False) as ours:
        file = os.path.join(ours.folder, "snapshot")
        kvctl(server, "--endpoints", etcd.nodes[0].endpoint, *login, "snapshot", "save", file)
        restore(server, file, ours)
        ours.start()
        yield ours


@contextlib.contextmanager
def migration_of(server: str, etcd: Cluster, ours: Cluster, *flags: str) -> Iterator[Migration]:
    migration = Migration(server, etcd, ours, *flags)
    try:
        yield migration
    finally:
        migration.process.kill()
        migration.wait_end()


def with_ranges_joined(found: dict[str, Any]) -> dict[str, Any]:
    """etcd may list a range twice, with different types; a copy has it once, with both."""
    def joined(perms: Sequence[tuple[bytes, bytes, int]]) -> dict[tuple[bytes, bytes], int]:
        kinds: dict[tuple[bytes, bytes], int] = {}
        for key, end, kind in perms:
            kinds[key, end] = kind if kinds.get((key, end), kind) == kind else 2
        return kinds

    return found | {"roles": {name: joined(perms) for name, perms in found["roles"].items()}}


@scenario
def changes_of_users_and_roles_follow(server: str) -> None:
    """Random ones since the snapshot, and a password after etcd refuses writes."""
    first = int(os.environ.get("KEELSON_SEED", "1"))
    for number in range(first, first + rounds(1)):
        with Cluster(PEER, flags=QUICK, start=False) as etcd:
            prepare(etcd.nodes[0])
            with copy_of(server, etcd, AS_ROOT[0]) as ours, Client(etcd.nodes[0].endpoint) as client:
                client.login("root", ROOT_PASSWORD)
                client.call("UserAdd", name="late", password=PASSWORDS[0])
                client.call("Put", key=b"k")
                requests = History(client, random.Random(number), disputed=False)
                for _ in range(80):
                    requests.change_access()
                with migration_of(server, etcd, ours, "--cut-over", *AS_ROOT) as migration:
                    migration.wait_line("etcd can be stopped now")
                    wanted, found = (with_ranges_joined(access(cluster.nodes[0])) for cluster in (etcd, ours))
                    assert_same(wanted, found, f"seed {number}")
                    client.call("UserChangePassword", name="late", password=PASSWORDS[1])
                    with Client(ours.nodes[0].endpoint) as here:
                        wait_until(lambda: log_in(here, "late", PASSWORDS[1]), TIMEOUT_S, "the new password", 0.2)


@scenario
def a_migration_that_locks_itself_out_says_how_to_go_on(server: str) -> None:
    """Authentication is turned on after the snapshot; later root's password changes."""
    with Cluster(PEER, flags=QUICK, start=False) as etcd:
        start(etcd.nodes[0])
        with copy_of(server, etcd) as ours, Client(etcd.nodes[0].endpoint) as client:
            etcd.nodes[0].stop()
            prepare(etcd.nodes[0])
            status, said = Migration(server, etcd, ours, "--cut-over", AS_ROOT[1]).wait_end()
            assert status == 1 and "with a --user that etcd now accepts" in said, said
            with migration_of(server, etcd, ours, "--cut-over", *AS_ROOT) as migration:
                migration.wait_line("etcd can be stopped now")
                assert_same(access(etcd.nodes[0]), access(ours.nodes[0]))
                client.login("root", ROOT_PASSWORD)
                client.call("UserChangePassword", name="root", password="new")
                status, said = migration.wait_end()
                assert status == 1 and "--from-user" in said, (said, migration.lines)


def put_all(client: Client, keys: Sequence[bytes], lease: int = 0) -> None:
    for at in range(0, len(keys), 100):
        client.call("Txn", timeout_s=TIMEOUT_S, success=[put(key, b"v", lease) for key in keys[at:at + 100]])


def nested(ops: Sequence[Any]) -> list[Any]:
    return [rpc.RequestOp(request_txn=rpc.TxnRequest(success=ops[at:at + 50])) for at in range(0, len(ops), 50)]


@scenario
def revisions_with_many_changes_follow(server: str) -> None:
    with Cluster(PEER, flags=[*QUICK, "--max-txn-ops=5000"]) as etcd, Client(etcd.nodes[0].endpoint) as client:
        ending, staying = (client.call("LeaseGrant", TTL=3600).ID for _ in range(2))
        # Together these keys are larger than a request may be.
        scattered = [b"event/%04d" % i + b"." * 3000 for i in range(0, 1200, 2)]
        put_all(client, scattered, ending)
        put_all(client, [b"event/%04d" % i for i in range(1, 1200, 2)])
        put_all(client, [b"held/%04d" % i for i in range(200)], staying)
        with copy_of(server, etcd) as ours:
            client.call("LeaseRevoke", ID=ending, timeout_s=TIMEOUT_S)
            client.call("DeleteRange", key=b"held/", range_end=b"held0")
            client.call("Put", key=b"held", lease=staying)
            client.call("Txn", success=nested([put(b"n/%04d" % i) for i in range(1000)]))
            client.call("Txn", success=[delete(b"n/%04d" % i) for i in range(0, 600, 2)])
            client.call("Txn", success=[delete(b"n/0600", b"n/0800"), delete(b"n/0800", b"n/0800a"), delete(b"n/0801", b"n0"),
                                        put(b"n/0800b")])
            client.call("Txn", timeout_s=TIMEOUT_S, success=[put(b"w/%04d" % i) for i in range(4200)])
            # The last one is small in etcd's log, but its events are not.
            for key in (b"x", b"y", b"z"):
                client.call("Put", key=key, value=b"." * 800000)
            client.call("Txn", success=[rpc.RequestOp(request_put=rpc.PutRequest(key=key, ignore_value=True))
                                        for key in (b"x", b"y", b"z")])
            status, said = Migration(server, etcd, ours, "--cut-over").wait_end()
            assert status == 1 and "Raise the target's --max-txn-ops and --max-request-bytes" in said, said
            ours.nodes[0].stop()
            ours.nodes[0].flags.append("--max-request-bytes=4000000")
            ours.start()
            with migration_of(server, etcd, ours, "--cut-over") as migration:
                migration.wait_line("etcd can be stopped now")
                assert_same(data(etcd.nodes[0]), data(ours.nodes[0]))


@scenario
def a_lease_without_keys_ends_in_the_copy(server: str) -> None:
    """No event tells of that."""
    with Cluster(PEER, flags=QUICK) as etcd, Client(etcd.nodes[0].endpoint) as client:
        client.call("Put", key=b"k")
        ending, staying = (client.call("LeaseGrant", TTL=3600).ID for _ in range(2))
        with copy_of(server, etcd) as ours, Client(ours.nodes[0].endpoint) as here:
            assert set(leases(here)) == {ending, staying}
            client.call("LeaseRevoke", ID=ending)
            with migration_of(server, etcd, ours, "--cut-over") as migration:
                migration.wait_line("etcd can be stopped now")
                assert set(leases(here)) == {staying}


@scenario
def a_difference_in_an_old_key_is_named(server: str) -> None:
    """The last revisions are alike, so only the comparison of all keys finds it."""
    with Cluster(PEER, flags=QUICK) as etcd, Cluster(server, flags=QUICK) as ours:
        for cluster, key in (etcd, b"only there"), (ours, b"only here"):
            with Client(cluster.nodes[0].endpoint) as client:
                client.call("Put", key=key)
                put_all(client, [b"k%04d" % i for i in range(1100)])
        status, said = Migration(server, etcd, ours, "--cut-over").wait_end()
        assert status == 1 and 'first in the key "only here"' in said, said


@scenario
def a_migration_needs_room_for_a_snapshot(server: str) -> None:
    """Passwords are read from one."""
    with Cluster(PEER, flags=QUICK, start=False) as etcd:
        prepare(etcd.nodes[0])
        with copy_of(server, etcd, AS_ROOT[0]) as ours, mock.patch.dict(os.environ, TMPDIR=f"{ours.folder}/none"):
            status, said = Migration(server, etcd, ours, "--cut-over", *AS_ROOT).wait_end()
            assert status == 1 and f"cannot store a snapshot in {ours.folder}/none (TMPDIR)" in said, said
