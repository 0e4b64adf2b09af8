"""pods/resize, pod-level resources and generations. resize.json has the answers of kube-apiserver 1.34.3; with --real, RECORD=1
writes them again."""
import json
import os
import pathlib

from access import Client, expect_none
from harness.hollow import STEP_S, HollowNodes
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

RECORDED = pathlib.Path(__file__).with_name("resize.json")
CORE = "/api/v1/namespaces/default"
MERGE = "application/merge-patch+json"
ONE, TWO = {"cpu": "1", "memory": "1Gi"}, {"cpu": "2", "memory": "2Gi"}
PAGES = {**ONE, "hugepages-2Mi": "4Mi"}
RESTARTS = [{"resourceName": "cpu", "restartPolicy": "RestartContainer"}]


def container(requests=None, limits=None, name="c", **fields):
    return {"name": name, "image": "i", "resources": {"requests": requests or {}, "limits": limits or {}}, **fields}


def main(*arguments, **fields):
    return {"containers": [container(*arguments, **fields)]}


def init(requests, **fields):
    return {**main(ONE), "initContainers": [container(requests, name="i", **fields)]}


# A spec, and the one that is sent to the subresource.
SPECS = {
    "grows": (main(ONE), main(TWO)),
    "same": (main(ONE), main({**ONE, "cpu": "1000m"})),
    "adds-limits": (main(ONE), main(ONE, TWO)),
    "other-fields": (main(ONE), {**main(TWO, image="other"), "activeDeadlineSeconds": 5}),
    "class": (main(ONE), main(ONE, ONE)),
    "best-effort": (main(), main(ONE)),
    "removes": (main(ONE, TWO), main({"cpu": "1"})),
    "above-limit": (main(ONE, TWO), main({**ONE, "cpu": "3"}, TWO)),
    "storage": (main(ONE), main({**ONE, "ephemeral-storage": "1Gi"})),
    "policy": (main(ONE), main(ONE, resizePolicy=RESTARTS)),
    "renames": (main(ONE), main(ONE, name="d")),
    "adds-container": (main(ONE), init(ONE)),
    "init": (init(ONE), init(TWO)),
    "sidecar": (init(ONE, restartPolicy="Always"), init(TWO, restartPolicy="Always")),
    "sidecar-storage": (init(ONE, restartPolicy="Always"), init({**ONE, "ephemeral-storage": "1"}, restartPolicy="Always")),
    "windows": ({**main(ONE), "os": {"name": "windows"}}, main(TWO)),
    "pod-level": ({**main(ONE), "resources": {"requests": TWO}}, main(TWO)),
    "adds-pod-level": (main(ONE), {"resources": {"requests": TWO}}),
    "never": ({**main(ONE, resizePolicy=RESTARTS), "restartPolicy": "Never"}, None),
    "from-limits": ({**main(), "resources": {"limits": ONE}}, None),
    "from-containers": ({**main({"cpu": "1"}), "resources": {"limits": TWO}}, None),
    "empty": ({**main(ONE), "resources": {}}, None),
    "pages": ({**main(PAGES, PAGES), "resources": {"requests": TWO}}, None),
    "few-pages": ({**main(PAGES, PAGES), "resources": {"limits": {**TWO, "hugepages-2Mi": "2Mi"}}}, None),
    "too-small": ({**main(TWO, TWO), "resources": {"requests": ONE, "limits": ONE}}, None),
    "names": ({**main(), "resources": {"limits": {"ephemeral-storage": "1", "a.b/c": "1", "x": "1", "cpu": "-1"}}}, None),
    "claims": ({**main(), "resources": {"claims": [{"name": "a"}]}}, None),
    "pod-level-windows": ({**main(), "resources": {"limits": ONE}, "os": {"name": "windows"}}, None),
}


def create(server, name, spec, query=""):
    return server.call("POST", f"{CORE}/pods{query}", {"metadata": {"name": name}, "spec": spec})


def resize(server, name, spec, query=""):
    return server.call("PATCH", f"{CORE}/pods/{name}/resize{query}", {"metadata": {"labels": {"a": "b"}}, "spec": spec}, MERGE)


def answer(server, name, spec, change):
    code, got = create(server, name, spec)
    if change:
        code, got = resize(server, name, change)
    if code >= 300:
        return sorted(f"{cause['field']}: {cause['message']}" for cause in got["details"]["causes"])
    spec = got["spec"]
    return json.dumps([got["metadata"]["generation"], got["metadata"].get("labels"), got["status"]["qosClass"],
                       spec.get("resources"), spec.get("activeDeadlineSeconds"),
                       [(c["image"], c["resources"]) for c in spec["containers"] + spec.get("initContainers", [])]], sort_keys=True)


