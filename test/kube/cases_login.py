"""Users whom others know: issuers of OpenID Connect and a webhook for tokens; the same with kubectl."""
import contextlib
import hashlib
import itertools
import json
import re
import socket
import threading
import time

from cases_api import expect, refused
from cases_auth import RBAC
from cases_hostile import sockets, stays_useful
from cases_kubectl import KUBECTL, says
from harness.files import read_file, write_json
from harness.h2 import HEADERS, begin_h2, frames, headers
from harness.issuer import Issuer, Reviewer, webhook_config
from harness.kube import STEP_S
from harness.processes import wait_until

MAPS = "/api/v1/namespaces/default/configmaps"
SELF = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
TOKENS = "/apis/authentication.k8s.io/v1/tokenreviews"
CONFIG = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthenticationConfiguration"}


def bearer(server, token, method="GET", path=MAPS, body=None):
    return server.call(method, path, body, identity=None, headers={"Authorization": f"Bearer {token}"})


def who(server, token):
    """What the server makes of a token; None: nobody."""
    code, answer = bearer(server, token, "POST", SELF, {})
    return answer["status"]["userInfo"] if code == 201 else None


def bind(server, name, *subjects):
    """These may do everything."""
    server.create(f"{RBAC}/clusterrolebindings", {
        "metadata": {"name": name}, "roleRef": {"kind": "ClusterRole", "name": "cluster-admin",
                                                "apiGroup": "rbac.authorization.k8s.io"},
        "subjects": [{"kind": kind, "name": subject, "apiGroup": "rbac.authorization.k8s.io"} for kind, subject in subjects]})


def oidc_flags(issuer):
    return [f"--oidc-issuer-url={issuer.url}", "--oidc-client-id=kubernetes", f"--oidc-ca-file={issuer.certificate}",
            "--oidc-groups-claim=groups", "--oidc-groups-prefix=oidc:", "--oidc-required-claim=tenant=a,b"]


def case_login_with_flags(server):
    """A token of the issuer is a user, with groups; everything else is nobody."""
    with contextlib.closing(Issuer(server.folder)) as issuer:
        server.restart(*oidc_flags(issuer))
        token = issuer.sign(sub="jane", groups=["dev", "ops"], tenant="a,b")
        user = who(server, token)
        expect(user == {"username": f"{issuer.url}#jane", "groups": ["oidc:dev", "oidc:ops", "system:authenticated"]}, user)
        refused(bearer(server, token), 403, "Forbidden", f'User "{issuer.url}#jane" cannot list resource "configmaps"')
        bind(server, "ops", ("Group", "oidc:ops"))
        expect(bearer(server, token)[0] == 200, "by its group")
        for wrong in ({"exp": int(time.time()) - 1}, {"exp": None}, {"aud": "another"}, {"tenant": "a"}, {"sub": 7},
                      {"nbf": int(time.time()) + 3600}, {"header": {"alg": "none"}}, {"header": {"alg": "HS256"}},
                      {"header": {"crit": ["exp"]}}):
            claims = {"sub": "jane", "groups": ["ops"], "tenant": "a,b", **wrong}
            refused(bearer(server, issuer.sign(**claims)), 401, "Unauthorized", "Unauthorized")
        refused(bearer(server, token[:-4] + "AAAA"), 401, "Unauthorized", "Unauthorized")
        review = server.call("POST", TOKENS, {"spec": {"token": issuer.sign(sub="jane", tenant="c")}})[1]["status"]
        expect(review == {"user": {}, "error": "oidc: required claim tenant value does not match. Got = c, want = a,b"}, review)
        if KUBECTL:
            says(server, f"--kubeconfig={strangers_config(server)} --token={token} auth whoami", r"Username +https://.*#jane")


def strangers_config(server):
    """A kubeconfig without a user."""
    path = f"{server.folder}/stranger"
    return write_json(path, {"apiVersion": "v1", "kind": "Config", "current-context": "c", "contexts": [
        {"name": "c", "context": {"cluster": "c"}}], "clusters": [{"name": "c", "cluster": {
            "server": f"https://127.0.0.1:{server.port}", "certificate-authority": f"{server.pki}/ca.crt"}}]})


def case_login_key_rotation(server):
    """A key that is not known is fetched; who makes up names of keys has the issuer asked once in a while only."""
    with contextlib.closing(Issuer(server.folder)) as issuer:
        server.restart(*oidc_flags(issuer))
        old = issuer.sign(sub="jane", tenant="a,b")
        expect(who(server, old) is not None, "the first key")
        issuer.add_key("2")
        new = issuer.sign(sub="jane", tenant="a,b")
        wait_until(lambda: who(server, new) is not None, STEP_S, "the second key")
        expect(who(server, old) is not None, "both are good")
        fetched = len(issuer.seen)
        for n in range(20):
            expect(who(server, issuer.sign({"kid": f"made-up-{n}"}, sub="jane", tenant="a,b")) is None, "no such key")
        expect(len(issuer.seen) <= fetched + 1, issuer.seen)


