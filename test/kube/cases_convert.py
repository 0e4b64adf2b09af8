"""Conversion webhooks: custom resources that are stored in one version and used in each."""
import concurrent.futures
import contextlib
import copy
import socket
import threading

from cases_api import CONFIGMAPS, expect, make, refused
from cases_custom import DEFINITIONS, define, definition
from cases_extension import address
from cases_hollow import program
from cases_webhook import MUTATING, VALIDATING, configure
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.runner import Skip
from harness.webhook import converting, patch, webhooks

V1 = "/apis/example.com/v1/namespaces/default/routes"
V2 = "/apis/example.com/v2/namespaces/default/routes"
MERGE = "application/merge-patch+json"
APPLY = "application/apply-patch+yaml"


def version(name, storage=False, **spec):
    status = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": spec}, "status": status}}
    return {"name": name, "served": True, "storage": storage, "schema": {"openAPIV3Schema": schema},
            "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.replicas" if name == "v1" else ".spec.count",
                                                     "statusReplicasPath": ".status.replicas"}}}


TEXT, NUMBER = {"type": "string"}, {"type": "integer"}
VERSIONS = [version("v1", target=TEXT, replicas=NUMBER), version("v2", True, host=TEXT, port=NUMBER, count=NUMBER)]


def convert(found, wanted):
    """v1 has "host:port" in one text, v2 has two fields, and another name for the number of replicas."""
    spec = found["spec"]
    if wanted.endswith("/v1") and "host" in spec:
        spec["target"] = f"{spec.pop('host')}:{spec.pop('port')}"
    elif wanted.endswith("/v2") and "target" in spec:
        spec["host"], port = spec.pop("target").split(":")
        spec["port"] = int(port)
    old, new = ("count", "replicas") if wanted.endswith("/v1") else ("replicas", "count")
    if old in spec:
        spec[new] = spec.pop(old)


def routes(hooks, path="/convert", *reviews):
    return definition("routes", "Route", versions=copy.deepcopy(VERSIONS), conversion=hooks.conversion(path, *reviews))


def route(name, target="a:1", **spec):
    return {"apiVersion": "example.com/v1", "kind": "Route", "metadata": {"name": name}, "spec": {"target": target, **spec}}


def questions(hooks):
    """How many objects each question had, and forgets them."""
    seen = [len(request["objects"]) for _, request in hooks.seen]
    hooks.seen.clear()
    return seen


def case_convert_objects(server):
    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        define(server, routes(hooks))
        code, made = server.call("POST", V1, route("a", "a:80", replicas=2))
        expect(code == 201 and made["spec"] == {"target": "a:80", "replicas": 2}, made)
        (path, asked), (_, back) = hooks.seen
        expect(path == "/convert?timeout=30s" and asked["desiredAPIVersion"] == "example.com/v2"
               and "resourceVersion" not in asked["objects"][0]["metadata"], hooks.seen)
        expect(back["desiredAPIVersion"] == "example.com/v1", "the answer is what comes back")
        code, stored = server.call("GET", f"{V2}/a")
        expect(code == 200 and stored["spec"] == {"host": "a", "port": 80, "count": 2}
               and stored["metadata"]["resourceVersion"] == made["metadata"]["resourceVersion"], stored)
        expect(server.call("GET", f"{V1}/a") == (200, made), "read as it was created")
        questions(hooks)
        expect(server.call("GET", f"{V1}/a") == (200, made) and not hooks.seen, "nobody is asked twice")

        code, changed = server.call("PATCH", f"{V1}/a", {"spec": {"target": "b:81"}}, MERGE)
        expect(code == 200 and changed["spec"] == {"target": "b:81", "replicas": 2}
               and changed["metadata"]["generation"] == 2, changed)
        changed["spec"]["target"] = "c:82"
        expect(server.call("PUT", f"{V1}/a", changed)[0] == 200, "replaced")
        expect(server.call("GET", f"{V2}/a")[1]["spec"] == {"host": "c", "port": 82, "count": 2}, "stored")
        code, changed = server.call("PATCH", f"{V1}/a/status", {"status": {"replicas": 1}}, MERGE)
        expect(code == 200 and changed["status"] == {"replicas": 1}, changed)
        code, scale = server.call("GET", f"{V1}/a/scale")
        expect(code == 200 and (scale["spec"], scale["status"]["replicas"]) == ({"replicas": 2}, 1), scale)
        scale["spec"]["replicas"] = 3
        expect(server.call("PUT", f"{V1}/a/scale", scale)[1]["spec"] == {"replicas": 3}, "scaled")
        expect(server.call("GET", f"{V2}/a")[1]["spec"]["count"] == 3, "stored")
        code, applied = server.call("PATCH", f"{V1}/a?fieldManager=me&force=true", route("a", "d:83"), APPLY)
        expect(code == 200 and applied["spec"] == {"target": "d:83", "replicas": 3}, applied)
        expect(server.call("PATCH", f"{V1}/b?fieldManager=me", route("b"), APPLY)[0] == 201, "applied")

        finalizers = {"metadata": {"finalizers": ["example.com/wait"]}}
        expect(server.call("PATCH", f"{V1}/a", finalizers, MERGE)[0] == 200, "kept")
        expect("deletionTimestamp" in server.call("DELETE", f"{V1}/a")[1]["metadata"], "marked")
        expect(server.call("GET", f"{V2}/a")[1]["spec"]["host"] == "d", "stored as before")
        expect(server.call("PATCH", f"{V1}/a", {"metadata": {"finalizers": None}}, MERGE)[0] == 200, "let go")
        refused(server.call("GET", f"{V1}/a"), 404, "NotFound")
        expect(server.call("DELETE", V1)[0] == 200 and not server.call("GET", V2)[1]["items"], "all deleted")


