"""How the API server reaches kubelets, its audit files, and the lifetime of tokens and certificates."""
import base64
import contextlib
import glob
import gzip
import http.server
import json
import ssl
import subprocess
import threading

from harness.authority import Authority
from harness.https_server import QuietHandler
from harness.kube import signing_request
from harness.processes import complaint, free_ports
from settings_managers import manage, own_server
from settings_store import store

CORE = "/api/v1/namespaces/default"


class Echo(QuietHandler):
    """Answers with the name in the client's certificate."""

    def do_GET(self):  # noqa: N802
        name = self.connection.getpeercert()["subject"][0][0][1]
        self.say({"client": name})


@contextlib.contextmanager
def echo(authority):
    """Its port."""
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=authority.ca)
    context.load_cert_chain(*authority.issue("server"))
    context.verify_mode = ssl.CERT_REQUIRED
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Echo) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def restart(server, *flags):
    server.stop()
    server.flags = list(flags)
    server.start()


def case_api_stops_without_its_store(b):
    """Only with the flag."""
    def start(name, *flags):
        port = free_ports(1)[0]
        process = b.start("kube-apiserver", f"--etcd-servers={address}", f"--cert-dir={b.folder}/{name}", f"--secure-port={port}",
                          f"--etcd-prefix=/{name}", "--bind-address=127.0.0.1", *flags)
        b.until(lambda: f'"serving","port":{port}' in b.logs(), "the API server")
        return process

    address = store(b)
    member, patient, strict = b.running[-1], start("patient"), start("strict", "--shutdown-on-store-loss=2s")
    b.kill(member)
    assert b.ended(strict) == 1 and "the store is unavailable; stopping" in b.logs()
    assert patient.poll() is None and not complaint(b.logs())
    b.kill(patient)


def case_api_reaches_kubelets(b):
    """Nothing listens at the node's internal address."""
    authority = Authority(b.folder, "ca")
    cert, key = authority.issue("for-kubelets")
    flags = [f"--kubelet-client-certificate={cert}", f"--kubelet-client-key={key}"]
    external = "--kubelet-preferred-address-types=ExternalIP"
    with own_server(b) as server, echo(authority) as port:
        server.call("POST", "/api/v1/nodes", {"metadata": {"name": "a"}, "status": {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.2"}, {"type": "ExternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}})
        server.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": "default"}})
        server.call("POST", f"{CORE}/pods", {"metadata": {"name": "p"}, "spec": {
            "nodeName": "a", "containers": [{"name": "c", "image": "i"}]}})
        for more, reaches in (([], False), ([external, f"--kubelet-certificate-authority={server.pki}/ca.crt"], False),
                              ([external, f"--kubelet-certificate-authority={authority.ca}"], True)):
            restart(server, *flags, *more)
            code, answer = server.call("GET", f"{CORE}/pods/p/log")
            assert (code == 200 and json.loads(answer)["client"] == "for-kubelets") == reaches, (more, answer)


def case_api_keeps_audit_files(b):
    policy = b.write("policy.json", {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [
        {"level": "Request", "verbs": ["create"], "resources": [{"resources": ["configmaps"]}]}]})
    old = b.write("audit/log-2001-01-01T00-00-00.000.txt", "old")
    with own_server(b) as server:
        restart(server, f"--audit-policy-file={policy}", f"--audit-log-path={b.folder}/audit/log.txt", "--audit-log-maxsize=1",
                "--audit-log-maxage=1", "--audit-log-compress")
        for name in "abcd":
            server.call("POST", f"{CORE}/configmaps", {"metadata": {"name": name}, "data": {"a": "x" * 400000}})
        b.until(lambda: not glob.glob(f"{old}*") and not glob.glob(f"{b.folder}/audit/log-*.txt")
                and glob.glob(f"{b.folder}/audit/*.gz"), "a compressed file in place of the old one")
    with gzip.open(min(glob.glob(f"{b.folder}/audit/*.gz")), "rt") as file:
        assert any(json.loads(line).get("requestObject", {}).get("metadata", {}).get("name") == "a" for line in file)


def case_api_issues_tokens(b):
    b.server.call("POST", f"{CORE}/serviceaccounts", {"metadata": {"name": b.name}})
    answer = b.server.call("POST", f"{CORE}/serviceaccounts/{b.name}/token", {"spec": {"expirationSeconds": 777}})[1]
    token = answer["status"]["token"]
    claims = json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    assert claims["exp"] - claims["iat"] == 777, claims


def case_api_signs_for_usages(b):
    requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    with own_server(b) as server:
        manage(b, "--controllers=csrsigning", f"--cluster-signing-cert-file={server.pki}/ca.crt",
               f"--cluster-signing-key-file={server.pki}/ca.key")
        for name, usages in (("a", ["client auth"]), ("b", ["client auth", "digital signature"])):
            made = server.call("POST", requests, {"metadata": {"name": name}, "spec": {
                "request": signing_request("/CN=a"), "signerName": "kubernetes.io/kube-apiserver-client",
                "usages": usages}})[1]
            made["status"] = {"conditions": [{"type": "Approved", "status": "True"}]}
            server.call("PUT", f"{requests}/{name}/approval", made)
            signed = b.until(lambda name=name: b.get(f"{requests}/{name}")["status"].get("certificate"), "the certificate")
            text = subprocess.run(["openssl", "x509", "-noout", "-text"], input=base64.b64decode(signed), capture_output=True,
                                  check=True).stdout
            assert b"Client Authentication" in text and (b"Digital Signature" in text) == (name == "b"), text
