"""What an API server answers while it loads its caches: after a restart, and after the store has compacted what it missed."""
import contextlib
import json
import os
import subprocess

from cases_api import CONFIGMAPS
from cases_seal import keys, restart
from harness.checks import equal, explained
from harness.frames import Relay
from harness.kube import ApiServer, make_client
from harness.processes import Cluster

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
SECRETS = "/api/v1/namespaces/default/secrets"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
MERGE = "application/merge-patch+json"
# What the requests for the store contain: the first page of a list has 250 keys.
FIRST_PAGE = b"/registry/configmaps/"
SECOND_PAGE = b"/registry/configmaps/default/m249\0"
WATCH = b"/registry0"
FORBIDS_UPDATES = {"metadata": {"name": "absent"}, "webhooks": [{
    "name": "absent.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
    "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
    "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["secrets"]}]}]}


@contextlib.contextmanager
def large_cluster(binary):
    """A server behind a relay, with a node whose pod mounts a Secret. Also yields a token of that pod, and a way to run kvctl."""
    folder = os.path.dirname(binary)
    with Cluster(f"{folder}/kvstored", 1) as cluster:
        url = cluster.nodes[0].client_url
        with Relay(int(url.rsplit(":", 1)[1])) as relay, ApiServer(binary, f"http://{relay.address}").share_token_key() as server:
            for i in range(260):
                server.create(CONFIGMAPS, {"metadata": {"name": f"m{i:03}"}})
            server.create("/api/v1/nodes", {"metadata": {"name": "n"}})
            server.create(LEASES, {"metadata": {"name": "n"}})
            server.create(SECRETS, {"metadata": {"name": "s"}})
            server.create("/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "a"}})
            server.create("/api/v1/namespaces/default/pods", {"metadata": {"name": "p"}, "spec": {
                "nodeName": "n", "serviceAccountName": "a", "containers": [{"name": "c", "image": "i"}],
                "volumes": [{"name": "v", "secret": {"secretName": "s"}}]}})
            token = server.create("/api/v1/namespaces/default/serviceaccounts/a/token", {"spec": {
                "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "p"}}})["status"]["token"]
            server.create(f"{ADMISSION}/validatingwebhookconfigurations", FORBIDS_UPDATES)
            make_client(server.pki, "system:node:n", "system:nodes")

            def kvctl(*arguments):
                return subprocess.check_output([f"{folder}/kvctl", "--endpoints", url, *arguments])

            with explained(server.log_text):
                yield server, relay, token, kvctl


def begin(server, method, path, body=None, identity="admin", **headers):
    """Sends a request. The result reads its response."""
    connection = server.connect(identity)
    connection.request(method, path, body and json.dumps(body), {"Content-Type": MERGE, **headers})

    def finish():
        with contextlib.closing(connection):
            response = connection.getresponse()
            return response.status, response.read().decode()

    return finish


def begin_what_needs_everything(server, token):
    """Each of these has another result if the server takes the objects that it has not loaded for absent."""
    begun = [begin(server, "PATCH", f"{SECRETS}/s", {"data": {"a": "YQ=="}}),
             begin(server, "GET", f"{SECRETS}/s", identity="system:node:n"),
             begin(server, "GET", "/api", identity=None, Authorization=f"Bearer {token}"),
             begin(server, "GET", f"{CONFIGMAPS}?resourceVersion=0")]
    equal(server.call("GET", "/readyz")[0], 500)  # by now, the server has read those requests

    def check():
        patched, read, known, listed = (finish() for finish in begun)
        assert patched[0] == 500 and "failed calling webhook" in patched[1], patched
        equal((read[0], known[0]), (200, 200))
        equal(len(json.loads(listed[1])["items"]), 260)

    return check


def renew(server, holder):
    code, lease = server.call("PATCH", f"{LEASES}/n", {"spec": {"holderIdentity": holder}}, MERGE, "system:node:n")
    assert code == 200, lease
    equal(server.must("GET", f"{LEASES}/n")["spec"], {"holderIdentity": holder})


def start_slowly(server, relay):
    server.stop()
    relay.hold(SECOND_PAGE)
    server.launch()
    server.until(lambda: "while loading the rest" in server.whole_log(), "the port")


def case_loading_serves_leases_and_nodes_first(server):
    with large_cluster(server.binary) as (server, relay, token, _):
        start_slowly(server, relay)
        check = begin_what_needs_everything(server, token)
        watched = begin(server, "GET", f"{LEASES}?watch=1&timeoutSeconds=1&resourceVersion=1")
        renew(server, "first")
        renew(server, "second")
        equal(server.call("PATCH", "/api/v1/nodes/n/status", {"status": {"phase": "Running"}}, MERGE, "system:node:n")[0], 200)
        equal(len(server.must("GET", "/api/v1/namespaces?resourceVersion=0")["items"]), 4)
        equal(server.call("GET", "/apis/apps/v1")[0], 200)
        equal(server.call("GET", f"{LEASES}/n", identity=None)[0], 403)
        assert relay.held and not server.is_ready()
        relay.hold(b"")
        check()
        equal([json.loads(line)["object"]["spec"].get("holderIdentity") for line in watched()[1].splitlines()],
              [None, "first", "second"])
        server.until(lambda: server.call("GET", "/readyz")[0] == 200, "readiness")


def case_loading_can_be_stopped(server):
    with large_cluster(server.binary) as (server, relay, _, _):
        start_slowly(server, relay)
        waiting = begin(server, "GET", CONFIGMAPS)
        equal(server.call("GET", "/readyz")[0], 500)
        server.process.terminate()
        code, status = waiting()
        equal((code, json.loads(status)["details"]), (429, {"retryAfterSeconds": 1}))
        relay.hold(b"")
        equal(server.process.wait(), 0)


def miss_a_compaction(server, relay, kvctl, then_hold):
    relay.hold(WATCH)
    relay.cuts_at.append(b"cut-here")
    server.call("POST", f"{CONFIGMAPS}?dryRun=All", {"metadata": {"name": "cut-here"}})
    server.until(lambda: relay.held, "a new watch")
    kvctl("put", "other", "1")
    kvctl("compaction", str(json.loads(kvctl("put", "other", "2", "-w", "json"))["header"]["revision"]))
    relay.hold(then_hold)
    server.until(lambda: relay.held, "a new list")


def case_loading_again_skips_no_webhook(server):
    for page in FIRST_PAGE, SECOND_PAGE:
        with large_cluster(server.binary) as (behind, relay, token, kvctl):
            under_way = behind.connect()
            under_way.request("PATCH", f"{SECRETS}/s", b"{", {"Content-Type": MERGE, "Content-Length": "21"})
            miss_a_compaction(behind, relay, kvctl, page)
            under_way.send(b'"data":{"a":"YQ=="}}')
            with contextlib.closing(under_way):
                equal(under_way.getresponse().status, 429)
            check = begin_what_needs_everything(behind, token)
            if page == SECOND_PAGE:
                renew(behind, "meanwhile")
            relay.hold(b"")
            check()
            assert "cannot write to the API" not in behind.whole_log()


def case_loading_refuses_writes_without_the_key_of_a_webhook(server):
    resources = ["validatingwebhookconfigurations.admissionregistration.k8s.io"]
    restart(server, keys("aesgcm", 0), resources=resources)
    server.create(SECRETS, {"metadata": {"name": "s"}})
    server.create(f"{ADMISSION}/validatingwebhookconfigurations", FORBIDS_UPDATES)
    restart(server, keys("aesgcm", 1), resources=resources)
    code, status = server.call("PATCH", f"{SECRETS}/s", {"data": {"a": "YQ=="}}, MERGE)
    assert code == 500 and "cannot decrypt one of the validatingwebhookconfigurations" in status["message"], status
    assert "data" not in server.must("GET", f"{SECRETS}/s")
