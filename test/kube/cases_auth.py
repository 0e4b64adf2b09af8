"""Who may do what, from outside: certificates, tokens, roles, reviews; the same with kubectl."""
import base64
import concurrent.futures
import json
import os
import re

from cases_api import expect, refused
from cases_kubectl import kubectl, says
from harness.kube import STEP_S, ApiServer
from harness.kubectl import needs_kubectl
from harness.processes import wait_until

RBAC = "/apis/rbac.authorization.k8s.io/v1"
TOKENS = 'alice-secret,alice,u-1,developers\nboss-secret,boss,u-2,"system:masters"\n'
ALICE = {"Authorization": "Bearer alice-secret"}


def with_tokens(server):
    """The server again, with a file of static tokens."""
    path = os.path.join(server.folder, "tokens.csv")
    with open(path, "w", encoding="ascii") as f:
        f.write(TOKENS)
    server.restart("--token-auth-file", path)


def alice(server, method, path, body=None):
    return server.call(method, path, body, identity=None, headers=ALICE)


def case_strangers(server):
    """Without an identity: health, the version, and what the roles give to everybody."""
    refused(server.call("GET", "/api/v1/namespaces/default/pods", identity=None), 403, "Forbidden",
            'pods is forbidden: User "system:anonymous" cannot list resource "pods" in API group "" in the '
            'namespace "default"')
    refused(server.call("GET", "/api", identity=None), 403, "Forbidden",
            'forbidden: User "system:anonymous" cannot get path "/api"')
    expect(server.call("GET", "/version", identity=None)[0] == 200, "version")
    refused(server.call("GET", "/version", identity=None, headers={"Authorization": "Bearer nonsense"}), 401,
            "Unauthorized", "Unauthorized")


def case_nothing_is_told_before(server):
    """Who may not ask does not learn what exists: unknown names and bad requests look like others."""
    with_tokens(server)
    refused(alice(server, "GET", "/apis/no.example/v1/namespaces/x/things/t"), 403, "Forbidden",
            'things.no.example "t" is forbidden: User "alice" cannot get resource "things" in API group "no.example"')
    refused(alice(server, "GET", "/api/v1/namespaces/none/secrets/s"), 403, "Forbidden", 'secrets "s" is forbidden')
    refused(alice(server, "POST", "/api/v1/namespaces/none/pods", "{"), 403, "Forbidden", "pods is forbidden")
    expect(alice(server, "GET", "/apis/apps/v1")[0] == 200, "what the API looks like is no secret")


def case_default_policy(server):
    """All of it from the first moment; what is taken away comes back, what is added stays."""
    roles = server.call("GET", f"{RBAC}/clusterroles")[1]["items"]
    names = {r["metadata"]["name"] for r in roles}
    expect({"cluster-admin", "admin", "edit", "view", "system:node", "system:controller:job-controller"} <= names, names)
    expect(len(names) > 60, len(names))
    path = f"{RBAC}/clusterroles/system:kube-dns"
    role = server.call("GET", path)[1]
    role["rules"] = [{"apiGroups": ["mine"], "resources": ["things"], "verbs": ["get"]}]
    expect(server.call("PUT", path, role)[0] == 200, "edit")
    expect(server.call("DELETE", f"{RBAC}/clusterrolebindings/system:discovery")[0] == 200, "delete")
    server.restart()
    rules = server.call("GET", path)[1]["rules"]
    expect(rules[0]["apiGroups"] == ["mine"] and {r["resources"][0] for r in rules[1:]} == {"endpoints", "services"}, rules)
    expect(server.call("GET", f"{RBAC}/clusterrolebindings/system:discovery")[0] == 200, "back")


