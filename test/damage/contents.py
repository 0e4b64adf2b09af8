"""What is written to the store before the damage and after it, with a model of the keys."""
import base64
import json
import random
from collections.abc import Iterator
from typing import Any

from etcd3.etcdrpc import auth_pb2

from harness.api import Client, rpc
from harness.processes import Node

from .member import fetch

KEYS = [b"/k/%02d/%05d" % (i % 20, i * 7) for i in range(2000)]
LONG_KEYS = [b"/long/" + b"x" * 500 + b"%02d" % i for i in range(12)]  # they differ after the 480 bytes that the index holds
LARGE_KEYS = [b"/large/%02d" % i for i in range(12)]
LEASES = {100 + n: [b"/leased/%d/%02d" % (n, i) for i in range(15)] for n in range(4)}
ALL_KEYS = [*KEYS, *LONG_KEYS, *LARGE_KEYS, *(key for keys in LEASES.values() for key in keys)]
USERS = ("alice", "bob", "carol")

Version = tuple[bytes, bytes, int, int, int, int]  # key, value, create revision, mod revision, version, lease


def version_of(kv: Any) -> Version:
    return kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease


class Contents:
    """The same in every run."""

    def __init__(self) -> None:
        self.rng = random.Random(0)
        self.revision = 1
        self.compacted = 0
        self.current: dict[bytes, Version] = {}

    def put(self, client: Client, keys: list[bytes], size: int, lease: int = 0) -> None:
        for at in range(0, len(keys), 100):
            puts = [rpc.PutRequest(key=key, value=self.rng.randbytes(self.rng.randrange(size // 2, size)), lease=lease)
                    for key in keys[at:at + 100]]
            self.revision = client.call("Txn", success=[rpc.RequestOp(request_put=put) for put in puts]).header.revision
            for put in puts:
                _, _, created, _, version, _ = self.current.get(put.key, (b"", b"", self.revision, 0, 0, 0))
                self.current[put.key] = put.key, put.value, created, self.revision, version + 1, lease

    def delete(self, client: Client, key: bytes, end: bytes) -> None:
        self.revision = client.call("DeleteRange", key=key, range_end=end).header.revision
        self.current = {k: version for k, version in self.current.items() if not key <= k < end}

    def first(self, client: Client, node: Node) -> None:
        self.put(client, KEYS, 60)
        self.put(client, LONG_KEYS, 60)
        self.put(client, LARGE_KEYS, 120000)  # fills the log's first segment; compaction frees these pages
        for lease, keys in LEASES.items():
            client.call("LeaseGrant", ID=lease, TTL=100000 + lease)
            self.put(client, keys, 20, lease)
        for user in USERS:
            client.call("RoleAdd", name=f"{user}-role")
            client.call("RoleGrantPermission", name=f"{user}-role",
                        perm=auth_pb2.Permission(permType=2, key=f"/{user}/".encode(), range_end=f"/{user}0".encode()))
            client.call("UserAdd", name=user, password="secret")
            client.call("UserGrantRole", user=user, role=f"{user}-role")
        limit = {"prefix": base64.b64encode(b"/k/").decode(), "max_keys": 9000}
        fetch(node, "/v3/limits", json.dumps({"set": True, "limit": limit}))

    def second(self, client: Client, _: Node) -> None:
        self.put(client, KEYS[::3], 60)
        self.put(client, LARGE_KEYS, 10000)
        self.delete(client, b"/k/03/", b"/k/04/")
        self.put(client, KEYS[::40], 60)
        self.compacted = self.revision
        client.call("Compact", revision=self.compacted, physical=True)

    def third(self, client: Client, _: Node) -> None:
        self.put(client, KEYS[::5] + LONG_KEYS[::2], 60)
        self.delete(client, b"/k/10/", b"/k/11/")
        self.delete(client, LONG_KEYS[3], LONG_KEYS[5])
        self.put(client, LARGE_KEYS[:3], 10000)

    def fourth(self, client: Client, _: Node) -> None:
        for _round in range(3):
            self.put(client, KEYS[::70], 60)

    def further_writes(self) -> Iterator[tuple[str, Any]]:
        """Methods and requests that change pages all over the file. Repeating one has no effect."""
        puts = [rpc.RequestOp(request_put=rpc.PutRequest(key=key, value=b"later" * size, prev_kv=True))
                for keys, size in ((KEYS[::21], 4), (LONG_KEYS[:4], 4), (LARGE_KEYS[::4], 2000), ([b"/new"], 1)) for key in keys]
        delete = rpc.DeleteRangeRequest(key=LARGE_KEYS[1], range_end=LARGE_KEYS[3], prev_kv=True)
        once = rpc.Compare(key=b"/new", target=rpc.Compare.VERSION, version=0)
        yield "Txn", rpc.TxnRequest(compare=[once], success=[*puts, rpc.RequestOp(request_delete_range=delete)])
        yield "LeaseRevoke", rpc.LeaseRevokeRequest(ID=min(LEASES))
        yield "Compact", rpc.CompactionRequest(revision=self.compacted + 2, physical=True)
