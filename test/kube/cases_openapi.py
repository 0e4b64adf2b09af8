"""OpenAPI: documents over HTTPS, v2's protobuf as gnostic defines it, and kubectl that reads them."""
import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile

from cases_api import expect, refused
from cases_custom import define, definition
from cases_kubectl import says
from harness.kube import STEP_S
from harness.kubectl import needs_kubectl
from harness.processes import wait_until
from harness.runner import Skip

OLD_PROTO = "application/com.github.proto-openapi.spec.v2@v1.0+protobuf"


def get(server, path, identity="admin", **headers):
    """(status, headers, body)"""
    connection = server.connect(identity)
    connection.request("GET", path, headers={name.replace("_", "-"): value for name, value in headers.items()})
    response = connection.getresponse()
    body = response.read()
    connection.close()
    return response.status, response.headers, body


def case_upstream134_openapi_streams(server):
    """Generated clients name their methods after these ids."""
    for document in "/openapi/v2", "/openapi/v3/api/v1":
        paths = json.loads(get(server, document)[2])["paths"]
        for name, verb, option in (("log", "readCoreV1", "tailLines"), ("exec", "connectCoreV1Get", "command"),
                                   ("attach", "connectCoreV1Get", "stdin"), ("portforward", "connectCoreV1Get", "ports"),
                                   ("proxy", "connectCoreV1Get", "path")):
            path = paths["/api/v1/namespaces/{namespace}/pods/{name}/" + name]
            expect(path["get"]["operationId"] == f"{verb}NamespacedPod{name.title()}", path)
            expect(any(option in given.get("name", given.get("$ref")) for given in path["parameters"]), path)


def case_openapi_v3(server):
    status, headers, body = get(server, "/openapi/v3")
    paths = json.loads(body)["paths"]
    expect(status == 200 and headers["Content-Type"] == "application/json", headers)
    expect({"api", "api/v1", "apis", "apis/apps", "apis/apps/v1", "version"} <= set(paths), paths)
    for name, entry in paths.items():
        url = entry["serverRelativeURL"]
        status, headers, body = get(server, url)
        tag = headers["ETag"]
        expect(status == 200 and url == f"/openapi/v3/{name}?hash={tag.strip(chr(34))}", (url, tag))
        expect("immutable" in headers["Cache-Control"], headers)
        expect(json.loads(body)["openapi"] == "3.0.0", name)
    status, headers, body = get(server, "/openapi/v3/version?hash=0000000000000000")
    expect((status, headers["Location"], body) == (301, paths["version"]["serverRelativeURL"], b""), headers)
    status, headers, _ = get(server, "/openapi/v3/apis/apps/v1")
    expect(status == 200 and headers["Cache-Control"].startswith("no-cache"), headers)
    status, again, body = get(server, "/openapi/v3/apis/apps/v1", If_None_Match=f'"x", {headers["ETag"]}')
    expect((status, again["ETag"], body) == (304, headers["ETag"], b""), (status, again))
    expect(get(server, "/openapi/v3/apis/apps/v1", If_None_Match='"x"')[0] == 200, "another tag")
    refused(server.call("GET", "/openapi/v3/apis/nothing/v1"), 404, "NotFound")
    refused(server.call("GET", "/openapi/v3", identity=None), 403, "Forbidden")


def case_openapi_v2(server):
    status, headers, body = get(server, "/openapi/v2")
    document = json.loads(body)
    expect(status == 200 and headers["Content-Type"] == "application/json" and document["swagger"] == "2.0", headers)
    expect("io.k8s.api.apps.v1.Deployment" in document["definitions"], "definitions")
    expect("patch" in document["paths"]["/api/v1/namespaces/{namespace}/pods/{name}"], "paths")
    expect(get(server, "/openapi/v2", If_None_Match=headers["ETag"])[0] == 304, "not modified")
    status, proto, body = get(server, "/openapi/v2", Accept=OLD_PROTO)
    expect(status == 200 and proto["Content-Type"] == "application/octet-stream" and body, proto)
    expect(proto["ETag"] != headers["ETag"] and proto["Vary"] == "Accept", proto)


# ---- custom resources in v2 ----

