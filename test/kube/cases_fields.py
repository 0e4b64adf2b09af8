"""The effect of fields that the API server itself acts on, where no other case shows it; and its warnings about the others."""
import base64
import contextlib
import json

from cases_api import expect, refused
from cases_custom import VERSION, WIDGETS, define, definition, widget
from cases_decide import alice, tokens
from cases_policy import GROUP, bind
from cases_sub import evict, make_budget, make_pod
from cases_verdicts import warnings
from harness.issuer import Reviewer
from harness.kube import STEP_S, signing_request
from harness.processes import wait_until

CORE = "/api/v1/namespaces/default"
MERGE = "application/merge-patch+json"
REVIEWS = "/apis/authorization.k8s.io/v1"
FLOW = "/apis/flowcontrol.apiserver.k8s.io/v1"
POD = {"containers": [{"name": "c", "image": "i"}]}


def create(server, path, name, **fields):
    return server.create(path, {"metadata": {"name": name}, **fields})


def case_fields_unsupported_warn(server):
    """By their place, also in templates; not for defaults, and not again while the spec stays."""
    text = "299 - \"{}: not supported on nodes that run Keelson's kubelet\""
    volumes = [{"name": "a", "emptyDir": {}}, {"name": "b", "cinder": {"volumeID": "w"}}]
    path = "/apis/batch/v1/namespaces/default/cronjobs"
    alone = warnings(server, "POST", f"{CORE}/pods?dryRun=All", {"metadata": {"name": "a"}, "spec": {**POD, "volumes": volumes}})
    expect(alone == (201, []), "a cluster without nodes has no kubelet to warn of")
    create(server, "/api/v1/nodes", "a")
    body = {"metadata": {"name": "a"}, "spec": {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": {"spec": {
        **POD, "restartPolicy": "Never", "volumes": volumes}}}}}}
    told = [text.format("spec.jobTemplate.spec.template.spec.volumes[1].cinder")]
    expect(warnings(server, "POST", path, body) == (201, told), "at creation")
    stored = server.call("GET", f"{path}/a")[1]
    stored["metadata"].update(labels={"a": "b"}, resourceVersion="")
    expect(warnings(server, "PUT", f"{path}/a", stored) == (200, []), "a new label")
    stored["spec"]["suspend"] = True
    expect(warnings(server, "PUT", f"{path}/a", stored) == (200, told), "a new spec")
    answer = warnings(server, "POST", f"{CORE}/podtemplates", {"metadata": {"name": "a"}, "template": {"spec": {
        **POD, "volumes": volumes}}})
    expect(answer == (201, [text.format("template.spec.volumes[1].cinder")]), answer)
    usual = {**POD, "resources": {}, "hostUsers": True, "securityContext": {"windowsOptions": {}}}
    answer = warnings(server, "POST", f"{CORE}/pods", {"metadata": {"name": "a"}, "spec": usual})
    expect(answer == (201, []), answer)


def case_fields_of_access_reviews(server):
    """A webhook is asked exactly what the review asks."""
    questions = ({"resourceAttributes": {"namespace": "n", "verb": "v", "group": "g", "version": "v2", "resource": "r",
                                         "subresource": "s", "name": "a"}}, {"nonResourceAttributes": {"path": "/p", "verb": "v"}})
    joe = {"user": "joe", "groups": ["g1"], "extra": {"k": ["v"]}, "uid": "u-7"}
    with contextlib.closing(Reviewer(server.folder, "access", lambda _: {"allowed": True, "reason": "hook"})) as hook:
        server.restart(tokens(server), "--authorization-mode=RBAC,Webhook", "--authorization-webhook-version=v1",
                       f"--authorization-webhook-config-file={hook.kubeconfig}")
        for question in questions:
            answer = server.call("POST", f"{REVIEWS}/subjectaccessreviews", {"spec": {**question, **joe}})[1]
            expect(answer["status"]["allowed"] and hook.seen[-1]["spec"] == {**question, **joe}, (answer, hook.seen))
            answer = alice(server, "POST", f"{REVIEWS}/selfsubjectaccessreviews", {"spec": question})[1]
            expect(answer["status"]["allowed"] and hook.seen[-1]["spec"].items() >= {**question, "user": "alice"}.items(), answer)


