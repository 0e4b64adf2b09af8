"""Horizontal pod autoscalers, as far as they need no metrics."""

HPA = "HorizontalPodAutoscaler/h"


def autoscale(s, version, kind, limits):
    s.make(HPA, f"spec: {{scaleTargetRef: {{apiVersion: {version}, kind: {kind}, name: web}}, {limits}}}")
    s.wait(HPA, "status: {conditions: [{type: AbleToScale}]}")


def case_autoscaler_min_replicas(s):
    s.status(s.workload("Deployment/web"), "availableReplicas: 1")
    autoscale(s, "apps/v1", "Deployment", "minReplicas: 2, maxReplicas: 3")
    s.running(2)
    s.condition(HPA, "ScalingActive", "False")
    s.look("raised")


def case_autoscaler_max_replicas_of_a_custom_resource(s):
    s.make("Herd/web", "spec: {replicas: 3}, status: {replicas: 3, selector: app=web}")
    autoscale(s, "example.com/v1", "Herd", "maxReplicas: 2")
    s.wait("Herd/web", "spec: {replicas: 2}")
    s.condition(HPA, "ScalingActive", "False")
    s.look("lowered")


def case_autoscaler_of_a_custom_resource_without_selector(s):
    s.make("Herd/web", "spec: {replicas: 1}")
    autoscale(s, "example.com/v1", "Herd", "maxReplicas: 2")
    s.look("refused")


def case_autoscaler_at_zero(s):
    s.make("Herd/web", "spec: {replicas: 0}")
    autoscale(s, "example.com/v1", "Herd", "maxReplicas: 2")
    s.look("disabled")


def case_autoscaler_of_a_missing_object(s):
    autoscale(s, "apps/v1", "StatefulSet", "maxReplicas: 2")
    s.look("not found")


def case_autoscaler_of_an_unknown_kind(s):
    autoscale(s, "unknown.example.com/v1", "Thing", "maxReplicas: 2")
    s.look("no such kind")
