"""Objects of a realistic size for benchmarks. kubebench replaces "{n}" with the number of the request."""
import random
import string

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


def workload_pod(number: int) -> dict[str, object]:
    """Like POD and about as large on average, but its names, values and numbers of entries depend on `number`."""
    chance = random.Random(number)

    def word(length: int = 8) -> str:
        return "".join(chance.choices(string.ascii_lowercase, k=length))

    def container() -> dict[str, object]:
        port, mib = chance.randrange(1024, 10000), chance.randrange(32, 1000)
        return {"name": word(), "image": f"registry.example/{word()}:1.{chance.randrange(40)}", "ports": [{"containerPort": port}],
                "env": [{"name": word().upper(), "value": word(chance.randrange(4, 28))} for _ in range(chance.randrange(25))],
                chance.choice(("readinessProbe", "livenessProbe")): {"httpGet": {"path": f"/{word()}", "port": port}},
                "volumeMounts": [{"name": volume, "mountPath": f"/etc/{word()}"}],
                "resources": {"requests": {"cpu": f"{chance.randrange(10, 1000)}m", "memory": f"{mib}Mi"},
                              "limits": {"memory": f"{2 * mib}Mi"}}}

    volume = word()
    return {**POD, "metadata": {"name": "p{n}", "labels": {"app": word()}}, "spec": {
        "containers": [container() for _ in range(chance.randint(1, 3))],
        "volumes": [{"name": volume, "configMap": {"name": word()}}]}}
