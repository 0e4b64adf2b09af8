"""Which definitions, policies and custom objects are accepted. The cases upstream_* also pass on Kubernetes (run --real)."""
import base64
import json
import urllib.request

from cases_answers import PROTO, fields, raw, unwrap
from cases_api import CONFIGMAPS, create, expect
from cases_audit import audited
from cases_custom import DEFINITIONS, WIDGETS, define, definition
from cases_store_writers import open_store
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

MERGE = "application/merge-patch+json"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
POLICIES = f"{ADMISSION}/validatingadmissionpolicies"
RULE = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["limitranges"]}


def verdict(answer, field, what):
    """`field` None: it is accepted. Otherwise the end of the path of a cause."""
    causes = [c.get("field", "") for c in answer[1].get("details", {}).get("causes", [])]
    expect(answer[0] in (200, 201) if field is None else answer[0] == 422 and any(c.endswith(field) for c in causes),
           (what, field, answer))


def with_schema(properties, **version):
    schema = {"type": "object", "properties": properties}
    return definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}, **version}])


def ruled(schema, rule, **more):
    return {**schema, "x-kubernetes-validations": [{"rule": rule, **more}]}


TEXT = {"type": "string", "maxLength": 9}
EITHER = {"x-kubernetes-int-or-string": True}
OBJECT = {"type": "object", "properties": {"a.b": TEXT, "c": TEXT, "map": {"type": "object", "additionalProperties": TEXT}}}
SCHEMAS = [
    (ruled(EITHER, "type(self) == string ? self == '100%' : self > 0"), None),
    (ruled({"type": "object", "properties": {"a": EITHER}}, "type(self.a) == int"), None),
    ({"type": "array", "maxItems": 10, "items": ruled(EITHER, "type(self) == string")}, None),
    ({"type": "array", "maxItems": 100, "items": ruled(EITHER, "type(self) == string")}, "rule"),
    (ruled(TEXT, "cidr(self).masked() == cidr('10.0.0.0/8') && quantity(self) == quantity('1')"), None),
    (ruled(TEXT, "self.reverse() == 'a'"), "spec.validation.openAPIV3Schema.properties[a].x-kubernetes-validations[0].rule"),
    (ruled(TEXT, "quantity(self).sign() == 1"), "rule"),
    (ruled(TEXT, "true", optionalOldSelf=False), "optionalOldSelf"),
    (ruled(TEXT, "sign(quantity(self)) == 1"), None),
    *((ruled(OBJECT, "true", fieldPath=path), None) for path in (".c", "['a.b']", ".map.x", ".map['it\\'s']")),
    *((ruled(OBJECT, "true", fieldPath=path), "fieldPath") for path in ("c", ".", ".x", ".a.b", ".c.d", "['c'", "[c]", "['\\x']")),
    (ruled({**TEXT, "default": "a"}, "self == 'a'"), None),
    (ruled({**TEXT, "default": "b"}, "self == 'a'"), "properties[a].default"),
    (ruled({**TEXT, "default": "b"}, "self != oldSelf"), "properties[a].default"),
    ({"type": "object", "default": {"c": "b"}, "properties": {"c": ruled(TEXT, "self == 'a'")}}, "properties[a].default.c"),
    ({"type": "integer", "multipleOf": -1, "default": 1}, "default"),
    ({"type": "object", "dependencies": {}}, "dependencies"),
]


def validation(expression, **more):
    return {"validations": [{"expression": expression, **more}]}


def annotation(expression):
    return {"auditAnnotations": [{"key": "a", "valueExpression": expression}]}


SPECS = [
    (validation("object.a == 1 && request.userInfo.groups.exists(g, g == request.namespace)"), None),
    (validation("namespaceObject.metadata.labels.a == request.kind.kind && request.options.a == 1"), None),
    (validation("object.a"), "expression"),
    (validation("request.none == 'a'"), "expression"),
    (validation("request.name == 1"), "expression"),
    (validation("namespaceObject.metadata.none == 1"), "expression"),
    (validation("true", messageExpression="'a' + object.a"), None),
    (validation("true", messageExpression="object.a"), "messageExpression"),
    (validation("true", messageExpression="authorizer.requestResource.check('get').reason()"), "messageExpression"),
    ({**validation("variables.v"), "variables": [{"name": "v", "expression": "has(object.a)"}]}, None),
    ({**validation("variables.v"), "variables": [{"name": "v", "expression": "object.a"}]}, "validations[0].expression"),
    ({**validation("variables.v.none == 1"), "variables": [{"name": "v", "expression": "request.userInfo"}]}, None),
    ({**validation("true"), "matchConditions": [{"name": "c", "expression": "object.a"}]}, "matchConditions[0].expression"),
    *((annotation(text), None) for text in ("'a'", "null", "string(object.a)")),
    *((annotation(text), "valueExpression") for text in ("true", "object.a", "x")),
]


