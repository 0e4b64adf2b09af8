"""Data directories that are lost, replaced by older copies, or somebody else's."""
import os
import shutil
import subprocess

from harness.api import Client
from harness.load import leader_of
from harness.processes import Cluster, free_ports, has_libraft, is_etcd, wait_until

from .members import try_call
from .scenario import SLOW, Skip, scenario


def put(node, prefix, n):
    with Client(node.endpoint) as client:
        for i in range(n):
            client.call("Put", key=b"%s/%d" % (prefix, i), value=b"v")


def count(node, prefix):
    with Client(node.endpoint) as client:
        return client.call("Range", key=prefix + b"/", range_end=prefix + b"0", count_only=True).count


def need_to_notice_older_copies(server):
    if has_libraft(server):
        raise Skip("libraft's heartbeats do not say what a follower has acknowledged")


def ends(node, saying):
    """By itself, with a status that is not 0 and a last word."""
    wait_until(lambda: not node.is_running(), 20 * SLOW, f"the end of {node.name}")
    assert node.process.wait() != 0
    node.process = None
    assert saying in node.log_tail(3), node.log_tail(3)


@scenario
def member_without_its_data_is_refused(server):
    """Whatever its flags say; removed and added again it is a new member."""
    with Cluster(server, 3) as c:
        put(c.nodes[0], b"a", 10)
        lost = next(n for n in c.nodes if n is not leader_of(c.nodes))
        rest = [n for n in c.nodes if n is not lost]
        lost.stop()
        shutil.rmtree(lost.data_dir)
        lost.start()
        ends(lost, "has already been bootstrapped")
        if is_etcd(server):
            return
        shutil.rmtree(lost.data_dir)
        lost.initial_state = "existing"
        lost.start()
        ends(lost, "has already been bootstrapped")
        members = try_call(rest[0], "MemberList").members
        try_call(rest[0], "MemberRemove", ID=next(m.ID for m in members if m.name == lost.name))
        try_call(rest[0], "MemberAdd", peerURLs=[lost.peer_url])
        lost.start()
        lost.wait_ready()
        wait_until(lambda: count(lost, b"a") == 10, 10 * SLOW, "the new member's data")


@scenario
def emptied_voter_loses_no_write(server):
    """b misses writes that a and c have acknowledged; then a is down, and c has lost its disk."""
    if is_etcd(server):
        raise Skip("etcd lets the emptied member vote if nobody answers its first question")
    with Cluster(server, 3) as cluster:
        a, b, c = cluster.nodes
        b.stop()
        put(leader_of([a, c]), b"acked", 10)
        a.stop()
        c.stop()
        shutil.rmtree(c.data_dir)
        c.start()  # alone: nobody tells it
        b.start()
        ends(c, "has already been bootstrapped")
        a.start()
        assert count(leader_of([a, b]), b"acked") == 10


@scenario
def half_a_data_directory_is_refused(server):
    """The log has the votes and what was acknowledged last, the store what the log has let go: one does not stand for both."""
    if is_etcd(server):
        raise Skip("its folders are others")
    for part, saying in (("wal", "but the log is missing"), ("store", "stored data is damaged")):
        with Cluster(server, 1) as c:
            node = c.nodes[0]
            put(node, b"a", 10)
            node.stop()
            node.flags.append("--force-new-cluster")  # begins the log anew: a whole one would stand for the store
            node.start()
            node.wait_ready()
            node.stop()
            node.flags.pop()
            shutil.rmtree(os.path.join(node.data_dir, part))
            for _ in range(2):  # the first try makes nothing that the second would take for data
                node.start()
                ends(node, saying)


