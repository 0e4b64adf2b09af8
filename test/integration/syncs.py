"""A single member, or kvctl, meets a fatal signal, an error or a delay in a chosen sync (stall.c)."""
import concurrent.futures
import contextlib
import errno
import os
import resource
import signal
import subprocess
from collections.abc import Iterator

from harness.api import Client, RpcError
from harness.processes import READY_S, Cluster, Node, is_etcd, wait_until

from .damage import metric, said
from .members import try_call
from .repairs import wait_for_metric
from .scenario import Skip, scenario
from .stalls import stalled, start
from .users import FLAGS, refusal, users

SIGNAL_BASE = 128


@contextlib.contextmanager
def member_with_gate(server: str) -> Iterator[Node]:
    library = os.environ.get("KEELSON_STALL_LIBRARY")
    if is_etcd(server) or not library:
        raise Skip("needs kvstored and the library stall, which CMake builds")
    with Cluster(server, 1, FLAGS, start=False) as c:
        start(c, library)
        wait_for_metric(c.nodes[0], "kvstore_store_format", 2)  # it proposes nothing by itself from now on
        yield c.nodes[0]


def fail_syncs(node: Node, code: int, pattern: str) -> None:
    with open(node.environment["KEELSON_STALL"], "wb") as gate:
        gate.write(bytes([code]) + pattern.encode())


def crash(node: Node, number: int, pattern: str) -> None:
    """Returns when the signal has cut the member's connections."""
    resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
    fail_syncs(node, SIGNAL_BASE + number, pattern)
    with Client(node.endpoint) as client, contextlib.suppress(RpcError):
        client.call("Put", key=b"unsure", timeout_s=READY_S)
        client.call("Defragment", timeout_s=READY_S)  # makes it write its store
    assert os.path.getsize(node.environment["KEELSON_STALL"]) == 0, f"no sync of {pattern}"


@scenario
def only_a_fatal_signal_in_the_store_restarts_the_process(server: str) -> None:
    def ends_after_another_crash() -> bool:
        if node.health():
            crash(node, signal.SIGABRT, "*/data.mdb")
        return not node.is_running()

    with member_with_gate(server) as node:
        marker = f"{node.data_dir}/store/verify"
        try_call(node, "Put", key=b"k", value=b"v")
        crash(node, signal.SIGSEGV, "*/data.mdb")
        node.wait_ready()
        assert said(node, "fatal signal") == 1 and try_call(node, "Range", key=b"k").kvs[0].value == b"v"
        wait_until(ends_after_another_crash, READY_S, "the end of a process that keeps crashing")
        assert node.kill() == -signal.SIGABRT and os.path.exists(marker)
        node.start()
        node.wait_ready()
        assert try_call(node, "Range", key=b"k").kvs[0].value == b"v" and not os.path.exists(marker)
        crash(node, signal.SIGABRT, "*.wal")
        assert node.process.wait(READY_S) == -signal.SIGABRT and not os.path.exists(marker)


@scenario
def a_restore_that_cannot_write_its_log_can_be_repeated(server: str) -> None:
    with member_with_gate(server) as node:
        kvctl = os.path.join(os.path.dirname(server), "kvctl")
        file, new, log = (f"{node.folder}/{name}" for name in ("saved", "new", "log"))
        subprocess.run([kvctl, "--endpoints", node.endpoint, "snapshot", "save", file], check=True, capture_output=True)
        node.stop()
        os.mkdir(log)
        restore = [kvctl, "snapshot", "restore", file, "--data-dir", new, "--wal-dir", log]
        fail_syncs(node, errno.EIO, "*.wal")
        done = subprocess.run(restore, env=os.environ | node.environment, capture_output=True, text=True)
        assert done.returncode > 0 and os.listdir(log) == [] and not os.path.exists(new), done
        subprocess.run(restore, check=True, capture_output=True)
        assert os.listdir(log)


@scenario
def a_login_that_a_new_password_overtakes_is_checked_again(server: str) -> None:
    """Both passwords are right when they are first checked, while the change waits for the disk."""
    def wait_pending(n: int) -> None:
        wait_until(lambda: metric(node, "etcd_server_proposals_pending") == n, READY_S, f"{n} pending proposals")

    with (member_with_gate(server) as node, Client(node.endpoint) as root, Client(node.endpoint) as client,
          concurrent.futures.ThreadPoolExecutor() as pool):
        users(root)
        root.login("root", "r")
        with stalled(node):
            change = pool.submit(root.call, "UserChangePassword", name="ann", password="new", timeout_s=READY_S)
            wait_pending(1)
            outdated, valid = (pool.submit(client.call, "Authenticate", name=name, password=password, timeout_s=READY_S)
                               for name, password in (("ann", "a"), ("root", "r")))
            wait_pending(3)
        change.result()
        assert valid.result().token and "authentication failed" in refusal(outdated.result)
