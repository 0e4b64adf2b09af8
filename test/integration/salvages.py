"""A member that is alone repairs itself from its own files, or an operator runs kvctl salvage."""
import base64
import glob
import json
import os
import shutil
import socket
import subprocess

from harness.api import Client, RpcError
from harness.processes import Node

from . import damage
from .damage import flip, metric, said, segments, store_file, wait_said, zero
from .losses import ends
from .members import try_call
from .repairs import NEEDLE, REPAIRED, WAITING, cluster_with_needle, damage_while_running
from .scenario import scenario


def salvage(node: Node, to: str, *flags: str) -> "subprocess.CompletedProcess[str]":
    kvctl = os.path.join(os.path.dirname(node.binary), "kvctl")
    return subprocess.run([kvctl, "salvage", node.data_dir, "--data-dir", to, *flags], capture_output=True, text=True)


def start_from(node: Node, folder: str) -> None:
    shutil.rmtree(node.data_dir)
    os.rename(folder, node.data_dir)
    node.start()
    node.wait_ready()


def files(node: Node) -> dict[str, bytes]:
    return {path: damage.read(path) for path in glob.glob(f"{node.data_dir}/**", recursive=True) if os.path.isfile(path)}


def contents(node: Node) -> tuple[int, int, int, dict[bytes, bytes]]:
    node.wait_ready()
    reply = try_call(node, "Range", key=b"\0", range_end=b"\0")
    return reply.header.cluster_id, reply.header.member_id, reply.header.revision, {kv.key: kv.value for kv in reply.kvs}


def refusal(node: Node, revision: int = 0) -> str:
    with Client(node.endpoint) as client:
        try:
            client.call("Range", key=b"needle", revision=revision)
        except RpcError as error:
            return str(error)
    return ""


@scenario
def single_member_survives_what_it_does_not_need(server: str) -> None:
    with cluster_with_needle(server, 1) as c:
        node = c.nodes[0]
        before = contents(node)
        damage_while_running(node)
        wait_said(node, REPAIRED)
        assert contents(node) == before and metric(node, "kvstore_repairs_total") == 1
        node.stop()
        shutil.rmtree(f"{node.data_dir}/store")
        os.mkdir(f"{node.data_dir}/store.removed")  # of an earlier member; it must not cost this one its log
        with socket.create_server(("127.0.0.1", node.client_port)):  # a repair does not need the port for health probes
            node.start()
            ends(node, "in use")
        assert said(node, REPAIRED) == 2 and os.path.exists(store_file(node))
        node.start()
        assert contents(node) == before
        node.stop()
        flip(NEEDLE, *segments(node))
        os.makedirs(f"{node.data_dir}/store/salvage.part/data.mdb")  # a crash has left something in the way
        open(obstacle := f"{node.data_dir}/wal/repair.part", "wb").close()
        node.start()
        ends(node, "cannot replace the log")  # as after a crash between the new store and the new log
        os.unlink(obstacle)
        node.start()
        assert contents(node) == before and said(node, "repaired the log") == 1
        revision = try_call(node, "Put", key=b"needle", value=b"newer").header.revision
        try_call(node, "Put", key=b"other")
        before = contents(node)
        node.stop()
        flip(NEEDLE, store_file(node))
        node.start()
        assert contents(node) == before and said(node, "the history is compacted") == 1
        assert "compacted" in refusal(node, revision - 1) and not refusal(node, revision)


