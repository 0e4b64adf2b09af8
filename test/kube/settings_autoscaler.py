"""Flags and `behavior` of horizontal pod autoscalers. The target's only pod uses 250m of CPU and 100Mi of memory."""
import contextlib
import time

from cases_top import page
from cases_way import POD, node
from settings_managers import manage, own_server

MERGE = "application/merge-patch+json"
TARGETS = "/apis/apps/v1/namespaces/default/replicasets"
SCALERS = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers"
PERIOD = "--horizontal-pod-autoscaler-sync-period=100ms"


def ago(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - seconds))


@contextlib.contextmanager
def measured_pod(b):
    """It started an hour ago, and has not been ready for ten minutes."""
    with own_server(b) as server, node(server) as kubelet:
        kubelet.pages["/metrics/resource"] = lambda: page({None: (1, 1 << 30), "main": (0.25, 100 << 20)})
        labels = {"labels": {"app": "web"}}
        server.call("PATCH", POD, {"metadata": labels}, MERGE)
        server.call("PATCH", f"{POD}/status", {"status": {"startTime": ago(3600), "conditions": [
            {"type": "Ready", "status": "False", "lastTransitionTime": ago(600)}]}}, MERGE)
        server.call("POST", TARGETS, {"metadata": {"name": "web"}, "spec": {
            "selector": {"matchLabels": labels["labels"]},
            "template": {"metadata": labels, "spec": {"containers": [{"name": "main", "image": "i"}]}}}})
        b.until(lambda: b.get("/apis/metrics.k8s.io/v1beta1/namespaces/default/pods/p"), "the pod's metrics")
        yield


def autoscale(b, resource, target, *flags, replicas=1, **spec):
    """A new controller manager and a new autoscaler."""
    b.stop_all()
    b.server.call("DELETE", f"{SCALERS}/web")
    b.server.call("PATCH", f"{TARGETS}/web", {"spec": {"replicas": replicas}}, MERGE)
    b.server.create(SCALERS, {"metadata": {"name": "web"}, "spec": {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web"}, "maxReplicas": 20, **spec,
        "metrics": [{"type": "Resource", "resource": {
            "name": resource, "target": {"type": "AverageValue", "averageValue": target}}}]}})
    manage(b, "--controllers=horizontalpodautoscaling", "--use-service-account-credentials=false", PERIOD, *flags)


def settles(b, replicas, reason):
    """Awaits a condition of the autoscaler that has this reason."""
    def reasons():
        return [condition["reason"] for condition in b.get(f"{SCALERS}/web")["status"].get("conditions", ())]

    b.until(lambda: reason in reasons() and b.get(f"{TARGETS}/web")["spec"]["replicas"] == replicas, f"{replicas}, {reason}")


def case_autoscaler_tolerance(b):
    with measured_pod(b):
        autoscale(b, "memory", "50Mi")
        settles(b, 2, "ValidMetricFound")
        autoscale(b, "memory", "50Mi", "--horizontal-pod-autoscaler-tolerance=1.5")
        settles(b, 1, "ReadyForNewScale")


def case_autoscaler_own_tolerance(b):
    with measured_pod(b):
        for direction, replicas, reason in (("scaleDown", 2, "ValidMetricFound"), ("scaleUp", 1, "ReadyForNewScale")):
            autoscale(b, "memory", "50Mi", behavior={direction: {"tolerance": "1.5"}})
            settles(b, replicas, reason)
        autoscale(b, "memory", "200Mi", replicas=3, behavior={"scaleDown": {"tolerance": "0.6"}})
        settles(b, 3, "ReadyForNewScale")


def case_autoscaler_downscale_stabilization(b):
    with measured_pod(b):
        autoscale(b, "memory", "200Mi", replicas=3)
        settles(b, 3, "ScaleDownStabilized")
        autoscale(b, "memory", "200Mi", "--horizontal-pod-autoscaler-downscale-stabilization=1s", replicas=3)
        settles(b, 1, "ValidMetricFound")


def case_autoscaler_starting_pods(b):
    """With either flag the pod counts as still starting, so there is no CPU use to go by."""
    with measured_pod(b):
        autoscale(b, "cpu", "100m")
        settles(b, 3, "ValidMetricFound")
        for flag in ("--horizontal-pod-autoscaler-cpu-initialization-period=2h",
                     "--horizontal-pod-autoscaler-initial-readiness-delay=2h"):
            autoscale(b, "cpu", "100m", flag)
            settles(b, 1, "FailedGetResourceMetric")


def case_autoscaler_selects_a_policy(b):
    """The metric asks for ten pods."""
    policies = [{"type": "Pods", "value": pods, "periodSeconds": 1800} for pods in (1, 2)]
    with measured_pod(b):
        for policy, replicas in (("Max", 3), ("Min", 2), ("Disabled", 1)):
            autoscale(b, "memory", "10Mi", behavior={"scaleUp": {"selectPolicy": policy, "policies": policies}})
            settles(b, replicas, "ScaleUpLimit")
