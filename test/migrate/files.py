"""An etcd's files become members of ours: nothing of its store is missing or changed."""
import contextlib
import glob
import json
import os
import subprocess

from harness.api import Client
from harness.processes import ETCD, Cluster
from integration.scenario import scenario, seed

from .served import QUICK
from .store import TIMEOUT_S, Seen, fill, kvctl, put, restore


@contextlib.contextmanager
def an_etcd(number, changes=400, flags=()):
    """With a past; and what is in it."""
    with Cluster(ETCD, flags=flags) as etcd:
        with Client(etcd.nodes[0].endpoint) as client:
            compacted = fill(client, changes, number, compact_at=(changes // 3, changes // 2))
        yield etcd, Seen(etcd.nodes[0], compacted)


@scenario
def a_stopped_etcd_moves_over(server):
    """From its data directory. One that was killed has its last changes in its log only."""
    number = seed()
    for stop, flags in ("stop", ()), ("kill", ["--backend-batch-interval=1h"]):
        with an_etcd(number, flags=flags) as (etcd, seen), Cluster(server, 3, start=False) as ours:
            node = etcd.nodes[0]
            said = kvctl(server, "snapshot", "restore", node.data_dir, "--data-dir", ours.nodes[0].data_dir, fails=True)
            assert "etcd is running on" in said, said
            getattr(node, stop)()
            database = json.loads(kvctl(server, "-w", "json", "snapshot", "status", node.data_dir))
            assert (database["revision"] < seen.revision) == (stop == "kill"), database
            restore(server, node.data_dir, ours)
            ours.start()
            seen.check_cluster(ours)
    return f"seed {number}, {len(seen.events)} events"


@scenario
def a_log_of_two_files_moves_over(server):
    """etcd begins a new file after 64 MB. The bulk is in a branch that is not taken, so the store stays small."""
    with Cluster(ETCD, flags=[*QUICK, "--backend-batch-interval=1h"]) as etcd, Cluster(server, start=False) as ours:
        node = etcd.nodes[0]
        with Client(node.endpoint) as client:
            for i in range(48):
                client.call("Txn", timeout_s=TIMEOUT_S, success=[put(b"%d" % i)], failure=[put(b"bulk", bytes(1_400_000))])
        seen = Seen(node, 0)
        node.kill()
        assert len(glob.glob(f"{node.data_dir}/member/wal/*.wal")) == 2
        restore(server, node.data_dir, ours)
        ours.start()
        seen.check_cluster(ours)


@scenario
def an_etcd_snapshot_moves_over(server):
    number = seed()
    with an_etcd(number) as (etcd, seen), Cluster(server, start=False) as ours:
        file = os.path.join(etcd.folder, "file")
        env = {"ETCDCTL_API": "3", "PATH": os.environ["PATH"]}
        etcdctl = ["etcdctl", "--endpoints", etcd.nodes[0].endpoint, "snapshot"]
        subprocess.run([*etcdctl, "save", file], env=env, check=True, capture_output=True)
        status = subprocess.run([*etcdctl, "status", file], env=env, check=True, capture_output=True, text=True)
        assert kvctl(server, "snapshot", "status", file) == status.stdout, status.stdout
        restore(server, file, ours)
        ours.start()
        seen.check_cluster(ours)
        with open(file, "r+b") as f:
            whole = f.read()
            f.seek(5000)
            f.write(b"damage")
        said = kvctl(server, "snapshot", "restore", file, "--data-dir", file + ".d", fails=True)
        assert "its checksum does not match" in said, said
        with open(file, "r+b") as f:
            f.write(whole.replace(b"key", b"kez"))  # also the name of the bucket
        said = kvctl(server, "snapshot", "restore", file, "--data-dir", file + ".d", "--skip-hash-check", fails=True)
        assert "its data is not in etcd's format" in said, said
    return f"seed {number}"


@scenario
def etcds_directory_is_not_served_empty(server):
    """kvstored in etcd's place says how its data is brought along."""
    with an_etcd(1) as (etcd, _):
        node = etcd.nodes[0]
        node.stop()
        started = subprocess.run([server, "--data-dir", node.data_dir], capture_output=True, text=True, timeout=60)
        assert started.returncode != 0 and "kvctl snapshot restore " + node.data_dir in started.stderr, started
