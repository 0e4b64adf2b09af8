"""The table of lib/kube/object/kinds/operation.c: which permission each verb needs, and which fields it changes."""
import base64
import copy
import itertools

from access import APPLY, MERGE, RBAC, Client, expect_none
from cases_api import expect
from cases_custom import DEFINITIONS, define, definition
from harness.kube import STEP_S, signing_request
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

METHODS = {"get": "GET", "list": "GET", "watch": "GET", "create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE",
           "deletecollection": "DELETE"}
META = {"labels", "annotations", "finalizers", "ownerReferences"}
POD = {"containers": [{"name": "c", "image": "i"}]}
TEMPLATE = {"metadata": {"labels": {"a": "b"}}, "spec": POD}
WORKLOAD = {"spec": {"selector": {"matchLabels": {"a": "b"}}, "template": TEMPLATE}}
JOB = {"spec": {"template": {"spec": {**POD, "restartPolicy": "Never"}}}}
BINDING = {"roleRef": {"kind": "ClusterRole", "name": "empty"}}
ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def conditions(n):
    return {"conditions": [{"type": "Test", "status": "True", "reason": "R", "message": str(n),
                            "lastTransitionTime": "2026-01-01T00:00:00Z"}]}


def number(field):
    return lambda n: {field: n}


def text(field):
    return lambda n: {field: f"t{n}"}


