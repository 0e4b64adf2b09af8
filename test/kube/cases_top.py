"""metrics.k8s.io: what nodes and pods use, from a kubelet of this test, as kubectl top and others read it."""
import json
import time

from cases_hollow import expect
from cases_way import node
from harness.hollow import STEP_S, HollowNodes
from harness.kube import kubectls, make_client
from harness.kubectl import Kubectl
from harness.processes import wait_until

GROUP = "/apis/metrics.k8s.io/v1beta1"
# Cores and bytes in use; the node's own are under None.
USED = {None: (0.5, 900 << 20), "main": (0.25, 100 << 20), "side": (0.1, 20 << 20)}


def page(used=None, pod="p", began=1600000000):
    """What a kubelet says at /metrics/resource of containers that have been at work since `began`."""
    now = time.time()
    lines = []
    for name, (cores, memory) in (used or USED).items():
        what, labels = ("container", f'{{container="{name}",namespace="default",pod="{pod}"}}') if name else ("node", "")
        stamp = int(now * 1000)
        lines += [f"# TYPE {what}_cpu_usage_seconds_total counter",
                  f"{what}_cpu_usage_seconds_total{labels} {(now - began) * cores:.9f} {stamp}",
                  f"{what}_memory_working_set_bytes{labels} {memory:.6e} {stamp}"]
        if name:
            lines.append(f"container_start_time_seconds{labels} {began:e} {stamp}")
    return "\n".join(lines) + "\nscrape_error 0\n"


def table(text):
    return [line.split() for line in text.splitlines()]


def cores(amount):
    """An amount of CPU in cores."""
    scale = {"n": 1e-9, "u": 1e-6, "m": 1e-3}.get(amount[-1])
    return float(amount[:-1]) * scale if scale else float(amount)


