"""What an API server answers while it loads its caches: after a restart, and after the store has compacted what it missed. Also
while a cache stays empty because a key is lost."""
import contextlib
import json
import os
import subprocess
import threading

from cases_api import CONFIGMAPS, refused
from cases_hostile import sockets
from cases_seal import keys, restart
from harness import h2
from harness.checks import equal, explained
from harness.frames import Relay
from harness.kube import ApiServer, kubectls, make_client
from harness.processes import STEP_S, Cluster
from harness.webhook import webhooks

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
SECRETS = "/api/v1/namespaces/default/secrets"
PODS = "/api/v1/namespaces/default/pods"
POD = {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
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
            server.create(PODS, {"metadata": {"name": "p"}, "spec": {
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


def case_loading_ends_a_request_at_its_timeout(server):
    with large_cluster(server.binary) as (server, relay, _, _):
        start_slowly(server, relay)
        equal(server.call("POST", f"{CONFIGMAPS}?timeout=100ms", {"metadata": {"name": "late"}})[0], 429)
        relay.hold(b"")
        equal(server.call("GET", f"{CONFIGMAPS}/late")[0], 404)


def asked_for_fewer(relay):
    """The limit of a range is its field 3: 250 takes two bytes, and a quarter of it one."""
    return any(SECOND_PAGE in frame and b"\x18\x3f" in frame for _, frame in relay.held)


def case_loading_asks_for_less_when_a_page_is_late(server):
    """On a slow link, the same page would be late every time."""
    with large_cluster(server.binary) as (server, relay, _, _):
        start_slowly(server, relay)
        relay.sent.clear()
        server.until(lambda: asked_for_fewer(relay), "a smaller page")
        relay.hold(b"")
        equal(len(server.must("GET", CONFIGMAPS)["items"]), 260)
        assert not any(FIRST_PAGE + b"\x12" in payload for _, payload in relay.sent), "it began again"


def lose_the_watch(server, relay):
    relay.hold(WATCH)
    relay.cuts_at.append(b"cut-here")
    server.call("POST", f"{CONFIGMAPS}?dryRun=All", {"metadata": {"name": "cut-here"}})
    server.until(lambda: relay.held, "a new watch")


def compact(server, relay, kvctl, then_hold):
    kvctl("put", "other", "1")
    kvctl("compaction", str(json.loads(kvctl("put", "other", "2", "-w", "json"))["header"]["revision"]))
    relay.hold(then_hold)
    server.until(lambda: relay.held, "a new list")


def case_loading_again_skips_no_webhook(server):
    for page in FIRST_PAGE, SECOND_PAGE:
        with large_cluster(server.binary) as (behind, relay, token, kvctl):
            under_way = behind.connect()
            under_way.request("PATCH", f"{SECRETS}/s", b"{", {"Content-Type": MERGE, "Content-Length": "21"})
            lose_the_watch(behind, relay)
            compact(behind, relay, kvctl, page)
            under_way.send(b'"data":{"a":"YQ=="}}')
            with contextlib.closing(under_way):
                equal(under_way.getresponse().status, 429)
            check = begin_what_needs_everything(behind, token)
            if page == SECOND_PAGE:
                renew(behind, "meanwhile")
            relay.hold(b"")
            check()
            assert "cannot write to the API" not in behind.whole_log()


def case_loading_again_ends_writes_that_are_under_way(server):
    """One waits for a webhook, and the other for the caches to catch up."""
    asked, may_answer = threading.Event(), threading.Event()

    def slowly(_):
        asked.set()
        return {"allowed": may_answer.wait(STEP_S)}

    with large_cluster(server.binary) as (server, relay, _, kvctl), webhooks(server.folder, {"/": slowly}) as hooks:
        hook = hooks.hook("slow.example.com", "/", rules=FORBIDS_UPDATES["webhooks"][0]["rules"], timeoutSeconds=30)
        server.create(f"{ADMISSION}/mutatingwebhookconfigurations",
                      {"metadata": {"name": "slow"}, "webhooks": [hook]})
        patched = begin(server, "PATCH", f"{SECRETS}/s", {"data": {"a": "YQ=="}})
        assert asked.wait(STEP_S)
        lose_the_watch(server, relay)
        kvctl("put", "other", "0")
        deleted = begin(server, "DELETE", CONFIGMAPS)
        server.must("GET", f"{LEASES}/n")  # by now, the server has asked the store for its revision
        compact(server, relay, kvctl, SECOND_PAGE)
        may_answer.set()
        equal((patched()[0], deleted()[0]), (429, 429))
        relay.hold(b"")
        equal(len(server.must("GET", CONFIGMAPS)["items"]), 260)


def case_loading_holds_few_requests(server):
    """The bodies come last, because one that has arrived with its head no longer counts."""
    with large_cluster(server.binary) as (server, relay, _, _), contextlib.ExitStack() as stack:
        start_slowly(server, relay)
        connections = [stack.enter_context(contextlib.closing(server.connect())) for _ in range(33)]
        for i, connection in enumerate(connections):
            connection.request("PATCH", f"{CONFIGMAPS}/m{i:03}", b"", {"Content-Type": MERGE, "Content-Length": "2"})
            if i == 31:
                renew(server, "meanwhile")
        equal(connections.pop().getresponse().status, 429)
        relay.hold(b"")
        for connection in connections:
            connection.send(b"{}")
            equal(connection.getresponse().status, 200)


def case_loading_holds_more_requests_of_nodes(server):
    """32 for each node, beside the 200 of all clients. Refused watches would be repeated every second."""
    own_pods = f"{PODS}?fieldSelector=spec.nodeName%3Dn&resourceVersion=0"
    with large_cluster(server.binary) as (server, relay, _, kvctl), contextlib.ExitStack() as stack:
        for name in "n2", "n3":
            server.create("/api/v1/nodes", {"metadata": {"name": name}})
        connections = [stack.enter_context(contextlib.closing(server.connect(identity)))
                       for identity in ["system:node:n"] * 3 * 32 + ["admin"] * 200]
        for connection in connections:
            connection.request("GET", "/version")
            connection.getresponse().read()
        lose_the_watch(server, relay)
        compact(server, relay, kvctl, SECOND_PAGE)
        renew(server, "before")
        for connection in connections:
            connection.request("GET", own_pods)
        renew(server, "meanwhile")
        for identity in "system:node:n", "admin":
            equal(server.call("GET", own_pods, identity=identity)[0], 429)
        relay.hold(b"")
        for response in (connection.getresponse() for connection in connections):
            equal((response.status, len(json.load(response).get("items", []))), (200, 1))


def case_loading_leaves_room_for_other_nodes(server):
    """A connection with too many requests fills the 200 places of all clients, but not those of the other nodes.
    The lists are empty, so that all responses fit into the connection's first window."""
    own_pods = f"{PODS}?fieldSelector=spec.nodeName%3Dn&labelSelector=absent&resourceVersion=0"
    with large_cluster(server.binary) as (server, relay, _, _):
        server.create("/api/v1/nodes", {"metadata": {"name": "n2"}})
        make_client(server.pki, "system:node:n2", "system:nodes")
        start_slowly(server, relay)
        with sockets(server, 1, alpn="h2", identity="system:node:n") as (greedy,):
            h2.begin_h2(greedy)
            greedy.sendall(b"".join(h2.headers(2 * i + 1, own_pods) for i in range(32 + 200 + 1)))
            bodies = (json.loads(payload) for kind, _, payload in h2.frames(greedy) if kind == h2.DATA and payload)
            equal(next(bodies, {}).get("code"), 429)
            other = begin(server, "GET", f"{PODS}?fieldSelector=spec.nodeName%3Dn2", identity="system:node:n2")
            renew(server, "meanwhile")
            relay.hold(b"")
            equal(other()[0], 200)
            # Requests that have waited too long get 429 as well, so the first refusal alone proves no limit.
            kinds = [next(bodies, {}).get("kind") for _ in range(32 + 200)]
            equal(kinds.count("PodList"), 32 + 200)


def lose_the_key_of(server, resource, path, body):
    restart(server, keys("aesgcm", 0), resources=[resource])
    server.create(path, body)
    restart(server, keys("aesgcm", 1), resources=[resource])


def case_lost_key_of_a_webhook_stops_writes(server):
    server.create(SECRETS, {"metadata": {"name": "s"}})
    lose_the_key_of(server, "validatingwebhookconfigurations.admissionregistration.k8s.io",
                    f"{ADMISSION}/validatingwebhookconfigurations", FORBIDS_UPDATES)
    refused(server.call("PATCH", f"{SECRETS}/s", {"data": {"a": "YQ=="}}, MERGE), 500, "InternalError",
            "cannot decrypt one of the validatingwebhookconfigurations")
    assert "data" not in server.must("GET", f"{SECRETS}/s")
    server.create("/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": "none"}})


def case_lost_key_of_a_quota_stops_creating(server):
    server.create(LEASES, {"metadata": {"name": "n"}})
    lose_the_key_of(server, "resourcequotas", "/api/v1/namespaces/default/resourcequotas",
                    {"metadata": {"name": "none"}, "spec": {"hard": {"secrets": "0"}}})
    refused(server.call("POST", SECRETS, {"metadata": {"name": "s"}}), 500, "InternalError", "one of the resourcequotas")
    server.must("PATCH", f"{LEASES}/n", {"spec": {"holderIdentity": "n"}})


def case_lost_key_of_a_budget_stops_evictions(server):
    server.create(PODS, POD)
    server.must("PATCH", f"{PODS}/p/status", {"status": {"phase": "Running"}})
    lose_the_key_of(server, "poddisruptionbudgets.policy", "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
                    {"metadata": {"name": "all"}, "spec": {"selector": {}, "maxUnavailable": 0}})
    refused(server.call("POST", f"{PODS}/p/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "p"}}),
            500, "InternalError", "one of the poddisruptionbudgets")
    assert "deletionTimestamp" not in server.must("GET", f"{PODS}/p")["metadata"]


def case_lost_key_of_a_default_class_stops_creating(server):
    lose_the_key_of(server, "storageclasses.storage.k8s.io", "/apis/storage.k8s.io/v1/storageclasses", {
        "metadata": {"name": "usual", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": "a/b"})
    refused(server.call("POST", "/api/v1/namespaces/default/persistentvolumeclaims", {"metadata": {"name": "c"}, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}), 500, "InternalError", "storageclasses")


def case_lost_key_of_a_definition_hides_no_objects(server):
    lose_the_key_of(server, "customresourcedefinitions.apiextensions.k8s.io", DEFINITIONS, {
        "metadata": {"name": "things.example.com"},
        "spec": {"group": "example.com", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"}, "versions": [
            {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}})
    refused(server.call("GET", "/apis/example.com/v1/things/one"), 500, "InternalError", "encrypted")
    equal(server.call("GET", "/apis/apps/v1/things")[0], 404)
    # client-go reports a stale version, or one whose list fails, as incomplete discovery.
    aggregated = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}
    equal([group["metadata"]["name"] for group in server.call("GET", "/apis", headers=aggregated)[1]["items"]
           if group["versions"][0]["freshness"] == "Stale"], ["undecryptable-definitions.keelson.io"])
    equal(server.must("GET", "/apis")["groups"][-1]["preferredVersion"]["groupVersion"], "undecryptable-definitions.keelson.io/v1")
    for kubectl in kubectls():
        assert b"kube-system" in subprocess.check_output([kubectl, f"--kubeconfig={server.kubeconfig}", "get", "namespaces",
                                                          f"--cache-dir={server.folder}/cache"], timeout=STEP_S)
    refused(server.call("GET", "/apis/undecryptable-definitions.keelson.io/v1"), 500, "InternalError", "encrypted")
    restart(server, keys("aesgcm", 1, 0), resources=["customresourcedefinitions.apiextensions.k8s.io"])
    groups = [group["name"] for group in server.must("GET", "/apis")["groups"]]
    assert "example.com" in groups and not any("undecryptable" in name for name in groups), groups


def case_lost_key_of_objects_that_another_server_writes(server):
    """A server does not start with these."""
    with large_cluster(server.binary) as (server, _, _, kvctl):
        def seal(resource):
            kvctl("put", f"/registry/{resource}/lost", "k8s:enc:aesgcm:v1:other:" + "x" * 40)
            server.until(lambda: f'"resource":"{resource}"' in server.whole_log(), f"the {resource}")

        seal("priorityclasses")
        refused(server.call("POST", PODS, {**POD, "metadata": {"name": "new"}}), 500, "InternalError", "priorityclasses")
        server.must("PATCH", f"{PODS}/p", {"metadata": {"labels": {"a": "b"}}})
        seal("namespaces")
        refused(server.call("PATCH", f"{PODS}/p", {"metadata": {"labels": None}}, MERGE), 500, "InternalError", "namespaces")
        refused(server.call("DELETE", "/api/v1/nodes"), 500, "InternalError", "encrypted")


def case_lost_key_of_a_secret_admits_no_removed_machine(server):
    lose_the_key_of(server, "secrets", SECRETS, {"metadata": {"name": "s"}})
    server.create("/api/v1/namespaces/kube-system/secrets", {"metadata": {"name": "keelson-removed"}, "data": {"gone": "dGFn"}})
    for node, code in ("gone", 401), ("other", 200):
        make_client(server.pki, f"system:node:{node}", "system:nodes")
        equal(server.call("GET", "/api", identity=f"system:node:{node}")[0], code)


def case_lost_key_of_the_removed_machines_admits_no_node(server):
    lose_the_key_of(server, "secrets", "/api/v1/namespaces/kube-system/secrets",
                    {"metadata": {"name": "keelson-removed"}, "data": {"gone": "dGFn"}})
    for node in "gone", "other":
        make_client(server.pki, f"system:node:{node}", "system:nodes")
        refused(server.call("GET", "/api", identity=f"system:node:{node}"), 500, "InternalError", "keelson-removed cannot be read")
    server.must("GET", "/api")
    restart(server, keys("aesgcm", 1, 0))
    equal([server.call("GET", "/api", identity=f"system:node:{node}")[0] for node in ("gone", "other")], [401, 200])
