"""ClusterTrustBundles and PodCertificateRequests at 1.37. The recorded answers are those of v1beta1 in Kubernetes 1.36."""
import base64
import contextlib
import json
import re

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa

from access import APPLY, RBAC, Client, expect_none
from cases_versions import CORE, compare_found, restart
from harness.checks import equal
from harness.issuer import Reviewer
from harness.kube import STEP_S
from harness.processes import wait_until
from harness.signer import SIGNER, Signer, bundle, outcome, stamp
from harness.upstream import UpstreamApiServer

GROUP = "certificates.k8s.io"
BUNDLES = f"/apis/{GROUP}/v1/clustertrustbundles"
REQUESTS = f"/apis/{GROUP}/v1/namespaces/default/podcertificaterequests"
DRY = "?dryRun=All"
NODE = "system:node:n"
OWN = "example.com:signer:a"
SOURCE = {"signerName": SIGNER, "keyType": "ED25519", "keyPath": "k"}
VARYING = re.compile(r'-----BEGIN [^"]*|\d{4}-\d\d-\d\dT[\d:]+Z|[0-9a-f]{8}-[0-9a-f-]{27}|\{".*\}')


class Answers(Client):
    def __init__(self, server):
        super().__init__(server)
        self.server = server
        self.found = {}

    def served(self, path):
        return path.replace(f"{GROUP}/v1/", f"{GROUP}/v1beta1/") if isinstance(self.server, UpstreamApiServer) else path

    def call(self, method, path, body=None, user=None, content_type=None):
        return super().call(method, self.served(path), body, user, content_type)

    def note(self, name, method, path, body=None, user=None):
        code, answer = self.call(method, path + ("" if method == "GET" else DRY), body, user)
        texts = [f"{cause['field']}: {cause['message']}" for cause in answer.get("details", {}).get("causes", ())]
        texts = texts or [answer.get("message", ""), *(item["metadata"]["name"] for item in answer.get("items", ()))]
        texts += [text for text in self.warnings if "v1beta1" not in text]
        self.found[name] = " | ".join([str(code), *sorted(VARYING.sub("X", text) for text in texts if text)])

    def note_table(self, name, path):
        table = self.server.call("GET", self.served(path), headers={"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"})[1]
        self.found[name] = str([[(column["name"], column["priority"]) for column in table["columnDefinitions"]],
                                *(row["cells"] for row in table["rows"])])


def stub(key, change=bytes):
    request = x509.CertificateSigningRequestBuilder().subject_name(x509.Name([])).sign(
        key, hashes.SHA256() if hasattr(key, "key_size") else None)
    return {"stubPKCS10Request": base64.b64encode(change(request.public_bytes(serialization.Encoding.DER))).decode()}


def block(kind):
    return f"-----BEGIN {kind}-----\nAAAA\n-----END {kind}-----\n"


def pod(*sources, name="a", node="n", account="robot", **metadata):
    return {"metadata": {"name": name, **metadata}, "spec": {
        "nodeName": node, "serviceAccountName": account, "containers": [{"name": "c", "image": "i"}],
        "volumes": [{"name": "v", "projected": {"sources": sources}}]}}


def requester(api):
    """Creates a pod with its node and account. Returns a function that makes its requests."""
    def uid(path, body):
        return api.must("POST", path, body)["metadata"]["uid"]

    spec = {"signerName": SIGNER, "nodeName": "n", "nodeUID": uid("/api/v1/nodes", {"metadata": {"name": "n"}}),
            "serviceAccountName": "robot", "serviceAccountUID": uid(f"{CORE}/serviceaccounts", {"metadata": {"name": "robot"}}),
            "podName": "p", "podUID": uid(f"{CORE}/pods", pod({"podCertificate": SOURCE}, name="p")),
            **stub(ed25519.Ed25519PrivateKey.generate())}
    return lambda name="new", **changes: {"metadata": {"name": name}, "spec": {**spec, **changes}}


