"""MutatingAdmissionPolicies. Kubernetes 1.34 serves them as v1beta1, behind their gate; ours runs as 1.36."""
import contextlib
import itertools

from access import Client, expect_none
from cases_api import CONFIGMAPS, expect, make, refused
from cases_convert import V1, V2, convert, route, routes
from cases_custom import define
from cases_policy import DEPLOYMENTS, GROUP, deployment
from cases_sub import PODS
from cases_webhook import ALLOWED, MUTATING, configure
from harness.issuer import Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer
from harness.webhook import converting, patch, webhooks

DRY = "?dryRun=All"
PARAMS = {"apiVersion": "v1", "kind": "ConfigMap"}


def apply(expression):
    return {"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": expression}}


def json_patch(*operations):
    return {"patchType": "JSONPatch", "jsonPatch": {"expression": f"[{', '.join(f'JSONPatch{{{o}}}' for o in operations)}]"}}


def append(expression):
    return apply(f"Object{{data: {{'trace': object.data.trace + {expression}}}}}")


def rules(resource, version="v1", operation="*", **more):
    return {"resourceRules": [{"apiGroups": ["*"], "apiVersions": [version], "operations": [operation], "resources": [resource],
                               **more}]}


class Policies(Client):
    def __init__(self, server, *flags):
        self.is_real = isinstance(server, UpstreamApiServer)
        if server.version:
            server.stop()
            server.version = None
            server.flags += flags
            server.upstream_flags = ["--feature-gates=MutatingAdmissionPolicy=true",
                                     "--runtime-config=admissionregistration.k8s.io/v1beta1=true"]
            server.start()
        super().__init__(server)
        self.policies = f"{GROUP}{'beta1' * self.is_real}/mutatingadmissionpolicies"
        self.bindings = self.policies.replace("policies", "policybindings")
        self.numbers = itertools.count()

    @staticmethod
    def policy(name, *mutations, **spec):
        return {"metadata": {"name": name}, "spec": {
            "matchConstraints": rules("configmaps"), "reinvocationPolicy": "Never", "mutations": mutations, **spec}}

    def add(self, name, *mutations, binding=None, **spec):
        """The binding matches objects of the same name."""
        self.must("POST", self.policies, self.policy(name, *mutations, **spec))
        self.must("POST", self.bindings, {"metadata": {"name": name}, "spec": {
            "policyName": name, "matchResources": rules("*/*", "*", resourceNames=[name.split(".")[0]]), **(binding or {})}})

    def trace(self, name, user=None):
        code, answer = self.call("POST", CONFIGMAPS + DRY, make(name, trace=""), user)
        return answer["data"]["trace"] if code == 201 else f"{code} {answer.get('reason')}: {answer['message']}"

    def settle(self):
        """Kubernetes loads policies in the background."""
        name = f"marker-{next(self.numbers)}"
        self.add(name, append("'x'"))
        wait_until(lambda: self.trace(name) == "x", 3 * STEP_S, "the policies being loaded")


