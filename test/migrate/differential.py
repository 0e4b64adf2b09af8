"""Random histories on a real etcd, with many refused requests. After kill -9 or SIGTERM, an import of its data directory must equal
what etcd itself serves when it is started again."""
import json
import os
import random
import subprocess
import urllib.request
from typing import Any

from harness.api import Client, RpcError, rpc
from harness.processes import READY_S, Cluster, Node, wait_until
from integration.scenario import rounds, scenario

from .served import PASSWORDS, PEER, QUICK, ROOT_PASSWORD, access, add_root, assert_same, attempt, data, log_in, start
from .store import TIMEOUT_S, delete, kvctl, put, restore

NOSPACE, CORRUPT = 1, 2
ACTIVATE, DEACTIVATE = 1, 2
USERS, ROLES = ("ann", "bob", "cy"), ("r1", "r2", "r3")
NO_PASSWORD = b"\x1a\x02\x08\x01"  # options of a UserAdd, which the Python stubs lack
# With these only requests make etcd commit its database, so the log has a long tail.
RARE_COMMITS = ["--backend-batch-interval=1h", "--backend-batch-limit=100000"]
ADVICE = "start etcd again, run `kvctl snapshot save FILE`, and restore from that file"


class History:
    """Random requests of random users. Those whose outcome the files may not determine are made only if `disputed`."""

    def __init__(self, client: Client, chance: random.Random, disputed: bool) -> None:
        self.client, self.chance, self.disputed = client, chance, disputed
        self.is_root = False
        self.refused = 0

    def call(self, method: str, **fields: Any) -> None:
        self.refused += attempt(self.client, method, **fields) is None

    def key(self) -> bytes:
        return self.chance.choice((b"a", b"b", b"c")) + self.chance.choice((b"", b"1", b"2", b"3"))

    def span(self) -> dict[str, bytes]:
        key, end = self.key(), self.chance.choice((b"", b"", self.key(), self.key(), b"\0"))
        is_empty = b"\0" < end <= key
        return {"key": key, "range_end": b"" if is_empty and not self.is_root and not self.disputed else end}

    def lease(self) -> int:
        return self.chance.choice((1, 2, 3, -4))

    def switch_user(self) -> None:
        name = self.chance.choice(("root", "root", *USERS, "nobody"))
        self.is_root = name == "root"
        any(log_in(self.client, name, password) for password in ((ROOT_PASSWORD,) if self.is_root else PASSWORDS[:2]))

    def put_fields(self, plain: bool = False) -> dict[str, Any]:
        fields: dict[str, Any] = {"key": self.key(), "value": b"%d" % self.chance.randrange(1000)}
        if not plain:
            fields |= {"lease": self.chance.choice((0, 0, self.lease())), "prev_kv": self.chance.random() < 0.3}
        return fields

    def operation(self, depth: int) -> Any:
        what = self.chance.random()
        if what < 0.2:
            return rpc.RequestOp(request_range=rpc.RangeRequest(**self.span(), revision=self.chance.choice((0, 0, 2, 10**6))))
        if what < 0.4:
            return rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(**self.span(), prev_kv=self.chance.random() < 0.3))
        if what < 0.55 and self.disputed and depth < 2:
            return rpc.RequestOp(request_txn=rpc.TxnRequest(**self.txn_fields(depth + 1)))
        return rpc.RequestOp(request_put=rpc.PutRequest(**self.put_fields(plain=not self.is_root and not self.disputed)))

    def txn_fields(self, depth: int = 0) -> dict[str, Any]:
        compares = [rpc.Compare(key=self.key(), target=rpc.Compare.VERSION, result=self.chance.randrange(4), version=1)
                    for _ in range(self.chance.randrange(2))]
        return {"compare": compares, "success": [self.operation(depth) for _ in range(self.chance.randrange(1, 4))],
                "failure": [self.operation(depth) for _ in range(self.chance.randrange(2))]}

    def permission(self) -> dict[str, bytes]:
        key = self.chance.choice((b"a", b"a", b"b", b"c1"))
        return {"key": key, "range_end": self.chance.choice((b"", key + b"2", b"d", b"\0", *([b"a"] if self.disputed else [])))}

    def change_access(self) -> None:
        user, role = self.chance.choice(USERS), self.chance.choice(ROLES)
        password = self.chance.choice((*PASSWORDS[:2], *PASSWORDS))
        what = self.chance.randrange(16)
        if what == 0:
            request = rpc.AuthUserAddRequest(name=user)
            request.MergeFromString(NO_PASSWORD)
            try:
                self.client.call_message("UserAdd", request, TIMEOUT_S)
            except RpcError:
                self.refused += 1
        elif what < 5:
            self.call("RoleGrantPermission", name=role, perm={**self.permission(), "permType": self.chance.randrange(3)})
        else:
            method, fields = (
                ("UserAdd", {"name": user, "password": password}), ("UserAdd", {"name": user, "password": password}),
                ("UserChangePassword", {"name": user, "password": password}), ("UserDelete", {"name": user}),
                ("UserGrantRole", {"user": user, "role": role}), ("UserGrantRole", {"user": user, "role": role}),
                ("UserRevokeRole", {"name": user, "role": role}), ("RoleAdd", {"name": role}), ("RoleAdd", {"name": role}),
                ("RoleDelete", {"role": role}),
                ("RoleRevokePermission", {"role": role, **{name: text.decode() for name, text in self.permission().items()}}),
            )[what - 5]
            self.call(method, **fields)

    def change_alarm(self) -> None:
        self.call("Alarm", action=self.chance.choice((ACTIVATE, DEACTIVATE, DEACTIVATE)), memberID=self.chance.choice((1, 1, 1, 2)),
                  alarm=self.chance.choice((NOSPACE, NOSPACE, NOSPACE, CORRUPT)))

    def compact(self) -> None:
        now = self.client.call("Status", timeout_s=TIMEOUT_S).header.revision
        self.call("Compact", revision=self.chance.choice((0, now, now + 3, max(now - 10, 0))))

    def step(self) -> None:
        steps = (
            (25, lambda: self.call("Put", **self.put_fields())),
            (2, lambda: self.call("Put", key=self.key(), ignore_value=True, ignore_lease=self.chance.random() < 0.5)),
            (10, lambda: self.call("DeleteRange", **self.span(), prev_kv=self.chance.random() < 0.3)),
            (20, lambda: self.call("Txn", **self.txn_fields())),
            (6, lambda: self.call("LeaseGrant", ID=self.lease(), TTL=self.chance.choice((5000, 6000, 7000, 10**12)))),
            (3, lambda: self.call("LeaseRevoke", ID=self.lease())),
            (15, self.switch_user),
            (12, self.change_access),
            (2, lambda: self.call(self.chance.choice(("UserList", "RoleList")))),
            (4, self.change_alarm),
            (1, self.compact),
            (0.7, lambda: self.call(self.chance.choice(("AuthEnable", "AuthEnable", "AuthDisable")))),
        )
        self.chance.choices([step for _, step in steps], [weight for weight, _ in steps])[0]()


