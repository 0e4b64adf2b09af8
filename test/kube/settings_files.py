"""Every file that a flag or a configuration field names is checked at the start. The flags are taken from --help."""
import pathlib
import re
from collections.abc import Iterator

import settings_kubelet
from harness import network
from harness.bench import Bench
from harness.processes import complaint, free_ports
from harness.runner import Skip
from settings_certificates import start_server
from settings_components import components, run
from settings_serving import openssl, pair

NAMES_A_FILE = re.compile(r"(file|conf|configs?|dir|path|key|certificate|authority|manifests|static-pods)$")
NO_FILES = {"runtime-config", "check-config", "started-file"}
DIRECTORY = re.compile(r"(dir|manifests|node-kubeconfigs)$")
WRITTEN = {"audit-log-path", "write-kubeconfig", "control-token-file"}
CREATED = {"cert-dir", "root-dir", "pod-log-dir", "volume-plugin-dir", "cni-conf-dir", "cni-bin-dir", "wireguard-key-dir",
           "history-dir"}
OPTIONAL = {"download-dir"}
# These may appear while the program runs.
LATER = {"resolv-conf", "pod-manifest-path", "pinned-images-file", "static-pods"}
PAIRS = (("tls-cert-file", "tls-private-key-file"), ("client-certificate", "client-key"), ("certfile", "keyfile"),
         ("cert-file", "key-file"))
NONSENSE = '"{ nonsense\n'


def file_flags(b: Bench, program: str) -> list[str]:
    """Without those that are reported as having no effect."""
    flags = [flag for flag in re.findall(r"^  --(\S+)", run(b, program, "--help").stdout, re.M)
             if NAMES_A_FILE.search(flag) and flag not in NO_FILES]
    idle = run(b, program, "--check-config" if program == "kubelet" else "--version",
               *(f"--{flag}={b.folder}" for flag in flags if not flag.startswith("config"))).stderr
    return [flag for flag in flags if f"--{flag} is accepted, but" not in idle]


def refused(b: Bench, program: str, flags: list[str], *words: str) -> None:
    done = run(b, program, *flags)
    assert done.returncode in (1, 2) and not complaint(done.stderr), done
    assert all(word in done.stderr.splitlines()[-1] for word in words), (words, done)


def bad_files(b: Bench, flag: str) -> Iterator[tuple[str, str]]:
    """(path, a part of the cause)"""
    nonsense = b.write("nonsense", NONSENSE)
    if flag not in WRITTEN | CREATED | OPTIONAL | LATER:
        yield f"{b.folder}/missing", "No such file or directory"
    if DIRECTORY.search(flag):
        yield nonsense, "Not a directory"
    elif flag in WRITTEN:
        yield f"{nonsense}/below", "Not a directory"
    elif flag not in LATER:
        yield nonsense, ""


def walk(b: Bench, program: str, usual: list[str], needs: dict[str, list[str]]) -> None:
    """`needs`: the flags that a flag cannot be given without, apart from its certificate or key."""
    good, flags = pair(b, "good", "/CN=good"), file_flags(b, program)
    assert flags, program
    for flag in flags:
        partners = [f"--{flag.replace(mine, other)}={good}.{suffix}" for cert, key in PAIRS
                    for mine, other, suffix in ((cert, key, "key"), (key, cert, "crt"))
                    if mine in flag and flag.replace(mine, other) in flags]
        for path, cause in bad_files(b, flag):
            value = f"{good}.crt,{path}" if flag == "tls-sni-cert-key" else path
            refused(b, program, [*usual, *partners, *needs.get(flag, []), f"--{flag}={value}"], f"--{flag}", path, cause)


def apiserver_flags(b: Bench) -> list[str]:
    return [f"--store=embedded:{b.folder}/store", f"--cert-dir={b.folder}/pki", "--bind-address=127.0.0.1", "--secure-port=0"]


def case_files_of_the_api_server(b: Bench) -> None:
    start_server(b, *(f"--{flag}=" for flag in file_flags(b, "kube-apiserver")
                      if flag not in ("cert-dir", "tls-sni-cert-key", "service-account-key-file")))
    b.stop_all()
    walk(b, "kube-apiserver", apiserver_flags(b), {
        "oidc-ca-file": [f"--oidc-issuer-url=https://127.0.0.1:{b.server.port}", "--oidc-client-id=c"],
        "authorization-webhook-config-file": ["--authorization-mode=Webhook"]})


