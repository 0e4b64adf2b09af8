"""TLS and mutual TLS, between members and for clients: with the right certificates everything works,
with others nothing does."""
import os
import shutil
import socket
import ssl
import subprocess

import grpc

from harness.authority import Authority
from harness.processes import Cluster, free_ports, is_etcd, wait_until

from .scenario import SLOW, Skip, scenario


def secure(cluster, authority, peers=None):
    """Flags and health checks of mutual TLS for all nodes of a cluster that is not started yet."""
    peers = peers or authority
    crt, key = authority.issue("server")
    for node in cluster.nodes:
        peer_crt, peer_key = peers.issue(f"peer-{node.name}")
        node.flags += ["--cert-file", crt, "--key-file", key, "--trusted-ca-file", authority.ca, "--client-cert-auth",
                       "--peer-cert-file", peer_crt, "--peer-key-file", peer_key, "--peer-trusted-ca-file", peers.ca,
                       "--peer-client-cert-auth"]
        node.tls = ssl.create_default_context(cafile=authority.ca)
        node.tls.load_cert_chain(crt, key)


def etcdctl(node, authority, pair, *args):
    crt, key = pair
    env = {k: v for k, v in os.environ.items() if not k.startswith("ETCD")}
    env["ETCDCTL_API"] = "3"
    argv = ["etcdctl", "--endpoints", node.client_url, "--cacert", authority.ca, "--dial-timeout", "2s",
            "--command-timeout", "4s"]
    if crt is not None:
        argv += ["--cert", crt, "--key", key]
    return subprocess.run(argv + list(args), capture_output=True, text=True, env=env, timeout=30)


def need_tools():
    for tool in ("openssl", "etcdctl"):
        if shutil.which(tool) is None:
            raise Skip(f"{tool} is not installed")