def case_fields_of_the_user(server):
    """Rules are those of the namespace that is asked about; a signing request says who has made it."""
    def rules(namespace):
        status = alice(server, "POST", f"{REVIEWS}/selfsubjectrulesreviews", {"spec": {"namespace": namespace}})[1]["status"]
        return [rule for rule in status["resourceRules"] if "secrets" in rule["resources"]]

    server.restart(tokens(server))
    create(server, "/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings", "a",
           roleRef={"kind": "ClusterRole", "name": "system:node"}, subjects=[{"kind": "User", "name": "alice"}])
    expect(rules("default") and not rules("kube-system"), "her rights are in one namespace")
    spec = {"request": signing_request("/CN=a"), "signerName": "example.com/a", "usages": ["client auth"], "uid": "mine",
            "extra": {"mine": ["a"]}}
    joe = {"Impersonate-User": "joe", "Impersonate-Group": "system:masters", "Impersonate-Uid": "u-7", "Impersonate-Extra-K": "v"}
    made = server.call("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests", {"metadata": {"name": "a"}, "spec": spec},
                       headers=joe)[1]
    expect((made["spec"]["uid"], made["spec"]["extra"]) == ("u-7", {"k": ["v"]}), made)


def case_fields_of_tokens(server):
    def request(**spec):
        return server.call("POST", f"{CORE}/serviceaccounts/a/token", {"spec": spec})

    def is_good(token, **spec):
        answer = server.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token, **spec}})[1]
        return answer["status"].get("authenticated", False)

    create(server, f"{CORE}/serviceaccounts", "a")
    token = request(audiences=["vault"])[1]["status"]["token"]
    expect([is_good(token, audiences=["vault"]), is_good(token, audiences=["b"]), is_good(token)] == [True, False, False], token)
    bound = {"apiVersion": "v1", "kind": "Secret", "name": "s", "uid": create(server, f"{CORE}/secrets", "s")["metadata"]["uid"]}
    codes = [request(boundObjectRef={**bound, **wrong})[0] for wrong in ({"uid": "u"}, {"name": "t"}, {"kind": "Pod"},
                                                                         {"apiVersion": "apps/v1"})]
    expect(codes == [409, 404, 404, 400], codes)
    token = request(boundObjectRef=bound)[1]["status"]["token"]
    expect(is_good(token), "while its secret is there")
    server.call("DELETE", f"{CORE}/secrets/s")
    wait_until(lambda: not is_good(token), STEP_S, "the end of the token")


