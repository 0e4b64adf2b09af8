"""Cases that pass unchanged on Kubernetes 1.32's own API server (run --real), which is where their values come from."""
import base64
import json
import os
import socket
import ssl
import struct
import urllib.request

from cases_answers import PROTO, fields, raw, unwrap
from cases_api import CONFIGMAPS, create, expect, refused
from cases_convert import MERGE, V1, V2, convert, route, routes
from cases_custom import DEFINITIONS, define, definition
from cases_tokens import manager
from harness.kube import STEP_S, ApiServer
from harness.processes import Cluster, wait_until
from harness.upstream import UpstreamApiServer
from harness.webhook import converting, webhooks

# Every member that a definition may have.
SCHEMA = {"type": "object", "title": "T", "description": "D", "externalDocs": {"description": "more", "url": "u"}, "properties": {
    "any": {"x-kubernetes-preserve-unknown-fields": True, "example": {"a": [1, None]}},
    "closed": {"type": "object", "additionalProperties": False, "maxProperties": 0},
    "inner": {"type": "object", "x-kubernetes-embedded-resource": True, "x-kubernetes-preserve-unknown-fields": True},
    "list": {"type": "array", "minItems": 0, "maxItems": 3, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["k"],
             "items": {"type": "object", "required": ["k"], "properties": {"k": {"type": "string"}}}},
    "map": {"type": "object", "minProperties": 1, "x-kubernetes-map-type": "atomic", "additionalProperties": {"type": "boolean"}},
    "number": {"type": "number", "minimum": -2.5, "maximum": 1000, "exclusiveMinimum": True, "exclusiveMaximum": True,
               "multipleOf": 0.5, "allOf": [{"minimum": 0}], "oneOf": [{"maximum": 1e+30}], "not": {"enum": [7]}},
    "open": {"type": "object", "additionalProperties": True},
    "port": {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, {"type": "string"}]},
    "text": {"type": "string", "format": "byte", "pattern": "^a", "default": "aaaa", "minLength": 1, "maxLength": 9,
             "nullable": True,
             "enum": ["aaaa", "a<>", None]},
}, "x-kubernetes-validations": [{"rule": "true", "message": "m", "messageExpression": "'e'", "reason": "FieldValueForbidden",
                                 "fieldPath": ".text"}, {"rule": "oldSelf.hasValue() || true", "optionalOldSelf": True}]}
