"""Custom resources: definitions, their objects, and what kubectl makes of both."""
import copy
import json
import os

from cases_api import expect, refused
from cases_hollow import program
from cases_kubectl import says
from harness.kube import STEP_S, ApiServer
from harness.kubectl import needs_kubectl
from harness.processes import Cluster, wait_until

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/example.com/v1/namespaces/default/widgets"
SCHEMA = {"type": "object", "properties": {
    "spec": {"type": "object", "required": ["size"], "properties": {
        "size": {"type": "string", "enum": ["small", "large"], "description": "How big it is."},
        "replicas": {"type": "integer", "default": 2, "minimum": 0},
        "ports": {"type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"],
                  "items": {"type": "object", "required": ["name"],
                            "properties": {"name": {"type": "string"}, "port": {"type": "integer"}}}}}},
    "status": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
VERSION = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA},
           "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.replicas",
                                                    "statusReplicasPath": ".status.replicas",
                                                    "labelSelectorPath": ".status.selector"}},
           "additionalPrinterColumns": [
               {"name": "Size", "type": "string", "jsonPath": ".spec.size"},
               {"name": "Ready", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"Ready\")].status"}]}


def definition(plural="widgets", kind="Widget", group="example.com", **spec):
    return {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "versions": [VERSION],
                     "names": {"plural": plural, "singular": kind.lower(), "kind": kind, "listKind": f"{kind}List"}, **spec}}


def condition(server, name, kind):
    status = server.call("GET", f"{DEFINITIONS}/{name}")[1].get("status", {})
    return next((c["status"] for c in status.get("conditions") or [] if c["type"] == kind), None)


def define(server, body):
    """Defines it, and returns once it is established."""
    made = server.create(DEFINITIONS, body)
    name = made["metadata"]["name"]
    wait_until(lambda: condition(server, name, "Established") == "True", STEP_S, f"{name} established")
    return made


def widget(name="one", **spec):
    return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": {"size": "small", **spec}}


def case_custom_names(server):
    """The server writes the status, and leaves the rest of a definition as it is."""
    made = define(server, definition())
    found = server.call("GET", f"{DEFINITIONS}/widgets.example.com")[1]
    expect(found["spec"] == made["spec"] and found["metadata"]["generation"] == 1, found)
    expect(found["status"]["acceptedNames"] == found["spec"]["names"] and found["status"]["storedVersions"] == ["v1"], found)
    expect([(c["type"], c["status"], c["reason"]) for c in found["status"]["conditions"]]
           == [("NamesAccepted", "True", "NoConflicts"), ("Established", "True", "InitialNamesAccepted")], found["status"])
    server_side, client = sorted(found["metadata"]["managedFields"], key=lambda entry: entry["manager"])
    expect(client == made["metadata"]["managedFields"][0], (client, made["metadata"]))
    expect([server_side[name] for name in ("manager", "operation", "subresource")] == ["kube-apiserver", "Update", "status"]
           and list(server_side["fieldsV1"]) == ["f:status"], server_side)
    expect(server.call("PUT", f"{DEFINITIONS}/widgets.example.com", found) == (200, found), "in normal form: nothing changes")
    other = definition("gizmos", "Widget")
    expect(server.call("POST", DEFINITIONS, other)[0] == 201, "of the same kind")
    wait_until(lambda: condition(server, "gizmos.example.com", "NamesAccepted") == "False", STEP_S, "the conflict")