def case_fields_of_policies(server):
    """Which requests a policy that denies everything is about, and which parameters it gets."""
    rule = {"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}

    def denied(match, binding=None, expression="false", **more):
        """Of the ConfigMaps a, which has a label, and b."""
        create(server, f"{GROUP}/validatingadmissionpolicies", "p", spec={
            "matchConstraints": {"resourceRules": [rule], **match}, "validations": [{"expression": expression}], **more})
        bind(server, "p", **(binding or {}))
        found = [metadata["name"] for metadata in ({"name": "a", "labels": {"l": "1"}}, {"name": "b"})
                 if server.call("POST", f"{CORE}/configmaps?dryRun=All", {"metadata": metadata})[0] == 422]
        server.call("DELETE", f"{GROUP}/validatingadmissionpolicies/p")
        server.call("DELETE", f"{GROUP}/validatingadmissionpolicybindings/p-binding")
        return "".join(found)

    for change, wanted in (({}, "ab"), ({"resourceNames": ["b"]}, "b"), ({"operations": ["UPDATE"]}, ""),
                           ({"scope": "Cluster"}, ""), ({"apiGroups": ["apps"]}, ""), ({"resources": ["secrets"]}, "")):
        expect(denied({"resourceRules": [{**rule, **change}]}) == wanted, change)
    labelled = {"matchLabels": {"l": "1"}}
    for match, wanted in (({"excludeResourceRules": [{**rule, "resourceNames": ["a"]}]}, "b"), ({"objectSelector": labelled}, "a"),
                          ({"namespaceSelector": labelled}, "")):
        expect(denied(match) == wanted and denied({}, {"matchResources": match}) == wanted, match)
    for name, labels in (("a", {"l": "1"}), ("b", {})):
        server.call("POST", "/api/v1/namespaces/kube-public/secrets", {"metadata": {"name": name, "labels": labels}})
    reference = {"namespace": "kube-public", "selector": labelled, "parameterNotFoundAction": "Allow"}
    expect(denied({}, {"paramRef": reference}, "params.metadata.name != object.metadata.name",
                  paramKind={"apiVersion": "v1", "kind": "Secret"}) == "a", "the parameters with the label, of that namespace")
    twice = [{"name": "same", "expression": "true"}] * 2
    refused(server.call("POST", f"{GROUP}/validatingadmissionpolicies", {"metadata": {"name": "p"}, "spec": {
        "matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}], "matchConditions": twice}}),
        422, "Invalid", 'matchConditions[1].name: Duplicate value: "same"')


def case_fields_of_definitions(server):
    names = {"plural": "widgets", "singular": "one", "kind": "Widget", "listKind": "Heap", "shortNames": ["w"],
             "categories": ["all"]}
    column = {"name": "Many", "type": "integer", "format": "int32", "description": "How many.", "priority": 1}
    define(server, definition(scope="Cluster", names=names, versions=[
        {**VERSION, "additionalPrinterColumns": [{**column, "jsonPath": ".spec.replicas"}]},
        {**VERSION, "name": "v2", "storage": False, "served": False},
        {**VERSION, "name": "v3", "storage": False, "deprecated": True},
        {**VERSION, "name": "v4", "storage": False, "deprecated": True, "deprecationWarning": "use v1"}]))
    path = "/apis/example.com/v1/widgets"
    found = server.call("GET", "/apis/example.com/v1")[1]["resources"][0]
    expect(found.items() >= {"name": "widgets", "singularName": "one", "kind": "Widget", "shortNames": ["w"], "categories": ["all"],
                             "namespaced": False}.items(), found)
    expect(server.call("POST", path, widget())[0] == 201 and server.call("GET", path)[1]["kind"] == "Heap", "a list")
    table = server.call("GET", path, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
    expect(table["columnDefinitions"][1] == column and table["rows"][0]["cells"] == ["one", 2], table)
    answers = [warnings(server, "GET", path.replace("v1", version), None) for version in ("v1", "v2", "v3", "v4")]
    expect(answers == [(200, []), (404, []), (200, ['299 - "example.com/v3 Widget is deprecated"']), (200, ['299 - "use v1"'])],
           answers)
    answer = warnings(server, "GET", path.replace("v1", "v4") + "/one", None)
    expect(answer == (200, ['299 - "use v1"']), answer)


# A part of a schema, a value that passes, and one that does not.
CONSTRAINTS = (
    ({"type": "boolean"}, True, 1), ({"type": "string", "format": "ipv4"}, "192.0.2.1", "a"),
    ({"type": "integer", "maximum": 2}, 2, 3), ({"type": "integer", "maximum": 2, "exclusiveMaximum": True}, 1, 2),
    ({"type": "integer", "minimum": 2}, 2, 1), ({"type": "integer", "minimum": 2, "exclusiveMinimum": True}, 3, 2),
    ({"type": "integer", "multipleOf": 2}, 4, 3), ({"type": "integer", "enum": [1]}, 1, 2),
    ({"type": "string", "maxLength": 1}, "a", "ab"), ({"type": "string", "minLength": 2}, "ab", "a"),
    ({"type": "string", "pattern": "^a"}, "ab", "ba"), ({"type": "array", "items": {"type": "integer"}}, [1], ["a"]),
    ({"type": "array", "items": {"type": "integer"}, "maxItems": 1}, [1], [1, 2]),
    ({"type": "array", "items": {"type": "integer"}, "minItems": 2}, [1, 2], [1]),
    ({"type": "object", "additionalProperties": {"type": "integer"}}, {"a": 1}, {"a": "b"}),
    ({"type": "object", "additionalProperties": {"type": "integer"}, "maxProperties": 1}, {"a": 1}, {"a": 1, "b": 1}),
    ({"type": "object", "additionalProperties": {"type": "integer"}, "minProperties": 1}, {"a": 1}, {}),
    ({"type": "object", "properties": {"a": {"type": "integer"}}, "required": ["a"]}, {"a": 1}, {}),
    ({"type": "integer", "allOf": [{"minimum": 1}, {"maximum": 2}]}, 2, 3),
    ({"type": "integer", "anyOf": [{"maximum": 1}, {"minimum": 3}]}, 3, 2),
    ({"type": "integer", "oneOf": [{"minimum": 1}, {"minimum": 3}]}, 2, 3),
    ({"type": "integer", "not": {"minimum": 3}}, 2, 3), ({"x-kubernetes-int-or-string": True}, "a", True))


def case_fields_of_schemas(server):
    def apply(manager, **fields):
        body = {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}, **fields}
        return server.call("PATCH", f"{WIDGETS}/a?fieldManager={manager}", body, "application/apply-patch+yaml")[0]

    parts = {f"f{i}": schema for i, (schema, _, _) in enumerate(CONSTRAINTS)}
    for kind in ("atomic", "granular"):
        parts[kind] = {"type": "object", "additionalProperties": {"type": "integer"}, "x-kubernetes-map-type": kind}
    define(server, definition(versions=[{"name": "v1", "served": True, "storage": True,
                                         "schema": {"openAPIV3Schema": {"type": "object", "properties": parts}}}]))
    for i, (schema, *values) in enumerate(CONSTRAINTS):
        codes = [server.call("POST", f"{WIDGETS}?dryRun=All", {**widget(), f"f{i}": value})[0] for value in values]
        expect(codes == [201, 422], (schema, codes))
    codes = [apply("x", atomic={"a": 1}, granular={"a": 1}), apply("y", granular={"b": 1}), apply("y", atomic={"b": 1})]
    expect(codes == [201, 200, 409], codes)


def case_fields_of_workloads(server):
    jobs = "/apis/batch/v1/namespaces/default/jobs"
    spec = {"selector": {"matchLabels": {"a": "b"}},
            "template": {"metadata": {"labels": {"a": "b"}}, "spec": {**POD, "restartPolicy": "Never"}}}
    refused(server.call("POST", jobs, {"metadata": {"name": "a"}, "spec": spec}), 422, "Invalid", "`selector` not auto-generated")
    made = create(server, jobs, "a", spec={**spec, "manualSelector": True})["spec"]
    expect(made["selector"] == spec["selector"] and made["template"]["metadata"]["labels"] == {"a": "b"}, made)

    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "d"}
    scalers = "/apis/autoscaling/{}/namespaces/default/horizontalpodautoscalers"
    spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 3}
    create(server, scalers.format("v1"), "a", spec=spec)
    expect(server.call("GET", scalers.format("v2") + "/a")[1]["spec"].items() >= spec.items(), "the controller reads v2")

    made = create(server, f"{CORE}/pods", "a", spec={**POD, "serviceAccount": "old"})
    expect(made["spec"]["serviceAccountName"] == "old", made)

    make_pod(server, "ill", "Running", ready=False)
    make_budget(server, "b", 0, healthy=1)
    expect(evict(server, "ill")[0] == 429, "too few are healthy")
    server.call("DELETE", "/apis/policy/v1/namespaces/default/poddisruptionbudgets/b")
    make_budget(server, "b", 0, healthy=1, unhealthyPodEvictionPolicy="AlwaysAllow")
    expect(evict(server, "ill")[0] == 201, "it may go all the same")


def case_fields_of_quotas(server):
    selector = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["a"]}]}
    create(server, f"{CORE}/resourcequotas", "q", spec={"hard": {"pods": "0"}, "scopeSelector": selector})
    server.call("PATCH", f"{CORE}/resourcequotas/q/status", {"status": {"hard": {"pods": "0"}, "used": {"pods": "0"}}}, MERGE)
    for name, code in (("a", 403), ("b", 201)):
        create(server, "/apis/scheduling.k8s.io/v1/priorityclasses", name, value=1)
        answer = server.call("POST", f"{CORE}/pods", {"metadata": {"name": name}, "spec": {**POD, "priorityClassName": name}})
        expect(answer[0] == code and (code == 201 or "exceeded quota" in answer[1]["message"]), answer)


