"""Tokens in secrets of type kubernetes.io/service-account-token: their format, the record of their use, and their clean-up."""
import base64
import contextlib
import json
import os
import subprocess
import time

from cases_api import expect
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.upstream import UpstreamApiServer

CORE = "/api/v1/namespaces/default"
TRACKING = "/api/v1/namespaces/kube-system/configmaps/kube-apiserver-legacy-service-account-token-tracking"
MERGE = "application/merge-patch+json"
LAST_USED, INVALID_SINCE = "kubernetes.io/legacy-token-last-used", "kubernetes.io/legacy-token-invalid-since"
LONG_AGO = "2020-01-01"


def is_today(day):
    """Midnight may have passed since it was written."""
    return day in [time.strftime("%Y-%m-%d", time.gmtime(time.time() - back)) for back in (0, 3600)]


def patch(server, path, change):
    code, answer = server.call("PATCH", path, change, MERGE)
    expect(code == 200, answer)


def make_account(server, *secrets):
    """Returns its uid."""
    if isinstance(server, UpstreamApiServer):
        server.run_controller("serviceaccount-token-controller", f"--service-account-private-key-file={server.pki}/sa.key")
    account = {"metadata": {"name": "ci"}, "secrets": [{"name": name} for name in secrets]}
    return server.call("POST", f"{CORE}/serviceaccounts", account)[1]["metadata"]["uid"]


def make_token(server, name, marks=None):
    server.create(f"{CORE}/secrets", {"type": "kubernetes.io/service-account-token", "metadata": {
        "name": name, "labels": marks, "annotations": {"kubernetes.io/service-account.name": "ci"}}})
    return base64.b64decode(wait_until(lambda: server.call("GET", f"{CORE}/secrets/{name}")[1].get("data", {}).get("token"),
                                       STEP_S, "the token")).decode()


def labels(server, name):
    return server.call("GET", f"{CORE}/secrets/{name}")[1]["metadata"].get("labels", {})


def review(server, token, *audiences):
    spec = {"token": token, "audiences": audiences}
    return server.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": spec})[1]["status"]


def use(server, token):
    """Status code and warning of a request."""
    with contextlib.closing(server.connect(None)) as connection:
        connection.request("GET", "/api", headers={"Authorization": f"Bearer {token}"})
        response = connection.getresponse()
        return response.status, response.headers.get("Warning")


def store_token(server, name, token):
    patch(server, f"{CORE}/secrets/{name}", {"data": {"token": base64.b64encode(token.encode()).decode()}})


def case_upstream_token_in_a_secret(server):
    uid = make_account(server, "listed")
    token, listed = make_token(server, "manual"), make_token(server, "listed")
    claim = "kubernetes.io/serviceaccount/"
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    expect(claims == {"iss": "kubernetes/serviceaccount", "sub": "system:serviceaccount:default:ci", f"{claim}namespace": "default",
                      f"{claim}secret.name": "manual", f"{claim}service-account.name": "ci",
                      f"{claim}service-account.uid": uid}, claims)
    expect(not review(server, token, "vault").get("authenticated") and not labels(server, "manual"), "only for the API server")
    expect(review(server, token)["user"] == {"username": claims["sub"], "uid": uid, "groups": [
        "system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated"]}, review(server, token))
    expect(use(server, token) == (200, None), "a request")
    code, warning = use(server, listed)
    expect(code == 200 and "instead of auto-generated secret-based tokens" in warning, warning)
    for name in ("manual", "listed"):
        wait_until(lambda name=name: is_today(labels(server, name).get(LAST_USED)), STEP_S, "the day of its use")
    expect(is_today(server.call("GET", TRACKING)[1]["data"]["since"]), "since when uses are recorded")


def case_upstream_token_is_revoked(server):
    """Each token is first used afterwards: Kubernetes remembers a user for 10 s."""
    make_account(server)
    marked = make_token(server, "marked", {INVALID_SINCE: LONG_AGO, LAST_USED: LONG_AGO})
    replaced, deleted, ending, orphan = (make_token(server, name) for name in ("replaced", "deleted", "ending", "orphan"))
    store_token(server, "replaced", "another")
    patch(server, f"{CORE}/secrets/ending", {"metadata": {"finalizers": ["example.com/stay"]}})
    for name in ("deleted", "ending"):
        server.call("DELETE", f"{CORE}/secrets/{name}")
    server.call("GET", f"{CORE}/secrets")
    expect([use(server, token)[0] for token in (marked, replaced, deleted, ending)] == [401] * 4, "refused")
    wait_until(lambda: is_today(labels(server, "marked")[LAST_USED]), STEP_S, "the refused use being recorded")
    patch(server, f"{CORE}/secrets/marked", {"metadata": {"labels": {INVALID_SINCE: None}}})
    wait_until(lambda: use(server, marked)[0] == 200, STEP_S, "the token being valid again")
    server.call("DELETE", f"{CORE}/serviceaccounts/ci")
    server.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "ci"}})
    server.call("GET", f"{CORE}/serviceaccounts")
    expect(use(server, orphan)[0] == 401, "the account is another one")


