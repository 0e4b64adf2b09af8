"""Settings that operators bring along from etcd: ports with and without TLS, certificates that sign themselves, log files."""
import gzip
import json
import os
import re
import socket
import ssl
import urllib.error
import urllib.request

from harness.api import Client
from harness.authority import Authority
from harness.processes import Cluster, is_etcd, wait_until
from harness.schema import MESSAGES

from .members import join
from .scenario import SLOW, Skip, scenario
from .secured import need_tools, secure


def anybody():
    """A client that takes every certificate."""
    context = ssl.create_default_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def is_healthy(url, context=None):
    with urllib.request.urlopen(f"{url}/health", timeout=10, context=context) as reply:
        return json.load(reply)["health"] == "true"


@scenario
def http_and_https_on_one_port(server):
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        secure(c, Authority(c.folder, "right"))
        node = c.nodes[0]
        both = f"http://{node.endpoint},https://{node.endpoint}"
        node.flags += ["--listen-client-urls", both, "--advertise-client-urls", both]
        c.start()
        assert is_healthy(f"http://{node.endpoint}")
        assert is_healthy(f"https://{node.endpoint}", node.tls)
        with socket.create_connection(("127.0.0.1", node.client_port)) as silent:
            assert is_healthy(f"http://{node.endpoint}")  # one that says nothing holds up nobody
            silent.close()


@scenario
def certificates_that_sign_themselves(server):
    """Three members that encrypt without an authority; the certificate outlives a restart."""
    with Cluster(server, 3, start=False, scheme="https") as c:
        for node in c.nodes:
            node.flags += ["--auto-tls", "--peer-auto-tls", "--self-signed-cert-validity", "2"]
            node.tls = anybody()
        c.start()
        node = c.nodes[0]
        first = ssl.get_server_certificate(("127.0.0.1", node.client_port))
        node.stop()
        node.start()
        node.wait_ready()
        assert ssl.get_server_certificate(("127.0.0.1", node.client_port)) == first


@scenario
def cipher_suites(server):
    """Only what is listed, in no version of TLS anything else."""
    need_tools()
    with Cluster(server, 1, start=False, scheme="https") as c:
        secure(c, Authority(c.folder, "right"))
        node = c.nodes[0]
        node.flags += ["--cipher-suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"]
        c.start()
        with socket.create_connection(("127.0.0.1", node.client_port)) as plain:
            with node.tls.wrap_socket(plain, server_hostname="localhost") as secured:
                assert secured.cipher()[0] == "ECDHE-ECDSA-AES128-GCM-SHA256", secured.cipher()
        node.tls.set_ciphers("ECDHE-ECDSA-AES256-GCM-SHA384")
        try:
            is_healthy(node.client_url, node.tls)
            raise AssertionError("a suite that is not listed was taken")
        except urllib.error.URLError as e:
            assert "handshake failure" in str(e).lower().replace("_", " "), e


@scenario
def a_cluster_without_a_token(server):
    """An empty one is a token, too."""
    with Cluster(server, 1, start=False) as c:
        c.nodes[0].token = ""
        c.start()
        assert c.nodes[0].health()


@scenario
def raft_status_for_scripts(server):
    with Cluster(server, 3) as c:
        told = []
        for node in c.nodes:
            with urllib.request.urlopen(f"{node.client_url}/debug/vars", timeout=20) as answer:
                told.append(json.load(answer))
        raft = [said["raft.status"] for said in told]
        assert sorted(status["raftState"] for status in raft) == ["StateFollower", "StateFollower", "StateLeader"], raft
        leaders = {status["id"] for status in raft if status["raftState"] == "StateLeader"}
        assert {status["lead"] for status in raft} == leaders, raft
        assert all(status["applied"] <= status["commit"] and status["term"] > 0 for status in raft), raft
        assert told[0]["file_descriptor_limit"] > 0


@scenario
def health_is_watched(server):
    """As gRPC's balancers do it."""
    serving, service_unknown = 1, 3
    with Cluster(server, 1) as c, Client(c.nodes[0].endpoint) as client:
        watch = client.channel.unary_stream("/grpc.health.v1.Health/Watch", lambda m: m.SerializeToString(),
                                            MESSAGES["HealthCheckResponse"].FromString)
        for service, status in ("", serving), ("other", service_unknown):
            stream = watch(MESSAGES["HealthCheckRequest"](service=service), timeout=20 * SLOW)
            assert next(stream).status == status
            assert stream.cancel(), "the stream had ended"


