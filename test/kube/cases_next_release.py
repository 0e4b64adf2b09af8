"""What the API server does at --emulated-version=1.37, and not by default. The expectations come from Kubernetes' sources."""
import json

from cases_api import CONFIGMAPS, make, refused
from cases_custom import DEFINITIONS, VERSION, WIDGETS, define, definition
from cases_extension import SERVICES, address, available
from cases_sub import BUDGETS, MERGE, PODS, binding, evict, make_budget, make_pod, pod
from cases_top import page
from cases_way import node
from harness.checks import equal, expect
from harness.extension import extension
from harness.runner import Skip

NEXT = "--emulated-version=1.37"
METRICS = "/apis/metrics.k8s.io"
AGGREGATED = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"


def discovered(server, accept=AGGREGATED):
    """{group: {version: resources}}"""
    return {group["metadata"]["name"]: {v["version"]: [r["resource"] for r in v["resources"]] for v in group["versions"]}
            for group in server.call("GET", "/apis", headers={"Accept": accept})[1]["items"]}


def own_address():
    if address() is None:
        raise Skip("this machine has only loopback addresses")
    return address()


def make_service(server, name, *ports):
    server.create("/api/v1/namespaces/default/services", {"metadata": {"name": name}, "spec": {"ports": [{"port": 443}]}})
    server.create("/api/v1/namespaces/default/endpoints", {"metadata": {"name": name}, "subsets": [
        {"addresses": [{"ip": own_address()}], "ports": [{"port": port}]} for port in ports]})
    return {"namespace": "default", "name": name}


def case_next_release_is_hidden_by_default(server):
    def shown():
        pages = [server.must("GET", path) for path in ("/openapi/v2", "/openapi/v3", "/", "/apis", SERVICES)]
        text = json.dumps([pages, discovered(server)])
        condition = pages[0]["definitions"]["io.k8s.api.autoscaling.v2.HorizontalPodAutoscalerCondition"]["properties"]
        return {word for word in (*ungated, *gated) if word in text} | {"observedGeneration"} & set(condition)

    ungated = {'metrics.k8s.io/v1"', "metrics.v1.NodeMetrics", '"metrics.k8s.io", "version": "v1",', "runningInUserNamespace"}
    gated = {"/storagemigration", "v1.storagemigration", '"storagemigration.k8s.io", "version": "v1",', "clustertrustbundles",
             "podcertificaterequests", "devicetaintrules"}
    equal(shown(), set())
    equal([server.call("GET", path)[0] for path in (f"{METRICS}/v1", f"{METRICS}/v1/nodes", f"/openapi/v3{METRICS}/v1")], [404] * 3)
    server.restart(NEXT)
    equal(shown() - gated, {*ungated, "observedGeneration"})


def case_next_metrics(server):
    def versions():
        listed = [v["version"] for v in server.must("GET", METRICS)["versions"]]
        equal(list(discovered(server)["metrics.k8s.io"]), listed)
        return listed

    server.restart(NEXT)
    equal(versions(), ["v1", "v1beta1"])
    with node(server, ("main", "side")) as kubelet:
        kubelet.pages["/metrics/resource"] = page
        for version in versions():
            answers = [server.must("GET", f"{METRICS}/{version}/{path}") for path in ("nodes", "namespaces/default/pods/p")]
            equal({answer["apiVersion"] for answer in answers}, {f"metrics.k8s.io/{version}"})
            equal([(item.get("apiVersion"), item["usage"]["memory"]) for item in answers[0]["items"]], [(None, "900Mi")])
    with extension(server.folder, own_address(), f"{server.pki}/front-proxy-ca.crt") as other:
        other.pages = {f"{METRICS}/v1beta1": {"resources": []}, f"{METRICS}/v1beta1/nodes": {"from": "metrics-server"}}
        name = "v1beta1.metrics.k8s.io"
        server.create(SERVICES, {"metadata": {"name": name}, "spec": {
            "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100, "versionPriority": 100,
            "insecureSkipTLSVerify": True, "service": make_service(server, "metrics", other.port)}})
        server.until(lambda: "Passed" in (available(server, name) or ()), "the metrics-server")
        equal(server.must("GET", f"{METRICS}/v1beta1/nodes"), {"from": "metrics-server"})
        expect(versions() == ["v1beta1"] and server.call("GET", f"{METRICS}/v1/nodes")[0] == 404, "nothing competes with it")
        server.must("DELETE", f"{SERVICES}/{name}")
        server.until(lambda: server.call("GET", f"{METRICS}/v1")[0] == 200, "the built-in version")


