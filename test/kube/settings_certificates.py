"""The API server's certificate directory, files that are not ours, and renewal while programs run."""
import base64
import os
import pathlib
import ssl

import settings_kubelet
from harness.bench import listens
from harness.clock import Clock
from harness.kube import certificate_user, kubeconfig_for
from harness.processes import free_ports
from harness.runner import Skip
from settings_components import run
from settings_managers import manage, own_server
from settings_serving import REQUESTS, der, fetch, handshake, openssl, pair, serve


def contents(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file()}


def start_server(b, *flags, wrapper=()):
    """Its port. The log starts anew."""
    b.stop_all()
    b.write("log", "")
    port = free_ports(1)[0]
    b.start("kube-apiserver", f"--store=embedded:{b.folder}/store", f"--cert-dir={b.folder}/pki", "--bind-address=127.0.0.1",
            f"--secure-port={port}", *flags, wrapper=wrapper)
    b.until(lambda: '"serving"' in b.logs(), "the API server")
    return port


def served_names(port):
    text = openssl("x509", "-noout", "-ext", "subjectAltName", text=ssl.DER_cert_to_PEM_cert(handshake(port)))
    return {name.split(":", 1)[1] for name in text.splitlines()[1].split(",")}


def clock_for(b, days):
    clock = Clock(b.binaries, b.folder, days)
    if not clock.is_usable():
        raise Skip("the clock cannot be set in this build")
    return clock


def foreign_pki(b):
    """The files of kubeadm, valid for two days. Returns the flags that name them."""
    pki = f"{b.folder}/pki"
    os.mkdir(pki)
    ca, proxy_ca = pair(b, "pki/ca", "/CN=kubernetes"), pair(b, "pki/front-proxy-ca", "/CN=front-proxy-ca")
    pair(b, "pki/apiserver", "/CN=kube-apiserver", ca)
    pair(b, "pki/apiserver-kubelet-client", "/CN=kube-apiserver-kubelet-client/O=system:masters", ca)
    pair(b, "pki/front-proxy-client", "/CN=front-proxy-client", proxy_ca)
    openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", f"{pki}/sa.key")
    openssl("pkey", "-in", f"{pki}/sa.key", "-pubout", "-out", f"{pki}/sa.pub")
    return [f"--{flag}={pki}/{name}" for flag, name in {
        "client-ca-file": "ca.crt", "tls-cert-file": "apiserver.crt", "tls-private-key-file": "apiserver.key",
        "kubelet-client-certificate": "apiserver-kubelet-client.crt", "kubelet-client-key": "apiserver-kubelet-client.key",
        "requestheader-client-ca-file": "front-proxy-ca.crt", "proxy-client-cert-file": "front-proxy-client.crt",
        "proxy-client-key-file": "front-proxy-client.key", "service-account-signing-key-file": "sa.key",
        "service-account-key-file": "sa.pub"}.items()]


def case_given_files_are_not_written(b):
    """At first flags name every file; then only the directory has them; then it has no CA keys."""
    def unchanged():
        return contents(pki).items() >= before.items() and handshake(port) == der(f"{pki}/apiserver.crt")

    pki, flags, clock = f"{b.folder}/pki", foreign_pki(b), clock_for(b, 1.9)
    for name in ("scheduler.conf", "admin.conf"):
        b.write(f"pki/{name}", "apiVersion: v1\nclusters: []\n")
    before = contents(pki)
    port = start_server(b, *flags, f"--cert-dir={b.folder}/none", "--tls-san=a.test", wrapper=clock.wrapper)
    b.until(lambda: f'does not renew it","file":"{pki}/front-proxy-ca.crt' in b.logs(), "the warning")
    assert unchanged() and contents(pki) == before and not os.path.exists(f"{b.folder}/none")
    assert "--tls-san has no effect" in b.logs()

    port = start_server(b, f"--write-kubeconfig={pki}/admin.conf", wrapper=clock.wrapper)
    b.until(lambda: f'does not renew it","file":"{pki}/apiserver.crt' in b.logs(), "the warning")
    assert unchanged() and "--write-kubeconfig: the file is not replaced" in b.logs()
    assert os.path.exists(f"{pki}/controller-manager.conf")

    b.stop_all()
    for name in {*contents(pki)} - {*before} | {"ca.key", "front-proxy-ca.key", "sa.key"}:
        os.unlink(f"{pki}/{name}")
    before = contents(pki)
    port = start_server(b)
    b.until(lambda: os.path.exists(f"{pki}/sa.key"), "the signing key")
    b.stop_all()
    assert contents(pki).items() >= before.items() and {*contents(pki)} - {*before} == {"sa.key"}


def case_serving_names(b):
    port = start_server(b, "--service-cluster-ip-range=10.43.0.0/16", f"--store-listen=http://127.0.0.1:{free_ports(1)[0]}")
    first = served_names(port)
    assert "10.43.0.1" in first and "10.96.0.1" not in first, first
    assert "--store-listen with http" in b.logs()
    port = start_server(b, "--service-cluster-ip-range=10.43.0.0/16", "--tls-san=API.test,*.b.test", "--tls-san=2001:db8::1")
    assert served_names(port) - first == {"api.test", "*.b.test", "2001:DB8:0:0:0:0:0:1"} and "warn" not in b.logs()
    for name in ("https://a", "a b", "a:6443", "a,,b", "a,URI:b"):
        done = run(b, "kube-apiserver", f"--tls-san={name}")
        assert done.returncode == 2 and "invalid --tls-san" in done.stderr, done


