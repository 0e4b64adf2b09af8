"""Validation and server-side apply of unusual schemas and objects. The case upstream134_* also passes on Kubernetes."""
from typing import Any

from cases_api import CONFIGMAPS
from cases_custom import DEFINITIONS, WIDGETS, define
from cases_expressions import MERGE, TEXT, ruled, with_schema
from harness.checks import equal, expect
from harness.kube import ApiServer

APPLY = "application/apply-patch+yaml"
PODS = "/api/v1/namespaces/default/pods"
CONTAINER = {"name": "c", "image": "i"}
NUMBER = {"type": "integer"}
NUMBERS = {"type": "array", "items": NUMBER}
WIDGET = {"apiVersion": "example.com/v1", "kind": "Widget"}
RULE_COST_MAX = 10_000_000
ESTIMATES = [
    ("self.split('/')[0].matches('^a+$')", 63),
    ("self.split('/').all(x, x.matches('^a+$'))", 5042),
    ("self.split('/').all(i, x, x.matches('^a+$'))", 5042),
    ("['a', 'b'].exists(x, self.startsWith(x))", 63),
    ("{'a': 'b'}.all(k, v, k.contains(v))", 436),
    ("!format.dns1123Label().validate(self).hasValue()", 644),
]


def causes(answer: tuple[int, Any], *wanted: str) -> None:
    """Each text is a part of one cause, in this order. Without any, the request has succeeded."""
    found = [f"{cause.get('field')}: {cause['message']}" for cause in answer[1].get("details", {}).get("causes", [])]
    expect((answer[0] >= 400) == bool(wanted) and len(found) == len(wanted) and all(w in f for w, f in zip(wanted, found)),
           (wanted, found or answer))


def check_schemas(server: ApiServer) -> None:
    def submit(**schema: Any) -> Any:
        body = with_schema({})
        body["spec"]["versions"][0]["schema"]["openAPIV3Schema"].update(schema)
        return server.call("POST", f"{DEFINITIONS}?dryRun=All", body)

    embedded = {"type": "object", "x-kubernetes-embedded-resource": True, "x-kubernetes-preserve-unknown-fields": True}
    causes(submit(properties={"a": {**embedded, "type": "string"}}),
           'properties[a].type: Invalid value: "string": must be object if x-kubernetes-embedded-resource is true')
    causes(submit(properties={"a": {**embedded, "default": {**WIDGET, "metadata": {"name": 1}}}}), "cannot unmarshal number")
    branch = {"properties": {"a": {"items": {"minimum": 1}}}}
    causes(submit(properties={"a": NUMBERS}, anyOf=[branch]))
    because = "Required value: because it is defined in spec.validation.openAPIV3Schema"
    causes(submit(properties={"a": NUMBER}, anyOf=[{"not": {"properties": {"z": {"minimum": 1}}}}, branch]),
           f"properties[a].items: {because}.anyOf[1].properties[a].items", f"properties[z]: {because}.anyOf[0].not.properties[z]")


def check_enums(server: ApiServer) -> None:
    def submit(value: object) -> Any:
        return server.call("POST", f"{WIDGETS}?dryRun=All", {**WIDGET, "metadata": {"name": "e"}, "choice": value})

    causes(submit({"b": "x", "a": [1, 2]}))
    for value in ({"a": [2, 1], "b": "x"}, {"a": [1], "b": "x"}, {"a": [1, 2]}, {"a": [1, 2], "c": "x"}):
        code, answer = submit(value)
        expect(code == 422 and "choice: Unsupported value" in answer["message"], answer)


def check_budget(server: ApiServer) -> None:
    """Each rule costs a little more than 810,000, so twelve fit into an object's budget."""
    def submit(n: int) -> Any:
        return server.call("POST", f"{WIDGETS}?dryRun=All", {**WIDGET, "metadata": {"name": "e"}, "x": ["a" * 9000] * 7,
                                                             "y": ["a" * 9000] * (n - 7)})

    causes(submit(12))
    causes(submit(13), "validation failed due to running out of cost budget, no further validation rules will be run")


def owned(answer: Any, manager: str) -> Any:
    return next(entry["fieldsV1"] for entry in answer["metadata"]["managedFields"] if entry["manager"] == manager)