def case_convert_answers(server):
    """The answer to a write shows what the stored version has kept, in the version of the request."""
    def lossy(found, wanted):
        """v2 has names in small letters only, and no notes."""
        convert(found, wanted)
        found["spec"].pop("note", None)
        if "host" in found["spec"]:
            found["spec"]["host"] = found["spec"]["host"].lower()

    def shown(answer, **spec):
        code, found = answer
        expect(code in (200, 201) and (found["apiVersion"], found["spec"]) == ("example.com/v1", spec), answer)
        expect(server.call("GET", f"{V1}/{found['metadata']['name']}") == (200, found), "as it is read")
        return found

    with webhooks(server.folder, {"/convert": converting(lossy)}) as hooks:
        body = routes(hooks)
        body["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"]["note"] = TEXT
        define(server, body)
        made = shown(server.call("POST", V1, route("a", "A:1", note="x", replicas=1)), target="a:1", replicas=1)
        made["spec"] = {"target": "B:2", "note": "x"}
        shown(server.call("PUT", f"{V1}/a", made), target="b:2")
        shown(server.call("PATCH", f"{V1}/a", {"spec": {"target": "C:3", "note": "x"}}, MERGE), target="c:3")
        shown(server.call("PATCH", f"{V1}/a", [{"op": "replace", "path": "/spec/target", "value": "D:4"}],
                          "application/json-patch+json"), target="d:4")
        shown(server.call("PATCH", f"{V1}/a?fieldManager=me&force=true", route("a", "E:5", note="x"), APPLY), target="e:5")
        shown(server.call("PATCH", f"{V1}/b?fieldManager=me", route("b", "F:6"), APPLY), target="f:6")
        status = {"status": {"replicas": 1}, "metadata": {"finalizers": ["example.com/wait"]}}
        expect(shown(server.call("PATCH", f"{V1}/a/status", status, MERGE), target="e:5")["status"] == {"replicas": 1}, "status")
        code, tried = server.call("PATCH", f"{V1}/a?dryRun=All", {"spec": {"target": "G:7"}}, MERGE)
        expect(code == 200 and tried["spec"] == {"target": "g:7"}, tried)

        expect(server.call("PATCH", f"{V1}/a", {"metadata": {"finalizers": ["example.com/wait"]}}, MERGE)[0] == 200, "kept")
        options = {"apiVersion": "example.com/v1", "kind": "DeleteOptions", "propagationPolicy": "Background"}
        marked = shown(server.call("DELETE", f"{V1}/a", options), target="e:5")
        expect("deletionTimestamp" in marked["metadata"], marked)
        code, gone = server.call("DELETE", f"{V1}/b", options)
        expect(code == 200 and gone["status"] == "Success", gone)


