"""The way back: an operator's script for etcd's backups works on kvstored, and an etcd is made of them."""
import os
import subprocess

from harness.api import Client, rpc
from harness.processes import Cluster
from integration.scenario import scenario, seed

from .served import PEER, QUICK, start
from .store import TIMEOUT_S, Seen, fill, kvctl, restore


def etcdctl(*args):
    env = {"ETCDCTL_API": "3", "PATH": os.environ["PATH"]}
    program, etcdutl = (os.path.join(os.path.dirname(PEER), name) for name in ("etcdctl", "etcdutl"))
    if args[0] == "snapshot" and os.path.exists(etcdutl):  # etcdctl 3.6 only works with servers
        program = etcdutl
    done = subprocess.run([program, *args], env=env, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert done.returncode == 0, f"{args}: {done.stderr}"
    return done.stdout


def save(node, file):
    etcdctl("--endpoints", node.endpoint, "snapshot", "save", file)


def restore_etcd(file, cluster):
    for node in cluster.nodes:
        etcdctl("snapshot", "restore", file, "--data-dir", node.data_dir, "--name", node.name, "--initial-cluster",
                node.initial_cluster, "--initial-cluster-token", node.token, "--initial-advertise-peer-urls",
                node.peer_url)


def add_users(client):
    client.call("RoleAdd", name="reader")
    for key, end in (b"key/", b"key0"), (b"a", b""):
        client.call("RoleGrantPermission", name="reader", perm={"permType": 0, "key": key, "range_end": end})
    client.call("RoleAdd", name="root")
    for name, role in ("root", "root"), ("joe", "reader"):
        client.call("UserAdd", name=name, password=name + "'s")
        client.call("UserGrantRole", user=name, role=role)


def users(client):
    """What etcd and kvstored say alike: of the role root they do not."""
    role = client.call("RoleGet", role="reader")
    return {name: client.call("UserGet", name=name).roles[:] for name in client.call("UserList").users}, str(role.perm)


@scenario
def a_backup_becomes_an_etcd(server):
    """Keys with all their past, leases, users and passwords; and an import of the same file."""
    number = seed()
    with Cluster(server, 3) as ours, Cluster(PEER, 3, start=False) as etcd, Cluster(server, start=False) as again:
        file = os.path.join(ours.folder, "file")
        with Client(ours.nodes[0].endpoint) as client:
            add_users(client)
            compacted = fill(client, 400, number, compact_at=(100, 250))
            known = users(client)
        seen = Seen(ours.nodes[0], compacted)
        save(ours.nodes[1], file)
        said, expected = kvctl(server, "snapshot", "status", file).split(", "), etcdctl("snapshot", "status", file).split(", ")
        compared = 4 if len(expected) == 4 else 2  # etcdutl 3.6 adds a version, and counts live keys instead of records
        assert said[:compared] == expected[:compared], (said, expected)
        restore_etcd(file, etcd)
        etcd.start()
        seen.check_cluster(etcd)
        with Client(etcd.nodes[0].endpoint) as client:
            assert users(client) == known, (users(client), known)
            client.call("AuthEnable")
            client.login("joe", "joe's")
            client.call("Range", key=b"key/", range_end=b"key0")
        restore(server, file, again)
        again.start()
        seen.check_cluster(again)
        with Client(again.nodes[0].endpoint) as client:
            assert users(client) == known, (users(client), known)
    return f"seed {number}, {len(seen.events)} events"


@scenario
def a_backup_script_for_etcd_works_with_us_in_its_place(server):
    """etcd's tools save and restore, and the members that are started on that are ours again."""
    number = seed()
    with Cluster(server, 3) as ours, Cluster(server, 3, start=False) as again:
        file = os.path.join(ours.folder, "file")
        with Client(ours.nodes[0].endpoint) as client:
            compacted = fill(client, 300, number, compact_at=(100,))
        seen = Seen(ours.nodes[0], compacted)
        save(ours.nodes[0], file)
        restore_etcd(file, again)
        for node in again.nodes:  # as in etcd's manual: the directory knows the others
            node.initial_cluster = "nobody=http://127.0.0.1:1"
        again.start()
        seen.check_cluster(again)
        for node in again.nodes:  # not to be taken over a second time
            assert sorted(os.listdir(node.data_dir)) == ["lock", "member.restored", "store", "wal"], os.listdir(node.data_dir)
        again.nodes[0].stop()
        again.nodes[0].start()
        again.nodes[0].wait_ready()
    return f"seed {number}"


@scenario
def what_came_from_an_etcd_has_its_hash_there(server):
    number = seed()
    hashes = []
    with Cluster(PEER) as first, Cluster(server, start=False) as ours, Cluster(PEER, start=False) as last:
        file = os.path.join(ours.folder, "file")
        with Client(first.nodes[0].endpoint) as client:
            fill(client, 400, number, compact_at=(200,))
        save(first.nodes[0], file)
        restore(server, file, ours)
        ours.start()
        os.unlink(file)
        kvctl(server, "--endpoints", ours.nodes[0].endpoint, "snapshot", "save", "--format", "etcd", file)
        restore_etcd(file, last)
        last.start()
        for cluster in first, last:
            with Client(cluster.nodes[0].endpoint) as client:
                reply = client.call("HashKV")
                hashes.append((reply.header.revision, reply.compact_revision, reply.hash))
    assert hashes[0] == hashes[1], hashes
    return f"seed {number}"


@scenario
def an_alarm_is_in_the_backup(server):
    with Cluster(server) as ours, Cluster(PEER, flags=QUICK, start=False) as etcd:
        file = os.path.join(ours.folder, "file")
        with Client(ours.nodes[0].endpoint) as client:
            client.call("Alarm", action=rpc.AlarmRequest.ACTIVATE, memberID=7, alarm=rpc.NOSPACE)
        save(ours.nodes[0], file)
        restore_etcd(file, etcd)
        start(etcd.nodes[0])
        with Client(etcd.nodes[0].endpoint) as client:
            assert [(a.memberID, a.alarm) for a in client.call("Alarm").alarms] == [(7, rpc.NOSPACE)]
