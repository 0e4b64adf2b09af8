"""Schedulers and controller managers that watch the store: their writes are admitted, audited and encrypted, or refused."""
import concurrent.futures
import json
import os

from cases_api import expect
from cases_hollow import program
from cases_seal import configure, files_hold, keys
from harness.files import read_file, write_json
from harness.kube import STEP_S
from harness.processes import free_ports, wait_until

PODS = "/api/v1/namespaces/default/pods"
SETS = "/apis/apps/v1/namespaces/default/replicasets"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
MANAGER = "system:kube-controller-manager"
REPLICAS = "system:serviceaccount:kube-system:replicaset-controller"


def open_store(server, *flags):
    store = f"http://127.0.0.1:{free_ports(1)[0]}"
    server.restart(f"--store-listen={store}", *flags)
    return store


def audit_flags(server):
    write_json(f"{server.folder}/audit.json", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "Metadata"}]})
    return f"--audit-policy-file={server.folder}/audit.json", f"--audit-log-path={server.folder}/audit.log"


def audited(server):
    """(user, verb, resource) of each request in the audit log."""
    with open(f"{server.folder}/audit.log", encoding="utf-8") as f:
        events = [json.loads(line) for line in f if line.endswith("\n")]
    return {(e["user"]["username"], e["verb"], "/".join(filter(None, map(e["objectRef"].get, ("resource", "subresource")))))
            for e in events if "objectRef" in e}


def replica_set(server, name):
    spec = {"containers": [{"name": "c", "image": "image"}], "tolerations": [{"operator": "Exists"}]}
    server.create(SETS, {"metadata": {"name": name}, "spec": {
        "selector": {"matchLabels": {name: ""}}, "template": {"metadata": {"labels": {name: ""}}, "spec": spec}}})


def pods_of(server, name):
    return server.call("GET", f"{PODS}?labelSelector={name}")[1]["items"]