@scenario
def salvage_names_the_lost_key(server: str) -> None:
    with cluster_with_needle(server, 1) as c:
        node, new = c.nodes[0], f"{c.folder}/new"
        try_call(node, "Put", key=b"other", value=b"v")
        before = contents(node)
        assert "is in use" in salvage(node, new).stderr and not os.path.exists(new)
        node.stop()
        flip(NEEDLE, store_file(node), *segments(node))
        damaged = files(node)
        node.initial_cluster += ",gone=http://127.0.0.1:1"  # the file `members` knows better
        node.start()
        ends(node, f"kvctl salvage {node.data_dir} --data-dir NEW")
        assert all(damage.read(path) == damaged[path] for path in (store_file(node), *segments(node))) and not said(node, WAITING)
        damaged = files(node)
        assert salvage(node, new).stdout.splitlines() == [
            'lost key "needle", written at revision 2', "lost history of revisions 1 to 3",
            f"Wrote {new} with 1 keys at revision 1000000003. Authentication is off.", "Nothing else is lost."]
        assert "not an empty directory" in salvage(node, new).stderr and files(node) == damaged
        os.rename(f"{node.data_dir}/wal", log := f"{c.folder}/log")
        assert "unknown: The end of the log is lost" in salvage(node, new + "2").stdout
        assert json.loads(salvage(node, new + "3", "--from-wal-dir", log, "-w", "json").stdout) == {
            "complete": False, "exact": True, "auth_enabled": False, "revision": 1000000003, "keys": 1,
            "losses": [{"kind": "key", "key": base64.b64encode(b"needle").decode(), "mod_revision": 2},
                       {"kind": "history", "first": 1, "last": 3}]}
        start_from(node, new)
        assert contents(node) == (*before[:2], 1000000003, {b"other": b"v"})
        assert try_call(node, "Put", key=b"after").header.revision == 1000000004
        node.stop()
        zero(store_file(node))
        assert "has no intact key" in salvage(node, new).stderr and not os.path.exists(new)


@scenario
def salvage_takes_a_damaged_backup(server: str) -> None:
    with cluster_with_needle(server, 1) as c:
        node, backup, new = c.nodes[0], f"{c.folder}/backup", f"{c.folder}/new"
        kvctl = os.path.join(os.path.dirname(server), "kvctl")
        try_call(node, "Put", key=b"other", value=b"v")
        subprocess.run([kvctl, "--endpoints", node.endpoint, "snapshot", "save", backup], capture_output=True, check=True)
        node.stop()
        flip(NEEDLE, backup)
        damaged = damage.read(backup)
        refused = subprocess.run([kvctl, "snapshot", "restore", backup, "--data-dir", new], capture_output=True, text=True)
        assert refused.returncode != 0 and "kvctl salvage" in refused.stderr, refused.stderr
        report = subprocess.run([kvctl, "salvage", backup, "--data-dir", new], capture_output=True, text=True)
        assert 'lost key "needle"' in report.stdout and damage.read(backup) == damaged, report
        start_from(node, new)
        assert contents(node)[2:] == (1000000003, {b"other": b"v"})


@scenario
def salvage_keeps_authentication_on_and_removes_other_members(server: str) -> None:
    with cluster_with_needle(server, 2, 0, "--bcrypt-cost=4") as c:
        node, closed, opened = c.nodes[0], f"{c.folder}/closed", f"{c.folder}/opened"
        try_call(node, "UserAdd", name="root", password="secret")
        try_call(node, "UserGrantRole", user="root", role="root")
        try_call(node, "AuthEnable")
        for member in c.nodes:
            member.stop()
        flip(b"$04$", store_file(node), *segments(node))
        report = salvage(node, closed).stdout
        assert all(text in report for text in ('lost user "root"', "Authentication is on", "Other members", "More may be")), report
        assert salvage(node, opened, "--disable-auth").returncode == 0
        start_from(node, closed)
        assert "user name is empty" in refusal(node)
        node.stop()
        start_from(node, opened)
        assert contents(node)[3] == {b"needle": NEEDLE}
        assert [list(member.peerURLs) for member in try_call(node, "MemberList").members] == [[node.peer_url]]


@scenario
def salvage_doubts_the_keys_of_a_lease_revoked_after_a_lost_entry(server: str) -> None:
    """The lost entry took the key off the lease, so replaying the revocation deletes a key that the member had kept."""
    with cluster_with_needle(server, 1) as c:
        node, older = c.nodes[0], f"{c.folder}/older"
        try_call(node, "LeaseGrant", ID=7, TTL=600)
        try_call(node, "Put", key=b"leased", lease=7)
        node.stop()
        shutil.copy(store_file(node), older)
        node.start()
        node.wait_ready()
        try_call(node, "Put", key=b"leased", value=b"without-a-lease")
        try_call(node, "LeaseRevoke", ID=7)
        node.stop()
        shutil.copy(older, store_file(node))
        flip(b"without-a-lease", *segments(node))
        losses = json.loads(salvage(node, f"{c.folder}/new", "-w", "json").stdout)["losses"]
        assert {"kind": "uncertain", "key": base64.b64encode(b"leased").decode()} in losses, losses
