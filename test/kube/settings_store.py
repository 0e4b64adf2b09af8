"""The flags of kvstored, of its proxies and of kvctl that no scenario of test/integration shows."""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import ssl
import subprocess

from harness.authority import Authority
from harness.bench import listens
from harness.kube import STEP_S, unverified
from harness.processes import free_ports


def ctl(b, address, *words, stdin=None):
    return subprocess.run([f"{b.binaries}/kvctl", f"--endpoints={address}", *words], capture_output=True, text=True, input=stdin,
                          check=False, timeout=STEP_S)


def answer(b, address, *words):
    done = ctl(b, address, "-w", "json", *words)
    assert done.returncode == 0, done
    return json.loads(done.stdout)


def store(b, *flags, scheme="http", port=None):
    """A new cluster of one; returns where it serves clients. b.peer_port is its other port."""
    free, b.peer_port = free_ports(2)
    port = port or free
    peer = f"http://127.0.0.1:{b.peer_port}"
    log = pathlib.Path(b.folder, "log")
    before = log.stat().st_size if log.exists() else 0
    b.start("kvstored", "--name=one", f"--data-dir={b.folder}/{port}", f"--listen-client-urls={scheme}://127.0.0.1:{port}",
            f"--advertise-client-urls={scheme}://localhost:{port}", f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=one={peer}", *flags)
    b.until(lambda: listens("127.0.0.1", port), "the store")
    if not any(flag.startswith("--log") for flag in flags):
        b.until(lambda: b"ready to serve client requests" in log.read_bytes()[before:], "its election")
    return f"{scheme}://127.0.0.1:{port}"


def proxy_of(b, command, endpoints, *flags):
    """Starts a gateway or a grpc-proxy; returns its port."""
    port = free_ports(1)[0]
    b.start("kvstored", command, "start", f"--listen-addr=127.0.0.1:{port}", f"--endpoints={endpoints}", *flags)
    b.until(lambda: listens("127.0.0.1", port), "the proxy")
    return port


def port_of(address):
    return int(address.rpartition(":")[2])


def tls_version(port, pair=None):
    """What is spoken, or None if the server closes the connection instead of answering a request."""
    context = unverified()
    if pair:
        context.load_cert_chain(*pair)
    with contextlib.suppress(ssl.SSLError, ConnectionError), socket.create_connection(("127.0.0.1", port), STEP_S) as plain, \
            context.wrap_socket(plain) as connection:
        connection.sendall(b"GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
        return connection.version() if connection.recv(1) else None
    return None


def speaks_tls_1_2(port):
    return subprocess.run(["openssl", "s_client", "-tls1_2", f"-connect=127.0.0.1:{port}"], input=b"", capture_output=True,
                          check=False, timeout=STEP_S).returncode == 0


def case_store_identity(b):
    first = store(b, "--initial-cluster-token=a")
    b.until(lambda: "clientURLs" in answer(b, first, "member", "list")["members"][0], "its announcement")
    listed = answer(b, first, "member", "list")
    member, = listed["members"]
    assert (member["name"], member["clientURLs"]) == ("one", [f"http://localhost:{port_of(first)}"]), member
    assert member["peerURLs"] == [f"http://127.0.0.1:{b.peer_port}"] and listens("127.0.0.1", b.peer_port), member
    b.stop_all()
    same = [f"--listen-peer-urls={member['peerURLs'][0]}", f"--initial-advertise-peer-urls={member['peerURLs'][0]}",
            f"--initial-cluster=one={member['peerURLs'][0]}"]
    for token in "ab":
        cluster = answer(b, store(b, *same, f"--initial-cluster-token={token}"), "member", "list")["header"]["cluster_id"]
        assert (cluster == listed["header"]["cluster_id"]) == (token == "a")
        b.stop_all()


def case_store_limits(b):
    for learners in ("--max-learners=2", "--experimental-max-learners=2"):
        address = store(b, learners, "--max-txn-ops=2", "--max-request-bytes=2000", "--enable-grpc-gateway=false")
        added = [ctl(b, address, "member", "add", f"m{n}", "--learner", f"--peer-urls=http://127.0.0.1:{port}")
                 for n, port in enumerate(free_ports(3))]
        assert [done.returncode == 0 for done in added] == [True, True, False], added
    assert sum(member.get("isLearner", False) for member in answer(b, address, "member", "list")["members"]) == 2
    assert "too many operations" in ctl(b, address, "txn", stdin="\nput a 1\nput b 1\nput c 1\n\n\n").stderr
    assert "too large" in ctl(b, address, "put", "a", "x" * 3000).stderr
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port_of(address), timeout=STEP_S)) as connection:
        connection.request("POST", "/v3/kv/range", '{"key": "YQ=="}')
        assert connection.getresponse().status == 404