def case_upstream134_mutations(server):
    p = Policies(server)
    for name in "one", "two":
        p.must("POST", CONFIGMAPS, make(name, {"params": "yes"}, word="p"))
    broken = append("object.nothing")
    hundred = str(list(range(100)))

    def with_params(action="Deny", **reference):
        return {"paramKind": PARAMS, "binding": {"paramRef": {**reference, "parameterNotFoundAction": action}}}

    def denied(why, reason="Invalid"):
        return f"403 {reason}: policy 'NAME' with binding 'NAME' denied request: {why}"

    rows = [
        ([append("'a'"), append("request.operation + namespaceObject.metadata.name")], {}, "aCREATEdefault"),
        ([append("'a'")], {"reinvocationPolicy": "IfNeeded"}, "aa"),
        ([append("variables.v")] * 2, {"variables": [{"name": "v", "expression": "string(size(object.data.trace))"}]}, "01"),
        ([append("'a'")], {"matchConditions": [{"name": "no", "expression": "false"}]}, ""),
        ([append("'a'")], {"matchConditions": [{"name": "no", "expression": "object.x == 1"}]},
         denied("expression 'object.x == 1' resulted in error: no such key: x")),
        ([append("params.data.word")], with_params(name="one"), "p"),
        ([append("params.data.word")], with_params(selector={"matchLabels": {"params": "yes"}}), "pp"),
        ([append("'a'")], with_params("Allow", name="none"), ""),
        ([append("'a'")], with_params(name="none"), denied("failed to configure binding: no params found", "Forbidden")),
        ([broken], {}, denied(f"expression '{broken['applyConfiguration']['expression']}' resulted in error: no such key")),
        ([append("'a'"), broken, append("'b'")], {"failurePolicy": "Ignore"}, "ab"),
        ([json_patch("op: 'add', path: '/data/trace', value: jsonpatch.escapeKey('a/b~')")], {}, "a~1b~0"),
        ([json_patch("op: 'add', path: '/data', value: Object.data{x: 'y'}", "op: 'move', from: '/data/x', path: '/data/trace'")],
         {}, "y"),
        ([json_patch("op: 'add', path: '/data/trace', value: 'a'", "op: 'test', path: '/data/trace', value: 'b'")], {}, ""),
        ([json_patch("op: 'add', path: '/data/trace', value: 'a'", "op: 'remove', path: '/a/b'")], {"failurePolicy": "Ignore"}, ""),
        ([json_patch("op: 'remove', path: '/a/b'")], {}, denied("JSON Patch: remove operation does not apply")),
        ([json_patch("op: 'add', path: '/x', value: 1")], {"failurePolicy": "Ignore"},
         '500 InternalError: Internal error occurred: strict decoding error: unknown field "x"'),
        ([json_patch("op: 'add', path: '/data/a b', value: ''")], {}, "422 Invalid: "),
        ([apply("Object{data: Object.data{?trace: optional.of('a'), ?other: optional.none()}}")], {}, "a"),
        ([append("string(Object{a: 1} == Object{a: 1}) + string(Object{a: 2}.a)")], {}, "true2"),
        ([apply("Object{x: 1}")], {},
         denied("error applying patch: failed to convert patch object to typed object: .x: field not declared in schema")),
        ([apply("Object{data: null}")], {}, denied("error applying patch: ")),
        ([apply("Object{data: {'trace': null}}")], {}, denied("error applying patch: ")),
        ([apply("Object{metadata: Object.spec{}}")], {},
         denied('type mismatch: unexpected type name "Object.spec", expected "Object.metadata"')),
        ([append(f"string({hundred}.all(a, {hundred}.all(b, {hundred}.all(c, a + b + c >= 0))))")], {}, denied("expression")),
    ]
    for i, (mutations, spec, _) in enumerate(rows):
        p.add(f"row-{i}", *mutations, **spec)
    p.settle()
    found = [(p.trace(f"row-{i}").replace(f"row-{i}", "NAME"), row[2]) for i, row in enumerate(rows)]
    expect_none([(got, wanted) for got, wanted in found if not (got.startswith(wanted) if " " in wanted else got == wanted)])
    expect(found[-1][0].endswith("actual cost limit exceeded"), found[-1])
    expect(p.trace("unmatched") == "", "no binding matches")
    p.must("POST", CONFIGMAPS, make("row-0", trace=""))
    p.must("PATCH", f"{CONFIGMAPS}/row-0", {"data": {"trace": "-"}})
    expect(p.must("GET", f"{CONFIGMAPS}/row-0")["data"] == {"trace": "-aUPDATEdefault"}, "the mutation is stored")
    p.must("DELETE", f"{CONFIGMAPS}/row-0")