def case_roles_count_at_once(server):
    with_tokens(server)
    pods = "/api/v1/namespaces/default/pods"
    refused(alice(server, "GET", pods), 403, "Forbidden")
    role = {"metadata": {"name": "r"}, "rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}]}
    binding = {"metadata": {"name": "r"}, "subjects": [{"kind": "Group", "name": "developers"}],
               "roleRef": {"kind": "Role", "name": "r", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(server.call("POST", f"{RBAC}/namespaces/default/rolebindings", binding)[0] == 201, "binding")
    server.call("GET", f"{RBAC}/namespaces/default/rolebindings")  # the cache has seen it
    refused(alice(server, "GET", pods), 403, "Forbidden",
            'in the namespace "default": RBAC: role.rbac.authorization.k8s.io "r" not found')
    expect(server.call("POST", f"{RBAC}/namespaces/default/roles", role)[0] == 201, "role")
    server.call("GET", f"{RBAC}/namespaces/default/roles")
    expect(alice(server, "GET", pods)[0] == 200, "allowed")
    refused(alice(server, "GET", "/api/v1/pods"), 403, "Forbidden", "at the cluster scope")


def case_nobody_gives_more_than_they_have(server):
    with_tokens(server)
    binding = {"metadata": {"name": "alice"}, "subjects": [{"kind": "User", "name": "alice"}],
               "roleRef": {"kind": "ClusterRole", "name": "admin", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(server.call("POST", f"{RBAC}/namespaces/default/rolebindings", binding)[0] == 201, "binding")
    server.call("GET", f"{RBAC}/namespaces/default/rolebindings")
    roles = f"{RBAC}/namespaces/default/roles"
    role = {"metadata": {"name": "r"}, "rules": [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["get"]}]}
    expect(alice(server, "POST", roles, role)[0] == 201, "she has that")
    role["metadata"]["name"] = "more"
    role["rules"][0]["resources"] = ["nodes"]
    refused(alice(server, "POST", roles, role), 403, "Forbidden",
            'roles.rbac.authorization.k8s.io "more" is forbidden: user "alice" (groups=["developers" '
            '"system:authenticated"]) is attempting to grant RBAC permissions not currently held:\n'
            '{APIGroups:[""], Resources:["nodes"], Verbs:["get"]}')
    code, body = server.call("PATCH", f"{roles}/r", {"rules": role["rules"]}, "application/merge-patch+json",
                             identity=None, headers=ALICE)
    refused((code, body), 403, "Forbidden", 'roles.rbac.authorization.k8s.io "r" is forbidden: user "alice"')
    binding["metadata"]["name"] = "chief"
    binding["roleRef"]["name"] = "cluster-admin"
    refused(alice(server, "POST", f"{RBAC}/namespaces/default/rolebindings", binding), 403, "Forbidden",
            '{APIGroups:["*"], Resources:["*"], Verbs:["*"]}')


def account_token(server, name="robot", **spec):
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    server.call("POST", accounts, {"metadata": {"name": name}})
    return server.call("POST", f"{accounts}/{name}/token", {"spec": spec})


def case_account_tokens(server):
    code, body = account_token(server, expirationSeconds=900)
    expect(code == 201 and body["kind"] == "TokenRequest" and body["status"]["expirationTimestamp"], body)
    token = body["status"]["token"]
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    expect(claims["exp"] - claims["iat"] == 900 and claims["sub"] == "system:serviceaccount:default:robot", claims)
    bearer = {"Authorization": f"Bearer {token}"}
    code, me = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, identity=None, headers=bearer)
    expect(code == 201 and me["status"]["userInfo"]["groups"]
           == ["system:serviceaccounts", "system:serviceaccounts:default", "system:authenticated"], me)
    review = server.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})[1]["status"]
    expect(review["authenticated"] and review["user"]["username"] == claims["sub"], review)
    review = server.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token + "x"}})[1]
    expect(not review["status"].get("authenticated") and review["status"]["error"], review)
    code, keys = server.call("GET", "/openid/v1/jwks", identity=None, headers=bearer)
    expect(code == 200 and keys["keys"][0]["alg"] == "RS256", keys)
    server.restart()
    expect(server.call("GET", "/api", identity=None, headers=bearer)[0] == 200, "the key has stayed")
    expect(server.call("DELETE", "/api/v1/namespaces/default/serviceaccounts/robot")[0] == 200, "delete")
    server.call("GET", "/api/v1/namespaces/default/serviceaccounts")
    refused(server.call("GET", "/api", identity=None, headers=bearer), 401, "Unauthorized")


