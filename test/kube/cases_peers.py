"""Two API servers on one store that serve different resources."""
import contextlib
import socket
import subprocess

from cases_api import refused
from cases_extension import SERVICES
from cases_next_release import AGGREGATED, METRICS, NEXT, discovered
from harness.checks import equal, expect
from harness.kube import ApiServer, make_client
from harness.processes import free_ports

CLASSES = "/apis/resource.k8s.io/v1/deviceclasses"
HERE = "--peer-advertise-ip=127.0.0.1"


def older_peer(server, *flags):
    """Restarts the server at 1.37 with the flags. Returns one of 1.33, which is not started yet."""
    store = f"http://127.0.0.1:{free_ports(1)[0]}"
    server.restart(NEXT, f"--store-listen={store}", HERE, *flags)
    older = ApiServer(server.binary, store, [HERE, "--feature-gates=UnknownVersionInteroperabilityProxy=true",
                                             f"--peer-ca-file={server.pki}/ca.crt"])
    older.pki, older.version = server.pki, "1.33"
    return older


def case_peers_serve_what_a_server_lacks(server):
    with older_peer(server) as older:
        registered = f"{SERVICES}/v1.resource.k8s.io"
        uid = server.until(lambda: server.call("GET", registered)[1]["metadata"].get("uid"), "the APIService")
        with contextlib.closing(older.watch(f"{CLASSES}?watch=1")) as watch:
            made = older.create(CLASSES, {"metadata": {"name": "a"}})
            equal([watch.next()["object"], server.must("GET", f"{CLASSES}/a")], [made, made])
        equal(older.must("GET", f"{METRICS}/v1/nodes")["apiVersion"], "metrics.k8s.io/v1")
        make_client(server.pki, "jane")
        refused(older.call("GET", CLASSES, identity="jane"), 403, "Forbidden")
        refused(older.call("GET", CLASSES, headers={"X-Kubernetes-Peer-Proxied": "true"}), 404, "NotFound")
        refused(older.call("GET", f"{CLASSES}s"), 404, "NotFound")
        merged, whole = ({group: [(version, sorted(names)) for version, names in versions.items()]
                          for group, versions in discovered(one).items()} for one in (older, server))
        equal(merged, whole)
        expect("resource.k8s.io" not in discovered(older, f"{AGGREGATED};profile=nopeer"), "its own resources")
        equal(server.must("GET", registered)["metadata"]["uid"], uid)
        older.restart("--authorization-mode=AlwaysAllow")
        refused(older.call("GET", CLASSES, identity="jane"), 403, "Forbidden", 'User "jane"')  # says the peer
        older.restart(f"--peer-ca-file={server.pki}/front-proxy-ca.crt")
        refused(older.call("GET", CLASSES), 503, "ServiceUnavailable", "certificate")
        older.restart("--peer-ca-file=")
        refused(older.call("GET", CLASSES), 404, "NotFound")


def case_peers_that_cannot_be_asked(server):
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        with older_peer(server, f"--peer-advertise-port={deaf.getsockname()[1]}") as older:
            refused(older.call("GET", CLASSES), 503, "ServiceUnavailable")
            older.stop()
            server.restart("--peer-advertise-port=", "--peer-advertise-ip=")
            refused(older.start().call("GET", CLASSES), 404, "NotFound")
    for flags, why in (([HERE, "--emulated-version=1.35"], "need the feature gate"), (["--peer-advertise-ip=a"], "IP address"),
                       (["--peer-advertise-port=65536"], "1 to 65535")):
        ended = subprocess.run([server.binary, *flags, "--version"], capture_output=True, text=True, check=False)
        expect(ended.returncode == 2 and why in ended.stderr, ended)
