"""Patches with another, an old or no apiVersion and kind, empty patches, and the spelling of their content types."""
import json

from access import APPLY, MERGE, Client, expect_none
from cases_api import expect
from cases_corners import APPS, CORE, WORKLOAD, named
from cases_custom import DEFINITIONS, WIDGETS, define, definition, widget

STRATEGIC, JSON = "application/strategic-merge-patch+json", "application/json-patch+json"
DEPLOYMENT, WIDGET = f"{APPS}/deployments/a", f"{WIDGETS}/a"
NO_NAME, UNKNOWN = "name must be provided", "is registered for version"
ABSENT = object()


def typed(api_version, kind):
    return {name: value for name, value in (("apiVersion", api_version), ("kind", kind)) if value is not ABSENT}


def send(api, path, media, body):
    force = "&force=true" if media.startswith(APPLY) else ""
    return api.call("PATCH", f"{path}?dryRun=All&fieldManager=m{force}", body, content_type=media)


def wrong_types(api, path, media, rows):
    """A row is (apiVersion, kind, status code, part of the message). An accepted patch has to take effect, and keep the type."""
    old, part = api.must("GET", path), "status" if path.endswith("/status") else "spec"
    for api_version, kind, code, text in rows:
        members = {**typed(api_version, kind), part: {**old.get(part, {}), "replicas": 5}}
        body = ([{"op": "add", "path": f"/{name}", "value": value} for name, value in members.items()] if media == JSON
                else named("a", **members))
        found, answer = send(api, path, media, body)
        is_right = (text in answer.get("message", "") if code != 200 else
                    found == 200 and (answer["apiVersion"], answer["kind"], answer[part]["replicas"])
                    == (old["apiVersion"], old["kind"], 5))
        if found != code or not is_right:
            yield path, media, api_version, kind, found, answer.get("message", answer)


def prepare(server):
    api = Client(server)
    define(server, definition())
    api.must("POST", WIDGETS, widget("a"))
    api.must("POST", f"{APPS}/deployments", named("a", spec=WORKLOAD))
    return api


def case_upstream134_patch_types(server):
    api, wrong = prepare(server), []
    ignored = [(*pair, 200, "") for pair in (
        (ABSENT, "Deployment"), ("apps/v1", "Deployment"), ("apps/v1beta2", "Deployment"), ("v1", "Secret"), ("a/b/c", "Nope"),
        ("", ""), (None, None))]
    for path in (DEPLOYMENT, f"{DEPLOYMENT}/scale", f"{DEPLOYMENT}/status"):
        wrong += wrong_types(api, path, STRATEGIC, [*ignored, (1, ABSENT, 422, "cannot convert int64 to string")])
    for media in (MERGE, JSON):
        for path in (DEPLOYMENT, f"{DEPLOYMENT}/status"):
            wrong += wrong_types(api, path, media, [
                *((version, ABSENT, 200, "") for version in ("apps/v1beta1", "apps/v1beta2", "extensions/v1beta1")),
                (ABSENT, "", 200, ""), (ABSENT, None, 200, ""), ("", ABSENT, 400, NO_NAME), (None, None, 400, NO_NAME),
                ("apps/v2", ABSENT, 422, UNKNOWN), (ABSENT, "deployment", 422, UNKNOWN),
                ("v1", "Secret", 422, "converting (v1.Secret) to (apps.Deployment): unknown conversion"),
                ("a/b/c", ABSENT, 422, "unexpected GroupVersion string: a/b/c"), (ABSENT, 1, 422, "field .kind of type string")])
        wrong += wrong_types(api, f"{DEPLOYMENT}/scale", media, [
            (ABSENT, None, 200, ""), (None, ABSENT, 400, NO_NAME), (ABSENT, "Deployment", 422, UNKNOWN),
            ("extensions/v1beta1", "Deployment", 422, "converting (v1beta1.Deployment) to (autoscaling.Scale)"),
            ("apps/v1beta2", "Scale", 422, "patch: Invalid value")])
        missing = [(ABSENT, None, 422, "Object 'Kind' is missing"), ("", ABSENT, 500, "Object 'apiVersion' is missing")]
        wrong += wrong_types(api, WIDGET, media, [
            *missing, ("example.com/v1", "Widget", 200, ""),
            ("example.com/v2", ABSENT, 422, 'apiVersion: Invalid value: "example.com/v2": must be example.com/v1'),
            (ABSENT, "Nope", 422, 'Nope.example.com "a" is invalid: kind: Invalid value: "Nope": must be Widget')])
        wrong += wrong_types(api, f"{WIDGET}/status", media, [*missing, ("v1", "Secret", 200, ""), (ABSENT, "Nope", 200, "")])
        wrong += wrong_types(api, f"{WIDGET}/scale", media, [(None, None, 200, ""), ("example.com/v1", "Widget", 422, UNKNOWN)])
    for path in (DEPLOYMENT, f"{DEPLOYMENT}/scale", f"{DEPLOYMENT}/status", WIDGET, f"{WIDGET}/scale"):
        wrong += wrong_types(api, path, APPLY, [
            (ABSENT, ABSENT, 400, "invalid object type: /, Kind="),
            ("apps/v1beta2", "Deployment", 400, "invalid object type: apps/v1beta2, Kind=Deployment")])
    wrong += wrong_types(api, f"{DEPLOYMENT}/scale", APPLY, [("autoscaling/v1", "Scale", 200, "")])
    expect_none(wrong)


