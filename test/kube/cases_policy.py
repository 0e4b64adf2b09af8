"""ValidatingAdmissionPolicies: whom they concern, with which parameters, and what becomes of their verdicts."""
import json

from cases_api import CONFIGMAPS, expect, make, refused
from cases_audit import ask, audited
from cases_convert import MERGE, V1, convert, route, routes
from cases_custom import define, definition
from cases_verdicts import warnings
from cases_webhook import VALIDATING, configure
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.webhook import converting, webhooks

GROUP = "/apis/admissionregistration.k8s.io/v1"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"


def policy(server, name, *validations, **spec):
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["deployments"]}
    body = {"metadata": {"name": name},
            "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": list(validations), **spec}}
    return server.call("POST", f"{GROUP}/validatingadmissionpolicies", body)


def bind(server, name, **spec):
    body = {"metadata": {"name": f"{name}-binding"}, "spec": {"policyName": name, "validationActions": ["Deny"], **spec}}
    server.create(f"{GROUP}/validatingadmissionpolicybindings", body)


def deployment(name, replicas, **labels):
    pod = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
    return {"metadata": {"name": name, "labels": labels},
            "spec": {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": pod}}


def case_policies_deny(server):
    code, made = policy(server, "few", {"expression": "object.spec.replicas <= variables.most",
                                        "messageExpression": "'at most ' + string(variables.most) + ', not ' + "
                                                             "string(object.spec.replicas)"},
                        {"expression": "request.operation != 'UPDATE' || oldObject.spec.replicas <= object.spec.replicas",
                         "message": "it never shrinks", "reason": "Forbidden"},
                        variables=[{"name": "most", "expression": "5"}],
                        matchConditions=[{"name": "not-free", "expression": "!('free' in object.metadata.labels)"}])
    expect(code == 201, made)
    expect(server.call("POST", DEPLOYMENTS, deployment("unbound", 6))[0] == 201, "a policy without a binding says nothing")
    bind(server, "few")
    denied = "ValidatingAdmissionPolicy 'few' with binding 'few-binding' denied request: "
    refused(server.call("POST", DEPLOYMENTS, deployment("a", 6, x="y")), 422, "Invalid",
            f'deployments.apps "a" is forbidden: {denied}at most 5, not 6')
    expect(server.call("POST", DEPLOYMENTS, deployment("b", 6, free="yes"))[0] == 201, "its conditions leave this one out")
    expect(server.call("POST", DEPLOYMENTS, deployment("a", 5, x="y"))[0] == 201, "five are allowed")
    refused(server.call("PATCH", f"{DEPLOYMENTS}/a", {"spec": {"replicas": 2}}, "application/merge-patch+json"), 403,
            "Forbidden", f"{denied}it never shrinks")
    expect(server.call("POST", CONFIGMAPS, make("a"))[0] == 201, "no rule names ConfigMaps")


def case_upstream134_policies_loop_over_variables(server):
    """A loop gets their values, and not their names."""
    def answer(replicas):
        return server.call("POST", f"{DEPLOYMENTS}?dryRun=All", deployment("a", replicas))

    expressions = ("dyn(variables).all(v, v < 5)", "dyn(variables).map(v, v) == [1, 2]", "dyn(variables) != {'a': 0, 'b': 0}",
                   "dyn(variables).exists(k, v, k == 2)")
    code, made = policy(server, "loop", *({"expression": each} for each in expressions),
                        variables=[{"name": "a", "expression": "1"}, {"name": "b", "expression": "object.spec.replicas"}])
    expect(code == 201, made)
    bind(server, "loop")
    wait_until(lambda: answer(5)[0] == 422, STEP_S, "the policy to apply")
    refused(answer(5), 422, "Invalid", f"failed expression: {expressions[0]}")
    expect(answer(2)[0] == 201, answer(2))


def case_policies_with_parameters(server):
    code, made = policy(server, "limit", {"expression": "object.spec.replicas <= int(params.data.most)"},
                        paramKind={"apiVersion": "v1", "kind": "ConfigMap"})
    expect(code == 201, made)
    bind(server, "limit", paramRef={"name": "limits", "parameterNotFoundAction": "Deny"})
    refused(server.call("POST", DEPLOYMENTS, deployment("a", 1)), 422, "Invalid", "no params found for policy binding")
    expect(server.call("POST", CONFIGMAPS, make("limits", most="3"))[0] == 201, "the parameters")
    expect(server.call("POST", DEPLOYMENTS, deployment("a", 3))[0] == 201, "as many as the parameter allows")
    refused(server.call("POST", DEPLOYMENTS, deployment("b", 4)), 422, "Invalid",
            "failed expression: object.spec.replicas <= int(params.data.most)")
    define(server, definition())
    code, made = policy(server, "wide", {"expression": "object.spec.replicas <= size(params)"},
                        paramKind={"apiVersion": "example.com/v1", "kind": "Widget"})
    expect(code == 201, made)
    bind(server, "wide", paramRef={"selector": {}, "parameterNotFoundAction": "Allow"})
    expect(server.call("POST", DEPLOYMENTS, deployment("c", 3))[0] == 201, "without parameters, none are needed")


def case_policies_fail(server):
    """An expression that cannot be compiled is refused; one that fails while it runs counts as the policy says."""
    refused(policy(server, "broken", {"expression": "object.spec.replicas <="}), 422, "Invalid",
            "spec.validations[0].expression: Invalid value")
    for name, failure in ("strict", "Fail"), ("lenient", "Ignore"):
        code, made = policy(server, name, {"expression": "object.spec.missing == 1"}, failurePolicy=failure)
        expect(code == 201, made)
    bind(server, "lenient")
    expect(server.call("POST", DEPLOYMENTS, deployment("a", 1))[0] == 201, "its failure is ignored")
    bind(server, "strict")
    refused(server.call("POST", DEPLOYMENTS, deployment("b", 1)), 422, "Invalid", "no such key: missing")


def case_policies_warn(server):
    code, made = policy(server, "told", {"expression": "object.spec.replicas < 2", "message": "too many"})
    expect(code == 201, made)
    bind(server, "told", validationActions=["Warn"])
    answer = warnings(server, "POST", DEPLOYMENTS, deployment("a", 2))
    text = "Validation failed for ValidatingAdmissionPolicy 'told' with binding 'told-binding': too many"
    expect(answer == (201, [f'299 - "{text}"']), answer)


def case_policies_tell_the_audit_log(server):
    events = audited(server)
    code, made = policy(server, "few", {"expression": "true"}, {"expression": "object.spec.replicas < 2", "message": "<too many>"})
    expect(code == 201, made)
    bind(server, "few", validationActions=["Audit"])
    expect(ask(server, "many", "POST", DEPLOYMENTS, deployment("a", 2)) == 201, "it is only noted")
    expect(ask(server, "one", "POST", DEPLOYMENTS, deployment("b", 1)) == 201, "nothing to note")
    key = "validation.policy.admission.k8s.io/validation_failure"
    expect(json.loads(events("many", 2)[1]["annotations"][key])
           == [{"message": "<too many>", "policy": "few", "binding": "few-binding", "expressionIndex": 1,
                "validationActions": ["Audit"]}], events("many", 2))
    expect(key not in events("one", 2)[1]["annotations"], events("one", 2))


def case_policies_see_their_version(server):
    """An object of another version is converted to the one that the rules name, unless they want exactly that."""
    def concern(group, version, plural, **match):
        rule = {"apiGroups": [group], "apiVersions": [version], "operations": ["*"], "resources": [plural]}
        return {"matchConstraints": {"resourceRules": [rule], **match}}

    with webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        define(server, routes(hooks))
        says = "request.kind.version + ' of ' + request.requestKind.version + ' at ' + object.spec.host"
        code, made = policy(server, "ports", {"expression": "object.spec.port > 1000", "messageExpression": says},
                            matchConditions=[{"name": "host", "expression": "object.spec.host != 'free'"}],
                            **concern("example.com", "v2", "routes"))
        expect(code == 201, made)
        bind(server, "ports")
        code, made = policy(server, "exact", {"expression": "false"}, **concern("example.com", "v2", "routes", matchPolicy="Exact"))
        expect(code == 201, made)
        bind(server, "exact", matchResources={"objectSelector": {"matchLabels": {"exact": "yes"}}})
        refused(server.call("POST", V1, route("a", "a:80")), 422, "Invalid", "denied request: v2 of v1 at a")
        expect(server.call("POST", V1, route("a", "a:8080"))[0] == 201, "a port that is allowed")
        expect(server.call("POST", V1, route("b", "free:80"))[0] == 201, "none of its business")
        refused(server.call("PATCH", f"{V1}/a", {"spec": {"target": "b:81"}}, MERGE), 422, "Invalid", "v2 of v1 at b")
        labelled = route("c", "c:8080")
        labelled["metadata"]["labels"] = {"exact": "yes"}
        expect(server.call("POST", V1, labelled)[0] == 201, "another version is none of its business")

        conditions = [{"name": "host", "expression": "object.spec.host == 'd'"}]
        rules = concern("example.com", "v2", "routes")["matchConstraints"]["resourceRules"]
        hooks.paths["/no"] = lambda request: {"allowed": False, "status": {"message": request["object"]["spec"]["host"]}}
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/no", rules=rules, matchConditions=conditions))
        expect(server.call("POST", V1, route("e", "e:8080"))[0] == 201, "conditions see that version, too")
        refused(server.call("POST", V1, route("d", "d:8080")), 400, None, "denied the request: d")

    code, made = policy(server, "cpu", {"expression": "object.spec.metrics[0].resource.target.averageUtilization < 90"},
                        **concern("autoscaling", "v2", "horizontalpodautoscalers"))
    expect(code == 201, made)
    bind(server, "cpu")
    scaler = {"metadata": {"name": "a"}, "spec": {"maxReplicas": 2, "targetCPUUtilizationPercentage": 95,
                                                  "scaleTargetRef": {"kind": "Deployment", "name": "a", "apiVersion": "apps/v1"}}}
    path = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
    refused(server.call("POST", path, scaler), 422, "Invalid", "failed expression")
    scaler["spec"]["targetCPUUtilizationPercentage"] = 80
    expect(server.call("POST", path, scaler)[0] == 201, "built-in kinds as well")


def case_upstream134_policies_mix_literals_with_the_request(server):
    """These strings have a type when the policy is submitted, and none when it runs."""
    def create(name):
        return server.call("POST", f"{DEPLOYMENTS}?dryRun=All", deployment(name, 1))

    made = policy(server, "mixed", {"expression": "request.name in [request.namespace, 'good']"},
                  {"expression": "{'a': namespaceObject.metadata.name, 'b': 'x'}.a == 'default'"})
    expect(made[0] == 201, made)
    bind(server, "mixed")
    wait_until(lambda: create("bad")[0] == 422, 3 * STEP_S, "the policy being loaded")
    expect([create(name)[0] for name in ("good", "default")] == [201, 201], create("good"))
    expect(policy(server, "wrong", {"expression": "size([request.name, 1]) == 2"})[0] == 422, "items of two types")


def case_upstream134_unchanged_objects_pass_admission(server):
    """Users apply their workloads again to see what a new Pod Security level would refuse."""
    def warning():
        connection = server.connect()
        connection.request("PATCH", f"{DEPLOYMENTS}/d", "{}", {"Content-Type": MERGE})
        response = connection.getresponse()
        expect(json.load(response)["metadata"]["resourceVersion"] == made["metadata"]["resourceVersion"], "nothing is written")
        connection.close()
        return response.getheader("Warning", "")

    made = server.call("POST", DEPLOYMENTS, deployment("d", 1))[1]
    expect(warning() == "", "no level is set")
    server.call("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": {"pod-security.kubernetes.io/warn": "restricted"}}},
                MERGE)
    wait_until(lambda: "would violate PodSecurity" in warning(), STEP_S, "a warning")
