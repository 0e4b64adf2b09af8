"""Webhooks that decide what users may do: one by flags, several by an AuthorizationConfiguration."""
import contextlib
import json
import threading

from cases_api import expect, make, refused
from cases_auth import ALICE, TOKENS, alice
from cases_login import MAPS
from cases_policy import bind, policy
from cases_webhook import VALIDATING, configure
from harness.files import write_file, write_json
from harness.issuer import Reviewer
from harness.kube import STEP_S, signing_request
from harness.processes import wait_until
from harness.webhook import webhooks

REVIEWS = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
CONFIG = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthorizationConfiguration"}


def tokens(server):
    """The flag for a file of static tokens."""
    write_file(f"{server.folder}/tokens.csv", TOKENS)
    return f"--token-auth-file={server.folder}/tokens.csv"


def decide(spec):
    """Maps may be read, not deleted; of the rest nothing is known."""
    verb = spec.get("resourceAttributes", {}).get("verb")
    return {"allowed": verb in ("list", "impersonate", "create", "approve"), "denied": verb == "delete",
            "reason": f"hook: {verb}"}


def case_decide_by_webhook(server):
    """Asked behind the cluster's own roles; an answer is good for a while, and a denial is the last word."""
    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        server.restart(tokens(server), "--authorization-mode=Node,RBAC,Webhook",
                       f"--authorization-webhook-config-file={hook.kubeconfig}", "--authorization-webhook-version=v1")
        expect(server.call("GET", MAPS)[0] == 200 and not hook.seen, "administrators need nobody's leave")
        expect([alice(server, "GET", MAPS)[0] for _ in range(3)] == [200] * 3 and len(hook.seen) == 1, hook.seen)
        asked = hook.seen[0]
        expect(asked["path"] == "/review?timeout=30s" and asked["kind"] == "SubjectAccessReview"
               and asked["apiVersion"] == "authorization.k8s.io/v1" and asked["spec"] == {
                   "resourceAttributes": {"namespace": "default", "verb": "list", "version": "v1", "resource": "configmaps"},
                   "user": "alice", "groups": ["developers", "system:authenticated"], "uid": "u-1"}, asked)
        refused(alice(server, "GET", f"{MAPS}/a"), 403, "Forbidden",
                'configmaps "a" is forbidden: User "alice" cannot get resource "configmaps" in API group "" in the namespace '
                '"default": hook: get')
        refused(alice(server, "DELETE", f"{MAPS}/a"), 403, "Forbidden", "hook: delete")
        expect(alice(server, "GET", "/api")[0] == 200, "a role allows that")
        code, answer = alice(server, "POST", REVIEWS, {"spec": {"resourceAttributes": {"verb": "delete", "resource": "x"}}})
        expect(code == 201 and answer["status"] == {"allowed": False, "denied": True, "reason": "hook: delete"}, answer)
        code, answer = server.call("GET", MAPS, identity=None, headers={**ALICE, "Impersonate-User": "joe"})
        expect(code == 200 and hook.seen[-1]["spec"]["user"] == "joe", answer)


def case_decide_creation_by_apply(server):
    """An apply that creates the object asks about the verb create too."""
    def allow(spec):
        attributes = spec["resourceAttributes"]
        return {"allowed": attributes["verb"] == "patch" or attributes["name"] == "new"}

    with contextlib.closing(Reviewer(server.folder, "access", allow)) as hook:
        server.restart(tokens(server), "--authorization-mode=Webhook", f"--authorization-webhook-config-file={hook.kubeconfig}")
        server.call("POST", MAPS, make("there"))
        codes = [server.call("PATCH", f"{MAPS}/{name}?fieldManager=m", make(name), "application/apply-patch+yaml", None, ALICE)[0]
                 for name in ("new", "other", "there")]
        expect(codes == [201, 403, 200], codes)


def case_decide_for_signers(server):
    """Who may approve requests for certificates has to be allowed to for their signer, too."""
    signers = []

    def sign(spec):
        attributes = spec["resourceAttributes"]
        signers.extend([attributes.get("name")] if attributes["resource"] == "signers" else [])
        return {"allowed": attributes["resource"] != "signers" or attributes["name"] == "example.com/*"}

    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    with contextlib.closing(Reviewer(server.folder, "access", sign)) as hook:
        server.restart(tokens(server), "--authorization-mode=Webhook", f"--authorization-webhook-config-file={hook.kubeconfig}")
        for name, signer in (("a", "example.com/a"), ("b", "example.org/b")):
            made = server.call("POST", path, {"metadata": {"name": name}, "spec": {
                "signerName": signer, "request": signing_request("/CN=x"), "usages": ["client auth"]}})
            expect(made[0] == 201, made)
            made[1]["status"] = {"conditions": [{"type": "Approved", "status": "True", "reason": "r"}]}
            code, answer = alice(server, "PUT", f"{path}/{name}/approval", json.dumps(made[1]))
            if name == "a":
                expect(code == 200 and signers == ["example.com/a", "example.com/*"], (answer, signers))
            else:
                refused((code, answer), 403, "Forbidden", 'user not permitted to approve requests with signerName "example.org/b"')
        expect(hook.seen[0]["apiVersion"] == "authorization.k8s.io/v1beta1" and "group" in hook.seen[0]["spec"], hook.seen[0])