@scenario
def mutual_tls(server):
    need_tools()
    with Cluster(server, 3, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        wrong = Authority(c.folder, "wrong")
        secure(c, right)
        c.start()
        client = right.issue("client")
        done = etcdctl(c.nodes[0], right, client, "put", "a", "1")
        assert done.returncode == 0 and done.stdout == "OK\n", done
        done = etcdctl(c.nodes[2], right, client, "get", "a", "--print-value-only")
        assert done.stdout == "1\n", done
        done = etcdctl(c.nodes[1], right, client, "endpoint", "health", "--cluster")
        assert done.returncode == 0, done
        assert etcdctl(c.nodes[0], right, (None, None), "get", "a").returncode != 0, "no certificate was needed"
        assert etcdctl(c.nodes[0], right, wrong.issue("client"), "get", "a").returncode != 0, "any authority will do"
        c.nodes[0].kill()
        assert etcdctl(c.nodes[1], right, client, "put", "b", "2").returncode == 0
        check_grpc_core(c.nodes[1], right, client)


def shakes_hands(port, authority, pair=None):
    """Whether a TLS server takes a client with this certificate, or without one."""
    context = ssl.create_default_context(cafile=authority.ca)
    context.maximum_version = ssl.TLSVersion.TLSv1_2  # there the client learns it in the handshake
    if pair is not None:
        context.load_cert_chain(*pair)
    with socket.create_connection(("127.0.0.1", port), timeout=10) as plain:
        try:
            context.wrap_socket(plain, server_hostname="localhost").close()
            return True
        except (ssl.SSLError, ConnectionError):
            return False


@scenario
def authority_without_client_cert_auth(server):
    """A CA alone already has clients and members show certificates."""
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        node = c.nodes[0]
        node.flags = [f for f in node.flags if not f.endswith("client-cert-auth")]
        c.start()
        client = right.issue("client")
        assert etcdctl(node, right, client, "put", "a", "1").returncode == 0
        assert etcdctl(node, right, (None, None), "put", "a", "2").returncode != 0, "anybody may write"
        for port, side in ((node.client_port, "client"), (node.peer_port, "peer")):
            assert shakes_hands(port, right, client)
            assert not shakes_hands(port, right), "no certificate was needed"
            if not is_etcd(server):  # Debian 12's 3.4 words it otherwise than later versions
                wait_until(lambda said=f"rejected connection on {side} endpoint": said in node.log_tail(), 20 * SLOW,
                           f"the log of a {side} without a certificate")


@scenario
def guards_without_effect(server):
    """Certificates cannot be asked for over http, which the log says; who wants certain ones has to ask for any."""
    need_tools()
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        right = Authority(c.folder, "right")
        node.flags += ["--client-cert-auth", "--trusted-ca-file", right.ca, "--peer-client-cert-auth", "--peer-trusted-ca-file",
                       right.ca]
        c.start()
        with open(node.log_path, encoding="utf-8") as log:
            warnings = [line for line in log if "ignoring client cert auth for this URL" in line]
        assert len(warnings) == 2 and "scheme is HTTP while --peer-client-cert-auth" in warnings[0], warnings
    if is_etcd(server):
        return
    for flag in ("client-cert-allowed-cn", "client-cert-allowed-hostname", "client-crl-file", "peer-cert-allowed-cn",
                 "peer-cert-allowed-hostname", "peer-crl-file"):
        with Cluster(server, 1, flags=(f"--{flag}", "x"), start=False) as c:
            node = c.nodes[0]
            node.start()
            assert node.process.wait(20 * SLOW) != 0
            node.process = None
            what = "--peer-trusted-ca-file" if flag.startswith("peer") else "--trusted-ca-file"
            assert f"no effect without {what} or" in node.log_tail(), node.log_tail()


@scenario
def secure_urls_without_a_certificate(server):
    if is_etcd(server):
        raise Skip("etcd has these words from 3.5 on")
    for flag, what in (("--listen-metrics-urls", "metrics"), ("--listen-client-http-urls", "client")):
        port, = free_ports(1)
        with Cluster(server, 1, flags=(flag, f"https://127.0.0.1:{port}"), start=False) as c:
            node = c.nodes[0]
            node.start()
            assert node.process.wait(20 * SLOW) != 0
            node.process = None
            assert f"(--cert-file, --key-file) must be provided for {what} secure url" in node.log_tail(), node.log_tail()


@scenario
def revoked_certificates(server):
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        node = c.nodes[0]
        good, bad = right.issue("good"), right.issue("bad")
        crl = right.revoke(bad[0])
        node.flags += ["--client-crl-file", crl, "--peer-crl-file", crl]
        c.start()
        assert etcdctl(node, right, good, "put", "a", "1").returncode == 0
        assert etcdctl(node, right, bad, "put", "a", "2").returncode != 0, "a revoked certificate was taken"


def check_grpc_core(node, authority, pair):
    """ALPN and certificates as the gRPC C core does them."""
    def read(path):
        with open(path, "rb") as f:
            return f.read()

    credentials = grpc.ssl_channel_credentials(read(authority.ca), read(pair[1]), read(pair[0]))
    with grpc.secure_channel(node.endpoint, credentials) as channel:
        call = channel.unary_unary("/etcdserverpb.Maintenance/Status", request_serializer=bytes,
                                   response_deserializer=bytes)
        assert len(call(b"", timeout=10)) > 0


@scenario
def plain_client_of_a_tls_port(server):
    """Bytes that are no TLS close the connection and disturb nobody."""
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        c.start()
        with grpc.insecure_channel(c.nodes[0].endpoint) as channel:
            call = channel.unary_unary("/etcdserverpb.Maintenance/Status", request_serializer=bytes,
                                       response_deserializer=bytes)
            try:
                call(b"", timeout=3)
                raise AssertionError("a plain request was answered")
            except grpc.RpcError:
                pass
        assert c.nodes[0].health()


@scenario
def peer_with_a_foreign_certificate(server):
    """A member whose certificate another authority signed takes no part; the two others go on."""
    need_tools()
    with Cluster(server, 3, start=False, scheme="https") as c:
        right = Authority(c.folder, "right")
        secure(c, right)
        for node in c.nodes:
            node.start()
        for node in c.nodes:
            node.wait_ready()
        crt, key = Authority(c.folder, "wrong").issue("peer")
        flags = c.nodes[2].flags
        flags[flags.index("--peer-cert-file") + 1] = crt
        flags[flags.index("--peer-key-file") + 1] = key
        client = right.issue("client")

        def serves():
            try:
                return shakes_hands(c.nodes[2].client_port, right, client)
            except OSError:
                return False

        c.nodes[2].stop()
        c.nodes[2].start()
        wait_until(serves, 20 * SLOW, "the member with the foreign certificate")  # one that is down proves nothing
        assert etcdctl(c.nodes[0], right, client, "put", "a", "1").returncode == 0
        assert not c.nodes[2].health(), "the member with the foreign certificate is healthy"
