"""Servers without the flags that our own installers give, and with certificates and keys of other tools."""
import base64
import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
from collections.abc import Iterator
from typing import Any

from harness import network
from harness.bench import Bench
from harness.files import read_file
from harness.kube import STEP_S, ApiServer
from harness.runner import Skip
from settings_certificates import clock_for, start_server
from settings_components import run
from settings_managers import manage, own_server
from settings_serving import ACCOUNTS, NEW_KEY, REQUESTS, der, fetch, openssl, pair, serve

SECRETS = "/api/v1/namespaces/default/secrets"
ROOT_CA = "/api/v1/namespaces/kube-system/configmaps/kube-root-ca.crt"
PUBLISHER = "--controllers=root-ca-certificate-publisher-controller"
SIGNER = "--controllers=certificatesigningrequest-signing-controller"
# Go and kubeadm write PKCS #1 and SEC1, `openssl ecparam` puts the parameters first, and `openssl genpkey` writes PKCS #8.
KEYS = {"pkcs1": ("genrsa", "-traditional", "2048"), "sec1": ("ecparam", "-name", "secp384r1", "-genkey"),
        "ed25519": ("genpkey", "-algorithm", "ed25519")}
NO_IDS = "subjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n"
CA = f"basicConstraints=critical,CA:true\n{NO_IDS}"


def make(b: Bench, path: str, body: dict[str, Any]) -> None:
    b.server.create(path, body)


def token_secret(b: Bench) -> dict[str, str]:
    """The data of a new token Secret, whose token the server accepts."""
    make(b, ACCOUNTS, {"metadata": {"name": "robot"}})
    make(b, SECRETS, {"metadata": {"name": "t", "annotations": {"kubernetes.io/service-account.name": "robot"}},
                      "type": "kubernetes.io/service-account-token"})
    b.until(lambda: b.get(f"{SECRETS}/t").get("data"), "the token")
    data = {key: base64.b64decode(value).decode() for key, value in b.get(f"{SECRETS}/t")["data"].items()}
    assert fetch(b.server.port, "/api", token=data["token"])[0] == 200
    return data


def kubeconfig(b: Bench, **cluster: Any) -> str:
    """The flag for one with the administrator's certificate."""
    user = {"client-certificate": f"{b.server.pki}/admin.crt", "client-key": f"{b.server.pki}/admin.key"}
    cluster = {"server": f"https://127.0.0.1:{b.server.port}", **{key.replace("_", "-"): value for key, value in cluster.items()}}
    return "--kubeconfig=" + str(b.write("kubeconfig", {
        "current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": cluster}], "users": [{"name": "u", "user": user}]}))


def has_ipv6() -> bool:
    with contextlib.suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6):
        return True
    return False


def case_defaults_all_addresses(b: Bench) -> None:
    if lacks := network.missing():
        raise Skip(f"this needs {lacks}")
    with network.Namespace().inside():
        for address in ("0.0.0.0", "", *["::"] * has_ipv6()):
            with own_server(b, f"--bind-address={address}", f"--advertise-address={address}"):
                token_secret(b)
                assert f"https://127.0.0.1:{b.server.port}" in read_file(b.server.kubeconfig)


def case_defaults_one_address(b: Bench) -> None:
    """Without --advertise-address, the kubeconfigs and the certificate are for the address that the server listens on."""
    for address in ("127.0.0.12", *["::1"] * has_ipv6()):
        start_server(b, f"--bind-address={address}", f"--write-kubeconfig={b.folder}/admin.conf")
        for config in ("admin.conf", "pki/scheduler.conf"):
            b.start("kube-scheduler", f"--kubeconfig={b.folder}/{config}", "--secure-port=0", "--leader-elect=false")
        b.until(lambda: b.logs().count("caches synced") == 2, "the schedulers")


def case_defaults_server_names(b: Bench) -> None:
    """A URL may have no host. A name that TLS cannot carry is reported as such."""
    for cluster, line in (({"server": f"https://:{b.server.port}"}, "caches synced"),
                          ({"tls_server_name": "n" * 300}, "server name is too long")):
        manage(b, kubeconfig(b, certificate_authority=f"{b.server.pki}/ca.crt", **cluster), "--controllers=tokencleaner")
        b.until(lambda line=line: line in b.logs(), line)
    assert "out of memory" not in b.logs()


def case_defaults_root_ca(b: Bench) -> None:
    def published(text: str) -> None:
        b.until(lambda: b.get(ROOT_CA).get("data") == {"ca.crt": text}, "the CA")

    with own_server(b):
        ca, other = read_file(f"{b.server.pki}/ca.crt"), pair(b, "other", "/CN=other")
        manage(b, PUBLISHER, kubeconfig(b, insecure_skip_tls_verify=True))
        published("")
        assert "set --root-ca-file" in b.logs()
        manage(b, PUBLISHER)
        published(ca)
        both = ca + read_file(f"{other}.crt")
        manage(b, PUBLISHER, kubeconfig(b, certificate_authority=b.write("with-key.pem", both + read_file(f"{other}.key"))))
        published(both)
        assert token_secret(b)["ca.crt"] == both


