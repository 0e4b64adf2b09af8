"""The members of a stopped etcd cluster differ: some were behind, and a deposed leader has entries that never counted."""
import contextlib
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness.api import Client, RpcError
from harness.load import leader_of
from harness.processes import Cluster, Node
from integration.scenario import scenario

from .served import PEER, QUICK, assert_same, data
from .store import TIMEOUT_S, kvctl


def restored(server: str, *sources: Node) -> tuple[dict[str, object], str, str]:
    """What the new member serves, and kvctl's output and warnings."""
    with Cluster(server, flags=QUICK, start=False) as ours:
        node = ours.nodes[0]
        done = subprocess.run([os.path.join(os.path.dirname(server), "kvctl"), "snapshot", "restore",
                               *(source.data_dir for source in sources), "--data-dir", node.data_dir, "--name", node.name,
                               "--initial-cluster", node.initial_cluster, "--initial-cluster-token", node.token,
                               "--initial-advertise-peer-urls", node.peer_url], capture_output=True, text=True, timeout=TIMEOUT_S)
        assert done.returncode == 0, done.stderr
        ours.start()
        return data(node), done.stdout, done.stderr


def put_without_majority(leader: Node, others: list[Node]) -> None:
    with Client(leader.endpoint) as client, ThreadPoolExecutor(20) as pool:
        def lost(number: int) -> None:
            with contextlib.suppress(RpcError):
                client.call("Put", key=b"lost/%d" % number, timeout_s=0.5)

        client.call("Put", key=b"everywhere")
        for node in others:
            node.kill()
        list(pool.map(lost, range(20)))


@scenario
def the_newest_member_is_imported(server: str) -> None:
    with Cluster(PEER, 3) as etcd, Cluster(PEER, flags=QUICK) as stranger:
        old = leader_of(etcd.nodes)
        others = [node for node in etcd.nodes if node is not old]
        put_without_majority(old, others)
        old.kill()
        for node in others:
            node.start()
        for node in others:
            node.wait_ready()
        with Client(others[0].endpoint) as client:
            client.call("Put", key=b"acknowledged", timeout_s=TIMEOUT_S)

        # The copy keeps the longest log, of an earlier term. The original catches up: its files then hold replaced entries.
        behind = Node(PEER, "behind", etcd.folder, 0, 0)
        subprocess.run(["cp", "-a", old.data_dir, behind.data_dir], check=True)
        old.start()
        old.wait_ready()
        with Client(old.endpoint) as client:
            client.call("Put", key=b"last", timeout_s=TIMEOUT_S)
        wanted = data(others[0])
        assert data(old) == wanted
        for node in others:
            node.kill()
        old.stop()

        for sources in ((behind, others[0]), (others[0], behind)):
            found, said, warned = restored(server, *sources)
            assert_same(wanted, found)
            assert f"Restored from {others[0].data_dir}," in said and not warned, (said, warned)
        found, _, warned = restored(server, old, old)
        assert_same(wanted, found, "the old leader")
        assert "only 1 of this etcd cluster's 3 voting members" in warned, warned

        stranger.nodes[0].stop()
        assert restored(server, stranger.nodes[0])[1:] == ("", "")
        for other, reason in (stranger.nodes[0].data_dir, "different clusters"), (old.log_path, "not an etcd data directory"):
            said = kvctl(server, "snapshot", "restore", old.data_dir, other, "--data-dir", etcd.folder + "/new", fails=True)
            assert reason in said, said