def case_upstream134_mutations_and_other_admission(server):
    p = Policies(server, "--enable-admission-plugins=AlwaysPullImages")

    def sidecar(more):
        return apply(f"Object{{spec: Object.spec{{containers: [Object.spec.containers{{name: 'side', image: 'i:1', {more}}}]}}}}")

    def pod(name):
        return {"metadata": {"name": name}, "spec": {"containers": [{"name": "main", "image": "i:1"}]}}

    def hook(request):
        return {**ALLOWED, **patch({"op": "add", "path": "/data/trace", "value": request["object"]["data"]["trace"] + "w"})}

    p.must("PATCH", "/api/v1/namespaces/default", {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "baseline"}}})
    for name, more in ("plain", ""), ("atomic", "args: ['a']"), ("root", "securityContext: {'privileged': true}"):
        p.add(name, sidecar(more), matchConstraints=rules("pods"))
    p.add("scaled", json_patch("op: 'replace', path: '/spec/replicas', value: object.spec.replicas * 2"),
          matchConstraints=rules("deployments/scale"))
    p.add("order", append("'p'"), reinvocationPolicy="IfNeeded")
    with webhooks(server.folder, {"/trace": hook}) as hooks:
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/trace", reinvocationPolicy="IfNeeded",
                                                    matchConditions=[{"name": "a", "expression": "request.name == 'order'"}]))
        p.settle()
        expect(p.trace("order") == "pwpw", p.trace("order"))
    containers = p.must("POST", PODS, pod("plain"))["spec"]["containers"]
    expect([(c["name"], c["imagePullPolicy"], c["terminationMessagePolicy"]) for c in containers]
           == [("main", "Always", "File"), ("side", "Always", "File")], containers)
    refused(p.call("POST", PODS, pod("atomic")), 403, "Invalid", "atomic arrays, maps or structs: .spec.containers[0].args")
    refused(p.call("POST", PODS, pod("root")), 403, "Forbidden", "violates PodSecurity")
    p.must("POST", DEPLOYMENTS, deployment("scaled", 1))
    p.must("PATCH", f"{DEPLOYMENTS}/scaled/scale", {"spec": {"replicas": 3}})
    expect(p.must("GET", f"{DEPLOYMENTS}/scaled")["spec"]["replicas"] == 6, "the Scale is mutated")


def case_upstream134_mutations_that_wait(server):
    """For a conversion webhook, and for an authorization webhook."""
    def decide(spec):
        return {"allowed": spec.get("resourceAttributes", {}).get("verb") in ("create", "sing", "get")}

    with contextlib.closing(Reviewer(server.folder, "access", decide)) as reviewer, \
            webhooks(server.folder, {"/convert": converting(convert)}) as hooks:
        p = Policies(server, "--authorization-mode=RBAC,Webhook", "--authorization-webhook-version=v1",
                     f"--authorization-webhook-config-file={reviewer.kubeconfig}")
        define(server, routes(hooks))
        p.add("r", apply("Object{spec: Object.spec{port: object.spec.port + 1}}"), matchConstraints=rules("routes", "v2"),
              reinvocationPolicy="IfNeeded")
        p.add("asks", *(append(f"string(authorizer.group('').resource('songs').check('{v}').allowed())") for v in ("sing", "hum")))
        p.settle()
        expect(p.trace("asks", "joe") == "truefalse", p.trace("asks", "joe"))
        p.must("POST", p.policies, p.policy("reads", append("'a'"), paramKind=PARAMS), "joe")
        wait_until(lambda: p.call("POST", V1, route("r"))[0] != 503, 3 * STEP_S, "the schema being known")
        expect(p.must("GET", f"{V2}/r")["spec"] == {"host": "a", "port": 3}, p.must("GET", f"{V2}/r"))