def case_files_of_components(b: Bench) -> None:
    for program, flags in components(b):
        walk(b, program, [*flags, f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0"], {})


def case_files_of_nodes(b: Bench) -> None:
    access = f"--kubeconfig={b.server.kubeconfig}"
    walk(b, "kubelet", [access, f"--root-dir={b.folder}/root", f"--pod-log-dir={b.folder}/logs", f"--cert-dir={b.folder}/pki",
                        "--address=127.0.0.1", "--healthz-port=0", "--cgroups-per-qos=false", "--enforce-node-allocatable=",
                        f"--container-runtime-endpoint=unix://{b.folder}/no-runtime"],
         {"bootstrap-kubeconfig": [f"--kubeconfig={b.folder}/not-joined"],
          "image-credential-provider-config": [f"--image-credential-provider-bin-dir={b.folder}"]})
    walk(b, "hollow-nodes", [access, f"--control=unix://{b.folder}/control"], {})
    walk(b, "kube-dns", ["--conf=" + b.write("Corefile", f".:{free_ports(1)[0]} {{\n bind 127.0.0.1\n}}\n")], {})


def case_files_of_the_proxy(b: Bench) -> None:
    """A proxy that started would change the machine's rules."""
    if lacks := network.missing():
        raise Skip(f"this needs {lacks}")
    with network.Namespace().inside():
        walk(b, "kube-proxy", [f"--kubeconfig={b.server.kubeconfig}", f"--cni-conf-dir={b.folder}/cni",
                               "--cluster-cidr=10.1.0.0/16", "--conntrack-max-per-core=0"],
             {"wireguard-key-dir": ["--pod-network=wireguard"]})


def case_files_that_appear_later(b: Bench) -> None:
    """kubeadm deletes the bootstrap kubeconfig of a node that has joined. The API server fills its directory itself."""
    start_server(b, f"--client-ca-file={b.folder}/pki/ca.crt", f"--service-account-signing-key-file={b.folder}/pki/sa.key",
                 f"--service-account-key-file={b.folder}/pki/sa.pub")
    later = sorted(LATER - {"static-pods"})
    settings_kubelet.start(b, flags=[f"--{flag}={b.folder}/later" for flag in (*later, "bootstrap-kubeconfig")])
    settings_kubelet.node_of(b)
    log = pathlib.Path(f"{b.folder}/log").read_text(encoding="utf-8")
    assert sorted(re.findall(rf"warning: --([\w-]+).*: {b.folder}/later: No such file", log)) == later, log


def case_files_with_the_wrong_content(b: Bench) -> None:
    ca, other = pair(b, "ca", "/CN=ca"), pair(b, "other", "/CN=other")
    pem = openssl("x509", "-in", f"{ca}.crt")
    locked = b.write("locked", openssl("pkey", "-in", f"{ca}.key", "-aes128", "-passout", "pass:secret"))
    for cert, key, cause in ((f"{ca}.crt", f"{other}.key", "not the key of"), (f"{ca}.crt", locked, "is encrypted"),
                             (f"{ca}.crt", f"{ca}.crt", "no private key"), (b.write("empty", ""), f"{ca}.key", "no certificate"),
                             (b.write("cut", pem[:200]), f"{ca}.key", "damaged"), (b.folder, f"{ca}.key", "Is a directory"),
                             (f"{ca}.crt", "", "together with --cluster-signing-key-file")):
        refused(b, "kube-controller-manager", [f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0", "--controllers=csrsigning",
                                               f"--cluster-signing-cert-file={cert}", f"--cluster-signing-key-file={key}"], cause)


def case_directories_with_too_long_paths(b: Bench) -> None:
    """Cut off, the paths of a certificate and its key would be the same."""
    deep = pathlib.Path(b.folder, "deep")
    folder = (f"{deep}" + ("/" + "d" * 99) * 11)[:1018] + "d"
    for flag in "root-dir", "pod-log-dir":
        refused(b, "kubelet", [f"--kubeconfig={b.server.kubeconfig}", f"--root-dir={b.folder}/root", f"--{flag}={folder}",
                               f"--container-runtime-endpoint=unix://{b.folder}/none"], f"--{flag}", "more than 768 bytes")
    refused(b, "kube-apiserver", [f"--cert-dir={folder}", f"--store=embedded:{b.folder}/other-store", "--bind-address=127.0.0.1",
                                  f"--secure-port={free_ports(1)[0]}"], "too long")
    assert not [path for path in deep.rglob("*") if path.is_file()]


def case_files_in_configurations(b: Bench) -> None:
    missing, url = f"{b.folder}/missing", f"https://127.0.0.1:{b.server.port}"
    scheduler = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    kubeconfig = {"current-context": "c", "contexts": [{"name": "c", "context": {"cluster": "c"}}],
                  "clusters": [{"name": "c", "cluster": {"server": url, "certificate-authority": missing}}]}
    server = {"apiVersion": "apiserver.config.k8s.io/v1"}
    webhook = {"timeout": "3s", "subjectAccessReviewVersion": "v1", "failurePolicy": "Deny",
               "connectionInfo": {"type": "KubeConfigFile", "kubeConfigFile": missing}}
    tunnel = {"url": url, "tlsConfig": {"clientCert": missing, "clientKey": missing}}
    for program, flag, field, config in (
            ("kube-scheduler", "kubeconfig", "--kubeconfig", kubeconfig),
            ("kube-scheduler", "config", "clientConnection.kubeconfig", {**scheduler, "clientConnection": {"kubeconfig": missing}}),
            ("kube-scheduler", "config", "extender", {**scheduler, "extenders": [
                {"urlPrefix": url, "filterVerb": "f", "enableHTTPS": True, "tlsConfig": {"caFile": missing}}]}),
            ("kube-apiserver", "audit-webhook-config-file", "--audit-webhook-config-file", kubeconfig),
            ("kube-apiserver", "authorization-config", "kubeConfigFile", {
                **server, "kind": "AuthorizationConfiguration",
                "authorizers": [{"type": "Webhook", "name": "w", "webhook": webhook}]}),
            ("kube-apiserver", "admission-control-config-file", "PodSecurity", {
                **server, "kind": "AdmissionConfiguration", "plugins": [{"name": "PodSecurity", "path": missing}]}),
            ("kube-apiserver", "egress-selector-config-file", "clientCert", {
                "apiVersion": "apiserver.k8s.io/v1beta1", "kind": "EgressSelectorConfiguration", "egressSelections": [
                    {"name": "cluster", "connection": {"proxyProtocol": "HTTPConnect", "transport": {"tcp": tunnel}}}]})):
        usual = apiserver_flags(b) if program == "kube-apiserver" else [f"--kubeconfig={b.server.kubeconfig}", "--secure-port=0"]
        refused(b, program, [*usual, f"--{flag}={b.write('config.json', config)}"], field, missing)
    assert b.ended(settings_kubelet.start(b, {"authentication": {"x509": {"clientCAFile": missing}}})) == 1
    assert f"clientCAFile): {missing}: No such file" in b.logs()