def prepare(node: Node) -> None:
    """Users with some permissions, authentication on, and the cluster's version in the database."""
    def has_version() -> bool:
        with urllib.request.urlopen(node.client_url + "/version", timeout=TIMEOUT_S) as reply:
            return bool(json.load(reply)["etcdcluster"] != "not_decided")

    start(node)
    wait_until(has_version, READY_S, "the cluster's version")
    with Client(node.endpoint) as client:
        add_root(client)
        for user, role, key in zip(USERS, ROLES, (b"a", b"b", b"c")):
            client.call("UserAdd", name=user, password=PASSWORDS[0])
            client.call("RoleAdd", name=role)
            client.call("RoleGrantPermission", name=role, perm={"key": key, "range_end": key + b"3", "permType": 2})
            client.call("UserGrantRole", user=user, role=role)
        client.call("AuthEnable")


def start_readable(node: Node) -> None:
    start(node)
    with Client(node.endpoint) as client:
        log_in(client, "root", ROOT_PASSWORD)
        for alarm in client.call("Alarm").alarms:
            client.call("Alarm", action=DEACTIVATE, memberID=alarm.memberID, alarm=alarm.alarm)


def import_and_compare(server: str, etcd: Node, context: str) -> bool:
    """Starts the stopped etcd again. False: the import was refused, and its advice was followed."""
    with Cluster(server, flags=QUICK, start=False) as ours:
        try:
            restore(server, etcd.data_dir, ours)
            imported = True
        except AssertionError as e:
            assert ADVICE in str(e), f"{context}: {e}"
            imported = False
        start_readable(etcd)
        if not imported:
            file = os.path.join(ours.folder, "snapshot")
            kvctl(server, "--endpoints", etcd.endpoint, "--user", f"root:{ROOT_PASSWORD}", "snapshot", "save", file)
            restore(server, file, ours)
        ours.start()
        assert_same(data(etcd) | access(etcd), data(ours.nodes[0]) | access(ours.nodes[0]), context)
    return imported


