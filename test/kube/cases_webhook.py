"""Admission webhooks: who is asked, what is asked, and what becomes of the answers."""
import copy

from cases_api import CONFIGMAPS, expect, make, refused
from cases_custom import DEFINITIONS, VERSION, WIDGETS, define, definition, widget
from cases_sub import PODS, binding, eviction, make_budget, make_pod, workload
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.webhook import patch, slow, webhooks

MUTATING = "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"
VALIDATING = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
ALLOWED = {"allowed": True}


def configure(server, path, name, *hooks):
    server.create(path, {"metadata": {"name": name}, "webhooks": hooks})


def label(name, value="seen"):
    """Adds a label, to objects that have some."""
    return {**ALLOWED, **patch({"op": "add", "path": f"/metadata/labels/{name}", "value": value})}


def case_webhooks_change_and_judge(server):
    def judge(request):
        data = request["object"].get("data", {})
        return {"allowed": "bad" not in data, "status": {"message": "data is bad"}, "warnings": ["it was looked at"]}

    with webhooks(server.folder, {"/mutate": lambda r: label("hook"), "/judge": judge}) as hooks:
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/mutate"))
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge"))
        code, made = server.call("POST", CONFIGMAPS + "?fieldManager=me", make("a", {"x": "y"}, good="1"))
        expect(code == 201 and made["metadata"]["labels"] == {"x": "y", "hook": "seen"}, made)
        (first, asked), (second, judged) = hooks.seen
        expect((first, second) == ("/mutate?timeout=10s", "/judge?timeout=10s"), (first, second))
        expect(list(asked) == ["uid", "kind", "resource", "requestKind", "requestResource", "name", "namespace", "operation",
                               "userInfo", "object", "oldObject", "dryRun", "options"], list(asked))
        expect(asked["kind"] == {"group": "", "version": "v1", "kind": "ConfigMap"} and asked["operation"] == "CREATE"
               and asked["oldObject"] is None and asked["options"]["fieldManager"] == "me"
               and "system:masters" in asked["userInfo"]["groups"], asked)
        expect(judged["object"]["metadata"]["uid"] == made["metadata"]["uid"], "it is judged as it is stored")
        refused(server.call("POST", CONFIGMAPS, make("b", {"x": "y"}, bad="1")), 400, None,
                'admission webhook "v.example.com" denied the request: data is bad')
        expect(server.call("GET", f"{CONFIGMAPS}/b")[0] == 404, "nothing was written")
        hooks.seen.clear()
        code, changed = server.call("PATCH", f"{CONFIGMAPS}/a", {"data": {"y": "2"}}, "application/merge-patch+json")
        expect(code == 200 and hooks.seen[0][1]["operation"] == "UPDATE"
               and hooks.seen[0][1]["oldObject"]["data"] == {"good": "1"}, hooks.seen)
        expect(server.call("DELETE", f"{CONFIGMAPS}/a")[0] == 200 and len(hooks.seen) == 2, "deletions are not in the rules")