ANY = {"x-kubernetes-preserve-unknown-fields": True}
GADGET = {"type": "object", "description": "A gadget.", "required": ["spec"], "properties": {"spec": {
    "type": "object", "description": "What it shall be.", "required": ["name", "until"], "properties": {
        "name": {"type": "string", "title": "A name", "minLength": 2, "maxLength": 8, "pattern": "^[a-z]+$", "default": "none",
                 "description": "What it is called."},
        "share": {"type": "number", "minimum": 0.5, "maximum": 8, "exclusiveMaximum": True, "multipleOf": 0.5},
        "until": {"type": "object", "nullable": True, "properties": {"day": {"type": "string"}}},
        "port": {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, {"type": "string"}]},
        "parts": {"type": "array", "minItems": 1, "maxItems": 3, "items": {"type": "string"}},
        "labels": {"type": "object", "minProperties": 1, "maxProperties": 9, "additionalProperties": True},
        "any": {"type": "object", **ANY, "properties": {"a": {"type": "string"}}},
        "template": {"type": "object", "x-kubernetes-embedded-resource": True, "required": ["kind"],
                     "properties": {"spec": {"type": "object", **ANY}}}}}}}
GADGETS = "com.example.v1.Gadget"


def gadgets(schema, plural="gadgets", kind="Gadget", **spec):
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    return definition(plural, kind, versions=[version], **spec)


def v2(server):
    return json.loads(get(server, "/openapi/v2")[2])


