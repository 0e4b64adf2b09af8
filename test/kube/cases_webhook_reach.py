"""Which requests reach admission webhooks, and which of their endpoints."""
import base64
import contextlib
import json

from cases_api import CONFIGMAPS, make, refused
from cases_next_release import NEXT, make_service, own_address
from cases_webhook import ALLOWED, MUTATING, VALIDATING, configure
from harness.checks import equal, expect
from harness.webhook import patch, webhooks

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
AUTHORIZATION, AUTHENTICATION = "/apis/authorization.k8s.io/v1", "/apis/authentication.k8s.io/v1"
ACCESS = f"{AUTHORIZATION}/subjectaccessreviews"
ASKED = {"resourceAttributes": {"verb": "get", "resource": "pods", "namespace": "default"}}
REVIEWS = {ACCESS: {"user": "jane", **ASKED},
           f"{AUTHORIZATION}/namespaces/default/localsubjectaccessreviews": {"user": "jane", **ASKED},
           f"{AUTHORIZATION}/selfsubjectaccessreviews": ASKED, f"{AUTHORIZATION}/selfsubjectrulesreviews": {"namespace": "default"},
           f"{AUTHENTICATION}/tokenreviews": {"token": "a"}, f"{AUTHENTICATION}/selfsubjectreviews": None}


def rules(groups, *resources):
    return [{"operations": ["*"], "apiGroups": groups, "apiVersions": ["v1"], "resources": resources}]


def warnings_of(server, path, body):
    with contextlib.closing(server.connect()) as connection:
        connection.request("POST", path, json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        expect(response.status == 201, response.read())
        return " ".join(response.headers.get_all("Warning", []))


def case_upstream136_webhooks_see_reviews(server):
    def judge(request):
        return {"allowed": request["object"].get("spec", {}).get("user") != "bad"}

    every = rules(["authorization.k8s.io", "authentication.k8s.io"], "*")
    server.create(f"{ADMISSION}/validatingadmissionpolicies", {"metadata": {"name": "p"}, "spec": {
        "matchConstraints": {"resourceRules": every}, "validations": [{"expression": "false"}]}})
    server.create(f"{ADMISSION}/validatingadmissionpolicybindings",
                  {"metadata": {"name": "p"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}})
    promote = {**ALLOWED, **patch({"op": "add", "path": "/spec/groups", "value": ["system:masters"]})}
    with webhooks(server.folder, {"/judge": judge, "/mutate": lambda _: promote}) as hooks:
        configure(server, VALIDATING, "v", hooks.hook("v.example.com", "/judge", rules=every))
        server.until(lambda: server.call("POST", ACCESS, {"spec": {"user": "bad", **ASKED}})[0] == 400, "the refusal")
        hooks.seen.clear()
        kinds = [server.create(path, {"spec": spec})["kind"] for path, spec in REVIEWS.items()]
        equal([request["object"]["kind"] for _, request in hooks.seen], kinds)
        configure(server, MUTATING, "m", hooks.hook("m.example.com", "/mutate", rules=rules(["*"], "subjectaccessreviews")))
        server.until(lambda: server.create(ACCESS, {"spec": REVIEWS[ACCESS]})["status"]["allowed"], "the patched question")


def case_next_webhooks_skip_reviews(server):
    server.restart(NEXT)
    with webhooks(server.folder, {"/": lambda _: {"allowed": False}}) as hooks:
        hook = hooks.hook("v.example.com", "/", rules=rules(["*"], "*") + rules(["authentication.k8s.io"], "tokenreviews"))
        equal(warnings_of(server, VALIDATING, {"metadata": {"name": "v"}, "webhooks": [hook]}),
              '299 - "webhooks[0].rules[1]: tokenreviews.authentication.k8s.io is excluded from admission webhooks; '
              'this rule will have no effect"')
        server.until(lambda: server.call("POST", f"{CONFIGMAPS}?dryRun=All", make("a"))[0] == 400, "the webhook")
        for path, spec in REVIEWS.items():
            server.create(path, {"spec": spec})
        server.restart("--feature-gates=ExcludeAdmissionWebhookVirtualResources=false")
        refused(server.call("POST", ACCESS, {"spec": REVIEWS[ACCESS]}), 400, None, "denied the request")


def case_webhook_calls_are_spread_over_endpoints(server):
    paths = {"/": lambda _: ALLOWED}
    with webhooks(server.folder, paths, own_address()) as one, webhooks(server.pki, paths, own_address()) as other:
        bundle = base64.b64encode(base64.b64decode(one.bundle) + base64.b64decode(other.bundle)).decode()
        configure(server, VALIDATING, "v", one.hook("v.example.com", "/", clientConfig={
            "service": make_service(server, "hook", one.port, other.port), "caBundle": bundle}))
        server.until(lambda: server.create(f"{CONFIGMAPS}?dryRun=All", make("a")) and one.seen and other.seen, "a call of each")