def case_convert_lists(server):
    """Many objects go in one question; pages, tables and watches show the same."""
    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        define(server, routes(hooks, "/convert", "v0", "v1beta1", "v1"))
        for i in range(130):
            body = {"metadata": {"name": f"r{i:03}"}, "spec": {"host": "h", "port": i}}
            expect(server.call("POST", V2, body)[0] == 201, "created")
        expect(not hooks.seen, "they are stored as they came")
        wanted = [f"h:{i}" for i in range(130)]
        code, page = server.call("GET", f"{V1}?limit=20")
        expect(code == 200 and [o["spec"]["target"] for o in page["items"]] == wanted[:20] and page["metadata"]["continue"], page)
        expect(page["kind"] == "RouteList" and page["metadata"]["remainingItemCount"] == 110, page["metadata"])
        expect(questions(hooks) == [20], "one question")
        code, found = server.call("GET", V1)
        expect(code == 200 and [o["spec"]["target"] for o in found["items"]] == wanted, found)
        expect(questions(hooks) == [80, 30], "those that nobody has asked for yet")
        rest = server.call("GET", f"{V1}?limit=500&continue={page['metadata']['continue']}")[1]
        expect([o["spec"]["target"] for o in rest["items"]] == wanted[20:] and not hooks.seen, rest["metadata"])
        expect(server.call("GET", V1, headers={"Accept": "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"})
               [1]["items"][7]["metadata"]["name"] == "r007", "metadata")

        first, second = (server.watch(f"{V1}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
                                      "&allowWatchBookmarks=true") for _ in range(2))
        for watch in (first, second):
            expect([watch.next()["object"]["spec"]["target"] for _ in range(130)] == wanted, "as it began")
            expect(watch.next()["type"] == "BOOKMARK", "the end of the beginning")
        questions(hooks)
        for port in range(1000, 1020):
            server.call("PATCH", f"{V2}/r000", {"spec": {"port": port}}, MERGE)
        expect(server.call("DELETE", f"{V2}/r000")[0] == 200, "deleted")
        for watch in (first, second):
            events = [watch.next() for _ in range(21)]
            expect([e["object"]["spec"]["target"] for e in events] == [f"h:{p}" for p in [*range(1000, 1020), 1019]], events)
            expect([e["type"] for e in events] == 20 * ["MODIFIED"] + ["DELETED"], events)
            watch.close()


def case_convert_slowly(server):
    """Who does not need the webhook does not wait for it."""
    gate = threading.Event()
    answer = converting(convert)

    def wait(request):
        gate.wait(STEP_S)
        return answer(request)

    with webhooks(server.folder, {"/convert": wait}) as hooks:
        define(server, routes(hooks))
        for name in ("a", "b"):
            expect(server.call("POST", V2, {"metadata": {"name": name}, "spec": {"host": name, "port": 1}})[0] == 201, "stored")
        answers = []
        readers = [threading.Thread(target=lambda path=path: answers.append(server.call("GET", path)))
                   for path in (f"{V1}/a", f"{V1}/a", V1)]
        for reader in readers:
            reader.start()
        converted, plain = server.watch(f"{V1}?watch=1"), server.watch(f"{V2}?watch=1")
        gone = server.watch(f"{V1}?watch=1")
        wait_until(lambda: len(hooks.seen) >= 2, STEP_S, "the questions")
        gone.close()
        expect(server.call("GET", f"{V2}/a")[0] == 200 and server.call("POST", CONFIGMAPS, make("m"))[0] == 201, "others go on")
        expect([plain.next()["object"]["metadata"]["name"] for _ in "ab"] == ["a", "b"], "so do watches")
        expect(not answers, "these wait")
        gate.set()
        for reader in readers:
            reader.join()
        expect([code for code, _ in answers] == [200, 200, 200], answers)
        expect([converted.next()["object"]["spec"]["target"] for _ in "ab"] == ["a:1", "b:1"], "in order")
        converted.close()
        plain.close()


def converts_parts(found, wanted):
    """The field manager also sends objects from which it has removed fields."""
    names = {"target": "host", "replicas": "count"}
    names = names if wanted.endswith("/v2") else {new: old for old, new in names.items()}
    if "spec" in found:
        found["spec"] = {names.get(name, name): value for name, value in (found["spec"] or {}).items()}