@scenario
def an_import_equals_the_restarted_etcd(server: str) -> str:
    """Round N has the seed KEELSON_SEED + N, and stops the same etcd five times."""
    first = int(os.environ.get("KEELSON_SEED", "1"))
    imports = advised = refused = 0
    for number in range(first, first + rounds(2)):
        chance = random.Random(number)
        flags = RARE_COMMITS if number % 3 else ["--backend-batch-interval=1h", "--backend-batch-limit=23", "--snapshot-count=40"]
        with Cluster(PEER, flags=QUICK + flags, start=False) as cluster:
            etcd = cluster.nodes[0]
            prepare(etcd)
            for life in range(5):
                with Client(etcd.endpoint) as client:
                    requests = History(client, chance, disputed=life == 4)
                    requests.switch_user()
                    for _ in range(chance.randrange(20, 200)):
                        requests.step()
                etcd.stop() if chance.random() < 0.2 else etcd.kill()
                imported = import_and_compare(server, etcd, f"seed {number}, life {life}")
                assert imported or requests.disputed, f"seed {number}, life {life}: the import is refused"
                imports, advised, refused = imports + 1, advised + (not imported), refused + requests.refused
    return f"{imports} imports, {advised} of them from a snapshot as advised; etcd refused {refused} requests"


@scenario
def what_ends_the_log_is_judged_as_by_etcd(server: str) -> None:
    """Cases that random histories meet too seldom."""
    def as_ann(client: Client, method: str, **fields: Any) -> None:
        assert log_in(client, "ann", PASSWORDS[0])
        attempt(client, method, **fields)

    def refusals(client: Client) -> None:
        client.call("Compact", revision=0)
        client.call("Put", key=b"secret", value=b"right")
        assert attempt(client, "LeaseGrant", TTL=10**12) is None
        as_ann(client, "Put", key=b"secret", value=b"no permission")
        as_ann(client, "Txn", success=[put(b"a"), rpc.RequestOp(request_range=rpc.RangeRequest(key=b"secret"))])
        as_ann(client, "Alarm", action=ACTIVATE, memberID=1, alarm=NOSPACE)
        as_ann(client, "Put", key=b"a1", value=b"no space")
        as_ann(client, "DeleteRange", key=b"a", range_end=b"c")

    def access_changes(client: Client) -> None:
        client.call("UserChangePassword", name="bob", password=PASSWORDS[1])
        for kind in (2, 0):
            client.call("RoleGrantPermission", name="r1", perm={"key": b"a", "range_end": b"z", "permType": kind})
        as_ann(client, "Put", key=b"secret", value=b"allowed by the first of two")
        as_ann(client, "UserAdd", name="eve", password=PASSWORDS[0])

    def lists(client: Client) -> None:
        client.call("UserList")
        client.call("RoleGet", role="r1")

    def disputed(client: Client) -> None:
        as_ann(client, "Txn", success=[rpc.RequestOp(request_txn=rpc.TxnRequest(success=[delete(b"z"), put(b"z1")]))])

    with Cluster(PEER, flags=QUICK + RARE_COMMITS, start=False) as cluster:
        etcd = cluster.nodes[0]
        prepare(etcd)
        for case in (refusals, access_changes, lists, disputed):
            with Client(etcd.endpoint) as client:
                client.login("root", ROOT_PASSWORD)
                case(client)
            etcd.stop() if case is lists else etcd.kill()
            if case is access_changes:
                assert_members_are_made_alike(server, etcd)
            assert import_and_compare(server, etcd, case.__name__) == (case is not disputed), case.__name__


def assert_members_are_made_alike(server: str, etcd: Node) -> None:
    """Also if the import has to hash a password."""
    with Cluster(server, 2, start=False) as ours:
        restore(server, etcd.data_dir, ours)
        files = [os.path.join(node.data_dir, "store", "data.mdb") for node in ours.nodes]
        hashes = [set(subprocess.check_output(["grep", "-aoE", r"\$2[ab]\$[0-9]{2}\$.{53}", file]).split()) for file in files]
        assert hashes[0] == hashes[1], hashes