def case_tokens_in_secrets(server):
    """A secret of that type gets a token, which is good until one of both goes."""
    server.call("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "ci"}})
    secrets = "/api/v1/namespaces/default/secrets"
    secret = {"metadata": {"name": "s", "annotations": {"kubernetes.io/service-account.name": "ci"}},
              "type": "kubernetes.io/service-account-token"}
    expect(server.call("POST", secrets, secret)[0] == 201, "create")
    wait_until(lambda: "data" in server.call("GET", f"{secrets}/s")[1], STEP_S, "the token")
    body = server.call("GET", f"{secrets}/s")[1]
    expect(base64.b64decode(body["data"]["namespace"]) == b"default", body)
    expect(body["metadata"]["annotations"]["kubernetes.io/service-account.uid"], body)
    with open(f"{server.pki}/ca.crt", "rb") as f:
        expect(base64.b64decode(body["data"]["ca.crt"]) == f.read(), "the cluster's CA")
    bearer = {"Authorization": "Bearer " + base64.b64decode(body["data"]["token"]).decode()}
    me = server.call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, identity=None, headers=bearer)[1]
    expect(me["status"]["userInfo"]["username"] == "system:serviceaccount:default:ci", me)
    expect(server.call("DELETE", f"{secrets}/s")[0] == 200, "delete")
    server.call("GET", secrets)
    refused(server.call("GET", "/api", identity=None, headers=bearer), 401, "Unauthorized")


def case_refused_tokens(server):
    refused(account_token(server, expirationSeconds=10), 422, "Invalid",
            "spec.expirationSeconds: Invalid value: 10: may not specify a duration less than 10 minutes")
    refused(account_token(server, boundObjectRef={"kind": "Pod", "apiVersion": "v1", "name": "none"}), 404, "NotFound",
            'pods "none" not found')
    refused(account_token(server, boundObjectRef={"kind": "Service", "apiVersion": "v1", "name": "s"}), 400, "BadRequest",
            "cannot bind token")
    refused(server.call("POST", "/api/v1/namespaces/default/serviceaccounts/none/token", {}), 404, "NotFound",
            'serviceaccounts "none" not found')


def case_a_bad_signature_leaves_the_connection(server):
    """It is one request's fault: what else goes over the connection goes on."""
    token = account_token(server)[1]["status"]["token"]
    head, _, signature = token.rpartition(".")
    bad = f"{head}.{signature[:-8]}AAAAAAAA"
    connection = server.connect(identity=None)
    connection.auto_open = 0  # no second one
    connection.connect()
    for sent, code in ((token, 200), (bad, 401), (token, 200)):
        connection.request("GET", "/api", headers={"Authorization": f"Bearer {sent}"})
        answer = connection.getresponse()
        answer.read()
        expect(answer.status == code, answer.status)
    connection.close()


def case_parts_have_identities(server):
    """What the cluster's parts are given at the first start is enough for them, and no more."""
    expect(server.call("GET", "/api/v1/pods", identity="scheduler")[0] == 200, "scheduler")
    refused(server.call("GET", "/api/v1/secrets", identity="scheduler"), 403, "Forbidden",
            'User "system:kube-scheduler" cannot list resource "secrets"')
    expect(server.call("GET", "/api/v1/secrets", identity="controller-manager")[0] == 200, "controllers")
    for name in ("scheduler", "controller-manager"):
        with open(f"{server.pki}/{name}.conf", encoding="ascii") as f:
            expect(f"127.0.0.1:{server.port}" in f.read(), name)


def case_servers_begin_at_once(server):
    """Several first starts with one folder of certificates: one CA, one key for tokens, and all know both."""
    server.stop()
    others = [ApiServer(server.binary) for _ in range(4)]
    try:
        for other in others:
            other.pki = f"{server.folder}/shared"
        with concurrent.futures.ThreadPoolExecutor(len(others)) as pool:
            list(pool.map(lambda s: s.start(), others))
        tokens = [account_token(other) for other in others]
        expect([code for code, _ in tokens] == [201] * len(others), tokens)
        keys = {json.dumps(other.call("GET", "/openid/v1/jwks")[1]) for other in others}
        expect(len(keys) == 1, keys)
        for other in others:
            other.stop()
    finally:
        for other in others:
            other.remove()