def note_bundles(api, ca):
    leaf = ca.certificate(ca.key.public_key(), 10**9, 1, x509.BasicConstraints(False, None))
    for name, text in {"empty": "", "comments": f"a: b\n{ca.pem}end", "line ends": ca.pem.replace("\n", " \r\n"),
                       "damaged": ca.pem[:99] + "\n" + ca.pem.replace("M", "!") + ca.pem, "indented": " " + ca.pem,
                       "wrong entries": block("KEY") + block("CERTIFICATE") + leaf + ca.pem.replace("\n", "\na: b\n\n", 1),
                       "duplicates": ca.pem + Signer().pem + ca.pem * 2, "too long": ca.pem + "a" * 2**20}.items():
        api.note(f"bundle {name}", "POST", BUNDLES, bundle("a", text))
    for name, signer in (OWN, ""), ("a", SIGNER), (f"{OWN}:b", SIGNER), ("a:b:c", "a/b"), ("a:c", "a"):
        api.note(f"bundle {name} of {signer}", "POST", BUNDLES, bundle(name, ca.pem, signer))
    api.note("bundle with generateName", "POST", BUNDLES, {**bundle("", ca.pem, SIGNER), "metadata": {"generateName": f"{OWN}-"}})
    for user in "clerk", "owner", "domain":
        api.note(f"bundle by {user}", "POST", BUNDLES, bundle(OWN, ca.pem, SIGNER), user)
    api.must("POST", BUNDLES, bundle(OWN, ca.pem, SIGNER))
    api.must("POST", BUNDLES, bundle("plain", ca.pem), "clerk")
    for name, change in {"labels": {"metadata": {"labels": {"a": "b"}}}, "finalizers": {"metadata": {"finalizers": ["a.b/c"]}},
                         "signer": {"spec": {"signerName": None}}, "anchors": {"spec": {"trustBundle": Signer().pem}},
                         "to a leaf": {"spec": {"trustBundle": leaf}}}.items():
        api.note(f"bundle change {name}", "PATCH", f"{BUNDLES}/{OWN}", change, "clerk")
    api.note("bundle without version", "PUT", f"{BUNDLES}/plain", bundle("plain", ca.pem))
    for user in NODE, "system:serviceaccount:default:robot", "nobody":
        api.note(f"bundles for {user}", "GET", f"{BUNDLES}?fieldSelector=spec.signerName={SIGNER}", user=user)
    api.note_table("bundles as table", BUNDLES)


def note_specs(api, request):
    key = ec.generate_private_key(ec.SECP521R1())
    for name, changes in {
            "P521": stub(key), "P224": stub(ec.generate_private_key(ec.SECP224R1())),
            "RSA": stub(rsa.generate_private_key(65537, 1024)), "Ed448": stub(ed448.Ed448PrivateKey.generate()),
            "signature": stub(key, lambda der: der[:-1] + bytes([der[-1] ^ 1])), "trailing": stub(key, lambda der: der + b"a"),
            "large": stub(key, lambda der: der * 99), "no stub": {"stubPKCS10Request": None},
            "identity": {"signerName": "", "podName": "", "nodeUID": "", "serviceAccountUID": "a" * 129},
            "short": {"maxExpirationSeconds": 0}, "longest": {"maxExpirationSeconds": 91 * 86400},
            "long": {"maxExpirationSeconds": 86401, "signerName": "a.kubernetes.io/b"},
            "annotations": {"unverifiedUserAnnotations": {"Plain": "", "": "", "A.b/c": "a" * 2**18, "/a": ""}}}.items():
        api.note(f"request {name}", "POST", REQUESTS, request(**changes))
    made = api.must("POST", REQUESTS, {**request("r", unverifiedUserAnnotations={"a.b/c": "d"}),
                                       "status": {"conditions": [outcome("Issued")]}})
    api.found["request defaults"] = str([made["spec"]["maxExpirationSeconds"], made["status"], sorted(made["metadata"])])
    api.must("POST", REQUESTS, request("other", nodeName="m", podName="q", signerName="a.b/c"))
    api.note("request change spec", "PATCH", f"{REQUESTS}/r", {"spec": {"podName": "q"}})
    api.note("request change labels", "PATCH", f"{REQUESTS}/r", {"metadata": {"labels": {"a": "b"}}}, "clerk")
    for field in "spec.nodeName=m", "spec.podName=p", "spec.signerName=a.b/c", "spec.podUID=a", "metadata.namespace=default":
        api.note(f"requests with {field}", "GET", f"{REQUESTS}?fieldSelector={field}")


