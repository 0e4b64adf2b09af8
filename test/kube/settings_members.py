"""The flags of kvstored for elections, membership, peers' certificates and its files; further ones of its proxies."""
import pathlib
import re
import socket
import ssl
import subprocess
import time
import urllib.request

from harness.authority import Authority
from harness.bench import listens
from harness.kube import STEP_S
from harness.processes import free_ports
from settings_store import answer, ctl, port_of, proxy_of, store


def member(b, name, peers, *flags, scheme="http"):
    """`peers`: {name: port}. Returns where it will serve clients."""
    client = f"http://127.0.0.1:{free_ports(1)[0]}"
    urls = {one: f"{scheme}://127.0.0.1:{port}" for one, port in peers.items()}
    b.start("kvstored", f"--name={name}", f"--data-dir={b.folder}/{peers[name]}", f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}", f"--listen-peer-urls={urls[name]}", f"--initial-advertise-peer-urls={urls[name]}",
            "--initial-cluster=" + ",".join(f"{one}={url}" for one, url in urls.items()), *flags)
    b.until(lambda: listens("127.0.0.1", peers[name]), "the member")
    return client


def members(b, count, *flags, scheme="http"):
    peers = {f"m{i}": port for i, port in enumerate(free_ports(count))}
    addresses = [member(b, name, peers, *flags, scheme=scheme) for name in peers]
    b.until(lambda: ctl(b, addresses[0], "get", "a").returncode == 0, "a leader")
    return addresses


def case_members_elect(b):
    """Each is left alone in a cluster of two. With the default timeout, there would be an election every second or two."""
    def survivor(*flags):
        address = members(b, 2, "--heartbeat-interval=20", "--election-timeout=100", *flags)[0]
        b.kill(b.running[-1])
        return address

    def term(address):
        return answer(b, address, "endpoint", "status")[0]["Status"].get("raftTerm", 0)

    careful, eager = survivor(), survivor("--pre-vote=false")
    before = term(careful), term(eager)
    b.until(lambda: term(eager) > before[1] + 35, "many elections")
    assert term(careful) == before[0]


def case_members_keep_time(b):
    """No election before a whole timeout has passed; then there are pauses between the heartbeats."""
    def received():
        with urllib.request.urlopen(f"{address}/metrics", timeout=STEP_S) as page:
            return re.findall(r"^etcd_network_peer_received_bytes_total.*", page.read().decode(), re.M)[0]

    def is_quiet():
        before = received()
        time.sleep(0.15)
        return received() == before

    began = time.monotonic()
    address = members(b, 2, "--heartbeat-interval=500", "--election-timeout=2500", "--initial-election-tick-advance=false")[0]
    assert time.monotonic() - began >= 2.4
    b.until(is_quiet, "a pause that the default of 100 ms does not leave")


def case_members_join(b):
    first = store(b)
    peers = {"one": b.peer_port, "two": free_ports(1)[0]}
    answer(b, first, "put", "a", "1")
    answer(b, first, "member", "add", "two", "--learner", f"--peer-urls=http://127.0.0.1:{peers['two']}")
    second = member(b, "two", peers, "--initial-cluster-state=existing")
    b.until(lambda: ctl(b, second, "get", "a", "--consistency=s").stdout == "a\n1\n", "the key on the new member")


def case_members_risk_quorum(b):
    """Two running members are no majority of four."""
    for flags, allowed in (([], False), (["--strict-reconfig-check=false"], True)):
        address = members(b, 2, *flags)[0]
        codes = [ctl(b, address, "member", "add", f"n{port}", f"--peer-urls=http://127.0.0.1:{port}").returncode
                 for port in free_ports(2)]
        assert (codes == [0, 0]) == allowed, codes
        b.stop_all()


def case_members_share_ports(b):
    for flags, shared in (([], False), (["--socket-reuse-port"], True)):
        port = port_of(store(b, *flags))
        try:
            socket.create_server(("127.0.0.1", port), reuse_port=True).close()
            assert shared
        except OSError:
            assert not shared


def case_members_show_certificates(b):
    authority = Authority(b.folder, "ca")
    server, client, foreign = authority.issue("server"), authority.issue("client"), authority.issue("foreign", "IP:192.0.2.1")
    tls = [f"--peer-cert-file={server[0]}", f"--peer-key-file={server[1]}", f"--peer-trusted-ca-file={authority.ca}"]
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.ca)
    context.load_cert_chain(*server)
    context.verify_mode = ssl.CERT_REQUIRED
    with context.wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as other:
        other.settimeout(STEP_S)
        member(b, "a", {"a": free_ports(1)[0], "b": other.getsockname()[1]}, *tls, f"--peer-client-cert-file={client[0]}",
               f"--peer-client-key-file={client[1]}", scheme="https")
        with other.accept()[0] as connection:
            assert connection.getpeercert()["subject"] == ((("commonName", "client"),),)
    tls += [f"--peer-client-cert-file={foreign[0]}", f"--peer-client-key-file={foreign[1]}"]
    for flag in ("--peer-skip-client-san-verification", "--experimental-peer-skip-client-san-verification"):
        b.stop_all()
        members(b, 2, *tls, flag, scheme="https")
    peers = dict(zip("ab", free_ports(2)))
    for name in peers:
        member(b, name, peers, *tls, scheme="https")
    b.until(lambda: "the certificate is not valid for the peer's address" in b.logs(), "the refusal")