def case_decide_without_answer(server):
    """Nobody allows it, and somebody could not be asked: that is this server's failure, not the user's."""
    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        hook.code = 404
        server.restart(tokens(server), "--authorization-mode=Webhook,RBAC",
                       f"--authorization-webhook-config-file={hook.kubeconfig}")
        code, text = alice(server, "GET", f"{MAPS}?limit=5")
        expect(code == 500 and text == f'Internal Server Error: "{MAPS}?limit=5": Post "{hook.url}/review?timeout=30s": '
               "the server answered 404\n", text)
        expect(alice(server, "GET", "/api")[0] == 200, "RBAC allows it all the same")
        hook.code = 200
        expect(alice(server, "GET", MAPS)[0] == 200, "failures are not remembered")


def case_decide_after_a_retry(server):
    def recover(spec):
        hook.code = 200  # from the next answer on
        return decide(spec)

    with contextlib.closing(Reviewer(server.folder, "access", recover)) as hook:
        hook.code = 429
        server.restart(tokens(server), "--authorization-mode=Webhook", f"--authorization-webhook-config-file={hook.kubeconfig}")
        expect(alice(server, "GET", MAPS)[0] == 200 and hook.seen == hook.seen[:1] * 2, hook.seen)


def webhook(hook, name, *conditions, **more):
    return {"type": "Webhook", "name": name, "webhook": {
        "timeout": "3s", "subjectAccessReviewVersion": "v1", "matchConditionSubjectAccessReviewVersion": "v1",
        "failurePolicy": "NoOpinion", "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": hook.kubeconfig},
        "matchConditions": [{"expression": c} for c in conditions], **more}}


def write(path, *authorizers):
    return write_json(path, {**CONFIG, "authorizers": authorizers})


def case_decide_with_configuration(server):
    """Several webhooks, each for what its conditions say; the file is read again."""
    with contextlib.closing(Reviewer(server.folder, "first", lambda s: {"denied": True, "reason": "first"})) as first, \
            contextlib.closing(Reviewer(server.folder, "second", lambda s: {"allowed": True})) as second:
        guard = webhook(first, "guard.example.com", "has(request.resourceAttributes)",
                        "request.resourceAttributes.namespace == 'kube-system' && !('system:masters' in request.groups)")
        path = write(f"{server.folder}/authorization.json", guard, {"type": "RBAC", "name": "rbac"},
                     webhook(second, "rest.example.com", cacheAuthorizedRequests=False))
        server.restart(tokens(server), f"--authorization-config={path}")
        refused(alice(server, "GET", MAPS.replace("default", "kube-system")), 403, "Forbidden", ": first")
        expect([alice(server, "GET", MAPS)[0] for _ in range(2)] == [200, 200], "the second one allows it")
        expect(len(first.seen) == 1 and len(second.seen) == 2, (first.seen, second.seen))
        expect(server.call("GET", MAPS.replace("default", "kube-system"))[0] == 200, "administrators")
        first.code = 404
        guard["webhook"]["failurePolicy"] = "Deny"
        guard["webhook"]["matchConditions"] = [{"expression": "request.user == 'alice'"}]
        write(path, guard, {"type": "RBAC", "name": "rbac"})
        wait_until(lambda: alice(server, "GET", "/api")[0] == 500, STEP_S, "no answer denies")
        write(path, {"type": "RBAC", "name": "rbac"}, {"type": "RBAC", "name": "again"})
        wait_until(lambda: "cannot reload the authorization configuration" in server.log_text(), STEP_S, "the mistake in the log")
        expect('authorizers[1].type: Duplicate value: \\"RBAC\\"' in server.log_text(), server.log_text())
        expect(alice(server, "GET", "/api")[0] == 500, "the last configuration that was good")


def case_upstream_authorizers_are_counted_by_name(server):
    def counts():
        return {line for line in server.call("GET", "/metrics")[1].splitlines()
                if line.startswith("apiserver_authorization_decisions_total")}

    series = 'apiserver_authorization_decisions_total{{decision="{}",name="{}",type="{}"}} {}'.format
    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        guard = webhook(hook, "guard.example.com", "request.user == 'alice'")
        path = write(f"{server.folder}/authorization.json", {"type": "RBAC", "name": "rbac"}, guard)
        server.restart(tokens(server), f"--authorization-config={path}")
        requests = (("GET", MAPS), ("GET", MAPS), ("DELETE", f"{MAPS}/a"), ("GET", f"{MAPS}/a"))
        codes = [alice(server, *request)[0] for request in requests]
        expect(codes == [200, 200, 403, 403], codes)
        wait_until(lambda: alice(server, "GET", "/api")[0] == 200, STEP_S, "the default roles")
        expect(counts() == {series("allowed", "guard.example.com", "Webhook", 2), series("allowed", "rbac", "RBAC", 1),
                            series("denied", "guard.example.com", "Webhook", 1)}, counts())