def case_upstream136_apply_across_versions(server):
    def apply(path, manager, options="", **spec):
        body = {"apiVersion": f"example.com/{path.split('/')[3]}", "kind": "Route", "metadata": {"name": "a"}, "spec": spec}
        return server.call("PATCH", f"{path}/a?fieldManager={manager}{options}", body, APPLY)

    def check(answer, spec, owners):
        found = {entry["manager"]: (entry["apiVersion"][-2:], sorted(name[2:] for name in entry["fieldsV1"]["f:spec"]))
                 for entry in answer[1].get("metadata", {}).get("managedFields", [])}
        expect(answer[0] in (200, 201) and (answer[1]["spec"], found) == (spec, owners), answer)

    with webhooks(server.folder, {"/convert": converting(converts_parts)}) as hooks:
        defined = routes(hooks)
        for one, count in zip(defined["spec"]["versions"], ("replicas", "count")):
            one["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"][count] = {**NUMBER, "default": 1}
        define(server, defined)
        wait_until(lambda: apply(V1, "old", target="a", replicas=2)[0] == 201, STEP_S, "the first apply")
        code, answer = apply(V2, "new", count=3)
        expect(code == 409 and answer["message"].endswith('conflict with "old": .spec.replicas'), answer)
        check(apply(V2, "new", "&force=true", count=3), {"host": "a", "count": 3},
              {"old": ("v1", ["target"]), "new": ("v2", ["count"])})
        check(apply(V1, "old", target="a", replicas=3), {"target": "a", "replicas": 3},
              {"old": ("v1", ["replicas", "target"]), "new": ("v2", ["count"])})
        # What the other manager owns under its other name stays.
        check(apply(V1, "old", target="a"), {"target": "a", "replicas": 3}, {"old": ("v1", ["target"]), "new": ("v2", ["count"])})
        check(server.call("PATCH", f"{V1}/a?fieldManager=edit", {"spec": {"replicas": 5}}, MERGE), {"target": "a", "replicas": 5},
              {"old": ("v1", ["target"]), "edit": ("v1", ["replicas"])})
        check(apply(V1, "old", "&force=true", target="a", replicas=6), {"target": "a", "replicas": 6},
              {"old": ("v1", ["replicas", "target"])})
        # A manager that moves to the other version gives up what it leaves out.
        check(apply(V2, "old", host="a"), {"host": "a", "count": 1}, {"old": ("v2", ["host"])})
        check(apply(V1, "old", replicas=7), {"replicas": 7}, {"old": ("v1", ["replicas"])})
        # A large object is handled on another thread.
        code, answer = apply(V2, "new", host="h" * 500000, count=8)
        expect(code == 409 and answer["message"].endswith('conflict with "old": .spec.replicas'), answer["kind"])
        # The stored version needs the webhook only for the entry of the other one.
        hooks.status = 503
        expect(apply(V2, "new", "&force=true", count=8)[0] == 500, "an apply without the webhook")
        code, answer = server.call("PATCH", f"{V2}/a", {"spec": {"count": 9}}, MERGE)
        expect(code == 200 and answer["spec"] == {"count": 9}, answer)