def case_custom_objects(server):
    refused(server.call("GET", WIDGETS), 404, "NotFound")
    define(server, definition())
    code, made = server.call("POST", WIDGETS, {**widget(unknown=1), "status": {"replicas": 9}})
    expect(code == 201 and made["spec"] == {"size": "small", "replicas": 2} and "status" not in made, made)
    expect(made["metadata"]["generation"] == 1 and list(made) == sorted(made), made)
    expect(server.call("GET", f"{WIDGETS}/one") == (200, made), "read as it was created")
    listed = server.call("GET", "/apis/example.com/v1/widgets")[1]
    expect(listed["kind"] == "WidgetList" and [o["metadata"]["name"] for o in listed["items"]] == ["one"], listed)

    without = copy.deepcopy(made)
    del without["metadata"]["resourceVersion"]
    refused(server.call("PUT", f"{WIDGETS}/one", without), 422, "Invalid", "must be specified for an update")
    refused(server.call("PATCH", f"{WIDGETS}/one", {"spec": {}}, "application/strategic-merge-patch+json"), 415,
            "UnsupportedMediaType")
    code, changed = server.call("PATCH", f"{WIDGETS}/one", {"spec": {"size": "large"}}, "application/merge-patch+json")
    expect(code == 200 and changed["metadata"]["generation"] == 2, changed)
    code, changed = server.call("PATCH", f"{WIDGETS}/one/status", {"spec": {"size": "small"}, "status": {"replicas": 1}},
                                "application/merge-patch+json")
    expect(code == 200 and changed["spec"]["size"] == "large" and changed["status"] == {"replicas": 1}
           and changed["metadata"]["generation"] == 2, changed)
    expect(server.call("DELETE", f"{WIDGETS}/one")[1]["status"] == "Success", "deleted")


def case_custom_objects_are_validated(server):
    define(server, definition())
    refused(server.call("POST", WIDGETS, widget(size="huge")), 422, "Invalid", "Unsupported value: \"huge\"")
    refused(server.call("POST", WIDGETS, widget(replicas=-1)), 422, "Invalid", "should be greater than or equal to 0")
    refused(server.call("POST", WIDGETS, widget(replicas="2")), 422, "Invalid", "must be of type integer: \"string\"")
    refused(server.call("POST", WIDGETS, {**widget(), "spec": {}}), 422, "Invalid", "spec.size: Required value")
    refused(server.call("POST", WIDGETS + "?fieldValidation=Strict", widget(colour=1)), 400, "BadRequest",
            'unknown field "spec.colour"')


def case_custom_rules(server):
    """Expressions in the schema, about an object and about changes."""
    version = copy.deepcopy(VERSION)
    spec = version["schema"]["openAPIV3Schema"]["properties"]["spec"]
    spec["x-kubernetes-validations"] = [
        {"rule": "self.size != 'small' || self.replicas < 10", "message": "small ones are few"},
        {"rule": "self.replicas >= oldSelf.replicas", "messageExpression": "'not below %d'.format([oldSelf.replicas])"}]
    wrong = copy.deepcopy(version)
    wrong["schema"]["openAPIV3Schema"]["properties"]["spec"]["x-kubernetes-validations"][0]["rule"] = "self.colour == 'red'"
    refused(server.call("POST", DEFINITIONS, definition(versions=[wrong])), 422, "Invalid",
            "compilation failed: ERROR: <input>:1:5: undefined field 'colour'")
    define(server, definition(versions=[version]))
    refused(server.call("POST", WIDGETS, widget(replicas=10)), 422, "Invalid",
            'spec: Invalid value: "object": small ones are few')
    expect(server.call("POST", WIDGETS, widget(replicas=5))[0] == 201, "allowed")
    merge = "application/merge-patch+json"
    refused(server.call("PATCH", f"{WIDGETS}/one", {"spec": {"replicas": 4}}, merge), 422, "Invalid", "not below 5")
    expect(server.call("PATCH", f"{WIDGETS}/one", {"spec": {"replicas": 6}}, merge)[0] == 200, "more")


def case_custom_field_selectors(server):
    """By what the definition lists; a field that an object lacks is empty."""
    def names(selector):
        code, found = server.call("GET", f"{WIDGETS}?fieldSelector={selector}")
        return code == 200 and [o["metadata"]["name"] for o in found["items"]]

    fields = [{"jsonPath": ".spec.size"}, {"jsonPath": ".spec.replicas"}]
    define(server, definition(versions=[{**VERSION, "selectableFields": fields}]))
    for body in widget("a"), widget("b", size="large"), widget("c", replicas=5):
        expect(server.call("POST", WIDGETS, body)[0] == 201, body)
    expect(names("spec.size%3Dsmall") == ["a", "c"], "by a text")
    expect(names("spec.size%3Dsmall,spec.replicas%3D5") == ["c"], "by a number, too")
    expect(names("spec.size!%3Dsmall,metadata.name%3Db") == ["b"], "with others")
    refused(server.call("GET", f"{WIDGETS}?fieldSelector=spec.ports%3D1"), 400, "BadRequest",
            "field label not supported: spec.ports")