@scenario
def http_on_ports_of_its_own(server):
    if is_etcd(server):
        raise Skip("etcd has --listen-client-http-urls from 3.5.10 on")
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            port = s.getsockname()[1]
        node.flags += ["--listen-client-http-urls", f"http://127.0.0.1:{port}"]
        node.start()
        url = f"http://127.0.0.1:{port}"

        def answers():
            try:
                return is_healthy(url)
            except OSError:
                return False

        wait_until(answers, 20 * SLOW, "health on the port for HTTP")
        assert not node.health(), "HTTP is still served beside gRPC"


@scenario
def settings_from_a_file(server):
    """The file counts, not the flags beside it; a name with a fault stops the start."""
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        argv = node.argv()[1:]
        settings = dict(zip((flag[2:] for flag in argv[::2]), argv[1::2]))
        settings.pop("logger", None)
        path = os.path.join(c.folder, "etcd.conf.yml")
        with open(path, "w", encoding="utf-8-sig", newline="\r\n") as f:
            f.writelines(f"{name}: '{value}'\n" for name, value in settings.items() if name != "log-outputs")
        node.argv = lambda: [server, "--config-file", path, "--data-dir", "/nowhere"]
        c.start()
        node.stop()
        if is_etcd(server):
            return
        with open(path, "a", encoding="utf-8") as f:
            f.write("client-cert-alowed-cn: admin\n")
        node.start()
        assert node.process.wait(20 * SLOW) == 1
        node.process = None
        assert 'the nearest known one is "client-cert-allowed-cn"' in node.log_tail(), node.log_tail()


@scenario
def log_files_are_rotated(server):
    """Every start adds lines: the file is begun anew when it is full, and old ones are packed and go."""
    if is_etcd(server):
        raise Skip("etcd has --enable-log-rotation from 3.5 on")
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        log = os.path.join(c.folder, "store.log")
        node.flags += ["--log-outputs", log, "--enable-log-rotation", "--log-rotation-config-json",
                       '{"maxsize": 1, "maxbackups": 2, "compress": true}']

        def backups():
            return sorted(name for name in os.listdir(c.folder) if name.startswith("store-2"))

        for _ in range(3):
            with open(log, "a", encoding="utf-8") as f:
                f.write("x" * (1 << 20) + "\n")
            c.start()
            wait_until(lambda: all(name.endswith(".log.gz") for name in backups()), 20 * SLOW, "packed files")
            node.stop()
        assert len(backups()) == 2, backups()
        with gzip.open(os.path.join(c.folder, backups()[-1]), "rt") as f:
            assert "x" * (1 << 20) in f.read()
        with open(log, encoding="utf-8") as f:
            assert "ready to serve client requests" in f.read()


@scenario
def a_log_that_cannot_be_written_stops_the_start(server):
    if is_etcd(server):
        raise Skip("etcd has other words")
    with Cluster(server, 1, start=False) as c:
        node = c.nodes[0]
        for flag, words in ((f"--log-outputs={c.folder}", f"--log-outputs: {c.folder}: Is a directory"),
                            ("--enable-log-rotation", "needs exactly one file")):
            node.flags = [flag]
            node.start()
            node.process.wait(20 * SLOW)
            assert node.kill() == 1 and words in node.log_tail(), node.log_tail()


@scenario
def log_lines_that_programs_read(server):
    """Every line is JSON, whatever there is to warn of, and what etcd's users wait for has etcd's words."""
    if is_etcd(server):
        raise Skip("etcd's log is JSON from 3.5 on")
    with Cluster(server, 1, ["--snapshot-count=10", "--enable-pprof"], start=False) as c:
        node = c.nodes[0]
        node.environment["ETCD_NOBODY_KNOWS"] = "1"
        c.start()

        def says(*messages):
            with open(node.log_path, encoding="utf-8") as log:
                told = [json.loads(line)["msg"] for line in log]
            return all(message in told for message in messages)

        assert says("unrecognized environment variable", "accepted, but has no effect")
        with Client(node.endpoint) as client:
            for i in range(50):
                revision = client.call("Put", key=b"a", value=b"%d" % i).header.revision
            client.call("Compact", revision=revision)
        wait_until(lambda: says("finished scheduled compaction"), 60 * SLOW, "the end of the compaction")
        join(c, node)
        wait_until(lambda: says("sent database snapshot"), 60 * SLOW, "a snapshot for the new member")