def case_members_start_again(b):
    address = store(b, "--bcrypt-cost=5")
    files = pathlib.Path(b.folder, str(port_of(address)))
    answer(b, address, "user", "add", "ann:secret")
    for _ in range(4):
        assert ctl(b, address, "put", "a", stdin="x" * 1000000).returncode == 0
    revision = answer(b, address, "del", "a")["header"]["revision"]
    assert ctl(b, address, "compaction", "--physical", str(revision)).returncode == 0
    b.stop_all()
    assert any(re.search(rb"\$2[ab]\$05\$", file.read_bytes()) for file in files.rglob("*") if file.is_file())
    for flags, is_small in (([], False), (["--experimental-bootstrap-defrag-threshold-megabytes=2"], True)):
        store(b, *flags, port=port_of(address))
        if is_small:
            b.until(lambda: "finished defragmenting" in b.logs(), "the defragmentation")
        assert (answer(b, address, "endpoint", "status")[0]["Status"]["dbSize"] < 2e6) == is_small, flags
        b.stop_all()
    assert "initial corruption check" not in b.logs()
    answer(b, store(b, "--feature-gates=InitialCorruptCheck=true", port=port_of(address)), "get", "a")
    b.until(lambda: "initial corruption checking passed" in b.logs(), "the check")


def case_members_log_by_package(b):
    answer(b, store(b, "--log-package-levels=*=ERROR,raft=INFO"), "put", "a", "1")
    b.stop_all()
    folders = set(re.findall(r'"level":"info".*?"caller":"(?:lib/)?(\w+)/', b.logs()))
    assert "replica" in folders and "node" not in folders, b.logs()


def case_gateway_tries_again(b):
    """By default the member that was down would be passed over for a minute."""
    late, other = free_ports(1)[0], port_of(store(b))
    address = f"127.0.0.1:{proxy_of(b, 'gateway', f'127.0.0.1:{late},127.0.0.1:{other}', '--retry-delay=10ms')}"
    for _ in range(4):
        answer(b, address, "get", "a")
    answer(b, store(b, port=late), "put", "a", "1")
    b.until(lambda: answer(b, address, "get", "a").get("count") == 1, "an answer of the late member")


def case_proxy_tls(b):
    def agrees(port, cipher):
        return subprocess.run(["openssl", "s_client", "-tls1_2", f"-cipher={cipher}", f"-connect=127.0.0.1:{port}"], input=b"",
                              capture_output=True, check=False, timeout=STEP_S).returncode == 0

    secured = store(b, "--auto-tls", scheme="https")
    answer(b, f"127.0.0.1:{proxy_of(b, 'grpc-proxy', secured, '--insecure-skip-tls-verify')}", "get", "a")
    assert ctl(b, f"127.0.0.1:{proxy_of(b, 'grpc-proxy', secured)}", "--command-timeout=1s", "get", "a").returncode != 0
    port = proxy_of(b, "grpc-proxy", secured, "--auto-tls", f"--data-dir={b.folder}/proxy", "--self-signed-cert-validity=3",
                    "--listen-cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384")
    assert agrees(port, "ECDHE-ECDSA-AES256-GCM-SHA384") and not agrees(port, "ECDHE-ECDSA-AES128-GCM-SHA256")
    certificate = next(pathlib.Path(b.folder, "proxy").rglob("cert.pem"))
    codes = [subprocess.run(["openssl", "x509", f"-in={certificate}", f"-checkend={years * 365 * 86400}"], capture_output=True,
                            check=False).returncode for years in (2, 4)]
    assert codes == [0, 1], codes


def case_proxy_debug(b):
    address = store(b)
    for flags in ([], ["--debug"]):
        proxy = f"127.0.0.1:{proxy_of(b, 'grpc-proxy', address, *flags)}"
        answer(b, proxy, "put", "a", "1")
        assert ctl(b, proxy, "snapshot", "save", f"{b.folder}/saved").returncode == 0
        b.running[-1].terminate()
        assert b.ended(b.running[-1]) == 0
        methods = set(re.findall(r'"level":"debug".*"method":"/etcdserverpb.(.*?)","client":"127.0.0.1:', b.logs()))
        assert methods >= {"KV/Put", "Maintenance/Snapshot"} if flags else not methods, methods