def case_custom_scale(server):
    define(server, definition())
    server.call("POST", WIDGETS, widget())
    server.call("PATCH", f"{WIDGETS}/one/status", {"status": {"replicas": 1, "selector": "a=b"}}, "application/merge-patch+json")
    code, scale = server.call("GET", f"{WIDGETS}/one/scale")
    expect(code == 200 and scale["kind"] == "Scale" and scale["spec"] == {"replicas": 2}
           and scale["status"] == {"replicas": 1, "selector": "a=b"}, scale)
    scale["spec"]["replicas"] = 5
    expect(server.call("PUT", f"{WIDGETS}/one/scale", scale)[0] == 200, "scaled")
    expect(server.call("GET", f"{WIDGETS}/one")[1]["spec"]["replicas"] == 5, "the object has it")


def change(server, name, edit):
    """Changes the definition; returns once requests notice, which `edit` says how to tell."""
    code, found = server.call("GET", f"{DEFINITIONS}/{name}")
    edit(found["spec"]["versions"])
    code, changed = server.call("PUT", f"{DEFINITIONS}/{name}", found)
    expect(code == 200, changed)


def properties(versions, index=0):
    return versions[index]["schema"]["openAPIV3Schema"]["properties"]


def case_custom_stored_before(server):
    """What is stored is shown as the definition is now: in answers, lists and watches, and where a change begins."""
    define(server, definition())
    expect(server.call("POST", WIDGETS, widget("old"))[0] == 201, "created")

    def edit(versions):
        properties(versions)["colour"] = {"type": "string", "default": "red"}
        del properties(versions)["spec"]["properties"]["replicas"]

    change(server, "widgets.example.com", edit)
    wait_until(lambda: server.call("GET", f"{WIDGETS}/old")[1].get("colour") == "red", STEP_S, "the default on read")
    found = server.call("GET", f"{WIDGETS}/old")[1]
    expect(found["spec"] == {"size": "small"}, found)
    expect(server.call("GET", WIDGETS)[1]["items"][0]["colour"] == "red", "listed")
    code, changed = server.call("PATCH", f"{WIDGETS}/old", [{"op": "test", "path": "/colour", "value": "red"}],
                                content_type="application/json-patch+json")
    expect(code == 200, changed)


def case_custom_storage_moves(server):
    """Objects that were stored in another version are found in each, and what one version alone knows stays."""
    later = copy.deepcopy({**VERSION, "name": "v2", "storage": False})
    properties([later])["extra"] = {"type": "string"}
    define(server, definition(versions=[VERSION, later]))
    expect(server.call("POST", WIDGETS, widget())[0] == 201, "created")
    second = f"{WIDGETS.replace('v1', 'v2')}/one"
    code, found = server.call("PATCH", second, {"extra": "more"}, content_type="application/merge-patch+json")
    expect(code == 200 and found["extra"] == "more", found)
    expect("extra" not in server.call("GET", f"{WIDGETS}/one")[1], "v1 does not know it")

    def edit(versions):
        versions[0]["storage"], versions[1]["storage"] = False, True

    change(server, "widgets.example.com", edit)
    code, found = server.call("PATCH", second, [{"op": "add", "path": "/spec/replicas", "value": 5}],
                              content_type="application/json-patch+json")
    expect(code == 200 and found["apiVersion"] == "example.com/v2" and found["extra"] == "more", found)
    found = server.call("GET", f"{WIDGETS}/one")[1]
    expect(found["apiVersion"] == "example.com/v1" and found["spec"]["replicas"] == 5, found)


