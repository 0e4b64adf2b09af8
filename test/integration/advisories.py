"""What etcd's security advisories of 2026 are about, shown to be right here. The fourth, a watch that sees more than its
user may read, is "auth/watch from a key that is permitted alone" of test/compat."""
import socket

from harness.authority import Authority
from harness.processes import Cluster, free_ports, is_etcd, wait_until

from .scenario import SLOW, Skip, scenario
from .secured import etcdctl, need_tools, secure, shakes_hands


def not_for_etcd(server):
    if is_etcd(server):
        raise Skip("is mended in etcd 3.6.14 and 3.7.1")


@scenario
def a_handshake_without_end_is_ended(server):
    """GHSA-6vch-q96h-7gc3: whoever begins with TLS and says no more is cut off, on both ports."""
    not_for_etcd(server)
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        c.start()
        node = c.nodes[0]
        silent = [socket.create_connection(("127.0.0.1", port), timeout=120) for port in (node.client_port, node.peer_port)]
        for connection in silent:
            connection.sendall(b"\x16\x03\x01\x02\x00\x01")  # the head of a ClientHello that does not come
        assert etcdctl(node, right, right.issue("client"), "put", "a", "1").returncode == 0
        for connection in silent:
            with connection:
                while connection.recv(100):  # an alert, perhaps; else this times out
                    pass


@scenario
def revoked_certificates_of_separate_ports(server):
    """GHSA-3wh4-j44w-pg92: with --listen-client-http-urls, the list holds for gRPC and for HTTP."""
    not_for_etcd(server)
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        node = c.nodes[0]
        good, bad = right.issue("good"), right.issue("bad")
        http_port = free_ports(1)[0]
        node.flags += ["--client-crl-file", right.revoke(bad[0]), "--listen-client-http-urls", f"https://127.0.0.1:{http_port}"]
        node.initial_cluster = c.initial_cluster()
        node.start()
        wait_until(lambda: etcdctl(node, right, good, "endpoint", "health").returncode == 0, 20 * SLOW, "an answer over gRPC")
        assert etcdctl(node, right, good, "put", "a", "1").returncode == 0
        assert etcdctl(node, right, bad, "put", "a", "2").returncode != 0, "a revoked certificate was taken"
        for port in (node.client_port, http_port):
            assert shakes_hands(port, right, good)
            assert not shakes_hands(port, right, bad), f"a revoked certificate was taken on port {port}"


@scenario
def a_peer_port_takes_no_endless_body(server):
    """What pretends to renew leases for another member, in a request of 1 GiB, is not collected."""
    not_for_etcd(server)
    with Cluster(server, 1) as c:
        node = c.nodes[0]
        sent = 0
        with socket.create_connection(("127.0.0.1", node.peer_port), timeout=60) as connection:
            connection.sendall(b"POST /leases HTTP/1.1\r\nHost: a\r\nContent-Length: 1073741824\r\n\r\n")
            try:
                while sent < 1 << 30:
                    sent += connection.send(bytes(1 << 16))
            except ConnectionError:
                pass
        assert sent < 1 << 26, "the member listened to the end"
        assert node.health()