def case_convert_during_a_stop(server):
    """The server ends in order while a question has no answer."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(STEP_S)
        define(server, definition("routes", "Route", versions=VERSIONS, conversion={"strategy": "Webhook", "webhook": {
            "conversionReviewVersions": ["v1"], "clientConfig": {"url": f"https://127.0.0.1:{silent.getsockname()[1]}"}}}))
        server.create(V2, {"metadata": {"name": "a"}, "spec": {"host": "a", "port": 1}})
        with contextlib.closing(server.watch(f"{V1}?watch=1")) as watch, silent.accept()[0]:
            watch.close()
            server.stop()


def case_convert_not_too_many(server):
    """A webhook that does not answer cannot take all the requests that there may be at a time."""
    gate = threading.Event()
    answer = converting(convert)

    def wait(request):
        gate.wait(2 * STEP_S)
        return answer(request)

    def read(name):
        return server.call("GET", f"{V1}/{name}")

    with webhooks(server.folder, {"/convert": wait}) as hooks:
        define(server, routes(hooks))
        names = [f"r{i}" for i in range(101)]
        for name in names:
            expect(server.call("POST", V2, {"metadata": {"name": name}, "spec": {"host": name, "port": 1}})[0] == 201, "stored")
        with concurrent.futures.ThreadPoolExecutor(101) as pool:
            answers = [pool.submit(read, name) for name in names]
            first = next(concurrent.futures.as_completed(answers))
            refused(first.result(), 429, "TooManyRequests", "too many requests are waiting for the conversion webhook")
            expect(server.call("GET", V2)[0] == 200, "others go on")
            gate.set()
        wait_until(lambda: all(read(name)[0] == 200 for name in names), STEP_S, "answers when the webhook has some")


def case_convert_wrongly(server):
    """What is wrong with an answer is the client's answer; nothing is stored of it."""
    def wrong(**changes):
        def answer(request):
            response = converting(convert)(request)
            for name, change in changes.items():
                response[name] = change(response[name])
            return response
        return answer

    def in_metadata(**members):
        return lambda objects: [{**o, "metadata": {**o["metadata"], **members}} for o in objects]

    failures = {
        "/status": (wrong(result=lambda _: {"status": "Failure", "message": "no such port"}), " failed: no such port"),
        "/fewer": (wrong(convertedObjects=lambda _: []), " returned 0 objects, expected 1"),
        "/version": (wrong(convertedObjects=lambda objects: [{**o, "apiVersion": "example.com/v1"} for o in objects]),
                     " returned invalid object at index 0: invalid groupVersion (expected example.com/v2, "
                     "received example.com/v1)"),
        "/kind": (wrong(convertedObjects=lambda objects: [{**o, "kind": "Rout"} for o in objects]),
                  " returned invalid object at index 0: invalid kind (expected Route, received Rout)"),
        "/name": (wrong(convertedObjects=in_metadata(name="b")), " returned invalid object: must have the same name: a != b"),
        "/labels": (wrong(convertedObjects=in_metadata(labels={"a": "b c"})), " returned invalid metadata: metadata.labels: "),
    }
    with webhooks(server.folder, {path: answer for path, (answer, _) in failures.items()}) as hooks:
        define(server, routes(hooks))

        def use(conversion):
            code, found = server.call("PATCH", f"{DEFINITIONS}/routes.example.com", {"spec": {"conversion": conversion}}, MERGE)
            expect(code == 200, found)

        def fails(says):
            """Requests follow the definition soon after it has changed."""
            who = "conversion webhook for example.com/v1, Kind=Route"
            wait_until(lambda: who + says in server.call("POST", V1, route("a"))[1].get("message", ""), STEP_S, says)
            refused(server.call("POST", V1, route("a")), 500, None, who + says)

        for path, (_, says) in failures.items():
            use(hooks.conversion(path))
            fails(says)
        gone = hooks.conversion("/")
        gone["webhook"]["clientConfig"]["url"] = "https://127.0.0.1:1/x"
        use(gone)
        fails(' failed: Post "https://127.0.0.1:1/x?timeout=30s": dial tcp 127.0.0.1:1: connect: connection refused')
        expect(server.call("GET", V2)[1]["items"] == [], "nothing is stored")
        expect(server.call("POST", V2, {"metadata": {"name": "a"}, "spec": {"host": "a"}})[0] == 201, "without it")
        refused(server.call("GET", V1), 500, None, "connection refused")
        event = server.watch(f"{V1}?watch=1").next()
        expect(event["type"] == "ERROR" and "connection refused" in event["object"]["message"], event)


def case_upstream_conversion_review_versions(server):
    """The first listed version that the server knows is sent."""
    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        define(server, routes(hooks))
        for listed, sent in ((["v9", "v1beta1", "v1"], "v1beta1"), (["v1", "v1beta1"], "v1")):
            change = {"spec": {"conversion": {"webhook": {"conversionReviewVersions": listed}}}}
            expect(server.call("PATCH", f"{DEFINITIONS}/routes.example.com", change, MERGE)[0] == 200, listed)
            wait_until(lambda sent=sent: server.call("POST", f"{V1}?dryRun=All", route("a"))[0] == 201
                       and hooks.review_version == f"apiextensions.k8s.io/{sent}", STEP_S, f"a review in {sent}")