def case_openapi_v2_custom(server):
    before = get(server, "/openapi/v2")[1]["ETag"]
    define(server, gadgets(GADGET))
    define(server, gadgets({"type": "object", **ANY}, "things", "Thing", scope="Cluster"))
    document = v2(server)
    expect(get(server, "/openapi/v2", If_None_Match=before)[0] == 200, "another document")
    found = document["definitions"][GADGETS]
    expect(found["description"] == "A gadget." and found["required"] == ["spec"], found)
    expect(found["x-kubernetes-group-version-kind"] == [{"group": "example.com", "version": "v1", "kind": "Gadget"}], found)
    expect("APIVersion defines" in found["properties"]["apiVersion"]["description"], found["properties"])
    spec = found["properties"]["spec"]
    expect(spec["required"] == ["name"], spec["required"])  # null is missing there
    parts = spec["properties"]
    whole = GADGET["properties"]["spec"]["properties"]
    expect(all(parts[name] == whole[name] for name in ("name", "share", "parts", "labels")), parts)
    expect((parts["until"], parts["port"], parts["any"]) == ({}, {"x-kubernetes-int-or-string": True}, ANY), parts)
    expect(sorted(parts["template"]["properties"]) == ["apiVersion", "kind", "metadata", "spec"], parts["template"])
    expect(sorted(parts["template"]["required"]) == ["apiVersion", "kind"], parts["template"])
    thing = document["definitions"]["com.example.v1.Thing"]
    expect(set(thing) == {"type", "x-kubernetes-group-version-kind"}, thing)
    paths = document["paths"]
    one = paths["/apis/example.com/v1/namespaces/{namespace}/gadgets/{name}"]
    expect(one["get"]["responses"]["200"]["schema"] == {"$ref": f"#/definitions/{GADGETS}"}, one)
    expect("application/strategic-merge-patch+json" not in one["patch"]["consumes"], one["patch"])
    expect("/apis/example.com/v1/things/{name}" in paths, "things")
    server.call("DELETE", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/gadgets.example.com")
    wait_until(lambda: GADGETS not in v2(server)["definitions"], STEP_S, "gadgets gone")


def case_openapi_selectable_fields(server):
    whole = {"type": "object", "properties": {"spec": {"type": "object", "properties": {
        "color": {"type": "string"}, "size": {"type": "integer"}}}}}
    crd = gadgets(whole)
    crd["spec"]["versions"][0]["selectableFields"] = [{"jsonPath": ".spec.color"}, {"jsonPath": ".spec.size"}]
    define(server, crd)
    define(server, gadgets(GADGET, "things", "Thing"))
    v3 = json.loads(get(server, "/openapi/v3/apis/example.com/v1")[2])
    for definitions in v2(server)["definitions"], v3["components"]["schemas"]:
        for name in GADGETS, GADGETS + "List":
            fields = definitions[name]["x-kubernetes-selectable-fields"]
            expect(fields == [{"fieldPath": "spec.color"}, {"fieldPath": "spec.size"}], fields)
        expect("x-kubernetes-selectable-fields" not in definitions["com.example.v1.Thing"], "none were declared")


def case_openapi_long_names(server):
    group = ".".join(["a" * 60] * 4)[:240]
    define(server, gadgets(GADGET, group=group))
    path = f"/apis/{group}/v1/namespaces/{{namespace}}/gadgets/{{name}}"
    expect(path in v2(server)["paths"], "v2")
    expect(path in json.loads(get(server, f"/openapi/v3/apis/{group}/v1")[2])["paths"], "v3")
    gadget = {"apiVersion": f"{group}/v1", "kind": "Gadget", "metadata": {"name": "a"}, "spec": {"name": "ab", "until": None}}
    objects = f"/apis/{group}/v1/namespaces/default/gadgets"
    expect(server.call("POST", objects, gadget)[0] == 201, "created")
    expect(server.call("GET", f"{objects}/a")[1]["apiVersion"] == f"{group}/v1", "its version")


# ---- v2's protobuf, read with the definitions of its authors ----

GNOSTIC = "gocode/src/github.com/google/gnostic-models"
PROTO = next((root for root in (f"/usr/share/{GNOSTIC}", f"/usr/local/share/keelson/{GNOSTIC}")
              if os.path.exists(f"{root}/openapiv2/OpenAPIv2.proto") and shutil.which("protoc")), None)

ANY_PROTO = 'syntax = "proto3"; package google.protobuf; message Any { string type_url = 1; bytes value = 2; }'


def load_gnostic(folder):
    """The module of OpenAPIv2.proto, made by protoc; Any is part of protobuf itself."""
    os.makedirs(f"{folder}/include/google/protobuf")
    with open(f"{folder}/include/google/protobuf/any.proto", "w", encoding="ascii") as f:
        f.write(ANY_PROTO)
    subprocess.run(["protoc", f"--python_out={folder}", f"-I{PROTO}", f"-I{folder}/include",
                    "openapiv2/OpenAPIv2.proto"], check=True, timeout=60)
    sys.path.insert(0, folder)
    try:
        return importlib.import_module("openapiv2.OpenAPIv2_pb2")
    finally:
        sys.path.remove(folder)


def nothing_unknown(message):
    expect(not message.UnknownFields(), f"unknown fields in {type(message).__name__}")
    for field, value in message.ListFields():
        if field.message_type:
            for one in value if field.label == field.LABEL_REPEATED else [value]:
                nothing_unknown(one)


def with_extensions(message, into):
    for extension in message.vendor_extension:
        into[extension.name] = json.loads(extension.value.yaml)
    return into


def schema_of(message):
    found = {name: getattr(message, field) for name, field in
             (("$ref", "_ref"), ("format", "format"), ("title", "title"), ("description", "description"),
              ("multipleOf", "multiple_of"), ("maximum", "maximum"), ("exclusiveMaximum", "exclusive_maximum"),
              ("minimum", "minimum"), ("maxLength", "max_length"), ("minLength", "min_length"), ("pattern", "pattern"),
              ("maxItems", "max_items"), ("minItems", "min_items"), ("maxProperties", "max_properties"),
              ("minProperties", "min_properties")) if getattr(message, field)}
    if message.HasField("default"):
        found["default"] = json.loads(message.default.yaml)
    if message.required:
        found["required"] = list(message.required)
    if message.enum:
        found["enum"] = [json.loads(value.yaml) for value in message.enum]
    if message.HasField("type"):
        found["type"], = message.type.value
    if message.HasField("items"):
        found["items"] = schema_of(*message.items.schema)
    if message.HasField("additional_properties"):
        members = message.additional_properties
        found["additionalProperties"] = members.boolean or schema_of(members.schema)
    if message.HasField("properties"):
        found["properties"] = {named.name: schema_of(named.value)
                               for named in message.properties.additional_properties}
    return with_extensions(message, found)


def parameter_of(message):
    found = {}
    if message.parameter.HasField("body_parameter"):
        parameter = message.parameter.body_parameter
        found["schema"] = schema_of(parameter.schema)
    else:
        other = message.parameter.non_body_parameter
        parameter = getattr(other, other.WhichOneof("oneof"))
        found["type"] = parameter.type
        found["uniqueItems"] = parameter.unique_items
    for name in "name", "in", "description":
        if getattr(parameter, name):
            found[name] = getattr(parameter, name)
    if parameter.required:
        found["required"] = True
    return found


def operation_of(message):
    found = {"description": message.description, "operationId": message.operation_id, "responses": {}}
    for name in "tags", "produces", "consumes":
        if getattr(message, name):
            found[name] = list(getattr(message, name))
    if message.parameters:
        found["parameters"] = [parameter_of(parameter) for parameter in message.parameters]
    for named in message.responses.response_code:
        response = named.value.response
        found["responses"][named.name] = {"description": response.description}
        if response.HasField("schema"):
            found["responses"][named.name]["schema"] = schema_of(response.schema.schema)
    return with_extensions(message, found)


def path_of(message):
    found = {name: operation_of(getattr(message, name)) for name in ("get", "put", "post", "delete", "patch", "head", "options")
             if message.HasField(name)}
    if message.parameters:
        found["parameters"] = [parameter_of(parameter) for parameter in message.parameters]
    return found


def _protobuf_says_what_json_says(server):
    with tempfile.TemporaryDirectory(prefix="keelson-test-") as folder:
        document = load_gnostic(folder).Document()
    define(server, gadgets(GADGET))
    document.ParseFromString(get(server, "/openapi/v2", Accept=OLD_PROTO)[2])
    nothing_unknown(document)
    found = {"swagger": document.swagger,
             "info": {"title": document.info.title, "version": document.info.version},
             "paths": {named.name: path_of(named.value) for named in document.paths.path},
             "definitions": {named.name: schema_of(named.value)
                             for named in document.definitions.additional_properties}}
    expect(found == json.loads(get(server, "/openapi/v2")[2]), "the same in both forms")


def case_openapi_v2_protobuf(server):
    if not PROTO:
        raise Skip("there is no OpenAPIv2.proto (tools/deps)")
    _protobuf_says_what_json_says(server)


# ---- kubectl ----

POD = """apiVersion: v1
kind: Pod
metadata: {name: %s}
spec:
  containers: [{name: c, image: nginx%s}]
"""

CONFIG = """apiVersion: v1
kind: ConfigMap
metadata: {name: a}
data: {x: "%s"}
"""


def _explain(server):
    says(server, "explain pod.spec.containers",
         r"KIND: +Pod\nVERSION: +v1\n\nFIELD: containers <\[\]Container>\n.*"
         r"  name\t<string> -required-\n.*  resources\t<ResourceRequirements>\n")
    says(server, "explain pod.spec.restartPolicy",
         r"FIELD: restartPolicy <string>\nENUM:\n    Always\n    Never\n    OnFailure\n")
    says(server, "explain pod.spec.containers.resources.limits", r"FIELD: limits <map\[string\]Quantity>")
    says(server, "explain service.spec.ports.targetPort", r"FIELD: targetPort <IntOrString>")
    says(server, "explain hpa", r"GROUP: +autoscaling\nKIND: +HorizontalPodAutoscaler\nVERSION: +v2\n")
    says(server, "explain deployment --recursive",
         r"GROUP: +apps\n.*\n    template\t<PodTemplateSpec> -required-\n.*"
         r"\n        containers\t<\[\]Container> -required-\n.*\n  status\t<DeploymentStatus>\n")
    says(server, "explain pod.spec.nothing", r'field "nothing" does not exist', 1)
    says(server, "explain pod.spec.nodeSelector --output=plaintext-openapiv2",
         r"FIELD:    nodeSelector <map\[string\]string>")


def _validation(server):
    says(server, "create -f -", r"pod/p created", 0, POD % ("p", ""))
    says(server, "create -f -", r'strict decoding error: unknown field "spec.containers\[0\].imagePolicy"',
         1, POD % ("q", ", imagePolicy: Always"))
    says(server, "create -f - --validate=warn", r'pod/q created\nWarning: unknown field "spec.containers\[0\].imagePolicy"',
         0, POD % ("q", ", imagePolicy: Always"))
    many = "".join(f", unknown{i}: 1" for i in range(40))
    says(server, "create -f - --validate=warn --dry-run=server",
         r'pod/r created \(server dry run\)\n(Warning: unknown field "spec.containers\[0\].unknown\d+"\n){40}$',
         0, POD % ("r", many))
    says(server, "apply -f -", r'strict decoding error: unknown field "spec.containers\[0\].imagePolicy"',
         1, POD % ("r", ", imagePolicy: Always"))
    says(server, "apply -f -", r"configmap/a created", 0, CONFIG % 1)
    says(server, "apply -f - --dry-run=server", r"pod/r created \(server dry run\)", 0, POD % ("r", ""))
    says(server, "get pods -o name", r"^pod/p\npod/q\n$")


# An old kubectl (1.20) reads v2 alone, in protobuf, and validates by itself.
OLD_KUBECTL = os.environ.get("KEELSON_OLD_KUBECTL")

OLD_CASES = (
    ("create -f -", POD.replace("containers", "container") % ("p", ""),
     'error: error validating "STDIN": error validating data: [ValidationError(Pod.spec): unknown field "container" in'
     ' io.k8s.api.core.v1.PodSpec, ValidationError(Pod.spec): missing required field "containers" in'
     ' io.k8s.api.core.v1.PodSpec]; if you choose to ignore'),
    ("create -f -", POD % ("p", ", ports: [{containerPort: http}]"),
     "ValidationError(Pod.spec.containers[0].ports[0].containerPort): invalid type for"
     ' io.k8s.api.core.v1.ContainerPort.containerPort: got "string", expected "integer"'),
    ("create -f -", POD % ("p", ", resources: {limits: {cpu: 1, memory: 1Gi}}"), "pod/p created"),
    ("apply -f - --dry-run=server", CONFIG % 1, "configmap/a created (server dry run)"),
    ("explain pod.spec.tolerations --recursive", None,
     "RESOURCE: tolerations <[]Object>\n\nDESCRIPTION:\n     If specified, the pod's tolerations.\n\n"
     "     The pod this Toleration is attached to tolerates any taint that matches the\n"
     "     triple <key,value,effect> using the matching operator <operator>.\n\n"
     "FIELDS:\n   effect\t<string>\n   key\t<string>\n   operator\t<string>\n"
     "   tolerationSeconds\t<integer>\n   value\t<string>\n"),
)


GADGET_TEXT = "apiVersion: example.com/v1\nkind: Gadget\nmetadata: {name: %s}\nspec: {%s}\n"

OLD_CUSTOM_CASES = (
    ("create -f -",
     GADGET_TEXT % ("a", "name: ab, until: null, port: http, any: {b: [{c: d}]}, template: {apiVersion: v1, kind: A}"),
     "gadget.example.com/a created"),
    ("create -f -", GADGET_TEXT % ("b", "name: ab, until: {}, colour: red"),
     'unknown field "colour" in com.example.v1.Gadget.spec'),
    ("apply -f -", GADGET_TEXT % ("b", "until: {}"), 'missing required field "name" in com.example.v1.Gadget.spec'),
    ("explain gadgets.spec", None, "DESCRIPTION:\n     What it shall be.\n\nFIELDS:\n   any\t<>\n"),
    ("explain gadgets.spec.name", None, "FIELD:    name <string>\n\nDESCRIPTION:\n     What it is called.\n"),
    ("explain gadgets.metadata", None, "DESCRIPTION:\n     Standard object's metadata."),
)


def _old_kubectl(server):
    define(server, gadgets(GADGET))
    environment = {**os.environ, "KUBECONFIG": server.kubeconfig, "HOME": server.folder}
    for line, body, wanted in OLD_CASES + OLD_CUSTOM_CASES:
        done = subprocess.run([OLD_KUBECTL, *line.split()], input=body, capture_output=True, text=True, timeout=60,
                              env=environment, check=False)
        expect(wanted in done.stdout + done.stderr, f"{line}: not {wanted} in {done.stdout}{done.stderr}")


if OLD_KUBECTL:
    case_openapi_old_kubectl = _old_kubectl

case_kubectl_explain = needs_kubectl(_explain)
case_kubectl_validation = needs_kubectl(_validation)
