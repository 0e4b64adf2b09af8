"""Everything that a store serves, users included, in a form that can be compared."""
import contextlib
import itertools
import os
from typing import Any

from etcd3.etcdrpc import kv_pb2

from harness.api import Client, RpcError
from harness.processes import ETCD, READY_S, Node, wait_until

from .store import TIMEOUT_S, contents, history, leases

PEER = os.environ.get("KEELSON_ETCD", ETCD)
# For a single member: it starts sooner, and hashes faster.
QUICK = ["--heartbeat-interval=10", "--election-timeout=100", "--bcrypt-cost=4"]
ROOT_PASSWORD = "root's"
PASSWORDS = ("one", "two", "")


def attempt(client: Client, method: str, **fields: Any) -> Any:
    """The response, or None if the store refuses."""
    try:
        return client.call(method, timeout_s=TIMEOUT_S, **fields)
    except RpcError as e:
        assert e.code not in ("UNAVAILABLE", "DEADLINE_EXCEEDED"), e
        return None


def log_in(client: Client, name: str, password: str) -> bool:
    """If that fails, further calls are nobody's."""
    client.metadata = None
    reply = attempt(client, "Authenticate", name=name, password=password)
    if reply is not None:
        client.metadata = (("token", reply.token),)
    return reply is not None


def add_root(client: Client) -> None:
    client.call("UserAdd", name="root", password=ROOT_PASSWORD)
    client.call("UserGrantRole", user="root", role="root")


def start(node: Node) -> None:
    """Returns once its log is applied. /health does not tell that while an alarm is set."""
    def applied() -> bool:
        assert node.is_running(), node.log_tail()
        with Client(node.endpoint) as client, contextlib.suppress(RpcError):
            with contextlib.suppress(RpcError):
                client.login("root", ROOT_PASSWORD)
            client.call("UserList", timeout_s=2)
            return True
        return False

    node.start()
    wait_until(applied, READY_S, f"the start of {node.name}")


def compacted(client: Client, revision: int) -> int:
    """The first revision that can be read."""
    low, high = 1, revision
    while low < high:
        middle = (low + high) // 2
        low, high = (low, middle) if attempt(client, "Range", key=b"-", revision=middle) else (middle + 1, high)
    return low


def access(node: Node) -> dict[str, Any]:
    """Users and roles, and which of PASSWORDS each user has. Authentication is on meanwhile."""
    with Client(node.endpoint) as client, Client(node.endpoint) as other:
        enabled = log_in(client, "root", ROOT_PASSWORD)
        if not enabled:
            client.call("AuthEnable")
            client.login("root", ROOT_PASSWORD)
        users = {name: (list(client.call("UserGet", name=name).roles),
                        [password for password in PASSWORDS if name != "root" and log_in(other, name, password)])
                 for name in client.call("UserList").users}
        roles = {name: sorted((p.key, p.range_end, p.permType) for p in client.call("RoleGet", role=name).perm)
                 for name in client.call("RoleList").roles}
        if not enabled:
            client.call("AuthDisable")
    return {"enabled": enabled, "users": users, "roles": roles}


def events(client: Client, start: int) -> list[bytes]:
    """If a revision changes a key twice, etcd's second prev_kv is from the revision before, and ours from the first change. Our
    watches differ in that whether or not the data was imported."""
    seen, found = set(), []
    for event in map(kv_pb2.Event.FromString, history(client, start)):
        if (event.kv.key, event.kv.mod_revision) in seen:
            event.ClearField("prev_kv")
        seen.add((event.kv.key, event.kv.mod_revision))
        found.append(event.SerializeToString())
    return found


def data(node: Node) -> dict[str, Any]:
    with Client(node.endpoint) as client:
        log_in(client, "root", ROOT_PASSWORD)
        keys, revision = contents(client)
        first = compacted(client, revision)
        return {"revision": revision, "compacted": first, "keys": keys, "leases": leases(client),
                "oldest keys": contents(client, first)[0], "history": events(client, first + 1) if first < revision else []}


def assert_same(wanted: dict[str, Any], found: dict[str, Any], context: str = "") -> None:
    for name, value in wanted.items():
        ours = found[name]
        if isinstance(value, list):
            value, ours = next(((a, b) for a, b in itertools.zip_longest(value, ours) if a != b), (None, None))
        assert ours == value, f"{context}: {name}: etcd has {value!r:.2000}, we have {ours!r:.2000}"