def policy(spec, **metadata):
    return {"metadata": {"name": "p", **metadata}, "spec": {"matchConstraints": {"resourceRules": [RULE]}, **spec}}


def webhook(expression, **metadata):
    return {"metadata": {"name": "w", **metadata}, "webhooks": [{
        "name": "a.example.com", "clientConfig": {"url": "https://127.0.0.1:1"}, "sideEffects": "None",
        "admissionReviewVersions": ["v1"], "matchConditions": [{"name": "c", "expression": expression}]}]}


def case_upstream_expressions_are_checked(server):
    for schema, field in SCHEMAS:
        verdict(server.call("POST", f"{DEFINITIONS}?dryRun=All", with_schema({"a": schema})), field, schema)
    for spec, field in SPECS:
        verdict(server.call("POST", f"{POLICIES}?dryRun=All", policy(spec)), field, spec)
    for text, field in (("namespaceObject == null", None), ("object.a", "expression"), ("request.uid == ''", "expression")):
        verdict(server.call("POST", f"{ADMISSION}/validatingwebhookconfigurations?dryRun=All", webhook(text)), field, text)


def warnings_of(server, method, path, body, content_type="application/json"):
    connection = server.connect()
    connection.request(method, path, json.dumps(body), {"Content-Type": content_type})
    response = connection.getresponse()
    text = response.read()
    connection.close()
    expect(response.status in (200, 201), text)
    return response.headers.get_all("Warning") or []


def case_upstream_custom_objects_beyond_their_schema(server):
    free = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    labels = ruled({"type": "object", "properties": {"map": OBJECT["properties"]["map"]}}, "!has(self.map)",
                   fieldPath=".map['a.b']")
    scale = {"specReplicasPath": ".spec.n", "statusReplicasPath": ".status.n", "labelSelectorPath": ".status.s"}
    status = {**free, "default": {"phase": "New"}}
    define(server, with_schema({"spec": free, "status": status, "labels": labels}, subresources={"status": {}, "scale": scale}))

    def widget(name, **more):
        return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, **more}

    for method, path, kind in (("POST", "?dryRun=All", "application/json"), ("POST", "", "application/json"),
                               ("PATCH", "/b?fieldManager=m", "application/apply-patch+yaml")):
        answer = server.call(method, WIDGETS + path, widget("a" if method == "POST" else "b"), kind)
        expect(answer[0] == 201 and answer[1].get("status") == {"phase": "New"}, answer)

    for more, field in (({"spec": {"n": 3}}, None), ({"spec": {"n": -1}}, ".spec.n"), ({"spec": {"n": 2 ** 31}}, ".spec.n"),
                        ({"spec": {"n": "1"}}, ".spec.n"), ({"labels": {"map": {}}}, "labels.map[a.b]")):
        verdict(server.call("POST", f"{WIDGETS}?dryRun=All", widget("c", **more)), field, more)
    for given, field in (({"n": -1}, ".status.n"), ({"s": 1}, ".status.s"), ({"n": 1, "s": "a=b"}, None)):
        verdict(server.call("PATCH", f"{WIDGETS}/a/status", {"status": given}, MERGE), field, given)

    for names, warned in ((["a.example.com", "example.com/b"], "a.example.com"), (["a.example.com", "keep"], "keep")):
        found = warnings_of(server, "PATCH", f"{WIDGETS}/a", {"metadata": {"finalizers": names}}, MERGE)
        expect(len(found) == 1 and f'metadata.finalizers: \\"{warned}\\": prefer a domain-qualified' in found[0], found)
    plain = {"finalizers": ["keep"]}
    named = {"metadata": {"name": "v1.a.example.com", **plain}}
    crd = definition("things", "Thing")
    crd["metadata"].update(plain)
    for path, body, field in (
            (CONFIGMAPS, named, "metadata.finalizers[0]"), (DEFINITIONS, crd, None),
            (POLICIES, policy(validation("true"), **plain), None),
            (f"{ADMISSION}/mutatingwebhookconfigurations", webhook("true", **plain), None),
            ("/apis/coordination.k8s.io/v1/namespaces/default/leases", named, None),
            ("/apis/policy/v1/namespaces/default/poddisruptionbudgets", named, None),
            ("/apis/node.k8s.io/v1/runtimeclasses", {**named, "handler": "h"}, None),
            ("/apis/apiregistration.k8s.io/v1/apiservices", {**named, "spec": {
                "group": "a.example.com", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}}, None)):
        verdict(server.call("POST", f"{path}?dryRun=All", body), field, path)

    name = f"{DEFINITIONS}/widgets.example.com?dryRun=All"
    hook = {"conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:1", "caBundle": "Cg=="}}
    verdict(server.call("PATCH", name, {"spec": {"conversion": {"strategy": "Webhook", "webhook": hook}}}, MERGE), "caBundle", hook)
    meta = server.call("DELETE", name)[1]["metadata"]
    expect(meta["deletionTimestamp"] and meta["generation"] == 1 and "deletionGracePeriodSeconds" not in meta, meta)
    expect_streaming_lists(server)