SCHEMA_BYTES = base64.b64decode(
    "CgASACIBRCoGb2JqZWN0MgA6AVRQAGAAegCQAQDqATsKA2FueRI0CgASACIAKgAyADoAUABgAHoAkAEAogIQCg57ImEiOlsxLG51bGxdfagCALACAbgCAMACAOoB"
    "NgoGY2xvc2VkEiwKABIAIgAqBm9iamVjdDIAOgBQAGAAegCQAQCoAQDyAQIIAKgCALgCAMACAOoBMAoFaW5uZXISJwoAEgAiACoGb2JqZWN0MgA6AFAAYAB6AJAB"
    "AKgCALACAbgCAcACAOoBlQEKBGxpc3QSjAEKABIAIgAqBWFycmF5MgA6AFAAYAB6AIABA4gBAJABAMIBVgpUCgASACIAKgZvYmplY3QyADoAUABgAHoAkAEAugEB"
    "a+oBKQoBaxIkCgASACIAKgZzdHJpbmcyADoAUABgAHoAkAEAqAIAuAIAwAIAqAIAuAIAwAIAqAIAuAIAwAIAygIBa9ICA21hcOoBYwoDbWFwElwKABIAIgAqBm9i"
    "amVjdDIAOgBQAGAAegCQAQCwAQHyASkIARIlCgASACIAKgdib29sZWFuMgA6AFAAYAB6AJABAKgCALgCAMACAKgCALgCAMACANoCBmF0b21pY+oBxgEKBm51bWJl"
    "chK7AQoAEgAiACoGbnVtYmVyMgA6AEkAAAAAAECPQFABWQAAAAAAAATAYAF6AJABAJkBAAAAAAAA4D/KAScKABIAIgAqADIAOgBQAFkAAAAAAAAAAGAAegCQAQCo"
    "AgC4AgDAAgDSAScKABIAIgAqADIAOgBJ6oygOVk+KUZQAGAAegCQAQCoAgC4AgDAAgDiASQKABIAIgAqADIAOgBQAGAAegCQAQCiAQMKATeoAgC4AgDAAgCoAgC4"
    "AgDAAgDqATEKBG9wZW4SKQoAEgAiACoGb2JqZWN0MgA6AFAAYAB6AJABAPIBAggBqAIAuAIAwAIA6gF1CgRwb3J0Em0KABIAIgAqADIAOgBQAGAAegCQAQDaASUK"
    "ABIAIgAqB2ludGVnZXIyADoAUABgAHoAkAEAqAIAuAIAwAIA2gEkCgASACIAKgZzdHJpbmcyADoAUABgAHoAkAEAqAIAuAIAwAIAqAIAuAIAwAIB6gFiCgR0ZXh0"
    "EloKABIAIgAqBnN0cmluZzIEYnl0ZToAQggKBiJhYWFhIlAAYABoCXABegJeYZABAKIBCAoGImFhYWEiogERCg8iYVx1MDAzY1x1MDAzZSKiAQCoAgG4AgDAAgCa"
    "AgkKBG1vcmUSAXWoAgC4AgDAAgDiAioKBHRydWUSAW0aAydlJyITRmllbGRWYWx1ZUZvcmJpZGRlbioFLnRleHTiAiQKGm9sZFNlbGYuaGFzVmFsdWUoKSB8fCB0"
    "cnVlEgAaACoAMAE=")


def field(number, *parts):
    data = b"".join(part.encode() if isinstance(part, str) else part for part in parts)

    def varint(n):
        return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)
    return varint(number << 3 | 2) + varint(len(data)) + data


def post_schema(server, plural, schema):
    version = field(1, "v1") + b"\x10\1\x18\1" + field(4, field(1, schema))
    spec = field(1, "example.com") + field(3, field(1, plural), field(4, plural.title())) + field(4, "Cluster") + field(7, version)
    body = (b"k8s\0" + field(1, field(1, "apiextensions.k8s.io/v1"), field(2, "CustomResourceDefinition"))
            + field(2, field(1, field(1, f"{plural}.example.com")), field(2, spec)))
    return server.call("POST", DEFINITIONS, body, PROTO)


def schema_bytes(message):
    for number in (2, 7, 4, 1):  # spec, versions, schema, openAPIV3Schema
        message = dict(fields(message))[number]
    return message


def case_upstream_schemas_in_protobuf(server):
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}]))
    got = schema_bytes(unwrap(raw(server, f"{DEFINITIONS}/widgets.example.com", Accept=PROTO)[1])[2])
    expect(got == SCHEMA_BYTES, base64.b64encode(got))
    expect(schema_bytes(dict(fields(unwrap(raw(server, DEFINITIONS, Accept=PROTO)[1])[2]))[2]) == SCHEMA_BYTES, "in a list")
    watch = server.watch(f"{DEFINITIONS}?watch=true", PROTO)
    event = dict(fields(watch.response.read(struct.unpack(">I", watch.response.read(4))[0])))
    watch.close()
    expect(schema_bytes(unwrap(dict(fields(event[2]))[1])[2]) == SCHEMA_BYTES, "in a watch")

    code, made = post_schema(server, "sents", SCHEMA_BYTES)
    expect(code == 201 and json.dumps(made["spec"]["versions"][0]["schema"]["openAPIV3Schema"], sort_keys=True)
           == json.dumps(SCHEMA, sort_keys=True), made)
    text = field(5, "string")
    for name, member in (("id", field(1, "i")), ("$ref", field(3, "r")), ("uniqueItems", b"\x90\1\1"),
                         ("patternProperties", field(31, field(1, "p"), field(2, text))),
                         ("dependencies", field(32, field(1, "d"), field(2, field(2, "other")))),
                         ("dependencies", field(32, field(1, "d"), field(2, field(1, text)))),
                         ("additionalItems", field(33, b"\x08\1")), ("definitions", field(34, field(1, "d"), field(2, text)))):
        refused(post_schema(server, "wrongs", field(5, "object") + member), 422, "Invalid", name)
    code, answer = post_schema(server, "wrongs", field(5, "object") + field(24, field(2, text), field(2, text)))
    expect(code in (400, 422) and "items" in answer["message"], answer)