def case_custom_versions(server):
    """Stored as one, served as both; only apiVersion differs."""
    define(server, definition(versions=[VERSION, {**VERSION, "name": "v2", "storage": False}]))
    server.call("POST", WIDGETS, widget())
    second = WIDGETS.replace("v1", "v2")
    code, found = server.call("GET", f"{second}/one")
    expect(code == 200 and found["apiVersion"] == "example.com/v2" and found["spec"]["size"] == "small", found)
    listed = server.call("GET", second)[1]["items"]
    expect([o["apiVersion"] for o in listed] == ["example.com/v2"], listed)
    found["spec"]["size"] = "large"
    expect(server.call("PUT", f"{second}/one", found)[0] == 200, "written as v2")
    expect(server.call("GET", f"{WIDGETS}/one")[1]["spec"]["size"] == "large", "read as v1")
    group = server.call("GET", "/apis/example.com")[1]
    expect([v["version"] for v in group["versions"]] == ["v2", "v1"], group)


def case_custom_apply(server):
    """Lists have the keys that the schema names."""
    define(server, definition())
    options = "?fieldManager={}&force={}"

    def apply(manager, body, force="false"):
        return server.call("PATCH", f"{WIDGETS}/one" + options.format(manager, force), body, "application/apply-patch+yaml")

    expect(apply("a", widget(ports=[{"name": "x", "port": 1}]))[0] == 201, "created")
    code, both = apply("b", {**widget(), "spec": {"ports": [{"name": "y", "port": 2}]}})
    expect(code == 200 and {p["name"] for p in both["spec"]["ports"]} == {"x", "y"}, both)
    refused(apply("b", widget(size="large")), 409, "Conflict", ".spec.size")
    expect(apply("b", widget(size="large"), "true")[1]["spec"]["size"] == "large", "taken")


def case_custom_watch(server):
    define(server, definition())
    listed = server.call("GET", WIDGETS)[1]["metadata"]["resourceVersion"]
    watch = server.watch(f"{WIDGETS}?watch=1&resourceVersion={listed}")
    server.call("POST", WIDGETS, widget())
    server.call("DELETE", f"{WIDGETS}/one")
    events = [watch.next() for _ in range(2)]
    watch.close()
    expect([(e["type"], e["object"]["kind"]) for e in events] == [("ADDED", "Widget"), ("DELETED", "Widget")], events)


def case_custom_names_are_taken(server):
    define(server, definition())
    code, _ = server.call("POST", DEFINITIONS, definition("gadgets"))
    expect(code == 201, "the definition is stored")
    wait_until(lambda: condition(server, "gadgets.example.com", "NamesAccepted") == "False", STEP_S, "refused names")
    refused(server.call("GET", WIDGETS.replace("widgets", "gadgets")), 404, "NotFound")
    server.call("DELETE", f"{DEFINITIONS}/widgets.example.com")
    wait_until(lambda: condition(server, "gadgets.example.com", "Established") == "True", STEP_S, "the names are free")


def case_custom_objects_go_first(server):
    """A definition that is deleted stays until its last object has gone."""
    define(server, definition())
    held = widget()
    held["metadata"]["finalizers"] = ["example.com/hold"]
    server.call("POST", WIDGETS, held)
    server.call("POST", WIDGETS, widget("two"))
    code, ending = server.call("DELETE", f"{DEFINITIONS}/widgets.example.com")
    expect(code == 200 and ending["metadata"]["deletionTimestamp"], ending)
    wait_until(lambda: server.call("GET", f"{WIDGETS}/two")[0] == 404, STEP_S, "objects deleted")
    refused(server.call("POST", WIDGETS, widget("three")), 403, "Forbidden")
    refused(server.call("PATCH", f"{WIDGETS}/three?fieldManager=a", widget("three"), "application/apply-patch+yaml"), 403,
            "Forbidden")
    expect(condition(server, "widgets.example.com", "Terminating") == "True", "it waits")
    server.call("PATCH", f"{WIDGETS}/one", {"metadata": {"finalizers": None}}, "application/merge-patch+json")
    wait_until(lambda: server.call("GET", f"{DEFINITIONS}/widgets.example.com")[0] == 404, STEP_S, "the definition gone")
    refused(server.call("GET", WIDGETS), 404, "NotFound")