def case_next_columns_of_definitions(server):
    def row():
        table = server.call("GET", DEFINITIONS, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
        return [(column["name"], column["priority"], cell) for column, cell
                in zip(table["columnDefinitions"], table["rows"][0]["cells"], strict=True)]

    body = definition(versions=[{**VERSION, "name": "v2", "storage": False}, VERSION,
                                {**VERSION, "name": "v3", "storage": False, "served": False}])
    body["spec"]["names"]["shortNames"] = ["w", "a"]
    define(server, body)
    name, created = row()
    server.restart(NEXT)
    equal(row(), [name, ("Scope", 0, "Namespaced"), ("Versions", 0, "v1(storage),v2"), created, ("Group", 1, "example.com"),
                  ("Kind", 1, "Widget"), ("ShortNames", 1, "w,a"), ("Established", 1, True)])


def case_next_rules_for_pods(server):
    def user(uid):
        status = {"containerStatuses": [{"name": "c", "user": {"linux": {"uid": uid, "gid": 0}}}]}
        return server.call("PATCH", f"{PODS}/p/status?dryRun=All", {"status": status}, MERGE)[0]

    def post(path, body):
        return server.call("POST", f"{path}?dryRun=All", body)[0]

    def answers():
        code, refusal = evict(server, "p")
        tuned = pod("q", securityContext={"sysctls": [{"name": f"net.ipv4.tcp_{name}", "value": "1"}
                                                      for name in ("slow_start_after_idle", "notsent_lowat")]})
        template = {"metadata": {"name": "t"}, "template": pod("t", volumes=[{"name": "v", "image": {}}])}
        return {"eviction": [code, *(cause["reason"] for cause in refusal["details"].get("causes", []))],
                "uid": [user(2 ** 32 - 1), user(2 ** 32)], "node": post(f"{PODS}/p/binding", binding("p", "Not a name")),
                "sysctls": [post(f"/api/v1/namespaces/{name}/pods", tuned) for name in ("latest", "pinned")],
                "image": post("/api/v1/namespaces/default/podtemplates", template)}

    for name, version in ("latest", "latest"), ("pinned", "v1.36"):
        server.create("/api/v1/namespaces", {"metadata": {"name": name, "labels": {
            "pod-security.kubernetes.io/enforce": "baseline", "pod-security.kubernetes.io/enforce-version": version}}})
    make_pod(server, "p", "Running")
    make_budget(server, "b", 1)
    server.must("PATCH", f"{BUDGETS}/b/status", {"status": {"disruptedPods": dict.fromkeys(range(2001), "2020-01-01T00:00:00Z")}})
    server.restart()  # so that the caches have all of it
    equal(answers(), {"eviction": [403], "uid": [422, 422], "node": 201, "sysctls": [403, 403], "image": 201})
    server.restart(NEXT)
    equal(answers(), {"eviction": [403, "DisruptionBudget"], "uid": [200, 422], "node": 500, "sysctls": [201, 403], "image": 422})


def case_next_rules_for_metadata(server):
    def is_born_deleted():
        body = make("a") | {"metadata": {"name": "a", "deletionTimestamp": "2020-01-01T00:00:00Z"}}
        made = server.must("PATCH", f"{CONFIGMAPS}/a?fieldManager=me&dryRun=All", body, "application/apply-patch+yaml")
        return "deletionTimestamp" in made["metadata"]

    rule = {"rule": "self.metadata.name.contains(self.metadata.name) && self.metadata.name != 'bad'"}
    body = definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {
        "openAPIV3Schema": {"type": "object", "x-kubernetes-validations": [rule]}}}])
    refused(server.call("POST", DEFINITIONS, body), 422, "Invalid", "exceeds budget")
    equal(is_born_deleted(), True)
    server.restart(NEXT)
    equal(is_born_deleted(), False)
    define(server, body)
    equal([server.call("POST", WIDGETS, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}})[0]
           for name in ("good", "bad")], [201, 422])