def note_statuses(api, request, ca):
    path, good, denied = f"{REQUESTS}/r/status", ca.issue(request()), {"conditions": [outcome("Denied")]}
    chain = good["certificateChain"]
    names = [*map(x509.DNSName, ("", "a..b", "a.")), *map(x509.RFC822Name, ("a@b", "a", "a..b@c"))]
    for name, status in {
            "unknown": {"conditions": [outcome("Approved")]},
            "two": {"conditions": [outcome("Denied"), outcome("Failed", "False")]},
            "bare": {"conditions": [{"type": "Failed", "status": "True"}]}, "denied with chain": {**good, **denied},
            "undecided": {**good, "conditions": None}, "no times": {"conditions": good["conditions"], "certificateChain": chain},
            "other start": {**good, "notBefore": stamp(1e9)}, "other end": {**good, "notAfter": stamp(1e9)},
            "old": ca.issue(request(), age_s=400), "short": ca.issue(request(), 3599), "long": ca.issue(request(), 86401),
            "early": ca.issue(request(), refresh_s=599), "late": ca.issue(request(), refresh_s=3001),
            "names": ca.issue(request(), names=names)}.items():
        api.note(f"status {name}", "PATCH", path, {"status": status})
    for name, text in {"empty": "", "of a key": block("KEY"), "malformed": block("CERTIFICATE"), "for another key": ca.pem,
                       "with a key": chain + block("KEY"), "with junk": chain + block("CERTIFICATE"), "long": chain * 200}.items():
        api.note(f"status chain {name}", "PATCH", path, {"status": {**good, "certificateChain": text}})
    for user in "clerk", "owner", "domain", NODE:
        for name, status in ("issued", good), ("denied", denied), ("unchanged", {}):
            api.note(f"status {name} by {user}", "PATCH", path, {"status": status}, user)
    made = api.must("PATCH", path, {"status": good, "metadata": {"labels": {"a": "b"}}, "spec": {"podName": "q"}})
    equal((made["status"], made["spec"]["podName"], made["metadata"].get("labels")), (good, "p", None))
    api.note("status replaced", "PATCH", path, {"status": ca.issue(request())})
    api.note_table("requests as table", REQUESTS)


def note_nodes(api, request):
    mirror = {"account": "", "annotations": {"kubernetes.io/config.mirror": "a"}, "ownerReferences": [
        {"apiVersion": "v1", "kind": "Node", "name": "n", "uid": request()["spec"]["nodeUID"], "controller": True}]}
    for name, fields in ("away", {"node": "m"}), ("mirror", mirror), ("orphan", {"account": "gone"}):
        uid = api.must("POST", f"{CORE}/pods", pod(name=name, **fields))["metadata"]["uid"]
        body = request(podName=name, podUID=uid, serviceAccountName="gone")
        wait_until(lambda body=body: "retrieving pod" not in api.call("POST", REQUESTS + DRY, body, NODE)[1]["message"],
                   STEP_S, name)
        api.note(f"node asks for {name}", "POST", REQUESTS, body, NODE)
    for field in "name", "podName", "podUID", "nodeName", "nodeUID", "serviceAccountName", "serviceAccountUID":
        api.note(f"node asks with another {field}", "POST", REQUESTS, request(**{field: "x"}), NODE)
    api.note("node is unknown", "POST", REQUESTS, request(nodeName="m"), "system:node:m")
    for rest in "/r", "/other", "", "?fieldSelector=spec.nodeName=n", "?fieldSelector=spec.nodeName=m":
        api.note(f"node reads {rest}", "GET", REQUESTS + rest, user=NODE)
    api.note("node deletes", "DELETE", f"{REQUESTS}/r", user=NODE)
    api.grant(NODE, (GROUP, "podcertificaterequests", "delete"))
    api.note("node deletes with a role", "DELETE", f"{REQUESTS}/r", user=NODE)
    for kind, source in ("podCertificate", SOURCE), ("clusterTrustBundle", {"name": "a", "path": "a"}):
        api.note(f"node mirrors {kind}", "POST", f"{CORE}/pods", pod({kind: source}, **mirror), NODE)


