"""The condition Unused of PersistentVolumeClaims."""
from next_release import await_condition, condition, upgraded
from resource_claims import PODS, cluster, named

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
SPEC = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def using(claim):
    return [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]


def case_upstream136_unused_claims(server):
    def bound(name, **metadata):
        c.must("POST", CLAIMS, {"metadata": {"name": name, **metadata}, "spec": SPEC})
        c.must("PATCH", f"{CLAIMS}/{name}/status", {"status": {"phase": "Bound"}})

    def unused(name, is_so):
        await_condition(c, f"{CLAIMS}/{name}", "Unused", status=str(is_so), reason="NoPodsUsingPVC" if is_so else "PodUsingPVC")

    with upgraded(server) as c:
        c.must("POST", CLAIMS, named("a-pending", **SPEC))
        bound("data")
        c.pod("first", volumes=using("data"))
        c.manage("persistentvolumeclaim-protection")
        unused("data", False)
        c.must("PATCH", f"{PODS}/first/status", {"status": {"phase": "Succeeded"}})
        unused("data", True)
        for name, node in (("unscheduled", ""), ("terminating", "n1")):
            c.pod(name, volumes=using("data"), nodeName=node)
            unused("data", False)
            c.must("DELETE", f"{PODS}/{name}")
            unused("data", True)
        pod = c.pod("p", volumes=[{"name": v, "ephemeral": {"volumeClaimTemplate": {"spec": SPEC}}} for v in ("own", "other")])
        bound("p-own", ownerReferences=[
            {"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": pod["metadata"]["uid"], "controller": True}])
        bound("p-other")
        unused("p-own", False)
        unused("p-other", True)
        assert c.real or not condition(c, f"{CLAIMS}/a-pending", "Unused")  # Only 1.37 waits for the binding.


def case_unused_is_retracted_without_its_gate(server):
    claims = {"idle": {"status": "True", "reason": "NoPodsUsingPVC"}, "busy": {"status": "False", "reason": "PodUsingPVC"}}
    with cluster(server) as c:
        for name, old in claims.items():
            c.must("POST", CLAIMS, named(name, **SPEC))
            c.must("PATCH", f"{CLAIMS}/{name}/status", {"status": {"phase": "Bound", "conditions": [{"type": "Unused", **old}]}})
            assert condition(c, f"{CLAIMS}/{name}", "Unused")
        c.manage("persistentvolumeclaim-protection")
        c.until(lambda: not any(condition(c, f"{CLAIMS}/{name}", "Unused") for name in claims), "the removal of the conditions")
