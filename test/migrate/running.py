"""An etcd at work moves over: its clients write all the time, and find everything in the same place."""
import os
import random
import subprocess
import threading
import time

from harness.api import Client, RpcError
from harness.load import Load, check_history, leader_of, read_history
from harness.processes import ETCD, Cluster, wait_until
from integration.scenario import SLOW, scenario, seed

from .store import TIMEOUT_S, contents, kvctl, put, restore

KEYS = int(os.environ.get("KEELSON_KEYS", "5000"))
LEASE_TTL_S = 20


def preload(client, n):
    """`n` keys, some of them with a past."""
    for begin in range(0, n, 125):
        client.call("Txn", timeout_s=TIMEOUT_S,
                    success=[put(b"old/%08d" % i, b"%d" % i * 10) for i in range(begin, begin + 125)])
    client.call("DeleteRange", key=b"old/00000100", range_end=b"old/00000300")
    client.call("Compact", revision=client.call("Put", key=b"old/00000000").header.revision)


class Renewals:
    """A program that holds a lease, wherever its store is."""

    def __init__(self, endpoint):
        self.endpoint = endpoint
        with Client(endpoint) as client:
            self.lease = client.call("LeaseGrant", TTL=LEASE_TTL_S).ID
            client.call("Put", key=b"held", value=b"x", lease=self.lease)
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._renew, daemon=True)
        self._thread.start()

    def _renew(self):
        while not self._stop.wait(1):
            with Client(self.endpoint) as client:
                stream = client.keepalive()
                stream.keep_alive(self.lease)
                try:
                    stream.receive(5)
                except (RpcError, TimeoutError):
                    continue
                finally:
                    stream.close()

    def stop(self):
        self._stop.set()
        self._thread.join()


class Migration:
    """kvctl migrate at work; its lines as they come."""

    def __init__(self, server, etcd, ours, *flags):
        argv = [os.path.join(os.path.dirname(server), "kvctl"), "--endpoints", ",".join(ours.endpoints), "migrate",
                "--from", ",".join(etcd.endpoints), *flags]
        self.process = subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.lines = []
        self._thread = threading.Thread(target=lambda: self.lines.extend(iter(self.process.stdout.readline, "")))
        self._thread.start()

    def wait_line(self, text):
        def said():
            assert self.process.poll() is None or any(text in line for line in self.lines), self.process.stderr.read()
            return any(text in line for line in self.lines)
        wait_until(said, 10 * TIMEOUT_S, f"kvctl's {text!r}")

    def wait_end(self):
        status = self.process.wait(TIMEOUT_S)
        self._thread.join()
        return status, self.process.stderr.read()


def take_over(etcd, ours):
    """Each member of ours answers where one of etcd's did."""
    for old, new in zip(etcd.nodes, ours.nodes):
        new.stop()
        new.client_port = old.client_port
    ours.start()


@scenario
def an_etcd_moves_over_under_load(server):
    with Cluster(ETCD, 3) as etcd, Cluster(server, 3, start=False) as ours:
        with Client(leader_of(etcd.nodes).endpoint) as client:
            preload(client, KEYS)
        held = Renewals(etcd.nodes[0].endpoint)
        # Slower than a copy can follow: both clusters share this machine.
        with Load(etcd.endpoints, n=8, pause_s=0.05) as load:
            load.wait_acks(100)
            file = os.path.join(etcd.folder, "file")
            kvctl(server, "--endpoints", etcd.nodes[0].endpoint, "snapshot", "save", file)
            restore(server, file, ours)
            ours.start()
            load.wait_acks(100)
            begin = time.monotonic()
            migration = Migration(server, etcd, ours, "--cut-over")
            migration.wait_line("etcd can be stopped now")
            took_s = time.monotonic() - begin
            for node in etcd.nodes:
                node.stop()
            status = migration.wait_end()
            assert status == (0, ""), (status, migration.lines)
            before = load.count()
            take_over(etcd, ours)
            load.wait_acks(200, 30 * SLOW)
        assert not load.wrong, load.wrong[:3]
        held.stop()
        events = read_history(ours.nodes[0].endpoint, start=min(ack.revision for ack in load.acks))
        check_history(events, load.acks)
        with Client(ours.nodes[1].endpoint) as client:
            assert client.call("Range", key=b"old/", range_end=b"old0", count_only=True).count == KEYS - 200
            assert client.call("LeaseTimeToLive", ID=held.lease).grantedTTL == LEASE_TTL_S
            assert client.call("Range", key=b"held").count == 1
            wait_until(lambda: not client.call("Range", key=b"held").count, 10 * LEASE_TTL_S, "the lease's end")
    return f"{KEYS} keys; {before} writes before, {load.count() - before} after; {took_s:.1f} s to catch up and compare"