def case_fields_of_flow_schemas(server):
    """Each answer names the schema that its request has matched."""
    def matched(path):
        connection = server.connect(None)
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        with contextlib.closing(connection):
            return connection.getresponse().headers["X-Kubernetes-PF-FlowSchema-UID"]

    create(server, f"{CORE}/serviceaccounts", "a")
    token = server.call("POST", f"{CORE}/serviceaccounts/a/token", {"spec": {}})[1]["status"]["token"]
    user = {"kind": "User", "user": {"name": "system:serviceaccount:default:a"}}
    group = {"kind": "Group", "group": {"name": "system:serviceaccounts"}}
    every = {"nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}]}
    rules = {"others": {"subjects": [{"kind": "User", "user": {"name": "b"}}, {"kind": "Group", "group": {"name": "b"}}], **every},
             "deletions": {"subjects": [user], "nonResourceRules": [{"verbs": ["delete"], "nonResourceURLs": ["*"]}]},
             "version": {"subjects": [user], "nonResourceRules": [{"verbs": ["get"], "nonResourceURLs": ["/version"]}]},
             "lists": {"subjects": [group], "resourceRules": [
                 {"verbs": ["list"], "apiGroups": ["*"], "resources": ["*"], "clusterScope": True}]}}
    names = {create(server, f"{FLOW}/flowschemas", name, spec={
        "matchingPrecedence": 50 + i, "priorityLevelConfiguration": {"name": "global-default"},
        "rules": [rule]})["metadata"]["uid"]: name for i, (name, rule) in enumerate(rules.items())}
    wait_until(lambda: names.get(matched("/api/v1/nodes")) == "lists", STEP_S, "the schemas")
    found = [names.get(matched(path)) for path in ("/version", "/api", "/api/v1/nodes/a", f"{CORE}/pods")]
    expect(found == ["version", None, None, None], found)


def case_fields_of_priority_levels(server):
    """The seats of a level, and the fewest that it keeps when it lends."""
    def seats(level):
        lines = server.call("GET", "/metrics")[1].splitlines()
        return [next((int(line.split()[1]) for line in lines if line.startswith(
            f'apiserver_flowcontrol_{which}_limit_seats{{priority_level="{level}"}}')), 0) for which in ("nominal", "lower")]

    create(server, f"{FLOW}/prioritylevelconfigurations", "a", spec={"type": "Limited", "limited": {
        "nominalConcurrencyShares": 55, "lendablePercent": 40, "limitResponse": {"type": "Reject"}}})
    wait_until(lambda: seats("a") == [110, 66], STEP_S, "55 of 300 shares of 600 seats")
    server.call("PATCH", f"{FLOW}/prioritylevelconfigurations/exempt",
                {"spec": {"exempt": {"nominalConcurrencyShares": 300, "lendablePercent": 10}}}, MERGE)
    wait_until(lambda: seats("exempt") == [300, 270], STEP_S, "half of the seats")


def case_fields_of_api_services(server):
    """Priorities decide the order of groups and versions in discovery."""
    for group, version, of_group, of_version in (("a", "v1", 100, 9), ("a", "v2", 100, 8), ("b", "v1", 19000, 1)):
        create(server, "/apis/apiregistration.k8s.io/v1/apiservices", f"{version}.{group}.example.com", spec={
            "group": f"{group}.example.com", "version": version, "groupPriorityMinimum": of_group, "versionPriority": of_version,
            "service": {"namespace": "default", "name": "none"}, "caBundle": base64.b64encode(b"x").decode()})

    def order():
        groups = server.call("GET", "/apis")[1]["groups"]
        return [v["groupVersion"] for g in groups for v in g["versions"] if "example" in g["name"]]

    wait_until(lambda: len(order()) == 3, STEP_S, "the groups")
    expect(order() == ["b.example.com/v1", "a.example.com/v1", "a.example.com/v2"], json.dumps(order()))
