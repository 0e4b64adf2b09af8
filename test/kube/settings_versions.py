"""Controllers across an upgrade, and a change of --emulated-version."""
import base64
import json
import urllib.request

from access import Client
from cases_store_writers import open_store
from harness.kube import STEP_S
from harness.processes import free_ports
from settings_managers import NODES, POD, PODS, manage, own_server

APPS = "/apis/apps/v1/namespaces/default"
WORKLOADS = ("deployments", "daemonsets", "statefulsets")
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def workload(resource):
    """With each kind of nested metadata."""
    pod = {**POD, "tolerations": [{"operator": "Exists"}],
           "volumes": [{"name": "v", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}}]}
    spec = {"selector": {"matchLabels": {"app": resource}}, "template": {"metadata": {"labels": {"app": resource}}, "spec": pod}}
    if resource == "statefulsets":
        spec.update(serviceName="s", podManagementPolicy="Parallel",
                    volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}])
    return {"metadata": {"name": resource}, "spec": spec}


def store_as_earlier_releases(store, resource, found):
    """They wrote `creationTimestamp: null` into all nested metadata."""
    def add_null(value):
        if "metadata" in value:
            value["metadata"] = {"creationTimestamp": None, **value["metadata"]}
        return value

    del found["metadata"]["resourceVersion"]
    entry = {"key": f"/registry/{resource}/default/{found['metadata']['name']}",
             "value": json.dumps(json.loads(json.dumps(found), object_hook=add_null), separators=(",", ":"))}
    request = {name: base64.b64encode(text.encode()).decode() for name, text in entry.items()}
    urllib.request.urlopen(f"{store}/v3/kv/put", json.dumps(request).encode(), STEP_S).close()


def case_version_change_rolls_nothing_out(b):
    def run_as(version):
        b.stop_all()
        b.server.stop()
        b.server.version = version
        client = Client(b.server.start())
        manage(b, "--controllers=deployment,replicaset,daemonset,statefulset", f"--emulated-version={version}")
        return client

    def uids(path):
        return {o["metadata"]["uid"] for o in b.get(path)["items"] if "deletionTimestamp" not in o["metadata"]}

    def settled(n_pods):
        def is_settled():
            found = [b.get(f"{APPS}/{r}/{r}") for r in WORKLOADS]
            return all(o["status"].get("observedGeneration") == o["metadata"]["generation"] for o in found) and n_pods == sum(
                o["status"].get("updatedReplicas", 0) + o["status"].get("updatedNumberScheduled", 0) for o in found)
        b.until(is_settled, f"{n_pods} up-to-date pods")
        return uids(PODS), uids(f"{APPS}/replicasets") | uids(f"{APPS}/controllerrevisions")

    with own_server(b):
        store = open_store(b.server)
        c = run_as("1.32")
        c.must("POST", NODES, {"metadata": {"name": "n"}})
        for r in WORKLOADS:
            c.must("POST", f"{APPS}/{r}", workload(r))
        pods, revisions = settled(3)
        assert '"creationTimestamp": null' in json.dumps(b.get(f"{APPS}/controllerrevisions"))
        b.stop_all()
        for r in (*WORKLOADS, "replicasets"):
            for item in b.get(f"{APPS}/{r}")["items"]:
                store_as_earlier_releases(store, r, b.get(f"{APPS}/{r}/{item['metadata']['name']}"))
        for r in WORKLOADS:
            path = f"{APPS}/{r}/{r}"
            spec = b.get(path)["spec"]
            assert spec["template"]["metadata"]["creationTimestamp"] is None, spec
            c.must("PATCH", f"{path}/status", {"status": {"observedGeneration": 0}})
            assert b.get(path)["spec"] == spec, r
            assert list(b.get(path)["spec"]["template"]["metadata"]) == ["creationTimestamp", "labels"]
            c.connection.request("GET", path, headers={"Accept": "application/vnd.kubernetes.protobuf"})
            response = c.connection.getresponse()
            assert (response.read()[:4], response.status) == (b"k8s\0", 200), r
        for replicas, version in enumerate(("1.36", "1.32"), 2):
            c = run_as(version)
            for r in WORKLOADS:
                path = f"{APPS}/{r}/{r}"
                generation = b.get(path)["metadata"]["generation"]
                assert c.must("PATCH", path, workload(r))["metadata"]["generation"] == generation, (version, r)
                now = c.must("PATCH", path, {"spec": {"minReadySeconds" if r == "daemonsets" else "replicas": replicas}})
                assert version == "1.32" or "creationTimestamp" not in now["spec"]["template"]["metadata"], now
            more_pods, same_revisions = settled(1 + 2 * replicas)
            assert pods < more_pods and same_revisions == revisions, version
            pods = more_pods


def case_version_of_the_server_lacks_resources(b):
    """The leader must not wait for the caches of resources that are not served."""
    with own_server(b, "--emulated-version=1.32"):
        manage(b, "--leader-elect=true")
        b.until(lambda: b.get("/api/v1/namespaces/default/serviceaccounts")["items"], "the default service account")


def case_version_hides_content_of_a_namespace(b):
    """Controllers that read the store see objects that the API server does not serve, and cannot delete them."""
    store = f"http://127.0.0.1:{free_ports(1)[0]}"
    with own_server(b, f"--store-listen={store}") as server:
        Client(server).must("POST", "/api/v1/namespaces", {"metadata": {"name": "n"}})
        Client(server).must("POST", "/apis/resource.k8s.io/v1/namespaces/n/resourceclaimtemplates", {"metadata": {"name": "t"}})
        server.stop()
        server.version = "1.32"
        server.start()
        manage(b, f"--store={store}", "--emulated-version=1.32")
        Client(server).must("DELETE", "/api/v1/namespaces/n")
        b.until(lambda: server.call("GET", "/api/v1/namespaces/n")[0] == 404, "the namespace's deletion")


def case_version_selects_features(b):
    """Only 1.36 needs a node to declare RestartAllContainers, and counts a ReplicaSet's terminating pods."""
    container = {"name": "c", "image": "i", "restartPolicy": "Never", "restartPolicyRules": [
        {"action": "RestartAllContainers", "exitCodes": {"operator": "In", "values": [1]}}]}
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"tolerations": [{"operator": "Exists"}], "containers": [container]}}
    for version, is_new in ("1.34", False), ("1.36", True):
        with own_server(b, "--disable-admission-plugins=ServiceAccount"):
            b.server.call("POST", NODES, {"metadata": {"name": "n"}, "status": {"allocatable": {"pods": "9"}}})
            b.server.call("POST", f"{APPS}/replicasets", {"metadata": {"name": "r"}, "spec": {
                "selector": {"matchLabels": {"a": "b"}}, "template": template}})
            manage(b, "--controllers=replicaset", f"--emulated-version={version}")
            b.start("kube-scheduler", f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0", f"--emulated-version={version}")
            b.until(lambda: any("conditions" in pod["status"] for pod in b.get(PODS)["items"]), "a decision")
            b.until(lambda: b.get(f"{APPS}/replicasets/r")["status"]["replicas"] == 1, "the status")
            assert ("nodeName" in b.get(PODS)["items"][0]["spec"]) != is_new, version
            assert ("terminatingReplicas" in b.get(f"{APPS}/replicasets/r")["status"]) == is_new, version