def case_convert_by_service(server):
    """The webhook is behind a service of the cluster, and has a certificate for its name."""
    host = address()
    if host is None:
        raise Skip("this machine has only loopback addresses")
    with webhooks(server.folder, {"/convert": converting(convert)}, host) as hooks:
        body = routes(hooks)
        client = body["spec"]["conversion"]["webhook"]["clientConfig"]
        del client["url"]
        client["service"] = {"namespace": "default", "name": "hook", "path": "/convert"}
        define(server, body)
        refused(server.call("POST", V1, route("a")), 500, None, 'Post "https://hook.default.svc:443/convert?timeout=30s": ')
        core = "/api/v1/namespaces/default"
        service = {"metadata": {"name": "hook"}, "spec": {"ports": [{"port": 443}]}}
        expect(server.call("POST", f"{core}/services", service)[0] == 201, "a service")
        endpoints = {"metadata": {"name": "hook"}, "subsets": [{"addresses": [{"ip": host}], "ports": [{"port": hooks.port}]}]}
        expect(server.call("POST", f"{core}/endpoints", endpoints)[0] == 201, "its endpoints")
        wait_until(lambda: server.call("POST", V1, route("a"))[0] == 201, STEP_S, "the endpoints being known")
        expect(server.call("GET", f"{V2}/a")[1]["spec"] == {"host": "a", "port": 1}, "converted")
        change = {"spec": {"conversion": {"webhook": {"clientConfig": {"service": {"port": 8443}}}}}}
        expect(server.call("PATCH", f"{DEFINITIONS}/routes.example.com", change, MERGE)[0] == 200, "another port")
        wait_until(lambda: server.call("POST", f"{V1}?dryRun=All", route("b"))[0] == 500, STEP_S, "a port that the service lacks")
        expect(server.call("PATCH", f"{core}/services/hook", {"spec": {"ports": [{"port": 8443}]}}, MERGE)[0] == 200, "its port")
        wait_until(lambda: server.call("POST", V1, route("b"))[0] == 201, STEP_S, "the webhook at the new port")


def case_convert_for_admission(server):
    """A webhook that is registered for one version is asked about every request, and its patch comes back converted."""
    def label(_):
        return {"allowed": True, **patch({"op": "replace", "path": "/spec/port", "value": 443})}

    def judge(request):
        return {"allowed": request["object"]["spec"]["host"] != "bad", "status": {"message": "no"}}

    rules = [{"apiGroups": ["example.com"], "apiVersions": ["v2"], "resources": ["routes"], "operations": ["CREATE", "UPDATE"]}]
    with webhooks(server.folder, {"/convert": converting(convert), "/label": label, "/judge": judge}) as hooks:
        define(server, routes(hooks))
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/label", rules=rules))
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge", rules=rules))
        code, made = server.call("POST", V1, route("a", "a:80", replicas=2))
        expect(code == 201 and made["spec"] == {"target": "a:443", "replicas": 2}, made)
        asked = [request for path, request in hooks.seen if path.startswith("/label")][0]
        expect(asked["kind"]["version"] == "v2" and asked["requestKind"]["version"] == "v1"
               and asked["object"]["spec"] == {"host": "a", "port": 80, "count": 2}, asked)
        expect(server.call("GET", f"{V2}/a")[1]["spec"] == {"host": "a", "port": 443, "count": 2}, "stored")
        refused(server.call("PATCH", f"{V1}/a", {"spec": {"target": "bad:1"}}, MERGE), 400, None, "denied the request: no")
        asked = hooks.seen[-1][1]
        expect(asked["oldObject"]["spec"] == {"host": "a", "port": 443, "count": 2}, asked)

        hooks.paths["/convert"] = lambda request: {"result": {"status": "Failure", "message": "not today"}}
        rules = [{**rules[0], "apiVersions": ["v1"]}]
        stored = {"metadata": {"name": "b"}, "spec": {"host": "b", "port": 1}}
        expect(server.call("POST", V2, stored)[0] == 201, "nobody needs it converted")
        for path in (VALIDATING, MUTATING):
            configure(server, path, "w", hooks.hook("w.example.com", "/judge", rules=rules, failurePolicy="Ignore",
                                                    matchConditions=[{"name": "c", "expression": "object.spec.target != ''"}]))
            refused(server.call("POST", V2, {**stored, "metadata": {"name": "c"}}), 500, None, "failed: not today")
            expect(server.call("DELETE", f"{path}/w")[0] == 200, "for the next one")