def case_top_objects(server):
    with node(server, ("main", "side")) as kubelet:
        kubelet.pages["/metrics/resource"] = page
        server.call("PATCH", "/api/v1/nodes/n", {"metadata": {"labels": {"disk": "ssd"}}}, "application/merge-patch+json")
        code, nodes = server.call("GET", f"{GROUP}/nodes")
        expect((code, nodes["kind"], nodes["apiVersion"]) == (200, "NodeMetricsList", "metrics.k8s.io/v1beta1"), nodes)
        one, = nodes["items"]
        expect(one["metadata"]["name"] == "n" and one["metadata"]["labels"] == {"disk": "ssd"}, one)
        expect(abs(cores(one["usage"]["cpu"]) - 0.5) < 0.01 and one["usage"]["memory"] == "900Mi", one)
        expect(0.9 < float(one["window"].rstrip("s")) < 20 and one["timestamp"].endswith("Z"), one)
        code, pods = server.call("GET", f"{GROUP}/pods")
        expect(code == 200 and len(pods["items"]) == 1, pods)
        containers = {c["name"]: c["usage"] for c in pods["items"][0]["containers"]}
        expect(abs(cores(containers["main"]["cpu"]) - 0.25) < 0.01 and containers["side"]["memory"] == "20Mi", pods)
        asked = len(kubelet.asked)
        expect(asked == 2, "two pages for all of this")
        code, one = server.call("GET", f"{GROUP}/namespaces/default/pods/p")
        expect((code, one["kind"], one["metadata"]["namespace"]) == (200, "PodMetrics", "default"), one)
        shown = server.call("GET", f"{GROUP}/nodes/n", headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
        expect([(row["cells"][0], row["cells"][2]) for row in shown["rows"]] == [("n", "900Mi")], shown)
        for path, count in (("nodes?labelSelector=disk%3Dssd", 1), ("nodes?labelSelector=disk%3Dhdd", 0),
                            ("pods?fieldSelector=metadata.name%3Dp", 1), ("pods?fieldSelector=metadata.name%3Dq", 0),
                            ("namespaces/kube-system/pods", 0)):
            code, found = server.call("GET", f"{GROUP}/{path}")
            expect((code, len(found["items"])) == (200, count), (path, found))
        expect(len(kubelet.asked) == asked, "figures are good for some seconds")


def case_top_refusals(server):
    with node(server) as kubelet:
        del kubelet.pages  # the kubelet breaks off
        for method, path, code, text in (
                ("GET", "nodes/x", 404, 'nodes "x" not found'),
                ("GET", "namespaces/default/pods/x", 404, 'pods "x" not found'),
                ("GET", "nodes/n", 404, 'nodemetrics.metrics.k8s.io "n" not found'),
                ("GET", "namespaces/default/pods/p", 404, 'podmetrics.metrics.k8s.io "default/p" not found'),
                ("GET", "nodes?watch=1", 405, 'watch is not supported on resources of kind "nodes.metrics.k8s.io"'),
                ("DELETE", "nodes/n", 405, "the server does not allow this method on the requested resource"),
                ("GET", "nodes?labelSelector=a%3D%3D%3D", 400, None)):
            answer = server.call(method, f"{GROUP}/{path}")
            expect(answer[0] == code and text in (None, answer[1]["message"]), (path, answer))
        expect(server.call("GET", f"{GROUP}/nodes")[1]["items"] == [], "no figures")
        expect(len(kubelet.asked) == 1, "a kubelet that does not answer is left alone for a while")


def case_top_discovery(server):
    groups = server.call("GET", "/apis")[1]["groups"]
    expect(groups[-1]["preferredVersion"]["groupVersion"] == "metrics.k8s.io/v1beta1", "behind those that own the names")
    resources = server.call("GET", GROUP)[1]["resources"]
    expect([(r["name"], r["kind"], r["singularName"], r["namespaced"], r["verbs"]) for r in resources]
           == [("nodes", "NodeMetrics", "", False, ["get", "list"]), ("pods", "PodMetrics", "", True, ["get", "list"])], resources)
    wanted = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
    every = server.call("GET", "/apis", headers={"Accept": wanted})[1]
    expect(any(g["metadata"]["name"] == "metrics.k8s.io" for g in every["items"]), every)
    document = server.call("GET", "/openapi/v3/apis/metrics.k8s.io/v1beta1")[1]
    expect(f"{GROUP}/namespaces/{{namespace}}/pods/{{name}}" in document["paths"], document["paths"].keys())
    window = document["components"]["schemas"]["io.k8s.metrics.pkg.apis.metrics.v1beta1.NodeMetrics"]["properties"]["window"]
    expect("metav1.Duration" in json.dumps(window) or "meta.v1.Duration" in json.dumps(window), window)


def case_top_kubectl(server):
    with node(server, ("main", "side")) as kubelet:
        kubelet.pages["/metrics/resource"] = page
        allocatable = {"status": {"allocatable": {"cpu": "2", "memory": "1800Mi"}, "capacity": {"cpu": "2", "memory": "1800Mi"}}}
        server.call("PATCH", "/api/v1/nodes/n/status", allocatable, "application/merge-patch+json")
        for program in kubectls():
            kubectl = Kubectl(server.kubeconfig, program=program)
            for words, want in (
                    (["nodes"], [["n", "500m", "25%", "900Mi", "50%"]]),
                    (["node", "n", "--no-headers"], None),
                    (["pods"], [["p", "350m", "120Mi"]]),
                    (["pod", "p", "--containers"], [["p", "main", "250m", "100Mi"], ["p", "side", "100m", "20Mi"]]),
                    (["pods", "-A", "--sort-by=cpu"], [["default", "p", "350m", "120Mi"]])):
                out = kubectl("top", *words)
                expect(want is None or close(table(out)[1:], want), (program, words, out))
            out = kubectl("get", "nodes.metrics.k8s.io")
            expect(table(out)[0] == ["NAME", "CPU", "MEMORY", "WINDOW"] and table(out)[1][2] == "900Mi", out)
            out = kubectl("get", "--raw", f"{GROUP}/nodes/n")
            expect(json.loads(out)["kind"] == "NodeMetrics", out)


def close(rows, want):
    """The same, but for a few thousandths of a core."""
    def same(a, b):
        return abs(int(a[:-1]) - int(b[:-1])) <= 5 if b.endswith("m") and a.endswith("m") else a == b

    return len(rows) == len(want) and all(len(r) == len(w) and all(map(same, r, w)) for r, w in zip(rows, want))


def case_top_simulated(server):
    with HollowNodes(server, 2):
        for program in kubectls()[:1]:
            done = Kubectl(server.kubeconfig, program=program).run("top", "nodes", text=True)
            expect(done.returncode == 1, done)
            err = done.stderr
            expect("metrics not available yet" in err and "simulated nodes and their pods have no" in err, err)


def case_top_roles(server):
    """Whoever may view a namespace may see what its pods use; of nodes, who may view the cluster."""
    make_client(server.pki, "viewer")
    subjects = [{"kind": "User", "name": "viewer", "apiGroup": "rbac.authorization.k8s.io"}]
    role = {"kind": "ClusterRole", "name": "view", "apiGroup": "rbac.authorization.k8s.io"}
    pods = f"{GROUP}/namespaces/default/pods"
    expect(server.call("GET", pods, identity="viewer")[0] == 403, "nobody in particular")
    group = "/apis/rbac.authorization.k8s.io/v1"
    server.create(f"{group}/namespaces/default/rolebindings",
                  {"metadata": {"name": "v"}, "subjects": subjects, "roleRef": role})
    wait_until(lambda: server.call("GET", pods, identity="viewer")[0] == 200, STEP_S, "the binding")
    expect(server.call("GET", f"{GROUP}/nodes", identity="viewer")[0] == 403, "nodes are the cluster's")
    code, reader = server.call("GET", f"{group}/clusterroles/system:usage-reader")
    expect(code == 200 and reader["metadata"]["labels"]["rbac.authorization.k8s.io/aggregate-to-view"] == "true", reader)