def samples():
    """Resource: a valid object, and functions that give a change of its spec and of its status for a growing number."""
    replicas, size = number("replicas"), {"storage": "1"}
    return {
        "pods": ({"spec": POD}, lambda n: {"activeDeadlineSeconds": 10000 - n}, text("message")),
        "namespaces": ({}, lambda n: {"finalizers": [f"a.test/{n}"]}, conditions),
        "nodes": ({}, lambda n: {"taints": [{"key": f"k{n}", "effect": "NoSchedule"}]}, lambda n: {"capacity": {"pods": str(n)}}),
        "services": ({"spec": {"ports": [{"port": 1}]}}, lambda n: {"selector": {"a": str(n)}}, conditions),
        "persistentvolumeclaims": ({"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": size}}}, None, conditions),
        "persistentvolumes": ({"spec": {"accessModes": ["ReadWriteOnce"], "capacity": size, "nfs": {"server": "s", "path": "/"}}},
                              lambda n: {"mountOptions": [str(n)]}, text("message")),
        "resourcequotas": ({}, lambda n: {"hard": {"count/a.b": str(n)}}, lambda n: {"used": {"count/a.b": str(n)}}),
        "replicationcontrollers": ({"spec": {"template": TEMPLATE}}, replicas, replicas),
        "deployments": (WORKLOAD, replicas, replicas),
        "replicasets": (WORKLOAD, replicas, replicas),
        "statefulsets": (WORKLOAD, replicas, replicas),
        "daemonsets": (WORKLOAD, number("minReadySeconds"), number("numberReady")),
        "jobs": (JOB, number("activeDeadlineSeconds"), number("active")),
        "cronjobs": ({"spec": {"schedule": "@daily", "jobTemplate": JOB}}, number("startingDeadlineSeconds"),
                     lambda n: {"lastScheduleTime": f"{2000 + n}-01-01T00:00:00Z"}),
        "horizontalpodautoscalers": ({"spec": {"maxReplicas": 1, "scaleTargetRef": {
            "apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}}}, number("maxReplicas"), number("desiredReplicas")),
        "poddisruptionbudgets": ({}, number("minAvailable"), number("expectedPods")),
        "ingresses": ({"spec": {"rules": [{"host": "a.test"}]}}, text("ingressClassName"),
                      lambda n: {"loadBalancer": {"ingress": [{"hostname": f"h{n}"}]}}),
        "volumeattachments": ({"spec": {"attacher": "a", "nodeName": "n", "source": {"persistentVolumeName": "v"}}}, None,
                              lambda n: {"attachmentMetadata": {"a": str(n)}}),
        "certificatesigningrequests": ({"spec": {"request": signing_request("/CN=x"), "signerName": "a.test/b",
                                                 "usages": ["client auth"]}}, None, conditions),
        "widgets": ({"spec": {"size": 1}}, number("size"), number("size")),
        # Controllers in the API server write the status of these.
        "validatingadmissionpolicies": ({"spec": {"validations": [{"expression": "true"}], "matchConstraints": {"resourceRules": [
            {"apiGroups": ["a"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["b"]}]}}},
                                        lambda n: {"validations": [{"expression": f"{n} > 0"}]}, None),
        "flowschemas": ({"spec": {"priorityLevelConfiguration": {"name": "catch-all"}}}, number("matchingPrecedence"), None),
        "prioritylevelconfigurations": ({"spec": {"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}},
                                        lambda n: {"limited": {"nominalConcurrencyShares": n}}, None),
        "apiservices": ({"metadata": {"name": "v1.a.test"}, "spec": {
            "group": "a.test", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}}, number("versionPriority"), None),
        "customresourcedefinitions": ({"metadata": {"name": "things.b.test"}, "spec": {
            "group": "b.test", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"}, "versions": [
                {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": ANY}}]}},
                                      lambda n: {"names": {"shortNames": [f"t{n}"]}}, None),
        # These have no subresources.
        **{name: (body, None, None) for name, body in {
            "configmaps": {}, "secrets": {}, "serviceaccounts": {}, "leases": {}, "endpoints": {}, "limitranges": {}, "roles": {},
            "clusterroles": {}, "rolebindings": BINDING, "clusterrolebindings": BINDING, "runtimeclasses": {"handler": "h"},
            "events": {"involvedObject": {"namespace": "default"}}}.items()}}


CREATED_BY_PUT = {"services", "leases", "endpoints", "limitranges", "roles", "clusterroles", "rolebindings", "clusterrolebindings",
                  "runtimeclasses", "events"}
# What a request changes if it tries to change everything; by "RESOURCE/SUBRESOURCE", or else by subresource.
CHANGES = {
    "": META | {"spec"},
    "namespaces/": META,
    "status": META | {"status"},
    "pods/status": META - {"ownerReferences"} | {"status"},
    "deployments/status": META - {"labels"} | {"status"},
    **{f"{name}/status": {"status"} for name in ("widgets", "volumeattachments", "validatingadmissionpolicies", "flowschemas",
                                                 "prioritylevelconfigurations", "apiservices")},
    "scale": {"spec"},
    "approval": META | {"status"},
    "finalize": META | {"spec"},
    "resize": set(),
    "ephemeralcontainers": {"ephemeralContainers"},
}


def discover(api):
    """(apiVersion, path of the collection, entry) of each resource and subresource, in its preferred version."""
    for version in ["v1", *(group["preferredVersion"]["groupVersion"] for group in api.must("GET", "/apis")["groups"])]:
        root = f"/api/{version}" if version == "v1" else f"/apis/{version}"
        for entry in api.must("GET", root)["resources"]:
            yield version, f"{root}{'/namespaces/default' * entry['namespaced']}/{entry['name'].split('/')[0]}", entry


def wrong_permissions(api, entries):
    """Each verb is needed, and is enough to get past authorization. No request here is valid, so none changes anything."""
    for verb in METHODS:
        api.grant(f"only-{verb}", ("*", "*", verb))
        api.grant(f"all-but-{verb}", ("*", "*", " ".join(other for other in METHODS if other != verb)))
    api.grant("no-subresources", ("*", " ".join({entry["name"].split("/")[0] for _, _, entry in entries}), "*"))
    for (_, collection, entry), verb in itertools.product(entries, METHODS):
        name, sub = entry["name"], entry["name"].partition("/")[2]
        if verb not in entry["verbs"] or name.startswith("selfsubject"):
            continue
        if sub or verb in ("get", "update", "patch", "delete"):
            path = f"{collection}/missing/{sub}".rstrip("/")
        else:
            path = f"{collection}?resourceVersion=bad&watch={int(verb == 'watch')}"
        for user, allowed in ((f"only-{verb}", True), (f"all-but-{verb}", False), *([("no-subresources", False)] if sub else [])):
            code, answer = api.call(METHODS[verb], path, None if METHODS[verb] == "GET" else "{", user)
            is_refused = code == 403 and f'cannot {verb} resource "{name}"' in answer["message"]
            if (code in (403, 405)) if allowed else not is_refused:
                yield user, verb, path, code, answer.get("message")


def wrong_creations(api, path, body):
    resource = path.split("/")[-2]
    by_put, needs_create = resource in CREATED_BY_PUT, f'cannot create resource "{resource}"'
    query = "?dryRun=All&fieldManager=m"
    for method, media, user, code, message in (
            ("PUT", None, "all-but-create", *((403, needs_create) if by_put else (404, ""))),
            ("PUT", None, "all-but-patch", 201 if by_put else 404, ""),
            ("PATCH", APPLY, "all-but-create", 403, needs_create),
            ("PATCH", APPLY, "all-but-update", 201, ""),
            ("PATCH", MERGE, None, 404, "")):
        got, answer = api.call(method, path + query, body, user, media)
        if got != code or message not in answer.get("message", ""):
            yield user, method, media, path, got, answer.get("message")


def merged(base, change):
    for key, value in change.items():
        base[key] = merged(base.get(key) or {}, value) if isinstance(value, dict) else value
    return base


def change_of(n, sub, sample, before):
    """Returns the change, and for each thing that it tries to change where that is."""
    _, spec, status = sample
    change = {"metadata": {"labels": {"n": str(n)}, "annotations": {"n": str(n)}, "finalizers": [f"a.test/{n}"],
                           "ownerReferences": [{"apiVersion": "v1", "kind": "Namespace", "name": "x", "uid": str(n)}]}}
    tried = {field: ("metadata", field) for field in META}
    for part, make in (("spec", spec), ("status", status)):
        if make:
            change[part] = make(n)
            tried[part] = (part, *change[part])
    if sub == "ephemeralcontainers":
        change["spec"]["ephemeralContainers"] = [*before["spec"].get("ephemeralContainers", []), {"name": f"e{n}", "image": "i"}]
        tried["ephemeralContainers"] = ("spec", "ephemeralContainers")
    if sub == "scale":
        change.update(spec={"replicas": n}, status={"replicas": n})
    return change, tried


def wrong_changes(api, path, entry, sample, numbers, is_upstream):
    resource, _, sub = entry["name"].partition("/")
    for verb, method, media in (("update", "PUT", None), ("patch", "PATCH", MERGE), ("patch", "PATCH", APPLY)):
        if verb not in entry["verbs"] or (is_upstream and media == APPLY and entry["name"] == "widgets/scale"):  # it answers 500
            continue
        code = 409
        while code == 409:  # a controller has written meanwhile
            before, shown = api.must("GET", path), api.must("GET", f"{path}/scale" if sub == "scale" else path)
            change, tried = change_of(next(numbers), sub, sample, before)
            head = {"apiVersion": shown["apiVersion"], "kind": shown["kind"], "metadata": {"name": shown["metadata"]["name"]}}
            code, answer = api.call(method, f"{path}/{sub}".rstrip("/") + ("?fieldManager=m&force=true" if media == APPLY else ""),
                                    merged(shown if method == "PUT" else head, change), content_type=media)
        after = api.must("GET", path)
        changed = {name for name, (part, field) in tried.items()
                   if before.get(part, {}).get(field) != after.get(part, {}).get(field)}
        if code != 200 or changed != CHANGES.get(f"{resource}/{sub}", CHANGES[sub]) & set(tried):
            yield method, media, path, sub, code, sorted(changed), answer.get("message")


def case_upstream_verbs_and_subresources(server):
    api, objects, numbers = Client(server), samples(), itertools.count(2)
    define(server, definition(versions=[{
        "name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": ANY},
        "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}}}]))
    api.must("POST", f"{RBAC}/clusterroles", {"metadata": {"name": "empty"}})
    wait_until(lambda: any(entry["name"] == "widgets" for _, _, entry in discover(api)), STEP_S, "widgets in discovery")
    entries, is_upstream = list(discover(api)), isinstance(server, UpstreamApiServer)
    wrong, paths = list(wrong_permissions(api, entries)), {}
    for version, collection, entry in entries:
        name = entry["name"]
        if name in objects and name not in paths and not version.startswith("metrics."):
            body = {"apiVersion": version, "kind": entry["kind"], "metadata": {"name": "x"}, **copy.deepcopy(objects[name][0])}
            paths[name] = f"{collection}/{body['metadata']['name']}"
            wrong += wrong_creations(api, paths[name], body)
            api.must("POST", collection, body)
    for version, _, entry in entries:
        resource, _, sub = entry["name"].partition("/")
        if "update" in entry["verbs"] and sub != "proxy" and (sub or resource in objects) and not version.startswith("events."):
            if sub in CHANGES or not is_upstream:  # later versions have more
                wrong += wrong_changes(api, paths[resource], entry, objects[resource], numbers, is_upstream)
    expect_none(wrong)


def case_upstream_rbac_corners(server):
    api, group, roles = Client(server), "rbac.authorization.k8s.io", f"{RBAC}/namespaces/default/roles"
    api.grant("bob", (group, "roles", "create update"), (group, "clusterroles", "patch"), ("", "secrets", "get", ""),
              (group, "roles", "escalate", "named"), ("", "configmaps", "deletecollection list", "a"))

    def role(name, verb, *names):
        return {"metadata": {"name": name},
                "rules": [{"apiGroups": [""], "resources": ["secrets"], "verbs": [verb], "resourceNames": names}]}

    not_held, by_name = "permissions not currently held", "/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name%3Da"
    expect_none(api.wrong_answers("bob", [
        ("POST", roles, role("r", "get"), 403, not_held),
        ("POST", roles, role("r", "get", ""), 201, ""),
        ("POST", roles, role("named", "list"), 403, not_held),
        ("PUT", f"{roles}/named", role("named", "list"), 201, ""),
        ("GET", by_name, None, 200, ""),
        ("DELETE", by_name, None, 403, "cannot deletecollection"),
        ("PATCH", f"{RBAC}/clusterroles/view", {"aggregationRule": None, "rules": None}, 403, "must have cluster-admin")]))


def case_upstream_custom_resources_with_built_in_names(server):
    """They are not bindings of pods, token secrets or certificate requests; and each is only found in its own scope."""
    api = Client(server)
    api.must("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "ci"}})
    for plural, kind in (("bindings", "Binding"), ("secrets", "Secret"), ("certificatesigningrequests", "Request")):
        api.must("POST", DEFINITIONS, {"metadata": {"name": f"{plural}.a.test"}, "spec": {
            "group": "a.test", "scope": "Cluster" if kind == "Request" else "Namespaced", "names": {"plural": plural, "kind": kind},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": ANY}}]}})
        path = f"/apis/a.test/v1/{'' if kind == 'Request' else 'namespaces/default/'}{plural}"
        wait_until(lambda path=path: api.call("GET", path)[0] == 200, STEP_S, plural)
        api.must("POST", path, {"apiVersion": "a.test/v1", "kind": kind, "target": {"name": "n"}, "metadata": {
            "name": "x", "annotations": {"kubernetes.io/service-account.name": "ci"}},
            "type": "kubernetes.io/service-account-token"})
        expect("data" not in api.must("GET", f"{path}/x"), plural)
    expect_none(api.wrong_answers(None, [
        ("GET", "/apis/a.test/v1/namespaces/default/certificatesigningrequests/x", None, 404, ""),
        ("GET", "/apis/a.test/v1/secrets/x", None, 404, "")]))
    for namespace in ("..", "%2e%2e"):
        code, answer = api.call("GET", f"/apis/a.test/v1/namespaces/{namespace}/secrets")
        expect(code != 200 or not answer["items"], answer)


def case_upstream_policies_guard_webhook_configurations(server):
    api, root = Client(server), "/apis/admissionregistration.k8s.io/v1"
    api.must("POST", f"{root}/validatingadmissionpolicies", {"metadata": {"name": "p"}, "spec": {
        "validations": [{"expression": "false"}], "matchConstraints": {"resourceRules": [
            {"apiGroups": ["admissionregistration.k8s.io"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"]}]}}})
    api.must("POST", f"{root}/validatingadmissionpolicybindings",
             {"metadata": {"name": "p"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}})
    for kind in ("mutating", "validating"):
        wait_until(lambda kind=kind: api.call("POST", f"{root}/{kind}webhookconfigurations?dryRun=All",
                                              {"metadata": {"name": "w"}})[0] == 422, STEP_S, "the policy's refusal")
    api.must("PATCH", f"{root}/validatingadmissionpolicies/p", {"metadata": {"labels": {"a": "b"}}})
    api.must("DELETE", f"{root}/validatingadmissionpolicybindings/p")


def case_upstream_token_comes_after_the_response(server):
    api, core = Client(server), "/api/v1/namespaces/default"
    api.must("POST", f"{core}/serviceaccounts", {"metadata": {"name": "early"}})
    for name in ("early", "late"):
        made = api.must("POST", f"{core}/secrets", {"type": "kubernetes.io/service-account-token", "metadata": {
            "name": name, "annotations": {"kubernetes.io/service-account.name": name}}})
        expect("data" not in made, made)
    api.must("POST", f"{core}/serviceaccounts", {"metadata": {"name": "late"}})
    if isinstance(server, UpstreamApiServer):
        server.run_controller("serviceaccount-token-controller", f"--service-account-private-key-file={server.pki}/sa.key")
    for name in ("early", "late"):
        data = wait_until(lambda name=name: api.must("GET", f"{core}/secrets/{name}").get("data"), 3 * STEP_S, "the token")
        review = api.must("POST", "/apis/authentication.k8s.io/v1/tokenreviews",
                          {"spec": {"token": base64.b64decode(data["token"]).decode()}})
        expect(review["status"]["user"]["username"] == f"system:serviceaccount:default:{name}", review)