def case_webhooks_judge_streams(server):
    """exec, attach, port-forward and proxies: the options are the object."""
    def judge(request):
        return {"allowed": "sh" not in request["object"].get("command", []), "status": {"message": "no shells"}}

    exec_path = "/api/v1/namespaces/default/pods/p/exec?command=sh&command=-c&stdin=true&tty=0&container=a%20b"
    upgrade = {"Connection": "Upgrade", "Upgrade": "SPDY/3.1"}
    with webhooks(server.folder, {"/judge": judge}) as hooks:
        rule = {"operations": ["CONNECT"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods/*", "services/proxy"]}
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge", rules=[rule]))
        refused(server.call("POST", exec_path, headers=upgrade), 400, None,
                'admission webhook "v.example.com" denied the request: no shells')
        (_, asked), = hooks.seen
        expect(asked["operation"] == "CONNECT" and asked["subResource"] == "exec" and asked["name"] == "p", asked)
        expect(asked["kind"] == {"group": "", "version": "v1", "kind": "PodExecOptions"} and asked["options"] is None, asked)
        expect(asked["object"] == {"kind": "PodExecOptions", "apiVersion": "v1", "command": ["sh", "-c"], "stdin": True,
                                   "tty": False, "container": "a b"}, asked)
        refused(server.call("POST", exec_path.replace("sh", "ls"), headers=upgrade), 404, "NotFound")  # allowed: there is no pod
        refused(server.call("GET", "/api/v1/namespaces/default/services/s/proxy/a/b?c=d"), 404, "NotFound")
        expect(hooks.seen[-1][1]["object"] == {"kind": "ServiceProxyOptions", "apiVersion": "v1", "path": "/a/b"}, hooks.seen[-1])
        refused(server.call("GET", "/api/v1/namespaces/default/pods/p/log"), 404, "NotFound")
        expect(len(hooks.seen) == 3, "logs are only read")


def subresources(*names, operation="CREATE"):
    return [{"operations": [operation], "apiGroups": ["*"], "apiVersions": ["*"], "resources": list(names)}]


def case_webhooks_judge_actions(server):
    """Bindings, evictions and tokens are created, though nothing of them is stored."""
    def mutate(request):
        if request["subResource"] == "binding":
            return {**ALLOWED, **patch({"op": "replace", "path": "/target/name", "value": "n2"})}
        if request["subResource"] == "token":
            return {**ALLOWED, **patch({"op": "add", "path": "/spec/expirationSeconds", "value": 700})}
        return {**ALLOWED, **patch({"op": "add", "path": "/deleteOptions", "value": {"gracePeriodSeconds": 7}})}

    def judge(request):
        bad = request["name"] == "bad" or request["object"].get("target", {}).get("name") == "n1"
        return {"allowed": not bad, "status": {"message": "no"}}

    def asked():
        (_, first), (_, second) = hooks.seen
        hooks.seen.clear()
        expect(first["operation"] == "CREATE" and first["oldObject"] is None and first["options"]["kind"] == "CreateOptions"
               and first["kind"] == first["requestKind"] and first["subResource"] == first["requestSubResource"], first)
        return [first["kind"][name] for name in ("group", "version", "kind")], first["resource"]["resource"], \
            first["object"], second["object"]

    for name in ("a", "b", "bad"):
        make_pod(server, name)
    make_pod(server, "c", "Running", nodeName="n1")
    make_budget(server, "web", 1)
    with webhooks(server.folder, {"/mutate": mutate, "/judge": judge}) as hooks:
        rules = subresources("pods/binding", "pods/eviction", "serviceaccounts/token")
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/mutate", rules=rules))
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge", rules=rules))

        expect(server.call("POST", f"{PODS}/a/binding?fieldManager=me", binding("a"))[0] == 201, "bound")
        kind, resource, first, second = asked()
        expect((kind, resource) == (["", "v1", "Binding"], "pods") and first["target"]["name"] == "n1"
               and first["metadata"]["namespace"] == "default" and second["target"]["name"] == "n2", (kind, first, second))
        managed, = first["metadata"]["managedFields"]
        expect((managed["manager"], managed["subresource"]) == ("me", "binding") and "f:target" in managed["fieldsV1"], managed)
        expect(server.call("GET", f"{PODS}/a")[1]["spec"]["nodeName"] == "n2", "where the webhook has sent it")
        refused(server.call("POST", f"{PODS}/bad/binding", binding("bad")), 400, None, "denied the request: no")
        expect("nodeName" not in server.call("GET", f"{PODS}/bad")[1]["spec"], "it is where it was")
        hooks.seen.clear()

        expect(server.call("POST", f"{PODS}/c/eviction", eviction("c"))[0] == 201, "evicted")
        kind, resource, first, second = asked()
        expect((kind, resource) == (["policy", "v1", "Eviction"], "pods") and "deleteOptions" not in first
               and second["deleteOptions"] == {"gracePeriodSeconds": 7}, "asked once, whatever the budget needs")
        expect(server.call("GET", f"{PODS}/c")[1]["metadata"]["deletionGracePeriodSeconds"] == 7, "as the webhook has it")
        refused(server.call("POST", f"{PODS}/bad/eviction", eviction("bad")), 400, None, "denied the request: no")
        expect(server.call("GET", f"{PODS}/bad")[0] == 200, "it is still there")
        hooks.seen.clear()

        accounts = "/api/v1/namespaces/default/serviceaccounts"
        for name in ("robot", "bad"):
            expect(server.call("POST", accounts, {"metadata": {"name": name}})[0] == 201, "an account")
        code, token = server.call("POST", f"{accounts}/robot/token", {"spec": {"audiences": ["x"]}})
        expect(code == 201 and token["spec"]["expirationSeconds"] == 700 and token["status"]["token"], token)
        kind, resource, first, second = asked()
        expect((kind, resource) == (["authentication.k8s.io", "v1", "TokenRequest"], "serviceaccounts")
               and first["spec"]["audiences"] == ["x"] and second["metadata"]["name"] == "robot"
               and not second["status"].get("token"), (kind, first, second))
        refused(server.call("POST", f"{accounts}/bad/token", {}), 400, None, "denied the request: no")


def case_webhooks_scale(server):
    """They see and change a Scale, of built-in and of custom resources."""
    def fewer(_):
        return {**ALLOWED, **patch({"op": "replace", "path": "/spec/replicas", "value": 2})}

    scalable = copy.deepcopy(VERSION)
    scalable["subresources"] = {"scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}}
    define(server, definition(versions=[scalable]))
    deployments = "/apis/apps/v1/namespaces/default/deployments"
    expect(server.call("POST", deployments, workload(1))[0] == 201, "a deployment")
    expect(server.call("POST", WIDGETS, widget())[0] == 201, "a widget")
    with webhooks(server.folder, {"/fewer": fewer, "/judge": lambda r: ALLOWED}) as hooks:
        rules = subresources("*/scale", operation="UPDATE")
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/fewer", rules=rules))
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge", rules=rules))
        for path, resource in ((f"{deployments}/d", "deployments"), (f"{WIDGETS}/one", "widgets")):
            before = server.call("GET", f"{path}/scale")[1]["spec"].get("replicas", 0)
            code, scale = server.call("PATCH", f"{path}/scale", {"spec": {"replicas": 9}}, "application/merge-patch+json")
            expect(code == 200 and scale["spec"] == {"replicas": 2}, scale)
            expect(server.call("GET", path)[1]["spec"]["replicas"] == 2, "stored")
            (_, first), (_, second) = hooks.seen
            hooks.seen.clear()
            expect(first["kind"] == {"group": "autoscaling", "version": "v1", "kind": "Scale"}
                   and first["resource"]["resource"] == resource and first["object"]["kind"] == "Scale", first)
            expect([o["spec"].get("replicas", 0) for o in (first["oldObject"], first["object"], second["object"])]
                   == [before, 9, 2], (first, second))


def case_webhooks_in_order(server):
    """By name; who wants to know of later changes is asked again."""
    with webhooks(server.folder, {"/a": lambda r: ALLOWED, "/b": lambda r: label("b"), "/c": lambda r: ALLOWED}) as hooks:
        configure(server, MUTATING, "2", hooks.hook("b.example.com", "/b"), hooks.hook("c.example.com", "/c"))
        configure(server, MUTATING, "1", hooks.hook("a.example.com", "/a", reinvocationPolicy="IfNeeded"))
        expect(server.call("POST", CONFIGMAPS, make("a", {"x": "y"}))[0] == 201, "created")
        expect([path.split("?")[0] for path, _ in hooks.seen] == ["/a", "/b", "/c", "/a"], hooks.seen)


def case_webhooks_that_answer_otherwise(server):
    """Any success of HTTP is one; frameworks differ in how they answer a POST."""
    with webhooks(server.folder, {"/judge": lambda r: {"allowed": False, "status": {"message": "no"}}}) as hooks:
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge"))
        hooks.status = 201
        refused(server.call("POST", CONFIGMAPS, make("a")), 400, None, "denied the request: no")
        hooks.status = 404
        refused(server.call("POST", CONFIGMAPS, make("a")), 500, "InternalError", "the server answered 404")


def case_webhooks_that_fail(server):
    with webhooks(server.folder, {"/slow": slow(3)}) as hooks:
        gone = hooks.hook("gone.example.com", "/x")
        gone["clientConfig"]["url"] = "https://127.0.0.1:1/x"
        configure(server, VALIDATING, "gone", {**gone, "objectSelector": {"matchLabels": {"ask": "gone"}}})
        configure(server, VALIDATING, "slow", hooks.hook("slow.example.com", "/slow", timeoutSeconds=1,
                                                         objectSelector={"matchLabels": {"ask": "slow"}}))
        configure(server, VALIDATING, "whatever", {**gone, "failurePolicy": "Ignore"})
        expect(server.call("POST", CONFIGMAPS, make("a"))[0] == 201, "a failure that is ignored")
        refused(server.call("POST", CONFIGMAPS, make("b", {"ask": "gone"})), 500, "InternalError",
                'failed calling webhook "gone.example.com": failed to call webhook: Post "https://127.0.0.1:1/x?timeout=10s": '
                'dial tcp 127.0.0.1:1: connect: connection refused')
        refused(server.call("POST", CONFIGMAPS, make("c", {"ask": "slow"})), 500, "InternalError", "context deadline exceeded")


def case_webhooks_get_large_objects(server):
    """More than a connection takes at once."""
    with webhooks(server.folder, {"/a": lambda r: ALLOWED}) as hooks:
        configure(server, VALIDATING, "v", hooks.hook("a.example.com", "/a"))
        expect(server.call("POST", CONFIGMAPS, make("large", text="x" * 900000))[0] == 201, "created")
        expect(len(hooks.seen[0][1]["object"]["data"]["text"]) == 900000, "it has seen all of it")


def case_webhooks_with_patches_that_fail(server):
    """Such an answer is not a failure that may be ignored: half of the patch could have been applied."""
    half = patch({"op": "add", "path": "/metadata/labels/half", "value": "x"}, {"op": "remove", "path": "/data/none"})
    with webhooks(server.folder, {"/half": lambda r: {**ALLOWED, **half}}) as hooks:
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/half", failurePolicy="Ignore"))
        refused(server.call("POST", CONFIGMAPS, make("a", {"x": "y"}, some="1")), 500, "InternalError", "/data/none")


def case_webhooks_choose(server):
    """Namespaces, operations, dry runs; custom resources as well."""
    define(server, definition())
    with webhooks(server.folder, {"/no": lambda r: {"allowed": False}}) as hooks:
        rules = [{"apiGroups": ["example.com"], "apiVersions": ["*"], "resources": ["widgets"], "operations": ["*"]}]
        configure(server, VALIDATING, "w", hooks.hook("w.example.com", "/no", rules=rules, sideEffects="NoneOnDryRun",
                  namespaceSelector={"matchLabels": {"kubernetes.io/metadata.name": "default"}}))
        text = 'admission webhook "w.example.com" denied the request without explanation'
        refused(server.call("POST", WIDGETS, widget()), 400, None, text)
        refused(server.call("POST", WIDGETS + "?dryRun=All", widget()), 400, None, text)
        expect(hooks.seen[1][1]["dryRun"] is True, hooks.seen[1])
        expect(server.call("POST", WIDGETS.replace("default", "kube-public"), widget())[0] == 201, "another namespace")
        expect(server.call("POST", CONFIGMAPS, make("a"))[0] == 201, "another resource")


def case_webhooks_with_conditions(server):
    """Of those whose rules fit, only these are asked for which all conditions are true."""
    def conditions(*texts):
        return [{"name": f"c{i}", "expression": text} for i, text in enumerate(texts)]

    with webhooks(server.folder, {"/a": lambda r: ALLOWED, "/b": lambda r: ALLOWED, "/m": lambda r: label("m")}) as hooks:
        configure(server, VALIDATING, "v",
                  hooks.hook("a.example.com", "/a", matchConditions=conditions("object.metadata.name == 'a'", "true")),
                  hooks.hook("b.example.com", "/b",
                             matchConditions=conditions("object.data.no == '1'", "object.metadata.name == 'b'")))
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/m", matchConditions=conditions("request.dryRun")))
        expect(server.call("POST", CONFIGMAPS, make("a", {"x": "y"}))[0] == 201, "created")
        expect([path for path, _ in hooks.seen] == ["/a?timeout=10s"], "a false condition counts more than one that fails")
        refused(server.call("POST", CONFIGMAPS, make("b")), 403, "Forbidden", "resulted in error: no such key: data")
        body = {"metadata": {"name": "w"}, "webhooks": [hooks.hook("a.example.com", "/a", matchConditions=conditions("params.x"))]}
        refused(server.call("POST", VALIDATING, body), 422, "Invalid", "webhooks[0].matchConditions[0].expression: Invalid value")


def case_creation_does_not_outlive_its_definition(server):
    def delete_definition(_):
        server.call("DELETE", f"{DEFINITIONS}/widgets.example.com")
        wait_until(lambda: server.call("GET", f"{DEFINITIONS}/widgets.example.com")[0] == 404, STEP_S, "the definition gone")
        return ALLOWED

    define(server, definition())
    rule = {"apiGroups": ["example.com"], "apiVersions": ["v1"], "resources": ["widgets"], "operations": ["CREATE"]}
    with webhooks(server.folder, {"/": delete_definition}) as hooks:
        configure(server, VALIDATING, "late", hooks.hook("late.example.com", "/", rules=[rule], timeoutSeconds=30))
        refused(server.call("POST", WIDGETS, widget()), 403, "Forbidden")
    define(server, definition())
    expect(server.call("GET", WIDGETS)[1]["items"] == [], "no object has returned")
