"""Objects of a realistic size for benchmarks. kubebench replaces "{n}" with the number of the request."""
PODS = "/api/v1/namespaces/default/pods"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"

CONTAINER: dict[str, object] = {
    "name": "web", "image": "registry.example/web:1.2.3", "ports": [{"containerPort": 8080}],
    "env": [{"name": f"V{i}", "value": "x" * 20} for i in range(12)],
    "readinessProbe": {"httpGet": {"path": "/ready", "port": 8080}},
    "volumeMounts": [{"name": "c", "mountPath": "/etc/c"}],
    "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "256Mi"}}}
SPEC = {"containers": [CONTAINER, dict(CONTAINER, name="side", ports=[])], "volumes": [{"name": "c", "configMap": {"name": "c"}}]}
POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p{n}", "labels": {"app": "web"}}, "spec": SPEC}
STATUS_PATCH = {"status": {"conditions": [{"type": "c", "status": "True", "reason": "r"}]}}
DEPLOYMENT = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "d{n}"}, "spec": {
    "selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}}, "spec": SPEC}}}
WIDGET = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w{n}"}, "spec": {"min": 1, "max": 2}}


def definition(kind: str, spec: dict[str, object]) -> dict[str, object]:
    plural = f"{kind.lower()}s"
    schema = {"type": "object", "properties": {"spec": dict(spec, type="object")}}
    return {"metadata": {"name": f"{plural}.example.com"}, "spec": {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": plural, "kind": kind},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]}}


DEFAULTED: dict[str, object] = {f"f{i}": {"type": "string", "maxLength": 64, "default": "x"} for i in range(50)}
WIDGET_DEFINITION = definition("Widget", {
    "x-kubernetes-validations": [{"rule": "self.min <= self.max"}],
    "properties": dict(DEFAULTED, min={"type": "integer"}, max={"type": "integer"})})