def case_upstream134_resize_answers(server):
    found = {name: answer(server, name, *specs) for name, specs in SPECS.items()}
    if isinstance(server, UpstreamApiServer) and os.environ.get("RECORD"):
        RECORDED.write_text(json.dumps(found, indent=1) + "\n", "ascii")
    recorded = json.loads(RECORDED.read_text("ascii"))
    expect_none([f"{name}: {got}, not {recorded[name]}" for name, got in found.items() if got != recorded[name]])


def case_upstream134_resize_status(server):
    api, path = Client(server), f"{CORE}/pods/p"
    create(server, "p", {**main(ONE), "nodeName": "n"})
    ready = {"type": "Ready", "status": "True"}
    api.must("PATCH", f"{path}/status", {"status": {"observedGeneration": 1, "conditions": [{**ready, "observedGeneration": 1}]}})
    older = {"observedGeneration": None, "conditions": [ready], "containerStatuses": [{"name": "c", "state": {"running": {}}}]}
    status = api.must("PATCH", f"{path}/status", {"status": older})["status"]
    assert (status["observedGeneration"], status["conditions"][0]["observedGeneration"]) == (1, 1), status
    for negative in {"observedGeneration": -1}, {"conditions": [{**ready, "observedGeneration": -1}]}:
        assert "non-negative" in server.call("PATCH", f"{path}/status", {"status": negative}, MERGE)[1]["message"]
    assert "without support for resize" in resize(server, "p", main(TWO))[1]["message"]
    assert api.must("DELETE", path)["metadata"]["generation"] == 2


def case_upstream134_resize_of_static_pod(server):
    Client(server).must("POST", f"{CORE}/pods", {"metadata": {"name": "p", "annotations": {"kubernetes.io/config.mirror": "x"}},
                                                 "spec": {**main(ONE), "nodeName": "n"}})
    assert "static pods cannot be resized" in resize(server, "p", main(TWO))[1]["message"]
    debug = {"spec": {"ephemeralContainers": [{"name": "d", "image": "i"}]}}
    assert "static pods do not support" in server.call("PATCH", f"{CORE}/pods/p/ephemeralcontainers", debug, MERGE)[1]["message"]


def case_upstream134_resize_admission(server):
    def wait_refusal(send, name, spec, text):
        wait_until(lambda: text in send(server, name, spec, "?dryRun=All")[1].get("message", ""), STEP_S, text)

    api = Client(server)
    api.must("POST", f"{CORE}/limitranges", {"metadata": {"name": "l"}, "spec": {"limits": [{"type": "Pod", "min": {"cpu": "1"}}]}})
    create(server, "p", main(ONE))
    wait_refusal(resize, "p", main({**ONE, "cpu": "5m"}), "minimum cpu usage per Pod is 1, but request is 5m")
    wait_refusal(create, "q", {**main(), "resources": {"requests": {"cpu": "6m"}}}, "but request is 6m")
    api.must("POST", f"{CORE}/resourcequotas", {"metadata": {"name": "q"}, "spec": {"hard": {"cpu": "2"}}})
    api.must("PATCH", f"{CORE}/resourcequotas/q/status", {"status": {"hard": {"cpu": "2"}, "used": {"cpu": "1"}}})
    wait_refusal(resize, "p", main({**ONE, "cpu": "4"}), "requested: cpu=3, used: cpu=1")
    wait_refusal(create, "q", {**main(), "resources": {"requests": TWO}}, "requested: cpu=2, used: cpu=1")
    assert resize(server, "p", main(TWO))[0] == 200
    assert api.must("GET", f"{CORE}/resourcequotas/q")["status"]["used"] == {"cpu": "2"}
    if not isinstance(server, UpstreamApiServer):
        api.must("PATCH", f"{CORE}/pods/p/status", {"status": {
            "conditions": [{"type": "PodResizePending", "status": "True", "reason": "Infeasible"}],
            "containerStatuses": [{"name": "c", "resources": {"requests": ONE}}]}})
        wait_refusal(resize, "p", main({**ONE, "cpu": "9"}), "exceeded quota")


def case_upstream_resize_is_not_served(server):
    assert "generation" not in create(server, "p", main(ONE))[1]["metadata"]
    assert resize(server, "p", main(TWO))[0] == 404
    for path, name in ("/api/v1", "pods/resize"), ("/openapi/v3/api/v1", "{name}/resize"):
        assert name not in json.dumps(Client(server).must("GET", path)), path


def case_resize_needs_declared_features(server):
    api = Client(server)
    api.must("POST", "/api/v1/nodes", {"metadata": {"name": "n"}, "status": {"allocatable": {"cpu": "8", "memory": "8Gi"}}})
    create(server, "p", {**init(ONE), "nodeName": "n"})
    for feature, change in (("InPlacePodVerticalScalingInitContainers", init(TWO)),
                            ("InPlacePodLevelResourcesVerticalScaling", {"resources": {"requests": TWO}})):
        assert f"requires features {feature}" in resize(server, "p", change)[1]["message"]
        api.must("PATCH", "/api/v1/nodes/n/status", {"status": {"declaredFeatures": [feature]}})
        wait_until(lambda c=change: resize(server, "p", c)[0] == 200, STEP_S, feature)
    assert "pod-level resources cannot be removed" in resize(server, "p", {"resources": None})[1]["message"]