def case_component_keeps_foreign_files(b):
    """--cert-dir has files with the names of the self-signed pair."""
    clock, given = clock_for(b, 3), pair(b, "given", "/CN=given")
    files = {"cert.pem": pathlib.Path(f"{given}.crt").read_bytes(), "key.pem": pathlib.Path(f"{given}.key").read_bytes()}
    for name, text in files.items():
        b.write(f"serving/{name}", text.decode())
    port = free_ports(1)[0]
    b.start("kube-scheduler", f"--kubeconfig={b.server.kubeconfig}", "--leader-elect=false", "--bind-address=127.0.0.1",
            f"--secure-port={port}", f"--cert-dir={b.folder}/serving", wrapper=clock.wrapper)
    b.until(lambda: listens("127.0.0.1", port), "its port")
    assert contents(f"{b.folder}/serving") == files
    b.stop_all()
    os.unlink(f"{b.folder}/serving/cert.pem")
    serve(b, "kube-scheduler", f"--cert-dir={b.folder}/serving")
    assert contents(f"{b.folder}/serving")["key.pem"] == files["key.pem"]


def case_clock_is_set_back(b):
    """Certificates that were renewed while the clock was wrong are not valid yet. Somebody has edited the kubeconfig."""
    def admin():
        return base64.b64encode(pathlib.Path(f"{pki}/admin.crt").read_bytes()).decode()

    pki, clock = f"{b.folder}/pki", clock_for(b, 0)
    config = pathlib.Path(f"{b.folder}/config")
    start_server(b, f"--write-kubeconfig={config}")
    config.write_text(f"# edited\n{config.read_text(encoding='ascii')}", encoding="ascii")
    config.chmod(0o640)
    clock.set(300)
    port = start_server(b, f"--write-kubeconfig={config}", wrapper=clock.wrapper)
    early, early_serving = admin(), der(f"{pki}/apiserver.crt")
    assert early in config.read_text(encoding="ascii")
    clock.set(0)
    b.until(lambda: early not in config.read_text(encoding="ascii"), "the renewal")
    text = config.read_text(encoding="ascii")
    assert text.startswith("# edited\n") and admin() in text and config.stat().st_mode & 0o777 == 0o640
    b.until(lambda: handshake(port) == der(f"{pki}/apiserver.crt") != early_serving, "the new serving certificate")
    openssl("verify", "-CAfile", f"{pki}/ca.crt", f"{pki}/apiserver.crt")
    assert fetch(port, "/api/v1/nodes", cert=f"{pki}/admin")[0] == 200


def case_changed_kubeconfig_is_used(b):
    """The first certificate has no rights. A kubeconfig for another server changes nothing."""
    def write(user, port=b.server.port):
        return b.write("config", kubeconfig_for(f"https://127.0.0.1:{port}", f"{ca}.crt", certificate_user(user)))

    ca = f"{b.server.pki}/ca"
    user = pair(b, "user", "/CN=nobody", ca)
    settings_kubelet.start(b, flags=[f"--kubeconfig={write(user)}"])
    b.until(lambda: "403" in b.logs() or "orbidden" in b.logs(), "a refusal")
    write(f"{b.server.pki}/admin", free_ports(1)[0])
    b.until(lambda: "another server requires a restart" in b.logs(), "the warning")
    assert not b.get(f"/api/v1/nodes/{b.node}")
    write(user)
    pair(b, "user", "/CN=somebody/O=system:masters", ca)
    settings_kubelet.node_of(b)


def case_kubelet_renews_after_a_jump(b):
    """Only the kubelet's clock jumps. It finds a file where it keeps its link, and a kubeconfig without a certificate."""
    def signers():
        return sorted(item["spec"]["signerName"].rsplit("-", 1)[1] for item in b.get(REQUESTS)["items"]
                      if item["status"].get("certificate"))

    clock = clock_for(b, 0)
    with own_server(b) as server:
        server.call("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {
            "metadata": {"name": "renew"}, "subjects": [{"kind": "Group", "name": "system:nodes"}], "roleRef": {
                "kind": "ClusterRole", "name": "system:certificates.k8s.io:certificatesigningrequests:selfnodeclient"}})
        manage(b, "--controllers=csrapproving,csrsigning", "--approve-kubelet-serving-certificates",
               f"--cluster-signing-cert-file={server.pki}/ca.crt", f"--cluster-signing-key-file={server.pki}/ca.key")
        manager = b.running.pop()
        try:
            theirs = [b.write("root/pki/kubelet-client-current.pem", "theirs"), b.write("kubelet.conf", "theirs")]
            settings_kubelet.start(b, {"rotateCertificates": True, "serverTLSBootstrap": True}, wrapper=clock.wrapper,
                                   flags=[f"--bootstrap-kubeconfig={server.kubeconfig}", f"--kubeconfig={theirs[1]}"])
        finally:
            b.running.append(manager)
        b.until(lambda: b.logs().count("the node has a new certificate") == 2, "both certificates")
        assert [pathlib.Path(f"{path}.original-1").read_text(encoding="ascii") for path in theirs] == ["theirs"] * 2
        clock.set(340)
        b.until(lambda: signers() == ["kubelet", "kubelet", "serving", "serving"], "both renewals")