def expect_streaming_lists(server):
    options = "?watch=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&sendInitialEvents="
    nothing = f"{options}true&fieldSelector=metadata.name%3Dnone"
    key = "kubernetes.io/initial-events-list-blueprint"
    table = "application/json;as=Table;v=v1;g=meta.k8s.io"
    create(server, "before")
    for path, accept, kind in (
            (CONFIGMAPS, "application/json", ("v1", "ConfigMapList")),
            (CONFIGMAPS, f"{table},application/json", ("v1", "ConfigMapList")),
            (WIDGETS, "application/json", ("example.com/v1", "WidgetList")),
            (CONFIGMAPS, table.replace("Table", "PartialObjectMetadata"), ("meta.k8s.io/v1", "PartialObjectMetadataList"))):
        watch = server.watch(path + nothing, accept)
        empty = json.loads(base64.b64decode(watch.next()["object"]["metadata"]["annotations"][key]))
        expect((empty["apiVersion"], empty["kind"]) == kind and not empty.get("items"), empty)
        watch.close()
    watch = server.watch(CONFIGMAPS + nothing, PROTO)
    event = dict(fields(watch.response.read(int.from_bytes(watch.response.read(4), "big"))))
    metadata = dict(fields(unwrap(dict(fields(event[2]))[1])[2]))[1]
    notes = dict(tuple(dict(fields(entry)).values()) for number, entry in fields(metadata) if number == 12)
    expect(unwrap(base64.b64decode(notes[key.encode()]))[:2] == ("v1", "ConfigMapList"), notes)
    watch.close()
    expect(raw(server, CONFIGMAPS + nothing, Accept=table)[0].status == 406, "a table cannot end the initial events")

    watch = server.watch(f"{CONFIGMAPS}{options}false")
    create(server, "after")
    first = next(event for event in iter(watch.next, None) if event["type"] != "BOOKMARK")
    expect(first["object"]["metadata"]["name"] == "after", first)
    watch.close()
    verdict(server.call("GET", f"{CONFIGMAPS}?watch=true&sendInitialEvents=false"), "resourceVersionMatch", "watch")
    verdict(server.call("GET", f"{CONFIGMAPS}?sendInitialEvents=false"), "sendInitialEvents", "list")