def case_upstream136_resize_must_fit_the_node(server):
    def refusal(name, requests):
        code, status = resize(server, name, main(requests), "?dryRun=All")
        return code if code != 403 else (status["message"].split("forbidden: ")[1], status["details"].get("causes"))

    api, small = Client(server), {"cpu": "100m", "memory": "100"}
    for name in "linux", "windows", "absent":
        create(server, name, {**main(small), "nodeName": name})
        if name != "absent":
            api.must("POST", "/api/v1/nodes", {"metadata": {"name": name, "labels": {"kubernetes.io/os": name}},
                                               "status": {"allocatable": {"cpu": "1", "memory": "1k"}}})
    full, lack = {"cpu": "1", "memory": "1k"}, "node didn't have enough allocatable resources: "
    wait_until(lambda: refusal("windows", full) == ('pod resize is only supported on linux nodes, node "windows" is "windows"',
                                                    [{"reason": "UnsupportedPlatform"}]), STEP_S, "the nodes")
    assert (refusal("linux", full), refusal("absent", small)) == (200, 200)
    assert refusal("absent", full) == ('node "absent" not found', None)
    assert refusal("linux", {"cpu": "1001m", "memory": "1001"}) == (
        f"{lack}cpu, requested: 1001, allocatable: 1000; memory, requested: 1001, allocatable: 1000", [{"reason": "NodeCapacity"}])


def case_device_health_names_a_claim(server):
    claims = [{"name": "a"}, {"name": "b", "request": "r"}]
    create(server, "p", {**main(resources={"claims": claims}),
                         "resourceClaims": [{"name": n, "resourceClaimName": n} for n in "ab"]})
    for name, length, code in ("a", 1, 200), ("b/r", 1024, 200), ("b", 1, 422), ("a/", 1, 422), ("a", 0, 422), ("a", 1025, 422):
        health = [{"name": f"claim:{name}", "resources": [{"resourceID": "d", "health": "Healthy", "message": "m" * length}]}]
        status = {"containerStatuses": [{"name": "c", "allocatedResourcesStatus": health}]}
        assert server.call("PATCH", f"{CORE}/pods/p/status", {"status": status}, MERGE)[0] == code, (name, length)


def case_resize_on_hollow_nodes(server):
    def reported():
        status = server.call("GET", f"{CORE}/pods/p")[1]["status"]
        return status.get("observedGeneration"), [one["resources"] for one in status.get("containerStatuses", [])]

    for path, name in ("/api/v1", "pods/resize"), ("/openapi/v3/api/v1", "{name}/resize"):
        assert name in json.dumps(Client(server).must("GET", path)), path
    with HollowNodes(server, 1, []):
        create(server, "p", {**main(ONE), "nodeName": "node01"})
        wait_until(lambda: reported() == (1, [{"requests": ONE}]), STEP_S, "the first status")
        resize(server, "p", main(TWO))
        wait_until(lambda: reported() == (2, [{"requests": TWO}]), STEP_S, "the resize")


def case_upstream134_subresources_own_their_fields(server):
    api = Client(server)
    api.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
    api.must("POST", f"{CORE}/pods?fieldManager=maker", {"metadata": {"name": "p"}, "spec": main(ONE)})
    patch = {"spec": {**main({"cpu": "2"}), "ephemeralContainers": [{"name": "e", "image": "i"}]}}
    for sub in "resize", "ephemeralcontainers":
        code, pod = api.call("PATCH", f"{CORE}/pods/p/{sub}?fieldManager={sub}", patch,
                             content_type="application/strategic-merge-patch+json")
        assert code == 200, pod
    owned = {entry["manager"]: entry["fieldsV1"] for entry in pod["metadata"]["managedFields"]}
    key = 'k:{"name":"c"}'
    assert owned["resize"] == {"f:spec": {"f:containers": {key: {"f:resources": {"f:requests": {"f:cpu": {}}}}}}}, owned
    assert "f:ephemeralContainers" in owned["ephemeralcontainers"]["f:spec"], owned


def case_upstream134_mirror_pods_have_no_claims(server):
    code, answer = Client(server).call("POST", f"{CORE}/pods", {
        "metadata": {"name": "p", "annotations": {"kubernetes.io/config.mirror": "x"}},
        "spec": {**main(), "nodeName": "n", "resourceClaims": [{"name": "a", "resourceClaimName": "a"}]}})
    assert code == 422 and "static pods do not support resource claims" in answer["message"], answer