def check_apply_to_custom_lists(server: ApiServer) -> None:
    def apply(manager: str, **fields: Any) -> Any:
        return server.call("PATCH", f"{WIDGETS}/w?fieldManager={manager}", {**WIDGET, "metadata": {"name": "w"}, **fields}, APPLY)

    ports = [{"port": port, "protocol": "TCP", "name": "a"} for port in range(40, 0, -1)]
    causes(apply("a", ports=ports))
    causes(apply("b", ports=[{"port": 7, "name": "b"}]), '.ports[port=7,protocol="TCP"].name: conflict with "a"')
    shared = apply("b", ports=[{"port": 7}])[1]
    equal(shared["ports"], ports)
    equal(owned(shared, "b"), {"f:ports": {'k:{"port":7,"protocol":"TCP"}': {".": {}, "f:port": {}}}})
    equal([item["port"] for item in apply("a", ports=ports[:1])[1]["ports"]], [40, 7])


def check_lists_in_managed_fields(server: ApiServer) -> None:
    fields: dict[str, Any] = {"f:x": {"v:[10]": {}, "v:[2,1]": {}, "v:[2]": {}, "v:[ 2 ]": {}}}
    entry = {"manager": "m", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1", "fieldsV1": fields}
    server.create(CONFIGMAPS, {"metadata": {"name": "m"}})
    fields["f:data"] = {"f:a": {}}
    answer = server.must("PATCH", f"{CONFIGMAPS}/m", {"metadata": {"managedFields": [entry]}, "data": {"a": "b"}})
    equal(list(owned(answer, "m")["f:x"]), ["v:[2]", "v:[2,1]", "v:[10]"])


def check_duplicates(server: ApiServer) -> None:
    """Items with the same key have one owner, who changes only if one of them does."""
    def template(image: str, last: str) -> dict[str, Any]:
        env = [{"name": "A", "value": value} for value in ("1", last)]
        return {"metadata": {"name": "t"}, "template": {"spec": {"containers": [{"name": "c", "image": image, "env": env}]}}}

    path = "/api/v1/namespaces/default/podtemplates"
    server.create(path, template("i", "2"))
    rows: list[tuple[str, str, object]] = [("b", "2", {"f:image": {}}), ("c", "3", {"f:env": {'k:{"name":"A"}': {}}})]
    for manager, last, fields in rows:
        answer = server.must("PUT", f"{path}/t?fieldManager={manager}", template("j", last))
        equal(owned(answer, manager)["f:template"]["f:spec"]["f:containers"], {'k:{"name":"c"}': fields})


def check_apply_of_wrong_types(server: ApiServer) -> None:
    for field, value, text in (("immutable", 1, ".immutable: expected boolean, got &{1}"),
                               ("immutable", "yes", ".immutable: expected boolean, got &{yes}"),
                               ("data", 1, ".data: expected map, got &{1}"),
                               ("data", {"a": 1}, ".data.a: expected string, got &value.valueUnstructured{Value:1}")):
        body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, field: value}
        code, answer = server.call("PATCH", f"{CONFIGMAPS}/a?fieldManager=a", body, APPLY)
        expect(code == 500 and text in answer["message"], answer)


def check_source_ranges(server: ApiServer) -> None:
    key = "service.beta.kubernetes.io/load-balancer-source-ranges"
    for kind, text, *wanted in (("LoadBalancer", " 10.0.0.0/8 , 192.0.2.0/24 "), ("LoadBalancer", " "),
                                ("ClusterIP", "10.0.0.0/8", f"[{key}]: Forbidden: may only be used when `type` is 'LoadBalancer'"),
                                ("LoadBalancer", "a,10.0.0.0/8, b", 'Invalid value: "a"', 'Invalid value: "b"'),
                                ("LoadBalancer", "10.0.0.0/8,", 'Invalid value: "": must be a valid CIDR value')):
        body = {"metadata": {"name": "s", "annotations": {key: text}}, "spec": {"type": kind, "ports": [{"port": 80}]}}
        causes(server.call("POST", "/api/v1/namespaces/default/services?dryRun=All", body), *wanted)


def check_secret_of_ingress(server: ApiServer) -> None:
    path = "/apis/networking.k8s.io/v1/namespaces/default/ingresses"
    server.create(path, {"metadata": {"name": "i"}, "spec": {
        "tls": [{"secretName": "a"}], "defaultBackend": {"service": {"name": "s", "port": {"number": 80}}}}})
    causes(server.call("PATCH", f"{path}/i", {"spec": {"tls": [{"secretName": "A"}]}}, MERGE),
           'spec.tls[0].secretName: Invalid value: "A"')


def check_groups_in_status(server: ApiServer) -> None:
    server.create(PODS, {"metadata": {"name": "p"}, "spec": {"containers": [CONTAINER]}})
    status = {"containerStatuses": [{"name": "c", "user": {"linux": {"supplementalGroups": [0, -1, 2**31 - 1, 2**31]}}}]}
    causes(server.call("PATCH", f"{PODS}/p/status", {"status": status}, MERGE),
           "user.linux.supplementalGroups[1]: Invalid value: -1: must be between 0 and 2147483647, inclusive",
           "user.linux.supplementalGroups[3]: Invalid value: 2147483648")