@scenario
def free_pages_are_given_back_at_the_start(server):
    if is_etcd(server):
        raise Skip("etcd has --bootstrap-defrag-threshold-megabytes from 3.5 on, by another name")

    def said(message):
        with open(node.log_path, encoding="utf-8") as log:
            return [line for line in map(json.loads, log) if line["msg"] == message]

    with Cluster(server, 1, ["--bootstrap-defrag-threshold-megabytes=2"]) as c:
        node = c.nodes[0]
        assert len(said("Skipping defragmentation")) == 1
        with Client(node.endpoint) as client:
            for i in range(200):
                client.call("Put", key=b"%d" % i, value=b"x" * 32768)
            revision = client.call("DeleteRange", key=b"\0", range_end=b"\0").header.revision
            client.call("Compact", revision=revision, physical=True)
        node.stop()
        node.start()
        node.wait_ready()
        wait_until(lambda: said("finished defragmenting"), 60 * SLOW, "a smaller file")
        before, after = (said(m)[0]["current-db-size-bytes"] for m in ("defragmenting", "finished defragmenting"))
        assert after < before - (2 << 20), (before, after)


DOCUMENTS = "/usr/share/doc/etcd-server"
RENAMED = {"etcd_server_proposal_failed_total", "etcd_wal_fsync_durations_seconds_bucket"}  # before etcd 3.1
MIXIN_OF_3_6 = """etcd_disk_backend_commit_duration_seconds_bucket etcd_disk_wal_fsync_duration_seconds_bucket
    etcd_mvcc_db_total_size_in_bytes etcd_mvcc_db_total_size_in_use_in_bytes etcd_network_client_grpc_received_bytes_total
    etcd_network_client_grpc_sent_bytes_total etcd_network_peer_received_bytes_total etcd_network_peer_sent_bytes_total
    etcd_network_peer_round_trip_time_seconds_bucket etcd_network_peer_sent_failures_total etcd_server_has_leader
    etcd_server_leader_changes_seen_total etcd_server_proposals_applied_total etcd_server_proposals_committed_total
    etcd_server_proposals_failed_total etcd_server_proposals_pending etcd_server_quota_backend_bytes grpc_server_handled_total
    grpc_server_handling_seconds_bucket grpc_server_started_total process_resident_memory_bytes""".split()


def names_of_dashboards_and_alerts():
    """The series that etcd's own dashboard and alerts ask for, from Debian's package."""
    texts = []
    for folder, _, files in os.walk(DOCUMENTS):
        for name in files:
            if "alert.rules.yml" in name or "grafana.json" in name or "sonnet" in name and "/v2" not in folder:
                read = gzip.open if name.endswith(".gz") else open
                with read(os.path.join(folder, name), "rt", encoding="utf-8") as f:
                    texts.append(f.read())
    names = set(re.findall(r"\b(?:etcd|grpc_server|process)_[a-z0-9_]+[a-z0-9]\b(?=[{\[)( ])", "\n".join(texts)))
    return {name for name in names - RENAMED if not name.startswith(("etcd_http_", "etcd_instance", "etcd_selector"))}


@scenario
def dashboards_and_alerts_have_series(server):
    """From the start, so that the first increase of a counter is seen."""
    if is_etcd(server):
        raise Skip("etcd has some only when there is something to count")
    names = names_of_dashboards_and_alerts() | set(MIXIN_OF_3_6)
    with Cluster(server, 3, flags=("--metrics=extensive",)) as c:
        with urllib.request.urlopen(c.nodes[0].client_url + "/metrics", timeout=30) as answer:
            series = set(re.findall(r"^(\w+)[{ ]", answer.read().decode(), re.M))
        assert names <= series, sorted(names - series)
