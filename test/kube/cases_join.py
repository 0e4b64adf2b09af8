"""How a node gets to know a cluster of which it has nothing but a token, and what becomes of the token."""
import base64
import datetime
import hashlib
import hmac
import json

from cases_hollow import bootstrap_token, expect, program
from harness.kube import STEP_S
from harness.processes import wait_until

INFO = "/api/v1/namespaces/kube-public/configmaps/cluster-info"
SECRETS = "/api/v1/namespaces/kube-system/secrets"


def _text(part):
    return base64.urlsafe_b64encode(part).rstrip(b"=").decode()


def _signature(token, content):
    """What kubeadm join compares with: a detached JWS by the token's secret (RFC 7515)."""
    name, secret = token.split(".")
    header = _text(json.dumps({"alg": "HS256", "kid": name}, separators=(",", ":")).encode())
    signed = hmac.new(secret.encode(), f"{header}.{_text(content.encode())}".encode(), hashlib.sha256).digest()
    return f"{header}..{_text(signed)}"


def _describe_cluster(server):
    """cluster-info, and who may read it, as `kubeadm init` leaves them."""
    with open(f"{server.pki}/ca.crt", "rb") as file:
        authority = base64.b64encode(file.read()).decode()
    config = json.dumps({"apiVersion": "v1", "kind": "Config", "clusters": [{"name": "", "cluster": {
        "server": f"https://127.0.0.1:{server.port}", "certificate-authority-data": authority}}]}, indent=1) + "\n"
    public = "/apis/rbac.authorization.k8s.io/v1/namespaces/kube-public"
    name = "kubeadm:bootstrap-signer-clusterinfo"
    for path, made in ((INFO.rsplit("/", 1)[0], {"metadata": {"name": "cluster-info"}, "data": {"kubeconfig": config}}),
                       (f"{public}/roles", {"metadata": {"name": name}, "rules": [
                           {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": ["cluster-info"],
                            "verbs": ["get"]}]}),
                       (f"{public}/rolebindings", {"metadata": {"name": name},
                                                   "subjects": [{"kind": "User", "name": "system:anonymous"}],
                                                   "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role",
                                                               "name": name}})):
        server.create(path, made)
    return config


def case_cluster_info_is_signed(server):
    """With each token for signing, as long as that is good, by controllers that have no other rights."""
    def info():
        return server.call("GET", INFO, identity=None)[1]["data"]

    config = _describe_cluster(server)
    lasting, short, silent = "abcdef.0123456789abcdef", "aaaaa1.0123456789abcdef", "aaaaa2.0123456789abcdef"
    bootstrap_token(server, lasting, usage_bootstrap_signing="true")
    bootstrap_token(server, short, usage_bootstrap_signing="true")
    bootstrap_token(server, silent)
    signed = {"kubeconfig": config, "jws-kubeconfig-abcdef": _signature(lasting, config)}
    with program(server, "kube-controller-manager", "--controllers", "*,bootstrapsigner,tokencleaner",
                 kubeconfig=f"{server.pki}/controller-manager.conf"):
        wait_until(lambda: info() == {**signed, "jws-kubeconfig-aaaaa1": _signature(short, config)}, STEP_S,
                   "two signatures")
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=2)
        code, body = server.call("PATCH", f"{SECRETS}/bootstrap-token-aaaaa1", {
            "stringData": {"expiration": end.strftime("%Y-%m-%dT%H:%M:%SZ")}}, "application/merge-patch+json")
        expect(code == 200, body)
        wait_until(lambda: info() == signed, STEP_S, "one signature after the other token's end")
        wait_until(lambda: server.call("GET", f"{SECRETS}/bootstrap-token-aaaaa1")[0] == 404, STEP_S, "its secret going")
        expect(server.call("GET", f"{SECRETS}/bootstrap-token-aaaaa2")[0] == 200, "others stay")
        for account in ("bootstrap-signer", "token-cleaner"):
            code, body = server.call("GET", f"/api/v1/namespaces/kube-system/serviceaccounts/{account}")
            expect(code == 200, body)
        server.call("PATCH", INFO, {"data": {"kubeconfig": "other"}}, "application/merge-patch+json")
        wait_until(lambda: info()["jws-kubeconfig-abcdef"] == _signature(lasting, "other"), STEP_S, "a new signature")
        server.call("DELETE", f"{SECRETS}/bootstrap-token-abcdef")
        wait_until(lambda: info() == {"kubeconfig": "other"}, STEP_S, "no signature without a token")