def case_convert_storage(server):
    """Objects move to another stored version as they are written, by an update that changes nothing, too."""
    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        body = routes(hooks)
        body["spec"]["versions"][0]["storage"], body["spec"]["versions"][1]["storage"] = True, False
        define(server, body)
        code, made = server.call("POST", V1, route("a", "a:80", replicas=2))
        expect(code == 201 and not hooks.seen, made)

        def store(stored):
            versions = [{**v, "storage": v["name"] == stored} for v in VERSIONS]
            changed = server.call("PATCH", f"{DEFINITIONS}/routes.example.com", {"spec": {"versions": versions}}, MERGE)[1]
            expect(changed["status"]["storedVersions"] == ["v1", "v2"], changed)

        store("v2")
        expect(server.call("GET", f"{V1}/a") == (200, made) and not hooks.seen, "as it is stored")
        code, found = server.call("GET", f"{V2}/a")
        expect(code == 200 and found["spec"] == {"host": "a", "port": 80, "count": 2}, found)
        wait_until(lambda: server.call("PUT", f"{V2}/a", found) != (200, found), STEP_S, "the object to move")
        code, moved = server.call("GET", f"{V2}/a")
        expect(code == 200 and moved["spec"] == found["spec"], moved)
        expect(moved["metadata"]["generation"] == 1 and server.call("PUT", f"{V2}/a", moved) == (200, moved), "once")
        questions(hooks)
        expect(server.call("GET", f"{V1}/a")[1]["spec"] == made["spec"] and questions(hooks) == [1], "it is stored as v2 now")
        code, trimmed = server.call("PATCH", f"{DEFINITIONS}/routes.example.com/status",
                                    {"status": {"storedVersions": ["v2"]}}, MERGE)
        expect(code == 200 and trimmed["status"]["storedVersions"] == ["v2"], trimmed)


def case_convert_unlisted_is_not_empty(server):
    """What depends on a resource that cannot be listed waits for it; everything else goes on."""
    versions = copy.deepcopy(VERSIONS)
    versions[0]["storage"], versions[1]["storage"] = True, False
    repaired = threading.Event()
    home = "/api/v1/namespaces/default"
    quotas = f"{home}/resourcequotas"

    def hook(request):
        return converting(convert)(request) if repaired.is_set() else {"result": {"status": "Failure", "message": "broken"}}

    def post(path, body):
        code, made = server.call("POST", path, body)
        expect(code == 201, made)
        return made

    def await_(what, path, check):
        wait_until(lambda: check(*server.call("GET", path)), 2 * STEP_S, what)

    def owned(body, owner):
        body["metadata"]["ownerReferences"] = [{"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": owner["uid"]}]
        return body

    with webhooks(server.folder, {"/convert": hook}) as hooks:
        define(server, definition("routes", "Route", versions=versions, conversion=hooks.conversion("/convert")))
        owner = post(f"{home}/configmaps", {"metadata": {"name": "owner"}})["metadata"]
        post(V1, owned(route("a"), owner))
        post(f"{home}/configmaps", owned({"metadata": {"name": "garbage"}}, {"uid": "00000000-0000-4000-8000-000000000000"}))
        for name in ("empty", "used"):
            post("/api/v1/namespaces", {"metadata": {"name": name}})
        post(V1.replace("default", "used"), route("b"))
        post(quotas, {"metadata": {"name": "q"}, "spec": {"hard": {"count/routes.example.com": "5", "secrets": "5"}}})
        server.call("DELETE", f"{home}/configmaps/owner", {"propagationPolicy": "Orphan"})
        for name in ("empty", "used"):
            server.call("DELETE", f"/api/v1/namespaces/{name}")
        with program(server, "kube-controller-manager"):
            await_("other garbage going", f"{home}/configmaps/garbage", lambda code, _: code == 404)
            await_("a namespace without routes going", "/api/v1/namespaces/empty", lambda code, _: code == 404)
            await_("the rest being counted", f"{quotas}/q", lambda _, q: q["status"].get("used") == {"secrets": "0"})
            await_("the namespace naming the cause", "/api/v1/namespaces/used",
                   lambda _, n: "routes.example.com cannot be listed" in str(n["status"]))
            await_("the owner naming the cause", f"{home}/events", lambda _, events: "DependentsUnknown" in str(events))
            expect(server.call("GET", f"{home}/configmaps/owner")[0] == 200, "the owner waits")
            repaired.set()
            await_("the owner going", f"{home}/configmaps/owner", lambda code, _: code == 404)
            await_("the namespace going", "/api/v1/namespaces/used", lambda code, _: code == 404)
            await_("routes being counted", f"{quotas}/q", lambda _, q: q["status"]["used"].get("count/routes.example.com") == "1")
            code, kept = server.call("GET", f"{V1}/a")
            expect(code == 200 and "ownerReferences" not in kept["metadata"], kept)
            expect(server.call("GET", V1.replace("default", "used"))[1]["items"] == [], "nothing is left in the namespace")
