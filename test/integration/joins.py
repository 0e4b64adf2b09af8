"""Clusters that are formed by one address and a secret, and the voters that their leader keeps."""
import contextlib
import hashlib
import pathlib
import random
import shutil
import socket
import ssl
import time
from typing import Any

from harness.api import Client, RpcError
from harness.checks import equal
from harness.load import Load, check_cluster, leader_of
from harness.processes import READY_S, Cluster, Node, free_ports, is_etcd, output, wait_until

from .members import member_id, try_call
from .scenario import Skip, rounds, scenario, seed

SECRET = "a secret of this test"
# Members of different releases only meet if this stays the same.
CERTIFICATE_SHA256 = "90c6a0a337dd2391234eef7f575a779ca3b0dc8b3da1487031a6d8c3f7b0ce8d"


class Joiner(Node):
    """Founds the cluster if it is the first one. It is not started yet."""

    def __init__(self, cluster: Cluster, *flags: str, secret: str = SECRET) -> None:
        if is_etcd(cluster.binary):
            raise Skip("etcd has no join secret")
        client_port, peer_port = free_ports(2)
        super().__init__(cluster.binary, f"n{len(cluster.nodes) + 1}", cluster.folder, client_port, peer_port, flags)
        cluster.nodes.append(self)
        self.address = f"127.0.0.1:{peer_port}"
        self.through = cluster.nodes[0]
        self.secret_file = pathlib.Path(self.data_dir + ".secret")
        self.secret_file.write_text(secret + ("", "\n", "\r\n")[len(cluster.nodes) % 3])

    def argv(self) -> list[str]:
        return [self.binary, "--data-dir", self.data_dir, "--listen-client-urls", self.client_url,
                "--advertise-client-urls", self.client_url, "--listen-peer-urls", self.address,
                "--join-urls", self.through.address, "--join-secret-file", str(self.secret_file),
                "--heartbeat-interval=50", "--election-timeout=500", *self.flags]

    def wait_log(self, text: str) -> None:
        wait_until(lambda: text in self.log_tail(1000), READY_S, f"{self.name} logs {text!r}")


def members(node: Node) -> Any:
    return try_call(node, "MemberList", linearizable=True).members


def wait_voters(voters: list[Joiner], total: int) -> None:
    def reached() -> bool:
        listed = members(voters[0])
        return len(listed) == total and {m.name for m in listed if not m.isLearner} == {n.address for n in voters}

    wait_until(reached, READY_S, f"the voters {[n.name for n in voters]} among {total}", 0.2)


@scenario
def members_join_by_a_secret(server: str) -> None:
    with Cluster(server, 0) as c:
        founder, second, third = Joiner(c), Joiner(c), Joiner(c)
        for node in second, third:
            node.start()
            node.wait_log("cannot join the cluster yet")
        founder.start()
        wait_voters(c.nodes, 3)
        cluster_id = try_call(third, "Put", key=b"k", value=b"v").header.cluster_id
        ids = [member_id(node) for node in c.nodes]
        for node in c.nodes:
            node.kill()
        c.start()
        equal([member_id(node) for node in c.nodes], ids)

        founder.kill()
        shutil.rmtree(founder.data_dir)
        founder.start()
        assert try_call(founder, "Put", key=b"k", value=b"apart").header.cluster_id != cluster_id
        founder.kill()
        shutil.rmtree(founder.data_dir)
        founder.through = third
        founder.start()
        equal(try_call(founder, "Range", key=b"k").kvs[0].value, b"v")
        wait_voters(c.nodes, 3)
        assert member_id(founder) not in ids


@scenario
def interrupted_joins_are_repeated(server: str) -> None:
    number = seed()
    print(f"seed {number}")
    chance = random.Random(number)
    with Cluster(server, 0) as c:
        founder = Joiner(c)
        c.start()
        # What joiners leave that are killed before they have a log. The second never comes back.
        second = Joiner(c)
        for port in second.peer_port, free_ports(1)[0]:
            try_call(founder, "MemberAdd", peerURLs=[f"https://127.0.0.1:{port}"])
        Joiner(c)
        last = Joiner(c)
        for node in c.nodes[1:3]:
            node.start()
        wait_voters(c.nodes[:3], 4)
        for _ in range(rounds(2)):
            shutil.rmtree(last.data_dir, ignore_errors=True)
            last.start()
            wait_until(pathlib.Path(last.data_dir, "store").exists, READY_S, "the joiner's store", 0.002)
            time.sleep(chance.random() ** 3 / 2)  # the moment of the fault
            last.kill()
            last.start()
            last.wait_ready()
            wait_voters(c.nodes, 5)
            last.kill()


@scenario
def a_standby_replaces_a_voter(server: str) -> None:
    with Cluster(server, 0) as c:
        voters = [Joiner(c, "--voters=3") for _ in range(3)]
        c.start()
        wait_voters(voters, 3)
        standby = Joiner(c, "--voters=3")
        standby.start()
        standby.wait_ready()
        lease = try_call(standby, "LeaseGrant", TTL=600).ID
        equal(try_call(standby, "LeaseTimeToLive", ID=lease).grantedTTL, 600)
        with Load([standby.endpoint], n=1, pause_s=0.05) as load:
            load.wait_acks(10)
            wait_voters(voters, 4)
            gone = leader_of(voters)
            gone.kill()
            voters.remove(gone)
            wait_voters([standby, *voters], 4)
            voters[0].kill()  # the second of the first three
            load.wait_acks(5)
            gone.start()
            wait_voters([standby, voters[1], gone], 4)
            voters[0].start()
            voters[0].wait_ready()
        check_cluster(c, load)


def refusal_at_peer_port(node: Node, pair: str | None) -> str:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if pair:
        context.load_cert_chain(pair + ".crt", pair + ".key")
    with context.wrap_socket(socket.create_connection(("127.0.0.1", node.peer_port), READY_S)) as s:
        equal(hashlib.sha256(s.getpeercert(True) or b"").hexdigest(), CERTIFICATE_SHA256)
        try:
            s.recv(1)
        except ssl.SSLError as error:
            return str(error)
    return ""


@scenario
def the_secret_guards_the_peer_port(server: str) -> None:
    with Cluster(server, 0) as c:
        founder, second = Joiner(c), Joiner(c)
        c.start()
        wait_voters(c.nodes, 2)
        ids = [m.ID for m in members(founder)]

        stranger = Joiner(c, secret="the secret of another cluster")
        stranger.start()
        stranger.wait_log("does not have the same join secret")
        wait_until(lambda: not stranger.is_running(), READY_S, "the stranger's exit")
        equal(stranger.kill(), 1)

        pair = f"{c.folder}/namesake"
        output("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=kvstore-member", "-set_serial", "1",
               "-addext", "subjectAltName=DNS:kvstore-member", "-keyout", pair + ".key", "-out", pair + ".crt")
        assert "certificate required" in refusal_at_peer_port(founder, None)
        assert "alert" in refusal_at_peer_port(founder, pair)

        twin = Joiner(c, "--initial-advertise-peer-urls", second.address)
        twin.start()
        twin.wait_log("Peer URLs already exists")
        equal(twin.stop(), 0)
        with Client(founder.endpoint) as client, contextlib.suppress(RpcError):
            client.call("MemberAdd", peerURLs=[f"http://{twin.address}"])
        equal([m.ID for m in members(founder)], ids)
