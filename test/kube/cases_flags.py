"""The effect of the API server's flags and configuration files, where no other case shows it."""
import base64
import contextlib
import json
import subprocess
import threading

import cases_decide
import cases_login
from cases_api import expect
from cases_decide import MAPS, alice, tokens
from cases_login import entry, who
from harness.bench import listens
from harness.issuer import Issuer, Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until

CORE = "/api/v1/namespaces/default"


def start_with(server, *flags):
    """In place of the flags that it had."""
    server.flags = []
    server.restart(*flags)


def case_flags_of_places(server):
    """The harness gives --store, --cert-dir, --secure-port, --write-kubeconfig, and turns one admission plugin off."""
    pod = {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    start_with(server, "--disable-admission-plugins=ServiceAccount", "--bind-address=127.0.0.1,127.0.0.2",
               "--advertise-address=192.0.2.7", f"--etcd-servers=embedded:{server.folder}/other")
    expect(listens("127.0.0.2", server.port) and not listens("127.0.0.3", server.port), "the addresses")
    wait_until(lambda: "192.0.2.7" in json.dumps(server.call("GET", f"{CORE}/endpoints/kubernetes")), STEP_S, "its endpoint")
    expect(server.call("POST", f"{CORE}/pods", pod)[0] == 201, "without a service account")
    start_with(server, f"--store=embedded:{server.folder}/other", f"--cert-dir={server.pki}", f"--secure-port={server.port}",
               f"--write-kubeconfig={server.kubeconfig}", "--log-level=debug")
    expect(server.call("GET", f"{CORE}/pods/a")[0] == 200, "the same store")
    wait_until(lambda: f"{CORE}/pods/a" in server.log_text(), STEP_S, "the request in the log")
    with open(server.kubeconfig, encoding="utf-8") as f:
        expect(f":{server.port}" in f.read(), "the kubeconfig")
    pod["metadata"]["name"] = "b"
    expect(server.call("POST", f"{CORE}/pods", pod)[0] == 403, "with the plugin")


def case_flags_of_seats(server):
    server.restart("--max-requests-inflight=2250")
    line = 'apiserver_flowcontrol_nominal_limit_seats{priority_level="workload-low"} 1000\n'  # 100 of 245 shares of 2450 seats
    wait_until(lambda: line in server.call("GET", "/metrics")[1], STEP_S, "the seats")


def case_flags_of_account_tokens(server):
    key, public = f"{server.folder}/own.key", f"{server.folder}/own.pub"
    subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
    subprocess.run(["openssl", "rsa", "-in", key, "-pubout", "-out", public], check=True, capture_output=True)
    server.restart("--service-account-issuer=https://own.example.com", f"--service-account-signing-key-file={key}",
                   f"--service-account-key-file={public}")
    server.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "a"}})
    token = server.call("POST", f"{CORE}/serviceaccounts/a/token", {"spec": {}})[1]["status"]["token"]
    claims, signature = (base64.urlsafe_b64decode(part + "==") for part in token.split(".")[1:])
    own = subprocess.run(["openssl", "dgst", "-sha256", "-sign", key], input=token.rpartition(".")[0].encode(), check=True,
                         capture_output=True).stdout
    expect(json.loads(claims)["iss"] == "https://own.example.com" and signature == own and who(server, token), claims)


def case_flags_of_front_proxies(server):
    server.restart(f"--requestheader-client-ca-file={server.pki}/front-proxy-ca.crt", "--requestheader-username-headers=X-Name",
                   "--requestheader-uid-headers=X-Remote-Uid,X-Id")
    user = server.call("POST", cases_login.SELF, {}, identity="front-proxy-client", headers={"X-Name": "joe", "X-Id": "u-7"})[1]
    expect(user["status"]["userInfo"]["uid"] == "u-7", user)