def case_custom_definitions_do_not_wait_for_each_other(server):
    """One whose objects have finalizers may take for ever to go; those behind it are served, and go, meanwhile."""
    define(server, definition())
    held = widget()
    held["metadata"]["finalizers"] = ["example.com/hold"]
    server.call("POST", WIDGETS, held)
    define(server, definition("wings", "Wing"))
    server.call("DELETE", f"{DEFINITIONS}/widgets.example.com")
    wait_until(lambda: condition(server, "widgets.example.com", "Terminating") == "True", STEP_S, "it is ending")
    define(server, definition("wires", "Wire"))
    server.call("DELETE", f"{DEFINITIONS}/wings.example.com")
    wait_until(lambda: server.call("GET", f"{DEFINITIONS}/wings.example.com")[0] == 404, STEP_S, "another one gone")


def case_custom_outlives_the_server(server):
    define(server, definition())
    server.call("POST", WIDGETS, widget())
    server.kill()
    server.start()
    expect(server.call("GET", f"{WIDGETS}/one")[1]["spec"] == {"size": "small", "replicas": 2}, "still there")


def case_custom_on_two_servers(server):
    """What is defined by way of one server is there on the other at once."""
    store = os.path.join(os.path.dirname(server.binary), "kvstored")
    with Cluster(store, 1) as cluster:
        urls = cluster.nodes[0].client_url
        first, second = ApiServer(server.binary, urls).share_token_key(), ApiServer(server.binary, urls).share_token_key()
        try:
            first.start()
            second.start()
            for i in range(5):
                define(first, definition(f"things{i}", f"Thing{i}"))
                path = f"/apis/example.com/v1/namespaces/default/things{i}"
                body = {**widget(), "kind": f"Thing{i}"}
                expect(second.call("POST", path, body)[0] == 201, "created by way of the other")
                expect(first.call("GET", f"{path}/one")[0] == 200, "read by way of the first")
        finally:
            first.remove()
            second.remove()


def _owned(name, uid):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "ownerReferences": [
        {"apiVersion": "example.com/v1", "kind": "Widget", "name": "one", "uid": uid}]}}


def _owners(server, *flags, **how):
    """A custom resource's dependents go with it; what is in a namespace, too."""
    define(server, definition())
    configmaps = "/api/v1/namespaces/default/configmaps"
    with program(server, "kube-controller-manager", *flags, **how):
        owner = server.call("POST", WIDGETS, widget())[1]
        server.call("POST", configmaps, _owned("kept", owner["metadata"]["uid"]))
        server.call("POST", configmaps, _owned("strange", "00000000-0000-4000-8000-000000000000"))
        wait_until(lambda: server.call("GET", f"{configmaps}/strange")[0] == 404, STEP_S, "its owner never was")
        server.call("POST", configmaps, _owned("later", "00000000-0000-4000-8000-000000000000"))
        wait_until(lambda: server.call("GET", f"{configmaps}/later")[0] == 404, STEP_S, "the same while no widget changes")
        expect(server.call("GET", f"{configmaps}/kept")[0] == 200, "its owner is there")
        server.call("DELETE", f"{WIDGETS}/one")
        wait_until(lambda: server.call("GET", f"{configmaps}/kept")[0] == 404, STEP_S, "gone with its owner")
        server.call("POST", "/api/v1/namespaces", {"metadata": {"name": "other"}})
        elsewhere = WIDGETS.replace("default", "other")
        expect(server.call("POST", elsewhere, widget())[0] == 201, "in the other namespace")
        server.call("DELETE", "/api/v1/namespaces/other")
        wait_until(lambda: server.call("GET", "/api/v1/namespaces/other")[0] == 404, STEP_S, "the namespace gone")
        expect(server.call("GET", elsewhere)[1]["items"] == [], "with all that was in it")