def case_login_slow_issuer(server):
    """Whoever needs the issuer waits for it, and nobody else."""
    with contextlib.closing(Issuer(server.folder)) as issuer:
        asked, may_answer = threading.Event(), threading.Event()
        issuer.before = lambda: (asked.set(), may_answer.wait(STEP_S))
        server.restart(*oidc_flags(issuer))
        expect(asked.wait(STEP_S), "the issuer is asked when the server starts")
        answers = []
        waits = threading.Thread(target=lambda: answers.append(who(server, issuer.sign(sub="jane", tenant="a,b"))))
        waits.start()
        for _ in range(10):
            expect(server.call("GET", MAPS)[0] == 200, "others are served")
        expect(not answers, "the token's bearer waits")
        may_answer.set()
        waits.join(STEP_S)
        expect(answers and answers[0]["username"].endswith("#jane"), answers)


def write(path, config):
    return write_json(path, {**CONFIG, **config})


def entry(issuer, **more):
    return {"issuer": {"url": issuer.url, "audiences": ["kubernetes"], "certificateAuthority": read_file(issuer.certificate)},
            "claimMappings": {"username": {"claim": "sub", "prefix": ""}}, **more}


def case_login_with_configuration(server):
    """Two issuers, expressions, rules; anonymous users for some paths; the file is read again."""
    with contextlib.closing(Issuer(server.folder, "a")) as a, contextlib.closing(Issuer(server.folder, "b")) as b:
        second = entry(
            b, claimMappings={"username": {"expression": "claims.name + '@b'"},
                              "groups": {"expression": "claims.?roles.orValue([]).map(r, 'b:' + r)"},
                              "uid": {"claim": "sub"},
                              "extra": [{"key": "example.org/team", "valueExpression": "claims.?team.orValue('')"}]},
            claimValidationRules=[{"expression": "claims.exp - claims.iat <= 7200", "message": "it is good for too long"}],
            userValidationRules=[{"expression": "!user.username.startsWith('system:')", "message": "reserved"}])
        second["issuer"].update(audiences=["x", "kubernetes"], audienceMatchPolicy="MatchAny")
        path = write(f"{server.folder}/authentication.json", {
            "jwt": [entry(a), second], "anonymous": {"enabled": True, "conditions": [{"path": "/livez"}, {"path": "/version"}]}})
        server.restart(f"--authentication-config={path}")
        now = int(time.time())
        expect(who(server, a.sign(sub="jane"))["username"] == "jane", "the first issuer")
        user = who(server, b.sign(sub="7", name="joe", roles=["r"], team="red", iat=now))
        expect(user == {"username": "joe@b", "uid": "7", "groups": ["b:r", "system:authenticated"],
                        "extra": {"example.org/team": ["red"]}}, user)
        for claims, error in (({"iat": now - 9000}, "validation expression 'claims.exp - claims.iat <= 7200' failed: it is good "
                                                    "for too long"),
                              ({"iat": now, "name": "system:x"}, "failed: reserved"),
                              ({"iat": now, "name": None}, "resulted in error: ")):
            status = server.call("POST", TOKENS, {"spec": {"token": b.sign(**{"sub": "7", "name": "joe", **claims})}})[1]["status"]
            expect(error in status.get("error", ""), status)
        expect(server.call("GET", "/version", identity=None)[0] == 200, "a path for everybody")
        refused(server.call("GET", "/api", identity=None), 401, "Unauthorized", "Unauthorized")
        write(path, {"jwt": [entry(b)]})
        wait_until(lambda: who(server, a.sign(sub="jane")) is None, STEP_S, "the first issuer going")
        expect(who(server, b.sign(sub="jane"))["username"] == "jane", "the second one's new rules")
        refused(server.call("GET", "/api", identity=None), 403, "Forbidden", "system:anonymous")
        write(path, {"jwt": [entry(b, claimMappings={})]})
        wait_until(lambda: "cannot reload the authentication configuration" in server.log_text(), STEP_S, "the mistake in the log")
        expect(who(server, b.sign(sub="jane")) is not None, "the last configuration that was good")