def case_defaults_component_statuses(b: Bench) -> None:
    """Without leader election."""
    def healthy() -> set[str]:
        items = b.get("/api/v1/componentstatuses")["items"]
        return {item["metadata"]["name"] for item in items if item["conditions"][0]["status"] == "True"}

    (scheduler, first), (_, second) = serve(b, "kube-scheduler"), serve(b, "kube-controller-manager")
    with own_server(b, f"--scheduler-health-port={first}", f"--controller-manager-health-port={second}"):
        b.until(lambda: healthy() == {"scheduler", "controller-manager", "etcd-0"}, "their health")
        b.kill(scheduler)
        b.until(lambda: healthy() == {"controller-manager", "etcd-0"}, "the scheduler's end")


def case_defaults_probe_outlives_its_client(b: Bench) -> None:
    """The component never answers, the client leaves, and the server stops."""
    with socket.create_server(("127.0.0.1", 0)) as silent, contextlib.ExitStack() as probes:
        with own_server(b, f"--scheduler-health-port={silent.getsockname()[1]}"), contextlib.closing(b.server.connect()) as client:
            client.request("GET", "/api/v1/componentstatuses/scheduler")
            silent.settimeout(client.timeout)
            probes.enter_context(silent.accept()[0])


def case_defaults_reported_version(b: Bench) -> None:
    printed = run(b, "kube-apiserver", "--version").stdout.split()[1]
    assert run(b, "kube-apiserver", f"--version={printed}-custom", "--help").returncode == 0  # as kubectl's shell suite does
    version = printed.partition("+")[0]
    assert json.loads(fetch(start_server(b, f"--version={version}-a.1+b"), "/version")[1])["gitVersion"] == f"{version}-a.1+b"
    for wrong in ("v1.2.3", f"{version}1", f"{version}-", f'{version}-a"'):
        assert "invalid --version" in run(b, "kube-apiserver", f"--version={wrong}", "--help").stderr


def foreign(b: Bench, name: str, key: str, subject: str, extensions: str, ca: str = "", days: int = 900) -> str:
    """As `pair`, with the text that `openssl x509 -text` puts before PEM, and with CRLF. The file has the whole chain."""
    key_file = b.write(f"{name}.key", f"Bag Attributes\n{openssl(*KEYS[key])}".replace("\n", "\r\n"))
    signer = ["-CA", f"{ca}.crt", "-CAkey", f"{ca}.key"] if ca else ["-key", key_file]
    text = openssl("x509", "-req", "-text", "-days", str(days), "-extfile", b.write("extensions", extensions), *signer,
                   text=openssl("req", "-new", "-key", key_file, "-subj", subject))
    b.write(f"{name}.crt", (text + (read_file(f"{ca}.crt") if ca else "the end\n")).replace("\n", "\r\n"))
    return f"{b.folder}/{name}"


def request(b: Bench, name: str) -> None:
    pem = openssl("req", "-new", *NEW_KEY, "-keyout", f"{b.folder}/{name}.key", "-subj", "/CN=user")
    make(b, REQUESTS, {"metadata": {"name": name}, "spec": {
        "signerName": "kubernetes.io/kube-apiserver-client", "usages": ["client auth"],
        "request": base64.b64encode(pem.encode()).decode()}})
    approval = {"status": {"conditions": [{"type": "Approved", "status": "True"}]}}
    assert b.server.call("PATCH", f"{REQUESTS}/{name}/approval", approval, "application/merge-patch+json")[0] == 200


def signed(b: Bench, name: str) -> str:
    b.until(lambda: "certificate" in b.get(f"{REQUESTS}/{name}")["status"], "the certificate")
    b.write(f"{name}.crt", base64.b64decode(b.get(f"{REQUESTS}/{name}")["status"]["certificate"]).decode())
    return f"{b.folder}/{name}"


@contextlib.contextmanager
def server_in(b: Bench, pki: str, *flags: str) -> Iterator[None]:
    shared, b.server = b.server, ForeignServer(b.server.binary, flags=flags)
    b.server.pki = pki
    try:
        b.server.start()
        yield
        b.stop_all()
        b.server.stop()
    finally:
        b.server.remove()
        b.server = shared