def as_bob(server, path, *teams):
    """Alice as bob, with a header for each team."""
    connection = server.connect(identity=None)
    connection.putrequest("POST", path)
    for name, value in [*ALICE.items(), ("Impersonate-User", "bob"), ("Content-Length", "2"),
                        *(("Impersonate-Extra-Team", team) for team in teams)]:
        connection.putheader(name, value)
    connection.endheaders(b"{}")
    response = connection.getresponse()
    body = json.loads(response.read())
    connection.close()
    return response.status, body


def case_users_who_leave(server):
    """A request goes on when its connection has ended, and still knows whose it is."""
    for _ in range(50):
        connection = server.connect()
        connection.request("POST", "/apis/certificates.k8s.io/v1/certificatesigningrequests",
                           '{"metadata":{"name":"x"},"spec":{"request":"eA=="}}', {"Content-Type": "application/json"})
        connection.close()
    expect(server.call("GET", "/api")[0] == 200, "it serves on")


def case_impersonation(server):
    with_tokens(server)
    who = "/apis/authentication.k8s.io/v1/selfsubjectreviews"
    code, me = server.call("POST", who, {}, headers={"Impersonate-User": "bob", "Impersonate-Group": "devs",
                                                     "Impersonate-Extra-Team": "a"})
    expect(code == 201 and me["status"]["userInfo"] == {"username": "bob", "groups": ["devs", "system:authenticated"],
                                                       "extra": {"team": ["a"]}}, me)
    role = {"metadata": {"name": "as"}, "rules": [
        {"apiGroups": [""], "resources": ["users"], "resourceNames": ["bob"], "verbs": ["impersonate"]},
        {"apiGroups": ["authentication.k8s.io"], "resources": ["userextras/team"], "resourceNames": ["a", "b"],
         "verbs": ["impersonate"]}]}
    binding = {"metadata": {"name": "as"}, "subjects": [{"kind": "User", "name": "alice"}],
               "roleRef": {"kind": "ClusterRole", "name": "as", "apiGroup": "rbac.authorization.k8s.io"}}
    expect(server.call("POST", f"{RBAC}/clusterroles", role)[0] == 201, "role")
    expect(server.call("POST", f"{RBAC}/clusterrolebindings", binding)[0] == 201, "binding")
    server.call("GET", f"{RBAC}/clusterrolebindings")
    code, me = as_bob(server, who, "a", "b")
    expect(code == 201 and me["status"]["userInfo"]["extra"] == {"team": ["a", "b"]}, me)
    refused(as_bob(server, who, "a", "c"), 403, "Forbidden", 'userextras.authentication.k8s.io "c" is forbidden: User "alice" '
            'cannot impersonate resource "userextras/team"')
    code, me = server.call("POST", who, {}, headers={"Impersonate-User": "system:serviceaccount:x:y"})
    expect("system:serviceaccounts:x" in me["status"]["userInfo"]["groups"], me)
    refused(server.call("POST", who, {}, identity=None, headers={**ALICE, "Impersonate-User": "boss"}), 403, "Forbidden",
            'users "boss" is forbidden: User "alice" cannot impersonate resource "users" in API group "" at the '
            'cluster scope')
    refused(server.call("POST", who, {}, headers={"Impersonate-Group": "devs"}), 400, "BadRequest")


# --- kubectl -------------------------------------------------------------------------------------


def _users(server):
    """The recorded session of an ordinary user."""
    with_tokens(server)
    kubectl(server, "config set-credentials alice --token=alice-secret")
    me = "--user=alice "
    denied = r'Error from server \(Forbidden\): '
    says(server, me + "get pods", denied + r'pods is forbidden: User "alice" cannot list resource "pods" in API group '
         r'"" in the namespace "default"\n$', 1)
    says(server, me + "get nodes", r'cannot list resource "nodes" in API group "" at the cluster scope', 1)
    says(server, me + "delete pod x", denied + r'pods "x" is forbidden: User "alice" cannot delete resource "pods"', 1)
    says(server, me + "auth can-i get pods", r"^no\n$", 1)
    says(server, "auth can-i * *", r"^yes\n$")
    says(server, "auth can-i get pods --as=alice", r"^no\n$", 1)
    says(server, "create rolebinding alice-view --clusterrole=view --user=alice", r"created")
    says(server, me + "auth can-i get pods", r"^yes\n$")
    says(server, me + "auth can-i get pods/log", r"^yes\n$")
    says(server, me + "auth can-i get /healthz", r"^yes\n$")
    says(server, me + "auth can-i delete pods", r"^no\n$", 1)
    says(server, me + "get pods", r"^No resources found in default namespace.\n$")
    says(server, me + "get secrets", r'secrets is forbidden: User "alice" cannot list resource "secrets"', 1)
    says(server, me + "label ns default a=b", r'namespaces "default" is forbidden: User "alice" cannot patch resource '
         r'"namespaces" in API group "" in the namespace "default"', 1)
    says(server, me + "get pods --as=bob", r'users "bob" is forbidden: User "alice" cannot impersonate resource "users" '
         r'in API group "" at the cluster scope', 1)
    says(server, "get pods --as=nobody --as-group=nogroup", r'User "nobody" cannot list resource "pods"', 1)


