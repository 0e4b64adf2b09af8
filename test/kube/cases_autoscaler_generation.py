"""What 1.37 changes in autoscalers."""
from cases_extension import serve_metrics
from cases_stateful_rollout import SETS, stateful_set
from cases_way import with_own_address
from harness.extension import extension
from next_release import await_condition, refusal, upgraded
from resource_claims import PODS, named, same

SCALERS = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
JOBS = [{"type": "External", "external": {"metric": {"name": "jobs"}, "target": {"type": "Value", "value": "1"}}}]


def scaler(name, **spec):
    return named(name, scaleTargetRef={"apiVersion": "apps/v1", "kind": "StatefulSet", "name": name}, maxReplicas=4, **spec)


def case_autoscaler_generation(server):
    def observed(generation):
        return {"status": {"conditions": [{"type": "Own", "status": "True", "observedGeneration": generation}]}}

    zero, path = scaler("s", minReplicas=0, metrics=JOBS), f"{SCALERS}/s"
    same(server.call("POST", SCALERS, zero)[0], 422)
    assert "generation" not in server.call("POST", SCALERS, scaler("old"))[1]["metadata"]
    with upgraded(server) as c:
        same(refusal(c, "POST", SCALERS, scaler("s", minReplicas=0)), ["spec.metrics"])
        c.must("POST", SETS, stateful_set("s"))
        same(c.must("POST", SCALERS, zero)["metadata"]["generation"], 1)
        same(refusal(c, "PATCH", f"{path}/status", observed(-1)), ["status.conditions[0].observedGeneration"])
        same(c.must("PATCH", f"{path}/status", observed(1))["status"]["conditions"][0]["observedGeneration"], 1)
        c.flags += ["--horizontal-pod-autoscaler-sync-period=1h"]
        c.manage("horizontal-pod-autoscaler")
        for generation, version in enumerate((path, path, path.replace("v2", "v1")), 1):
            same(c.must("PATCH", version, {"spec": {"maxReplicas": 5 - generation}})["metadata"]["generation"], generation)
            c.until(lambda: c.must("GET", version)["status"].get("observedGeneration") == generation, "a prompt sync")
            same(c.must("GET", f"{SETS}/s")["spec"]["replicas"], 5 - generation)


@with_own_address
def case_autoscaler_to_zero_and_back(server, host):
    """A new controller manager wakes the workload. One that a user has scaled to zero stays there."""
    def queue(jobs):
        other.pages["/apis/external.metrics.k8s.io/v1beta1/namespaces/default/jobs"] = {"items": [{"value": str(jobs)}]}

    def await_pods(count):
        c.until(lambda: sum("deletionTimestamp" not in pod["metadata"] for pod in c.must("GET", PODS)["items"]) == count,
                f"{count} pods")

    path, sets = f"{SCALERS}/s", "/apis/apps/v1/namespaces/default/replicasets"
    with upgraded(server) as c, extension(server.folder, host, f"{server.pki}/front-proxy-ca.crt") as other:
        serve_metrics(server, other, host)
        queue(2)
        c.must("POST", sets, stateful_set("s"))
        c.must("POST", SCALERS, named(
            "s", scaleTargetRef={"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "s"}, minReplicas=0, maxReplicas=5,
            behavior={"scaleDown": {"stabilizationWindowSeconds": 0}}, metrics=[{"type": "External", "external": {
                "metric": {"name": "jobs"}, "target": {"type": "AverageValue", "averageValue": "1"}}}]))
        c.flags += ["--horizontal-pod-autoscaler-sync-period=100ms"]
        manager = c.manage("horizontal-pod-autoscaler", "replicaset")
        await_pods(2)
        queue(0)
        await_pods(0)
        c.bench.kill(manager)
        await_condition(c, path, "ScaledToZero", status="True")
        queue(3)
        c.manage("horizontal-pod-autoscaler", "replicaset")
        await_pods(3)
        await_condition(c, path, "ScaledToZero", status="False")
        c.must("PATCH", f"{sets}/s", {"spec": {"replicas": 0}})
        await_condition(c, path, "ScalingActive", reason="ScalingDisabled")
        await_pods(0)