def names(server, path, **how):
    code, found = server.call("GET", path, **how)
    expect(code == 200, found)
    return [item["metadata"]["name"] for item in found["items"]]


def case_upstream_selectors_see_converted_objects(server):
    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        body = routes(hooks)
        body["spec"]["versions"][0]["selectableFields"] = [{"jsonPath": ".spec.target"}]
        define(server, body)

        def put(name, host):
            applied = {**route(name), "apiVersion": "example.com/v2", "spec": {"host": host, "port": 1}}
            answer = server.call("PATCH", f"{V2}/{name}?fieldManager=me", applied, "application/apply-patch+yaml")
            expect(answer[0] in (200, 201), answer)

        for i in range(120):
            put(f"r{i:03}", "a" if i % 50 == 0 else "b")
        chosen = f"{V1}?fieldSelector=spec.target%3Da:1"
        partial = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
        expect(names(server, chosen, headers={"Accept": partial}) == ["r000", "r050", "r100"], "metadata alone")
        put("r001", "c")
        expect(names(server, chosen) == ["r000", "r050", "r100"], "listed")
        put("r002", "c")
        paged, token = [], ""
        while token is not None:
            page = server.call("GET", f"{chosen}&limit=2&continue={token}")[1]
            paged += [item["metadata"]["name"] for item in page["items"]]
            token = page["metadata"].get("continue") or None
        expect(paged == ["r000", "r050", "r100"], paged)

        watch = server.watch(f"{chosen}&watch=true")
        seen = [watch.next() for _ in range(3)]
        for name, host in (("r003", "c"), ("r003", "a"), ("r000", "c"), ("new", "b"), ("new", "a")):
            put(name, host)
        expect(server.call("PATCH", f"{V2}/r050", {"spec": {"count": 1}}, MERGE)[0] == 200, "changed")
        expect(server.call("DELETE", f"{V2}/r004")[0] == server.call("DELETE", f"{V2}/r100")[0] == 200, "deleted")
        seen += [watch.next() for _ in range(5)]
        watch.close()
        seen = [(e["type"], e["object"]["metadata"]["name"], e["object"]["spec"]["target"]) for e in seen]
        expect(sorted(seen[:3]) + seen[3:] == [(kind, name, "a:1") for kind, name in (
            ("ADDED", "r000"), ("ADDED", "r050"), ("ADDED", "r100"), ("ADDED", "r003"), ("DELETED", "r000"), ("ADDED", "new"),
            ("MODIFIED", "r050"), ("DELETED", "r100"))], seen)

        for i in range(105):
            put(f"s{i:03}", "a" if i == 104 else "b")
        before = set(names(server, V2))
        expect(server.call("DELETE", chosen)[0] == 200, "deleted")
        gone = before - set(names(server, V2))
        expect(gone == {"new", "r003", "r050", "s104"}, gone)