def case_upstream_empty_and_repeated_values(server):
    pods = "/api/v1/namespaces/default/pods"
    server.call("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
    container = {"name": "c", "image": "i", "env": [{"name": "A", "value": "1"}, {"name": "A", "value": "2"}, {"name": "B"}]}
    code, pod = server.call("POST", pods, {"metadata": {"name": "p"}, "spec": {"containers": [container]}})
    expect(code == 201, pod)
    owned = pod["metadata"]["managedFields"][0]["fieldsV1"]["f:spec"]["f:containers"]['k:{"name":"c"}']["f:env"]
    expect(owned == {".": {}, 'k:{"name":"A"}': {}, 'k:{"name":"B"}': {".": {}, "f:name": {}}}, owned)
    nameless = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "q"}, "spec": {"containers": [{"image": "i"}]}}
    verdict(server.call("PATCH", f"{pods}/q?fieldManager=m", nameless, "application/apply-patch+yaml"),
            "containers[0].name", "apply")
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "s"}, "secrets": [{}]}
    answer = server.call("PATCH", "/api/v1/namespaces/default/serviceaccounts/s?fieldManager=m", account,
                         "application/apply-patch+yaml")
    expect(answer[0] == 500 and 'omits key field "name"' in answer[1]["message"], answer)

    for ports, field in ((None, None), ([], "ports")):
        visitor = {"spec": {"ephemeralContainers": [{"name": "e", "image": "i", "ports": ports}]}}
        verdict(server.call("PATCH", f"{pods}/p/ephemeralcontainers?dryRun=All", visitor, MERGE), field, ports)
        verdict(server.call("POST", "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers?dryRun=All", {
            "metadata": {"name": "h"}, "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "d"}, "maxReplicas": 1,
                                                "behavior": {"scaleUp": {"policies": ports}}}}), field and "policies", ports)
    for options, code in (({"dryRun": ["All"]}, 201), ({"dryRun": ["All", "All"]}, 500), ({"propagationPolicy": ""}, 422),
                          ({"ignoreStoreReadErrorWithClusterBreakingPotential": True}, 422)):
        answer = server.call("POST", f"{pods}/p/eviction?dryRun=All", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "p"}, "deleteOptions": options})
        expect(answer[0] == code, (options, answer))


def case_upstream_policies_annotate_the_audit_log(server):
    events = audited(server)
    notes = {"name": "' ' + string(object.metadata.name)", "none": "null", "empty": "''", "param": "string(params.data.v)",
             "data": "string(object.data.x)"}
    for name, value in (("p1", "a"), ("p2", "a"), ("p3", "b")):
        create(server, name, {"param": "yes"}, v=value)
    spec = {"auditAnnotations": [{"key": key, "valueExpression": text} for key, text in notes.items()],
            "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"},
            "matchConstraints": {"resourceRules": [{**RULE, "resources": ["configmaps"]}],
                                 "objectSelector": {"matchLabels": {"checked": "yes"}}}}
    expect(warnings_of(server, "POST", POLICIES, policy(spec)) == [], "it is supported")
    verdict(server.call("POST", f"{ADMISSION}/validatingadmissionpolicybindings", {"metadata": {"name": "b"}, "spec": {
        "policyName": "p", "validationActions": ["Audit"],
        "paramRef": {"selector": {"matchLabels": {"param": "yes"}}, "parameterNotFoundAction": "Deny"}}}), None, "binding")
    body = {"metadata": {"name": "c", "labels": {"checked": "yes"}}, "data": {"y": "1"}}
    wait_until(lambda: "no such key: x" in server.call("POST", f"{CONFIGMAPS}?dryRun=All", body)[1].get("message", ""), STEP_S,
               "an annotation that fails denies the request")
    verdict(server.call("POST", CONFIGMAPS, {**body, "data": {"x": "é" * 6000}}, headers={"Audit-ID": "noted"}), None, "noted")
    found = {key: value for key, value in events("noted", 2)[1]["annotations"].items() if key.startswith("p/")}
    expect(found.pop("p/param") in ("a, b", "b, a") and found == {"p/name": "c", "p/data": "é" * 5120}, found)
    expect(not server.call("GET", f"{POLICIES}/p")[1].get("status"), "only the controller manager writes the status")