def _can_i_list(server):
    text = kubectl(server, "auth can-i --list --as=system:serviceaccount:default:robot")
    rows = [re.sub(r" +", " ", line.strip()) for line in text.splitlines()]
    expect(rows[0] == "Resources Non-Resource URLs Resource Names Verbs", text)
    expect(set(rows[1:4]) == {"selfsubjectreviews.authentication.k8s.io [] [] [create]",
                              "selfsubjectaccessreviews.authorization.k8s.io [] [] [create]",
                              "selfsubjectrulesreviews.authorization.k8s.io [] [] [create]"}, text)
    expect("[/openid/v1/jwks] [] [get]" in rows and rows.count("[/version] [] [get]") == 2, text)
    says(server, "create role one --verb=get --resource=configmaps --resource-name=only", r"created")
    says(server, "create rolebinding one --role=one --serviceaccount=default:robot", r"created")
    says(server, "auth can-i --list --as=system:serviceaccount:default:robot", r"configmaps +\[\] +\[only\] +\[get\]")


def _tokens(server):
    says(server, "create serviceaccount robot", r"serviceaccount/robot created")
    token = kubectl(server, "create token robot --duration=20m").strip()
    expect(token.count(".") == 2, token)
    kubectl(server, f"config set-credentials robot --token={token}")
    says(server, "--user=robot auth whoami", r"Username +system:serviceaccount:default:robot\nUID +\S+\nGroups +"
         r"\[system:serviceaccounts system:serviceaccounts:default system:authenticated\]")
    says(server, "--user=robot get pods", r'User "system:serviceaccount:default:robot" cannot list resource "pods"', 1)
    says(server, "create rolebinding r --clusterrole=view --serviceaccount=default:robot", r"created")
    says(server, "--user=robot get pods", r"No resources found")
    says(server, "create token none", r'serviceaccounts "none" not found', 1)
    says(server, "auth whoami", r"Username +kubernetes-admin\nGroups +\[system:masters system:authenticated\]\n"
         r"Extra: authentication.kubernetes.io/credential-id +\[X509SHA256=[0-9a-f]{64}\]")
    kubectl(server, "config set-credentials wrong --token=wrong")
    says(server, "--user=wrong get pods", r"You must be logged in to the server \(Unauthorized\)", 1)


ROLE = """
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: rec, namespace: default}
rules:
- {apiGroups: [""], resources: [pods], verbs: [get]}
"""


def _reconcile(server):
    says(server, "auth reconcile -f -", r"role.rbac.authorization.k8s.io/rec reconciled\n.*reconciliation required create",
         stdin=ROLE)
    says(server, "auth reconcile -f -", r"role.rbac.authorization.k8s.io/rec reconciled\n.*missing rules added",
         stdin=ROLE.replace("[get]", "[get, list]"))
    says(server, "get role rec -o jsonpath={.rules[*].verbs}", r'^\["get"\] \["list"\]$')
    says(server, "describe clusterrole view", r"pods/log +\[\] +\[\] +\[get list watch\]")


case_kubectl_users = needs_kubectl(_users)
case_kubectl_can_i_list = needs_kubectl(_can_i_list)
case_kubectl_tokens = needs_kubectl(_tokens)
case_kubectl_reconcile = needs_kubectl(_reconcile)