def case_flags_of_issuers(server):
    with contextlib.closing(Issuer(server.folder)) as issuer:
        flags = [f"--oidc-issuer-url={issuer.url}", "--oidc-client-id=kubernetes", f"--oidc-ca-file={issuer.certificate}"]
        token = issuer.sign(sub="7", name="jane", roles=["r"])
        start_with(server, *flags, "--oidc-username-claim=name", "--oidc-username-prefix=p:")
        expect(who(server, token)["username"] == "p:jane", who(server, token))
        start_with(server, *flags, "--oidc-signing-algs=ES256")
        expect(who(server, token) is None, "another algorithm")
        mappings = {"username": {"claim": "name", "prefix": "u:"}, "groups": {"claim": "roles", "prefix": "g:"},
                    "uid": {"expression": "claims.sub + '!'"}}
        path = f"{server.folder}/authentication.json"
        start_with(server, "--authentication-config=" + cases_login.write(path, {"jwt": [entry(issuer, claimMappings=mappings)]}))
        expect(who(server, token) == {"username": "u:jane", "uid": "7!", "groups": ["g:r", "system:authenticated"]},
               who(server, token))
        moved = entry(issuer)
        moved["issuer"]["discoveryURL"] = f"{issuer.url}/elsewhere"
        start_with(server, "--authentication-config=" + cases_login.write(path, {"jwt": [moved]}))
        expect(who(server, token) is None and "/elsewhere" in issuer.seen, issuer.seen)


def case_flags_of_remembered_answers(server):
    """By default, answers are good for 30 seconds or more; here the webhooks are soon asked again."""
    def asked_again(hook, request):
        before = len(hook.seen)
        wait_until(lambda: request() and len(hook.seen) > before + 2, STEP_S, "further questions")

    def both_asked_again(hook):
        asked_again(hook, lambda: alice(server, "GET", MAPS)[0] == 200)
        asked_again(hook, lambda: alice(server, "GET", f"{MAPS}/a")[0] == 403)

    known = {"authenticated": True, "user": {"username": "w"}}
    with contextlib.closing(Reviewer(server.folder, "tokens", lambda _: known)) as login, \
            contextlib.closing(Reviewer(server.folder, "access", cases_decide.decide)) as access:
        start_with(server, tokens(server), f"--authentication-token-webhook-config-file={login.kubeconfig}",
                   "--authentication-token-webhook-cache-ttl=10ms", "--authorization-mode=RBAC,Webhook",
                   f"--authorization-webhook-config-file={access.kubeconfig}", "--authorization-webhook-cache-authorized-ttl=10ms",
                   "--authorization-webhook-cache-unauthorized-ttl=10ms")
        asked_again(login, lambda: who(server, "token"))
        both_asked_again(access)
        for more in ({"unauthorizedTTL": "10ms"}, {"cacheUnauthorizedRequests": False}):
            hook = cases_decide.webhook(access, "a.example.com", authorizedTTL="10ms", subjectAccessReviewVersion="v1beta1", **more)
            start_with(server, tokens(server), "--authorization-config=" + cases_decide.write(f"{server.folder}/a.json", hook))
            both_asked_again(access)
            expect(access.seen[-1]["apiVersion"] == "authorization.k8s.io/v1beta1", access.seen[-1])


def case_flags_that_know_one_value(server):
    """Any other one stops the start."""
    def refusal(*flags):
        done = subprocess.run([server.binary, f"--store=embedded:{server.folder}/other", f"--cert-dir={server.pki}",
                               "--secure-port=0", "--bind-address=127.0.0.1", *flags],
                              capture_output=True, text=True, check=False, timeout=STEP_S)
        return done.stderr if done.returncode != 0 else ""

    expect("--audit-log-format" in refusal("--audit-log-format=legacy"), "the format")
    with contextlib.closing(Reviewer(server.folder, "access", cases_decide.decide)) as access:
        hook = cases_decide.webhook(access, "a.example.com", "true", matchConditionSubjectAccessReviewVersion="v2")
        text = refusal("--authorization-config=" + cases_decide.write(f"{server.folder}/a.json", hook))
    expect('matchConditionSubjectAccessReviewVersion: Unsupported value: "v2"' in text, text)
    with open(f"{server.folder}/encryption.json", "w", encoding="utf-8") as f:
        json.dump({"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [{
            "resources": ["secrets"], "providers": [{"kms": {
                "apiVersion": "v2", "name": "a", "endpoint": f"unix://{server.folder}/none", "cachesize": 1}}]}]}, f)
    expect("cachesize is not supported in v2" in refusal(f"--encryption-provider-config={f.name}"), "the size of the cache")


def case_flags_of_slow_webhooks(server):
    released = threading.Event()
    with contextlib.closing(Reviewer(server.folder, "access", lambda _: {"allowed": released.wait(STEP_S)})) as access:
        hook = cases_decide.webhook(access, "a.example.com", timeout="100ms")
        start_with(server, tokens(server), "--authorization-config=" + cases_decide.write(f"{server.folder}/a.json", hook))
        try:
            answer = alice(server, "GET", MAPS)
        finally:
            released.set()
        expect(answer[0] == 500 and "context deadline exceeded" in answer[1], answer)