def case_store_compacts(b):
    address = store(b, "--auto-compaction-mode=periodic", "--auto-compaction-retention=1s")
    b.until(lambda: answer(b, address, "put", "a", "1") and "compacted" in ctl(b, address, "get", "a", "--rev=2").stderr,
            "a compaction")


def case_store_compaction_modes(b):
    """The same retention is a time or a number of revisions. Compaction by revision, every five minutes, has a unit test."""
    def is_compacted(address):
        return answer(b, address, "put", "a", "1") and "compacted" in ctl(b, address, "get", "a", "--rev=2").stderr

    by_revision = store(b, "--auto-compaction-mode=revision", "--auto-compaction-retention=500ms")
    by_time = store(b, "--auto-compaction-mode=periodic", "--auto-compaction-retention=1s")
    b.until(lambda: is_compacted(by_revision) or is_compacted(by_time), "a compaction")
    assert not is_compacted(by_revision)


def case_store_notifies(b):
    for flag in ("--watch-progress-notify-interval=100ms", "--experimental-watch-progress-notify-interval=100ms"):
        watcher = b.start("kvctl", f"--endpoints={store(b, flag)}", "watch", "a", "--progress-notify")
        before = b.logs().count("progress notify")
        b.until(lambda before=before: b.logs().count("progress notify") > before, "a notification")
        b.kill(watcher)


def case_store_logs(b):
    def log_of(*flags):
        path = f"{b.folder}/{len(os.listdir(b.folder))}.log"
        answer(b, store(b, f"--log-output={path}", *flags), "put", "a", "1")
        b.stop_all()
        with open(path, encoding="utf-8") as f:
            return f.read()

    assert '"level":"info"' in log_of() and '"level":"info"' not in log_of("--log-level=warn")
    assert '"level":"info"' in log_of("--log-level=warn", "--debug")
    assert "\tinfo\t" in log_of("--log-format=console")


def case_store_refuses_a_wrong_log_rotation(b):
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    for wrong in ('{"maxsize": "large"}', '{"maxsize": 1', "compress"):
        done = subprocess.run([f"{b.binaries}/kvstored", f"--data-dir={b.folder}/data", f"--listen-client-urls={client}",
                               f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}", "--enable-log-rotation",
                               f"--log-outputs={b.folder}/store.log", f"--log-rotation-config-json={wrong}"],
                              capture_output=True, text=True, check=False, timeout=STEP_S)
        assert done.returncode == 1 and "-config-json must be like" in done.stderr and f"not {wrong}" in done.stderr, done


def case_store_tls(b):
    """Certificates of the authority are for 127.0.0.1 and localhost."""
    authority = Authority(b.folder, "ca")
    server, ann, bob = (authority.issue(name) for name in ("server", "ann", "bob"))
    serving = [f"--cert-file={server[0]}", f"--key-file={server[1]}"]
    asking = [*serving, f"--trusted-ca-file={authority.ca}", "--client-cert-auth"]
    assert tls_version(port_of(store(b, *serving, "--tls-max-version=TLS1.2", scheme="https"))) == "TLSv1.2"
    assert not speaks_tls_1_2(port_of(store(b, *serving, "--tls-min-version=TLS1.3", scheme="https")))
    for flag, wanted in (("--client-cert-allowed-cn=ann", [True, False]),
                         ("--client-cert-allowed-hostname=localhost", [True, True]),
                         ("--client-cert-allowed-hostname=example.com", [False, False])):
        port = port_of(store(b, *asking, flag, scheme="https"))
        assert [bool(tls_version(port, pair)) for pair in (ann, bob)] == wanted, flag
    own = [f"--cert={ann[0]}", f"--key={ann[1]}"]
    address = store(b, *asking, scheme="https")
    tries = ([f"--cacert={authority.ca}", *own], ["--insecure-skip-tls-verify", *own], own, [f"--cacert={authority.ca}"])
    codes = [ctl(b, address, *flags, "--dial-timeout=2s", "--command-timeout=2s", "get", "a").returncode for flags in tries[2:]]
    assert all(codes) and all(ctl(b, address, *flags, "get", "a").returncode == 0 for flags in tries[:2]), codes