def case_upstream_autoscalers_v1_show_later_fields(server):
    v1, v2 = (f"/apis/autoscaling/{version}/namespaces/default/horizontalpodautoscalers" for version in ("v1", "v2"))
    target = {"kind": "Deployment", "name": "d"}
    cpu = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}
    metrics = [{"type": "Pods", "pods": {"metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "1"}}},
               {"type": "Object", "object": {"describedObject": target, "metric": {"name": "m", "selector": {}},
                                             "target": {"type": "Value", "value": "2"}}},
               {"type": "External", "external": {"metric": {"name": "m"}, "target": {"type": "Value", "value": "3"}}},
               {"type": "ContainerResource", "containerResource": {**cpu, "container": "c"}}, {"type": "Resource", "resource": cpu}]
    verdict(server.call("POST", v2, {"metadata": {"name": "h"}, "spec": {
        "scaleTargetRef": target, "maxReplicas": 2, "metrics": metrics,
        "behavior": {"scaleUp": {"selectPolicy": "Min"}}}}), None, "v2")
    condition = {"type": "AbleToScale", "status": "True", "lastTransitionTime": "2024-01-01T00:00:00Z"}
    verdict(server.call("PATCH", f"{v2}/h/status", {"status": {"conditions": [condition], "currentMetrics": [
        {"type": "Resource", "resource": {"name": "cpu", "current": {"averageUtilization": 7}}}]}}, MERGE), None, "status")
    percent = {"Type": "Percent", "Value": 100, "PeriodSeconds": 15}
    wanted = {
        "metrics": [{"type": "Pods", "pods": {"metricName": "m", "targetAverageValue": "1"}},
                    {"type": "Object", "object": {"target": target, "metricName": "m", "targetValue": "2", "selector": {}}},
                    {"type": "External", "external": {"metricName": "m", "targetValue": "3"}},
                    {"type": "ContainerResource",
                     "containerResource": {"name": "cpu", "targetAverageUtilization": 50, "container": "c"}}],
        "behavior": {"ScaleUp": {"StabilizationWindowSeconds": 0, "SelectPolicy": "Min",
                                 "Policies": [{"Type": "Pods", "Value": 4, "PeriodSeconds": 15}, percent]},
                     "ScaleDown": {"StabilizationWindowSeconds": None, "SelectPolicy": "Max", "Policies": [percent]}},
        "conditions": [condition],
        "current-metrics": [{"type": "Resource",
                             "resource": {"name": "cpu", "currentAverageUtilization": 7, "currentAverageValue": "0"}}]}
    for shown in (server.call("GET", f"{v1}/h")[1], server.call("GET", v1)[1]["items"][0],
                  server.call("PATCH", f"{v1}/h", {"spec": {"maxReplicas": 3}}, MERGE)[1]):
        found = {key.split("/")[1]: json.loads(text) for key, text in shown["metadata"]["annotations"].items()}
        expect(found == wanted, found)
    stored = server.call("GET", f"{v2}/h")[1]
    expect("annotations" not in stored["metadata"] and len(stored["spec"]["metrics"]) == 5, stored)
    if not isinstance(server, UpstreamApiServer):
        change = {"metadata": {"annotations": {"autoscaling.alpha.kubernetes.io/metrics": "[]"}}}
        found = warnings_of(server, "PATCH", f"{v1}/h", change, MERGE)
        expect(len(found) == 1 and "use autoscaling/v2" in found[0], found)
        expect(server.call("GET", f"{v2}/h")[1]["spec"] == stored["spec"], "the metrics stay")


def case_expressions_of_earlier_releases(server):
    """What is refused today stays in force once it is stored, and does not block updates."""
    store = open_store(server)

    def rewrite(key, path, old, new):
        found = server.call("GET", path)[1]
        del found["metadata"]["resourceVersion"]
        value = json.dumps(found).replace(old, new)
        request = {name: base64.b64encode(text.encode()).decode() for name, text in (("key", f"/registry/{key}"), ("value", value))}
        urllib.request.urlopen(f"{store}/v3/kv/put", json.dumps(request).encode(), timeout=STEP_S).close()
        wait_until(lambda: old not in json.dumps(server.call("GET", path)[1]), STEP_S, path)
        verdict(server.call("PATCH", path, {"metadata": {"labels": {"a": "b"}}}, MERGE), None, path)

    match = {"matchConstraints": {"resourceRules": [{**RULE, "resources": ["configmaps"]}]}}
    verdict(server.call("POST", POLICIES, policy({**validation("1 == 1"), **annotation("null"), **match})), None, "policy")
    rewrite("validatingadmissionpolicies/p", f"{POLICIES}/p", "1 == 1", "object.immutable")
    rewrite("validatingadmissionpolicies/p", f"{POLICIES}/p", '"null"', '"undeclared"')
    verdict(server.call("PATCH", f"{POLICIES}/p", {"spec": validation("object.other")}, MERGE), "expression", "a new one")
    server.call("POST", f"{ADMISSION}/validatingadmissionpolicybindings",
                {"metadata": {"name": "b"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}})
    for value, code in ((False, 422), (True, 201)):
        answer = server.call("POST", CONFIGMAPS, {"metadata": {"name": "c"}, "immutable": value})
        expect(answer[0] == code, answer)

    define(server, with_schema({"a": ruled(TEXT, "1 == 1")}))
    rewrite("apiextensions.k8s.io/customresourcedefinitions/widgets.example.com", f"{DEFINITIONS}/widgets.example.com",
            '"1 == 1"', '''"self.reverse() == 'ba'", "fieldPath": ".none"''')
    for value, field in (("ba", "a"), ("ab", None)):
        widget = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "a": value}
        verdict(server.call("POST", WIDGETS, widget), field, value)