class ForeignServer(ApiServer):
    def connect(self, identity: str = "admin", timeout_s: float = STEP_S) -> http.client.HTTPSConnection:
        """Python's default context insists on key identifiers since 3.13."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(f"{self.pki}/ca.crt")
        context.load_cert_chain(f"{self.pki}/{identity}.crt", f"{self.pki}/{identity}.key")
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=timeout_s)


def case_foreign_certificates(b: Bench) -> None:
    """The cluster's CA is an intermediate one, and nothing has key identifiers."""
    root = foreign(b, "root", "sec1", "/CN=root", CA)
    for key in KEYS:
        ca = foreign(b, f"{key}/ca", key, "/CN=kubernetes", CA, root, days=200)
        own = foreign(b, f"{key}/own", key, "/CN=own/O=system:masters", f"subjectAltName=IP:127.0.0.1\n{NO_IDS}", ca)
        tokens = root if key == "ed25519" else own  # Kubernetes signs no tokens with Ed25519
        flags = [f"--{flag}={own}.crt" for flag in ("tls-cert-file", "kubelet-client-certificate", "proxy-client-cert-file")]
        flags += [f"--{flag}={own}.key" for flag in ("tls-private-key-file", "kubelet-client-key", "proxy-client-key-file")]
        with server_in(b, os.path.dirname(ca), *flags, f"--service-account-signing-key-file={tokens}.key",
                       f"--service-account-key-file={tokens}.key", f"--service-account-key-file={tokens}.crt"):
            assert fetch(b.server.port, SECRETS, cert=own)[0] == 200
            token_secret(b)
            manage(b, SIGNER, f"--cluster-signing-cert-file={ca}.crt", f"--cluster-signing-key-file={ca}.key")
            request(b, "user")
            user = signed(b, "user")
            assert fetch(b.server.port, "/api", cert=user)[0] == 200
            assert len({openssl("x509", "-noout", "-enddate", "-in", f"{stem}.crt") for stem in (ca, user)}) == 1


def case_foreign_ca_renews(b: Bench) -> None:
    foreign(b, "pki/ca", "ed25519", "/CN=kubernetes", CA)
    start_server(b)
    before = {name: der(f"{b.folder}/pki/{name}.crt") for name in ("apiserver", "admin")}
    start_server(b, wrapper=clock_for(b, 300).wrapper)
    assert all(der(f"{b.folder}/pki/{name}.crt") != old for name, old in before.items())


def case_foreign_ca_says_why_it_cannot_sign(b: Bench) -> None:
    def refused(name: str, why: str) -> None:
        request(b, name)
        events = f"/api/v1/events?fieldSelector=reason=SigningFailed,involvedObject.name={name}"
        b.until(lambda: any(why in event["message"] for event in b.get(events)["items"]), why)

    ca = foreign(b, "ca", "sec1", "/CN=ca", CA, days=0)
    b.until(lambda: subprocess.run(["openssl", "x509", "-checkend", "0", "-in", f"{ca}.crt"], capture_output=True,
                                   check=False).returncode, "the CA's end")
    with own_server(b):
        manage(b, SIGNER, f"--cluster-signing-cert-file={ca}.crt", f"--cluster-signing-key-file={ca}.key")
        refused("first", f"{ca}.crt: the CA has expired")
        b.write("ca.key", openssl(*KEYS["sec1"]))
        refused("second", f"{ca}.key: not the key of")
        foreign(b, "ca", "sec1", "/CN=ca", CA)
        b.server.call("PATCH", f"{REQUESTS}/first", {"metadata": {"labels": {"again": "now"}}}, "application/merge-patch+json")
        signed(b, "first")


def case_upstream_key_usages(b: Bench) -> None:
    """Go looks only at the extended key usage of a client's certificate."""
    ca, other = (foreign(b, name, "sec1", "/CN=ca", CA) for name in ("ca", "other"))
    strangers = (other, foreign(b, "unknown", "sec1", "/CN=unknown", CA), "")
    access = [f"--{flag}-kubeconfig={b.server.kubeconfig}" for flag in ("authentication", "authorization")]
    process, port = serve(b, "kube-scheduler", f"--client-ca-file={ca}.crt", "--authentication-skip-lookup", *access)
    for usages, signer, is_accepted in (("keyUsage=critical,keyEncipherment\nextendedKeyUsage=clientAuth", ca, True),
                                        ("keyUsage=keyEncipherment", ca, True), ("extendedKeyUsage=anyExtendedKeyUsage", ca, True),
                                        ("extendedKeyUsage=serverAuth", ca, False),
                                        *(("keyUsage=keyEncipherment", stranger, False) for stranger in strangers)):
        client = foreign(b, "client", "sec1", "/CN=client/O=system:masters", f"{usages}\n{NO_IDS}", signer)
        assert (fetch(port, cert=client)[0] == 200) == is_accepted, (usages, signer)
    b.kill(process)  # Kubernetes' scheduler ends with an error on SIGTERM