def case_decide_for_policies(server):
    """`authorizer` in policies and conditions says what the server would, also where a webhook decides."""
    secrets = "authorizer.group('').resource('secrets').namespace('default')"
    with contextlib.closing(Reviewer(server.folder, "access", lambda s: {
            "allowed": s["user"] == "alice" and s["resourceAttributes"]["verb"] != "list", "reason": "hook"})) as hook, \
            webhooks(server.folder, {"/a": lambda r: {"allowed": False}}) as admission:
        server.restart(tokens(server), "--authorization-mode=RBAC,Webhook",
                       f"--authorization-webhook-config-file={hook.kubeconfig}")
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["configmaps"]}
        code, made = policy(
            server, "may", {"expression": f"{secrets}.check(object.data.verb).allowed()",
                            "messageExpression": "'no: ' + variables.why"},
            {"expression": "authorizer.requestResource.check('sign').allowed() && !authorizer.serviceAccount('default', "
                           "'robot').path('/x').check('get').allowed()"}, matchConstraints={"resourceRules": [rule]},
            variables=[{"name": "why", "expression": f"{secrets}.check(object.data.verb).reason()"}])
        expect(code == 201, made)
        bind(server, "may")
        configure(server, VALIDATING, "v", admission.hook("v.example.com", "/a", matchConditions=[
            {"name": "c", "expression": "authorizer.group('').resource('pods').check('list').allowed()"}]))
        expect(alice(server, "POST", MAPS, json.dumps(make("a", verb="get")))[0] == 201, "she may get secrets")
        asked = [s["spec"].get("resourceAttributes", {}).get("verb") for s in hook.seen]
        expect(sorted(map(str, asked)) == ["None", "create", "get", "list", "sign"], asked)
        refused(alice(server, "POST", MAPS, json.dumps(make("b", verb="list"))), 422, "Invalid", "denied request: no: hook")
        refused(server.call("POST", MAPS, make("c", verb="list")), 400, None, "v.example.com")
        refused(policy(server, "wrong", {"expression": "authorizer.group('').check('get').allowed()"}), 422, "Invalid",
                "found no matching overload for 'check' applied to 'kubernetes.authorization.GroupCheck.(string)'")


def case_decide_slowly(server):
    """Clients that leave before the webhook answers, and a server that stops meanwhile: nobody waits for it."""
    asked, may_answer = threading.Event(), threading.Event()

    def slow(spec):
        asked.set()
        may_answer.wait(STEP_S)
        return decide(spec)

    with contextlib.closing(Reviewer(server.folder, "access", slow)) as hook:
        server.restart(tokens(server), "--authorization-mode=RBAC,Webhook",
                       f"--authorization-webhook-config-file={hook.kubeconfig}")
        for verb in ("GET", "POST"):
            asked.clear()
            may_answer.clear()
            connection = server.connect(None)
            connection.request(verb, MAPS, json.dumps(make("a")), {**ALICE, "Content-Type": "application/json"})
            expect(asked.wait(STEP_S), "the webhook is asked")
            connection.close()
            expect(server.call("GET", MAPS)[0] == 200, "others are served")
            may_answer.set()
            expect(alice(server, "GET", MAPS)[0] == 200, "the answer came")
        asked.clear()
        may_answer.clear()
        connection = server.connect(None)
        connection.request("DELETE", f"{MAPS}/a", headers=ALICE)
        expect(asked.wait(STEP_S), "the webhook is asked")
        connection.close()
        server.stop()
        may_answer.set()


def case_decide_too_late(server):
    """The time that a request has includes the webhook's; what is allowed after that does not happen."""
    may_answer = threading.Event()

    def slow(spec):
        may_answer.wait(STEP_S)
        return decide(spec)

    with contextlib.closing(Reviewer(server.folder, "access", slow)) as hook:
        server.restart(tokens(server), "--authorization-mode=RBAC,Webhook",
                       f"--authorization-webhook-config-file={hook.kubeconfig}")
        refused(alice(server, "POST", f"{MAPS}?timeout=300ms", make("late")), 504, "Timeout")
        may_answer.set()
        expect(alice(server, "POST", MAPS, make("next"))[0] == 201, "the same question, answered")
        expect(server.call("GET", f"{MAPS}/late")[0] == 404, "nobody waited for it")