def check_namespaces_of_flow_schema(server: ApiServer) -> None:
    rule = {"subjects": [{"kind": "Group", "group": {"name": "g"}}],
            "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "namespaces": ["a", "B"]}]}
    body = {"metadata": {"name": "f"}, "spec": {"priorityLevelConfiguration": {"name": "l"}, "rules": [rule]}}
    causes(server.call("POST", "/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas", body),
           "namespaces[1]: Invalid value: \"B\": each member of this list must be '*' or a DNS-1123 label; a lowercase RFC 1123")


def check_estimates(server: ApiServer) -> None:
    """The items of a computed list or map count as large as `self`."""
    def submit(rule: str, n_items: int) -> Any:
        texts = {"type": "array", "maxItems": n_items, "items": ruled({"type": "string", "maxLength": 50}, rule)}
        return server.call("POST", f"{DEFINITIONS}?dryRun=All", with_schema({"a": texts}))

    for rule, cost in ESTIMATES:
        causes(submit(rule, RULE_COST_MAX // cost))
        causes(submit(rule, RULE_COST_MAX // cost + 1), "estimated rule cost exceeds budget")


def case_upstream134_rare_objects(server: ApiServer) -> None:
    check_schemas(server)
    check_estimates(server)
    costly = {"type": "array", "maxItems": 7, "items": ruled({"type": "string", "enum": ["a" * 9000]}, "self.contains(self)")}
    define(server, with_schema({
        "x": costly, "y": costly,
        "choice": {"type": "object", "x-kubernetes-preserve-unknown-fields": True, "enum": [{"a": [1, 2], "b": "x"}]},
        "ports": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["port", "protocol"], "items": {
            "type": "object", "required": ["port"],
            "properties": {"port": NUMBER, "protocol": {**TEXT, "default": "TCP"}, "name": TEXT}}}}))
    for check in (check_enums, check_budget, check_apply_to_custom_lists, check_lists_in_managed_fields,
                  check_duplicates, check_apply_of_wrong_types, check_source_ranges, check_secret_of_ingress,
                  check_groups_in_status, check_namespaces_of_flow_schema):
        check(server)


def case_init_containers_are_not_restarted_for_a_resize(server: ApiServer) -> None:
    """The messages are from the source of Kubernetes 1.36. Only an earlier version can have stored such a pod."""
    def pod(name: str, restart: str, cpu: str = "1") -> dict[str, Any]:
        init = {"name": "i", "image": "i", "resources": {"requests": {"cpu": cpu}},
                "resizePolicy": [{"resourceName": "cpu", "restartPolicy": restart}]}
        return {"metadata": {"name": name}, "spec": {"containers": [CONTAINER], "initContainers": [init]}}

    causes(server.call("POST", PODS, pod("old", "RestartContainer")),
           'spec.initContainers[0].resizePolicy[0].restartPolicy: Invalid value: "RestartContainer": '
           "must not be set to 'RestartContainer' for non-sidecar initContainers")
    server.create(PODS, pod("new", "NotRequired"))
    server.restart("--emulated-version=1.35")
    server.create(PODS, pod("old", "RestartContainer"))
    server.restart("--emulated-version=1.36")
    strategic = "application/strategic-merge-patch+json"
    causes(server.call("PATCH", f"{PODS}/new/resize", pod("new", "NotRequired", "2"), strategic))
    causes(server.call("PATCH", f"{PODS}/old/resize", pod("old", "RestartContainer", "2"), strategic),
           "spec.initContainers[0]: Forbidden: non-sidecar init containers with a resize policy of RestartContainer")


def fields_of_a_bad_key(server):
    _, status = server.call("POST", "/apis/resource.k8s.io/v1/resourceslices", {"metadata": {"name": "s"}, "spec": {
        "driver": "d.test", "allNodes": True, "pool": {"name": "p", "resourceSliceCount": 1},
        "devices": [{"name": "d", "capacity": {"a-b": {"value": "1"}}}]}})
    return [cause["field"] for cause in status["details"]["causes"]]


def case_upstream135_bad_key_is_in_the_path(server):
    assert fields_of_a_bad_key(server) == ["spec.devices[0].capacity[a-b]"]


def case_upstream136_bad_key_is_not_in_the_path(server):
    assert fields_of_a_bad_key(server) == ["spec.devices[0].capacity"]