def case_no_token_for_an_earlier_account(server):
    """Secrets are filled in order, so the first has been looked at when the second has its token."""
    uid = make_account(server)
    for name, given in (("a-stale", "1234"), ("b-current", uid)):
        notes = {"kubernetes.io/service-account.name": "ci", "kubernetes.io/service-account.uid": given}
        server.create(f"{CORE}/secrets", {
            "type": "kubernetes.io/service-account-token", "metadata": {"name": name, "annotations": notes}})
    wait_until(lambda: "data" in server.call("GET", f"{CORE}/secrets/b-current")[1], STEP_S, "the token")
    expect("data" not in server.call("GET", f"{CORE}/secrets/a-stale")[1], "no token for the earlier account")


def case_token_while_the_key_is_made(server):
    """At its first start the server makes its signing key in the background."""
    server.stop()
    for name in ("sa.key", "sa.pub"):
        os.unlink(f"{server.pki}/{name}")
    make_account(server.start())
    expect(use(server, make_token(server, "first"))[0] == 200, "it is valid")


def case_token_of_an_earlier_release(server):
    """A bound token whose id is the uid of its secret."""
    def encode(data):
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    uid = make_account(server)
    header = make_token(server, "old").split(".")[0]
    secret = server.call("GET", f"{CORE}/secrets/old")[1]["metadata"]["uid"]
    issuer = server.call("GET", "/.well-known/openid-configuration")[1]["issuer"]
    text = header + "." + encode(json.dumps({
        "aud": [issuer], "exp": 4900000000, "iat": 1700000000, "nbf": 1700000000, "iss": issuer, "jti": secret,
        "sub": "system:serviceaccount:default:ci", "kubernetes.io": {
            "namespace": "default", "secret": {"name": "old", "uid": secret},
            "serviceaccount": {"name": "ci", "uid": uid}}}).encode())
    token = text + "." + encode(subprocess.run(["openssl", "dgst", "-sha256", "-sign", f"{server.pki}/sa.key"], input=text.encode(),
                                               capture_output=True, check=True).stdout)
    store_token(server, "old", token)
    patch(server, TRACKING, {"data": {"since": LONG_AGO}})
    server.restart()
    expect(server.call("GET", TRACKING)[1]["data"]["since"] == LONG_AGO, "a start keeps the date")
    expect(use(server, token)[0] == 200, "it is valid")
    wait_until(lambda: is_today(labels(server, "old").get(LAST_USED)), STEP_S, "the day of its use")
    patch(server, f"{CORE}/secrets/old", {"metadata": {"labels": {INVALID_SINCE: LONG_AGO}}})
    wait_until(lambda: INVALID_SINCE in review(server, token).get("error", ""), STEP_S, "its refusal")


@contextlib.contextmanager
def manager(server, folder, *flags):
    with open(server.log, "ab") as log, subprocess.Popen(
            [f"{folder}/kube-controller-manager", f"--kubeconfig={server.kubeconfig}", "--secure-port=0", *flags],
            stdout=log, stderr=log) as process:
        try:
            yield
        finally:
            process.kill()


def case_upstream_unused_tokens_are_cleaned(server):
    kept = {"in-pod": {}, "manual": {}, "unreadable": {LAST_USED: "never"}, "used": {LAST_USED: "2999-01-01"},
            "waiting": {INVALID_SINCE: "2999-01-01"}}
    secrets = {**kept, "x-expired": {INVALID_SINCE: LONG_AGO}, "x-stale": {LAST_USED: LONG_AGO}, "x-unused": {}}
    make_account(server, *(name for name in secrets if name != "manual"))
    for name, marks in secrets.items():
        make_token(server, name, marks)
    server.call("POST", f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": {
        "containers": [{"name": "c", "image": "i", "envFrom": [{"secretRef": {"name": "in-pod"}}]}]}})
    patch(server, TRACKING, {"data": {"since": LONG_AGO}})
    time.sleep(2)  # the secrets have to be older than the period
    with manager(server, getattr(server, "upstream", os.path.dirname(server.binary)), "--leader-elect=false",
                 "--controllers=legacy-serviceaccount-token-cleaner-controller",
                 "--legacy-service-account-token-clean-up-period=1s"):
        wait_until(lambda: server.call("GET", f"{CORE}/secrets/x-expired")[0] == 404
                   and all(is_today(labels(server, name).get(INVALID_SINCE)) for name in ("x-stale", "x-unused")),
                   STEP_S, "the clean-up")
    now = {name: labels(server, name) for name in kept}
    expect(now == kept, now)