def _deletions_that_wait(server, *flags, **how):
    """Controllers that start find deletions under way, before they have listed any custom resource."""
    define(server, definition())
    configmaps = "/api/v1/namespaces/default/configmaps"
    owner = server.call("POST", configmaps, {"metadata": {"name": "owner"}})[1]["metadata"]
    orphan = widget("orphan")
    orphan["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": owner["uid"]}]
    elsewhere = WIDGETS.replace("default", "other")
    for path, body in ((WIDGETS, orphan), ("/api/v1/namespaces", {"metadata": {"name": "other"}}), (elsewhere, widget())):
        expect(server.call("POST", path, body)[0] == 201, path)
    deleted = (f"{configmaps}/owner", "/api/v1/namespaces/other")
    for path in deleted:
        expect(server.call("DELETE", path, {"propagationPolicy": "Orphan"} if "owner" in path else None)[0] == 200, path)
    with program(server, "kube-controller-manager", *flags, **how):
        wait_until(lambda: all(server.call("GET", path)[0] == 404 for path in deleted), STEP_S, "both deletions")
        code, kept = server.call("GET", f"{WIDGETS}/orphan")
        expect(code == 200 and "ownerReferences" not in kept["metadata"], kept)
        expect(server.call("GET", elsewhere)[1]["items"] == [], "nothing is left in the namespace")


def case_custom_owners(server):
    _owners(server, kubeconfig=f"{server.pki}/controller-manager.conf")


def case_custom_owners_at_the_start(server):
    _deletions_that_wait(server, kubeconfig=f"{server.pki}/controller-manager.conf")


def case_custom_owners_in_the_store(server):
    _in_the_store(server, _owners)


def case_custom_owners_at_the_start_in_the_store(server):
    _in_the_store(server, _deletions_that_wait)


def _in_the_store(server, scenario):
    store = os.path.join(os.path.dirname(server.binary), "kvstored")
    with Cluster(store, 1) as cluster:
        other = ApiServer(server.binary, cluster.nodes[0].client_url).share_token_key()
        try:
            scenario(other.start(), "--store", cluster.nodes[0].client_url)
        finally:
            other.remove()


def _custom_kubectl(server):
    define(server, definition())
    says(server, "api-resources --api-group=example.com", r"widgets\s+example.com/v1\s+true\s+Widget")
    says(server, "apply -f -", "widget.example.com/one created", stdin=json.dumps(widget()))
    says(server, "apply -f -", "widget.example.com/one configured", stdin=json.dumps(widget(size="large")))
    says(server, "get widgets", r"NAME\s+SIZE\s+READY\s*\none\s+large")
    says(server, "scale widget one --replicas=7", "scaled")
    says(server, "get widget one -o jsonpath={.spec.replicas}", "^7$")
    says(server, "explain widget.spec", r"size\s+<string> -required-.*How big it is")
    says(server, "delete widget one", "deleted")


case_custom_kubectl = needs_kubectl(_custom_kubectl)


def case_custom_definitions_are_not_endless(server):
    """What is compared with each other is refused by its number, before that takes minutes."""
    versions = [{"name": f"v{i}", "served": True, "storage": i == 1, "schema": {"openAPIV3Schema": {"type": "object"}}}
                for i in range(1, 30000)]
    refused(server.call("POST", DEFINITIONS, definition(versions=versions)), 422, "Invalid",
            "spec.versions: Too many: 29999: must have at most 128 items")
    keys = [f"k{i}" for i in range(50000)]
    schema = {"type": "object", "properties": {"spec": {
        "type": "array", "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": keys,
        "items": {"type": "object", "required": keys, "properties": {"k0": {"type": "string"}}}}}}
    refused(server.call("POST", DEFINITIONS, definition(versions=[{**VERSION, "schema": {"openAPIV3Schema": schema}}])), 422,
            "Invalid", "x-kubernetes-list-map-keys: Too many: 50000")


def case_custom_collection_is_deleted_after_a_restart(server):
    """No request has loaded the resource's cache yet."""
    path = "/apis/example.com/v1/namespaces/default/widgets"
    define(server, definition())
    names = [f"w{i:04}" for i in range(1200)]  # more than one page of the store
    connection = server.connect()
    for name in names:
        body = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}}
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        expect(response.status == 201, response.read())
    connection.close()
    server.restart()
    code, deleted = server.call("DELETE", path)
    expect(code == 200 and [one["metadata"]["name"] for one in deleted["items"]] == names, len(deleted["items"]))
    expect(server.call("GET", path)[1]["items"] == [], "none is left")