def case_upstream_selectors_see_defaults(server):
    schema = {"type": "object", "properties": {"colour": {"type": "string"}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema},
               "selectableFields": [{"jsonPath": ".colour"}]}
    define(server, definition(versions=[version]))
    path = "/apis/example.com/v1/namespaces/default/widgets"
    expect(server.call("POST", path, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}})[0] == 201,
           "made")
    schema["properties"]["colour"]["default"] = "red"
    expect(server.call("PATCH", f"{DEFINITIONS}/widgets.example.com", {"spec": {"versions": [version]}}, MERGE)[0] == 200,
           "changed")
    wait_until(lambda: server.call("GET", f"{path}?fieldSelector=colour%3Dred")[1].get("items"), STEP_S, "selected by its default")


def expire_token(server, store):
    for i in range(5):
        create(server, f"c{i}")
    first = server.call("GET", f"{CONFIGMAPS}?limit=2")[1]["metadata"]
    second = f"{CONFIGMAPS}?limit=2&continue={first['continue']}"
    later = server.call("POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": "s"}})[1]["metadata"]["resourceVersion"]
    expect(names(server, second) == ["c2", "c3"], "not expired yet")
    urllib.request.urlopen(f"{store}/v3/kv/compaction", json.dumps({"revision": later}).encode(), STEP_S).close()
    code, status = server.call("GET", second)
    refused((code, status), 410, "Expired", "The provided continue parameter is too old")
    rest = server.call("GET", f"{CONFIGMAPS}?limit=2&continue={status['metadata']['continue']}")[1]
    expect([item["metadata"]["name"] for item in rest["items"]] == ["c2", "c3"] and rest["metadata"]["remainingItemCount"] == 1
           and int(rest["metadata"]["resourceVersion"]) >= int(later), rest)
    refused(server.call("GET", f"{CONFIGMAPS}?resourceVersion={first['resourceVersion']}&resourceVersionMatch=Exact"), 410,
            "Expired")


def case_upstream_tokens_expire(server):
    """Also those of a resource that has not changed, which the cache could still serve."""
    if isinstance(server, UpstreamApiServer):
        expire_token(server, server.url)
        return
    with Cluster(os.path.join(os.path.dirname(server.binary), "kvstored"), 1) as cluster:
        other = ApiServer(server.binary, cluster.nodes[0].client_url).share_token_key()
        try:
            expire_token(other.start(), cluster.nodes[0].client_url)
            other.stop()
        finally:
            other.remove()


def first_frame(server, agent):
    """The type of the first HTTP/2 frame that answers a request: 1 is HEADERS, 3 is RST_STREAM."""
    def frame(kind, flags, stream, data=b""):
        return struct.pack(">I", len(data))[1:] + struct.pack(">BBI", kind, flags, stream) + data

    context = ssl.create_default_context(cafile=f"{server.pki}/ca.crt")
    context.set_alpn_protocols(["h2"])
    head = {":method": "GET", ":scheme": "https", ":authority": "localhost", ":path": "/version", "user-agent": agent}
    block = b"".join(b"\0" + bytes([len(k)]) + k.encode() + bytes([len(v)]) + v.encode() for k, v in head.items())
    with context.wrap_socket(socket.create_connection(("127.0.0.1", server.port), STEP_S), server_hostname="127.0.0.1") as s, \
            s.makefile("rb") as answers:
        s.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + frame(1, 5, 1, block))
        while len(start := answers.read(9)) == 9:
            answers.read(int.from_bytes(start[:3], "big"))
            if int.from_bytes(start[5:], "big") == 1:
                return start[3]
    return None