def case_upstream134_patch_old_versions(server):
    """The result is that of a patch without a version, except that the oldest ones give a workload its template's labels."""
    api, wrong = Client(server), []
    pod = {"spec": {**WORKLOAD["template"]["spec"], "restartPolicy": "Never"}}
    scaled = {"maxReplicas": 3, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}}
    rbac, rules = "rbac.authorization.k8s.io", [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
    binding = {"roleRef": {"kind": "ClusterRole", "name": "a"}, "subjects": [{"kind": "User", "name": "a"}]}
    inside = "namespaces/default"
    for path, members, versions in (
            (f"apps/v1/{inside}/deployments", {"spec": WORKLOAD}, "apps/v1beta1 apps/v1beta2 extensions/v1beta1"),
            (f"apps/v1/{inside}/statefulsets", {"spec": WORKLOAD}, "apps/v1beta1 apps/v1beta2"),
            (f"apps/v1/{inside}/daemonsets", {"spec": WORKLOAD}, "apps/v1beta2 extensions/v1beta1"),
            (f"apps/v1/{inside}/replicasets", {"spec": WORKLOAD}, "apps/v1beta2 extensions/v1beta1"),
            (f"batch/v1/{inside}/cronjobs", {"spec": {"schedule": "@daily", "jobTemplate": {"spec": {"template": pod}}}},
             "batch/v1beta1"),
            (f"autoscaling/v2/{inside}/horizontalpodautoscalers", {"spec": scaled}, "autoscaling/v1 autoscaling/v2beta2"),
            (f"coordination.k8s.io/v1/{inside}/leases", {"spec": {"holderIdentity": "a"}}, "coordination.k8s.io/v1beta1"),
            (f"networking.k8s.io/v1/{inside}/networkpolicies", {"spec": {"podSelector": {}}}, "extensions/v1beta1"),
            ("networking.k8s.io/v1/ingressclasses", {"spec": {"controller": "a.b/c"}}, "networking.k8s.io/v1beta1"),
            ("node.k8s.io/v1/runtimeclasses", {"handler": "a"}, "node.k8s.io/v1beta1"),
            (f"policy/v1/{inside}/poddisruptionbudgets", {"spec": {"minAvailable": 1, "selector": WORKLOAD["selector"]}},
             "policy/v1beta1"),
            (f"{rbac}/v1/{inside}/roles", {"rules": rules}, f"{rbac}/v1beta1"),
            (f"{rbac}/v1/clusterroles", {"rules": rules}, f"{rbac}/v1beta1"),
            (f"{rbac}/v1/{inside}/rolebindings", binding, f"{rbac}/v1beta1"),
            (f"{rbac}/v1/clusterrolebindings", binding, f"{rbac}/v1beta1"),
            ("scheduling.k8s.io/v1/priorityclasses", {"value": 1}, "scheduling.k8s.io/v1beta1"),
            ("storage.k8s.io/v1/storageclasses", {"provisioner": "a"}, "storage.k8s.io/v1beta1"),
            ("storage.k8s.io/v1/csidrivers", {"spec": {}}, "storage.k8s.io/v1beta1")):
        api.must("POST", f"/apis/{path}", named("a", **members))
        change = {"metadata": {"annotations": {"a": "b"}}}
        for version in versions.split():
            (_, wanted), (_, found) = (send(api, f"/apis/{path}/a", MERGE, {**change, **more})
                                       for more in ({}, {"apiVersion": version}))
            if members == {"spec": WORKLOAD} and version.endswith("v1beta1"):
                wanted["metadata"]["labels"] = {"a": "b"}
            for one in (wanted, found):
                one["metadata"].update(managedFields=None, generation=None)
            if found != wanted:
                wrong.append((version, wanted, found))
    expect_none(wrong)


def case_upstream134_patch_forms(server):
    api, wrong = prepare(server), []
    for path in (DEPLOYMENT, f"{DEPLOYMENT}/scale", f"{DEPLOYMENT}/status", WIDGET, f"{WIDGET}/scale", f"{WIDGET}/status"):
        old = api.must("GET", path)
        strategic = (200, 200, 400, 400, 200) if path.startswith(DEPLOYMENT) else (415,) * 5
        for media, codes in ((STRATEGIC, strategic), (MERGE, (400, 200, 400, 400, 200)), (JSON, (200, 400, 200, 400, 400))):
            for body, code in zip(("null", "{}", "[]", "", json.dumps(old)), codes):
                found, answer = send(api, path, media, body)
                if found != code or (code == 200 and answer != old):
                    wrong.append((path, media, body, found, answer))
    for media, code in ((f"{MERGE}; charset=utf-8", 200), (f"{STRATEGIC};charset=UTF-8", 200), (f"{APPLY}; charset=utf-8", 200),
                        (f"{MERGE};", 200), (f"{MERGE} ; charset=utf-8", 415), (MERGE.title(), 415), ("application/json", 415),
                        ("application/apply-patch+json", 415)):
        if send(api, DEPLOYMENT, media, named("a", **typed("apps/v1", "Deployment")))[0] != code:
            wrong.append(media)
    expect_none(wrong)
    expect(send(api, f"{CORE}/configmaps/none", "application/json", {})[0] == 415, "the content type is checked first")

    ports = {"containers": [{"name": "a", "ports": [{"containerPort": 80.0}]}]}
    code, found = send(api, DEPLOYMENT, STRATEGIC, {"spec": {"replicas": 2.0, "template": {"spec": ports}}})
    expect(code == 200 and json.dumps(found["spec"]["replicas"]) == "2", found)
    for media, replicas in ((STRATEGIC, 2.5), (MERGE, 2.0)):
        expect(send(api, DEPLOYMENT, media, {"spec": {"replicas": replicas}})[0] == 422, (media, replicas))

    whole = api.must("GET", DEPLOYMENT)
    whole["spec"]["replicas"] = 3
    code, scale = api.call("PATCH", f"{DEPLOYMENT}/scale", whole, content_type=STRATEGIC)
    expect(code == 200 and 'unknown field "spec.template"' in api.warnings, (scale, api.warnings))
    expect(api.must("GET", DEPLOYMENT)["spec"]["replicas"] == 3, "the Deployment as a patch of its scale")


def case_upstream134_scale_without_a_version(server):
    api = prepare(server)
    for path in DEPLOYMENT, WIDGET:
        api.must("PUT", f"{path}/scale", named("a", **typed("autoscaling/v1", "Scale"), spec={"replicas": 4}))
        expect(api.must("GET", path)["spec"]["replicas"] == 4, path)


def case_upstream134_largest_counts(server):
    api = Client(server)
    for count, code in ("9223372036854775807", 201), ("10P", 201), ("1E", 201), ("1.5", 422):
        found, answer = api.call("POST", f"{CORE}/resourcequotas?dryRun=All", named("q", spec={"hard": {"pods": count}}))
        expect(found == code, (count, answer))


def case_upstream134_dyn_keeps_sizes(server):
    fields = {"a": {"type": "array", "maxItems": 8, "items": {"type": "integer"}}, "s": {"type": "string", "maxLength": 9},
              "long": {"type": "string"}}
    for rule, code in (("dyn([1, 2]).all(x, x > 0)", 201), ("dyn(1) == dyn(1.0)", 201), ("dyn(self.s) == dyn(oldSelf.s)", 201),
                       ("dyn(self.s).matches('a')", 201), ("1 in dyn(self.a)", 201), ("dyn(self.a).all(x, x > 0)", 201),
                       ("size(dyn(self.a) + dyn([1.0])) == 2", 201), ("dyn(self.long).contains(dyn(self.long))", 422)):
        crd = definition()
        spec = {"type": "object", "properties": fields, "x-kubernetes-validations": [{"rule": rule}]}
        crd["spec"]["versions"] = [{"name": "v1", "served": True, "storage": True,
                                    "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}}]
        found, answer = Client(server).call("POST", f"{DEFINITIONS}?dryRun=All", crd)
        expect(found == code, (rule, answer))