def case_store_peers(b):
    """With TLS 1.2, a client whose certificate is refused learns that in the handshake."""
    def is_admitted(pair):
        done = subprocess.run(["openssl", "s_client", "-tls1_2", f"-connect=127.0.0.1:{port}", f"-cert={pair[0]}",
                               f"-key={pair[1]}"], input=b"", capture_output=True, check=False, timeout=STEP_S)
        return done.returncode == 0

    authority = Authority(b.folder, "ca")
    ann, bob = authority.issue("ann"), authority.issue("bob", "IP:127.0.0.1,DNS:bob.example.com")
    for flag, wanted in (("--peer-cert-allowed-cn=ann", [True, False]),
                         ("--peer-cert-allowed-hostname=bob.example.com", [False, True])):
        port = free_ports(1)[0]
        peer = f"https://127.0.0.1:{port}"
        store(b, f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", f"--initial-cluster=one={peer}", flag,
              f"--peer-cert-file={ann[0]}", f"--peer-key-file={ann[1]}", f"--peer-trusted-ca-file={authority.ca}",
              "--peer-client-cert-auth")
        b.until(lambda port=port: listens("127.0.0.1", port), "the port for members")
        assert [is_admitted(pair) for pair in (ann, bob)] == wanted, flag


def case_store_proxies(b):
    def proxy(command, *flags):
        return proxy_of(b, command, f"127.0.0.1:{port_of(address)}", *flags)

    address = store(b)
    answer(b, address, "put", "large", "x" * 3000)
    assert answer(b, f"127.0.0.1:{proxy('gateway')}", "get", "large")["count"] == 1
    metrics = free_ports(1)[0]
    port = proxy("grpc-proxy", "--max-send-bytes=2000", "--max-recv-bytes=2000", f"--metrics-addr=http://127.0.0.1:{metrics}")
    limited = f"127.0.0.1:{port}"
    codes = [ctl(b, limited, *words).returncode for words in (["put", "a", "1"], ["put", "a", "x" * 3000], ["get", "large"])]
    assert codes[0] == 0 and all(codes[1:]) and listens("127.0.0.1", metrics), codes
    own = ["--auto-tls", f"--data-dir={b.folder}/proxy"]
    assert tls_version(proxy("grpc-proxy", *own, "--tls-max-version=TLS1.2")) == "TLSv1.2" and os.listdir(f"{b.folder}/proxy")
    assert not speaks_tls_1_2(proxy("grpc-proxy", *own, "--tls-min-version=TLS1.3"))
    authority = Authority(b.folder, "ca")
    server, ann, bob = (authority.issue(name) for name in ("server", "ann", "bob"))
    port = proxy("grpc-proxy", f"--cert-file={server[0]}", f"--key-file={server[1]}", f"--trusted-ca-file={authority.ca}",
                 f"--client-crl-file={authority.revoke(bob[0])}")
    assert tls_version(port, ann) and not tls_version(port, bob)


def case_store_reads(b):
    def keys(*flags):
        return ctl(b, address, "get", "", "--prefix", "--keys-only", *flags).stdout.split()

    address = store(b)
    for key in "abca":  # the revisions 2 to 5
        answer(b, address, "put", key, "1")
    found = [keys(flag) for flag in ("--min-create-rev=3", "--max-create-rev=3", "--min-mod-rev=4", "--max-mod-rev=3")]
    assert found == [["b", "c"], ["a", "b"], ["a", "c"], ["b"]], found
    counted = ctl(b, address, "-w", "fields", "get", "", "--prefix", "--count-only").stdout
    assert '"Count" : 3' in counted and '"Key"' not in counted, counted
    hashes = [answer(b, address, "endpoint", "hashkv", f"--rev={rev}")[0]["HashKV"]["hash"] for rev in (2, 3)]
    assert hashes[0] != hashes[1], hashes
    named = f"http://localhost:{port_of(address)}"
    assert [status["Endpoint"] for status in answer(b, address, "endpoint", "status", "--cluster")] == [named]
    assert named in ctl(b, address, "defrag", "--cluster").stdout
    assert "compares:" in ctl(b, address, "txn", "--interactive", stdin="\n\n\n").stdout
    script = f'c="{b.binaries}/kvctl --endpoints={address}"; $c lease timetolive $($c lease list | tail -1)'
    assert "granted with TTL(77s)" in ctl(b, address, "lock", "--ttl=77", "l", "--", "sh", "-c", script).stdout


def case_store_restores(b):
    source = store(b)
    answer(b, source, "put", "a", "1")
    assert ctl(b, source, "snapshot", "save", f"{b.folder}/snapshot").returncode == 0
    peer = f"http://127.0.0.1:{free_ports(1)[0]}"
    places = [f"--data-dir={b.folder}/restored", f"--wal-dir={b.folder}/wal", f"--initial-advertise-peer-urls={peer}",
              f"--initial-cluster=one={peer}"]
    done = ctl(b, source, "snapshot", "restore", f"{b.folder}/snapshot", "--name=one", *places, "--bump-revision=100",
               "--mark-compacted")
    assert done.returncode == 0 and os.listdir(f"{b.folder}/wal"), done
    address = store(b, *places, f"--listen-peer-urls={peer}")
    assert answer(b, address, "get", "a")["header"]["revision"] == 102
    assert "compacted" in ctl(b, address, "get", "a", "--rev=2").stderr