def case_upstream_small_answers(server):
    for agent, kind in (("a ", 1), (" a", 1), ("a\t", 1), (" ", 1), ("a\nb", 3), ("a\0", 3)):
        expect(first_frame(server, agent) == kind, repr(agent))
    for path in ("/version", "/healthz", CONFIGMAPS):
        refused(server.call("GET", f"{path}?timeout=soon"), 400, "BadRequest",
                'invalid timeout specified in the request URL - time: invalid duration "soon"')
        expect(server.call("GET", f"{path}?timeout=0s")[0] == server.call("GET", f"{path}?timeout=")[0] == 200, path)
    server.watch(f"{CONFIGMAPS}?watch=true&timeout=soon").close()
    expect('kubernetes_healthcheck{name="etcd",type="readyz"} 1\n' in server.call("GET", "/metrics/slis")[1], "health as metrics")

    spec = {"terminationGracePeriodSeconds": -5, "nodeName": "n", "containers": [{"name": "c", "image": "i"}]}
    pods = "/api/v1/namespaces/default/pods"
    for answer in (server.call("POST", pods, {"metadata": {"name": "p"}, "spec": spec}),
                   server.call("PATCH", f"{pods}/p", {"spec": {"terminationGracePeriodSeconds": -1}}, MERGE)):
        expect(answer[0] in (200, 201) and answer[1]["spec"]["terminationGracePeriodSeconds"] == 1, answer)
    expect(server.call("DELETE", f"{pods}/p")[1]["metadata"]["deletionGracePeriodSeconds"] == 1, "deleted")
    made = server.call("POST", "/api/v1/namespaces/default/podtemplates",
                       {"metadata": {"name": "t"}, "template": {"spec": spec}})[1]
    expect(made["template"]["spec"]["terminationGracePeriodSeconds"] == -5, "a template keeps it")
    for path, body, warned in ((pods, {"spec": spec}, False),
                               ("/api/v1/namespaces/default/podtemplates", {"template": {"spec": spec}}, True)):
        connection = server.connect()
        connection.request("POST", path, json.dumps({"metadata": {"name": "w"}, **body}), {"Content-Type": "application/json"})
        expect(("will be treated as 1" in connection.getresponse().headers.get("Warning", "")) == warned, path)
        connection.close()


POLICIES = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
# Expressions, with the end of the first line of each one's warning.
CHECKED = {
    ("apps", "deployments"): [
        ("object.spec.replicas > 1 && oldObject.metadata.labels['a'] == object.metadata.namespace", None),
        ("object.spec.template.spec.containers.all(c, c.ports.all(p, p.containerPort > 0) && c.image != request.namespace)", None),
        ("object.spec.strategy.rollingUpdate.maxSurge == '1%' && object.metadata.creationTimestamp.getHours() > 0", None),
        ("object.spec.template.spec.volumes.exists(v, has(v.hostPath)) && namespaceObject.status.phase == params.data.a", None),
        ("variables.wrong == 1 && authorizer.path('/').check('get').allowed()", None),
        ("object.replicas > 1", "1:7: undefined field 'replicas'"),
        ("object.spec.replicas > '1'", "1:22: found no matching overload for '_>_' applied to '(int, string)'"),
        ("oldObject.spec.template.spec.containers.all(c, has(c.imag))", "undefined field 'imag'"),
        ("variables.names[0] == 1", "1:20: found no matching overload for '_==_' applied to '(string, int)'"),
        ("params.binaryData.a == 'x'", "1:21: found no matching overload for '_==_' applied to '(bytes, string)'"),
    ],
    ("example.com", "widgets"): [
        ("object.spec.size > 1 && object.metadata.labels.a == object.kind && object.spec.namespace == object.spec.a__dash__b",
         None),
        ("object.spec.size > '1'", "1:18: found no matching overload for '_>_' applied to '(int, string)'"),
        ("object.spec.maxRetries < 10", "1:12: undefined field 'maxRetries'"),
        ("object.metadata.label.a == 'b'", "1:16: undefined field 'label'"),
    ],
}


def checked(server, name, generation=1):
    def status():
        found = server.call("GET", f"{POLICIES}/{name}")[1].get("status", {})
        return found if found.get("observedGeneration") == generation else None
    checking = wait_until(status, STEP_S, name).get("typeChecking")
    expect(checking is not None or generation > 1, "clients wait for the field; it only goes with the last warning")
    return {w["fieldRef"]: w["warning"] for w in (checking or {}).get("expressionWarnings", [])}