def case_upstream136_metrics_of_issuers_keys(server):
    def samples(name, issuer):
        page = server.call("GET", "/metrics")[1]
        found = re.findall(rf"^apiserver_authentication_jwt_authenticator_jwks_fetch_last_{name}{{(.*)}} (.*)", page, re.MULTILINE)
        return [(dict(re.findall(r'(\w+)="(.*?)"', labels)), float(value)) for labels, value in found
                if f'jwt_issuer_hash="{hashed(issuer.url)}"' in labels]

    def hashed(text):
        return "sha256:" + hashlib.sha256(text.encode()).hexdigest()

    with contextlib.closing(Issuer(server.folder, "a")) as good, contextlib.closing(Issuer(server.folder, "b")) as broken:
        broken.keys_status = 503
        began = time.time()
        server.restart("--authentication-config=" + write(f"{server.folder}/login.json", {"jwt": [entry(good), entry(broken)]}))
        for issuer, result in (good, "success"), (broken, "failure"):
            wait_until(lambda issuer=issuer: (who(server, issuer.sign(sub="jane")), samples("timestamp_seconds", issuer))[1],
                       STEP_S, f"a {result}")
            (labels, at), = samples("timestamp_seconds", issuer)
            expect(sorted(labels) == ["apiserver_id_hash", "jwt_issuer_hash", "result"] and labels["result"] == result, labels)
            expect(began - 1 <= at <= time.time() + 1, at)
        (labels, value), = samples("key_set_info", good)
        expect((labels["hash"], value) == (hashed(json.dumps(good.key_set())), 1), labels)
        expect(samples("key_set_info", broken) == [], "no key set")


def case_login_without_anonymous(server):
    server.restart("--anonymous-auth=false")
    for path in ("/version", "/livez", MAPS):
        refused(server.call("GET", path, identity=None), 401, "Unauthorized", "Unauthorized")
    expect(server.call("GET", "/livez")[0] == 200, "who says who he is")


def case_login_many_strangers(server):
    """A webhook that never answers, and more made-up tokens than it may be asked about at once."""
    with socket.create_server(("127.0.0.1", 0), backlog=1024) as silent:
        config = webhook_config(f"{server.folder}/silent", f"https://127.0.0.1:{silent.getsockname()[1]}", f"{server.pki}/ca.crt")
        server.restart(f"--authentication-token-webhook-config-file={config}")
        with sockets(server, 3, alpn="h2", identity=None) as raws:
            for raw in raws:
                begin_h2(raw)  # at once, since the server closes a connection that stays silent
            for n, raw in enumerate(raws):
                for i in range(200):
                    raw.sendall(headers(2 * i + 1, "/api", authorization=f"Bearer made-up-{n}-{i}"))
                if n == 0:
                    stays_useful(server, 3)
            refusals = (kind for kind, _, _ in frames(raws[2]) if kind == HEADERS)
            expect(len(list(itertools.islice(refusals, 100))) == 100, "600 asked, 500 wait")
            stays_useful(server, 3)


def case_login_webhook(server):
    """Tokens that nobody else knows; an answer is good for a while."""
    def review(spec):
        if spec["token"] != "good":
            return {"error": "never seen"}
        return {"authenticated": True, "user": {"username": "wendy", "uid": "u", "groups": ["hooked"], "extra": {"k": ["v"]}}}

    with contextlib.closing(Reviewer(server.folder, "tokens", review)) as hook:
        server.restart(f"--authentication-token-webhook-config-file={hook.kubeconfig}",
                       "--authentication-token-webhook-version=v1")
        expected = {"username": "wendy", "uid": "u", "groups": ["hooked", "system:authenticated"], "extra": {"k": ["v"]}}
        expect(who(server, "good") == expected and who(server, "good") == expected, who(server, "good"))
        expect(len(hook.seen) == 1, "asked once")
        asked = hook.seen[0]
        expect(asked["path"] == "/review?timeout=30s" and asked["apiVersion"] == "authentication.k8s.io/v1"
               and asked["kind"] == "TokenReview" and asked["spec"] == {
                   "token": "good", "audiences": ["https://kubernetes.default.svc.cluster.local"]}, asked)
        for bad in ("bad", "\xff"):
            refused(bearer(server, bad), 401, "Unauthorized", "Unauthorized")
        status = server.call("POST", TOKENS, {"spec": {"token": "bad"}})[1]["status"]
        expect(status == {"user": {}, "error": "never seen"}, status)
        hook.code = 404
        refused(bearer(server, "later"), 401, "Unauthorized", "Unauthorized")
        hook.code = 200
        status = server.call("POST", TOKENS, {"spec": {"token": "good", "audiences": ["vault"]}})[1]["status"]
        expect(status.get("authenticated") is None, "the webhook has not looked at audiences, so it was for this server")
        if KUBECTL:
            says(server, f"--kubeconfig={strangers_config(server)} --token=good auth whoami", r"Username +wendy")