@scenario
def older_data_directory_is_noticed(server):
    """As from a snapshot of a virtual machine."""
    if is_etcd(server):
        raise Skip("etcd goes on, or panics")
    need_to_notice_older_copies(server)
    with Cluster(server, 3) as c:
        old = next(n for n in c.nodes if n is not leader_of(c.nodes))
        old.stop()
        copy = old.data_dir + ".copy"
        shutil.copytree(old.data_dir, copy)
        old.start()
        old.wait_ready()
        put(leader_of(c.nodes), b"later", 50)
        wait_until(lambda: count(old, b"later") == 50, 10 * SLOW, "the writes on the member")
        old.kill()
        shutil.rmtree(old.data_dir)
        os.rename(copy, old.data_dir)
        old.start()
        ends(old, "lost data that it had acknowledged")
        put(leader_of([n for n in c.nodes if n is not old]), b"after", 5)


def refused(server, folder, flags):
    client_port, peer_port = free_ports(2)
    argv = [server, f"--listen-client-urls=http://127.0.0.1:{client_port}",
            f"--advertise-client-urls=http://127.0.0.1:{client_port}",
            f"--listen-peer-urls=http://127.0.0.1:{peer_port}", *flags]
    done = subprocess.run(argv, cwd=folder, capture_output=True, text=True, timeout=20 * SLOW)
    assert done.returncode != 0, done.stderr
    return done.stderr


@scenario
def foreign_data_directory_is_refused(server):
    if is_etcd(server):
        raise Skip("it is etcd's own")
    with Cluster(server, 1) as c:
        own = c.nodes[0].data_dir
        c.nodes[0].stop()
        for part, saying in (("store", "use its parent directory"), ("wal", "use its parent directory")):
            assert saying in refused(server, c.folder, ["--data-dir", os.path.join(own, part)])
        etcd = os.path.join(c.folder, "etcd")
        for name in ("member/snap/db", "member/wal/0000000000000000-0000000000000000.wal"):
            os.makedirs(os.path.dirname(os.path.join(etcd, name)), exist_ok=True)
            open(os.path.join(etcd, name), "wb").close()
        for flags in (["--data-dir", etcd], ["--data-dir", etcd + "/member"],
                      ["--data-dir", c.folder + "/new", "--wal-dir", etcd + "/member/wal"]):
            assert "snapshot restore" in refused(server, c.folder, flags)
        assert sorted(os.listdir(etcd)) == ["member"]
        c.nodes[0].start()
        c.nodes[0].wait_ready()


@scenario
def one_member_goes_on_alone(server):
    """Two of three are lost. The third has every write, is a cluster of its own, and takes new members."""
    with Cluster(server, 3) as c:
        put(c.nodes[0], b"a", 100)
        last, lost = c.nodes[0], c.nodes[1:]
        for node in c.nodes:
            node.kill()
        for node in lost:
            shutil.rmtree(node.data_dir)
        last.flags.append("--force-new-cluster")
        last.start()
        last.wait_ready()
        assert count(last, b"a") == 100
        assert [m.name for m in try_call(last, "MemberList").members] == [last.name]
        put(last, b"b", 10)
        last.flags.remove("--force-new-cluster")
        last.kill()
        last.start()
        last.wait_ready()
        assert (count(last, b"a"), count(last, b"b")) == (100, 10)
        c.nodes = [last]
        joined = c.add_node()
        try_call(last, "MemberAdd", peerURLs=[joined.peer_url])
        joined.start()
        joined.wait_ready()
        wait_until(lambda: count(joined, b"b") == 10, 20 * SLOW, "the new member's data")


@scenario
def founder_with_other_members_is_told(server):
    """Its directory is empty and its list has changed: it is no member of the cluster that runs."""
    if is_etcd(server):
        raise Skip("etcd starts it as a member of another cluster")
    with Cluster(server, 3) as c:
        lost = c.nodes[2]
        lost.stop()
        shutil.rmtree(lost.data_dir)
        lost.initial_cluster += f",n4=http://127.0.0.1:{free_ports(1)[0]}"
        lost.start()
        wait_until(lambda: "need the same --initial-cluster" in lost.log_tail(), 20 * SLOW, "a word about the flags")
        assert not lost.health()