def check_policy(server, name, group, resources, validations, **spec):
    rule = {"apiGroups": [group], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": resources}
    server.create(POLICIES, {"metadata": {"name": name}, "spec": {
        "matchConstraints": {"resourceRules": [rule]}, "validations": validations, **spec}})
    return checked(server, name)


def case_upstream_policies_are_type_checked(server):
    fields_of_spec = {"size": {"type": "integer"}, "namespace": {"type": "string"}, "a-b": {"type": "string"}}
    if not isinstance(server, UpstreamApiServer):  # This crashes the controller manager before 1.33.10.
        fields_of_spec["any"] = {"type": "object", "additionalProperties": True}
    rules = [{"rule": "self.namespace == self.__namespace__"}]
    spec = {"type": "object", "properties": fields_of_spec, "x-kubernetes-validations": rules}
    schema = {"type": "object", "properties": {"spec": spec}}
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}]))
    server.create("/apis/example.com/v1/namespaces/default/widgets",
                  {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}, "spec": {"namespace": "n"}})
    wait_until(lambda: b"apis/example.com/v1" in raw(server, "/openapi/v3")[1], STEP_S, "the published schema")
    controller = "validatingadmissionpolicy-status-controller"
    if isinstance(server, UpstreamApiServer):
        server.run_controller(controller)
        expect_type_checks(server)
    else:
        with manager(server, os.path.dirname(server.binary), "--leader-elect=false", f"--controllers={controller}",
                     "--use-service-account-credentials"):
            expect_type_checks(server)


def expect_type_checks(server):
    variables = [{"name": "names", "expression": "object.spec.template.spec.containers.map(c, c.name)"},
                 {"name": "wrong", "expression": "object.nothing"}]
    for (group, resource), cases in CHECKED.items():
        warnings = check_policy(server, resource, group, [resource], [{"expression": text} for text, _ in cases],
                                variables=variables, paramKind={"apiVersion": "v1", "kind": "ConfigMap"})
        for i, (text, end) in enumerate(cases):
            warning = warnings.get(f"spec.validations[{i}].expression")
            expect(warning is None if end is None else warning and warning.split("\n")[0].endswith(end), (text, warning))

    wrong = {"expression": "has(object.data)", "messageExpression": "'a' + object.metadata.generation"}
    warnings = check_policy(server, "several", "", ["services", "secrets", "pods", "pods/status", "unknown"], [wrong])
    expect(warnings["spec.validations[0].expression"] == "\n".join(
        f"/v1, Kind={kind}: ERROR: <input>:1:4: undefined field 'data'\n | has(object.data)\n | ...^\n"
        for kind in ("Pod", "Service"))
        and warnings["spec.validations[0].messageExpression"].count("'(string, int)'") == 3, warnings)
    expect(server.call("PATCH", f"{POLICIES}/several", {"spec": {"validations": [{"expression": "true"}]}}, MERGE)[0] == 200,
           "mended")
    expect(checked(server, "several", 2) == {}, "the warnings go")
    expect(check_policy(server, "wildcard", "*", ["pods"], [wrong]) == {}, "wildcards are not checked")
    warnings = check_policy(server, "unknown", "", ["pods"], [{"expression": "params.a == 1"}],
                            paramKind={"apiVersion": "example.com/v1", "kind": "Unknown"})
    expect("undeclared reference to 'params'" in warnings["spec.validations[0].expression"], warnings)


def case_upstream_our_controller_manager_leads(server):
    """A new leader waits until all its caches have seen its Lease. Most resources are quiet."""
    with manager(server, os.path.dirname(server.binary)):
        wait_until(lambda: server.call("GET", "/api/v1/namespaces/default/serviceaccounts/default")[0] == 200, STEP_S, "its work")
