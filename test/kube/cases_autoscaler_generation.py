"""What 1.37 changes in the API of autoscalers."""
from cases_stateful_rollout import SETS, stateful_set
from next_release import refusal, upgraded
from resource_claims import named, same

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