def deny_pods(server, expression):
    server.create(f"{ADMISSION}/validatingadmissionpolicies", {"metadata": {"name": "guard"}, "spec": {
        "validations": [{"expression": expression}], "matchConstraints": {"resourceRules": [
            {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}}})
    server.create(f"{ADMISSION}/validatingadmissionpolicybindings",
                  {"metadata": {"name": "guard"}, "spec": {"policyName": "guard", "validationActions": ["Deny"]}})


def wait_for_log(server, name, text):
    def has_text():
        return text in read_file(f"{server.folder}/{name}.log")
    wait_until(has_text, STEP_S, f"{name} logging: {text}")


def case_store_writers_go_through_the_api(server):
    """Pods and a custom resource are encrypted. The first round starts before there is any such pod."""
    config = configure(server, keys("aesgcm", 0), {"identity": {}}, resources=("pods", "things.example.test"))
    store = open_store(server, *audit_flags(server), f"--encryption-provider-config={config}")
    room = {"cpu": "1", "memory": "1Gi", "pods": "10"}
    server.create("/api/v1/nodes", {"metadata": {"name": "n"}, "status": {"capacity": room, "allocatable": room}})
    server.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
        "metadata": {"name": "things.example.test"},
        "spec": {"group": "example.test", "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}})
    things = "/apis/example.test/v1/namespaces/default/things"
    for name in ("first", "second"):
        with program(server, "kube-controller-manager", "--store", store, f"--kubeconfig={server.pki}/controller-manager.conf"), \
             program(server, "kube-scheduler", "--store", store, f"--kubeconfig={server.pki}/scheduler.conf"):
            wait_for_log(server, "kube-controller-manager", "caches synced")
            replica_set(server, name)
            pod, = wait_until(lambda name=name: [p for p in pods_of(server, name) if p["spec"].get("nodeName")], STEP_S,
                              "a bound pod")
            owner = {"apiVersion": "v1", "kind": "Pod", "name": pod["metadata"]["name"], "uid": pod["metadata"]["uid"]}
            server.create(things, {"apiVersion": "example.test/v1", "kind": "Thing",
                                   "metadata": {"name": name, "ownerReferences": [owner]}})
            server.call("DELETE", f"{PODS}/{pod['metadata']['name']}?gracePeriodSeconds=0")
            wait_until(lambda name=name: server.call("GET", f"{things}/{name}")[0] == 404, STEP_S, "the dependent's deletion")
            wait_until(lambda name=name: pods_of(server, name), STEP_S, "a pod in its place")
    expect(not files_hold(server, b'"generateName":"first-"') and files_hold(server, b'"name":"first"'),
           "a pod is in the store as plain text")
    with program(server, "kube-controller-manager", "--store", store, f"--metrics-kubeconfig={server.kubeconfig}"):
        deny_pods(server, f"request.userInfo.username != '{REPLICAS}' && !request.dryRun")
        trial = {"metadata": {"name": "trial"}, "spec": {"containers": [{"name": "c", "image": "image"}]}}
        wait_until(lambda: server.call("POST", f"{PODS}?dryRun=All", trial)[0] == 422, STEP_S, "the policy being in force")
        replica_set(server, "denied")
        wait_for_log(server, "kube-controller-manager", "ValidatingAdmissionPolicy 'guard'")
        expect(not pods_of(server, "denied"), "a denied pod was created")
    server.stop()
    seen = audited(server)
    expect({(REPLICAS, "create", "pods"), (REPLICAS, "update", "replicasets/status"), (MANAGER, "update", "leases"),
            ("system:kube-scheduler", "create", "pods/binding")} <= seen, seen)
    watched = {resource for user, verb, resource in seen if verb == "watch"}
    expect(watched == {"pods", "things"}, f"only encrypted objects are watched through the API server: {watched}")


def case_store_writers_without_an_api_server(server):
    """--store alone works while an API server would add nothing to its writes, and says why when it stops."""
    name = "kube-controller-manager"
    store = open_store(server)

    def refused(replicas, reason):
        replica_set(server, replicas)
        wait_for_log(server, name, reason)
        expect(not pods_of(server, replicas), f"a pod was written although {reason}")

    with program(server, name, "--store", store, "--leader-elect=false", "--controllers=replicaset"):
        server.create(f"{ADMISSION}/validatingwebhookconfigurations", {"metadata": {"name": "other"}, "webhooks": [{
            "name": "a.example.test", "admissionReviewVersions": ["v1"], "sideEffects": "None",
            "clientConfig": {"url": "https://127.0.0.1:1"},
            "rules": [{"apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["things", "things/*"]}]}]})
        replica_set(server, "plain")
        pod, = wait_until(lambda: pods_of(server, "plain"), STEP_S, "a pod")
        expect("serviceAccountName" not in pod["spec"], "the API server's disabled plugins are disabled here, too")

        deny_pods(server, "false")
        refused("guarded", 'ValidatingAdmissionPolicy \\"guard\\" has a rule for pods')
        plain = list(server.flags)
        server.restart(*audit_flags(server))
        server.call("DELETE", f"{ADMISSION}/validatingadmissionpolicies/guard")
        refused("audited", "an API server runs with --audit-policy-file")
        server.flags = plain
        server.restart(f"--encryption-provider-config={configure(server, keys('aesgcm', 0), resources=('pods.example.test',))}")
        refused("encrypted", "an API server runs with --encryption-provider-config")
        server.flags.pop()
        server.restart()
        replica_set(server, "again")
        wait_until(lambda: pods_of(server, "again"), STEP_S, "a pod once the rules are gone")


def case_store_writers_find_their_kubeconfigs_once_the_server_is_ready(server):
    def is_ready():
        try:
            return server.call("GET", "/readyz")[0] == 200
        except OSError:
            return False

    server.stop()
    os.unlink(f"{server.pki}/scheduler.conf")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        started = pool.submit(server.start)
        wait_until(is_ready, STEP_S, "readiness", 0)
        expect(os.path.exists(f"{server.pki}/scheduler.conf"), "ready before the start was complete")
        started.result()


def case_orphans_keep_the_data_that_controllers_do_not_cache(server):
    core = "/api/v1/namespaces/default"
    owner = server.create(f"{core}/configmaps", {"metadata": {"name": "owner"}})["metadata"]
    owned = {"name": "owned", "ownerReferences": [{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": owner["uid"]}]}
    for plural in "configmaps", "secrets":
        server.create(f"{core}/{plural}", {"metadata": owned, "data": {"a": "YQ=="}})
    with program(server, "kube-controller-manager", f"--kubeconfig={server.pki}/controller-manager.conf"):
        server.must("DELETE", f"{core}/configmaps/owner?propagationPolicy=Orphan")
        wait_until(lambda: server.call("GET", f"{core}/configmaps/owner")[0] == 404, STEP_S, "the owner's end")
    for plural in "configmaps", "secrets":
        orphan = server.must("GET", f"{core}/{plural}/owned")
        expect(orphan["data"] == {"a": "YQ=="} and not orphan["metadata"].get("ownerReferences"), orphan)
