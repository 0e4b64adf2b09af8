"""Extended resources that a DeviceClass provides."""
from access import expect_none
from cases_allocation import attachable, report
from cases_resource_claims import claim
from resource_claims import CLAIMS, CLASSES, FULL, PODS, cluster, exactly, named, plain, same

GPU, IMPLICIT = "example.com/gpu", "deviceclass.resource.kubernetes.io/gpu"


def box(name, count, resource=GPU, **more):
    return {"name": name, "image": "i", "resources": {"limits": {resource: count}}, **more}


def provide(c):
    c.must("PATCH", f"{CLASSES}/gpu", {"spec": {"extendedResourceName": GPU}})


def advertise(c, node):
    c.must("PATCH", f"/api/v1/nodes/{node}/status", {"status": {"allocatable": {GPU: "1"}, "capacity": {GPU: "1"}}})


def devices_of(c, pod):
    """By container, once the pod is bound; None without a claim."""
    c.node_of(pod)
    status = c.must("GET", f"{PODS}/{pod}")["status"].get("extendedResourceClaimStatus")
    if status is None:
        return None
    same(c.users(status["resourceClaimName"]), [pod])
    found = {}
    for mapping in status["requestMappings"]:
        found.setdefault(mapping["containerName"], set()).update(
            result["device"] for result in c.results(status["resourceClaimName"]) if result["request"] == mapping["requestName"])
    return {name: " ".join(sorted(devices)) for name, devices in found.items()}


def case_upstream134_devices_as_extended_resources(server):
    with cluster(server, "DRAExtendedResource") as c:
        c.slice("p", plain(3))
        provide(c)
        advertise(c, "n2")
        c.schedule()
        c.manage()
        c.pod("a", containers=[box("x", 2), box("y", 1)])
        same((devices_of(c, "a"), c.node_of("a")), ({"x": "d0 d1", "y": "d2"}, "n1"))
        (made,) = c.must("GET", CLAIMS)["items"]
        same(made["metadata"]["annotations"], {"resource.kubernetes.io/extended-resource-claim": "true"})
        same(made["spec"]["devices"]["requests"], [exactly(f"container-{i}-request-0", allocationMode="ExactCount", count=2 - i)
                                                   for i in range(2)])
        c.until(lambda: c.call("GET", f"{CLAIMS}/{made['metadata']['name']}", user="system:node:n1")[0] == 200, "the node's access")
        for wrong, message in (({"containerName": "z"}, "must match the name of an entry"),
                               ({"resourceName": "cpu"}, "must match the extended resource name")):
            expect_none(c.wrong_answers(None, [("PATCH", f"{PODS}/a/status", {"status": {"extendedResourceClaimStatus": {
                "requestMappings": [{"containerName": "x", "resourceName": GPU, "requestName": "r", **wrong}]}}}, 422, message)]))
        c.pod("plugin", containers=[box("x", 1)])
        same((devices_of(c, "plugin"), c.node_of("plugin")), (None, "n2"))
        c.pod("waits", containers=[box("x", 1)])
        assert f"1 Insufficient {GPU}, 1 {FULL}. still not schedulable" in c.outcome("waits"), c.outcome("waits")
        c.remove("a")
        same(devices_of(c, "waits"), {"x": "d0"})
        c.until(lambda: len(c.must("GET", CLAIMS)["items"]) == 1, "the deletion of the first claim")


def case_devices_of_init_containers_and_quotas(server):
    quotas = "/api/v1/namespaces/default/resourcequotas"

    def used():
        return list(c.must("GET", f"{quotas}/q")["status"].get("used", {}).values())

    with cluster(server) as c:
        c.slice("p", plain(8))
        c.must("POST", quotas, named("q", hard={f"requests.{IMPLICIT}": "9", f"requests.{GPU}": "6"}))
        c.schedule()
        c.manage("resourcequota")
        c.until(used, "the first count")
        c.pod("a", initContainers=[box("first", 1), box("side", 1, restartPolicy="Always"), box("two", 2), box("three", 3)],
              containers=[box("main", 1)])
        assert f"2 Insufficient {GPU}" in c.outcome("a")
        provide(c)
        same(devices_of(c, "a"), {"first": "d0", "side": "d0", "two": "d1 d2 d3", "three": "d1 d2 d3", "main": "d3"})
        c.claim("own")
        c.pod("b", "own", containers=[box("x", 1, IMPLICIT)])
        same((devices_of(c, "b"), c.results("own")[0]["device"]), ({"x": "d5"}, "d4"))
        c.until(lambda: used() == ["6", "6"], "each device being counted once")
        expect_none(c.wrong_answers(None, [claim(403, f"requested: requests.{GPU}=1", exactly())]))
        c.must("PATCH", f"{PODS}/a/status", {"status": {"phase": "Succeeded"}})
        c.until(lambda: used() == ["2", "2"], "the recount")


def case_devices_of_a_refused_claim_are_free_again(server):
    quotas, none = "/api/v1/namespaces/default/resourcequotas", {"count/resourceclaims.resource.k8s.io": "0"}
    with cluster(server) as c:
        c.slice("p", plain(1))
        provide(c)
        c.must("POST", quotas, named("q", hard=none))
        c.must("PATCH", f"{quotas}/q/status", {"status": {"hard": none, "used": none}})
        c.schedule()
        c.pod("a", containers=[box("x", 1)])
        c.until(lambda: "exceeded quota" in c.outcome("a"), "the refusal of the claim")
        c.must("DELETE", f"{quotas}/q")
        same(devices_of(c, "a"), {"x": "d0"})


def case_devices_of_an_interrupted_attempt(server):
    """A new scheduler continues with the pod's claim, or deletes it if it is of no use."""
    def claim_of(pod):
        return next((item["metadata"]["name"] for item in c.must("GET", CLAIMS)["items"]
                     if item["metadata"]["ownerReferences"][0]["name"] == pod), None)

    with cluster(server) as c:
        c.slice("p", attachable(2))
        provide(c)
        c.schedule()
        c.manage()
        for pod in "ab":
            c.pod(pod, containers=[box("x", 1)])
            c.results(c.until(lambda: claim_of(pod), "a claim"))
        c.must("PATCH", f"{PODS}/b/status", {"status": {"extendedResourceClaimStatus": {
            "resourceClaimName": claim_of("b"), "requestMappings": [{"containerName": "x", "resourceName": GPU, "requestName": "r"}]
        }}})
        c.schedule()
        report(c, claim_of("a"), "attached")
        same(devices_of(c, "a"), {"x": "d0"})
        c.must("PATCH", "/api/v1/nodes/n1", {"spec": {"unschedulable": True}})
        advertise(c, "n2")
        report(c, claim_of("b"), "failed")
        same((devices_of(c, "b"), c.node_of("b"), claim_of("b")), (None, "n2", None))