@scenario
def revisions_keep_their_order(server):
    """Small requests overtake a large one, and a key that comes and goes is missing both before and after."""
    print("seed", number := seed())
    rng = random.Random(number)
    with Cluster(ETCD) as etcd, Cluster(server, start=False) as ours:
        file = os.path.join(etcd.folder, "file")
        with Client(etcd.nodes[0].endpoint) as there:
            there.call("Put", key=b"first")
            kvctl(server, "--endpoints", etcd.nodes[0].endpoint, "snapshot", "save", file)
            for i in range(150):
                there.call("Put", key=b"k%d" % rng.randrange(8), value=bytes(rng.choice([1, 1, 5000, 8000, 20000, 70000])))
                there.call("Put", key=b"brief")
                there.call("DeleteRange", key=rng.choice([b"brief", b"brief", b"k%d" % rng.randrange(8)]))
                there.call("Put", key=b"new/%d" % i)
            restore(server, file, ours)
            ours.start()
            migration = Migration(server, etcd, ours, "--cut-over")
            try:
                migration.wait_line("etcd can be stopped now")
            finally:
                migration.process.terminate()
                migration.wait_end()
            with Client(ours.nodes[0].endpoint) as here:
                last = contents(there)[1]
                for revision in range(last, 1, -13):
                    assert contents(here, revision) == contents(there, revision), revision


def pages(client):
    """All keys, a page at a time."""
    key = b"\0"
    while key:
        reply = client.call("Range", key=key, range_end=b"\0", limit=20000, timeout_s=TIMEOUT_S)
        yield [kv.SerializeToString() for kv in reply.kvs]
        key = reply.kvs[-1].key + b"\0" if reply.more else None


@scenario
def many_keys_move_over_cold(server):
    """From the data directory of an etcd that was stopped; it is started once more to be compared."""
    with Cluster(ETCD) as etcd, Cluster(server, start=False) as ours:
        with Client(etcd.nodes[0].endpoint) as client:
            preload(client, KEYS)
        etcd.nodes[0].stop()
        begin = time.monotonic()
        restore(server, etcd.nodes[0].data_dir, ours)
        ours.start()
        took_s = time.monotonic() - begin
        etcd.start()
        with Client(etcd.nodes[0].endpoint) as there, Client(ours.nodes[0].endpoint) as here:
            for theirs, own in zip(pages(there), pages(here), strict=True):
                assert theirs == own
    return f"{KEYS} keys; {took_s:.1f} s from the stop to an answer"


@scenario
def what_is_no_copy_is_not_written_to(server):
    with Cluster(ETCD) as etcd, Cluster(server) as ours:
        with Client(etcd.nodes[0].endpoint) as there, Client(ours.nodes[0].endpoint) as here:
            for i in range(20):
                there.call("Put", key=b"k%d" % i, value=b"etcd's")
                here.call("Put", key=b"k%d" % i, value=b"own")
            there.call("Put", key=b"one more")
            before = contents(here)
            status, said = Migration(server, etcd, ours).wait_end()
            assert status == 1 and "is not a copy" in said, said
            assert contents(here) == before