def note_pods(api):
    for fields in ({"name": OWN}, {"name": "a:"}, {"signerName": ""}, {"signerName": "a/b"}, {"name": "a", "path": "../a"},
                   {"name": "a", "signerName": SIGNER}, {"name": "a", "labelSelector": {"matchLabels": {"a": "b"}}}):
        api.note(f"pod with bundle {fields}", "POST", f"{CORE}/pods", pod({"clusterTrustBundle": {"path": "p", **fields}}))
    for fields in (dict.fromkeys(SOURCE), {"maxExpirationSeconds": 3599}, {"maxExpirationSeconds": 91 * 86400 + 1},
                   {"userAnnotations": {"a": ""}}, {"certificateChainPath": "k", "credentialBundlePath": "/a"},
                   {"credentialBundlePath": "k/a"}, {"certificateChainPath": "k/a"}):
        api.note(f"pod with certificate {fields}", "POST", f"{CORE}/pods", pod({"podCertificate": {**SOURCE, **fields}}))
    api.note("pod with two sources", "POST", f"{CORE}/pods", pod({"podCertificate": SOURCE, "secret": {"name": "a"}}))


def note_roles(api):
    for name in ("node", "cluster-trust-bundle-discovery", "controller:podcertificaterequestcleaner",
                 "controller:kube-apiserver-serving-clustertrustbundle-publisher"):
        rules = [f"{verb} {rule['apiGroups']} {rule['resources']} {rule.get('resourceNames')}"
                 for rule in api.must("GET", f"{RBAC}/clusterroles/system:{name}")["rules"] for verb in rule["verbs"]
                 if name != "node" or GROUP in rule["apiGroups"]]
        subjects = api.must("GET", f"{RBAC}/clusterrolebindings/system:{name}").get("subjects", [])
        api.found[f"role {name}"] = sorted(rules) + [json.dumps(item, sort_keys=True) for item in subjects]


def case_upstream136_signers(server):
    for path in BUNDLES, REQUESTS, f"{RBAC}/clusterroles/system:cluster-trust-bundle-discovery":
        equal(server.call("GET", path)[0], 404)
    server.upstream_flags = [f"--runtime-config={GROUP}/v1beta1=true",
                             "--feature-gates=ClusterTrustBundle=true,ClusterTrustBundleProjection=true,PodCertificateRequest=true"]
    restart(server, "1.37")
    api, ca = Answers(server), Signer()
    for user, signer in ("clerk", "example.com/other"), ("owner", SIGNER), ("domain", "example.com/*"):
        api.grant(user, (GROUP, "*", "create patch"), (GROUP, "signers", "attest sign", signer))
    request = requester(api)
    note_bundles(api, ca)
    note_specs(api, request)
    note_statuses(api, request, ca)
    note_nodes(api, request)
    note_pods(api)
    note_roles(api)
    compare_found(server, "1.36 signers", api.found)


def case_signers_by_webhook(server):
    """Kubernetes 1.36 lacks the rule that a node asks only the signers of its pod."""
    def decide(spec):
        asked = tuple(spec["resourceAttributes"].get(key) for key in ("verb", "resource", "name"))
        return {"allowed": asked[0] in ("create", "patch") or asked in (
            ("attest", "signers", SIGNER), ("sign", "signers", "example.com/*"),
            ("request-serviceaccounts-podcertificate-signer", "a.b:granted", "robot"))}

    pem, denied = Signer().pem, {"status": {"conditions": [outcome("Denied")]}}
    foreign = {"apiVersion": f"{GROUP}/v1", "kind": "ClusterTrustBundle", **bundle("a.b:c:d", pem, "a.b/c")}
    with contextlib.closing(Reviewer(server.folder, "access", decide)) as hook:
        api = restart(server, "1.37", "--authorization-mode=Node,Webhook", f"--authorization-webhook-config-file={hook.kubeconfig}")
        request = requester(api)
        expect_none(api.wrong_answers(NODE, [
            ("POST", REQUESTS, request("r"), 201, ""), ("POST", REQUESTS, request("s", signerName="a.b/granted"), 201, ""),
            ("POST", REQUESTS, request(signerName="a.b/c"), 403, 'does not mount a podCertificate projected volume for signer')]))
        expect_none(api.wrong_answers("clerk", [
            ("POST", BUNDLES, bundle(OWN, pem, SIGNER), 201, ""), ("POST", BUNDLES, foreign, 403, "not permitted to attest"),
            ("PATCH", f"{REQUESTS}/r/status", denied, 200, ""), ("PATCH", f"{REQUESTS}/s/status", denied, 422, "not permitted")]))
        equal(api.call("PATCH", f"{BUNDLES}/a.b:c:d?fieldManager=m", foreign, "clerk", APPLY)[0], 403)
        api.connection.close()
        restart(server, "1.37", "--disable-admission-plugins=ClusterTrustBundleAttest").must("POST", BUNDLES, foreign, "clerk")