def case_upstream134_mutation_validation(server):
    p = Policies(server)
    good = append("'a'")
    rows = [
        ([], {}, "spec.mutations: Required value: mutations must contain at least one item"),
        ([good], {"reinvocationPolicy": ""}, "spec.reinvocationPolicy: Required value"),
        ([good], {"matchConstraints": rules("pods", operation="DELETE")}, 'resourceRules.operations: Unsupported value: "DELETE"'),
        ([{"patchType": "x"}], {}, 'supported values: "ApplyConfiguration", "JSONPatch"'),
        ([{**good, "patchType": "JSONPatch"}], {}, "jsonPatch: Required value: must be specified when patchType is JSONPatch"),
        ([{**json_patch(""), **good}], {}, '"{jsonPatch}": must not be specified when patchType is ApplyConfiguration'),
        ([apply(" ")], {}, "applyConfiguration.expression: Required value"),
        ([apply("object")], {}, "must evaluate to Object but got dyn"),
        ([apply("Other{}")], {}, "undeclared reference to 'Other'"),
        ([append("params.a")], {}, "undeclared reference to 'params'"),
        ([json_patch("op: 1")], {}, "is 'string' but provided type is 'int'"),
        ([json_patch()], {}, "must evaluate to list(JSONPatch) but got list(dyn)"),
        ([good], {"variables": [{"name": "v", "expression": "Object{}"}]}, "undeclared reference to 'Object'"),
    ]
    expect_none(p.wrong_answers(None, [("POST", p.policies, p.policy("a", *m, **spec), 422, text) for m, spec, text in rows]))
    spec = p.must("POST", p.policies, p.policy("a", good, good, paramKind=PARAMS))["spec"]
    expect(spec["failurePolicy"] == "Fail" and spec["matchConstraints"]["matchPolicy"] == "Equivalent", spec)
    table = server.call("GET", p.policies, headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
    expect(table["rows"][0]["cells"][:3] == ["a", 2, "v1/ConfigMap"], table)

    p.grant("author", ("admissionregistration.k8s.io", "*", "*"), ("", "configmaps", "get", "open"))
    validating = {"matchConstraints": rules("pods"), "validations": [{"expression": "true"}], "paramKind": PARAMS}

    def binding(policy, **reference):
        return {"metadata": {"name": "b"},
                "spec": {"policyName": policy, "paramRef": {**reference, "parameterNotFoundAction": "Allow"}}}

    expect_none(p.wrong_answers("author", [
        ("POST", p.policies, p.policy("b", good, paramKind=PARAMS), 422, 'must have "get" permission on all objects'),
        ("POST", f"{GROUP}/validatingadmissionpolicies", {"metadata": {"name": "b"}, "spec": validating}, 422,
         "paramKind: Forbidden"),
        ("PATCH", f"{p.policies}/a", {"spec": {"failurePolicy": "Ignore"}}, 200, ""),
        ("PATCH", f"{p.policies}/a", {"spec": {"paramKind": {"kind": "Secret"}}}, 422, "spec.paramKind: Forbidden"),
        ("POST", p.bindings, binding("a", name="closed"), 422, "spec.paramRef: Forbidden"),
        ("POST", p.bindings, binding("a", selector={}), 422, "spec.paramRef: Forbidden"),
        ("POST", p.bindings, binding("unknown", name="open"), 422, "spec.paramRef: Forbidden"),
        ("POST", p.bindings, binding("a", name="open"), 201, ""),
    ]))


def case_mutations_over_restarts(server):
    p = Policies(server)
    for letter in "bca":
        p.add(f"sorted.{letter}", append(f"'{letter}'"))
    p.add("huge", apply("Object{data: lists.range(1000).map(i, object.data.trace)}"))
    refused(p.call("POST", CONFIGMAPS, make("huge", trace="x" * 10000)), 403, "Invalid", "larger than 3 MiB")
    p.must("PATCH", f"{p.policies}/sorted.c", {"spec": {"mutations": [append("'d'")]}})
    expect(p.trace("sorted") == "abd", p.trace("sorted"))
    for flags, wanted in ([], "abd"), (["--emulated-version=1.35"], ""):
        server.stop()
        server.flags += flags
        server.start()
        expect(Policies(server).trace("sorted") == wanted, flags)
